# Recovers the Aurora schedulers in four phases: prepare, assess log damage, restore, clean up.
#
#      judge ─▶ decide ─── stop here, or simulate ────────────────────────────────────────────────┐
#                 ▼                                                                               │
#          stop-schedulers ─▶ judge-stopped ─▶ bring-back (if can_recover_log)                    │
#                 ┌─────────────────────┬──────────┴───────────┐                                  │
#        keeps_recovered_log    takes_direct_route         otherwise                              │
#                 ▼                     ▼                      ▼                                  │
#             stage-log ◀────────── build-log              set-flags ─▶ initialize                │
#                 ▼                                                         ▼                     │
#             copy-log               keep-other ◀─ someone_restored ─── leader ─▶ stage ─▶ commit │
#                 ▼                       ▼                                                  ▼    │
#   an abort ─▶ put-back ◀────────────────┴──────────────────────────────────────────────────┘    │
#                 ├─ start_is_unsafe ─▶ keep-stopped ─────────────────────────────────────────────┤
#                 ▼                                                                               │
#            start-normal ─ start_has_failed ─▶ old-logs-back ────────────────────────────────────┤
#                 ▼                                                                               ▼
#            reconciled, compare (if runs_to_the_end) ───────────────────────────────────▶ the last checks
#
# The diagram has the ids of steps, and with `_` the names of `conditions`.
# Each `include` stands for the steps of one file. What the steps share comes after the phases.
#   firstlight plan --outline                        the procedure on one page
#   firstlight runbooks aurora-restore-from-backup   all files as one
#
# Names in double braces come from the inventory (cluster, host), from the engineer's answers (inputs), and from results of
# earlier steps (outputs).
format: 1
id: aurora-restore-from-backup
title: Recover the Aurora schedulers
summary: >-
  Diagnoses the replicated log, recovers it or restores a backup, and restarts the schedulers. Nothing is changed until
  you confirm it.

# These ids and titles are for programs. People see the four phases of `outline`.
phases:
  - id: look
    title: Diagnose
    steps:
      - include: aurora-restore-from-backup/1-prepare-diagnose.yaml
      - include: aurora-restore-from-backup/1-prepare-choose.yaml
      - include: common/configuration-management.yaml
  - id: prepare
    title: Stop
    steps:
      - include: aurora-restore-from-backup/1-prepare-stop.yaml
      - include: aurora-restore-from-backup/2-assess-damaged-log.yaml
  - id: assess
    title: New log
    steps:
      - include: aurora-restore-from-backup/2-assess-new-log.yaml
      - include: aurora-restore-from-backup/3-restore-start-isolated.yaml
  - id: restore
    title: Restore
    steps:
      - include: aurora-restore-from-backup/3-restore-the-backup.yaml
      - include: aurora-restore-from-backup/3-restore-write-log.yaml
  - id: cleanup
    title: Clean up
    always: true
    steps:
      - include: aurora-restore-from-backup/4-clean-up-and-start.yaml
      - include: aurora-restore-from-backup/4-clean-up-failed-start.yaml
      - include: aurora-restore-from-backup/4-clean-up-after-start.yaml
  - id: end
    title: Check
    serves: true
    steps:
      - include: aurora-restore-from-backup/4-clean-up-check.yaml

consequences:
  - id: whole
    text: Skipped or reordered steps can kill every running task.
  - id: outage
    text: While the schedulers are stopped, nobody can change a job.
  - id: reset
    text: A restore can kill tasks started after the backup.
  - id: others
    text: A restore can lose later changes to jobs, quotas and updates.
  - id: age
    text: The older the backup, the more tasks it kills.

needs:
  cluster:
    - quorum
    - zookeeper
    - serverset_path
    - log_group_path
    - master_url
    - mesos_master_address
    - prepared_master_address
    - scheduler_user
    - version
  groups:
    schedulers:
      hosts_min: 1
      remain: "{{ cluster.quorum }}"
      vars: [http_at, outside_at, api_url, flags_file, log_dir, backup_dir, log_file, mesos_log]
  services: [scheduler]

