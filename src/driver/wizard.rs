//! Runs the wizard for a session: in its own thread, until it is left, the session is over, or a signal arrives.

use std::{os::unix::process::CommandExt as _, sync::Arc};

use anyhow::Context as _;
use rustix::process::Signal;
use tokio::{
    signal::unix::{SignalKind, signal},
    sync::oneshot,
    task::JoinHandle,
};

use super::{appearance, corrected_inventory::load_corrected, predict, write_report};
use crate::{exit::Exit, headless::final_exit, run::RunningSession};
use actions::{EvidenceStore, HostExecutor};
use engine::{journal::SessionDir, system_clock};
use runbook::{Mode, inventory::scalar_text};
use session::{Later, Walk};
use ui::{TuiExit, TuiOptions};

/// Runs the wizard until it is left, the session is over, or the terminal is gone. Returns `None` if this process has
/// to resume the session with the corrected inventory.
pub async fn run(running: &RunningSession, is_chained: bool) -> anyhow::Result<Option<Exit>> {
    let (remote, wakes) = ui::wakeup_channel();
    let watching = (running.hooks.watch_cluster)(running);
    let watching_hosts = crate::host_watch::spawn(running);
    let options = TuiOptions {
        is_chained,
        ..wizard_options(running, wakes)
    };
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
            running.secure_and_leave(&why).await;
            remote.quit();
            end.await
        }
    };
    watching.inspect(JoinHandle::abort);
    watching_hosts.inspect(JoinHandle::abort);
    redrawing.abort();
    let state = running.state();
    let end = end.context("the wizard crashed")?;
    Ok(match end.context("drawing on the terminal")? {
        TuiExit::TerminalLost => {
            running.finish_actions().await;
            Some(running.secure_and_leave("the terminal is gone").await)
        }
        _ if state.is_over() => {
            print_closing_lines(&state);
            Some(final_exit(&state))
        }
        TuiExit::InventoryChanged => None,
        // A watcher holds no lock and no connection, and `resume` also starts a practice cluster again.
        TuiExit::TakeOver => {
            let id = &state.session.opened.session;
            let error = std::process::Command::new(std::env::current_exe()?)
                .args(["resume", id])
                .exec();
            return Err(error).context(format!("taking over; run `firstlight resume {id}`"));
        }
        TuiExit::SecureAndLeave => {
            let exit = running.secure_and_leave("the engineer left").await;
            print_closing_lines(&running.state());
            Some(exit)
        }
        TuiExit::Over | TuiExit::Left => {
            print_closing_lines(&state);
            Some(Exit::Left)
        }
    })
}

fn print_closing_lines(state: &session::State) {
    let account = ui::report::StatusReport::new(state, system_clock());
    for line in ui::closing_text(&account, crate::plain::WIDTH).lines() {
        tell!("{line}");
    }
}

/// Draws the wizard again each time someone has stopped and continued this process, as with `kill -STOP` and
/// `kill -CONT`. Others may have used the terminal in the meantime.
async fn redraw_after_stops(remote: ui::UiWaker) {
    let Ok(mut continued) = signal(SignalKind::from_raw(Signal::CONT.as_raw())) else {
        return;
    };
    while continued.recv().await.is_some() {
        remote.notify_continued();
    }
}

/// Returns a function that reads the session's inventory again, and lists the differences.
fn inventory_reloader() -> ui::ReloadInventoryFn {
    Arc::new(
        |state| match load_corrected(state, &state.session.opened.inventory_name) {
            Ok(corrected) => Ok(corrected.differences),
            Err(error) => Err(format!("{error:#}")),
        },
    )
}

fn wizard_options(running: &RunningSession, wakes: ui::Wakeups) -> TuiOptions {
    let RunningSession { executor, dir, .. } = running;
    let state = running.state();
    let inventory = state.inventory();
    let secrets = running.secrets.clone();
    let speed = inventory.cluster_var("speed").as_ref().map(scalar_text);
    TuiOptions {
        resumed: running.resumed,
        warning: running.warning.clone(),
        preview: executor.as_ref().map(step_predictor),
        reload_inventory: executor.is_some().then(inventory_reloader),
        remaining_repairs: Some(Arc::new(running.hooks.remaining_repairs)),
        theme: appearance::theme(),
        detect_background: appearance::should_query_background(),
        has_window_title: !appearance::is_console(),
        practice_note: speed.filter(|_| inventory.practice).map(|speed| {
            let speed = speed.strip_suffix(".0").unwrap_or(&speed);
            format!("The schedulers' own delays are {speed} times shorter here.")
        }),
        outage_note: (state.session.opened.mode == Mode::Training && !inventory.practice)
            .then(|| (running.hooks.outage_note)(&state))
            .flatten(),
        notes: crate::runbook_notes::all(),
        report_path: Some(write_report::describe_paths(dir)),
        debrief: running.hooks.debrief,
        complaint: (running.hooks.complaint)(dir.path()),
        open_table: Some(table_opener(dir)),
        on_activity: (running.hooks.observer)(dir.path()),
        store_secret: Some(Box::new(move |input, secret| {
            secrets.insert(input.clone(), secret);
        })),
        ..TuiOptions::new(system_clock, wakes)
    }
}

/// Returns a function that predicts what a step would do.
fn step_predictor(executor: &Arc<HostExecutor>) -> ui::PreviewFn {
    let (executor, runtime) = (Arc::clone(executor), tokio::runtime::Handle::current());
    Arc::new(move |state, id| {
        let Some(step) = state.runbook_step(id) else {
            return Vec::new();
        };
        let mut before = predict::EarlierActions::default();
        let mut walk = Walk::new(state, Later::Person);
        if state.step(id).is_some_and(|step| !step.is_closed()) {
            walk.find(|turn| turn.step.id == *id);
        }
        let state = walk.state();
        let need = state.step_need(step);
        let preview = executor.preview();
        let foreseen = predict::for_step(
            state,
            step,
            need,
            predict::Actions::All,
            &mut before,
            async |host, kind, before| preview.predict(host, kind, before).await,
        );
        runtime.block_on(foreseen).lines
    })
}

/// Returns a function that reads tables from the evidence of a session.
fn table_opener(dir: &SessionDir) -> ui::OpenTableFn {
    let evidence = EvidenceStore::in_session(dir.path());
    let place = dir.path().to_owned();
    Arc::new(move |value| {
        let bytes = evidence.read(value).map_err(|error| error.to_string())?;
        let file = &value.file;
        text::table::read(&mut bytes.as_slice())
            .map_err(|error| format!("{}: {error}", place.join(file).display()))
    })
}
