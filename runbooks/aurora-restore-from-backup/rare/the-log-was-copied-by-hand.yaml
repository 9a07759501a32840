# Someone has copied a log to the hosts. If the copies are good, they count as the recovered log.

- id: hand-copies
  title: Read the copies that were made by hand
  why: If they are not good, this session can still restore a backup.
  expect: The same positions and the same snapshot on every host.
  by_hand: "firstlight log inspect DIRECTORY…   # copies of all log directories"
  on: schedulers
  danger: reads
  timeout: 300s
  do:
    - { replica: {}, register: hand_copies }

- id: judge-hand-copies
  title: Diagnose the copies that were made by hand
  why: Two blank replicas would overrule the good one without a message.
  expect: A quorum has the recovered log.
  by_hand: Compare what you read in the directories.
  danger: reads
  do:
    - verdict: { replicas: hand_copies, brought_back: final, stopped: true }
      register: by_hand
