//! Replays the log of a real Aurora 0.23 over its backups. The scheduler's last backup and the state of its Mesos master
//! are the truth. The log has a snapshot at position 68, and transactions at 70 to 170.

use std::collections::BTreeSet;

use aurora::{
    log_entry::{LogEntry, Op, Transaction},
    mesos::state::MasterState,
    replay::{
        LogPayloads, ReplayError, ReplayOptions, ReplayReport, Until, amend, inconsistencies,
    },
    tbinary::{decode_struct, encode_struct},
    types::{SchedulerMetadata, Snapshot},
};
use logs::replog::{ActionKind, LogAction, LogBuilder, MemoryDir, RebuildInput, trusted_payloads};
use testing::roll_forward::{LOG_FILES, file};

fn replica(damage: impl FnOnce(&mut Vec<u8>)) -> MemoryDir {
    let mut files = LOG_FILES.map(|name| (name.to_owned(), file(name)));
    damage(&mut files[0].1);
    MemoryDir::new("log", files.into_iter().collect())
}

fn payloads(replicas: &[MemoryDir]) -> LogPayloads {
    let inputs = replicas.iter().map(|source| RebuildInput {
        name: "r".to_owned(),
        source,
    });
    trusted_payloads(&inputs.collect::<Vec<_>>()).unwrap()
}

fn log_without(positions: &[u64]) -> LogPayloads {
    let mut log = payloads(&[replica(|_| ())]);
    log.entries
        .retain(|position, _| !positions.contains(position));
    log
}

fn master() -> MasterState {
    MasterState::from_slice(&file("master-state.json")).unwrap()
}

fn snapshot(bytes: &[u8]) -> Snapshot {
    Snapshot::from_struct(decode_struct(bytes).unwrap())
}

#[track_caller]
fn assert_is_final(bytes: &[u8]) {
    let [ours, real] = [bytes, &file("final-backup")]
        .map(|bytes| decode_struct(bytes).unwrap().canonical().fields);
    assert_eq!(ours.len(), real.len());
    for (ours, real) in ours.iter().zip(&real).skip(1) {
        assert_eq!(ours, real);
    }
}

fn replayed(backup: &[u8], log: &LogPayloads) -> Result<(Vec<u8>, ReplayReport), ReplayError> {
    amend(
        backup,
        log,
        &ReplayOptions {
            master: Some(&master()),
            ..ReplayOptions::default()
        },
    )
}

/// The running tasks that Aurora would kill after a restore of this file.
fn killed(backup: &[u8]) -> BTreeSet<String> {
    let (tasks, master) = (snapshot(backup).tasks.unwrap(), master());
    let running = master.frameworks[0]
        .tasks
        .alive()
        .map(|task| task.id.to_owned());
    running
        .filter(|id| {
            !tasks
                .iter()
                .any(|task| task.id() == id && task.status.is_slave_assigned())
        })
        .collect()
}

#[test]
fn both_backups_and_the_log_equal_the_final_backup() {
    for (name, first) in [("backup", 70), ("backup-now", 132)] {
        let (bytes, report) = replayed(&file(name), &log_without(&[])).unwrap();
        assert_is_final(&bytes);
        assert_eq!(report.applied, (first..=170).collect::<Vec<_>>());
        assert!(
            !report.has_holes() && report.repairs.is_empty(),
            "{report:?}"
        );
    }
    assert_eq!(
        (
            killed(&file("backup")).len(),
            killed(&file("final-backup")).len()
        ),
        (16, 0)
    );
}

#[test]
fn each_known_hole_has_its_repair() {
    for (positions, said) in [
        (&[68][..], "perhaps changes between"),
        (&[70], "added the host"),
        (&[85], " LOST: "),
        (&[145], " LOST: "),
        (&[97], "the one-off task"),
        (&[101], "of the unknown update"),
        (&[138], "aborted the update"),
        (&[166], " LOST: "),
        (&[168, 169, 170], " RUNNING: "),
    ] {
        let (bytes, report) = replayed(&file("backup"), &log_without(positions)).unwrap();
        let text = format!("{:?}", report.describe());
        assert!(
            text.contains(said) && text.contains("paused the update"),
            "{positions:?}: {text}"
        );
        assert_eq!(
            (killed(&bytes).len(), inconsistencies(&bytes).unwrap()),
            (0, Vec::new()),
            "{positions:?}"
        );
    }
}

#[test]
fn no_loss_of_entries_kills_a_task_that_the_plain_backup_keeps() {
    let whole = log_without(&[]);
    let backups = ["backup", "backup-now"].map(|name| (file(name), killed(&file(name))));
    for seed in 0..120 {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut log = whole.clone();
        if seed % 4 == 0 {
            log = payloads(&[replica(|wal| {
                (0..3).for_each(|_| *random.choice(wal.iter_mut()).unwrap() ^= 0x55);
            })]);
            assert!(
                log.entries
                    .range(68..)
                    .all(|(at, bytes)| whole.entries[at] == *bytes),
                "seed {seed}"
            );
        }
        let kept = random.u8(60..);
        log.entries.retain(|_, _| random.u8(..) <= kept);
        let (backup, before) = &backups[random.usize(..2)];
        let (bytes, _) =
            replayed(backup, &log).unwrap_or_else(|error| panic!("seed {seed}: {error}"));
        assert!(
            killed(&bytes).is_subset(before) && inconsistencies(&bytes).unwrap().is_empty(),
            "seed {seed}"
        );
    }
}

