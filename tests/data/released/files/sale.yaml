format: 1
id: sale
title: Start the sale
consequences: [Customers see other prices.]
conditions:
  for-real: { mode: recovery }
defaults:
  command: { strict: true }
phases:
  - title: Prepare
    steps:
      - title: Tell the support team
        checklist: [Somebody has answered]
        danger: reads
      - title: Copy the price lists
        on: first
        danger: changes
        confirm: key
        idempotent: true
        undo: { unneeded: a copy does no harm }
        do:
          - files: { copy_dir: { from: "{{ host.dir }}/prices", to: "{{ host.dir }}/prices.copy", keep_owners: true } }
        gates:
          - files: { exists: { path: "{{ host.dir }}/prices.copy/list" } }
  - title: Switch
    steps:
      - title: Turn the sale on
        on: servers
        when: for-real
        danger: changes
        confirm: { type: "sale in {{ cluster.name }}" }
        do:
          - edit: { write: { file: "{{ host.dir }}/banner", text: "Sale\n" } }
          - edit: { set: { file: "{{ host.dir }}/shop.ini", section: prices, lines: { discount: 20 } } }
        gates:
          - command:
              shell: |
                cd {{ host.dir }}
                cat stock | wc -l
              reads: true
              output: { at_least: 2 }
            within: 2s
      - title: Look at the prices in the shop
        danger: reads
        settles: [turn-the-sale-on]
