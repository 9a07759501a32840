//! Replays in the forms of releases before 0.20. They follow Aurora's source; the contents are those of 0.23.

use aurora::{
    log_entry::{LogEntry, Op},
    replay::{LogPayloads, ReplayError, ReplayOptions, ReplayReport, amend},
    schema::SetOf,
    snapshot::{encode_snapshot, read_backup},
    types::{
        Identity, JobConfiguration, JobKey, JobUpdate, JobUpdateEvent, JobUpdateStatus,
        JobUpdateSummary, Resource, ScheduleStatus, Snapshot, TaskConfig, locked_job,
    },
    value::Struct,
};
use testing::roll_forward::file;

use crate::replay::{append, differences, log_without, snapshot, transaction};

fn job() -> JobKey {
    JobKey::new("www", "prod", "web")
}

fn op(id: i16, fields: Struct) -> Op {
    Op::Other { id, fields }
}

fn lock(token: &str) -> Struct {
    let key = Struct::new().with(1, job().to_struct());
    Struct::new().with(1, key).with(2, token).with(3, "ops")
}

/// As 0.6 and 0.7 write it, with the id in place of a key.
fn event(id: &str, status: JobUpdateStatus, after_ms: i64) -> Op {
    let event = JobUpdateEvent {
        status,
        timestamp_ms: snapshot(&file("backup")).timestamp_ms + after_ms,
        ..JobUpdateEvent::default()
    };
    op(15, Struct::new().with(1, event.to_struct()).with(2, id))
}

/// Locks the job with the update's id as the token, and starts the update.
fn start(id: &str, after_ms: i64) -> Vec<Op> {
    let summary = JobUpdateSummary {
        update_id: Some(id.to_owned()),
        job_key: Some(job()),
        ..JobUpdateSummary::default()
    };
    let update = JobUpdate {
        summary: Some(summary),
        ..JobUpdate::default()
    };
    vec![
        op(12, Struct::new().with(1, lock(id))),
        op(14, Struct::new().with(1, update.to_struct()).with(2, id)),
        event(id, JobUpdateStatus::RollingForward, after_ms),
    ]
}

fn finish(id: &str, after_ms: i64) -> Vec<Op> {
    let key = lock(id).get_struct(1).unwrap().clone();
    vec![
        op(13, Struct::new().with(1, key)),
        event(id, JobUpdateStatus::RolledForward, after_ms),
    ]
}

/// Replays a log that begins with the backup. An empty transaction is a hole.
fn replay(backup: &Snapshot, transactions: &[Vec<Op>]) -> (Snapshot, ReplayReport) {
    let mut log = LogPayloads::default();
    append(&mut log, LogEntry::Snapshot(backup.clone().into()).encode());
    for ops in transactions {
        append(&mut log, transaction(ops));
        if ops.is_empty() {
            log.entries.pop_last();
        }
    }
    let (bytes, report) =
        amend(&encode_snapshot(backup), &[log], &ReplayOptions::default()).unwrap();
    (snapshot(&bytes), report)
}

/// The tokens of the locks, and those of the updates.
fn tokens(state: &Snapshot) -> (Vec<&str>, Vec<Option<&str>>) {
    let locks = state.locks.iter().flat_map(|set| set.iter());
    let updates = state.job_updates.iter().flat_map(|set| set.iter());
    (
        locks.filter_map(|lock| lock.str(2)).collect(),
        updates.map(|update| update.lock_token.as_deref()).collect(),
    )
}

#[test]
fn an_update_has_its_lock_until_it_ends() {
    let backup = snapshot(&file("backup"));
    let (state, report) = replay(&backup, &[start("a", 1), finish("a", 2), start("b", 3)]);
    assert_eq!(tokens(&state), (vec!["b"], vec![None, Some("b")]));
    assert!(
        report.repairs.is_empty() && report.warnings.is_empty(),
        "{report:?}"
    );
    // The end of the first update is lost.
    let (state, _) = replay(&backup, &[start("a", 1), vec![], start("b", 3)]);
    assert_eq!(tokens(&state), (vec!["b"], vec![None, Some("b")]));
}

