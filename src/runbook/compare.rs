//! Compares two texts: whole numbers, decimals, versions or times.
//!
//! Values of different types cannot be compared, and that is an error: `unknown` is not less than 3.

use std::cmp::Ordering;

use text::units::{duration, release};

use super::{
    model::CompareOp,
    template::{self, Lookup, RenderError},
    text::Text,
};

impl CompareOp {
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::AtLeast => "at least",
            Self::AtMost => "at most",
            Self::MoreThan => "more than",
            Self::LessThan => "less than",
        }
    }

    const fn accepts(self, order: Ordering) -> bool {
        match self {
            Self::AtLeast => order.is_ge(),
            Self::AtMost => order.is_le(),
            Self::MoreThan => order.is_gt(),
            Self::LessThan => order.is_lt(),
        }
    }
}

/// Returns whether a text fulfils a comparison.
pub fn compare_texts(
    text: &Text,
    how: CompareOp,
    right: &Text,
    lookup: &dyn Lookup,
) -> Result<bool, RenderError> {
    let (left, right) = (
        template::render(text, lookup)?,
        template::render(right, lookup)?,
    );
    match compare_values(&left, &right) {
        Some(order) => Ok(how.accepts(order)),
        None => Err(RenderError::NotComparable {
            found: left,
            than: right,
        }),
    }
}

/// Returns whether a text has a value now.
pub fn has_value(text: &Text, lookup: &dyn Lookup) -> Result<bool, RenderError> {
    match template::render(text, lookup) {
        Ok(_) => Ok(true),
        Err(error) if error.is_not_yet_known() || error.is_never_known() => Ok(false),
        Err(error) => Err(error),
    }
}

/// Returns the order of two values, or `None` if their types differ.
pub fn compare_values(left: &str, right: &str) -> Option<Ordering> {
    let (left, right) = (left.trim(), right.trim());
    if let (Ok(left), Ok(right)) = (left.parse::<i128>(), right.parse::<i128>()) {
        return Some(left.cmp(&right));
    }
    if let (Some(left), Some(right)) = (parse_decimal(left), parse_decimal(right)) {
        return left.partial_cmp(&right);
    }
    // `3.10` is a decimal if the other value is one. A version is recognised by its third number or its `v`.
    if let (Some(left), Some(right)) = (release::parse(left), release::parse(right)) {
        return Some(left.cmp(&right));
    }
    match (duration::parse(left), duration::parse(right)) {
        (Ok(left), Ok(right)) => Some(left.cmp(&right)),
        _ => None,
    }
}

fn parse_decimal(text: &str) -> Option<f64> {
    let digits = text.strip_prefix('-').unwrap_or(text);
    let is_plain = digits.starts_with(|char: char| char.is_ascii_digit())
        && digits
            .chars()
            .all(|char| char.is_ascii_digit() || char == '.');
    text.parse().ok().filter(|_| is_plain)
}
