//! A list of backups: sorts them, finds duplicates and gaps.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    hash::{DefaultHasher, Hash as _, Hasher as _},
};

use schemars::JsonSchema;
use serde::Serialize;

use super::name::{NameTime, parse_name_time};
use super::report::{BackupProblem, BackupReport, BackupVerdict, FORMAT, ReportCounts};
use text::words::{duration, utc_time};

/// Number of intervals without a backup that count as a gap: a scheduler writes one with the first snapshot
/// after the interval.
const INTERVALS_MISSED: u64 = 2;
/// Maximum number of listed gaps; the longest come first.
const GAPS_MAX: usize = 5;

/// A backup in one line.
#[derive(Clone, Serialize, JsonSchema)]
pub struct ListedBackup {
    /// Its host; absent for this machine.
    pub host: Option<String>,
    /// Path there.
    pub path: String,
    /// Length in bytes.
    pub size: Option<u64>,
    /// SHA-256 of the whole file in hex.
    pub sha256: Option<String>,
    /// When it was taken, in milliseconds since the epoch.
    pub timestamp_ms: Option<i64>,
    /// The same in UTC.
    pub timestamp: Option<String>,
    /// Age in milliseconds.
    pub age_ms: Option<i64>,
    /// Mesos framework id.
    pub framework_id: Option<String>,
    /// Version of the scheduler that wrote it.
    pub version: Option<String>,
    /// Number of entries of each kind.
    pub counts: ReportCounts,
    /// The verdict.
    pub verdict: BackupVerdict,
    /// True for the verdict `fit`.
    pub fit: bool,
    /// Reasons why it must not be restored, or cannot be read.
    pub problems: Vec<BackupProblem>,
    /// Warnings, which do not forbid the restore.
    pub warnings: Vec<BackupProblem>,
    /// The first backup in the list with the same bytes; absent if this is the first.
    pub same_file_as: Option<String>,
    /// The first backup in the list with the same time and content, but another order of bytes.
    pub same_content_as: Option<String>,
    #[serde(skip)]
    likeness: u64,
}

impl ListedBackup {
    /// Creates a list entry from a report, without its lists, so that hundreds fit into memory.
    pub fn from_report(host: Option<&str>, report: BackupReport) -> Self {
        let likeness = content_hash(&report);
        Self {
            host: host.map(str::to_owned),
            path: report.path,
            size: report.size,
            sha256: report.sha256,
            timestamp_ms: report.timestamp_ms,
            timestamp: report.timestamp,
            age_ms: report.age_ms,
            framework_id: report.framework_id,
            version: report.written_by.and_then(|writer| writer.version),
            counts: report.counts,
            verdict: report.verdict,
            fit: report.fit,
            problems: report.problems,
            warnings: report.warnings,
            same_file_as: None,
            same_content_as: None,
            likeness,
        }
    }

    /// Returns host and path in the form that `scp` uses.
    pub fn location(&self) -> String {
        match &self.host {
            Some(host) => format!("{host}:{}", self.path),
            None => self.path.clone(),
        }
    }
}

/// A place that could not be listed, or a file that could not be opened.
#[derive(Serialize, JsonSchema)]
pub struct UnreadLocation {
    /// Host and path.
    pub place: String,
    /// Why, and what to do next.
    pub message: String,
}

/// A backup of which a scheduler only gave the name.
#[derive(Serialize, JsonSchema)]
pub struct NamedBackup {
    /// Address of the scheduler.
    pub scheduler: String,
    /// Name of the file in the scheduler's backup directory.
    pub name: String,
    /// Time in the name, if it is the name of a backup.
    pub claims: Option<NameTime>,
}

impl NamedBackup {
    /// Creates entries from a scheduler's list of names, in descending order.
    pub fn from_names(scheduler: &str, mut names: Vec<String>) -> Vec<Self> {
        names.sort_by(|a, b| b.cmp(a));
        names
            .into_iter()
            .map(|name| Self {
                scheduler: scheduler.to_owned(),
                claims: parse_name_time(&name, None),
                name,
            })
            .collect()
    }
}

/// The output of `firstlight backup list --json`.
#[derive(Serialize, JsonSchema)]
pub struct BackupList {
    /// Version of this form: 1.
    pub format: u32,
    /// Backups by the time inside, newest first; those without a time come last.
    pub backups: Vec<ListedBackup>,
    /// Backups of which only the name is known, because the scheduler's files cannot be read from here.
    pub named: Vec<NamedBackup>,
    /// Places and files that could not be read.
    pub unread: Vec<UnreadLocation>,
    /// Number of other files in these places.
    pub other_files: u64,
    /// Backup interval that defines a gap, in milliseconds.
    pub interval_ms: u64,
    /// Longest times without a usable backup: more than twice the interval.
    pub gaps: Vec<BackupGap>,
    /// Different framework ids among them: more than one cluster, or one that was started from nothing.
    pub framework_ids: Vec<String>,
}

/// A time without a usable backup.
#[derive(Debug, PartialEq, Serialize, JsonSchema)]
pub struct BackupGap {
    /// The backup before it, in milliseconds since the epoch.
    pub from_ms: i64,
    /// The backup after it; absent if the gap lasts until now.
    pub to_ms: Option<i64>,
    /// How long, in milliseconds.
    pub ms: u64,
}

impl BackupGap {
    pub fn describe(&self) -> String {
        match self.to_ms {
            Some(_) => format!(
                "no usable backup for {} from {}",
                duration(self.ms),
                utc_time(self.from_ms)
            ),
            None => format!(
                "the newest usable backup is {} old: a scheduler that stops before its backup interval is over \
                 writes none",
                duration(self.ms)
            ),
        }
    }
}

