# Restore: write the new log to every host.
#
# The order is the safety: one new log next to two old ones can kill every task. So every host gets its copy first, every
# old log is renamed before any new one is in place, and an undo removes every new log before an old one comes back.
# On the route `recovered-log`, what lasts until `allow-start` ends with the check of the copies.

- id: stage-log
  title: Copy the new log to the hosts
  leaves: The schedulers are stopped. Each host has the new log next to its old one.
  why: A copy takes time, and can fail. So it is made next to the old log, which stays as it is.
  expect: The same files on every host, each compared by its SHA-256. From now on, Firstlight stops any scheduler that starts.
  by_hand: Correct the cause, and run this step again. Firstlight compares the copy with the log that it has built.
  on_paper: |-
    # Unless you have made this copy already:
    tar -C recovered -cf - . | ssh {{ host.name }} "sudo mkdir {{ host.log_dir }}.copy && sudo tar -C {{ host.log_dir }}.copy -xf - && sudo chown -R {{ cluster.scheduler_user }} {{ host.log_dir }}.copy"
  on: schedulers
  when: installs_log
  danger: changes
  confirm: key
  with: [choose-backup, bring-back]
  idempotent: true
  timeout: 30min
  undo: inverse
  do:
    - new_log: { stage: {} }
  gates:
    - new_log: { staged: {} }
      say: the copy has the SHA-256 of the new log
  watch:
    process: { absent: scheduler }
    stops: scheduler
    until: allow-start
    on_leave:
      block: hold
      risk: A scheduler that starts while the logs are being replaced can orphan or kill every running task.

- id: set-lost-aside
  title: Rename the old logs
  leaves: The old logs are renamed, and kept. The new ones are not in their place yet.
  why: The recovered log takes their place on every host. The old logs are kept.
  expect: An empty directory on every host. Each old log is kept under a new name.
  by_hand: |-
    sudo mv {{ host.log_dir }} {{ host.log_dir }}.lost && sudo -u {{ cluster.scheduler_user }} mkdir {{ host.log_dir }}
  on: schedulers
  route: recovered-log
  when: writes_recovered_log
  stands_for: [copies-fail, move-aside]
  decision:
    headline: Write the recovered log to the hosts
    means: This renames the old logs, and keeps them. If the new ones pass their checks, there is no undo. {{ outputs.rebuilt.spares }}
    facts: [{ as: Loses, text: "{{ outputs.rebuilt.loses }}" }]
    proof:
      - { step: stop-schedulers, as: Stopped }
      - { step: hold, as: Stopped }
      - { step: stage-log, as: The new log is staged }
    costs: "{{ outputs.rebuilt.costs }}."
    evidence: [{ step: replicas-stopped, as: log }]
  danger: destroys
  confirm: { type: "copy the log of {{ outputs.final.host }}" }
  undo: inverse
  guard:
    - kill_limit: { predicted: rebuilt }
      say: the kills are within the limit of an answers file
    - process: { absent_everywhere: { service: scheduler, group: schedulers } }
      say: no scheduler runs on any host
    - flags: { file: { where_given: { cluster_name: "{{ cluster.name }}", native_log_file_path: "{{ host.log_dir }}" } } }
      say: the flags file matches the inventory
    - logs_unchanged: { since: stopped, among: schedulers }
      say: no log has changed since the stop
    - replica: { unlocked: true, unchanged: "{{ outputs.stopped.state }}" }
      say: the log is unlocked, and as it was checked
  do:
    - files: { move_aside: { path: "{{ host.log_dir }}" } }
  checks: [no_old_data_is_left]
  on_return: |-
    Its scheduler must not run with a log from before the recovery. Stop it if it runs:
    {{ service.scheduler.stop }}
    Rename that log. This does nothing while a process has it open. Do not initialize a new one: the scheduler copies it from the others.
    sudo find /proc/[0-9]*/fd -lname "$(sudo realpath {{ host.log_dir }})/*" 2>/dev/null | grep . || sudo mv -T {{ host.log_dir }} {{ host.log_dir }}.old

