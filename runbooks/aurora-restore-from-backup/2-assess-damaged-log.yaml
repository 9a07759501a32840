# Assess log damage: judge the stopped replicas, and recover the log if they still have it.
#
# A recovered log needs no backup: the session then goes on with 3-restore-write-log.yaml.

- id: replicas-stopped
  title: Check each replica again, stopped
  why: >-
    Before the stop the logs were still being written, so nobody could say for sure what a quorum has. From here
    on Firstlight relies on this check.
  expect: The same as before the stop, perhaps a few positions more.
  by_hand: |-
    sudo cp -a {{ host.log_dir }} /tmp/log-stopped   # work on a copy
    sudo mesos-log read --path=/tmp/log-stopped
    # If any replica is complete, recover that log: a backup loses more.
  on: schedulers
  danger: reads
  timeout: 300s
  do:
    - replica: {}
      register: stopped
  # The new log is built from these, so a change means building it again.
  watch: { logs_unchanged: { since: stopped }, when: installs_log, until: move-aside }

- id: judge-stopped
  title: Diagnose the stopped log
  why: >-
    This is the last diagnosis before the log is reinitialized. The verdict before the stop:
    {{ outputs.verdict.headline }}.
  expect: >-
    Usually the same verdict. No replica is registered in ZooKeeper any more. If one is, its scheduler was started again or is missing
    from the inventory, and would vote in the new log.
  by_hand: |-
    # Answer the three questions again. No replica may be listed here:
    zkCli.sh -server {{ cluster.zookeeper }} ls {{ cluster.log_group_path }}
  meanwhile: ZooKeeper needs a moment to forget a stopped replica. After that, Firstlight checks whether one was started again.
  danger: reads
  do:
    - verdict:
        replicas: stopped
        earlier: verdict
        logs: logs
        running: before
        flapping: "{{ inputs.flapping }}"
        messages: "{{ inputs.messages }}"
        damaged: "{{ inputs.damaged }}"
        stopped: true
      register: final
  gates:
    - log_group: { at_most: "0" }
      say: no replica is registered in ZooKeeper
      when: has_zookeeper
      within: 45s

- id: decide-again
  title: Continue after a new diagnosis?
  why: >-
    The diagnosis of the stopped log is different. Before the stop: {{ outputs.verdict.headline }}. Now:
    {{ outputs.final.headline }}. {{ outputs.final.reason }}
  expect: >-
    Trust the new diagnosis. No log has been changed yet. If you stop here, the cleanup starts the schedulers
    again, provided that the log is healthy.
  by_hand: Compare both diagnoses with their reasons, and write down why you continue or stop.
  when: { not: { text: "{{ outputs.final.decision }}", is: ["{{ outputs.verdict.decision }}"] } }
  decision:
    headline: "The stopped log shows something else: {{ outputs.final.headline }}"
    means: >-
      {{ outputs.final.reason }}. Before the stop: {{ outputs.verdict.headline }}. No log has been changed yet.
    evidence: [{ step: replicas-stopped, as: log }]
  danger: reads
  confirm: key
  inputs:
    - id: course_at_rest
      title: What do you want to do?
      type: choice
      choices:
        - { choice: restore, shown: continue, means: "recovers the log if that is possible, or restores a backup" }
        - { choice: do not restore, shown: stop here, means: "restores nothing, and changes no log" }
  ends:
    when: { text: "{{ inputs.course_at_rest }}", is: [do not restore] }
    outcome: stopped by you after the stopped log was diagnosed ({{ outputs.final.decision }}); no log was changed

- id: rebuild-log
  title: Build one log from all replicas
  why: >-
    No quorum of replicas is good, but the data is still there. {{ outputs.final.reason }}. Firstlight takes each
    entry from any replica that still has it, even from a damaged one. No host is changed yet.
  expect: One log, what it lacks, and which running tasks Aurora would kill or start because of that. You decide next.
  by_hand: |-
    # Stop every scheduler, and copy all log directories to one machine. Then there:
    firstlight log rebuild DIRECTORY… --to NEW
    # If a host is dead, add --begin POSITION, beyond the end of its log.
  when: can_recover_log
  danger: reads
  timeout: 30min
  do:
    - log_begin: { replicas: stopped, quorum: quorum, logs: logs }
      register: beyond
    - rebuilt_log:
        replicas: stopped
        around: "{{ outputs.final.host }}"
        begin: "{{ outputs.beyond.at }}"
        master: "{{ cluster.master_url }}"
        logs: logs
        verdict: verdict
      register: rebuilt
  # The file is only on this machine. Anyone who takes the session over builds it again, before a log is renamed.
  holds_until: copies-fail
  again_from: bring-back
  gates:
    - files: { exists: { path: "{{ outputs.rebuilt.log.path }}" } }
      say: the new log is on this machine
      when: log_was_rebuilt

- id: try-repair
  title: Compare the plans again
  why: >-
    A log with holes can have two tasks for one instance, or none. Aurora starts with it, and fails later. A replay of the
    same entries over the newest backup repairs that.
  expect: Whether a replay is possible, what it repairs, and which tasks it kills. No host is changed.
  by_hand: firstlight backup replay FILE --log DIRECTORY --cluster {{ cluster.name }} --to NEW
  when: can_recover_log
  danger: reads
  may_skip: true
  timeout: 300s
  do:
    - recovery_plans: { backups: early, replicas: stopped, rebuilt: rebuilt, chosen: plan, back: "{{ session.back }}" }
      register: repaired
  watch:
    no_new_facts: { since: repaired, back: "{{ session.back }}" }
    when: { any: [a_host_is_excluded, { text: "{{ outputs.repaired.master_lists }}", is: ["no"] }] }
    until: copies-fail

