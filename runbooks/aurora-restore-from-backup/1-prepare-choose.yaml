# Prepare: compare the ways to recover, and choose one.
#
# The engineer chooses once, here. After the stop, Firstlight compares again, and asks only if the result differs.
# A simulated training ends in this file.

- id: early-replay
  title: Compare the ways to recover
  why: >-
    A damaged log usually still has changes from after the backup. Firstlight builds every state that the files allow, and
    compares it with the running tasks.
  expect: Each plan with the tasks that it kills, and the jobs, releases, quotas and cron jobs that it loses.
  by_hand: firstlight backup replay FILE --log DIRECTORY --cluster {{ cluster.name }} --to NEW
  when: { not: wants_earlier_state }
  danger: reads
  may_skip: true
  timeout: 30min
  do:
    - rebuilt_log: { replicas: replicas, around: "{{ outputs.verdict.host }}", begin: none, master: "{{ cluster.master_url }}", logs: logs }
      when: seems_recoverable
      register: early_log
    - recovery_plans: { backups: early, replicas: replicas, newest: newest, rebuilt: early_log }
      register: plans
  watch: { no_new_facts: { since: plans }, when: { text: "{{ outputs.plans.master_lists }}", is: ["no"] }, until: decide }

- id: recent-changes
  title: List the recent changes
  why: The log is good, so only a mistake calls for a restore. Firstlight saves the entries before Aurora truncates them.
  expect: The changes that can be undone, and what the newest backup would lose.
  by_hand: firstlight log dump DIRECTORY
  when: wants_earlier_state
  danger: reads
  may_skip: true
  timeout: 30min
  do:
    - recovery_plans: { backups: early, replicas: replicas, newest: newest, undo: true }
      register: plans

