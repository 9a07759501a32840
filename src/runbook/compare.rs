//! Compares two texts: whole numbers, decimals, versions or times.
//!
//! Values of different types cannot be compared, and that is an error: `unknown` is not less than 3.

use std::cmp::Ordering;

use text::units::{duration, release};

use super::{
    model::Comparison,
    template::{self, Lookup, RenderError},
    text::Text,
};

impl Comparison {
    pub const fn word(self) -> &'static str {
        match self {
            Self::AtLeast => "at least",
            Self::AtMost => "at most",
            Self::MoreThan => "more than",
            Self::LessThan => "less than",
        }
    }

    const fn is(self, order: Ordering) -> bool {
        match self {
            Self::AtLeast => order.is_ge(),
            Self::AtMost => order.is_le(),
            Self::MoreThan => order.is_gt(),
            Self::LessThan => order.is_lt(),
        }
    }
}

/// Returns whether a text fulfils a comparison.
pub fn compared(
    text: &Text,
    how: Comparison,
    than: &Text,
    lookup: &dyn Lookup,
) -> Result<bool, RenderError> {
    let (found, than) = (
        template::render(text, lookup)?,
        template::render(than, lookup)?,
    );
    match order(&found, &than) {
        Some(order) => Ok(how.is(order)),
        None => Err(RenderError::NotComparable { found, than }),
    }
}

/// Returns whether a text has a value now.
pub fn known(text: &Text, lookup: &dyn Lookup) -> Result<bool, RenderError> {
    match template::render(text, lookup) {
        Ok(_) => Ok(true),
        Err(error) if error.not_yet() || error.never() => Ok(false),
        Err(error) => Err(error),
    }
}

/// Returns the order of two values, or `None` if their types differ.
pub fn order(found: &str, than: &str) -> Option<Ordering> {
    let (found, than) = (found.trim(), than.trim());
    if let (Ok(found), Ok(than)) = (found.parse::<i128>(), than.parse::<i128>()) {
        return Some(found.cmp(&than));
    }
    if let (Some(found), Some(than)) = (decimal(found), decimal(than)) {
        return found.partial_cmp(&than);
    }
    // `3.10` is a decimal if the other value is one. A version is recognised by its third number or its `v`.
    if let (Some(found), Some(than)) = (release::read(found), release::read(than)) {
        return Some(found.cmp(&than));
    }
    match (duration::read(found), duration::read(than)) {
        (Ok(found), Ok(than)) => Some(found.cmp(&than)),
        _ => None,
    }
}

fn decimal(text: &str) -> Option<f64> {
    let digits = text.strip_prefix('-').unwrap_or(text);
    let is_plain = digits.starts_with(|char: char| char.is_ascii_digit())
        && digits
            .chars()
            .all(|char| char.is_ascii_digit() || char == '.');
    text.parse().ok().filter(|_| is_plain)
}
