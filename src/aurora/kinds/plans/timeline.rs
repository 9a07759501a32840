//! The backup, the gaps and the end of the log, for the picture beside the plans.

use aurora::replay::ReplayReport;
use session::shared_outputs::TimeMark;

pub(super) fn marks(backup_ms: i64, replay: &ReplayReport) -> Vec<TimeMark> {
    let mark = |at_ms, name: &str, gap| TimeMark {
        at_ms,
        name: name.to_owned(),
        gap,
    };
    let mut marks = vec![mark(backup_ms, "backup", replay.start_may_be_lost)];
    for (from_ms, to_ms) in &replay.missing_between_ms {
        marks.push(mark(*from_ms, "gap", true));
        marks.extend(to_ms.map(|at_ms| mark(at_ms, "", false)));
    }
    let end = if replay.end_may_be_lost {
        "last readable change"
    } else {
        "end of the log"
    };
    marks.push(mark(replay.timestamp_ms, end, false));
    marks
}
