format: 1
cluster: { name: shop }
groups:
  servers:
    vars:
      dir: "/tmp/fl/shop/{{ host.name }}"
      session_dir: "/tmp/fl/shop/{{ host.name }}"
    hosts:
      - { name: a, reach: local }
      - { name: b, reach: local }
  first:
    hosts: [a]
team_steps: team.yaml
