//! Builds the command lines of programs, and describes how they ended.

use std::borrow::Cow;

use crate::wording::{Joined, phrase, text_if, time_text};
use hosts::{End, Ran, Run, clean};

/// Maximum number of lines of each stream in a report's details.
const DETAIL_LINES: usize = 20;

/// Returns the command that runs a shell script. The first argument is the script's `$0`.
pub(crate) fn sh(script: &str, args: &[&str]) -> Vec<String> {
    ["/bin/sh", "-c", script]
        .iter()
        .chain(args)
        .map(|word| (*word).to_owned())
        .collect()
}

pub(crate) fn quoted(text: &str) -> String {
    shlex::try_quote(text).map_or_else(|_| format!("{text:?}"), Cow::into_owned)
}

/// Returns a command as a person types it.
pub(crate) fn command_line(argv: &[String]) -> String {
    argv.iter().map(|word| quoted(word)).joined(" ")
}

/// Describes how a program ended.
pub(crate) fn ended(ran: &Ran, run: &Run) -> String {
    let description = match ran.end {
        End::Exited(code) => format!("exit code {code}"),
        End::Signalled(signal) => format!("killed by signal {signal}"),
        End::TimedOut => format!("stopped after {}: it took too long", time_text(run.timeout)),
        End::Stopped => "stopped on request".to_owned(),
    };
    description
        + &text_if(
            ran.held,
            "; a process that it started still keeps its output open",
        )
}

/// Describes how a program ended, with the last line that it printed.
pub(crate) fn ended_saying(ran: &Ran, run: &Run) -> String {
    ended(ran, run) + &last_words(ran)
}

/// Returns the lines of standard error, or else those of standard output.
pub(crate) fn messages(ran: &Ran) -> Vec<String> {
    let is_blank = ran.stderr.iter().all(u8::is_ascii_whitespace);
    clean::lines(if is_blank { &ran.stdout } else { &ran.stderr }, usize::MAX)
}

/// Returns the last line that a program printed, after a colon.
pub(crate) fn last_words(ran: &Ran) -> String {
    phrase(
        ": ",
        messages(ran).iter().rfind(|line| !line.trim().is_empty()),
        "",
    )
}

/// Returns the beginning of a program's output, for a report's details.
pub(crate) fn output_lines(ran: &Ran) -> Vec<String> {
    [&ran.stdout, &ran.stderr]
        .map(|bytes| clean::lines(bytes, DETAIL_LINES))
        .concat()
}
