//! The report about one backup file, which `firstlight backup inspect --json` prints.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::name::{NameTime, file_name, is_temporary, parse_name_time};
use crate::snapshot::{
    BackupCounts, BackupLists, BackupSummary, BackupWriter, FieldCounts, ProblemCode,
    SnapshotProblem,
};

/// Version of all JSON documents about backups.
pub const FORMAT: u32 = 1;

/// The verdict on a file.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum BackupVerdict {
    /// Safe to restore, as far as this can be checked without a scheduler.
    Fit,
    /// Readable, but it must not be restored; `problems` says why.
    Unfit,
    /// Not readable: cut off, not a backup, missing, or no permission; `problems` says which.
    #[default]
    Unreadable,
}

/// Problems that prevent reading the whole file.
const UNREADABLE: [ProblemCode; 5] = [
    ProblemCode::EmptyFile,
    ProblemCode::Truncated,
    ProblemCode::Undecodable,
    ProblemCode::TooLarge,
    ProblemCode::ReadFailed,
];

/// Problems of the file, its name or its time.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum FileProblemCode {
    /// The file does not exist.
    NotThere,
    /// This user is not allowed to read it.
    PermissionDenied,
    /// A directory.
    IsADirectory,
    /// A pipe, socket or device, which could block forever.
    NotAFile,
    /// The time in the name does not match the snapshot in any time zone: the file was renamed, or copied over
    /// another one.
    NameOfAnotherTime,
    /// Its time is in the future: one of two clocks is wrong.
    OfTheFuture,
}

/// Type of a problem or warning.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum BackupProblemCode {
    /// About the content.
    Inside(ProblemCode),
    /// About the file.
    File(FileProblemCode),
}

/// A problem or a warning.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct BackupProblem {
    /// What kind.
    pub code: BackupProblemCode,
    /// Text, with numbers and places.
    pub message: String,
}

/// Number of entries of each kind. `null` if unknown, because the file could not be read completely, or because
/// its release stores them as SQL statements.
#[derive(Clone, Copy, Debug, Default, PartialEq, Hash, Serialize, Deserialize, JsonSchema)]
pub struct ReportCounts {
    /// Tasks in any state.
    pub tasks: Option<u64>,
    /// Tasks in an active state.
    pub active_tasks: Option<u64>,
    /// Cron jobs.
    pub cron_jobs: Option<u64>,
    /// Quotas.
    pub quotas: Option<u64>,
    /// Hosts.
    pub host_attributes: Option<u64>,
    /// Job updates.
    pub job_updates: Option<u64>,
    /// Job updates that a restored scheduler continues, or could continue.
    pub active_job_updates: Option<u64>,
    /// Locks.
    pub locks: Option<u64>,
    /// Maintenance requests.
    pub maintenance_requests: Option<u64>,
    /// Jobs that have tasks.
    pub jobs: Option<u64>,
}

/// The report about one backup file.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct BackupReport {
    /// Version of this form: 1.
    pub format: u32,
    /// The file, as given; `-` for standard input.
    pub path: String,
    /// Length in bytes, if it could be read.
    pub size: Option<u64>,
    /// SHA-256 of the whole file in hex; none if it could not be read to its end.
    pub sha256: Option<String>,
    /// The verdict.
    pub verdict: BackupVerdict,
    /// True for the verdict `fit`, false for every other.
    pub fit: bool,
    /// Reasons why it must not be restored, or cannot be read.
    pub problems: Vec<BackupProblem>,
    /// Warnings, which do not forbid the restore.
    pub warnings: Vec<BackupProblem>,
    /// When the snapshot was taken, in milliseconds since the epoch. This is the true age, even if the name or
    /// file system differ.
    pub timestamp_ms: Option<i64>,
    /// The same in UTC.
    pub timestamp: Option<String>,
    /// Age in milliseconds by this machine's clock; negative if it is in the future.
    pub age_ms: Option<i64>,
    /// Time in the name, if it is the name of a backup.
    pub name: Option<NameTime>,
    /// Mesos framework id.
    pub framework_id: Option<String>,
    /// The scheduler that wrote it.
    pub written_by: Option<BackupWriter>,
    /// Number of entries of each kind.
    pub counts: ReportCounts,
    /// If decoding stopped early: the numbers before that, which say nothing about the whole file.
    pub counted_before_the_damage: Option<BackupCounts>,
    /// Its content, in detail.
    #[serde(flatten)]
    pub lists: BackupLists,
    /// Newest change of state of any task, in milliseconds since the epoch.
    pub newest_event_ms: Option<i64>,
    /// Number of SQL statements, in releases 0.13 to 0.18.
    pub sql_statements: u64,
    /// Whether the tasks and cron jobs are stored there too, and are loaded from there.
    pub tasks_in_sql: bool,
    /// Fields that no release up to 0.27 has.
    pub unknown_fields: FieldCounts,
    /// Fields with another type than declared.
    pub mistyped_fields: FieldCounts,
    /// Parts that newer releases cannot load.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unloadable: Vec<crate::snapshot::Unloadable>,
}

