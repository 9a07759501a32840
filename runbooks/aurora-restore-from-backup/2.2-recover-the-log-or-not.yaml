# Assess log damage: the replicas still have the data. Build one log from them, and choose between it and a backup.
#
# No host is changed. The answer `plan_at_rest` decides whether the session takes the route `recovered-log`: with
# `copy`, Firstlight writes the new log, and with `copied`, a person has. `restore` and `repair` lead to a backup.

conditions:
  log_was_rebuilt: { say: a log could be built, text: "{{ outputs.rebuilt.fit }}", is: ["yes"] }
  log_is_not_best:
    all: [{ text: "{{ outputs.repaired.best }}", known: true }, { not: { text: "{{ outputs.repaired.best }}", is: [log] } }]
  all_logs_were_read: { text: "{{ outputs.rebuilt.newer }}", is: ["no"] }

steps:
- id: rebuild-log
  title: Build one log from all replicas
  why: >-
    No quorum of replicas is good, but the data is still there. {{ outputs.final.reason }}. Firstlight takes each
    entry from any replica that still has it, even from a damaged one. No host is changed yet.
  expect: One log, what it lacks, and which running tasks Aurora would kill or start because of that. You decide next.
  by_hand: |-
    # On your machine, with every scheduler stopped. HOSTS are their hosts, and LOG_DIR is the log's directory there.
    (for host in $HOSTS; do mkdir -p logs/$host && ssh $host "sudo tar -C $LOG_DIR -cf - ." | tar -C logs/$host -xf - || exit; done) &&
      firstlight log rebuild logs/* --to recovered
    # If a host is dead, add --begin POSITION, beyond the end of its log.
  danger: reads
  timeout: 30min
  do:
    - log_begin: { replicas: stopped, logs: logs }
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
  by_hand: firstlight backup replay BACKUP --log LOG_COPY --cluster {{ cluster.name }} --to NEW_BACKUP
  danger: reads
  may_skip: true
  timeout: 300s
  do:
    - recovery_plans:
        { backups: early, replicas: stopped, rebuilt: rebuilt, chosen: plan, pause: "{{ inputs.pause_updates }}", back: "{{ session.back }}" }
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
  decision:
    headline: "{{ outputs.final.diagnosis }}"
    means: "No log has been changed. If you recover the log: {{ outputs.rebuilt.kills_text }}. {{ outputs.final.elsewhere }}"
    costs: "{{ outputs.repaired.warning }}"
    table: { from: rebuilt, list: killed_jobs, show: [kills, job, owners] }
    evidence: [{ step: replicas-stopped, as: log }]
  danger: reads
  inputs:
    - id: plan_at_rest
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
        - choice: repair
          shown: "{{ outputs.repaired.first.name }}"
          means: "{{ outputs.repaired.first.what }}: {{ outputs.repaired.first.costs }}"
          when: { text: "{{ outputs.repaired.best }}", is: [replay, backup] }
          advised: log_is_not_best
        - choice: stop here
          means: "{{ cluster.name }} stays down, and no log is changed"
      agreed:
        answer: "{{ outputs.repaired.survivor }}"
        when: { text: "{{ outputs.repaired.stands }}", is: ["yes"] }
  confirm: key
  with: stop-schedulers
  ends:
    when: { text: "{{ inputs.plan_at_rest }}", is: [stop here] }
    outcome: >-
      stopped by you: the log can still be recovered from {{ outputs.rebuilt.from }}. Until then, do not
      initialize a log or start a scheduler
