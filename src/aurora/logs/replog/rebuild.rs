//! Builds one new log from everything that several replicas still have.
//!
//! A learned value is the same on every replica, so each position can come from any replica, even from tables
//! and write-ahead logs that no manifest lists any more. Replicas with another log are not used. The new log
//! keeps the old positions, or begins after every old replica; then its entries follow each other without gaps,
//! which gives a scheduler the same state. All entries are marked as learned. [`super::inspect()`] judges the
//! result.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    MemoryDir,
    content::ReplayOutcome,
    finding::limit_spans,
    first_position::{FirstPosition, OldEnds},
    inspect::{ReplicaInspection, inspect},
    positions::{PositionSpan, count_positions, describe_spans, spans_of, subtract},
    readable::{ReadError, ReadableReplica, ReplicaSource},
    reading::{Choice, History, Reading, Trust, is_same_value},
    record::{ActionKind, LogAction},
    verdict::describe_replica,
    writer::{LogBuilder, NewFile},
};

/// The files of a new log, and where its entries come from.
#[derive(Debug)]
pub struct RebuildOutput {
    /// Name and bytes of each file, in the order in which they are written.
    pub files: Vec<NewFile>,
    /// The origin of the entries.
    pub report: RebuildReport,
}

/// The origin of a rebuilt log's entries, in the positions of the old log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RebuildReport {
    /// First position of the old log after its last truncation.
    pub begin: u64,
    /// Last position that any replica still has.
    pub end: u64,
    /// The first position of the new log; absent if it keeps the old positions.
    pub begins_at: Option<u64>,
    /// Number of Aurora entries.
    pub entries: u64,
    /// Positions that no replica has intact; at most 64 spans.
    pub missing: Vec<PositionSpan>,
    /// How many those are.
    pub missing_count: u64,
    /// Positions with different values, of which no quorum has one; at most 64 spans. The first replica's value counts.
    #[serde(default)]
    pub disputed: Vec<PositionSpan>,
    /// True if the old log may have had more positions.
    #[serde(default)]
    pub end_may_be_lost: bool,
    /// The contribution of each replica.
    pub replicas: Vec<Contribution>,
}

impl RebuildReport {
    /// Returns whether the replicas show no loss. No leader writes position 0, so it may be missing.
    pub fn is_whole(&self) -> bool {
        self.missing.iter().all(|span| span.last == 0)
            && self.disputed.is_empty()
            && !self.end_may_be_lost
    }
}

/// Part of one replica in a rebuilt log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Contribution {
    /// The replica.
    pub name: String,
    /// Positions that it has; at most 64 spans.
    pub holds: Vec<PositionSpan>,
    /// How many those are.
    pub count: u64,
    /// Positions that were taken from it, because no earlier replica in this list has them; at most 64 spans.
    pub gives: Vec<PositionSpan>,
    /// Why nothing was taken from it: it has another log.
    pub refused: Option<String>,
    /// Positions with other values than in the new log; at most 64 spans.
    pub differs: Vec<PositionSpan>,
}

/// Maximum number of missing positions between two entries: each is written as a blank.
const MISSING_MAX: u64 = 1_000_000;

/// Why no log can be built.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RebuildError {
    /// No replica has this name.
    #[error("no replica is named {0}")]
    NoSuchReplica(String),
    /// A damaged number, or parts of different logs.
    #[error(
        "{0} positions are missing between the first and the last entry: these files belong to different logs"
    )]
    TooMuchMissing(u64),
    /// The remaining entries are no usable state.
    #[error("a scheduler cannot start with what these replicas have together: {0}")]
    Unusable(String),
    /// An old replica could undo the new log.
    #[error(
        "a log that begins at position {at} is not safe from {name}, which ends at {end} and has promised {promised}: begin at {safe} or later"
    )]
    TooLow {
        /// Requested beginning.
        at: u64,
        /// The replica that ends later.
        name: String,
        end: u64,
        /// Its promise.
        promised: u64,
        /// First safe beginning.
        safe: u64,
    },
    #[error(transparent)]
    Read(#[from] ReadError),
}

