//! Lists of backups.

use actions::prelude::*;
use session::shared_outputs::Amendment;

outputs! {
pub struct BackupList {
    backups: Vec<BackupEntry>,
}

/// The wizard shows the details of an entry in this order.
pub struct BackupEntry {
    host: HostName,
    name: String,
    path: String,
    sha256: Option<String> as OrEmpty,
    bytes: Option<u64> as OrNull,
    timestamp_ms: Option<i64> as OrNull,
    age: String,
    fit: bool,
    tasks: Option<u64> as OrUnknown,
    active: Option<u64> as OrUnknown,
    jobs: Option<u64> as OrUnknown,
    framework_id: Option<String> as OrEmpty,
    version: Option<String> as OrEmpty,
    changes: String,
    problems: Vec<String>,
    rank: i64,
    never_recommended: Option<bool> as Flag,
    /// Only from `backup`.
    stale: Option<bool>,
    /// Only the file of a plan has these four.
    plan: Option<PlanWords>,
    replayed: Option<String>,
    amended: Option<Amendment>,
    made_from: Option<String>,
    kills: Option<u64>,
    impact: Option<String>,
    advised: Option<bool> as Flag,
}

/// Which state the file of a plan has, and what is uncertain about it.
pub struct PlanWords {
    state: String,
    guesses: String,
    gap: String,
    /// The time after which it may lack changes that nobody knows.
    doubt_since: Option<String>,
}

}
