# The engineer wants another backup than the recommended one, or the state before a mistake.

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
        when: { text: "{{ inputs.course }}", is: [before the kills] }
  timeout: 30min
  do:
    - { plans: { record: { backup: "{{ inputs.other_backup.sha256 }}" } }, register: plan }

- id: choose-moment
  title: Choose the change to undo
  why: The log has every change since its last snapshot. The cluster goes back to just before the one that you choose.
  expect: The changes that people have made, newest first. All later ones are undone, too.
  by_hand: |-
    firstlight log dump LOG_COPY
    firstlight backup replay BACKUP --log LOG_COPY --until POSITION --to NEW_BACKUP   # the position before the change
  when: { say: you chose to undo a mistake, text: "{{ inputs.course }}", is: [undo a mistake] }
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
    - { plans: { record: { moment: "{{ inputs.moment }}" } }, register: plan }
