# Recover the Aurora schedulers
# - reads   ? you decide   * changes   ! replaces or deletes data
# (…) only if needed   [exit] the procedure can end here
#
# 1 Diagnose
#   Look at the cluster     ? Diagnose the log
#                           ? (Check your answers again)
#   Decide what to do       ? Choose what to do [exit]
#                           ? (Choose a backup for the simulation)
#                           ? (End the simulation) [exit]
#                           ? (Confirm that a working cluster has to be stopped)
#                           ? (Keep the replicated log?)
# 2 Stop
#   Stop the schedulers     * Stop every scheduler
#                           * (Block the start of every scheduler)
#   Check every replica     ? (Continue after a new diagnosis?) [exit]
#                           ? (Recover the log, or restore a backup?) [exit]
#   Write the recovered log branch: <outputs.verdict.decision> is survivor
#                           ! (Rename the old logs)
#                           * (Write the recovered log)
#                           - (Keep the recovered log) [exit]
#                           ? (Start although one replica lacks the log?) [exit]
#   Give up the log         branch: <inputs.survivor> is restore
#                           ? (The copies are not good. Give up this log for a
#                             backup?)
#                           ? (Give up the log that can be recovered?)
# 3 New log
#   Isolate from Mesos      * (Block traffic from outside)
#                           * Isolate the schedulers from Mesos
#   Reinitialize the log    ! (Rename the log of every replica)
#                           * (Prove that every scheduler is isolated)
#                           * (Block the start of every scheduler again)
#                           ? (Make sure that an old replica stays off)
#                           * (Initialize every replica)
#                           * (Unblock the schedulers)
#   Elect a leader          * Start every scheduler, isolated from Mesos
# 4 Restore
#                           * (Check that users are blocked)
#   Choose a backup         ? (Keep the restore of someone else?) [exit]
#                           ? (Add the later changes to the newest backup)
#                           ? Choose the backup
#                           ? (Restore an old backup?)
#   Stage it on the leader  * Copy the backup to the leader
#                           * Stage the backup on the leader
#                           * Remove tasks from the staged backup, if any
#   Commit it               ! Commit the backup [NO UNDO]
#                           * Restart every scheduler
# 5 Clean up, also after an abort or an early end
#   Undo temporary changes  * (Stop every scheduler again)
#                           * (Remove temporary changes)
#                           * (Rename logs that a start would damage)
#                           * (Rename the conflicting log)
#                           ? (Leave the schedulers stopped?)
#                           * (Keep the schedulers blocked) [exit]
#                           * (Copy the logs before the start)
#   Start the schedulers    * (Start every scheduler normally)
#   Check the result        * (Write a new backup)
#                           ! (Remove the old logs)
# 6 Check, also after an abort or an early end
#                           - Check that every scheduler runs
#
# Names in double braces come from the inventory (cluster, host), from the engineer's answers (inputs), and from results of
# earlier steps (outputs).
format: 1
id: aurora-restore-from-backup
title: Recover the Aurora schedulers
summary: >-
  Diagnoses the replicated log, recovers it or restores a backup, and restarts the schedulers. Nothing is changed until
  you confirm it.

consequences:
  - id: whole
    text: Skipped or reordered steps can kill every running task.
  - id: outage
    text: While the schedulers are stopped, nobody can change a job.
  - id: reset
    text: A restore can kill tasks started after the backup.
  - id: others
    text: A restore loses later changes to jobs, quotas and updates.
  - id: age
    text: The older the backup, the more tasks it kills.

needs:
  cluster:
    - quorum
    - zookeeper
    - serverset_path
    - log_group_path
    - master_url
    - mesos_master_address
    - prepared_master_address
    - scheduler_user
    - version
  groups:
    schedulers:
      hosts_min: 1
      remain: "{{ cluster.quorum }}"
      vars: [http_at, outside_at, api_url, flags_file, log_dir, backup_dir, log_file, mesos_log]
  services: [scheduler]

inputs:
  - id: max_backup_age
    title: How old may the backup be?
    help: An older one needs an extra confirmation.
    type: duration
    default: 2h
  - id: block_traffic
    title: Block traffic from outside while you work?
    help: >-
      Firewall rules on the scheduler hosts then let only you and the schedulers through, until the cleanup.
    type: choice
    choices: ["yes", "no"]
    default: "no"
    when: has_firewall
  - id: keep_old_log
    title: Keep the old logs at the end?
    help: They only cost disk space. Deleting them is the last step, and needs its own phrase.
    type: choice
    choices: ["yes", "no"]
    default: "yes"

conditions:
  has_zookeeper: { not: { text: "{{ cluster.zookeeper }}", is: [none] } }
  has_firewall: { not: { text: "{{ cluster.firewall }}", is: [none] } }
  never_reconciles: { text: "{{ cluster.version }}", is: ["0.5.0", "0.6.0", "0.7.0", "0.7.1", "0.8.0"] }
  blocks_traffic: { all: [{ text: "{{ inputs.block_traffic }}", is: ["yes"] }, has_firewall] }
  simulates: { all: [{ mode: training }, { text: "{{ inputs.course }}", is: [simulate] }] }
  no_host_is_back: { text: "{{ session.back }}", is: [none] }
  seems_recoverable: { text: "{{ outputs.verdict.decision }}", is: [survivor] }
  seems_lost: { text: "{{ outputs.verdict.decision }}", is: [reinitialize] }
  replaces_log: { text: "{{ inputs.keep_log }}", is: ["no"] }
  can_recover_log: { all: [replaces_log, { text: "{{ outputs.final.decision }}", is: [survivor] }] }
  log_was_rebuilt: { text: "{{ outputs.rebuilt.fit }}", is: ["yes"] }
  writes_recovered_log: { text: "{{ inputs.survivor }}", is: [copy] }
  checks_copies: { text: "{{ inputs.survivor }}", is: [copy, copied] }
  copies_are_good: { text: "{{ outputs.copied.decision }}", is: [healthy, not_the_log] }
  one_copy_is_bad: { text: "{{ outputs.copied.decision }}", is: [one_replica] }
  log_begins_at_start: { text: "{{ outputs.begin.at }}", is: [none] }
  someone_restored: { text: "{{ outputs.other.found }}", is: ["yes"] }
  has_changed: { text: "{{ session.changed }}", is: ["yes"] }
  runs_to_the_end: { text: "{{ session.ending }}", is: [none] }
  quorum_has_state: { text: "{{ outputs.meant.decision }}", is: [healthy, not_the_log, one_replica] }
  logs_conflict: { text: "{{ outputs.meant.contrary }}", is: [several] }
  start_is_unsafe: { any: [{ not: quorum_has_state }, logs_conflict] }
  starts_anyway: { text: "{{ inputs.start_anyway }}", is: [start them all the same] }
  log_needs_copy:
    any: [{ text: "{{ outputs.last.start_loses }}", is: ["yes"] }, { not: { text: "{{ outputs.last.status }}", is: [EMPTY] } }]
  has_leader: { text: "{{ outputs.leads.name }}", known: true }

# Every action and check of a kind has these keys. `firstlight plan` shows each one in full.
defaults:
  aurora:
    url: "{{ host.api_url }}"
    cluster: "{{ cluster.name }}"
    committed: { among: schedulers, path_var: log_dir, quorum: "{{ cluster.quorum }}" }
  backups: { dir: "{{ host.backup_dir }}", master: "{{ cluster.master_url }}" }
  firewall: { port: "{{ host.http_at }}", block: { peers_var: http_at } }
  flags: { service: scheduler, file: { file: "{{ host.flags_file }}" }, running: { url: "{{ host.api_url }}" } }
  impact: { master: "{{ cluster.master_url }}" }
  initialize_log: { path: "{{ host.log_dir }}", user: "{{ cluster.scheduler_user }}" }
  isolation:
    service: scheduler
    master: "{{ cluster.prepared_master_address }}"
    url: "{{ host.api_url }}"
    log: "{{ host.log_file }}"
    path: "{{ host.log_dir }}"
    user: "{{ cluster.scheduler_user }}"
  leader:
    among: schedulers
    url_var: api_url
    log_var: log_file
    connect: "{{ cluster.zookeeper }}"
    path: "{{ cluster.serverset_path }}"
  log_group: { connect: "{{ cluster.zookeeper }}", path: "{{ cluster.log_group_path }}" }
  log_lines: { file: "{{ host.log_file }}" }
  master: { url: "{{ cluster.master_url }}", among: schedulers, url_var: api_url }
  other_restore:
    among: schedulers
    path_var: log_dir
    quorum: "{{ cluster.quorum }}"
    kept: "{{ inputs.keep_log }}"
    stopped: stopped
    backups: found
  replayed_backup: { master: "{{ cluster.master_url }}" }
  replica: { path: "{{ host.log_dir }}" }
  service: { service: scheduler, beside: "{{ host.log_dir }}" }
  sweep: { url: "{{ host.api_url }}", master: "{{ cluster.master_url }}" }
  vars: { url: "{{ host.api_url }}" }
  verdict: { quorum: "{{ cluster.quorum }}" }

