//! Verdicts on recorded and damaged backups, and round trips of the formats that the practice
//! cluster writes.

use std::collections::BTreeSet;

use proptest::prelude::*;

use aurora::{
    backups::{BackupFileInfo, BackupReport},
    log_entry::{
        self, EntryClass, LogEntry, LogEntryError, LogFrame, Op, Reassembled, Reassembler,
        SkippedFrames, Transaction,
    },
    snapshot::{self, ProblemCode},
    types::{JobKey, ScheduleStatus, SchedulerMetadata, Snapshot, TaskQuery},
};
use testing::aurora::backup;

#[test]
fn each_recorded_backup_has_its_verdict() {
    use ProblemCode as P;
    for (name, verdict) in [
        ("scheduler-backup-2026-11-22-16-03", &[][..]),
        ("scheduler-backup-2026-11-22-16-04", &[]),
        ("scheduler-backup-2026-11-22-16-17", &[]),
        ("scheduler-backup-2026-11-22-16-22", &[]),
        ("scheduler-backup-2026-11-01-00-00", &[P::EmptyFile]),
        ("scheduler-backup-2026-11-01-00-01", &[P::Truncated]),
        ("scheduler-backup-2026-11-01-00-02", &[P::Truncated]),
        ("scheduler-backup-2026-11-01-00-03", &[P::DamagedText]),
        ("scheduler-backup-2026-11-01-00-04", &[P::Undecodable]),
        ("scheduler-backup-2026-11-01-00-05", &[P::TrailingBytes]),
        ("scheduler-backup-2026-11-01-00-06", &[P::Undecodable]),
        ("scheduler-backup-2026-11-01-00-08", &[P::Undecodable]),
        ("scheduler-backup-2026-11-01-00-09", &[P::Truncated]),
        ("scheduler-backup-2026-11-01-00-11", &[P::EmptySnapshot]),
        ("not-a-backup.txt", &[P::Undecodable]),
        ("temp_scheduler-backup-2026-11-01-00-12", &[P::Truncated]),
    ] {
        let summary = snapshot::read_backup(&backup(name));
        let codes: Vec<_> = summary
            .problems()
            .iter()
            .map(|problem| problem.code)
            .collect();
        assert_eq!(codes, verdict, "{name}: {summary:?}");
        assert_eq!(summary.is_usable(), verdict.is_empty(), "{name}");
    }
}

#[test]
fn populated_backup_has_the_expected_counts() {
    let bytes = backup("scheduler-backup-2026-11-22-16-04");
    let summary = snapshot::read_backup(&bytes);
    assert_eq!(summary.timestamp_ms, Some(1_795_363_493_636));
    assert_eq!(
        summary.framework_id.as_deref(),
        Some("5a4ba2f2-9c1e-4b0e-8f65-d5c41c23bd4e-0000")
    );
    assert_eq!(summary.writer.version.as_deref(), Some("0.23.0-SNAPSHOT"));
    let counts = summary.counts;
    assert_eq!(
        (
            counts.tasks,
            counts.cron_jobs,
            counts.quotas,
            counts.job_updates
        ),
        (37, 2, Some(3), Some(3))
    );
    assert_eq!(
        (
            counts.host_attributes,
            counts.maintenance_requests,
            counts.locks
        ),
        (Some(6), 1, Some(0))
    );
    assert_eq!(counts.active_tasks, 26);
    assert_eq!(
        (summary.lists.by_job.len(), summary.lists.by_status.len()),
        (10, 6)
    );
    let roles: BTreeSet<_> = summary
        .lists
        .by_job
        .keys()
        .filter_map(|job| job.split('/').next())
        .collect();
    assert_eq!(roles.len(), 3);
    assert!(summary.warnings.is_empty(), "{:?}", summary.warnings);
    let rows = snapshot::list_tasks(&bytes).unwrap();
    assert_eq!(rows.len(), 37);
    assert!(rows.iter().all(|row| row.job.matches('/').count() == 2));

    let report = BackupReport::new(
        BackupFileInfo {
            path: "x",
            sha256: None,
            now_ms: 0,
        },
        summary,
    );
    let json = serde_json::to_string(&report).unwrap();
    assert_eq!(serde_json::from_str::<BackupReport>(&json).unwrap(), report);
}

#[test]
fn backup_without_tasks_is_usable_with_a_warning() {
    let summary = snapshot::read_backup(&backup("scheduler-backup-2026-11-22-16-03"));
    assert!(summary.is_usable() && summary.has(ProblemCode::NoTasks));
}

#[test]
fn twenty_thousand_tasks_are_read() {
    let summary = snapshot::read_backup(&backup("scheduler-backup-2026-11-22-16-22"));
    assert_eq!(
        (summary.counts.tasks, summary.lists.by_status.get("RUNNING")),
        (20_000, Some(&20_000))
    );
}

/// A small state, decoded from a recorded backup.
fn state() -> Snapshot {
    snapshot::decode_snapshot(&backup("scheduler-backup-2026-11-22-16-04")).unwrap()
}

