# Fail over the shop, on failover. This file answers all questions of the session in advance. Read
# every line, and delete what is not true. If an answer is empty, its default counts. Values in <>,
# and a number N, are known only during the session.
format: 1
runbook: failover
mode: recovery
# This file is valid only for this plan.
plan: b63cc6d358383feb3a99c4d7cf16dd9bd5b00322dfc9da1c356f17b0bd39a95d

# Consequences that you accept.
acknowledge:
  only: []

# Answers.
inputs: {}

# Steps that may run without a phrase.
run:
  only:
    # Fail over the shop
    - fail-over-the-shop
    # Tell the support team
    - tell-the-support-team
    # Check the standby
    - check-the-standby
    # Check the standby
    - check-the-standby-4
    # Switch
    - switch
    # Undo the changes of this session
    - put-back-changes

# Checklist items that are true.
tick:
  only:
    # Tell the support team: Somebody has answered
    - somebody-has-answered

# Confirmation phrases. Type each one yourself.
type: {}

# Steps to skip, as in { step: the reason }. The runbook allows: fail-over-the-shop,
# tell-the-support-team, check-the-standby, check-the-standby-4, switch.
skip: {}

# Steps whose failed checks count as passed, as in { step: the reason }.
override: {}

# Dead hosts, as in { host: the reason }. The session excludes them if enough others remain.
leave_out: {}

# Hosts where SIGKILL may end a service that ignores its stop command, as in { host: the reason }.
kill: {}

# How often a failed action runs again, and the longest wait for the checks of one step.
retries: 0
wait: 10min