#[test]
fn locks_are_added_removed_or_named_after_a_hole() {
    let backup = snapshot(&file("backup"));
    let (locking, rest) = (start("a", 1)[..1].to_vec(), start("a", 1)[1..].to_vec());
    let (state, _) = replay(&backup, &[vec![], rest]);
    assert_eq!(tokens(&state), (vec!["a"], vec![Some("a")]));
    assert_eq!(
        locked_job(&state.locks.unwrap()[0]).unwrap(),
        "www/prod/web"
    );
    let (state, _) = replay(
        &backup,
        &[start("a", 1), vec![], finish("a", 2)[1..].to_vec()],
    );
    assert_eq!(tokens(&state), (vec![], vec![None]));
    let (state, _) = replay(&backup, &[start("a", 1)[..2].to_vec(), vec![]]);
    assert_eq!(tokens(&state), (vec![], vec![]));
    let (state, report) = replay(&backup, &[locking, vec![]]);
    assert_eq!(tokens(&state).0, ["a"]);
    assert!(
        report.warnings[0].starts_with("www/prod/web stays locked by ops"),
        "{report:?}"
    );
}

#[test]
fn a_rewritten_task_and_a_job_with_its_manager_are_applied() {
    let backup = snapshot(&file("backup"));
    let task = &backup.tasks.as_ref().unwrap()[0];
    let config = TaskConfig {
        priority: Some(7),
        ..task.assigned_task.task.clone().unwrap()
    };
    let cron = JobConfiguration {
        key: Some(job()),
        cron_schedule: Some("* * * * *".to_owned()),
        ..JobConfiguration::default()
    };
    let ops = vec![
        op(
            11,
            Struct::new().with(1, task.id()).with(2, config.to_struct()),
        ),
        op(2, Struct::new().with(1, "CRON").with(2, cron.to_struct())),
    ];
    let (state, _) = replay(&backup, &[ops]);
    let tasks = state.tasks.unwrap();
    let rewritten = tasks.iter().find(|other| other.id() == task.id()).unwrap();
    assert_eq!(rewritten.assigned_task.task, Some(config));
    let stored = state.cron_jobs.unwrap().0.pop().unwrap();
    assert_eq!(
        (stored.job_manager_id.as_deref(), stored.job_configuration),
        (Some("CRON"), Some(cron))
    );
}

#[test]
fn the_jobs_of_the_first_release_are_known_by_their_three_fields() {
    let mut backup = snapshot(&file("backup"));
    let tasks = &mut backup.tasks.as_mut().unwrap().0;
    for config in tasks
        .iter_mut()
        .filter_map(|task| task.assigned_task.task.as_mut())
    {
        let job = config.job.take().unwrap();
        (config.environment, config.job_name) = (Some(job.environment), Some(job.name));
        config.owner = Some(Identity {
            role: Some(job.role),
            ..Identity::default()
        });
    }
    let mut second = tasks
        .iter()
        .find(|task| task.status == ScheduleStatus::Running)
        .unwrap()
        .clone();
    second.assigned_task.task_id.push('2');
    let (_, report) = replay(&backup, &[vec![Op::SaveTasks(vec![second])]]);
    assert!(report.repairs[0].contains(" LOST: "), "{report:?}");
}

#[test]
fn an_sql_script_is_dropped_if_the_other_fields_have_everything() {
    let mut backup = Snapshot {
        db_script: Some(vec!["CREATE TABLE locks".to_owned()]),
        experimental_task_store: Some(false),
        locks: Some(SetOf(Vec::new())),
        ..snapshot(&file("backup"))
    };
    let replay =
        |backup: &Snapshot, log| amend(&encode_snapshot(backup), &[log], &ReplayOptions::default());
    // A commit of 0.17 and 0.18 leaves these fields to the script.
    let committed = Snapshot {
        host_attributes: None,
        quotas: None,
        locks: None,
        job_updates: None,
        ..backup.clone()
    };
    let mut log = log_without(&[]);
    log.entries
        .insert(68, LogEntry::from_snapshot(&committed).encode());
    for backup in [&backup, &snapshot(&file("backup-now"))] {
        let (bytes, _) = replay(backup, log.clone()).unwrap();
        assert!(
            differences(&bytes, &file("final-backup"))
                .iter()
                .all(|field| *field == 9)
        );
    }
    assert!(matches!(
        replay(&committed, log.clone()),
        Err(ReplayError::OnlyInSql)
    ));
    backup.timestamp_ms -= 1;
    assert!(matches!(replay(&backup, log), Err(ReplayError::OnlyInSql)));
}

#[test]
fn the_resource_of_the_latest_releases_is_known() {
    let mut backup = snapshot(&file("backup"));
    let config = backup.tasks.as_mut().unwrap().0[0]
        .assigned_task
        .task
        .as_mut()
        .unwrap();
    config.resources.as_mut().unwrap().push(Resource {
        ip_addr: Some(1),
        ..Resource::default()
    });
    let summary = read_backup(&encode_snapshot(&backup));
    assert_eq!(
        summary.unknown_fields.total + summary.mistyped_fields.total,
        0
    );
}
