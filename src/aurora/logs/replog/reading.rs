//! Reads replicas together: which histories they have, and what is known of each position.
//!
//! A restore can begin a log again at any position, so positions mean something only within one history. Replicas
//! share a history if their entries agree, and the contents of the entries show which history is the current one.

use std::{cmp::Reverse, collections::BTreeMap};

use aurora::{
    log_entry::{EntryClass, classify},
    replay::{HistoryAge, LogPayloads},
};
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    finding::limit_spans,
    inspect::ReplicaInspection,
    loader::StoredAction,
    positions::{PositionSpan, spans_of, subtract, subtract_from_all, union},
    readable::{ReadError, ReadableReplica, ReplicaSource, is_preferred},
    record::ActionKind,
};

/// Shorter entries, such as a noop or a framework id, can be equal in two histories by chance.
const TELLING_BYTES_MIN: u64 = 100;

/// How far a position's value can be relied on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Trust {
    /// It is intact, and a replica has learned it or a quorum has accepted it.
    Trusted,
    /// Too few replicas still show that they have accepted it.
    Unconfirmed,
    /// Replicas have learned different values, and no quorum agrees.
    Disputed,
}

/// The replica that a position's value comes from.
#[derive(Debug, Clone, Copy)]
pub(super) struct Choice {
    pub replica: usize,
    pub trust: Trust,
}

/// Replicas with the same log. A position without a choice is damaged or missing.
pub(super) struct History {
    pub members: Vec<usize>,
    /// The first position after the last truncation.
    pub begin: u64,
    /// The last position that is known to have had a value.
    pub end: u64,
    pub end_may_be_lost: bool,
    pub choices: BTreeMap<u64, Choice>,
    /// See [`HistorySummary::may_be_current`].
    may_be_current: bool,
}

impl History {
    /// Returns whether nothing is lost after its last readable position.
    fn is_whole(&self) -> bool {
        !self.end_may_be_lost && self.choices.keys().next_back() >= Some(&self.end)
    }
}

/// Replicas and their histories, the current one first.
pub struct Reading<'s> {
    pub(super) replicas: Vec<ReadableReplica<'s>>,
    pub(super) histories: Vec<History>,
    quorum: usize,
}

/// What replicas with the same log have together. Each list has at most 64 spans.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct HistorySummary {
    /// The replicas.
    pub replicas: Vec<String>,
    /// Positions whose value is intact and decided.
    pub trusted: Vec<PositionSpan>,
    /// Positions that were in damaged places, and that no replica has intact.
    pub damaged: Vec<PositionSpan>,
    /// Positions with different values, or with a value that too few replicas have accepted.
    pub disputed: Vec<PositionSpan>,
    /// Positions without any trace.
    pub missing: Vec<PositionSpan>,
    /// True if the log may have had more positions than these.
    pub end_may_be_lost: bool,
    /// True if it ends with a restore and damage. The first history may continue that restore, or may have missed it.
    pub may_be_current: bool,
}

impl HistorySummary {
    /// Returns the positions for which no replica has a value.
    pub fn lost(&self) -> Vec<PositionSpan> {
        union([self.damaged.as_slice(), &self.missing].concat())
    }
}

