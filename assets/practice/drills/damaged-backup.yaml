# The newest backup is damaged after the trainee has chosen a plan.
format: 1
surprises:
  - while: move-aside
    event: newest-backup-damaged
