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
