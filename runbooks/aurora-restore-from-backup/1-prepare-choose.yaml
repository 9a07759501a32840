# Prepare: compare the ways to recover, and choose one.
#
# The engineer chooses once, here. After the stop, Firstlight compares again, and asks only if the result differs.
# A simulated training ends in this file.

- id: early-replay
  title: Look for changes after the backup
  why: A damaged log usually still has transactions from after the backup. With them, a restore kills fewer tasks.
  expect: How many there are, and what a restore with them would kill.
  by_hand: firstlight backup replay FILE --log DIRECTORY --cluster {{ cluster.name }} --to NEW
  when: seems_lost
  danger: reads
  may_skip: true
  timeout: 120s
  do:
    - replayed_backup: { backups: early, replicas: replicas, preview: true }
      register: replayed

- id: decide
  title: Choose what to do
  why: "Verdict: {{ outputs.verdict.headline }}. {{ outputs.verdict.reason }}"
  expect: >-
    “stop here” ends the session and changes nothing. “{{ outputs.verdict.way }}” starts the outage: Firstlight
    stops the schedulers, and nobody can change a job until the end. It then checks the replicas again, and asks you
    before it changes a log. A replica can only copy the log from a good one. If none is good, copying never ends.
  # One bad replica needs no restore: its scheduler copies the log from the others.
  by_hand: |-
    {{ service.scheduler.stop }}
    sudo mv {{ host.log_dir }} {{ host.log_dir }}.bad && sudo -u {{ cluster.scheduler_user }} mkdir {{ host.log_dir }}
    {{ service.scheduler.start }}
  by_hand_when:
    all:
      - { text: "{{ outputs.verdict.decision }}", is: [one_replica] }
      - { text: "{{ host.name }}", is: ["{{ outputs.verdict.host }}"] }
  on: schedulers
  decision:
    headline: "{{ outputs.verdict.diagnosis }}: {{ outputs.verdict.because }}"
    means: "Seen: {{ outputs.verdict.seen }}."
    costs: "{{ outputs.newest.warning }}"
    table: { from: verdict, list: replicas, show: [host, log, holds] }
    evidence:
      - { step: running-tasks, as: tasks }
      - { step: early-backups, as: backups }
      - { step: early-replay, as: with log }
  danger: reads
  confirm: key
  inputs:
    - id: course
      title: What do you want to do?
      help: If an excluded host comes back, Firstlight notices it, and offers “look again”.
      type: choice
      choices:
        - choice: restore
          shown: "{{ outputs.verdict.way }}"
          means: "{{ outputs.verdict.way_back }}"
          # A dead host may still have what the others lost: only the engineer can weigh that. Killing tasks of a healthy
          # cluster is never recommended, not even in a training.
          advised:
            all:
              - no_host_is_back
              - any:
                  - seems_recoverable
                  - all:
                      - seems_lost
                      - { text: "{{ session.left_out }}", is: [none] }
                      - { text: "{{ outputs.verdict.unnamed }}", is: [none] }
                      # Without a backup there is nothing to restore.
                      - not: { text: "{{ outputs.newest.usable }}", is: ["no"] }
        - choice: do not restore
          shown: stop here
          means: changes nothing
          advised:
            all:
              - { mode: recovery }
              - no_host_is_back
              - { text: "{{ outputs.verdict.decision }}", is: [healthy, one_replica, not_the_log] }
        - choice: simulate
          shown: simulate a lost log
          means: an exercise; changes nothing
          when: { mode: training }
        # It comes last, so that the other answers keep their numbers when a host returns.
        - choice: look again
          means: "{{ session.back }} is back: include it, and check all logs again"
          when: { not: no_host_is_back }
          advised: { not: no_host_is_back }
          takes_in: true
      default: restore
  ends:
    when: { text: "{{ inputs.course }}", is: [do not restore] }
    outcome: stopped by you after the diagnosis ({{ outputs.verdict.decision }}); nothing was changed

