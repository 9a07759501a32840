//! Lays out the checks of a decision: a grid by host, each check that has not passed, and the sum.

use unicode_width::UnicodeWidthStr as _;

use crate::{
    content::{model, proof_grid::ProofGrid},
    drawing::{compose::grouped, doc::Doc, theme::TextRole},
};
use runbook::model::{HostName, LOCAL};
use session::{Finding, ProofResult, Stamp};
use text::{
    compose::{only_if, phrase},
    words::count,
};

/// A page for the record has no `now`, because the record has its time.
pub fn write(grid: &ProofGrid<'_>, has_rows: bool, now: Option<Stamp>, doc: &mut Doc) {
    if has_rows && !grid.rows.is_empty() {
        write_rows(grid, doc);
    }
    for proof in &grid.open {
        let (finding, result) = match proof.result {
            ProofResult::Found(finding) => (finding, proof.message),
            ProofResult::Overridden => (Finding::Unknown, "overridden"),
            ProofResult::NotChecked => (Finding::Unknown, "not checked"),
        };
        doc.finding(
            "",
            finding,
            &format!("{}{}: {result}", proof.say, place(&proof.hosts)),
        );
    }
    let age = grid
        .oldest
        .zip(now)
        .map(|(oldest, now)| model::duration_in_seconds(now.since(oldest)));
    let when = phrase(" ", age, " ago");
    let sum = match (grid.passed as u64, grid.guards as u64) {
        (0, 0) => return,
        (0, guards) => format!("{} when you confirm.", count(guards, "check")),
        (passed, 0) => format!("{} passed{when}.", count(passed, "check")),
        (passed, guards) => format!(
            "{} passed{when}; {guards} more when you confirm.",
            count(passed, "check")
        ),
    };
    doc.text(TextRole::Dim, &sum);
}

fn place(hosts: &[&HostName]) -> String {
    only_if(
        hosts.iter().any(|host| host.as_str() != LOCAL),
        format!(" ({})", model::host_list(hosts)),
    )
}

fn write_rows(grid: &ProofGrid<'_>, doc: &mut Doc) {
    let theme = doc.theme;
    let hosts = grid.hosts();
    let heading = |host: &HostName| {
        let name = if host.as_str() == LOCAL {
            "all"
        } else {
            host.as_str()
        };
        format!("  {}", theme.clean_line(name))
    };
    let headings: String = hosts.iter().map(|host| heading(host)).collect();
    let widest = grid
        .rows
        .iter()
        .map(|row| row.label.width())
        .max()
        .unwrap_or(0);
    if doc.is_text || widest + headings.width() > doc.text_width() {
        return write_as_list(grid, doc);
    }
    doc.line(true, [(TextRole::Dim, " ".repeat(widest) + &headings)]);
    for row in &grid.rows {
        let label = (
            TextRole::Plain,
            format!("{:<widest$}", theme.clean_line(row.label)),
        );
        let cells = hosts.iter().map(|host| {
            let cell = row.cells.iter().find(|(on, _)| on == host);
            let (mark, role) = cell.map_or((' ', TextRole::Plain), |(_, finding)| {
                theme.finding(*finding)
            });
            (
                role,
                format!("{:<1$}", format!("  {mark}"), heading(host).width()),
            )
        });
        doc.line(true, [label].into_iter().chain(cells));
    }
}

/// For a screen reader, and for hosts whose names do not fit side by side.
fn write_as_list(grid: &ProofGrid<'_>, doc: &mut Doc) {
    for row in &grid.rows {
        for (finding, hosts) in grouped(row.cells.iter().map(|(host, finding)| (*finding, *host))) {
            let place = if doc.is_text || hosts.len() == 1 {
                place(&hosts)
            } else {
                format!(" ({} hosts)", hosts.len())
            };
            doc.finding("", finding, &format!("{}{place}", row.label));
        }
    }
}
