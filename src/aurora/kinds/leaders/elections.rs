//! `elections`: lists who led when, according to the logs of all hosts.

use crate::{
    leaders::leadership::LeadershipOutputs,
    log::earlier_outputs::{combine_with_watched, elections_in, log_summaries},
    outputs::LogLinesOutputs,
};
use actions::prelude::*;
use aurora::backups::words;
use logs::{
    logscan::{LeaderEnd, LeaderTerm, count_recent_elections, judge_leadership},
    replog::verdict::LeaderStability,
};

fields! {
    /// Shows who led when, and why each leadership ended, from every host's `log_lines`.
    ///
    /// Outputs:
    /// - `leadership`: `stable`, `flapping`, `not_registering` or `unknown`
    /// - `recent`: the number of elections in the last hour of the logs
    /// - `leader`: the host that was elected last
    /// - `story`: one line for each leadership
    pub struct Elections {
        /// The register with each host's `log_lines` outputs.
        pub logs: String,
        /// The register with the outputs of `leadership`, if the leader was watched.
        pub watched: Option<String> = default,
    }
}

output_words! {
    StabilityWord for LeaderStability {
        Stable = "stable",
        Flapping = "flapping",
        NotRegistering = "not_registering",
        Unknown = "unknown",
    }
}

outputs! {
    struct Outputs {
        leadership: Option<LeaderStability> as StabilityWord,
        recent: u64,
        leader: String,
        story: Vec<String>,
        page: Vec<String>,
    }
}

impl Spec for Elections {
    fn outputs(&self) -> OutputType {
        OutputType::of::<Outputs>()
    }

    fn describe(&self) -> String {
        format!("show who led when, from `{}`", self.logs)
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<LogLinesOutputs>([&self.logs]),
            read_as::<LeadershipOutputs>(&self.watched),
        ]
        .concat()
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts {
            needs_own_stops: true,
            ..KindFacts::default()
        }
    }
}

/// Maximum number of listed leaderships.
const TIMELINE_MAX: usize = 40;

impl Probe for Elections {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        if !context.has_register(&self.logs) {
            return Err(format!("{} has no result yet", self.logs));
        }
        let mut elections: Vec<(&HostName, LeaderTerm)> = Vec::new();
        for (host, outputs) in context.results(&self.logs) {
            for election in elections_in(context, &outputs) {
                elections.push((host, election));
            }
        }
        elections.sort_by_key(|(_, election)| election.started_ms);
        let summaries = log_summaries(context, &self.logs);
        let (by_logs, _) = judge_leadership(&summaries);
        let leadership = combine_with_watched(by_logs, context, self.watched.as_ref());
        let recent = count_recent_elections(&summaries);

        let mut timeline = timeline_lines(&elections);
        if let Some(LeadershipOutputs { says, .. }) = context.optional_result(self.watched.as_ref())
        {
            timeline.push(format!("ZooKeeper, watched: {says}"));
        }
        let leader = phrase("", elections.last().map(|(host, _)| host), "");
        let headline = match leadership {
            LeaderStability::Stable => "one stable leader",
            LeaderStability::Flapping => "the leader keeps changing",
            LeaderStability::NotRegistering => {
                "leaders stop because they cannot register with Mesos"
            }
            LeaderStability::Unknown => "the leader is unknown",
        };
        let message = format!(
            "{headline}: {} elections in the logs of {} hosts, {recent} of them recent",
            elections.len(),
            summaries.len()
        );
        let outputs = Outputs {
            leadership: Some(leadership),
            recent,
            leader,
            story: timeline.clone(),
            page: timeline.clone(),
        };
        Ok(Report::passes(message)
            .with_details(timeline)
            .with_outputs(outputs.into()))
    }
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
