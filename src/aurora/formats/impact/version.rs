//! Checks whether the installed scheduler can read the backup.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::sides::{BackupSide, LiveSide};
use crate::releases::Feature;

/// Whether the two releases fit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum VersionCompatibility {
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
pub struct VersionCheck {
    /// Version that wrote the backup, if known.
    pub written_by: Option<String>,
    /// Version that will restore it.
    pub read_by: Option<String>,
    /// Whether they fit.
    pub fit: VersionCompatibility,
    /// Description.
    pub words: String,
}

/// First release whose snapshots have everything in Thrift again.
const SQL_ENDS: u16 = *Feature::WritesSql.releases().end() + 1;
/// First release that does not read the SQL.
const SQL_UNSUPPORTED: u16 = *Feature::ReadsSql.releases().end() + 1;
const SQL_BEGINS: u16 = *Feature::WritesSql.releases().start();
const POLICIES_BEGIN: u16 = *Feature::MaintenanceRequests.releases().start();

/// Minor number of a version like `0.22.0` or `0.23.0-SNAPSHOT`.
fn minor_version(version: &str) -> Option<u16> {
    let mut parts = version.trim().trim_start_matches('v').split(['.', '-']);
    let major: u16 = parts.next()?.parse().ok()?;
    let minor = parts.next()?.parse().ok()?;
    (major == 0).then_some(minor)
}

pub(super) fn check(backup: &BackupSide, live: &LiveSide) -> VersionCheck {
    let written_by = backup.build_version.clone();
    let read_by = live.installed_version.clone().or(live.scheduler_version());
    let (fit, words) = match (&written_by, &read_by) {
        (Some(writer), Some(reader)) if writer == reader => (
            VersionCompatibility::Same,
            format!("written and read by {reader}"),
        ),
        (writer, Some(reader)) => check_different(backup, writer.as_deref(), reader),
        (Some(writer), None) => (
            VersionCompatibility::Unknown,
            format!(
                "written by {writer}, and not compared with the schedulers' version. It should be the same"
            ),
        ),
        (None, None) => (
            VersionCompatibility::Unknown,
            describe_unknown_writer(backup).to_owned(),
        ),
    };
    VersionCheck {
        written_by,
        read_by,
        fit,
        words,
    }
}

fn describe_unknown_writer(backup: &BackupSide) -> &'static str {
    if backup.is_restored {
        "the version that wrote it is unknown: it was written when a staged backup was committed"
    } else if backup.has_sql {
        "written by 0.13 to 0.18; restore it with the same version"
    } else {
        "the version that wrote it is unknown"
    }
}

fn check_different(
    backup: &BackupSide,
    writer: Option<&str>,
    reader: &str,
) -> (VersionCompatibility, String) {
    let Some(reader_minor) = minor_version(reader) else {
        return (
            VersionCompatibility::Unknown,
            format!(
                "{}; {reader} is not a known version",
                describe_unknown_writer(backup)
            ),
        );
    };
    if backup.has_sql && reader_minor >= SQL_UNSUPPORTED {
        let why = format!(
            "part of the backup is stored as SQL statements, which {reader} ignores without an error: data that is only \
             there is lost (perhaps quotas, hosts, updates and locks)"
        );
        return (VersionCompatibility::Breaks, why);
    }
    let Some(writer_minor) = writer.and_then(minor_version) else {
        return (
            VersionCompatibility::Unknown,
            format!("{}; {reader} will read it", describe_unknown_writer(backup)),
        );
    };
    let writer = writer.unwrap_or_default();
    if writer_minor == reader_minor {
        return (
            VersionCompatibility::Reads,
            format!("written by {writer}, read by {reader}: the same release, another build"),
        );
    }
    match describe_loss(writer_minor, reader_minor, reader) {
        Some(why) => (
            VersionCompatibility::Breaks,
            format!("written by {writer}{why}"),
        ),
        None => (
            VersionCompatibility::Reads,
            format!(
                "written by {writer}, read by {reader}. Restore it with the version that wrote it"
            ),
        ),
    }
}

/// Describes what the reading release loses of a backup from the writing release, and why.
fn describe_loss(writer_minor: u16, reader_minor: u16, reader: &str) -> Option<String> {
    if writer_minor >= SQL_UNSUPPORTED && reader_minor < SQL_UNSUPPORTED {
        Some(format!(
            ": releases before 0.20, such as {reader}, cannot read it"
        ))
    } else if writer_minor >= POLICIES_BEGIN && reader_minor < POLICIES_BEGIN {
        Some(format!(
            ": {reader} loses its maintenance requests and policies"
        ))
    } else if writer_minor < SQL_ENDS && reader_minor >= SQL_UNSUPPORTED {
        Some(format!(
            ": releases from 0.20 on, such as {reader}, are not made to read it"
        ))
    } else if writer_minor >= SQL_BEGINS && reader_minor < SQL_BEGINS {
        Some(format!(
            ": {reader} reads only what is not in SQL, if it reads it at all"
        ))
    } else if reader_minor < writer_minor {
        Some(format!(
            ", a later release than {reader}: data that the later release added is lost"
        ))
    } else {
        None
    }
}
