//! A value on its way into a text.
//!
//! A record cannot have every result as it was printed: secrets are masked, and invalid bytes are replaced. Such a result
//! ends with a mark. A [`Found`] value is then shown without the mark, and never becomes [`Exact`], which is the only
//! type that gets into the text of an action.

use serde_json::Value;

use crate::template::{Lookup, RenderError};
use text::{clean, compose::JoinExt as _};

const MARK_START: &str = "\u{27e6}withheld:";
const MARK_END: char = '\u{27e7}';
const NOT_TEXT: &str = "\u{27e6}withheld:not-text\u{27e7}";

/// Marks a result whose secrets are masked. The process that has read it knows the original under this name.
pub fn masked(text: &str, name: &str) -> String {
    format!("{text}{MARK_START}{name}{MARK_END}")
}

/// Marks a result that no text can hold.
pub fn not_text(text: &str) -> String {
    format!("{text}{NOT_TEXT}")
}

pub fn is_not_text(text: &str) -> bool {
    text.ends_with(NOT_TEXT)
}

/// Marks any other text that is not exact. No action with such a text runs.
pub fn inexact(text: &str) -> String {
    masked(text, "")
}

/// True if a text has a mark, or something that looks like one.
pub fn has_mark(text: &str) -> bool {
    text.contains(MARK_START)
}

/// Splits a marked result into its text and the name of its original.
pub fn split_mark(value: &str) -> Option<(&str, &str)> {
    value.strip_suffix(MARK_END)?.rsplit_once(MARK_START)
}

/// The name of the member beside a printed number, if JSON would write that number with other digits.
pub fn as_printed(member: &str) -> String {
    format!("{member} as printed")
}

/// The value of a placeholder.
#[derive(Debug, Clone)]
pub(crate) struct Found {
    text: String,
    /// The digits of a number, if they are not those of `text`.
    printed: Option<String>,
    origin: Origin,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Origin {
    /// The inventory, or the session itself.
    Written,
    /// An answer can be a result that a person has picked.
    Answer,
    Result,
}

/// A value as it was written or printed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Exact<'a>(&'a str);

/// Why the record has no exact value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Withheld {
    #[error(
        "contains a secret, so the record has stars in its place. Only the `env` of a command and a request can get the original"
    )]
    Secret { original: String },
    #[error("was not printed as UTF-8 text, so the record does not have its exact bytes")]
    NotText,
}

impl Found {
    pub fn at(path: &[&str], lookup: &dyn Lookup) -> Result<Self, RenderError> {
        let value = lookup.get(path).map_err(|why| RenderError::NoValue {
            name: path.join("."),
            why,
        })?;
        let no_scalar = |what| RenderError::NotAScalar {
            name: path.join("."),
            what,
        };
        let mut printed = None;
        let text = match value {
            Value::String(text) => text,
            Value::Number(number) if number.is_f64() => {
                printed = printed_number(path, lookup);
                number.to_string()
            }
            Value::Number(number) => number.to_string(),
            Value::Bool(value) => value.to_string(),
            Value::Null => return Err(no_scalar("empty")),
            Value::Array(_) => return Err(no_scalar("a list")),
            Value::Object(_) => return Err(no_scalar("a map")),
        };
        let origin = match path {
            ["outputs" | "remaining", ..] => Origin::Result,
            ["inputs", ..] => Origin::Answer,
            _ => Origin::Written,
        };
        Ok(Self {
            text,
            printed,
            origin,
        })
    }

    /// For a page. A host's output is cleaned.
    pub fn shown(mut self) -> String {
        if self.origin != Origin::Written
            && let Some((text, _)) = split_mark(&self.text)
        {
            self.text.truncate(text.len());
        }
        self.compared()
    }

    /// For a condition, which sees what a person sees. The marks stay, so that two secrets are not the same.
    pub fn compared(self) -> String {
        let is_clean = || self.text.bytes().all(|byte| matches!(byte, b' '..=b'~'));
        if self.origin != Origin::Result || is_clean() {
            return self.text;
        }
        self.text.split('\n').map(clean::line).joined("\n")
    }

    pub fn exact(&self) -> Result<Exact<'_>, Withheld> {
        let text = self.printed.as_ref().unwrap_or(&self.text);
        if self.origin == Origin::Written || !has_mark(text) {
            return Ok(Exact(text));
        }
        Err(match split_mark(text) {
            _ if is_not_text(text) => Withheld::NotText,
            // A list of results has its marks in the middle, and no original as a whole.
            mark => Withheld::Secret {
                original: mark.map_or("", |(_, name)| name).to_owned(),
            },
        })
    }
}

fn printed_number(path: &[&str], lookup: &dyn Lookup) -> Option<String> {
    let [root @ ("outputs" | "inputs"), between @ .., member] = path else {
        return None;
    };
    let member = as_printed(member);
    let beside = lookup
        .get(&[&[*root], between, &[member.as_str()]].concat())
        .ok()?;
    beside.as_str().map(str::to_owned)
}

impl<'a> Exact<'a> {
    pub fn as_str(self) -> &'a str {
        self.0
    }
}
