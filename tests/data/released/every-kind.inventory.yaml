format: 1
cluster: { name: shop, vars: { zookeeper: "zk.example:2181" } }
firewall: { manager: nftables }
services:
  plain: { start: [/srv/run, start, "{{ host.dir }}"], stop: [/srv/run, stop], status: [/srv/run, status], matches: plain }
  systemd: { manager: systemd, unit: shop }
  upstart: { manager: upstart, unit: shop }
  sysv: { manager: sysv, unit: shop }
  runit: { manager: runit, unit: shop }
  supervisor: { manager: supervisor, unit: shop, program: [supervisorctl, -c, /etc/shop.conf] }
groups:
  servers:
    hosts:
      - { name: a, reach: { ssh: { to: ada@a.example, sudo: root } }, vars: { dir: /srv/my shop/, address: "a.example:80", spare: /spare } }
      - { name: b, reach: { ssh: { to: b.example, sudo: shop } }, vars: { dir: /srv/shop, address: "b.example:80" } }
