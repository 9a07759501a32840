# Restores an etcd cluster that lost its quorum, for etcd 3.4 to 3.7.
#
#   diagnosis ─▶ decide ─┬─ leave it ─▶ the last checks
#                        ├─ replace ──▶ etcd-replace-member
#                        ├─ add ──────▶ this runbook, with more hosts
#                        ▼
#                 plan ─▶ stop ─▶ choose ─▶ aside ─▶ restore ─┬─▶ start ─┬─▶ the last checks
#                                                       newer-is-back  goes-back ▲
#                                           an abort ─────────┴──────────┴─▶ put-back
#
# Every member gets the same data: that of a member that still has it, or a snapshot. The old data is renamed and kept, never
# deleted. Names in double braces come from the inventory (cluster, host, hosts), from the engineer's answers (inputs), and from
# results of earlier steps (outputs).
format: 1
id: etcd-restore
title: Restore etcd
summary: >-
  Checks every member, and changes nothing until you confirm. You choose from the data and snapshots that are left. Then it
  stops the members, restores that file to each, and starts them again.

consequences:
  - id: outage
    text: >-
      The members stop. Until they are back, nobody can read from or write to {{ cluster.name }}. In Kubernetes, running pods keep
      running, but nothing can be changed.
  - id: back
    text: If you restore a snapshot, you lose every change that was made after it. Data that survived on a member may still have them.
  - id: whole
    text: The members form a new cluster. A member of the old cluster cannot join it by accident.

abandon: Firstlight puts the old data of {{ cluster.name }} back. It starts only those members that were running before.

needs:
  groups:
    members:
      vars: [member, client, data_dir, snapshots, ca_file, cert_file, key_file]
      optional: [wal_dir, login_file, log_file]
      remain: "1"
  services: [etcd]

conditions:
  in-a-container: { say: etcd runs in a container, text: "{{ outputs.member.in_image }}", is: "yes" }
  has-api-servers:
    say: the hosts have API servers of Kubernetes
    all: [{ text: "{{ outputs.seen.api_servers }}", known: true }, { text: "{{ outputs.seen.api_servers }}", at_least: "1" }]
  goes-back:
    say: you chose the old data
    any:
      - { text: "{{ inputs.not_ready }}", is: put the old data back }
      - { text: "{{ inputs.loses_more }}", is: put the old data back }
  is-not-served: { say: etcd does not serve every key, text: "{{ outputs.verified.is_same }}", is: "no" }
  takes-another-plan: { say: you chose another plan, text: "{{ inputs.not_served }}", is: choose another plan }
  keeps-restored-data: { say: the restore is final, text: "{{ outputs.now.serving }}", known: true }
  a-host-is-excluded: { say: a host is excluded, not: { text: "{{ session.left_out }}", is: none } }
  a-host-is-back: { not: { text: "{{ session.back }}", is: none } }
  newer-is-back: { say: it is back with newer data, not: { text: "{{ outputs.returned.newer }}", is: "" } }
  replaces: { say: you replace one member, text: "{{ inputs.course }}", is: replace }
  adds-members: { say: you add members to the inventory, text: "{{ inputs.course }}", is: add }
  hands-over: { say: another session follows, any: [replaces, adds-members, takes-another-plan, { text: "{{ inputs.newer_data }}", is: start again }] }
  lacks-members: { say: the inventory lacks members, text: "{{ outputs.unlisted.names }}", known: true }
  unlisted-member-runs: { say: a member outside the inventory runs, text: "{{ outputs.unlisted.serving }}", is: "yes" }
  unlisted-could-serve:
    say: the members outside the inventory could form a quorum
    text: "{{ outputs.unlisted.could_serve }}"
    is: "yes"
  needs-unlisted:
    say: members outside the inventory run, or could form a quorum
    all: [lacks-members, { any: [unlisted-member-runs, unlisted-could-serve] }]
  only-others-may-serve:
    say: only members outside the inventory may serve
    all:
      - needs-unlisted
      - { text: "{{ outputs.seen.quorum }}", is: "no" }
      - { text: "{{ session.stopped }}", is: "no" }
      - { not: keeps-restored-data }
  has-v2-keys: { say: the cluster has keys of the v2 API, text: "{{ outputs.diagnosis.v2_keys }}", is: "yes" }
  has-only-v2-keys:
    say: "there are only v2 keys, and no snapshot"
    all: [{ text: "{{ outputs.diagnosis.only_v2_keys }}", is: "yes" }, { text: "{{ outputs.early.some }}", is: "no" }]
  can-replay:
    say: the log of a damaged member can be replayed
    all:
      - { text: "{{ outputs.early.replay.host }}", known: true }
      - any: [{ not: { text: "{{ inputs.planned.what }}", known: true } }, { text: "{{ inputs.planned.what }}", is: surviving data }]
  has-the-log: { say: this member has that log, text: "{{ host.name }}", is: "{{ outputs.early.replay.host }}" }
  base-is-a-snapshot: { say: the log continues a snapshot, not: { text: "{{ outputs.early.replay.sha256 }}", is: "" } }
  base-is-a-database:
    say: the log continues the database of a member
    all: [{ not: base-is-a-snapshot }, { not: { text: "{{ outputs.early.replay.path }}", is: "" } }]
  has-a-usable-log:
    say: its log can be replayed, or may contradict a damaged one
    any:
      - { text: "{{ outputs.member.data }}", is: ["yes", unknown] }
      - all: [can-replay, { any: [has-the-log, { text: "{{ outputs.early.replay.cut }}", known: true }] }]
  has-the-unread-data: { say: this member has the newest old data, text: "{{ outputs.survivor.later }}", is: "yes" }
  can-choose: { say: the files can be compared before the stop, text: "{{ outputs.early.can_choose }}", is: "yes" }

# A team's own steps run before these.
points: { before_stop: stop, after_start: serves }

defaults:
  etcd_unlisted: { among: members, members: seen, sources: early }
  config_management: { among: members }