impl BackupList {
    /// Sorts and compares backups.
    pub fn new(
        mut backups: Vec<ListedBackup>,
        unread: Vec<UnreadLocation>,
        other_files: u64,
        now_ms: i64,
        interval_ms: u64,
    ) -> Self {
        backups.sort_by_key(|backup| (Reverse(backup.timestamp_ms), backup.location()));
        let (mut by_bytes, mut by_content) = (BTreeMap::new(), BTreeMap::new());
        for backup in &mut backups {
            let location = backup.location();
            if let Some(sha256) = backup.sha256.clone() {
                backup.same_file_as = by_bytes.get(&sha256).cloned();
                by_bytes.entry(sha256).or_insert(location.clone());
            }
            if backup.fit {
                let first = by_content
                    .entry(backup.likeness)
                    .or_insert(location.clone());
                backup.same_content_as = (*first != location).then(|| first.clone());
            }
            if backup.same_file_as.is_some() {
                backup.same_content_as = None;
            }
        }
        let framework_ids: BTreeSet<String> = backups
            .iter()
            .filter_map(|backup| backup.framework_id.clone())
            .collect();
        let gaps = find_gaps(&backups, now_ms, interval_ms);
        Self {
            format: FORMAT,
            backups,
            named: Vec::new(),
            unread,
            other_files,
            interval_ms,
            gaps,
            framework_ids: Vec::from_iter(framework_ids),
        }
    }

    /// Returns whether at least one of them is safe to restore.
    pub fn has_usable(&self) -> bool {
        self.backups.iter().any(|backup| backup.fit)
    }
}

fn find_gaps(backups: &[ListedBackup], now_ms: i64, interval_ms: u64) -> Vec<BackupGap> {
    let times: Vec<i64> = backups
        .iter()
        .filter(|backup| backup.fit)
        .filter_map(|backup| backup.timestamp_ms)
        .collect();
    let min_ms = interval_ms.saturating_mul(INTERVALS_MISSED);
    let last = times
        .first()
        .and_then(|newest| gap_between(*newest, None, now_ms, min_ms));
    let pairs = times.iter().skip(1).zip(&times);
    let inner = pairs.filter_map(|(from, to)| gap_between(*from, Some(*to), now_ms, min_ms));
    let mut inner: Vec<BackupGap> = inner.collect();
    inner.sort_by_key(|gap| Reverse(gap.ms));
    inner.truncate(GAPS_MAX);
    last.into_iter().chain(inner).collect()
}

/// Returns the time between two backups, or after the last one, if it is longer than `min_ms`.
fn gap_between(from_ms: i64, to_ms: Option<i64>, now_ms: i64, min_ms: u64) -> Option<BackupGap> {
    let ms = u64::try_from(to_ms.unwrap_or(now_ms).saturating_sub(from_ms)).ok()?;
    (ms > min_ms).then_some(BackupGap { from_ms, to_ms, ms })
}

/// Returns a number that is equal for files with the same content in another order of bytes.
fn content_hash(report: &BackupReport) -> u64 {
    let mut hasher = DefaultHasher::new();
    let lists = &report.lists;
    (
        report.timestamp_ms,
        report.size,
        &report.framework_id,
        report.counts,
    )
        .hash(&mut hasher);
    (&lists.by_status, &lists.by_job, &lists.by_host).hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backups::BackupFileInfo;
    use crate::snapshot::read_backup;

    const HOUR: i64 = 3_600_000;

    fn at(path: &str, sha256: &str, ms: i64, fit: bool) -> ListedBackup {
        let report = BackupReport::new(
            BackupFileInfo {
                path,
                sha256: Some(sha256),
                now_ms: 0,
            },
            read_backup(&[]),
        );
        let verdict = if fit {
            BackupVerdict::Fit
        } else {
            BackupVerdict::Unfit
        };
        ListedBackup {
            timestamp_ms: Some(ms),
            fit,
            verdict,
            likeness: ms as u64,
            ..ListedBackup::from_report(None, report)
        }
    }

    #[test]
    fn backups_are_sorted_and_duplicates_and_gaps_are_found() {
        let backups = vec![
            at("/b", "2", 4 * HOUR, true),
            at("/a", "1", HOUR, true),
            at("/c", "1", HOUR, true),
            at("/d", "3", HOUR, true),
            at("/bad", "4", 6 * HOUR, false),
        ];
        let list = BackupList::new(backups, Vec::new(), 0, 5 * HOUR, HOUR as u64);
        let order: Vec<_> = list
            .backups
            .iter()
            .map(|backup| backup.path.as_str())
            .collect();
        assert_eq!(order, ["/bad", "/b", "/a", "/c", "/d"]);
        assert_eq!(list.backups[3].same_file_as.as_deref(), Some("/a"));
        assert_eq!(list.backups[4].same_content_as.as_deref(), Some("/a"));
        assert_eq!(
            list.gaps,
            [BackupGap {
                from_ms: HOUR,
                to_ms: Some(4 * HOUR),
                ms: 3 * HOUR as u64
            }]
        );
        let late = BackupList::new(list.backups.clone(), Vec::new(), 0, 7 * HOUR, HOUR as u64);
        assert_eq!(
            late.gaps.first().map(|gap| (gap.from_ms, gap.to_ms)),
            Some((4 * HOUR, None))
        );
    }
}
