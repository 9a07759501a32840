//! Lends the terminal to a block or to an editor. The caller has restored its modes, and reads no keys meanwhile.

use std::{
    fs::{self, File},
    io::{self, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    time::Duration,
};

use rustix::event::{PollFd, PollFlags, Timespec};

use crate::content::block::describe_place;
use engine::{EngineHandle, TerminalLoan, WriteAccess};
use session::Command;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Runs the block of this command to its end, and returns a sentence about it. This blocks the thread. `rest`
/// has the lines for the shell that it opens.
pub fn run_block(handle: &EngineHandle, command: Command, rest: &str) -> String {
    let _loan = TerminalLoan::begin();
    if let Command::RunBlock { host, text, .. } = &command {
        let place = describe_place(&handle.snapshots.borrow().state, host);
        let indented =
            |text: &str| -> String { text.lines().flat_map(|line| ["  ", line, "\n"]).collect() };
        let mut shown = format!(
            "\nfirstlight: on {place}; Ctrl-C ends it\n{}",
            indented(text.expose())
        );
        if !rest.is_empty() {
            shown = format!(
                "{shown}\nfirstlight: these lines are not run; paste them into that shell:\n{rest}\n"
            );
        }
        drop(writeln!(io::stdout(), "{}", text::clean::text(&shown)));
    }
    if let Err(refusal) = handle.send_blocking(command) {
        return format!("It was not run: {refusal}");
    }
    loop {
        // This also lets a Ctrl-C arrive while the terminal is still lent.
        std::thread::sleep(POLL_INTERVAL);
        let snapshot = handle.snapshots.borrow().clone();
        let is_lost =
            snapshot.access != WriteAccess::Writable || handle.snapshots.has_changed().is_err();
        match snapshot.state.block_runs.last() {
            Some(run) if run.end.is_some() => return run.describe(),
            // Its program may still have the terminal.
            _ if is_lost && !TerminalLoan::is_in_use() => {
                return "Its result could not be recorded".to_owned();
            }
            _ => {}
        }
    }
}

/// Leaves the output on the screen until a line is typed, or until `is_over` says so.
pub(crate) fn wait_for_enter(result: &str, is_over: impl Fn() -> bool) {
    let _loan = TerminalLoan::begin();
    super::terminal::flush_input();
    drop(writeln!(
        io::stdout(),
        "\nfirstlight: {result}\nPress Enter to return to the step."
    ));
    let (stdin, limit) = (io::stdin(), Timespec::try_from(POLL_INTERVAL).ok());
    while !is_over() {
        match rustix::event::poll(&mut [PollFd::new(&stdin, PollFlags::IN)], limit.as_ref()) {
            Ok(0) | Err(rustix::io::Errno::INTR) => {}
            _ => return,
        }
    }
}

/// Returns the text as the engineer's editor has saved it.
pub fn edit_block(text: &str) -> Result<String, String> {
    let _loan = TerminalLoan::begin();
    let editor = ["VISUAL", "EDITOR"]
        .into_iter()
        .find_map(|name| std::env::var(name).ok().filter(|editor| !editor.is_empty()));
    let editor = editor.unwrap_or_else(|| "vi".to_owned());
    let name = format!(
        "firstlight-{}-{}.sh",
        std::process::id(),
        engine::system_clock().utc_ms
    );
    let path = std::env::temp_dir().join(name);
    let file = File::options()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(&path);
    let mut file = file.map_err(|error| format!("{}: {error}", path.display()))?;
    let edited = writeln!(file, "{text}").and_then(|()| {
        let mut shell = std::process::Command::new("/bin/sh");
        let status = shell
            .args(["-c", &format!("{editor} \"$1\""), "sh"])
            .arg(&path)
            .status()?;
        if !status.success() {
            return Err(io::Error::other(status.to_string()));
        }
        fs::read_to_string(&path)
    });
    drop(fs::remove_file(&path));
    match edited {
        Ok(text) => Ok(text.trim_end().to_owned()),
        Err(error) => Err(format!(
            "the text is unchanged, because `{editor}` has failed ({error}). EDITOR names your editor"
        )),
    }
}
