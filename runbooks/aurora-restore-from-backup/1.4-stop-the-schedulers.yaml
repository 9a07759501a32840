# Prepare: stop the schedulers, and keep them stopped.
#
# The outage begins here. A running scheduler writes to its log, so the log can only be judged and replaced after this.

checks:
  left_the_cluster:
    - serverset:
        connect: "{{ cluster.zookeeper }}"
        path: "{{ cluster.serverset_path }}"
        member: "{{ host.http_at }}"
        is: absent
      say: it is not advertised in ZooKeeper
      when: has_zookeeper
      within: 120s
    - replica: { unlocked: true }
      say: the log's lock is free

steps:
- id: stop-schedulers
  title: Stop every scheduler
  leaves: The schedulers are stopped. No log is changed yet.
  why: >-
    A scheduler reads its flags only when it starts. While it runs it keeps its log open, and would corrupt a log
    that is replaced. From here on nobody can change a job.
  expect: >-
    On every host the process is gone, the HTTP port refuses connections, nothing is advertised, and the log's
    lock is free. Running tasks are not touched. If a host cannot be reached, its scheduler is unknown, not
    stopped. If files of the log were deleted under a running scheduler, Firstlight saves them next to the log
    first.
  by_hand: |-
    # If this lists files, it stops nothing. Copy them first: they are lost when the process ends.
    sudo ls -l /proc/*/fd /proc/*/map_files 2>/dev/null | grep "{{ host.log_dir }}.*(deleted)" || {{ service.scheduler.stop }}
  on: schedulers
  decision:
    headline: Stop every scheduler of {{ cluster.name }}
    means: "{{ outputs.before.continue_text }} Nobody can change a job until Aurora is up again."
    facts:
      - { as: First, text: "{{ outputs.management.hint }}" }
      - { as: Backup, text: "{{ outputs.for_training.name }} has just written a new one, which the plan now uses." }
    proof:
      - { step: way-is-open, as: Ready for the later steps }
    costs: |-
      {{ outputs.plan.risk }}
      {{ outputs.starts.warning }}
      {{ outputs.unlisted.warning }}
      {{ outputs.options.wrong_log_file }}
      {{ outputs.plan.also_lost }}
      {{ outputs.plan.stays_dead }}
    evidence:
      - { step: plan, as: plan }
      - { step: named-backup, as: plan }
      - { step: other-backup, as: plan }
      - { step: choose-moment, as: plan }
      - { step: pause-management, as: tools }
  if_reverted: "{{ outputs.management.if_reverted }}"
  danger: changes
  confirm: { type: "stop {{ cluster.name }}" }
  idempotent: true
  timeout: 60s
  holds_until: move-aside
  again_from: replicas-stopped
  undo: { unneeded: "the cleanup starts them again; after an abort only if the log is healthy" }
  guard:
    - flags:
        file:
          where_given:
            cluster_name: "{{ cluster.name }}"
            native_log_file_path: "{{ host.log_dir }}"
            native_log_quorum_size: "{{ cluster.quorum }}"
            backup_dir: "{{ host.backup_dir }}"
      say: the flags file matches the inventory
  do:
    - files: { save_deleted: { path: "{{ host.log_dir }}" } }
      register: deleted
    - service: { stop_unwatched: scheduler }
  checks: [scheduler_is_stopped, left_the_cluster]

- id: hold
  title: Forbid starts
  why: >-
    A scheduler must not start while its log is being replaced, because its vote would be worthless. Blocking the
    start also stops a supervisor, a reboot or a colleague. Not every service manager can block it.
  expect: >-
    A file next to each log directory says which session blocks the start, since when, why, and how to unblock it
    by hand. A later step unblocks the schedulers.
  by_hand: "{{ service.scheduler.hold }}"
  on: schedulers
  when: replaces_log
  if_reverted: "{{ outputs.management.if_reverted }}"
  danger: changes
  confirm: key
  with: stop-schedulers
  idempotent: true
  holds_until: move-aside
  undo: inverse
  guard:
    - process: { absent: scheduler }
      say: the scheduler does not run
  do:
    - service:
        hold:
          because: >-
            A START NOW MAY KILL OR ORPHAN EVERY RUNNING TASK. Firstlight is replacing the replicated log, so it may be
            empty or incomplete.
  checks: [start_is_blocked]
