# Restore: choose a backup, stage it on the isolated leader, and commit it.
#
# The commit is the only step without an undo. The steps before it show what it will kill; those after it check that a
# new leader has the restored tasks.

- id: shut-from-outside
  title: Check that users are blocked
  why: >-
    The schedulers run now, so Firstlight can test who really gets through. A reboot or a reloaded firewall
    removes the rules. In that case they are set again.
  expect: >-
    The rules are active on every host, and you get through. If the inventory names a machine outside, it is
    refused. If not, try it from a machine of yours.
  by_hand: |-
    # From a machine outside. If it is not refused, set the rules again.
    curl -sv http://{{ host.outside_at }}/vars
  on: schedulers
  when: blocks_traffic
  unless: writes_whole_log
  danger: changes
  confirm: key
  with: move-aside
  idempotent: true
  may_skip: true
  holds_until: commit
  undo: inverse
  do:
    - firewall: { block: {} }
  gates:
    - firewall: { blocked: {} }
      say: the firewall rules are active
    - port: { reached: "{{ host.http_at }}" }
      say: you get through
      within: 120s
    - port: { shut_from: { at: "{{ host.outside_at }}", from: "{{ cluster.outside }}", open: "{{ host.http_at }}" } }
      say: machines outside are refused
      when: { not: { text: "{{ cluster.outside }}", is: [none] } }
      within: 120s

- id: leader
  title: Find the leader
  why: A staged backup is in the memory of one scheduler. Each of them accepts it, but only the leader can commit it.
  expect: >-
    The metrics, the logs and ZooKeeper's election nodes name the same host. A leader that is isolated from Mesos
    is not advertised, so aurora_admin get_scheduler finds nobody. That is normal here.
  by_hand: |-
    # On each scheduler. The leader shows 1.
    curl -s http://HOST:PORT/vars | grep scheduler_lifecycle_LEADER_AWAITING_REGISTRATION
  unless: writes_whole_log
  danger: reads
  holds_until: commit
  gates:
    - leader: { prepared: true }
      register: leader
      say: one scheduler leads
      within: 180s
      every: 500ms
    - log_group: { among: schedulers }
      say: no unknown replica votes
      when: has_zookeeper
      within: 60s

- id: leader-ready
  title: Check that the leader is ready
  why: A scheduler calls itself leader before it has read its log. Until then it refuses to commit.
  expect: Its storage answers, it is not registered, and no backup is staged.
  by_hand: |-
    # aurora_admin finds no isolated leader through ZooKeeper, so give it the address.
    # Take auth_mechanism from your own clusters.json, such as KERBEROS.
    mkdir -p ~/isolated
    echo '[{"name": "isolated", "scheduler_uri": "{{ host.api_url }}", "auth_mechanism": "UNAUTHENTICATED"}]' > ~/isolated/clusters.json
    # This must say that no backup is loaded:
    AURORA_CONFIG_ROOT=~/isolated aurora_admin scheduler_print_recovery_tasks --bypass-leader-redirect isolated
  on: { host: "{{ outputs.leader.name }}" }
  unless: writes_whole_log
  danger: reads
  gates:
    - aurora: { ready: {} }
      say: its storage answers
      every: 250ms
      within: 120s
    - vars: { has: { framework_registered: "0" } }
      say: it is not registered with the master
    - aurora: { staged: { tasks: none } }
      say: no backup is staged

- id: list-backups
  title: List the backups again
  why: >-
    While they are isolated from Mesos, old releases write empty backups and delete older ones. The list may have
    changed.
  expect: All backups, newest first by the time inside them, each with its content.
  by_hand: ls -l {{ host.backup_dir }}
  on: schedulers
  unless: keeps_recovered_log
  danger: reads
  # It ends by itself after two minutes without progress.
  timeout: 12h
  do:
    - backups: { frameworks: frameworks }
      register: found

- id: own-backups-again
  title: Read the backup on this machine again
  why: You have named it with --backup. It counts like a backup on a host.
  expect: It can be read to its last byte.
  by_hand: firstlight backup inspect FILE
  when: has_local_backups
  unless: keeps_recovered_log
  danger: reads
  may_skip: true
  timeout: 30min
  do:
    - { local_backups: { frameworks: frameworks }, register: found }