- id: decide
  title: Choose what to do
  why: "Verdict: {{ outputs.verdict.headline }}. {{ outputs.verdict.reason }}"
  expect: >-
    “stop here” ends the session and changes nothing. For each plan, Firstlight stops the schedulers, and
    nobody can change a job until Aurora is up again. It then compares the plans again, and asks if yours costs more or is no longer the best.
    A replica can only copy the log from a good one. If none is good, copying never ends.
  # One bad replica needs no restore: its scheduler copies the log from the others.
  by_hand: |-
    {{ service.scheduler.stop }}
    sudo mv {{ host.log_dir }} {{ host.log_dir }}.bad && sudo -u {{ cluster.scheduler_user }} mkdir {{ host.log_dir }}
    {{ service.scheduler.start }}
  by_hand_when:
    all:
      - { text: "{{ outputs.verdict.decision }}", is: [one_replica] }
      - { text: "{{ host.name }}", is: ["{{ outputs.verdict.host }}"] }
  on: schedulers
  decision:
    headline: "{{ outputs.verdict.diagnosis }}: {{ outputs.verdict.because }}"
    alert: "{{ outputs.plans.damage }}. {{ outputs.verdict.diagnosis }}. Ask whether the kills were intended."
    means: "Seen: {{ outputs.verdict.seen }}. {{ outputs.verdict.elsewhere }}"
    costs: |-
      {{ outputs.routes.other_log }}
      {{ outputs.plans.beyond_reach }}
      {{ outputs.plans.warning }}
      {{ outputs.routes.obstacle }}
    table: { from: verdict, list: replicas, show: [host, log, holds] }
    evidence:
      - { step: running-tasks, as: tasks }
      - { step: own-backups, as: file }
      - { step: early-backups, as: backups }
      - { step: early-replay, as: plans }
      - { step: compare-routes, as: routes }
  danger: reads
  confirm: key
  warning: "{{ outputs.routes.other_log }}"
  inputs:
    - id: course
      title: What do you want to do?
      help: If an excluded host comes back while this question is open, Firstlight offers “look again”.
      type: choice
      columns: [backup, kills, also]
      choices:
        - choice: restore
          shown: "{{ outputs.plans.first.name }}"
          means: "{{ outputs.plans.first.what }}: {{ outputs.plans.first.costs }}"
          cells: ["{{ outputs.plans.first.row.backup }}", "{{ outputs.plans.first.row.kills }}", "{{ outputs.plans.first.row.also }}"]
          details: "{{ outputs.plans.first.details }}"
          # A dead host may still have what the others lost: only the engineer can weigh that.
          advised:
            all:
              - has_best_plan
              - { text: "{{ outputs.verdict.elsewhere }}", is: [""] }
              - no_host_is_back
              - any: [{ not: many_are_orphaned }, plan_saves_orphans]
              - any:
                  - plan_saves_orphans
                  - seems_recoverable
                  - seems_lost
                  - all: [trains_on_healthy_log, is_practice, { text: "{{ outputs.plans.first.loses_nothing }}", is: ["yes"] }]
        - choice: adopt
          shown: restore and adopt
          means: "{{ outputs.plans.adopt.costs }}; risk: guesses the config of new tasks"
          cells: ["{{ outputs.plans.adopt.row.backup }}", "{{ outputs.plans.adopt.row.kills }}", "{{ outputs.plans.adopt.row.also }}"]
          details: "{{ outputs.plans.adopt.details }}"
          when: { text: "{{ outputs.plans.adopt.costs }}", known: true }
        - choice: log
          shown: the log as it is
          means: "{{ outputs.plans.log.costs }}"
          cells: ["{{ outputs.plans.log.row.backup }}", "{{ outputs.plans.log.row.kills }}", "{{ outputs.plans.log.row.also }}"]
          details: "{{ outputs.plans.log.details }}"
          when: { any: [{ text: "{{ outputs.plans.log.costs }}", known: true }, log_is_first] }
          hidden: log_is_first
        - choice: backup
          shown: the backup alone
          means: "{{ outputs.plans.backup.costs }}"
          cells: ["{{ outputs.plans.backup.row.backup }}", "{{ outputs.plans.backup.row.kills }}", "{{ outputs.plans.backup.row.also }}"]
          details: "{{ outputs.plans.backup.details }}"
          when: { any: [{ text: "{{ outputs.plans.backup.costs }}", known: true }, backup_is_first] }
          hidden: backup_is_first
        - choice: undo a mistake
          means: "{{ outputs.plans.offer }}"
          when: { text: "{{ outputs.plans.offer }}", known: true }
        - choice: before the kills
          means: "{{ outputs.plans.before_kills.what }}; no later changes"
          when: { text: "{{ outputs.plans.before_kills.path }}", known: true }
        - choice: another backup
          means: shows the list; no later changes
          when: { text: "{{ outputs.newest.usable }}", is: ["yes"] }
        - choice: do not restore
          shown: stop here
          means: changes nothing
          advised: { all: [wants_earlier_state, no_host_is_back, { not: many_are_orphaned }, { not: most_were_killed }] }
        - choice: simulate
          shown: simulate a lost log
          means: an exercise; changes nothing
          when: { mode: training }
          advised: { all: [has_good_quorum, { not: is_practice }, no_host_is_back] }
        # For a person it is the first plan, or one that the log itself makes needless.
        - { choice: replay, shown: the backup with later changes, when: has_replay, hidden: has_replay }
        # It comes last, so that the other answers keep their numbers when a host returns.
        - choice: look again
          means: "{{ session.back }} is back: include it, and check all logs again"
          when: { not: no_host_is_back }
          advised: { not: no_host_is_back }
          takes_in: true
      default: restore
    - id: route
      title: a backup's route
      help: How a backup is restored. A recovered log is always written directly.
      type: choice
      switch: true
      choices:
        - { choice: official, means: "{{ outputs.routes.official }}" }
        - choice: direct
          means: "{{ outputs.routes.direct }}"
          when: { not: { text: "{{ outputs.routes.too_large }}", known: true } }
          advised: direct_is_recommended
      default: official
  ends:
    when: { text: "{{ inputs.course }}", is: [do not restore] }
    outcome: stopped by you after the diagnosis ({{ outputs.verdict.decision }}); nothing was changed

