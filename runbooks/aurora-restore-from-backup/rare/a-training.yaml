# A training on a healthy cluster. It is the only session that may keep its log.

conditions:
  writes_backup_first: { say: you chose to write a backup first, text: "{{ inputs.new_backup }}", is: ["yes"] }

steps:
- id: keep-or-anew
  title: Keep the replicated log?
  why: >-
    The log is healthy. Keeping it is quicker; with a new one you practise the whole procedure. Either way, Firstlight
    adds the log's later changes to the newest backup.
  expect: The old log stays where it is, or is renamed and kept.
  by_hand: Decide.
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

- id: training-leader
  title: Find the leader for a new backup
  why: With a new backup, a training loses nothing even if the log's later changes cannot be added.
  expect: One scheduler is active.
  by_hand: aurora_admin get_scheduler {{ cluster.name }}
  when: { say: you chose the first plan, text: "{{ inputs.course }}", is: [restore] }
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
  when: { say: a scheduler leads, not: { text: "{{ outputs.serving.name }}", is: [""] } }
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
      register: for_training
      say: a backup was written
