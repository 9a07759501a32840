# The procedure of the drills in the tests.
format: 1
id: small
title: Recover a small cluster
summary: Chooses a backup, and starts every member again.
needs:
  groups:
    members: { hosts_min: 1 }
  services: [etcd]
phases:
  - id: recover
    title: Recover
    steps:
      - id: seen
        title: Check every member
        why: You need the facts first.
        expect: The facts.
        by_hand: uptime
        danger: reads
        confirm: none
        do:
          - command: { shell: "true", reads: true, capture: json }
            register: seen
      - id: decide
        title: Choose what to do
        why: Only a person can decide.
        expect: An answer.
        by_hand: decide
        decision:
          headline: The cluster is down
          means: Nothing has been changed.
        danger: reads
        confirm: key
        inputs:
          - id: course
            title: What now?
            type: choice
            choices:
              - { choice: restore, advised: { mode: recovery } }
              - { choice: look again }
      - id: stop
        title: Stop every member
        why: Their data is replaced.
        expect: No member runs.
        by_hand: systemctl stop etcd
        on: members
        danger: changes
        confirm: { type: "stop {{ cluster.name }}" }
        idempotent: true
        undo: { none: the last step starts them }
        do:
          - service: { stop: etcd }
        gates:
          - process: { absent: etcd }
            say: no etcd process is running
      - id: choose
        title: Choose the backup
        why: The newest one loses the least.
        expect: It can be read.
        by_hand: ls
        decision:
          headline: Which backup?
          means: Later changes are lost.
        danger: reads
        confirm: key
        inputs:
          - id: backup
            title: Which backup?
            type: pick
            from: seen
            list: backups
            value: name
            show: [name]
        do:
          - command: { shell: "test -s {{ inputs.backup.name }}", reads: true }
      - id: start
        title: Start every member
        why: The backup is restored.
        expect: Every member answers.
        by_hand: systemctl start etcd
        on: members
        danger: changes
        confirm: { type: "start {{ cluster.name }}" }
        idempotent: true
        undo: { none: it is the last step }
        do:
          - service: { start: etcd }
        gates:
          - process: { present: etcd }
            say: etcd runs
  - id: end
    title: Final check
    serves: true
    steps:
      - id: serves
        title: Check that the cluster is up
        why: You need to know it.
        expect: It is up.
        by_hand: etcdctl endpoint health
        on: members
        danger: reads
        confirm: none
        gates:
          - process: { present: etcd }
            say: it is up
