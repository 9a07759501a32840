# Restore: prepare the backup.
#
# Aurora's page: find the backup. Firstlight also adds the old log's later changes to it, and shows what it kills.
# No host is changed.

conditions:
  log_is_lost: { say: the stopped log is lost, text: "{{ outputs.final.decision }}", is: [reinitialize] }
  goes_back: { say: you want an earlier state of a good log, all: [{ not: log_is_lost }, wants_earlier_state] }
  # If the plan would now begin with another file, a person is asked again. An answers file has its limit.
  plan_stands:
    all:
      - { text: "{{ outputs.replayed.stands }}", is: ["yes"] }
      - any: [has_limit, { not: { text: "{{ outputs.replayed.other_base }}", known: true } }]

steps:
- id: list-backups
  title: List the backups again
  why: >-
    While they are isolated from Mesos, old releases write empty backups and delete older ones. The list may have
    changed.
  expect: All backups, newest first by the time inside them, each with its content.
  by_hand: ls -l {{ host.backup_dir }}
  on: schedulers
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
  by_hand: firstlight backup inspect BACKUP
  when: has_local_backups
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
  route: official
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

- include: rare/someone-else-has-restored.yaml
  route: official
  when: { say: someone else has restored a backup, text: "{{ outputs.other.found }}", is: ["yes"] }

- id: replay
  title: Make the backup of the chosen plan
  why: The old logs may still have changes from after the backup. Firstlight adds those that the plan keeps, so that fewer tasks die.
  expect: One more backup to choose, on this machine, with a list of its repairs. The other backups stay as they are.
  by_hand: firstlight backup replay BACKUP --log LOG_COPY --cluster {{ cluster.name }} --to NEW_BACKUP
  on_paper: |-
    # Optional, and recommended: it kills fewer tasks. Copy the renamed logs to one machine.
    # Name the result scheduler-backup-SOMETHING, and choose it in the next step.
    firstlight backup replay BACKUP --log LOG_COPY --cluster {{ cluster.name }} --to NEW_BACKUP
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
      when: log_is_lost
  do:
    - recovery_plans:
        { backups: found, replicas: stopped, chosen: plan, save: true, pause: "{{ inputs.pause_updates }}", back: "{{ session.back }}",
          adopt: "{{ inputs.adopt_jobs }}" }
      when: { not: goes_back }
      register: replayed
    - recovery_plans:
        { backups: found, replicas: stopped, chosen: plan, save: true, pause: "{{ inputs.pause_updates }}", back: "{{ session.back }}",
          undo: true }
      when: goes_back
      register: replayed
  again_from: choose-backup
  holds_until: choose-backup
  gates:
    - files: { exists: { path: "{{ outputs.replayed.file }}" } }
      say: the new backup is on this machine
      when: { say: the replay has made a backup, not: { text: "{{ outputs.replayed.file }}", is: [none] } }

- id: choose-backup
  title: Choose the backup
  why: >-
    The cluster goes back to this backup. Use the recommended one, or else the newest. “Later changes” come from the old
    log: Firstlight has added them to the newest backup, so that Aurora knows more of the running tasks.
  expect: >-
    It can be read to its last byte, has a framework id, and has about as many tasks as its neighbours. The
    scheduler would accept a file of one zero byte without a message, and the cluster would be empty; Firstlight
    refuses it.
  by_hand: |-
    # Aurora also accepts a damaged or empty file. This must end with 0:
    firstlight backup verify {{ inputs.backup.path }}
  on: { host: "{{ inputs.backup.host }}" }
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
      preview_from: early
      list: backups
      value: path
      show: [age, host, fit, impact, name]
      default: first
      agreed:
        answer: "{{ outputs.replayed.path }}"
        sha256: "{{ outputs.replayed.sha256 }}"
        when: plan_stands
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
      when: { not: chose_direct_route }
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
  when:
    say: the backup is older than your limit
    any:
      - { text: "{{ outputs.chosen.stale }}", is: ["yes"] }
      # This is known before the stop, so an answers file without the phrase ends there.
      - { all: [has_limit, { text: "{{ outputs.plan.stale }}", is: ["yes"] }] }
  decision:
    headline: The newest data to restore is {{ outputs.chosen.age }} old, past your limit of {{ inputs.max_backup_age }}
    means: "Later changes from the log count for this age. {{ outputs.impact.kills_text }}. To choose another backup, go back."
  danger: reads
  checklist:
    - id: owners-told
      text: The owners of the jobs know that recent changes may be lost.
  confirm: { type: "restore an old backup of {{ cluster.name }}" }
