//! Logs and backups from both sides of a restore.

use aurora::{
    log_entry::{LogEntry, Op},
    replay::{LogPayloads, ReplayError, ReplayOptions, ReplayReport, amend},
    snapshot::encode_snapshot,
    types::{ResourceAggregate, ScheduleStatus, SchedulerMetadata, Snapshot, TaskEvent},
    value::Struct,
};
use logs::replog::{MemoryDir, ReplicaSource, rebuild};
use testing::{replicas::directory, roll_forward::file};

use crate::replay::{
    append, differences, histories, log_without, payloads, recorded, snapshot, transaction,
};

fn replay(backup: &[u8], logs: &[LogPayloads]) -> Result<(Vec<u8>, ReplayReport), ReplayError> {
    amend(backup, logs, &ReplayOptions::default())
}

fn replicas(site: &str, names: &[&str]) -> Vec<MemoryDir> {
    names
        .iter()
        .map(|name| directory(&format!("disasters/{site}/{name}")))
        .collect()
}

#[test]
fn a_replica_that_missed_a_restore_is_left_out_and_named() {
    for site in ["restored-low", "restored-twice"] {
        let backup = recorded(site, "backup");
        let (right, _) = replay(&backup, &histories(&replicas(site, &["r1"]))).unwrap();
        for names in [&["old", "r1", "r2"][..], &["old", "r1"]] {
            let all = replicas(site, names);
            let (bytes, report) = replay(&backup, &histories(&all)).unwrap();
            assert!(
                bytes == right && report.left_out == ["r1"],
                "{site} {names:?}: {report:?}"
            );
            let inputs = names
                .iter()
                .zip(&all)
                .map(|(name, dir)| ReplicaSource::new(*name, dir));
            let built = rebuild(&inputs.collect::<Vec<_>>(), None, None)
                .unwrap()
                .report
                .replicas;
            let refused = built.iter().filter(|replica| replica.refused.is_some());
            assert!(
                refused.map(|replica| &replica.name).eq(["old"]),
                "{built:?}"
            );
        }
    }
}

#[test]
fn tasks_that_were_deleted_before_a_commit_stay_away() {
    let backup = recorded("restored-low", "backup");
    let (bytes, report) = replay(&backup, &histories(&replicas("restored-low", &["r1"]))).unwrap();
    assert_eq!(
        (
            snapshot(&bytes).tasks.unwrap().len(),
            report.deleted_by_restore
        ),
        (35, 2)
    );
}

#[test]
fn the_first_backup_after_a_restore_and_the_one_before_it_lead_to_the_same_state() {
    let site = "recovered-log-rolls-back";
    for name in ["backup", "older-backup"] {
        let (bytes, report) = replay(
            &recorded(site, name),
            &histories(&replicas(site, &["undamaged"])),
        )
        .unwrap();
        assert_eq!(
            differences(&bytes, &recorded(site, "final")),
            [0; 0],
            "{name}"
        );
        assert!(
            !report.is_other_history && !report.has_holes(),
            "{report:?}"
        );
    }
}

/// The entries that a commit writes for this state.
fn committed(mut state: Snapshot) -> Vec<Vec<u8>> {
    let details = SchedulerMetadata::RESTORED_DETAILS.iter();
    state.metadata.as_mut().unwrap().details = Some(
        details
            .map(|key| ((*key).to_owned(), (*key).to_owned()))
            .collect(),
    );
    vec![LogEntry::from_snapshot(&state).encode(), Vec::new()]
}

/// The entries that Aurora's `recovery-tool` writes for a state without updates: no snapshot and no mark.
fn copied_by_tool(state: Snapshot) -> Vec<Vec<u8>> {
    assert!(state.job_updates.unwrap().is_empty());
    let hosts = state.host_attributes.unwrap().0.into_iter();
    let cron_jobs = state.cron_jobs.unwrap().0.into_iter();
    let quotas = state.quotas.unwrap().0.into_iter();
    let ops: Vec<Op> = hosts
        .map(|host| Op::SaveHostAttributes(host.into()))
        .chain([Op::SaveTasks(state.tasks.unwrap().0)])
        .chain(cron_jobs.map(|cron| Op::SaveCronJob(cron.job_configuration.unwrap().into())))
        .chain([Op::SaveFrameworkId(
            state.metadata.unwrap().framework_id.unwrap(),
        )])
        .chain(quotas.map(|quota| Op::SaveQuota {
            role: quota.role,
            quota: quota.quota.unwrap().into(),
        }))
        .collect();
    ops.chunks(2).map(transaction).collect()
}

fn new_log(entries: Vec<Vec<u8>>) -> LogPayloads {
    let mut log = LogPayloads {
        has_beginning: true,
        ..LogPayloads::default()
    };
    entries
        .into_iter()
        .for_each(|entry| append(&mut log, entry));
    log
}

