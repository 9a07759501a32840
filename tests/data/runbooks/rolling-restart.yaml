# A procedure of another kind than the one this program was made for: replace what a web server serves
# and restart its instances one by one, each behind its health check. Generic kinds only.
format: 1
id: rolling-restart
title: Release and restart the web server, one instance at a time
summary: >
  Puts a new release in front of every instance and restarts them in turn. At any moment at most one
  instance is down; the first that does not come back healthy ends the walk with the others untouched.
consequences:
  - id: one-down
    text: While it runs, one instance at a time of {{ cluster.name }} does not answer.
needs:
  cluster: [releases]
  groups:
    web: { vars: [home, port], hosts_min: 2 }
  services: [web]
inputs:
  - id: release
    title: Which release is to be served?
    help: The name of a file in {{ cluster.releases }}.
    type: text
  - id: canary
    title: Which instance goes first?
    type: host
    group: web
phases:
  - id: look
    title: Look
    steps:
      - id: find-release
        title: Find the release and take its digest
        why: Every instance must get the file that this step has checked.
        expect: The file is there and its digest is known.
        by_hand: sha256sum {{ cluster.releases }}/{{ inputs.release }}
        danger: reads
        do:
          - command:
              shell: sha256sum {{ cluster.releases }}/{{ inputs.release }} | cut -d ' ' -f 1
              strict: false
              capture: text
              reads: true
            register: digest
          - command:
              shell: basename {{ inputs.release }}
              capture: text
              reads: true
            register: served_name
        gates:
          - files: { exists: { path: "{{ cluster.releases }}/{{ inputs.release }}" } }
            say: the release is in the directory of releases
      - id: all-healthy
        title: Every instance is healthy
        why: Restarting one of several is safe only while the others serve.
        expect: Each answers its health check with OK and reports what it serves.
        by_hand: curl http://127.0.0.1:{{ host.port }}/health
        on: web
        danger: reads
        do:
          - http: { url: "http://127.0.0.1:{{ host.port }}/version", capture: text }
            register: before
        gates:
          - process: { present: web }
          - port: { open: "127.0.0.1:{{ host.port }}" }
          - http: { url: "http://127.0.0.1:{{ host.port }}/health", contains: OK }
            every: 200ms
            within: 10s
  - id: canary
    title: First instance
    steps:
      - id: release-canary
        title: Put the release in front of the first instance
        why: One instance is enough to find a fault in the release.
        expect: The file is copied and its digest is that of the release.
        by_hand: cp {{ cluster.releases }}/{{ inputs.release }} {{ host.home }}/next
        on: { host: "{{ inputs.canary }}" }
        danger: changes
        confirm: key
        guard:
          - files: { same: { path: "{{ cluster.releases }}/{{ inputs.release }}", sha256: "{{ outputs.digest.text }}" } }
        do:
          - files:
              copy:
                from: "{{ cluster.releases }}/{{ inputs.release }}"
                to: "{{ host.home }}/next"
                sha256: "{{ outputs.digest.text }}"
        gates:
          - files: { same: { path: "{{ host.home }}/next", sha256: "{{ outputs.digest.text }}" } }
        idempotent: true
      - id: restart-canary
        title: Restart the first instance
        why: It serves the release from its next start on.
        expect: It stops, starts, and reports the release.
        by_hand: web stop {{ host.home }} && web start {{ host.home }} {{ host.port }}
        on: { host: "{{ inputs.canary }}" }
        danger: changes
        idempotent: true
        confirm: key
        do:
          - service: { stop: web }
          - wait: { for: 100ms }
          - service: { start: web }
        gates:
          - http: { url: "http://127.0.0.1:{{ host.port }}/health", contains: OK }
            every: 200ms
            within: 20s
            stable_for: 1s
          - http:
              url: "http://127.0.0.1:{{ host.port }}/version"
              contains: "{{ outputs.served_name.text }}"
              capture: text
            register: now
            say: it serves the release
  - id: rest
    title: The others
    steps:
      - id: release-rest
        title: Put the release in front of every instance
        why: Each instance reads its own copy.
        expect: The file is there; on the first instance it is there already and left.
        by_hand: cp {{ cluster.releases }}/{{ inputs.release }} {{ host.home }}/next
        on: web
        danger: changes
        confirm: key
        guard:
          - files: { same: { path: "{{ cluster.releases }}/{{ inputs.release }}", sha256: "{{ outputs.digest.text }}" } }
        do:
          - files:
              copy:
                from: "{{ cluster.releases }}/{{ inputs.release }}"
                to: "{{ host.home }}/next"
                sha256: "{{ outputs.digest.text }}"
        gates:
          - files: { same: { path: "{{ host.home }}/next", sha256: "{{ outputs.digest.text }}" } }
        idempotent: true
      - id: restart-rest
        title: Restart every instance that does not serve the release yet
        why: One at a time, so that the others serve meanwhile.
        expect: One row after the other goes down and comes back healthy.
        by_hand: web stop {{ host.home }} && web start {{ host.home }} {{ host.port }}
        on: web
        order: one_at_a_time
        danger: changes
        idempotent: true
        confirm: { type: "restart {{ cluster.name }}" }
        checklist:
          - id: watched
            text: Somebody watches the error rate of {{ cluster.name }}.
        do:
          - service: { stop: web }
            when: { not: { text: "{{ host.name }}", is: "{{ inputs.canary }}" } }
          - wait: { for: 100ms }
            when: { not: { text: "{{ host.name }}", is: "{{ inputs.canary }}" } }
          - service: { start: web }
            when: { not: { text: "{{ host.name }}", is: "{{ inputs.canary }}" } }
        gates:
          - process: { present: web }
          - http: { url: "http://127.0.0.1:{{ host.port }}/health", contains: OK }
            every: 200ms
            within: 20s
            stable_for: 1s
          - http:
              url: "http://127.0.0.1:{{ host.port }}/version"
              contains: "{{ outputs.served_name.text }}"
  - id: after
    title: Afterwards
    steps:
      - id: clean
        title: Take the release out of the instances' way
        why: A copy that is left would be served again after a later release.
        expect: Only the served release is left.
        by_hand: rm {{ host.home }}/next
        on: web
        danger: destroys
        confirm: { type: "remove copies" }
        guard:
          - http:
              url: "http://127.0.0.1:{{ host.port }}/version"
              contains: "{{ outputs.served_name.text }}"
        do:
          - files: { remove: { path: "{{ host.home }}/next", only_if_sha256: "{{ outputs.digest.text }}" } }
        undo: { none: the release is still in the directory of releases }
        gates:
          - files: { absent: { path: "{{ host.home }}/next" } }
        settles: [release-canary, restart-canary, release-rest, restart-rest]
        may_skip: true
