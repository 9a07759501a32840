# Restore: elect a leader.
#
# Aurora's page, "Restore from backup": find the leading scheduler.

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
    - port: { reached: "{{ host.http_at }}" }
      say: you get through
      within: 120s
    - port: { shut_from: { at: "{{ host.outside_at }}", from: "{{ cluster.outside }}", open: "{{ host.http_at }}" } }
      say: machines outside are refused
      when: { say: the inventory names a machine outside, not: { text: "{{ cluster.outside }}", is: [none] } }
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
  explain: { start_log: { all: { since: isolated_start } } }

- id: leader-ready
  title: Check that the leader is ready
  why: A scheduler calls itself leader before it has read its log. Until then it refuses to commit.
  expect: Its storage answers, it is not registered, and no backup is staged.
  by_hand: |-
    # aurora_admin finds no isolated leader through ZooKeeper, so give it the address.
    # Take auth_mechanism from your own clusters.json, such as KERBEROS.
    mkdir -p ~/isolated
    echo '[{"name": "isolated", "scheduler_uri": "{{ host.api_url }}", "auth_mechanism": "UNAUTHENTICATED"}]' > ~/isolated/clusters.json
    # This must say that no backup is loaded:
    AURORA_CONFIG_ROOT=~/isolated aurora_admin scheduler_print_recovery_tasks --bypass-leader-redirect isolated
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
