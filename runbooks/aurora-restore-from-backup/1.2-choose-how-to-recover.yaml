# Prepare: choose how to recover.
#
# The engineer chooses once, here. After the stop, Firstlight compares again, and asks only if the result differs.

conditions:
  a_host_is_back: { not: { text: "{{ session.back }}", is: [none] } }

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
      {{ outputs.options.other_log }}
      {{ outputs.plans.beyond_reach }}
      {{ outputs.plans.warning }}
      {{ outputs.options.obstacle }}
    table: { from: verdict, list: replicas, show: [host, log, holds] }
    evidence:
      - { step: running-tasks, as: tasks }
      - { step: own-backups, as: file }
      - { step: early-backups, as: backups }
      - { step: early-replay, as: plans }
      - { step: compare-routes, as: routes }
  danger: reads
  confirm: key
  warning: "{{ outputs.options.other_log }}"
  inputs:
    - id: course
      title: What do you want to do?
      help: If an excluded host comes back while this question is open, Firstlight offers “look again”.
      type: choice
      # It has the plans that are possible, with their costs, and recommends one answer or none.
      from: options
      list: plans
      columns: [kills, other costs]
      choices:
        - choice: wait
          shown: wait for {{ session.left_out }}
          means: may save every task, if you can bring it back
          when: { all: [a_host_is_excluded, { not: a_host_is_back }, { not: { text: "{{ outputs.verdict.elsewhere }}", is: [""] } }] }
          waits: true
        - choice: look again
          means: "{{ session.back }} is back: include it, and check all logs again"
          when: a_host_is_back
          advised: a_host_is_back
          takes_in: true
        - { choice: restore, means: the plan that keeps the most without guessing }
        - { choice: adopt, means: "a backup, and the running tasks that it lacks, with a guessed configuration" }
        - { choice: log, shown: the log as it is }
        - { choice: backup, shown: the backup alone }
        - { choice: replay, shown: the backup with later changes }
        - { choice: undo a mistake, means: the state just before a change in the log }
        - { choice: before the kills, means: the last backup from before most tasks were killed }
        - { choice: another backup, means: shows the list; no later changes }
        - { choice: do not restore, shown: end without changes, means: leaves the cluster as it is }
        - { choice: simulate, shown: simulate a lost log, means: an exercise; changes nothing, when: { mode: training } }
      default: restore
    - id: route
      title: how to restore
      help: The route by which a backup is restored. A recovered log is always written directly.
      type: choice
      switch: true
      from: options
      list: routes
      choices:
        - { choice: official, means: Aurora's own procedure }
        - { choice: direct, means: writes the backup into the logs }
      default: official
  ends:
    when: { text: "{{ inputs.course }}", is: [do not restore] }
    outcome: stopped by you after the diagnosis ({{ outputs.verdict.decision }}); nothing was changed

- include: rare/a-simulation.yaml
  when: { say: you chose a simulation, all: [{ mode: training }, { text: "{{ inputs.course }}", is: [simulate] }] }

# A training is the only session that may keep its log.
- id: keep-or-anew
  title: Keep the replicated log?
  why: >-
    The log is healthy. Keeping it is quicker; with a new one you practise the whole procedure. Either way, Firstlight
    adds the log's later changes to the newest backup.
  expect: The old log stays where it is, or is renamed and kept.
  by_hand: Decide.
  when: trains_on_healthy_log
  unless: chose_direct_route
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
    - { plans: { record: { backup: "{{ inputs.named_backup.sha256 }}" } }, when: names_backup, register: plan }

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
    - newest_backup: { master: "{{ cluster.master_url }}" }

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
  warning: "{{ outputs.options.obstacle }}"
  do:
    - { plans: { record: { plan: "{{ inputs.course }}" } }, register: plan }

- include: rare/a-new-host.yaml
  when: { say: a host lacks the directories, text: "{{ outputs.options.new_hosts }}", known: true }