- id: other-restore
  title: Check whether someone else has restored a backup
  why: A backup can also be committed by hand, for example while this session was interrupted. Another commit would replace it.
  expect: No log has a restore from after the stop.
  by_hand: |-
    # On each scheduler:
    grep -e commitRecovery -e 'Applying snapshot taken on' LOG_FILE
  unless: writes_whole_log
  danger: reads
  timeout: 300s
  # From then on, the same gate of the choice notices a restore.
  holds_until: copy-backup
  again_from: other-stays
  do:
    - other_restore: { may_be_unknown: true }
      register: other
  gates:
    - other_restore: { earlier: other, known: "{{ outputs.other.id }}", may_be_unknown: true }
      say: no other restore was seen
      within: 10s

- id: other-stays
  title: Leave the old logs renamed
  why: Next to the restored log, an old one could win an election, and undo the restore.
  expect: An abort no longer puts the old logs back. They are kept.
  by_hand: Nothing.
  when: someone_restored
  danger: reads
  settles: [move-aside]
  abandon: >-
    The log keeps {{ outputs.other.name }}, which someone else has restored. Firstlight checks it, and asks before it
    starts the schedulers.

- id: keep-other
  title: Keep the restore of someone else?
  why: >-
    The log on {{ outputs.other.hosts }} has {{ outputs.other.tasks }} tasks from {{ outputs.other.name }}. This
    session has not committed them.
  expect: >-
    If you keep it, the cleanup checks the logs, shows which tasks Aurora will kill, and asks before it starts the
    schedulers.
  by_hand: Ask who has restored it, and write down what you decide.
  when: someone_restored
  decision:
    headline: Someone else has restored {{ outputs.other.name }}
    means: >-
      The log on {{ outputs.other.hosts }} has its {{ outputs.other.tasks }} tasks. This session has committed
      nothing. Before the schedulers start, you see which tasks Aurora will kill.
  danger: reads
  confirm: key
  inputs:
    - id: other_restore
      title: Keep that restore, or overwrite it?
      type: choice
      choices:
        - choice: keep it
          means: continues with the clean-up
          advised: { text: "{{ outputs.other.has_quorum }}", is: ["yes"] }
        - { choice: overwrite it, means: "you choose a backup, and its commit replaces that restore" }
  ends:
    when: { text: "{{ inputs.other_restore }}", is: [keep it] }
    outcome: kept {{ outputs.other.name }}, which someone else has restored

- id: replay-readable
  title: Make the backup of the chosen plan
  why: The log can be read, and has the changes since the backup. Firstlight adds those that the plan keeps.
  expect: One more backup to choose, on this machine, with a list of its repairs. The other backups stay as they are.
  by_hand: firstlight backup replay FILE --log DIRECTORY --cluster {{ cluster.name }} --to NEW
  when: { all: [{ not: log_is_lost }, { not: wants_earlier_state }] }
  unless: keeps_recovered_log
  danger: reads
  may_skip: true
  timeout: 30min
  do:
    - recovery_plans:
        { backups: found, replicas: stopped, chosen: plan, save: true, pause: "{{ inputs.pause_updates }}", back: "{{ session.back }}" }
      register: replayed
  again_from: choose-backup
  holds_until: choose-backup
  gates:
    - files: { exists: { path: "{{ outputs.replayed.file }}" } }
      say: the new backup is on this machine
      when: { not: { text: "{{ outputs.replayed.file }}", is: [none] } }

- id: replay-earlier
  title: Make the backup of the earlier state
  why: The log can be read, and has the changes since the backup. Firstlight adds those that the plan keeps.
  expect: One more backup to choose, on this machine, with a list of its repairs. The other backups stay as they are.
  by_hand: firstlight backup replay FILE --log DIRECTORY --cluster {{ cluster.name }} --to NEW
  when: { all: [{ not: log_is_lost }, wants_earlier_state] }
  unless: keeps_recovered_log
  danger: reads
  may_skip: true
  timeout: 30min
  do:
    - recovery_plans:
        { backups: found, replicas: stopped, chosen: plan, save: true, pause: "{{ inputs.pause_updates }}", back: "{{ session.back }}",
          undo: true }
      register: replayed
  again_from: choose-backup
  holds_until: choose-backup
  gates:
    - files: { exists: { path: "{{ outputs.replayed.file }}" } }
      say: the new backup is on this machine
      when: { not: { text: "{{ outputs.replayed.file }}", is: [none] } }