outline:
  - title: Prepare
    items:
      - title: Look at the cluster
        from: members
        why: >-
          A cluster with a quorum repairs a member without any loss. Only one without it, or with wrong data, needs a
          restore.
        without: You could restore a snapshot, and lose writes for nothing.
      - title: Choose how to recover
        from: decide
        why: A restore loses every write after its file. A member's own data is usually newer than a snapshot.
        without: You would learn what is lost only after the stop.
      - title: Stop the members
        from: stop
        why: The restored members form a new cluster, so the old one has to end first.
        without: Two clusters could serve different data.
  - title: Assess the damage
    items:
      - title: Read what is left
        from: logs
        why: The data of a stopped member may have writes that no snapshot has.
        without: The newest data would stay unused.
      - title: Check the chosen file
        from: found
        why: The members may have taken writes until the stop.
        without: You could lose more than you have agreed to.
  - title: Restore
    items:
      - title: Copy it to each member
        from: copy
        why: Every member has to restore the same file.
        without: The members would serve different data, and not notice it.
      - title: Replace the data
        from: aside
        why: A restore needs an empty directory. The old data is renamed, so an abort before the start puts it back.
        without: A member would start with its old data.
      - title: Start the members
        from: start
        why: The members elect a leader once most of them run. From then on, clients write to the restored data.
        without: The cluster would stay down.
      - title: Read every key
        from: verify
        why: Only etcd's own answers prove that it can use the restored data.
        without: You could delete the old data, and find the damage later.
  - title: Clean up
    items:
      - title: Undo temporary changes
        from: put-back
        why: The session has left copies of your data on the hosts.
        without: They would use disk space, and may contain secrets.
      - title: Check the result
        from: serves
        main: [serves]
        why: A running process does not prove that the cluster serves.
        without: You could leave a cluster that takes no writes.

host_columns:
  - title: data
    on: members
    after: { seen: { from: seen, list: rows, show: [data] }, aside: renamed, restore: restored }
  - title: revision
    on: members
    after:
      members: "{{ outputs.member.revision }}"
      survivors: "{{ outputs.survivor.found }}"
      aside: ""
      start: "{{ outputs.after.revision }}"

