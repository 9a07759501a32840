# Every general kind and every key that a plan shows. Its digests are frozen: never change this file. It is not run.
format: 1
id: every-kind
title: Every kind
summary: |
  Two lines
  of text.
consequences: [{ id: outage, text: "{{ cluster.name }} stops." }]
needs:
  cluster: [zookeeper]
  services: [plain, systemd, upstart, sysv, runit, supervisor]
  groups: { servers: { vars: [dir, address], optional: [spare] } }
inputs:
  - { id: word, title: A word, type: text, pattern: "[a-z]+", default: "{{ cluster.name }}" }
  - { id: free, title: A text, type: text, optional: true, when: { mode: recovery } }
  - { id: way, title: A way, type: choice, choices: [left, { choice: right, means: the other way }] }
  - { id: sure, title: Sure, type: yes_no_unsure }
  - { id: long, title: How long, type: duration }
  - { id: place, title: Where, type: path }
  - { id: first, title: Which, type: host, group: servers }
  - { id: token, title: The token, type: secret }
commands:
  look: { shell: 'test -d "$DIR"', env: { DIR: "{{ host.dir }}", EMPTY: "" }, reads: true }
  tool: { script: tool.sh, args: [one, two words], reads: true }
scripts:
  tool.sh: |
    #!/bin/sh
    echo "$1"
checks:
  there: [{ files: { exists: { path: "{{ host.dir }}" } }, within: 25h, stable_for: 1500ms }]
