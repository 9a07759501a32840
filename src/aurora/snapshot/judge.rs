//! The verdict on a backup.

use super::summary::{Fit, Problem, ProblemCode};
use super::tally::Tally;
use super::walk::{WalkError, Walked};
use crate::tbinary::TBinaryError;

/// Tasks from which on a backup surely has bytes with every bit.
const TASKS_WITH_ALL_BITS: u64 = 5;

#[derive(Default)]
struct ProblemList(Vec<Problem>);

impl ProblemList {
    fn add(&mut self, code: ProblemCode, message: impl Into<String>) {
        self.0.push(Problem {
            code,
            message: message.into(),
        });
    }
}

/// `bits` are those that are set in any byte of the file.
pub(super) fn fit(walked: &Walked, tally: &Tally, bits: u8) -> Fit {
    if let Some(error) = &walked.error {
        return unreadable(walked, error);
    }
    let mut found = ProblemList::default();
    if walked.starts_with_end {
        found.add(
            ProblemCode::EmptySnapshot,
            "the first byte ends the snapshot; committing it would empty the cluster",
        );
        return Fit::Unfit(found.0);
    }
    of_the_whole(&mut found, walked);
    of_the_tasks(&mut found, walked, tally);
    // Times alone have such bytes.
    if bits < 0x80 && tally.tasks >= TASKS_WITH_ALL_BITS {
        let message = "a 7-bit transfer has changed its numbers. Copy it again, in binary mode";
        found.add(ProblemCode::DamagedText, message);
    }
    if found.0.is_empty() {
        Fit::Fit
    } else {
        Fit::Unfit(found.0)
    }
}

/// Judges a file that was not read to its end. Only its own bytes can make it unsafe.
fn unreadable(walked: &Walked, error: &WalkError) -> Fit {
    let stops = format!(
        "decoding stops after {} of {} bytes: {error}",
        walked.end, walked.size
    );
    let (code, message) = match error {
        WalkError::Read { .. } => (ProblemCode::ReadFailed, error.to_string()),
        WalkError::TooLong { .. } => (ProblemCode::TooLarge, error.to_string()),
        WalkError::ElementTooLarge { .. } | WalkError::TooManyValues { .. } => {
            (ProblemCode::TooLarge, stops)
        }
        WalkError::Bytes(_) if walked.size == 0 => {
            (ProblemCode::EmptyFile, "the file has no bytes".to_owned())
        }
        WalkError::Bytes(TBinaryError::Truncated { .. } | TBinaryError::LengthBeyondEnd { .. }) => {
            (ProblemCode::Truncated, stops)
        }
        WalkError::Bytes(_) => (ProblemCode::Undecodable, stops),
    };
    let problems = vec![Problem { code, message }];
    match error {
        WalkError::Bytes(_) => Fit::Unfit(problems),
        _ => Fit::Unknown(problems),
    }
}

fn of_the_whole(found: &mut ProblemList, walked: &Walked) {
    if walked.trailing > 0 {
        found.add(
            ProblemCode::TrailingBytes,
            format!(
                "{} bytes follow after the end of the snapshot at byte {}",
                walked.trailing, walked.end
            ),
        );
    }
    match walked.timestamp_ms {
        Some(timestamp) if timestamp > 0 => {}
        Some(timestamp) => found.add(ProblemCode::NoTimestamp, format!("its time is {timestamp}")),
        None => found.add(ProblemCode::NoTimestamp, "its time is missing"),
    }
    if walked.metadata.is_none() {
        found.add(
            ProblemCode::NoMetadata,
            "the name of the scheduler that wrote it is missing",
        );
    }
    if walked.not_utf8 > 0 {
        found.add(
            ProblemCode::DamagedText,
            format!(
                "{} texts are not UTF-8: the file was changed",
                walked.not_utf8
            ),
        );
    }
    if !walked.strange_fields.is_empty() || walked.mistyped.total > 0 {
        let mut message = format!(
            "top-level fields {:?} and {} inner fields have a form that no release writes",
            walked.strange_fields, walked.mistyped.total
        );
        let places = walked.mistyped.words();
        if !places.is_empty() {
            message.extend([": ", &places]);
        }
        found.add(ProblemCode::StrangeFields, message);
    }
}

fn of_the_tasks(found: &mut ProblemList, walked: &Walked, tally: &Tally) {
    if let Some(example) = &tally.incomplete_first {
        found.add(
            ProblemCode::IncompleteTasks,
            format!(
                "{} tasks are incomplete, the first: {example}",
                tally.incomplete
            ),
        );
    }
    if tally.duplicates > 0 {
        found.add(
            ProblemCode::DuplicateTasks,
            format!("{} task ids are repeated", tally.duplicates),
        );
    }
    if tally.tasks == 0
        && tally.cron_jobs == 0
        && walked.framework_id().is_none()
        && walked.db_statements == 0
    {
        found.add(
            ProblemCode::NothingInIt,
            "it has no task, no cron job and no framework id",
        );
    }
}

pub(super) fn warnings(walked: &Walked, tally: &Tally) -> Vec<Problem> {
    let mut found = ProblemList::default();
    let in_sql = walked.db_statements > 0;
    if walked.packed {
        let message = "it is compressed with gzip: unpack it (gunzip) before you stage it. The size here is the unpacked one";
        found.add(ProblemCode::Compressed, message);
    }
    if walked.framework_id().is_none() {
        let mut message =
            "it has no framework id; running tasks would be orphans of the old framework"
                .to_owned();
        if in_sql {
            message.push_str(", unless its SQL statements contain one");
        }
        found.add(ProblemCode::NoFrameworkId, message);
    }
    if tally.tasks == 0 {
        found.add(ProblemCode::NoTasks, "it holds no task");
    }
    if in_sql {
        let message = format!(
            "{} SQL statements hold part of the state (kept in SQL, not counted); only releases 0.13 to 0.18 load them, \
             and take hosts, quotas, locks and job updates from them alone",
            walked.db_statements
        );
        found.add(ProblemCode::KeptInSql, message);
    }
    if walked.has_tasks_in_sql() {
        found.add(
            ProblemCode::TasksInSql,
            "the scheduler loads tasks and cron jobs from the SQL statements, not the ones that are counted here",
        );
    }
    if walked.unknown.total > 0 {
        let message = format!(
            "{} fields are unknown up to release 0.23: {}",
            walked.unknown.total,
            walked.unknown.words()
        );
        found.add(ProblemCode::UnknownTaskFields, message);
    }
    if walked.is_restored() {
        found.add(
            ProblemCode::MadeByRestore,
            "it was written by the commit of a staged backup: it has the time of that backup, and does not name its writer",
        );
    }
    if tally.duplicates_not_sought > 0 {
        let message = format!(
            "{} tasks were not checked for repeated ids",
            tally.duplicates_not_sought
        );
        found.add(ProblemCode::DuplicatesNotSought, message);
    }
    if tally.jobs_not_cron > 0 {
        let message = format!(
            "{} stored jobs have no schedule: only releases up to 0.7 have such jobs",
            tally.jobs_not_cron
        );
        found.add(ProblemCode::StoredJobs, message);
    }
    found.0
}
