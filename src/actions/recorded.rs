//! Prepares a result for the record: without secrets, and small enough for a line of the journal.
//!
//! Only the sentences are cleaned, here and in no kind. Later actions work with the outputs. So an output that had to be masked gets a mark (`runbook::value`), which keeps
//! the stars from reaching an action.

use serde_json::Value;

use crate::{
    Environment,
    secret_search::{REDACTED, SecretMatcher},
};
use runbook::{kind::Kind, shipped, value};
use session::{Outcome, Report};
use text::clean;

/// A line of the journal has 4 MiB. This leaves room for the rest of a report.
const OUTPUTS_BYTES_MAX: usize = 3_300_000;
/// The longest sentence or line of details, in bytes.
const LINE_BYTES_MAX: usize = 16 * 1024;
/// The longest details in all, in bytes. JSON can make them six times as long.
const DETAILS_BYTES_MAX: usize = 128 * 1024;

pub fn report(env: &Environment, kind: &Kind, mut report: Report) -> Report {
    report.seen = sentence(env, &report.seen);
    env.secrets.redact_lines(&mut report.details);
    for line in &mut report.details {
        *line = shown(env, line);
    }
    mask_outputs(env, kind, &mut report.outputs);
    if kind.facts().capture.is_some() {
        let lines = report
            .details
            .drain(..)
            .map(shortened)
            .scan(0, |bytes, line| {
                *bytes += line.len();
                (*bytes <= DETAILS_BYTES_MAX).then_some(line)
            });
        report.details = lines.collect();
        if report.outputs.to_string().len() > OUTPUTS_BYTES_MAX {
            return Report::unknown(
                "it ran, but its result is too large for the record: let it write to a file",
            );
        }
    }
    report
}

pub fn outcome(env: &Environment, kind: &Kind, mut outcome: Outcome) -> Outcome {
    match outcome {
        Outcome::Done(done) => {
            let finding = done.finding;
            let done = report(env, kind, done);
            return if done.finding == finding {
                Outcome::Done(done)
            } else {
                Outcome::failed(done.seen)
            };
        }
        Outcome::Refused { ref mut why, .. }
        | Outcome::Failed { ref mut why, .. }
        | Outcome::InDoubt { ref mut why }
        | Outcome::Cancelled { ref mut why } => *why = shortened(env.secrets.redact(why)),
    }
    outcome
}

fn sentence(env: &Environment, text: &str) -> String {
    shortened(shown(env, &env.secrets.redact(text)))
}

/// Cleaning can join the parts of a secret that a colour has split.
fn shown(env: &Environment, text: &str) -> String {
    let line = clean::line(text).to_string();
    if line == text {
        line
    } else {
        env.secrets.redact(&line)
    }
}

fn shortened(mut text: String) -> String {
    if text.len() > LINE_BYTES_MAX {
        text.truncate(text.floor_char_boundary(LINE_BYTES_MAX));
        text.push('…');
    }
    text
}

/// A secret such as `aurora` can also be a word of the procedure, or a part of a path. The record has it then anyway, and
/// the outputs of Firstlight's own kinds keep it. Those of a command or a request never do.
fn mask_outputs(env: &Environment, kind: &Kind, outputs: &mut Value) {
    let is_capture = kind.facts().capture.is_some();
    if outputs.is_null() || !is_capture && !env.secrets.is_in(&outputs.to_string()) {
        return;
    }
    let matcher = if is_capture {
        env.secrets.matcher()
    } else {
        let mut public = vec![serde_json::json!([&*env.inventory, kind]).to_string()];
        public.extend(
            shipped::RUNBOOKS
                .iter()
                .map(|runbook| runbook.yaml().to_owned()),
        );
        add_paths(outputs, &mut public);
        env.secrets.matcher_without_words_of(&public)
    };
    Masker {
        env,
        matcher: &matcher,
        is_capture,
    }
    .mask(outputs);
}

/// A command line also begins with a path, so each ends at its first space.
fn add_paths(value: &Value, paths: &mut Vec<String>) {
    match value {
        Value::String(text) if text.starts_with('/') => {
            paths.extend(text.split_whitespace().next().map(str::to_owned));
        }
        Value::Array(items) => items.iter().for_each(|item| add_paths(item, paths)),
        Value::Object(members) => members.values().for_each(|member| add_paths(member, paths)),
        _ => {}
    }
}

struct Masker<'a> {
    env: &'a Environment,
    matcher: &'a SecretMatcher,
    /// True if a program has chosen the names of the members, too.
    is_capture: bool,
}

impl Masker<'_> {
    fn mask(&self, value: &mut Value) {
        match value {
            Value::String(text) => *text = self.masked(text),
            Value::Array(items) => {
                let lines: Option<Vec<&str>> = items.iter().map(Value::as_str).collect();
                // A secret can span two lines.
                let joined = lines.map(|lines| lines.join("\n"));
                match joined.and_then(|joined| self.matcher.redact_text(&joined)) {
                    Some(masked) => {
                        *items = masked
                            .split('\n')
                            .map(|line| value::inexact(line).into())
                            .collect();
                    }
                    None => items.iter_mut().for_each(|item| self.mask(item)),
                }
            }
            Value::Object(members) => {
                for (name, mut value) in std::mem::take(members) {
                    self.mask(&mut value);
                    let is_own = !self.is_capture
                        && name
                            .chars()
                            .all(|char| char.is_ascii_lowercase() || char == '_');
                    let masked = if is_own {
                        None
                    } else {
                        self.matcher.redact_text(&name)
                    };
                    members.insert(masked.unwrap_or(name), value);
                }
            }
            // A number that only contains the digits of a secret among others is not changed, and neither is a count.
            Value::Number(number)
                if self.is_capture
                    && self
                        .matcher
                        .redact_text(&number.to_string())
                        .is_some_and(|masked| masked == REDACTED) =>
            {
                *value = self.masked(&number.to_string()).into();
            }
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }

    fn masked(&self, text: &str) -> String {
        match self.matcher.redact_text(text) {
            masked if value::is_not_text(text) => masked.unwrap_or_else(|| text.to_owned()),
            // A host could print the mark of another result, to get its original.
            masked if value::has_mark(text) => value::inexact(masked.as_deref().unwrap_or(text)),
            Some(masked) => value::masked(&masked, &self.env.secrets.keep_original(text)),
            None => text.to_owned(),
        }
    }
}
