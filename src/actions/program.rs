//! Builds the command lines of programs, and describes how they ended.

use std::borrow::Cow;

use crate::wording::time_text;
use hosts::{ProgramEnd, Run, RunResult, clean};
use text::compose::{JoinExt, phrase, text_if};

/// Maximum number of lines of each stream in a report's details.
const DETAIL_LINES: usize = 20;

/// Returns the command that runs a shell script. The first argument is the script's `$0`.
pub fn sh(script: &str, args: &[&str]) -> Vec<String> {
    ["/bin/sh", "-c", script]
        .iter()
        .chain(args)
        .map(|word| (*word).to_owned())
        .collect()
}

pub fn quoted(text: &str) -> String {
    shlex::try_quote(text).map_or_else(|_| format!("{text:?}"), Cow::into_owned)
}

/// Returns a command as a person types it.
pub fn command_line(argv: &[String]) -> String {
    argv.iter().map(|word| quoted(word)).joined(" ")
}

/// Describes how a program ended.
pub fn describe_exit(ran: &RunResult, run: &Run) -> String {
    let description = match ran.end {
        ProgramEnd::Exited(code) => format!("exit code {code}"),
        ProgramEnd::Signalled(signal) => format!("killed by signal {signal}"),
        ProgramEnd::TimedOut => {
            format!("stopped after {}: it took too long", time_text(run.timeout))
        }
        ProgramEnd::Stopped => "stopped on request".to_owned(),
    };
    description
        + &text_if(
            ran.output_left_open,
            "; a process that it started still keeps its output open",
        )
}

/// Describes how a program ended, with the last line that it printed.
pub fn describe_exit_and_output(ran: &RunResult, run: &Run) -> String {
    describe_exit(ran, run) + &last_line_suffix(ran)
}

/// Returns the lines of standard error, or else those of standard output.
pub fn message_lines(ran: &RunResult) -> Vec<String> {
    let is_blank = ran.stderr.iter().all(u8::is_ascii_whitespace);
    clean::lines(if is_blank { &ran.stdout } else { &ran.stderr }, usize::MAX)
}

/// Returns the last line that a program printed, after a colon.
pub fn last_line_suffix(ran: &RunResult) -> String {
    phrase(
        ": ",
        message_lines(ran)
            .iter()
            .rfind(|line| !line.trim().is_empty()),
        "",
    )
}

/// Returns the beginning of a program's output, for a report's details.
pub fn output_lines(ran: &RunResult) -> Vec<String> {
    [&ran.stdout, &ran.stderr]
        .map(|bytes| clean::lines(bytes, DETAIL_LINES))
        .concat()
}