inputs:
  - id: max_backup_age
    title: How old may the backup be?
    help: An older one needs an extra confirmation.
    type: duration
    default: 2h
  - id: block_traffic
    title: Block traffic from outside while you work?
    help: >-
      Firewall rules on the scheduler hosts then let only you and the schedulers through, until the cleanup.
    type: choice
    choices: ["yes", "no"]
    default: "no"
    when: has_firewall
  - id: keep_old_log
    title: Keep the old logs at the end?
    help: They only cost disk space. Deleting them is the last step, and needs its own phrase.
    type: choice
    choices: ["yes", "no"]
    default: "yes"

time_factor: "{{ outputs.newest.size_factor }}"

conditions:
  has_zookeeper: { say: the cluster uses ZooKeeper, not: { text: "{{ cluster.zookeeper }}", is: [none] } }
  has_firewall: { say: the inventory has a firewall, not: { text: "{{ cluster.firewall }}", is: [none] } }
  never_reconciles: { say: Aurora is older than 0.9, text: "{{ cluster.version }}", is: ["0.5.0", "0.5.1", "0.6.0", "0.6.1", "0.7.0", "0.7.1", "0.8.0", "0.8.1"] }
  blocks_traffic: { say: you chose to block traffic, all: [{ text: "{{ inputs.block_traffic }}", is: ["yes"] }, has_firewall] }
  has_good_quorum: { text: "{{ outputs.verdict.decision }}", is: [healthy, one_replica, not_the_log] }
  master_may_refuse: { say: the master may refuse every backup, text: "{{ outputs.accepted.problem }}", known: true }
  is_practice: { text: "{{ session.practice }}", is: ["yes"] }
  simulates: { say: you chose a simulation, all: [{ mode: training }, { text: "{{ inputs.course }}", is: [simulate] }] }
  no_host_is_back: { text: "{{ session.back }}", is: [none] }
  seems_recoverable: { say: the log can be recovered, text: "{{ outputs.verdict.decision }}", is: [survivor] }
  seems_lost: { say: the log is lost, text: "{{ outputs.verdict.decision }}", is: [reinitialize] }
  replaces_log: { say: the log is being replaced, text: "{{ inputs.keep_log }}", is: ["no"] }
  stays_blocked:
    say: starts stay blocked while the schedulers run
    all: [replaces_log, { text: "{{ service.scheduler.runs_held }}", is: ["yes"] }]
  lifts_block: { say: starts cannot stay blocked, all: [replaces_log, { text: "{{ service.scheduler.runs_held }}", is: ["no"] }] }
  can_recover_log: { say: the stopped log can be recovered, all: [replaces_log, { text: "{{ outputs.final.decision }}", is: [survivor] }] }
  log_was_rebuilt: { say: a log could be built, text: "{{ outputs.rebuilt.fit }}", is: ["yes"] }
  wants_earlier_state:
    say: you recover although a quorum is good
    all: [{ mode: recovery }, has_good_quorum]
  trains_on_healthy_log: { all: [{ mode: training }, { text: "{{ outputs.verdict.decision }}", is: [healthy] }] }
  many_are_orphaned: { text: "{{ outputs.frameworks.orphaned }}", is: [many, most] }
  plan_saves_orphans:
    all:
      - { text: "{{ outputs.frameworks.orphaned }}", is: [most] }
      - { text: "{{ outputs.plans.first.orphans }}", less_than: "{{ outputs.frameworks.orphans }}" }
  has_several_frameworks: { say: the master has several frameworks of Aurora, text: "{{ outputs.frameworks.several }}", is: ["yes"] }
  log_is_first: { text: "{{ outputs.plans.first.way }}", is: [log] }
  backup_is_first: { text: "{{ outputs.plans.first.way }}", is: [backup] }
  has_replay: { any: [{ text: "{{ outputs.plans.replay.costs }}", known: true }, { text: "{{ outputs.plans.first.way }}", is: [replay] }] }
  has_best_plan: { not: { text: "{{ outputs.plans.best }}", is: [none] } }
  a_host_is_excluded: { not: { text: "{{ session.left_out }}", is: [none] } }
  wants_other_backup: { say: you chose another backup, text: "{{ inputs.course }}", is: [another backup, before the kills] }
  most_were_killed: { text: "{{ outputs.plans.damage }}", known: true }
  undoes_mistake: { say: you chose to undo a mistake, text: "{{ inputs.course }}", is: [undo a mistake] }
  # For an answers file, `restore` alone names no plan: its `survivor` and `backup` do.
  names_a_plan: { any: [{ not: { text: "{{ inputs.course }}", is: [restore] } }, { text: "{{ inputs.pause_updates }}", is: ["yes"] }] }
  plan_loses_nothing: { say: the plan loses nothing, text: "{{ outputs.plan.plan.loses_nothing }}", is: ["yes"] }
  updates_go_on: { say: the plan has rolling updates, not: { text: "{{ outputs.plan.plan.updates }}", is: [""] } }
  writes_backup_first: { say: you chose to write a backup first, text: "{{ inputs.new_backup }}", is: ["yes"] }
  log_is_not_best: { all: [{ text: "{{ outputs.repaired.best }}", known: true }, { not: { text: "{{ outputs.repaired.best }}", is: [log] } }] }
  all_logs_were_read: { text: "{{ outputs.rebuilt.newer }}", is: ["no"] }
  repairs_log: { text: "{{ inputs.survivor }}", is: [repair] }
  log_is_lost: { say: the stopped log is lost, text: "{{ outputs.final.decision }}", is: [reinitialize] }
  kills_no_other_task: { text: "{{ inputs.backup.counts.own.total }}", is: ["{{ outputs.doomed.total }}"] }
  leaves_orphans:
    say: the backup orphans tasks
    all: [{ text: "{{ outputs.doomed.orphans_text }}", known: true }, { not: { text: "{{ outputs.doomed.orphans_text }}", is: [""] } }]
  writes_recovered_log: { say: you chose to recover the log, text: "{{ inputs.survivor }}", is: [copy] }
  chose_log:
    say: you chose the log
    all:
      - seems_recoverable
      - { text: "{{ outputs.plans.first.way }}", known: true }
      - any: [{ text: "{{ inputs.course }}", is: [log] }, { all: [{ text: "{{ inputs.course }}", is: [restore] }, log_is_first] }]
  # An answers file with `restore` chooses between the log and a backup only after the stop.
  may_keep_log: { say: your plan could recover the log, all: [seems_recoverable, { text: "{{ inputs.course }}", is: [restore, log] }] }
  copied_by_hand: { say: you have copied the log by hand, text: "{{ inputs.survivor }}", is: [copied] }
  keeps_recovered_log:
    say: the log is recovered
    any: [writes_recovered_log, { all: [copied_by_hand, { text: "{{ outputs.by_hand.decision }}", is: [healthy, not_the_log, one_replica] }] }]
  plans_with_log:
    say: your plan recovers the log
    any:
      - keeps_recovered_log
      - all: [chose_log, { not: { text: "{{ outputs.final.decision }}", known: true } }]
      - all: [chose_log, can_recover_log, { not: { text: "{{ inputs.survivor }}", known: true } }]
  takes_direct_route: { say: you chose the direct route, text: "{{ inputs.route }}", is: [direct] }
  chose_official_route: { say: you chose a backup and the official route, not: { any: [takes_direct_route, chose_log] } }
  writes_whole_log: { say: "the log is recovered, or you chose the direct route", any: [takes_direct_route, keeps_recovered_log] }
  plans_whole_log: { say: a whole log is written, any: [plans_with_log, takes_direct_route] }
  installs_log:
    say: a whole log was built for the hosts
    any: [writes_recovered_log, { all: [takes_direct_route, { not: { text: "{{ inputs.backup.path }}", is: [""] } }] }]
  direct_is_recommended: { all: [{ mode: recovery }, { text: "{{ outputs.routes.recommended }}", known: true }] }
  inventory_differs: { say: the flags contradict the inventory, text: "{{ outputs.routes.inventory_differs }}", known: true }
  has_run_before: { say: the host is not new, not: { text: "{{ outputs.dirs.never_ran }}", known: true } }
  has_log_file: { say: the scheduler has a log file, not: { text: "{{ host.log_file }}", is: [none] } }
  has_new_hosts: { say: a host lacks the directories, text: "{{ outputs.routes.new_hosts }}", known: true }
  has_local_backups: { say: you named a file with --backup, text: "{{ session.local_backups }}", is: ["yes"] }
  waits_for_gc: { say: a GC executor has tasks to kill, all: [never_reconciles, { not: { text: "{{ outputs.doomed.kills }}", is: ["0"] } }] }
  cannot_back_up:
    say: Firstlight cannot have a backup written
    any:
      - all: [writes_whole_log, { text: "{{ outputs.routes.no_login }}", known: true }]
      - { text: "{{ outputs.routes.unwritable }}", known: true }
  memory_is_short: { say: the memory may not be enough, text: "{{ outputs.memory.warning }}", known: true }
  start_has_failed: { say: the direct restore does not start, all: [takes_direct_route, { text: "{{ outputs.started.registered }}", is: ["no"] }] }
  none_has_registered: { say: no scheduler can have registered, all: [takes_direct_route, { text: "{{ outputs.failed.never }}", is: ["yes"] }] }
  ends_recovered:
    say: the cluster was recovered without a commit
    all: [{ text: "{{ session.ending }}", is: [early] }, { any: [keeps_recovered_log, { text: "{{ inputs.other_restore }}", is: [keep it] }] }]
  copies_are_good: { say: every copy is good, text: "{{ outputs.copied.decision }}", is: [healthy, not_the_log] }
  one_copy_is_bad: { say: only a quorum of the copies is good, text: "{{ outputs.copied.decision }}", is: [one_replica] }
  log_begins_at_start: { say: every old log was renamed, text: "{{ outputs.begin.at }}", is: [none] }
  someone_restored: { say: someone else has restored a backup, text: "{{ outputs.other.found }}", is: ["yes"] }
  # The backup before a training is the only change before the stop, and needs no clean-up.
  has_changed: { say: this session has stopped the schedulers, text: "{{ session.stopped }}", is: ["yes"] }
  runs_to_the_end: { say: the procedure has not ended early, text: "{{ session.ending }}", is: [none] }
  quorum_has_state: { say: a quorum has the right state, text: "{{ outputs.meant.decision }}", is: [healthy, not_the_log, one_replica] }
  logs_conflict: { text: "{{ outputs.meant.contrary }}", is: [several] }
  start_is_unsafe: { say: the logs make a start unsafe, any: [{ not: quorum_has_state }, logs_conflict] }
  starts_anyway: { say: you chose to start anyway, text: "{{ inputs.start_anyway }}", is: [start them all the same] }
  log_needs_copy:
    say: the log is not empty
    any: [{ text: "{{ outputs.last.start_loses }}", is: ["yes"] }, { not: { text: "{{ outputs.last.status }}", is: [EMPTY] } }]
  has_committed: { say: a backup was restored, text: "{{ session.no_way_back }}", is: ["yes"] }
  starts_direct_log: { say: the backup was written directly, all: [takes_direct_route, has_committed] }
  can_write_backup: { say: a scheduler is active, not: { text: "{{ outputs.recovered.name }}", is: [""] } }
  has_fresh_backup: { say: a new backup was written, text: "{{ outputs.fresh.scheduler_backup_success }}", known: true }
  has_leader: { say: a scheduler leads, text: "{{ outputs.leads.name }}", known: true }

