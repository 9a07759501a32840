# Replaces one etcd member whose data is lost or corrupt, while the others still have a quorum. For etcd 3.4 to 3.7. If there is no
# quorum, use `etcd-restore`. It also adds a host of the inventory that a restore has left out.
format: 1
id: etcd-replace-member
title: Replace a member of etcd
summary: >-
  Removes one member from the cluster, and adds it again without data. It copies everything from the other members, and clients are
  not interrupted.

consequences:
  - id: thin
    text: Until the new member has all data, {{ cluster.name }} can lose its quorum if one more member fails.

needs:
  groups:
    members:
      vars: [member, client, data_dir, settings_file, ca_file, cert_file, key_file]
      optional: [wal_dir, login_file]
      remain: "2"
  services: [etcd]

conditions:
  list-elsewhere: { say: Firstlight cannot edit the list of members, text: "{{ outputs.lost.list }}", is: elsewhere }
  list-in-file: { say: the members are listed in an environment file, text: "{{ outputs.lost.list }}", is: file }
  list-in-configuration: { say: the members are listed in a configuration file, text: "{{ outputs.lost.list }}", is: configuration }
  list-in-manifest: { say: the members are listed in a manifest, text: "{{ outputs.lost.list }}", is: manifest }

# A team's own steps run before these.
points: { before_stop: stop, after_start: serves }

defaults:
  config_management: { among: members }
  edit: { file: "{{ outputs.settings.file }}" }

outline:
  - title: Prepare
    items:
      - title: Look at the cluster
        from: members
        why: >-
          A cluster with a quorum repairs a member without any loss. Only one without it, or with wrong data, needs a
          restore.
        without: You could restore a snapshot, and lose writes for nothing.
      - title: Choose the member
        from: choose
        why: The other members must keep their quorum without it.
        without: Removing a healthy member could stop the cluster.
  - title: Replace
    items:
      - title: Stop it
        from: stop
        why: A running member holds its data open.
        without: It would keep writing to the renamed files.
      - title: Rename its data
        from: aside
        why: A member copies the data of the others only if it has none. The old data is kept.
        without: It would start with its damaged data again.
      - title: Add it again
        from: file
        why: The cluster remembers what the old member has confirmed, so an empty one needs a new id.
        without: The cluster would refuse the member.
      - title: Start it
        from: start
        why: It copies the data from the leader.
        without: The cluster would survive one failure less.
  - title: Clean up
    items:
      - title: Check the result
        from: serves
        why: A running process does not prove that the cluster serves.
        without: You could leave a cluster that takes no writes.

host_columns:
  - title: data
    on: members
    after: { seen: { from: seen, list: rows, show: [data] }, aside: renamed, start: copied }

