# Restore: check the copies of the recovered log.
#
# Each result ends the procedure early. The clean-up still runs, and starts the schedulers if the copies are good.
# Good copies also end the undo: the phrase of `set-lost-aside` has confirmed that.

conditions:
  copies_are_good: { say: every copy is good, text: "{{ outputs.copied.decision }}", is: [healthy, not_the_log] }
  one_copy_is_bad: { say: only a quorum of the copies is good, text: "{{ outputs.copied.decision }}", is: [one_replica] }

steps:
- id: judge-copies
  title: Diagnose the copies
  why: The schedulers start with these logs next. Two blank replicas would overrule the good one without a message.
  expect: >-
    The log is healthy on every replica. The session then ends, and its cleanup starts the schedulers. Older
    messages in the schedulers' logs do not count here.
  by_hand: Compare what you read in the directories.
  danger: reads
  do:
    - verdict: { replicas: copies, brought_back: final, stopped: true }
      register: copied

- id: copies-hold
  title: Keep the recovered log
  why: Every replica has the recovered log. The old logs stay renamed.
  expect: The session ends, and its cleanup starts the schedulers.
  by_hand: There is nothing to do.
  on: schedulers
  when: copies_are_good
  danger: reads
  # The undo ends here, without another question.
  settles: [set-lost-aside, copy-log]
  gates:
    - replica: { unlocked: true }
      say: the log's lock is free
  ends:
    when: copies_are_good
    outcome: >-
      the log was recovered from {{ outputs.rebuilt.from }}; no backup was restored. Lost: {{ outputs.rebuilt.loses }}

- id: copies-suffice
  title: Start although one replica lacks the log?
  why: >-
    The log is recovered: a quorum of replicas has it. One replica does not have it yet.
    {{ outputs.copied.reason }}
  expect: >-
    If you go on, this session ends, and its cleanup starts the schedulers. It is better to write the log to the
    last host too. To do that, go back to “Recover the log, or restore a backup?”.
  by_hand: Compare the directories with that of {{ outputs.final.host }}.
  when: one_copy_is_bad
  danger: reads
  checklist:
    - id: quorum-suffices
      text: Start the schedulers although one replica does not have the recovered log.
  confirm: key
  settles: [set-lost-aside, copy-log]
  ends:
    when: one_copy_is_bad
    outcome: >-
      the log was recovered on a quorum of hosts; no backup was restored. Lost: {{ outputs.rebuilt.loses }}

# The session gets here only if neither step above has ended it.
- id: copies-differ
  title: Take the copies back
  why: "The logs on the hosts are not the recovered one: {{ outputs.copied.headline }}. {{ outputs.copied.reason }}"
  expect: The session ends, and puts the old logs back. The next one can try again, or restore a backup.
  by_hand: Rename every new log. Only then put the old ones back.
  decision:
    headline: "The copies are not good: {{ outputs.copied.headline }}"
    warns: true
    means: "{{ outputs.copied.reason }}. Firstlight undoes its changes, and begins again with the diagnosis."
  danger: reads
  confirm: key
  ends: { when: keeps_recovered_log, outcome: the copies of the recovered log were not good, then: aurora-restore-from-backup }
