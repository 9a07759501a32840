# Clean up: undo the temporary changes, and start the schedulers normally.
#
# These steps also run after an abort or an early end. The schedulers start only if a quorum has the right state, because
# a start with a blank log would orphan every task.

- id: stop-for-cleanup
  title: Stop every scheduler again
  why: >-
    All schedulers change their flags together. If one is still isolated from Mesos, it could become leader, and
    stay unregistered for six hours.
  expect: No process and no open port on any host.
  by_hand: "{{ service.scheduler.stop }}"
  on: schedulers
  when: has_changed
  if_reverted: "{{ outputs.management.if_reverted }}"
  danger: changes
  confirm: key
  with: [commit, set-lost-aside, decide-again, bring-back, keep-other, abandon]
  idempotent: true
  holds_until: log-is-meant
  again_from: logs-at-rest
  undo: { unneeded: "the next steps start the schedulers, if a quorum has the right state" }
  do:
    - service: { stop_unwatched: scheduler }
  gates:
    - process: { absent: scheduler }
      say: the scheduler's process is gone
      every: 250ms
      stable_for: 2s
    - service: { stopped: scheduler }
      say: its service manager will not restart it
      every: 250ms
      stable_for: 2s
    - port: { closed: "{{ host.http_at }}" }
      say: its HTTP port refuses connections

- id: put-back
  title: Remove temporary changes
  why: >-
    Firstlight restores the original flags and firewall, newest change first. One forgotten flag would keep the
    scheduler from ever reconciling. A committed backup stays. After an earlier abort, the old logs come back too.
  expect: Each change is undone, and compared with the original. The list is then empty.
  by_hand: >-
    Open the list (u). Undo by hand what is STILL CHANGED, newest first, and confirm each change there. What is
    permanent stays.
  on_paper: |-
    # Remove your firewall rules, if you have set any. The next step puts the flags back.
  when: has_changed
  danger: changes
  confirm: key
  with: [commit, set-lost-aside, decide-again, bring-back, keep-other, abandon]
  idempotent: true
  undo: { unneeded: "this step is the undo" }
  guard:
    - process: { absent_everywhere: { service: scheduler, group: schedulers } }
  do:
    - undo: everything

- id: flags-are-back
  title: Check that the original flags are back
  why: >-
    With the next start the schedulers reach the real Mesos master, and users reach the schedulers. By then the
    flags must be the original ones, and no user may be blocked.
  expect: The real master address on every host, and no firewall rule of this session.
  by_hand: |-
    # Compare it with the copy that you made, or with this one:
    diff {{ host.flags_file }}.firstlight-* {{ host.flags_file }}
  on_paper: |-
    sudo mv {{ host.flags_file }}.original {{ host.flags_file }}
  on: schedulers
  when: has_changed
  danger: reads
  holds_until: start-normal
  gates:
    - flags: { file: { has: { mesos_master_address: "{{ cluster.mesos_master_address }}" } } }
      say: the master address is the real one
    - firewall: { open: {} }
      say: no firewall rule of this session is left
      when: has_firewall

- id: logs-at-rest
  title: Check the logs before the start
  why: >-
    A scheduler that starts with a blank log registers as a new framework, and every running task is orphaned.
    Someone may have moved, deleted or replaced a log since the last check.
  expect: One line for each replica, as before.
  by_hand: "firstlight log inspect DIRECTORY…   # copies of all log directories"
  on: schedulers
  when: has_changed
  danger: reads
  timeout: 300s
  do:
    - replica: {}
      register: last

- id: log-is-meant
  title: Check that a quorum has the right state
  why: >-
    Firstlight starts the schedulers only if enough replicas have the right state. That is the original, the
    restored or the recovered one.
  expect: A quorum has it. If not, Firstlight starts nothing, and the next step says what it found.
  by_hand: Compare what you read in the directories.
  when: has_changed
  danger: reads
  do:
    - verdict:
        replicas: last
        running: before
        brought_back: final
        flapping: "no"
        messages: "no"
        damaged: "no"
        stopped: true
      register: meant

