//! Diagnoses that need only the kind of a line.

/// Each rule has a code, its kinds of lines, and a sentence.
pub(super) const RULES: &[(&str, &[&str], &str)] = &[
    (
        "not-initialized",
        &["not-initialized"],
        "no replica of the group is initialized",
    ),
    (
        "content-corrupt",
        &["frame-checksum"],
        "an entry of the log fails its checksum, and crashes every leader",
    ),
    (
        "directory-damaged",
        &["recover-failed", "record-corrupt"],
        "the log directory of this host does not open",
    ),
    (
        "log-failing",
        &[
            "noop-failed",
            "log-read-timeout",
            "log-read-problem",
            "log-append-timeout",
            "log-append-problem",
            "write-error",
            "read-error",
            "append-failed",
            "log-timeout",
        ],
        "reads or writes of the log fail",
    ),
    (
        "quorum-lost",
        &["quorum-ignored", "coordinator-crash"],
        "a quorum of replicas does not vote",
    ),
    (
        "writer-refused",
        &["writer-timeout", "writer-failed", "writer-retry"],
        "the leader cannot write to the log: there is no quorum, or another leader competes",
    ),
    (
        "not-registering",
        &["registration-timeout", "mesos-error"],
        "Mesos refuses the scheduler, or does not answer: the log is not the cause",
    ),
    (
        "state-empty",
        &["framework-missing", "connecting-master"],
        "a leader found no framework id, because its state was empty: normal only in a new cluster, or while it is isolated from Mesos",
    ),
    (
        "zookeeper",
        &[
            "session-expired",
            "group-failed",
            "lost-leadership",
            "advertise-failed",
        ],
        "ZooKeeper sessions are lost",
    ),
    (
        "replay-failed",
        &["recovery-failed"],
        "a leader could not read the log to its end",
    ),
    (
        "frames-aborted",
        &["frame-aborted", "frame-orphan"],
        "partial writes are in the log",
    ),
];
