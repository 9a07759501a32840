# Restore: stage the backup on the leader, and commit it.
#
# Aurora's page: copy, stage, print and delete tasks, commit. The commit has no undo. The steps before it show what it
# will kill; those after it check that a new leader has the restored tasks.

conditions:
  has_successor: { say: a standby has taken over, text: "{{ outputs.successor.name }}", known: true }
  needs_restart: { say: no standby has taken over, not: has_successor }

steps:
- id: copy-backup
  title: Copy the backup to the leader
  why: A scheduler can only stage a file from its own backup directory.
  expect: >-
    The file is copied under a temporary name, compared by its SHA-256, and then renamed. If the same file is
    there already, it stays as it is. Another backup of the same minute is kept under a longer name.
  by_hand: scp {{ inputs.backup.host }}:{{ inputs.backup.path }} {{ outputs.leader.name }}:{{ host.backup_dir }}/{{ inputs.backup.name }}
  on: { host: "{{ outputs.leader.name }}" }
  danger: changes
  confirm: key
  with: choose-backup
  idempotent: true
  holds_until: stage
  undo: inverse
  do:
    - files:
        copy:
          from: "{{ inputs.backup.path }}"
          from_host: "{{ inputs.backup.host }}"
          to: "{{ host.backup_dir }}/{{ inputs.backup.name }}"
          sha256: "{{ inputs.backup.sha256 }}"
          owner: "{{ cluster.scheduler_user }}"
          rename_other: true
      when: { not: { say: the backup is on the leader, text: "{{ inputs.backup.host }}", is: ["{{ outputs.leader.name }}"] } }
  gates:
    - files: { same: { path: "{{ host.backup_dir }}/{{ inputs.backup.name }}", sha256: "{{ inputs.backup.sha256 }}" } }
      say: the leader has the same file

- id: stage
  title: Stage the backup on the leader
  leaves: The backup is staged on the isolated leader, but not committed.
  why: The leader loads the backup into its memory. There you can check and change it before it counts.
  expect: >-
    {{ outputs.chosen.tasks }} tasks are staged, as many as the file has. The log does not change. If the
    scheduler stops, the staged backup is lost.
  by_hand: |-
    # “Check that the leader is ready” shows how to write ~/isolated.
    AURORA_CONFIG_ROOT=~/isolated aurora_admin scheduler_stage_recovery --bypass-leader-redirect isolated {{ inputs.backup.name }}
  on: { host: "{{ outputs.leader.name }}" }
  danger: changes
  confirm: key
  with: choose-backup
  idempotent: true
  timeout: 300s
  holds_until: modify
  undo: inverse
  guard:
    - leader: { prepared: true, is: "{{ host.name }}" }
      say: it still leads, isolated from Mesos
    - files: { same: { path: "{{ host.backup_dir }}/{{ inputs.backup.name }}", sha256: "{{ inputs.backup.sha256 }}" } }
      say: the file is still the chosen one
  in_doubt:
    happened:
      aurora: { staged: { tasks: "{{ outputs.chosen.tasks }}", active: "{{ outputs.chosen.active }}" } }
    did_not:
      aurora: { staged: { tasks: none } }
  do:
    - aurora: { stage: { backup: "{{ inputs.backup.name }}" } }
  gates:
    - aurora: { staged: { tasks: "{{ outputs.chosen.tasks }}", active: "{{ outputs.chosen.active }}" } }
      say: as many tasks are staged as the file has

- id: inspect
  title: List the staged tasks
  why: These are the tasks that the cluster will have. You can still change them.
  expect: Jobs and counts that you know. Open the evidence to see them.
  by_hand: |-
    # “Check that the leader is ready” shows how to write ~/isolated.
    AURORA_CONFIG_ROOT=~/isolated aurora_admin scheduler_print_recovery_tasks --bypass-leader-redirect isolated
  on: { host: "{{ outputs.leader.name }}" }
  danger: reads
  do:
    - aurora: { staged: {} }
      register: looked