- id: save-damaged-log
  title: Rename logs that a start would damage
  why: >-
    A quorum has the state. If a log lost the list of its files, a scheduler that starts deletes the files.
    Firstlight therefore renames and keeps the log, and the replica copies from the others.
  expect: A complete log stays as it is. A damaged one is renamed and kept, and an empty directory is left.
  by_hand: |-
    # Only if firstlight log inspect says that a start loses something:
    sudo mv {{ host.log_dir }} {{ host.log_dir }}.damaged && sudo -u {{ cluster.scheduler_user }} mkdir {{ host.log_dir }}
  on: schedulers
  when: { all: [has_changed, { text: "{{ outputs.meant.decision }}", is: [one_replica] }] }
  danger: changes
  confirm: key
  with: [commit, set-lost-aside, decide-again, bring-back, keep-other, abandon]
  undo: { unneeded: "a scheduler that starts with the old log would delete part of it" }
  guard:
    - process: { absent_everywhere: { service: scheduler, group: schedulers } }
    - replica: { unlocked: true, unchanged: "{{ outputs.last.state }}" }
  do:
    - files: { move_aside: { path: "{{ host.log_dir }}" } }
      when: { text: "{{ outputs.last.start_loses }}", is: ["yes"] }
  gates:
    - replica: { unlocked: true }
      register: last
      say: no start can damage the old log

- id: set-contrary-aside
  title: Rename the conflicting log
  why: >-
    A quorum has the right state, but {{ outputs.meant.host }} has another one, and votes. An election could
    spread it to the others. Aurora would then kill every task that is not in it.
  expect: The log is renamed and kept. The scheduler starts with an empty directory, and copies from the others.
  by_hand: |-
    sudo mv {{ host.log_dir }} {{ host.log_dir }}.contrary && sudo -u {{ cluster.scheduler_user }} mkdir {{ host.log_dir }}
  on: { host: "{{ outputs.meant.host }}" }
  when: { all: [has_changed, { text: "{{ outputs.meant.contrary }}", is: [one] }] }
  decision:
    headline: The log on {{ outputs.meant.host }} conflicts with the others
    means: "{{ outputs.meant.reason }}. It is renamed and kept. Its scheduler then copies from the others."
    evidence: [{ step: logs-at-rest, as: log }]
  danger: changes
  confirm: key
  undo: { unneeded: "the old log could replace the state of the others" }
  guard:
    - process: { absent_everywhere: { service: scheduler, group: schedulers } }
    - replica: { unlocked: true, unchanged: "{{ outputs.last.state }}" }
  do:
    - files: { move_aside: { path: "{{ host.log_dir }}" } }
  gates:
    - replica: { status: EMPTY }
      register: last
      say: the directory is empty

- id: leave-stopped
  title: Leave the schedulers stopped?
  why: >-
    {{ cluster.name }} IS DOWN, and Firstlight does not start its schedulers with this log:
    {{ outputs.meant.headline }}. {{ outputs.meant.reason }}
  expect: >-
    Leave them stopped, and start another session, which recovers the log or restores a backup. Tasks keep running
    meanwhile. If you start the schedulers anyway, they may delete data that could have been saved, or register as a new
    framework and orphan every task.
  by_hand: Decide, and write down why.
  when: { all: [has_changed, { not: { text: "{{ inputs.survivor }}", is: [stop here] } }, start_is_unsafe] }
  decision:
    headline: "{{ cluster.name }} IS DOWN: {{ outputs.meant.headline }}"
    warns: true
    means: >-
      {{ outputs.meant.reason }}. Firstlight does not start the schedulers with this log. Tasks keep running. Another session
      recovers the log or restores a backup.
    evidence: [{ step: logs-at-rest, as: log }]
  danger: reads
  confirm: key
  with: abandon
  inputs:
    - id: start_anyway
      title: What do you want to do with the schedulers?
      type: choice
      choices:
        - { choice: leave them stopped, means: "{{ cluster.name }} stays down, and tasks keep running" }
        - { choice: start them all the same, shown: start them anyway, means: may orphan every task. Firstlight copies the logs first }
      default: leave them stopped

