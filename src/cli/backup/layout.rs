//! Sections and tables of the output. Long ones are shortened, unless `--all` is given.

use crate::cli::page::Page;
use ::text::words;

/// Adds a line that says how many of `count` rows were not shown. `unlisted` more are not even in the report.
pub(super) fn rest(page: &mut Page, count: usize, shown: usize, unlisted: u64) {
    let hidden = count.saturating_sub(shown) as u64;
    let hint = match (hidden, unlisted) {
        (0, 0) => return,
        (0, _) => "",
        (_, 0) => "; --all shows them",
        _ => "; --all shows some of them",
    };
    page.line(&format!(
        "  … {} more{hint}",
        words::grouped(hidden + unlisted)
    ));
}

/// Begins a section of a page.
pub(super) fn heading(page: &mut Page, title: &str) {
    page.blank();
    page.line(title);
}

/// Begins a section whose title ends with a number of entries.
pub(super) fn counted_heading(page: &mut Page, title: &str, count: u64) {
    heading(page, &format!("{title} ({})", words::grouped(count)));
}

/// Returns a cell for a value that may be unknown.
pub(super) fn cell<T>(value: Option<T>, show: impl Fn(T) -> String) -> String {
    value.map_or_else(|| "?".to_owned(), show)
}

/// Returns a table that has only these column names.
pub(super) fn table_of(columns: &[&str]) -> Vec<Vec<String>> {
    vec![columns.iter().map(|name| (*name).to_owned()).collect()]
}