- id: replay
  title: Look for later changes to add to the backup
  why: The renamed logs may still have transactions from after the backup. With them, a restore kills fewer tasks.
  expect: One more backup to choose, on this machine, with a list of its repairs. The other backups stay as they are.
  by_hand: firstlight backup replay FILE --log DIRECTORY --cluster {{ cluster.name }} --to NEW
  on_paper: |-
    # Optional, and recommended: it kills fewer tasks. Copy the renamed logs to one machine.
    # Name the result scheduler-backup-SOMETHING, and choose it in the next step.
    firstlight backup replay FILE --log DIRECTORY --cluster {{ cluster.name }} --to NEW
  when: log_is_lost
  unless: keeps_recovered_log
  danger: reads
  confirm: key
  with: [move-aside, stop-schedulers]
  may_skip: true
  timeout: 30min
  inputs:
    - id: adopt_jobs
      title: Adopt running tasks that no log knows
      help: >-
        Aurora then does not kill them. They get their job's last known configuration, which may be outdated: deploy
        each adopted job again.
      type: rows
      from: replayed
      table: adoptable
      optional: true
  do:
    - recovery_plans:
        { backups: found, replicas: stopped, chosen: plan, save: true, pause: "{{ inputs.pause_updates }}", back: "{{ session.back }}",
          adopt: "{{ inputs.adopt_jobs }}" }
      register: replayed
  again_from: choose-backup
  holds_until: choose-backup
  gates:
    - files: { exists: { path: "{{ outputs.replayed.file }}" } }
      say: the new backup is on this machine
      when: { not: { text: "{{ outputs.replayed.file }}", is: [none] } }

- id: choose-backup
  title: Choose the backup
  why: >-
    The cluster goes back to this backup. Use the recommended one, or else the newest. “Later changes” come from the old
    log: Firstlight has added them to the newest backup, so that Aurora knows more of the running tasks.
  expect: >-
    It can be read to its last byte, has a framework id, and has about as many tasks as its neighbours. The
    scheduler would accept a file of one zero byte without a message, and the cluster would be empty; Firstlight
    refuses it.
  by_hand: Compare sizes and times. The eight bytes after 0A 00 01 are the time in milliseconds.
  on: { host: "{{ inputs.backup.host }}" }
  unless: keeps_recovered_log
  decision:
    headline: The cluster goes back to the moment of a backup
    means: >-
      Aurora kills running tasks that are not in it, and restarts tasks that have ended since.
    costs: "{{ outputs.replayed.warning }}"
  danger: reads
  confirm: key
  with: [move-aside, stop-schedulers]
  holds_until: commit
  again_from: list-backups
  warning: "{{ outputs.replayed.other_base }}"
  watch:
    no_new_facts: { since: replayed, back: "{{ session.back }}" }
    when: { any: [a_host_is_excluded, { text: "{{ outputs.replayed.master_lists }}", is: ["no"] }] }
    until: commit
  inputs:
    - id: backup
      title: Which backup?
      type: pick
      from: found
      also_from: replayed
      list: backups
      value: path
      show: [age, host, fit, impact, name]
      default: first
      agreed:
        answer: "{{ outputs.replayed.path }}"
        sha256: "{{ outputs.replayed.sha256 }}"
        when: { text: "{{ outputs.replayed.stands }}", is: ["yes"] }
        ask_if: { text: "{{ outputs.replayed.other_base }}", known: true }
        unattended: names_a_plan
  do:
    - backup:
        path: "{{ inputs.backup.path }}"
        sha256: "{{ inputs.backup.sha256 }}"
        max_age: "{{ inputs.max_backup_age }}"
      register: chosen
  gates:
    - backup: { path: "{{ inputs.backup.path }}", sha256: "{{ inputs.backup.sha256 }}" }
      say: the file is complete and can be restored
    - other_restore: { earlier: other, known: "{{ outputs.other.id }}", may_be_unknown: true }
      say: no other restore was seen
      when: { not: takes_direct_route }
      within: 10s

- id: owners
  title: Find out what this backup kills
  why: >-
    Aurora kills every running task that is not in the backup. Firstlight asks the Mesos master which tasks run,
    and compares them with the file.
  expect: >-
    The tasks that are killed, restarted and kept, by role and job, with owners. Lists that you can send around
    are kept next to the journal. If the master cannot say what runs, the restore goes on without a prediction. If
    it has removed the backup's framework, the backup is refused.
  by_hand: firstlight backup impact {{ inputs.backup.path }} --cluster {{ cluster.name }}
  on_paper: |-
    # Optional, and recommended: it names the tasks that are killed, and their owners.
    firstlight backup impact {{ inputs.backup.path }} --cluster {{ cluster.name }}
  on: { host: "{{ inputs.backup.host }}" }
  unless: keeps_recovered_log
  danger: reads
  timeout: 300s
  do:
    - impact: { backup: "{{ inputs.backup.path }}", sha256: "{{ inputs.backup.sha256 }}", plans: replayed }
      register: impact

