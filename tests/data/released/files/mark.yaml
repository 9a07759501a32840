# yaml-language-server: $schema=runbook.schema.json
# `firstlight manual runbooks` shows how to write a runbook. `firstlight lint mark` checks this one.
format: 1
id: mark
title: What it does, in one line
summary: What happens, for someone who reads it for the first time at 3 a.m.

# You acknowledge these before the first step.
consequences:
  - What users of {{ cluster.name }} cannot do in the meantime.

phases:
  - id: look
    title: Check
    steps:
      # A step needs only a title. Without `do`, a person does it, and Firstlight shows `by_hand`.
      - title: Tell the team
        by_hand: Write in the incident channel that you begin.
        danger: reads

      # Start with checks. Change something only after a person has decided.
      - id: room
        title: Check the free disk space
        why: Why this is checked.
        expect: What is good, and what is not.
        by_hand: df -h {{ host.dir }}
        # It runs on each host of this group of the inventory, which also has `dir`. Without `on` it runs on your machine.
        on: servers
        danger: reads
        do:
          - command:
              shell: df -P {{ host.dir }} | awk 'NR == 2 { print "{\"used\":", $5 + 0, ", \"seen\":", "\"" $5 " used\"}" }'
              # Fails if any command fails. Without it, only the last one counts: here `awk`, not `df`.
              strict: true
              reads: true
              capture: json
              prints: [used, seen]
            # Later steps use the result as `outputs.room.used`.
            register: room

      - id: decide
        title: Continue?
        why: The next step changes the servers.
        expect: “stop here” changes nothing.
        by_hand: Decide, and write down why.
        danger: reads
        confirm: key
        inputs:
          - id: go
            title: What do you want to do?
            type: choice
            choices:
              - { choice: go on, means: marks each server }
              - { choice: stop here, means: changes nothing }
            default: stop here
        ends:
          when: { text: "{{ inputs.go }}", is: stop here }
          outcome: stopped by you before any change

  - id: change
    title: Change
    steps:
      - id: mark
        title: Mark each server
        why: What this is for, and what breaks if it goes wrong.
        expect: The file is there on every server.
        by_hand: touch {{ host.dir }}/marked
        on: servers
        danger: changes
        # `{ type: … }` asks for a typed phrase instead. A step that destroys something needs one.
        confirm: key
        # True if the step can safely run twice.
        idempotent: true
        do:
          - command: { argv: [touch, "{{ host.dir }}/marked"] }
        # How Firstlight undoes it after an abort (A in the wizard).
        undo:
          - files: { remove: { path: "{{ host.dir }}/marked" } }
        # The step is complete only if these checks pass.
        gates:
          - files: { exists: { path: "{{ host.dir }}/marked" } }
            say: the server is marked

  - id: end
    title: Finish
    steps:
      - id: keep
        title: Keep the marks
        why: How you can tell that the work is done.
        expect: The file is there on every server.
        by_hand: ls {{ host.dir }}/marked
        on: servers
        danger: reads
        gates:
          - files: { exists: { path: "{{ host.dir }}/marked" } }
            say: the server is marked
        # The changes of these steps stay from here on. Without `settles` they count as unfinished even after a successful run, and
        # the next run on the cluster is refused.
        settles: [mark]
