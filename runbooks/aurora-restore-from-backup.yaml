# Recovers the Aurora schedulers, in four phases and on one of three routes.
#
#             official               direct               recovered-log
#             (Aurora's own page)    (no API, one start)  (no backup)
# ------------------------------------------------------------------------------
# 1 Prepare   look at the cluster, choose how to recover, stop the schedulers
# ------------------------------------------------------------------------------
# 2 Assess    check every replica. After that, the route is known.
#             isolate from Mesos
#             rename the old logs
#             initialize new ones
# ------------------------------------------------------------------------------
# 3 Restore   elect a leader
#             prepare the backup     prepare the backup
#             stage it               rename the old logs  rename the old logs
#                                    write the new log    write the new log
#             COMMIT it              ALLOW the start      KEEP the copies
# ------------------------------------------------------------------------------
# 4 Clean up  undo temporary changes, start the schedulers, check the result
#
# In CAPITALS: the undo ends there. On the official route it ends earlier if someone
# else restores a backup meanwhile.
#
# To approve a route, read the files that change something, or end the undo:
#   every route      1.4, and 4.1 to 4.3
#   official         the folder `official`, and rare/someone-else-has-restored
#   direct           3.5 and 3.7
#   recovered-log    3.5 and 3.6
#   in `rare`        a-new-host, a-start-is-unsafe, a-training, one-replica-is-bad
#                    and the-direct-start-fails
# The engineer chooses the route in 1.2, and can change it after the stop in 2.2.
#
# Four keys connect the steps:
#   with          no new question, if any one of these steps was confirmed.
#                 `abandon` stands for an abort
#   holds_until   the steps up to that one check this step's gates again. It lifts nothing
#   settles       an abort no longer undoes those steps
#   stands_for    on this route, what would last until those steps lasts until this one
#
# The files below run from top to bottom. One without `route` is on every route.
# `firstlight manual procedure` compares the steps with Aurora's page, and
# `firstlight manual kinds` and `kinds-systems` explain their keys.
format: 1
id: aurora-restore-from-backup
title: Recover the Aurora schedulers
summary: >-
  Diagnoses the replicated log, recovers it or restores a backup, and restarts the schedulers. Nothing is changed until
  you confirm it.

# A session takes the first route that applies. Both conditions stand below the phases.
routes:
  - { id: recovered-log, when: keeps_recovered_log }
  - { id: direct, when: chose_direct_route }
  - { id: official }

phases:
  - id: prepare
    title: Prepare
    steps:
      - include: aurora-restore-from-backup/1.1-look-at-the-cluster.yaml
      - include: aurora-restore-from-backup/1.2-choose-how-to-recover.yaml
      - include: aurora-restore-from-backup/1.3-check-before-the-stop.yaml
      - include: common/configuration-management.yaml
      - include: aurora-restore-from-backup/1.4-stop-the-schedulers.yaml
  - id: assess
    title: Assess log damage
    steps:
      - include: aurora-restore-from-backup/2.1-check-every-replica.yaml
      - include: aurora-restore-from-backup/2.2-recover-the-log-or-not.yaml
        when: can_recover_log
      - include: aurora-restore-from-backup/rare/the-log-was-copied-by-hand.yaml
        when: copied_by_hand
      # From here on, the route is known.
      - include: aurora-restore-from-backup/rare/the-log-is-given-up.yaml
        route: [official, direct]
      - include: aurora-restore-from-backup/official/2.3-isolate-from-mesos.yaml
        route: official
      - include: aurora-restore-from-backup/official/2.4-rename-the-old-logs.yaml
        route: official
        when: replaces_log
      - include: aurora-restore-from-backup/2.5-find-the-first-position.yaml
        route: [official, direct]
        when: replaces_log
      - include: aurora-restore-from-backup/official/2.6-reinitialize-the-log.yaml
        route: official
  - id: restore
    title: Restore
    steps:
      - include: aurora-restore-from-backup/official/3.1-elect-a-leader.yaml
        route: official
      - include: aurora-restore-from-backup/3.2-prepare-the-backup.yaml
        route: [official, direct]
      - include: aurora-restore-from-backup/official/3.3-stage-and-commit.yaml
        route: official
      - include: aurora-restore-from-backup/direct/3.4-build-the-new-log.yaml
        route: direct
      - include: aurora-restore-from-backup/3.5-write-the-new-log.yaml
        route: [direct, recovered-log]
      - include: aurora-restore-from-backup/recovered-log/3.6-check-the-copies.yaml
        route: recovered-log
      - include: aurora-restore-from-backup/direct/3.7-allow-the-start.yaml
        route: direct
  - id: cleanup
    title: Clean up
    always: true
    steps:
      - include: aurora-restore-from-backup/4.1-undo-temporary-changes.yaml
        when: has_stopped
      - include: aurora-restore-from-backup/4.2-start-the-schedulers.yaml
      - include: aurora-restore-from-backup/4.3-check-the-result.yaml
  # The end of the clean-up only reads, and a failed check is its result.
  - id: end
    title: Clean up
    serves: true
    steps:
      - include: aurora-restore-from-backup/4.4-is-the-cluster-up.yaml

