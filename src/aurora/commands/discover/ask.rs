//! Asks the user once for values that could not be seen.

use std::io::Write as _;

use serde_json::Value;

use crate::{
    aurora_commands::survey::{ClusterSurvey, SourceRank},
    discover::draft::MissingValue,
};
use driver::page::TextPage;

/// The answer that starts another search.
const SEARCH_AGAIN: &str = "r";

/// Asks for each value that is missing. An empty answer leaves it open. Returns false if the user wants another search.
pub(super) fn ask_missing_values(survey: &mut ClusterSurvey) -> anyhow::Result<bool> {
    let missing = survey.missing_values();
    if missing.is_empty() {
        return Ok(true);
    }
    let mut page = TextPage::default();
    for problem in survey.problems() {
        page.hanging("  ! ", &problem);
    }
    page.blank();
    page.line("These values could not be seen.");
    page.line("[Enter] skips a value, and marks it UNSEEN in the file.");
    page.line(&format!("{SEARCH_AGAIN} and [Enter] searches again."));
    let mut out = std::io::stderr();
    writeln!(out, "\n{}", page.text())?;
    for group in missing.chunk_by(|value, other| value.name == other.name) {
        let [
            MissingValue {
                name,
                meaning: what,
                ..
            },
            ..,
        ] = group
        else {
            continue;
        };
        let hosts: Vec<&str> = group
            .iter()
            .filter_map(|value| value.host.as_deref())
            .collect();
        let on = if hosts.is_empty() { "" } else { " on " };
        write!(out, "{name}{on}{}: {what}\n> ", hosts.join(", "))?;
        let mut line = String::new();
        if std::io::stdin().read_line(&mut line)? == 0 {
            break;
        }
        let answer = line.trim();
        if answer == SEARCH_AGAIN {
            return Ok(false);
        }
        let answer = answer.parse::<u64>().map_or(answer.into(), Value::from);
        let of_hosts = survey
            .schedulers
            .iter_mut()
            .filter(|scheduler| hosts.contains(&scheduler.name.as_str()))
            .map(|scheduler| &mut scheduler.facts);
        for facts in of_hosts.chain(hosts.is_empty().then_some(&mut survey.facts)) {
            facts.add(name, answer.clone(), "entered by you", SourceRank::User);
        }
    }
    Ok(true)
}
