//! Everything that can be read from one replica, even if a real replica would ignore it, and the traces of the rest.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{
    DirSource,
    content::ReplayOutcome,
    inspect::{ReplicaInspection, inspect},
    leveldb::ValueReader,
    loader::StoredAction,
    positions::{PositionSpan, union},
    record::{ActionKind, LogAction},
    writer::LogBuilder,
};

/// One replica to read: its directory, and its name for messages.
pub struct ReplicaSource<'s> {
    /// Its host, or its path.
    pub name: String,
    /// Its files.
    pub source: &'s dyn DirSource,
    /// If the files are a [`ReplicaCopy`]: the losses of the original.
    pub losses: Losses,
}

impl<'s> ReplicaSource<'s> {
    pub fn new(name: impl Into<String>, source: &'s dyn DirSource) -> Self {
        Self {
            name: name.into(),
            source,
            losses: Losses::default(),
        }
    }
}

/// What the files of a replica show of entries that cannot be read.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Losses {
    /// Positions that may have been in damaged places.
    pub(super) damaged: Vec<PositionSpan>,
    /// A position that the replica had, after the last one that can be read.
    pub(super) reached: Option<u64>,
    /// True if it may have had entries after all known ones.
    pub(super) is_end_damaged: bool,
}

/// The intact entries of a replica in one file, to combine them with those of other hosts.
pub struct ReplicaCopy {
    /// The write-ahead log of a new database, with gaps and unlearned entries as in the original.
    pub wal: Vec<u8>,
    pub losses: Losses,
}

/// Why replicas cannot be read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// No replica has an entry.
    #[error("none of these replicas has a log entry")]
    NoEntries,
    /// Something could not be read, so missing entries may still be there.
    #[error("{0} cannot be read completely: run this as root or as the scheduler's user")]
    Unread(String),
    /// A file changed while it was read.
    #[error("{0} changed while it was read: stop its scheduler first")]
    Changed(String),
}

pub(super) struct ReadableReplica<'s> {
    pub name: String,
    values: ValueReader<'s>,
    /// The best intact action of each position.
    pub actions: BTreeMap<u64, StoredAction>,
    /// The first position after its last truncation.
    pub begin: u64,
    /// The last position that it is known to have had, or that it would report.
    pub highest: Option<u64>,
    pub promised: u64,
    pub replay: ReplayOutcome,
    pub losses: Losses,
}

/// Finding for a write-ahead log that may come from another directory.
const WAL_STRAY: &str = "wal-stray";

impl<'s> ReadableReplica<'s> {
    pub fn read(input: &ReplicaSource<'s>) -> Result<Self, ReadError> {
        Self::new(input, &inspect(input.source))
    }

    pub fn new(
        input: &ReplicaSource<'s>,
        inspection: &ReplicaInspection,
    ) -> Result<Self, ReadError> {
        let view = &inspection.mesos_view;
        if !view.certain && inspection.exists {
            return Err(ReadError::Unread(input.name.clone()));
        }
        let findings = inspection.findings.iter();
        let stray: Vec<&str> = findings
            .filter(|finding| finding.code == WAL_STRAY)
            .filter_map(|finding| finding.file.as_deref())
            .collect();
        let own = inspection.intact_actions();
        let actions: BTreeMap<u64, StoredAction> =
            best_actions(own.filter(|stored| !stray.contains(&stored.file())))
                .into_iter()
                .map(|(position, stored)| (position, stored.clone()))
                .collect();
        let proposals = actions.values().map(|stored| {
            stored
                .action
                .promised
                .max(stored.action.performed.unwrap_or(0))
        });
        let promised = proposals
            .max()
            .max(view.promised)
            .max(inspection.salvage.promised);
        let (here, original) = (inspection.losses(), &input.losses);
        let losses = Losses {
            damaged: union([here.damaged.as_slice(), &original.damaged].concat()),
            reached: here.reached.max(original.reached),
            is_end_damaged: here.is_end_damaged || original.is_end_damaged,
        };
        Ok(Self {
            name: input.name.clone(),
            values: ValueReader::new(input.source),
            begin: truncation_point(actions.values()),
            highest: actions.keys().next_back().copied().max(losses.reached),
            promised: promised.unwrap_or(0),
            replay: inspection
                .salvage
                .replay
                .unwrap_or(inspection.content.replay),
            actions,
            losses,
        })
    }

    /// Returns the last position that can be read.
    pub fn end(&self) -> Option<u64> {
        self.actions.keys().next_back().copied()
    }

    /// Returns whether nothing shows that it ever had more than [`Self::end`].
    pub const fn has_sound_end(&self) -> bool {
        self.losses.reached.is_none() && !self.losses.is_end_damaged
    }

    /// Reads the bytes of an APPEND again. Other actions have none.
    pub fn payload(&mut self, position: u64) -> Result<Vec<u8>, ReadError> {
        match self.actions.get(&position) {
            Some(stored) if stored.action.is_append() => stored
                .payload(&mut self.values)
                .ok_or_else(|| ReadError::Changed(self.name.clone())),
            _ => Ok(Vec::new()),
        }
    }
}

impl ReplicaCopy {
    /// Returns `None` if the replica has no entry.
    pub fn read(input: &ReplicaSource<'_>) -> Result<Option<Self>, ReadError> {
        let mut replica = ReadableReplica::read(input)?;
        let begin = replica.begin;
        let all = replica.actions.values().map(|stored| stored.action.clone());
        let kept: Vec<LogAction> = all.filter(|action| action.survives(begin)).collect();
        let mut files = LogBuilder::voting(replica.promised);
        for action in &kept {
            files.add(action, &replica.payload(action.position)?);
        }
        let wal = files
            .finish()
            .into_iter()
            .next()
            .filter(|_| !kept.is_empty());
        Ok(wal.map(|(_, wal)| Self {
            wal,
            losses: replica.losses,
        }))
    }
}

impl LogAction {
    /// Returns whether it is kept in a log that begins here. A tombstone right before the beginning marks it.
    pub(super) fn survives(&self, begin: u64) -> bool {
        self.position >= begin
            || self.position + 1 == begin
                && self.is_learned()
                && self.kind == Some(ActionKind::Nop { tombstone: true })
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
pub(super) fn is_preferred(action: &LogAction, other: &LogAction) -> bool {
    match (action.learned, other.learned) {
        (_, Some(true)) => false,
        (Some(true), _) => true,
        _ => action.performed > other.performed,
    }
}
