# The inventory of this practice system. It stays on your machine: each host has
# `reach: local`, and the commands of a service are files of this directory.
#
# Firstlight works in a copy of the directory, whose path is `practice.dir`.
# `practice.port.NAME` is a free port, which the scripts find in $PORT_NAME,
# with NAME in the same spelling.
# To use a runbook from elsewhere, add `vars: { runbook: NAME }` to `cluster`,
# with its name or a path with a slash.
#
# The host variables `off_file` and `full_file` name files that `damage` can
# create. The first makes the host unreachable, and the second acts as a full
# disk. `firstlight practice DIR up` starts the system without a session.
format: 1
cluster: { name: clocks, practice: true }
services:
  clock:
    start: ["{{ practice.dir }}/clock", start, "{{ host.name }}"]
    stop: ["{{ practice.dir }}/clock", stop, "{{ host.name }}"]
    status: ["{{ practice.dir }}/clock", status, "{{ host.name }}"]
    pid_file: "{{ practice.dir }}/{{ host.name }}/pid"
groups:
  servers:
    vars: { dir: "{{ practice.dir }}" }
    hosts:
      - name: a
        reach: local
        vars: { session_dir: "{{ practice.dir }}/a" }
      - name: b
        reach: local
        vars: { session_dir: "{{ practice.dir }}/b" }
