//! The history of leaders that ZooKeeper showed during a watch.
//!
//! The input is a sequence of readings with their times. A time without an answer is a gap, and the only conclusion
//! across it is whether the election node changed. The path's own counter shows changes between two readings. The
//! leader before the watch is unknown.

use std::collections::{BTreeSet, VecDeque};

use super::leader::{
    LeaderObservation, Roster, ServersetMember, ballot_host, by_ballots, by_members,
    leading_ballots, members,
};
use text::units::{
    Stamp,
    ensemble::{ServersetReading, Znode},
};

/// The largest number of spans. Older ones are deleted and counted.
const SPANS_MAX: usize = 500;
/// The longest name from a node that is shown, in characters.
const NAME_CHARS_MAX: usize = 60;

/// The state of the leadership.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LeaderStatus {
    /// One scheduler is advertised: it leads and is registered.
    Advertised(String),
    /// One scheduler leads by its election node, but is not advertised: it is isolated from Mesos, or not registered
    /// yet.
    Elected(String),
    /// There is no candidate.
    Nobody,
    /// More than one is advertised. Schedulers treat that like no leader.
    Several(Vec<String>),
    /// The node cannot be understood.
    Unclear(String),
    /// ZooKeeper did not answer.
    Unknown(String),
}

impl LeaderStatus {
    fn is_unknown(&self) -> bool {
        matches!(self, Self::Unknown(_))
    }

    /// Describes the state for the timeline.
    pub fn describe(&self) -> String {
        match self {
            Self::Advertised(name) => format!("{name} leads and is advertised"),
            Self::Elected(name) => {
                format!("{name} leads by its election node, but is not advertised")
            }
            Self::Nobody => "there is no candidate".to_owned(),
            Self::Several(names) => format!("several at once: {}", names.join(", ")),
            Self::Unclear(why) => format!("unclear: {why}"),
            Self::Unknown(why) => format!("not seen: {why}"),
        }
    }

    /// Describes the state in a few words.
    pub fn summary(&self) -> String {
        match self {
            Self::Advertised(name) => format!("{name} leads"),
            Self::Elected(name) => format!("{name} elected, not serving"),
            Self::Nobody => "nobody".to_owned(),
            Self::Unknown(why) => format!("unknown: {why}"),
            Self::Several(_) | Self::Unclear(_) => self.describe(),
        }
    }
}

/// A period in which the leadership did not change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaderSpan {
    pub status: LeaderStatus,
    /// The node that leads the election, if there is one.
    pub leading_node: Option<String>,
    /// The time of the first reading with this state.
    pub from: Stamp,
    /// False if the state may have begun before the first reading: at the beginning, and after a gap.
    pub is_start_known: bool,
    /// The time until which the state is certain.
    pub to: Stamp,
}

impl LeaderSpan {
    /// Uses the monotonic clock, because someone may set the wall clock.
    fn duration_ms(&self) -> u64 {
        self.to.mono_ms.saturating_sub(self.from.mono_ms)
    }
}

/// The readings, oldest first.
#[derive(Clone, Debug, Default)]
pub struct LeaderHistory {
    roster: Roster,
    endpoint: String,
    spans: VecDeque<LeaderSpan>,
    dropped: usize,
    /// The newest reading, to count changes: the path's creation, its counter, its nodes.
    last_reading: Option<(i64, i32, BTreeSet<String>)>,
    leading_node: Option<String>,
    elections: u32,
    missed_changes: u64,
    is_in_gap: bool,
}

impl LeaderHistory {
    /// Creates an empty history, with the schedulers' names and the endpoint that they advertise.
    pub fn new(roster: Roster, endpoint: &str) -> Self {
        Self {
            roster,
            endpoint: endpoint.to_owned(),
            ..Self::default()
        }
    }

    /// Adds a reading.
    pub fn record(&mut self, reading: &ServersetReading, at: Stamp) {
        match reading {
            ServersetReading::Unchanged => {
                if let Some(span) = self.spans.back_mut() {
                    span.to = at;
                }
            }
            ServersetReading::Failed(why) => {
                self.is_in_gap = true;
                let from = self.spans.back().map_or(at, |span| span.to);
                self.push(LeaderSpan {
                    status: LeaderStatus::Unknown(why.clone()),
                    leading_node: None,
                    from,
                    is_start_known: true,
                    to: at,
                });
            }
            ServersetReading::Missing => {
                self.last_reading = None;
                self.record_nodes(&[], at);
            }
            ServersetReading::Nodes {
                nodes,
                path_created: path_born,
                changes,
            } => {
                self.count_missed_changes(nodes, *path_born, *changes);
                self.record_nodes(nodes, at);
            }
        }
    }

