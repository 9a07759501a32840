- title: Look at the prices in the shop
  danger: reads
  settles: [write]
