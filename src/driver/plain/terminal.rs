//! Runs a session line by line (`--plain`).

use std::{
    io::{IsTerminal as _, stdin, stdout},
    sync::atomic::{AtomicBool, Ordering},
};

use anyhow::Context as _;
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};
use tokio::{sync::Mutex, task::JoinHandle};

use crate::{
    exit::Exit,
    output::{print, print_exact},
    plain,
    run::{RunningSession, has_terminal},
};

/// Whether `--plain` was given.
static REQUESTED: AtomicBool = AtomicBool::new(false);

/// One reader serves all sessions of this process: a second one would lose a line to the first.
static LINES: Mutex<Option<plain::TypedLines>> = Mutex::const_new(None);

/// Waits for a line between sessions. `None` if the input has ended.
pub(crate) fn read_line() -> std::io::Result<Option<String>> {
    if let Ok(mut reader) = LINES.try_lock()
        && let Some(lines) = &mut *reader
    {
        // `blocking_recv` would panic if the caller is inside a runtime.
        while lines.is_empty() && !lines.is_closed() {
            std::thread::sleep(std::time::Duration::from_millis(20));
        }
        return Ok(lines.try_recv().ok().map(|(line, _)| line));
    }
    stdin().lines().next().transpose()
}

pub fn set_requested(plain: bool) {
    REQUESTED.store(plain, Ordering::Relaxed);
}

pub fn is_requested() -> bool {
    REQUESTED.load(Ordering::Relaxed)
}

/// Returns whether a person can answer questions.
pub fn has_person() -> bool {
    has_terminal() || is_requested()
}

/// Returns whether to ask line by line: because of `--plain`, or because the terminal cannot place its cursor.
pub fn is_enabled() -> bool {
    let term = std::env::var("TERM").unwrap_or_default();
    is_requested() || matches!(term.as_str(), "" | "dumb")
}

/// Shows or hides typed characters.
fn set_echo(shown: bool) {
    if let Ok(mut modes) = tcgetattr(stdin()) {
        modes.local_modes.set(LocalModes::ECHO, shown);
        let _ = tcsetattr(stdin(), OptionalActions::Now, &modes);
    }
}

/// Rings the terminal's bell.
fn ring_bell() {
    if stdout().is_terminal() {
        drop(print_exact("\u{7}"));
    }
}

/// Prints a line. A closed standard output must not stop a recovery.
fn print_line(text: &str) {
    drop(print(&format!("{text}\n")));
}

/// Asks line by line until the session is over, or is left.
pub async fn run(running: &RunningSession) -> anyhow::Result<Exit> {
    if let Some(warning) = &running.warning {
        print_line(&format!("! {warning}"));
    }
    let mut reader = LINES.lock().await;
    let lines = match &mut *reader {
        Some(lines) => lines,
        none => none.insert(plain::spawn_line_reader().context("reading the terminal")?),
    };
    let watching = (running.hooks.watch_cluster)(running);
    let terminal = plain::Terminal {
        print: print_line,
        echo: set_echo,
        ring: ring_bell,
        on_activity: (running.hooks.observer)(running.dir.path()),
    };
    let dialogue = plain::run(
        running.handle.clone(),
        lines,
        running.secrets.clone(),
        terminal,
    );
    let exit = match running.until_signal(dialogue).await {
        Ok(exit) => exit,
        Err(why) => running.secure_and_leave(&why).await,
    };
    watching.inspect(JoinHandle::abort);
    set_echo(true);
    Ok(exit)
}