- id: simulated-backup
  title: Choose a backup for the simulation
  why: >-
    Suppose that the log is lost now, and no replica has a copy. The cluster would go back to a backup. This step
    only reads the file.
  expect: The backup can be read to its last byte, and has about as many tasks as its neighbours.
  by_hand: firstlight backup list --cluster {{ cluster.name }}
  on: { host: "{{ inputs.simulated.host }}" }
  when: simulates
  decision:
    headline: "SIMULATION: the log is lost, and no replica has a copy"
    means: >-
      You would now stop the schedulers, isolate them from Mesos, start them with a new log, and commit a backup.
      Firstlight does none of this.
  danger: reads
  confirm: key
  timeout: 300s
  inputs:
    - id: simulated
      title: Which backup would you restore?
      type: pick
      from: early
      list: backups
      value: path
      show: [age, host, fit, impact, name]
      default: first
  do:
    - backup: { path: "{{ inputs.simulated.path }}", sha256: "{{ inputs.simulated.sha256 }}" }
      register: simulated_file
    - impact: { backup: "{{ inputs.simulated.path }}", sha256: "{{ inputs.simulated.sha256 }}" }
      register: simulated_loss

- id: simulated-commit
  title: End the simulation
  why: A real restore shows the same list before the commit, so that you can tell the owners.
  expect: You know whom you would tell, and how you would reach them.
  by_hand: firstlight backup impact {{ inputs.simulated.path }} --cluster {{ cluster.name }}
  when: simulates
  decision:
    headline: "SIMULATION: {{ outputs.simulated_loss.kills_text }}"
    means: >-
      This is the cost of committing {{ inputs.simulated.name }}. Whom would you tell, and how? b: try another backup.
    table: { from: simulated_loss, list: killed_jobs, show: [kills, job, after, owners] }
  danger: reads
  confirm: key
  ends:
    when: { text: "{{ inputs.course }}", is: [simulate] }
    outcome: simulated a restore of {{ inputs.simulated.name }}; nothing was changed

- id: still-serves
  title: Confirm that a working cluster has to be stopped
  why: >-
    {{ cluster.name }} is up: a scheduler is registered with the Mesos master. No change has been made yet. The next steps
    stop it for everybody, and a restore kills the tasks that were started after the backup.
  expect: >-
    A reason to interrupt a cluster that works, such as a state that was overwritten. A slow scheduler, a lost leadership
    or curiosity are not reasons.
  by_hand: Ask who wants the restore and why, and write down the reason.
  when: { all: [{ mode: recovery }, { text: "{{ outputs.before.registered }}", is: ["yes"] }] }
  decision:
    headline: "{{ cluster.name }} is still up"
    means: >-
      A scheduler is registered with the Mesos master. The next steps stop it for everybody, and a restore kills the tasks
      that were started after the backup.
    evidence: [{ step: running-tasks, as: tasks }]
  danger: reads
  checklist:
    - id: meant
      text: The cluster is up, and I know why it has to be restored anyway.
  confirm: key

- id: keep-or-anew
  title: Keep the replicated log?
  why: >-
    The log is healthy. Keeping it is quicker; with a new one you practise the whole procedure. Either way, Firstlight
    adds the log's later changes to the newest backup.
  expect: The old log stays where it is, or is renamed and kept.
  by_hand: Decide.
  when: { all: [{ mode: training }, { text: "{{ outputs.verdict.decision }}", is: [healthy] }] }
  decision:
    headline: The log is healthy. Keep it, or practise with a new one?
    means: Either way Firstlight adds the log's later changes to the newest backup. You see any kills before the commit.
  danger: reads
  confirm: key
  inputs:
    - id: keep_log
      title: Keep the replicated log as it is?
      type: choice
      choices:
        - { choice: "yes", means: restores the backup into this log, advised: { mode: training } }
        - { choice: "no", means: "renames and keeps it, and initializes a new one, as after a loss" }
      default: "no"
