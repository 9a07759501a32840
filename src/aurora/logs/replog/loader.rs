//! Loads the state of a replica from LevelDB's entries, as Mesos does, and collects what Mesos would ignore.
//!
//! Like Mesos, this parses every value, ignores its key, and uses the last value of each position. It keeps the actions
//! without their bytes; [`StoredAction::payload`] reads those again.

use std::{ops::Range, sync::Arc};

use super::digest::digest;
use super::finding::{Findings, LogFinding, limit_spans};
use super::inspect::{MesosView, Salvage};
use super::leveldb::{DbEntry, ValuePlace, ValueReader};
use super::positions::{
    PositionSet, PositionSpan, count_positions, spans_of, subtract, subtract_from_all,
};
use super::record::{ActionKind, LogAction, MesosRecord, RecordKey, VotingStatus, parse_key};

/// An action, and where it is stored.
#[derive(Debug, Clone)]
pub struct StoredAction {
    /// The action without its bytes.
    pub action: LogAction,
    /// Digest of an APPEND's bytes, 0 for other actions; the same on every machine.
    pub digest: u64,
    /// False if its block has a wrong checksum. A replica uses it anyway.
    pub is_intact: bool,
    file: Arc<str>,
    place: ValuePlace,
    /// Place of an APPEND's bytes in its value.
    payload_range: Option<(u32, u32)>,
}

impl StoredAction {
    fn new(entry: &DbEntry, action: &LogAction, bytes: Option<&Range<usize>>) -> Self {
        Self {
            action: action.clone(),
            digest: entry.digest,
            is_intact: entry.is_intact,
            file: Arc::clone(&entry.file),
            place: entry.place,
            payload_range: bytes.map(|range| (range.start as u32, range.end as u32)),
        }
    }

    pub(crate) fn position(&self) -> u64 {
        self.action.position
    }

    /// Returns the file that contains it.
    pub fn file(&self) -> &str {
        &self.file
    }

    /// Returns the bytes of an APPEND from its value.
    pub(super) fn payload_in<'v>(&self, value: &'v [u8]) -> Option<&'v [u8]> {
        let (from, to) = self.payload_range?;
        value.get(from as usize..to as usize)
    }

    /// Reads the bytes of an APPEND again; `None` for other actions, or if the file has changed.
    pub(super) fn payload(&self, reader: &mut ValueReader<'_>) -> Option<Vec<u8>> {
        let bytes = self.payload_in(reader.value(&self.file, self.place)?)?;
        (digest(bytes) == self.digest).then(|| bytes.to_vec())
    }
}

/// Returns the ranges of these actions, which must be sorted.
pub(super) fn spans_of_actions(
    actions: &[StoredAction],
    include: fn(&LogAction) -> bool,
) -> Vec<PositionSpan> {
    spans_of(
        actions
            .iter()
            .filter(|stored| include(&stored.action))
            .map(StoredAction::position),
    )
}

/// The newest entry of a key, in any file.
struct NewestEntry {
    key: Box<[u8]>,
    sequence: u64,
    is_live: bool,
    content: EntryContent,
    /// Its action, if a replica would ignore it.
    hidden: Option<StoredAction>,
}

#[derive(Clone, Copy)]
enum EntryContent {
    Metadata(VotingStatus, u64),
    Action { position: u64 },
    Nothing,
}

/// Loads a replica entry by entry.
#[derive(Default)]
pub(super) struct ReplicaLoader {
    /// The status and the promise that a replica would load.
    loaded: Option<(VotingStatus, u64)>,
    begin: u64,
    end: u64,
    error: Option<String>,
    actions: Vec<StoredAction>,
    /// Actions whose key is not in the order of their position.
    out_of_order: Vec<StoredAction>,
    /// The newest action of each key, if a replica would ignore it.
    hidden: Vec<StoredAction>,
    /// Intact actions that a replica would ignore, unless a newer entry of their key is intact and final.
    spare: Vec<StoredAction>,
    /// The last key whose entry was intact, and learned or deleted.
    final_key: Vec<u8>,
    findings: Findings,
    newest: Option<NewestEntry>,
    metadata: Option<(VotingStatus, u64)>,
    in_files: PositionSet,
}

/// The actions of a directory, ascending by position.
pub(super) struct LoadedActions {
    /// Those that a replica would have.
    pub visible: Vec<StoredAction>,
    /// Those of positions that a replica would lack.
    pub hidden: Vec<StoredAction>,
    /// Intact ones that it would ignore, in any order. They may be better than the visible ones.
    pub spare: Vec<StoredAction>,
}

impl ReplicaLoader {
    /// Reads the next entry. Returns its action if a replica would use it and it is in the right order.
    pub fn visit(&mut self, entry: &DbEntry, is_visible: bool) -> Option<&StoredAction> {
        self.track_newest(entry, is_visible);
        self.track_spare(entry, is_visible);
        let count = self.actions.len();
        if is_visible {
            self.load(entry);
        }
        self.actions.get(count)
    }

