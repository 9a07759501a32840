//! Lists who led when, according to the logs of all hosts.

use crate::{
    leaders::leadership::LeadershipOutputs,
    log::earlier_outputs::{elections_in, log_summaries},
};
use actions::prelude::*;
use aurora::backups::words;
use logs::{
    logscan::{LeaderEnd, LeaderTerm, count_recent_elections},
    replog::verdict::LeaderStability,
};

/// Maximum number of listed leaderships.
const TIMELINE_MAX: usize = 40;

/// Returns a headline, and a line for each leadership. `logs` and `watched` are the registers of `log_lines` and
/// `leadership`.
pub(crate) fn describe(
    context: &Context<'_>,
    leadership: LeaderStability,
    logs: &str,
    watched: Option<&String>,
) -> Vec<String> {
    let mut elections: Vec<(&HostName, LeaderTerm)> = Vec::new();
    for (host, outputs) in context.results(logs) {
        for election in elections_in(context, &outputs) {
            elections.push((host, election));
        }
    }
    elections.sort_by_key(|(_, election)| election.started_ms);
    let summaries = log_summaries(context, logs);
    let headline = match leadership {
        LeaderStability::Stable => "one stable leader",
        LeaderStability::Flapping => "the leader keeps changing",
        LeaderStability::NotRegistering => "leaders stop because they cannot register with Mesos",
        LeaderStability::Unknown => "the leader is unknown",
    };
    let mut lines = vec![format!(
        "{headline}: {} elections in the logs of {} hosts, {} of them recent",
        elections.len(),
        summaries.len(),
        count_recent_elections(&summaries)
    )];
    lines.extend(timeline_lines(&elections));
    if let Some(LeadershipOutputs { says, .. }) = context.optional_result(watched) {
        lines.push(format!("ZooKeeper, watched: {says}"));
    }
    lines
}

/// Returns the newest leaderships, one per line, oldest first.
fn timeline_lines(elections: &[(&HostName, LeaderTerm)]) -> Vec<String> {
    elections
        .iter()
        .enumerate()
        .skip(elections.len().saturating_sub(TIMELINE_MAX))
        .map(|(index, (host, election))| {
            // Only the newest leader can still lead.
            let without_end = if index + 1 == elections.len() {
                "still leads"
            } else {
                "its log does not show its end"
            };
            election_line(host, election, without_end)
        })
        .collect()
}

/// Describes one leadership; `without_end` is the text if it has no end.
fn election_line(host: &HostName, election: &LeaderTerm, without_end: &str) -> String {
    let started = election
        .started_ms
        .and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok())
        .map_or_else(
            || "at an unknown time".to_owned(),
            |at| at.strftime("%Y-%m-%d %H:%M:%S UTC").to_string(),
        );
    let lasted = match (election.started_ms, election.ended_ms) {
        (Some(started), Some(ended)) => {
            format!(
                " for {}",
                words::duration(u64::try_from(ended.saturating_sub(started)).unwrap_or(0))
            )
        }
        _ => String::new(),
    };
    let end = match election.end {
        None => without_end,
        Some(LeaderEnd::Commit) => "ended by a commit",
        Some(LeaderEnd::Quit) => "was told to quit",
        Some(LeaderEnd::RegistrationTimeout) => "ended: Mesos did not register it in time",
        Some(LeaderEnd::LostLeadership) => "ended: lost its ZooKeeper session or ballot",
        Some(LeaderEnd::AutomaticFailover) => "ended: its leading timer ran out",
        Some(LeaderEnd::ContentCorrupt) => "ended: the content of the log is corrupt",
        Some(LeaderEnd::LogFailed) => "ended: a write or read of the log failed",
        Some(LeaderEnd::MesosError) => "ended: Mesos refused the framework",
        Some(LeaderEnd::OutOfMemory) => "ended: too little memory",
        Some(LeaderEnd::Exception) => "ended by an error",
        Some(LeaderEnd::Shutdown) => "shut down normally",
        Some(LeaderEnd::Unexplained) => "ended before it registered, for an unknown reason",
        Some(LeaderEnd::Died) => "crashed or was killed",
    };
    let empty = text_if(election.empty_state, ", with an EMPTY state");
    format!("{started} {host} led{lasted}{empty}, {end}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_newest_leader_still_leads() {
        let led = |started_ms| LeaderTerm {
            file: String::new(),
            line: 1,
            ended_at: None,
            started_ms: Some(started_ms),
            registered: true,
            ended_ms: None,
            end: None,
            snapshot: None,
            empty_state: false,
            committed_nothing: false,
        };
        let [s1, s2] = ["s1", "s2"].map(|name| HostName(name.to_owned()));
        let lines = timeline_lines(&[(&s1, led(0)), (&s2, led(60_000))]);
        assert_eq!(
            lines,
            [
                "1970-01-01 00:00:00 UTC s1 led, its log does not show its end",
                "1970-01-01 00:01:00 UTC s2 led, still leads"
            ]
        );
    }
}
