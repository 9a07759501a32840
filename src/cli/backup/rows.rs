//! Sections and tables of the output. Long ones are shortened, unless `--all` is given.

use crate::cli::page::Page;
use ::text::words;

/// Says how many of `count` rows were not shown. `unlisted` more are not even in the report.
pub(super) fn rest(page: &mut Page, count: usize, shown: usize, unlisted: u64) {
    let more = count.saturating_sub(shown) as u64 + unlisted;
    if more > 0 {
        page.line(&format!(
            "  … {} more; --all shows them",
            words::grouped(more)
        ));
    }
}

/// Begins a section of a page.
pub(super) fn heading(page: &mut Page, title: &str) {
    page.blank();
    page.line(title);
}

/// Returns a table that has only these column names.
pub(super) fn table_of(columns: &[&str]) -> Vec<Vec<String>> {
    vec![columns.iter().map(|name| (*name).to_owned()).collect()]
}
