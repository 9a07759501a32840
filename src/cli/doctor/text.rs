//! Prints the results of `doctor` in 80 columns, problems first. Hosts with the same result share a row.

use std::fmt::Write as _;

use super::NOT_LOOKED_AT;
use crate::cli::page::Page;
use crate::discovery::{CheckUp, Readiness, Row, State};
use ::text::words;

/// Columns of a check's name.
const NAME: usize = 14;

pub(super) fn text(check_up: &CheckUp) -> String {
    let mut page = Page::default();
    let (cluster, all) = (&check_up.cluster, check_up.rows.len());
    let [bad, unknown, good] =
        [State::NotWell, State::Unknown, State::Well].map(|state| check_up.count(state));
    let headline = match check_up.state {
        State::Well => format!("{cluster}: healthy, all {all} checks pass"),
        State::Unknown => format!("{cluster}: {unknown} of {all} checks are unknown"),
        State::NotWell => {
            format!("{cluster}: NOT HEALTHY. To fix: {bad}; unknown: {unknown}; good: {good}")
        }
    };
    page.words("", &headline);
    for (state, mark) in [
        (State::NotWell, '✗'),
        (State::Unknown, '?'),
        (State::Well, '✓'),
    ] {
        let (missed, rows): (Vec<&Row>, Vec<&Row>) = check_up
            .rows
            .iter()
            .filter(|row| row.state == state)
            .partition(|row| row.seen == NOT_LOOKED_AT);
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
            page.words(
                &format!("  {mark} {:<NAME$}", "all else"),
                &format!("{}: {NOT_LOOKED_AT}", hosts.join(", ")),
            );
        }
        for (row, hosts) in rows {
            let hosts = if hosts.is_empty() {
                String::new()
            } else {
                format!("{}: ", hosts.join(", "))
            };
            let lead = format!("  {mark} {:<NAME$}", row.check.words());
            page.words(&lead, &format!("{hosts}{}", row.seen));
            if let Some(advice) = &row.mend {
                page.words(&format!("{}→ ", " ".repeat(NAME + 4)), advice);
            }
        }
    }
    if let Some(readiness) = &check_up.readiness {
        page.blank();
        page.words("", &cost(readiness));
        page.words("", &readiness.restores.words());
    }
    page.text().to_owned()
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
    let mut text = format!("Restoring the newest backup now would kill {tasks}");
    if loss.unknown > 0 {
        let _ = write!(text, ", and {} more are unknown", loss.unknown);
    }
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
    text.push('.');
    text
}

/// Merges rows that differ only in their hosts.
fn merged<'a>(rows: &[&'a Row]) -> Vec<(&'a Row, Vec<&'a str>)> {
    let mut all: Vec<(&Row, Vec<&str>)> = Vec::new();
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
    use crate::discovery::Checked;

    #[test]
    fn what_has_to_be_mended_comes_first_and_equal_rows_are_one() {
        let row = |check, host: &str, state, summary: &str, advice: Option<&str>| Row {
            check,
            host: Some(host.to_owned()),
            state,
            seen: summary.to_owned(),
            mend: advice.map(str::to_owned),
        };
        let check_up = CheckUp::of(
            "west",
            vec![
                row(Checked::Clock, "s1", State::Well, "as here", None),
                row(Checked::Clock, "s2", State::Well, "as here", None),
                row(
                    Checked::User,
                    "s2",
                    State::NotWell,
                    "sudo\u{1b}[2J wants a password",
                    Some("let it ask for none"),
                ),
                row(Checked::Version, "s1", State::Unknown, "no answer", None),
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
