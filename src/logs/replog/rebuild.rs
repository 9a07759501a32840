//! Builds one new log from everything that several replicas still have.
//!
//! A learned value is the same on every replica, so each position can come from any replica, even from tables
//! and write-ahead logs that no manifest lists any more. Replicas with another log are not used. The new log
//! keeps the old positions, or begins after every old replica; then its entries follow each other without gaps,
//! which gives a scheduler the same state. All entries are marked as learned. [`super::inspect()`] judges the
//! result.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    Files, Source,
    content::Replay,
    finding::listed,
    first_position::{Begin, OldEnds},
    inspect::{Inspection, inspect},
    leveldb::Recall,
    loader::ActionAt,
    positions::{Span, count, describe, spans_of, subtract},
    record::{Action, ActionKind},
    verdict::one_line,
    writer::{LogFiles, NewFile},
};

/// One replica to rebuild from: its directory, and its name for messages.
pub struct Part<'s> {
    /// Its host, or its path.
    pub name: String,
    /// Its files.
    pub source: &'s dyn Source,
}

/// The files of a new log, and where its entries come from.
#[derive(Debug)]
pub struct Rebuilt {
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
    pub missing: Vec<Span>,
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
    pub holds: Vec<Span>,
    /// How many those are.
    pub count: u64,
    /// Positions that were taken from it, because no earlier replica in this list has them; at most 64 spans.
    pub gives: Vec<Span>,
    /// Why nothing was taken from it: it has another log.
    pub refused: Option<String>,
    /// Positions with other values than on the replicas before it; at most 64 spans.
    pub differs: Vec<Span>,
}

/// Maximum number of missing positions between two entries: each is written as a blank.
const MISSING_MAX: u64 = 1_000_000;

/// Why no log can be built.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RebuildError {
    /// No replica has an entry.
    #[error("none of these replicas has a log entry")]
    Nothing,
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
    Unfit(String),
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
    inputs: &[Part<'_>],
    base: Option<&str>,
    begin: Option<Begin>,
) -> Result<Rebuilt, RebuildError> {
    if let Some(base) = base.filter(|base| !inputs.iter().any(|input| input.name == *base)) {
        return Err(RebuildError::NoSuchReplica(base.to_owned()));
    }
    let mut replicas = inputs
        .iter()
        .map(Readable::of)
        .collect::<Result<Vec<_>, _>>()?;
    if let Some(begin) = begin {
        check_begin(begin, &replicas)?;
    }
    replicas
        .sort_by_key(|readable| std::cmp::Reverse((base == Some(readable.name), readable.rank())));
    let mut merged = Merged::default();
    let rejections: Vec<_> = replicas
        .iter()
        .enumerate()
        .map(|(index, readable)| merged.take(index, readable))
        .collect();
    merged.cut_before_begin();
    let entries = merged.appends().count() as u64;
    let last = merged.held.keys().next_back().filter(|_| entries > 0);
    let range = Span::new(merged.begin, *last.ok_or(RebuildError::Nothing)?);
    let missing = subtract(range, &spans_of(merged.held.keys().copied()));
    if count(&missing) > MISSING_MAX {
        return Err(RebuildError::TooMuchMissing(count(&missing)));
    }
    let contributions = replicas.iter().zip(rejections).enumerate();
    let contributions = contributions
        .map(|(index, (readable, rejection))| merged.contribution(index, readable, rejection));
    let report = RebuildReport {
        begin: range.first,
        end: range.last,
        begins_at: begin.map(Begin::position),
        entries,
        missing_count: count(&missing),
        missing: listed(missing),
        replicas: contributions.collect(),
    };
    let promised = replicas.iter().map(|readable| readable.promised).max();
    let files = match begin {
        Some(begin) => merged.written_beyond(begin, &mut replicas)?,
        None => merged.written_in_place(promised.unwrap_or(0), &mut replicas)?,
    };
    Ok(Rebuilt { files, report })
}