# Every action and check of a kind has these keys. `firstlight plan` shows each one in full.
defaults:
  aurora:
    url: "{{ host.api_url }}"
    cluster: "{{ cluster.name }}"
    committed: { among: schedulers, path_var: log_dir, quorum: "{{ cluster.quorum }}" }
  aurora_login: { url: "{{ host.api_url }}", file: "{{ host.flags_file }}", service: scheduler }
  backups: { dir: "{{ host.backup_dir }}", master: "{{ cluster.master_url }}" }
  chosen_plan: { plans: plans, backups: early, replicas: replicas, master: "{{ cluster.master_url }}", frameworks: frameworks }
  config_management: { among: schedulers }
  firewall: { port: "{{ host.http_at }}", block: { peers_var: http_at } }
  first_start: { log_var: log_file, url_var: api_url }
  flags: { service: scheduler, file: { file: "{{ host.flags_file }}" }, running: { url: "{{ host.api_url }}" } }
  frameworks: { master: "{{ cluster.master_url }}", logs: logs }
  impact: { master: "{{ cluster.master_url }}", frameworks: frameworks }
  initialize_log: { path: "{{ host.log_dir }}", user: "{{ cluster.scheduler_user }}" }
  isolation:
    service: scheduler
    master: "{{ cluster.prepared_master_address }}"
    url: "{{ host.api_url }}"
    log: "{{ host.log_file }}"
    path: "{{ host.log_dir }}"
    user: "{{ cluster.scheduler_user }}"
  leader:
    among: schedulers
    url_var: api_url
    log_var: log_file
    connect: "{{ cluster.zookeeper }}"
    path: "{{ cluster.serverset_path }}"
  local_backups: { master: "{{ cluster.master_url }}" }
  log_fits: { frameworks: frameworks }
  log_group: { connect: "{{ cluster.zookeeper }}", path: "{{ cluster.log_group_path }}" }
  log_lines: { file: "{{ host.log_file }}" }
  log_path: { path: "{{ host.log_dir }}", service: scheduler, url: "{{ host.api_url }}" }
  master: { url: "{{ cluster.master_url }}", among: schedulers, url_var: api_url }
  new_log: { among: schedulers, path: "{{ host.log_dir }}", user: "{{ cluster.scheduler_user }}", from: [direct, rebuilt] }
  newest_backup: { frameworks: frameworks }
  no_new_facts: { master: "{{ cluster.master_url }}" }
  other_restore:
    among: schedulers
    path_var: log_dir
    quorum: "{{ cluster.quorum }}"
    kept: "{{ inputs.keep_log }}"
    stopped: stopped
    backups: found
    frameworks: frameworks
  outcome: { frameworks: frameworks, schedulers: "{{ hosts.schedulers.api_url }}" }
  port: { reachable: { url: "{{ host.api_url }}", at: "{{ host.http_at }}" } }
  rebuilt_log: { frameworks: frameworks }
  recovery_plans: { master: "{{ cluster.master_url }}", path_var: log_dir, frameworks: frameworks }
  replica: { path: "{{ host.log_dir }}" }
  scheduler_dirs: { log: "{{ host.log_dir }}", backups: "{{ host.backup_dir }}", user: "{{ cluster.scheduler_user }}" }
  service: { service: scheduler, beside: "{{ host.log_dir }}" }
  serving_leader: { among: schedulers, url_var: api_url }
  sweep: { url: "{{ host.api_url }}", master: "{{ cluster.master_url }}", frameworks: frameworks }
  unknown_tasks: { master: "{{ cluster.master_url }}", flags_var: flags_file, service: scheduler, frameworks: frameworks }
  unlisted_schedulers:
    among: schedulers
    service: scheduler
    quorum: "{{ cluster.quorum }}"
    connect: "{{ cluster.zookeeper }}"
    path: "{{ cluster.log_group_path }}"
  vars: { url: "{{ host.api_url }}" }
  verdict: { quorum: "{{ cluster.quorum }}", frameworks: frameworks }

