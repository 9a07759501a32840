//! Checks whether the installed scheduler can read the backup.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::sides::{BackupSide, LiveSide};

/// Whether the two releases fit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum VersionFit {
    /// The same release.
    Same,
    /// Another release, which can read it.
    Reads,
    /// Another release, which loses part of it or cannot read it.
    Breaks,
    /// One of the releases is unknown.
    Unknown,
}

/// The judgement about the versions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct VersionJudged {
    /// Version that wrote the backup, if known.
    pub written_by: Option<String>,
    /// Version that will restore it.
    pub read_by: Option<String>,
    /// Whether they fit.
    pub fit: VersionFit,
    /// Description.
    pub words: String,
}

/// First release whose snapshots have everything in Thrift again.
const SQL_ENDS: u32 = 19;
/// First release that does not read the SQL.
const SQL_FORGOTTEN: u32 = 20;
/// First release that writes SQL.
const SQL_BEGINS: u32 = 13;
/// First release with quotas of exactly three kinds, maintenance requests and policies.
const POLICIES_BEGIN: u32 = 21;

/// Minor number of a version like `0.22.0` or `0.23.0-SNAPSHOT`.
fn minor(version: &str) -> Option<u32> {
    let mut parts = version.trim().trim_start_matches('v').split(['.', '-']);
    let major: u32 = parts.next()?.parse().ok()?;
    let minor = parts.next()?.parse().ok()?;
    (major == 0).then_some(minor)
}

pub(super) fn judge(backup: &BackupSide, live: &LiveSide) -> VersionJudged {
    let written_by = backup.build_version.clone();
    let read_by = live.installed_version.clone().or(live.scheduler_version());
    let (fit, words) = match (&written_by, &read_by) {
        (Some(from), Some(by)) if from == by => {
            (VersionFit::Same, format!("written and read by {by}"))
        }
        (from, Some(by)) => other(backup, from.as_deref(), by),
        (Some(from), None) => (
            VersionFit::Unknown,
            format!(
                "written by {from}, and not compared with the schedulers' version. Restore it with the same version"
            ),
        ),
        (None, None) => (VersionFit::Unknown, unknown_writer(backup).to_owned()),
    };
    VersionJudged {
        written_by,
        read_by,
        fit,
        words,
    }
}

fn unknown_writer(backup: &BackupSide) -> &'static str {
    if backup.is_restored {
        "the version that wrote it is unknown: it was written when a staged backup was committed"
    } else if backup.in_sql {
        "written by 0.13 to 0.18; restore it with the same version"
    } else {
        "the version that wrote it is unknown"
    }
}

fn other(backup: &BackupSide, from: Option<&str>, by: &str) -> (VersionFit, String) {
    let Some(reads) = minor(by) else {
        return (
            VersionFit::Unknown,
            format!("{}; {by} is not a known version", unknown_writer(backup)),
        );
    };
    if backup.in_sql && reads >= SQL_FORGOTTEN {
        let why = format!(
            "part of the backup is stored as SQL statements, which {by} ignores without an error: data that is only \
             there is lost (perhaps quotas, hosts, updates and locks)"
        );
        return (VersionFit::Breaks, why);
    }
    let Some(wrote) = from.and_then(minor) else {
        return (
            VersionFit::Unknown,
            format!("{}; {by} will read it", unknown_writer(backup)),
        );
    };
    let from = from.unwrap_or_default();
    if wrote == reads {
        return (
            VersionFit::Reads,
            format!("written by {from}, read by {by}: the same release, another build"),
        );
    }
    match loss(wrote, reads, by) {
        Some(why) => (VersionFit::Breaks, format!("written by {from}{why}")),
        None => (
            VersionFit::Reads,
            format!("written by {from}, read by {by}. Restore it with the version that wrote it"),
        ),
    }
}

/// Returns what the release `reads` loses of a backup that `wrote` has written, and why.
fn loss(wrote: u32, reads: u32, by: &str) -> Option<String> {
    if wrote >= SQL_FORGOTTEN && reads < SQL_FORGOTTEN {
        Some(format!(
            ": releases before 0.20, such as {by}, cannot read it"
        ))
    } else if wrote >= POLICIES_BEGIN && reads < POLICIES_BEGIN {
        Some(format!(
            ": {by} loses its maintenance requests and policies"
        ))
    } else if wrote < SQL_ENDS && reads >= SQL_FORGOTTEN {
        Some(format!(
            ": releases from 0.20 on, such as {by}, are not made to read it"
        ))
    } else if wrote >= SQL_BEGINS && reads < SQL_BEGINS {
        Some(format!(
            ": {by} reads only what is not in SQL, if it reads it at all"
        ))
    } else if reads < wrote {
        Some(format!(
            ", a later release than {by}: data that the later release added is lost"
        ))
    } else {
        None
    }
}
