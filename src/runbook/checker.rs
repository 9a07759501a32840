//! Collects the problems of a document, and checks ids, names, times and addresses.

use std::collections::BTreeSet;

use super::{
    locate::Node,
    problem::{DocPath, Problem, Problems, Severity},
    text::Text,
};
use text::units::duration;

/// The longest id, in characters. It must fit into a narrow column.
const ID_CHARS_MAX: usize = 48;
/// The longest time in a runbook, in milliseconds: 30 days. A longer time is probably a wrong unit.
const TIME_MS_MAX: u64 = 30 * 24 * 3_600_000;

/// Collects problems with their places.
pub struct Checker<'a> {
    file: &'a str,
    node: &'a Node,
    /// The problems so far.
    pub problems: Problems,
}

impl<'a> Checker<'a> {
    /// Creates a checker for one document.
    pub fn new(file: &'a str, node: &'a Node) -> Self {
        Self {
            file,
            node,
            problems: Problems::default(),
        }
    }

    /// Adds a problem.
    pub fn report(
        &mut self,
        path: &DocPath,
        message: impl Into<String>,
        suggestion: Option<String>,
    ) {
        self.problems.0.push(Problem {
            severity: Severity::Error,
            file: self.file.to_owned(),
            place: Some(self.node.nearest(path).place),
            path: path.clone(),
            message: message.into(),
            suggestion,
        });
    }

    /// Reports an invalid id.
    pub fn id(&mut self, id: &str, path: &DocPath) {
        let well_formed = id.starts_with(|char: char| char.is_ascii_lowercase())
            && id.chars().all(|char| {
                char.is_ascii_lowercase() || char.is_ascii_digit() || "-_".contains(char)
            });
        if !well_formed {
            let message = format!(
                "`{id}` is not an id: lower-case letters, digits, `-` and `_`, a letter first"
            );
            self.report(path, message, None);
        } else if id.chars().count() > ID_CHARS_MAX {
            self.report(
                path,
                format!("an id of more than {ID_CHARS_MAX} characters"),
                None,
            );
        }
    }

    /// Reports a name that a placeholder cannot use.
    pub fn var_name(&mut self, name: &str, path: &DocPath) {
        let well_formed = !name.is_empty()
            && name
                .chars()
                .all(|char| char.is_ascii_alphanumeric() || "-_".contains(char));
        if !well_formed {
            self.report(
                path,
                format!("`{name}` is not a name: letters, digits, `_` and `-`"),
                None,
            );
        } else if name == "name" {
            self.report(path, "`name` always exists and cannot be a variable", None);
        }
    }

    /// Reports an empty text.
    pub fn filled(&mut self, text: &str, path: &DocPath) {
        if text.trim().is_empty() {
            self.report(path, "it is empty", None);
        }
    }

    /// Reports a text that is empty or has placeholders.
    pub fn plain(&mut self, text: &str, path: &DocPath) {
        self.filled(text, path);
        if text.contains("{{") {
            self.report(path, "placeholders are not allowed here", None);
        }
    }

    /// Reports an id that is used twice.
    pub fn unique<'t>(&mut self, what: &str, ids: impl Iterator<Item = (DocPath, &'t str)>) {
        let mut seen = BTreeSet::new();
        for (path, id) in ids {
            if !seen.insert(id) {
                self.report(
                    &path,
                    format!("`{id}` is already the name of another {what}"),
                    None,
                );
            }
        }
    }

    /// Returns a time in milliseconds, or the default if there is none.
    pub fn time(
        &mut self,
        text: Option<&str>,
        default_ms: u64,
        may_be_zero: bool,
        path: &DocPath,
    ) -> u64 {
        let Some(text) = text else { return default_ms };
        match duration_ms(text) {
            Ok(0) if !may_be_zero => self.report(path, "it must be longer than 0", None),
            Ok(ms) => return ms,
            Err(message) => {
                self.report(path, message, None);
            }
        }
        default_ms
    }

    /// Checks the written part of an address with `http`.
    pub fn url(&mut self, url: &Text, path: &DocPath) {
        let literal = url.as_str().split("{{").next().unwrap_or_default();
        let fits = "http://".starts_with(literal) && literal.len() < url.as_str().len()
            || literal.starts_with("http://");
        if !fits {
            let suggestion = literal
                .starts_with("https://")
                .then(|| "write `http://`: https is not supported here".to_owned());
            self.report(
                path,
                format!("`{url}` is not an address such as `http://host:port/path`"),
                suggestion,
            );
        }
    }

    /// Checks the written part of an address with `http` or `https`.
    pub fn web_url(&mut self, url: &Text, path: &DocPath) {
        if !url.as_str().starts_with("https://") {
            self.url(url, path);
        }
    }

    /// Checks a time, unless it contains a placeholder.
    pub fn literal_time(&mut self, text: &Text, path: &DocPath) {
        if !text.as_str().contains("{{") {
            self.time(Some(text.as_str()), 0, true, path);
        }
    }
}

/// Reads a time such as `90s`, `5m` or `1h 30m`, and returns milliseconds.
pub fn duration_ms(text: &str) -> Result<u64, String> {
    match u64::try_from(duration::read(text)?.as_millis()) {
        Ok(ms) if ms <= TIME_MS_MAX => Ok(ms),
        _ => Err(format!("`{text}` is longer than 30 days")),
    }
}
