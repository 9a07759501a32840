//! The contents of the replicas, the winner of an election, and Firstlight's verdict on them.

/// How many replicas must vote for a leader, and must store each write.
pub const QUORUM: usize = 2;

/// The content of a replica, as far as it matters for starting a scheduler on it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ModelContent {
    /// Initialized: it votes, and is empty.
    Blank,
    /// Written by a scheduler that found an empty log: a new framework, and no tasks.
    Anew,
    /// The state from before the disaster.
    Original,
    /// The original state plus entries that no other replica has: its host died after the others
    /// stopped.
    Newer,
    /// The state of the backup.
    Backup,
    /// It does not open.
    Damaged,
}

/// One replica. Only its end position counts in an election, not its content.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Log {
    pub holds: ModelContent,
    /// The first position. If an old replica may return, this is after the end of every old
    /// replica.
    pub begin: u32,
    pub end: u32,
    /// It has accepted writes far beyond its old end, and lacks the positions between.
    pub has_holes: bool,
    /// Changes with each write. It stands for the names, lengths and times of the files.
    pub version: u32,
}

impl Log {
    /// A log that begins at position 0.
    pub fn new(holds: ModelContent, end: u32, version: u32) -> Self {
        Self {
            holds,
            begin: 0,
            end,
            has_holes: false,
            version,
        }
    }

    pub fn votes(&self) -> bool {
        self.holds != ModelContent::Damaged
    }

    /// True if the log has a state that is worth recovering.
    pub fn is_good(&self) -> bool {
        matches!(
            self.holds,
            ModelContent::Original | ModelContent::Newer | ModelContent::Backup
        )
    }
}

/// True if a quorum of these holds the same state.
pub fn quorum_holds(logs: &[Option<Log>]) -> bool {
    let with = |wanted: ModelContent| {
        logs.iter()
            .flatten()
            .filter(|log| log.holds == wanted)
            .count()
    };
    // A newer replica that wins an election before the session stops the schedulers gives its state to a quorum.
    [
        ModelContent::Original,
        ModelContent::Newer,
        ModelContent::Backup,
    ]
    .into_iter()
    .any(|state| with(state) >= QUORUM)
}

/// True if this host's log could replace the quorum's state in an election: it has a different
/// state, votes, and its end reaches the positions of their logs.
pub fn is_conflicting(logs: &[Option<Log>; 3], at: usize) -> bool {
    let Some(own) = logs[at].filter(|log| log.is_good() && !log.has_holes) else {
        return false;
    };
    let others: Vec<Log> = logs
        .iter()
        .flatten()
        .copied()
        .filter(|log| log.is_good() && log.holds != own.holds)
        .collect();
    others.len() >= QUORUM && others.iter().any(|log| own.end >= log.begin)
}

/// A replica could not be read.
#[derive(Debug, Clone, Copy)]
pub struct Unread;

/// Returns the verdict on these replicas, and the replica that it refers to. Excluded replicas are
/// ignored.
pub fn judged(
    replicas: [Result<Option<Log>, Unread>; 3],
    is_out: [bool; 3],
) -> (&'static str, Option<usize>) {
    let unknown = (0..3)
        .filter(|at| replicas[*at].is_err() && !is_out[*at])
        .count();
    let logs = replicas.map(|read| read.ok().flatten());
    let good = |at: &usize| logs[*at].is_some_and(|log| log.is_good());
    let held = |at: usize| logs[at].map(|log| log.holds);
    let same = |at: usize| {
        (0..3)
            .filter(|other| good(other) && held(*other) == held(at))
            .count()
    };
    let Some(best) = (0..3)
        .filter(good)
        .max_by_key(|at| (same(*at), logs[*at].map(|log| log.end)))
    else {
        return (
            if unknown > 0 {
                "cannot_tell"
            } else {
                "reinitialize"
            },
            None,
        );
    };
    let bad = (0..3).find(|at| replicas[*at].is_ok() && !(good(at) && held(*at) == held(best)));
    match (same(best), unknown) {
        (count, _) if count >= QUORUM => (
            if bad.is_some() {
                "one_replica"
            } else {
                "healthy"
            },
            bad,
        ),
        (count, unknown) if unknown > 0 && count + unknown >= QUORUM => ("cannot_tell", None),
        // Two states, each on one host: only the backups can tell which is right.
        _ if (0..3).filter(good).count() > 1 => ("reinitialize", None),
        _ => ("survivor", Some(best)),
    }
}