    fn record_nodes(&mut self, nodes: &[Znode], at: Stamp) {
        let node = leading_ballots(nodes)
            .into_iter()
            .chain(members(nodes))
            .next()
            .map(|node| node.name.clone());
        let is_first = self.spans.iter().all(|span| span.status.is_unknown());
        if node.is_some() && node != self.leading_node {
            if !is_first {
                self.elections = self.elections.saturating_add(1);
            }
            self.leading_node.clone_from(&node);
        }
        let began = !(is_first || self.is_in_gap);
        self.is_in_gap = false;
        self.push(LeaderSpan {
            status: leader_status(nodes, &self.roster, &self.endpoint),
            leading_node: node,
            from: at,
            is_start_known: began,
            to: at,
        });
    }

    fn push(&mut self, new: LeaderSpan) {
        if let Some(last) = self.spans.back_mut() {
            let both_unknown = last.status.is_unknown() && new.status.is_unknown();
            if both_unknown || (last.status == new.status && last.leading_node == new.leading_node)
            {
                last.status = new.status;
                last.to = new.to;
                return;
            }
            // The state lasted until the next different reading, not only until the last equal one. Before a gap, this
            // is unknown.
            if new.is_start_known && !new.status.is_unknown() {
                last.to = new.from;
            }
        }
        if self.spans.len() >= SPANS_MAX {
            self.spans.pop_front();
            self.dropped += 1;
        }
        self.spans.push_back(new);
    }

    /// Counts created and deleted nodes that no reading saw. If the path was created again, the time before is
    /// unknown.
    fn count_missed_changes(&mut self, nodes: &[Znode], created: i64, changes: i32) {
        let names: BTreeSet<String> = nodes.iter().map(|node| node.name.clone()).collect();
        if let Some((old_created, old_changes, old_names)) = &self.last_reading
            && *old_created == created
        {
            let observed = names.symmetric_difference(old_names).count() as u64;
            let total = u64::try_from(changes.wrapping_sub(*old_changes)).unwrap_or(0);
            self.missed_changes = self
                .missed_changes
                .saturating_add(total.saturating_sub(observed));
        }
        self.last_reading = Some((created, changes, names));
    }

    /// The newest span.
    pub fn current(&self) -> Option<&LeaderSpan> {
        self.spans.back()
    }

    pub fn spans(&self) -> impl Iterator<Item = &LeaderSpan> {
        self.spans.iter()
    }

    /// Returns the number of different leading nodes that were seen.
    pub fn leader_count(&self) -> usize {
        let leading: BTreeSet<&String> = self
            .spans
            .iter()
            .filter_map(|span| span.leading_node.as_ref())
            .collect();
        leading.len()
    }

    /// Returns the schedulers' names, to add more.
    pub fn roster_mut(&mut self) -> &mut Roster {
        &mut self.roster
    }

    /// Returns how often another election node took the lead during the watch.
    pub fn elections(&self) -> u32 {
        self.elections
    }

    /// Returns how many creations and deletions of nodes no reading showed.
    pub fn missed_changes(&self) -> u64 {
        self.missed_changes
    }

    /// Returns how long ZooKeeper did not answer, in milliseconds.
    pub fn gap_ms(&self) -> u64 {
        let gaps = self.spans.iter().filter(|span| span.status.is_unknown());
        gaps.map(LeaderSpan::duration_ms).sum()
    }

    /// Returns a line for each span, the oldest first: when, who, how long.
    pub fn timeline(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if self.dropped > 0 {
            lines.push(format!("{} earlier changes were dropped", self.dropped));
        }
        lines.extend(self.spans.iter().map(describe_span));
        if self.missed_changes > 0 {
            lines.push(format!(
                "{} times a node was created or deleted between two checks",
                self.missed_changes
            ));
        }
        lines
    }
}

fn describe_span(span: &LeaderSpan) -> String {
    let time = jiff::Timestamp::from_millisecond(span.from.utc_ms);
    let time = time.map_or_else(
        |_| "at an unknown time".to_owned(),
        |time| time.strftime("%H:%M:%S%.3f UTC").to_string(),
    );

    let prefix = if span.is_start_known { "" } else { "already " };
    let node = span
        .leading_node
        .as_ref()
        .map_or_default(|name| format!(" ({})", truncate_name(name)));
    format!(
        "{time} {prefix}{}{node}, for {}",
        span.status.describe(),
        text::words::duration(span.duration_ms())
    )
}

/// Returns a name from a node in a form that is safe to show.
fn truncate_name(name: &str) -> String {
    name.chars().take(NAME_CHARS_MAX).collect()
}

