# Restore: start the schedulers, still isolated from Mesos.
#
# Only a leader can commit a backup, and it needs a quorum of running schedulers. Where the service manager allows it,
# only Firstlight can start them until the clean-up. That also holds if the session dies.

- id: start-initialized
  title: Start every scheduler, isolated from Mesos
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
  unless: writes_whole_log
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
    - process: { present: scheduler }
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
    - log_path: {}
      say: it uses no other log than the inventory's
      within: 120s
  # Behind the block, nothing restarts a scheduler that has ended.
  watch: { process: { present: scheduler }, when: stays_blocked, then: recheck, until: commit }
