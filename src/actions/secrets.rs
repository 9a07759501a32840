//! Keeps the secrets that the user enters: in memory only, inserted at the last moment, and removed from all
//! output.

use std::{
    borrow::Cow,
    collections::BTreeMap,
    sync::{Arc, PoisonError, RwLock, RwLockReadGuard},
};

use serde_json::Value;

use super::secret_search::{REDACTED, Redacted, SecretMatcher};
use hosts::{RunResult, STDERR_KEPT_BYTES};
use runbook::{model::InputId, secret_mark, slot_values::in_url};
use session::{Outcome, Report};

/// The beginning of the name of a secret that nobody types.
const NAMED: &str = "secrets.";
const TOKEN_CHARS_MIN: usize = 9;

/// The secrets of a session, by the input that asked for them. Cheap to clone. They cannot be printed.
#[derive(Clone, Default)]
pub struct Secrets {
    known: Arc<RwLock<KnownSecrets>>,
}

#[derive(Default)]
struct KnownSecrets {
    by_input: BTreeMap<InputId, String>,
    /// Contains every secret that was ever entered, because a mistyped one is often almost right.
    matcher: SecretMatcher,
}

/// Disables core files, and prevents other processes of the user from reading this process's memory. Does not
/// affect programs that it starts.
pub fn keep_memory_private() {
    // If the system refuses, nothing else can be done.
    let _ = rustix::process::set_dumpable_behavior(rustix::process::DumpableBehavior::NotDumpable);
}

impl std::fmt::Debug for Secrets {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Secrets(***)")
    }
}

impl Secrets {
    /// Saves a secret and replaces an earlier one of the same input.
    pub fn insert(&self, input: InputId, secret: String) {
        let mut known = self.known.write().unwrap_or_else(PoisonError::into_inner);
        known.matcher.add(&secret);
        // A server's error page may repeat the path of a webhook, or its query. A short one is no token.
        if let Ok(url) = reqwest::Url::parse(&secret) {
            let parts = url.path().split('/').chain(url.query());
            parts
                .filter(|part| part.len() >= TOKEN_CHARS_MIN)
                .for_each(|part| known.matcher.add(part));
        }
        known.by_input.insert(input, secret);
    }

    /// Reads the `secrets` of a runbook. Returns why each missing one cannot be read.
    pub fn read_all(&self, runbook: &runbook::model::Runbook) -> Vec<String> {
        let mut problems = Vec::new();
        for (name, place) in &runbook.secrets {
            match crate::credentials::read_secret(place) {
                Ok(secret) => self.insert(
                    InputId(format!("{NAMED}{name}")),
                    secret.expose().to_owned(),
                ),
                Err(why) => problems.push(format!("the steps that need a secret will fail: {why}")),
            }
        }
        problems
    }

    /// Says what to do about a secret that [`Self::reveal`] does not know.
    pub(crate) fn describe_missing(input: &InputId) -> String {
        if input.0.starts_with(NAMED) {
            "its secret could not be read when Firstlight started".to_owned()
        } else {
            format!("this process does not know the secret {input}: enter it again")
        }
    }

    fn known(&self) -> RwLockReadGuard<'_, KnownSecrets> {
        self.known.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn get(&self, name: &str) -> Result<String, InputId> {
        let input = InputId::from(name);
        self.known().by_input.get(&input).cloned().ok_or(input)
    }

    /// Replaces all marks with their secrets. The error names an input whose secret is unknown.
    pub fn reveal(&self, text: &str) -> Result<String, InputId> {
        secret_mark::reveal(text, |_, name| self.get(name))
    }

    /// The same for a URL, whose path no secret may cut off.
    pub fn reveal_url(&self, url: &str) -> Result<String, InputId> {
        secret_mark::reveal(url, |before, name| Ok(in_url(before, &self.get(name)?)))
    }

