//! Builds the parts of messages, and parses numbers with a message for a wrong one.

use std::{fmt::Display, str::FromStr, time::Duration};

/// Puts a value between two texts; empty for `None`. A list repeats the phrase for each of its items.
pub fn phrase(before: &str, values: impl IntoIterator<Item: Display>, after: &str) -> String {
    values
        .into_iter()
        .map(|value| format!("{before}{value}{after}"))
        .collect()
}

/// Returns the text if the condition is true, otherwise an empty one.
pub fn text_if(condition: bool, text: impl Into<String>) -> String {
    if condition {
        text.into()
    } else {
        String::new()
    }
}

pub fn yes_no(is_true: bool) -> &'static str {
    if is_true { "yes" } else { "no" }
}

pub fn error_text(error: impl Display) -> String {
    error.to_string()
}

/// Formats a duration as in runbooks. From ten seconds on, it is rounded to whole seconds.
pub fn time_text(time: Duration) -> String {
    let ms = time.as_millis() as u64;
    text::words::duration(if ms < 1_000 {
        ms
    } else {
        (ms + 500) / 1_000 * 1_000
    })
}

/// Parses a number. The error says that the text is not `what`.
pub fn parse_number<T: FromStr>(text: &str, what: &str) -> Result<T, String> {
    text.trim()
        .parse()
        .map_err(|_| format!("{text:?} is not {what}"))
}

/// Joins the items of an iterator to one text.
pub trait JoinExt: Iterator<Item: Display> + Sized {
    fn joined(self, separator: &str) -> String {
        self.joined_or(separator, "")
    }

    /// Returns `empty` if there are no items.
    fn joined_or(self, separator: &str, empty: &str) -> String {
        let items: Vec<String> = self.map(|item| item.to_string()).collect();
        if items.is_empty() {
            empty.to_owned()
        } else {
            items.join(separator)
        }
    }
}

impl<I: Iterator<Item: Display>> JoinExt for I {}
