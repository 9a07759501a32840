# Assess log damage: find the first position of the new log.
#
# Aurora's page assumes that every host can be reached. If one cannot, its old log must never win an election.

- id: where-to-begin
  title: Find the first position of the new log
  why: >-
    An old replica may be left on an excluded or unknown host. When it returns, an election could bring back its
    old state. That cannot happen if the new log begins beyond its end.
  expect: >-
    The start, if every old log was renamed. Otherwise one position for all hosts, and where an old replica may
    be.
  by_hand: |-
    # LOG…: the log file of every scheduler that you can reach.
    # Take the highest position, and add 1,001. If one file has no such line, add
    # a million more.
    grep -h -e 'attempting to write' -e 'received write request' LOG…
  danger: reads
  do:
    - log_begin: { replicas: stopped, aside: aside, logs: logs, route: "{{ inputs.route }}" }
      register: begin

- id: old-end-unknown
  title: Make sure that an old replica stays off
  why: >-
    DANGER: {{ outputs.begin.old }}. The end of its log is unknown. The new log begins at position
    {{ outputs.begin.at }}, which is a guess. If the old log is longer, it undoes this restore when it returns.
  expect: >-
    Everyone who may bring that host back knows this, or its scheduler cannot start because the host is powered
    off or the service is disabled.
  by_hand: Write down who brings the host back, and tell them.
  when: { say: the end of an old log is unknown, text: "{{ outputs.begin.sure }}", is: ["no"] }
  decision:
    headline: "DANGER: an old replica may undo this restore when it returns"
    warns: true
    means: >-
      {{ outputs.begin.old }}. The end of its log is unknown, so the new log begins at a guess, position
      {{ outputs.begin.at }}. Rename the old log before its scheduler starts.
  danger: reads
  checklist:
    - id: old-log-first
      text: The person who brings the old replica back knows that its log must be renamed first.
  confirm: key
