format: 1
id: notify
title: Publish the stock, and tell the chat
secrets: { chat: { env: CHAT_WEBHOOK } }
inputs:
  - { id: way, title: Which way?, type: choice, choices: [file, chat], default: file }
routes:
  - { id: chat, when: { text: "{{ inputs.way }}", is: chat } }
  - { id: file }
points: { before_stop: count, after_start: open }
phases:
  - title: Publish
    steps:
      - id: count
        title: Read the stock
        on: servers
        do:
          - { command: { argv: [cat, "{{ host.dir }}/stock"], reads: true, capture: lines }, register: stock }
      - id: agree
        title: Agree to publish
        danger: reads
        confirm: key
        decision:
          headline: Publish the stock
          facts: [{ as: Way, text: "{{ inputs.way }}" }]
      - include: notify/chat.yaml
        route: chat
      - route: file
        steps:
          - { id: print, title: Print the stock, danger: reads }
  - title: Check
    serves: true
    steps:
      - id: open
        title: Check that the shop is open
        on: servers
        gates:
          - files: { exists: { path: "{{ host.dir }}/stock" } }