reword:
  - from: " --bypass-leader-redirect"
    to: ""
    when: { any: [never_reconciles, { text: "{{ cluster.version }}", is: ["0.9.0", "0.9.1", "0.10.0", "0.11.0"] }] }
  - { from: aurora update, to: aurora beta-update, when: { text: "{{ cluster.version }}", is: ["0.6.0", "0.6.1", "0.7.0", "0.7.1"] } }

clocks:
  - id: sweep
    title: reconciliation
    at: "{{ outputs.sweep.at_ms }}"
    means: "{{ outputs.unknown.kills_text }}"
    until: reconciled

abandon: >-
  {{ cluster.name }} {{ outputs.verdict.if_left }}.

outline:
  - title: Prepare
    items:
      - title: Look at the cluster
        from: running-tasks
        main: [running-tasks, replicas]
        why: >-
          Aurora keeps every job in a replicated log, with a copy on each scheduler host. Tasks keep running without it,
          so there is time to look.
        without: You could restore a cluster that only needs a restart, and kill tasks for nothing.
      - title: Choose how to recover
        from: decide
        main: [find-management]
        why: >-
          Aurora kills each running task that the restored state does not know. The newer that state is, the fewer tasks
          die.
        without: >-
          You would learn what the restore kills only after it. Puppet or a similar tool could also revert your changes,
          so pause it now.
      - title: Stop the schedulers
        from: stop-schedulers
        main: [stop-schedulers]
        why: A running scheduler holds its log open, and writes to it. A stop kills no task.
        without: A scheduler could win an election with a half-replaced log.
  - title: Assess log damage
    items:
      - title: Check every replica
        from: replicas-stopped
        main: [replicas-stopped]
        why: Only a stopped log stays as it was read. One good replica is enough to recover without a backup.
        without: You could throw away the last good copy of the log.
      - title: Give up the log
        from: copies-fail
        when: { text: "{{ inputs.survivor }}", is: [restore] }
        why: A backup is older than a log that can still be read.
        without: Nobody would notice that a better state is given up.
      - title: Isolate from Mesos
        from: block-traffic
        unless: plans_whole_log
        main: [set-flags]
        why: >-
          The schedulers will start with an empty log, and know no task. A false master address keeps them away from
          Mesos until the backup is in.
        without: An empty scheduler would reach Mesos, and every running task could be killed or orphaned.
      - title: Reinitialize the log
        from: move-aside
        unless: plans_whole_log
        main: [move-aside, prove-isolation, initialize]
        why: >-
          Aurora can load a backup only if it has a working log. The old logs are renamed, so an abort can still put
          them back.
        without: No scheduler could lead. If one old replica stayed, it could conflict with the new ones.
  - title: Restore
    items:
      - title: Elect a leader
        from: start-initialized
        unless: plans_whole_log
        main: [start-initialized, leader, leader-ready]
        why: >-
          Only the leader can write a backup into the log. While it is isolated, only its metrics and its log show that
          it leads.
        without: You could stage the backup on a scheduler that cannot commit it.
      - title: Prepare the backup
        from: list-backups
        unless: plans_with_log
        main: [list-backups, replay, owners]
        why: >-
          The backup becomes all that Aurora knows. Each later change that Firstlight adds from the old log can save a
          task.
        without: Aurora accepts an empty or old backup without a warning.
      - title: Stage it on the leader
        from: copy-backup
        unless: plans_whole_log
        main: [copy-backup, stage, inspect]
        why: Staging loads the backup into the leader's memory. You can check it there, and the log does not change yet.
        without: There would be nothing to commit, and no last look at the tasks.
      - title: Commit it
        from: commit
        unless: plans_whole_log
        main: [commit, restart-committed, verify-tasks]
        why: >-
          The commit writes the backup into the log. The undo ends here: an abort no longer puts the old logs back.
        without: The staged backup would vanish at the next restart, and leave an empty log.
      - title: Write the new log
        from: direct-kills
        when: plans_whole_log
        main: [stage-log, set-lost-aside, set-old-aside, copy-log]
        why: Every host gets the same finished log, so no scheduler has to run with an empty one.
        without: Replicas with different logs could overrule the good one.
      - title: Check the copies
        from: copies
        when: plans_whole_log
        main: [copies]
        why: Aurora needs a quorum of good replicas.
        without: A bad copy would show only after the start.
      - title: Allow the start
        from: start-kills
        when: takes_direct_route
        unless: plans_with_log
        main: [allow-start]
        why: Once a scheduler registers, Aurora acts on the new log. The undo ends here.
        without: The schedulers would stay blocked.
  - title: Clean up
    items:
      - title: Undo temporary changes
        from: stop-for-cleanup
        main: [stop-for-cleanup, flags-are-back]
        why: The schedulers need their own flags again to reach Mesos. Restored data stays.
        without: Aurora would look alive, but never run a task.
      - title: Start the schedulers
        from: start-normal
        main: [start-normal, registered]
        why: >-
          The leader registers with Mesos. Later it asks for all running tasks, and kills those that it does not know:
          the implicit reconciliation.
        without: Nobody could change a job, and no failed task would be replaced.
      - title: Check the result
        from: sweep-time
        main: [fresh-backup, reconciled]
        why: >-
          Tasks that started after the restored state die at the first implicit reconciliation. Only then can the loss
          be counted.
        without: You would report success before the tasks are killed, and have no backup of the new state.

