format: 1
cluster: { name: depot }
groups:
  servers:
    vars:
      dir: "/tmp/fl/shop/{{ host.name }}"
      session_dir: "/tmp/fl/shop/{{ host.name }}"
    hosts:
      - { name: c, reach: local }
      - { name: d, reach: local }
  first:
    hosts: [c]
