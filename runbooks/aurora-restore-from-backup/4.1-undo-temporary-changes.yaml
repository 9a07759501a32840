# Clean up: undo the temporary changes, and check the logs.
#
# Aurora's page, "Cleanup". These steps also run after an abort or an early end.

- id: stop-for-cleanup
  title: Stop every scheduler again
  leaves: The schedulers are stopped for the clean-up.
  why: >-
    All schedulers change their flags together. If one is still isolated from Mesos, it could become leader, and
    stay unregistered for six hours.
  expect: No process and no open port on any host.
  by_hand: "{{ service.scheduler.stop }}"
  on: schedulers
  if_reverted: "{{ outputs.management.if_reverted }}"
  danger: changes
  confirm: key
  with: [commit, allow-start, set-lost-aside, decide-again, bring-back, keep-other, abandon]
  idempotent: true
  holds_until: log-is-meant
  again_from: logs-at-rest
  undo: { unneeded: "the next steps start the schedulers, if a quorum has the right state" }
  do:
    - { scheduler_runs: {}, when: never_started, register: still }
    - service: { stop_unwatched: scheduler }
      when: { say: it may run, not: { all: [never_started, { text: "{{ outputs.still.state }}", is: [stopped] }] } }
  checks: [scheduler_is_stopped]

- id: put-back
  title: Remove temporary changes
  leaves: The temporary changes are undone, and the schedulers are stopped.
  why: >-
    Firstlight restores the original flags and firewall, newest change first. One forgotten flag would keep the
    scheduler from ever reconciling. A committed backup stays. After an earlier abort, the old logs come back too.
  expect: Each change is undone, and compared with the original. The list is then empty.
  by_hand: >-
    Open the list (u). Undo by hand what is STILL CHANGED, newest first, and confirm each change there. What is
    permanent stays.
  on_paper: |-
    # Remove your firewall rules, if you have set any. The next step puts the flags back.
  danger: changes
  confirm: key
  with: [commit, allow-start, set-lost-aside, decide-again, bring-back, keep-other, abandon]
  idempotent: true
  undo: { unneeded: "this step is the undo" }
  guard:
    - process: { absent_everywhere: { service: scheduler, group: schedulers } }
      say: no scheduler runs on any host
  do:
    - undo: everything

- id: flags-are-back
  title: Check that the original flags are back
  why: >-
    With the next start the schedulers reach the real Mesos master, and users reach the schedulers. By then the
    flags must be the original ones, and no user may be blocked.
  expect: The real master address on every host, and no firewall rule of this session.
  by_hand: |-
    # Compare it with the copy that you made, or with this one:
    diff {{ host.flags_file }}.firstlight-* {{ host.flags_file }}
  on_paper: |-
    sudo mv {{ host.flags_file }}.original {{ host.flags_file }}
    # If its start is still blocked:
    {{ service.scheduler.release }}
  on: schedulers
  danger: reads
  holds_until: start-normal
  gates:
    - flags: { file: { has: { mesos_master_address: "{{ cluster.mesos_master_address }}" } } }
      say: the master address is the real one
    - firewall: { open: {} }
      say: no firewall rule of this session is left
      when: has_firewall

- id: logs-at-rest
  title: Check the logs before the start
  why: >-
    A scheduler that starts with a blank log registers as a new framework, and every running task is orphaned.
    Someone may have moved, deleted or replaced a log since the last check.
  expect: One line for each replica, as before.
  by_hand: "firstlight log inspect DIRECTORY…   # copies of all log directories"
  on: schedulers
  danger: reads
  timeout: 300s
  do:
    - replica: {}
      register: last

- id: log-is-meant
  title: Check that a quorum has the right state
  why: >-
    Firstlight starts the schedulers only if enough replicas have the right state. That is the original, the
    restored or the recovered one.
  expect: A quorum has it. If not, Firstlight starts nothing, and the next step says what it found.
  by_hand: Compare what you read in the directories.
  danger: reads
  do:
    - verdict: { replicas: last, brought_back: final, stopped: true }
      register: meant

- include: rare/one-replica-is-bad.yaml

- include: rare/a-start-is-unsafe.yaml

- id: unknown-tasks
  title: Find out which tasks Aurora will kill
  why: >-
    Aurora kills running tasks that are not in its log. Firstlight compares the running tasks with the log that
    the schedulers start with.
  expect: The tasks that you confirmed with the commit, or with the recovery of the log. None if the log was kept.
  by_hand: |-
    firstlight log inspect DIRECTORY   # a copy of the log: how many tasks it has
    curl -sL MASTER/state              # how many run; MASTER is one of {{ cluster.master_url }}
  unless: { all: [runs_to_the_end, starts_direct_log] }
  danger: reads
  may_skip: true
  timeout: 300s
  do:
    - unknown_tasks: { replicas: last }
      register: unknown