- id: keep-stopped
  title: Keep the schedulers blocked
  why: A reboot or a colleague could start them with this log, and orphan every task.
  expect: >-
    A file next to each log says why, and how to unblock the scheduler by hand. The next session takes over the
    block.
  by_hand: "{{ service.scheduler.hold }}"
  on: schedulers
  when: { all: [has_changed, { text: "{{ inputs.start_anyway }}", is: [leave them stopped] }, start_is_unsafe] }
  danger: changes
  confirm: key
  with: [leave-stopped, bring-back, abandon]
  idempotent: true
  undo: { none: "they stay blocked until another session recovers the log, or someone unblocks them" }
  do:
    - service:
        hold:
          because: >-
            Its replicated log is not healthy: {{ outputs.meant.headline }}. If it started, it could orphan every
            task.
          stays: true
  gates:
    - service: { held: {} }
      say: a file next to its log says not to start it
  ends:
    when: has_changed
    outcome: >-
      {{ cluster.name }} is down. Its schedulers are stopped, and must not start:
      {{ outputs.meant.reason }}

- id: copy-damaged-logs
  title: Copy the logs before the start
  why: >-
    You chose to start the schedulers although the log is not healthy. A scheduler that starts can delete data that
    could still be recovered.
  expect: A complete copy next to each log directory. An empty log needs none. If the disk is full, free some space.
  by_hand: sudo cp -a {{ host.log_dir }} {{ host.log_dir }}.copy
  on: schedulers
  when: { all: [has_changed, starts_anyway] }
  danger: changes
  confirm: key
  with: [leave-stopped, abandon]
  may_skip: true
  idempotent: true
  timeout: 30min
  undo: { unneeded: "a copy does no harm" }
  guard:
    - process: { absent_everywhere: { service: scheduler, group: schedulers } }
  do:
    - files: { copy_dir: { from: "{{ host.log_dir }}", to: "{{ host.log_dir }}.copy-{{ session.id }}" } }
      when: log_needs_copy
  gates:
    - files: { exists: { path: "{{ host.log_dir }}.copy-{{ session.id }}" } }
      say: the copy is there
      when: log_needs_copy

- id: unknown-tasks
  title: Find out which tasks Aurora will kill
  why: >-
    Aurora kills running tasks that are not in its log. Firstlight compares the running tasks with the log that
    the schedulers start with.
  expect: The tasks that you confirmed with the commit, or with the recovery of the log. None if the log was kept.
  by_hand: |-
    firstlight log inspect DIRECTORY   # a copy of the log: how many tasks it has
    curl -sL MASTER/state              # how many run; MASTER is one of {{ cluster.master_url }}
  when: has_changed
  danger: reads
  may_skip: true
  timeout: 300s
  do:
    - unknown_tasks: { replicas: last, master: "{{ cluster.master_url }}", flags_var: flags_file, service: scheduler }
      register: unknown

- id: start-normal
  title: Start every scheduler normally
  why: >-
    The schedulers now reach the Mesos master, and adopt the tasks in their log. At the first implicit
    reconciliation Aurora KILLS all others. After a restore, these are the tasks that are not in the backup. A
    scheduler that finds no master gives up after a while, but its process stays, with a closed port; so a master
    must lead first. The log must also be the one that was checked.
  expect: One leader registers with its framework id. Aurora kills unknown tasks later; its flags say when.
  by_hand: "{{ service.scheduler.start }}"
  on: schedulers
  when: { any: [{ all: [quorum_has_state, { not: logs_conflict }] }, starts_anyway] }
  decision:
    headline: Start {{ cluster.name }} normally
    means: "{{ outputs.unknown.when_text }} {{ outputs.unknown.spares }}"
    costs: "{{ outputs.unknown.costs }}."
    table: { from: unknown, list: killed_jobs, show: [kills, job] }
    evidence: [{ step: logs-at-rest, as: log }, { step: copy-damaged-logs, as: copy }]
  danger: changes
  confirm: { type: "start {{ cluster.name }}" }
  idempotent: true
  holds_until: still-run
  undo: { unneeded: "a cluster needs its schedulers" }
  on_return: >-
    Restart its scheduler last, also if it runs already:

    {{ service.scheduler.stop }} ;

    {{ service.scheduler.start }}
  guard:
    - service: { free: {} }
    - flags: { file: { has: { mesos_master_address: "{{ cluster.mesos_master_address }}" } } }
    - port: { master_at: "{{ cluster.mesos_master_address }}" }
    - unlisted_schedulers: { starting: true }
    - log_fits:
        service: scheduler
        among: schedulers
        path_var: log_dir
        quorum: "{{ cluster.quorum }}"
        judged: last
        running: before
        brought_back: final
  do:
    # If this step runs again, a scheduler that gave up still has its process, and a start would do nothing.
    - service: { stop_unwatched: scheduler }
    - service: { start: scheduler }
  gates:
    - flags: { running: { log: "{{ host.log_file }}", has: { mesos_master_address: "{{ cluster.mesos_master_address }}" } } }
      say: it was started with the real master address
      within: 120s
    - port: { open: "{{ host.http_at }}" }
      say: its HTTP port accepts connections
      when: runs_to_the_end
      within: 120s

