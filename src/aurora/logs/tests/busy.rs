//! The log of a real Aurora 0.23 with a cron job, a rolling update and a crashing job. From position 152 on, a script
//! kills all six jobs. At 158 it removes the schedule.

use crate::replay::{append, payloads, transaction};
use aurora::{
    author::Author,
    log_entry::{LogEntry, Op},
    replay::{LogPayloads, Moments, Wanted, rewind},
    snapshot::{decode_snapshot, encode_snapshot},
    types::{ScheduleStatus, TaskEvent},
};
use logs::replog::MemoryDir;
use testing::roll_forward::{busy_log, file};

const FIRST_KILL: u64 = 152;

fn log() -> LogPayloads {
    payloads(&[MemoryDir::new("log", busy_log())])
}

fn before(position: u64) -> Vec<u8> {
    rewind(&file("busy/backup"), &log(), position, None)
        .unwrap()
        .0
}

/// Replaces the script with these kills. Each has its job, its second and its message.
fn with_kills(kills: &[(&str, i64, &str)]) -> Moments {
    with_kills_after(None, kills)
}

fn with_kills_after(first: Option<Op>, kills: &[(&str, i64, &str)]) -> Moments {
    let (mut log, state) = (log(), decode_snapshot(&before(FIRST_KILL)).unwrap());
    log.entries.retain(|position, _| *position < FIRST_KILL);
    log.end = FIRST_KILL - 1;
    if let Some(op) = first {
        append(&mut log, transaction(&[op]));
    }
    for (job, second, message) in kills {
        let mut tasks = state.tasks.clone().unwrap().0;
        tasks.retain(|task| task.status.is_active() && task.id().starts_with(job));
        for task in &mut tasks {
            task.status = ScheduleStatus::Killing;
            task.task_events.get_or_insert_default().push(TaskEvent {
                timestamp_ms: state.timestamp_ms + second * 1000,
                status: task.status,
                message: Some((*message).to_owned()),

                ..TaskEvent::default()
            });
        }
        append(&mut log, transaction(&[Op::SaveTasks(tasks)]));
    }
    Moments::of(&log).unwrap()
}

#[test]
fn the_preset_undo_brings_back_all_six_jobs() {
    let moments = Moments::of(&log()).unwrap();
    let mistake = moments.mistake().unwrap();
    assert_eq!(
        (mistake.position(), &*mistake.describe()),
        (FIRST_KILL, "12 tasks of 6 jobs killed")
    );
    let [whole, half] = [FIRST_KILL, 158]
        .map(|position| moments.undo(position, &Wanted::read(&before(position)).unwrap()));
    assert_eq!((whole.back.len(), whole.stay_dead.len()), (6, 0));
    assert_eq!(
        Vec::from_iter(half.stay_dead),
        ["ads/prod/late", "late/prod/new", "ops/prod/crash"]
    );
    assert_eq!(
        Vec::from_iter(half.undone),
        ["ops/prod/cron", "pay/prod/api", "www/prod/web"]
    );
}

#[test]
fn the_list_has_the_changes_of_people_and_not_those_of_cron() {
    let moments = Moments::of(&log()).unwrap();
    let newest: Vec<_> = moments
        .all
        .iter()
        .rev()
        .take(3)
        .map(|moment| format!("{}: {}", moment.position, moment.deed.describe()))
        .collect();
    assert_eq!(
        newest,
        [
            "159: 8 tasks of 3 jobs killed",
            "158: cron job ops/prod/cron removed",
            "152: 4 tasks of 3 jobs killed"
        ]
    );
    let mixed = with_kills(&[
        ("ops-prod-cron", 1, "Killed by cronScheduler"),
        ("pay", 2, "Killed by a"),
    ]);
    assert_eq!(mixed.all.last().unwrap().position, FIRST_KILL + 1);
}

