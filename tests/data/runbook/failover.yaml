format: 1
id: own
title: Fail over the orders database
phases:
- title: Fail over the orders database
  steps:
  - title: Fail over the orders database
    instructions: |
      - [Prepare](#prepare)
      - [Switch](#switch)

      Use this page if the **primary** is lost.
    danger: reads
    may_skip: true
- title: 1. Prepare
  steps:
  - title: Tell the on-call team (https://chat.example/on-call)
    instructions: |
      Never do this during a backup.

      1. Tell the [on-call team](https://chat.example/on-call).
    may_skip: true
  - title: Stop the writers
    instructions: |
      Never do this during a backup.

      2. Stop the writers. They retry for
         ten minutes:
         - the shop
           1. web
           2. jobs
         - [ ] No writer is left
    checklist:
    - No writer is left
    may_skip: true
  - title: List the containers on <host>
    instructions: |
      Never do this during a backup.

      3. List the containers on <host>:

         ```sh
         docker ps --format '\{{.Names}}' |
           sort
         ```
    may_skip: true
- title: 2. Switch › Standby
  steps:
  - title: Standby
    instructions: |
      | host | role |
      |---|---|
      | db2 | standby |

      Promote the standby:

          touch promoted

      <pre>
      psql &lt; check.sql
      </pre>

      Start the writers again.
    may_skip: true
- title: Go home
  steps:
  - title: Go home
    may_skip: true