- id: simulated-backup
  title: Choose a backup for the simulation
  why: >-
    Suppose that the log is lost now, and no replica has a copy. The cluster would go back to a backup. This step
    only reads the file.
  expect: The backup can be read to its last byte, and has about as many tasks as its neighbours.
  by_hand: firstlight backup list --cluster {{ cluster.name }}
  on: { host: "{{ inputs.simulated.host }}" }
  when: simulates
  decision:
    headline: "SIMULATION: the log is lost, and no replica has a copy"
    means: >-
      You would now stop the schedulers, isolate them from Mesos, start them with a new log, and commit a backup.
      Firstlight does none of this.
  danger: reads
  confirm: key
  timeout: 300s
  inputs:
    - id: simulated
      title: Which backup would you restore?
      type: pick
      from: early
      list: backups
      value: path
      show: [age, host, fit, impact, name]
      default: first
      agreed: { answer: "{{ outputs.plans.best_backup }}", sha256: "{{ outputs.plans.base_file.sha256 }}" }
  do:
    - backup: { path: "{{ inputs.simulated.path }}", sha256: "{{ inputs.simulated.sha256 }}" }
      register: simulated_file
    - impact:
        backup: "{{ inputs.simulated.path }}"
        sha256: "{{ inputs.simulated.sha256 }}"
        schedulers: "{{ hosts.schedulers.api_url }}"
      register: simulated_loss

- id: simulated-commit
  title: End the simulation
  why: A real restore shows the same list before the commit, so that you can tell the owners.
  expect: You know whom you would tell, and how you would reach them.
  by_hand: firstlight backup impact {{ inputs.simulated.path }} --cluster {{ cluster.name }}
  when: simulates
  decision:
    headline: "SIMULATION: {{ outputs.simulated_loss.kills_text }}"
    means: >-
      This is the cost of committing {{ inputs.simulated.name }}. Whom would you tell, and how? b: try another backup.
    table: { from: simulated_loss, list: killed_jobs, show: [kills, job, after, owners] }
  danger: reads
  confirm: key
  ends:
    when: { text: "{{ inputs.course }}", is: [simulate] }
    outcome: simulated a restore of {{ inputs.simulated.name }}; nothing was changed

- id: backup-accepted
  title: Check that the master accepts a backup
  why: >-
    The Mesos master refuses a scheduler whose framework it has removed. A restore would then leave the cluster down.
    No scheduler has been stopped yet.
  expect: >-
    The master forbids no backup, or cannot be asked. A master that has restarted accepts every framework. Skip this
    step if you will bring a backup from somewhere else.
  by_hand: firstlight backup impact FILE --cluster {{ cluster.name }}
  when: master_may_refuse
  # The kills of a log are counted only if the master accepts its framework.
  unless: { all: [chose_log, { not: { text: "{{ outputs.early_log.kills }}", is: [unknown] } }] }
  danger: reads
  may_skip: true
  timeout: 120s
  do:
    - newest_backup: { backups: early, max_age: "{{ inputs.max_backup_age }}", master: "{{ cluster.master_url }}" }

- id: other-backup
  title: Choose another backup
  why: The cluster goes back to this backup as it is, without the log's later changes.
  expect: It is usable, and has about as many tasks as its neighbours. You see its costs before the stop.
  by_hand: firstlight backup list --cluster {{ cluster.name }}
  when: wants_other_backup
  decision:
    headline: The cluster goes back to a backup, without the log's later changes
    means: Aurora kills running tasks that are not in it, and restarts tasks that have ended since.
  danger: reads
  confirm: key
  inputs:
    - id: other_backup
      title: Which backup?
      type: pick
      from: early
      list: backups
      value: path
      show: [age, host, fit, impact, name]
      only_fit: true
      agreed:
        answer: "{{ outputs.plans.before_kills.path }}"
        sha256: "{{ outputs.plans.before_kills.sha256 }}"
        unattended: { text: "{{ inputs.course }}", is: [before the kills] }
  timeout: 30min
  do:
    - { chosen_plan: { backup: "{{ inputs.other_backup.sha256 }}" }, register: plan }

