//! Keeps the leader and the number of running tasks up to date during a session.

use std::{sync::Arc, time::Duration};

use tokio::{sync::Notify, task::JoinHandle};

use actions::Environment;
use aurora::leadership::{LeaderHistory, LeaderStatus};
use aurora_kinds::{ClusterWatch, LeaderWatch};
use driver::run::RunningSession;
use engine::{EngineHandle, LeaderDisplay, LeaderPhase, SharedLeader, system_clock};
use text::clean;

/// Shortest time between two counts of schedulers and tasks.
const RECOUNT_INTERVAL_MIN: Duration = Duration::from_millis(500);

const ASK_INTERVAL: Duration = Duration::from_secs(2);

/// Keeps the leader and the number of running tasks up to date for the wizard. The leader needs a ZooKeeper in the
/// inventory.
pub fn watch_leader(running: &RunningSession) -> JoinHandle<()> {
    let inventory = Arc::new(running.state().inventory().clone());
    let env = Environment::new(inventory, running.secrets.clone());
    let handle = running.handle.clone();
    let board = handle.leader.clone();
    let mut snapshots = running.handle.snapshots.clone();
    tokio::spawn(async move {
        let changed = Notify::new();
        let counting = async {
            if let Some(watch) = ClusterWatch::from_environment(&env) {
                watch
                    .run(&changed, |description, open_ports| {
                        board.set_running_members(engine::RunningMembers {
                            description,
                            has_failed: open_ports.values().any(|is_open| !is_open),
                            open_ports,
                        });
                    })
                    .await;
            }
        };
        // Any event of the session may start or stop a scheduler.
        let notifying = async {
            while snapshots.changed().await.is_ok() {
                changed.notify_one();
                tokio::time::sleep(RECOUNT_INTERVAL_MIN).await;
            }
        };
        tokio::join!(counting, notifying, publish_leader(&env, &handle, &changed));
    })
}

async fn publish_leader(env: &Environment, handle: &EngineHandle, changed: &Notify) {
    let board = &handle.leader;
    match LeaderWatch::from_environment(env) {
        // The counts are shown without a leader, too.
        None if ClusterWatch::from_environment(env).is_some() => {
            board.set(LeaderDisplay::without_leader(
                String::new(),
                LeaderPhase::Unwatched,
            ));
            loop {
                handle.report_serving(ClusterWatch::serves(env).await);
                tokio::time::sleep(ASK_INTERVAL).await;
            }
        }
        None => {}
        Some(Ok(watch)) => {
            let put = |history: &_| {
                if let Some(status) = leader_status(history) {
                    if board
                        .get()
                        .is_none_or(|before| before.description != status.description)
                    {
                        changed.notify_one();
                    }
                    handle.report_serving(serves(history, board));
                    board.set(status);
                }
            };
            watch.run(system_clock, put).await;
        }
        Some(Err(why)) => {
            board.set(LeaderDisplay::without_leader(
                clean::line(format!("unknown: {why}")).to_string(),
                LeaderPhase::Unknown,
            ));
        }
    }
}

fn serves(history: &LeaderHistory, board: &SharedLeader) -> Option<bool> {
    match &history.current()?.status {
        // ZooKeeper advertises a dead leader for some seconds.
        LeaderStatus::Advertised(host) => board
            .get()?
            .running_members?
            .open_ports
            .get(host)
            .copied()
            .filter(|is_open| *is_open),
        LeaderStatus::Elected(_) | LeaderStatus::Nobody => Some(false),
        LeaderStatus::Several(_) | LeaderStatus::Unclear(_) | LeaderStatus::Unknown(_) => None,
    }
}

fn leader_status(history: &LeaderHistory) -> Option<LeaderDisplay> {
    let span = history.current()?;
    let tone = match &span.status {
        LeaderStatus::Advertised(_) => LeaderPhase::Leading,
        LeaderStatus::Elected(_) => LeaderPhase::Elected,
        LeaderStatus::Nobody | LeaderStatus::Several(_) | LeaderStatus::Unclear(_) => {
            LeaderPhase::Waiting
        }
        LeaderStatus::Unknown(_) => LeaderPhase::Unknown,
    };
    let before = history
        .spans()
        .filter(|span| !matches!(span.status, LeaderStatus::Unknown(_)))
        .last()
        .filter(|_| tone == LeaderPhase::Unknown);
    Some(LeaderDisplay {
        description: clean::line(span.status.summary()).to_string(),
        host: match &span.status {
            LeaderStatus::Advertised(host) | LeaderStatus::Elected(host) => Some(host.clone()),
            _ => None,
        },
        phase: tone,
        since: span.from,
        began_earlier: !span.is_start_known,
        last_checked: span.to,
        last_leader: before.map(|span| clean::line(span.status.summary()).to_string()),
        elections: history.elections(),
        running_members: None,
    })
}
