//! Finds out how much the clocks of hosts differ.
//!
//! Replicas log each request with its sender, so a message to several hosts appears in all their logs at the same time.
//! If the logged times differ, a clock or a time zone is wrong.

use std::{
    collections::{BTreeMap, BTreeSet},
    hash::BuildHasher as _,
    ops::RangeInclusive,
};

use foldhash::fast::FixedState;

use super::summary::{Diagnosis, HostScans, LeaderEnd, LeaderTerm, LogScan, SampleLine};
use text::words::duration;

/// Kinds of lines about a message that every replica receives.
const SHARED_KINDS: [&str; 4] = [
    "promise-implicit",
    "promise-explicit",
    "write-request",
    "learned-notice",
];
/// The number of messages to keep per host: those with the smallest digests, so that all hosts keep the same ones.
const MESSAGES_MAX: usize = 1024;
/// This many messages must be in both logs, with the same difference.
const SHARED_MIN: usize = 3;
/// With fewer messages, it is uncertain that a clock was set meanwhile.
const CHANGING_MIN: usize = 16;
/// The longest delay of a message by a busy machine and the network, in milliseconds.
const DELAY_MS_MAX: i64 = 10_000;
/// The usual delay of a message, in milliseconds.
const USUAL_DELAY_MS: i64 = 500;
/// This many minutes with the same messages at the same time prove that both hosts received them together.
const MINUTES_MIN: usize = 4;
/// Clocks and zones differ by less. A new log may repeat the messages of an old one after days.
const DIFFERENCE_MS_MAX: i64 = 26 * 3_600_000;
/// Two leaders at once for a shorter time are normal, because a leader needs some time to end.
const HANDOVER_MS: i64 = 60_000;

/// Returns whether other replicas log the same messages.
pub(super) fn is_shared(kind: &str) -> bool {
    SHARED_KINDS.contains(&kind)
}

/// Messages between replicas by the digest of their text, with their time. `None` if the same text occurs more than
/// once.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SharedMessages(BTreeMap<u64, Option<i64>>);

impl SharedMessages {
    pub(super) fn add(&mut self, message: &[u8], at_ms: Option<i64>) {
        // The digest is the same on every host.
        let digest = FixedState::default().hash_one(message);
        let is_full = self.0.len() >= MESSAGES_MAX;
        if is_full
            && self
                .0
                .last_key_value()
                .is_some_and(|(last, _)| digest > *last)
        {
            return;
        }
        self.0
            .entry(digest)
            .and_modify(|time| *time = time.filter(|time| Some(*time) == at_ms))
            .or_insert(at_ms);
        if self.0.len() > MESSAGES_MAX {
            self.0.pop_last();
        }
    }

    /// Returns by how much this clock is ahead of another, for each message in both logs, in ascending order.
    fn differences(&self, other: &Self) -> Vec<i64> {
        let shared = self
            .0
            .iter()
            .filter_map(|(digest, time)| Some((*time)? - (*other.0.get(digest)?)?));
        let mut differences: Vec<i64> = shared.filter(|ms| ms.abs() <= DIFFERENCE_MS_MAX).collect();
        differences.sort_unstable();
        differences
    }

    /// Returns whether both hosts logged the same messages while both ran, if this clock is ahead by this much. A new
    /// log repeats only the first messages of the one before, so messages that match minute after minute are the same.
    fn matches_over_time(&self, other: &Self, ahead_ms: i64) -> bool {
        // Each log only keeps the smallest digests.
        let complete_to = self.complete_up_to().min(other.complete_up_to());
        let own = self.times(complete_to, ahead_ms);
        let theirs = other.times(complete_to, 0);
        let (Some((own_from, own_to)), Some((from, to))) = (period(&own), period(&theirs)) else {
            return false;
        };
        let overlap = own_from.max(from) - DELAY_MS_MAX..=own_to.min(to) + DELAY_MS_MAX;
        let most = count_within(&own, &overlap).max(count_within(&theirs, &overlap));
        // The time of each message in both logs, and by how much it differs.
        let shared: Vec<(i64, i64)> = own
            .iter()
            .filter_map(|(digest, time)| Some((*time, ((*other.0.get(digest)?)? - time).abs())))
            .collect();
        let simultaneous = shared.iter().filter(|(_, delay)| *delay <= USUAL_DELAY_MS);
        let minutes: BTreeSet<i64> = simultaneous.map(|(time, _)| time / 60_000).collect();
        let same = shared
            .iter()
            .filter(|(_, delay)| *delay <= 2 * DELAY_MS_MAX);
        minutes.len() >= MINUTES_MIN || same.count() * SHARED_ONE_IN >= most
    }

