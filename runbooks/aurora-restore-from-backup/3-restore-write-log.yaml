# Restore: write a whole log to every host. It is the recovered log, or a backup on the direct route.
#
# The order is the safety: one new log next to two old ones can kill every task. So every host gets its copy first, every
# old log is renamed before any new one is in place, and an undo removes every new log before an old one comes back.

- id: direct-kills
  title: Find out what the new log kills
  why: You confirm this list. At the end, Firstlight compares it with what has happened.
  expect: The same as before, with the other changes that the plan loses.
  by_hand: firstlight backup impact {{ inputs.backup.path }} --cluster {{ cluster.name }}
  on: { host: "{{ inputs.backup.host }}" }
  when: takes_direct_route
  unless: keeps_recovered_log
  danger: reads
  timeout: 300s
  do:
    - impact: { backup: "{{ inputs.backup.path }}", sha256: "{{ inputs.backup.sha256 }}", plans: replayed }
      register: doomed
  watch: { no_new_facts: { since: doomed }, when: { text: "{{ outputs.doomed.master_lists }}", is: ["no"] }, until: set-old-aside }

- id: build-log
  title: Build a log from the backup
  why: A scheduler loads a backup as the only snapshot of its log. It then needs no staging and no commit.
  expect: The log reads back with the tasks and the framework id of the backup. No host is changed.
  by_hand: firstlight backup to-log {{ inputs.backup.path }} --begin {{ outputs.begin.at }} --to recovered
  when: takes_direct_route
  unless: keeps_recovered_log
  danger: reads
  timeout: 30min
  holds_until: stage-log
  do:
    - { backup_log: { backup: chosen, begin: "{{ outputs.begin.at }}" }, register: direct }
  gates:
    - files: { exists: { path: "{{ outputs.direct.log.path }}" } }
      say: the new log is on this machine

- id: stage-log
  title: Copy the new log to the hosts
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
  why: The recovered log takes their place on every host. The old logs are kept.
  expect: An empty directory on every host. Each old log is kept under a new name.
  by_hand: |-
    sudo mv {{ host.log_dir }} {{ host.log_dir }}.lost && sudo -u {{ cluster.scheduler_user }} mkdir {{ host.log_dir }}
  on: schedulers
  when: writes_recovered_log
  stands_for: [copies-fail, move-aside]
  decision:
    headline: Write the recovered log to the hosts
    means: "The old logs are renamed and kept; once the copies are checked, an abort no longer puts them back. The new one loses {{ outputs.rebuilt.loses }}. {{ outputs.rebuilt.spares }}"
    costs: "{{ outputs.rebuilt.costs }}."
    evidence: [{ step: replicas-stopped, as: log }]
  danger: destroys
  confirm: { type: "copy the log of {{ outputs.final.host }}" }
  undo: inverse
  guard:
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
  gates:
    # Puppet or Chef may initialize a blank log there at once.
    - replica: { blank: true }
      say: no old data is left in the log's directory
  on_return: >-
    Its scheduler must not run with a log from before the recovery. Stop it if it runs, and rename that log;
    do not initialize a new one. Without a log, the scheduler copies it from the others:

    {{ service.scheduler.stop }} ;

    sudo mv {{ host.log_dir }} {{ host.log_dir }}.old

- id: set-old-aside
  title: Replace the logs with the backup
  why: >-
    {{ cluster.name }} goes back to {{ inputs.backup.name }}. {{ outputs.doomed.headline }} Owners:
    {{ outputs.doomed.owners_text }}. List to send: {{ outputs.doomed.list }}.
  expect: Each old log is kept under a new name, and comes back if you abort before the start.
  by_hand: |-
    sudo mv {{ host.log_dir }} {{ host.log_dir }}.aside && sudo -u {{ cluster.scheduler_user }} mkdir {{ host.log_dir }}
  on: schedulers
  when: takes_direct_route
  unless: keeps_recovered_log
  stands_for: [move-aside, commit]
  decision:
    headline: Replace the logs. {{ outputs.doomed.kills_text }}.
    means: >-
      Backup: {{ inputs.backup.name }}.
      {{ outputs.doomed.gone_text }} {{ outputs.doomed.setbacks_text }} {{ outputs.doomed.orphans_text }}
      {{ outputs.doomed.unknown_text }} {{ outputs.doomed.goes_on }} You can abort until the start.
    costs: >-
      {{ session.unread }} IS BACK, and nothing from its log is in this backup. If that log may be good,
      abort (A): another session checks all logs.
    table: { from: doomed, list: killed_jobs, show: [kills, job, after, owners] }
  checklist:
    - id: list-sent
      text: The owners have been told.
      when: { not: { text: "{{ outputs.doomed.kills }}", is: ["0"] } }
    - { id: orphans, text: I accept that no scheduler will manage the orphaned tasks., when: leaves_orphans, in_person: true }
  danger: destroys
  confirm: { type: "overwrite {{ cluster.name }} and kill {{ outputs.doomed.total }}" }
  former_phrase: "overwrite {{ cluster.name }} and kill {{ outputs.doomed.kills }} tasks"
  wider_phrases:
    - { phrase: "overwrite {{ cluster.name }} and kill {{ inputs.backup.counts.plain.total }}", when: kills_no_other_task }
    - { phrase: "overwrite {{ cluster.name }} and kill {{ inputs.backup.counts.plain.kills }} tasks", when: kills_no_other_task }
  undo: inverse
  guard:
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
  gates:
    # Puppet or Chef may initialize a blank log there at once.
    - replica: { blank: true }
      say: no old data is left in the log's directory
  on_return: >-
    Its scheduler must not run with a log from before the recovery. Stop it if it runs, and rename that log;
    do not initialize a new one. Without a log, the scheduler copies it from the others:

    {{ service.scheduler.stop }} ;

    sudo mv {{ host.log_dir }} {{ host.log_dir }}.old

