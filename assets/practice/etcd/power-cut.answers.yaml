# What a person answers when the members of the practice cluster have only their logs.
format: 1
runbook: etcd-restore
mode: recovery
plan: practice
acknowledge: { all: true }
run: { all: true }
tick: { all: true }
inputs:
  course: restore
type:
  stop: stop practice-etcd
  start: start practice-etcd
wait: 3min
