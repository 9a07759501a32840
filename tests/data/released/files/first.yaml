# A practice cluster, made by `firstlight practice`.
format: 1
cluster:
  name: practice
  practice: true
  vars:
    quorum: 2
    zookeeper: none
    serverset_path: /aurora/scheduler
    log_group_path: /aurora/replicated-log
    master_url: http://127.0.0.1:16699
    mesos_master_address: 127.0.0.1:16699
    prepared_master_address: zk://localhost:1111/mesos/master
    scheduler_user: root
    version: 0.22.0
    speed: 200.0
services:
  scheduler:
    start:
    - /tmp/fl/bin/firstlight
    - practice
    - service
    - start
    - '{{ host.name }}'
    - --dir
    - /tmp/fl/first
    stop:
    - /tmp/fl/bin/firstlight
    - practice
    - service
    - stop
    - '{{ host.name }}'
    - --dir
    - /tmp/fl/first
    status:
    - /tmp/fl/bin/firstlight
    - practice
    - service
    - status
    - '{{ host.name }}'
    - --dir
    - /tmp/fl/first
    pid_file: '{{ host.home }}/run/aurora-scheduler.pid'
    hold:
    - touch
    - /tmp/fl/first/{{ host.name }}/run/aurora-scheduler.no-start
    release:
    - rm
    - -f
    - /tmp/fl/first/{{ host.name }}/run/aurora-scheduler.no-start
    hold_keeps_running: true
firewall:
  manager: custom
  outside: local
  block:
  - /tmp/fl/bin/firstlight
  - practice
  - firewall
  - block
  - '{{ host.name }}'
  - --dir
  - /tmp/fl/first
  unblock:
  - /tmp/fl/bin/firstlight
  - practice
  - firewall
  - unblock
  - '{{ host.name }}'
  - --dir
  - /tmp/fl/first
  status:
  - /tmp/fl/bin/firstlight
  - practice
  - firewall
  - status
  - '{{ host.name }}'
  - --dir
  - /tmp/fl/first
groups:
  schedulers:
    hosts:
    - name: s1
      reach: local
      vars:
        address: 127.0.0.11
        http_port: 16693
        http_at: 127.0.0.11:16693
        outside_at: 127.0.0.2:16693
        api_url: http://127.0.0.11:16693/api
        flags_file: /tmp/fl/first/s1/etc/default/aurora-scheduler
        log_dir: /tmp/fl/first/s1/var/lib/aurora/scheduler/db
        backup_dir: /tmp/fl/first/s1/var/lib/aurora/scheduler/backups
        log_file: /tmp/fl/first/s1/var/log/aurora/scheduler.log
        mesos_log: /tmp/fl/first/s1/usr/bin/mesos-log
        home: /tmp/fl/first/s1
        off_file: /tmp/fl/first/s1/machine.off
        full_file: /tmp/fl/first/s1/disk.full
        switch_on: /tmp/fl/bin/firstlight practice machine on s1 --dir /tmp/fl/first
    - name: s2
      reach: local
      vars:
        address: 127.0.0.12
        http_port: 16695
        http_at: 127.0.0.12:16695
        outside_at: 127.0.0.2:16695
        api_url: http://127.0.0.12:16695/api
        flags_file: /tmp/fl/first/s2/etc/default/aurora-scheduler
        log_dir: /tmp/fl/first/s2/var/lib/aurora/scheduler/db
        backup_dir: /tmp/fl/first/s2/var/lib/aurora/scheduler/backups
        log_file: /tmp/fl/first/s2/var/log/aurora/scheduler.log
        mesos_log: /tmp/fl/first/s2/usr/bin/mesos-log
        home: /tmp/fl/first/s2
        off_file: /tmp/fl/first/s2/machine.off
        full_file: /tmp/fl/first/s2/disk.full
        switch_on: /tmp/fl/bin/firstlight practice machine on s2 --dir /tmp/fl/first
    - name: s3
      reach: local
      vars:
        address: 127.0.0.13
        http_port: 16697
        http_at: 127.0.0.13:16697
        outside_at: 127.0.0.2:16697
        api_url: http://127.0.0.13:16697/api
        flags_file: /tmp/fl/first/s3/etc/default/aurora-scheduler
        log_dir: /tmp/fl/first/s3/var/lib/aurora/scheduler/db
        backup_dir: /tmp/fl/first/s3/var/lib/aurora/scheduler/backups
        log_file: /tmp/fl/first/s3/var/log/aurora/scheduler.log
        mesos_log: /tmp/fl/first/s3/usr/bin/mesos-log
        home: /tmp/fl/first/s3
        off_file: /tmp/fl/first/s3/machine.off
        full_file: /tmp/fl/first/s3/disk.full
        switch_on: /tmp/fl/bin/firstlight practice machine on s3 --dir /tmp/fl/first
