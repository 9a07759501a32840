//! The preview of an action.

use super::Finding;

/// The preview of an action. Making it changes nothing.
#[derive(Debug, Clone, PartialEq)]
pub struct ActionPrediction {
    /// The expected result, in one sentence.
    pub summary: String,
    /// Further lines: a diff, paths or commands.
    pub details: Vec<String>,
    /// Whether the action is possible now.
    pub possible: Finding,
}

impl ActionPrediction {
    /// Creates a preview. The summary starts with the word “would”.
    pub fn new(possible: Finding, summary: impl Into<String>) -> Self {
        Self {
            summary: summary.into(),
            details: Vec::new(),
            possible,
        }
    }

    #[must_use]
    pub fn with_details(mut self, details: Vec<String>) -> Self {
        self.details = details;
        self
    }
}