phases:
  - id: look
    title: Look
    steps:
      - id: commands
        title: Commands
        why: It shows {{ inputs.word }}.
        expect: Nothing.
        by_hand: ls {{ host.dir }} '{{ host.dir }}' "{{ host.dir }}" {{ host.spare }}
        on: servers
        danger: reads
        may_skip: true
        checks: [there]
        do:
          - { command: { argv: [ls, "{{ host.dir }}", "{{ inputs.place }}"], cwd: "{{ host.dir }}", env: { A: b c }, reads: true, capture: json }, register: found }
          - command: { shell: "echo 'a' {{ host.dir }} {{ hosts.servers.address }}\n", env: { A: "{{ inputs.token }}" }, reads: true }
          - command: { use: look }
          - command: { use: tool }
          - { command: { script: tool.sh, args: ["{{ host.name }}"], reads: true }, when: { text: "{{ host.spare }}", is: [""] } }
          - wait: { for: 1s }
          - possible: { steps: [files, services] }
        gates:
          - { http: { url: "http://{{ host.address }}/health", status: [200, 204], contains: fine }, within: 90s }
          - { http: { url: "http://{{ host.address }}/" }, within: 500ms, every: 100ms }
          - zookeeper: { connect: "{{ cluster.zookeeper }}", path: /a }
          - zookeeper: { connect: "{{ cluster.zookeeper }}", path: /a, exists: true }
          - zookeeper: { connect: "{{ cluster.zookeeper }}", path: /a, exists: false }
          - process: { present: plain }
          - process: { absent: plain }
          - process: { absent_everywhere: { service: plain, group: servers } }
          - port: { open: "{{ host.address }}" }
          - port: { closed: "{{ host.address }}" }
          - port: { open_from: { at: "{{ host.address }}", from: local } }
          - port: { shut_from: { at: "{{ host.address }}", from: local } }
          - port: { shut_from: { at: "{{ host.address }}", from: local, open: "{{ host.address }}" } }
          - port: { no_master_at: "zk://{{ cluster.zookeeper }}/none" }
          - port: { master_at: "zk://{{ cluster.zookeeper }}/mesos" }
          - one_of: { looks: [{ service: { running: plain } }, { service: { stopped: plain } }, { command: { use: look } }] }
          - { files: { absent: { path: /a } }, when: { not: { mode: training } } }
          - files: { moved_aside: { path: /a, to: /b } }
          - files: { moved_back: { from: /b, to: /a } }
          - files: { same: { path: /a, sha256: "{{ inputs.word }}" } }
          - edit: { has: { file: /a, lines: { "port=": "1", "name=": "{{ host.name }}" } } }
      - id: count
        title: Count
        why: w
        expect: e
        by_hand: b
        danger: reads
        confirm: key
        with: begin
        when:
          any:
            - { text: "{{ inputs.way }}", is: [left, right] }
            - all: [{ text: "{{ cluster.name }}", is: shop }, { text: "{{ inputs.long }}", at_least: 1h }, { text: "{{ inputs.free }}", known: false }]
        checklist: [{ id: told, text: I told them., when: { mode: recovery } }]
        do:
          - tally: { found: found }
          - tally: { found: found, most: size, count: { full: { state: full } } }
        ends: { when: { text: "{{ inputs.sure }}", is: "no" }, outcome: "stopped on {{ cluster.name }}" }
  - id: change
    title: Change
    steps:
      - id: files
        title: Files
        why: w
        expect: e
        by_hand: b
        by_hand_when: { text: "{{ host.name }}", is: a }
        on: servers
        order: one_at_a_time
        danger: destroys
        confirm: { type: "change {{ cluster.name }}" }
        guard: [{ service: { stopped: systemd } }]
        do:
          - files: { move_aside: { path: "{{ host.dir }}" } }
          - files: { move_aside: { path: /a, to: /b } }
          - files: { copy: { from: /a, from_host: a, to: /b, sha256: "{{ inputs.word }}" } }
          - edit: { set: { file: /a, lines: { "port=": "2" } } }
          - firewall: { block: { port: "{{ host.address }}", peers_var: address, allow: [10.0.0.1, 10.0.0.2], session: "{{ session.id }}" } }
        gates:
          - firewall: { blocked: { port: "{{ host.address }}", session: "{{ session.id }}" } }
          - firewall: { open: { port: "{{ host.address }}", session: fixed } }
      - id: services
        title: Services
        why: w
        expect: e
        by_hand: |
          {{ service.plain.start }}; {{ service.plain.hold }}; {{ service.plain.release }}
          {{ service.systemd.stop }}; {{ service.systemd.hold }}; {{ service.systemd.release }}
          {{ service.upstart.hold }}; {{ service.upstart.release }}; {{ service.runit.hold }}; {{ service.runit.release }}
        on: servers
        danger: changes
        confirm: key
        with: [files, abandon]
        do:
          - service: { stop: plain }
          - service: { stop: systemd }
          - service: { stop: upstart }
          - service: { start: sysv }
          - service: { start: runit }
          - service: { start: supervisor }
          - service: { hold: { service: runit, beside: "{{ host.dir }}", because: a test } }
          - service: { hold: { service: plain, beside: "{{ host.dir }}", because: a test } }
        gates:
          - service: { running: plain }
          - service: { stopped: plain }
          - service: { running: runit }
          - service: { held: { service: plain, beside: "{{ host.dir }}" } }
          - service: { free: { service: plain, beside: "{{ host.dir }}" } }
      - id: more
        title: More
        why: w
        expect: e
        by_hand: b
        on: { host: "{{ inputs.first }}" }
        danger: destroys
        confirm: { type: more }
        do:
          - { service: { restart: systemd }, when: { text: "{{ inputs.way }}", is: left } }
          - { service: { kill: { service: plain, start: true } }, when: { text: "{{ inputs.way }}", is: left } }
        undo:
          - files: { move_back: { from: /b, to: /a } }
          - { files: { move_back: { from: /b, to: /a, absent: true } }, when: { mode: training } }
      - id: last
        title: Last
        why: w
        expect: e
        by_hand: b
        on: { host: a }
        danger: point_of_no_return
        confirm: { type: last }
        do:
          - files: { copy_dir: { from: /a, to: /b } }
          - files: { copy_dir: { from: /a, from_host: b, to: /b } }
          - files: { save_deleted: { path: /a } }
          - files: { remove: { path: /a } }
          - http: { url: "http://{{ host.address }}/", method: POST }
        undo: { none: it is gone }
  - id: clean
    title: Clean
    always: true
    steps:
      - { id: undo, title: Undo, why: w, expect: e, by_hand: b, danger: changes, confirm: key, do: [{ undo: everything }], undo: { unneeded: it is the undo } }
  - id: up
    title: Up
    serves: true
    steps:
      - { id: up, title: Up, why: w, expect: e, by_hand: b, on: servers, danger: reads, checks: [there] }
