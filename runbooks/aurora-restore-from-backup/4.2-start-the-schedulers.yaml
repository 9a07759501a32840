# Clean up: start the schedulers.
#
# A start with a blank log would orphan every task. So a quorum must have the right state, unless the engineer has
# insisted in rare/a-start-is-unsafe.yaml.

- id: start-normal
  title: Start every scheduler normally
  leaves: The schedulers were started normally.
  why: >-
    The schedulers now reach the Mesos master, and adopt the tasks in their log. Some time later,
    Aurora KILLS all others. After a restore, these are the tasks that are not in the backup. A
    scheduler that finds no master gives up after a while, but its process stays, with a closed port; so a master
    must lead first. The log must also be the one that was checked.
  expect: >-
    One leader registers with its framework id. Aurora kills unknown tasks later; its flags say when. A scheduler that
    already serves stays as it is. One that runs without serving is restarted.
  by_hand: "{{ service.scheduler.start }}"
  on: schedulers
  when: { any: [{ all: [quorum_has_state, { say: at most one log conflicts with it, not: logs_conflict }] }, starts_anyway] }
  decision:
    headline: Start {{ cluster.name }} normally
    means: "{{ outputs.unknown.when_text }} {{ outputs.unknown.spares }} A scheduler that runs without serving is restarted."
    costs: "{{ outputs.unknown.costs }}."
    proof:
      - { step: flags-are-back, as: The usual flags are back }
    table: { from: unknown, list: killed_jobs, show: [kills, job] }
    evidence: [{ step: logs-at-rest, as: log }, { step: copy-damaged-logs, as: copy }]
  danger: changes
  confirm: { type: "start {{ cluster.name }}" }
  idempotent: true
  holds_until: no-orphans
  undo: { unneeded: "a cluster needs its schedulers" }
  on_return: |-
    Only if all of the above has worked, restart its scheduler, also if it runs already:
    {{ service.scheduler.stop }} ; {{ service.scheduler.start }}
  guard:
    - service: { free: {} }
      say: its start is not blocked
    - flags: { file: { has: { mesos_master_address: "{{ cluster.mesos_master_address }}" } } }
      say: the flags file has the real master address
    - port: { master_at: "{{ cluster.mesos_master_address }}" }
      say: the real master address answers
    - unlisted_schedulers: { starting: true }
      say: no scheduler outside the inventory interferes
    - log_fits:
        service: scheduler
        among: schedulers
        path_var: log_dir
        quorum: "{{ cluster.quorum }}"
        judged: last
        running: before
        brought_back: final
      say: the logs have the state that was checked
  do:
    - scheduler_runs:
        log:
          service: scheduler
          among: schedulers
          path_var: log_dir
          quorum: "{{ cluster.quorum }}"
          judged: last
          running: before
          brought_back: final
          frameworks: frameworks
      register: found_running
    # A scheduler that gave up still has its process, and a start would do nothing.
    - service: { stop_unwatched: scheduler }
      when: { say: it runs without serving, text: "{{ outputs.found_running.state }}", is: [needs_stop] }
    - { first_start: {}, when: starts_direct_log, register: before_start }
    - { start_log: { mark: {} }, register: normal_start }
    - service: { start: scheduler }
      when: { say: it does not serve yet, not: { text: "{{ outputs.found_running.state }}", is: [serves] } }
  gates:
    - flags: { running: { log: "{{ host.log_file }}", has: { mesos_master_address: "{{ cluster.mesos_master_address }}" } } }
      say: it was started with the real master address
      within: 120s
    - port: { open: "{{ host.http_at }}" }
      say: its HTTP port accepts connections
      # A leader that cannot load the new log closes it. The next step finds out why.
      when: { any: [{ all: [runs_to_the_end, { not: starts_direct_log }] }, ends_recovered] }
      within: 120s
  checks: [uses_the_right_log]
  explain: { start_log: { since: normal_start } }

- id: first-leader
  title: Wait until a scheduler registers
  why: A leader that cannot load the new log ends before it registers, and kills nothing. Its process may stay.
  expect: One registers. If the leaders fail instead, Firstlight stops every scheduler, and shows the error.
  by_hand: |-
    # On each scheduler:
    grep -e 'Registered with ID' -e Exception LOG_FILE
  route: direct
  when: { all: [runs_to_the_end, has_restored] }
  danger: reads
  may_skip: true
  gates:
    - first_start: { since: before_start, marks: normal_start, quorum: "{{ cluster.quorum }}" }
      register: started
      say: a scheduler has registered, or the start has failed
      every: 500ms
      within: 240s

- include: rare/the-direct-start-fails.yaml
  route: direct
  when: start_has_failed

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
  reminder: "{{ outputs.plan.stays_dead }} If that was a mistake, too, deploy it again, or go back further."
  gates:
    - leader: {}
      register: last_leader
      say: one scheduler leads
      within: 240s
      stable_for: 3s
    - master: { registered: true, frameworks: frameworks }
      say: it is registered with the master
      within: 240s
    # A quorum is enough to go on.
    - start_log: { errors: normal_start }
      register: followers
      say: the log of each start is read
  explain: { start_log: { all: { since: normal_start } } }

- id: verify-snapshot
  title: Check that the leader has loaded the backup
  why: The state of the leader counts, not what was written to its log.
  expect: It continues the new log. Its log file, if it has one, has the time of the backup.
  by_hand: grep 'Applying snapshot taken on' {{ host.log_file }}
  on: { host: "{{ outputs.last_leader.name }}" }
  route: direct
  when: { all: [runs_to_the_end, has_restored] }
  outcome: "{{ inputs.backup.replayed }}"
  danger: reads
  may_skip: true
  warning: "{{ outputs.leader_log.wrong_log_file }}"
  reminder: "{{ outputs.leader_log.wrong_log_file }}"
  do:
    - { scheduler_dirs: { look: { log_file: "{{ host.log_file }}", service: scheduler } }, may_fail: true, register: leader_log }
  gates:
    - log_lines: { snapshot: "{{ outputs.chosen.timestamp_ms }}" }
      say: its log file says that it applied the backup's snapshot
      when: leader_has_log_file
    - log_path: { continues: last }
      say: it continues the restored log
