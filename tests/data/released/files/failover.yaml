# yaml-language-server: $schema=runbook.schema.json
# A person does each step. Firstlight shows `instructions`, and runs a block of them only if the person asks.
format: 1
id: failover
title: Fail over the shop
phases:
- title: Fail over the shop
  steps:
  - title: Fail over the shop
    instructions: |
      Use this if the primary is gone.
    danger: reads
    may_skip: true
- title: Prepare
  steps:
  - title: Tell the support team
    instructions: |
      1. Tell the support team
         - [ ] Somebody has answered
    checklist:
    - Somebody has answered
    may_skip: true
  - title: Check the standby
    instructions: |
      2. Check the standby
    may_skip: true
  - title: Check the standby
    instructions: |
      3. Check the standby
    may_skip: true
- title: Switch
  steps:
  - title: Switch
    instructions: |
      Promote the standby, and wait until it accepts writes:

      ```sh
      pg_ctl promote -D /srv/db
      ```

      - Change the DNS name (db.example.org)
    may_skip: true
