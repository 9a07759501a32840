# On the direct route, the start is the first time that Aurora reads the backup.
#
# If no scheduler registers, all are stopped. The old logs come back only if none can have registered.

conditions:
  none_has_registered: { say: no scheduler can have registered, text: "{{ outputs.failed.never }}", is: ["yes"] }

steps:
- id: stop-unregistered
  title: Stop the schedulers after the failed start
  why: "No scheduler has registered: {{ outputs.started.error }}"
  expect: No process on any host, and every start is blocked.
  by_hand: |-
    {{ service.scheduler.stop }}
    {{ service.scheduler.hold }}
  on: schedulers
  danger: changes
  confirm: key
  with: start-normal
  idempotent: true
  takes_back: [start-normal]
  holds_until: old-logs-back
  again_from: judge-start
  undo: { none: "they stay blocked until another session restores the cluster, or someone unblocks them" }
  do:
    - service: { stop_unwatched: scheduler }
    - service: { hold: { because: A START MAY KILL OR ORPHAN EVERY RUNNING TASK. No scheduler has registered after a direct restore., stays: true } }
  gates:
    - process: { absent: scheduler }
      say: the scheduler's process is gone
      every: 250ms
      stable_for: 2s
    - service: { stopped: scheduler }
      say: its service manager will not restart it
      every: 250ms

- id: judge-start
  title: Check that none has registered
  why: A scheduler that has registered may have started or killed tasks. The old logs would not know that.
  expect: Every log file shows that nobody has registered.
  by_hand: |-
    # On each scheduler:
    grep 'Registered with ID' LOG_FILE
  danger: reads
  do:
    - { first_start: { since: before_start, stopped: true }, register: failed }

- id: start-failed
  title: Take the new log back
  why: No scheduler has registered, so the old logs still fit the running tasks.
  expect: The old logs come back. The next session offers the official route, and the other plans.
  by_hand: Decide, and write down why.
  when: none_has_registered
  decision:
    headline: No scheduler has registered with the new log
    warns: true
    means: >-
      All are stopped, and none has killed a task. If you continue, Firstlight puts the old logs back, and begins again:
      you can then take the official route, or another plan.
    costs: "{{ outputs.started.error }}"
  danger: reads
  confirm: key
  takes_back: [allow-start]

- id: old-logs-back
  title: Put the old logs back
  why: Another plan may need their later changes.
  expect: Every new log is renamed before any old one comes back.
  by_hand: Open the list (u). Undo by hand what is STILL CHANGED, newest first, and confirm each change there.
  on_paper: Rename every new log. Only then put the old ones back.
  when: none_has_registered
  danger: changes
  confirm: key
  with: start-failed
  idempotent: true
  undo: { unneeded: "this step is the undo" }
  guard:
    - process: { absent_everywhere: { service: scheduler, group: schedulers } }
      say: no scheduler runs on any host
  do:
    - undo: everything
  ends:
    when: start_has_failed
    outcome: "no scheduler registered after the direct restore ({{ outputs.started.error }}). Take the official route, or another plan"
    then: aurora-restore-from-backup

- id: start-in-doubt
  title: Keep the new log, and begin again
  why: A scheduler may have registered for a moment, so the old logs must not come back.
  expect: The next session diagnoses the new log, and offers the official route and the other plans.
  by_hand: firstlight start --cluster {{ cluster.name }}
  unless: none_has_registered
  decision:
    headline: The start with the new log has failed
    warns: true
    means: >-
      All schedulers are stopped. One may have registered before that, so the new log stays. If you continue, Firstlight
      begins again: you can then take the official route, or another plan.
    costs: "{{ outputs.started.error }}"
  danger: reads
  confirm: key
  ends:
    when: start_has_failed
    outcome: "the start after the direct restore failed ({{ outputs.started.error }}). The new log stays"
    then: aurora-restore-from-backup