- id: registered
  title: Wait until the cluster is up
  why: Users and clients need one leader that is advertised and registered with the Mesos master.
  expect: >-
    The metrics, the logs and ZooKeeper name the same host, and the master knows it. If nobody leads, the
    schedulers may have given up because they found no master. Run this step again. Firstlight then finds those
    with a closed port, and offers to start them again.
  by_hand: aurora_admin get_scheduler {{ cluster.name }}
  when: runs_to_the_end
  danger: reads
  # Another scheduler may become leader during the wait for the first implicit reconciliation.
  holds_until: second-backup
  gates:
    - leader: {}
      register: last_leader
      say: one scheduler leads
      within: 240s
      stable_for: 3s
    - master: { registered: true, frameworks: frameworks }
      say: it is registered with the master
      within: 240s

- id: sweep-time
  title: Find out when Aurora kills unknown tasks
  why: Aurora does that some time after it has registered. The top line counts down to it.
  expect: The time of the registration, plus the delays in the leader's flags.
  by_hand: |-
    # The time of registration is in /state of {{ cluster.master_url }}. Add two flags of the scheduler:
    # reconciliation_initial_delay and reconciliation_schedule_spread.
  on: { host: "{{ outputs.last_leader.name }}" }
  when: runs_to_the_end
  danger: reads
  may_skip: true
  do:
    - sweep: {}
      register: sweep

- id: recovered-leader
  title: Wait for a leader that can write a backup
  why: The newest backup is from before this recovery. The next one should not have to go back to it.
  expect: One scheduler is active. If none is, the last page says what to do.
  by_hand: aurora_admin get_scheduler {{ cluster.name }}
  when: { all: [{ any: [ends_recovered, has_committed] }, quorum_has_state, { not: logs_conflict }] }
  danger: reads
  may_skip: true
  timeout: 120s
  do:
    - { serving_leader: {}, register: recovered }

- id: fresh-backup
  title: Write a backup of the restored state
  why: If the log is lost again during the wait, the newest backup must not be one from before the restore.
  expect: The counter of successful backups goes up.
  by_hand: aurora_admin scheduler_backup_now {{ cluster.name }}
  on: { host: "{{ outputs.recovered.name }}" }
  when: { all: [has_committed, can_write_backup] }
  danger: changes
  confirm: key
  with: start-normal
  may_skip: true
  idempotent: true
  timeout: 300s
  undo: { unneeded: "another backup does no harm" }
  do:
    - aurora: { backup: {} }
  gates:
    - vars: { at_least: { scheduler_backup_success: 1 } }
      register: fresh
      say: a backup was written

- id: reconciled
  title: Wait for the first implicit reconciliation
  why: It kills the tasks that are not in the backup. Only afterwards is it clear what was lost.
  expect: >-
    The top line counts down to it, if its time is known. You may stop waiting if you give a reason. The report then
    does not say what was lost.
  by_hand: curl -s http://{{ host.http_at }}/vars | grep reconciliation_implicit_runs
  meanwhile: "{{ outputs.doomed.drain_commands }}"
  offer:
    say: pause the resumed update of {{ outputs.doomed.updated_jobs }}
    aurora: { pause_updates: { updates: "{{ outputs.doomed.updates }}" } }
    when: { not: { text: "{{ outputs.doomed.updates }}", is: [""] } }
  on: { host: "{{ outputs.last_leader.name }}" }
  when: { all: [runs_to_the_end, { not: never_reconciles }] }
  danger: reads
  may_skip: true
  gates:
    - vars: { has: { framework_registered: "1", scheduler_lifecycle_ACTIVE: "1" } }
      say: it leads, and is registered
      within: 240s
    - vars: { at_least: { reconciliation_implicit_runs: 1 } }
      register: swept
      say: the first implicit reconciliation has run
      every: 2s
      within: 45min