/// Facts that the caller knows about the file.
#[derive(Clone, Copy, Debug)]
pub struct BackupFileInfo<'a> {
    /// The file, as given.
    pub path: &'a str,
    /// SHA-256 in hex, if the whole file was read.
    pub sha256: Option<&'a str>,
    /// Current time, in milliseconds since the epoch.
    pub now_ms: i64,
}

impl BackupReport {
    /// Creates the report for a file that was read.
    pub fn new(file: BackupFileInfo<'_>, summary: BackupSummary) -> Self {
        let problems = problems(file.path, &summary);
        let verdict = verdict(&problems);
        let name = parse_name_time(file_name(file.path), summary.timestamp_ms);
        let age_ms = summary
            .timestamp_ms
            .map(|timestamp_ms| file.now_ms.saturating_sub(timestamp_ms));
        let warnings = warnings(&summary, verdict, name.as_ref(), age_ms);
        // Numbers from before the damage say nothing about the whole file.
        let is_complete = verdict != BackupVerdict::Unreadable;
        Self {
            format: FORMAT,
            path: file.path.to_owned(),
            size: Some(summary.size),
            sha256: file.sha256.map(str::to_owned),
            verdict,
            fit: verdict == BackupVerdict::Fit,
            problems,
            warnings,
            timestamp_ms: summary.timestamp_ms,
            timestamp: summary.timestamp_ms.and_then(format_utc),
            age_ms,
            name,
            counts: if is_complete {
                ReportCounts::from_summary(&summary)
            } else {
                ReportCounts::default()
            },
            counted_before_the_damage: (!is_complete).then_some(summary.counts),
            framework_id: summary.framework_id,
            written_by: Some(summary.writer).filter(|writer| *writer != BackupWriter::default()),
            lists: if is_complete {
                summary.lists
            } else {
                BackupLists::default()
            },
            newest_event_ms: summary.newest_event_ms.filter(|_| is_complete),
            sql_statements: summary.sql_statements,
            tasks_in_sql: is_complete && summary.tasks_in_sql,
            unknown_fields: summary.unknown_fields,
            mistyped_fields: summary.mistyped_fields,
            unloadable: summary.unloadable,
        }
    }

    /// Creates the report for a file that could not be opened.
    pub fn unreadable(path: &str, code: BackupProblemCode, message: String) -> Self {
        Self {
            format: FORMAT,
            path: path.to_owned(),
            problems: vec![BackupProblem { code, message }],
            ..Self::default()
        }
    }

    /// Returns whether this is one of the problems or warnings.
    pub fn has(&self, code: BackupProblemCode) -> bool {
        self.problems
            .iter()
            .chain(&self.warnings)
            .any(|problem| problem.code == code)
    }

    /// Changes the report for a scheduler that stages the file itself: it cannot read a compressed one.
    #[must_use]
    pub fn for_staging(mut self) -> Self {
        let compressed = BackupProblemCode::Inside(ProblemCode::Compressed);
        if let Some(index) = self
            .warnings
            .iter()
            .position(|problem| problem.code == compressed)
        {
            self.problems.insert(0, self.warnings.remove(index));
            self.fit = false;
            self.verdict = self.verdict.max(BackupVerdict::Unfit);
        }
        self
    }

    /// Refuses the file if this release cannot load it. Without one, the release that wrote the file counts.
    #[must_use]
    pub fn for_release(mut self, release: Option<&str>) -> Self {
        let release = release
            .filter(|text| crate::releases::AuroraVersion::parse(text).is_some())
            .or_else(|| self.written_by.as_ref()?.version.as_deref());
        if let Some(message) =
            crate::snapshot::load_failure(&self.unloadable, release).filter(|_| self.fit)
        {
            self.problems.push(BackupProblem {
                code: BackupProblemCode::Inside(ProblemCode::Unloadable),
                message,
            });
            (self.fit, self.verdict) = (false, BackupVerdict::Unfit);
        }
        self
    }
}