/// Builds one log from these replicas. Replicas with another log than `base` are not used. Without `base`, or if it
/// has no entry, the current history counts.
pub fn rebuild(
    inputs: &[ReplicaSource<'_>],
    base: Option<&str>,
    begin: Option<FirstPosition>,
) -> Result<RebuildOutput, RebuildError> {
    if let Some(base) = base.filter(|base| !inputs.iter().any(|input| input.name == *base)) {
        return Err(RebuildError::NoSuchReplica(base.to_owned()));
    }
    let replicas = inputs.iter().map(ReadableReplica::read);
    let mut replicas = replicas.collect::<Result<Vec<_>, _>>()?;
    if let Some(begin) = begin {
        check_first_position(begin, &replicas)?;
    }
    replicas.sort_by_key(|replica| std::cmp::Reverse((base == Some(&replica.name), rank(replica))));
    let mut reading = Reading::new(replicas, None)?;
    let mut histories = std::mem::take(&mut reading.histories);
    histories.sort_by_key(|history| !(base.is_some() && history.members.contains(&0)));
    let history = histories.first().ok_or(ReadError::NoEntries)?;
    let entries = appends(&reading, history).len() as u64;
    let last = history.choices.keys().next_back().filter(|_| entries > 0);
    let range = PositionSpan::new(history.begin, *last.ok_or(ReadError::NoEntries)?);
    let known = PositionSpan::new(range.first, range.last.max(history.end));
    let missing = subtract(known, &spans_of(history.choices.keys().copied()));
    if count_positions(&missing) > MISSING_MAX {
        return Err(RebuildError::TooMuchMissing(count_positions(&missing)));
    }
    let mut order: Vec<_> = reading.replicas.iter().enumerate().collect();
    order.sort_by_key(|(index, _)| !history.members.contains(index));
    let contributions = order
        .into_iter()
        .map(|(index, replica)| contribution(&reading, history, index, replica));
    let disputed = history
        .choices
        .iter()
        .filter(|(_, choice)| choice.trust == Trust::Disputed);
    let report = RebuildReport {
        begin: range.first,
        end: range.last,
        begins_at: begin.map(FirstPosition::position),
        entries,
        missing_count: count_positions(&missing),
        missing: limit_spans(missing),
        disputed: limit_spans(spans_of(disputed.map(|(position, _)| *position))),
        end_may_be_lost: history.end_may_be_lost,
        replicas: contributions.collect(),
    };
    let files = match begin {
        Some(begin) => encode_at(&mut reading, history, begin)?,
        None => encode_in_place(&mut reading, history)?,
    };
    Ok(RebuildOutput { files, report })
}

/// Builds one log like [`rebuild`], and checks that a scheduler can start with it. The log is first built with
/// its old positions, because only those show whether a snapshot replaces the truncated entries.
pub fn rebuild_and_verify(
    inputs: &[ReplicaSource<'_>],
    base: Option<&str>,
    begin: Option<FirstPosition>,
) -> Result<(RebuildOutput, ReplicaInspection), RebuildError> {
    let in_place = rebuild(inputs, base, None)?;
    let inspection = in_place.inspect();
    let first_missing = in_place.report.missing.iter().find(|span| span.last > 0);
    let lacks_beginning =
        first_missing.is_some_and(|span| span.first <= in_place.report.begin.max(1));
    if lacks_beginning && inspection.content.replay == ReplayOutcome::TransactionsOnly {
        return Err(RebuildError::Unusable(
            "the beginning is missing".to_owned(),
        ));
    }
    if !inspection.is_usable() {
        return Err(RebuildError::Unusable(describe_replica(&inspection)));
    }
    if let Some(why) = inspection
        .content
        .newest_snapshot()
        .and_then(|snapshot| snapshot.unloadable.clone())
    {
        return Err(RebuildError::Unusable(why));
    }
    let Some(begin) = begin else {
        return Ok((in_place, inspection));
    };
    let moved_log = rebuild(inputs, base, Some(begin))?;
    let moved_inspection = moved_log.inspect();
    if moved_inspection.content.held != inspection.content.held
        || moved_inspection.tasks() != inspection.tasks()
    {
        return Err(RebuildError::Unusable(
            "after the move to new positions, the state is different".to_owned(),
        ));
    }
    Ok((moved_log, moved_inspection))
}

impl RebuildOutput {
    /// Inspects the result as a replica would open it.
    pub fn inspect(&self) -> ReplicaInspection {
        let files = self
            .files
            .iter()
            .map(|(name, bytes)| ((*name).to_owned(), bytes.clone()));
        inspect(&MemoryDir::new("the new log", files.collect()))
    }
}

/// Checks that the new log begins after every replica, including those that are not used.
fn check_first_position(
    begin: FirstPosition,
    replicas: &[ReadableReplica<'_>],
) -> Result<(), RebuildError> {
    let ends = replicas.iter().map(|readable| {
        let old = OldEnds {
            highest: readable.highest,
            promised: readable.promised,
            unread: Vec::new(),
        };
        (&readable.name, old)
    });
    let Some((name, old)) = ends
        .filter(|(_, old)| !old.is_behind(begin))
        .max_by_key(|(_, old)| old.safe_position())
    else {
        return Ok(());
    };
    Err(RebuildError::TooLow {
        at: begin.position(),
        name: name.clone(),
        end: old.highest.unwrap_or(0),
        promised: old.promised,
        safe: old.safe_position(),
    })
}

/// Ranks the replicas of one history: first those with a state, then by their end.
fn rank(replica: &ReadableReplica<'_>) -> (u8, Option<u64>) {
    let state = match replica.replay {
        ReplayOutcome::FromSnapshot => 2,
        ReplayOutcome::TransactionsOnly => 1,
        _ => 0,
    };
    (state, replica.end())
}

fn appends(reading: &Reading<'_>, history: &History) -> Vec<(u64, Choice)> {
    let choices = history
        .choices
        .iter()
        .map(|(position, choice)| (*position, *choice));
    choices
        .filter(|(position, choice)| {
            reading
                .action(*position, *choice)
                .is_some_and(|stored| stored.action.is_append())
        })
        .collect()
}

fn contribution(
    reading: &Reading<'_>,
    history: &History,
    index: usize,
    replica: &ReadableReplica<'_>,
) -> Contribution {
    let own = replica.actions.range(history.begin..);
    let holds = spans_of(own.clone().map(|(position, _)| *position));
    let differing = own.filter(|(position, stored)| {
        let chosen = history.choices.get(position);
        let chosen = chosen.and_then(|choice| reading.action(**position, *choice));
        **position >= replica.begin
            && stored.action.is_learned()
            && chosen.is_some_and(|chosen| !is_same_value(chosen, stored))
    });
    let differs = spans_of(differing.map(|(position, _)| *position));
    // A replica that ends before the beginning may only have been down, and changes nothing.
    let refused = if holds.is_empty() || history.members.contains(&index) {
        None
    } else if differs.is_empty() {
        let first = replica
            .actions
            .keys()
            .next()
            .copied()
            .unwrap_or(0)
            .max(replica.begin);
        Some(format!(
            "its log begins at position {first}, and the others end at {}",
            history.end
        ))
    } else {
        Some(format!(
            "it has different entries at positions {}",
            describe_spans(&differs)
        ))
    };
    let given = history
        .choices
        .iter()
        .filter(|(_, choice)| choice.replica == index);
    Contribution {
        name: replica.name.clone(),
        count: count_positions(&holds),
        holds: limit_spans(holds),
        gives: limit_spans(spans_of(given.map(|(position, _)| *position))),
        refused,
        differs: limit_spans(differs),
    }
}

/// Writes the log with its old positions. A position without a value becomes a blank, as a new leader would write it.
fn encode_in_place(
    reading: &mut Reading<'_>,
    history: &History,
) -> Result<Vec<NewFile>, ReadError> {
    let promised = reading
        .replicas
        .iter()
        .map(|replica| replica.promised)
        .max()
        .unwrap_or(0);
    let mut files = LogBuilder::voting(promised);
    let mut next = history.begin;
    for (position, choice) in &history.choices {
        for missing in next..*position {
            files.add(&LogAction::learned(missing, promised, BLANK), &[]);
        }
        let stored = reading
            .action(*position, *choice)
            .ok_or(ReadError::NoEntries)?;
        let action = LogAction {
            learned: Some(true),
            ..stored.action
        };
        files.add(&action, &reading.payload(*position, *choice)?);
        next = position.saturating_add(1).max(history.begin);
    }
    Ok(files.finish())
}

/// Writes the entries one after another, after a truncation to the new beginning. Skips gaps and Mesos's own
/// entries, which a scheduler skips anyway.
fn encode_at(
    reading: &mut Reading<'_>,
    history: &History,
    begin: FirstPosition,
) -> Result<Vec<NewFile>, ReadError> {
    let mut files = LogBuilder::beginning_at(begin.position(), begin.promised());
    for (position, (old, choice)) in (begin.position() + 1..).zip(appends(reading, history)) {
        let bytes = reading.payload(old, choice)?;
        let append = ActionKind::Append {
            len: bytes.len() as u64,
        };
        files.add(
            &LogAction::learned(position, begin.promised(), append),
            &bytes,
        );
    }
    Ok(files.finish())
}

/// The value that a leader writes for a position without a value.
const BLANK: ActionKind = ActionKind::Nop { tombstone: false };
