//! Sections and tables of the output. Long ones are shortened, unless `--all` is given.

use driver::page::TextPage;
use text::words;

/// Adds a line that says how many of `count` rows were not shown. `unlisted` more are not even in the report.
pub(super) fn add_hidden_count(page: &mut TextPage, count: usize, shown: usize, unlisted: u64) {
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
pub(super) fn add_heading(page: &mut TextPage, title: &str) {
    page.blank();
    page.line(title);
}

/// Begins a section whose title ends with a number of entries.
pub(super) fn add_counted_heading(page: &mut TextPage, title: &str, count: u64) {
    add_heading(page, &format!("{title} ({})", words::grouped(count)));
}

/// Returns a cell for a value that may be unknown.
pub(super) fn optional_cell<T>(value: Option<T>, show: impl Fn(T) -> String) -> String {
    value.map_or_else(|| "?".to_owned(), show)
}

/// Returns a table that has only these column names.
pub(super) fn table_with_header(columns: &[&str]) -> Vec<Vec<String>> {
    vec![columns.iter().map(|name| (*name).to_owned()).collect()]
}