# Conditions that several files use. Names in double braces come from the inventory (cluster, host), from the engineer's
# answers (inputs), and from the `register` of an earlier step (outputs).
conditions:
  # `plan_at_rest` is asked in the step `bring-back`, and `route` in `decide`.
  writes_recovered_log: { say: you chose to recover the log, text: "{{ inputs.plan_at_rest }}", is: [copy] }
  copied_by_hand: { say: you have copied the log by hand, text: "{{ inputs.plan_at_rest }}", is: [copied] }
  keeps_recovered_log:
    say: the log is recovered
    any:
      - writes_recovered_log
      - { all: [copied_by_hand, { text: "{{ outputs.by_hand.decision }}", is: [healthy, not_the_log, one_replica] }] }
  chose_direct_route: { say: you chose the direct route, text: "{{ inputs.route }}", is: [direct] }
  has_zookeeper: { say: the cluster uses ZooKeeper, not: { text: "{{ cluster.zookeeper }}", is: [none] } }
  has_firewall: { say: the inventory has a firewall, not: { text: "{{ cluster.firewall }}", is: [none] } }
  never_reconciles:
    say: Aurora is older than 0.9
    text: "{{ cluster.version }}"
    is: ["0.5.0", "0.5.1", "0.6.0", "0.6.1", "0.7.0", "0.7.1", "0.8.0", "0.8.1"]
  waits_for_gc:
    say: a GC executor has tasks to kill
    all: [never_reconciles, { not: { text: "{{ outputs.doomed.kills }}", is: ["0"] } }]
  has_old_mesos:
    any: [never_reconciles, { text: "{{ cluster.version }}", is: ["0.9.0", "0.9.1", "0.10.0", "0.11.0", "0.12.0"] }]
  blocks_traffic: { say: you chose to block traffic, all: [{ text: "{{ inputs.block_traffic }}", is: ["yes"] }, has_firewall] }
  has_good_quorum: { text: "{{ outputs.verdict.decision }}", is: [healthy, one_replica, not_the_log] }
  seems_recoverable: { say: the log can be recovered, text: "{{ outputs.verdict.decision }}", is: [survivor] }
  # Only a training asks for `keep_log`. In every other session it has its default, "no".
  replaces_log: { say: the log is being replaced, text: "{{ inputs.keep_log }}", is: ["no"] }
  # `runs_held`: the service manager lets Firstlight run a scheduler that nobody else can start, as systemd does.
  stays_blocked:
    say: starts stay blocked while the schedulers run
    all: [replaces_log, { text: "{{ service.scheduler.runs_held }}", is: ["yes"] }]
  lifts_block: { say: starts cannot stay blocked, all: [replaces_log, { text: "{{ service.scheduler.runs_held }}", is: ["no"] }] }
  can_recover_log: { say: the stopped log can be recovered, all: [replaces_log, { text: "{{ outputs.final.decision }}", is: [survivor] }] }
  wants_earlier_state:
    say: you recover although a quorum is good
    all: [{ mode: recovery }, has_good_quorum]
  trains_on_healthy_log: { all: [{ mode: training }, { say: the log is healthy, text: "{{ outputs.verdict.decision }}", is: [healthy] }] }
  log_is_first: { text: "{{ outputs.plans.first.way }}", is: [log] }
  a_host_is_excluded: { not: { text: "{{ session.left_out }}", is: [none] } }
  # Only an answers file states a limit.
  has_limit: { say: an answers file runs the session, not: { text: "{{ inputs.kills_at_most }}", is: [""] } }
  names_backup: { say: the answers file names a backup, not: { text: "{{ inputs.named_backup }}", is: [""] } }
  wants_other_backup:
    say: you chose another backup
    all: [{ text: "{{ inputs.course }}", is: [another backup, before the kills] }, { not: names_backup }]
  leaves_orphans:
    say: the backup orphans tasks
    all: [{ text: "{{ outputs.doomed.orphans_text }}", known: true }, { not: { text: "{{ outputs.doomed.orphans_text }}", is: [""] } }]
  chose_log:
    say: you chose the log
    all:
      - seems_recoverable
      - { not: names_backup }
      - { text: "{{ outputs.plans.first.way }}", known: true }
      - any: [{ text: "{{ inputs.course }}", is: [log] }, { all: [{ text: "{{ inputs.course }}", is: [restore] }, log_is_first] }]
  installs_log:
    say: a whole log was built for the hosts
    any: [writes_recovered_log, { all: [chose_direct_route, { not: { text: "{{ inputs.backup.path }}", is: [""] } }] }]
  names_no_log_file: { text: "{{ host.log_file }}", is: [none] }
  leader_has_log_file:
    say: the scheduler has a log file
    not: { any: [names_no_log_file, { text: "{{ outputs.leader_log.no_log_file }}", known: true }] }
  has_local_backups: { say: you named a file with --backup, text: "{{ session.local_backups }}", is: ["yes"] }
  start_has_failed: { say: the direct restore does not start, text: "{{ outputs.started.registered }}", is: ["no"] }
  ends_recovered:
    say: the cluster was recovered without a commit
    all:
      - { text: "{{ session.ending }}", is: [early] }
      - { any: [keeps_recovered_log, { text: "{{ inputs.other_restore }}", is: [keep it] }] }
  # Before the stop, a session can only write a backup or create directories. Neither needs a clean-up.
  has_stopped: { say: this session has stopped the schedulers, text: "{{ session.stopped }}", is: ["yes"] }
  runs_to_the_end: { say: the procedure has not ended early, text: "{{ session.ending }}", is: [none] }
  quorum_has_state: { say: a quorum has the right state, text: "{{ outputs.meant.decision }}", is: [healthy, not_the_log, one_replica] }
  logs_conflict: { text: "{{ outputs.meant.contrary }}", is: [several] }
  starts_anyway: { say: you chose to start anyway, text: "{{ inputs.start_anyway }}", is: [start them all the same] }
  has_restored: { say: a backup was restored, text: "{{ session.no_way_back }}", is: ["yes"] }
  starts_direct_log: { say: the backup was written directly, all: [chose_direct_route, has_restored] }
  never_started: { say: no scheduler was started since the stop, all: [starts_direct_log, runs_to_the_end] }
  # Only for `outline`.
  plans_with_log:
    say: your plan recovers the log
    any:
      - keeps_recovered_log
      - all: [chose_log, { not: { text: "{{ outputs.final.decision }}", known: true } }]
      - all: [chose_log, can_recover_log, { not: { text: "{{ inputs.plan_at_rest }}", known: true } }]
  plans_whole_log: { say: a whole log is written, any: [plans_with_log, chose_direct_route] }