#[test]
fn snapshot_round_trips() {
    for name in [
        "scheduler-backup-2026-11-22-16-03",
        "scheduler-backup-2026-11-22-16-04",
    ] {
        let bytes = backup(name);
        let snapshot = snapshot::decode_snapshot(&bytes).unwrap();
        let written = snapshot::encode_snapshot(&snapshot);
        assert_eq!(snapshot::decode_snapshot(&written).unwrap(), snapshot);
        assert_eq!(written.len(), bytes.len());
        let mut expected = snapshot::read_backup(&bytes);
        let mut found = snapshot::read_backup(&written);
        (expected.warnings, found.warnings) = (Vec::new(), Vec::new());
        assert_eq!(found, expected);
    }
}

#[test]
fn incomplete_or_inconsistent_snapshot_is_reported() {
    type Change = fn(&mut Snapshot);
    let table: [(Change, ProblemCode); 7] = [
        (|state| state.timestamp_ms = 0, ProblemCode::NoTimestamp),
        (|state| state.metadata = None, ProblemCode::NoMetadata),
        (
            |state| state.tasks.as_mut().unwrap()[3].status = ScheduleStatus::Other(99),
            ProblemCode::IncompleteTasks,
        ),
        (
            |state| state.tasks.as_mut().unwrap()[3].assigned_task.task = None,
            ProblemCode::IncompleteTasks,
        ),
        (
            |state| {
                let again = state.tasks.as_ref().unwrap()[0].clone();
                state.tasks.as_mut().unwrap().push(again);
            },
            ProblemCode::DuplicateTasks,
        ),
        (
            |state| state.other.fields.push((77, 1_i32.into())),
            ProblemCode::StrangeFields,
        ),
        (
            |state| {
                *state = Snapshot {
                    timestamp_ms: 5,
                    metadata: Some(SchedulerMetadata::default()),
                    ..Snapshot::default()
                }
            },
            ProblemCode::NothingInIt,
        ),
    ];
    for (index, (change, code)) in table.into_iter().enumerate() {
        let mut changed = state();
        change(&mut changed);
        let summary = snapshot::read_backup(&snapshot::encode_snapshot(&changed));
        let codes: Vec<_> = summary
            .problems()
            .iter()
            .map(|problem| problem.code)
            .collect();
        assert_eq!(codes, [code], "case {index}");
    }
    let mut no_id = state();
    no_id.metadata.as_mut().unwrap().framework_id = None;
    no_id.db_script = Some(vec!["CREATE TABLE".to_owned()]);
    no_id.quotas = None;
    let summary = snapshot::read_backup(&snapshot::encode_snapshot(&no_id));
    assert!(
        summary.is_usable()
            && summary.has(ProblemCode::NoFrameworkId)
            && summary.has(ProblemCode::KeptInSql)
    );
    assert_eq!(
        (summary.counts.quotas, summary.counts.job_updates),
        (None, Some(3))
    );
}

#[test]
fn task_query_without_a_filter_is_empty_and_matches_all() {
    let empty = TaskQuery::default();
    let hollow = TaskQuery::ids([]);
    let paged = TaskQuery {
        limit: Some(1),
        offset: Some(2),
        role: Some(" ".to_owned()),
        ..TaskQuery::default()
    };
    assert!(empty.is_empty() && hollow.is_empty() && paged.is_empty() && hollow.has_empty_set());
    assert!(!TaskQuery::ids(["a"]).is_empty() && !TaskQuery::active().is_empty());
    let state = state();
    let tasks = state.tasks.as_ref().unwrap();
    assert_eq!(tasks.iter().filter(|task| empty.matches(task)).count(), 37);
    assert_eq!(
        tasks
            .iter()
            .filter(|task| TaskQuery::active().matches(task))
            .count(),
        26
    );
    assert_eq!(
        tasks
            .iter()
            .filter(|task| TaskQuery::ids([tasks[5].id()]).matches(task))
            .count(),
        1
    );
}

#[test]
fn snapshot_round_trips_through_log_frames() {
    let state = state();
    let entry = LogEntry::from_snapshot(&state);
    let bytes = entry.encode();
    assert_eq!(
        bytes[7..9],
        [0x78, 0x5e],
        "the zlib header of Aurora's own entries"
    );
    assert!(matches!(
        log_entry::classify(&bytes),
        EntryClass::Deflated { .. }
    ));
    for (max, frames) in [(512 * 1024, 1), (1000, bytes.len().div_ceil(1000) + 1)] {
        let payloads = log_entry::split_into_frames(&bytes, max);
        assert_eq!(payloads.len(), frames);
        let mut reassembler = Reassembler::new();
        let mut steps: Vec<_> = payloads
            .iter()
            .map(|payload| reassembler.push(payload).unwrap())
            .collect();
        let last = steps.pop().unwrap();
        assert!(steps.iter().all(|step| *step == Reassembled::default()));
        assert_eq!(last.entry.unwrap().into_snapshot().unwrap().unwrap(), state);
        assert_eq!(reassembler.finish(), None);
    }
}