- id: copy-log
  title: Put the new log in place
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
    If a scheduler has run with the new log, that log stays, and Firstlight offers the start. Otherwise {{ cluster.name }}
    {{ outputs.verdict.if_left }}.
  undo: inverse
  guard:
    - process: { absent_everywhere: { service: scheduler, group: schedulers } }
      say: no scheduler runs on any host
  do:
    - new_log: { install: {} }
  gates:
    - new_log: { installed: {} }
      say: the new log is in place

- id: copies
  title: Check the copies
  why: A blank replica votes like a good one, but has no data.
  expect: The same positions and the same snapshot on every host.
  by_hand: "firstlight log inspect DIRECTORY…   # copies of all log directories"
  on: schedulers
  when: writes_whole_log
  danger: reads
  reminder: "{{ outputs.routes.official_lacks }}"
  timeout: 300s
  do:
    - replica: {}
      register: copies

- id: judge-copies
  title: Diagnose the copies
  why: The schedulers start with these logs next. Two blank replicas would overrule the good one without a message.
  expect: >-
    The log is healthy on every replica. The session then ends, and its cleanup starts the schedulers. Older
    messages in the schedulers' logs do not count here.
  by_hand: Compare what you read in the directories.
  when: keeps_recovered_log
  danger: reads
  do:
    - verdict:
        replicas: copies
        running: before
        brought_back: final
        flapping: "no"
        messages: "no"
        damaged: "no"
        stopped: true
      register: copied

- id: copies-hold
  title: Keep the recovered log
  why: Every replica has the recovered log. The old logs stay renamed.
  expect: The session ends, and its cleanup starts the schedulers.
  by_hand: There is nothing to do.
  on: schedulers
  when: { all: [keeps_recovered_log, copies_are_good] }
  danger: reads
  settles: [set-lost-aside, copy-log]
  gates:
    - replica: { unlocked: true }
      say: the log's lock is free
  ends:
    when: copies_are_good
    outcome: >-
      the log was recovered from {{ outputs.rebuilt.from }}; no backup was restored. Lost: {{ outputs.rebuilt.loses }}

- id: copies-suffice
  title: Start although one replica lacks the log?
  why: >-
    The log is recovered: a quorum of replicas has it. One replica does not have it yet.
    {{ outputs.copied.reason }}
  expect: >-
    If you go on, this session ends, and its cleanup starts the schedulers. It is better to write the log to the
    last host too. To do that, go back to “Recover the log, or restore a backup?”.
  by_hand: Compare the directories with that of {{ outputs.final.host }}.
  when: { all: [keeps_recovered_log, one_copy_is_bad] }
  danger: reads
  checklist:
    - id: quorum-suffices
      text: Start the schedulers although one replica does not have the recovered log.
  confirm: key
  settles: [set-lost-aside, copy-log]
  ends:
    when: one_copy_is_bad
    outcome: >-
      the log was recovered on a quorum of hosts; no backup was restored. Lost: {{ outputs.rebuilt.loses }}

- id: copies-differ
  title: Take the copies back
  why: "The logs on the hosts are not the recovered one: {{ outputs.copied.headline }}. {{ outputs.copied.reason }}"
  expect: The session ends, and puts the old logs back. The next one can try again, or restore a backup.
  by_hand: Rename every new log. Only then put the old ones back.
  when: keeps_recovered_log
  decision:
    headline: "The copies are not good: {{ outputs.copied.headline }}"
    warns: true
    means: "{{ outputs.copied.reason }}. Firstlight undoes its changes, and begins again with the diagnosis."
  danger: reads
  confirm: key
  ends: { when: keeps_recovered_log, outcome: the copies of the recovered log were not good, then: aurora-restore-from-backup }

- id: start-kills
  title: Compare the new log with the running tasks
  why: Agents may have come back since you confirmed the kills.
  expect: The tasks that you have confirmed.
  by_hand: firstlight backup impact {{ inputs.backup.path }} --cluster {{ cluster.name }}
  when: takes_direct_route
  unless: keeps_recovered_log
  danger: reads
  may_skip: true
  timeout: 300s
  do:
    - unknown_tasks: { replicas: copies }
      register: unknown

- id: allow-start
  title: Allow the start with the new log
  why: From now on a scheduler may register, and act on the restored state. The old logs then no longer fit the running tasks.
  expect: The cleanup checks all logs again, and starts the schedulers. If none registers, it offers another way.
  by_hand: "{{ service.scheduler.release }}"
  on: schedulers
  when: takes_direct_route
  unless: keeps_recovered_log
  stands_for: [start-normal]
  decision:
    headline: Start {{ cluster.name }} with the new log. There is no undo.
    means: "{{ outputs.unknown.when_text }} {{ outputs.unknown.spares }}"
    costs: "{{ outputs.unknown.costs }}."
    table: { from: unknown, list: killed_jobs, show: [kills, job] }
    evidence: [{ step: copies, as: log }]
  danger: point_of_no_return
  confirm: { type: "start {{ cluster.name }}" }
  idempotent: true
  undo: { none: "a scheduler may have registered with the new log. To go back, restore another backup" }
  settles: [set-old-aside, copy-log]
  outcome: restored directly from {{ inputs.backup.name }}
  guard:
    - new_log: { installed_everywhere: {} }
      say: every host has the new log
  do:
    - service: { release: {} }
  gates:
    - service: { free: {} }
      say: its start is not blocked
