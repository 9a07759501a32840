# Restore: allow the start with the new log. The undo ends here.
#
# The one exception is in rare/the-direct-start-fails.yaml: the old logs come back if no scheduler can have registered.

- id: start-kills
  title: Compare the new log with the running tasks
  why: Agents may have come back since you confirmed the kills.
  expect: The tasks that you have confirmed.
  by_hand: firstlight backup impact {{ inputs.backup.path }} --cluster {{ cluster.name }}
  danger: reads
  may_skip: true
  timeout: 300s
  do:
    - unknown_tasks: { replicas: copies }
      register: unknown

- id: allow-start
  title: Allow the start with the new log
  leaves: The restored log is final.
  why: From now on a scheduler may register, and act on the restored state. The old logs then no longer fit the running tasks.
  expect: The cleanup checks all logs again, and starts the schedulers. If none registers, it offers another way.
  by_hand: "{{ service.scheduler.release }}"
  on: schedulers
  stands_for: [start-normal]
  decision:
    headline: Start {{ cluster.name }} with the new log. There is no undo.
    means: "{{ outputs.unknown.when_text }} {{ outputs.unknown.spares }}"
    costs: "{{ outputs.unknown.costs }}."
    proof:
      - { step: copy-log, as: Has the new log }
    table: { from: unknown, list: killed_jobs, show: [kills, job] }
    evidence: [{ step: copies, as: log }]
  danger: point_of_no_return
  confirm: { type: "start {{ cluster.name }}" }
  idempotent: true
  undo: { none: "a scheduler may have registered with the new log. To go back, restore another backup" }
  settles: [set-old-aside, copy-log]
  outcome: restored directly from {{ inputs.backup.name }}
  guard:
    - kill_limit: { predicted: unknown }
      say: the kills are within the limit of an answers file
    - new_log: { installed_everywhere: {} }
      say: every host has the new log
  do:
    - service: { release: {} }
  checks: [start_is_free]
