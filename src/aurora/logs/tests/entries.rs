//! Joins and decodes Aurora's entries in recorded replicas.

use aurora::log_entry::{self, EntryClass, LogEntry, LogEntryError, Op, Reassembler};
use logs::replog::{ActionKind, inspect};

/// The result of replaying a recorded replica's log: snapshots, transactions, noops, skipped frame
/// sets, tasks of the last snapshot, and the error that ended the replay.
#[derive(Debug, Default, PartialEq)]
struct Replay {
    snapshots: usize,
    transactions: usize,
    noops: usize,
    aborted: usize,
    tasks: usize,
    error: Option<LogEntryError>,
}

fn replay(name: &str) -> Replay {
    let directory = testing::replicas::directory(name);
    let inspection = inspect(&directory);
    let mut found = Replay::default();
    let mut reassembler = Reassembler::new();
    for at in inspection
        .actions()
        .iter()
        .filter(|at| matches!(at.action.kind, Some(ActionKind::Append { .. })))
    {
        let payload = inspection.payload(&directory, at).unwrap();
        assert_ne!(log_entry::classify(&payload), EntryClass::Unknown, "{name}");
        let step = match reassembler.push(&payload) {
            Ok(step) => step,
            Err(error) => {
                found.error = Some(error);
                break;
            }
        };
        found.aborted += usize::from(step.skipped.is_some());
        match step.entry {
            None => {}
            Some(LogEntry::Noop) => found.noops += 1,
            Some(LogEntry::Transaction(transaction)) => {
                found.transactions += 1;
                assert!(
                    transaction
                        .operations()
                        .all(|op| op.is_some_and(|op| Op::name_for_id(op.id()).is_some())),
                    "{name}"
                );
                assert_eq!(
                    LogEntry::Transaction(transaction).encode().len(),
                    payload.len(),
                    "{name}"
                );
            }
            Some(entry) => {
                found.tasks = entry
                    .into_snapshot()
                    .unwrap()
                    .unwrap()
                    .tasks
                    .map_or(0, |tasks| tasks.len());
                found.snapshots += 1;
            }
        }
    }
    found.aborted += usize::from(reassembler.finish().is_some());
    found
}

#[test]
fn recorded_logs_replay() {
    for (name, expected) in [
        (
            "aurora-healthy/r1",
            Replay {
                snapshots: 1,
                transactions: 15,
                noops: 1,
                tasks: 37,
                ..Replay::default()
            },
        ),
        (
            "aurora-aborted-frame/r1",
            Replay {
                snapshots: 1,
                transactions: 6,
                noops: 2,
                aborted: 1,
                tasks: 20_000,
                ..Replay::default()
            },
        ),
        (
            "aurora-bad-md5/r1",
            Replay {
                error: Some(LogEntryError::Checksum),
                ..Replay::default()
            },
        ),
        (
            "aurora-noops/r1",
            Replay {
                noops: 3,
                ..Replay::default()
            },
        ),
    ] {
        assert_eq!(replay(&format!("aurora-log/{name}")), expected, "{name}");
    }
}
