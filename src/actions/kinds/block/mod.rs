//! Runs a person's block as if it were typed into a login, one command after the other. Its output is not recorded.
//!
//! Each block gets a new shell, into which the directory and the variables of the one before are restored.

mod conversation;
mod memory;

use std::{
    io::{self, IsTerminal as _, stdin},
    os::{fd::AsFd as _, unix::process::ExitStatusExt as _},
    path::PathBuf,
};

use crate::prelude::*;
use conversation::{Conversation, Over};
use engine::TerminalLoan;
use hosts::{StopSignal, pty::Pty};
use memory::{Remembered, ShellState};
use runbook::{
    inventory::Reach,
    kind::BlockSetup,
    shell::{self, Piece, variables::Variables},
};
use session::BlockLeft;
use text::shell::shell_quote;

pub use memory::BlockShells;

/// The exit code of ssh itself, and that of a block after Ctrl-C.
const SSH_FAILED: i32 = 255;
const INTERRUPTED: i32 = 130;

/// The finding of the report says how a block that has begun has ended.
pub async fn run(context: &Context<'_>, text: &str, setup: &BlockSetup) -> ActionResult {
    if !stdin().is_terminal() || !TerminalLoan::is_open() {
        return refused("it needs a person at a terminal");
    }
    let host = context.env.inventory.host(context.host_name);
    let is_remote = host.is_some_and(|(_, _, host)| host.reach != Reach::Local);
    let token = format!("firstlight-{:016x}", fastrand::u64(..));
    let argv = context
        .host
        .terminal_program(&script(&token, is_remote))
        .await;
    let block = Block {
        argv: argv.map_err(|error| ActionError::Refused(error.to_string()))?,
        stub: context.env.hosts.stub().to_owned(),
        token,
        text: text.to_owned(),
        place: if is_remote {
            context.host_name.to_string()
        } else {
            "this machine".to_owned()
        },
        unset: setup.unset.clone(),
        remembered: context.env.block_shells.get(context.host_name),
        stop: context.stop.clone(),
    };
    let _loan = TerminalLoan::begin();
    let ran = tokio::task::spawn_blocking(move || {
        let mut progress = Progress::default();
        let Err(end) = block.run(&mut progress);
        (end, progress)
    });
    let (end, progress) = ran
        .await
        .map_err(|error| ActionError::InDoubt(error.to_string()))?;
    let line = progress.line.filter(|_| matches!(end, End::Shell(_)));
    let (finding, seen) = describe(end, is_remote);
    let seen = seen + &phrase(", in line ", line, ", so the rest has not run");
    let Some(shells) = progress.shells else {
        return refused(seen);
    };
    (context.env.block_shells).set(context.host_name, shells.last.remembered(&shells.login));
    Ok(Report::new(finding, seen).with_outputs(
        shells
            .left(&progress.completed, progress.ends_with_dialogue)
            .into(),
    ))
}

/// Pages are usually written for bash. This machine has the person's login already.
///
/// The shell is a job of another one. The end of the terminal then hangs up only on that other one, and not on what the
/// block has left in the background.
fn script(token: &str, is_remote: bool) -> String {
    let login = if is_remote { "-l" } else { "" };
    let outer = shell_quote(&format!(
        r#"set -m; "$BASH" {login} -c "$1" bash "$2"; exit "$?""#
    ));
    let shell = shell_quote(include_str!("shell.sh"));
    format!(
        "command -v bash >/dev/null 2>&1 && exec bash -c {outer} block {shell} {token}\n\
         echo 'a block needs bash, which this host lacks' >&2; exit 127"
    )
}

struct Block {
    stub: PathBuf,
    argv: Vec<String>,
    token: String,
    text: String,
    place: String,
    unset: Vec<String>,
    remembered: Option<Remembered>,
    stop: StopSignal,
}

#[derive(Default)]
struct Progress {
    /// `None` until the first command of the block begins.
    shells: Option<Shells>,
    /// The commands that have succeeded.
    completed: String,
    /// The line in which the running command ends, if others follow.
    line: Option<usize>,
    ends_with_dialogue: bool,
}

/// The shell at three moments.
struct Shells {
    login: ShellState,
    first: ShellState,
    last: ShellState,
}

enum End {
    Shell(Over),
    Declined(String),
}

impl From<Over> for End {
    fn from(over: Over) -> Self {
        Self::Shell(over)
    }
}

impl From<io::Error> for End {
    fn from(error: io::Error) -> Self {
        Self::Shell(error.into())
    }
}

