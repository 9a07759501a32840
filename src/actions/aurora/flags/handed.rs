//! Finds out which flags the start script on a host passes to the scheduler.
//!
//! The shell there evaluates the script. Nothing is started or written.

use std::{collections::VecDeque, sync::Mutex, time::Duration};

use aurora::flags_file::{
    FlagsFile, StartScript,
    evaluated_flags::{Handed, Question},
};
use hosts::{End, Host, Quiet, Run, Stop, lock};

/// Longest time until the shell reaches the scheduler's command; a real start takes less.
const ASK_MAX: Duration = Duration::from_secs(10);
/// Maximum size of the answer; a scheduler's flags need some kilobytes.
const ANSWER_BYTES_MAX: usize = 1 << 20;

/// Returns the flags that a scheduler gets from a flags file of its host.
///
/// # Errors
/// The reason why this is unknown.
pub async fn handed(
    host: &dyn Host,
    path: &str,
    file: &FlagsFile,
    timeout: Duration,
) -> Result<Handed, String> {
    let handed = match file.question(path) {
        None => file.handed_by_text(),
        Some(question) => {
            let (stdout, stderr) = answer(host, path, question, timeout).await?;
            file.handed(&stdout, &stderr)
        }
    };
    handed.map_err(|error| format!("{path}: {error}"))
}

/// Returns the flags that a start script passes if the flags file has this text.
pub(super) async fn started(
    host: &dyn Host,
    script: &StartScript,
    (path, file): (&str, &FlagsFile),
    timeout: Duration,
) -> Result<Option<Handed>, String> {
    let Some(question) = script.question(file, path) else {
        return Ok(None);
    };
    let (stdout, stderr) = answer(host, script.path(), question, timeout).await?;
    let flags = script.handed(&stdout, &stderr);
    flags
        .map(Some)
        .map_err(|error| format!("{}, which reads {path}: {error}", script.path()))
}

/// Standard output and standard error of the shell.
type Answer = (Vec<u8>, Vec<u8>);

/// Cache of the newest answers. An answer depends only on its question.
static KNOWN: Mutex<VecDeque<(Question, Answer)>> = Mutex::new(VecDeque::new());
/// Maximum number of cached answers: the files of some hosts, before and after an edit.
const KNOWN_MAX: usize = 64;

async fn answer(
    host: &dyn Host,
    path: &str,
    question: Question,
    timeout: Duration,
) -> Result<Answer, String> {
    let cached = lock(&KNOWN)
        .iter()
        .find(|(key, _)| *key == question)
        .cloned();
    if let Some((_, answer)) = cached {
        return Ok(answer);
    }
    let answer = asked(host, path, question.clone(), timeout).await?;
    if question.stands_alone {
        let mut cache = lock(&KNOWN);
        cache.push_front((question, answer.clone()));
        cache.truncate(KNOWN_MAX);
    }
    Ok(answer)
}

async fn asked(
    host: &dyn Host,
    path: &str,
    question: Question,
    timeout: Duration,
) -> Result<Answer, String> {
    let mut run = Run::new(question.argv, timeout.min(ASK_MAX));
    run.stdin = Some(question.input);
    run.keep_bytes = ANSWER_BYTES_MAX;
    run.cwd = Some("/".to_owned());
    let ran = host.exec(&run, &Quiet, &Stop::never()).await?;
    let why = match ran.end {
        // bash exits with this code if a required variable is missing, and names the line.
        End::Exited(127)
            if ran.stdout.is_empty()
                && !String::from_utf8_lossy(&ran.stderr).contains(": line ") =>
        {
            "bash, which is needed to read it, is not installed"
        }
        End::Exited(_) if ran.stdout_cut => "the answer is longer than a megabyte",
        End::Exited(_) => return Ok((ran.stdout, ran.stderr)),
        End::TimedOut => "bash did not finish in time",
        End::Signalled(signal) => &format!("bash was killed by signal {signal}"),
        End::Stopped => "stopped on request",
    };
    Err(format!(
        "{path}: cannot find out which flags the scheduler gets: {why}"
    ))
}