- id: modify
  title: Finalize the list of staged tasks
  why: >-
    You can remove a task that must not come back. If it runs, Aurora kills it
    later. Cron jobs, quotas and updates cannot be removed.
  expect: >-
    Usually there is nothing to remove, and the answer stays empty. Otherwise Firstlight removes the tasks, a few
    hundred at a time, and checks that they are gone.
  by_hand: |-
    # “Check that the leader is ready” shows how to write ~/isolated.
    AURORA_CONFIG_ROOT=~/isolated aurora_admin scheduler_delete_recovery_tasks --bypass-leader-redirect isolated ID,ID
  on: { host: "{{ outputs.leader.name }}" }
  danger: changes
  confirm: key
  with: choose-backup
  idempotent: true
  timeout: 600s
  holds_until: commit
  undo: { unneeded: "staging the backup again brings them back" }
  inputs:
    - id: delete_tasks
      title: Tasks to remove, and so to kill (usually none)
      help: >-
        Mark rows in the table, or filter them by a query such as role=www env=prod job=hello status=RUNNING
        host=h1. If a removed task runs, it is KILLED.
      type: rows
      from: looked
      table: table
      optional: true
  guard:
    - leader: { prepared: true, is: "{{ host.name }}" }
      say: it still leads, isolated from Mesos
  do:
    - aurora: { delete_staged: { tasks: "{{ inputs.delete_tasks }}" } }
      when: { say: you chose tasks to remove, not: { text: "{{ inputs.delete_tasks }}", is: [""] } }
    - aurora: { staged: {} }
      register: staged
  gates:
    - aurora: { staged: { tasks: "{{ outputs.staged.tasks }}", digest: "{{ outputs.staged.digest }}" } }
      say: the staged tasks are the ones to commit

- id: doomed
  title: Find out again what will be killed
  why: >-
    Tasks have started and ended since you chose the backup, and you may have removed some. Firstlight compares
    this list with what happens after the commit.
  expect: The same as before, except for tasks that were started, ended or removed since.
  by_hand: |-
    # Compare the running tasks with the staged ones. MASTER is one of {{ cluster.master_url }}
    curl -sL MASTER/state
    AURORA_CONFIG_ROOT=~/isolated aurora_admin scheduler_print_recovery_tasks --bypass-leader-redirect isolated
  on: { host: "{{ outputs.leader.name }}" }
  danger: reads
  timeout: 300s
  do:
    - impact:
        backup: "{{ host.backup_dir }}/{{ inputs.backup.name }}"
        sha256: "{{ inputs.backup.sha256 }}"
        staged: "{{ host.api_url }}"
        cluster: "{{ cluster.name }}"
        plans: replayed
        starts: starts
      register: doomed
    # A log that was kept may have the backup's snapshot already. After the commit only a later one counts.
    - replica: {}
      register: uncommitted
  watch: { no_new_facts: { since: doomed }, when: { text: "{{ outputs.doomed.master_lists }}", is: ["no"] }, until: commit }

