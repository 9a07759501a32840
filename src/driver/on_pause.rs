//! Runs a team's steps for a pause, after the engine of an unfinished session has ended.

use std::{sync::Arc, time::Duration};

use crate::run::RunningSession;
use actions::{Environment, HostExecutor};
use engine::{Engine, Mirror, SessionSnapshot, WriteAccess, journal::Journal, system_clock};
use hosts::Hosts;
use session::{Command, State};

/// Time for the hosts to show that someone has taken over. The steps run if no host answers within it.
const TAKEOVER_CHECK_MAX: Duration = Duration::from_secs(2);

/// Returns the session after them. A signal ends the wait. Every action has a time limit.
pub async fn run(
    state: State,
    journal: Journal,
    running: &RunningSession,
    hosts: &Hosts,
    mirror: Option<Arc<dyn Mirror>>,
) -> SessionSnapshot {
    // A signal may have stopped the session's executor for good.
    let inventory = Arc::new(state.inventory().clone());
    let env = Environment::with_hosts(inventory, running.secrets.clone(), hosts.clone());
    let executor = Arc::new(HostExecutor::new(
        env.with_journal(journal.file()),
        running.dir.clone(),
    ));
    let head = journal.head();
    let (mut engine, handle) = Engine::new(state, journal, executor, system_clock);
    if let Some(mirror) = mirror {
        // After a takeover, the engine refuses the steps.
        drop(tokio::time::timeout(TAKEOVER_CHECK_MAX, mirror.wait_until_copied(head)).await);
        engine = engine.with_mirror(mirror);
    }
    let mut snapshots = handle.snapshots.clone();
    let steps = async {
        if let Err(refusal) = handle.send(Command::RunPauseSteps).await {
            return tell!("firstlight: your team's steps for a pause have not run: {refusal}");
        }
        let idle = snapshots.wait_for(|snapshot| {
            let mut runs = snapshot.state.pause.iter();
            runs.all(|run| run.running.is_none()) || snapshot.access != WriteAccess::Writable
        });
        drop(idle.await);
    };
    tokio::select! {
        _ = engine.run() => {}
        () = steps => {}
        _ = crate::run::wait_for_signal() => {}
    }
    let last = handle.snapshots.borrow().clone();
    let state = &last.state;
    if let Some(run) = &state.pause {
        let unknown = session::Report::unknown("Firstlight did not wait for it");
        let open = run.running.iter().map(|(_, what)| (what, &unknown));
        for (what, report) in run
            .results
            .iter()
            .map(|(what, report)| (what, report))
            .chain(open)
        {
            tell!(
                "firstlight: {}",
                text::clean::line(state.describe_pause_result(what, report))
            );
        }
    }
    last
}
