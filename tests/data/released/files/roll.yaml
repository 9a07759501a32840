format: 1
id: roll
title: Restart the shop, host by host
consequences: [One server at a time is closed.]
phases:
  - title: Prepare
    steps:
      - title: Check that every server has stock
        on: servers
        danger: reads
        gates: [files: { exists: { path: "{{ host.dir }}/stock" } }]
  - title: Restart
    steps:
      - on: servers
        order: one_at_a_time
        steps:
          - id: close
            title: Close it
            danger: changes
            confirm: key
            idempotent: true
            inputs:
              - { id: sign, title: What does the sign say?, type: text, default: back soon }
            do: [edit: { write: { file: "{{ host.dir }}/closed", text: "{{ inputs.sign }}" } }]
            gates: [files: { exists: { path: "{{ host.dir }}/closed" } }]
          - id: open
            title: Open it
            danger: changes
            confirm: key
            with: close
            idempotent: true
            undo: { unneeded: an open shop does no harm }
            do: [command: { argv: [mv, "{{ host.dir }}/closed", "{{ host.dir }}/last-sign"] }]
            gates:
              - { files: { exists: { path: "{{ host.dir }}/healthy" } }, within: 2s }
            settles: [close, open]