# Gates that several files use.
checks:
  scheduler_is_stopped:
    - process: { absent: scheduler }
      say: the scheduler's process is gone
      every: 250ms
      stable_for: 2s
    - service: { stopped: scheduler }
      say: its service manager will not restart it
      every: 250ms
      stable_for: 2s
    - port: { closed: "{{ host.http_at }}" }
      say: its HTTP port refuses connections
  start_is_blocked:
    - service: { held: {} }
      say: a file next to its log says not to start it
  start_is_free:
    - service: { free: {} }
      say: its start is not blocked
  no_old_data_is_left:
    # Puppet or Chef may initialize a blank log there at once.
    - replica: { blank: true }
      say: no old data is left in the log's directory
  uses_the_right_log:
    - log_path: {}
      say: it uses no other log than the inventory's
      within: 120s

consequences:
  - id: whole
    text: Skipped or reordered steps can kill every running task.
  - id: outage
    text: While the schedulers are stopped, nobody can change a job.
  - id: reset
    text: A restore can kill tasks and lose changes from after its backup.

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
  - id: kills_at_most
    title: The most tasks that the recovery may kill
    type: limit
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
    help: They only cost disk space. Deleting them is the last step of a restore, and needs its own phrase.
    type: choice
    choices: ["yes", "no"]
    default: "yes"

# A team's own steps run before these.
points: { before_stop: stop-schedulers, after_start: sweep-time }

time_factor: "{{ outputs.newest.size_factor }}"

