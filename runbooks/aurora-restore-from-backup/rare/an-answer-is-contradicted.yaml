# The evidence contradicts an answer to the three questions about the log.

- id: challenged
  title: Check your answers again
  why: >-
    The evidence contradicts your answer: {{ outputs.verdict.challenge }}. The verdict uses the evidence:
    {{ outputs.verdict.headline }}.
  expect: >-
    Either you missed something, or you know something that the evidence does not show. Write down which it is. To
    answer again, go back.
  by_hand: compare your answers with the lines and findings of the steps before
  decision:
    headline: The evidence contradicts your answer
    means: "Check this: {{ outputs.verdict.challenge }}. Firstlight follows the evidence. To correct your answer, go back (b)."
    table: { from: verdict, list: replicas, show: [host, log, holds] }
    evidence:
      - { step: watch-leader, as: leader }
      - { step: logs, as: logs }
  danger: reads
  checklist:
    - id: looked-again
      text: I checked the evidence again, and my answer still differs from it.
  confirm: key
