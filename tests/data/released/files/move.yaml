format: 1
id: move
title: Move the shop to a new price list
consequences: [Customers see other prices.]
phases:
  - title: Prepare
    steps:
      - include: move/prepare.yaml
  - title: Switch
    steps:
      - include: move/switch.yaml
