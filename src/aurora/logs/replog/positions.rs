//! Ranges of log positions.
//!
//! A log can have a gap of billions of positions, so sets are stored as ranges. Counts stop at the maximum
//! instead of overflowing.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Positions `first..=last`.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub struct PositionSpan {
    /// First position.
    pub first: u64,
    /// Last position, inclusive.
    pub last: u64,
}

impl PositionSpan {
    /// Every position.
    pub const ALL: Self = Self::new(0, u64::MAX);

    pub const fn new(first: u64, last: u64) -> Self {
        Self { first, last }
    }

    /// Creates the range of a single position.
    pub const fn single(position: u64) -> Self {
        Self::new(position, position)
    }

    /// Returns whether a position is in the range.
    pub fn contains(self, position: u64) -> bool {
        (self.first..=self.last).contains(&position)
    }

    /// Returns the number of positions.
    pub fn count(self) -> u64 {
        self.last
            .saturating_sub(self.first)
            .saturating_add(u64::from(self.first <= self.last))
    }
}

impl std::fmt::Display for PositionSpan {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if self.first == self.last {
            write!(f, "{}", self.first)
        } else {
            write!(f, "{}..{}", self.first, self.last)
        }
    }
}

/// Returns the ranges that cover these ascending positions. Ignores a position that is not higher than the
/// previous one.
pub fn spans_of(ascending: impl IntoIterator<Item = u64>) -> Vec<PositionSpan> {
    let mut spans: Vec<PositionSpan> = Vec::new();
    for position in ascending {
        match spans.last_mut() {
            Some(span) if position <= span.last => {}
            Some(span) if span.last.checked_add(1) == Some(position) => span.last = position,
            _ => spans.push(PositionSpan::single(position)),
        }
    }
    spans
}

/// Positions in almost ascending order, stored as ranges.
#[derive(Default)]
pub(crate) struct PositionSet {
    spans: Vec<PositionSpan>,
}

/// Maximum number of unjoined ranges.
const UNJOINED_MAX: usize = 4_000_000;

impl PositionSet {
    pub fn add(&mut self, position: u64) {
        match self.spans.last_mut() {
            Some(span) if span.contains(position) => {}
            Some(span) if span.last.checked_add(1) == Some(position) => span.last = position,
            _ => {
                if self.spans.len() >= UNJOINED_MAX {
                    self.spans = union(std::mem::take(&mut self.spans));
                }
                self.spans.push(PositionSpan::single(position));
            }
        }
    }

    /// Returns the ranges, sorted and joined.
    pub fn finish(self) -> Vec<PositionSpan> {
        union(self.spans)
    }
}

/// Returns the parts of `range` that are not in `excluded`, which must be sorted and without overlap.
pub fn subtract(range: PositionSpan, excluded: &[PositionSpan]) -> Vec<PositionSpan> {
    if range.first > range.last {
        return Vec::new();
    }
    let mut remaining = Vec::new();
    let mut next = range.first;
    for span in excluded
        .iter()
        .filter(|span| span.last >= range.first && span.first <= range.last)
    {
        if span.first > next {
            remaining.push(PositionSpan::new(next, span.first - 1));
        }
        match span.last.checked_add(1) {
            Some(after) => next = next.max(after),
            None => return remaining,
        }
    }
    if next <= range.last {
        remaining.push(PositionSpan::new(next, range.last));
    }
    remaining
}

/// Returns the parts of all these ranges that are not in `excluded`, which must be sorted and without overlap.
pub(crate) fn subtract_from_all(
    spans: &[PositionSpan],
    excluded: &[PositionSpan],
) -> Vec<PositionSpan> {
    spans
        .iter()
        .flat_map(|span| subtract(*span, excluded))
        .collect()
}

/// Sorts and joins ranges.
pub(crate) fn union(mut spans: Vec<PositionSpan>) -> Vec<PositionSpan> {
    spans.retain(|span| span.first <= span.last);
    spans.sort_unstable();
    spans.dedup_by(|next, before| {
        let touches = next.first <= before.last.saturating_add(1);
        if touches {
            before.last = before.last.max(next.last);
        }
        touches
    });
    spans
}

/// Returns the number of positions in all ranges.
pub fn count_positions(spans: &[PositionSpan]) -> u64 {
    spans
        .iter()
        .fold(0, |sum: u64, span| sum.saturating_add(span.count()))
}

/// Describes positions, for example `1 position (140)`. The number is a parameter, because `spans` may be only
/// the first ones.
pub fn describe_with_count(number: u64, spans: &[PositionSpan]) -> String {
    let word = if number == 1 { "position" } else { "positions" };
    format!("{number} {word} ({})", describe_spans(spans))
}

/// Describes a complete list of ranges in the same way.
pub(crate) fn describe_counted(spans: &[PositionSpan]) -> String {
    describe_with_count(count_positions(spans), spans)
}

/// Describes the first ranges, and how many more there are.
pub fn describe_spans(spans: &[PositionSpan]) -> String {
    const SHOWN: usize = 4;
    let mut text: Vec<String> = spans.iter().take(SHOWN).map(ToString::to_string).collect();
    if spans.len() > SHOWN {
        text.push(format!("and {} more ranges", spans.len() - SHOWN));
    }
    text.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spans_subtract_and_count() {
        let excluded = spans_of([1, 2, 3, 7, 9]);
        assert_eq!(excluded.len(), 3);
        let remaining = subtract(PositionSpan { first: 0, last: 10 }, &excluded);
        assert_eq!(describe_spans(&remaining), "0, 4..6, 8, 10");
        assert_eq!(count_positions(&remaining), 6);
        assert_eq!(subtract(PositionSpan { first: 3, last: 2 }, &[]), []);
        let all = PositionSpan {
            first: 0,
            last: u64::MAX,
        };
        assert_eq!(all.count(), u64::MAX);
        assert_eq!(subtract(all, &[all]), []);
    }
}
