//! `command`: runs one program or one shell line.
//!
//! At the deadline, its process group is killed and the result is unknown. A later process can take over a
//! running command, because the host keeps its exit code and output.

use std::{borrow::Cow, collections::BTreeMap};

use crate::{needs, prelude::*, program::sh};
use hosts::{DiscardOutput, OutputSink, ProgramEnd, Run, RunResult};
use runbook::kind::{CaptureMode, Command, ExpectedOutput};
use serde_json::{Map, json, value::RawValue};

/// Maximum size of standard output for outputs.
const CAPTURE_BYTES_MAX: usize = 1024 * 1024;
/// Exit codes of shells, and of our helper program, if the program could not be started.
const NOT_STARTED_CODES: [i32; 2] = [126, 127];
/// Runs `$1` so that any failed command ends it. Many releases of dash have no `pipefail`. Only with `--posix` does
/// bash also stop within `$( )`.
const STRICT_SHELL: &str = r#"if (set -o pipefail) 2> /dev/null; then exec /bin/sh -e -o pipefail -c "$1"; fi
command -v bash > /dev/null 2>&1 && exec bash --posix -e -o pipefail -c "$1"
echo 'a strict command needs bash, or a /bin/sh with pipefail: install bash' >&2; exit 127"#;
const AS_USER: &str = include_str!("as-user.sh");
/// The longest printed value in the result of a check, in characters.
const VALUE_CHARS_MAX: usize = 200;

impl ActionImpl for Command {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let run = build_run(context, self)?;
        let ran = context.exec(&run, &context.sink).await?;
        let redacted = context.env.secrets.redact_program_output(&ran);
        let description = describe_exit_and_output(&redacted, &run);
        let report = match ran.end {
            ProgramEnd::Exited(code) if is_success(self, code) => match parse_outputs(self, &ran) {
                Ok(outputs) => match &self.output {
                    Some(expected) => compare_output(context, expected, &ran),
                    None => Report::passes(printed_summary(&outputs).unwrap_or(description)),
                }
                .with_outputs(outputs),
                Err(why) => return Ok(Report::unknown(format!("it ran, but {why}"))),
            },
            ProgramEnd::Exited(code)
                if self.output.is_none() && !NOT_STARTED_CODES.contains(&code) =>
            {
                let summary = parse_outputs(self, &ran)
                    .ok()
                    .as_ref()
                    .and_then(printed_summary);
                Report::fails(summary.unwrap_or(description))
            }
            _ => Report::unknown(description),
        };
        Ok(report.with_printed(&output_lines(&redacted)))
    }

    async fn act(&self, context: &Context<'_>) -> ActionResult {
        if let (Some(text), Some(setup)) = (&self.shell, &self.block) {
            return super::block::run(context, text.as_str(), setup).await;
        }
        let mut run = build_run(context, self).map_err(ActionError::Refused)?;
        run.detached = context.next_detached_id();
        context.sink.note(&self.describe());
        let hidden = may_leak_secret(context, self);
        let output: &dyn OutputSink = if hidden {
            &DiscardOutput
        } else {
            &context.sink
        };
        let mut ran = context.exec(&run, output).await?;
        if hidden {
            context.sink.note(
                "the output is hidden: it may contain a secret that this process does not know",
            );
            (ran.stdout, ran.stderr) = (Vec::new(), Vec::new());
        }
        let redacted = context.env.secrets.redact_program_output(&ran);
        let why = describe_exit_and_output(&redacted, &run);
        match ran.end {
            ProgramEnd::Exited(code)
                if is_success(self, code) && hidden && self.capture != CaptureMode::Nothing =>
            {
                failed(
                    "it ran, but its result may contain a secret that this process does not know",
                )
            }
            ProgramEnd::Exited(code) if is_success(self, code) => {
                let outputs = parse_outputs(self, &ran)
                    .map_err(|why| ActionError::Failed(format!("it ran, but {why}")))?;
                Ok(Report::passes(
                    printed_summary(&outputs).unwrap_or_else(|| describe_exit(&ran, &run)),
                )
                .with_printed(&output_lines(&redacted))
                .with_outputs(outputs))
            }
            ProgramEnd::Exited(_) => failed(why),
            _ => in_doubt(format!("{why}; it is unknown how far it got")),
        }
    }

    async fn predict(
        &self,
        context: &Context<'_>,
    ) -> Result<Option<ActionPrediction>, ActionError> {
        if self.reads {
            return Ok(None);
        }
        let programs = self.named_programs();
        needs::require(context, &needs::programs(&programs)).await?;
        if let Some(user) = &self.run_as {
            let run = Run::new(sh(AS_USER, &[user.as_str(), "true"]), context.time_left());
            let ran = context
                .exec(&run, &DiscardOutput)
                .await
                .map_err(nothing_changed)?;
            match ran.end {
                ProgramEnd::Exited(0) => {}
                ProgramEnd::Exited(_) => return failed(describe_exit_and_output(&ran, &run)),
                _ => return Err(ActionError::Unreadable(describe_exit(&ran, &run))),
            }
        }
        Ok(Some(feasible(format!("would run {}", self.describe()))))
    }
}

