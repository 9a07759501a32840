# Clean up: check whether the cluster is up.
#
# These steps run however the session ends, and change nothing. The last page, the report and the exit code begin with
# their result.

conditions:
  has_leader: { say: a scheduler leads, text: "{{ outputs.leads.name }}", known: true }

steps:
- id: all-run
  title: Check that every scheduler runs
  why: The last page, the report and the exit code say first whether {{ cluster.name }} is up.
  expect: On every host, a process that stays and a port that accepts connections. If one is missing, the last page says so.
  by_hand: |-
    pgrep -af aurora
    curl -s http://{{ host.http_at }}/vars
  on: schedulers
  danger: reads
  may_skip: true
  gates:
    - process: { running: {} }
      say: the scheduler runs
      stable_for: 2s
      within: 30s
    - port: { open: "{{ host.http_at }}" }
      say: its HTTP port accepts connections
      within: 30s
    - flags: { running: { where_given: { mesos_master_address: "{{ cluster.mesos_master_address }}" } } }
      say: its flags do not isolate it from Mesos
      within: 30s
  explain: { start_log: { since: normal_start } }

- id: one-leads
  title: Check that one of them leads
  why: Users need one leader that is registered with the master. If the log is lost, no scheduler becomes leader.
  expect: >-
    An election takes some seconds after the start, and a minute if the log is long. If nobody leads after that, the
    cluster is DOWN, and the last page says what to do.
  by_hand: aurora_admin get_scheduler {{ cluster.name }}
  danger: reads
  may_skip: true
  gates:
    - leader: {}
      register: leads
      say: one scheduler leads
      within: 180s
    - master: { registered: true, frameworks: frameworks }
      say: it is registered with the master
      within: 180s
  explain: { start_log: { all: { since: normal_start } } }

- id: uses-new-log
  title: Check that the leader uses the new log
  why: A leader with other data would pass every other check.
  expect: It has locked the log that was checked before the start, and that log has the same framework.
  by_hand: sudo fuser {{ host.log_dir }}/LOCK
  on: { host: "{{ outputs.leads.name }}" }
  when: { all: [has_leader, { any: [has_restored, ends_recovered] }] }
  danger: reads
  may_skip: true
  degrades: true
  gates:
    - log_path: { continues: last }
      say: it continues the new log
      within: 60s

- id: sweep-ahead
  title: Find out when the next reconciliation comes
  why: >-
    The schedulers started with another log, and this session does not wait for their first implicit
    reconciliation. It kills every task that is not in this log. Up to Aurora 0.8, each agent kills them at a time of its own.
  expect: The time. The last page shows it, and whom to tell.
  by_hand: |-
    # The time of registration is in /state of {{ cluster.master_url }}. Add two flags of the scheduler:
    # reconciliation_initial_delay and reconciliation_schedule_spread.
  on: { host: "{{ outputs.leads.name }}" }
  when:
    all:
      - any: [{ say: the procedure has ended early, not: runs_to_the_end }, waits_for_gc]
      - { any: [has_restored, { say: the kills were predicted, text: "{{ outputs.unknown.kills }}", known: true }] }
      - has_leader
  danger: reads
  may_skip: true
  reminder: "Later, run `firstlight doctor {{ cluster.name }}`: it names the tasks that Aurora has yet to kill or restart. The time is unknown: {{ outputs.sweep.why_unknown }}."
  gates:
    - sweep: {}
      register: sweep
      say: Firstlight knows when unknown tasks are killed
      within: 30s

- id: tasks-run
  title: Count the running tasks again
  why: Tasks run with or without a scheduler. Their number is what users notice.
  expect: About as many as before.
  by_hand: "curl -sL MASTER/state   # MASTER: one of {{ cluster.master_url }}"
  danger: reads
  may_skip: true
  gates:
    - master: { frameworks: frameworks }
      say: tasks
      within: 30s

- id: lost-tasks
  title: Compare the tasks with those from before
  why: The same number of tasks can hide a loss, and a prediction can be wrong.
  expect: The last page names each job that has lost a task so far.
  by_hand: Compare the master's running tasks with the list from the first step.
  when:
    all:
      - has_stopped
      - { say: the tasks were counted before, text: "{{ outputs.before.tasks }}", known: true }
      - { say: the master has listed its tasks before, not: { text: "{{ outputs.before.tasks }}", is: [unknown] } }
  danger: reads
  may_skip: true
  degrades: true
  gates:
    - lost_tasks:
        since: before
        master: "{{ cluster.master_url }}"
        schedulers: "{{ hosts.schedulers.api_url }}"
        prediction: doomed
        counted: happened
        backups: early
        frameworks: frameworks
      register: gone
      say: the tasks are compared, as far as the master says
      within: 60s

- id: still-run
  title: Check that every scheduler still runs
  why: A scheduler may have given up in the meantime. Then its process still runs, but its port is closed.
  expect: The same processes as before, with their ports open.
  by_hand: |-
    pgrep -af aurora
    curl -s http://{{ host.http_at }}/vars
  on: schedulers
  when: has_leader
  danger: reads
  may_skip: true
  gates:
    - process: { running: {} }
      say: the scheduler still runs
      within: 1s
    - port: { open: "{{ host.http_at }}" }
      say: its HTTP port still accepts connections
      within: 1s

- id: no-orphans
  title: Look for orphaned tasks
  why: A cluster can have a leader, while tasks run under another of its frameworks without a scheduler.
  expect: None. Otherwise the last page names their framework.
  by_hand: "curl -sL MASTER/frameworks   # also inactive ones; MASTER is one of {{ cluster.master_url }}"
  danger: reads
  may_skip: true
  degrades: true
  reminder: "{{ outputs.orphans.reminder }}"
  gates:
    - frameworks: { replicas: last, backups: early, earlier: frameworks }
      register: orphans
      say: the schedulers manage the running tasks
      within: 1s
