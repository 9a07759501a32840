# Restart the shop, host by host, on shop. This file answers all questions of the session in advance.
# Read every line, and delete what is not true. If an answer is empty, its default counts. Values in
# <>, and a number N, are known only during the session.
format: 1
runbook: roll
mode: recovery
# This file is valid only for this plan. `firstlight plan --digest` prints the current digest.
plan: d40f9e3ae26f44ad307d81eefdc7dc069dbaf50b4ed78d04a4b352f2ea2aca68

# Consequences that you accept.
acknowledge:
  only:
    # One server at a time is closed.
    - one-server-at-a-time-is-closed

# Answers.
inputs:
  # Close it (a, 1 of 2): What does the sign say? [any text; default: back soon]
  sign@a: "back soon"
  # Close it (b, 2 of 2): What does the sign say? [any text; default: back soon]
  sign@b: "back soon"

# Steps that may run without a phrase.
run:
  only:
    # Close it (a, 1 of 2)
    - close@a
    # Open it (a, 1 of 2)
    - open@a
    # Close it (b, 2 of 2)
    - close@b
    # Open it (b, 2 of 2)
    - open@b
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
wait: 5s
abort_after: close@b