clocks:
  - id: sweep
    title: reconciliation
    at: "{{ outputs.sweep.at_ms }}"
    means: "{{ outputs.unknown.kills_text }}"
    until: reconciled

abandon: >-
  {{ cluster.name }} {{ outputs.verdict.if_left }}.

outline:
  - title: Prepare
    items:
      - { title: Look at the cluster, from: running-tasks }
      - { title: Decide what to do, from: decide }
      - { title: Stop the schedulers, from: stop-schedulers }
  - title: Assess log damage
    items:
      - { title: Check every replica, from: replicas-stopped }
      - { title: Give up the log, from: copies-fail, when: { text: "{{ inputs.survivor }}", is: [restore] } }
      - { title: Isolate from Mesos, from: block-traffic }
      - { title: Reinitialize the log, from: move-aside }
  - title: Restore
    items:
      - { title: Write the recovered log, from: set-lost-aside, when: seems_recoverable }
      - { title: Elect a leader, from: start-initialized }
      - { title: Choose a backup, from: list-backups }
      - { title: Stage it on the leader, from: copy-backup }
      - { title: Commit it, from: commit }
  - title: Clean up
    items:
      - { title: Undo temporary changes, from: stop-for-cleanup }
      - { title: Start the schedulers, from: start-normal }
      - { title: Check the result, from: sweep-time }

host_columns:
  - title: log
    on: schedulers
    after:
      judge: { from: verdict, list: replicas, show: [log] }
      judge-stopped: { from: final, list: replicas, show: [log] }
      set-lost-aside: renamed
      copy-log: recovered
      move-aside: renamed
      initialize: new
      other-stays: restored
      new-leader: restored
      put-back: ""
      log-is-meant: { from: meant, list: replicas, show: [log] }
  - title: flags
    on: schedulers
    after: { way-is-open: normal, set-flags: isolated }
  - title: users
    on: schedulers
    after: { block-traffic: blocked }