    /// Returns the largest digest up to which every message was kept.
    fn complete_up_to(&self) -> u64 {
        match self.0.last_key_value() {
            Some((last, _)) if self.0.len() >= MESSAGES_MAX => *last,
            _ => u64::MAX,
        }
    }

    /// Returns the messages up to this digest, with their times moved back.
    fn times(&self, to: u64, back_ms: i64) -> Vec<(u64, i64)> {
        self.0
            .range(..=to)
            .filter_map(|(digest, at)| Some((*digest, (*at)? - back_ms)))
            .collect()
    }
}

/// Returns the first and the last time of these messages.
fn period(messages: &[(u64, i64)]) -> Option<(i64, i64)> {
    let times = messages.iter().map(|(_, time)| *time);
    times.clone().min().zip(times.max())
}

fn count_within(messages: &[(u64, i64)], period: &RangeInclusive<i64>) -> usize {
    messages
        .iter()
        .filter(|(_, time)| period.contains(time))
        .count()
}

/// If at least one of this many messages is in both logs, the logs are of the same time.
const SHARED_ONE_IN: usize = 2;

/// The conclusion from messages that two hosts received.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ClockRelation {
    /// The first clock is ahead by this, in milliseconds. A small value means that they agree.
    Ahead(i64),
    /// One of the clocks was set while the logs were written: the smallest and the largest difference.
    Changing(i64, i64),
    /// Too few messages are in both logs.
    Unknown,
}

fn compare_clocks(own: &LogScan, other: &LogScan) -> ClockRelation {
    let (own, other) = (&own.shared_messages, &other.shared_messages);
    match judge_differences(&own.differences(other)) {
        ClockRelation::Ahead(ms) if ms != 0 && !own.matches_over_time(other, ms) => {
            ClockRelation::Unknown
        }
        clocks => clocks,
    }
}

/// Draws a conclusion from the time differences of equal messages, which must be sorted. Repeated messages, after a new
/// log or a restart, have scattered differences. The differences of one message are close together.
fn judge_differences(differences: &[i64]) -> ClockRelation {
    let (middle, most) = densest_cluster(differences);
    if most < SHARED_MIN || most * 4 < differences.len() {
        return ClockRelation::Unknown;
    }

    let others = differences
        .iter()
        .copied()
        .filter(|ms| (ms - middle).abs() > 2 * DELAY_MS_MAX)
        .collect::<Vec<i64>>();
    let (second, count) = densest_cluster(&others);
    if count >= CHANGING_MIN && count * 4 >= differences.len() {
        return ClockRelation::Changing(middle.min(second), middle.max(second));
    }
    ClockRelation::Ahead(if middle.abs() < DELAY_MS_MAX {
        0
    } else {
        middle
    })
}

/// Finds the largest group of differences that are close together. Returns its median and its size.
fn densest_cluster(differences: &[i64]) -> (i64, usize) {
    let counts = differences.iter().enumerate().map(|(from, first)| {
        let later = differences.get(from..).unwrap_or_default();
        (
            from,
            later.partition_point(|ms| *ms <= first + DELAY_MS_MAX),
        )
    });
    let (from, count) = counts.max_by_key(|(_, count)| *count).unwrap_or_default();
    (
        differences
            .get(from + count / 2)
            .copied()
            .unwrap_or_default(),
        count,
    )
}

/// Counts the other hosts whose clocks agree with this one, and then those that are ahead of it.
fn agreement(hosts: &HostScans, name: &str, scan: &LogScan) -> (usize, i64) {
    let (mut same, mut ahead) = (0, 0);
    for (_, other) in hosts.iter().filter(|(other, _)| *other != name) {
        match compare_clocks(scan, other) {
            ClockRelation::Ahead(0) => same += 1,
            ClockRelation::Ahead(1..) => ahead += 1,
            _ => {}
        }
    }
    (same, -ahead)
}

