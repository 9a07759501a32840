format: 1
id: rotate
title: Begin a new year of orders
consequences: [The old orders are renamed.]
conditions:
  keeps-none: { say: you chose a new directory, text: "{{ inputs.way }}", is: new }
phases:
  - title: Prepare
    steps:
      - id: decide
        title: Choose a way
        decision: { headline: Which way? }
        inputs:
          - id: way
            title: Which way?
            type: choice
            columns: [orders]
            choices:
              - { choice: new, means: empty, cells: ["0"], does: Renames the orders and begins with an empty directory. }
              - { choice: none, means: unchanged, cells: ["1"], does: Changes nothing. }
            default: new
        ends: { when: { not: keeps-none }, outcome: nothing was changed, refusal: true }
      - id: ready
        title: Check that the later steps can run
        on: servers
        gates:
          - possible: { plan: {} }
  - title: Switch
    steps:
      - id: rename
        title: Rename the orders
        on: servers
        danger: changes
        confirm: { type: "rotate {{ cluster.name }}" }
        planned: [{ when: keeps-none }]
        leaves: The old orders are renamed, and kept.
        do:
          - { files: { move_aside: { path: "{{ host.dir }}/orders" } }, register: old }
        gates:
          - files: { exists: { path: "{{ host.dir }}/rotated" } }
            within: 2s
      - title: Look at the orders
        danger: reads
        settles: [rename]