    /// Removes all secrets from a text.
    pub fn redact(&self, text: &str) -> String {
        match self.redact_bytes(text.as_bytes()) {
            Some(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
            None => text.to_owned(),
        }
    }

    /// Removes all secrets from the bytes; `None` if there were none.
    fn redact_bytes(&self, bytes: &[u8]) -> Option<Vec<u8>> {
        match self.known().matcher.redact(bytes, false, true).text {
            Cow::Owned(text) => Some(text),
            Cow::Borrowed(_) => None,
        }
    }

    /// Removes all secrets from the bytes, without a copy if there are none.
    pub fn redact_owned(&self, bytes: Vec<u8>) -> Vec<u8> {
        self.redact_bytes(&bytes).unwrap_or(bytes)
    }

    /// Removes secrets from a part of a stream. A possible beginning of a secret at its end is left for the
    /// next call. `in_line` is false at the beginning of a line.
    pub fn redact_part<'a>(&self, bytes: &'a [u8], in_line: bool) -> Redacted<'a> {
        self.known().matcher.redact(bytes, in_line, false)
    }

    /// Removes secrets from the beginning of a longer text, including a secret that was cut off at the end.
    pub fn redact_beginning(&self, bytes: &[u8], is_cut: bool) -> Vec<u8> {
        if !is_cut {
            return self.redact_owned(bytes.to_vec());
        }
        let Redacted { text, pending_from } = self.redact_part(bytes, false);
        let mut text = text.into_owned();
        if pending_from < bytes.len() {
            text.extend_from_slice(REDACTED.as_bytes());
        }
        text
    }

    /// Removes secrets from a program's output before it is shown. Outputs for later steps are read from the
    /// original and redacted with the report.
    pub fn redact_program_output(&self, ran: &RunResult) -> RunResult {
        let start = if ran.stderr.len() < STDERR_KEPT_BYTES {
            0
        } else {
            self.known().matcher.truncated_secret_end(&ran.stderr)
        };
        let stderr = ran.stderr.get(start..).unwrap_or_default();
        let stdout = self.redact_beginning(&ran.stdout, ran.stdout_truncated);
        RunResult {
            stdout,
            stderr: self.redact_beginning(stderr, false),
            ..ran.clone()
        }
    }

    /// Removes secrets from lines, including secrets that span two lines.
    pub fn redact_lines(&self, lines: &mut Vec<String>) {
        let joined = lines.join("\n");
        let redacted = self.redact(&joined);
        if redacted != joined {
            *lines = redacted.split('\n').map(str::to_owned).collect();
        }
    }

    fn redact_value(&self, value: &mut Value) {
        match value {
            Value::String(text) => *text = self.redact(text),
            Value::Array(items) => {
                let lines: Option<Vec<String>> = items
                    .iter()
                    .map(|item| item.as_str().map(str::to_owned))
                    .collect();
                match lines {
                    Some(mut lines) => {
                        self.redact_lines(&mut lines);
                        *items = lines.into_iter().map(Value::String).collect();
                    }
                    None => items.iter_mut().for_each(|item| self.redact_value(item)),
                }
            }
            Value::Object(members) => {
                for (name, mut value) in std::mem::take(members) {
                    self.redact_value(&mut value);
                    members.insert(self.redact(&name), value);
                }
            }
            // A number that only contains the digits of a secret among others is not changed.
            Value::Number(number) if self.redact(&number.to_string()) == REDACTED => {
                *value = Value::String(REDACTED.to_owned());
            }
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }

    pub fn redact_report(&self, mut report: Report) -> Report {
        report.seen = self.redact(&report.seen);
        self.redact_lines(&mut report.details);
        self.redact_value(&mut report.outputs);
        report
    }

    pub fn redact_outcome(&self, mut outcome: Outcome) -> Outcome {
        match outcome {
            Outcome::Done(report) => return Outcome::Done(self.redact_report(report)),
            Outcome::Refused { ref mut why, .. }
            | Outcome::Failed { ref mut why, .. }
            | Outcome::InDoubt { ref mut why }
            | Outcome::Cancelled { ref mut why } => *why = self.redact(why),
        }
        outcome
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn secrets_fill_placeholders_and_are_redacted_from_output() {
        let secrets = Secrets::default();
        secrets.insert(InputId::from("password"), "hun\"ter2".to_owned());
        secrets.insert(InputId::from("short"), "hun".to_owned());
        assert_eq!(
            secrets
                .reveal("Bearer \u{27e6}secret:password\u{27e7}!")
                .unwrap(),
            "Bearer hun\"ter2!"
        );
        assert_eq!(
            secrets.reveal("\u{27e6}secret:other\u{27e7}"),
            Err(InputId::from("other"))
        );
        assert_eq!(secrets.redact("x hun\"ter2 y hun"), "x *** y ***");
        assert_eq!(secrets.redact(r#"{"p":"hun\"ter2"}"#), r#"{"p":"***"}"#);
        assert_eq!(
            secrets.redact_bytes(b"\xffhun\"ter2\xff").unwrap(),
            b"\xff***\xff"
        );
        assert_eq!(secrets.redact_bytes(b"nothing"), None);
        let report = Report::passes("hun")
            .with_outputs(json!({"a": ["hun"]}))
            .with_details(vec!["hun".to_owned()]);
        let clean = serde_json::to_string(&secrets.redact_report(report)).unwrap();
        assert!(!clean.contains("hun"), "{clean}");
        assert!(!format!("{secrets:?}").contains("hun"));
    }
}
