# What a person answers in the practice scenario `power-cut`.
format: 1
runbook: aurora-restore-from-backup
mode: recovery
plan: practice
acknowledge: { all: true }
run: { all: true }
tick: { all: true }
inputs:
  kills_at_most: 0
  block_traffic: "yes"
  keep_old_log: "no"
type:
  stop-schedulers: stop practice
  move-aside: move the log of practice aside
  start-normal: start practice
  purge: remove the old logs of practice
retries: 2
wait: 3min