impl<'s> Reading<'s> {
    /// Without `quorum`, a majority of the replicas counts as one, but never a single replica.
    pub fn read(inputs: &[ReplicaSource<'s>], quorum: Option<usize>) -> Result<Self, ReadError> {
        let replicas = inputs.iter().map(ReadableReplica::read);
        Self::new(replicas.collect::<Result<_, _>>()?, quorum)
    }

    /// As [`Self::read`], for replicas that were inspected already.
    pub fn of_inspected(
        inspected: &[(ReplicaSource<'s>, &ReplicaInspection)],
        quorum: Option<usize>,
    ) -> Result<Self, ReadError> {
        let replicas = inspected
            .iter()
            .map(|(input, inspection)| ReadableReplica::new(input, inspection));
        Self::new(replicas.collect::<Result<_, _>>()?, quorum)
    }

    pub(super) fn new(
        replicas: Vec<ReadableReplica<'s>>,
        quorum: Option<usize>,
    ) -> Result<Self, ReadError> {
        let mut reading = Self {
            quorum: quorum.unwrap_or((replicas.len() / 2 + 1).max(2)),
            replicas,
            histories: Vec::new(),
        };
        let groups = reading.group();
        reading.histories = groups
            .iter()
            .map(|members| reading.history_of(members))
            .collect();
        if reading.histories.len() > 1 {
            reading.put_current_first()?;
        }
        Ok(reading)
    }

    pub fn summaries(&self) -> Vec<HistorySummary> {
        let summary = |history: &History| {
            let with = |is_trusted: bool| {
                let choices = history.choices.range(history.begin..);
                let chosen =
                    choices.filter(|(_, choice)| (choice.trust == Trust::Trusted) == is_trusted);
                spans_of(chosen.map(|(position, _)| *position))
            };
            let present = spans_of(history.choices.keys().copied());
            // Only a first election writes position 0.
            let absent = subtract(
                PositionSpan::new(history.begin.max(1), history.end),
                &present,
            );
            let members = self.members(&history.members);
            let at_risk = members.flat_map(|replica| replica.losses.damaged.iter().copied());
            let missing = subtract_from_all(&absent, &union(at_risk.collect()));
            HistorySummary {
                replicas: self.names(history),
                trusted: limit_spans(with(true)),
                damaged: limit_spans(subtract_from_all(&absent, &missing)),
                disputed: limit_spans(with(false)),
                missing: limit_spans(missing),
                may_be_current: history.may_be_current,
                end_may_be_lost: history.end_may_be_lost,
            }
        };
        self.histories.iter().map(summary).collect()
    }

    /// Returns the trusted entries of each history.
    pub fn payloads(&mut self) -> Result<Vec<LogPayloads>, ReadError> {
        let histories = std::mem::take(&mut self.histories);
        let payloads = histories.iter().map(|history| self.payloads_of(history));
        let payloads = payloads.collect();
        self.histories = histories;
        payloads
    }

    fn payloads_of(&mut self, history: &History) -> Result<LogPayloads, ReadError> {
        let (mut entries, mut blanks) = (BTreeMap::new(), Vec::new());
        for (position, choice) in history.choices.range(history.begin..) {
            let Some(stored) = self
                .action(*position, *choice)
                .filter(|_| choice.trust == Trust::Trusted)
            else {
                continue;
            };
            if matches!(stored.action.kind, Some(ActionKind::Nop { .. })) {
                blanks.push((*position, Vec::new()));
                continue;
            }
            let bytes = self.payload(*position, *choice)?;
            // A new leader fills open positions with blanks, and then writes a noop. Any other blank covers a loss.
            if classify(&bytes) == EntryClass::Noop {
                entries.extend(blanks.iter().cloned());
            }
            blanks.clear();
            entries.insert(*position, bytes);
        }
        entries.extend(blanks);
        let first = history.choices.get(&history.begin);
        let first = first.and_then(|choice| self.action(history.begin, *choice));
        let is_begun_anew = first.is_some_and(|first| {
            first.action.kind == Some(ActionKind::Truncate { to: history.begin })
        });
        let unsound = self
            .members(&history.members)
            .filter(|replica| !replica.has_sound_end());
        Ok(LogPayloads {
            replicas: self.names(history),
            has_beginning: is_begun_anew || entries.keys().next().is_some_and(|first| *first <= 1),
            entries,
            end: history.end,
            may_be_current: history.may_be_current,
            end_may_be_lost: history.end_may_be_lost,
            is_end_unconfirmed: unsound.count() >= self.quorum,
        })
    }

    pub(super) fn action(&self, position: u64, choice: Choice) -> Option<&StoredAction> {
        self.replicas.get(choice.replica)?.actions.get(&position)
    }

    pub(super) fn payload(&mut self, position: u64, choice: Choice) -> Result<Vec<u8>, ReadError> {
        let replica = self.replicas.get_mut(choice.replica);
        replica.ok_or(ReadError::NoEntries)?.payload(position)
    }

    fn names(&self, history: &History) -> Vec<String> {
        let members = self.members(&history.members);
        members.map(|replica| replica.name.clone()).collect()
    }

    fn members<'a>(
        &'a self,
        members: &'a [usize],
    ) -> impl Iterator<Item = &'a ReadableReplica<'s>> + Clone {
        members.iter().filter_map(|index| self.replicas.get(*index))
    }

    /// Returns the replicas of each history, in their order.
    fn group(&self) -> Vec<Vec<usize>> {
        let mut order: Vec<_> = self.replicas.iter().enumerate().collect();
        order.retain(|(_, replica)| !replica.actions.is_empty());
        // A damaged replica may fit several histories, so the others found them.
        order.sort_by_key(|(_, replica)| Reverse((replica.has_sound_end(), replica.actions.len())));
        let mut groups: Vec<Vec<usize>> = Vec::new();
        for (index, replica) in order {
            let fitting = groups
                .iter_mut()
                .rev()
                .filter_map(|group| Some((self.common_entries(group, replica)?, group)));
            match fitting.max_by_key(|(common, _)| *common) {
                Some((_, group)) => group.push(index),
                None => groups.push(vec![index]),
            }
        }
        groups.iter_mut().for_each(|group| group.sort_unstable());
        groups.sort_unstable();
        groups
    }

    /// Returns how many entries a replica shares with a group; `None` if it has another log.
    fn common_entries(&self, group: &[usize], replica: &ReadableReplica<'_>) -> Option<usize> {
        let members = self.members(group);
        let begin = members.clone().map(|member| member.begin).max()?;
        let end = members.clone().filter_map(ReadableReplica::end).max()?;
        if replica.end()? < begin || end < replica.begin {
            return None;
        }
        let (mut common, mut different, mut equal_since) = (0, 0, 0);
        let own = replica.actions.range(begin.max(replica.begin)..);
        for (position, own) in own.filter(|(_, own)| own.action.is_learned()) {
            let theirs = members
                .clone()
                .filter_map(|member| member.actions.get(position));
            let mut theirs = theirs
                .filter(|stored| stored.action.is_learned())
                .peekable();
            if theirs.peek().is_none() {
                continue;
            }
            if theirs.any(|stored| is_same_value(stored, own)) {
                common += 1;
                let is_telling = matches!(own.action.kind, Some(ActionKind::Append { len }) if len >= TELLING_BYTES_MIN);
                equal_since += usize::from(is_telling && different > 0);
            } else {
                different += 1;
            }
        }
        // A quorum has had every position of its log.
        let is_beyond_quorum = replica
            .actions
            .keys()
            .next()
            .is_some_and(|first| *first > end)
            && members.filter(|member| member.has_sound_end()).count() >= self.quorum;
        // A damaged value gets a new checksum when LevelDB rewrites its table. The entries after it still agree.
        (different <= equal_since && !is_beyond_quorum).then_some(common)
    }

    fn history_of(&self, members: &[usize]) -> History {
        let mut replicas = self.members(members);
        let begin = replicas
            .clone()
            .map(|replica| replica.begin)
            .max()
            .unwrap_or(0);
        let mut choices = BTreeMap::new();
        for stored in replicas
            .clone()
            .flat_map(|replica| replica.actions.values())
        {
            let position = stored.position();
            if stored.action.survives(begin) && !choices.contains_key(&position) {
                choices.extend(
                    self.choose(members, position)
                        .map(|choice| (position, choice)),
                );
            }
        }
        let sound = replicas.clone().filter(|replica| replica.has_sound_end());
        // A last value that a quorum never had was not decided, so nothing is lost with it.
        let was_never_decided = |position: u64, choice: &Choice| {
            let lacking = sound
                .clone()
                .filter(|replica| replica.end() < Some(position));
            choice.trust == Trust::Unconfirmed && lacking.count() >= self.quorum
        };
        let mut decided = choices
            .iter()
            .filter(|(at, choice)| !was_never_decided(**at, choice));
        let reached = replicas
            .clone()
            .filter_map(|replica| replica.losses.reached)
            .max();
        let end = decided
            .next_back()
            .map(|(position, _)| *position)
            .max(reached);
        let is_whole =
            replicas.any(|replica| !replica.losses.is_end_damaged && replica.highest >= end);
        History {
            begin,
            end: end.unwrap_or(begin),
            end_may_be_lost: !is_whole,
            may_be_current: false,
            choices,
            members: members.to_vec(),
        }
    }

    /// Chooses the value of a position. Of equal ones, that of the first replica.
    fn choose(&self, members: &[usize], position: u64) -> Option<Choice> {
        let held = members
            .iter()
            .filter_map(|index| Some((*index, self.replicas.get(*index)?.actions.get(&position)?)));
        let votes = |value: &StoredAction| {
            let equal = held
                .clone()
                .filter(|(_, other)| is_same_value(other, value));
            let is_vote = |other: &StoredAction| {
                value.action.is_learned() || other.action.performed == value.action.performed
            };
            equal.filter(|(_, other)| is_vote(other)).count()
        };
        let mut learned = held
            .clone()
            .filter(|(_, stored)| stored.action.is_learned());
        let of_quorum = |(_, stored): &(usize, &StoredAction)| votes(stored) >= self.quorum;
        let (chosen, trust) = match learned.clone().next() {
            Some(first)
                if learned
                    .clone()
                    .all(|(_, other)| is_same_value(other, first.1)) =>
            {
                (first, Trust::Trusted)
            }
            Some(first) => learned
                .find(of_quorum)
                .map_or((first, Trust::Disputed), |agreed| (agreed, Trust::Trusted)),
            None => match held.clone().find(of_quorum) {
                Some(accepted) => (accepted, Trust::Trusted),
                None => {
                    let newest = held.clone().reduce(|best, other| {
                        if is_preferred(&other.1.action, &best.1.action) {
                            other
                        } else {
                            best
                        }
                    });
                    (newest?, Trust::Unconfirmed)
                }
            },
        };
        Some(Choice {
            replica: chosen.0,
            trust,
        })
    }

    /// The history with the latest change is the current one. A restore that no change followed has no time, so it
    /// counts as the latest unless more replicas have another log, or another log may be its lost continuation.
    fn put_current_first(&mut self) -> Result<(), ReadError> {
        let ages: Vec<_> = self.payloads()?.iter().map(HistoryAge::of).collect();
        let mut ranked: Vec<_> = std::mem::take(&mut self.histories)
            .into_iter()
            .zip(ages)
            .collect();
        let with_state = ranked
            .iter()
            .filter(|(_, age)| age.newest_task_ms.is_some());
        let most = with_state.map(|(history, _)| history.members.len()).max();
        let latest_start_ms = ranked.iter().filter_map(|(_, age)| age.oldest_ms).max();
        ranked.sort_by_key(|(history, age)| {
            let count = history.members.len();
            let may_be_continued = !history.is_whole() && latest_start_ms > age.newest_task_ms;
            let is_fresh = age.is_unused_restore && !may_be_continued && Some(count) >= most;
            Reverse((is_fresh, age.newest_task_ms, count, history.end))
        });
        for (history, age) in ranked.iter_mut().skip(1) {
            history.may_be_current =
                age.is_unused_restore && !history.is_whole() && Some(history.members.len()) >= most;
        }
        self.histories = ranked.into_iter().map(|(history, _)| history).collect();
        Ok(())
    }
}

pub(super) fn is_same_value(one: &StoredAction, other: &StoredAction) -> bool {
    (one.digest, one.action.kind) == (other.digest, other.action.kind)
}
