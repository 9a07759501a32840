format: 1
id: move
title: Move the shop to a new price list
consequences: [Customers see other prices.]
phases:
  - title: Prepare
    steps:
      # The steps before the first change.
      - id: tell
        title: Tell the support team
        why: Customers will ask about the new prices.
        danger: reads
        may_skip: true
        instructions: |
          Write in the **support** channel of {{ cluster.name }}:

          ```text
          New prices in five minutes.
          ```

          > [!WARNING]
          > Do not name the prices.
      - id: early
        title: Choose the list
        inputs:
          - { id: planned, title: Which list?, type: choice, choices: [summer, winter], default: summer }
      - id: look
        title: Look at the stock
        on: servers
        do:
          - command: { argv: [cat, "{{ host.dir }}/stock"], reads: true }
        watch: { files: { exists: { path: "{{ host.dir }}/stock" } }, until: final }
  - title: Switch
    steps:
      - id: final
        title: Confirm the list
        with: early
        inputs:
          - id: list
            title: Which list?
            type: choice
            choices: [summer, winter]
            default: summer
            agreed: { answer: "{{ inputs.planned }}", unattended: { mode: recovery } }
      - id: write
        title: Write the settings
        on: servers
        danger: changes
        confirm: { type: "move {{ cluster.name }}" }
        do:
          - edit: { set: { file: "{{ host.dir }}/shop.ini", section: prices, lines: { list: "{{ inputs.list }}" } } }
        gates:
          - files: { exists: { path: "{{ host.dir }}/ready" } }
            may_override: false
            within: 2s
      - title: Look at the prices in the shop
        danger: reads
        settles: [write]
