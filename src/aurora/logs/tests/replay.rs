//! Replays the log of a real Aurora 0.23 over its backups. The scheduler's last backup and the state of its Mesos master
//! are the truth. The log has a snapshot at position 68, and transactions at 70 to 170.

use std::collections::BTreeSet;

use aurora::{
    changes::TransactionWords,
    log_entry::{LogEntry, Op, Transaction, split_into_frames},
    mesos::state::MasterState,
    replay::{AppliedLog, LogPayloads, ReplayError, ReplayOptions, ReplayReport, Until, amend},
    snapshot::{encode_snapshot, read_and_check_backup},
    tbinary::{decode_struct, encode_struct},
    types::{ScheduleStatus, ScheduledTask, Snapshot},
};
use logs::replog::{ActionKind, LogAction, LogBuilder, MemoryDir, Reading, ReplicaSource};
use testing::{
    replicas::directory,
    roll_forward::{LOG_FILES, file},
};

pub fn replica(damage: impl FnOnce(&mut Vec<u8>)) -> MemoryDir {
    let mut files = LOG_FILES.map(|name| (name.to_owned(), file(name)));
    damage(&mut files[0].1);
    MemoryDir::new("log", files.into_iter().collect())
}

/// The replicas are named `r1`, `r2` and so on.
pub fn histories(replicas: &[MemoryDir]) -> Vec<LogPayloads> {
    let inputs = (1..)
        .zip(replicas)
        .map(|(number, source)| ReplicaSource::new(format!("r{number}"), source));
    Reading::read(&inputs.collect::<Vec<_>>(), None)
        .unwrap()
        .payloads()
        .unwrap()
}

pub fn payloads(replicas: &[MemoryDir]) -> LogPayloads {
    histories(replicas).remove(0)
}

/// A file of a recorded disaster.
pub fn recorded(disaster: &str, name: &str) -> Vec<u8> {
    directory(&format!("disasters/{disaster}")).files()[name].clone()
}

pub fn transaction(ops: &[Op]) -> Vec<u8> {
    LogEntry::Transaction(Transaction::from_ops(ops)).encode()
}

pub fn append(log: &mut LogPayloads, entry: Vec<u8>) {
    log.end += 1;
    log.entries.insert(log.end, entry);
}

/// The fields in which two states differ, without the time and the writer.
pub fn differences(one: &[u8], other: &[u8]) -> Vec<i16> {
    let [one, other] = [one, other].map(|bytes| decode_struct(bytes).unwrap().canonical());
    (2..=13)
        .filter(|id| *id != 6 && one.get(*id) != other.get(*id))
        .collect()
}

fn is_consistent(backup: &[u8]) -> bool {
    read_and_check_backup(backup).1.is_empty()
}

fn active_tasks(backup: &[u8], job: &str, instance: i32) -> Vec<ScheduledTask> {
    let tasks = snapshot(backup).tasks.unwrap().0.into_iter();
    tasks
        .filter(|task| task.status.is_active() && task.assigned_task.instance_id == instance)
        .filter(|task| task.job_key().unwrap().to_string() == job)
        .collect()
}

pub fn log_without(positions: &[u64]) -> LogPayloads {
    let mut log = payloads(&[replica(|_| ())]);
    log.entries
        .retain(|position, _| !positions.contains(position));
    log
}

fn master() -> MasterState {
    MasterState::from_slice(&file("master-state.json")).unwrap()
}

