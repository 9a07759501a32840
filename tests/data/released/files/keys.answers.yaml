# Replace the signing key: Replace, on keys. This file answers all questions of the session in
# advance. Read every line, and delete what is not true. If an answer is empty, its default counts.
# Values in <>, and a number N, are known only during the session.
format: 1
runbook: keys
mode: recovery
# This file is valid only for this plan.
plan: 383d00ea1808aa2fff049f55c15bbdbc63983bfe03e5a0b0bc6ab1b3c0e40ea6

# Consequences that you accept.
acknowledge:
  only: []

# Answers.
inputs: {}

# Steps that may run without a phrase.
run:
  only:
    # Replace the signing key
    - replace-the-signing-key
    # Make a key
    - make-a-key
    # Use it
    - use-it
    # Undo the changes of this session
    - put-back-changes

# Checklist items that are true.
tick:
  only:
    # Use it: A login works
    - a-login-works

# Confirmation phrases. Type each one yourself.
type: {}

# Steps to skip, as in { step: the reason }. The runbook allows: replace-the-signing-key, make-a-key,
# use-it.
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
