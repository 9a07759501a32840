# One mistake or oddity in each row. tests/it/e2e/wrong_sites.rs explains the keys.
# `codes` has the exit codes of `doctor` and of the dry run.

# Aurora's variables
- { on: aurora, set: { quorum: 2 }, ends: before-the-stop, codes: [22, 22], says: (correct quorum), fails: quorum }
- { on: aurora, set: { zookeeper: "127.0.0.1:9" }, ends: before-the-stop, codes: [16, 16], says: "127.0.0.1:9" }
- { on: aurora, set: { serverset_path: OLDs }, ends: before-the-stop, codes: [22, 22], says: correct serverset_path }
- { on: aurora, set: { log_group_path: OLDs }, ends: before-the-stop, codes: [22, 22], says: correct log_group_path }
- { on: aurora, set: { master_url: "http://127.0.0.1:9" }, ends: before-the-stop, codes: [22, 4], says: the kills cannot be counted, doctor: "127.0.0.1:9" }
- { on: aurora, set: { mesos_master_address: "127.0.0.1:9" }, ends: before-the-stop, codes: [22, 22], says: "127.0.0.1:9" }
- { on: aurora, set: { prepared_master_address: "zk://localhost:1111" }, ends: before-the-stop, codes: [22, 3], says: has no path after the host }
- { on: aurora, set: { scheduler_user: daemon }, ends: before-the-stop, codes: [22, 22], says: not to daemon, fails: log_dir }
- { on: aurora, set: { version: 0.18.1 }, ends: before-the-stop, codes: [22, 22], says: correct version, fails: version }
- { on: aurora, set: { http_at: "127.0.0.11:9" }, ends: before-the-stop, codes: [22, 22], says: correct http_at }
- { on: aurora, set: { api_url: OLDs }, ends: before-the-stop, codes: [22, 22], says: correct api_url }
- { on: aurora, set: { flags_file: OLDs }, ends: before-the-stop, codes: [16, 22], says: aurora-schedulers does not exist }
- { on: aurora, set: { log_dir: OLDs }, ends: before-the-stop, codes: [22, 22], says: scheduler/dbs, fails: log_dir }
- { on: aurora, set: { backup_dir: OLDs }, ends: before-the-stop, codes: [22, 22], says: backupss }
- { on: aurora, set: { mesos_log: OLDs }, ends: before-the-stop, codes: [22, 22], says: mesos-logs }
- { on: aurora, set: { log_file: OLDs }, ends: completes, codes: [22, 0], says: scheduler.logs }
- { on: aurora, set: { outside_at: "127.0.0.11:9" }, ends: completes, codes: [0, 0], says: "127.0.0.11:9 refuses" }

