//! The table of a decision: a list that an earlier step has found.

use unicode_width::UnicodeWidthStr as _;

use crate::{
    content::pick_list,
    drawing::{doc::Doc, theme::TextRole},
};
use runbook::model::DecisionScreen;
use session::{RenderContext, State};
use text::compose::{JoinExt, only_if};

/// More hosts need a table.
const HOSTS_IN_A_LINE_MAX: usize = 7;

/// True if this page is too narrow for the table's texts.
pub fn is_cut(state: &State, decision: &DecisionScreen, doc: &Doc) -> bool {
    decision.table.as_ref().is_some_and(|table| {
        let entries = RenderContext::local(state).list_entries(&table.from, &table.list);
        let layout = pick_list::lay_out(doc.theme, &entries, &table.show, doc.remaining_width(2));
        !layout.shortened.is_empty()
    })
}

/// Adds each host with its first finding, side by side. Any other table gets two rows.
pub fn write_in_a_line(state: &State, decision: &DecisionScreen, doc: &mut Doc) {
    let Some(table) = &decision.table else { return };
    let entries = RenderContext::local(state).list_entries(&table.from, &table.list);
    if entries.len() > HOSTS_IN_A_LINE_MAX || table.show.first().is_none_or(|name| name != "host") {
        return write_decision_table(state, decision, 2, doc);
    }
    let mut line: Vec<(TextRole, String)> = Vec::new();
    for entry in &entries {
        let mark = only_if(!session::is_usable(entry), doc.theme.symbol("✗ ", "x "));
        let cells = table
            .show
            .iter()
            .take(2)
            .map(|name| pick_list::cell(entry, name));
        let text = doc.theme.clean_line(&cells.joined(" "));
        let used: usize = line.iter().map(|(_, part)| part.width()).sum();
        if used > 0 && used + mark.width() + text.width() > doc.text_width() {
            doc.line(true, std::mem::take(&mut line));
        }
        line.extend([
            (TextRole::Bad, mark.to_owned()),
            (TextRole::Plain, text + "   "),
        ]);
    }
    if !line.is_empty() {
        doc.line(true, line);
    }
}

/// Adds the table of the decision with at most this many rows. If all rows are wanted, each of them is followed by
/// the complete texts that did not fit into its line.
pub fn write_decision_table(
    state: &State,
    decision: &DecisionScreen,
    max_rows: usize,
    doc: &mut Doc,
) {
    let hint = if doc.key_prefix.is_empty() {
        "e shows all"
    } else {
        "the tab Affected has all"
    };
    write_table_rows(state, decision, max_rows, doc, hint);
}

/// As [`write_decision_table`]. `hint` says where the other rows are.
pub fn write_table_rows(
    state: &State,
    decision: &DecisionScreen,
    max_rows: usize,
    doc: &mut Doc,
    hint: &str,
) {
    let Some(table) = &decision.table else { return };
    let entries = RenderContext::local(state).list_entries(&table.from, &table.list);
    if entries.is_empty() {
        return;
    }
    // The hint would take the line of that row.
    let max_rows = if entries.len() - 1 == max_rows {
        entries.len()
    } else {
        max_rows
    };
    let layout = pick_list::lay_out(doc.theme, &entries, &table.show, doc.remaining_width(2));
    doc.fact(&layout.heading, "");
    for ((line, is_usable), cut) in layout.lines.iter().zip(&layout.full_texts).take(max_rows) {
        doc.text(pick_list::role(*is_usable), line);
        for (name, text) in cut.iter().filter(|_| max_rows == usize::MAX) {
            doc.fact(&format!("    {name}  "), text);
        }
    }
    let outputs = state
        .outputs
        .get(&table.from)
        .into_iter()
        .flat_map(|hosts| hosts.values());
    let omitted: u64 = outputs
        .filter_map(|outputs| outputs.get(format!("{}_omitted", table.list))?.as_u64())
        .sum();
    if omitted > 0 {
        let more = omitted + entries.len().saturating_sub(max_rows) as u64;
        doc.text(TextRole::Dim, &format!("  and {more} more"));
    } else if entries.len() > max_rows {
        doc.text(
            TextRole::Dim,
            &format!("  and {} more: {hint}", entries.len() - max_rows),
        );
    }
    doc.gap();
}