- id: commit
  title: Commit the backup
  leaves: The backup is committed.
  why: >-
    This overwrites the replicated log of {{ cluster.name }} with {{ outputs.staged.tasks }} tasks from
    {{ inputs.backup.name }} ({{ outputs.chosen.age }} old when it was chosen), and the leader stops.
    {{ outputs.doomed.headline }} Owners of killed tasks: {{ outputs.doomed.owners_text }}. List to send: {{ outputs.doomed.list }}.
    There is no undo; you could only restore another backup, or the old log by hand.
  expect: >-
    The leader stops within seconds. Its answer may get lost on the way; Firstlight repeats only a commit that has not happened.
    The leader's log then has one snapshot with the time of the backup.
  by_hand: |-
    # “Check that the leader is ready” shows how to write ~/isolated.
    AURORA_CONFIG_ROOT=~/isolated aurora_admin scheduler_commit_recovery --bypass-leader-redirect isolated
  on: { host: "{{ outputs.leader.name }}" }
  decision:
    headline: Overwrite the log. After this, there is no undo.
    facts:
      - { as: Restores, text: "{{ outputs.doomed.rows.restores }}" }
      - { as: Guesses, text: "{{ outputs.doomed.rows.guesses }}" }
      - { as: Kills, text: "{{ outputs.doomed.rows.kills }}" }
      - { as: Loses, text: "{{ outputs.doomed.rows.loses }}" }
      - { as: Revives, text: "{{ outputs.doomed.rows.revives }}" }
      - { as: Orphans, text: "{{ outputs.doomed.rows.orphans }}" }
      - { as: Resumes, text: "{{ outputs.doomed.rows.resumes }}" }
      - { as: Pauses, text: "{{ outputs.doomed.rows.pauses }}" }
      - { as: Unknown, text: "{{ outputs.doomed.unknown_text }}" }
      - { as: Tell, text: "{{ outputs.doomed.rows.tell }}" }
    proof:
      - { step: set-flags, as: Isolated from Mesos }
      - { step: start-initialized, as: Isolated from Mesos }
      - { step: copy-backup, as: The backup is staged }
      - { step: stage, as: The backup is staged }
      - { step: modify, as: The backup is staged }
    costs: >-
      {{ session.unread }} is back, and nothing from its log is in this backup. If that log may be good,
      abort: another session checks all logs.
    table: { from: doomed, list: killed_jobs, show: [kills, job, after, owners] }
  checklist:
    - id: list-sent
      text: The owners have been told.
      when: { not: { say: no task is killed, text: "{{ outputs.doomed.kills }}", is: ["0"] } }
      in_person: true
    - { id: orphans, text: I accept that no scheduler will manage the orphaned tasks., when: leaves_orphans, in_person: true }
  danger: point_of_no_return
  confirm: { type: "overwrite {{ cluster.name }} and kill {{ outputs.doomed.total }}" }
  timeout: 300s
  undo: { none: "the log is overwritten. To go back, restore another backup, or the old log by hand" }
  # The copy stays until Aurora deletes it with its older backups: no other file may have the restored state.
  settles: [move-aside, copy-backup, stage]
  outcome: restored from {{ inputs.backup.name }}
  guard:
    - process: { seen_everywhere: schedulers }
      say: every host answers
    - leader: { prepared: true, is: "{{ host.name }}" }
      say: it still leads, isolated from Mesos
    - aurora: { ready: {} }
      say: its storage answers
    - master: { registered: false, brief: true, frameworks: frameworks }
      say: no scheduler is registered with the master
    - other_restore: { earlier: other, known: "{{ outputs.other.id }}" }
      say: nobody else has restored a backup
    - impact:
        backup: "{{ host.backup_dir }}/{{ inputs.backup.name }}"
        sha256: "{{ inputs.backup.sha256 }}"
        staged: "{{ host.api_url }}"
        cluster: "{{ cluster.name }}"
        kills_at_most: "{{ outputs.doomed.total }}"
      say: it kills no more tasks than you confirm
    - kill_limit: { predicted: doomed }
      say: the kills are within the limit of an answers file
    - aurora: { staged: { tasks: "{{ outputs.staged.tasks }}", digest: "{{ outputs.staged.digest }}" } }
      say: the staged tasks have not changed
  in_doubt:
    happened:
      aurora:
        committed:
          digest: "{{ outputs.staged.digest }}"
          snapshot: "{{ outputs.chosen.timestamp_ms }}"
          after: "{{ outputs.uncommitted.last }}"
  do:
    - aurora: { commit: { tasks: "{{ outputs.staged.tasks }}", digest: "{{ outputs.staged.digest }}" } }
  gates:
    - replica: { snapshot: "{{ outputs.chosen.timestamp_ms }}" }
      say: the log has the backup's snapshot
      within: 120s
    - aurora:
        committed:
          digest: "{{ outputs.staged.digest }}"
          snapshot: "{{ outputs.chosen.timestamp_ms }}"
          after: "{{ outputs.uncommitted.last }}"
      say: a quorum of replicas has it, written after the commit
      within: 120s