# Every action and check of a kind has these keys. `firstlight plan` shows each one in full.
defaults:
  aurora:
    url: "{{ host.api_url }}"
    cluster: "{{ cluster.name }}"
    committed: { among: schedulers, path_var: log_dir, quorum: "{{ cluster.quorum }}" }
  aurora_login: { url: "{{ host.api_url }}", file: "{{ host.flags_file }}", service: scheduler }
  backups: { dir: "{{ host.backup_dir }}", master: "{{ cluster.master_url }}" }
  can_start:
    among: schedulers
    service: scheduler
    quorum: "{{ cluster.quorum }}"
    user: "{{ cluster.scheduler_user }}"
    version: "{{ cluster.version }}"
    isolated: "{{ cluster.prepared_master_address }}"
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
  kill_limit: { at_most: "{{ inputs.kills_at_most }}" }
  leader:
    among: schedulers
    url_var: api_url
    log_var: log_file
    connect: "{{ cluster.zookeeper }}"
    path: "{{ cluster.serverset_path }}"
  local_backups: { master: "{{ cluster.master_url }}" }
  log_begin: { quorum: "{{ cluster.quorum }}", registered: registered }
  log_fits: { frameworks: frameworks }
  log_group: { connect: "{{ cluster.zookeeper }}", path: "{{ cluster.log_group_path }}" }
  log_lines: { file: "{{ host.log_file }}" }
  log_path: { path: "{{ host.log_dir }}", service: scheduler, url: "{{ host.api_url }}" }
  master: { url: "{{ cluster.master_url }}", among: schedulers, url_var: api_url }
  new_log: { among: schedulers, path: "{{ host.log_dir }}", user: "{{ cluster.scheduler_user }}", from: [direct, rebuilt] }
  newest_backup: { backups: early, max_age: "{{ inputs.max_backup_age }}", frameworks: frameworks }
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
  plans:
    service: scheduler
    frameworks: frameworks
    plans: plans
    backups: early
    record:
      replicas: replicas
      master: "{{ cluster.master_url }}"
      max_age: "{{ inputs.max_backup_age }}"
      route: "{{ inputs.route }}"
      kept: "{{ inputs.keep_log }}"
  port: { reachable: { url: "{{ host.api_url }}", at: "{{ host.http_at }}" } }
  process: { running: { service: scheduler, locks: "{{ host.log_dir }}" } }
  rebuilt_log: { backups: early, frameworks: frameworks }
  recovery_plans: { master: "{{ cluster.master_url }}", path_var: log_dir, frameworks: frameworks, deleted: true }
  replica: { path: "{{ host.log_dir }}" }
  scheduler_dirs: { log: "{{ host.log_dir }}", backups: "{{ host.backup_dir }}", user: "{{ cluster.scheduler_user }}" }
  scheduler_runs: { service: scheduler, url: "{{ host.api_url }}", master: "{{ cluster.mesos_master_address }}" }
  service: { service: scheduler, beside: "{{ host.log_dir }}" }
  serving_leader: { among: schedulers, url_var: api_url }
  start_log: { log: "{{ host.log_file }}", service: scheduler, quorum: "{{ cluster.quorum }}" }
  sweep: { url: "{{ host.api_url }}", master: "{{ cluster.master_url }}", frameworks: frameworks }
  unknown_tasks: { master: "{{ cluster.master_url }}", flags_var: flags_file, service: scheduler, backups: early, frameworks: frameworks }
  unlisted_schedulers:
    among: schedulers
    service: scheduler
    quorum: "{{ cluster.quorum }}"
    connect: "{{ cluster.zookeeper }}"
    path: "{{ cluster.log_group_path }}"
  vars: { url: "{{ host.api_url }}" }
  verdict: { quorum: "{{ cluster.quorum }}", frameworks: frameworks, running: before, flapping: "no", messages: "no", damaged: "no" }

reword:
  - from: " --bypass-leader-redirect"
    to: ""
    when: { any: [never_reconciles, { text: "{{ cluster.version }}", is: ["0.9.0", "0.9.1", "0.10.0", "0.11.0"] }] }
  - { from: /state, to: /master/state.json, when: has_old_mesos }
  - { from: MASTER/frameworks, to: MASTER/master/state.json, when: has_old_mesos }
  - { from: aurora update, to: aurora beta-update, when: { text: "{{ cluster.version }}", is: ["0.6.0", "0.6.1", "0.7.0", "0.7.1"] } }

clocks:
  - id: sweep
    title: reconciliation
    at: "{{ outputs.sweep.at_ms }}"
    means: "{{ outputs.unknown.kills_text }}"
    until: reconciled

abandon: >-
  {{ cluster.name }} {{ outputs.verdict.if_left }}.

# The wizard's checklist. It decides nothing, and follows the engineer's plan until the route is known.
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
      - title: Build one log
        from: rebuild-log
        when: can_recover_log
        main: [rebuild-log]
        why: Together, the replicas may have entries that none of them has alone.
        without: The hosts would get a log with holes.
      - title: Give up the log
        from: copies-fail
        when: { say: you prefer a backup to the recovered log, text: "{{ inputs.plan_at_rest }}", is: [restore] }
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
      - title: Rename the old logs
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
        main: [list-backups, replay, choose-backup, owners]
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
        main: [build-log, stage-log, set-lost-aside, set-old-aside, copy-log]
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
        when: chose_direct_route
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
  - title: users
    on: schedulers
    after: { block-traffic: blocked }
