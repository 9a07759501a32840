format: 1
runbook: move
mode: recovery
plan: 42505c0550214eb086496fec94731a68bfbdc0f3864341ad2846bac0ef36d747
acknowledge: { all: true }
run: { all: true }
inputs:
  planned: winter
type:
  write: move shop
retries: 1
wait: 5s
