//! The differences between two texts.

use diffy::{DiffOptions, PatchFormatter};

/// The number of unchanged lines around a change in a diff.
const DIFF_CONTEXT: usize = 2;

/// Returns a unified diff. Empty if the texts are equal.
pub fn diff(before: &str, after: &str) -> String {
    let patch = DiffOptions::new()
        .set_context_len(DIFF_CONTEXT)
        .create_patch(before, after);
    let formatter = PatchFormatter::new().suppress_blank_empty(false);
    let text = formatter.fmt_patch(&patch).to_string();
    // The first two lines name the files.
    text.split_inclusive('\n').skip(2).collect()
}

/// Returns `current` without the lines' changes from `before` to `after`. `None` if it has changed next to them.
pub fn revert(before: &[u8], after: &[u8], current: &[u8]) -> Option<Vec<u8>> {
    diffy::merge_bytes(after, before, current).ok()
}