/// Converts the times of several hosts to one clock, that of most hosts, and reports the changes. If only two hosts
/// differ, the clock that is behind counts.
pub fn align_clocks(hosts: &mut HostScans) -> Vec<Diagnosis> {
    let known = hosts
        .iter()
        .filter(|(_, scan)| !scan.shared_messages.0.is_empty());
    let Some((reference, scan)) = known
        .rev()
        .max_by_key(|(name, scan)| agreement(hosts, name, scan))
    else {
        return Vec::from_iter(simultaneous_leaders(hosts, &BTreeMap::new()));
    };
    // Start with the clock that counts, and compare the other hosts with it, directly or through another host.
    let mut pending = vec![(reference, scan, 0)];
    let reference = reference.clone();
    let mut offsets = BTreeMap::from([(reference.clone(), 0)]);
    let mut changing = Vec::new();
    while let Some((from, other, ahead)) = pending.pop() {
        for (name, own) in &*hosts {
            if offsets.contains_key(name) {
                continue;
            }
            match compare_clocks(own, other) {
                ClockRelation::Ahead(ms) => {
                    offsets.insert(name.clone(), ahead + ms);
                    pending.push((name, own, ahead + ms));
                }
                ClockRelation::Changing(low, high) => {
                    changing.push((name.clone(), from.clone(), low, high));
                }
                ClockRelation::Unknown => {}
            }
        }
    }
    changing.retain(|(name, ..)| !offsets.contains_key(name));
    changing.dedup_by(|a, b| a.0 == b.0);
    let mut diagnoses = Vec::new();
    for (name, ms) in offsets.iter().filter(|(_, ms)| **ms != 0) {
        let Some(scan) = hosts.get_mut(name) else {
            continue;
        };
        diagnoses.push(clock_diagnosis(
            scan,
            &describe_difference(name, *ms, &reference),
        ));
        scan.clock_ahead_ms = Some(*ms);
        scan.shift_times_back(*ms);
    }
    for (name, other, low, high) in changing {
        let message = format!(
            "the clock of {name} or {other} was changed while these logs were written: they differ by {} to {}. The order of events on these hosts is uncertain",
            signed_duration(low),
            signed_duration(high)
        );
        diagnoses.extend(hosts.get(&name).map(|scan| clock_diagnosis(scan, &message)));
    }
    diagnoses.extend(simultaneous_leaders(hosts, &offsets));
    diagnoses
}

fn describe_difference(name: &str, ms: i64, reference: &str) -> String {
    let (direction, shift) = if ms > 0 {
        ("ahead of", "earlier")
    } else {
        ("behind", "later")
    };
    let amount = duration(ms.unsigned_abs());
    format!(
        "the clock of {name} is {amount} {direction} that of {reference}, or its time zone is wrong: both logged the same messages. Here, all times of {name} are {amount} {shift} than in its log"
    )
}

fn signed_duration(ms: i64) -> String {
    let sign = if ms < 0 { "-" } else { "" };
    format!("{sign}{}", duration(ms.unsigned_abs()))
}

fn clock_diagnosis(scan: &LogScan, message: &str) -> Diagnosis {
    let mut diagnosis = scan.diagnosis("clocks-apart", false, &SHARED_KINDS, message);
    diagnosis.evidence.truncate(2);
    diagnosis
}

/// Reports two leaders at the same time, if no message shows whose clock is wrong. `compared` has the hosts whose
/// clocks were compared with each other.
fn simultaneous_leaders(hosts: &HostScans, compared: &BTreeMap<String, i64>) -> Option<Diagnosis> {
    let unknown = hosts
        .iter()
        .filter(|(host, _)| compared.len() == 1 || !compared.contains_key(*host));
    for (host, own_scan) in unknown {
        for (other, other_scan) in hosts.iter().filter(|(other, _)| *other != host) {
            let overlaps = own_scan.elections.iter().flat_map(|own| {
                other_scan.elections.iter().filter_map(|theirs| {
                    overlap_ms(own, theirs).or_else(|| overlap_ms(theirs, own))
                })
            });
            let Some(ms) = overlaps.max() else { continue };
            let message = format!(
                "{host} and {other} led at the same time for {}, by their logs: a clock or time zone is wrong, or one leader was cut off from ZooKeeper. Compare `date -u` on both. Until then, the order of events is uncertain",
                duration(ms.unsigned_abs())
            );
            let elected = [own_scan, other_scan]
                .into_iter()
                .filter_map(|scan| scan.last_line_of("elected"));
            return Some(
                Diagnosis::new("clocks-unsure", false, &message)
                    .with_samples(&["elected"], elected),
            );
        }
    }
    None
}

/// Returns how long both led at the same time, if `first` was elected first and both registered.
fn overlap_ms(first: &LeaderTerm, other: &LeaderTerm) -> Option<i64> {
    // If one crashed, its end is known only from its next start.
    let ended = first
        .ended_ms
        .filter(|_| first.end != Some(LeaderEnd::Died));
    let (from, to, next) = (first.started_ms?, ended?, other.started_ms?);
    let overlap = to.min(other.ended_ms.unwrap_or(to)) - next;
    (first.registered && other.registered && from <= next && overlap > HANDOVER_MS)
        .then_some(overlap)
}

