# Prepare: choose how to recover, and check that the plan can work.
#
# The engineer chooses once, here. After the stop, Firstlight compares again, and asks only if the result differs.

conditions:
  is_practice: { text: "{{ session.practice }}", is: ["yes"] }
  no_host_is_back: { text: "{{ session.back }}", is: [none] }
  seems_lost: { say: the log is lost, text: "{{ outputs.verdict.decision }}", is: [reinitialize] }
  many_are_orphaned: { text: "{{ outputs.frameworks.orphaned }}", is: [many, most] }
  plan_saves_orphans:
    all:
      - { text: "{{ outputs.frameworks.orphaned }}", is: [most] }
      - { text: "{{ outputs.plans.first.orphans }}", less_than: "{{ outputs.frameworks.orphans }}" }
  backup_is_first: { text: "{{ outputs.plans.first.way }}", is: [backup] }
  has_replay: { any: [{ text: "{{ outputs.plans.replay.costs }}", known: true }, { text: "{{ outputs.plans.first.way }}", is: [replay] }] }
  has_best_plan: { not: { text: "{{ outputs.plans.best }}", is: [none] } }
  most_were_killed: { text: "{{ outputs.plans.damage }}", known: true }
  plan_loses_nothing: { say: the plan loses nothing, text: "{{ outputs.plan.plan.loses_nothing }}", is: ["yes"] }
  updates_go_on: { say: the plan has rolling updates, not: { text: "{{ outputs.plan.plan.updates }}", is: [""] } }
  chose_official_route: { say: you chose a backup and the official route, not: { any: [chose_direct_route, chose_log] } }
  direct_is_recommended: { all: [{ mode: recovery }, { text: "{{ outputs.routes.recommended }}", known: true }] }

steps:
- id: decide
  title: Choose what to do
  why: "Verdict: {{ outputs.verdict.headline }}. {{ outputs.verdict.reason }}. Seen: {{ outputs.verdict.seen }}."
  expect: >-
    “end without changes” leaves the cluster as it is. For each plan, Firstlight stops the schedulers, and
    nobody can change a job until Aurora is up again. It then compares the plans again, and asks if yours costs more or is no longer the best.
    A replica can only copy the log from a good one. If none is good, copying never ends.
  # One bad replica needs no restore: its scheduler copies the log from the others.
  by_hand: |-
    {{ service.scheduler.stop }}
    sudo mv {{ host.log_dir }} {{ host.log_dir }}.bad && sudo -u {{ cluster.scheduler_user }} mkdir {{ host.log_dir }}
    {{ service.scheduler.start }}
  by_hand_when:
    all:
      - { say: a quorum is good, text: "{{ outputs.verdict.decision }}", is: [one_replica] }
      - { say: this host has the bad replica, text: "{{ host.name }}", is: ["{{ outputs.verdict.host }}"] }
  on: schedulers
  decision:
    headline: "{{ outputs.verdict.diagnosis }}: {{ outputs.verdict.because }}"
    alert: "{{ outputs.plans.damage }}. {{ outputs.verdict.diagnosis }}. Ask whether the kills were intended."
    means: "{{ outputs.verdict.elsewhere }}"
    facts: [{ as: Backup, text: "{{ outputs.plans.backup_age }}" }]
    timeline: plans
    costs: |-
      {{ outputs.verdict.start_error }}
      {{ outputs.verdict.orphans }}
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
      columns: [kills, also]
      choices:
        - choice: wait
          shown: wait for {{ session.left_out }}
          means: may save every task, if you can bring it back
          when: { all: [a_host_is_excluded, no_host_is_back, { not: { text: "{{ outputs.verdict.elsewhere }}", is: [""] } }] }
          waits: true
        - choice: look again
          means: "{{ session.back }} is back: include it, and check all logs again"
          when: { not: no_host_is_back }
          advised: { not: no_host_is_back }
          takes_in: true
        - choice: restore
          shown: "{{ outputs.plans.first.title }}"
          because: "{{ outputs.plans.why_best }}"
          means: "{{ outputs.plans.first.what }}: {{ outputs.plans.first.costs }}"
          cells: ["{{ outputs.plans.first.row.kills }}", "{{ outputs.plans.first.row.also }}"]
          does: "{{ outputs.plans.first.does }}"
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
          shown: "{{ outputs.plans.adopt.title }}"
          means: "{{ outputs.plans.adopt.costs }}; risk: guesses the config of new tasks"
          cells: ["{{ outputs.plans.adopt.row.kills }}", "{{ outputs.plans.adopt.row.also }}"]
          does: "{{ outputs.plans.adopt.does }}"
          details: "{{ outputs.plans.adopt.details }}"
          when: { text: "{{ outputs.plans.adopt.costs }}", known: true }
        - choice: log
          shown: the log as it is
          means: "{{ outputs.plans.log.costs }}"
          cells: ["{{ outputs.plans.log.row.kills }}", "{{ outputs.plans.log.row.also }}"]
          does: "{{ outputs.plans.log.does }}"
          details: "{{ outputs.plans.log.details }}"
          when: { any: [{ text: "{{ outputs.plans.log.costs }}", known: true }, log_is_first] }
          hidden: log_is_first
        - choice: backup
          shown: the backup alone
          means: "{{ outputs.plans.backup.costs }}"
          cells: ["{{ outputs.plans.backup.row.kills }}", "{{ outputs.plans.backup.row.also }}"]
          does: "{{ outputs.plans.backup.does }}"
          details: "{{ outputs.plans.backup.details }}"
          when: { any: [{ text: "{{ outputs.plans.backup.costs }}", known: true }, backup_is_first] }
          hidden: backup_is_first
        - choice: undo a mistake
          means: "{{ outputs.plans.offer }}"
          cells: ["{{ outputs.plans.undo.row.kills }}", "{{ outputs.plans.undo.row.also }}; undoes “{{ outputs.plans.mistake.change }}”"]
          does: "{{ outputs.plans.undo.does }}"
          details: "{{ outputs.plans.undo.details }}"
          when: { text: "{{ outputs.plans.offer }}", known: true }
        - choice: before the kills
          means: "{{ outputs.plans.before_kills.what }}; no later changes"
          cells: ["{{ outputs.plans.earlier.row.kills }}", "{{ outputs.plans.earlier.row.also }}; {{ outputs.plans.before_kills.what }}"]
          does: "{{ outputs.plans.earlier.does }}"
          details: "{{ outputs.plans.earlier.details }}"
          when: { text: "{{ outputs.plans.before_kills.path }}", known: true }
        - choice: another backup
          means: shows the list; no later changes
          when: { text: "{{ outputs.newest.usable }}", is: ["yes"] }
        - choice: do not restore
          shown: end without changes
          means: leaves the cluster as it is
          because: "{{ outputs.verdict.advice }}"
          advised: { all: [wants_earlier_state, no_host_is_back, { not: many_are_orphaned }, { not: most_were_killed }] }
        - choice: simulate
          shown: simulate a lost log
          means: an exercise; changes nothing
          when: { mode: training }
          advised: { all: [has_good_quorum, { not: is_practice }, no_host_is_back] }
        # For a person it is the first plan, or one that the log itself makes needless.
        - { choice: replay, shown: the backup with later changes, when: has_replay, hidden: has_replay }
      default: restore
    - id: route
      title: backup route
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

