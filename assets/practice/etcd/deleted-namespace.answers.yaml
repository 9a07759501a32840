# What a person answers when someone has deleted the namespace billing.
format: 1
runbook: etcd-restore
mode: recovery
plan: practice
acknowledge: { all: true }
run: { all: true }
tick: { all: true }
inputs:
  course: restore
  source: hourly-2.db
type:
  stop: stop practice-etcd
  start: start practice-etcd
wait: 3min
