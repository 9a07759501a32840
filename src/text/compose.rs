//! Puts a message together from optional parts and lists.

use std::fmt::Display;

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

/// The value after a prefix; an empty text without a value.
pub fn prefixed(prefix: &str, value: Option<impl Display>) -> String {
    value.map_or_else(String::new, |value| format!("{prefix}{value}"))
}

/// The text if the condition is true, otherwise an empty one.
pub fn only_if<T: Default>(condition: bool, text: T) -> T {
    if condition { text } else { T::default() }
}

/// Joins the items of an iterator to one text.
pub trait JoinExt: Iterator<Item: Display> + Sized {
    fn joined(self, separator: &str) -> String {
        self.joined_or(separator, "")
    }

    /// Joins the first items with commas, and counts the others.
    fn first_few(mut self, max: usize) -> String {
        let first = self.by_ref().take(max).joined(", ");
        match self.count() {
            0 => first,
            more => format!("{first} and {more} more"),
        }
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