impl Block {
    fn run(&self, progress: &mut Progress) -> Result<std::convert::Infallible, End> {
        let (stdin, pieces) = (stdin(), shell::pieces(&self.text));
        let pty = Pty::start(&self.stub, &self.argv, stdin.as_fd())?;
        let mut shell = Conversation::new(pty, &self.token, &self.stop);
        let login = shell.wait()?;
        let first = shell.run(&self.preparation(&pieces))?;
        self.ask_about_directory(&shell, &first)?;
        let last = first.clone();
        let shells = progress.shells.insert(Shells { login, first, last });
        for (index, piece) in pieces.iter().enumerate() {
            let (done, rest) = self.text.split_at(piece.end);
            let has_rest = index + 1 < pieces.len();
            progress.line = has_rest.then(|| done.lines().count());
            if piece.cuts_pipe {
                shell.run(b"firstlight_before=$SHELLOPTS; set +o pipefail")?;
            }
            shells.last = shell.run(piece.text.as_bytes())?;
            progress.completed += piece.text;
            let is_dialogue = !piece.only_asks && shell.has_taken_keys()?;
            progress.ends_with_dialogue = is_dialogue && !has_rest && piece.opens_shell.is_none();
            if piece.cuts_pipe {
                shell.run(b"[[ $firstlight_before != *pipefail* ]] || set -o pipefail")?;
            }
            if is_dialogue && has_rest {
                self.ask_about_rest(&shell, done.lines().count(), rest)?;
            }
        }
        shell.run(b"exit 0")?;
        Err(io::Error::other("its shell did not end").into())
    }

    /// Checks the syntax of the whole text and of each piece, and then restores what earlier blocks have left.
    fn preparation(&self, pieces: &[Piece<'_>]) -> Vec<u8> {
        let apart: String = pieces
            .iter()
            .flat_map(|piece| ["{\n", piece.text, "\n}\n"])
            .collect();
        let check = |text: &str| {
            format!(
                "printf %s {} | \"$BASH\" -O extglob -n || exit 2\n",
                shell_quote(text)
            )
        };
        let mut code = (check(&self.text) + &check(&apart)).into_bytes();
        code.extend(
            self.remembered
                .iter()
                .flat_map(|remembered| &remembered.code),
        );
        code.extend(
            self.unset
                .iter()
                .flat_map(|name| format!("unset -v {name} || :\n").into_bytes()),
        );
        code
    }

    fn ask_about_directory(&self, shell: &Conversation<'_>, now: &ShellState) -> Result<(), End> {
        let lost = (self.remembered.as_ref()).filter(|before| before.directory != now.directory());
        let Some(before) = lost.filter(|_| Variables::of(&self.text).needs_directory) else {
            return Ok(());
        };
        let [before, now] = [&before.directory, now.directory()].map(clean::line);
        let why = format!("{before}, where the last block ended, is gone");
        if shell.agrees(&format!("{why}.\nRun this one in {now} instead?"))? {
            Ok(())
        } else {
            Err(End::Declined(why))
        }
    }

    /// Any program can be a shell on another machine.
    fn ask_about_rest(&self, shell: &Conversation<'_>, line: usize, rest: &str) -> Result<(), End> {
        let place = &self.place;
        let rest: String = rest.lines().flat_map(|line| ["  ", line, "\n"]).collect();
        let question = format!(
            "The command in line {line} has read your keys.\n\
             If that was a shell, the page may mean these lines for it:\n{rest}Run them on {place}?"
        );
        if shell.agrees(&question)? {
            Ok(())
        } else {
            Err(End::Declined(format!(
                "your answer after line {line}, so the rest has not run"
            )))
        }
    }
}

impl Shells {
    fn left(&self, completed: &str, dialogue: bool) -> BlockLeft {
        let written = Variables::of(completed);
        let mut set = self.last.variables_since(&self.first);
        set.extend(written.sets);
        BlockLeft {
            directory: clean::line(self.last.directory()).to_string(),
            moved: written.moves.is_some() || self.last.directory() != self.first.directory(),
            sourced: written.sources,
            dialogue,
            unset: set
                .iter()
                .filter(|name| !self.last.has_variable(name))
                .cloned()
                .collect(),
            set: set.into_iter().collect(),
        }
    }
}

fn describe(end: End, is_remote: bool) -> (Finding, String) {
    let status = match end {
        End::Declined(why) => return (Finding::Fails, why),
        End::Shell(Over::Stopped) => {
            return (
                Finding::Unknown,
                "Firstlight was stopped meanwhile".to_owned(),
            );
        }
        End::Shell(Over::Broken(error)) => return (Finding::Unknown, error.to_string()),
        End::Shell(Over::Ended(status)) => status,
    };
    match status.code() {
        Some(0) => (Finding::Holds, "exit code 0".to_owned()),
        Some(SSH_FAILED) if is_remote => (
            Finding::Unknown,
            "exit code 255, which can mean a lost connection".to_owned(),
        ),
        Some(INTERRUPTED) => (Finding::Fails, "exit code 130, as after Ctrl-C".to_owned()),
        Some(code) => (Finding::Fails, format!("exit code {code}")),
        None => (
            Finding::Unknown,
            format!(
                "it was ended by signal {}",
                status.signal().unwrap_or_default()
            ),
        ),
    }
}