# Words for the conditions without a name, for `firstlight plan`.
branches:
  - { when: { text: "{{ outputs.management.found }}", is: ["yes"] }, say: configuration management is active }
  - { when: { text: "{{ outputs.early_log.kills }}", is: [unknown] }, say: the master may refuse the log }
  - { when: { not: never_reconciles }, say: Aurora is 0.9 or newer }
  - { when: { not: runs_to_the_end }, say: the procedure has ended early }
  - { when: { not: logs_conflict }, say: at most one log conflicts with it }
  - { when: { text: "{{ inputs.survivor }}", is: [restore] }, say: you prefer a backup to the recovered log }
  - { when: { not: { text: "{{ inputs.survivor }}", is: [stop here] } }, say: you did not stop before recovering the log }
  - { when: { not: { text: "{{ inputs.delete_tasks }}", is: [""] } }, say: you chose tasks to remove }
  - { when: { text: "{{ inputs.backup.host }}", is: ["{{ outputs.leader.name }}"] }, say: the backup is on the leader }
  - { when: { text: "{{ outputs.verdict.contradicted }}", is: ["yes"] }, say: the evidence contradicts an answer }
  - { when: { text: "{{ outputs.verdict.decision }}", is: [healthy] }, say: the log is healthy }
  - { when: { text: "{{ outputs.verdict.decision }}", is: [one_replica] }, say: a quorum is good }
  - { when: { text: "{{ host.name }}", is: ["{{ outputs.verdict.host }}"] }, say: this host has the bad replica }
  - { when: { text: "{{ outputs.before.registered }}", is: ["yes"] }, say: the cluster is up }
  - { when: { text: "{{ outputs.final.decision }}", is: ["{{ outputs.verdict.decision }}"] }, say: the diagnosis is unchanged }
  - { when: { not: log_is_lost }, say: the stopped log is not lost }
  - { when: { text: "{{ inputs.course }}", is: [restore] }, say: you chose the first plan }
  - { when: { text: "{{ inputs.course }}", is: [restore, adopt, log, replay, backup] }, say: you chose a listed plan }
  - { when: { not: { text: "{{ outputs.serving.name }}", is: [""] } }, say: a scheduler leads }
  - { when: { not: repairs_log }, say: you did not choose to repair it }
  - { when: { text: "{{ outputs.rebuilt.begin }}", is: [none] }, say: the recovered log keeps its positions }
  - { when: { text: "{{ outputs.begin.sure }}", is: ["no"] }, say: the end of an old log is unknown }
  - { when: { not: { text: "{{ cluster.outside }}", is: [none] } }, say: the inventory names a machine outside }
  - { when: { not: { text: "{{ outputs.replayed.file }}", is: [none] } }, say: the replay has made a backup }
  - { when: { text: "{{ outputs.chosen.stale }}", is: ["yes"] }, say: the backup is older than your limit }
  - { when: { text: "{{ outputs.doomed.kills }}", is: ["0"] }, say: no task is killed }
  - { when: { text: "{{ outputs.meant.decision }}", is: [one_replica] }, say: a replica outside the quorum is bad }
  - { when: { text: "{{ outputs.meant.contrary }}", is: [one] }, say: one log conflicts with the others }
  - { when: { text: "{{ outputs.last.start_loses }}", is: ["yes"] }, say: a start would delete data }
  - { when: { not: { text: "{{ outputs.swept.reconciliation_implicit_runs }}", is: ["0"] } }, say: Aurora has reconciled }
  - { when: { text: "{{ outputs.unknown.kills }}", known: true }, say: the kills were predicted }

host_columns:
  - title: log
    on: schedulers
    after:
      judge: { from: verdict, list: replicas, show: [log] }
      judge-stopped: { from: final, list: replicas, show: [log] }
      set-lost-aside: renamed
      set-old-aside: renamed
      copy-log: written
      move-aside: renamed
      initialize: new
      other-stays: restored
      new-leader: restored
      put-back: ""
      log-is-meant: { from: meant, list: replicas, show: [log] }
      old-logs-back: ""
  - title: flags
    on: schedulers
    after: { way-is-open: normal, set-flags: isolated }
  - title: users
    on: schedulers
    after: { block-traffic: blocked }