pub fn snapshot(bytes: &[u8]) -> Snapshot {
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

pub fn replayed(backup: &[u8], log: &LogPayloads) -> Result<(Vec<u8>, ReplayReport), ReplayError> {
    amend(
        backup,
        std::slice::from_ref(log),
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
        (&[68][..], "perhaps changes right after"),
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
            (killed(&bytes).len(), is_consistent(&bytes)),
            (0, true),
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
            killed(&bytes).is_subset(before) && is_consistent(&bytes),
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
                    kind: Some(ActionKind::Append { len: 100 }),
                },
                &[value; 100],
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
    for (replicas, trusted) in [
        ("ABCD AXCD", "ACD"),
        ("AXCD ABCD ABCD", "ABCD"),
        ("ABc Ax", "AB"),
        ("ABc ABc AB", "ABc"),
        // Replicas that never agree again have two histories.
        ("ABCD AX", "ABCD AX"),
    ] {
        let replicas: Vec<_> = replicas.split(' ').map(written).collect();
        let letters = |log: LogPayloads| {
            log.entries
                .into_values()
                .map(|bytes| char::from(bytes[0]))
                .collect()
        };
        let found: Vec<String> = histories(&replicas).into_iter().map(letters).collect();
        assert_eq!(found.join(" "), trusted);
    }
    // A last value is lost unless a quorum shows that it was never decided.
    assert_eq!(payloads(&["ABc", "AB"].map(written)).end, 3);
    assert_eq!(payloads(&["ABc", "AB", "AB"].map(written)).end, 2);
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
    let mut log = log_without(&(142..=170).collect::<Vec<_>>());
    let (_, report) = replayed(&file("final-backup"), &log).unwrap();
    assert_eq!((report.applied, report.missing), (vec![], vec![(142, 170)]));
    log.end = 141;
    assert_is_final(&replayed(&file("final-backup"), &log).unwrap().0);
}

#[test]
fn the_log_of_another_cluster_is_refused() {
    let mut foreign = log_without(&[]);
    append(
        &mut foreign,
        transaction(&[Op::SaveFrameworkId("east".to_owned())]),
    );
    assert!(matches!(
        replayed(&file("backup"), &foreign),
        Err(ReplayError::OtherFramework { .. })
    ));
}

#[test]
fn a_frame_that_a_leader_did_not_finish_is_no_loss() {
    let frames = split_into_frames(&transaction(&[Op::RemoveQuota("x".repeat(90))]), 40);
    let mut log = log_without(&[]);
    for entry in [&frames[..2], &[LogEntry::Noop.encode()], &frames[..2]].concat() {
        append(&mut log, entry);
    }
    let (bytes, report) = replayed(&file("backup"), &log).unwrap();
    assert_is_final(&bytes);
    assert!(!report.has_holes(), "{report:?}");
    log.entries.remove(&172);
    assert_eq!(
        replayed(&file("backup"), &log).unwrap().1.missing,
        [(171, 172)]
    );
}

#[test]
fn an_instance_whose_new_task_is_lost_is_scheduled_again_with_the_update() {
    let real = active_tasks(&file("final-backup"), "www/prod/api", 1).remove(0);
    let mut log = log_without(&[]);
    let id = real.id().as_bytes();
    log.entries
        .retain(|_, entry| !entry.windows(id.len()).any(|bytes| bytes == id));
    for master in [Some(&master()), None] {
        let options = ReplayOptions {
            master,
            ..ReplayOptions::default()
        };
        let (bytes, _) = amend(&file("backup"), std::slice::from_ref(&log), &options).unwrap();
        let [task] = &active_tasks(&bytes, "www/prod/api", 1)[..] else {
            panic!("not exactly one task")
        };
        assert_eq!(task.status, ScheduleStatus::Pending);
        let [ours, real] = [task, &real].map(|task| {
            task.assigned_task
                .task
                .as_ref()
                .unwrap()
                .to_struct()
                .canonical()
        });
        assert_eq!(ours, real);
        // The job that its owner killed stays away.
        assert_eq!(active_tasks(&bytes, "bob/devel/old", 0), []);
    }
}

#[test]
fn an_added_host_has_the_attributes_that_the_master_shows() {
    let (bytes, _) = replayed(&file("backup"), &log_without(&[70])).unwrap();
    assert_eq!(
        differences(&bytes, &file("final-backup")),
        [10],
        "only the paused update"
    );
}

#[test]
fn repaired_and_adopted_tasks_keep_their_ports() {
    for (disaster, log) in [("replay-with-holes", Some("aurora1")), ("adoption", None)] {
        let master = MasterState::from_slice(&recorded(disaster, "master")).unwrap();
        let replicas =
            Vec::from_iter(log.map(|host| directory(&format!("disasters/{disaster}/{host}"))));
        let (applied, state) =
            AppliedLog::new(&recorded(disaster, "backup"), &histories(&replicas)).unwrap();
        let unknown = applied
            .complete(&state, Some(&master), &[])
            .unwrap()
            .1
            .unknown_jobs
            .into_iter();
        let adopt: Vec<_> = unknown
            .filter(|job| job.can_adopt)
            .map(|job| job.job)
            .collect();
        let (bytes, _) = applied.complete(&state, Some(&master), &adopt).unwrap();
        let real = snapshot(&recorded(disaster, "final")).tasks.unwrap();
        let mut ports = 0;
        for task in snapshot(&bytes).tasks.unwrap().iter() {
            let last = task.task_events.as_ref().unwrap().last().unwrap();
            if task.status == ScheduleStatus::Running
                && last
                    .message
                    .as_deref()
                    .is_some_and(|why| why.starts_with("Firstlight"))
            {
                let real = real.iter().find(|real| real.id() == task.id()).unwrap();
                assert_eq!(
                    task.assigned_task.assigned_ports,
                    real.assigned_task.assigned_ports
                );
                ports += real.assigned_task.assigned_ports.as_ref().unwrap().len();
            }
        }
        assert!(ports >= 2, "{disaster}: {ports}");
    }
}

#[test]
fn no_file_is_returned_that_verify_would_refuse() {
    let mut task = snapshot(&file("final-backup")).tasks.unwrap().0.remove(0);
    task.assigned_task.task = None;
    let mut log = log_without(&[]);
    append(&mut log, transaction(&[Op::SaveTasks(vec![task])]));
    assert!(matches!(
        replayed(&file("backup"), &log),
        Err(ReplayError::Unfit(_))
    ));
    let mut state = snapshot(&file("final-backup"));
    let tasks = &mut state.tasks.as_mut().unwrap().0;
    tasks
        .iter_mut()
        .find(|task| task.status.is_active())
        .unwrap()
        .task_events = None;
    let refused = amend(&encode_snapshot(&state), &[], &ReplayOptions::default());
    assert!(matches!(refused, Err(ReplayError::Inconsistent(_))));
}

#[test]
fn entries_without_a_time_are_named_if_they_may_be_too_late() {
    let mut log = log_without(&[]);
    append(&mut log, transaction(&[Op::RemoveQuota("ads".to_owned())]));
    let options = ReplayOptions {
        until: Some(Until::TimeMs(snapshot(&file("final-backup")).timestamp_ms)),
        ..ReplayOptions::default()
    };
    let (bytes, report) = amend(&file("backup"), &[log], &options).unwrap();
    assert_is_final(&bytes);
    let said = (
        "not placed",
        "quota of ads removed. It has no time; `--until 171` includes it".to_owned(),
    );
    assert!(report.describe().contains(&said), "{report:?}");
}

#[test]
fn every_transaction_is_described_with_its_job_and_its_time() {
    let log = log_without(&[]);
    let words = |position: u64| match LogEntry::decode(&log.entries[&position]).unwrap() {
        LogEntry::Transaction(transaction) => {
            TransactionWords::of(transaction.into_operations().flatten())
        }
        other => panic!("{other:?}"),
    };
    assert!(
        (70..=170)
            .map(words)
            .all(|words| !words.text.is_empty() && !words.text.contains("un"))
    );
    let update = words(101);
    assert!(
        update.text.starts_with("update of www/prod/api started by"),
        "{update:?}"
    );
    assert!(update.time_ms.is_some() && update.jobs.iter().eq(["www/prod/api"]));
    assert_eq!(words(170).text, "ads/prod/server: RUNNING instance 0");
    assert_eq!(words(70).time_ms, None);
}

#[test]
fn a_replay_stops_at_a_position_or_a_time() {
    let last = |name, until| {
        let options = ReplayOptions {
            until: Some(until),
            ..ReplayOptions::default()
        };
        amend(&file(name), &[log_without(&[])], &options)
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
    let (applied, state) = AppliedLog::new(&file("backup"), &[]).unwrap();
    let (bytes, report) = applied.complete(&state, Some(&master()), &[]).unwrap();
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
    let (bytes, _) = applied.complete(&state, Some(&master()), &adopt).unwrap();
    assert_eq!(killed(&bytes).len(), 3);
}

#[test]
fn a_hole_lies_between_the_times_of_its_neighbours() {
    let (_, report) = replayed(&file("backup"), &log_without(&[100, 170])).unwrap();
    let [(after, Some(before)), (last, None)] = report.missing_between_ms[..] else {
        panic!("{report:?}");
    };
    assert!(snapshot(&file("backup")).timestamp_ms < after && after <= before && before < last);
}

/// Adopts all that it can, from a master whose tasks were changed like this.
fn adopted(change: impl Fn(&mut serde_json::Value)) -> (Snapshot, Vec<(String, bool)>) {
    let mut state: serde_json::Value =
        serde_json::from_slice(&recorded("adoption", "master")).unwrap();
    state["frameworks"][0]["tasks"]
        .as_array_mut()
        .unwrap()
        .iter_mut()
        .for_each(change);
    state["frameworks"][0]["completed_tasks"] = serde_json::json!([]);
    let master = MasterState::from_slice(state.to_string().as_bytes()).unwrap();
    let (applied, state) = AppliedLog::new(&recorded("adoption", "backup"), &[]).unwrap();
    let mut jobs = applied
        .complete(&state, Some(&master), &[])
        .unwrap()
        .1
        .unknown_jobs;
    jobs.retain(|job| job.can_adopt);
    let names: Vec<_> = jobs.iter().map(|job| job.job.clone()).collect();
    let (bytes, _) = applied.complete(&state, Some(&master), &names).unwrap();
    (
        snapshot(&bytes),
        jobs.into_iter()
            .map(|job| (job.job, job.is_in_doubt))
            .collect(),
    )
}

#[test]
fn the_overhead_of_an_old_executor_is_no_sign_of_an_update() {
    let (_, doubts) = adopted(|_| ());
    assert!(doubts.iter().any(|(_, is_in_doubt)| !is_in_doubt));
    let with_overhead = adopted(|task| {
        task["resources"]["mem"] = (task["resources"]["mem"].as_f64().unwrap() + 127.0).into();
    });
    assert_eq!(with_overhead.1, doubts);
}

#[test]
fn adopted_tasks_get_the_ports_that_the_master_names() {
    let (state, _) = adopted(|task| {
        let ports =
            serde_json::json!([{ "name": "http", "number": 2 }, { "name": "admin", "number": 1 }]);
        task["discovery"] = serde_json::json!({ "ports": { "ports": ports } });
    });
    let named = Some([("admin".to_owned(), 1), ("http".to_owned(), 2)].into());
    assert!(
        state
            .tasks
            .unwrap()
            .iter()
            .any(|task| task.assigned_task.assigned_ports == named)
    );
}

#[test]
fn the_losses_of_the_plain_backup_have_names() {
    use aurora::replay::Setback::{CronJob, Job, Quota, Release, RevivedJob};
    let logs = histories(&[directory("disasters/power-cut/undamaged")]);
    let setbacks = |name| {
        AppliedLog::new(&recorded("power-cut", name), &logs)
            .unwrap()
            .0
            .setbacks
    };
    assert_eq!(
        setbacks("backup"),
        [
            Job("shop/prod/cart".into()),
            RevivedJob("ml/prod/serve".into()),
            Release("pay/prod/api".into()),
            Quota("shop".into()),
            CronJob("shop/prod/invoices".into())
        ]
    );
    assert_eq!(setbacks("final"), []);
}

#[test]
fn the_kill_of_every_job_is_one_change_and_can_be_undone() {
    use aurora::replay::{Moments, Wanted, rewind};
    let log = payloads(&[directory("disasters/every-job-killed/log")]);
    let moments = Moments::of(&log).unwrap();
    let position = moments.mistake().unwrap().position();
    let (bytes, _) = rewind(
        &recorded("every-job-killed", "backup"),
        &log,
        position,
        None,
    )
    .unwrap();
    let [restored, truth] = [bytes.clone(), recorded("every-job-killed", "final")]
        .map(|bytes| Wanted::read(&bytes).unwrap());
    assert_eq!(restored.setbacks(&truth), [].into(), "{moments:?}");
    assert_eq!(truth.differences(&bytes).unwrap().1.lost_tasks, 0);
}
