# `firstlight manual runbooks` shows how to write a runbook.
format: 1
id: repair-clocks
title: Repair the clocks
summary: Finds clocks that have stopped, repairs their settings, and starts them.
consequences:
  - id: late
    text: Users of {{ cluster.name }} see an old time until the end.
needs:
  groups:
    servers: { vars: [dir] }
  services: [clock]

phases:
  - id: check
    title: Check
    steps:
      - id: clocks
        title: Check every clock
        why: A clock can have stopped for more than one reason.
        expect: Whether it runs, and how often it writes the time.
        by_hand: "{{ host.dir }}/clock status {{ host.name }}; cat {{ host.dir }}/{{ host.name }}/settings"
        on: servers
        danger: reads
        do:
          - command:
              shell: |
                runs=yes; "$DIR/clock" status "$NAME" || runs=no
                every=$(sed -n 's/^every=\([1-9][0-9]*\)$/\1/p' "$DIR/$NAME/settings") || every=
                printf '{"runs": "%s", "every": "%s", "seen": "runs: %s, seconds between writes: %s"}\n' \
                  "$runs" "${every:-none}" "$runs" "${every:-none}"
              strict: true
              env: { DIR: "{{ host.dir }}", NAME: "{{ host.name }}" }
              reads: true
              capture: json
              prints: [runs, every, seen]
            register: clock

      - id: compare
        title: Compare them
        why: One server with good settings is enough to repair the others.
        expect: The number of clocks that have stopped.
        by_hand: Compare the results.
        danger: reads
        do:
          - tally:
              found: clock
              most: every
              count: { stopped: { runs: no } }
            register: all

      - id: decide
        title: Decide
        why: From here on, settings change.
        expect: “repair” changes only servers that need it.
        by_hand: Decide, and write down why.
        decision:
          headline: "Clocks that have stopped: {{ outputs.all.stopped }}"
          evidence: [{ step: clocks, as: clocks }]
        danger: reads
        confirm: key
        inputs:
          - id: course
            title: What do you want to do?
            type: choice
            choices:
              - choice: repair
                means: repairs the settings and starts the clocks
                advised: { text: "{{ outputs.all.stopped }}", more_than: "0" }
              - choice: leave it
                means: changes nothing
                advised: { text: "{{ outputs.all.stopped }}", is: "0" }
        ends:
          when: { text: "{{ inputs.course }}", is: leave it }
          outcome: nothing was changed, by decision

  - id: repair
    title: Repair
    steps:
      - id: settings
        title: Repair the settings
        why: A clock with damaged settings stops right after its start.
        expect: The same settings on every server.
        by_hand: echo every={{ outputs.all.most }} > {{ host.dir }}/{{ host.name }}/settings
        on: servers
        danger: changes
        confirm: key
        # The answer to “decide” confirms it, too.
        with: decide
        idempotent: true
        do:
          - command:
              shell: |
                cd "$DIR/$NAME"
                [ -e old-settings ] || cp settings old-settings
                echo "every=$EVERY" >settings
              strict: true
              env:
                DIR: "{{ host.dir }}"
                NAME: "{{ host.name }}"
                EVERY: "{{ outputs.all.most }}"
            when: { text: "{{ outputs.clock.every }}", is: none }
        undo:
          - command:
              shell: cd "$DIR/$NAME" && { [ ! -e old-settings ] || mv old-settings settings; }
              env: { DIR: "{{ host.dir }}", NAME: "{{ host.name }}" }
        gates:
          - command:
              argv: [grep, -q, "^every=[1-9]", "{{ host.dir }}/{{ host.name }}/settings"]
              reads: true
            say: its settings are good

      - id: start
        title: Start the clocks
        why: A clock that does not run shows an old time.
        expect: Every clock runs.
        by_hand: "{{ service.clock.start }}"
        on: servers
        danger: changes
        confirm: key
        with: decide
        idempotent: true
        do:
          - service: { start: clock }
            when: { text: "{{ outputs.clock.runs }}", is: "no" }
        gates:
          - service: { running: clock }
            say: its clock runs
            stable_for: 2s

  - id: end
    title: Finish
    serves: true
    steps:
      - id: running
        title: Check that every clock runs
        why: Users need the time from every server.
        expect: Every clock runs.
        by_hand: "{{ host.dir }}/clock status {{ host.name }}"
        on: servers
        danger: reads
        gates:
          - service: { running: clock }
            say: its clock runs
            within: 10s
        settles: [settings, start]
