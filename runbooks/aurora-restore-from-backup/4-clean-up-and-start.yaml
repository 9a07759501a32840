# Clean up: undo the temporary changes, and start the schedulers normally.
#
# These steps also run after an abort or an early end. The schedulers start only if a quorum has the right state, because
# a start with a blank log would orphan every task.

- id: stop-for-cleanup
  title: Stop every scheduler again
  why: >-
    All schedulers change their flags together. If one is still isolated from Mesos, it could become leader, and
    stay unregistered for six hours.
  expect: No process and no open port on any host.
  by_hand: "{{ service.scheduler.stop }}"
  on: schedulers
  when: has_changed
  if_reverted: "{{ outputs.management.if_reverted }}"
  danger: changes
  confirm: key
  with: [commit, allow-start, set-lost-aside, decide-again, bring-back, keep-other, abandon]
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
  on_paper: |-
    # Remove your firewall rules, if you have set any. The next step puts the flags back.
  when: has_changed
  danger: changes
  confirm: key
  with: [commit, allow-start, set-lost-aside, decide-again, bring-back, keep-other, abandon]
  idempotent: true
  undo: { unneeded: "this step is the undo" }
  guard:
    - process: { absent_everywhere: { service: scheduler, group: schedulers } }
      say: no scheduler runs on any host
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
  on_paper: |-
    sudo mv {{ host.flags_file }}.original {{ host.flags_file }}
    # If its start is still blocked:
    {{ service.scheduler.release }}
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
  with: [commit, allow-start, set-lost-aside, decide-again, bring-back, keep-other, abandon]
  undo: { unneeded: "a scheduler that starts with the old log would delete part of it" }
  guard:
    - process: { absent_everywhere: { service: scheduler, group: schedulers } }
      say: no scheduler runs on any host
    - replica: { unlocked: true, unchanged: "{{ outputs.last.state }}" }
      say: the log is unlocked, and as it was checked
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
      say: no scheduler runs on any host
    - replica: { unlocked: true, unchanged: "{{ outputs.last.state }}" }
      say: the log is unlocked, and as it was checked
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
      {{ cluster.name }} is down. Its schedulers are stopped, and must not start:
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
      say: no scheduler runs on any host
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
  unless: { all: [runs_to_the_end, starts_direct_log] }
  danger: reads
  may_skip: true
  timeout: 300s
  do:
    - unknown_tasks: { replicas: last }
      register: unknown

- id: start-normal
  title: Start every scheduler normally
  why: >-
    The schedulers now reach the Mesos master, and adopt the tasks in their log. Some time later,
    Aurora KILLS all others. After a restore, these are the tasks that are not in the backup. A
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
    Restart its scheduler last, also if it runs already:

    {{ service.scheduler.stop }} ;

    {{ service.scheduler.start }}
  guard:
    - service: { free: {} }
      say: its start is not blocked
    - flags: { file: { has: { mesos_master_address: "{{ cluster.mesos_master_address }}" } } }
      say: the flags file has the real master address
    - port: { master_at: "{{ cluster.mesos_master_address }}" }
      say: the real master address answers
    - unlisted_schedulers: { starting: true }
      say: no scheduler outside the inventory interferes
    - log_fits:
        service: scheduler
        among: schedulers
        path_var: log_dir
        quorum: "{{ cluster.quorum }}"
        judged: last
        running: before
        brought_back: final
      say: the logs have the state that was checked
  do:
    # If this step runs again, a scheduler that gave up still has its process, and a start would do nothing.
    - service: { stop_unwatched: scheduler }
    - { first_start: {}, when: starts_direct_log, register: before_start }
    - service: { start: scheduler }
  gates:
    - flags: { running: { log: "{{ host.log_file }}", has: { mesos_master_address: "{{ cluster.mesos_master_address }}" } } }
      say: it was started with the real master address
      within: 120s
    - port: { open: "{{ host.http_at }}" }
      say: its HTTP port accepts connections
      # A leader that cannot load the new log closes it. The next step finds out why.
      when: { all: [runs_to_the_end, { not: starts_direct_log }] }
      within: 120s
    - log_path: {}
      say: it uses no other log than the inventory's
      within: 120s