- id: old-backup
  title: Restore an old backup?
  why: >-
    {{ inputs.backup.name }} is {{ outputs.chosen.age }} old, more than {{ inputs.max_backup_age }}. The older
    it is, the more changes and tasks it can lack.
  expect: >-
    If there is a newer backup that can be restored, take that one. If not, tell the owners of the jobs before you
    go on.
  by_hand: Compare it with the other backups, and ask for a second opinion.
  when: { text: "{{ outputs.chosen.stale }}", is: ["yes"] }
  decision:
    headline: The newest data to restore is {{ outputs.chosen.age }} old, past your limit of {{ inputs.max_backup_age }}
    means: "Later changes from the log count for this age. {{ outputs.impact.kills_text }}. To choose another backup, go back."
  danger: reads
  checklist:
    - id: owners-told
      text: The owners of the jobs know that recent changes may be lost.
  confirm: { type: "restore an old backup of {{ cluster.name }}" }

- id: copy-backup
  title: Copy the backup to the leader
  why: A scheduler can only stage a file from its own backup directory.
  expect: >-
    The file is copied under a temporary name, compared by its SHA-256, and then renamed. If the same file is
    there already, it stays as it is. Another backup of the same minute is kept under a longer name.
  by_hand: scp {{ inputs.backup.host }}:{{ inputs.backup.path }} {{ outputs.leader.name }}:{{ host.backup_dir }}/{{ inputs.backup.name }}
  on: { host: "{{ outputs.leader.name }}" }
  unless: writes_whole_log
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
      when: { not: { text: "{{ inputs.backup.host }}", is: ["{{ outputs.leader.name }}"] } }
  gates:
    - files: { same: { path: "{{ host.backup_dir }}/{{ inputs.backup.name }}", sha256: "{{ inputs.backup.sha256 }}" } }
      say: the leader has the same file

- id: stage
  title: Stage the backup on the leader
  why: The leader loads the backup into its memory. There you can check and change it before it counts.
  expect: >-
    {{ outputs.chosen.tasks }} tasks are staged, as many as the file has. The log does not change. If the
    scheduler stops, the staged backup is lost.
  by_hand: |-
    # “Check that the leader is ready” shows how to write ~/isolated.
    AURORA_CONFIG_ROOT=~/isolated aurora_admin scheduler_stage_recovery --bypass-leader-redirect isolated {{ inputs.backup.name }}
  on: { host: "{{ outputs.leader.name }}" }
  unless: writes_whole_log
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
  unless: writes_whole_log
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
  unless: writes_whole_log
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
      when: { not: { text: "{{ inputs.delete_tasks }}", is: [""] } }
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
  unless: writes_whole_log
  danger: reads
  timeout: 300s
  do:
    - impact:
        backup: "{{ host.backup_dir }}/{{ inputs.backup.name }}"
        sha256: "{{ inputs.backup.sha256 }}"
        staged: "{{ host.api_url }}"
        cluster: "{{ cluster.name }}"
        plans: replayed
      register: doomed
    # A log that was kept may have the backup's snapshot already. After the commit only a later one counts.
    - replica: {}
      register: uncommitted
  watch: { no_new_facts: { since: doomed }, when: { text: "{{ outputs.doomed.master_lists }}", is: ["no"] }, until: commit }

