//! Builds one new log from everything that several replicas still have.
//!
//! A learned value is the same on every replica, so each position can come from any replica, even from tables
//! and write-ahead logs that no manifest lists any more. Replicas with another log are not used. The new log
//! keeps the old positions, or begins after every old replica; then its entries follow each other without gaps,
//! which gives a scheduler the same state. All entries are marked as learned. [`super::inspect()`] judges the
//! result.

use std::collections::{BTreeMap, BTreeSet};

use aurora::replay::LogPayloads;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    DirSource, MemoryDir,
    content::ReplayOutcome,
    finding::limit_spans,
    first_position::{FirstPosition, OldEnds},
    inspect::{ReplicaInspection, inspect},
    leveldb::ValueReader,
    loader::StoredAction,
    positions::{PositionSpan, count_positions, describe_spans, spans_of, subtract},
    record::{ActionKind, LogAction},
    verdict::describe_replica,
    writer::{LogBuilder, NewFile},
};

/// One replica to rebuild from: its directory, and its name for messages.
pub struct RebuildInput<'s> {
    /// Its host, or its path.
    pub name: String,
    /// Its files.
    pub source: &'s dyn DirSource,
}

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
    /// Positions in between that no replica has; at most 64 spans.
    pub missing: Vec<PositionSpan>,
    /// How many those are.
    pub missing_count: u64,
    /// The contribution of each replica.
    pub replicas: Vec<Contribution>,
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
    /// Positions with other values than on the replicas before it; at most 64 spans.
    pub differs: Vec<PositionSpan>,
}

/// Maximum number of missing positions between two entries: each is written as a blank.
const MISSING_MAX: u64 = 1_000_000;

/// Why no log can be built.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RebuildError {
    /// No replica has an entry.
    #[error("none of these replicas has a log entry")]
    NoEntries,
    /// No replica has this name.
    #[error("no replica is named {0}")]
    NoSuchReplica(String),
    /// Something could not be read, so missing entries may still be there.
    #[error("{0} cannot be read completely: run this as root or as the scheduler's user")]
    Unread(String),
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
    /// A file changed while it was read.
    #[error("{0} changed while it was read: stop its scheduler first")]
    Changed(String),
}

