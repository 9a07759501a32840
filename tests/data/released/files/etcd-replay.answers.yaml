format: 1
runbook: etcd-restore
mode: recovery
plan: 9ea51e71d6aa39e5ad1df6b92a8dcda372a3adfb57191e9d82da0ec1f5705cb7
acknowledge:
  all: true
run:
  all: true
tick:
  all: true
inputs:
  course: restore
type:
  stop: stop practice-etcd
  start: start practice-etcd
wait: 3min