    /// Returns whether all actions so far are final: in the right order, and not truncated.
    pub fn is_final(&self) -> bool {
        self.out_of_order.is_empty()
            && self
                .actions
                .first()
                .is_none_or(|first| first.position() >= self.begin)
    }

    /// Entries of a key come newest first.
    fn track_spare(&mut self, entry: &DbEntry, is_visible: bool) {
        if !entry.is_intact || *entry.key == *self.final_key {
            return;
        }
        let mut is_final = entry.is_deletion();
        if let Some(Ok(MesosRecord::Action(action, bytes))) = &entry.record {
            is_final = action.is_learned();
            if !is_visible {
                self.spare
                    .push(StoredAction::new(entry, action, bytes.as_ref()));
            }
        }
        if is_final {
            self.final_key.clear();
            self.final_key.extend_from_slice(&entry.key);
        }
    }

    fn track_newest(&mut self, entry: &DbEntry, is_visible: bool) {
        let content = match &entry.record {
            Some(Ok(MesosRecord::Metadata { status, promised })) => {
                EntryContent::Metadata(*status, *promised)
            }
            Some(Ok(MesosRecord::Promise { proposal })) => {
                EntryContent::Metadata(VotingStatus::Voting, *proposal)
            }
            Some(Ok(MesosRecord::Action(action, _))) => EntryContent::Action {
                position: action.position,
            },
            _ => EntryContent::Nothing,
        };
        let key = match &mut self.newest {
            Some(newest) if newest.key == entry.key => {
                let is_newer = entry.sequence > newest.sequence
                    || entry.sequence == newest.sequence && !newest.is_live;
                if !is_newer {
                    return;
                }
                std::mem::take(&mut newest.key)
            }
            _ => {
                let mut key = self.finish_key();
                key.clone_from(&entry.key);
                key
            }
        };
        self.newest = Some(NewestEntry {
            key,
            sequence: entry.sequence,
            is_live: entry.is_live,
            content,
            hidden: match &entry.record {
                Some(Ok(MesosRecord::Action(action, bytes))) if !is_visible => {
                    Some(StoredAction::new(entry, action, bytes.as_ref()))
                }
                _ => None,
            },
        });
    }

    /// Finishes the current key. Returns its memory for the next one.
    fn finish_key(&mut self) -> Box<[u8]> {
        let Some(newest) = self.newest.take() else {
            return Box::default();
        };
        self.hidden.extend(newest.hidden);
        match newest.content {
            EntryContent::Metadata(status, promised) => self.metadata = Some((status, promised)),
            EntryContent::Action { position } => self.in_files.add(position),
            EntryContent::Nothing => {}
        }
        newest.key
    }

    fn load(&mut self, entry: &DbEntry) {
        let Some(record) = &entry.record else { return };
        match record {
            Err(bad) => self.fail(
                entry,
                bad.to_string(),
                "record-unreadable",
                "its value is not a Mesos record",
            ),
            Ok(MesosRecord::PartMissing(part)) => {
                let error = format!("Check failed: record.has_{part}() ");
                let what = format!("its record lacks its {part}");
                self.fail(entry, error, "record-part-missing", &what);
            }
            Ok(MesosRecord::Metadata { status, promised }) => {
                self.loaded = Some((*status, *promised));
            }
            Ok(MesosRecord::Promise { proposal }) => {
                self.loaded = Some((VotingStatus::Voting, *proposal));
            }
            Ok(MesosRecord::Action(action, bytes)) => {
                check_key(entry, action, &mut self.findings);
                if action.is_learned() {
                    self.begin = self.begin.max(match action.kind {
                        Some(ActionKind::Truncate { to }) => to,
                        Some(ActionKind::Nop { tombstone: true }) => {
                            action.position.wrapping_add(1)
                        }
                        _ => 0,
                    });
                }
                self.end = self.end.max(action.position);
                let stored = StoredAction::new(entry, action, bytes.as_ref());
                if self
                    .actions
                    .last()
                    .is_none_or(|last| last.position() < action.position)
                {
                    self.actions.push(stored);
                } else {
                    self.out_of_order.push(stored);
                }
            }
        }
    }

    /// Reports a record that makes the open fail. `error` is the message of Mesos.
    fn fail(&mut self, entry: &DbEntry, error: String, code: &str, what: &str) {
        self.error.get_or_insert(error);
        self.findings.push(record_finding(entry, code, what));
    }

