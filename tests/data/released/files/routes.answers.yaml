format: 1
runbook: routes
mode: recovery
plan: 953237f579db1e91686deb0af6d10ed3b98998f8e8604a7981168bbc26cb513d
acknowledge: { all: true }
run: { all: true }
inputs: { list: winter, route: short }
type: { print: publish shop }
