format: 1
id: count
title: Count the stock by hand
phases:
  - title: Count
    steps:
      - id: count
        title: Count the stock
        on: servers
        by_hand: wc -l < {{ host.dir }}/stock > {{ host.dir }}/counted
        gates: [files: { exists: { path: "{{ host.dir }}/counted" } }]
      - id: note
        title: Write a note
        instructions: |
          Try the printer. It may be broken:

          ```sh
          test -e /tmp/fl/shop/printer
          ```
        danger: reads
      - { id: look, title: Look at the numbers, danger: reads, settles: [count] }
