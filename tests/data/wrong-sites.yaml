# One mistake in each row. tests/it/e2e/wrong_sites.rs explains the keys.

# Aurora's variables
- { on: aurora, set: { quorum: 2 }, ends: before-the-stop, says: quorum }
- { on: aurora, set: { zookeeper: "127.0.0.1:9" }, ends: before-the-stop, says: "127.0.0.1:9" }
- { on: aurora, set: { serverset_path: OLDs }, ends: before-the-stop, says: correct serverset_path }
- { on: aurora, set: { log_group_path: OLDs }, ends: before-the-stop, says: correct log_group_path }
- { on: aurora, set: { master_url: "http://127.0.0.1:9" }, ends: before-the-stop, says: "127.0.0.1:9" }
- { on: aurora, set: { mesos_master_address: "127.0.0.1:9" }, ends: before-the-stop, says: "127.0.0.1:9" }
- { on: aurora, set: { prepared_master_address: "zk://localhost:1111" }, ends: before-the-stop, says: prepared_master_address }
- { on: aurora, set: { scheduler_user: daemon }, ends: before-the-stop, says: not to daemon }
- { on: aurora, set: { version: 0.18.1 }, ends: before-the-stop, says: correct version }
- { on: aurora, set: { http_at: "127.0.0.11:9" }, ends: before-the-stop, says: correct http_at }
- { on: aurora, set: { api_url: OLDs }, ends: before-the-stop, says: correct api_url }
- { on: aurora, set: { flags_file: OLDs }, ends: before-the-stop, says: aurora-schedulers does not exist }
- { on: aurora, set: { log_dir: OLDs }, ends: before-the-stop, says: dbs }
- { on: aurora, set: { backup_dir: OLDs }, ends: before-the-stop, says: backupss }
- { on: aurora, set: { mesos_log: OLDs }, ends: before-the-stop, says: mesos-logs }
- { on: aurora, set: { log_file: OLDs }, ends: completes, says: scheduler.logs }
- { on: aurora, set: { outside_at: "127.0.0.11:9" }, ends: completes, says: is UP }

# Aurora's programs, permissions and files
- { on: aurora, set: { /services/scheduler/start: [/no/such] }, ends: before-the-stop, says: /no/such }
- { on: aurora, set: { /services/scheduler/pid_file: OLDs }, ends: before-the-stop, says: does not match what runs there }
- { on: stopped-aurora, set: { /services/scheduler/release: [/no/such] }, ends: before-the-stop, says: there is no program /no/such }
- { on: stopped-aurora, set: { /firewall/status: [/no/such] }, ends: before-the-stop, says: /no/such }
- { on: stopped-aurora, damage: [chmod -x s1/usr/bin/mesos-log, chmod +x s1/usr/bin/mesos-log], ends: before-the-stop, says: there is no program }
- on: stopped-aurora
  damage: [mkdir away && mv s1/var/lib/aurora/scheduler/backups/* away, mv away/* s1/var/lib/aurora/scheduler/backups]
  ends: before-the-stop
  says: no usable entry
  doctor: there is none
- on: stopped-aurora
  set: { mesos_master_address: "127.0.0.1:9" }
  damage: ["sed -i.old 's/^MESOS_MASTER=.*/MESOS_MASTER=127.0.0.1:9/' s1/etc/default/aurora-scheduler", "cd s1/etc/default && mv aurora-scheduler.old aurora-scheduler"]
  ends: before-the-stop
  says: nothing answers at 127.0.0.1:9

# A stopped scheduler contradicts less.
- { on: stopped-aurora, set: { version: 0.18.1 }, ends: completes, says: is UP }
- { on: stopped-aurora, set: { http_at: "127.0.0.11:9" }, ends: later, says: correct http_at }
- { on: stopped-aurora, set: { /services/scheduler/pid_file: OLDs }, ends: later, says: aurora-scheduler.pids does not exist }

# etcd's variables and programs
- { on: etcd, set: { member: xOLD }, ends: before-the-stop, says: the inventory says xm2 }
- { on: etcd, set: { client: "http://127.0.0.1:9" }, ends: before-the-stop, says: correct client }
- { on: etcd, set: { data_dir: OLDs }, ends: before-the-stop, says: data_dir }
- { on: etcd, set: { wal_dir: /no/such }, ends: before-the-stop, says: wal_dir }
- { on: etcd, set: { ca_file: /no/such }, ends: before-the-stop, says: /no/such }
- { on: etcd, set: { cert_file: /no/such }, ends: before-the-stop, says: /no/such }
- { on: etcd, set: { key_file: /no/such }, ends: before-the-stop, says: /no/such }
- { on: etcd, set: { /services/etcd/stop: [/no/such] }, ends: before-the-stop, says: there is no program /no/such }
- { on: etcd, set: { snapshots: OLDs }, ends: completes, says: is UP }
- { on: etcd-with-lost-member, set: { settings_file: OLDs }, ends: before-the-stop, says: settings_file }
- { on: etcd-with-lost-member, set: { /services/etcd/start: [/no/such] }, ends: before-the-stop, says: there is no program /no/such }
- { on: etcd-with-lost-member, set: { client: "http://127.0.0.1:9" }, ends: later, says: check `client` }
