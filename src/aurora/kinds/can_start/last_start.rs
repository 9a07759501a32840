//! The error of the last start, if nothing shows that its cause is gone.

use super::{Findings, Scheduler};
use crate::{
    flags::next_start::NextStart,
    schedulers::{log_lines::start_error, log_mark::LogMark},
};

/// Words in errors about the replicated log, which every plan replaces or repairs.
const OF_THE_LOG: [&str; 5] = ["Corruption", "IO error", "evelDB", "leveldb", "ecover"];
/// Words in errors about the ports, the address, the directories and libmesos, which were just checked.
const CHECKED: [&str; 6] = [
    "ddress already in use",
    "Failed to bind",
    "ackup dir",
    "no mesos in",
    "load library",
    "load native Mesos",
];
/// Words in errors about flags and Java's options.
const OF_THE_FLAGS: [&str; 5] = [
    "option",
    "parameter",
    "arguments",
    "couldn't convert",
    "is not readable",
];

/// For a scheduler that does not answer, and in which no other check has found a fault.
pub(super) async fn check(
    scheduler: &Scheduler<'_>,
    next: &NextStart,
    are_flags_good: bool,
    findings: &mut Findings,
) {
    let context = scheduler.context;
    let Ok(log) = scheduler.var("log_file") else {
        return;
    };
    let Some(error) = start_error(&*context.host, &log, context.time_left() / 4).await else {
        return;
    };
    let has = |words: &[&str]| words.iter().any(|word| error.contains(word));
    if has(&OF_THE_LOG) || has(&CHECKED) || are_flags_good && has(&OF_THE_FLAGS) {
        return;
    }
    let written_ms = LogMark::at_end(context, &log)
        .await
        .ok()
        .and_then(|mark| mark.modified_ms());
    match written_ms.zip(next.modified_ms) {
        Some((failed, changed)) if failed < changed => {}
        Some(_) => findings.faults.push(format!(
            "its last start has failed, and its flags have not changed since: {error}"
        )),
        None => findings
            .warnings
            .push(format!("its last start has failed: {error}")),
    }
}