phases:
  - id: look
    title: Diagnose
    steps:
      - id: running-tasks
        title: Count the running tasks
        why: >-
          The Mesos master knows which tasks really run, even while every scheduler is down. At the end, Firstlight
          compares this count with a new one.
        expect: >-
          The number of running tasks. If the master cannot say, the recovery goes on, but Firstlight cannot predict which
          tasks it kills.
        by_hand: "curl -sL MASTER/state   # MASTER: one of {{ cluster.master_url }}"
        danger: reads
        may_skip: true
        timeout: 40s
        do:
          - master: {}
            register: before

      - id: early-backups
        title: Check the backups
        why: >-
          Each scheduler has only the backups that it wrote while it was leader. Without a recent backup that can be
          read, a restore makes little sense.
        expect: >-
          At least one usable backup of the age that you expect. File names are in the time zone of their host; ages
          come from the time inside the files.
        by_hand: ls -l {{ host.backup_dir }}
        on: schedulers
        danger: reads
        may_skip: true
        timeout: 120s
        do:
          - backups: {}
            register: early

      - id: watch-leader
        title: Watch who leads
        why: >-
          Without a quorum, leaders come and go, and ZooKeeper's election nodes show it within seconds. No scheduler has
          been stopped yet.
        expect: >-
          One leader that stays and is advertised, or none. Every change has its time, and so has any gap in which
          ZooKeeper did not answer.
        by_hand: "zkCli.sh -server {{ cluster.zookeeper }} ls {{ cluster.serverset_path }}   # several times"
        when: has_zookeeper
        danger: reads
        may_skip: true
        timeout: 60s
        do:
          - leadership:
              among: schedulers
              url_var: api_url
              connect: "{{ cluster.zookeeper }}"
              path: "{{ cluster.serverset_path }}"
              for: 10s
            register: watched

      - id: logs
        title: Read the schedulers' logs
        why: >-
          If the log lost its quorum, the schedulers' logs show it. Leaders come and go, and replicas in different
          states answer the recover requests.
        expect: >-
          The number of lines of each kind, and how often the leader changed. In a healthy cluster one leader stays, and
          the replicas vote.
        by_hand: grep -c -e 'Elected as leading' -e 'recover request' -e 'recover response' {{ host.log_file }}
        on: schedulers
        danger: reads
        may_skip: true
        timeout: 120s
        do:
          - log_lines: {}
            register: logs

      - id: elections
        title: List who led when
        why: >-
          Leaders that come and go can mean a lost quorum or a corrupt log. They can also mean that the Mesos master
          does not register the scheduler. In that case the log is not the cause.
        expect: Each leader with its host, how long it led, and why it stopped. In a healthy cluster the last one still leads.
        by_hand: |-
          # LOG…: the log file of every scheduler. Sort the lines by time.
          grep -h -e 'Elected as leading' -e 'committing suicide' LOG…
        danger: reads
        may_skip: true
        do:
          - elections: { logs: logs, watched: watched }
            register: elections

      - id: replicas
        title: Check each replica of the log
        why: >-
          A scheduler that starts hides damage. If the file CURRENT is missing, it deletes the old tables; damaged
          entries are dropped without a message. Firstlight therefore checks every log before any scheduler starts. It
          changes nothing.
        expect: >-
          One line for each replica, with its status, its positions and any damage. Healthy replicas are VOTING, and end
          at about the same position.
        by_hand: |-
          sudo cp -a {{ host.log_dir }} /tmp/log-copy   # work on a copy
          sudo mesos-log read --path=/tmp/log-copy
        on: schedulers
        danger: reads
        timeout: 300s
        do:
          - replica: {}
            register: replicas

      - id: quorum
        title: Count the voting replicas
        why: >-
          A write needs {{ cluster.quorum }} voting replicas. With fewer, the schedulers ask each other forever. A
          quorum of blank replicas is worse, because it overrules the one that still has the data.
        expect: >-
          How many replicas vote, how many could not be checked, and what happens if all schedulers start. If ZooKeeper
          lists more replicas than it should, an unknown scheduler votes.
        by_hand: |-
          # Count the replicas that are VOTING. One that you could not check is unknown, not missing.
          zkCli.sh -server {{ cluster.zookeeper }} ls {{ cluster.log_group_path }}
        danger: reads
        do:
          - quorum:
              replicas: replicas
              quorum: "{{ cluster.quorum }}"
              connect: "{{ cluster.zookeeper }}"
              log_group: "{{ cluster.log_group_path }}"
            register: quorum

      - id: judge
        title: Diagnose the log
        why: >-
          Firstlight compares your answers with the evidence. It changes nothing. If you are unsure, the log is
          reinitialized, as the procedure demands.
        expect: A verdict with its reasons. It warns you if reinitializing the log would destroy the only good copy.
        by_hand: >-
          Answer the three questions. After one “yes” or “unsure”, the log has to be reinitialized, unless a replica has
          the only good copy.
        danger: reads
        confirm: key
        with: begin
        inputs:
          - id: flapping
            title: Does the leadership keep changing?
            type: yes_no_unsure
            default: unsure
          - id: messages
            title: Do the logs show unusual replica messages?
            type: yes_no_unsure
            default: unsure
          - id: damaged
            title: Is the log missing or corrupt on any replica?
            type: yes_no_unsure
            default: unsure
        do:
          - verdict:
              replicas: replicas
              logs: logs
              running: before
              watched: watched
              flapping: "{{ inputs.flapping }}"
              messages: "{{ inputs.messages }}"
              damaged: "{{ inputs.damaged }}"
            register: verdict

      - id: challenged
        title: Check your answers again
        why: >-
          The evidence contradicts your answer: {{ outputs.verdict.challenge }}. The verdict uses the evidence:
          {{ outputs.verdict.headline }}.
        expect: >-
          Either you missed something, or you know something that the evidence does not show. Write down which it is. To
          answer again, go back (b).
        by_hand: compare your answers with the lines and findings of the steps before
        when: { text: "{{ outputs.verdict.contradicted }}", is: ["yes"] }
        decision:
          headline: The evidence contradicts your answer
          means: "Check this: {{ outputs.verdict.challenge }}. Firstlight follows the evidence. To correct your answer, go back (b)."
          table: { from: verdict, list: replicas, show: [host, log, holds] }
          evidence:
            - { step: watch-leader, as: leader }
            - { step: logs, as: logs }
        danger: reads
        checklist:
          - id: looked-again
            text: I checked the evidence again, and my answer still differs from it.
        confirm: key

      - id: way-is-open
        title: Check that the later steps can run
        why: >-
          Problems that would stop you in the middle of the outage show up here, before anything is stopped. Examples
          are flags that cannot be edited, a log that cannot be renamed, a full disk, and a missing password. Firstlight
          also compares the inventory with the schedulers.
        expect: >-
          No problem on any host. Otherwise each problem is listed with its step. If the inventory is wrong, correct it,
          and continue with firstlight resume last --inventory FILE. A scheduler that is down is no problem.
        by_hand: firstlight doctor {{ cluster.name }}
        on: schedulers
        danger: reads
        gates:
          - possible:
              steps: [stop-schedulers, hold, block-traffic, set-flags, move-aside, initialize, start-initialized, copy-backup]
            say: each host has what the later steps need
            every: 10s
            within: 30s
          - flags:
              running:
                version: "{{ cluster.version }}"
                where_given:
                  cluster_name: "{{ cluster.name }}"
                  http_port: "{{ host.http_at }}"
                  native_log_file_path: "{{ host.log_dir }}"
                  native_log_quorum_size: "{{ cluster.quorum }}"
                  native_log_zk_group_path: "{{ cluster.log_group_path }}"
                  serverset_path: "{{ cluster.serverset_path }}"
                  backup_dir: "{{ host.backup_dir }}"
            say: the inventory matches the running scheduler
            every: 10s
            within: 30s
          - flags:
              file:
                version: "{{ cluster.version }}"
                has: { mesos_master_address: "{{ cluster.mesos_master_address }}" }
                where_given:
                  cluster_name: "{{ cluster.name }}"
                  native_log_file_path: "{{ host.log_dir }}"
                  native_log_quorum_size: "{{ cluster.quorum }}"
                  native_log_zk_group_path: "{{ cluster.log_group_path }}"
                  serverset_path: "{{ cluster.serverset_path }}"
                  backup_dir: "{{ host.backup_dir }}"
            say: the flags file matches the inventory, and has its mesos_master_address
            every: 10s
            within: 30s
          - port: { master_address: "{{ cluster.mesos_master_address }}" }
            say: the address of the Mesos master can be read
            every: 10s
            within: 30s
          - aurora_login: { url: "{{ host.api_url }}", file: "{{ host.flags_file }}", service: scheduler }
            say: no problem with the login to Aurora is known
            every: 10s
            within: 30s

      - id: backup-age
        title: Compare the newest backup with your limit
        why: A restore kills every task that was started after the backup. No scheduler has been stopped yet.
        expect: The newest usable backup is younger than {{ inputs.max_backup_age }}. If it is not, the next page says so.
        by_hand: Compare the time of the newest backup with {{ inputs.max_backup_age }}.
        when: { not: seems_recoverable }
        danger: reads
        may_skip: true
        do:
          - newest_backup: { backups: early, max_age: "{{ inputs.max_backup_age }}" }
            register: newest

      - id: backup-accepted
        title: Check that the master accepts a backup
        why: >-
          The Mesos master refuses a scheduler whose framework it has removed. A restore would then leave the cluster down.
          No scheduler has been stopped yet.
        expect: >-
          The master forbids no backup, or cannot be asked. A master that has restarted accepts every framework. Skip this
          step if you will bring a backup from somewhere else.
        by_hand: firstlight backup impact FILE --cluster {{ cluster.name }}
        danger: reads
        may_skip: true
        timeout: 120s
        do:
          - newest_backup: { backups: early, max_age: "{{ inputs.max_backup_age }}", master: "{{ cluster.master_url }}" }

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
          The log is healthy. Keeping it is quicker; with a new one you practise the whole procedure. Either way, tasks
          that are not in the backup are killed.
        expect: The old log stays where it is, or is renamed and kept.
        by_hand: Decide.
        when: { all: [{ mode: training }, { text: "{{ outputs.verdict.decision }}", is: [healthy] }] }
        decision:
          headline: The log is healthy. Keep it, or practise with a new one?
          means: Either way the backup replaces the state, and tasks that were started after it are killed.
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

  - id: prepare
    title: Stop
    steps:
      - id: stop-schedulers
        title: Stop every scheduler
        why: >-
          A scheduler reads its flags only when it starts. While it runs it keeps its log open, and would corrupt a log
          that is replaced. From here on nobody can change a job.
        expect: >-
          On every host the process is gone, the HTTP port refuses connections, nothing is advertised, and the log's
          lock is free. Running tasks are not touched. If a host cannot be reached, its scheduler is unknown, not
          stopped. If files of the log were deleted under a running scheduler, Firstlight saves them next to the log
          first.
        by_hand: |-
          # If this lists files, copy them first. They are lost when the process ends.
          sudo ls -l /proc/*/fd 2>/dev/null | grep '{{ host.log_dir }}.*(deleted)'
          {{ service.scheduler.stop }}
        on: schedulers
        decision:
          headline: Stop every scheduler of {{ cluster.name }}
          means: "{{ outputs.before.continue_text }} Nobody can change a job until the end."
        danger: changes
        confirm: { type: "stop {{ cluster.name }}" }
        idempotent: true
        timeout: 60s
        holds_until: move-aside
        again_from: replicas-stopped
        undo: { unneeded: "the cleanup starts them again; after an abort only if the log is healthy" }
        guard:
          - flags:
              file:
                where_given:
                  cluster_name: "{{ cluster.name }}"
                  native_log_file_path: "{{ host.log_dir }}"
                  native_log_quorum_size: "{{ cluster.quorum }}"
                  backup_dir: "{{ host.backup_dir }}"
        do:
          - files: { save_deleted: { path: "{{ host.log_dir }}" } }
            register: deleted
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
          - serverset:
              connect: "{{ cluster.zookeeper }}"
              path: "{{ cluster.serverset_path }}"
              member: "{{ host.http_at }}"
              is: absent
            say: it is not advertised in ZooKeeper
            when: has_zookeeper
            within: 120s
          - replica: { unlocked: true }
            say: the log's lock is free

      - id: hold
        title: Block the start of every scheduler
        why: >-
          A scheduler must not start while its log is being replaced, because its vote would be worthless. Blocking the
          start also stops a supervisor, a reboot or a colleague. Not every service manager can block it.
        expect: >-
          A file next to each log directory says which session blocks the start, since when, why, and how to unblock it
          by hand. A later step unblocks the schedulers.
        by_hand: "{{ service.scheduler.hold }}"
        on: schedulers
        when: replaces_log
        danger: changes
        confirm: key
        with: stop-schedulers
        idempotent: true
        holds_until: move-aside
        undo: inverse
        guard:
          - process: { absent: scheduler }
        do:
          - service:
              hold:
                because: >-
                  Firstlight is replacing its replicated log to restore a backup. If it started now, it would vote with
                  an incomplete log.
        gates:
          - service: { held: {} }
            say: a file next to its log says not to start it

      - id: replicas-stopped
        title: Check each replica again, stopped
        why: >-
          Before the stop the logs were still being written, so nobody could say for sure what a quorum has. From here
          on Firstlight relies on this check.
        expect: The same as before the stop, perhaps a few positions more.
        by_hand: |-
          sudo cp -a {{ host.log_dir }} /tmp/log-stopped   # work on a copy
          sudo mesos-log read --path=/tmp/log-stopped
        on: schedulers
        danger: reads
        timeout: 300s
        do:
          - replica: {}
            register: stopped

      - id: judge-stopped
        title: Diagnose the stopped log
        why: >-
          This is the last diagnosis before the log is reinitialized. The verdict before the stop:
          {{ outputs.verdict.headline }}.
        expect: >-
          Usually the same verdict. No replica is registered in ZooKeeper any more. If one is, its scheduler is missing
          from the inventory, and would vote in the new log.
        by_hand: |-
          # Answer the three questions again. No replica may be listed here:
          zkCli.sh -server {{ cluster.zookeeper }} ls {{ cluster.log_group_path }}
        danger: reads
        do:
          - verdict:
              replicas: stopped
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
            register: rebuilt
        # The file is only on this machine. Anyone who takes the session over builds it again, before a log is renamed.
        holds_until: set-lost-aside
        again_from: bring-back
        gates:
          - files: { exists: { path: "{{ outputs.rebuilt.log.path }}" } }
            say: the new log is on this machine
            when: log_was_rebuilt

      - id: bring-back
        title: Recover the log, or restore a backup?
        why: >-
          {{ outputs.final.reason }}. Firstlight can build one log from what is left, and write it to every host. You
          then need no backup. Every scheduler is stopped, and its start is blocked.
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
          # For each host: put the new log in the place of the old one, which is kept.
          tar -C recovered -cf - . | ssh {{ host.name }} "sudo mkdir {{ host.log_dir }}.copy && sudo tar -C {{ host.log_dir }}.copy -xf - && sudo chown -R {{ cluster.scheduler_user }} {{ host.log_dir }}.copy && sudo mv {{ host.log_dir }} {{ host.log_dir }}.lost && sudo mv {{ host.log_dir }}.copy {{ host.log_dir }}"
        on: schedulers
        when: can_recover_log
        decision:
          headline: "{{ outputs.final.diagnosis }}"
          means: "Every scheduler is stopped. No log has been changed. If you recover the log: {{ outputs.rebuilt.kills_text }}."
          costs: "{{ outputs.rebuilt.costs }}."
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
                means: "builds one log from all replicas; loses {{ outputs.rebuilt.loses }}"
                when: log_was_rebuilt
                advised: { all: [log_was_rebuilt, { text: "{{ outputs.rebuilt.newer }}", is: ["no"] }] }
              - choice: restore
                shown: restore a backup instead
                means: gives this log up; loses every change since the backup
              - choice: copied
                shown: check a copy that was made by hand
                means: changes nothing; h shows how to copy
              - choice: stop here
                means: "{{ cluster.name }} stays down, and no log is changed"
        confirm: key
        ends:
          when: { text: "{{ inputs.survivor }}", is: [stop here] }
          outcome: >-
            stopped by you: the log can still be recovered from {{ outputs.rebuilt.from }}. Until then, do not
            initialize a log or start a scheduler; their start is blocked

      - id: set-lost-aside
        title: Rename the old logs
        why: The recovered log takes their place on every host. The old logs are kept, and come back if you abort.
        expect: An empty directory on every host. Each old log is kept under a new name.
        by_hand: |-
          sudo mv {{ host.log_dir }} {{ host.log_dir }}.lost && sudo -u {{ cluster.scheduler_user }} mkdir {{ host.log_dir }}
        on: schedulers
        when: writes_recovered_log
        decision:
          headline: Write the recovered log to every host
          means: "The old logs are renamed and kept. The new one loses {{ outputs.rebuilt.loses }}. {{ outputs.rebuilt.kills_text }}."
          costs: "{{ outputs.rebuilt.costs }}."
          evidence: [{ step: replicas-stopped, as: log }]
        danger: destroys
        confirm: { type: "copy the log of {{ outputs.final.host }}" }
        undo: inverse
        guard:
          - process: { absent_everywhere: { service: scheduler, group: schedulers } }
          - flags: { file: { where_given: { cluster_name: "{{ cluster.name }}", native_log_file_path: "{{ host.log_dir }}" } } }
          - replica: { unlocked: true, unchanged: "{{ outputs.stopped.state }}" }
        do:
          - files: { move_aside: { path: "{{ host.log_dir }}" } }
        gates:
          # Puppet or Chef may initialize a blank log there at once.
          - replica: { blank: true }
            say: no old data is left in the log's directory
        on_return: >-
          Its scheduler may have started with the host, using a log from before the recovery. Stop it and rename that
          log: {{ service.scheduler.stop }} ; sudo mv {{ host.log_dir }} {{ host.log_dir }}.old ; do not initialize a
          new one. Without a log, the scheduler copies it from the others.

      - id: copy-log
        title: Write the recovered log
        why: Every replica then has the same log, so an election loses nothing.
        expect: The same files on every host, each compared by its SHA-256.
        by_hand: See the commands (h) of “Recover the log, or restore a backup?”.
        on: schedulers
        when: writes_recovered_log
        danger: changes
        confirm: key
        with: set-lost-aside
        idempotent: true
        timeout: 30min
        undo: { unneeded: "restoring the old logs moves the new one away" }
        guard:
          - process: { absent_everywhere: { service: scheduler, group: schedulers } }
        do:
          - initialize_log: { with: none, log: rebuilt }
        gates:
          - replica: { status: VOTING, sound: true, unlocked: true }
            say: the new log is complete, and its lock is free
          - replica: { begins: "{{ outputs.rebuilt.begin }}" }
            say: it begins beyond the end of every old replica
            when: { not: { text: "{{ outputs.rebuilt.begin }}", is: [none] } }

      - id: copies
        title: Check the copies
        why: A blank replica votes like a good one, but has no data.
        expect: The same positions and the same snapshot on every host.
        by_hand: "firstlight log inspect DIRECTORY…   # copies of all log directories"
        on: schedulers
        when: checks_copies
        danger: reads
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
        when: checks_copies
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
        when: { all: [checks_copies, copies_are_good] }
        danger: reads
        settles: [set-lost-aside]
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
          last host too. To do that, go back (b) to “Recover the log, or restore a backup?”.
        by_hand: Compare the directories with that of {{ outputs.final.host }}.
        when: { all: [checks_copies, one_copy_is_bad] }
        danger: reads
        checklist:
          - id: quorum-suffices
            text: Start the schedulers although one replica does not have the recovered log.
        confirm: key
        settles: [set-lost-aside]
        ends:
          when: one_copy_is_bad
          outcome: >-
            the log was recovered on a quorum of hosts; no backup was restored. Lost: {{ outputs.rebuilt.loses }}

      - id: copies-fail
        title: The copies are not good. Give up this log for a backup?
        why: >-
          The logs on the hosts differ from what can still be recovered. Verdict: {{ outputs.copied.headline }}.
          {{ outputs.copied.reason }}
        decision:
          headline: "The copies are not good: {{ outputs.copied.headline }}"
          means: "{{ outputs.copied.reason }}. To recover the log after all, go back (b)."
        expect: >-
          To recover the log after all, go back (b) to “Recover the log, or restore a backup?”. It has not been given up
          yet. If you go on, you restore a backup next, and all logs that are there now are renamed and kept.
        by_hand: Compare the directories with that of {{ outputs.final.host }}.
        on: schedulers
        when: checks_copies
        danger: reads
        checklist:
          - id: copies-given-up
            text: Give up the log, and restore a backup. Every change since the backup is lost.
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
          To recover the log, go back (b) to “Recover the log, or restore a backup?”. If you go on, the old logs are renamed with the
          others and kept, and every change since the backup is lost.
        by_hand: Decide, and write down why.
        when: can_recover_log
        decision:
          headline: The log can still be recovered. Give it up?
          warns: true
          means: A backup loses every later change. The old logs are renamed and kept. To recover the log, go back (b).
        danger: reads
        checklist:
          - id: survivor-considered
            text: I know that the log can be recovered, and I want a backup instead.
        confirm: { type: "restore a backup although a survivor exists" }

  - id: assess
    title: New log
    steps:
      - id: block-traffic
        title: Block traffic from outside
        why: >-
          Even a scheduler that is isolated from Mesos accepts changes from users, and the commit discards them. Anyone
          who reaches its port can also stop it without a password. A quiet port keeps the logs readable.
        expect: >-
          On every host, Firstlight's rules come before all others. The host itself, the other schedulers, you, and whom
          the inventory allows get through. Others are refused at once, on open connections too. The replicated log's
          port is not touched. A later step tests this from outside.
        by_hand: |-
          # PORT is that of {{ host.http_at }}. ADDRESSES are yours and those of the schedulers.
          nft add table inet by-hand
          nft 'add chain inet by-hand in { type filter hook input priority -10; }'
          nft add rule inet by-hand in tcp dport != PORT accept
          nft add rule inet by-hand in iifname lo accept
          nft 'add rule inet by-hand in ip saddr { ADDRESSES } accept'
          nft add rule inet by-hand in tcp dport PORT reject with tcp reset
          # To undo it: nft delete table inet by-hand
          #
          # Without nft, use iptables, and then the same with ip6tables:
          # iptables -N by-hand
          # iptables -A by-hand -i lo -j RETURN
          # iptables -A by-hand -s ADDRESS -j RETURN     (for each address)
          # iptables -A by-hand -p tcp -j REJECT --reject-with tcp-reset
          # iptables -I INPUT 1 -p tcp --dport PORT -j by-hand
          # To undo it:
          # iptables -D INPUT -p tcp --dport PORT -j by-hand; iptables -F by-hand; iptables -X by-hand
        on: schedulers
        when: blocks_traffic
        danger: changes
        confirm: key
        with: stop-schedulers
        idempotent: true
        may_skip: true
        undo: inverse
        do:
          - firewall: { block: {} }
        gates:
          - firewall: { blocked: {} }
            say: the firewall rules are active

      - id: set-flags
        title: Isolate the schedulers from Mesos
        why: >-
          A scheduler with an empty log kills all tasks that it does not know, as soon as it reaches the Mesos master.
          It must therefore not find the master, must not give up waiting for it, and must not clean up.
        expect: >-
          The preview (w) shows which lines change. Firstlight keeps the original. The value is 360mins, because the
          scheduler refuses 360min. The new master address has a path, and nothing answers there.
        by_hand: |-
          sudo cp -a {{ host.flags_file }} {{ host.flags_file }}.original
          # Edit the file as w shows it. Change the lines that set these flags now,
          # even if a variable has another name:
          #   mesos_master_address={{ cluster.prepared_master_address }}
          #   max_registration_delay=360mins
          #   reconciliation_initial_delay=365days   (0.9 and later)
          #   no gc_executor_path
          # A scheduler does not start if a flag is given twice.
        on: schedulers
        danger: changes
        confirm: key
        with: stop-schedulers
        idempotent: true
        holds_until: put-back
        undo: inverse
        guard:
          - process: { absent_everywhere: { service: scheduler, group: schedulers } }
          - flags: { file: { where_given: { cluster_name: "{{ cluster.name }}" } } }
          - port: { no_master_at: "{{ cluster.prepared_master_address }}" }
        do:
          - flags:
              edit:
                file: "{{ host.flags_file }}"
                log: "{{ host.log_file }}"
                url: "{{ host.api_url }}"
                version: "{{ cluster.version }}"
                set: { mesos_master_address: "{{ cluster.prepared_master_address }}", max_registration_delay: 360mins }
                where_known: { reconciliation_initial_delay: 365days }
                unset: [gc_executor_path]
        gates:
          - flags:
              file:
                version: "{{ cluster.version }}"
                has: { mesos_master_address: "{{ cluster.prepared_master_address }}", max_registration_delay: 360mins }
                where_known: { reconciliation_initial_delay: 365days }
                has_not: [gc_executor_path]
            say: the flags file isolates the scheduler from Mesos
          - port: { no_master_at: "{{ cluster.prepared_master_address }}" }
            say: nothing answers at the new master address

      - id: move-aside
        title: Rename the log of every replica
        why: >-
          All replicas are reinitialized, never only some. Two blank ones would overrule the one that still has data,
          without a message.
        expect: >-
          The schedulers lose their present log, and get a new, empty one. Each old directory is kept under a new name, with
          a list of its files. If you abort before the commit, Firstlight puts it back.
        by_hand: |-
          sudo mv {{ host.log_dir }} {{ host.log_dir }}.aside && sudo -u {{ cluster.scheduler_user }} mkdir {{ host.log_dir }}
        on: schedulers
        when: replaces_log
        decision:
          headline: Reinitialize the replicated log on every host
          means: The old logs are renamed and kept.
          costs: >-
            {{ session.unread }} IS BACK, and nobody has checked its log. It may be the only good one. To use it,
            abort (A): no log has been changed yet, and another session checks all logs.
        danger: destroys
        confirm: { type: "move the log of {{ cluster.name }} aside" }
        undo: inverse
        guard:
          - process: { absent_everywhere: { service: scheduler, group: schedulers } }
          - flags: { file: { where_given: { cluster_name: "{{ cluster.name }}", native_log_file_path: "{{ host.log_dir }}" } } }
          - replica: { unlocked: true, unchanged: "{{ outputs.stopped.state }}" }
        do:
          - files: { move_aside: { path: "{{ host.log_dir }}" } }
            register: aside
        gates:
          - files: { exists: { path: "{{ outputs.aside.to }}" } }
            say: the old log is kept
          # Puppet or Chef may initialize a blank log there at once.
          - replica: { blank: true }
            say: no old data is left in the log's directory
        watch: { isolation: { running: {} }, stops: scheduler, until: commit }
        on_return: >-
          Its scheduler may have started with the host, using a log from before the restore. Stop it and rename that
          log: {{ service.scheduler.stop }} ; sudo mv {{ host.log_dir }} {{ host.log_dir }}.old ; do not initialize a
          new one. Without a log, the scheduler copies it from the others.

      - id: prove-isolation
        title: Prove that every scheduler is isolated
        why: >-
          The service may not read the flags file that was edited. Only the running process shows that. Firstlight starts
          it once while its log directory is empty: it cannot vote then, and so cannot reach the Mesos master.
        expect: Each process has the new master address. It is stopped again at once, and its log directory is left empty.
        by_hand: |-
          # Only while {{ host.log_dir }} is empty:
          {{ service.scheduler.release }}
          {{ service.scheduler.start }}
          # This must show {{ cluster.prepared_master_address }}:
          pgrep -af aurora | grep -o -e '-mesos_master_address=[^ ]*'
          {{ service.scheduler.stop }}
          sudo find {{ host.log_dir }} -maxdepth 1 -type f -delete
        on: schedulers
        when: replaces_log
        danger: changes
        confirm: key
        with: move-aside
        idempotent: true
        timeout: 3min
        undo: { unneeded: "the scheduler is stopped again" }
        do:
          - service: { release: {} }
          - isolation: { try: {} }
            register: trial
          - service: { stop_unwatched: scheduler }
          - isolation: { clear: {} }
        gates:
          - isolation: { tried: trial }
            say: it runs isolated from Mesos
            may_override: false
            within: 1s

      - id: hold-again
        title: Block the start of every scheduler again
        why: A scheduler must not start while its new log is being written.
        expect: No process, and a file next to each log directory that says who blocks the start.
        by_hand: |-
          {{ service.scheduler.stop }}
          {{ service.scheduler.hold }}
        on: schedulers
        when: replaces_log
        danger: changes
        confirm: key
        with: move-aside
        idempotent: true
        holds_until: initialize
        undo: { unneeded: "the undo of the first block also removes this one" }
        do:
          - service: { stop_unwatched: scheduler }
          - service: { hold: { because: Firstlight is writing a new replicated log to restore a backup. } }
        gates:
          - process: { absent: scheduler }
            say: the scheduler's process is gone
            every: 250ms
          - service: { stopped: scheduler }
            say: its service manager will not restart it
            every: 250ms
          - service: { held: {} }
            say: a file next to its log says not to start it

      - id: where-to-begin
        title: Find the first position of the new log
        why: >-
          An old replica may be left on an excluded or unknown host. When it returns, an election could bring back its
          old state. That cannot happen if the new log begins beyond its end.
        expect: >-
          The start, if every old log was renamed. Otherwise one position for all hosts, and where an old replica may
          be.
        by_hand: |-
          # LOG…: the log file of every scheduler that you can reach.
          # Take the highest position, and add 1,001. If one file has no such line, add
          # a million more.
          grep -h -e 'attempting to write' -e 'received write request' LOG…
        when: replaces_log
        danger: reads
        do:
          - log_begin: { replicas: stopped, aside: aside, quorum: quorum, logs: logs }
            register: begin

      - id: old-end-unknown
        title: Make sure that an old replica stays off
        why: >-
          DANGER: {{ outputs.begin.old }}. The end of its log is unknown. The new log begins at position
          {{ outputs.begin.at }}, which is a guess. If the old log is longer, it undoes this restore when it returns.
        expect: >-
          Everyone who may bring that host back knows this, or its scheduler cannot start because the host is powered
          off or the service is disabled.
        by_hand: Write down who brings the host back, and tell them.
        when: { text: "{{ outputs.begin.sure }}", is: ["no"] }
        decision:
          headline: "DANGER: an old replica may undo this restore when it returns"
          warns: true
          means: >-
            {{ outputs.begin.old }}. The end of its log is unknown, so the new log begins at a guess, position
            {{ outputs.begin.at }}. Rename the old log before its scheduler starts.
        danger: reads
        checklist:
          - id: old-log-first
            text: The person who brings the old replica back knows that its log must be renamed first.
        confirm: key

      - id: initialize
        title: Initialize every replica
        why: >-
          A scheduler never initializes its log. With an empty directory it waits forever. Firstlight does it as the
          scheduler's user, so that the service can open the files.
        expect: >-
          VOTING, no entries, and every file owned by {{ cluster.scheduler_user }}. All replicas begin at the same
          position.
        by_hand: |-
          sudo -u {{ cluster.scheduler_user }} mesos-log initialize --path={{ host.log_dir }}
          # If mesos-log is not installed, use this instead. If the log has to begin at
          # a position, always use this, with --begin POSITION:
          # sudo firstlight log init {{ host.log_dir }} --user {{ cluster.scheduler_user }}
        on: schedulers
        when: replaces_log
        danger: changes
        confirm: key
        with: move-aside
        undo: { unneeded: "restoring the old log moves the new one away" }
        guard:
          - process: { absent_everywhere: { service: scheduler, group: schedulers } }
          # The action checks its status: another program may have initialized the log correctly in the meantime.
          - replica: { unlocked: true }
        in_doubt:
          happened: { replica: { status: VOTING, blank: true, begins: "{{ outputs.begin.at }}" } }
          did_not: { replica: { status: EMPTY } }
        do:
          - initialize_log: { with: "{{ host.mesos_log }}" }
            when: log_begins_at_start
          - initialize_log: { with: none, begin: "{{ outputs.begin.at }}" }
            when: { not: log_begins_at_start }
        gates:
          - replica: { status: VOTING, blank: true, sound: true, owner: "{{ cluster.scheduler_user }}" }
            say: the replica votes, is blank and has the right owner
          - replica: { begins: "{{ outputs.begin.at }}" }
            say: it begins beyond the end of every old replica
            when: { not: log_begins_at_start }

      - id: let-go
        title: Unblock the schedulers
        why: Every replica is complete, blank and voting. The next step starts the schedulers.
        expect: >-
          The files that block the start are gone, and the service managers may start the schedulers again. No scheduler
          starts yet.
        by_hand: |-
          {{ service.scheduler.release }}
          sudo rm {{ host.log_dir }}.held
        on: schedulers
        when: replaces_log
        danger: changes
        confirm: key
        with: move-aside
        idempotent: true
        settles: [hold]
        undo: { unneeded: "the next step starts the schedulers" }
        guard:
          - replica: { status: VOTING, blank: true }
        do:
          - service: { release: {} }
        gates:
          - service: { free: {} }
            say: its start is not blocked

      - id: start-initialized
        title: Start every scheduler, isolated from Mesos
        why: >-
          Only a leader can commit a backup, and it needs a quorum of voting replicas. Firstlight has checked every
          replica before this start.
        expect: >-
          Every scheduler runs, and none is registered with the master. Within a minute one becomes leader and stays.
          With a new log it reports that it found no framework id. That is harmless now, because it cannot reach the
          master.
        by_hand: "{{ service.scheduler.start }}"
        on: schedulers
        danger: changes
        confirm: key
        with: [move-aside, stop-schedulers]
        idempotent: true
        holds_until: commit
        undo: { unneeded: "the cleanup stops the schedulers before it restores the flags" }
        guard:
          - service: { free: {} }
          - flags:
              file:
                version: "{{ cluster.version }}"
                has: { mesos_master_address: "{{ cluster.prepared_master_address }}", max_registration_delay: 360mins }
                where_known: { reconciliation_initial_delay: 365days }
                has_not: [gc_executor_path]
          - port: { no_master_at: "{{ cluster.prepared_master_address }}" }
        do:
          # If this step runs again, a former leader still has its process, and a start would do nothing.
          - service: { stop_unwatched: scheduler }
          - service: { start: scheduler }
        gates:
          - flags:
              running:
                log: "{{ host.log_file }}"
                version: "{{ cluster.version }}"
                has: { mesos_master_address: "{{ cluster.prepared_master_address }}", max_registration_delay: 360mins }
                where_known: { reconciliation_initial_delay: 365days }
                has_not: [gc_executor_path]
            say: its flags isolate it from Mesos
            every: 500ms
            within: 120s
          - process: { present: scheduler }
            say: the scheduler runs
          - vars:
              has: { framework_registered: "0" }
              any: { scheduler_lifecycle_STORAGE_PREPARED: "1", scheduler_lifecycle_LEADER_AWAITING_REGISTRATION: "1" }
            say: it is up, and not registered
            every: 250ms
            within: 120s
          - master: { registered: false }
            say: no scheduler is registered with the master
            within: 120s

  - id: restore
    title: Restore
    steps:
      - id: shut-from-outside
        title: Check that users are blocked
        why: >-
          The schedulers run now, so Firstlight can test who really gets through. A reboot or a reloaded firewall
          removes the rules. In that case they are set again.
        expect: >-
          The rules are active on every host, and you get through. If the inventory names a machine outside, it is
          refused. If not, try it from a machine of yours.
        by_hand: |-
          # From a machine outside. If it is not refused, set the rules again.
          curl -sv http://{{ host.outside_at }}/vars
        on: schedulers
        when: blocks_traffic
        danger: changes
        confirm: key
        with: move-aside
        idempotent: true
        may_skip: true
        holds_until: commit
        undo: inverse
        do:
          - firewall: { block: {} }
        gates:
          - firewall: { blocked: {} }
            say: the firewall rules are active
          - port: { open_from: { at: "{{ host.http_at }}", from: local } }
            say: you get through
            within: 120s
          - port: { shut_from: { at: "{{ host.outside_at }}", from: "{{ cluster.outside }}", open: "{{ host.http_at }}" } }
            say: machines outside are refused
            when: { not: { text: "{{ cluster.outside }}", is: [none] } }
            within: 120s

      - id: leader
        title: Find the leader
        why: A staged backup is in the memory of one scheduler. Each of them accepts it, but only the leader can commit it.
        expect: >-
          The metrics, the logs and ZooKeeper's election nodes name the same host. A leader that is isolated from Mesos
          is not advertised, so aurora_admin get_scheduler finds nobody. That is normal here.
        by_hand: |-
          # On each scheduler. The leader shows 1.
          curl -s http://HOST:PORT/vars | grep scheduler_lifecycle_LEADER_AWAITING_REGISTRATION
        danger: reads
        holds_until: commit
        gates:
          - leader: { prepared: true }
            register: leader
            say: one scheduler leads
            within: 180s
            every: 500ms
          - log_group: { among: schedulers }
            say: no unknown replica votes
            when: has_zookeeper
            within: 60s

      - id: leader-ready
        title: Check that the leader is ready
        why: A scheduler calls itself leader before it has read its log. Until then it refuses to commit.
        expect: Its storage answers, it is not registered, and no backup is staged.
        by_hand: |-
          curl -s http://{{ host.http_at }}/vars
          # This must say that no backup is loaded:
          aurora_admin scheduler_print_recovery_tasks --bypass-leader-redirect {{ cluster.name }}
        on: { host: "{{ outputs.leader.name }}" }
        danger: reads
        gates:
          - aurora: { ready: {} }
            say: its storage answers
            every: 250ms
            within: 120s
          - vars: { has: { framework_registered: "0" } }
            say: it is not registered with the master
          - aurora: { staged: { tasks: none } }
            say: no backup is staged

      - id: list-backups
        title: List the backups again
        why: >-
          While they are isolated from Mesos, old releases write empty backups and delete older ones. The list may have
          changed.
        expect: All backups, newest first by the time inside them, each with its content.
        by_hand: ls -l {{ host.backup_dir }}
        on: schedulers
        danger: reads
        timeout: 120s
        do:
          - backups: {}
            register: found

      - id: other-restore
        title: Check whether someone else has restored a backup
        why: A backup can also be committed by hand, for example while this session was interrupted. Another commit would replace it.
        expect: No log has a restore from after the stop.
        by_hand: |-
          # On each scheduler:
          grep -e commitRecovery -e 'Applying snapshot taken on' LOG_FILE
        danger: reads
        timeout: 300s
        # From then on, the same gate of the choice notices a restore.
        holds_until: copy-backup
        again_from: other-stays
        do:
          - other_restore: { may_be_unknown: true }
            register: other
        gates:
          - other_restore: { earlier: other, known: "{{ outputs.other.id }}", may_be_unknown: true }
            say: no other restore has appeared
            within: 10s

      - id: other-stays
        title: Leave the old logs renamed
        why: Next to the restored log, an old one could win an election, and undo the restore.
        expect: An abort no longer puts the old logs back. They are kept.
        by_hand: Nothing.
        when: someone_restored
        danger: reads
        settles: [set-lost-aside, move-aside]
        abandon: >-
          The log keeps {{ outputs.other.name }}, which someone else has restored. Firstlight checks it, and asks before it
          starts the schedulers.

      - id: keep-other
        title: Keep the restore of someone else?
        why: >-
          The log on {{ outputs.other.hosts }} has {{ outputs.other.tasks }} tasks from {{ outputs.other.name }}. This
          session has not committed them.
        expect: >-
          If you keep it, the cleanup checks the logs, shows which tasks Aurora will kill, and asks before it starts the
          schedulers.
        by_hand: Ask who has restored it, and write down what you decide.
        when: someone_restored
        decision:
          headline: Someone else has restored {{ outputs.other.name }}
          means: >-
            The log on {{ outputs.other.hosts }} has its {{ outputs.other.tasks }} tasks. This session has committed
            nothing. Before the schedulers start, you see which tasks Aurora will kill.
        danger: reads
        confirm: key
        inputs:
          - id: other_restore
            title: Keep that restore, or overwrite it?
            type: choice
            choices:
              - choice: keep it
                means: continues with the clean-up
                advised: { text: "{{ outputs.other.has_quorum }}", is: ["yes"] }
              - { choice: overwrite it, means: "you choose a backup, and its commit replaces that restore" }
        ends:
          when: { text: "{{ inputs.other_restore }}", is: [keep it] }
          outcome: kept {{ outputs.other.name }}, which someone else has restored

      - id: replay
        title: Add the later changes to the newest backup
        why: The renamed logs may still have transactions from after the backup. With them, a restore kills fewer tasks.
        expect: One more backup to choose, on this machine, with a list of its repairs. The other backups stay as they are.
        by_hand: firstlight backup replay FILE --log DIRECTORY --cluster {{ cluster.name }} --to NEW
        when: { text: "{{ outputs.final.decision }}", is: [reinitialize] }
        danger: reads
        confirm: key
        with: [move-aside, stop-schedulers]
        may_skip: true
        timeout: 300s
        inputs:
          - id: adopt_jobs
            title: Adopt running tasks that no log knows
            help: >-
              Aurora then does not kill them. They get their job's last known configuration, which may be outdated: deploy
              each adopted job again.
            type: rows
            from: replayed
            table: adoptable
            optional: true
        do:
          - replayed_backup: { backups: found, replicas: stopped, adopt: "{{ inputs.adopt_jobs }}" }
            register: replayed
        again_from: choose-backup
        holds_until: choose-backup
        gates:
          - files: { exists: { path: "{{ outputs.replayed.file }}" } }
            say: the new backup is on this machine
            when: { not: { text: "{{ outputs.replayed.file }}", is: [none] } }

      - id: choose-backup
        title: Choose the backup
        why: >-
          The cluster goes back to this backup. Use the recommended one, or else the newest. “Later changes” come from the damaged
          log: Firstlight has added them to the newest backup, so that Aurora knows more of the running tasks.
        expect: >-
          It can be read to its last byte, has a framework id, and has about as many tasks as its neighbours. The
          scheduler would accept a file of one zero byte without a message, and the cluster would be empty; Firstlight
          refuses it.
        by_hand: Compare sizes and times. The eight bytes after 0A 00 01 are the time in milliseconds.
        on: { host: "{{ inputs.backup.host }}" }
        decision:
          headline: The cluster goes back to the moment of a backup
          means: >-
            Aurora kills running tasks that are not in it, and restarts tasks that have ended since.
          costs: >-
            {{ session.unread }} IS BACK, and nobody has checked its log. It may be the only good one. To use it,
            abort (A): another session checks all logs.
        danger: reads
        confirm: key
        holds_until: commit
        again_from: list-backups
        inputs:
          - id: backup
            title: Which backup?
            type: pick
            from: found
            also_from: replayed
            list: backups
            value: path
            show: [age, host, fit, impact, name]
            default: first
        do:
          - backup:
              path: "{{ inputs.backup.path }}"
              sha256: "{{ inputs.backup.sha256 }}"
              max_age: "{{ inputs.max_backup_age }}"
            register: chosen
        gates:
          - backup: { path: "{{ inputs.backup.path }}", sha256: "{{ inputs.backup.sha256 }}" }
            say: the file is complete and can be restored
          - other_restore: { earlier: other, known: "{{ outputs.other.id }}", may_be_unknown: true }
            say: no other restore has appeared
            within: 10s

      - id: owners
        title: Find out what this backup kills
        why: >-
          Aurora kills every running task that is not in the backup. Firstlight asks the Mesos master which tasks run,
          and compares them with the file.
        expect: >-
          The tasks that are killed, restarted and kept, by role and job, with owners. Lists that you can send around
          are kept next to the journal. If the master cannot say what runs, the restore goes on without a prediction. If
          it has removed the backup's framework, the backup is refused.
        by_hand: firstlight backup impact {{ inputs.backup.path }} --cluster {{ cluster.name }}
        on: { host: "{{ inputs.backup.host }}" }
        danger: reads
        timeout: 300s
        do:
          - impact: { backup: "{{ inputs.backup.path }}", sha256: "{{ inputs.backup.sha256 }}" }
            register: impact

      - id: old-backup
        title: Restore an old backup?
        why: >-
          {{ inputs.backup.name }} is {{ outputs.chosen.age }} old, more than {{ inputs.max_backup_age }}. Every task
          that was rescheduled since then is killed.
        expect: >-
          If there is a newer backup that can be restored, take that one. If not, tell the owners of the jobs before you
          go on.
        by_hand: Compare it with the other backups, and ask for a second opinion.
        when: { text: "{{ outputs.chosen.stale }}", is: ["yes"] }
        decision:
          headline: This backup is {{ outputs.chosen.age }} old, past your limit of {{ inputs.max_backup_age }}
          means: Every task that was started since then is killed. To choose another backup, go back (b). The newest is on top.
        danger: reads
        checklist:
          - id: owners-told
            text: The owners of the jobs know that all changes since then are lost.
        confirm: { type: "restore an old backup of {{ cluster.name }}" }

      - id: copy-backup
        title: Copy the backup to the leader
        why: A scheduler can only stage a file from its own backup directory.
        expect: >-
          The file is copied under a temporary name, compared by its SHA-256, and then renamed. If the same file is
          there already, it stays as it is.
        by_hand: scp {{ inputs.backup.host }}:{{ inputs.backup.path }} {{ outputs.leader.name }}:{{ host.backup_dir }}/
        on: { host: "{{ outputs.leader.name }}" }
        danger: changes
        confirm: key
        with: choose-backup
        idempotent: true
        holds_until: stage
        undo: inverse
        do:
          - files:
              copy:
                from: "{{ inputs.backup.path }}"
                from_host: "{{ inputs.backup.host }}"
                to: "{{ host.backup_dir }}/{{ inputs.backup.name }}"
                sha256: "{{ inputs.backup.sha256 }}"
            when: { not: { text: "{{ inputs.backup.host }}", is: ["{{ outputs.leader.name }}"] } }
        gates:
          - files: { same: { path: "{{ host.backup_dir }}/{{ inputs.backup.name }}", sha256: "{{ inputs.backup.sha256 }}" } }
            say: the leader has the same file

      - id: stage
        title: Stage the backup on the leader
        why: The leader loads the backup into its memory. There you can check and change it before it counts.
        expect: >-
          {{ outputs.chosen.tasks }} tasks are staged, as many as the file has. The log does not change. If the
          scheduler stops, the staged backup is lost.
        by_hand: aurora_admin scheduler_stage_recovery --bypass-leader-redirect {{ cluster.name }} {{ inputs.backup.name }}
        on: { host: "{{ outputs.leader.name }}" }
        danger: changes
        confirm: key
        with: choose-backup
        idempotent: true
        timeout: 300s
        holds_until: modify
        undo: inverse
        guard:
          - leader: { prepared: true, is: "{{ host.name }}" }
          - files: { same: { path: "{{ host.backup_dir }}/{{ inputs.backup.name }}", sha256: "{{ inputs.backup.sha256 }}" } }
        in_doubt:
          happened:
            aurora: { staged: { tasks: "{{ outputs.chosen.tasks }}" } }
          did_not:
            aurora: { staged: { tasks: none } }
        do:
          - aurora: { stage: { backup: "{{ inputs.backup.name }}" } }
        gates:
          - aurora: { staged: { tasks: "{{ outputs.chosen.tasks }}" } }
            say: as many tasks are staged as the file has

      - id: inspect
        title: List the staged tasks
        why: These are the tasks that the cluster will have. You can still change them.
        expect: Jobs and counts that you know. Open the evidence to see them.
        by_hand: aurora_admin scheduler_print_recovery_tasks --bypass-leader-redirect {{ cluster.name }}
        on: { host: "{{ outputs.leader.name }}" }
        danger: reads
        do:
          - aurora: { staged: {} }
            register: looked

      - id: modify
        title: Remove tasks from the staged backup, if any
        why: >-
          You can remove a task that must not come back. If it runs, Aurora kills it at the first implicit
          reconciliation. Cron jobs, quotas and updates cannot be removed.
        expect: >-
          Usually there is nothing to remove, and the answer stays empty. Otherwise Firstlight removes the tasks, a few
          hundred at a time, and checks that they are gone.
        by_hand: aurora_admin scheduler_delete_recovery_tasks --bypass-leader-redirect {{ cluster.name }} ID,ID
        on: { host: "{{ outputs.leader.name }}" }
        danger: changes
        confirm: key
        with: choose-backup
        idempotent: true
        timeout: 600s
        holds_until: commit
        undo: { unneeded: "staging the backup again brings them back" }
        inputs:
          - id: delete_tasks
            title: Tasks to remove, and so to kill (usually none)
            help: >-
              Mark rows in the table, or filter them by a query such as role=www env=prod job=hello status=RUNNING
              host=h1. If a removed task runs, it is KILLED.
            type: rows
            from: looked
            table: table
            optional: true
        guard:
          - leader: { prepared: true, is: "{{ host.name }}" }
        do:
          - aurora: { delete_staged: { tasks: "{{ inputs.delete_tasks }}" } }
            when: { not: { text: "{{ inputs.delete_tasks }}", is: [""] } }
          - aurora: { staged: {} }
            register: staged
        gates:
          - aurora: { staged: { tasks: "{{ outputs.staged.tasks }}", digest: "{{ outputs.staged.digest }}" } }
            say: the staged tasks are the ones to commit

      - id: doomed
        title: Find out again what will be killed
        why: >-
          Tasks have started and ended since you chose the backup, and you may have removed some. Firstlight compares
          this list with what happens after the commit.
        expect: The same as before, except for tasks that were started, ended or removed since.
        by_hand: |-
          # Compare the running tasks with the staged ones. MASTER is one of {{ cluster.master_url }}
          curl -sL MASTER/state
          aurora_admin scheduler_print_recovery_tasks --bypass-leader-redirect {{ cluster.name }}
        on: { host: "{{ outputs.leader.name }}" }
        danger: reads
        timeout: 300s
        do:
          - impact:
              backup: "{{ host.backup_dir }}/{{ inputs.backup.name }}"
              sha256: "{{ inputs.backup.sha256 }}"
              staged: "{{ host.api_url }}"
              cluster: "{{ cluster.name }}"
            register: doomed
          # A log that was kept may have the backup's snapshot already. After the commit only a later one counts.
          - replica: {}
            register: uncommitted

      - id: commit
        title: Commit the backup
        why: >-
          This overwrites the replicated log of {{ cluster.name }} with {{ outputs.staged.tasks }} tasks from
          {{ inputs.backup.name }} ({{ outputs.chosen.age }} old when it was chosen), and the leader stops.
          {{ outputs.doomed.headline }} Owners: {{ outputs.doomed.owners_text }}. List to send: {{ outputs.doomed.list }}.
          There is no undo; you could only restore another backup.
        expect: >-
          The leader stops within seconds. Its answer may get lost on the way; Firstlight never sends the commit twice.
          The leader's log then has one snapshot with the time of the backup.
        by_hand: aurora_admin scheduler_commit_recovery --bypass-leader-redirect {{ cluster.name }}
        on: { host: "{{ outputs.leader.name }}" }
        decision:
          headline: Overwrite the log. {{ outputs.doomed.kills_text }}. There is no undo.
          means: >-
            {{ outputs.doomed.gone_text }} {{ outputs.doomed.unknown_text }} {{ outputs.doomed.goes_on }}
          costs: >-
            {{ session.unread }} IS BACK, and nobody has checked its log. It may be the only good one. To use it,
            abort (A): another session checks all logs.
          table: { from: doomed, list: killed_jobs, show: [kills, job, after, owners] }
        checklist:
          - id: list-sent
            text: The owners have been told.
            when: { not: { text: "{{ outputs.doomed.kills }}", is: ["0"] } }
        danger: point_of_no_return
        confirm: { type: "overwrite {{ cluster.name }} and kill {{ outputs.doomed.total }}" }
        former_phrase: "overwrite {{ cluster.name }} and kill {{ outputs.doomed.kills }} tasks"
        timeout: 300s
        undo: { none: "the log is overwritten. To go back, restore another backup, or the old log by hand" }
        settles: [set-lost-aside, move-aside, stage]
        outcome: restored from {{ inputs.backup.name }}
        guard:
          - leader: { prepared: true, is: "{{ host.name }}" }
          - aurora: { ready: {} }
          - master: { registered: false }
          - other_restore: { earlier: other, known: "{{ outputs.other.id }}" }
          - impact:
              backup: "{{ host.backup_dir }}/{{ inputs.backup.name }}"
              sha256: "{{ inputs.backup.sha256 }}"
              staged: "{{ host.api_url }}"
              cluster: "{{ cluster.name }}"
              kills_at_most: "{{ outputs.doomed.kills }}"
          - aurora: { staged: { tasks: "{{ outputs.staged.tasks }}", digest: "{{ outputs.staged.digest }}" } }
        in_doubt:
          happened:
            aurora:
              committed:
                digest: "{{ outputs.staged.digest }}"
                snapshot: "{{ outputs.chosen.timestamp_ms }}"
                after: "{{ outputs.uncommitted.last }}"
        do:
          - aurora: { commit: { tasks: "{{ outputs.staged.tasks }}", digest: "{{ outputs.staged.digest }}" } }
        gates:
          - replica: { snapshot: "{{ outputs.chosen.timestamp_ms }}" }
            say: the log has the backup's snapshot
            within: 120s
          - aurora:
              committed:
                digest: "{{ outputs.staged.digest }}"
                snapshot: "{{ outputs.chosen.timestamp_ms }}"
                after: "{{ outputs.uncommitted.last }}"
            say: a quorum of replicas has it, written after the commit
            within: 120s

      - id: restart-committed
        title: Restart every scheduler
        why: >-
          The leader stops after a commit. From Aurora 0.21 on its process may survive with a closed port, so that no
          supervisor restarts it. The same happens to any scheduler that has lost its leadership before.
        expect: Every scheduler is stopped and started, still isolated from Mesos. Any of them may lead next.
        by_hand: |-
          {{ service.scheduler.stop }}
          {{ service.scheduler.start }}
        on: schedulers
        danger: changes
        confirm: key
        with: commit
        idempotent: true
        holds_until: verify-tasks
        undo: { unneeded: "the cleanup stops the schedulers before it restores the flags" }
        guard:
          - service: { free: {} }
          - flags:
              file:
                version: "{{ cluster.version }}"
                has: { mesos_master_address: "{{ cluster.prepared_master_address }}", max_registration_delay: 360mins }
                where_known: { reconciliation_initial_delay: 365days }
                has_not: [gc_executor_path]
          - port: { no_master_at: "{{ cluster.prepared_master_address }}" }
        do:
          - service: { stop_unwatched: scheduler }
          - service: { start: scheduler }
        gates:
          - process: { present: scheduler }
            say: the scheduler runs
          - port: { open: "{{ host.http_at }}" }
            say: its HTTP port accepts connections
            every: 250ms
            within: 120s

      - id: new-leader
        title: Wait for the new leader
        why: For some seconds after a commit, two schedulers answer as leader.
        expect: The metrics, the logs and ZooKeeper's election nodes name the same host.
        by_hand: |-
          # On each scheduler. The leader shows 1.
          curl -s http://HOST:PORT/vars | grep scheduler_lifecycle_LEADER_AWAITING_REGISTRATION
        danger: reads
        holds_until: verify-tasks
        gates:
          - leader: { prepared: true }
            register: committed
            say: one scheduler leads
            within: 180s
            every: 500ms

      - id: verify-tasks
        title: Check the restored tasks
        why: The state in the new leader's log counts, not what was sent to the old one.
        expect: >-
          The {{ outputs.staged.tasks }} staged tasks, and a line in its log file with the time of the backup. Aurora may have
          deleted ended tasks, or replaced partitioned ones.
        by_hand: grep 'Applying snapshot taken on' {{ host.log_file }}
        on: { host: "{{ outputs.committed.name }}" }
        outcome: "{{ outputs.doomed.goes_on }}"
        danger: reads
        gates:
          - aurora: { ready: { staged: staged } }
            register: restored
            say: the new leader has the staged tasks
            within: 120s
          - log_lines: { snapshot: "{{ outputs.chosen.timestamp_ms }}" }
            say: its log file says that it applied the backup's snapshot

  - id: cleanup
    title: Clean up
    always: true
    steps:
      - id: stop-for-cleanup
        title: Stop every scheduler again
        why: >-
          All schedulers change their flags together. If one is still isolated from Mesos, it could become leader, and
          stay unregistered for six hours.
        expect: No process and no open port on any host.
        by_hand: "{{ service.scheduler.stop }}"
        on: schedulers
        when: has_changed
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
            {{ cluster.name }} is down. Its schedulers are stopped, and their start is blocked:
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
          Restart its scheduler last, also if it runs already: it may run with the flags that isolate it from the Mesos master.
          {{ service.scheduler.stop }} ; {{ service.scheduler.start }}
        guard:
          - service: { free: {} }
          - flags: { file: { has: { mesos_master_address: "{{ cluster.mesos_master_address }}" } } }
          - port: { master_at: "{{ cluster.mesos_master_address }}" }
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
        holds_until: fresh-backup
        gates:
          - leader: {}
            register: final
            say: one scheduler leads
            within: 240s
            stable_for: 3s
          - master: { registered: true }
            say: it is registered with the master
            within: 240s

      - id: sweep-time
        title: Find out when Aurora kills unknown tasks
        why: Aurora does that some time after it has registered. The top line counts down to it.
        expect: The time of the registration, plus the delays in the leader's flags.
        by_hand: |-
          # The time of registration is in /state of {{ cluster.master_url }}. Add two flags of the scheduler:
          # reconciliation_initial_delay and reconciliation_schedule_spread.
        on: { host: "{{ outputs.final.name }}" }
        when: runs_to_the_end
        danger: reads
        may_skip: true
        do:
          - sweep: {}
            register: sweep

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
        on: { host: "{{ outputs.final.name }}" }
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
          - master: { registered: true }
            register: after
            say: the scheduler stays registered
            stable_for: 8s
            within: 120s

      - id: fresh-backup
        title: Write a new backup
        why: The newest backup is the one that you restored. The next recovery should not have to go back to it.
        expect: The counter of successful backups goes up. The answer to the call itself proves nothing.
        by_hand: aurora_admin scheduler_backup_now {{ cluster.name }}
        on: { host: "{{ outputs.final.name }}" }
        when: runs_to_the_end
        danger: changes
        confirm: key
        with: start-normal
        may_skip: true
        idempotent: true
        undo: { unneeded: "another backup does no harm" }
        do:
          - aurora: { backup: {} }
        gates:
          - vars: { at_least: { scheduler_backup_success: 1 } }
            say: a backup was written

      - id: purge
        title: Remove the old logs
        why: They use disk space, and you chose not to keep them.
        expect: They are gone for good.
        by_hand: sudo rm -r {{ outputs.aside.to }}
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
          - master: { registered: true }
        do:
          - files: { remove: { path: "{{ outputs.aside.to }}" } }
          - files: { remove: { path: "{{ outputs.aside.to }}.manifest" } }
        gates:
          - files: { absent: { path: "{{ outputs.aside.to }}" } }
            say: the old log is gone

  - id: end
    title: Check
    serves: true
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
          - process: { present: scheduler }
            say: the scheduler runs
            stable_for: 2s
            within: 30s
          - port: { open: "{{ host.http_at }}" }
            say: its HTTP port accepts connections
            within: 30s
          - flags: { running: { where_given: { mesos_master_address: "{{ cluster.mesos_master_address }}" } } }
            say: its flags do not isolate it from Mesos
            within: 30s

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
          - master: { registered: true }
            say: it is registered with the master
            within: 180s

      - id: sweep-ahead
        title: Find out when Aurora kills unknown tasks
        why: >-
          The schedulers started with another log, and this session does not wait for their first implicit
          reconciliation. It kills every task that is not in this log.
        expect: The time. The last page shows it, and whom to tell.
        by_hand: |-
          # The time of registration is in /state of {{ cluster.master_url }}. Add two flags of the scheduler:
          # reconciliation_initial_delay and reconciliation_schedule_spread.
        on: { host: "{{ outputs.leads.name }}" }
        when:
          all:
            - { not: runs_to_the_end }
            - { any: [{ text: "{{ session.no_way_back }}", is: ["yes"] }, { text: "{{ outputs.unknown.kills }}", known: true }] }
            - has_leader
        danger: reads
        may_skip: true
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
          - master: {}
            say: tasks
            within: 30s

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
          - process: { present: scheduler }
            say: the scheduler still runs
            within: 1s
          - port: { open: "{{ host.http_at }}" }
            say: its HTTP port still accepts connections
            within: 1s
