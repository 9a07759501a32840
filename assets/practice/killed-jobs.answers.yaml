# What a person answers in the practice scenario `killed-jobs`.
format: 1
runbook: aurora-restore-from-backup
mode: recovery
plan: practice
acknowledge: { all: true }
run: { all: true }
tick: { all: true }
inputs:
  block_traffic: "yes"
  keep_old_log: "no"
  flapping: unsure
  messages: unsure
  damaged: unsure
  course: undo a mistake
  moment: first
  course_at_rest: restore
  other_restore: keep it
  survivor: restore
type:
  set-lost-aside: copy the log of s1
  stop-schedulers: stop practice
  move-aside: move the log of practice aside
  copy-survivor: restore a backup although a survivor exists
  old-backup: restore an old backup of practice
  commit: overwrite practice and kill 0 tasks
  start-normal: start practice
  purge: remove the old logs of practice
retries: 2
wait: 3min