/// Builds one log like [`rebuild`], and checks that a scheduler can start with it. The log is first built with
/// its old positions, because only those show whether a snapshot replaces the truncated entries.
pub fn recover(
    inputs: &[Part<'_>],
    base: Option<&str>,
    begin: Option<Begin>,
) -> Result<(Rebuilt, Inspection), RebuildError> {
    let in_place = rebuild(inputs, base, None)?;
    let inspection = in_place.inspect();
    let first_missing = in_place.report.missing.iter().find(|span| span.last > 0);
    let lacks_beginning =
        first_missing.is_some_and(|span| span.first <= in_place.report.begin.max(1));
    if lacks_beginning && inspection.content.replay == Replay::TransactionsOnly {
        return Err(RebuildError::Unfit("the beginning is missing".to_owned()));
    }
    if !inspection.is_fit() {
        return Err(RebuildError::Unfit(one_line(&inspection)));
    }
    let Some(begin) = begin else {
        return Ok((in_place, inspection));
    };
    let moved_log = rebuild(inputs, base, Some(begin))?;
    let moved_inspection = moved_log.inspect();
    if moved_inspection.content.held != inspection.content.held
        || moved_inspection.tasks() != inspection.tasks()
    {
        return Err(RebuildError::Unfit(
            "after the move to new positions, the state is different".to_owned(),
        ));
    }
    Ok((moved_log, moved_inspection))
}

impl Rebuilt {
    /// Inspects the result as a replica would open it.
    pub fn inspect(&self) -> Inspection {
        let files = self
            .files
            .iter()
            .map(|(name, bytes)| ((*name).to_owned(), bytes.clone()));
        inspect(&Files::new("the new log", files.collect()))
    }
}

/// Returns the files of a log with everything that can be read from this replica, unchanged: with gaps and
/// unlearned entries, to combine it with other replicas later. `None` if there is no entry.
pub fn readable_files(input: &Part<'_>) -> Result<Option<Vec<NewFile>>, RebuildError> {
    let readable = Readable::of(input)?;
    let mut merged = Merged::default();
    merged.take(0, &readable);
    merged.cut_before_begin();
    if merged.held.is_empty() {
        return Ok(None);
    }
    let mut files = LogFiles::voting(readable.promised);
    let mut sources = [readable];
    for chosen in merged.held.values() {
        files.add(&chosen.at.action, &chosen.payload(&mut sources)?);
    }
    Ok(Some(files.finish()))
}

/// Checks that the new log begins after every replica, including those that are not used.
fn check_begin(begin: Begin, replicas: &[Readable<'_>]) -> Result<(), RebuildError> {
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
        .max_by_key(|(_, old)| old.beyond())
    else {
        return Ok(());
    };
    Err(RebuildError::TooLow {
        at: begin.position(),
        name: name.to_owned(),
        end: old.highest.unwrap_or(0),
        promised: old.promised,
        safe: old.beyond(),
    })
}

/// Everything that can be read from one replica, even if a real replica would ignore it.
struct Readable<'s> {
    name: &'s str,
    payloads: Recall<'s>,
    actions: BTreeMap<u64, ActionAt>,
    begin: u64,
    promised: u64,
    replay: Replay,
}

/// Finding for a block with a wrong checksum, whose bytes are used anyway.
const CHANGED_BYTES: &str = "block-checksum";
/// Finding for a write-ahead log that may come from another directory.
const STRAY: &str = "wal-stray";

impl<'s> Readable<'s> {
    fn of(input: &'s Part<'_>) -> Result<Self, RebuildError> {
        let inspection = inspect(input.source);
        let view = &inspection.mesos_view;
        if !view.certain && inspection.exists {
            return Err(RebuildError::Unread(input.name.clone()));
        }
        let findings = &inspection.findings;
        let stray: Vec<&str> = findings
            .iter()
            .filter(|finding| finding.code == STRAY)
            .filter_map(|finding| finding.file.as_deref())
            .collect();
        let all = inspection.actions().iter().chain(inspection.hidden());
        let mut actions: BTreeMap<u64, ActionAt> =
            written(all.filter(|stored| !stray.contains(&stored.file())))
                .into_iter()
                .map(|(position, stored)| (position, stored.clone()))
                .collect();
        let unreliable = findings
            .iter()
            .filter(|finding| finding.code == CHANGED_BYTES)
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
            payloads: Recall::new(input.source),
            begin: begin_of(actions.values()),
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
            Replay::FromSnapshot => 2,
            Replay::TransactionsOnly => 1,
            _ => 0,
        };
        (state, self.end())
    }

    fn end(&self) -> Option<u64> {
        self.actions.keys().next_back().copied()
    }
}

