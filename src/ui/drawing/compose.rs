//! Composes texts from lists and optional parts.

use std::fmt::Display;

/// Joins the items of an iterator.
pub trait JoinDisplay: Iterator<Item: Display> + Sized {
    fn joined(self, separator: &str) -> String {
        let texts: Vec<_> = self.map(|item| item.to_string()).collect();
        texts.join(separator)
    }
}

impl<I: Iterator<Item: Display>> JoinDisplay for I {}

/// The value after a prefix; an empty text without a value.
pub fn prefixed(prefix: &str, value: Option<impl Display>) -> String {
    value.map_or_else(String::new, |value| format!("{prefix}{value}"))
}

/// The text if the condition is true, otherwise an empty one.
pub fn only_if<T: Default>(condition: bool, text: T) -> T {
    if condition { text } else { T::default() }
}

/// The number of characters in the longest text.
pub fn max_chars<'a>(texts: impl Iterator<Item = &'a String>) -> usize {
    texts.map(|text| text.chars().count()).max().unwrap_or(0)
}

pub fn non_empty(text: &str) -> Option<&str> {
    (!text.is_empty()).then_some(text)
}

/// Groups values by their keys, so that they can share a line. The groups keep the order in which their keys came.
pub fn grouped<K: PartialEq, V>(pairs: impl IntoIterator<Item = (K, V)>) -> Vec<(K, Vec<V>)> {
    let mut groups: Vec<(K, Vec<V>)> = Vec::new();
    for (key, value) in pairs {
        match groups.iter_mut().find(|(existing, _)| *existing == key) {
            Some((_, values)) => values.push(value),
            None => groups.push((key, vec![value])),
        }
    }
    groups
}

/// Each item once, in the order in which they came first.
pub fn unique<T: PartialEq>(items: impl Iterator<Item = T>) -> impl Iterator<Item = T> {
    let groups = grouped(items.map(|item| (item, ())));
    groups.into_iter().map(|(item, _)| item)
}
