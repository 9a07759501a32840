# This machine may run out of memory during the outage.

- id: little-memory
  title: Continue with little memory?
  why: If the memory runs out during the outage, Firstlight ends, and the cluster stays down until you resume.
  expect: You have freed some memory, or accept that risk.
  by_hand: End other programs, raise the limit, or use another machine.
  decision:
    headline: This machine may run out of memory
    warns: true
    means: >-
      {{ outputs.newest.little_memory }}. It could end during the outage. Nothing has been changed yet: free some memory, or
      leave (q), raise the limit, and run `firstlight resume`. For another machine, abort (A) and start there.
  danger: reads
  warning: "{{ outputs.newest.little_memory }}"
  confirm: key
