format: 1
runbook: rotate
mode: recovery
plan: 41bc35443542ca7802b197bc1d9ad9f32e24c43b26af94cd5eb7afa80cc9b305
acknowledge: { all: true }
run: { all: true }
inputs: { way: new }
type: { rename: rotate shop }
