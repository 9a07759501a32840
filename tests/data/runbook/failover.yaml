format: 1
id: own
title: Fail over the orders database
summary: Use this page if the primary is lost.
phases:
- title: Prepare
  steps:
  - title: Tell the on-call team (https://chat.example/on-call)
    why: Never do this during a backup.
    may_skip: true
  - title: Stop the writers
    by_hand: |-
      Stop the writers. They retry for ten minutes:
      - the shop
        1. web
        2. jobs
    checklist:
    - No writer is left
    may_skip: true
  - title: List the containers on <host>
    by_hand: |-
      docker ps --format '\{{.Names}}' |
        sort
    may_skip: true
- title: 'Switch: Standby'
  steps:
  - title: Promote the standby
    why: |-
      | host | role
      | db2 | standby
    by_hand: |-
      touch promoted
      psql < check.sql
    may_skip: true
  - title: Start the writers again
    may_skip: true
- title: Go home
  steps:
  - title: Go home
    may_skip: true