    /// Fills in the replica's view. Returns the actions, and the part of the salvage that needs no choice among them.
    pub fn finish(
        mut self,
        error: Option<&str>,
        view: &mut MesosView,
        findings: &mut Findings,
    ) -> (LoadedActions, Salvage) {
        self.finish_key();
        findings.append(std::mem::take(&mut self.findings));
        view.error = error.map(str::to_owned).or(self.error.take());
        view.opens = view.error.is_none();
        let mut actions = std::mem::take(&mut self.actions);
        actions.append(&mut self.out_of_order);
        // The sort is stable, so actions with the same position keep their order.
        actions.sort_by_key(StoredAction::position);
        if actions
            .array_windows()
            .any(|[previous, next]| previous.position() == next.position())
        {
            // If several actions have the same position, the last one counts.
            actions.reverse();
            actions.dedup_by_key(|stored| stored.position());
            actions.reverse();
        }
        if view.opens {
            self.fill_view(view, &actions);
        }
        let mut hidden = std::mem::take(&mut self.hidden);
        hidden.sort_by_key(StoredAction::position);
        hidden.dedup_by_key(|stored| stored.position());
        if view.opens {
            hidden.retain(|hidden| {
                actions
                    .binary_search_by_key(&hidden.position(), StoredAction::position)
                    .is_err()
            });
        }
        let spare = std::mem::take(&mut self.spare);
        let salvage = self.into_salvage(view.opens, &actions);
        let actions = LoadedActions {
            visible: actions,
            hidden,
            spare,
        };
        (actions, salvage)
    }

    fn into_salvage(self, opens: bool, actions: &[StoredAction]) -> Salvage {
        let in_files = self.in_files.finish();
        let visible = if opens {
            spans_of_actions(actions, |_| true)
        } else {
            Vec::new()
        };
        let hidden = subtract_from_all(&in_files, &visible);
        let (status, promised) = self.metadata.unzip();
        Salvage {
            status,
            promised,
            end: in_files.last().map(|span| span.last),
            hidden: count_positions(&hidden),
            hidden_spans: limit_spans(hidden),
            ..Salvage::default()
        }
    }

    /// Describes the state of a replica that opens the log.
    fn fill_view(&self, view: &mut MesosView, actions: &[StoredAction]) {
        let unlearned = spans_of_actions(actions, |action| !action.is_learned());
        let holes = subtract(
            PositionSpan::new(self.begin, self.end),
            &spans_of_actions(actions, |_| true),
        );
        let (status, promised) = self.loaded.unwrap_or((VotingStatus::Empty, 0));
        view.status = Some(status);
        view.promised = Some(promised);
        view.begin = Some(self.begin);
        view.end = Some(self.end);
        view.begun_at = begun_at(actions, self.begin);
        view.holes = Some(count_positions(&holes));
        view.unlearned = Some(count_positions(&unlearned));
        view.hole_spans = limit_spans(holes);
        view.unlearned_spans = limit_spans(unlearned);
        view.actions = actions.len() as u64;
    }
}

/// Finds the beginning of a log that was started after an older one: a truncation to its own position, which no
/// leader writes.
fn begun_at(actions: &[StoredAction], begin: u64) -> Option<u64> {
    let index = actions
        .binary_search_by_key(&begin, StoredAction::position)
        .ok()?;
    let action = &actions.get(index)?.action;
    (action.is_learned() && action.kind == Some(ActionKind::Truncate { to: begin }))
        .then_some(begin)
}

fn record_finding(entry: &DbEntry, code: &str, what: &str) -> LogFinding {
    let (subject, spans) = match parse_key(&entry.key) {
        RecordKey::Metadata => ("the metadata".to_owned(), Vec::new()),
        RecordKey::Position(position) | RecordKey::Wrapped(position) => (
            format!("position {position}"),
            vec![PositionSpan::single(position)],
        ),
        RecordKey::Foreign => (
            format!("the unknown key {:?}", String::from_utf8_lossy(&entry.key)),
            Vec::new(),
        ),
    };
    LogFinding::damage(
        code,
        format!("{subject} cannot be read: {what}; no replica can open this log"),
    )
    .in_file(&entry.file)
    .at_offset(entry.offset)
    .with_positions(&spans)
}

fn check_key(entry: &DbEntry, action: &LogAction, findings: &mut Findings) {
    let finding = match parse_key(&entry.key) {
        RecordKey::Position(position) if position == action.position => return,
        RecordKey::Wrapped(_) => LogFinding::damage(
            "key-overflow",
            "Mesos up to 1.11 wrote this position with a negative key: a replica lists it, but cannot read it",
        ),
        _ => LogFinding::damage(
            "key-mismatch",
            format!(
                "the key {:?} contains position {}",
                String::from_utf8_lossy(&entry.key),
                action.position
            ),
        ),
    };
    findings.push(
        finding
            .in_file(&entry.file)
            .at_offset(entry.offset)
            .with_positions(&[PositionSpan::single(action.position)]),
    );
}
