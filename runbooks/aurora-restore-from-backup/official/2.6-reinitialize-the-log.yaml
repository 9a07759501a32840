# Assess log damage: reinitialize the log, and start the schedulers with it.
#
# Aurora's page: `mesos-log initialize`, and a start. Where the service manager allows it, only Firstlight can start
# the schedulers until the clean-up. That also holds if the session dies.

conditions:
  log_begins_at_start: { say: every old log was renamed, text: "{{ outputs.begin.at }}", is: [none] }

steps:
- id: initialize
  title: Initialize every replica
  leaves: The old logs are renamed, and kept. The new ones are empty.
  why: >-
    A scheduler never initializes its log. With an empty directory it waits forever. Firstlight does it as the
    scheduler's user, so that the service can open the files.
  expect: >-
    VOTING, no entries, and every file owned by {{ cluster.scheduler_user }}. All replicas begin at the same
    position.
  by_hand: |-
    sudo -u {{ cluster.scheduler_user }} mesos-log initialize --path={{ host.log_dir }}
    # If mesos-log is not installed, use this instead. If the log has to begin at
    # a position, always use this, with --begin POSITION:
    # sudo firstlight log init {{ host.log_dir }} --user {{ cluster.scheduler_user }}
  on: schedulers
  when: replaces_log
  danger: changes
  confirm: key
  with: move-aside
  undo: { unneeded: "restoring the old log moves the new one away" }
  guard:
    - process: { absent_everywhere: { service: scheduler, group: schedulers } }
      say: no scheduler runs on any host
    # The action checks its status: another program may have initialized the log correctly in the meantime.
    - replica: { unlocked: true }
      say: the log's lock is free
  in_doubt:
    happened: { replica: { status: VOTING, blank: true, begins: "{{ outputs.begin.at }}" } }
    did_not: { replica: { status: EMPTY } }
  do:
    - initialize_log: { with: "{{ host.mesos_log }}" }
      when: log_begins_at_start
    - initialize_log: { with: none, begin: "{{ outputs.begin.at }}" }
      when: { not: log_begins_at_start }
  gates:
    - replica: { status: VOTING, blank: true, sound: true, owner: "{{ cluster.scheduler_user }}" }
      say: the replica votes, is blank and has the right owner
    - replica: { begins: "{{ outputs.begin.at }}" }
      say: it begins beyond the end of every old replica
      when: { not: log_begins_at_start }

- id: let-go
  title: Allow starts again
  why: Every replica is complete, blank and voting. The next step starts the schedulers, and they cannot run behind this block.
  expect: >-
    The files that block the start are gone, and the service managers may start the schedulers again. No scheduler
    starts yet.
  by_hand: |-
    {{ service.scheduler.release }}
    sudo rm {{ host.log_dir }}.held
  on_paper: |-
    {{ service.scheduler.release }}
  on: schedulers
  when: lifts_block
  danger: changes
  confirm: key
  with: move-aside
  idempotent: true
  settles: [hold]
  undo: { unneeded: "the next step starts the schedulers" }
  guard:
    - replica: { status: VOTING, blank: true }
      say: the replica votes, and is blank
  do:
    - service: { release: {} }
  checks: [start_is_free]

- id: start-initialized
  title: Start every scheduler, isolated from Mesos
  leaves: The schedulers run, isolated from Mesos. No backup is committed yet.
  why: >-
    Only a leader can commit a backup, and it needs a quorum of voting replicas. Firstlight has checked every
    replica before this start.
  expect: >-
    Every scheduler runs, and none is registered with the master. Within a minute one becomes leader and stays.
    With a new log it reports that it found no framework id. That is harmless now, because it cannot reach the
    master.
  by_hand: |-
    # A training that keeps its log needs only the start.
    {{ service.scheduler.start_held }}
  on: schedulers
  danger: changes
  confirm: key
  with: [move-aside, stop-schedulers]
  idempotent: true
  holds_until: commit
  undo: { unneeded: "the cleanup stops the schedulers before it restores the flags" }
  guard:
    - service: { may_start: {} }
      say: nobody else blocks its start
    - flags:
        file:
          version: "{{ cluster.version }}"
          has: { mesos_master_address: "{{ cluster.prepared_master_address }}", max_registration_delay: 360mins }
          where_known: { reconciliation_initial_delay: 365days }
          has_not: [gc_executor_path]
      say: the flags file isolates it from Mesos
    - port: { no_master_at: "{{ cluster.prepared_master_address }}" }
      say: nothing answers at the new master address
  do:
    # If this step runs again, a former leader still has its process, and a start would do nothing.
    - service: { stop_unwatched: scheduler }
    - { start_log: { mark: {} }, register: isolated_start }
    - { service: { start: scheduler }, when: { not: stays_blocked } }
    - { service: { start_held: {} }, when: stays_blocked }
  gates:
    - flags:
        running:
          log: "{{ host.log_file }}"
          version: "{{ cluster.version }}"
          has: { mesos_master_address: "{{ cluster.prepared_master_address }}", max_registration_delay: 360mins }
          where_known: { reconciliation_initial_delay: 365days }
          has_not: [gc_executor_path]
      say: its flags isolate it from Mesos
      every: 500ms
      within: 120s
    - process: { running: {} }
      say: the scheduler runs
    - vars:
        has: { framework_registered: "0" }
        any: { scheduler_lifecycle_STORAGE_PREPARED: "1", scheduler_lifecycle_LEADER_AWAITING_REGISTRATION: "1" }
      say: it is up, and not registered
      every: 250ms
      within: 120s
    - master: { registered: false, brief: true, frameworks: frameworks }
      say: no scheduler is registered with the master
      within: 120s
    - service: { held: {} }
      say: its start stays blocked for others
      when: stays_blocked
    - port: { open: "{{ host.http_at }}" }
      say: its HTTP port accepts connections
      every: 250ms
      within: 120s
  checks: [uses_the_right_log]
  explain: { start_log: { since: isolated_start } }
  # Behind the block, nothing restarts a scheduler that has ended.
  watch: { process: { running: {} }, when: stays_blocked, then: recheck, until: commit }