#[test]
fn replicas_fill_each_others_holes_and_disputed_entries_are_not_used() {
    let damaged = [200_000, 270_000].map(|at| replica(|wal| wal[at] ^= 1));
    assert!(
        replayed(&file("backup"), &payloads(&damaged[..1]))
            .unwrap()
            .1
            .has_holes()
    );
    assert_is_final(&replayed(&file("backup"), &payloads(&damaged)).unwrap().0);
    // A small letter is an entry that was not learned.
    let written = |values: &str| {
        let mut log = LogBuilder::voting(1);
        for (position, value) in (1..).zip(values.bytes()) {
            log.add(
                &LogAction {
                    position,
                    promised: 1,
                    performed: Some(1),
                    learned: Some(value.is_ascii_uppercase()),
                    kind: Some(ActionKind::Append { len: 1 }),
                },
                &[value],
            );
        }
        MemoryDir::new(
            "log",
            log.finish()
                .into_iter()
                .map(|(name, bytes)| (name.to_owned(), bytes))
                .collect(),
        )
    };
    for (one, other, trusted) in [
        ("ABCD", "AXCD", "ACD"),
        ("ABCD", "AX", "A"),
        ("ABc", "Ax", "AB"),
    ] {
        let entries = payloads(&[written(one), written(other)]).entries;
        assert_eq!(
            entries.into_values().flatten().collect::<Vec<u8>>(),
            trusted.as_bytes()
        );
    }
}

#[test]
fn a_newer_snapshot_counts_and_an_older_log_does_not() {
    let older = Snapshot {
        timestamp_ms: 1,
        tasks: None,
        ..snapshot(&file("backup"))
    };
    let (bytes, report) = replayed(&encode_struct(&older.to_struct()), &log_without(&[])).unwrap();
    assert_eq!(report.snapshot, Some(68));
    assert_is_final(&bytes);
    assert_is_final(
        &replayed(
            &file("final-backup"),
            &log_without(&(142..=170).collect::<Vec<_>>()),
        )
        .unwrap()
        .0,
    );
}

#[test]
fn other_histories_and_old_releases_are_refused() {
    let mut foreign = log_without(&[]);
    foreign.entries.insert(
        171,
        LogEntry::Transaction(Transaction::from_ops(&[Op::SaveFrameworkId(
            "east".to_owned(),
        )]))
        .encode(),
    );
    assert!(matches!(
        replayed(&file("backup"), &foreign),
        Err(ReplayError::OtherFramework { .. })
    ));
    let (mut restored, mut forked) = (
        snapshot(&file("backup")),
        log_without(&(70..132).collect::<Vec<_>>()),
    );
    restored.metadata.as_mut().unwrap().details = Some(
        SchedulerMetadata::RESTORED_DETAILS
            .iter()
            .map(|key| ((*key).to_owned(), (*key).to_owned()))
            .collect(),
    );
    forked
        .entries
        .insert(68, LogEntry::from_snapshot(&restored).encode());
    assert!(matches!(
        replayed(&file("backup-now"), &forked),
        Err(ReplayError::OtherHistory)
    ));
    restored.db_script = Some(Vec::new());
    assert!(matches!(
        replayed(&encode_struct(&restored.to_struct()), &forked),
        Err(ReplayError::OldRelease)
    ));
}

#[test]
fn a_replay_stops_at_a_position_or_a_time() {
    let last = |name, until| {
        let options = ReplayOptions {
            until: Some(until),
            ..ReplayOptions::default()
        };
        amend(&file(name), &log_without(&[]), &options)
            .map(|(_, report)| report.applied.last().copied())
    };
    assert_eq!(last("backup", Until::Position(100)).unwrap(), Some(100));
    assert_eq!(
        last(
            "backup",
            Until::TimeMs(snapshot(&file("backup-now")).timestamp_ms)
        )
        .unwrap(),
        Some(131)
    );
    assert!(matches!(
        last("backup-now", Until::Position(100)),
        Err(ReplayError::BackupTooNew)
    ));
}

#[test]
fn adoption_keeps_the_tasks_of_the_chosen_jobs() {
    let (backup, log) = (file("backup"), LogPayloads::default());
    let (bytes, report) = replayed(&backup, &log).unwrap();
    assert_eq!(killed(&bytes).len(), 16);
    // Only its command was updated, which the master does not show.
    assert!(
        report
            .unknown_jobs
            .iter()
            .any(|job| job.job == "www/prod/api" && job.is_in_doubt)
    );
    let adopt: Vec<String> = report
        .unknown_jobs
        .into_iter()
        .filter(|job| job.can_adopt)
        .map(|job| job.job)
        .collect();
    let (bytes, _) = amend(
        &backup,
        &log,
        &ReplayOptions {
            master: Some(&master()),
            adopt: &adopt,
            until: None,
        },
    )
    .unwrap();
    assert_eq!(killed(&bytes).len(), 3);
}
