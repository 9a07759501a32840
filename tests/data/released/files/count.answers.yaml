# Count the stock by hand, on depot. This file answers all questions of the session in advance. Read
# every line, and delete what is not true. If an answer is empty, its default counts. Values in <>,
# and a number N, are known only during the session.
format: 1
runbook: count
mode: recovery
# This file is valid only for this plan. `firstlight plan --digest` prints the current digest.
plan: 6322f952e96dd94ca2a8a4592c7cd26a9c7b5719c75d36a634ed37deec95080d

# Consequences that you accept.
acknowledge:
  only: []

# Answers.
inputs: {}

# Steps that may run without a phrase.
run:
  only:
    # Count the stock
    - count
    # Write a note
    - note
    # Look at the numbers
    - look
    # Undo the changes of this session
    - put-back-changes

# Checklist items that are true.
tick:
  only: []

# Confirmation phrases. Type each one yourself. If a phrase is missing, the run stops at its step, or
# does not start if it is sure to need it.
type: {}

# Steps to skip, with the reason. This runbook allows none.
skip: {}

# Steps whose failed checks count as passed, as in { step: the reason }. A reason here or in `skip`
# also counts for the check that predicts the failure. It cannot waive a safety check.
override: {}

# Dead hosts, as in { host: the reason }. The session excludes them if enough others remain. Also
# name silent members of the cluster that the inventory lacks.
leave_out: {}

# Hosts where SIGKILL may end a service that ignores its stop command, as in { host: the reason }.
kill: {}

# How often a failed action runs again, and the longest wait for the checks of one step. After a
# resume, a failed action gets one more attempt. If a service is slow to start, each attempt waits
# this long, and does not restart it.
retries: 0
wait: 10min
