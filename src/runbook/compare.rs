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
    right: &Text,
    lookup: &dyn Lookup,
) -> Result<bool, RenderError> {
    let (left, right) = (
        template::render(text, lookup)?,
        template::render(right, lookup)?,
    );
    match order(&left, &right) {
        Some(order) => Ok(how.is(order)),
        None => Err(RenderError::NotComparable {
            found: left,
            than: right,
        }),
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
pub fn order(left: &str, right: &str) -> Option<Ordering> {
    let (left, right) = (left.trim(), right.trim());
    if let (Ok(left), Ok(right)) = (left.parse::<i128>(), right.parse::<i128>()) {
        return Some(left.cmp(&right));
    }
    if let (Some(left), Some(right)) = (decimal(left), decimal(right)) {
        return left.partial_cmp(&right);
    }
    // `3.10` is a decimal if the other value is one. A version is recognised by its third number or its `v`.
    if let (Some(left), Some(right)) = (release::read(left), release::read(right)) {
        return Some(left.cmp(&right));
    }
    match (duration::read(left), duration::read(right)) {
        (Ok(left), Ok(right)) => Some(left.cmp(&right)),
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
