//! Lays out the checks of a decision: a grid by host, each check that has not passed, and the sum.

use unicode_width::UnicodeWidthStr as _;

use crate::{
    content::{model, proof_grid::ProofGrid},
    drawing::{compose::grouped, doc::Doc, theme::TextRole},
};
use runbook::model::{HostName, LOCAL};
use session::{Finding, Proof, ProofResult, Stamp};
use text::{
    compose::{only_if, phrase},
    words::count,
};

/// A page for the record has no `now`, because the record has its time.
pub fn write(grid: &ProofGrid<'_>, has_rows: bool, now: Option<Stamp>, doc: &mut Doc) {
    if has_rows && !grid.rows.is_empty() {
        write_rows(grid, doc);
    }
    write_open(&grid.open, doc);
    let age = grid
        .oldest
        .zip(now)
        .map(|(oldest, now)| model::duration_in_seconds(now.since(oldest).max(1_000)));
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

/// The checks that have not passed. One cause gets one sentence. Checks without a result on the same hosts count as one
/// cause, although each words it in its own way.
fn write_open(open: &[Proof<'_>], doc: &mut Doc) {
    let by_cause = open.iter().map(|proof| {
        let (finding, result) = match proof.result {
            ProofResult::Found(finding) => (finding, proof.message),
            ProofResult::Overridden => (Finding::Unknown, "overridden"),
            ProofResult::NotChecked => (Finding::Unknown, "not checked"),
        };
        let has_no_result = proof.result == ProofResult::Found(Finding::Unknown);
        let cause = (finding, &proof.hosts, only_if(!has_no_result, result));
        (cause, (proof.say, result))
    });
    for ((finding, hosts, _), checks) in grouped(by_cause) {
        let Some((say, result)) = checks.first() else {
            continue;
        };
        let others = only_if(
            checks.len() > 1,
            format!(", and {}", count(checks.len() as u64 - 1, "other check")),
        );
        doc.finding(
            "",
            finding,
            &format!("{say}{others}{}: {result}", place(hosts)),
        );
    }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silent_host_gets_one_line_and_each_failure_its_own() {
        let (step, host) = ("stop".into(), HostName::from("s1"));
        let proof = |say, finding, message| Proof {
            step: &step,
            say,
            result: ProofResult::Found(finding),
            hosts: vec![&host],
            message,
            at: None,
            gate: 0,
        };
        let open = [
            proof("it runs", Finding::Unknown, "s1 is off"),
            proof("it leads", Finding::Unknown, "no connection"),
            proof("it is staged", Finding::Unknown, "s1 is off"),
            proof("its flags fit", Finding::Fails, "they are the usual ones"),
        ];
        let text = Doc::render_text(100, |doc| write_open(&open, doc));
        assert_eq!(text.trim().lines().count(), 2, "{text}");
        assert!(
            text.contains("it runs, and 2 other checks (s1): s1 is off"),
            "{text}"
        );
    }
}
