format: 1
runbook: sale
mode: recovery
plan: 6c1be3495eee77748b1777109e8741bbfd557c44c9e2e0621e9ee661f0739d6d
acknowledge:
  only:
  - customers-see-other-prices
inputs: {}
run:
  only:
  - tell-the-support-team
  - copy-the-price-lists
  - look-at-the-prices-in-the-shop
  - put-back-changes
tick:
  only:
  - somebody-has-answered
type:
  turn-the-sale-on: sale in shop
skip: {}
override: {}
leave_out: {}
kill: {}
retries: 0
wait: 5s