# Aurora's programs, permissions and files
- { on: aurora, set: { /services/scheduler/start: [/no/such] }, ends: before-the-stop, codes: [22, 22], says: /no/such }
- { on: aurora, set: { /services/scheduler/pid_file: OLDs }, ends: before-the-stop, codes: [22, 22], says: does not match what runs there }
- { on: stopped-aurora, set: { /services/scheduler/release: [/no/such] }, ends: before-the-stop, codes: [22, 22], says: there is no program /no/such }
- { on: stopped-aurora, set: { /firewall/status: [/no/such] }, ends: before-the-stop, codes: [22, 22], says: /no/such }
- { on: stopped-aurora, damage: [chmod -x s1/usr/bin/mesos-log, chmod +x s1/usr/bin/mesos-log], ends: before-the-stop, codes: [22, 22], says: there is no program }
- on: stopped-aurora
  damage: [mkdir away && mv s1/var/lib/aurora/scheduler/backups/* away, mv away/* s1/var/lib/aurora/scheduler/backups]
  ends: before-the-stop
  codes: [22, 4]
  says: No scheduler host has a usable backup
  doctor: there is none
- on: stopped-aurora
  set: { mesos_master_address: "127.0.0.1:9" }
  damage: ["sed -i.old 's/^MESOS_MASTER=.*/MESOS_MASTER=127.0.0.1:9/' s1/etc/default/aurora-scheduler", "cd s1/etc/default && mv aurora-scheduler.old aurora-scheduler"]
  ends: before-the-stop
  codes: [22, 22]
  says: nothing answers at 127.0.0.1:9
# A mount point with room for the log, but not for a second one
- on: aurora
  mount: >-
    db=s1/var/lib/aurora/scheduler/db && mkdir -p small && mount -t tmpfs -o size=1m none small && cp -a $db/. small &&
    head -c 600000 /dev/zero >small/LOG.old && mount --bind small $db
  ends: before-the-stop
  codes: [22, 22]
  says: are free for the new data
  fails: room

# The scheduler cannot start.
- on: aurora
  damage: ["sed -i.old 's/^EXTRA_SCHEDULER_ARGS=./&-zk_use_curator=true /' s1/etc/default/aurora-scheduler", "cd s1/etc/default && mv aurora-scheduler.old aurora-scheduler"]
  ends: before-the-stop
  codes: [22, 22]
  says: -zk_use_curator
  fails: ready
- on: aurora
  damage: ["sed -i.old '$a JAVA_OPTS=-XX:+UseConcMarkSweepGC' s1/etc/default/aurora-scheduler", "cd s1/etc/default && mv aurora-scheduler.old aurora-scheduler"]
  ends: before-the-stop
  codes: [22, 22]
  says: UseConcMarkSweepGC
- on: stopped-aurora
  damage: ["sed -i.old 's|^EXTRA_SCHEDULER_ARGS=.|&-backup_intervall=30mins |' s1/etc/default/aurora-scheduler", "cd s1/etc/default && mv aurora-scheduler.old aurora-scheduler"]
  ends: before-the-stop
  codes: [22, 22]
  says: -backup_intervall
- on: stopped-aurora
  damage: ["sed -i.old 's|^EXTRA_SCHEDULER_ARGS=.|&-webhook_config=/no/webhook.json |' s1/etc/default/aurora-scheduler", "cd s1/etc/default && mv aurora-scheduler.old aurora-scheduler"]
  ends: before-the-stop
  codes: [22, 22]
  says: -webhook_config
- on: stopped-aurora
  damage: ["sed -i.old 's|^EXTRA_SCHEDULER_ARGS=.|&-max_flapping_task_delay=5min |' s1/etc/default/aurora-scheduler", "cd s1/etc/default && mv aurora-scheduler.old aurora-scheduler"]
  ends: before-the-stop
  codes: [22, 22]
  says: -max_flapping_task_delay
- on: stopped-aurora
  damage: ["sed -i.old 's|^LIBPROCESS_IP=.*|LIBPROCESS_IP=192.0.2.42|' s1/etc/default/aurora-scheduler", "cd s1/etc/default && mv aurora-scheduler.old aurora-scheduler"]
  ends: before-the-stop
  codes: [22, 22]
  says: 192.0.2.42
# A name with an empty label has no address, and no name server is asked.
- on: stopped-aurora
  damage: ["sed -i.old 's|^ZK_ENDPOINTS=.|&zk3..invalid:2181,|' s1/etc/default/aurora-scheduler", "cd s1/etc/default && mv aurora-scheduler.old aurora-scheduler"]
  ends: before-the-stop
  codes: [22, 22]
  says: zk3..invalid
- { on: aurora, damage: [rm s1/usr/lib/libmesos.so, touch s1/usr/lib/libmesos.so], ends: before-the-stop, codes: [22, 22], says: libmesos.so }
- on: stopped-aurora
  damage: ["echo -backup_interval=30mins >s1/more && sed -i \"s|^EXTRA_SCHEDULER_ARGS=.|&@$PWD/s1/more -kerberos_server_keytab=/no/keytab |\" s1/etc/default/aurora-scheduler", ":"]
  ends: completes
  codes: [22, 0]
  says: /no/keytab
- on: stopped-aurora
  mount: mount --bind -o ro s1/var/lib/aurora/scheduler/backups s1/var/lib/aurora/scheduler/backups
  ends: before-the-stop
  codes: [22, 22]
  says: Unless its file system is read-only
  fails: ready
- on: stopped-aurora
  damage:
    # The Mesos master has this port.
    - cd s1/etc/default && . ./aurora-scheduler && sed -i.old "/^LIBPROCESS_IP/d; s/^LIBPROCESS_PORT=.*/LIBPROCESS_PORT=${MESOS_MASTER##*:}/" aurora-scheduler
    - cd s1/etc/default && mv aurora-scheduler.old aurora-scheduler
  ends: before-the-stop
  codes: [22, 22]
  says: (LIBPROCESS_PORT). Stop that program
  fails: ready

# A stopped scheduler contradicts less.
- { on: stopped-aurora, set: { version: 0.18.1 }, ends: completes, codes: [22, 0], says: version is 0.18.1 }
- { on: stopped-aurora, set: { http_at: "127.0.0.11:9" }, ends: later, codes: [22, 0], says: correct http_at }
- { on: stopped-aurora, set: { /services/scheduler/pid_file: OLDs }, ends: later, codes: [22, 0], says: aurora-scheduler.pids does not exist }

# Unusual, but right
- on: aurora
  damage: ["mkdir disk && mv s1/var/lib/aurora/scheduler/db disk && ln -s $PWD/disk/db s1/var/lib/aurora/scheduler", test -L s1/var/lib/aurora/scheduler/db]
  ends: completes
  codes: [0, 0]
  says: disk/db
- on: aurora
  mount: mount --bind s1/var/lib/aurora/scheduler/db s1/var/lib/aurora/scheduler/db
  ends: completes
  codes: [0, 0]
  says: because it is a mount point
- { on: aurora, set: { log_dir: OLD/, backup_dir: OLD/ }, ends: completes, codes: [0, 0], says: scheduler/db/ }
- on: aurora
  damage: ["sed -i 's/^EXTRA_SCHEDULER_ARGS=./&-max_saved_backups=24 /' s1/etc/default/aurora-scheduler", ""]
  ends: completes
  codes: [0, 0]
  says: -max_saved_backups=24 is new
  doctor: -max_saved_backups=24 is new

# The log is deleted, but still open.
- on: aurora
  open: s1/var/lib/aurora/scheduler/db
  damage: [rm -r s1/var/lib/aurora/scheduler/db, ""]
  ends: completes
  codes: [22, 0]
  says: which are read after the stop
  doctor: DO NOT STOP OR RESTART

# etcd's variables and programs
- { on: etcd, set: { member: xOLD }, ends: before-the-stop, codes: [22, 22], says: the inventory says xm2 }
- { on: etcd, set: { client: "http://127.0.0.1:9" }, ends: before-the-stop, codes: [22, 22], says: correct client }
- { on: etcd, set: { data_dir: OLDs }, ends: before-the-stop, codes: [22, 22], says: m2/datas }
- { on: etcd, set: { wal_dir: /no/such }, ends: before-the-stop, codes: [22, 22], says: remove `wal_dir }
- { on: etcd, set: { ca_file: /no/such }, ends: before-the-stop, codes: [22, 16], says: /no/such }
- { on: etcd, set: { cert_file: /no/such }, ends: before-the-stop, codes: [22, 16], says: /no/such }
- { on: etcd, set: { key_file: /no/such }, ends: before-the-stop, codes: [22, 16], says: /no/such }
- { on: etcd, set: { /services/etcd/stop: [/no/such] }, ends: before-the-stop, codes: [22, 22], says: there is no program /no/such }
- { on: etcd, set: { snapshots: OLDs }, ends: completes, codes: [22, 0], says: snapshotss does not exist, doctor: snapshotss }
- { on: etcd-with-lost-member, set: { settings_file: OLDs }, ends: before-the-stop, codes: [22, 22], says: settingss does not exist }
- { on: etcd-with-lost-member, set: { /services/etcd/start: [/no/such] }, ends: before-the-stop, codes: [22, 22], says: there is no program /no/such }
- { on: etcd-with-lost-member, set: { client: "http://127.0.0.1:9" }, ends: later, codes: [22, 0], says: correct client in the inventory }