- id: set-old-aside
  title: Replace the logs with the backup
  leaves: The old logs are renamed, and kept. The new ones are not in their place yet.
  why: >-
    {{ cluster.name }} goes back to {{ inputs.backup.name }}. {{ outputs.doomed.headline }} Owners:
    {{ outputs.doomed.owners_text }}. List to send: {{ outputs.doomed.list }}.
  expect: Each old log is kept under a new name, and comes back if you abort before the start.
  by_hand: |-
    sudo mv {{ host.log_dir }} {{ host.log_dir }}.aside && sudo -u {{ cluster.scheduler_user }} mkdir {{ host.log_dir }}
  on: schedulers
  route: direct
  stands_for: [move-aside, commit]
  decision:
    headline: Replace the logs
    means: You can abort until the start.
    facts:
      - { as: Restores, text: "{{ outputs.doomed.rows.restores }}" }
      - { as: Guesses, text: "{{ outputs.doomed.rows.guesses }}" }
      - { as: Kills, text: "{{ outputs.doomed.rows.kills }}" }
      - { as: Loses, text: "{{ outputs.doomed.rows.loses }}" }
      - { as: Revives, text: "{{ outputs.doomed.rows.revives }}" }
      - { as: Orphans, text: "{{ outputs.doomed.rows.orphans }}" }
      - { as: Resumes, text: "{{ outputs.doomed.rows.resumes }}" }
      - { as: Pauses, text: "{{ outputs.doomed.rows.pauses }}" }
      - { as: Unknown, text: "{{ outputs.doomed.unknown_text }}" }
      - { as: Tell, text: "{{ outputs.doomed.rows.tell }}" }
    proof:
      - { step: stop-schedulers, as: Stopped }
      - { step: hold, as: Stopped }
      - { step: stage-log, as: The new log is staged }
    costs: >-
      {{ session.unread }} is back, and nothing from its log is in this backup. If that log may be good,
      abort: another session checks all logs.
    table: { from: doomed, list: killed_jobs, show: [kills, job, after, owners] }
  checklist:
    - id: list-sent
      text: The owners have been told.
      when: { not: { text: "{{ outputs.doomed.kills }}", is: ["0"] } }
      in_person: true
    - { id: orphans, text: I accept that no scheduler will manage the orphaned tasks., when: leaves_orphans, in_person: true }
  danger: destroys
  confirm: { type: "overwrite {{ cluster.name }} and kill {{ outputs.doomed.total }}" }
  undo: inverse
  guard:
    - kill_limit: { predicted: doomed }
      say: the kills are within the limit of an answers file
    - process: { absent_everywhere: { service: scheduler, group: schedulers } }
      say: no scheduler runs on any host
    - flags: { file: { where_given: { cluster_name: "{{ cluster.name }}", native_log_file_path: "{{ host.log_dir }}" } } }
      say: the flags file matches the inventory
    - logs_unchanged: { since: stopped, among: schedulers }
      say: no log has changed since the stop
    - replica: { unlocked: true, unchanged: "{{ outputs.stopped.state }}" }
      say: the log is unlocked, and as it was checked
  do:
    - files: { move_aside: { path: "{{ host.log_dir }}" } }
      register: aside
  checks: [no_old_data_is_left]
  on_return: |-
    Its scheduler must not run with a log from before the recovery. Stop it if it runs:
    {{ service.scheduler.stop }}
    Rename that log. This does nothing while a process has it open. Do not initialize a new one: the scheduler copies it from the others.
    sudo find /proc/[0-9]*/fd -lname "$(sudo realpath {{ host.log_dir }})/*" 2>/dev/null | grep . || sudo mv -T {{ host.log_dir }} {{ host.log_dir }}.old

- id: copy-log
  title: Put the new log in place
  leaves: The new logs are in their place, and the old ones are kept.
  why: Every old log is renamed, so none can win an election. Each host now needs only a rename.
  expect: Every replica has the same log.
  by_hand: |-
    # Only when EVERY old log is renamed. In a mount point, the copy is inside: move its files, and CURRENT last.
    sudo mv -T {{ host.log_dir }}.aside-{{ session.id }}-new {{ host.log_dir }}
  on_paper: |-
    # Only when EVERY old log is renamed:
    sudo mv -T {{ host.log_dir }}.copy {{ host.log_dir }}
  on: schedulers
  when: installs_log
  danger: changes
  confirm: key
  with: [set-lost-aside, set-old-aside]
  idempotent: true
  timeout: 30min
  holds_until: allow-start
  again_from: copies
  settles: [stage-log]
  abandon: >-
    {{ cluster.name }} {{ outputs.verdict.if_left }}. The exception is a new log with which a scheduler has run: it stays, and
    Firstlight offers the start.
  undo: inverse
  guard:
    - process: { absent_everywhere: { service: scheduler, group: schedulers } }
      say: no scheduler runs on any host
  do:
    - new_log: { install: {} }
  gates:
    - new_log: { installed: {} }
      register: in_place
      say: the new log is in place

- id: copies
  title: Check the copies
  why: A blank replica votes like a good one, but has no data.
  expect: The same positions and the same snapshot on every host.
  by_hand: "firstlight log inspect DIRECTORY…   # copies of all log directories"
  on: schedulers
  danger: reads
  reminder: "{{ outputs.options.official_lacks }}"
  timeout: 300s
  do:
    - replica: {}
      register: copies