- id: bring-back
  title: Recover the log, or restore a backup?
  why: >-
    {{ outputs.final.reason }}. Firstlight can build one log from what is left, and write it to every host. You
    then need no backup. Every scheduler is stopped.
  expect: >-
    If you recover the log, Firstlight renames and keeps the old directories, writes the new log to every host,
    and checks it there. If it is good, this session ends, and its cleanup starts the schedulers. If you restore a
    backup, the remaining log is only renamed and kept. If someone has copied a log by hand, Firstlight checks the
    copies.
  # Every directory goes into the new log, so that no damaged one is copied over the others.
  by_hand: |-
    # On your machine, for each host: copy its log directory.
    mkdir -p logs/{{ host.name }} && ssh {{ host.name }} "sudo tar -C {{ host.log_dir }} -cf - ." | tar -C logs/{{ host.name }} -xf -
    # Once, when you have all of them: build one log.
    firstlight log rebuild logs/* --to recovered
    # For each host: put the new log next to the old one.
    tar -C recovered -cf - . | ssh {{ host.name }} "sudo mkdir {{ host.log_dir }}.copy && sudo tar -C {{ host.log_dir }}.copy -xf - && sudo chown -R {{ cluster.scheduler_user }} {{ host.log_dir }}.copy"
    # For each host: rename the old log.
    ssh {{ host.name }} "sudo mv {{ host.log_dir }} {{ host.log_dir }}.lost"
    # Only when EVERY old log is renamed, for each host:
    ssh {{ host.name }} "sudo mv -T {{ host.log_dir }}.copy {{ host.log_dir }}"
  on: schedulers
  when: can_recover_log
  decision:
    headline: "{{ outputs.final.diagnosis }}"
    means: "No log has been changed. If you recover the log: {{ outputs.rebuilt.kills_text }}. {{ outputs.final.elsewhere }}"
    costs: "{{ outputs.repaired.warning }}"
    table: { from: rebuilt, list: killed_jobs, show: [kills, job, owners] }
    evidence: [{ step: replicas-stopped, as: log }]
  danger: reads
  inputs:
    - id: survivor
      title: The log was checked again after the stop. What do you want to do?
      type: choice
      choices:
        - choice: copy
          shown: recover the log
          means: "builds one log from the included hosts; loses {{ outputs.rebuilt.loses }}"
          when: log_was_rebuilt
          advised: { all: [log_was_rebuilt, { not: log_is_not_best }, all_logs_were_read] }
        - choice: restore
          shown: restore a backup instead
          means: gives this log up; you choose the backup later
        - choice: copied
          shown: check a copy that was made by hand
          means: changes nothing; h shows how to copy
        - choice: stop here
          means: "{{ cluster.name }} stays down, and no log is changed"
        # It comes last, so that the other answers keep their numbers.
        - choice: repair
          shown: "{{ outputs.repaired.first.name }}"
          means: "{{ outputs.repaired.first.what }}: {{ outputs.repaired.first.costs }}"
          when: { text: "{{ outputs.repaired.best }}", is: [replay, backup] }
          advised: log_is_not_best
      agreed:
        answer: "{{ outputs.repaired.survivor }}"
        when: { text: "{{ outputs.repaired.stands }}", is: ["yes"] }
        unattended: names_a_plan
  confirm: key
  with: stop-schedulers
  ends:
    when: { text: "{{ inputs.survivor }}", is: [stop here] }
    outcome: >-
      stopped by you: the log can still be recovered from {{ outputs.rebuilt.from }}. Until then, do not
      initialize a log or start a scheduler

- id: hand-copies
  title: Read the copies that were made by hand
  why: If they are not good, this session can still restore a backup.
  expect: The same positions and the same snapshot on every host.
  by_hand: "firstlight log inspect DIRECTORY…   # copies of all log directories"
  on: schedulers
  when: copied_by_hand
  danger: reads
  timeout: 300s
  do:
    - { replica: {}, register: hand_copies }

- id: judge-hand-copies
  title: Diagnose the copies that were made by hand
  why: Two blank replicas would overrule the good one without a message.
  expect: A quorum has the recovered log.
  by_hand: Compare what you read in the directories.
  when: copied_by_hand
  danger: reads
  do:
    - verdict: { replicas: hand_copies, running: before, brought_back: final, flapping: "no", messages: "no", damaged: "no", stopped: true }
      register: by_hand

- id: copies-fail
  title: The copies are not good. Give up this log for a backup?
  why: >-
    The logs on the hosts differ from what can still be recovered. Verdict: {{ outputs.by_hand.headline }}.
    {{ outputs.by_hand.reason }}
  decision:
    headline: "The copies are not good: {{ outputs.by_hand.headline }}"
    means: "{{ outputs.by_hand.reason }}. To recover the log after all, go back (b)."
  expect: >-
    To recover the log after all, go back to “Recover the log, or restore a backup?”. It has not been given up
    yet. If you go on, you restore a backup next, and all logs that are there now are renamed and kept.
  by_hand: Compare the directories with that of {{ outputs.final.host }}.
  on: schedulers
  when: copied_by_hand
  unless: keeps_recovered_log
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
  when: { all: [can_recover_log, { not: repairs_log }] }
  unless: keeps_recovered_log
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
  when: may_keep_log
  unless: writes_whole_log
  stands_for: [way-is-open]
  danger: reads
  gates:
    - possible: { steps: [block-traffic, set-flags, move-aside, initialize, start-initialized, copy-backup] }
      say: each host has what the later steps need
      when: chose_log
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
