# The log could be recovered, or seemed so before the stop, but the session restores a backup.

conditions:
  repairs_log: { text: "{{ inputs.plan_at_rest }}", is: [repair] }

steps:
- id: copies-fail
  title: The copies are not good. Give up this log for a backup?
  why: >-
    The logs on the hosts differ from what can still be recovered. Verdict: {{ outputs.by_hand.headline }}.
    {{ outputs.by_hand.reason }}
  decision:
    headline: "The copies are not good: {{ outputs.by_hand.headline }}"
    means: "{{ outputs.by_hand.reason }}. To recover the log after all, go back."
  expect: >-
    To recover the log after all, go back to “Recover the log, or restore a backup?”. It has not been given up
    yet. If you go on, you restore a backup next, and all logs that are there now are renamed and kept.
  by_hand: Compare the directories with that of {{ outputs.final.host }}.
  on: schedulers
  when: copied_by_hand
  danger: reads
  checklist:
    - id: copies-given-up
      text: Give up the log, and restore a backup. Changes since the backup may be lost.
  confirm: key
  do:
    # Only a log that was checked may be renamed.
    - replica: {}
      register: stopped

- id: copy-survivor
  title: Give up the log that can be recovered?
  why: >-
    The log can still be recovered: {{ outputs.final.reason }}. You chose to restore a backup instead.
  expect: >-
    To recover the log, go back to “Recover the log, or restore a backup?”. If you go on, the old logs are renamed with the
    others and kept, and you choose a backup, with or without the log's later changes.
  by_hand: Decide, and write down why.
  # An answers file gets here only with a plan that it has named.
  when: { all: [can_recover_log, { say: you did not choose to repair it, not: repairs_log }, { not: has_limit }] }
  decision:
    headline: The log can still be recovered. Give it up?
    warns: true
    means: A backup alone loses every later change. The old logs are renamed and kept. To recover the log, go back.
  danger: reads
  checklist:
    - id: survivor-considered
      text: I know that the log can be recovered, and I want a backup instead.
  confirm: { type: "restore a backup although a survivor exists" }

- id: official-is-open
  title: Check that a backup can be restored
  why: A recovered log needs no changed flags, no login and no backup file. You now restore a backup, which needs them.
  expect: No problem on any host. No log has been changed, so you can still go back and recover the log.
  by_hand: firstlight doctor {{ cluster.name }}
  on: schedulers
  route: official
  when: chose_log
  danger: reads
  gates:
    - possible: { steps: [block-traffic, set-flags, move-aside, initialize, start-initialized, copy-backup] }
      say: each host has what the later steps need
      needs_repair: host
      every: 5s
      within: 30s
    - aurora_login: {}
      say: no problem with the login to Aurora is known
      needs_repair: host
      every: 5s
      within: 30s
    - scheduler_dirs: { readable: { listed: early } }
      say: nothing is known to keep it from its backups
      needs_repair: host
      every: 5s
      within: 30s
