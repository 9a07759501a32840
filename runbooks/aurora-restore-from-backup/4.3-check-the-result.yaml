# Clean up: check the result. Wait for the first reconciliation, count what was lost, and write new backups.
#
# If the engineer has asked for it, the last step deletes the old logs for good.

conditions:
  cannot_back_up:
    say: Firstlight cannot have a backup written
    all: [{ any: [chose_direct_route, keeps_recovered_log] }, { text: "{{ outputs.options.no_login }}", known: true }]
  has_fresh_backup: { say: a new backup was written, all: [has_restored, { text: "{{ outputs.fresh.backups }}", known: true }] }

steps:
- id: sweep-time
  title: Find out when Aurora kills unknown tasks
  why: Aurora does that some time after it has registered. The top line counts down to it.
  expect: The time of the registration, plus the delays in the leader's flags.
  by_hand: |-
    # The time of registration is in /state of {{ cluster.master_url }}. Add two flags of the scheduler:
    # reconciliation_initial_delay and reconciliation_schedule_spread.
  on: { host: "{{ outputs.last_leader.name }}" }
  when: { all: [runs_to_the_end, { say: Aurora is 0.9 or newer, not: never_reconciles }] }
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
  when:
    all: [{ any: [ends_recovered, has_restored] }, quorum_has_state, { say: at most one log conflicts with it, not: logs_conflict }]
  unless: { any: [start_has_failed, cannot_back_up] }
  danger: reads
  may_skip: true
  timeout: 120s
  do:
    - { serving_leader: {}, register: recovered }

- id: backup-later
  title: Find the leader, to ask for a backup
  why: Firstlight lacks a login. The newest backup is from before this recovery.
  expect: The last page reminds you.
  by_hand: aurora_admin scheduler_backup_now {{ cluster.name }}
  when: { all: [cannot_back_up, { any: [ends_recovered, has_restored] }, quorum_has_state] }
  unless: start_has_failed
  danger: reads
  may_skip: true
  reminder: "Have an administrator write a new backup: aurora_admin scheduler_backup_now {{ cluster.name }}"
  do:
    - serving_leader: {}

- id: fresh-backup
  title: Write a backup of the restored state
  why: If the log is lost again, the newest backup must not be one from before this recovery.
  expect: The counter of successful backups goes up.
  by_hand: aurora_admin scheduler_backup_now {{ cluster.name }}
  on: { host: "{{ outputs.recovered.name }}" }
  when: { say: a scheduler is active, not: { text: "{{ outputs.recovered.name }}", is: [""] } }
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
      register: fresh
      say: a backup was written

- id: reconciled
  title: Wait for the first implicit reconciliation
  why: It kills any task that the restored state lacks. Only afterwards is it clear what was lost.
  expect: >-
    The top line counts down to it, if its time is known. You may stop waiting if you give a reason. The report then
    does not say what was lost.
  by_hand: curl -s http://{{ host.http_at }}/vars | grep reconciliation_implicit_runs
  meanwhile: "{{ outputs.followers.warning }}{{ outputs.doomed.drain_commands }}"
  # A change, but only if the engineer chooses it during the wait.
  offer:
    say: pause the resumed update of {{ outputs.doomed.updated_jobs }}
    aurora: { pause_updates: { updates: "{{ outputs.doomed.updates }}" } }
    when: { not: { text: "{{ outputs.doomed.updates }}", is: [""] } }
  on: { host: "{{ outputs.last_leader.name }}" }
  when: { all: [runs_to_the_end, { say: Aurora is 0.9 or newer, not: never_reconciles }] }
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
      - any:
          - never_reconciles
          - { say: Aurora has reconciled, not: { text: "{{ outputs.swept.reconciliation_implicit_runs }}", is: ["0"] } }
  unless: waits_for_gc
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
  title: Write another backup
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

# The route `recovered-log` ends early, so it always keeps the old logs.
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
    means: They are gone for good. To keep them, skip this step.
  danger: destroys
  confirm: { type: "remove the old logs of {{ cluster.name }}" }
  may_skip: true
  idempotent: true
  undo: { unneeded: "you chose not to keep them, and the cluster is up" }
  guard:
    - flags: { file: { where_given: { cluster_name: "{{ cluster.name }}" } } }
      say: the flags file matches the inventory
    - files: { exists: { path: "{{ host.log_dir }}" } }
      say: the new log is there
    - master: { registered: true, frameworks: frameworks }
      say: a scheduler is registered
  do:
    - files: { remove: { path: "{{ outputs.aside.to }}" } }
    - files: { remove: { path: "{{ outputs.aside.to }}.manifest" } }
  gates:
    - files: { absent: { path: "{{ outputs.aside.to }}" } }
      say: the old log is gone
