//! Runs a person's block in the terminal. Firstlight does not see its output.

use std::{io::stdin, os::unix::process::ExitStatusExt as _};

use rustix::termios::{OptionalActions, SpecialCodeIndex, tcgetattr, tcsetattr};

use crate::prelude::*;
use engine::TerminalLoan;
use runbook::inventory::Reach;
use text::shell::shell_quote;

/// The exit code of ssh itself, and that of a block after Ctrl-C.
const SSH_FAILED: i32 = 255;
const INTERRUPTED: i32 = 130;

pub async fn run(context: &Context<'_>, text: &str) -> ActionResult {
    let modes = tcgetattr(stdin()).ok().filter(|_| TerminalLoan::is_open());
    let Some(modes) = modes else {
        return refused("it needs a person at a terminal");
    };
    let argv = context.host.terminal_program(&script(text)).await;
    let argv = argv.map_err(|error| ActionError::Refused(error.to_string()))?;
    let (program, args) = argv
        .split_first()
        .ok_or_else(|| ActionError::Refused("there is no shell".to_owned()))?;
    let _loan = TerminalLoan::begin();
    // These two keys would reach Firstlight, too.
    let mut lent = modes.clone();
    for key in [SpecialCodeIndex::VSUSP, SpecialCodeIndex::VQUIT] {
        lent.special_codes[key] = 0;
    }
    let _ = tcsetattr(stdin(), OptionalActions::Now, &lent);
    let status = tokio::select! {
        status = tokio::process::Command::new(program).args(args).kill_on_drop(true).status() => Some(status),
        () = context.stop.stopped() => None,
    };
    let _ = tcsetattr(stdin(), OptionalActions::Drain, &modes);
    let host = context.env.inventory.host(context.host_name);
    let is_remote = host.is_some_and(|(_, _, host)| host.reach != Reach::Local);
    match status.map(|status| status.map(|status| (status.code(), status.signal()))) {
        None => in_doubt("Firstlight was stopped while it ran"),
        Some(Err(error)) => refused(format!("{program} cannot be started: {error}")),
        Some(Ok((Some(0), _))) => Ok(Report::passes("exit code 0")),
        Some(Ok((Some(SSH_FAILED), _))) if is_remote => {
            in_doubt("exit code 255, which can mean a lost connection")
        }
        Some(Ok((Some(INTERRUPTED), _))) => failed("exit code 130, as after Ctrl-C"),
        Some(Ok((Some(code), _))) => failed(format!("exit code {code}")),
        Some(Ok((None, signal))) => in_doubt(format!(
            "it was ended by signal {}",
            signal.unwrap_or_default()
        )),
    }
}

/// Pages are usually written for bash.
fn script(text: &str) -> String {
    let (runner, text) = (shell_quote(include_str!("block.sh")), shell_quote(text));
    format!(
        "command -v bash >/dev/null 2>&1 && exec bash -c {runner} block {text}\n\
         echo 'a block needs bash, which this host lacks: nothing was run' >&2; exit 127"
    )
}

#[cfg(test)]
mod tests {
    fn run(text: &str) -> (String, Option<i32>) {
        let ran = std::process::Command::new("sh")
            .args(["-c", &super::script(text)])
            .output()
            .unwrap();
        (String::from_utf8(ran.stdout).unwrap(), ran.status.code())
    }

    #[test]
    fn a_block_stops_at_its_first_failing_command() {
        for (text, printed, code) in [
            ("echo a\nsh -c 'exit 3'\necho b", "a\n", 3),
            ("cd /missing && echo a\necho b", "", 1),
            ("false | cat; echo b", "", 1),
            ("echo a\nif true; then", "", 2),
            (
                "false || echo a\nif false; then\n  echo b\nfi\necho c \\\n  d",
                "a\nc d\n",
                0,
            ),
            (
                "x='a\nb'\ncat <<END\n$x $#\nfalse\nEND\n# the end",
                "a\nb 0\nfalse\n",
                0,
            ),
        ] {
            assert_eq!(run(text), (printed.to_owned(), Some(code)), "{text}");
        }
    }
}