phases:
  - id: prepare
    title: Prepare
    steps:
      - id: members
        title: Check every member
        why: While one member is replaced, the others must keep the cluster up.
        expect: Every other member has a leader.
        by_hand: etcdctl --endpoints {{ host.client }} endpoint status -w table
        on: members
        danger: reads
        timeout: 3min
        do:
          - etcd_member: { state: {} }
            register: member

      - id: seen
        title: Compare the members
        why: etcd needs a quorum to remove and add members.
        expect: A cluster that has a leader. Otherwise this procedure ends here, and you need etcd-restore.
        by_hand: etcdctl --endpoints {{ hosts.members.client }} endpoint status -w fields; member list; endpoint hashkv
        danger: reads
        do:
          - etcd_diagnosis: { among: members, members: member }
            register: seen
        ends:
          when: { say: the cluster has no quorum, text: "{{ outputs.seen.quorum }}", is: "no" }
          outcome: >-
            nothing was changed: only {{ outputs.seen.with_a_leader }} of {{ outputs.seen.hosts }} members have a leader, which is no
            quorum. To restore the cluster, run: firstlight start etcd-restore
          refusal: true

      - id: choose
        title: Choose the member to replace
        why: Its data is renamed and kept. It then copies all data from the others.
        expect: >-
          The member without a leader, or whose data differs. If only its network or its host is broken, repair that instead.
        by_hand: read the log of the member
        decision:
          headline: "{{ outputs.seen.headline }}"
          means: One member is removed and added again. The others stay up.
          table: { from: seen, list: rows, show: [host, state, data, revision] }
        danger: reads
        confirm: key
        inputs:
          - id: lost
            title: Which member do you want to replace?
            type: host
            group: members
            default: "{{ outputs.seen.suspect }}"

      - id: entry
        title: Find its data and settings
        why: The new member keeps the name and the address of the old one.
        expect: Its name and peer address, as in --initial-cluster.
        by_hand: ls -l {{ host.data_dir }}
        on: { host: "{{ inputs.lost }}" }
        danger: reads
        do:
          - etcd_replace: { settings: {} }
            register: lost
        gates:
          - possible: { plan: {} }
            say: it has what the later steps need
            needs_repair: host
            every: 5s
            within: 30s

      - id: others
        title: Check that the cluster can replace it
        why: >-
          If another member is down too, the cluster can lose its quorum, or etcd refuses to add the member again. Firstlight checks
          every member in etcd's own list, also those that are not in the inventory.
        expect: Every other voting member has a leader.
        by_hand: etcdctl --endpoints {{ hosts.members.client }} member list; endpoint status --cluster -w table
        danger: reads
        timeout: 100s
        warning: "{{ outputs.seen.to_renew }}"
        reminder: "{{ outputs.seen.to_renew }}"
        do:
          - etcd_replace: { possible: { among: members, host: "{{ inputs.lost }}" } }
            register: names

      - include: common/configuration-management.yaml

  - id: replace
    title: Replace
    steps:
      - id: stop
        title: Stop the member
        why: Its data cannot be renamed while it is running.
        expect: No etcd process is left on this host.
        by_hand: "{{ service.etcd.stop }}"
        on: { host: "{{ inputs.lost }}" }
        decision:
          headline: Replace {{ inputs.lost }}
          means: >-
            Firstlight stops it if it runs. In the end, it copies all data from the others.
          facts: [{ as: First, text: "{{ outputs.management.hint }}" }]
          evidence: [{ step: pause-management, as: tools }]
        if_reverted: "{{ outputs.management.if_reverted }}"
        danger: changes
        confirm: { type: "replace {{ inputs.lost }}" }
        idempotent: true
        timeout: 3min
        guard:
          - etcd_replace: { possible: { among: members, host: "{{ inputs.lost }}" } }
            say: the other members keep their quorum
        do:
          - service: { stop: etcd }
        gates:
          - process: { absent: etcd }
            say: no etcd process is running
            stable_for: 2s
          - etcd_member: { stopped: { calls: true } }
            say: the member no longer answers

      - id: aside
        title: Rename its data
        why: With its old data, the member cannot join the cluster again. Firstlight deletes none of it.
        expect: The old directory has a new name, and an empty one is in its place. Snapshots next to `member` stay where they are.
        by_hand: mv {{ host.data_dir }}/member {{ host.data_dir }}/member.old; also the directory of --wal-dir, if there is one
        on: { host: "{{ inputs.lost }}" }
        danger: changes
        confirm: key
        with: stop
        guard:
          - process: { absent: etcd }
            say: etcd does not run
          - etcd_member: { stopped: {} }
            say: no process uses its data
        do:
          - files: { move_aside: { path: "{{ outputs.lost.old }}" } }
            when: { say: the data directory exists, text: "{{ outputs.lost.there }}", is: "yes" }
            register: aside
          - files: { move_aside: { path: "{{ host.wal_dir }}" } }
            when:
              all:
                - not: { text: "{{ host.wal_dir }}", is: "" }
                - { say: the write-ahead log has its own directory, text: "{{ outputs.lost.old_log }}", is: "yes" }
            register: log_aside
        gates:
          - files: { absent: { path: "{{ host.data_dir }}/member/snap" } }
            say: the old data is no longer in place

      - id: file
        title: Find its settings file
        why: While a static pod is stopped, its manifest is in another directory.
        expect: The file that the member is started with.
        by_hand: ls {{ host.settings_file }}
        on: { host: "{{ inputs.lost }}" }
        danger: reads
        do:
          - etcd_replace: { settings: {} }
            register: settings

      - id: settings
        title: Change its settings so that it joins the cluster
        why: Otherwise, a member without data tries to create a new cluster.
        expect: >-
          The settings have the cluster state “existing” and the list of members. You can leave them so: a member that has data ignores
          them.
        by_hand: >-
          start it with --initial-cluster-state=existing and --initial-cluster={{ outputs.names.cluster }}; in a file of variables
          these are ETCD_INITIAL_CLUSTER_STATE and ETCD_INITIAL_CLUSTER
        on: { host: "{{ inputs.lost }}" }
        danger: changes
        confirm: key
        with: stop
        do:
          - edit: { set: { lines: { "ETCD_INITIAL_CLUSTER_STATE=": existing } } }
            when: list-elsewhere
          - edit:
              set:
                lines: { "ETCD_INITIAL_CLUSTER_STATE=": existing, "ETCD_INITIAL_CLUSTER=": "{{ outputs.names.cluster }}" }
            when: list-in-file
          - edit:
              set:
                lines: { "initial-cluster-state: ": existing, "initial-cluster: ": "{{ outputs.names.cluster }}" }
            when: list-in-configuration
          # kubelet reads every file in its directory as a manifest, so the backup must be somewhere else.
          - edit:
              set:
                lines: { "- --initial-cluster-state=": existing, "- --initial-cluster=": "{{ outputs.names.cluster }}" }
                keep: "{{ host.data_dir }}.manifest-{{ session.id }}"
            when: list-in-manifest
        gates:
          - edit: { has: { lines: { "ETCD_INITIAL_CLUSTER_STATE=": existing } } }
            when: { any: [list-elsewhere, list-in-file] }
            say: it will join the cluster
          - edit: { has: { lines: { "initial-cluster-state: ": existing } } }
            when: list-in-configuration
            say: it will join the cluster
          - edit: { has: { lines: { "- --initial-cluster-state=": existing } } }
            when: list-in-manifest
            say: it will join the cluster

      - id: again
        title: Remove it from the cluster, and add it again
        why: Without its data, the member needs a new ID. etcd gives it one when it is added.
        expect: etcd lists it as unstarted.
        by_hand: >-
          etcdctl --endpoints {{ host.client }} member list; member remove ID; member add {{ inputs.lost }} --peer-urls=ADDRESS
        on: { host: "{{ outputs.names.helper }}" }
        danger: changes
        confirm: key
        with: stop
        idempotent: true
        undo: { none: "its old data has an ID that the cluster no longer accepts; start it without data, and it joins" }
        settles: [aside, settings]
        do:
          - etcd_replace: { rejoin: { member: "{{ outputs.lost.member }}", learner: "{{ outputs.names.learner }}" } }
        gates:
          - etcd_member: { up: {} }
            say: the other members have a leader

      - id: start
        title: Start it
        why: It copies all data from the leader. This can take minutes if the database is large.
        expect: It follows the leader.
        by_hand: "{{ service.etcd.start }}"
        on: { host: "{{ inputs.lost }}" }
        danger: changes
        confirm: key
        with: stop
        idempotent: true
        outcome: "{{ inputs.lost }} was replaced"
        undo: { unneeded: "the member is supposed to run" }
        settles: [stop]
        do:
          - etcd_restore: { own: { user: "{{ outputs.member.user }}" } }
          - service: { start: etcd }
        gates:
          - etcd_member: { up: {} }
            say: it is up, and follows the leader
            stable_for: 2s
            within: 5min

      - id: promote
        title: Give it a vote
        why: It joined as a learner, because the cluster would have had no quorum while it copied the data.
        expect: etcd lists it as a full member.
        by_hand: etcdctl --endpoints {{ host.client }} member list; member promote ID
        on: { host: "{{ outputs.names.helper }}" }
        when: { say: the member joins as a learner, text: "{{ outputs.names.promote }}", is: "yes" }
        danger: changes
        confirm: key
        with: stop
        idempotent: true
        timeout: 5min
        undo: { unneeded: "the member is supposed to vote" }
        do:
          - etcd_replace: { promote: { member: "{{ outputs.lost.member }}" } }
        gates:
          - etcd_member: { up: {} }
            say: the cluster has its quorum

  - id: end
    title: Clean up
    serves: true
    steps:
      - id: serves
        title: Check that every member is up
        why: The cluster has its full fault tolerance again only when every member follows the leader.
        expect: Every member answers a read that needs the quorum.
        by_hand: etcdctl --endpoints {{ hosts.members.client }} endpoint health
        on: members
        danger: reads
        may_skip: true
        gates:
          - etcd_member: { up: { among: members } }
            say: it is up
            within: 30s

      - id: kubernetes
        title: Check that Kubernetes is up
        why: etcd can be up while the API server cannot use its data, for example without the right encryption key.
        expect: Every API server on these hosts is ready.
        by_hand: kubectl get --raw '/readyz?verbose'
        on: members
        when:
          say: the hosts have API servers of Kubernetes
          all: [{ text: "{{ outputs.seen.api_servers }}", known: true }, { text: "{{ outputs.seen.api_servers }}", at_least: "1" }]
        danger: reads
        may_skip: true
        gates:
          - kubernetes_ready: {}
            say: Kubernetes is ready
            within: 3min
