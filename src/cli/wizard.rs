//! Runs the wizard for a session: in its own thread, until it is left, the session is over, or a signal arrives.

use std::{sync::Arc, time::Duration};

use anyhow::Context as _;
use rustix::process::Signal;
use tokio::{
    signal::unix::{SignalKind, signal},
    sync::{Notify, oneshot},
    task::JoinHandle,
};

use super::{
    appearance, corrected_inventory::load_corrected, doctor::restores_of, drills, predict,
    session::Running, settle, write_report,
};
use crate::{exit::Exit, headless::ended_exit};
use actions::{ClusterWatch, Evidence, LeaderWatch, World};
use aurora::leadership::{History, LeaderStanding};
use engine::{LeaderBoard, LeaderSeen, LeaderTone, Perform, journal::SessionDir, system_clock};
use runbook::{Mode, inventory::scalar_text};
use text::clean;

use ui::{TuiEnd, TuiOptions};

/// Runs the wizard until it is left, the session is over, or the terminal is gone. Returns `None` if this process has
/// to resume the session with the corrected inventory.
pub async fn run(running: &Running) -> anyhow::Result<Option<Exit>> {
    let (remote, wakes) = ui::remote();
    let watching = watch_leader(running);
    let options = options(running, wakes);
    let redrawing = tokio::spawn(redraw_after_stops(remote.clone()));
    let (ended, mut end) = oneshot::channel();
    let handle = running.handle.clone();
    std::thread::Builder::new()
        .name("wizard".to_owned())
        .spawn(move || drop(ended.send(ui::run(handle, options))))
        .context("starting the wizard")?;
    let end = match running.until_signal(&mut end).await {
        Ok(end) => end,
        Err(why) => {
            running.leave(&why).await;
            remote.quit();
            end.await
        }
    };
    watching.abort();
    redrawing.abort();
    let state = running.state();
    let end = end.context("the wizard crashed")?;
    Ok(match end.context("drawing on the terminal")? {
        TuiEnd::TerminalLost => {
            running.finish_actions().await;
            Some(running.leave("the terminal is gone").await)
        }
        _ if state.is_over() => Some(ended_exit(&state)),
        TuiEnd::Mended => None,
        TuiEnd::Over | TuiEnd::Left => Some(Exit::Left),
    })
}

/// Draws the wizard again each time someone has stopped and continued this process, as with `kill -STOP` and
/// `kill -CONT`. Others may have used the terminal in the meantime.
async fn redraw_after_stops(remote: ui::Remote) {
    let Ok(mut continued) = signal(SignalKind::from_raw(Signal::CONT.as_raw())) else {
        return;
    };
    while continued.recv().await.is_some() {
        remote.continued();
    }
}

/// Returns a function that reads the session's inventory again, and lists the differences.
fn reread() -> ui::Reread {
    Arc::new(
        |state| match load_corrected(state, &state.session.opened.inventory_name) {
            Ok(corrected) => Ok(corrected.differs),
            Err(error) => Err(format!("{error:#}")),
        },
    )
}

/// Shortest time between two counts of schedulers and tasks.
const COUNTED_MOST: Duration = Duration::from_millis(500);

/// Keeps the leader and the number of running tasks up to date for the wizard. The leader needs a ZooKeeper in the
/// inventory.
pub fn watch_leader(running: &Running) -> JoinHandle<()> {
    let inventory = Arc::new(running.state().inventory().clone());
    let world = World::new(inventory, running.secrets.clone());
    let board = running.handle.leader.clone();
    let mut snapshots = running.handle.snapshots.clone();
    tokio::spawn(async move {
        let changed = Notify::new();
        let counting = async {
            if let Some(watch) = ClusterWatch::of(&world) {
                watch
                    .run(&changed, |description| board.put_beside(description))
                    .await;
            }
        };
        // Any event of the session may start or stop a scheduler.
        let notifying = async {
            while snapshots.changed().await.is_ok() {
                changed.notify_one();
                tokio::time::sleep(COUNTED_MOST).await;
            }
        };
        tokio::join!(counting, notifying, watch(&world, &board, &changed));
    })
}

