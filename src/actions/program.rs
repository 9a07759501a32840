//! Builds the command lines of programs, and describes how they ended.

use std::borrow::Cow;

use crate::wording::time_text;
use hosts::{ProgramEnd, Run, RunResult, clean};
use text::compose::{JoinExt, phrase, text_if};

/// Maximum number of lines of each stream in a report's details.
const DETAIL_LINES: usize = 20;
/// The description of a failure has this many lines from the end of its output. systemd explains a refused start in four.
const LAST_LINES: usize = 6;
/// It also has the first earlier line with one of these words.
const CAUSE_WORDS: [&str; 12] = [
    "error",
    "fatal",
    "failed",
    "cannot",
    "denied",
    "refused",
    "invalid",
    "unknown",
    "unrecognized",
    "illegal",
    "not found",
    "no such",
];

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

/// Describes how a program ended, with the lines that explain it.
pub fn describe_exit_and_output(ran: &RunResult, run: &Run) -> String {
    describe_exit(ran, run) + &message_suffix(ran)
}

/// Returns the lines of standard error, or else those of standard output.
pub fn message_lines(ran: &RunResult) -> Vec<String> {
    let is_blank = ran.stderr.iter().all(u8::is_ascii_whitespace);
    let lines = clean::lines(if is_blank { &ran.stdout } else { &ran.stderr }, usize::MAX);
    lines.iter().map(ToString::to_string).collect()
}

/// Returns what a program says about its end, after a colon. After a success, that is its last line.
///
/// The last line of a failure is often only a hint, and its cause may stand above a whole page of usage.
pub fn message_suffix(ran: &RunResult) -> String {
    let all = message_lines(ran);
    let lines: Vec<_> = (all.iter().map(|line| line.trim()))
        .filter(|line| !line.is_empty())
        .collect();
    let has_failed = ran.end != ProgramEnd::Exited(0);
    let shown = if has_failed { LAST_LINES } else { 1 };
    let (earlier, last) = lines.split_at(lines.len().saturating_sub(shown));
    let cause = earlier.iter().find(|line| {
        let line = line.to_lowercase();
        has_failed && CAUSE_WORDS.iter().any(|word| line.contains(word))
    });
    let message = phrase("", cause, " … ") + &last.iter().joined(" ");
    text_if(!message.is_empty(), format!(": {message}"))
}

/// Returns the beginning of a program's output, for a report's details.
pub fn output_lines(ran: &RunResult) -> Vec<clean::ShownLine> {
    [&ran.stdout, &ran.stderr]
        .map(|bytes| clean::lines(bytes, DETAIL_LINES))
        .concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_keeps_its_cause_above_a_hint_or_a_page_of_usage() {
        let suffix = |code, stderr: &str| {
            message_suffix(&RunResult {
                end: ProgramEnd::Exited(code),
                stdout: Vec::new(),
                stderr: stderr.into(),
                stdout_truncated: false,
                output_left_open: false,
            })
        };
        assert_eq!(
            suffix(2, "sort: bad option\n\nTry --help.\n"),
            ": sort: bad option Try --help."
        );
        assert_eq!(suffix(0, "working\ndone\n"), ": done");
        let usage = format!("starting\nError: no such node\n{}", "-x\n".repeat(40));
        assert_eq!(
            suffix(1, &usage),
            ": Error: no such node … -x -x -x -x -x -x"
        );
    }
}