- id: choose-moment
  title: Choose the change to undo
  why: The log has every change since its last snapshot. The cluster goes back to just before the one that you choose.
  expect: The changes that people have made, newest first. All later ones are undone, too.
  by_hand: |-
    firstlight log dump DIRECTORY
    firstlight backup replay FILE --log DIRECTORY --until POSITION --to NEW   # the position before the change
  when: undoes_mistake
  decision:
    headline: Undo a change, and all later ones
    means: >-
      The list reaches back to {{ outputs.plans.reach }}. For an earlier state, go back (b) and choose a backup. You see the
      costs before the stop.
  danger: reads
  confirm: key
  inputs:
    - id: moment
      title: Go back to just before which change?
      type: pick
      from: plans
      list: moments
      value: position
      show: [time, change, series]
      agreed: { answer: "{{ outputs.plans.mistake.position }}" }
  timeout: 30min
  do:
    - { chosen_plan: { moment: "{{ inputs.moment }}" }, register: plan }

- id: plan
  title: Record the chosen plan
  why: After the stop, Firstlight asks again only if this plan costs more, or is no longer the best.
  expect: The plan and its costs.
  by_hand: Write down the plan and its costs.
  when: { text: "{{ inputs.course }}", is: [restore, adopt, log, replay, backup] }
  danger: reads
  do:
    - { chosen_plan: { plan: "{{ inputs.course }}" }, register: plan }

- id: create-dirs
  title: Create the missing directories
  why: Aurora creates them at its first start, so a new host does not have them. The new log and the backup need them.
  expect: They are empty, and belong to {{ cluster.scheduler_user }}. Directories that exist stay as they are.
  by_hand: sudo install -d -o {{ cluster.scheduler_user }} {{ host.log_dir }} {{ host.backup_dir }}
  on: schedulers
  when: has_new_hosts
  decision:
    headline: Create the scheduler's directories on {{ outputs.routes.new_hosts }}
    means: >-
      They are missing, as on a new host, and will belong to {{ cluster.scheduler_user }}. If a disk with the old log is
      only not mounted, mount it instead, and go back to the diagnosis.
    table: { from: routes, list: new_dirs, show: [host, missing] }
  danger: changes
  confirm: key
  idempotent: true
  undo: { unneeded: "Aurora creates the same directories at its first start" }
  do:
    - scheduler_dirs: { create: {} }
  gates:
    - files: { exists: { path: "{{ host.log_dir }}" } }
      say: the log has a directory

