//! Runs a session line by line (`--plain`).

use std::{
    io::{IsTerminal as _, Write as _},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use anyhow::Context as _;

use super::{
    drills,
    output::print,
    session::{finish_what_runs, signalled},
    wizard::watch_leader,
};
use crate::{
    exit::Exit,
    headless::ended_exit,
    plain::{self, PlainEnd},
};
use actions::Secrets;
use engine::{Handle, Perform, journal::SessionDir, system_clock};
use runbook::model::InputId;
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};
use session::Command;

/// Whether `--plain` was given.
static ASKED_FOR: AtomicBool = AtomicBool::new(false);

pub fn ask_for(plain: bool) {
    ASKED_FOR.store(plain, Ordering::Relaxed);
}

pub fn is_asked_for() -> bool {
    ASKED_FOR.load(Ordering::Relaxed)
}

/// Returns whether to ask line by line: because of `--plain`, or because the terminal cannot place its cursor.
pub fn is_chosen() -> bool {
    let term = std::env::var("TERM").unwrap_or_default();
    is_asked_for() || matches!(term.as_str(), "" | "dumb")
}

/// Shows or hides typed characters.
fn echo(shown: bool) {
    let stdin = std::io::stdin();
    if let Ok(mut modes) = tcgetattr(&stdin) {
        modes.local_modes.set(LocalModes::ECHO, shown);
        let _ = tcsetattr(&stdin, OptionalActions::Now, &modes);
    }
}

/// Rings the terminal's bell.
fn ring() {
    if std::io::stdout().is_terminal() {
        drop(print("\u{7}"));
        drop(std::io::stdout().flush());
    }
}

/// Prints a line. A closed standard output must not stop a recovery.
fn say(text: &str) {
    drop(print(&format!("{text}\n")));
    drop(std::io::stdout().flush());
}

/// Asks line by line until the session is over, or is left.
pub async fn run(
    handle: Handle,
    world: Option<&Arc<dyn Perform>>,
    secrets: &Secrets,
    warning: Option<String>,
    dir: &SessionDir,
) -> anyhow::Result<Exit> {
    warning.iter().for_each(|text| say(&format!("! {text}")));
    let lines = plain::typed_lines().context("reading the terminal")?;
    let watching = watch_leader(&handle, secrets);
    let secrets = secrets.clone();
    let keep_secret = Box::new(move |input: &InputId, secret| secrets.put(input.clone(), secret));
    let terminal = plain::Terminal {
        keep_secret,
        echo,
        ring,
        on_activity: drills::recorder(dir.path()),
    };
    let end = tokio::select! {
        end = plain::run(handle.clone(), lines, system_clock, terminal, say) => end,
        signal = signalled() => {
            finish_what_runs(&handle, world).await;
            drop(handle.ask(Command::Leave { why: format!("stopped by {signal}; the session can be resumed") }).await);
            PlainEnd::Left
        }
    };
    watching.abort();
    echo(true);
    Ok(match end {
        PlainEnd::Over => ended_exit(&handle.snapshots.borrow().state),
        PlainEnd::Left => Exit::Left,
    })
}
