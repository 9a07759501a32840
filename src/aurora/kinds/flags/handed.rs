//! Finds out which flags the start script on a host passes to the scheduler.
//!
//! The shell there evaluates the script. Nothing is started or written.

use std::{
    collections::BTreeMap,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use super::{
    at_files,
    environment::{ServiceEnvironment, ServiceOnHost},
};
use actions::program_cache::{ProgramCache, ProgramOutput};
use aurora::flags::Flags;
use aurora::flags_file::{
    FlagsFile, FlagsFileError, StartScript,
    evaluated_flags::{EvaluatedFlags, ShellProbe},
};
use hosts::{DiscardOutput, Host, ProgramEnd, Run, StopSignal};

/// Longest time until the shell reaches the scheduler's command; a real start takes less.
const SHELL_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum size of the answer; a scheduler's flags need some kilobytes.
const ANSWER_BYTES_MAX: usize = 1 << 20;
/// A variable of the service can lead to lines that use more of them.
const ROUNDS_MAX: usize = 4;
/// Stands for the unknown value of a variable. Its path has no files, so that a script reads none from it.
const OTHER_VALUE: &str = "/dev/null/unknown";

/// Evaluates a flags file on its host, with the variables of its service.
pub struct FlagsEvaluation<'a> {
    pub host: &'a dyn Host,
    pub cache: &'a ProgramCache,
    pub service: Option<&'a ServiceOnHost>,
    pub path: &'a str,
    pub timeout: Duration,
    /// True to fill in `guessed`, which costs one more run for each unknown variable.
    pub finds_guesses: bool,
    /// Set if the shell ran out of time. An error then says nothing about the file.
    pub has_timed_out: &'a AtomicBool,
    /// True to read the text of a script that the shell cannot follow.
    pub takes_text: bool,
}

impl FlagsEvaluation<'_> {
    /// Returns the flags that a scheduler gets from the file, or why they are unknown.
    pub async fn of_file(&self, file: &FlagsFile) -> Result<EvaluatedFlags, String> {
        let overridden = if file.form() == aurora::flags_file::FlagsFileForm::Job {
            let changes = super::environment::read_override(self.host, self.path).await?;
            let job = (!changes.is_empty()).then(|| file.overridden_by(&changes));
            job.transpose()
                .map_err(|error| format!("{}, with its .override: {error}", self.path))?
        } else {
            None
        };
        let file = overridden.as_ref().unwrap_or(file);
        let handed = match file.probe(self.path) {
            None => file.evaluate_text(),
            Some(probe) => {
                self.run(self.path, &probe, |(stdout, stderr)| {
                    file.evaluate_probe(stdout, stderr)
                })
                .await?
            }
        };
        if self.takes_text
            && matches!(handed, Err(FlagsFileError::NotFollowed(_)))
            && let Some(flags) = file.flags_by_text()
        {
            return Ok(EvaluatedFlags::from_text(flags));
        }
        let handed = handed.map_err(|error| format!("{}: {error}", self.path))?;
        self.with_at_files(handed).await
    }

    async fn with_at_files(&self, mut found: EvaluatedFlags) -> Result<EvaluatedFlags, String> {
        let args = found
            .command
            .as_ref()
            .map_or(&found.words, |command| &command.args);
        let expanded = at_files::expand(self.host, args).await;
        let expanded = expanded.map_err(|why| format!("{}: {why}", self.path))?;
        let added = Flags::parse_args(expanded.added.iter().map(String::as_str));
        found.flags.flags.extend(added.flags);
        found.at_files_ms = expanded.modified_ms;
        if let Some(command) = &mut found.command {
            command.args = expanded.args;
        }
        Ok(found)
    }

    /// Returns the flags that a start script passes if the flags file has this text.
    pub(super) async fn of_script(
        &self,
        script: &StartScript,
        file: &FlagsFile,
    ) -> Result<Option<EvaluatedFlags>, String> {
        let Some(probe) = script.probe(file, self.path) else {
            return Ok(None);
        };
        let flags = self
            .run(script.path(), &probe, |(stdout, stderr)| {
                script.evaluate_probe(stdout, stderr)
            })
            .await?;
        let flags = flags
            .map_err(|error| format!("{}, which reads {}: {error}", script.path(), self.path))?;
        self.with_at_files(flags).await.map(Some)
    }

    /// The outer error means that the shell gave no answer.
    async fn run(
        &self,
        script: &str,
        probe: &ShellProbe,
        parse: impl Fn(&ProgramOutput) -> Result<EvaluatedFlags, FlagsFileError>,
    ) -> Result<Result<EvaluatedFlags, FlagsFileError>, String> {
        let mut output = self.ask(script, probe.clone()).await?;
        let alone = parse(&output);
        let mut unset = ShellProbe::outside_variables(&output.0);
        if unset.is_empty() {
            return Ok(alone);
        }
        let environment = ServiceEnvironment::read(self.host, self.service, self.path).await;
        let mut given = BTreeMap::new();
        for _ in 0..ROUNDS_MAX {
            let count = given.len();
            given.extend(
                unset
                    .iter()
                    .filter_map(|name| Some((name.clone(), environment.value(name)?.clone()))),
            );
            if given.len() == count {
                break;
            }
            output = self
                .ask(script, probe.clone().with_variables(&given))
                .await?;
            unset = ShellProbe::outside_variables(&output.0);
        }
        let mut found = match parse(&output) {
            Ok(found) => found,
            Err(error) => return Ok(Err(error)),
        };
        if found.unset_variable.is_none() {
            found.unset_variable =
                alone.map_or(given.keys().next().cloned(), |alone| alone.unset_variable);
        }
        unset.retain(|name| self.finds_guesses && !environment.lacks(name, script));
        for variable in unset {
            let mut given = given.clone();
            given.insert(variable.clone(), OTHER_VALUE.to_owned());
            let other = parse(
                &self
                    .ask(script, probe.clone().with_variables(&given))
                    .await?,
            )
            .unwrap_or_default();
            for flag in &found.flags.flags {
                if other.flags.get(&flag.name) != found.flags.get(&flag.name) {
                    found.guessed.insert(flag.name.clone(), variable.clone());
                }
            }
        }
        Ok(Ok(found))
    }

    async fn ask(&self, script: &str, question: ShellProbe) -> Result<ProgramOutput, String> {
        let call = (question.argv.clone(), question.input.clone());
        if question.is_deterministic {
            return self
                .cache
                .get_or_run(call, ask_shell(self, script, question))
                .await;
        }
        ask_shell(self, script, question).await
    }
}

async fn ask_shell(
    evaluation: &FlagsEvaluation<'_>,
    path: &str,
    question: ShellProbe,
) -> Result<ProgramOutput, String> {
    let mut run = Run::new(question.argv, evaluation.timeout.min(SHELL_TIMEOUT));
    run.stdin = Some(question.input);
    run.stdout_limit = ANSWER_BYTES_MAX;
    run.cwd = Some("/".to_owned());
    let ran = evaluation
        .host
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
        ProgramEnd::TimedOut => {
            evaluation.has_timed_out.store(true, Ordering::Relaxed);
            "bash did not finish in time"
        }
        ProgramEnd::Signalled(signal) => &format!("bash was killed by signal {signal}"),
        ProgramEnd::Stopped => "stopped on request",
    };
    Err(format!(
        "{path}: cannot find out which flags the scheduler gets: {why}"
    ))
}