- id: commit
  title: Commit the backup
  why: >-
    This overwrites the replicated log of {{ cluster.name }} with {{ outputs.staged.tasks }} tasks from
    {{ inputs.backup.name }} ({{ outputs.chosen.age }} old when it was chosen), and the leader stops.
    {{ outputs.doomed.headline }} Owners of killed tasks: {{ outputs.doomed.owners_text }}. List to send: {{ outputs.doomed.list }}.
    There is no undo; you could only restore another backup.
  expect: >-
    The leader stops within seconds. Its answer may get lost on the way; Firstlight repeats only a commit that has not happened.
    The leader's log then has one snapshot with the time of the backup.
  by_hand: |-
    # “Check that the leader is ready” shows how to write ~/isolated.
    AURORA_CONFIG_ROOT=~/isolated aurora_admin scheduler_commit_recovery --bypass-leader-redirect isolated
  on: { host: "{{ outputs.leader.name }}" }
  unless: writes_whole_log
  decision:
    headline: Overwrite the log. {{ outputs.doomed.kills_text }}. There is no undo.
    means: >-
      Backup: {{ inputs.backup.name }}.
      {{ outputs.doomed.gone_text }} {{ outputs.doomed.setbacks_text }} {{ outputs.doomed.orphans_text }}
      {{ outputs.doomed.unknown_text }} {{ outputs.doomed.goes_on }}
    costs: >-
      {{ session.unread }} IS BACK, and nothing from its log is in this backup. If that log may be good,
      abort (A): another session checks all logs.
    table: { from: doomed, list: killed_jobs, show: [kills, job, after, owners] }
  checklist:
    - id: list-sent
      text: The owners have been told.
      when: { not: { text: "{{ outputs.doomed.kills }}", is: ["0"] } }
    - { id: orphans, text: I accept that no scheduler will manage the orphaned tasks., when: leaves_orphans, in_person: true }
  danger: point_of_no_return
  confirm: { type: "overwrite {{ cluster.name }} and kill {{ outputs.doomed.total }}" }
  former_phrase: "overwrite {{ cluster.name }} and kill {{ outputs.doomed.kills }} tasks"
  wider_phrases:
    - { phrase: "overwrite {{ cluster.name }} and kill {{ inputs.backup.counts.plain.total }}", when: kills_no_other_task }
    - { phrase: "overwrite {{ cluster.name }} and kill {{ inputs.backup.counts.plain.kills }} tasks", when: kills_no_other_task }
  timeout: 300s
  undo: { none: "the log is overwritten. To go back, restore another backup, or the old log by hand" }
  # The copy stays until Aurora deletes it with its older backups: no other file may have the restored state.
  settles: [move-aside, copy-backup, stage]
  outcome: restored from {{ inputs.backup.name }}
  guard:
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
        kills_at_most: "{{ outputs.doomed.kills }}"
      say: it kills no more tasks than you confirm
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
  title: Restart every scheduler
  why: >-
    The leader stops after a commit. From Aurora 0.21 on its process may survive with a closed port, so that no
    supervisor restarts it. The same happens to any scheduler that has lost its leadership before.
  expect: Every scheduler is stopped and started, still isolated from Mesos. Any of them may lead next.
  by_hand: |-
    {{ service.scheduler.stop }}
    # A training that keeps its log needs only the start.
    {{ service.scheduler.start_held }}
  on: schedulers
  unless: writes_whole_log
  danger: changes
  confirm: key
  with: commit
  idempotent: true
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
    - service: { stop_unwatched: scheduler }
    - { service: { start: scheduler }, when: { not: stays_blocked } }
    - { service: { start_held: {} }, when: stays_blocked }
  gates:
    - process: { present: scheduler }
      say: the scheduler runs
    - port: { open: "{{ host.http_at }}" }
      say: its HTTP port accepts connections
      every: 250ms
      within: 120s
  watch: { process: { present: scheduler }, when: stays_blocked, then: recheck, until: verify-tasks }

- id: new-leader
  title: Wait for the new leader
  why: For some seconds after a commit, two schedulers answer as leader.
  expect: The metrics, the logs and ZooKeeper's election nodes name the same host.
  outcome: "{{ inputs.backup.replayed }}"
  by_hand: |-
    # On each scheduler. The leader shows 1.
    curl -s http://HOST:PORT/vars | grep scheduler_lifecycle_LEADER_AWAITING_REGISTRATION
  unless: writes_whole_log
  danger: reads
  holds_until: verify-tasks
  gates:
    - leader: { prepared: true }
      register: committed
      say: one scheduler leads
      within: 180s
      every: 500ms

- id: verify-tasks
  title: Check the restored tasks
  why: The state in the new leader's log counts, not what was sent to the old one.
  expect: >-
    The {{ outputs.staged.tasks }} staged tasks, and a line in its log file with the time of the backup. Aurora may have
    deleted ended tasks, or replaced partitioned ones.
  by_hand: grep 'Applying snapshot taken on' {{ host.log_file }}
  on: { host: "{{ outputs.committed.name }}" }
  outcome: "{{ outputs.restored.living_jobs }} jobs are back"
  unless: writes_whole_log
  danger: reads
  gates:
    - aurora: { ready: { staged: staged } }
      register: restored
      say: the new leader has the staged tasks
      within: 120s
    - log_lines: { snapshot: "{{ outputs.chosen.timestamp_ms }}" }
      say: its log file says that it applied the backup's snapshot
      when: has_log_file
