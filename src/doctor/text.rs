//! Prints the results of `doctor` in 80 columns, problems first. Hosts with the same result share a row.

use std::{collections::BTreeSet, fmt::Write as _};

use super::{
    NOT_CHECKED,
    check_up::{CheckKind, CheckRow, CheckState, CheckUp, Readiness, RowReason},
};
use driver::page::TextPage;
use text::words;

/// Columns of a check's name.
const NAME_WIDTH: usize = 14;
const WARNING_MARK: char = '!';

pub fn text(check_up: &CheckUp) -> String {
    let mut page = TextPage::default();
    let (cluster, all) = (&check_up.cluster, check_up.rows.len());
    let [bad, unknown, good] = [CheckState::NotWell, CheckState::Unknown, CheckState::Well]
        .map(|state| check_up.count(state));
    let is_warning = |row: &CheckRow| row.reason == Some(RowReason::Warning);
    let headline = match check_up.state {
        CheckState::Well if check_up.rows.iter().any(is_warning) => {
            format!("{cluster}: healthy, all {all} checks pass; read the warnings")
        }
        CheckState::Well => format!("{cluster}: healthy, all {all} checks pass"),
        CheckState::Unknown => format!("{cluster}: {unknown} of {all} checks are unknown"),
        CheckState::NotWell => {
            format!("{cluster}: NOT HEALTHY. To fix: {bad}; unknown: {unknown}; good: {good}")
        }
    };
    page.hanging("", &headline);
    let is_urgent = |row: &CheckRow| row.reason == Some(RowReason::DataOnlyOpen);
    let urgent: Vec<&CheckRow> = check_up.rows.iter().filter(|row| is_urgent(row)).collect();
    for (row, hosts) in merged(&urgent) {
        page.blank();
        write_row('✗', row, &hosts, &mut page);
    }
    let is_session =
        |row: &CheckRow| row.check == CheckKind::Session && row.state != CheckState::Well;
    write_sessions(check_up, is_session, &mut page);
    let comes_first = |row: &CheckRow| is_urgent(row) || is_session(row);
    for (state, mark) in [
        (CheckState::NotWell, '✗'),
        (CheckState::Unknown, '?'),
        (CheckState::Well, WARNING_MARK),
        (CheckState::Well, '✓'),
    ] {
        let (missed, rows): (Vec<&CheckRow>, Vec<&CheckRow>) = check_up
            .rows
            .iter()
            .filter(|row| row.state == state && !row.is_explained && !comes_first(row))
            .filter(|row| is_warning(row) == (mark == WARNING_MARK))
            .partition(|row| row.seen == NOT_CHECKED);
        let rows = merged(&rows);
        if !rows.is_empty() || !missed.is_empty() {
            page.blank();
        }
        // One line for all unknown checks of an unreachable host.
        let mut hosts: Vec<&str> = missed
            .iter()
            .filter_map(|row| row.host.as_deref())
            .collect();
        hosts.dedup();
        if !hosts.is_empty() {
            page.hanging(
                &format!("  {mark} {:<NAME_WIDTH$}", "all else"),
                &format!("{}: {NOT_CHECKED}", hosts.join(", ")),
            );
        }
        for (row, hosts) in rows {
            write_row(mark, row, &hosts, &mut page);
        }
    }
    if let Some(readiness) = &check_up.readiness {
        page.blank();
        page.hanging("", &cost(readiness));
        if !urgent.is_empty() {
            page.hanging("", "This does not count the deleted files. A recovery reads them after the stop, and may then lose less.");
        }
        page.hanging("", &readiness.restores.describe());
    }
    page.text().to_owned()
}

/// Adds the sessions that have left work, and the checks that they explain.
fn write_sessions(check_up: &CheckUp, is_meant: impl Fn(&CheckRow) -> bool, page: &mut TextPage) {
    for row in check_up.rows.iter().filter(|row| is_meant(row)) {
        page.blank();
        let mark = if row.state == CheckState::NotWell {
            '✗'
        } else {
            '?'
        };
        write_row(mark, row, &Vec::from_iter(row.host.as_deref()), page);
    }
    let explained = check_up.rows.iter().filter(|row| row.is_explained);
    let checks = explained.map(|row| row.check).collect::<BTreeSet<_>>();
    if !checks.is_empty() {
        let names: Vec<_> = checks.into_iter().map(CheckKind::label).collect();
        let text = format!(
            "These checks do not pass, which that session can explain: {}. Do not repair them one by one. `--json` has their results.",
            names.join(", ")
        );
        page.hanging(&" ".repeat(NAME_WIDTH + 4), &text);
    }
}

