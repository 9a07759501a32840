//! Writes a new cluster's history to disk: backups, replicas and the master's state. Then it does the damage.

use std::{
    error::Error,
    fs::{self, File},
    path::Path,
};

use aurora::{tbinary::encode_struct, value::Value};
use logs::replog::{ActionKind, LogAction, VotingStatus};

use super::{
    damage,
    error::{IoContext as _, PracticeError, Result},
    history::{self, ClusterHistory},
    layout::Layout,
    master::{PracticeFramework, PracticeMasterState},
    options::Scenario,
    plan::{ClusterPlan, create_dir, write_file, write_json},
    replica_store::{ReplicaStore, StoreError},
    scheduler::{
        file_name, master_task, noop, snapshot,
        state::{status, task_status},
        thrift::text,
        transaction,
    },
};

/// The proposal under which the history was written.
const PROPOSAL: u64 = 3;
/// `-framework_failover_timeout`, 21 days.
const FAILOVER_SECONDS: f64 = 1_814_400.0;

/// Writes everything that is on disk before the first process starts.
pub fn write(layout: &Layout, plan: &ClusterPlan, scenario: Scenario) -> Result<()> {
    let count = plan.schedulers.len();
    let mut history = history::generate(
        scenario,
        plan.seed,
        plan.speed,
        count,
        plan.created_ms,
        plan.busy,
    );
    if let Some(tasks) = plan.tasks {
        history.enlarge(tasks, plan.seed, plan.created_ms);
    }
    write_backups(layout, plan, &mut history)?;
    let mut master = master_state(plan, &history, scenario);
    if scenario == Scenario::NewFramework {
        history = history::after_empty_start(&history, plan.seed, plan.created_ms);
        write_backups(layout, plan, &mut history)?;
        let mut later = master_state(plan, &history, scenario);
        for framework in later.frameworks.values_mut() {
            framework.registered_time = plan.created_ms as f64 / 1000.0 - 30.0;
        }
        master.frameworks.append(&mut later.frameworks);
        master.tasks.append(&mut later.tasks);
    }
    create_dir(&layout.master())?;
    write_json(&layout.master_state(), &master)?;
    let actions = actions(history, plan.frame_bytes());
    for (index, scheduler) in plan.schedulers.iter().enumerate() {
        let home = layout.home(&scheduler.name);
        let dir = home.log_dir();
        write_replica(open(&dir)?, &actions)
            .map_err(|error| PracticeError::log("writing", &dir, error))?;
        // Open it again: LevelDB then writes tables, as after the restart of a real replica.
        open(&dir)?;
        write_file(&home.log_file(), &last_line(actions.len() - 1))?;
        damage_replica(scenario, plan.seed, index, count, &dir)
            .map_err(|error| PracticeError::log("damaging", &dir, error))?;
    }
    Ok(())
}

/// Returns the last line of a scheduler's log before the damage: the last write to its replica.
fn last_line(position: usize) -> String {
    let at = jiff::ZonedDateTime::now().strftime("%m%d %H:%M:%S%.6f");
    format!("I{at}     1 replica.cpp:537] Replica received write request for position {position}\n")
}

fn write_backups(layout: &Layout, plan: &ClusterPlan, history: &mut ClusterHistory) -> Result<()> {
    for backup in &mut history.backups {
        backup.snapshot = plan
            .release
            .own_snapshot(std::mem::take(&mut backup.snapshot));
    }
    for backup in &history.backups {
        let Some(scheduler) = plan.schedulers.get(backup.leader) else {
            continue;
        };
        let at = jiff::Timestamp::from_millisecond(backup.at_ms).unwrap_or_default();
        let name = file_name(&at.to_zoned_datetime(jiff::tz::TimeZone::system()));
        let path = layout.home(&scheduler.name).backup_dir().join(name);
        fs::write(&path, backup.encode_with(&mut history.bulk, encode_struct))
            .and_then(|()| {
                File::options()
                    .write(true)
                    .open(&path)?
                    .set_modified(at.try_into().map_err(std::io::Error::other)?)
            })
            .context("writing", &path)?;
    }
    Ok(())
}