/// `backup` is restored, although `final-backup` is newer. That one is then from the abandoned history.
#[test]
fn a_backup_of_the_abandoned_history_is_never_mixed_with_the_log() {
    let (restored, abandoned) = (snapshot(&file("backup")), file("final-backup"));
    let mut truth = restored.clone();
    let tasks = &mut truth.tasks.as_mut().unwrap().0;
    let task = tasks
        .iter_mut()
        .find(|task| task.status == ScheduleStatus::Running)
        .unwrap();
    task.status = ScheduleStatus::Killing;
    task.task_events.as_mut().unwrap().push(TaskEvent {
        timestamp_ms: snapshot(&abandoned).timestamp_ms + 60_000,
        status: task.status,
        ..TaskEvent::default()
    });
    let change = transaction(&[Op::SaveTasks(vec![task.clone()])]);
    let unmarked = vec![LogEntry::Snapshot(restored.clone().into()).encode()];
    for (is_told, restore) in [
        (true, committed(restored.clone())),
        (true, copied_by_tool(restored)),
        (false, unmarked),
    ] {
        let mut log = new_log(restore);
        // Before 0.10, a restore that nothing followed looks like an old copy of the log.
        match replay(&abandoned, std::slice::from_ref(&log)) {
            Ok((_, report)) => assert!(!is_told && report.applied.is_empty(), "{report:?}"),
            Err(error) => assert!(is_told && matches!(error, ReplayError::OtherHistory)),
        }
        append(&mut log, change.clone());
        for (backup, is_other) in [(&abandoned, true), (&file("backup"), false)] {
            let (bytes, report) = replay(backup, std::slice::from_ref(&log)).unwrap();
            assert_eq!(differences(&bytes, &encode_snapshot(&truth)), [0; 0]);
            assert_eq!(report.is_other_history, is_other, "{report:?}");
        }
        // With a hole, the log alone is not enough.
        log.end += 1;
        assert!(matches!(
            replay(&abandoned, &[log]),
            Err(ReplayError::OtherHistory)
        ));
    }
}

#[test]
fn replicas_that_started_empty_do_not_hide_the_survivor() {
    let blank = new_log(vec![transaction(&[Op::SaveFrameworkId("new".to_owned())])]);
    let (bytes, _) = replay(&file("backup"), &[blank, log_without(&[])]).unwrap();
    assert_eq!(differences(&bytes, &file("final-backup")), [0; 0]);
}

fn quota(cpus: f64) -> Op {
    let quota = ResourceAggregate {
        num_cpus: Some(cpus),
        ram_mb: Some(1),
        disk_mb: Some(1),
        resources: None,
        other: Struct::new(),
    };
    Op::SaveQuota {
        role: "ads".to_owned(),
        quota: quota.into(),
    }
}

#[test]
fn an_old_entry_without_a_time_does_not_set_back_a_newer_backup() {
    let with_quotas = |quotas: &[f64]| {
        let mut log = log_without(&[]);
        quotas
            .iter()
            .for_each(|cpus| append(&mut log, transaction(&[quota(*cpus)])));
        log
    };
    let state_of = |log| replay(&file("backup"), &[log]).unwrap().0;
    let newer = state_of(with_quotas(&[1.0, 2.0]));
    let (bytes, report) = replay(&newer, &[with_quotas(&[1.0])]).unwrap();
    assert!(
        differences(&bytes, &newer).is_empty() && report.applied.is_empty(),
        "{report:?}"
    );
    // A later one counts.
    let (bytes, _) = replay(&newer, &[with_quotas(&[1.0, 2.0, 3.0])]).unwrap();
    assert_eq!(differences(&bytes, &state_of(with_quotas(&[3.0]))), [0; 0]);
    // Without the log's snapshot, nothing shows the order.
    let mut log = with_quotas(&[1.0]);
    log.entries.remove(&68);
    assert!(replay(&newer, &[log]).unwrap().1.warnings[0].contains("check the quotas"));
}

#[test]
fn a_blank_in_place_of_a_lost_entry_is_missing() {
    let damaged = directory("disasters/recovered-log-runs-twice/aurora1");
    let built = rebuild(&[ReplicaSource::new("r", &damaged)], None, None).unwrap();
    let log = payloads(&[crate::rebuild::files(&built)]);
    let (_, report) = replay(&recorded("recovered-log-runs-twice", "backup"), &[log]).unwrap();
    assert_eq!(report.missing, [(80, 80)]);
}

#[test]
fn a_restore_with_a_damaged_end_is_not_dropped_silently() {
    let mut all = replicas("restored-low", &["old", "r1", "r2"]);
    for replica in &mut all[1..] {
        let mut files = replica.files().clone();
        files.retain(|name, _| !name.starts_with("MANIFEST"));
        *replica = MemoryDir::new("log", files);
    }
    let (_, report) = replay(&recorded("restored-low", "backup"), &histories(&all)).unwrap();
    assert!(
        report.warnings[0].contains("restored on r2, r3"),
        "{report:?}"
    );
}