fn write_row(mark: char, row: &CheckRow, hosts: &[&str], page: &mut TextPage) {
    let hosts = if hosts.is_empty() {
        String::new()
    } else {
        format!("{}: ", hosts.join(", "))
    };
    let lead = format!("  {mark} {:<NAME_WIDTH$}", row.check.label());
    page.hanging(&lead, &format!("{hosts}{}", row.seen));
    if let Some(advice) = &row.mend {
        page.hanging(&format!("{}→ ", " ".repeat(NAME_WIDTH + 4)), advice);
    }
}

/// Tells what restoring the newest usable backup would cost.
fn cost(readiness: &Readiness) -> String {
    let Some(loss) = &readiness.loss else {
        let why = readiness.unknown.as_deref().unwrap_or("it was not checked");
        return format!("It is unknown what a restore would cost now: {why}.");
    };
    let tasks = match loss.kills {
        0 => "no running task".to_owned(),
        kills => words::count(kills, "running task"),
    };
    let at_least = if readiness.unknown.is_some() {
        "at least "
    } else {
        ""
    };
    let mut text = format!("Restoring the newest usable backup now would kill {at_least}{tasks}");
    if loss.new_jobs > 0 {
        let jobs = words::count(loss.new_jobs, "job");
        let _ = write!(text, ", and you would have to create {jobs} again");
    }
    let owners: Vec<&str> = loss
        .owners
        .iter()
        .map(|owner| owner.owner.as_str())
        .collect();
    if !owners.is_empty() {
        let _ = write!(text, ". Owners: {}", owners.join(", "));
    }
    if loss.jobs_without_owner > 0 {
        let jobs = words::count(loss.jobs_without_owner, "job");
        let _ = write!(text, ". The owner of {jobs} is unknown");
    }
    if let Some(why) = &readiness.unknown {
        let _ = write!(text, ". It may kill more: {why}");
    }
    text.push('.');
    text
}

/// Merges rows that differ only in their hosts.
fn merged<'a>(rows: &[&'a CheckRow]) -> Vec<(&'a CheckRow, Vec<&'a str>)> {
    let mut all: Vec<(&CheckRow, Vec<&str>)> = Vec::new();
    for row in rows {
        let same = all.iter_mut().find(|(other, _)| {
            other.check == row.check && other.seen == row.seen && other.mend == row.mend
        });
        match same {
            Some((_, hosts)) => hosts.extend(row.host.as_deref()),
            None => all.push((row, Vec::from_iter(row.host.as_deref()))),
        }
    }
    all.sort_by_key(|(row, _)| row.check);
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn problems_come_first_and_equal_rows_are_merged() {
        let row = |check, host: &str, state, summary: &str, advice: Option<&str>| CheckRow {
            check,
            host: Some(host.to_owned()),
            state,
            seen: summary.to_owned(),
            mend: advice.map(str::to_owned),
            reason: None,
            is_explained: false,
        };
        let check_up = CheckUp::new(
            "west",
            vec![
                row(CheckKind::Clock, "s1", CheckState::Well, "as here", None),
                row(CheckKind::Clock, "s2", CheckState::Well, "as here", None),
                row(
                    CheckKind::User,
                    "s2",
                    CheckState::NotWell,
                    "sudo\u{1b}[2J wants a password",
                    Some("let it ask for none"),
                ),
                row(
                    CheckKind::Version,
                    "s1",
                    CheckState::Unknown,
                    "no answer",
                    None,
                ),
            ],
        );
        assert_eq!(
            text(&check_up),
            "west: NOT HEALTHY. To fix: 1; unknown: 1; good: 2\n\n\
             \x20 ✗ user          s2: sudo wants a password\n\
             \x20                 → let it ask for none\n\n\
             \x20 ? release       s1: no answer\n\n\
             \x20 ✓ clock         s1, s2: as here\n"
        );
    }
}