/// Returns the state that these nodes show. Names that the roster does not know stay unchanged.
pub fn leader_status(nodes: &[Znode], roster: &Roster, endpoint: &str) -> LeaderStatus {
    match members(nodes).as_slice() {
        [] => election_status(nodes, roster),
        [node] => match (
            by_members(nodes, roster, endpoint),
            ServersetMember::parse(&node.data, endpoint),
        ) {
            (LeaderObservation::Leader(name), _) => LeaderStatus::Advertised(name),
            (LeaderObservation::NotInInventory(_), Some(member)) => {
                LeaderStatus::Advertised(address(&member))
            }
            // The name belongs to several schedulers, and the port is not known for all of them.
            (LeaderObservation::Unknown(_), Some(member)) if member.is_alive() => {
                LeaderStatus::Advertised(address(&member))
            }
            (LeaderObservation::Unknown(why), _) => LeaderStatus::Unclear(why),
            _ => LeaderStatus::Nobody,
        },
        several => {
            let names =
                several
                    .iter()
                    .map(|node| match ServersetMember::parse(&node.data, endpoint) {
                        Some(member) => address(&member),
                        None => truncate_name(&node.name),
                    });
            LeaderStatus::Several(names.collect())
        }
    }
}

fn address(member: &ServersetMember) -> String {
    format!("{}:{}", truncate_name(&member.host), member.port)
}

