//! The preview of an action.

use super::Finding;

/// The preview of an action. Making it changes nothing.
#[derive(Debug, Clone, PartialEq)]
pub struct Prediction {
    /// The expected result, in one sentence.
    pub would: String,
    /// Further lines: a diff, paths or commands.
    pub details: Vec<String>,
    /// Whether the action is possible now.
    pub possible: Finding,
}

impl Prediction {
    /// Creates a preview. The summary starts with the word “would”.
    pub fn new(possible: Finding, summary: impl Into<String>) -> Self {
        Self {
            would: summary.into(),
            details: Vec::new(),
            possible,
        }
    }

    #[must_use]
    pub fn with(mut self, details: Vec<String>) -> Self {
        self.details = details;
        self
    }
}
