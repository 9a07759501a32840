//! Findings about a log: a stable code, severity, place, positions and a sentence.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::positions::{PositionSpan, describe_spans};

/// How serious a finding is.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum FindingSeverity {
    /// Normal, but worth knowing.
    Info,
    /// Not damage itself, but unusual, or it can lead to damage.
    Warning,
    /// Data is lost or wrong, or would be lost if a replica opened the log.
    Damage,
}

/// One finding. The serialized form is a contract: `code` is stable, `message` is for people.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LogFinding {
    /// Stable code: lower case, words joined with dashes.
    pub code: String,
    /// Severity.
    pub severity: FindingSeverity,
    /// File name in the directory, if the finding is about one file.
    pub file: Option<String>,
    /// Byte offset in that file, if known.
    pub offset: Option<u64>,
    /// Affected positions; at most [`MAX_SPANS`] spans.
    pub positions: Vec<PositionSpan>,
    /// One sentence.
    pub message: String,
}

/// Maximum number of spans per finding, so that a report stays readable.
pub const MAX_SPANS: usize = 64;

/// Keeps the first [`MAX_SPANS`] spans.
pub(crate) fn limit_spans(mut spans: Vec<PositionSpan>) -> Vec<PositionSpan> {
    spans.truncate(MAX_SPANS);
    spans
}

/// Maximum number of findings per directory: enough for a badly damaged table.
pub const FINDINGS_MAX: usize = 1000;

impl LogFinding {
    /// Creates a finding without a place.
    pub fn new(code: &str, severity: FindingSeverity, message: impl Into<String>) -> Self {
        Self {
            code: code.to_owned(),
            severity,
            file: None,
            offset: None,
            positions: Vec::new(),
            message: message.into(),
        }
    }

    pub(crate) fn damage(code: &str, message: impl Into<String>) -> Self {
        Self::new(code, FindingSeverity::Damage, message)
    }

    pub(crate) fn warning(code: &str, message: impl Into<String>) -> Self {
        Self::new(code, FindingSeverity::Warning, message)
    }

    pub(crate) fn info(code: &str, message: impl Into<String>) -> Self {
        Self::new(code, FindingSeverity::Info, message)
    }

    pub fn is_damage(&self) -> bool {
        self.severity == FindingSeverity::Damage
    }

    /// Sorts findings, the most serious first.
    pub fn sort(findings: &mut [Self]) {
        findings.sort_by_key(|finding| std::cmp::Reverse(finding.severity));
    }

    /// Adds the file.
    #[must_use]
    pub fn in_file(mut self, file: &str) -> Self {
        self.file = Some(file.to_owned());
        self
    }

    /// Adds the byte offset.
    #[must_use]
    pub fn at_offset(mut self, offset: u64) -> Self {
        self.offset = Some(offset);
        self
    }

    /// Returns code, place and sentence in one line. Adds the positions if the sentence does not contain them.
    pub fn describe(&self) -> String {
        let place = match (&self.file, self.offset) {
            (Some(file), Some(offset)) => format!(" in {file} at {offset}"),
            (Some(file), None) => format!(" in {file}"),
            (None, _) => String::new(),
        };
        let spans = describe_spans(&self.positions);
        let positions = match self.positions.as_slice() {
            all if all.is_empty() || self.mentions(&spans) => String::new(),
            [only] if only.first == only.last => format!(" (position {spans})"),
            _ => format!(" (positions {spans})"),
        };
        format!("{}{place}: {}{positions}", self.code, self.message)
    }

    /// Returns whether the sentence contains these spans as separate words.
    fn mentions(&self, spans: &str) -> bool {
        self.message.match_indices(spans).any(|(start, matched)| {
            let (before, _) = self.message.split_at(start);
            let (_, after) = self.message.split_at(start + matched.len());
            // A full stop ends the sentence, unless another one follows: then it is part of a span.
            !before.ends_with(|char: char| char.is_ascii_alphanumeric() || char == '.')
                && !after.starts_with("..")
                && !after.starts_with(|c: char| c.is_alphanumeric())
        })
    }

    /// Adds the affected positions.
    #[must_use]
    pub fn with_positions(mut self, spans: &[PositionSpan]) -> Self {
        self.positions = spans.iter().copied().take(MAX_SPANS).collect();
        self
    }
}

/// A list of at most [`FINDINGS_MAX`] findings.
#[derive(Default)]
pub(crate) struct Findings {
    list: Vec<LogFinding>,
    dropped: u64,
}

impl Findings {
    pub fn push(&mut self, finding: LogFinding) {
        if self.list.len() >= FINDINGS_MAX {
            self.dropped += 1;
            // Damage replaces a less serious finding if the list is full.
            let less_serious = self.list.iter().rposition(|other| !other.is_damage());
            let Some(index) = less_serious.filter(|_| finding.is_damage()) else {
                return;
            };
            self.list.remove(index);
        }
        self.list.push(finding);
    }

    /// Adds the hidden positions to findings about files that list the other files: damage there can hide
    /// anything.
    pub fn add_hidden_positions(&mut self, hidden: &[PositionSpan]) {
        for finding in &mut self.list {
            let file = finding.file.as_deref().unwrap_or_default();
            if finding.is_damage()
                && finding.positions.is_empty()
                && (file == "CURRENT" || file.starts_with("MANIFEST-"))
            {
                finding.positions = hidden.iter().copied().take(MAX_SPANS).collect();
            }
        }
    }

    pub fn append(&mut self, other: Self) {
        self.dropped += other.dropped;
        for finding in other.list {
            self.push(finding);
        }
    }

    /// Returns all findings, the most serious first.
    pub fn finish(mut self) -> Vec<LogFinding> {
        if self.dropped > 0 {
            self.list.push(LogFinding::warning(
                "limit-findings",
                format!("{} more findings are not listed", self.dropped),
            ));
        }
        LogFinding::sort(&mut self.list);
        self.list
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_description_names_each_position_once() {
        let found = |message: &str, spans: &[PositionSpan]| {
            LogFinding::new("c", FindingSeverity::Damage, message)
                .in_file("f")
                .at_offset(7)
                .with_positions(spans)
                .describe()
        };
        let span = |first, last| PositionSpan { first, last };
        for (message, spans, expected) in [
            ("is bad", vec![], "c in f at 7: is bad"),
            (
                "is bad",
                vec![span(3, 3)],
                "c in f at 7: is bad (position 3)",
            ),
            ("costs 3", vec![span(3, 3)], "c in f at 7: costs 3"),
            (
                "position 3 is bad",
                vec![span(3, 3)],
                "c in f at 7: position 3 is bad",
            ),
            (
                "33 bytes, not 3.",
                vec![span(3, 3)],
                "c in f at 7: 33 bytes, not 3.",
            ),
            (
                "13 bytes, or 3..4",
                vec![span(3, 3)],
                "c in f at 7: 13 bytes, or 3..4 (position 3)",
            ),
            (
                "costs (3..4, 9)",
                vec![span(3, 4), span(9, 9)],
                "c in f at 7: costs (3..4, 9)",
            ),
            (
                "is bad",
                vec![span(3, 4), span(9, 9)],
                "c in f at 7: is bad (positions 3..4, 9)",
            ),
        ] {
            assert_eq!(found(message, &spans), expected);
        }
    }
}
