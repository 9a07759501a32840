# Three members of etcd on this machine, to practise on.
format: 1
cluster:
  name: practice-etcd
  practice: true
  vars: { ca_file: "", cert_file: "", key_file: "" }
services:
  etcd:
    start: ["{{ practice.dir }}/member", start, "{{ host.name }}"]
    stop: ["{{ practice.dir }}/member", stop, "{{ host.name }}"]
    status: ["{{ practice.dir }}/member", status, "{{ host.name }}"]
    pid_file: "{{ practice.dir }}/{{ host.name }}/pid"
groups:
  members:
    hosts:
      - name: m1
        reach: local
        vars:
          member: m1=http://127.0.0.1:{{ practice.port.m1_peer }}
          client: http://127.0.0.1:{{ practice.port.m1 }}
          data_dir: "{{ practice.dir }}/m1/data"
          snapshots: "{{ practice.dir }}/m1/snapshots"
          session_dir: "{{ practice.dir }}/m1"
          settings_file: "{{ practice.dir }}/m1/settings"
          log_file: "{{ practice.dir }}/m1/log"
          off_file: "{{ practice.dir }}/m1/machine.off"
          full_file: "{{ practice.dir }}/m1/disk.full"
          switch_on: "'{{ practice.dir }}/member' on m1"
      - name: m2
        reach: local
        vars:
          member: m2=http://127.0.0.1:{{ practice.port.m2_peer }}
          client: http://127.0.0.1:{{ practice.port.m2 }}
          data_dir: "{{ practice.dir }}/m2/data"
          snapshots: "{{ practice.dir }}/m2/snapshots"
          session_dir: "{{ practice.dir }}/m2"
          settings_file: "{{ practice.dir }}/m2/settings"
          log_file: "{{ practice.dir }}/m2/log"
          off_file: "{{ practice.dir }}/m2/machine.off"
          full_file: "{{ practice.dir }}/m2/disk.full"
          switch_on: "'{{ practice.dir }}/member' on m2"
      - name: m3
        reach: local
        vars:
          member: m3=http://127.0.0.1:{{ practice.port.m3_peer }}
          client: http://127.0.0.1:{{ practice.port.m3 }}
          data_dir: "{{ practice.dir }}/m3/data"
          snapshots: "{{ practice.dir }}/m3/snapshots"
          session_dir: "{{ practice.dir }}/m3"
          settings_file: "{{ practice.dir }}/m3/settings"
          log_file: "{{ practice.dir }}/m3/log"
          off_file: "{{ practice.dir }}/m3/machine.off"
          full_file: "{{ practice.dir }}/m3/disk.full"
          switch_on: "'{{ practice.dir }}/member' on m3"
