//! Collects the problems of a document, and checks ids, names, times and addresses.

use std::{collections::BTreeSet, fmt::Display};

use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{
    locate::YamlNode,
    problem::{DocPath, PathSegment, Problem, ProblemSeverity, Problems, did_you_mean},
    shape::ShapeReport,
    text::Text,
};
use text::units::duration;

/// The longest id, in characters. It must fit into a narrow column.
const ID_CHARS_MAX: usize = 48;
/// The longest time in a runbook, in milliseconds: 30 days. A longer time is probably a wrong unit.
const DURATION_MS_MAX: u64 = 30 * 24 * 3_600_000;

/// The number of problems after which further errors of a file are dropped. Finding the place of each one takes time.
const PROBLEMS_MAX: usize = 500;

/// Collects problems with their positions.
pub struct Checker<'a> {
    file: &'a str,
    /// The document's structure. Without it, problems have no line numbers.
    node: Option<&'a YamlNode>,
    /// The document's values, for what the model does not keep: which keys were written, and the texts of times.
    pub(crate) values: Value,
    pub problems: Problems,
}

impl<'a> Checker<'a> {
    /// Creates a checker for one document.
    pub fn new(file: &'a str, node: &'a YamlNode) -> Self {
        Self {
            node: Some(node),
            ..Self::without_positions(file)
        }
    }

    pub(crate) fn without_positions(file: &'a str) -> Self {
        Self {
            file,
            node: None,
            values: Value::Null,
            problems: Problems::default(),
        }
    }

    /// Parses values of `what`. If their shape has problems, these already explain a failure.
    pub(crate) fn parse<T: DeserializeOwned>(
        &mut self,
        value: &Value,
        what: &str,
        shape: &ShapeReport,
    ) -> Option<T> {
        let parsed = T::deserialize(value);
        if let Err(error) = &parsed
            && shape.problems.0.is_empty()
        {
            self.error(
                &DocPath::root(),
                format!("it does not have the shape of {what}: {error}"),
            );
        }
        parsed.ok()
    }

    /// Returns the value that the author wrote at a path.
    pub(crate) fn value_at(&self, path: &DocPath) -> Option<&Value> {
        path.0
            .iter()
            .try_fold(&self.values, |value, segment| match segment {
                PathSegment::Key(key) => value.get(&**key),
                PathSegment::Index(at) => value.get(at),
            })
    }

    /// True if the author wrote this key in the map at a path.
    pub(crate) fn has_key(&self, path: &DocPath, key: &str) -> bool {
        self.value_at(&path.key(key)).is_some()
    }

    /// True if the file itself has a value at this path, and Firstlight has not filled it in.
    pub(crate) fn is_in_file(&self, path: &DocPath) -> bool {
        self.node
            .is_some_and(|node| path.0.iter().try_fold(node, YamlNode::child).is_some())
    }

