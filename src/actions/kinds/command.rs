//! `command`: runs one program or one shell line.
//!
//! At the deadline, its process group is killed and the result is unknown. A later process can take over a
//! running command, because the host keeps its exit code and output.

use crate::{needs, prelude::*, program::sh};
use hosts::{End, Output, Quiet, Ran, Run};
use runbook::kind::{Capture, Command};

/// Maximum size of standard output for outputs.
const CAPTURE_BYTES_MAX: usize = 1024 * 1024;
/// Exit codes of shells, and of our helper program, if the program could not be started.
const NOT_RUN: [i32; 2] = [126, 127];

#[async_trait]
impl Action for Command {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let run = prepare(context, self)?;
        let ran = context.exec(&run, &context.sink).await?;
        let redacted = context.world.secrets.redact_ran(&ran);
        let description = ended_saying(&redacted, &run);
        let report = match ran.end {
            End::Exited(code) if ok(self, code) => match outputs(self, &ran) {
                Ok(outputs) => {
                    Report::holds(seen(&outputs).unwrap_or(description)).with_outputs(outputs)
                }
                Err(why) => return Ok(Report::unknown(format!("it ran, but {why}"))),
            },
            End::Exited(code) if !NOT_RUN.contains(&code) => {
                let summary = outputs(self, &ran).ok().as_ref().and_then(seen);
                Report::fails(summary.unwrap_or(description))
            }
            _ => Report::unknown(description),
        };
        Ok(report.with_details(output_lines(&redacted)))
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        let mut run = prepare(context, self).map_err(ActionError::Failed)?;
        run.detached = context.detached();
        context.sink.note(&self.describe());
        let hidden = may_tell_a_secret(context, self);
        let output: &dyn Output = if hidden { &Quiet } else { &context.sink };
        let mut ran = context.exec(&run, output).await?;
        if hidden {
            context.sink.note(
                "the output is hidden: it may contain a secret that this process does not know",
            );
            (ran.stdout, ran.stderr) = (Vec::new(), Vec::new());
        }
        let redacted = context.world.secrets.redact_ran(&ran);
        let why = ended_saying(&redacted, &run);
        match ran.end {
            End::Exited(code) if ok(self, code) && hidden && self.capture != Capture::Nothing => {
                failed(
                    "it ran, but its result may contain a secret that this process does not know",
                )
            }
            End::Exited(code) if ok(self, code) => {
                let outputs = outputs(self, &ran)
                    .map_err(|why| ActionError::Failed(format!("it ran, but {why}")))?;
                Ok(
                    Report::holds(seen(&outputs).unwrap_or_else(|| ended(&ran, &run)))
                        .with_details(output_lines(&redacted))
                        .with_outputs(outputs),
                )
            }
            End::Exited(_) => failed(why),
            _ => in_doubt(format!("{why}; it is unknown how far it got")),
        }
    }

    async fn predict(&self, context: &Context<'_>) -> Result<Option<Prediction>, ActionError> {
        if self.reads {
            return Ok(None);
        }
        let programs = self.named_programs();
        needs::met(context, &needs::programs(&programs)).await?;
        Ok(Some(feasible(format!("would run {}", self.describe()))))
    }
}

/// Returns whether the output may contain a secret that only the earlier process knew, so that it cannot be
/// removed.
fn may_tell_a_secret(context: &Context<'_>, command: &Command) -> bool {
    context.programs.begun
        && command
            .env
            .values()
            .any(|text| context.reveal(text).is_err())
}

fn prepare(context: &Context<'_>, command: &Command) -> Result<Run, String> {
    let argv: Vec<String> = match (&command.shell, command.argv.as_slice()) {
        (Some(line), []) => sh(line.as_str(), &[]),
        (None, argv @ [_, ..]) => argv.iter().map(|text| text.0.clone()).collect(),
        (None, []) => return Err("neither a program nor a shell line is given".to_owned()),
        (Some(_), _) => return Err("both a program and a shell line are given".to_owned()),
    };
    let mut run = Run::new(argv, context.time_left());
    // A command that is already running has its environment.
    for (name, text) in command.env.iter().filter(|_| !context.programs.begun) {
        run.env.insert(name.clone(), context.reveal(text)?);
    }
    run.cwd = command.cwd.as_ref().map(|text| text.0.clone());
    run.keep_bytes = CAPTURE_BYTES_MAX;
    Ok(run)
}

fn ok(command: &Command, code: i32) -> bool {
    if command.ok.is_empty() {
        code == 0
    } else {
        command.ok.contains(&code)
    }
}

/// Returns the result line that the command printed itself, if it did.
fn seen(outputs: &Value) -> Option<String> {
    let line = clean::line(outputs.get("seen")?.as_str()?);
    (!line.trim().is_empty()).then_some(line)
}

fn outputs(command: &Command, ran: &Ran) -> Result<Value, String> {
    if command.capture == Capture::Nothing {
        return Ok(Value::Null);
    }
    if ran.stdout_cut {
        return Err(format!(
            "it printed more than {CAPTURE_BYTES_MAX} bytes, which is the limit for outputs"
        ));
    }
    let outputs = captured(command.capture, &ran.stdout)?;
    match command
        .prints
        .iter()
        .find(|name| outputs.get(name.as_str()).is_none())
    {
        Some(missing) => Err(format!("it did not print `{missing}`")),
        None => Ok(outputs),
    }
}

/// Converts the captured text to outputs.
pub(crate) fn captured(capture: Capture, bytes: &[u8]) -> Result<Value, String> {
    match capture {
        Capture::Nothing => Ok(Value::Null),
        Capture::Text => Ok(json!({ "text": clean::lines(bytes, usize::MAX).join("\n") })),
        Capture::Lines => Ok(json!({ "lines": clean::lines(bytes, usize::MAX) })),
        Capture::Json => match serde_json::from_slice::<Map<String, Value>>(bytes) {
            Ok(members) => Ok(Value::Object(members)),
            Err(error) => Err(format!("it did not print a JSON object: {error}")),
        },
    }
}
