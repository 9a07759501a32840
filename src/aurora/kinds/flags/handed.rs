//! Finds out which flags the start script on a host passes to the scheduler.
//!
//! The shell there evaluates the script. Nothing is started or written.

use std::time::Duration;

use actions::program_cache::{ProgramCache, ProgramOutput};
use aurora::flags_file::{
    FlagsFile, StartScript,
    evaluated_flags::{EvaluatedFlags, ShellProbe},
};
use hosts::{DiscardOutput, Host, ProgramEnd, Run, StopSignal};

/// Longest time until the shell reaches the scheduler's command; a real start takes less.
const SHELL_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum size of the answer; a scheduler's flags need some kilobytes.
const ANSWER_BYTES_MAX: usize = 1 << 20;

/// Returns the flags that a scheduler gets from a flags file of its host.
///
/// # Errors
/// The reason why this is unknown.
pub async fn evaluate_flags_file(
    host: &dyn Host,
    cache: &ProgramCache,
    path: &str,
    file: &FlagsFile,
    timeout: Duration,
) -> Result<EvaluatedFlags, String> {
    let handed = match file.probe(path) {
        None => file.evaluate_text(),
        Some(question) => {
            let (stdout, stderr) = ask_shell_cached(host, cache, path, question, timeout).await?;
            file.evaluate_probe(&stdout, &stderr)
        }
    };
    handed.map_err(|error| format!("{path}: {error}"))
}

/// Returns the flags that a start script passes if the flags file has this text.
pub(super) async fn evaluate_start_script(
    host: &dyn Host,
    cache: &ProgramCache,
    script: &StartScript,
    (path, file): (&str, &FlagsFile),
    timeout: Duration,
) -> Result<Option<EvaluatedFlags>, String> {
    let Some(question) = script.probe(file, path) else {
        return Ok(None);
    };
    let (stdout, stderr) = ask_shell_cached(host, cache, script.path(), question, timeout).await?;
    let flags = script.evaluate_probe(&stdout, &stderr);
    flags
        .map(Some)
        .map_err(|error| format!("{}, which reads {path}: {error}", script.path()))
}

async fn ask_shell_cached(
    host: &dyn Host,
    cache: &ProgramCache,
    path: &str,
    question: ShellProbe,
    timeout: Duration,
) -> Result<ProgramOutput, String> {
    let call = (question.argv.clone(), question.input.clone());
    if let Some(answer) = cache.get(&call) {
        return Ok(answer);
    }
    let answer = ask_shell(host, path, question.clone(), timeout).await?;
    if question.is_deterministic {
        cache.insert(call, answer.clone());
    }
    Ok(answer)
}

async fn ask_shell(
    host: &dyn Host,
    path: &str,
    question: ShellProbe,
    timeout: Duration,
) -> Result<ProgramOutput, String> {
    let mut run = Run::new(question.argv, timeout.min(SHELL_TIMEOUT));
    run.stdin = Some(question.input);
    run.stdout_limit = ANSWER_BYTES_MAX;
    run.cwd = Some("/".to_owned());
    let ran = host
        .exec(&run, &DiscardOutput, &StopSignal::never())
        .await?;
    let why = match ran.end {
        // bash exits with this code if a required variable is missing, and names the line.
        ProgramEnd::Exited(127)
            if ran.stdout.is_empty()
                && !String::from_utf8_lossy(&ran.stderr).contains(": line ") =>
        {
            "bash, which is needed to read it, is not installed"
        }
        ProgramEnd::Exited(_) if ran.stdout_truncated => "the answer is longer than a megabyte",
        ProgramEnd::Exited(_) => return Ok((ran.stdout, ran.stderr)),
        ProgramEnd::TimedOut => "bash did not finish in time",
        ProgramEnd::Signalled(signal) => &format!("bash was killed by signal {signal}"),
        ProgramEnd::Stopped => "stopped on request",
    };
    Err(format!(
        "{path}: cannot find out which flags the scheduler gets: {why}"
    ))
}