- id: way-is-open
  title: Check that the later steps can run
  why: >-
    Problems that would stop you in the middle of the outage show up here, before anything is stopped. Examples
    are flags that cannot be edited, a log that cannot be renamed, a full disk, and a missing password. Firstlight
    also compares the inventory with the schedulers.
  expect: >-
    No problem on any host. Otherwise each problem is listed with its step. If the inventory is wrong, correct it,
    and continue with firstlight resume last --inventory FILE. To take the other route, go back. A scheduler that is down is no problem.
  by_hand: firstlight doctor {{ cluster.name }}
  on: schedulers
  danger: reads
  warning: "{{ outputs.routes.unwritable }}"
  reminder: "{{ outputs.routes.unwritable }}"
  gates:
    - possible:
        steps: [stop-schedulers, hold, block-traffic, set-flags, move-aside, initialize, start-initialized, copy-backup]
      say: each host has what the later steps need
      when: chose_official_route
      needs_repair: host
      every: 5s
      within: 30s
    - flags:
        running:
          version: "{{ cluster.version }}"
          where_given:
            cluster_name: "{{ cluster.name }}"
            http_port: "{{ host.http_at }}"
            native_log_file_path: "{{ host.log_dir }}"
            native_log_quorum_size: "{{ cluster.quorum }}"
            native_log_zk_group_path: "{{ cluster.log_group_path }}"
            serverset_path: "{{ cluster.serverset_path }}"
            backup_dir: "{{ host.backup_dir }}"
      say: the inventory matches the running scheduler
      needs_repair: host
      every: 5s
      within: 30s
    - flags:
        file:
          version: "{{ cluster.version }}"
          has: { mesos_master_address: "{{ cluster.mesos_master_address }}" }
          where_given:
            cluster_name: "{{ cluster.name }}"
            native_log_file_path: "{{ host.log_dir }}"
            native_log_quorum_size: "{{ cluster.quorum }}"
            native_log_zk_group_path: "{{ cluster.log_group_path }}"
            serverset_path: "{{ cluster.serverset_path }}"
            backup_dir: "{{ host.backup_dir }}"
      say: the flags file has the inventory's values
      needs_repair: host
      every: 5s
      within: 30s
    - port: { master_address: "{{ cluster.mesos_master_address }}" }
      say: the address of the Mesos master can be read
      needs_repair: host
      every: 5s
      within: 30s
    - aurora_login: {}
      say: no problem with the login to Aurora is known
      when: chose_official_route
      needs_repair: host
      every: 5s
      within: 30s
    - possible: { steps: [stop-schedulers, hold, stage-log, set-old-aside, copy-log] }
      say: each host has what the direct route needs
      when: takes_direct_route
      needs_repair: host
      every: 5s
      within: 30s
    - possible: { steps: [stop-schedulers, hold, stage-log, set-lost-aside, copy-log] }
      say: each host has what a recovered log needs
      when: { all: [chose_log, { not: takes_direct_route }] }
      needs_repair: host
      every: 5s
      within: 30s
    - port: { reachable: {} }
      say: nothing is known to block the way to its port
      needs_repair: host
      every: 5s
      within: 30s
    - scheduler_dirs: { readable: { listed: early } }
      say: nothing is known to keep it from its backups
      when: { not: { any: [takes_direct_route, may_keep_log] } }
      needs_repair: host
      every: 5s
      within: 30s
    - scheduler_dirs: { readable: { chosen: "{{ inputs.other_backup.path }}" } }
      say: no problem with the scheduler's access to the chosen backup is known
      when: { all: [wants_other_backup, chose_official_route] }
      needs_repair: host
      every: 5s
      within: 30s

- id: plan-updates
  title: Pause the rolling updates?
  why: Aurora goes on with an update as soon as it registers, and kills its next instance. Its owner may have aborted it since.
  expect: Firstlight pauses them in a copy of the backup. Their owners resume them.
  by_hand: Right after the last start, run `aurora update pause` for each job.
  when: { all: [updates_go_on, { not: { all: [{ mode: training }, plan_loses_nothing] } }] }
  decision:
    headline: The restored state has rolling updates
    means: "Aurora goes on with them as soon as it is up, and kills their next instances: {{ outputs.plan.plan.updates }}."
  danger: reads
  confirm: key
  inputs:
    - id: pause_updates
      title: Pause them in the restored file?
      type: choice
      choices:
        - { choice: "yes", shown: pause them, means: "their owners resume them later", advised: updates_go_on }
        - { choice: "no", shown: let them go on, means: "they may kill more tasks" }
      default: "no"

- id: still-serves
  title: Confirm that a working cluster has to be stopped
  why: >-
    {{ cluster.name }} is up: a scheduler is registered with the Mesos master. No change has been made yet. The next steps
    stop it for everybody, and a restore kills the tasks that were started after the backup.
  expect: >-
    A reason to interrupt a cluster that works, such as a state that was overwritten. A slow scheduler, a lost leadership
    or curiosity are not reasons.
  by_hand: Ask who wants the restore and why, and write down the reason.
  when: { all: [{ mode: recovery }, { text: "{{ outputs.before.registered }}", is: ["yes"] }] }
  decision:
    headline: "{{ cluster.name }} is still up"
    means: >-
      A scheduler is registered with the Mesos master. The next steps stop it for everybody.
    costs: |-
      {{ outputs.plan.also_lost }}
      {{ outputs.plan.stays_dead }}
    evidence: [{ step: running-tasks, as: tasks }, { step: plan, as: plan }, { step: other-backup, as: plan }, { step: choose-moment, as: plan }]
  danger: reads
  checklist:
    - id: meant
      text: The cluster is up, and I know why it has to be restored anyway.
  confirm: key

