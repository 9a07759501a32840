# No quorum has the right state, usually after an abort. The schedulers stay stopped, unless the engineer insists.

conditions:
  start_is_unsafe: { say: the logs make a start unsafe, any: [{ not: quorum_has_state }, logs_conflict] }
  log_needs_copy:
    say: the log is not empty
    any: [{ text: "{{ outputs.last.start_loses }}", is: ["yes"] }, { not: { text: "{{ outputs.last.status }}", is: [EMPTY] } }]

steps:
- id: leave-stopped
  title: Leave the schedulers stopped?
  why: >-
    {{ cluster.name }} IS DOWN, and Firstlight does not start its schedulers with this log:
    {{ outputs.meant.headline }}. {{ outputs.meant.reason }}
  expect: >-
    Leave them stopped, and start another session, which recovers the log or restores a backup. Tasks keep running
    meanwhile. If you start the schedulers anyway, they may delete data that could have been saved, or register as a new
    framework and orphan every task.
  by_hand: Decide, and write down why.
  when:
    all: [{ say: you did not stop before recovering the log, not: { text: "{{ inputs.plan_at_rest }}", is: [stop here] } }, start_is_unsafe]
  decision:
    headline: "{{ cluster.name }} IS DOWN: {{ outputs.meant.headline }}"
    warns: true
    means: >-
      {{ outputs.meant.reason }}. Firstlight does not start the schedulers with this log. Tasks keep running. Another session
      recovers the log or restores a backup.
    evidence: [{ step: logs-at-rest, as: log }]
  danger: reads
  confirm: key
  with: abandon
  inputs:
    - id: start_anyway
      title: What do you want to do with the schedulers?
      type: choice
      choices:
        - { choice: leave them stopped, means: "{{ cluster.name }} stays down, and tasks keep running" }
        - { choice: start them all the same, shown: start them anyway, means: may orphan every task. Firstlight copies the logs first }
      default: leave them stopped

- id: keep-stopped
  title: Keep the schedulers blocked
  why: A reboot or a colleague could start them with this log, and orphan every task.
  expect: >-
    A file next to each log says why, and how to unblock the scheduler by hand. The next session takes over the
    block.
  by_hand: "{{ service.scheduler.hold }}"
  on: schedulers
  when: { all: [{ text: "{{ inputs.start_anyway }}", is: [leave them stopped] }, start_is_unsafe] }
  danger: changes
  confirm: key
  with: [leave-stopped, bring-back, abandon]
  idempotent: true
  undo: { none: "they stay blocked until another session recovers the log, or someone unblocks them" }
  do:
    - service:
        hold:
          because: >-
            Its replicated log is not healthy: {{ outputs.meant.headline }}. If it started, it could orphan every
            task.
          stays: true
  checks: [start_is_blocked]
  ends:
    when: has_stopped
    outcome: >-
      {{ cluster.name }} is down. Its schedulers are stopped, and must not start:
      {{ outputs.meant.reason }}

- id: copy-damaged-logs
  title: Copy the logs before the start
  why: >-
    You chose to start the schedulers although the log is not healthy. A scheduler that starts can delete data that
    could still be recovered.
  expect: A complete copy next to each log directory. An empty log needs none. If the disk is full, free some space.
  by_hand: sudo cp -a {{ host.log_dir }} {{ host.log_dir }}.copy
  on: schedulers
  when: starts_anyway
  danger: changes
  confirm: key
  with: [leave-stopped, abandon]
  may_skip: true
  idempotent: true
  timeout: 30min
  undo: { unneeded: "a copy does no harm" }
  guard:
    - process: { absent_everywhere: { service: scheduler, group: schedulers } }
      say: no scheduler runs on any host
  do:
    - files: { copy_dir: { from: "{{ host.log_dir }}", to: "{{ host.log_dir }}.copy-{{ session.id }}" } }
      when: log_needs_copy
  gates:
    - files: { exists: { path: "{{ host.log_dir }}.copy-{{ session.id }}" } }
      say: the copy is there
      when: log_needs_copy