/// Returns the action that counts at each position. A promise alone does not count.
pub(super) fn written<'a>(
    actions: impl Iterator<Item = &'a ActionAt>,
) -> BTreeMap<u64, &'a ActionAt> {
    let mut by_position: BTreeMap<u64, &ActionAt> = BTreeMap::new();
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
pub(super) fn begin_of<'a>(actions: impl Iterator<Item = &'a ActionAt>) -> u64 {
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
fn is_preferred(action: &Action, other: &Action) -> bool {
    match (action.learned, other.learned) {
        // Learned values are always equal.
        (_, Some(true)) => false,
        (Some(true), _) => true,
        _ => action.performed > other.performed,
    }
}

/// The action at a position, and the replica that it comes from.
struct Held {
    part: usize,
    at: ActionAt,
}

impl Held {
    /// Reads the bytes of an APPEND again from its replica. Other actions have none.
    fn payload(&self, sources: &mut [Readable<'_>]) -> Result<Vec<u8>, RebuildError> {
        if !self.at.action.is_append() {
            return Ok(Vec::new());
        }
        let source = sources.get_mut(self.part).ok_or(RebuildError::Nothing)?;
        self.at
            .payload(&mut source.payloads)
            .ok_or_else(|| RebuildError::Changed(source.name.to_owned()))
    }
}

#[derive(Default)]
struct Merged {
    begin: u64,
    held: BTreeMap<u64, Held>,
}

/// Why a replica is not used, and the positions that show it.
type Refused = Option<(String, Vec<Span>)>;

impl Merged {
    /// Adds the entries of a replica, unless it has another log.
    fn take(&mut self, index: usize, readable: &Readable<'_>) -> Refused {
        let rejection = self.refusal(readable);
        if rejection.is_some() {
            return rejection;
        }
        self.begin = self.begin.max(readable.begin);
        for (position, stored) in &readable.actions {
            let current = self.held.get(position);
            if current.is_none_or(|current| is_preferred(&stored.action, &current.at.action)) {
                self.held.insert(
                    *position,
                    Held {
                        part: index,
                        at: stored.clone(),
                    },
                );
            }
        }
        None
    }

    fn appends(&self) -> impl Iterator<Item = &Held> {
        self.held
            .values()
            .filter(|chosen| chosen.at.action.is_append())
    }

    fn refusal(&self, readable: &Readable<'_>) -> Refused {
        let begin = self.begin.max(readable.begin);

        let differing = readable
            .actions
            .range(begin..)
            .filter(|(position, stored)| {
                self.held.get(position).is_some_and(|chosen| {
                    chosen.at.action.is_learned()
                        && stored.action.is_learned()
                        && (chosen.at.digest, chosen.at.action.kind)
                            != (stored.digest, stored.action.kind)
                })
            });
        let differs = spans_of(differing.map(|(position, _)| *position));
        if !differs.is_empty() {
            let why = format!(
                "it has different entries at positions {}",
                describe(&differs)
            );
            return Some((why, listed(differs)));
        }
        let end = self
            .held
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
    fn cut_before_begin(&mut self) {
        let begin = self.begin;
        self.held.retain(|position, chosen| {
            *position >= begin
                || *position + 1 == begin
                    && chosen.at.action.is_learned()
                    && chosen.at.action.kind == Some(ActionKind::Nop { tombstone: true })
        });
    }

    fn contribution(
        &self,
        index: usize,
        readable: &Readable<'_>,
        rejection: Refused,
    ) -> Contribution {
        let holds = spans_of(
            readable
                .actions
                .range(self.begin..)
                .map(|(position, _)| *position),
        );
        let contributed = self
            .held
            .iter()
            .filter(|(_, chosen)| chosen.part == index)
            .map(|(position, _)| *position);
        let (rejection, differs) = rejection.unzip();
        Contribution {
            name: readable.name.to_owned(),
            count: count(&holds),
            holds: listed(holds),
            gives: listed(spans_of(contributed)),
            refused: rejection,
            differs: differs.unwrap_or_default(),
        }
    }

    /// Writes the log with its old positions. A position without a value becomes a blank, as a new leader would
    /// write it.
    fn written_in_place(
        &self,
        promised: u64,
        sources: &mut [Readable<'_>],
    ) -> Result<Vec<NewFile>, RebuildError> {
        let mut files = LogFiles::voting(promised);
        let mut next = self.begin;
        for (position, chosen) in &self.held {
            for missing in next..*position {
                files.add(&Action::learned(missing, promised, BLANK), &[]);
            }
            let action = Action {
                learned: Some(true),
                ..chosen.at.action
            };
            files.add(&action, &chosen.payload(sources)?);
            next = position.saturating_add(1).max(self.begin);
        }
        Ok(files.finish())
    }

    /// Writes the entries one after another, after a truncation to the new beginning. Skips gaps and Mesos's own
    /// entries, which a scheduler skips anyway.
    fn written_beyond(
        &self,
        begin: Begin,
        sources: &mut [Readable<'_>],
    ) -> Result<Vec<NewFile>, RebuildError> {
        let mut files = LogFiles::beginning_at(begin.position(), begin.promised());
        for (position, chosen) in (begin.position() + 1..).zip(self.appends()) {
            let bytes = chosen.payload(sources)?;
            let append = ActionKind::Append {
                len: bytes.len() as u64,
            };
            files.add(&Action::learned(position, begin.promised(), append), &bytes);
        }
        Ok(files.finish())
    }
}

/// The value that a leader writes for a position without a value.
const BLANK: ActionKind = ActionKind::Nop { tombstone: false };
