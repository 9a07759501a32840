# Someone has committed a backup by hand since this session stopped the schedulers.

- id: other-stays
  title: Leave the old logs renamed
  why: Next to the restored log, an old one could win an election, and undo the restore.
  expect: An abort no longer puts the old logs back. They are kept.
  by_hand: Nothing.
  danger: reads
  settles: [move-aside]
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