- include: rare/a-simulation.yaml
  when: { say: you chose a simulation, all: [{ mode: training }, { text: "{{ inputs.course }}", is: [simulate] }] }

- id: backup-accepted
  title: Check that the master accepts a backup
  why: >-
    The Mesos master refuses a scheduler whose framework it has removed. A restore would then leave the cluster down.
    No scheduler has been stopped yet.
  expect: >-
    The master forbids no backup, or cannot be asked. A master that has restarted accepts every framework. Skip this
    step if you will bring a backup from somewhere else.
  by_hand: firstlight backup impact BACKUP --cluster {{ cluster.name }}
  when: { say: the master may refuse every backup, text: "{{ outputs.accepted.problem }}", known: true }
  # The kills of a log are counted only if the master accepts its framework.
  unless: { all: [chose_log, { not: { say: the master may refuse the log, text: "{{ outputs.early_log.kills }}", is: [unknown] } }] }
  danger: reads
  may_skip: true
  timeout: 120s
  do:
    - newest_backup: { backups: early, max_age: "{{ inputs.max_backup_age }}", master: "{{ cluster.master_url }}" }

- include: rare/an-earlier-state.yaml

- id: plan
  title: Record the chosen plan
  why: After the stop, Firstlight asks again only if this plan costs more, or is no longer the best.
  expect: The plan and its costs.
  by_hand: Write down the plan and its costs.
  when: { say: you chose a listed plan, text: "{{ inputs.course }}", is: [restore, adopt, log, replay, backup] }
  danger: reads
  warning: "{{ outputs.routes.obstacle }}"
  do:
    - { chosen_plan: { plan: "{{ inputs.course }}" }, register: plan }

- include: rare/a-new-host.yaml
  when: { say: a host lacks the directories, text: "{{ outputs.routes.new_hosts }}", known: true }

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
    - possible: { plan: { route: official, survivor: restore } }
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
    - possible: { plan: { route: direct, survivor: restore, backup: first } }
      say: each host has what the direct route needs
      when: chose_direct_route
      needs_repair: host
      every: 5s
      within: 30s
    - possible: { plan: { survivor: copy } }
      say: each host has what a recovered log needs
      when: { all: [chose_log, { not: chose_direct_route }] }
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
      when: { not: { any: [chose_direct_route, may_keep_log] } }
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
  when: { all: [{ mode: recovery }, { say: the cluster is up, text: "{{ outputs.before.registered }}", is: ["yes"] }] }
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

- include: rare/a-training.yaml
  when: trains_on_healthy_log

- id: write-risks
  title: Look for risks of writing the log
  why: A scheduler that starts among old and new logs can kill every task.
  expect: The service manager can block starts. Otherwise the page of the stop warns you.
  by_hand: Tell your colleagues to start no scheduler.
  when: { any: [chose_direct_route, chose_log] }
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
