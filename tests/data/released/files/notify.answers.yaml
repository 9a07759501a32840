format: 1
runbook: notify
mode: recovery
plan: b8df3c59bf721b69432a7362aeac0e249522bede26ade7ca550dc7192346498e
run: { all: true }
inputs: { way: chat }
