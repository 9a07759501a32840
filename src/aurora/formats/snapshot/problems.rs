//! Finds the problems of a backup, and decides whether it can be restored.

use super::summarize::SnapshotTally;
use super::summary::{ProblemCode, SnapshotProblem, Usability};
use super::walk::{SnapshotInfo, WalkError};
use crate::tbinary::TBinaryError;

/// A backup with this many tasks certainly has a byte with the highest bit set.
const TASKS_WITH_ALL_BITS: u64 = 5;

#[derive(Default)]
struct ProblemList(Vec<SnapshotProblem>);

impl ProblemList {
    fn add(&mut self, code: ProblemCode, message: impl Into<String>) {
        self.0.push(SnapshotProblem {
            code,
            message: message.into(),
        });
    }
}

/// `bits` are those that are set in any byte of the file.
pub(super) fn usability(info: &SnapshotInfo, tally: &SnapshotTally<'_>, bits: u8) -> Usability {
    if let Some(error) = &info.error {
        return unreadable(info, error);
    }
    let mut problems = ProblemList::default();
    if info.starts_with_end {
        problems.add(
            ProblemCode::EmptySnapshot,
            "the first byte ends the snapshot; committing it would empty the cluster",
        );
        return Usability::Unusable(problems.0);
    }
    check_file(&mut problems, info);
    check_tasks(&mut problems, info, tally);
    // The timestamps alone would contain such bytes.
    if bits < 0x80 && tally.tasks >= TASKS_WITH_ALL_BITS {
        let message = "a 7-bit transfer has changed its numbers. Copy it again, in binary mode";
        problems.add(ProblemCode::DamagedText, message);
    }
    if problems.0.is_empty() {
        Usability::Usable
    } else {
        Usability::Unusable(problems.0)
    }
}

/// Judges a file that was not read to its end. Only its own bytes can make it unsafe.
fn unreadable(info: &SnapshotInfo, error: &WalkError) -> Usability {
    let stop_message = format!(
        "decoding stops after {} of {}{} bytes: {error}",
        info.end,
        at_least(info),
        info.size
    );
    let (code, message) = match error {
        WalkError::Read { .. } => (ProblemCode::ReadFailed, error.to_string()),
        WalkError::TooLong { .. } => (ProblemCode::TooLarge, error.to_string()),
        WalkError::ElementTooLarge { .. } | WalkError::TooManyValues { .. } => {
            (ProblemCode::TooLarge, stop_message)
        }
        WalkError::Bytes(_) if info.size == 0 => {
            (ProblemCode::EmptyFile, "the file has no bytes".to_owned())
        }
        WalkError::Bytes(TBinaryError::Truncated { .. } | TBinaryError::LengthBeyondEnd { .. }) => {
            (ProblemCode::Truncated, stop_message)
        }
        WalkError::Bytes(_) => (ProblemCode::Undecodable, stop_message),
    };
    let problems = vec![SnapshotProblem { code, message }];
    match error {
        WalkError::Bytes(_) => Usability::Unusable(problems),
        _ => Usability::Unknown(problems),
    }
}

fn at_least(info: &SnapshotInfo) -> &'static str {
    if info.is_partial { "at least " } else { "" }
}