/// Builds one log from these replicas. Replicas with another log than `base` are not used. Without `base`, the
/// replica with a state and the highest end decides.
pub fn rebuild(
    inputs: &[RebuildInput<'_>],
    base: Option<&str>,
    begin: Option<FirstPosition>,
) -> Result<RebuildOutput, RebuildError> {
    if let Some(base) = base.filter(|base| !inputs.iter().any(|input| input.name == *base)) {
        return Err(RebuildError::NoSuchReplica(base.to_owned()));
    }
    let mut replicas = inputs
        .iter()
        .map(SalvagedReplica::read)
        .collect::<Result<Vec<_>, _>>()?;
    if let Some(begin) = begin {
        check_first_position(begin, &replicas)?;
    }
    replicas
        .sort_by_key(|readable| std::cmp::Reverse((base == Some(readable.name), readable.rank())));
    let mut merged = MergedLog::default();
    let rejections: Vec<_> = replicas
        .iter()
        .enumerate()
        .map(|(index, readable)| merged.add_replica(index, readable))
        .collect();
    merged.drop_truncated();
    let entries = merged.appends().count() as u64;
    let last = merged.actions.keys().next_back().filter(|_| entries > 0);
    let range = PositionSpan::new(merged.begin, *last.ok_or(RebuildError::NoEntries)?);
    let missing = subtract(range, &spans_of(merged.actions.keys().copied()));
    if count_positions(&missing) > MISSING_MAX {
        return Err(RebuildError::TooMuchMissing(count_positions(&missing)));
    }
    let contributions = replicas.iter().zip(rejections).enumerate();
    let contributions = contributions
        .map(|(index, (readable, rejection))| merged.contribution(index, readable, rejection));
    let report = RebuildReport {
        begin: range.first,
        end: range.last,
        begins_at: begin.map(FirstPosition::position),
        entries,
        missing_count: count_positions(&missing),
        missing: limit_spans(missing),
        replicas: contributions.collect(),
    };
    let promised = replicas.iter().map(|readable| readable.promised).max();
    let files = match begin {
        Some(begin) => merged.encode_at(begin, &mut replicas)?,
        None => merged.encode_in_place(promised.unwrap_or(0), &mut replicas)?,
    };
    Ok(RebuildOutput { files, report })
}

/// Builds one log like [`rebuild`], and checks that a scheduler can start with it. The log is first built with
/// its old positions, because only those show whether a snapshot replaces the truncated entries.
pub fn rebuild_and_verify(
    inputs: &[RebuildInput<'_>],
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

/// Returns the files of a log with everything that can be read from this replica, unchanged: with gaps and
/// unlearned entries, to combine it with other replicas later. `None` if there is no entry.
pub fn readable_files(input: &RebuildInput<'_>) -> Result<Option<Vec<NewFile>>, RebuildError> {
    let readable = SalvagedReplica::read(input)?;
    let mut merged = MergedLog::default();
    merged.add_replica(0, &readable);
    merged.drop_truncated();
    if merged.actions.is_empty() {
        return Ok(None);
    }
    let mut files = LogBuilder::voting(readable.promised);
    let mut sources = [readable];
    for chosen in merged.actions.values() {
        files.add(&chosen.stored.action, &chosen.payload(&mut sources)?);
    }
    Ok(Some(files.finish()))
}

/// Returns the entries that may be applied to a backup: those that a replica has learned and still has intact, and on
/// which no two replicas disagree.
pub fn trusted_payloads(inputs: &[RebuildInput<'_>]) -> Result<LogPayloads, RebuildError> {
    let mut replicas = inputs
        .iter()
        .map(SalvagedReplica::read)
        .collect::<Result<Vec<_>, _>>()?;
    let end = replicas
        .iter()
        .filter_map(SalvagedReplica::end)
        .max()
        .ok_or(RebuildError::NoEntries)?;
    let begin = replicas
        .iter()
        .map(|replica| replica.begin)
        .max()
        .unwrap_or(0);
    let mut chosen: BTreeMap<u64, MergedAction> = BTreeMap::new();
    let (mut disputed, mut last_agreed) = (BTreeSet::new(), vec![0; replicas.len()]);
    for ((replica, readable), agreed) in replicas.iter().enumerate().zip(&mut last_agreed) {
        for (position, stored) in readable
            .actions
            .range(begin..)
            .filter(|(_, stored)| stored.action.is_learned())
        {
            let first = chosen.entry(*position).or_insert_with(|| MergedAction {
                replica,
                stored: stored.clone(),
            });
            if (first.stored.digest, first.stored.action.kind)
                != (stored.digest, stored.action.kind)
            {
                disputed.insert((*position, replica));
            } else if first.replica != replica && stored.action.is_append() {
                *agreed = *position;
            }
        }
    }
    for (position, replica) in disputed {
        chosen.remove(&position);
        // Replicas that never agree again have two histories from here on.
        if last_agreed
            .get(replica)
            .is_some_and(|agreed| *agreed < position)
        {
            chosen.split_off(&position);
        }
    }
    let entries = chosen
        .iter()
        .map(|(position, action)| Ok((*position, action.payload(&mut replicas)?)));
    Ok(LogPayloads {
        entries: entries.collect::<Result<_, _>>()?,
        end,
    })
}

/// Checks that the new log begins after every replica, including those that are not used.
fn check_first_position(
    begin: FirstPosition,
    replicas: &[SalvagedReplica<'_>],
) -> Result<(), RebuildError> {
    let ends = replicas.iter().map(|readable| {
        let old = OldEnds {
            highest: readable.end(),
            promised: readable.promised,
            unread: Vec::new(),
        };
        (readable.name, old)
    });
    let Some((name, old)) = ends
        .filter(|(_, old)| !old.is_behind(begin))
        .max_by_key(|(_, old)| old.safe_position())
    else {
        return Ok(());
    };
    Err(RebuildError::TooLow {
        at: begin.position(),
        name: name.to_owned(),
        end: old.highest.unwrap_or(0),
        promised: old.promised,
        safe: old.safe_position(),
    })
}

/// Everything that can be read from one replica, even if a real replica would ignore it.
struct SalvagedReplica<'s> {
    name: &'s str,
    value_reader: ValueReader<'s>,
    actions: BTreeMap<u64, StoredAction>,
    begin: u64,
    promised: u64,
    replay: ReplayOutcome,
}

/// Finding for a block with a wrong checksum, whose bytes are used anyway.
const BLOCK_CHECKSUM: &str = "block-checksum";
/// Finding for a write-ahead log that may come from another directory.
const WAL_STRAY: &str = "wal-stray";

impl<'s> SalvagedReplica<'s> {
    fn read(input: &'s RebuildInput<'_>) -> Result<Self, RebuildError> {
        let inspection = inspect(input.source);
        let view = &inspection.mesos_view;
        if !view.certain && inspection.exists {
            return Err(RebuildError::Unread(input.name.clone()));
        }
        let findings = &inspection.findings;
        let stray: Vec<&str> = findings
            .iter()
            .filter(|finding| finding.code == WAL_STRAY)
            .filter_map(|finding| finding.file.as_deref())
            .collect();
        let all = inspection
            .actions()
            .iter()
            .chain(inspection.hidden_actions());
        let mut actions: BTreeMap<u64, StoredAction> =
            best_actions(all.filter(|stored| !stray.contains(&stored.file())))
                .into_iter()
                .map(|(position, stored)| (position, stored.clone()))
                .collect();
        let unreliable = findings
            .iter()
            .filter(|finding| finding.code == BLOCK_CHECKSUM)
            .flat_map(|finding| &finding.positions);
        for span in unreliable.filter(|span| span.first <= span.last) {
            // The value of another replica is preferred, and does not contradict this one.
            for (_, stored) in actions.range_mut(span.first..=span.last) {
                stored.action.learned = None;
            }
        }
        let promised = actions
            .values()
            .map(|stored| {
                stored
                    .action
                    .promised
                    .max(stored.action.performed.unwrap_or(0))
            })
            .max();
        let metadata = view.promised.max(inspection.salvage.promised);
        Ok(Self {
            name: &input.name,
            value_reader: ValueReader::new(input.source),
            begin: truncation_point(actions.values()),
            promised: promised.max(metadata).unwrap_or(0),
            replay: inspection
                .salvage
                .replay
                .unwrap_or(inspection.content.replay),
            actions,
        })
    }

    /// Ranks replicas as a base: first those with a state, then by their end.
    fn rank(&self) -> (u8, Option<u64>) {
        let state = match self.replay {
            ReplayOutcome::FromSnapshot => 2,
            ReplayOutcome::TransactionsOnly => 1,
            _ => 0,
        };
        (state, self.end())
    }

    fn end(&self) -> Option<u64> {
        self.actions.keys().next_back().copied()
    }
}

/// Returns the action that counts at each position. A promise alone does not count.
pub(super) fn best_actions<'a>(
    actions: impl Iterator<Item = &'a StoredAction>,
) -> BTreeMap<u64, &'a StoredAction> {
    let mut by_position: BTreeMap<u64, &StoredAction> = BTreeMap::new();
    for stored in
        actions.filter(|stored| stored.action.performed.is_some() && stored.action.kind.is_some())
    {
        let current = by_position.entry(stored.position()).or_insert(stored);
        if is_preferred(&stored.action, &current.action) {
            *current = stored;
        }
    }
    by_position
}

/// Returns the position before which everything was truncated, according to the learned actions.
pub(super) fn truncation_point<'a>(actions: impl Iterator<Item = &'a StoredAction>) -> u64 {
    let learned = actions.filter(|stored| stored.action.is_learned());
    let begins = learned.map(|stored| match stored.action.kind {
        Some(ActionKind::Truncate { to }) => to,
        Some(ActionKind::Nop { tombstone: true }) => stored.position().saturating_add(1),
        _ => 0,
    });
    begins.max().unwrap_or(0)
}

/// Compares two values of one position. A learned value wins, otherwise the one with the higher proposal, as a
/// new leader would decide.
fn is_preferred(action: &LogAction, other: &LogAction) -> bool {
    match (action.learned, other.learned) {
        // Learned values are always equal.
        (_, Some(true)) => false,
        (Some(true), _) => true,
        _ => action.performed > other.performed,
    }
}

/// The action at a position, and the replica that it comes from.
struct MergedAction {
    replica: usize,
    stored: StoredAction,
}

impl MergedAction {
    /// Reads the bytes of an APPEND again from its replica. Other actions have none.
    fn payload(&self, sources: &mut [SalvagedReplica<'_>]) -> Result<Vec<u8>, RebuildError> {
        if !self.stored.action.is_append() {
            return Ok(Vec::new());
        }
        let source = sources
            .get_mut(self.replica)
            .ok_or(RebuildError::NoEntries)?;
        self.stored
            .payload(&mut source.value_reader)
            .ok_or_else(|| RebuildError::Changed(source.name.to_owned()))
    }
}

#[derive(Default)]
struct MergedLog {
    begin: u64,
    actions: BTreeMap<u64, MergedAction>,
}

/// Why a replica is not used, and the positions that show it.
type Rejection = Option<(String, Vec<PositionSpan>)>;

impl MergedLog {
    /// Adds the entries of a replica, unless it has another log.
    fn add_replica(&mut self, index: usize, readable: &SalvagedReplica<'_>) -> Rejection {
        let rejection = self.rejection(readable);
        if rejection.is_some() {
            return rejection;
        }
        self.begin = self.begin.max(readable.begin);
        for (position, stored) in &readable.actions {
            let current = self.actions.get(position);
            if current.is_none_or(|current| is_preferred(&stored.action, &current.stored.action)) {
                self.actions.insert(
                    *position,
                    MergedAction {
                        replica: index,
                        stored: stored.clone(),
                    },
                );
            }
        }
        None
    }

    fn appends(&self) -> impl Iterator<Item = &MergedAction> {
        self.actions
            .values()
            .filter(|chosen| chosen.stored.action.is_append())
    }

    fn rejection(&self, readable: &SalvagedReplica<'_>) -> Rejection {
        let begin = self.begin.max(readable.begin);

        let differing = readable
            .actions
            .range(begin..)
            .filter(|(position, stored)| {
                self.actions.get(position).is_some_and(|chosen| {
                    chosen.stored.action.is_learned()
                        && stored.action.is_learned()
                        && (chosen.stored.digest, chosen.stored.action.kind)
                            != (stored.digest, stored.action.kind)
                })
            });
        let differs = spans_of(differing.map(|(position, _)| *position));
        if !differs.is_empty() {
            let why = format!(
                "it has different entries at positions {}",
                describe_spans(&differs)
            );
            return Some((why, limit_spans(differs)));
        }
        let end = self
            .actions
            .keys()
            .next_back()
            .filter(|end| readable.begin > end.saturating_add(1))?;
        let why = format!(
            "its log begins at position {}, and the others end at {end}",
            readable.begin
        );
        Some((why, Vec::new()))
    }

    /// Removes truncated entries. A tombstone right before the beginning marks it, and is kept.
    fn drop_truncated(&mut self) {
        let begin = self.begin;
        self.actions.retain(|position, chosen| {
            *position >= begin
                || *position + 1 == begin
                    && chosen.stored.action.is_learned()
                    && chosen.stored.action.kind == Some(ActionKind::Nop { tombstone: true })
        });
    }

    fn contribution(
        &self,
        index: usize,
        readable: &SalvagedReplica<'_>,
        rejection: Rejection,
    ) -> Contribution {
        let holds = spans_of(
            readable
                .actions
                .range(self.begin..)
                .map(|(position, _)| *position),
        );
        let contributed = self
            .actions
            .iter()
            .filter(|(_, chosen)| chosen.replica == index)
            .map(|(position, _)| *position);
        let (rejection, differs) = rejection.unzip();
        Contribution {
            name: readable.name.to_owned(),
            count: count_positions(&holds),
            holds: limit_spans(holds),
            gives: limit_spans(spans_of(contributed)),
            refused: rejection,
            differs: differs.unwrap_or_default(),
        }
    }

    /// Writes the log with its old positions. A position without a value becomes a blank, as a new leader would
    /// write it.
    fn encode_in_place(
        &self,
        promised: u64,
        sources: &mut [SalvagedReplica<'_>],
    ) -> Result<Vec<NewFile>, RebuildError> {
        let mut files = LogBuilder::voting(promised);
        let mut next = self.begin;
        for (position, chosen) in &self.actions {
            for missing in next..*position {
                files.add(&LogAction::learned(missing, promised, BLANK), &[]);
            }
            let action = LogAction {
                learned: Some(true),
                ..chosen.stored.action
            };
            files.add(&action, &chosen.payload(sources)?);
            next = position.saturating_add(1).max(self.begin);
        }
        Ok(files.finish())
    }

    /// Writes the entries one after another, after a truncation to the new beginning. Skips gaps and Mesos's own
    /// entries, which a scheduler skips anyway.
    fn encode_at(
        &self,
        begin: FirstPosition,
        sources: &mut [SalvagedReplica<'_>],
    ) -> Result<Vec<NewFile>, RebuildError> {
        let mut files = LogBuilder::beginning_at(begin.position(), begin.promised());
        for (position, chosen) in (begin.position() + 1..).zip(self.appends()) {
            let bytes = chosen.payload(sources)?;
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
}

/// The value that a leader writes for a position without a value.
const BLANK: ActionKind = ActionKind::Nop { tombstone: false };
