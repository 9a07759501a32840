format: 1
id: routes
title: Publish the price list, by one of two routes
consequences: [Customers see other prices.]
conditions:
  by-link: { say: you chose the short route, text: "{{ inputs.route }}", is: short }
phases:
  - title: Choose
    steps:
      - id: try
        title: Try the long route
        on: servers
        do:
          - { files: { exists: { path: "{{ host.dir }}/printer" } }, may_fail: true, register: printer }
      - id: decide
        title: Choose the list
        warning: The prices change at once.
        decision: { headline: Which list? }
        inputs:
          - id: list
            title: Which list?
            type: choice
            columns: [discount]
            choices:
              - { choice: summer, means: cheap, cells: ["20"] }
              - { choice: winter, means: dear, cells: ["0"] }
            default: summer
          - { id: route, title: route, type: choice, switch: true, choices: [long, short], default: long }
  - title: Publish
    steps:
      - id: print
        title: Print the list
        on: servers
        unless: by-link
        danger: changes
        confirm: { type: "publish {{ cluster.name }}" }
        do:
          - edit: { write: { file: "{{ host.dir }}/printed", text: "{{ inputs.list }}" } }
        gates:
          - files: { exists: { path: "{{ host.dir }}/printed" } }
      - id: link
        title: Name the list
        on: servers
        when: by-link
        stands_for: [print]
        danger: changes
        confirm: { type: "publish {{ cluster.name }}" }
        reminder: Print the list later.
        guard:
          - files: { exists: { path: "{{ host.dir }}/stock" } }
            say: the shop has stock
        do:
          - edit: { write: { file: "{{ host.dir }}/linked", text: "{{ inputs.list }}" } }
        gates:
          - files: { exists: { path: "{{ host.dir }}/linked" } }
            needs_repair: host
      - title: Look at the prices in the shop
        danger: reads
        settles: [print, link]