phases:
  - id: prepare
    title: Prepare
    steps:
      - id: members
        title: Check every member
        why: >-
          A member that answers without a leader is running, but the cluster has no quorum. If a member has no leader, Firstlight
          reads its database, and compares it with its write-ahead log.
        expect: For each member, whether it has a leader, and whether it can start with its data.
        by_hand: etcdctl --endpoints {{ host.client }} endpoint status -w table; ls -l {{ host.data_dir }}/member/snap/db
        on: members
        danger: reads
        timeout: 3min
        do:
          - etcd_member: { state: {} }
            register: member

      - id: seen
        title: Compare the members
        why: Members can look healthy, and still belong to different clusters or have different data.
        expect: One cluster id, one list of members, and one hash.
        by_hand: etcdctl --endpoints {{ hosts.members.client }} endpoint status -w fields; member list; endpoint hashkv
        danger: reads
        do:
          - etcd_diagnosis: { among: members, members: member }
            register: seen

      - id: snapshots
        title: Read the snapshots
        why: Before anything is stopped, you need to know whose snapshots they are, and what each one would lose.
        expect: The number of snapshots, and the files that cannot be restored.
        by_hand: firstlight backup list --cluster {{ cluster.name }}
        danger: reads
        may_skip: true
        timeout: 20min
        warning: "{{ outputs.early.without_logs }}"
        do:
          - etcd_sources: { among: members, members: seen, plans_replay: true, any_base: true, rescues: true }
            register: early

      - id: unlisted
        title: Look for members that the inventory lacks
        why: The cluster's own data says who belongs to it. A restore would not stop the others, and they may have newer data.
        expect: None. Firstlight asks any other member from the listed hosts.
        by_hand: etcdctl --endpoints {{ hosts.members.client }} member list -w table; without a leader, read the members' logs
        danger: reads
        warning: "{{ outputs.unlisted.seen }}"
        do:
          - { etcd_unlisted: {}, register: unlisted }

      - id: something
        title: Check that there is something to restore
        why: If there is nothing to restore, stopping the members only makes it worse.
        expect: A member that has its data, or a snapshot that can be read.
        by_hand: check the results of the two steps before
        warning: "{{ outputs.early.unsearched }}"
        danger: reads
        may_skip: true
        do:
          - tally: { found: early, count: { with_snapshots: { some: "yes" } } }
            register: some
        ends:
          when:
            all:
              - { not: needs-unlisted }
              - { not: { text: "{{ outputs.early.replay.host }}", known: true } }
              - { text: "{{ outputs.seen.perhaps_with_data }}", less_than: "1" }
              - { text: "{{ outputs.some.with_snapshots }}", less_than: "1" }
          outcome: "nothing was changed: no member has usable data, and no snapshot can be read. {{ outputs.early.dead_end }}"
          refusal: true

      - id: diagnosis
        title: Find out what the cluster needs
        why: A restore can lose writes. Often it is enough to start a member, or to replace one.
        expect: What is wrong, and the way on.
        by_hand: use the table in firstlight manual etcd
        danger: reads
        do:
          - etcd_diagnosis: { among: members, members: seen, sources: early, unlisted: unlisted }
            register: diagnosis

      - id: decide
        title: Decide whether to restore
        why: "{{ outputs.diagnosis.headline }}. {{ outputs.diagnosis.advice }}"
        expect: The next page shows what each restore would lose. Nothing is changed until you type a phrase.
        by_hand: decide, and write down why
        decision:
          headline: "{{ outputs.diagnosis.headline }}"
          means: "{{ outputs.diagnosis.advice }}"
          table: { from: diagnosis, list: rows, show: [host, state, data, revision, keys] }
          evidence: [{ step: snapshots, as: files }]
        danger: reads
        confirm: key
        inputs:
          - id: course
            title: What now?
            type: choice
            choices:
              - choice: wait
                shown: wait for {{ session.left_out }}
                means: it may have newer data
                when: { all: [a-host-is-excluded, { not: a-host-is-back }, { text: "{{ outputs.diagnosis.course }}", is: restore }] }
                waits: true
              - choice: look again
                means: "{{ session.back }} is back: include it, and check all members again"
                when: a-host-is-back
                advised: a-host-is-back
                takes_in: true
              - choice: restore
                shown: stop and restore
                means: first shows what each file would lose
                advised:
                  all:
                    - not: { any: [a-host-is-back, has-v2-keys, needs-unlisted] }
                    - any: [{ mode: training }, { text: "{{ outputs.diagnosis.course }}", is: restore }]
              - choice: leave it
                shown: do not restore
                means: "{{ outputs.diagnosis.instead }}"
                advised:
                  all:
                    - not: { any: [a-host-is-back, unlisted-member-runs] }
                    - { text: "{{ outputs.diagnosis.course }}", is: [nothing, repair] }
              - choice: replace
                shown: replace a member
                means: with etcd-replace-member; no outage
                when: { text: "{{ outputs.diagnosis.course }}", is: replace }
                advised: { not: a-host-is-back }
              - choice: add
                shown: add {{ outputs.unlisted.names }} to the inventory
                means: saves it, keeps the old file, and checks again
                when: lacks-members
                advised: { all: [{ not: a-host-is-back }, unlisted-member-runs] }
            default: restore
        ends:
          when: { text: "{{ inputs.course }}", is: leave it }
          outcome: >-
            stopped by you, nothing was changed: {{ outputs.seen.with_a_leader }} of {{ outputs.seen.hosts }} members with a leader,
            {{ outputs.seen.with_their_data }} with data

      - id: replace
        title: Go on with etcd-replace-member
        why: The cluster has its quorum, so the member can copy the data from the others.
        expect: The first page of that procedure.
        by_hand: firstlight start etcd-replace-member --cluster {{ cluster.name }}
        when: replaces
        danger: reads
        ends: { when: replaces, outcome: "nothing was changed: a member has to be replaced", then: etcd-replace-member }

      - id: add
        title: Go on with all members
        why: The diagnosis needs the data of every member, and a restore has to stop them all.
        expect: The wizard reads their hosts, adds them to the inventory, and begins again.
        by_hand: "{{ outputs.unlisted.how_to_add }}"
        when: adds-members
        danger: reads
        ends: { when: adds-members, outcome: "nothing was changed: the inventory lacks members", then: etcd-restore }
        do:
          # The wizard adds the members in a register with this name.
          - { etcd_unlisted: {}, register: to_add }

      - id: only-v2
        title: End without a restore
        why: A restore has no v2 keys, so the cluster would be empty.
        expect: The last page shows the way by hand.
        by_hand: follow “Keys of the v2 API” in firstlight manual etcd
        when: has-only-v2-keys
        danger: reads
        ends:
          when: has-only-v2-keys
          outcome: >-
            nothing was changed: there are only v2 keys, and a restore would lose them all. Follow “Keys of the v2 API” in
            firstlight manual etcd
          refusal: true

      - id: v2-keys
        title: Lose the keys of the v2 API?
        why: No snapshot has them, and a restore keeps none, also from a member's own data.
        expect: Nobody needs them, or you have saved them.
        by_hand: follow “Keys of the v2 API” in firstlight manual etcd
        when: has-v2-keys
        decision:
          headline: A restore deletes every key of the v2 API
          warns: true
          means: “Keys of the v2 API” in firstlight manual etcd says how to keep them.
        danger: reads
        confirm: key
        inputs:
          - id: v2_keys
            title: What happens to the keys of the v2 API?
            type: choice
            choices:
              - { choice: keep them, means: ends without a change, advised: has-v2-keys }
              - { choice: lose them, means: the restored cluster has only the keys of the v3 API }
        ends:
          when: { text: "{{ inputs.v2_keys }}", is: keep them }
          outcome: "nothing was changed, so that the v2 keys stay. Follow “Keys of the v2 API” in firstlight manual etcd"

      - id: none-runs
        title: Check that no other member runs
        why: The restored members form a new cluster. The others would go on with the old one.
        expect: No answer from any member that the inventory lacks.
        by_hand: etcdctl --endpoints ADDRESS endpoint status, for each of them
        when: lacks-members
        danger: reads
        ends:
          when: { text: "{{ outputs.others.serving }}", is: "yes" }
          outcome: "nothing was changed, because a restore could leave two clusters. {{ outputs.others.seen }} {{ outputs.others.how_to_add }}"
          refusal: true
        do:
          - { etcd_unlisted: {}, register: others }
        gates:
          - etcd_unlisted: { none_runs: true }
            say: no member outside the inventory runs
            when: { text: "{{ outputs.others.serving }}", is: "no" }
            within: 10s

      - id: exclude-unlisted
        title: Exclude the members that the inventory lacks
        why: They are enough for a quorum. If they are only cut off, or start again, they serve the old data next to the restored one.
        expect: Their machines are off, or their etcd cannot start.
        by_hand: check each of these machines, for example on its console
        when: unlisted-could-serve
        decision:
          headline: The members outside the inventory could form a second cluster
          warns: true
          means: >-
            {{ outputs.unlisted.seen }} Go on only if they are off, and stay off. If they are only cut off, they still serve
            clients: abort, and add their hosts to the inventory.
        danger: reads
        confirm: { type: "exclude {{ outputs.unlisted.names }}" }
        excludes: "{{ outputs.unlisted.names }}"

      - id: plan
        title: Choose what to restore
        why: Every member gets the same file. Before the restore is final, Firstlight asks again if your file loses more.
        expect: The data of a member has every write in its log. A snapshot lacks every change that was made after it.
        by_hand: use the newest file that has what you need
        when: can-choose
        decision:
          headline: What do you want to restore to {{ cluster.name }}?
          means: The numbers are objects or keys that differ from the newest data. Nothing is changed yet.
          costs: |-
            {{ outputs.early.without_logs }}
            {{ outputs.early.unsearched }}
        danger: reads
        confirm: key
        inputs:
          - id: planned
            title: Restore from
            type: pick
            from: early
            list: files
            value: id
            show: [file, age, brings_back, removes, sets_back]
            # It gets an answers file's `source`.
            optional: true
            agreed: { answer: "{{ outputs.early.agreed }}" }
        do:
          - etcd_plan: { choose: { sources: early, file: "{{ inputs.planned }}" } }
            register: plan

      - id: programs
        title: Check that the later steps can run
        why: >-
          Since etcd 3.6, only etcdutl can restore a snapshot, and some packages and images do not have it. Without it, a stopped
          member stays stopped.
        expect: etcdutl, or etcdctl up to 3.5, and commands that stop and start etcd.
        by_hand: etcdutl snapshot restore --help; with etcd 3.4 etcdctl snapshot restore --help
        on: members
        danger: reads
        gates:
          - etcd_restore: { possible: {} }
            say: a program can restore a snapshot
          - possible: { plan: {} }
            say: it has what the later steps need
            needs_repair: host
            every: 5s
            within: 30s

      - id: can-start
        title: Check that the members can start again
        why: >-
          An expired certificate of etcd, a lost address, a stopped kubelet, a leftover --force-new-cluster, or a moved manifest also
          breaks the restored cluster.
        expect: None of them, on any host.
        by_hand: openssl x509 -noout -enddate -in FILE, for each certificate; search the settings for force-new-cluster
        on: members
        danger: reads
        may_skip: true
        warning: "{{ outputs.seen.to_renew }}"
        reminder: "{{ outputs.seen.to_renew }}"
        gates:
          - etcd_member: { can_start: {} }
            say: its settings let it start
            needs_repair: host
            within: 10s

      - id: trust
        title: Check that the members trust each other
        why: A host that was set up again may have a new certificate authority. The others then reject it.
        expect: One authority that all hosts trust.
        by_hand: compare the files of --peer-trusted-ca-file on all hosts
        danger: reads
        may_skip: true
        gates:
          - etcd_restore: { common_ca: { among: members, members: seen } }
            say: no member has another CA
            within: 10s

      - id: room
        title: Check the free disk space
        why: If a disk fills up during the restore, the members stay stopped until you have freed some space.
        expect: Free space for three copies of the data, next to the data directory of every member, and for one inside it.
        by_hand: df -h {{ host.data_dir }}/.. {{ host.data_dir }}
        on: members
        danger: reads
        may_skip: true
        warning: "{{ outputs.diagnosis.owners }}"
        do:
          - etcd_restore: { room: { size: "{{ outputs.seen.size }}" } }

      - include: common/configuration-management.yaml

      - id: stop
        title: Stop every member
        leaves: Every member is stopped. No data is changed yet.
        why: >-
          Members without data can elect a leader among themselves and serve an empty cluster. And the last writes of a member can only
          be read when it is stopped.
        expect: >-
          No etcd process is left, and none starts again. A chosen snapshot is copied to the hosts first, and nothing stops if that
          fails. If etcd runs in a container, its programs are copied, too.
        by_hand: "{{ service.etcd.stop }}"
        on: members
        decision:
          headline: Stop every member of {{ cluster.name }}
          means: Until the restore is finished, nobody can read or write. Firstlight will rename the old data, and keep it.
          facts: [{ as: First, text: "{{ outputs.management.hint }}" }]
          proof:
            - { step: programs, as: Can restore and start }
            - { step: can-start, as: Can restore and start }
          costs: |-
            {{ outputs.diagnosis.warning }}
            {{ outputs.diagnosis.owners }}
          evidence: [{ step: plan, as: plan }, { step: pause-management, as: tools }]
        if_reverted: "{{ outputs.management.if_reverted }}"
        danger: changes
        confirm: { type: "stop {{ cluster.name }}" }
        idempotent: true
        do:
          - etcd_copy: { early: { sources: early, file: "{{ inputs.planned }}", to: "{{ host.data_dir }}.restore-{{ session.id }}.db" } }
            when: { say: no member was stopped yet, text: "{{ session.stopped }}", is: "no" }
            everywhere_first: { timeout: 1h }
          - etcd_restore: { keep_programs: { beside: "{{ host.data_dir }}" } }
            when: in-a-container
          - service: { stop: etcd }
        gates:
          - process: { absent: etcd }
            say: no etcd process is running
            stable_for: 2s
            within: 2min
          - etcd_member: { stopped: { calls: true } }
            say: the member no longer answers
            within: 2min

      - id: hold
        title: Forbid starts
        why: After a reboot, or started by a colleague, a member would run on half-restored data.
        expect: A file next to the data says who blocks the start, and why.
        by_hand: "{{ service.etcd.hold }}"
        on: members
        danger: changes
        confirm: key
        with: stop
        idempotent: true
        do:
          - service:
              hold: { service: etcd, beside: "{{ host.data_dir }}", because: All members are being restored from one file. }
        gates:
          - service: { held: { service: etcd, beside: "{{ host.data_dir }}" } }
            say: a file next to its data says not to start it

  - id: assess
    title: Assess the damage
    steps:
      - id: logs
        title: Find the most up-to-date log
        why: After a crash, the last confirmed writes are in the log, but not yet marked as committed.
        expect: The term and the index of each last entry. The logs with the latest term are replayed to their end.
        by_hand: etcd-dump-logs {{ host.data_dir }} | tail
        on: members
        danger: reads
        timeout: 20min
        do:
          - etcd_restore: { log_end: {} }
            when: has-a-usable-log
            register: log

      - id: survivors
        title: Read the data of every member
        why: >-
          If a member was killed, its last writes are only in its write-ahead log, not in its database. Firstlight starts etcd on a copy
          of the data, isolated from the other members, so that etcd replays the log. The original data is not changed.
        expect: >-
          One file for each member that has data, which agrees with its log. If etcd cannot read the log, Firstlight uses the database
          alone, which is complete only after a clean shutdown. With a chosen snapshot, the data is read after the start.
        by_hand: >-
          cp -a {{ host.data_dir }} COPY; etcd --data-dir COPY --force-new-cluster until it answers; then use COPY/member/snap/db
        on: members
        danger: changes
        confirm: key
        with: stop
        idempotent: true
        timeout: 30min
        guard:
          - process: { absent: etcd }
            say: etcd does not run
        undo:
          - files: { remove: { path: "{{ host.data_dir }}.survived-{{ session.id }}.db" } }
        do:
          - etcd_restore:
              save_data:
                had: "{{ outputs.member.data }}"
                logs: log
                to: "{{ host.data_dir }}.survived-{{ session.id }}.db"
                chosen: plan
                members: seen
                later_if: "{{ host.data_dir }}.restore-{{ session.id }}.db"
            register: survivor
        gates:
          - process: { absent: etcd }
            say: the member itself was not started

      - id: replay
        title: Replay the log of a damaged member
        why: >-
          The member cannot start, but its write-ahead log continues a snapshot, a database, or the intact pages of its own one.
          etcd replays it on a copy. The original data is not changed.
        expect: A higher revision than that of the base. If you skip this step, you can restore the base alone.
        by_hand: follow “A damaged database, and its log” in firstlight manual etcd
        on: members
        when: can-replay
        danger: changes
        confirm: key
        with: stop
        idempotent: true
        may_skip: true
        timeout: 1h
        guard:
          - process: { absent: etcd }
            say: etcd does not run
        undo:
          - files: { remove: { path: "{{ host.data_dir }}.base-{{ session.id }}.db" } }
          - files: { remove: { path: "{{ host.data_dir }}.pages-{{ session.id }}.db" } }
          - files: { remove: { path: "{{ host.data_dir }}.replayed-{{ session.id }}.db" } }
        do:
          - files:
              copy:
                from: "{{ outputs.early.replay.path }}"
                from_host: "{{ outputs.early.replay.from_host }}"
                to: "{{ host.data_dir }}.base-{{ session.id }}.db"
                sha256: "{{ outputs.early.replay.sha256 }}"
            when: { all: [has-the-log, base-is-a-snapshot] }
          - files:
              copy:
                from: "{{ outputs.early.replay.path }}"
                from_host: "{{ outputs.early.replay.from_host }}"
                to: "{{ host.data_dir }}.base-{{ session.id }}.db"
            when: { all: [has-the-log, base-is-a-database] }
          - etcd_restore:
              replay:
                file: "{{ outputs.early.replay.own_copy }}"
                name: "{{ outputs.early.replay.name }}"
                to: "{{ outputs.early.replay.own_to }}"
                logs: log
                rescue: "{{ outputs.early.replay.is_rescue }}"
            when: has-the-log
            register: replayed
        gates:
          - process: { absent: etcd }
            say: the member itself was not started

      - id: found
        title: List the data and snapshots that can be restored
        why: Nobody writes any more, so this comparison is final.
        expect: At least one entry.
        by_hand: firstlight backup diff SNAPSHOT DATA_DIR.survived-{{ session.id }}.db, for each
        danger: reads
        timeout: 20min
        do:
          - etcd_sources: { among: members, members: seen, saved: survivor, replayed: replayed, chosen: plan, earlier: early }
            register: found

  - id: restore
    title: Restore
    steps:
      - id: choose
        title: Confirm what to restore
        why: Every member gets the same file. The list begins with the newest data of this cluster.
        expect: The data of a member has every write in its log. A snapshot lacks every change that was made after it.
        by_hand: use the newest file that has what you need
        decision:
          headline: What do you want to restore to {{ cluster.name }}?
          means: The numbers are objects or keys that differ from the newest data. The old data will be renamed and kept.
          costs: |-
            {{ outputs.found.differs }}
            {{ outputs.found.without_logs }}
            {{ outputs.found.unsearched }}
        danger: reads
        confirm: key
        with: stop
        inputs:
          - id: source
            title: Restore from
            type: pick
            from: found
            preview_from: early
            list: files
            value: id
            show: [file, age, brings_back, removes, sets_back]
            default: first
            agreed:
              answer: "{{ outputs.found.agreed }}"
              when: { text: "{{ outputs.found.stands }}", is: "yes" }
        gates:
          - etcd_restore:
              fits:
                among: members
                members: seen
                bytes: "{{ inputs.source.bytes }}"
                version: "{{ inputs.source.version }}"
                encryption_keys: "{{ inputs.source.encryption_keys }}"
            say: the hosts allow this snapshot
            when: { say: you restore a file, not: { text: "{{ inputs.source.what }}", is: surviving data } }
            within: 5s

      - id: copy
        title: Copy the file to every member
        why: All members must start with identical data.
        expect: The same checksum on every host.
        by_hand: scp {{ inputs.source.host }}:{{ inputs.source.path }} {{ host.name }}:{{ host.data_dir }}.restore-{{ session.id }}.db
        on: members
        danger: changes
        confirm: key
        with: choose
        idempotent: true
        timeout: 1h
        holds_until: restore
        do:
          - etcd_copy:
              file:
                from: "{{ inputs.source.path }}"
                from_host: "{{ inputs.source.host }}"
                to: "{{ host.data_dir }}.restore-{{ session.id }}.db"
                sha256: "{{ inputs.source.sha256 }}"
        gates:
          - etcd_copy: { intact: { path: "{{ host.data_dir }}.restore-{{ session.id }}.db", sha256: "{{ inputs.source.sha256 }}" } }
            say: the copy is identical
            may_override: false
            within: 5min

      - id: aside
        title: Rename the old data
        leaves: The old data is renamed, and kept. The new data does not exist yet.
        why: You may still need it, for example to look up a lost key. Firstlight deletes none of it.
        expect: The old directory has a new name, and an empty one is in its place. Snapshots next to `member` stay where they are.
        by_hand: mv {{ host.data_dir }}/member {{ host.data_dir }}/member.old; also the directory of --wal-dir, if there is one
        on: members
        danger: changes
        confirm: key
        with: choose
        guard:
          - process: { absent_everywhere: { service: etcd, group: members } }
            say: etcd runs on no member
          - etcd_member: { stopped: {} }
            say: no process uses its data
        do:
          - files: { move_aside: { path: "{{ outputs.survivor.old }}" } }
            register: aside
          - files: { move_aside: { path: "{{ host.wal_dir }}" } }
            when:
              all:
                - not: { text: "{{ host.wal_dir }}", is: "" }
                - { say: the write-ahead log has its own directory, text: "{{ outputs.survivor.old_log }}", is: "yes" }
            register: log_aside
        gates:
          - files: { exists: { path: "{{ outputs.aside.to }}" } }
            say: the old data is kept

      - id: founders
        title: List the members of the new cluster
        why: An excluded host is not among them. Otherwise the others could lack a quorum.
        expect: The hosts that take part.
        by_hand: remove the excluded hosts from {{ hosts.members.member }}
        danger: reads
        do:
          - etcd_restore: { members: { among: members } }
            register: founders

      - id: restore
        title: Restore the data of every member
        leaves: Every member has the restored data, and is stopped. The old data is kept.
        why: >-
          The members form a new cluster, so that no old member can join it. The revision is raised far above the
          old ones. Clients that watch for changes, such as Kubernetes, then read everything again instead of missing changes.
        expect: A database and a write-ahead log in the directory of the member.
        by_hand: >-
          etcdutl snapshot restore {{ host.data_dir }}.restore-{{ session.id }}.db --initial-cluster {{ outputs.founders.cluster }}
          --bump-revision {{ inputs.source.restore.bump }} --mark-compacted
          --initial-cluster-token {{ cluster.name }}-{{ session.id }} --data-dir {{ host.data_dir }}.new --name and
          --initial-advertise-peer-urls by {{ host.member }}, and --wal-dir as etcd has it; with etcd 3.4 it is etcdctl snapshot
          restore, which cannot raise the revision: restart every client that watches. Unpack a compressed file first
        on: members
        danger: changes
        confirm: key
        with: choose
        idempotent: true
        timeout: 30min
        guard:
          - process: { absent_everywhere: { service: etcd, group: members } }
            say: etcd runs on no member
          - files: { exists: { path: "{{ outputs.aside.to }}" } }
            say: the old data is kept
        undo: { unneeded: "the old data is put back in its place" }
        do:
          - etcd_restore:
              load:
                file: "{{ host.data_dir }}.restore-{{ session.id }}.db"
                cluster: "{{ outputs.founders.cluster }}"
                token: "{{ cluster.name }}-{{ session.id }}"
                bump: "{{ inputs.source.restore.bump }}"
                revision: "{{ inputs.source.restore.revision }}"
                user: "{{ outputs.member.user }}"
                others: "{{ inputs.source.restore.others }}"
            register: made
        gates:
          - files: { exists: { path: "{{ host.data_dir }}/member/snap/db" } }
            say: the new data is in place
          - etcd_restore: { cluster_id: {} }
            register: founded
            say: it has the id of the new cluster

      - id: release
        title: Allow starts again
        why: Every member has its new data.
        expect: The start is no longer blocked. No member is running yet.
        by_hand: "{{ service.etcd.release }}"
        on: members
        danger: changes
        confirm: key
        with: choose
        idempotent: true
        settles: [hold]
        undo: { unneeded: "the next step starts them" }
        do:
          - service: { release: { service: etcd, beside: "{{ host.data_dir }}" } }
        gates:
          - service: { free: { service: etcd, beside: "{{ host.data_dir }}" } }
            say: its start is not blocked

      - id: returned
        title: Read the data of hosts that are back
        why: An excluded host may have changes that the restored file lacks. Until the start, going back loses nothing.
        expect: No host is back with a higher revision than {{ inputs.source.revision }}.
        by_hand: firstlight backup verify DATA_DIR/member/snap/db, on each host that is back
        when: a-host-is-excluded
        danger: reads
        may_skip: true
        timeout: 20min
        do:
          - etcd_plan:
              returned: { back: "{{ session.back }}", revision: "{{ inputs.source.revision }}", installation: "{{ inputs.source.installation }}" }
            register: returned
        watch: { etcd_plan: { no_new_host: { back: "{{ session.back }}", since: returned } }, until: start }

      - id: newer-data
        title: Start again, with the host that is back?
        why: The host was not stopped and read with the others, so only a new diagnosis can include it.
        expect: Firstlight puts the old data back, and opens this procedure again.
        by_hand: decide; to use its data, undo the changes and begin again
        when: newer-is-back
        decision:
          headline: "{{ outputs.returned.newer }}"
          warns: true
          means: You have restored revision {{ inputs.source.revision }}. No member has started with it yet.
        danger: reads
        confirm: key
        inputs:
          - id: newer_data
            title: Use the host that is back?
            type: choice
            choices:
              - choice: start again
                means: puts the old data back; compares all hosts
                advised: { text: "{{ inputs.source.advised }}", is: "true" }
              - { choice: go on, means: loses what only that host has }
            default: go on
        ends:
          when: { text: "{{ inputs.newer_data }}", is: start again }
          outcome: the old data is back, so that a new session can use the host that has returned
          then: etcd-restore

      - id: start
        title: Start every member
        leaves: The members were started with the restored data.
        why: >-
          A member is ready only when more than half of them are running, so Firstlight starts all at once. Clients then write to the
          restored data.
        expect: One leader, the new cluster id, and revision {{ inputs.source.restore.revision }} or later on every member.
        by_hand: "{{ service.etcd.start }}"
        on: members
        decision:
          headline: Start {{ cluster.name }} from {{ inputs.source.restore.title }}, revision {{ inputs.source.revision }}
          means: >-
            Once the members have served every key, there is no undo. Until then, an abort loses only new writes.
          facts:
            - { as: Loses, text: "{{ inputs.source.loss }}" }
            - { as: Note, text: "{{ inputs.source.restore.note }}" }
          costs: "{{ outputs.founders.shrinks }}"
          proof:
            - { step: aside, as: The old data is kept }
            - { step: restore, as: Has the restored data }
        danger: changes
        confirm: { type: "start {{ cluster.name }}" }
        idempotent: true
        timeout: 10min
        abandon: >-
          Firstlight puts the old data back, and starts the members that were running before. You lose every write to
          {{ cluster.name }} since the restore. The revision goes back, so restart the clients that watch for changes.
        on_return: >-
          The new cluster has {{ outputs.founders.members }} of the members. On {{ host.name }}, etcd must not start as it is. Add the member:

          firstlight start etcd-replace-member --cluster {{ cluster.name }}
        guard:
          - etcd_plan:
              nothing_newer: { since: returned, revision: "{{ inputs.source.revision }}", installation: "{{ inputs.source.installation }}" }
            say: no member has come back with newer data
          - etcd_unlisted: { none_runs: true }
            say: no member outside the inventory runs
          # Without data, a member would begin an empty cluster.
          - files: { exists: { path: "{{ host.data_dir }}/member/snap/db" } }
            say: the restored data is there
        do:
          - service: { start: etcd }
        gates:
          - etcd_member:
              up: { revision: "{{ inputs.source.restore.revision }}", cluster_id: "{{ outputs.founded.cluster_id }}", with_alarm: true }
            register: after
            say: it is up, with the restored data
            stable_for: 2s
            within: 3min

      - id: writes
        title: Check that every member accepts writes
        why: etcd can answer reads and refuse writes. Restored data has the alarms of the old members, which Firstlight clears here.
        expect: Each member grants a lease of ten seconds, which changes no key.
        by_hand: etcdctl --endpoints {{ host.client }} alarm disarm; etcdctl --endpoints {{ host.client }} lease grant 10
        on: members
        danger: changes
        confirm: key
        with: start
        idempotent: true
        may_skip: true
        undo: { unneeded: "the lease expires" }
        do:
          - etcd_restore: { write: {} }
        gates:
          - etcd_member: { up: { revision: "{{ inputs.source.revision }}" } }
            say: it is up, and has no alarm

      - id: verify
        title: Read every key
        why: etcd can start with data that it cannot read. The cluster serves its clients meanwhile.
        expect: Every member has the keys and the values of the restored file.
        by_hand: etcdctl --endpoints ADDRESS get '' --prefix --rev {{ inputs.source.restore.revision }}, for each member
        danger: reads
        may_skip: true
        timeout: 1h
        do:
          - etcd_restore:
              verify: { among: members, sha256: "{{ inputs.source.sha256 }}", revision: "{{ inputs.source.restore.revision }}" }
            register: verified

      - id: not-served
        title: Keep the restored data, although etcd does not serve all of it?
        why: "{{ outputs.verified.seen }}. The restore is not final yet."
        expect: Another plan may lose some writes, but has data that etcd can read.
        by_hand: read the log of the member, and decide
        when: is-not-served
        decision:
          headline: etcd does not serve the restored data
          warns: true
          means: "{{ outputs.verified.seen }}."
          facts: [{ as: Other plans, text: "{{ inputs.source.restore.others }}" }]
        danger: reads
        confirm: key
        inputs:
          - id: not_served
            title: Which plan now?
            type: choice
            choices:
              - { choice: choose another plan, means: "puts the old data back first; needs a phrase", advised: is-not-served }
              - { choice: keep the restored data, means: "makes the restore final; needs a reason" }
            default: keep the restored data
        gates:
          - etcd_restore: { served: { verified: verified, others: "{{ inputs.source.restore.others }}" } }
            say: etcd serves every key
            when: { not: takes-another-plan }
            within: 1s

      - id: another-plan
        title: Put the old data back, and choose again
        why: The members stop, and get the data that they had before this session. The restored data is renamed and kept.
        expect: Firstlight opens this procedure again.
        by_hand: decide; the next step does it
        when: takes-another-plan
        decision:
          headline: Put the old data of {{ cluster.name }} back, and choose again
          means: "{{ outputs.verified.seen }}. {{ inputs.source.restore.others }}"
          costs: You lose every write since the restore. The restored data is renamed and kept.
        danger: reads
        confirm: { type: "lose all writes to {{ cluster.name }} since the restore" }
        reminder: Restart the clients that watch {{ cluster.name }}. They may have seen a higher revision, and would miss changes.
        do:
          - etcd_restore: { lost: { what: every write between the restore and the return to the old data } }
        ends:
          when: takes-another-plan
          outcome: "the old data is back, because etcd did not serve {{ inputs.source.restore.title }}: {{ outputs.verified.seen }}"
          then: etcd-restore

      - id: old-data
        title: Read the old data
        why: Clients may have written until the stop. etcd replays the log on a copy, and the old data is not changed.
        expect: One file with the newest old data. The cluster serves its clients meanwhile.
        by_hand: cp -a OLD_DATA COPY; etcd --data-dir COPY --force-new-cluster on other ports until it answers; then use COPY/member/snap/db
        on: members
        when: { say: the old data is still unread, not: { text: "{{ outputs.found.unread_on }}", is: "" } }
        danger: changes
        confirm: key
        with: start
        idempotent: true
        may_skip: true
        timeout: 30min
        do:
          - etcd_restore:
              save_old_data: { to: "{{ host.data_dir }}.survived-{{ session.id }}.db", saved: survivor, logs: log, aside: aside, log_aside: log_aside }
            when: has-the-unread-data
            register: old
        gates:
          - files: { exists: { path: "{{ host.data_dir }}.survived-{{ session.id }}.db" } }
            say: the old data was read
            when: has-the-unread-data
            within: 5s

      - id: account
        title: Count the loss
        why: The last page and the report say what the restore has lost.
        expect: The loss that you have agreed to.
        by_hand: firstlight backup diff {{ inputs.source.path }} DATA_DIR.survived-{{ session.id }}.db
        danger: reads
        timeout: 20min
        do:
          - etcd_plan: { account: { among: members, members: seen, sources: found, saved: survivor, old: old, file: "{{ inputs.source.id }}" } }
            register: account

      - id: loses-more
        title: Keep the restored data, although it loses more?
        why: Clients have written between the comparison and the stop. The old data still has these writes.
        expect: You decide which writes matter more, those before the stop or those since the start.
        by_hand: decide
        when: { say: the restore loses more than you have agreed to, not: { text: "{{ outputs.account.more }}", is: "" } }
        warning: "{{ outputs.account.more }}."
        decision:
          headline: "{{ outputs.account.more }}"
          warns: true
          means: With {{ inputs.source.restore.title }}, you lose {{ outputs.account.loss }}. The old data is kept either way.
        danger: reads
        confirm: key
        inputs:
          - id: loses_more
            title: Which data does the cluster keep?
            type: choice
            choices:
              - { choice: keep the restored data, means: you can still read the lost keys from the old data }
              - { choice: put the old data back, means: "loses every write since the restore; needs a phrase" }
            default: keep the restored data

      - id: api-server
        title: Wait for Kubernetes
        why: The API server may be unable to use the restored data. Until that is known, the old data can be put back.
        expect: One API server on these hosts is ready within three minutes.
        by_hand: kubectl get --raw '/readyz?verbose'
        when: { all: [has-api-servers, { not: { text: "{{ inputs.loses_more }}", is: put the old data back } }] }
        danger: reads
        may_skip: true
        timeout: 225s
        do:
          - etcd_restore: { wait_for_kubernetes: { among: members } }
            register: api

      - id: not-ready
        title: Keep the restored data, although Kubernetes is not ready?
        why: "{{ outputs.api.seen }}. After this step, the restore is final."
        expect: Often the settings of the API server need a correction, and the restored data can stay.
        by_hand: read the log of the API server, and decide
        when: { say: Kubernetes is not ready, text: "{{ outputs.api.ready }}", is: "no" }
        decision:
          headline: etcd is up, but Kubernetes is not ready
          warns: true
          means: "{{ outputs.api.seen }}. Before the restore: {{ outputs.diagnosis.headline }}."
        danger: reads
        confirm: key
        inputs:
          - id: not_ready
            title: Which data does the cluster keep?
            type: choice
            choices:
              - { choice: keep the restored data, means: "makes the restore final; you repair the API server" }
              - { choice: put the old data back, means: "loses every write since the restore; needs a phrase" }
            default: keep the restored data

      - id: go-back
        title: Put the old data back
        why: The members stop, and get the data that they had before this session. The restored data is renamed and kept.
        expect: The cluster is as it was before the stop.
        by_hand: decide; the next step does it
        when: goes-back
        decision:
          headline: Put the old data of {{ cluster.name }} back
          means: >-
            The cluster is then as it was before: {{ outputs.diagnosis.headline }}. Its revision goes back, so restart the clients
            that watch for changes afterwards.
          costs: You lose every write since the restore. The restored data is renamed and kept.
        danger: reads
        reminder: Restart the clients that watch {{ cluster.name }}. They may have seen a higher revision, and would miss changes.
        confirm: { type: "lose all writes to {{ cluster.name }} since the restore" }
        do:
          - etcd_restore: { lost: { what: every write between the restore and the return to the old data } }
            register: dropped
        ends:
          when: goes-back
          outcome: the old data is back, in place of {{ inputs.source.restore.title }}

      - id: compare
        title: Compare the members with the restored file
        why: The answers of the members show whether the restore worked.
        expect: At least as many keys as in the restored file ({{ inputs.source.keys }}). Clients may have added some.
        by_hand: etcdctl --endpoints {{ hosts.members.client }} endpoint status -w table
        danger: reads
        settles: [stop, hold, aside, restore, start]
        reminder: "{{ outputs.unlisted.reminder }}"
        abandon: "{{ cluster.name }} keeps the restored data. The old data stays next to it."
        outcome: "restored from {{ inputs.source.restore.title }}, revision {{ inputs.source.revision }}{{ outputs.account.result }}"
        do:
          - tally:
              found: after
              count: { serving: { leader: "yes" } }
              most: revision
            register: now
          - etcd_restore: { lost: { what: "{{ outputs.account.loss }}" } }
            when: { not: { say: no revision is lost, text: "{{ outputs.account.lacks }}", is: "0" } }
            register: loss

  - id: cleanup
    title: Clean up
    always: true
    steps:
      - id: put-back
        title: Remove temporary changes
        why: >-
          After a restore, this removes temporary copies. After an abort, it puts the old data back and starts the members that were
          running before.
        expect: The list of changes is empty. The old data stays next to the new data. Delete it when you are sure that you do not need it.
        by_hand: open the list of changes (u), and undo them, the newest first
        danger: changes
        confirm: key
        with: [begin, start, newer-data, not-served, another-plan, loses-more, not-ready, go-back, abandon]
        idempotent: true
        timeout: 20min
        undo: { unneeded: "this step undoes the others" }
        do:
          - undo: everything

  # The end of the clean-up only reads, and a failed check is its result.
  - id: end
    title: Clean up
    serves: true
    steps:
      - id: serves
        title: Check that every member is up
        why: However this session ended, you need to know whether {{ cluster.name }} is up.
        expect: Every member answers a read that needs the quorum.
        by_hand: etcdctl --endpoints {{ hosts.members.client }} endpoint health
        on: members
        when: { not: { any: [hands-over, only-others-may-serve] } }
        danger: reads
        may_skip: true
        gates:
          - etcd_member: { up: { among: members } }
            say: it is up
            within: 30s
          - etcd_member: { up: { cluster_id: "{{ outputs.founded.cluster_id }}", with_alarm: true } }
            say: it has the restored data
            when: keeps-restored-data
            within: 30s

      - id: serves-now
        title: Record which members are up
        why: The next session does the repair, so this one does not wait for the members.
        expect: The same state as in the diagnosis.
        by_hand: etcdctl --endpoints {{ hosts.members.client }} endpoint health
        on: members
        when: { all: [hands-over, { not: only-others-may-serve }] }
        danger: reads
        may_skip: true
        gates:
          # `doctor` leaves out a gate that has a condition.
          - etcd_member: { up: { among: members } }
            say: it is up
            when: hands-over
            within: 3s

      - id: kubernetes
        title: Check that Kubernetes is up
        why: etcd can be up while the API server cannot use its data, for example without the right encryption key.
        expect: Every API server on these hosts is ready.
        by_hand: kubectl get --raw '/readyz?verbose'
        on: members
        when: { all: [has-api-servers, { not: hands-over }] }
        danger: reads
        may_skip: true
        gates:
          - kubernetes_ready: {}
            say: Kubernetes is ready
            within: 3min

      - id: one-cluster
        title: Check that there is no second cluster
        why: A member that the inventory lacks may have started with its old data.
        expect: Every member that answers has the same cluster id.
        by_hand: etcdctl --endpoints ADDRESS endpoint status -w fields | grep ClusterID, for each member
        when: lacks-members
        danger: reads
        may_skip: true
        degrades: true
        gates:
          - etcd_unlisted: { one_cluster: true }
            say: no second cluster answers
            within: 1s
