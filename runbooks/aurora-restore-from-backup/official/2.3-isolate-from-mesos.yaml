# Assess log damage: isolate the schedulers from Mesos.
#
# Aurora's page, "Preparation": block the users, and change the flags. If a scheduler with an empty log reaches the Mesos
# master, it registers as a new framework, and every running task is orphaned. With an incomplete log, it kills the tasks
# that it does not know. The page then starts the schedulers; here they never run with the old log, because a start can
# delete what is left of it.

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
  leaves: The schedulers are stopped, and isolated from Mesos. No log is changed yet.
  why: >-
    A scheduler without the right log orphans or kills the running tasks, as soon as it reaches the Mesos master.
    It must therefore not find the master, must not give up waiting for it, and must not clean up.
  expect: >-
    Only the lines of these flags change, and the original is kept. The value is 360mins, because the
    scheduler refuses 360min. The new master address has a path, and nothing answers there.
  by_hand: |-
    sudo cp -a {{ host.flags_file }} {{ host.flags_file }}.original
    # Edit the file. Change the lines that set these flags now,
    # even if a variable has another name:
    #   mesos_master_address={{ cluster.prepared_master_address }}
    #   max_registration_delay=360mins
    #   reconciliation_initial_delay=365days   (0.9 and later)
    #   no gc_executor_path
    # A scheduler does not start if a flag is given twice.
  on: schedulers
  if_reverted: "{{ outputs.management.if_reverted }}"
  danger: changes
  confirm: key
  with: stop-schedulers
  idempotent: true
  holds_until: put-back
  undo: inverse
  guard:
    - process: { absent_everywhere: { service: scheduler, group: schedulers } }
      say: no scheduler runs on any host
    - flags: { file: { where_given: { cluster_name: "{{ cluster.name }}" } } }
      say: the flags file matches the inventory
    - port: { no_master_at: "{{ cluster.prepared_master_address }}" }
      say: nothing answers at the new master address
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