- id: compare
  title: Check what was lost
  why: >-
    Firstlight compares what it predicted before the commit with what happened. Tell the owners of what was
    killed.
  expect: >-
    Exactly the predicted tasks are gone, and all others run. A kill takes a moment, so Firstlight checks for a
    while. If you did not wait for the first implicit reconciliation, this step is left out.
  by_hand: Compare the master's running tasks with the list from before the commit.
  when:
    all:
      - runs_to_the_end
      - { any: [never_reconciles, { not: { text: "{{ outputs.swept.reconciliation_implicit_runs }}", is: ["0"] } }] }
  danger: reads
  may_skip: true
  gates:
    - outcome: { prediction: doomed, master: "{{ cluster.master_url }}", may_be_unknown: true }
      register: happened
      say: the predicted tasks are gone, as far as the master says
      stable_for: 8s
      within: 120s
    - master: { registered: true, frameworks: frameworks }
      register: after
      say: the scheduler stays registered
      stable_for: 8s
      within: 120s

- id: second-backup
  title: Write a backup after the reconciliation
  why: The newest backup lacks the tasks that Aurora has started since the restore. The next recovery would kill them.
  expect: The counter of successful backups goes up. The answer to the call itself proves nothing.
  by_hand: aurora_admin scheduler_backup_now {{ cluster.name }}
  on: { host: "{{ outputs.last_leader.name }}" }
  when: { all: [runs_to_the_end, has_fresh_backup] }
  danger: changes
  confirm: key
  with: start-normal
  may_skip: true
  idempotent: true
  undo: { unneeded: "another backup does no harm" }
  do:
    - { serving_leader: {}, register: counted }
    - aurora: { backup: {} }
  gates:
    - serving_leader: { more_backups_than: "{{ outputs.counted.backups }}" }
      say: a backup was written

- id: as-before
  title: Compare the cluster with how it was
  why: A training must lose nothing. The new backup shows what the leader has now.
  expect: The same jobs, tasks, quotas and cron jobs as at the stop, unless someone has changed them since the start.
  by_hand: firstlight backup diff OLD NEW   # the restored backup, and the new one
  on: { host: "{{ outputs.last_leader.name }}" }
  when: { all: [trains_on_healthy_log, has_fresh_backup] }
  danger: reads
  may_skip: true
  timeout: 300s
  outcome: "{{ outputs.trained.text }}"
  do:
    - { backups: {}, register: latest }
    - { same_state: { before: replayed, backups: latest }, register: trained }

- id: recovered-backup
  title: Write a backup of the recovered state
  why: The next recovery then starts from here.
  expect: The counter of successful backups goes up.
  by_hand: aurora_admin scheduler_backup_now {{ cluster.name }}
  on: { host: "{{ outputs.recovered.name }}" }
  when: { all: [ends_recovered, can_write_backup] }
  danger: changes
  confirm: key
  with: start-normal
  may_skip: true
  idempotent: true
  timeout: 300s
  undo: { unneeded: "another backup does no harm" }
  do:
    - aurora: { backup: {} }
  gates:
    - serving_leader: { more_backups_than: "{{ outputs.recovered.backups }}" }
      say: a backup was written

- id: purge
  title: Remove the old logs
  why: They use disk space, and you chose not to keep them.
  expect: They are gone for good.
  by_hand: sudo rm -r {{ outputs.aside.to }}
  on_paper: sudo rm -r {{ host.log_dir }}.aside
  on: schedulers
  when: { all: [runs_to_the_end, { text: "{{ inputs.keep_old_log }}", is: ["no"] }, replaces_log] }
  decision:
    headline: Delete the old logs on every host
    means: They are gone for good. To keep them, skip this step (s).
  danger: destroys
  confirm: { type: "remove the old logs of {{ cluster.name }}" }
  may_skip: true
  idempotent: true
  undo: { unneeded: "you chose not to keep them, and the cluster is up" }
  guard:
    - flags: { file: { where_given: { cluster_name: "{{ cluster.name }}" } } }
    - files: { exists: { path: "{{ host.log_dir }}" } }
    - master: { registered: true, frameworks: frameworks }
  do:
    - files: { remove: { path: "{{ outputs.aside.to }}" } }
    - files: { remove: { path: "{{ outputs.aside.to }}.manifest" } }
  gates:
    - files: { absent: { path: "{{ outputs.aside.to }}" } }
      say: the old log is gone