fn compare_output(context: &Context<'_>, expected: &ExpectedOutput, ran: &RunResult) -> Report {
    if ran.stdout_truncated {
        return Report::unknown(format!(
            "it printed more than {CAPTURE_BYTES_MAX} bytes, which is too much to compare"
        ));
    }
    // Secrets go first, because a part of one would not be recognized.
    let shown = |text: &str| {
        text::truncate(
            &clean::line(context.env.secrets.redact(text)).to_string(),
            VALUE_CHARS_MAX,
            '…',
        )
    };
    let output = String::from_utf8_lossy(&ran.stdout);
    let printed = match output.trim() {
        "" => "it printed nothing".to_owned(),
        value => format!("it printed “{}”", shown(value)),
    };
    match expected.accepts(output.trim()) {
        Ok(true) => Report::passes(printed),
        Ok(false) => Report::fails(format!("{printed}, but must print {}", expected.describe())),
        Err(why) => Report::unknown(format!("{printed}: {}", shown(&why))),
    }
}

/// Returns whether the output may contain a secret that only the earlier process knew, so that it cannot be
/// removed.
fn may_leak_secret(context: &Context<'_>, command: &Command) -> bool {
    context.programs.is_reattached
        && command
            .env
            .values()
            .any(|text| context.reveal(text).is_err())
}

fn build_run(context: &Context<'_>, command: &Command) -> Result<Run, String> {
    let argv: Vec<String> = match (&command.shell, command.argv.as_slice()) {
        (Some(line), []) if command.is_strict() => sh(STRICT_SHELL, &["sh", line.as_str()]),
        (Some(line), []) => sh(line.as_str(), &[]),
        (None, argv @ [_, ..]) => argv.iter().map(|text| text.0.clone()).collect(),
        (None, []) => return Err("neither a program nor a shell line is given".to_owned()),
        (Some(_), _) => return Err("both a program and a shell line are given".to_owned()),
    };
    let mut run = Run::new(argv, context.time_left());
    // A command that is already running has its environment.
    for (name, text) in command
        .env
        .iter()
        .filter(|_| !context.programs.is_reattached)
    {
        run.env.insert(name.clone(), context.reveal(text)?);
    }
    run.cwd = command.cwd.as_ref().map(|text| text.0.clone());
    if let Some(user) = &command.run_as {
        run.argv.splice(0..0, sh(AS_USER, &[user.as_str()]));
        // The user may have no access to the directory of the login.
        run.cwd.get_or_insert_with(|| "/".to_owned());
    }
    run.stdout_limit = CAPTURE_BYTES_MAX;
    Ok(run)
}

fn is_success(command: &Command, code: i32) -> bool {
    if command.ok.is_empty() {
        code == 0
    } else {
        command.ok.contains(&code)
    }
}

/// Returns the result line that the command printed itself, if it did.
fn printed_summary(outputs: &Value) -> Option<String> {
    let line = clean::line(outputs.get("seen")?.as_str()?).to_string();
    (!line.trim().is_empty()).then_some(line)
}

fn parse_outputs(command: &Command, ran: &RunResult) -> Result<Value, String> {
    if command.capture == CaptureMode::Nothing {
        return Ok(Value::Null);
    }
    if ran.stdout_truncated {
        return Err(format!(
            "it printed more than {CAPTURE_BYTES_MAX} bytes, which is the limit for outputs"
        ));
    }
    let outputs = capture_outputs(command.capture, &ran.stdout)?;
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
pub fn capture_outputs(capture: CaptureMode, bytes: &[u8]) -> Result<Value, String> {
    match capture {
        CaptureMode::Nothing => Ok(Value::Null),
        CaptureMode::Text => Ok(json!({ "text": captured(without_last_line_break(bytes)) })),
        CaptureMode::Lines => {
            let lines = bytes.split_inclusive(|byte| *byte == b'\n');
            let lines: Vec<String> = lines.map(without_last_line_break).map(captured).collect();
            Ok(json!({ "lines": lines }))
        }
        CaptureMode::Json => match serde_json::from_slice::<Map<String, Value>>(bytes) {
            Ok(members) => {
                let mut outputs = Value::Object(members);
                add_printed_numbers(&mut outputs, &String::from_utf8_lossy(bytes));
                Ok(outputs)
            }
            Err(error) => Err(format!("it did not print a JSON object: {error}")),
        },
    }
}

/// A number such as `1.10`, or one with 30 digits, is read as another one. Its digits are kept beside it.
fn add_printed_numbers(value: &mut Value, printed: &str) {
    match value {
        Value::Array(items) => {
            let raw = serde_json::from_str::<Vec<&RawValue>>(printed)
                .into_iter()
                .flatten();
            (items.iter_mut().zip(raw))
                .for_each(|(item, raw)| add_printed_numbers(item, raw.get()));
        }
        Value::Object(members) => {
            for (name, raw) in serde_json::from_str::<BTreeMap<String, &RawValue>>(printed)
                .into_iter()
                .flatten()
            {
                match members.get_mut(&name) {
                    Some(Value::Number(number)) if number.to_string() != raw.get() => {
                        members.insert(runbook::value::as_printed(&name), raw.get().into());
                    }
                    Some(member) => add_printed_numbers(member, raw.get()),
                    None => {}
                }
            }
        }
        _ => {}
    }
}

/// Several lines keep their last carriage return, so that a text from Windows can be written back.
fn without_last_line_break(bytes: &[u8]) -> &[u8] {
    match bytes {
        [line @ .., b'\r', b'\n'] if !line.contains(&b'\n') => line,
        [text @ .., b'\n'] => text,
        _ => bytes,
    }
}

fn captured(bytes: &[u8]) -> String {
    match String::from_utf8_lossy(bytes) {
        Cow::Borrowed(text) => text.to_owned(),
        Cow::Owned(text) => runbook::value::not_text(&text),
    }
}