fn master_state(
    plan: &ClusterPlan,
    history: &ClusterHistory,
    scenario: Scenario,
) -> PracticeMasterState {
    let id = history.framework_id.trim_end_matches("-0000").to_owned();
    let registered = plan.created_ms as f64 / 1000.0 - 9.0 * 86_400.0;
    let framework = PracticeFramework {
        name: plan.release.framework_name().to_owned(),
        webui_url: plan
            .schedulers
            .first()
            .map_or_default(|first| format!("http://{}", first.http_address())),
        registered_time: registered,
        reregistered_time: registered,
        failover_timeout: FAILOVER_SECONDS,
        ..PracticeFramework::default()
    };
    let agents = history
        .state
        .hosts
        .values()
        .map(|host| (text(host, 4), text(host, 1)))
        .collect();
    let mut state = PracticeMasterState {
        id,
        agents,
        ..PracticeMasterState::default()
    };
    state
        .frameworks
        .insert(history.framework_id.clone(), framework);
    for task in history
        .state
        .tasks
        .values()
        .chain(history.bulk.iter().filter_map(Value::as_struct))
    {
        let mut mesos_task = master_task(task, &history.framework_id, plan.created_ms);
        let ended = match task_status(task) {
            status::RUNNING => {
                state.tasks.insert(mesos_task.id.clone(), mesos_task);
                continue;
            }
            status::FAILED => "TASK_FAILED",
            status::KILLED => "TASK_KILLED",
            _ => "TASK_FINISHED",
        };
        mesos_task.state = ended.to_owned();
        mesos_task.until = Some(mesos_task.since);
        state.ended.push(mesos_task);
    }
    if scenario == Scenario::PowerCut {
        state.tasks.clear();
        state.restart(&mut fastrand::Rng::with_seed(!plan.seed));
    }
    state
}

fn append_action(bytes: Vec<u8>) -> (ActionKind, Vec<u8>) {
    (
        ActionKind::Append {
            len: bytes.len() as u64,
        },
        bytes,
    )
}

/// Returns all actions of the replicated log, in order.
fn actions(mut history: ClusterHistory, frame_bytes: usize) -> Vec<(ActionKind, Vec<u8>)> {
    let mut actions = vec![(ActionKind::Nop { tombstone: false }, Vec::new())];
    actions.push(append_action(noop()));
    // Two snapshots are enough for a log with a truncated beginning.
    for backup in history.backups.iter().rev().take(2).rev() {
        let first = actions.len() as u64;
        let frames = backup.encode_with(&mut history.bulk, |whole| snapshot(whole, frame_bytes));
        actions.extend(frames.into_iter().map(append_action));
        actions.push((ActionKind::Truncate { to: first }, Vec::new()));
    }
    for ops in &history.later_transactions {
        actions.extend(
            transaction(ops.clone(), frame_bytes)
                .into_iter()
                .map(append_action),
        );
    }
    actions
}

fn open(dir: &Path) -> Result<ReplicaStore> {
    let (store, _) =
        ReplicaStore::open(dir).map_err(|error| PracticeError::log("opening", dir, error))?;
    Ok(store)
}

fn write_replica(
    mut store: ReplicaStore,
    actions: &[(ActionKind, Vec<u8>)],
) -> Result<(), StoreError> {
    store.set_metadata(VotingStatus::Voting, PROPOSAL)?;
    for (position, (kind, bytes)) in (0..).zip(actions) {
        let action = LogAction {
            position,
            promised: PROPOSAL,
            performed: Some(PROPOSAL),
            learned: Some(true),
            kind: Some(*kind),
        };
        store.write_action(&action, bytes)?;
    }
    Ok(())
}

/// Does the scenario's damage to one replica.
fn damage_replica(
    scenario: Scenario,
    seed: u64,
    index: usize,
    count: usize,
    dir: &Path,
) -> Result<(), Box<dyn Error>> {
    match scenario {
        Scenario::Healthy | Scenario::KilledJobs | Scenario::NewFramework => {}
        Scenario::BrokenSnapshot => {
            damage::break_snapshot(dir, seed)?;
        }
        Scenario::CorruptLog | Scenario::StaleBackup | Scenario::PowerCut => {
            // The same entry is damaged everywhere, so that no log can be recovered from the replicas. Only the first
            // one still votes, and that entry crashes every leader that it elects.
            damage::break_frame(dir, seed)?;
            if index % 3 == 1 {
                // Opening it again moves everything into one table.
                ReplicaStore::open(dir)?;
                damage::corrupt_table_footer(dir, seed)?;
            } else if index > 0 {
                damage::set_status(dir, VotingStatus::Recovering)?;
            }
        }
        // The dead host has what the others lost.
        Scenario::DeadHost if index + 1 == count => {}
        Scenario::LostQuorum if index == 0 && count > 1 => {}
        Scenario::LostQuorum | Scenario::WipedLog | Scenario::DeadHost => {
            damage::wipe(dir)?;
        }
        Scenario::Flapping => {
            damage::break_frame(dir, seed)?;
        }
    }
    Ok(())
}
