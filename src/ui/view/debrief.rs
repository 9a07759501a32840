//! The debrief of a drill.

use crate::drawing::{doc::Doc, theme::TextRole};

/// A paragraph after its label. An empty one is a gap.
#[derive(Debug, Clone)]
pub struct DebriefLine {
    pub label: String,
    pub text: String,
    pub role: TextRole,
}

pub fn write_page(lines: &[DebriefLine], doc: &mut Doc) {
    for line in lines {
        if line.text.is_empty() {
            doc.gap();
        } else {
            doc.labelled(&line.label, line.role, &line.text);
        }
    }
}