#[test]
fn only_a_series_that_stands_out_is_the_mistake() {
    let (a, b) = ("Killed by a", "Killed by b");
    for (kills, expected) in [
        (
            vec![("ads", 0, a), ("late", 60, a), ("www", 150, a)],
            Some(0),
        ),
        (vec![("ads", 0, a), ("www", 600, a)], Some(1)),
        (vec![("ads", 0, b), ("www", 60, a)], Some(1)),
        (
            vec![("ads", 0, a), ("late", 30, b), ("www", 60, a)],
            Some(0),
        ),
        (
            vec![("ads", 0, a), ("www", 600, "Killed by cronScheduler")],
            Some(0),
        ),
        (vec![("pay", 0, a), ("www", 600, a)], None),
        (
            vec![("ads", 0, a), ("late", 9, "Killed for job update.")],
            None,
        ),
        (
            vec![
                ("ads", 0, "Killed by UNSECURE"),
                ("www", 5, "Killed by UNSECURE"),
            ],
            Some(0),
        ),
        (
            vec![
                ("ads", 0, "Killed by UNSECURE"),
                ("www", 60, "Killed by UNSECURE"),
            ],
            None,
        ),
        (vec![], None),
    ] {
        assert_eq!(
            with_kills(&kills)
                .mistake()
                .map(|series| series.position() - FIRST_KILL),
            expected,
            "{kills:?}"
        );
    }
}

#[test]
fn a_mass_kill_is_known_after_the_log_was_truncated() {
    assert_eq!(with_kills(&[("www", 0, "Killed by a")]).mass_kill, None);
    let whole = Moments::of(&log()).unwrap();
    assert_eq!(whole.kill_beyond_reach(), None);
    let mut truncated = log();
    truncated.entries.retain(|position, _| *position >= 160);
    let snapshot = decode_snapshot(&before(160)).unwrap().into();
    truncated
        .entries
        .insert(159, LogEntry::Snapshot(snapshot).encode());
    let moments = Moments::of(&truncated).unwrap();
    assert_eq!(moments.kill_beyond_reach(), Some(&whole.mass_kill.unwrap()));
    assert!(moments.mistake().is_none());
}

#[test]
fn ordinary_work_is_no_loss_but_a_missing_task_is() {
    let earlier = Wanted::read(&file("busy/backup")).unwrap();
    let (_, found) = earlier.differences(&before(141)).unwrap();
    assert_eq!((found.lost_tasks, found.setbacks), (0, [].into()));
    assert_eq!(
        found.ended,
        [(Author::Update, 1), (Author::Failure, 1)].into()
    );
    let mut later = decode_snapshot(&before(141)).unwrap();
    later
        .tasks
        .as_mut()
        .unwrap()
        .0
        .retain(|task| !task.id().starts_with("www-prod-web-0"));
    assert_eq!(
        earlier
            .differences(&encode_snapshot(&later))
            .unwrap()
            .1
            .lost_tasks,
        1
    );
}

#[test]
fn a_cron_job_between_two_runs_is_not_gone() {
    use aurora::{
        impact::{BackupSide, LiveSide, RevertedChange, assess},
        mesos::state::MasterState,
    };
    let side = BackupSide::read(before(139).as_slice()).unwrap();
    let tasks = ["ops/prod/cron", "late/prod/new"].map(|job| serde_json::json!({ "id": job, "name": job, "state": "TASK_RUNNING", "slave_id": "s" }));
    let framework = serde_json::json!({ "id": side.framework_id, "name": "Aurora", "active": true, "tasks": tasks });
    let state = serde_json::json!({ "frameworks": [framework], "slaves": [{ "id": "s", "hostname": "h" }] });
    let live =
        LiveSide::from_master(MasterState::from_slice(state.to_string().as_bytes()).unwrap());
    let jobs = assess(&side, &live).reverted.jobs.items.into_iter();
    let gone: Vec<_> = jobs
        .filter(|job| job.change == RevertedChange::Vanishes)
        .map(|job| job.name)
        .collect();
    assert_eq!(gone, ["late/prod/new"]);
}

#[test]
fn an_update_by_an_old_client_is_not_taken_for_the_mistake() {
    use aurora::value::Struct;
    let job = Struct::new().with(1, "www").with(2, "prod").with(3, "web");
    let lock = Struct::new()
        .with(1, Struct::new().with(1, job))
        .with(2, "token");
    let save_lock = Op::Other {
        id: 12,
        fields: Struct::new().with(1, lock),
    };
    let kills = [("www", 0, "Killed by a")];
    assert!(with_kills(&kills).mistake().is_some());
    assert!(
        with_kills_after(Some(save_lock), &kills)
            .mistake()
            .is_none()
    );
}
