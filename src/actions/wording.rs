//! Builds the parts of messages, and parses numbers with a message for a wrong one.

use std::{fmt::Display, str::FromStr, time::Duration};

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