fn check_file(problems: &mut ProblemList, info: &SnapshotInfo) {
    if info.trailing_bytes > 0 {
        problems.add(
            ProblemCode::TrailingBytes,
            format!(
                "{}{} bytes follow after the end of the snapshot at byte {}",
                at_least(info),
                info.trailing_bytes,
                info.end
            ),
        );
    }
    match info.timestamp_ms {
        Some(timestamp) if timestamp > 0 => {}
        Some(timestamp) => {
            problems.add(ProblemCode::NoTimestamp, format!("its time is {timestamp}"));
        }
        None => problems.add(ProblemCode::NoTimestamp, "its time is missing"),
    }
    if info.metadata.is_none() {
        problems.add(
            ProblemCode::NoMetadata,
            "its metadata is missing, and with it the framework id",
        );
    }
    if info.invalid_texts > 0 {
        problems.add(
            ProblemCode::DamagedText,
            format!(
                "{} texts are not UTF-8: the file was changed",
                info.invalid_texts
            ),
        );
    }
    if !info.strange_fields.is_empty() || info.mistyped_fields.total > 0 {
        let mut message = format!(
            "top-level fields {:?} and {} inner fields have a form that no release writes",
            info.strange_fields, info.mistyped_fields.total
        );
        let places = info.mistyped_fields.describe();
        if !places.is_empty() {
            message.extend([": ", &places]);
        }
        problems.add(ProblemCode::StrangeFields, message);
    }
}

fn check_tasks(problems: &mut ProblemList, info: &SnapshotInfo, tally: &SnapshotTally<'_>) {
    if let Some(example) = &tally.first_incomplete {
        problems.add(
            ProblemCode::IncompleteTasks,
            format!(
                "{} tasks are incomplete, the first: {example}",
                tally.incomplete
            ),
        );
    }
    if tally.duplicates > 0 {
        problems.add(
            ProblemCode::DuplicateTasks,
            format!("{} task ids are repeated", tally.duplicates),
        );
    }
    if tally.tasks == 0
        && tally.cron_jobs == 0
        && info.framework_id().is_none()
        && info.db_statements == 0
    {
        problems.add(
            ProblemCode::NothingInIt,
            "it has no task, no cron job and no framework id",
        );
    }
}

pub(super) fn warnings(info: &SnapshotInfo, tally: &SnapshotTally<'_>) -> Vec<SnapshotProblem> {
    let mut problems = ProblemList::default();
    let in_sql = info.db_statements > 0;
    if info.is_compressed {
        let message = "it is compressed with gzip: unpack it (gunzip) before you stage it. The size here is the unpacked one";
        problems.add(ProblemCode::Compressed, message);
    }
    if info.framework_id().is_none() {
        let mut message =
            "it has no framework id; running tasks would be orphans of the old framework"
                .to_owned();
        if in_sql {
            message.push_str(", unless its SQL statements contain one");
        }
        problems.add(ProblemCode::NoFrameworkId, message);
    }
    if tally.tasks == 0 {
        problems.add(ProblemCode::NoTasks, "it holds no task");
    }
    if in_sql {
        let message = format!(
            "{} SQL statements hold part of the state (kept in SQL, not counted); only releases 0.13 to 0.18 load them, \
             and take hosts, quotas, locks and job updates from them alone",
            info.db_statements
        );
        problems.add(ProblemCode::KeptInSql, message);
    }
    if info.has_tasks_in_sql() {
        problems.add(
            ProblemCode::TasksInSql,
            "the scheduler loads tasks and cron jobs from the SQL statements, not the ones that are counted here",
        );
    }
    if info.unknown_fields.total > 0 {
        let message = format!(
            "{} fields are unknown up to release 0.27: {}",
            info.unknown_fields.total,
            info.unknown_fields.describe()
        );
        problems.add(ProblemCode::UnknownTaskFields, message);
    }
    if info.is_restored() {
        problems.add(
            ProblemCode::MadeByRestore,
            "it was written by the commit of a staged backup: it has the time of that backup, and does not name its writer",
        );
    }
    if tally.unchecked_ids > 0 {
        let message = format!(
            "{} tasks were not checked for repeated ids",
            tally.unchecked_ids
        );
        problems.add(ProblemCode::DuplicatesNotSought, message);
    }
    if tally.jobs_not_cron > 0 {
        let message = format!(
            "{} stored jobs have no schedule: only releases up to 0.7 have such jobs",
            tally.jobs_not_cron
        );
        problems.add(ProblemCode::StoredJobs, message);
    }
    problems.0
}
