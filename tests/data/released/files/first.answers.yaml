format: 1
runbook: aurora-restore-from-backup
mode: recovery
plan: 7e7c16696b35053dfb1bbc8d3341925f4f3779a60c95ddf57888fa4525aba244
acknowledge:
  all: true
run:
  all: true
tick:
  all: true
inputs:
  backup: recommended
  route: direct
  block_traffic: 'yes'
  keep_old_log: 'no'
  flapping: unsure
  messages: unsure
  damaged: unsure
  course: restore
  course_at_rest: restore
  other_restore: keep it
  survivor: restore
type:
  set-lost-aside: copy the log of s1
  stop-schedulers: stop practice
  move-aside: move the log of practice aside
  copy-survivor: restore a backup although a survivor exists
  old-backup: restore an old backup of practice
  commit: overwrite practice and kill 3 tasks
  start-normal: start practice
  purge: remove the old logs of practice
retries: 2
wait: 3min