- id: restart-committed
  title: Restart the schedulers, if none leads
  why: >-
    The leader stops after a commit, and a standby usually takes over within seconds. If none does, all are restarted: from
    Aurora 0.21 on, a former leader's process may survive with a closed port, so that no supervisor restarts it.
  expect: A standby leads. Otherwise every scheduler is stopped and started, still isolated from Mesos.
  by_hand: |-
    # Only if no other scheduler leads after 30 seconds:
    {{ service.scheduler.stop }}
    # A training that keeps its log needs only the start.
    {{ service.scheduler.start_held }}
  on: schedulers
  danger: changes
  confirm: key
  with: commit
  idempotent: true
  timeout: 2min
  holds_until: verify-tasks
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
    - { leader: { prepared: true, after: "{{ outputs.leader.name }}" }, may_fail: true, register: successor }
    - { service: { stop_unwatched: scheduler }, when: needs_restart }
    - { start_log: { mark: {} }, when: needs_restart, register: restart }
    - { service: { start: scheduler }, when: { all: [needs_restart, { not: stays_blocked }] } }
    - { service: { start_held: {} }, when: { all: [needs_restart, stays_blocked] } }
  gates:
    - leader: { prepared: true }
      say: a standby has taken over
      when: has_successor
    - process: { running: {} }
      say: the scheduler runs
      when: needs_restart
    - port: { open: "{{ host.http_at }}" }
      say: its HTTP port accepts connections
      when: needs_restart
      every: 500ms
      within: 120s
  explain: { start_log: { since: restart } }
  watch:
    process: { running: {} }
    when: { all: [stays_blocked, { any: [needs_restart, { not: { text: "{{ host.name }}", is: ["{{ outputs.leader.name }}"] } }] }] }
    then: recheck
    until: verify-tasks

- id: new-leader
  title: Wait for the new leader
  why: For some seconds after a commit, two schedulers answer as leader.
  expect: The metrics, the logs and ZooKeeper's election nodes name the same host.
  outcome: "{{ inputs.backup.replayed }}"
  by_hand: |-
    # On each scheduler. The leader shows 1.
    curl -s http://HOST:PORT/vars | grep scheduler_lifecycle_LEADER_AWAITING_REGISTRATION
  danger: reads
  holds_until: verify-tasks
  gates:
    - leader: { prepared: true }
      register: committed
      say: one scheduler leads
      within: 180s
      every: 500ms
  explain: { start_log: { all: { since: restart } } }

- id: verify-tasks
  title: Check the restored tasks
  why: The state in the new leader's log counts, not what was sent to the old one.
  expect: >-
    The {{ outputs.staged.tasks }} staged tasks, and a line in its log file with the time of the backup. Aurora may have
    deleted ended tasks, or replaced partitioned ones.
  by_hand: grep 'Applying snapshot taken on' {{ host.log_file }}
  on: { host: "{{ outputs.committed.name }}" }
  outcome: "{{ outputs.restored.living_jobs }} jobs are back in the log"
  danger: reads
  warning: "{{ outputs.leader_log.wrong_log_file }}"
  reminder: "{{ outputs.leader_log.wrong_log_file }}"
  do:
    - { scheduler_dirs: { look: { log_file: "{{ host.log_file }}", service: scheduler } }, may_fail: true, register: leader_log }
  gates:
    - aurora: { ready: { staged: staged } }
      register: restored
      say: the new leader has the staged tasks
      within: 120s
    - log_lines: { snapshot: "{{ outputs.chosen.timestamp_ms }}" }
      say: its log file says that it applied the backup's snapshot
      when: leader_has_log_file
