# The schedulers' flags contradict the inventory, so the diagnosis may be wrong.

conditions:
  # A check without a result is no contradiction. It runs again before the stop.
  flags_differ:
    say: its flags contradict the inventory
    any:
      - all: [{ text: "{{ outputs.running_fits.problem }}", known: true }, { not: { text: "{{ outputs.running_fits.no_result }}", known: true } }]
      - all: [{ text: "{{ outputs.file_fits.problem }}", known: true }, { not: { text: "{{ outputs.file_fits.no_result }}", known: true } }]

steps:
- id: inventory-fits
  title: Compare the inventory with the flags
  why: With a wrong directory or quorum, the diagnosis would be wrong.
  expect: The same cluster, directories and quorum.
  by_hand: firstlight doctor {{ cluster.name }}
  on: schedulers
  stands_for: [way-is-open]
  danger: reads
  gates:
    - flags:
        running:
          version: "{{ cluster.version }}"
          where_given:
            cluster_name: "{{ cluster.name }}"
            http_port: "{{ host.http_at }}"
            native_log_file_path: "{{ host.log_dir }}"
            native_log_quorum_size: "{{ cluster.quorum }}"
            native_log_zk_group_path: "{{ cluster.log_group_path }}"
            serverset_path: "{{ cluster.serverset_path }}"
            backup_dir: "{{ host.backup_dir }}"
      say: the inventory matches the running scheduler
      when: flags_differ
      needs_repair: inventory
      every: 5s
      within: 30s
    - flags:
        file:
          where_given:
            cluster_name: "{{ cluster.name }}"
            native_log_file_path: "{{ host.log_dir }}"
            native_log_quorum_size: "{{ cluster.quorum }}"
            backup_dir: "{{ host.backup_dir }}"
      say: the flags file matches the inventory
      when: flags_differ
      needs_repair: inventory
      every: 5s
      within: 30s