async fn watch(world: &World, board: &LeaderBoard, changed: &Notify) {
    match LeaderWatch::of(world) {
        // The counts are shown without a leader, too.
        None if ClusterWatch::of(world).is_some() => {
            board.put(nothing_seen(String::new(), LeaderTone::Unwatched));
        }
        None => {}
        Some(Ok(watch)) => {
            let put = |history: &_| {
                if let Some(status) = leader_seen(history) {
                    if board
                        .get()
                        .is_none_or(|before| before.words != status.words)
                    {
                        changed.notify_one();
                    }
                    board.put(status);
                }
            };
            watch.run(system_clock, put).await;
        }
        Some(Err(why)) => {
            board.put(nothing_seen(
                clean::line(format!("unknown: {why}")),
                LeaderTone::Unknown,
            ));
        }
    }
}

fn nothing_seen(description: String, tone: LeaderTone) -> LeaderSeen {
    let now = system_clock();
    LeaderSeen {
        words: description,
        tone,
        since: now,
        longer: false,
        confirmed: now,
        before: None,
        elections: 0,
        beside: None,
    }
}

fn leader_seen(history: &History) -> Option<LeaderSeen> {
    let span = history.now()?;
    let tone = match &span.standing {
        LeaderStanding::Advertised(_) => LeaderTone::Leads,
        LeaderStanding::Elected(_) => LeaderTone::Elected,
        LeaderStanding::Nobody | LeaderStanding::Several(_) | LeaderStanding::Unclear(_) => {
            LeaderTone::Waits
        }
        LeaderStanding::Unknown(_) => LeaderTone::Unknown,
    };
    let before = history
        .spans()
        .filter(|span| !matches!(span.standing, LeaderStanding::Unknown(_)))
        .last()
        .filter(|_| tone == LeaderTone::Unknown);
    Some(LeaderSeen {
        words: clean::line(span.standing.brief()),
        tone,
        since: span.from,
        longer: !span.began,
        confirmed: span.to,
        before: before.map(|span| clean::line(span.standing.brief())),
        elections: history.elections(),
        beside: None,
    })
}

fn options(running: &Running, wakes: ui::Wakes) -> TuiOptions {
    let Running { world, dir, .. } = running;
    let state = running.state();
    let inventory = state.inventory();
    let secrets = running.secrets.clone();
    let speed = inventory.cluster_var("speed").as_ref().map(scalar_text);
    TuiOptions {
        resumed: running.resumed,
        warning: running.warning.clone(),
        foresee: world.as_ref().map(predict_step),
        reread: world.is_some().then(reread),
        still_to_do: Some(Arc::new(|state, host| settle::not_done(state, host).err())),
        theme: appearance::theme(),
        ask_colours: appearance::ask_colours(),
        window: !appearance::is_console(),
        practice: speed.filter(|_| inventory.practice).map(|speed| {
            let speed = speed.strip_suffix(".0").unwrap_or(&speed);
            format!("Waits are {speed} times shorter than on a real cluster.")
        }),
        outage: (state.session.opened.mode == Mode::Training && !inventory.practice)
            .then(|| restores_of(&inventory.cluster).words()),
        report: Some(write_report::places(dir)),
        open_table: Some(open_table(dir)),
        on_activity: drills::recorder(dir.path()),
        keep_secret: Some(Box::new(move |input, secret| {
            secrets.put(input.clone(), secret);
        })),
        ..TuiOptions::new(system_clock, wakes)
    }
}

/// Returns a function that predicts what a step would do.
fn predict_step(world: &Arc<dyn Perform>) -> ui::Foresee {
    let (world, runtime) = (Arc::clone(world), tokio::runtime::Handle::current());
    Arc::new(move |state, id| {
        let Some(step) = state.model(id) else {
            return Vec::new();
        };
        let mut before = Vec::new();
        let foreseen = predict::step(state, step, &mut before, async |host, kind, before| {
            world.foresee(host, kind, before).await
        });
        runtime.block_on(foreseen).lines
    })
}

/// Returns a function that reads tables from the evidence of a session.
fn open_table(dir: &SessionDir) -> ui::OpenTable {
    let evidence = Evidence::in_session(dir.path());
    let place = dir.path().to_owned();
    Arc::new(move |value| {
        let bytes = evidence.read(value).map_err(|error| error.to_string())?;
        let file = value["file"].as_str().unwrap_or_default();
        text::table::read(&mut bytes.as_slice())
            .map_err(|error| format!("{}: {error}", place.join(file).display()))
    })
}
