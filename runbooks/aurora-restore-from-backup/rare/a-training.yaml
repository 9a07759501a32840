# A training on a healthy cluster begins with a new backup.

conditions:
  writes_backup_first: { say: you chose to write a backup first, text: "{{ inputs.new_backup }}", is: ["yes"] }

steps:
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