impl ReportCounts {
    fn from_summary(summary: &BackupSummary) -> Self {
        let count = summary.counts;
        Self {
            tasks: Some(count.tasks),
            active_tasks: Some(count.active_tasks),
            cron_jobs: Some(count.cron_jobs),
            quotas: count.quotas,
            host_attributes: count.host_attributes,
            job_updates: count.job_updates,
            active_job_updates: count.active_job_updates,
            locks: count.locks,
            maintenance_requests: Some(count.maintenance_requests),
            // If there are too many jobs, their number is unknown.
            jobs: (summary.lists.not_listed.by_job.total == 0)
                .then_some(summary.lists.by_job.len() as u64),
        }
    }
}

fn problems(path: &str, summary: &BackupSummary) -> Vec<BackupProblem> {
    let mut problems: Vec<BackupProblem> = summary
        .problems()
        .iter()
        .map(from_content_problem)
        .collect();
    if is_temporary(file_name(path)) {
        problems.push(BackupProblem {
            code: BackupProblemCode::Inside(ProblemCode::NeverFinished),
            message: "its name shows that the scheduler never finished writing it".to_owned(),
        });
    }
    problems
}

fn verdict(problems: &[BackupProblem]) -> BackupVerdict {
    let unreadable = problems
        .iter()
        .any(|problem| matches!(problem.code, BackupProblemCode::Inside(code) if UNREADABLE.contains(&code)));
    if unreadable {
        BackupVerdict::Unreadable
    } else if problems.is_empty() {
        BackupVerdict::Fit
    } else {
        BackupVerdict::Unfit
    }
}

fn warnings(
    summary: &BackupSummary,
    verdict: BackupVerdict,
    name: Option<&NameTime>,
    age_ms: Option<i64>,
) -> Vec<BackupProblem> {
    let mut warnings: Vec<BackupProblem> =
        summary.warnings.iter().map(from_content_problem).collect();
    if verdict == BackupVerdict::Unreadable {
        // Something that was not decoded is not missing.
        let missing = [
            ProblemCode::NoFrameworkId,
            ProblemCode::NoTasks,
            ProblemCode::NothingInIt,
        ];
        warnings.retain(|problem| {
            !missing
                .iter()
                .any(|code| problem.code == BackupProblemCode::Inside(*code))
        });
    }
    warnings.extend(name.and_then(name_time_warning));
    if age_ms.is_some_and(|age| age < 0) {
        let message = "its time is in the future for this machine: one of the two clocks is wrong";
        warnings.push(BackupProblem {
            code: BackupProblemCode::File(FileProblemCode::OfTheFuture),
            message: message.to_owned(),
        });
    }
    warnings
}

fn from_content_problem(problem: &SnapshotProblem) -> BackupProblem {
    BackupProblem {
        code: BackupProblemCode::Inside(problem.code),
        message: problem.message.clone(),
    }
}

fn name_time_warning(name_time: &NameTime) -> Option<BackupProblem> {
    let later = name_time.later_by_minutes?;
    if name_time.zone_minutes.is_some() {
        return None;
    }
    let difference = format_minutes(later.unsigned_abs());
    let direction = if later < 0 { "before" } else { "after" };
    let message = format!(
        "its name says {}, {difference} {direction} the time inside (UTC). No time zone explains that: it was renamed, or copied \
         over another file",
        name_time.minute
    );
    Some(BackupProblem {
        code: BackupProblemCode::File(FileProblemCode::NameOfAnotherTime),
        message,
    })
}

/// Describes minutes. The JSON format contains these texts, so they must not change.
fn format_minutes(minutes: u64) -> String {
    let minutes = if minutes < 24 * 60 {
        minutes
    } else {
        minutes / 60 * 60
    };
    let text =
        humantime::format_duration(Duration::from_secs(minutes.saturating_mul(60))).to_string();
    let short = [
        ("days", "d"),
        ("day", "d"),
        ("months", "mo"),
        ("month", "mo"),
        ("years", "y"),
        ("year", "y"),
    ];
    short
        .iter()
        .fold(text, |text, (long, short)| text.replace(long, short))
}

fn format_utc(ms: i64) -> Option<String> {
    let time = jiff::Timestamp::from_millisecond(ms).ok()?;
    Some(time.strftime("%Y-%m-%dT%H:%M:%S%.3fZ").to_string())
}
