# yaml-language-server: $schema=runbook.schema.json
# A person does each step. Firstlight shows `instructions`, and runs a block of them only if the person asks.
format: 1
id: keys
title: 'Replace the signing key: Replace'
phases:
- title: Replace the signing key
  steps:
  - title: Replace the signing key
    instructions: |
      > [!WARNING]
      >
      > Everybody has to log in again.
    danger: reads
    may_skip: true
- title: Replace
  steps:
  - title: Make a key
    instructions: |
      On the first server only:

      1. Make a key.

         ```sh
         shopctl key new --name "\{{ date }}"
         ```
    may_skip: true
  - title: Use it
    instructions: |
      On the first server only:

      2. Use it.
         - [ ] A login works
    checklist:
    - A login works
    may_skip: true
