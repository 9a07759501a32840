//! The end of a drill in its report: the debrief, and a chart of all drills.

use serde::Serialize;

use super::page::{Bar, ReportBlock};
use text::compose::only_if;
use text::words::duration;

/// A drill that is over.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct DrillSection {
    /// Everyone who took part.
    pub people: Vec<String>,
    /// The lines of the debrief.
    pub debrief: Vec<String>,
    /// This drill and others like it, oldest first.
    pub drills: Vec<ComparedDrill>,
}

/// One of the drills that are compared.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ComparedDrill {
    pub session: String,
    /// The date and the participants.
    pub label: String,
    /// The length of the outage. `null` if it is unknown or not over.
    pub outage_ms: Option<u64>,
    /// True if the cluster was still down at the end.
    pub still_down: bool,
    /// Lost tasks or revisions. `null` if unknown.
    pub lost: Option<u64>,
    #[serde(skip)]
    pub is_predicted: bool,
}

pub(super) fn write(drill: &DrillSection, session: &str, blocks: &mut Vec<ReportBlock>) {
    blocks.push(ReportBlock::Heading("Debrief".to_owned()));
    blocks.push(ReportBlock::Lines(drill.debrief.clone()));
    if drill.drills.len() < 2 {
        return;
    }
    blocks.push(ReportBlock::Heading(
        "Outage of each drill with this system".to_owned(),
    ));
    // Nothing is counted in drills on a system of the user.
    let is_counted = drill.drills.iter().any(|entry| entry.lost.is_some());
    let longest = drill
        .drills
        .iter()
        .filter_map(|entry| entry.outage_ms)
        .max();
    let bars = drill.drills.iter().map(|entry| {
        let outage = match entry.outage_ms {
            _ if entry.still_down => "still down at the end".to_owned(),
            Some(0) => "none".to_owned(),
            Some(ms) => duration(ms),
            None => "unknown".to_owned(),
        };
        let lost = match entry.lost {
            Some(lost) if entry.is_predicted => format!(", {lost} lost (predicted)"),
            Some(lost) => format!(", {lost} lost"),
            None if is_counted => ", loss unknown".to_owned(),
            None => String::new(),
        };
        let this = only_if(entry.session == session, " (this drill)");
        Bar {
            label: format!("{}{this}", entry.label),
            percent: entry
                .outage_ms
                .and_then(|ms| ms.saturating_mul(100).checked_div(longest?))
                .unwrap_or(0),
            value: format!("{outage}{lost}"),
        }
    });
    blocks.push(ReportBlock::Chart(bars.collect()));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drills_are_compared_by_their_outage() {
        let done = |session: &str, outage_ms, still_down| ComparedDrill {
            session: session.to_owned(),
            label: "2026-12-01, Ann".to_owned(),
            outage_ms,
            still_down,
            lost: Some(3),
            is_predicted: session == "c",
        };
        let drill = DrillSection {
            people: Vec::new(),
            debrief: vec!["DEBRIEF".to_owned()],
            drills: vec![
                done("a", Some(60_000), false),
                done("b", None, true),
                done("c", Some(15_000), false),
            ],
        };
        let mut blocks = Vec::new();
        write(&drill, "c", &mut blocks);
        let Some(ReportBlock::Chart(bars)) = blocks.last() else {
            panic!("{blocks:?}");
        };
        let shown: Vec<_> = bars
            .iter()
            .map(|bar| (bar.percent, bar.value.as_str()))
            .collect();
        assert_eq!(
            shown,
            [
                (100, "1m, 3 lost"),
                (0, "still down at the end, 3 lost"),
                (25, "15s, 3 lost (predicted)")
            ]
        );
        assert!(bars[2].label.ends_with("(this drill)"));
    }
}