fn election_status(nodes: &[Znode], roster: &Roster) -> LeaderStatus {
    match by_ballots(nodes, roster) {
        LeaderObservation::Leader(name) => LeaderStatus::Elected(name),
        LeaderObservation::Nobody => LeaderStatus::Nobody,
        LeaderObservation::Several(names) => LeaderStatus::Several(names),
        LeaderObservation::NotInInventory(name) => LeaderStatus::Elected(truncate_name(&name)),
        LeaderObservation::Unknown(_) => match leading_ballots(nodes).as_slice() {
            [node] => LeaderStatus::Elected(
                ballot_host(node).map_or_else(|_| truncate_name(&node.name), truncate_name),
            ),
            several => LeaderStatus::Several(
                several
                    .iter()
                    .map(|node| truncate_name(&node.name))
                    .collect(),
            ),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::leader::RosterEntry;

    fn roster() -> Roster {
        let entry = |host: &str, alias: &str| RosterEntry {
            host: host.to_owned(),
            aliases: vec![alias.to_owned()],
            http_port: Some(8081),
        };
        Roster(vec![entry("s1", "10.0.0.1"), entry("s2", "10.0.0.2")])
    }

    fn node(name: &str, data: &str) -> Znode {
        Znode {
            name: name.to_owned(),
            data: data.as_bytes().to_vec(),
        }
    }

    fn member(number: u32, host: &str, port: u16, status: &str) -> Znode {
        let data = format!(
            r#"{{"serviceEndpoint":{{"host":"{host}","port":{port}}},"status":"{status}"}}"#
        );
        node(&format!("member_{number:010}"), &data)
    }

    #[test]
    fn nodes_determine_the_leader_status() {
        let lock = |number: u32, data: &str| {
            node(&format!("_c_{:x}-lock-{number:010}", 999 - number), data)
        };
        let latch = |number: u32| node(&format!("_c_{:x}-latch-{number:010}", 999 - number), "");
        let old =
            |number: u32, data: &str| node(&format!("singleton_candidate_{number:010}"), data);
        let name = |name: &str| name.to_owned();
        for (nodes, expected) in [
            (vec![], LeaderStatus::Nobody),
            (
                vec![node("log", "x"), node("_c_1-lock-x", "s1")],
                LeaderStatus::Nobody,
            ),
            (
                vec![lock(7, "S2."), lock(12, "s1")],
                LeaderStatus::Elected(name("s2")),
            ),
            (
                vec![old(9, "10.0.0.1"), old(10, "10.0.0.2")],
                LeaderStatus::Elected(name("s1")),
            ),
            (
                vec![old(9, "<unknown>")],
                LeaderStatus::Elected(name("singleton_candidate_0000000009")),
            ),
            (
                vec![latch(3), latch(4)],
                LeaderStatus::Elected(name("_c_3e4-latch-0000000003")),
            ),
            (
                vec![lock(7, "elsewhere")],
                LeaderStatus::Elected(name("elsewhere")),
            ),
            (
                vec![lock(7, "s1"), old(3, "10.0.0.2")],
                LeaderStatus::Several(vec![name("s2"), name("s1")]),
            ),
            (
                vec![lock(7, "s1"), old(3, "10.0.0.1")],
                LeaderStatus::Elected(name("s1")),
            ),
            (
                vec![lock(7, "s1"), member(8, "s1", 8081, "ALIVE")],
                LeaderStatus::Advertised(name("s1")),
            ),
            (
                vec![member(8, "10.0.0.2", 8081, "ALIVE")],
                LeaderStatus::Advertised(name("s2")),
            ),
            (
                vec![member(8, "s1", 99, "ALIVE")],
                LeaderStatus::Advertised(name("s1:99")),
            ),
            (
                vec![
                    member(8, "s1", 8081, "ALIVE"),
                    member(9, "s2", 8081, "ALIVE"),
                ],
                LeaderStatus::Several(vec![name("s1:8081"), name("s2:8081")]),
            ),
        ] {
            assert_eq!(
                leader_status(&nodes, &roster(), "http"),
                expected,
                "{nodes:?}"
            );
        }
        for unclear in [
            member(8, "s1", 8081, "STOPPING"),
            node("member_0000000001", "{"),
        ] {
            assert!(matches!(
                leader_status(&[unclear], &roster(), "http"),
                LeaderStatus::Unclear(_)
            ));
        }
    }

    fn at(second: u64) -> Stamp {
        Stamp {
            utc_ms: 1_700_000_000_000 + second as i64 * 1_000,
            mono_ms: 5_000 + second * 1_000,
        }
    }

    fn nodes(nodes: Vec<Znode>, changes: i32) -> ServersetReading {
        ServersetReading::Nodes {
            nodes,
            path_created: 1,
            changes,
        }
    }

    #[test]
    fn the_timeline_has_changes_and_gaps() {
        let mut history = LeaderHistory::new(roster(), "http");
        let blind = |why: &str| ServersetReading::Failed(why.to_owned());
        let first = node("_c_f-lock-0000000001", "s1");
        let second_node = node("_c_a-lock-0000000003", "s2");
        for (reading, second) in [
            (nodes(vec![first.clone()], 1), 0),
            (ServersetReading::Unchanged, 2),
            (
                nodes(vec![first.clone(), member(2, "s1", 8081, "ALIVE")], 2),
                3,
            ),
            (ServersetReading::Unchanged, 5),
            (nodes(vec![second_node.clone()], 5), 6),
            (ServersetReading::Unchanged, 8),
            (blind("lost"), 9),
            (blind("refused"), 12),
            (nodes(vec![second_node], 9), 13),
            (ServersetReading::Missing, 20),
        ] {
            history.record(&reading, at(second));
        }
        let spans: Vec<_> = history
            .spans()
            .map(|span| {
                (
                    span.status.describe(),
                    span.is_start_known,
                    (span.from.mono_ms, span.to.mono_ms),
                )
            })
            .collect();
        let span = |words: &str, began, from: u64, to: u64| {
            (
                words.to_owned(),
                began,
                (5_000 + from * 1_000, 5_000 + to * 1_000),
            )
        };
        assert_eq!(
            spans,
            [
                span(
                    "s1 leads by its election node, but is not advertised",
                    false,
                    0,
                    3
                ),
                span("s1 leads and is advertised", true, 3, 6),
                span(
                    "s2 leads by its election node, but is not advertised",
                    true,
                    6,
                    8
                ),
                span("not seen: refused", true, 8, 12),
                span(
                    "s2 leads by its election node, but is not advertised",
                    false,
                    13,
                    20
                ),
                span("there is no candidate", true, 20, 20),
            ]
        );
        assert_eq!(
            (
                history.elections(),
                history.missed_changes(),
                history.gap_ms()
            ),
            (1, 4, 4_000)
        );
        let timeline = history.timeline();
        assert_eq!(
            timeline[1],
            "22:13:23.000 UTC s1 leads and is advertised (_c_f-lock-0000000001), for 3s"
        );
        assert!(timeline[4].contains("already s2 leads"), "{timeline:?}");
        assert!(
            timeline[6].contains("4 times a node was created or deleted"),
            "{timeline:?}"
        );
    }

    #[test]
    fn a_new_node_of_the_same_host_counts_as_an_election() {
        let mut history = LeaderHistory::new(roster(), "http");
        for number in 1..=4_u32 {
            let ballot = node(&format!("_c_f-lock-{number:010}"), "s1");
            history.record(
                &nodes(vec![ballot], number as i32 * 2),
                at(u64::from(number)),
            );
        }
        assert_eq!(
            (
                history.elections(),
                history.missed_changes(),
                history.spans().count()
            ),
            (3, 0, 4)
        );
        for number in 0..2_000_u32 {
            history.record(
                &nodes(vec![node(&format!("_c_f-lock-{number:010}"), "s1")], 0),
                at(u64::from(number)),
            );
        }
        assert_eq!(history.spans().count(), SPANS_MAX);
        assert!(history.timeline()[0].contains("earlier changes were dropped"));
    }
}
