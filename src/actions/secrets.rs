//! Keeps the secrets that the user enters: in memory only, inserted at the last moment, and removed from all
//! output.

use std::{
    borrow::Cow,
    collections::BTreeMap,
    sync::{Arc, PoisonError, RwLock, RwLockReadGuard},
};

use super::secret_search::{REDACTED, Redacted, SecretMatcher};
use hosts::{RunResult, STDERR_KEPT_BYTES};
use runbook::{model::InputId, secret_mark, slot_values::in_url};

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
    /// Those of them that are not also a word of the procedure, or a part of a path.
    private: Vec<String>,
    /// The results that the record has masked, by the name in their marks.
    originals: BTreeMap<String, String>,
}

impl KnownSecrets {
    fn hide(&mut self, secret: &str) {
        self.matcher.add(secret);
        self.private.push(secret.to_owned());
    }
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
        known.hide(&secret);
        // A server's error page may repeat the path of a webhook, or its query. A short one is no token.
        if let Ok(url) = reqwest::Url::parse(&secret) {
            let parts = url.path().split('/').chain(url.query());
            parts
                .filter(|part| part.len() >= TOKEN_CHARS_MIN)
                .for_each(|part| known.hide(part));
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
        } else if let Some((placeholder, _)) = secret_mark::split_result(&input.0) {
            secret_mark::describe_lost(placeholder)
        } else {
            format!("this process does not know the secret {input}: enter it again")
        }
    }

    fn known(&self) -> RwLockReadGuard<'_, KnownSecrets> {
        self.known.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn get(&self, name: &str) -> Result<String, InputId> {
        let input = InputId::from(name);
        let known = self.known();
        let secret = match secret_mark::split_result(name) {
            Some((_, result)) => known.originals.get(result),
            None => known.by_input.get(&input),
        };
        secret.cloned().ok_or(input)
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
        (self.known().matcher.redact_text(text)).unwrap_or_else(|| text.to_owned())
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

    pub(crate) fn is_in(&self, text: &str) -> bool {
        self.redact_bytes(text.as_bytes()).is_some()
    }

    pub(crate) fn matcher(&self) -> SecretMatcher {
        self.known().matcher.clone()
    }

    /// Finds only the secrets that are in none of these texts, and were in none of those of an earlier call.
    pub(crate) fn matcher_without_words_of(&self, texts: &[String]) -> SecretMatcher {
        let mut known = self.known.write().unwrap_or_else(PoisonError::into_inner);
        known
            .private
            .retain(|secret| !texts.iter().any(|text| text.contains(secret)));
        let mut matcher = SecretMatcher::default();
        known.private.iter().for_each(|secret| matcher.add(secret));
        matcher
    }

    /// Keeps a result that contains a secret, and returns its name. Nobody can test a guess of the secret against that name.
    pub(crate) fn keep_original(&self, result: &str) -> String {
        let mut known = self.known.write().unwrap_or_else(PoisonError::into_inner);
        if let Some((name, _)) = known
            .originals
            .iter()
            .find(|(_, original)| *original == result)
        {
            return name.clone();
        }
        let name = format!("{:012x}", fastrand::u64(..1 << 48));
        known.originals.insert(name.clone(), result.to_owned());
        name
    }
}

#[cfg(test)]
mod tests {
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
        assert!(!format!("{secrets:?}").contains("hun"));
    }
}
