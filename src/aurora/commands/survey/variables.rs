//! The variables in the inventory of an Aurora cluster, in their order.

use crate::discover::draft::Variable;

/// The variables of the cluster. It is a problem if hosts disagree about one.
pub const CLUSTER_VARIABLES: [Variable; 10] = [
    (
        "quorum",
        "replicas that have to agree on a write (-native_log_quorum_size)",
    ),
    (
        "zookeeper",
        "ZooKeeper's servers, as in zk1:2181,zk2:2181/chroot; none if there is no ZooKeeper",
    ),
    (
        "serverset_path",
        "the path of the schedulers' election in ZooKeeper (-serverset_path)",
    ),
    (
        "log_group_path",
        "the path of the log's replicas in ZooKeeper (-native_log_zk_group_path)",
    ),
    (
        "master_url",
        "the Mesos masters' addresses, as in http://m1:5050,http://m2:5050",
    ),
    (
        "mesos_master_address",
        "the real -mesos_master_address, exactly as the scheduler has it",
    ),
    (
        "prepared_master_address",
        "a master address with a path, on which nothing answers on any scheduler's host",
    ),
    (
        "scheduler_user",
        "the user that schedulers run as, and that owns the replicated log",
    ),
    ("version", "Aurora's release, as in 0.22.0"),
    (
        "speed",
        "how many times shorter the waits of a practice cluster are",
    ),
];

/// The variables of each host.
pub const HOST_VARIABLES: [Variable; 11] = [
    (
        "http_at",
        "host:port of the scheduler, as it is advertised in ZooKeeper",
    ),
    (
        "outside_at",
        "host:port of the scheduler for machines outside",
    ),
    ("api_url", "the URL of the scheduler's API for this machine"),
    ("flags_file", "the file with the scheduler's flags"),
    (
        "flags_form",
        "the format of that file, if its text does not show it",
    ),
    (
        "log_dir",
        "the replicated log's directory (-native_log_file_path)",
    ),
    ("backup_dir", "the directory of the backups (-backup_dir)"),
    (
        "log_file",
        "the scheduler's log: a file, a directory, journal:UNIT, or none",
    ),
    (
        "mesos_log",
        "the path of mesos-log; none if it is not installed",
    ),
    (
        "advertised",
        "its name in ZooKeeper, if the addresses above have another",
    ),
    ("timezone", "the time zone of its logs"),
];

/// Returns whether the runbooks need this variable.
pub fn is_needed(name: &str) -> bool {
    !matches!(name, "speed" | "flags_form" | "advertised" | "timezone")
}
