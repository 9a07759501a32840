# Prepare: choose how to recover.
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
      columns: [kills, other costs]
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
          # A person sees which plan this is. An answers file has to name one that is not the best.
          when: { say: a plan is recommended, any: [{ not: has_limit }, has_best_plan] }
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
          because: "no restore is needed; {{ outputs.verdict.advice }}"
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

- id: named-backup
  title: Find the backup that the answers file names
  why: A file that names a backup restores it as it is, without the log's later changes.
  expect: It is usable, and its costs are known before the stop.
  by_hand: firstlight backup list --cluster {{ cluster.name }}
  when: has_limit
  danger: reads
  confirm: key
  with: decide
  timeout: 30min
  inputs:
    # It gets the file's answer to `backup`.
    - id: named_backup
      title: Which backup does the answers file name?
      type: pick
      from: early
      list: backups
      value: path
      show: [age, host, fit, impact, name]
      only_fit: true
      optional: true
  do:
    - { chosen_plan: { backup: "{{ inputs.named_backup.sha256 }}" }, when: names_backup, register: plan }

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
  unless: names_backup

- id: plan
  title: Record the chosen plan
  why: After the stop, Firstlight asks again only if this plan costs more, or is no longer the best.
  expect: The plan and its costs.
  by_hand: Write down the plan and its costs.
  when: { say: you chose a listed plan, text: "{{ inputs.course }}", is: [restore, adopt, log, replay, backup] }
  unless: names_backup
  danger: reads
  warning: "{{ outputs.routes.obstacle }}"
  do:
    - { chosen_plan: { plan: "{{ inputs.course }}" }, register: plan }

- include: rare/a-new-host.yaml
  when: { say: a host lacks the directories, text: "{{ outputs.routes.new_hosts }}", known: true }
