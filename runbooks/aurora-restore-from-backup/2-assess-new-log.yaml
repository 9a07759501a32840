# Assess log damage: replace the lost log with an empty one.
#
# A scheduler with an empty log kills every task as soon as it reaches the Mesos master. So the schedulers are isolated
# first, and the isolation is proved before a new log exists. The old logs are only renamed.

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
  unless: writes_whole_log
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
  unless: writes_whole_log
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
  unless: writes_whole_log
  decision:
    headline: Reinitialize the replicated log
    means: The old logs are renamed and kept.
    costs: "{{ session.unread }} IS BACK. Before the commit, Firstlight reads its log, and offers the changes that it has."
  danger: destroys
  confirm: { type: "move the log of {{ cluster.name }} aside" }
  undo: inverse
  guard:
    - process: { absent_everywhere: { service: scheduler, group: schedulers } }
      say: no scheduler runs on any host
    - flags: { file: { where_given: { cluster_name: "{{ cluster.name }}", native_log_file_path: "{{ host.log_dir }}" } } }
      say: the flags file matches the inventory
    - replica: { unlocked: true, unchanged: "{{ outputs.stopped.state }}" }
      say: the log is unlocked, and as it was checked
  do:
    - files: { move_aside: { path: "{{ host.log_dir }}" } }
      register: aside
  gates:
    - files: { exists: { path: "{{ outputs.aside.to }}" } }
      say: the old log is kept
    # Puppet or Chef may initialize a blank log there at once.
    - replica: { blank: true }
      say: no old data is left in the log's directory
  watch:
    isolation: { running: {} }
    stops: scheduler
    until: commit
    on_leave:
      block: hold
      risk: >-
        The logs are empty. If Puppet or a colleague starts the schedulers with their usual flags, Aurora forgets every job,
        and all running tasks are orphaned.
  on_return: >-
    Its scheduler must not run with its old log. Stop it if it runs, and rename that log;
    do not initialize a new one. Without a log, the scheduler copies it from the others:

    {{ service.scheduler.stop }} ;

    sudo mv {{ host.log_dir }} {{ host.log_dir }}.old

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
  unless: writes_whole_log
  danger: changes
  confirm: key
  with: move-aside
  idempotent: true
  timeout: 3min
  undo: { unneeded: "the scheduler is stopped again" }
  do:
    - { service: { release: {} }, when: lifts_block }
    - isolation: { try: { held: true } }
      register: trial
    - service: { stop_unwatched: scheduler }
    - isolation: { clear: {} }
  gates:
    - isolation: { tried: trial }
      say: it runs isolated from Mesos
      may_override: false
      within: 1s

- id: hold-again
  title: Forbid starts again
  why: A scheduler must not start while its new log is being written.
  expect: No process, and a file next to each log directory that says who blocks the start.
  by_hand: |-
    {{ service.scheduler.stop }}
    {{ service.scheduler.hold }}
  on: schedulers
  when: replaces_log
  unless: writes_whole_log
  if_reverted: "{{ outputs.management.if_reverted }}"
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
  unless: keeps_recovered_log
  danger: reads
  do:
    - log_begin: { replicas: stopped, aside: aside, quorum: quorum, logs: logs, route: "{{ inputs.route }}" }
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
  unless: writes_whole_log
  danger: changes
  confirm: key
  with: move-aside
  undo: { unneeded: "restoring the old log moves the new one away" }
  guard:
    - process: { absent_everywhere: { service: scheduler, group: schedulers } }
      say: no scheduler runs on any host
    # The action checks its status: another program may have initialized the log correctly in the meantime.
    - replica: { unlocked: true }
      say: the log's lock is free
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
  title: Allow starts again
  why: Every replica is complete, blank and voting. The next step starts the schedulers, and they cannot run behind this block.
  expect: >-
    The files that block the start are gone, and the service managers may start the schedulers again. No scheduler
    starts yet.
  by_hand: |-
    {{ service.scheduler.release }}
    sudo rm {{ host.log_dir }}.held
  on_paper: |-
    {{ service.scheduler.release }}
  on: schedulers
  when: lifts_block
  unless: writes_whole_log
  danger: changes
  confirm: key
  with: move-aside
  idempotent: true
  settles: [hold]
  undo: { unneeded: "the next step starts the schedulers" }
  guard:
    - replica: { status: VOTING, blank: true }
      say: the replica votes, and is blank
  do:
    - service: { release: {} }
  gates:
    - service: { free: {} }
      say: its start is not blocked