impl LogScan {
    /// Moves all times back by this much.
    fn shift_times_back(&mut self, by_ms: i64) {
        let mut samples: Vec<&mut SampleLine> = Vec::new();
        let mut times = vec![&mut self.first_ms, &mut self.last_ms];
        for kind in self.counts.values_mut() {
            times.extend([&mut kind.first_ms, &mut kind.last_ms]);
            samples.extend(&mut kind.samples);
            for (minute, _) in &mut kind.minutes {
                *minute -= by_ms;
            }
        }
        for election in &mut self.elections {
            times.extend([&mut election.started_ms, &mut election.ended_ms]);
            samples.extend(&mut election.ended_at);
        }
        times.extend(self.last_positions.iter_mut().map(|last| &mut last.time_ms));
        let single = [
            &mut self.unread_first,
            &mut self.died,
            &mut self.mixed,
            &mut self.unopened,
            &mut self.blocked,
        ];
        samples.extend(single.into_iter().flatten());
        times.extend(samples.into_iter().map(|sample| &mut sample.time_ms));
        for time_ms in times.into_iter().flatten() {
            *time_ms -= by_ms;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_first_messages_of_a_reinitialized_log_give_no_offset() {
        const LATER: i64 = 35 * 60_000;
        let scan_of = |from_ms: i64, first: usize, own: &str| {
            let mut scan = LogScan::default();
            for at in 0..60 {
                let who = if at < first { "all" } else { own };
                let at_ms = from_ms + at as i64 * 1_000;
                scan.shared_messages.add(
                    format!("write request for position {at} from {who}").as_bytes(),
                    Some(at_ms),
                );
            }
            scan
        };
        assert_eq!(
            compare_clocks(&scan_of(LATER, 10, "one"), &scan_of(0, 10, "other")),
            ClockRelation::Unknown
        );
        assert_eq!(
            compare_clocks(&scan_of(LATER, 50, "one"), &scan_of(0, 50, "other")),
            ClockRelation::Ahead(LATER)
        );
    }

    /// Most messages have a different number for each host, so equal ones are rare.
    #[test]
    fn rare_shared_messages_give_an_offset_only_if_spread_over_time() {
        let scan_of = |from_ms: i64, own: &str, every: i64| {
            let mut scan = LogScan::default();
            for at in 0..240 {
                let who = if at % 20 == 0 { "all" } else { own };
                let message = format!("write request for position {at} from {who}");
                scan.shared_messages
                    .add(message.as_bytes(), Some(from_ms + at * every));
            }
            scan
        };
        assert_eq!(
            compare_clocks(
                &scan_of(3_600_000, "one", 5_000),
                &scan_of(0, "other", 5_000)
            ),
            ClockRelation::Ahead(3_600_000)
        );
        assert_eq!(
            compare_clocks(&scan_of(3_600_000, "one", 50), &scan_of(0, "other", 50)),
            ClockRelation::Unknown
        );
    }

    #[test]
    fn clusters_of_time_differences_give_the_clock_offset() {
        const HOUR: i64 = 3_600_000;
        // The same text occurs again by chance, minutes apart.
        let chance = (0..20).map(|number| number * 100_000);
        let with = |same: &[(i64, i64)]| {
            let same = same
                .iter()
                .flat_map(|(ms, count)| (0..*count).map(move |number| ms + number * 10));
            let mut differences: Vec<i64> = chance.clone().chain(same).collect();
            differences.sort_unstable();
            judge_differences(&differences)
        };
        assert_eq!(with(&[]), ClockRelation::Unknown);
        assert_eq!(with(&[(HOUR, 3)]), ClockRelation::Unknown);
        assert_eq!(with(&[(0, 40)]), ClockRelation::Ahead(0));
        assert!(
            matches!(with(&[(HOUR, 40)]), ClockRelation::Ahead(HOUR..3_600_500)),
            "{:?}",
            with(&[(HOUR, 40)])
        );
        assert!(matches!(
            with(&[(-HOUR, 40), (5, 40)]),
            ClockRelation::Changing(..0, 0..1_000)
        ));
        assert_eq!(
            judge_differences(&[HOUR, HOUR, HOUR]),
            ClockRelation::Ahead(HOUR)
        );
        assert_eq!(judge_differences(&[HOUR, HOUR]), ClockRelation::Unknown);
    }
}
