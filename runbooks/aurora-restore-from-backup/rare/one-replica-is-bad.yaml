# A quorum has the right state, but one log is damaged or conflicts with it.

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
  when: { say: a replica outside the quorum is bad, text: "{{ outputs.meant.decision }}", is: [one_replica] }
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
      when: { say: a start would delete data, text: "{{ outputs.last.start_loses }}", is: ["yes"] }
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
  when: { say: one log conflicts with the others, text: "{{ outputs.meant.contrary }}", is: [one] }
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