    /// The keys that the file itself has in the map at this path.
    pub(crate) fn keys_in_file(&self, path: &DocPath) -> Vec<String> {
        let node = self
            .node
            .and_then(|node| path.0.iter().try_fold(node, YamlNode::child));
        match node.map(|node| &node.content) {
            Some(crate::locate::YamlContent::Map(entries)) => {
                entries.iter().map(|entry| entry.key.clone()).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Returns the path of the first scalar with this text below `path`, or else `path`.
    pub(crate) fn path_of(&self, text: &str, path: &DocPath) -> DocPath {
        let below = self
            .node
            .and_then(|node| node.nearest(path).find_scalar(text));
        DocPath([path.0.clone(), below.unwrap_or_default()].concat())
    }

    fn add(
        &mut self,
        severity: ProblemSeverity,
        path: &DocPath,
        message: String,
        suggestion: Option<String>,
    ) {
        if self.node.is_some()
            && self.problems.0.len() >= PROBLEMS_MAX
            && self.problems.has_errors()
        {
            return;
        }
        let place = self.node.map(|node| node.nearest(path).position);
        self.problems.0.push(Problem {
            severity,
            suggestion,
            ..Problem::new(self.file, place, path, message)
        });
    }

    /// Adds an error, with a suggestion if there is one.
    pub fn report(
        &mut self,
        path: &DocPath,
        message: impl Into<String>,
        suggestion: Option<String>,
    ) {
        self.add(ProblemSeverity::Error, path, message.into(), suggestion);
    }

    /// Adds an error without a suggestion.
    pub fn error(&mut self, path: &DocPath, message: impl Into<String>) {
        self.report(path, message, None);
    }

    /// Adds an error that says what to do.
    pub(crate) fn error_with_advice(
        &mut self,
        path: &DocPath,
        message: impl Into<String>,
        advice: &str,
    ) {
        self.report(path, message, Some(advice.to_owned()));
    }

    pub fn warn(&mut self, path: &DocPath, message: impl Into<String>, advice: Option<&str>) {
        self.add(
            ProblemSeverity::Warning,
            path,
            message.into(),
            advice.map(str::to_owned),
        );
    }

    /// Reports a word that is not among the known ones, and suggests the most similar one.
    pub(crate) fn require_known(
        &mut self,
        word: &str,
        known: &[&str],
        path: &DocPath,
        message: impl Display,
    ) {
        if !known.contains(&word) {
            self.report(
                path,
                message.to_string(),
                did_you_mean(word, known.iter().copied()),
            );
        }
    }

    /// Reports an invalid id.
    pub fn check_id(&mut self, id: &str, path: &DocPath) {
        let well_formed = id.starts_with(|char: char| char.is_ascii_lowercase())
            && is_made_of(id, "-_")
            && !id.contains(|char: char| char.is_ascii_uppercase());
        if !well_formed {
            self.error(
                path,
                format!(
                    "`{id}` is not an id: lower-case letters, digits, `-` and `_`, a letter first"
                ),
            );
        } else if id.len() > ID_CHARS_MAX {
            self.error(
                path,
                format!("an id of more than {ID_CHARS_MAX} characters"),
            );
        }
    }

    /// Reports a name that a placeholder cannot use.
    pub(crate) fn check_var_name(&mut self, name: &str, path: &DocPath) {
        if !is_made_of(name, "-_") {
            self.error(
                path,
                format!("`{name}` is not a name: letters, digits, `_` and `-`"),
            );
        } else if name == "name" {
            self.error(path, "`name` always exists and cannot be a variable");
        }
    }

    /// Reports an empty text.
    pub fn require_non_empty(&mut self, text: &str, path: &DocPath) {
        if text.trim().is_empty() {
            self.error(path, "it is empty");
        }
    }

    /// Reports a text that is empty or has placeholders.
    pub fn require_literal(&mut self, text: &str, path: &DocPath) {
        self.require_non_empty(text, path);
        if text.contains("{{") {
            self.error(path, "placeholders are not allowed here");
        }
    }

    /// Reports an id that is used twice.
    pub fn require_unique<'t>(
        &mut self,
        what: &str,
        ids: impl IntoIterator<Item = (DocPath, &'t str)>,
    ) {
        let mut used = BTreeSet::new();
        for (path, id) in ids {
            if !used.insert(id) {
                self.error(
                    &path,
                    format!("`{id}` is already the name of another {what}"),
                );
            }
        }
    }

    /// Returns the time at a path in milliseconds, or the default. It may be 0 only if that is the default.
    pub(crate) fn read_duration_ms(&mut self, path: &DocPath, default_ms: u64) -> u64 {
        match self
            .value_at(path)
            .and_then(Value::as_str)
            .map(parse_duration_ms)
        {
            Some(Ok(0)) if default_ms > 0 => self.error(path, "it must be longer than 0"),
            Some(Ok(ms)) => return ms,
            Some(Err(message)) => self.error(path, message),
            None => {}
        }
        default_ms
    }

    /// Checks the written part of an address with `http`.
    pub fn check_http_url(&mut self, url: &Text, path: &DocPath) {
        let literal = url.as_str().split("{{").next().unwrap_or_default();
        let is_http = "http://".starts_with(literal) && literal.len() < url.as_str().len()
            || literal.starts_with("http://");
        if !is_http {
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
    pub fn check_web_url(&mut self, url: &Text, path: &DocPath) {
        if !url.as_str().starts_with("https://") {
            self.check_http_url(url, path);
        }
    }

    /// Checks a time, unless it contains a placeholder.
    pub fn check_duration(&mut self, text: &Text, path: &DocPath) {
        if !text.has_placeholder()
            && let Err(message) = parse_duration_ms(text.as_str())
        {
            self.error(path, message);
        }
    }
}

/// True if a text is not empty, and has only ASCII letters, digits and these other characters.
pub(crate) fn is_made_of(text: &str, others: &str) -> bool {
    !text.is_empty()
        && text
            .chars()
            .all(|char| char.is_ascii_alphanumeric() || others.contains(char))
}

/// Reads a time such as `90s`, `5m` or `1h 30m`, and returns milliseconds.
pub fn parse_duration_ms(text: &str) -> Result<u64, String> {
    match u64::try_from(duration::parse(text)?.as_millis()) {
        Ok(ms) if ms <= DURATION_MS_MAX => Ok(ms),
        _ => Err(format!("`{text}` is longer than 30 days")),
    }
}