#[test]
fn frames_follow_auroras_rules() {
    let entry = LogEntry::from_snapshot(&state()).encode();
    let noop = LogEntry::Noop.encode();
    assert_eq!(noop, [2, 0, 3, 1, 0]);
    let frames = log_entry::split_into_frames(&entry, 1500);
    let required = i32::try_from(frames.len() - 1).unwrap();
    assert_eq!(
        log_entry::classify(&frames[0]),
        EntryClass::FrameHeader { chunks: required }
    );
    assert_eq!(frames[0].len(), 39);
    assert_eq!(
        log_entry::classify(&frames[1]),
        EntryClass::FrameChunk { len: 1500 }
    );
    assert_eq!(frames[1].len(), 1500 + 16);

    let mut cut = Reassembler::new();
    cut.push(&frames[0]).unwrap();
    cut.push(&frames[1]).unwrap();
    let step = cut.push(&noop).unwrap();
    assert_eq!(
        step,
        Reassembled {
            entry: Some(LogEntry::Noop),
            skipped: Some(SkippedFrames::Aborted { required, found: 1 })
        }
    );
    let step = cut.push(&frames[1]).unwrap();
    assert_eq!(
        step,
        Reassembled {
            entry: None,
            skipped: Some(SkippedFrames::ChunkWithoutHeader)
        }
    );
    cut.push(&frames[0]).unwrap();
    let step = cut.push(&frames[0]).unwrap();
    assert_eq!(
        step.skipped,
        Some(SkippedFrames::Aborted { required, found: 0 })
    );
    assert_eq!(
        cut.finish(),
        Some(SkippedFrames::Aborted { required, found: 0 })
    );

    let mut wrong = Reassembler::new();
    let LogEntry::Frame(LogFrame::Header { chunk_count, .. }) =
        LogEntry::decode(&frames[0]).unwrap()
    else {
        panic!("no header")
    };
    wrong
        .push(
            &LogEntry::Frame(LogFrame::Header {
                chunk_count,
                checksum: vec![0; 16],
            })
            .encode(),
        )
        .unwrap();
    let last = frames[1..]
        .iter()
        .map(|frame| wrong.push(frame))
        .collect::<Vec<_>>()
        .pop()
        .unwrap();
    assert_eq!(last, Err(LogEntryError::Checksum));
}

#[test]
fn transaction_operations_round_trip() {
    let state = state();
    let tasks = state.tasks.clone().unwrap().0;
    let quota = state.quotas.clone().unwrap()[0].clone();
    let ops = vec![
        Op::SaveFrameworkId("f-1".to_owned()),
        Op::SaveCronJob(Box::new(
            state.cron_jobs.clone().unwrap()[0]
                .job_configuration
                .clone()
                .unwrap(),
        )),
        Op::RemoveJob(JobKey::new("a", "b", "c")),
        Op::RemoveTasks(vec![tasks[0].id().to_owned()]),
        Op::SaveTasks(tasks),
        Op::SaveQuota {
            role: quota.role.clone(),
            quota: Box::new(quota.quota.unwrap()),
        },
        Op::RemoveQuota(quota.role),
        Op::SaveHostAttributes(Box::new(state.host_attributes.clone().unwrap()[0].clone())),
        Op::SaveHostMaintenanceRequest(Box::new(
            state.maintenance_requests.clone().unwrap()[0].clone(),
        )),
        Op::RemoveHostMaintenanceRequest("h".to_owned()),
        Op::Other {
            id: 14,
            fields: aurora::value::Struct::new().with(2, "token"),
        },
    ];
    let bytes = LogEntry::Transaction(Transaction::from_ops(&ops)).encode();
    assert_eq!(
        log_entry::classify(&bytes),
        EntryClass::Transaction { ops: 11 }
    );
    let LogEntry::Transaction(back) = LogEntry::decode(&bytes).unwrap() else {
        panic!("no transaction")
    };
    let read: Vec<_> = back.operations().map(Option::unwrap).collect();
    assert_eq!(read, ops);
    assert_eq!(back.schema_version, log_entry::SCHEMA_VERSION);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn truncated_backup_is_unusable_and_bit_flips_do_not_panic(at in 0..41_144_usize, bit in 0..8_u8, cut in 0..41_144_usize) {
        let whole = backup("scheduler-backup-2026-11-22-16-04");
        prop_assert!(!snapshot::read_backup(&whole[..cut]).is_usable());
        let mut flipped = whole;
        flipped[at] ^= 1 << bit;
        let _ = snapshot::read_backup(&flipped);
        let _ = LogEntry::decode(&flipped);
    }

    #[test]
    fn random_bytes_are_not_a_usable_backup(bytes in prop::collection::vec(any::<u8>(), 0..300)) {
        prop_assert!(!snapshot::read_backup(&bytes).is_usable());
        let _ = log_entry::classify(&bytes);
        let _ = Reassembler::new().push(&bytes);
    }
}
