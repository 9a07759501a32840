# Assess log damage: make room for the new log.
#
# Aurora's page deletes the logs. Here they are renamed, and the isolation is proved before a new log exists.

- id: move-aside
  title: Rename the old logs
  leaves: The old logs are renamed, and kept. The new ones do not exist yet.
  why: >-
    All replicas are reinitialized, never only some. Two blank ones would overrule the one that still has data,
    without a message.
  expect: >-
    The schedulers lose their present log, and get a new, empty one. Each old directory is kept under a new name, with
    a list of its files. If you abort before anyone has committed a backup, Firstlight puts it back.
  by_hand: |-
    sudo mv {{ host.log_dir }} {{ host.log_dir }}.aside && sudo -u {{ cluster.scheduler_user }} mkdir {{ host.log_dir }}
  on: schedulers
  decision:
    headline: Rename the old logs of {{ cluster.name }}
    means: >-
      This renames the old logs, and starts the schedulers with empty ones, isolated from Mesos. An abort puts the old logs
      back.
    proof:
      - { step: stop-schedulers, as: Stopped }
      - { step: hold, as: Stopped }
      - { step: set-flags, as: Flags isolate from Mesos }
    costs: "{{ session.unread }} is back. Before the commit, Firstlight reads its log, and offers the changes that it has."
  danger: destroys
  confirm: { type: "move the log of {{ cluster.name }} aside" }
  undo: inverse
  guard:
    - process: { absent_everywhere: { service: scheduler, group: schedulers } }
      say: no scheduler runs on any host
    - flags: { file: { where_given: { cluster_name: "{{ cluster.name }}", native_log_file_path: "{{ host.log_dir }}" } } }
      say: the flags file matches the inventory
    - replica: { unlocked: true, unchanged: "{{ outputs.stopped.state }}" }
      say: the log is unlocked, and as it was checked
  do:
    - files: { move_aside: { path: "{{ host.log_dir }}" } }
      register: aside
  gates:
    - files: { exists: { path: "{{ outputs.aside.to }}" } }
      say: the old log is kept
  checks: [no_old_data_is_left]
  watch:
    isolation: { running: {} }
    stops: scheduler
    until: commit
    on_leave:
      block: hold
      otherwise: { empty_log: { bar: { path: "{{ host.log_dir }}", to: "{{ host.log_dir }}.empty-{{ session.id }}" } } }
      risk: >-
        The logs are empty. If Puppet or a colleague starts the schedulers with their usual flags, Aurora forgets every job,
        and all running tasks are orphaned.
  on_return: |-
    Its scheduler must not run with its old log. Stop it if it runs:
    {{ service.scheduler.stop }}
    Rename that log. This does nothing while a process has it open. Do not initialize a new one: the scheduler copies it from the others.
    sudo find /proc/[0-9]*/fd -lname "$(sudo realpath {{ host.log_dir }})/*" 2>/dev/null | grep . || sudo mv -T {{ host.log_dir }} {{ host.log_dir }}.old

- id: prove-isolation
  title: Prove that every scheduler is isolated
  why: >-
    The service may not read the flags file that was edited. Only the running process shows that. Firstlight starts
    it once while its log directory is empty: it cannot vote then, and so cannot reach the Mesos master.
  expect: Each process has the new master address. It is stopped again at once, and its log directory is left empty.
  by_hand: |-
    # Only while {{ host.log_dir }} is empty:
    {{ service.scheduler.release }}
    {{ service.scheduler.start }}
    # This must show {{ cluster.prepared_master_address }}:
    pgrep -af aurora | grep -o -e '-mesos_master_address=[^ ]*'
    {{ service.scheduler.stop }} && sudo find "{{ host.log_dir }}" -maxdepth 1 -type f -delete
  on: schedulers
  danger: changes
  confirm: key
  with: move-aside
  idempotent: true
  timeout: 3min
  undo: { unneeded: "the scheduler is stopped again" }
  do:
    - { service: { release: {} }, when: lifts_block }
    - isolation: { try: { held: true } }
      register: trial
    - service: { stop_unwatched: scheduler }
    - isolation: { clear: {} }
  gates:
    - isolation: { tried: trial }
      say: its trial start was isolated
      may_override: false
      within: 1s

- id: hold-again
  title: Forbid starts again
  why: A scheduler must not start while its new log is being written.
  expect: No process, and a file next to each log directory that says who blocks the start.
  by_hand: |-
    {{ service.scheduler.stop }}
    {{ service.scheduler.hold }}
  on: schedulers
  if_reverted: "{{ outputs.management.if_reverted }}"
  danger: changes
  confirm: key
  with: move-aside
  idempotent: true
  holds_until: initialize
  undo: { unneeded: "the undo of the first block also removes this one" }
  do:
    - service: { stop_unwatched: scheduler }
    - service: { hold: { because: A START NOW MAY KILL OR ORPHAN EVERY RUNNING TASK. Firstlight is writing a new replicated log to restore a backup. } }
  gates:
    - process: { absent: scheduler }
      say: the scheduler's process is gone
      every: 250ms
    - service: { stopped: scheduler }
      say: its service manager will not restart it
      every: 250ms
  checks: [start_is_blocked]
