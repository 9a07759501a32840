# Three members of etcd on this machine, to practise on.
format: 1
cluster:
  name: practice-etcd
  vars: { ca_file: "", cert_file: "", key_file: "" }
services:
  etcd:
    start: ["/tmp/fl/etcd/member", start, "{{ host.name }}"]
    stop: ["/tmp/fl/etcd/member", stop, "{{ host.name }}"]
    status: ["/tmp/fl/etcd/member", status, "{{ host.name }}"]
    pid_file: "/tmp/fl/etcd/{{ host.name }}/pid"
groups:
  members:
    hosts:
      - name: m1
        reach: local
        vars:
          member: m1=http://127.0.0.1:16687
          client: http://127.0.0.1:16688
          data_dir: "/tmp/fl/etcd/m1/data"
          snapshots: "/tmp/fl/etcd/m1/snapshots"
          session_dir: "/tmp/fl/etcd/m1"
          settings_file: "/tmp/fl/etcd/m1/settings"
          log_file: "/tmp/fl/etcd/m1/log"
          off_file: "/tmp/fl/etcd/m1/machine.off"
          full_file: "/tmp/fl/etcd/m1/disk.full"
          switch_on: "'/tmp/fl/etcd/member' on m1"
      - name: m2
        reach: local
        vars:
          member: m2=http://127.0.0.1:16689
          client: http://127.0.0.1:16690
          data_dir: "/tmp/fl/etcd/m2/data"
          snapshots: "/tmp/fl/etcd/m2/snapshots"
          session_dir: "/tmp/fl/etcd/m2"
          settings_file: "/tmp/fl/etcd/m2/settings"
          log_file: "/tmp/fl/etcd/m2/log"
          off_file: "/tmp/fl/etcd/m2/machine.off"
          full_file: "/tmp/fl/etcd/m2/disk.full"
          switch_on: "'/tmp/fl/etcd/member' on m2"
      - name: m3
        reach: local
        vars:
          member: m3=http://127.0.0.1:16691
          client: http://127.0.0.1:16692
          data_dir: "/tmp/fl/etcd/m3/data"
          snapshots: "/tmp/fl/etcd/m3/snapshots"
          session_dir: "/tmp/fl/etcd/m3"
          settings_file: "/tmp/fl/etcd/m3/settings"
          log_file: "/tmp/fl/etcd/m3/log"
          off_file: "/tmp/fl/etcd/m3/machine.off"
          full_file: "/tmp/fl/etcd/m3/disk.full"
          switch_on: "'/tmp/fl/etcd/member' on m3"
team_steps: team.yaml