- id: keep-or-anew
  title: Keep the replicated log?
  why: >-
    The log is healthy. Keeping it is quicker; with a new one you practise the whole procedure. Either way, Firstlight
    adds the log's later changes to the newest backup.
  expect: The old log stays where it is, or is renamed and kept.
  by_hand: Decide.
  when: trains_on_healthy_log
  unless: takes_direct_route
  decision:
    headline: The log is healthy. Keep it, or practise with a new one?
    means: Either way, the first plan has the leader write a new backup now, and adds the changes up to the stop.
  danger: reads
  confirm: key
  inputs:
    - id: keep_log
      title: Keep the replicated log as it is?
      type: choice
      choices:
        - { choice: "yes", means: restores the backup into this log, advised: { mode: training } }
        - { choice: "no", means: "renames and keeps it, and initializes a new one, as after a loss" }
      default: "no"

# An answers file has to ask for it, because a new backup would change which one it restores.
- id: training-leader
  title: Find the leader for a new backup
  why: With a new backup, a training loses nothing even if the log's later changes cannot be added.
  expect: One scheduler is active.
  by_hand: aurora_admin get_scheduler {{ cluster.name }}
  when: { all: [trains_on_healthy_log, { text: "{{ inputs.course }}", is: [restore] }] }
  danger: reads
  confirm: key
  with: [keep-or-anew, decide]
  may_skip: true
  timeout: 20s
  inputs:
    - id: new_backup
      title: Have the leader write a new backup?
      type: choice
      choices: ["yes", "no"]
      default: "no"
      agreed: { answer: "yes" }
  do:
    - { serving_leader: {}, when: writes_backup_first, register: serving }

- id: training-backup
  title: Write a backup for the training
  why: The training restores this backup, with the changes up to the stop.
  expect: The counter of successful backups goes up.
  by_hand: aurora_admin scheduler_backup_now {{ cluster.name }}
  on: { host: "{{ outputs.serving.name }}" }
  when: { not: { text: "{{ outputs.serving.name }}", is: [""] } }
  danger: changes
  confirm: key
  with: training-leader
  may_skip: true
  idempotent: true
  timeout: 300s
  undo: { unneeded: "another backup does no harm" }
  do:
    - aurora: { backup: {} }
  gates:
    - serving_leader: { more_backups_than: "{{ outputs.serving.backups }}" }
      say: a backup was written

- id: write-risks
  title: Look for risks of writing the log
  why: A scheduler that starts among old and new logs can kill every task.
  expect: The service manager can block starts. Otherwise the page of the stop warns you.
  by_hand: Tell your colleagues to start no scheduler.
  when: { any: [takes_direct_route, chose_log] }
  danger: reads
  warning: "{{ outputs.risks.warning }}"
  do:
    - { write_risks: { service: scheduler, route: "{{ inputs.route }}" }, register: risks }

- id: empty-risks
  title: Look for risks of an empty log
  why: A scheduler that starts with an empty log and its usual flags orphans every task.
  expect: This service manager cannot prevent that, so the page of the stop warns you.
  by_hand: Tell your colleagues to start no scheduler.
  when: { all: [chose_official_route, lifts_block] }
  danger: reads
  warning: "{{ outputs.risks.warning }}"
  do:
    - { write_risks: { service: scheduler, route: official, empty: true }, register: risks }

- id: unlisted
  title: Look for schedulers outside the inventory
  why: Firstlight cannot stop such a scheduler, or read its log. It would vote, and could reach Mesos with an empty log.
  expect: The inventory has at least a quorum of hosts, and every replica that is registered in ZooKeeper.
  by_hand: "zkCli.sh -server {{ cluster.zookeeper }} ls {{ cluster.log_group_path }}   # one node for each running replica"
  danger: reads
  warning: "{{ outputs.unlisted.warning }}"
  reminder: "{{ outputs.unlisted.reminder }}"
  gates:
    - unlisted_schedulers: {}
      register: unlisted
      say: the inventory has every scheduler that matters
      within: 15s
