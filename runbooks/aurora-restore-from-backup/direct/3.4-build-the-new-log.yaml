# Restore: build a whole log from the backup, on this machine.

- id: direct-kills
  title: Find out what the new log kills
  why: You confirm this list. At the end, Firstlight compares it with what has happened.
  expect: The same as before, with the other changes that the plan loses.
  by_hand: firstlight backup impact {{ inputs.backup.path }} --cluster {{ cluster.name }}
  on: { host: "{{ inputs.backup.host }}" }
  danger: reads
  timeout: 300s
  do:
    - impact: { backup: "{{ inputs.backup.path }}", sha256: "{{ inputs.backup.sha256 }}", plans: replayed, starts: starts }
      register: doomed
  watch: { no_new_facts: { since: doomed }, when: { text: "{{ outputs.doomed.master_lists }}", is: ["no"] }, until: set-old-aside }

- id: build-log
  title: Build a log from the backup
  why: A scheduler loads a backup as the only snapshot of its log. It then needs no staging and no commit.
  expect: The log reads back with the tasks and the framework id of the backup. No host is changed.
  by_hand: firstlight backup to-log {{ inputs.backup.path }} --begin {{ outputs.begin.at }} --to recovered
  danger: reads
  timeout: 30min
  holds_until: stage-log
  do:
    - { backup_log: { backup: chosen, begin: "{{ outputs.begin.at }}" }, register: direct }
  gates:
    - files: { exists: { path: "{{ outputs.direct.log.path }}" } }
      say: the new log is on this machine
