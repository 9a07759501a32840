//! Compares two texts: whole numbers, decimals, versions or times.
//!
//! Values of different types cannot be compared, and that is an error: `unknown` is not less than 3. `10.11` can be
//! a decimal or a version. If the answer depends on that, there is no answer. A JSON number is never a version.

use std::cmp::Ordering;

use serde_json::Value;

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
    compare_operands(
        Operand::render(text, lookup)?,
        how,
        Operand::render(right, lookup)?,
    )
}

/// One side of a comparison.
#[derive(Debug, Clone)]
pub struct Operand {
    pub text: String,
    /// True if a program printed it as a JSON number.
    pub is_number: bool,
}

impl Operand {
    /// A number in the inventory does not count as one, because YAML makes a number of the version `10.11`.
    fn render(text: &Text, lookup: &dyn Lookup) -> Result<Self, RenderError> {
        let name = template::between_braces(text.as_str().trim());
        let path: Vec<&str> = name.unwrap_or_default().split('.').collect();
        Ok(Self {
            text: template::render(text, lookup)?,
            is_number: matches!(path[..], ["outputs" | "inputs", ..])
                && matches!(lookup.get(&path), Ok(Value::Number(_))),
        })
    }

    pub fn compare(&self, other: &Self) -> Comparison {
        let order = compare_values(&self.text, &other.text);
        match (order, self.decimal(), other.decimal()) {
            (Comparison::Ambiguous { .. } | Comparison::Unordered, Some(left), Some(right))
                if self.is_number || other.is_number =>
            {
                Comparison::Ordered(left.total_cmp(&right))
            }
            _ => order,
        }
    }

    fn decimal(&self) -> Option<f64> {
        if self.is_number {
            // It may have an exponent.
            self.text.parse().ok()
        } else {
            parse_decimal(self.text.trim())
        }
    }
}

impl From<&str> for Operand {
    fn from(text: &str) -> Self {
        Self {
            text: text.to_owned(),
            is_number: false,
        }
    }
}

/// As [`compare_texts`], for values without placeholders.
pub(crate) fn compare_operands(
    left: Operand,
    how: CompareOp,
    right: Operand,
) -> Result<bool, RenderError> {
    match left.compare(&right) {
        Comparison::Ordered(order) => Ok(how.accepts(order)),
        Comparison::Ambiguous { decimals, versions }
            if how.accepts(decimals) == how.accepts(versions) =>
        {
            Ok(how.accepts(decimals))
        }
        Comparison::Ambiguous { .. } => Err(RenderError::Ambiguous {
            found: left.text,
            than: right.text,
        }),
        Comparison::Unordered => Err(RenderError::NotComparable {
            found: left.text,
            than: right.text,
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

/// The result of comparing two values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Comparison {
    Ordered(Ordering),
    /// Both can be decimals or versions, and the two orders differ.
    Ambiguous {
        decimals: Ordering,
        versions: Ordering,
    },
    /// Their types differ, or one has no order.
    Unordered,
}

/// Compares two values.
pub fn compare_values(left: &str, right: &str) -> Comparison {
    let (left, right) = (left.trim(), right.trim());
    if let (Ok(left), Ok(right)) = (left.parse::<i128>(), right.parse::<i128>()) {
        return Comparison::Ordered(left.cmp(&right));
    }
    let versions = release::parse(left).zip(release::parse(right));
    let versions = versions.map(|(left, right)| left.cmp(&right));
    let decimals = parse_decimal(left).zip(parse_decimal(right));
    if let Some(decimals) = decimals.and_then(|(left, right)| left.partial_cmp(&right)) {
        let are_versions = is_decimal_or_version(left) && is_decimal_or_version(right);
        return match versions.filter(|versions| are_versions && *versions != decimals) {
            Some(versions) => Comparison::Ambiguous { decimals, versions },
            None => Comparison::Ordered(decimals),
        };
    }
    // Times come first, because `1.5h` is also a version with a suffix.
    if let (Ok(left), Ok(right)) = (duration::parse(left), duration::parse(right)) {
        return Comparison::Ordered(left.cmp(&right));
    }
    versions.map_or(Comparison::Unordered, Comparison::Ordered)
}

/// True for a text such as `10.6`. A sign makes it a decimal, and so does a zero as in `0.05`: versions that are
/// written like that have a fixed width, and then both orders agree.
pub(crate) fn is_decimal_or_version(text: &str) -> bool {
    let is_padded = text
        .split_once('.')
        .is_some_and(|(_, fraction)| fraction.len() > 1 && fraction.starts_with('0'));
    !is_padded && parse_decimal(text).is_some() && release::parse(text).is_some()
}

/// Says how to write a text such as `10.6` so that it has only one meaning.
pub fn disambiguation_advice(text: &str) -> String {
    let text = text.trim();
    format!("write `{text}.0` for a version, or `+{text}` for a decimal number")
}

fn parse_decimal(text: &str) -> Option<f64> {
    let digits = text.strip_prefix(['-', '+']).unwrap_or(text);
    let is_plain = digits.starts_with(|char: char| char.is_ascii_digit())
        && digits
            .chars()
            .all(|char| char.is_ascii_digit() || char == '.');
    text.parse().ok().filter(|_| is_plain)
}
