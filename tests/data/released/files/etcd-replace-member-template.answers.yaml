# Replace a member of etcd, on practice-etcd. This file answers all questions of the session in
# advance. Read every line, and delete what is not true. If an answer is empty, its default counts.
# Values in <>, and a number N, are known only during the session.
format: 1
runbook: etcd-replace-member
mode: recovery
# This file is valid only for this plan. `firstlight plan --digest` prints the current digest.
plan: 5b91ffe467324763a7c1c3c9208438300d1aff7267e83c68fe22567600f18c8f

# Consequences that you accept.
acknowledge:
  only:
    # Until the new member has all data, practice-etcd can lose its quorum if one more member fails.
    - thin

# Answers.
inputs:
  # Choose the member to replace: Which member do you want to replace? [a host of members; default:
  # <outputs.seen.suspect>]
  lost: ""

# Steps that may run without a phrase.
run:
  only:
    # Choose the member to replace
    - choose
    # Pause configuration management
    - pause-management
    # Rename its data
    - aside
    # Change its settings so that it joins the cluster
    - settings
    # Remove it from the cluster, and add it again
    - again
    # Start it
    - start
    # Give it a vote
    - promote
    # Undo the changes of this session
    - put-back-changes

# Checklist items that are true.
tick:
  only: []

# Confirmation phrases. Type each one yourself. If a phrase is missing, the run stops at its step, or
# does not start if it is sure to need it.
type:
  # Stop the member: type “replace <inputs.lost>”
  stop: ""

# Steps to skip, as in { step: the reason }. The runbook allows: team.tell-the-chat,
# team.silence-the-pager, serves, kubernetes, team.check-the-shop, team.end.undo,
# team.tell-the-result.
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
