# Assess log damage: check every replica, now that nothing writes to it.

- id: replicas-stopped
  title: Check each replica again, stopped
  why: >-
    Before the stop the logs were still being written, so nobody could say for sure what a quorum has. From here
    on Firstlight relies on this check.
  expect: The same as before the stop, perhaps a few positions more.
  by_hand: |-
    # Work on a copy.
    copy=$(mktemp -d) && sudo cp -a {{ host.log_dir }}/. "$copy" && sudo mesos-log read --path="$copy"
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
    Trust the new diagnosis. No log has been changed yet. If you end the session, the cleanup starts the schedulers
    again, provided that the log is healthy.
  by_hand: Compare both diagnoses with their reasons, and write down why you continue or stop.
  when: { not: { say: the diagnosis is unchanged, text: "{{ outputs.final.decision }}", is: ["{{ outputs.verdict.decision }}"] } }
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
        - choice: restore
          shown: continue
          means: recovers the log if that is possible, or restores a backup
          advised:
            all:
              - { text: "{{ outputs.verdict.decision }}", is: [survivor, reinitialize] }
              - { text: "{{ outputs.final.decision }}", is: [survivor, reinitialize] }
        - { choice: do not restore, shown: end without a restore, means: "restores nothing, and changes no log" }
  ends:
    when: { text: "{{ inputs.course_at_rest }}", is: [do not restore] }
    outcome: stopped by you after the stopped log was diagnosed ({{ outputs.final.decision }}); no log was changed
