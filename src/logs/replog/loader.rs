//! Loads the state of a replica from LevelDB's entries, as Mesos does, and collects what Mesos would ignore.
//!
//! Like Mesos, this parses every value, ignores its key, and uses the last value of each position. It keeps the actions
//! without their bytes; [`StoredAction::payload`] reads those again.

use std::{ops::Range, sync::Arc};

use super::digest::digest;
use super::finding::{Finding, Findings, listed};
use super::inspect::{MesosView, Salvage};
use super::leveldb::{Recall, Stored, ValuePlace};
use super::positions::{Positions, Span, count, spans_of, subtract, subtract_from_all};
use super::rebuild;
use super::record::{Action, ActionKind, Key, Record, Status, key};

/// An action, and where it is stored.
#[derive(Debug, Clone)]
pub struct ActionAt {
    /// The action without its bytes.
    pub action: Action,
    /// Digest of an APPEND's bytes, 0 for other actions; the same on every machine.
    pub digest: u64,
    file: Arc<str>,
    place: ValuePlace,
    /// Place of an APPEND's bytes in its value.
    bytes: Option<(u32, u32)>,
}

impl ActionAt {
    fn new(entry: &Stored, action: &Action, bytes: Option<&Range<usize>>) -> Self {
        Self {
            action: action.clone(),
            digest: entry.digest,
            file: Arc::clone(&entry.file),
            place: entry.place,
            bytes: bytes.map(|range| (range.start as u32, range.end as u32)),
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
    pub(super) fn bytes_in<'v>(&self, value: &'v [u8]) -> Option<&'v [u8]> {
        let (from, to) = self.bytes?;
        value.get(from as usize..to as usize)
    }

    /// Reads the bytes of an APPEND again; `None` for other actions, or if the file has changed.
    pub(super) fn payload(&self, reader: &mut Recall<'_>) -> Option<Vec<u8>> {
        let bytes = self.bytes_in(reader.value(&self.file, self.place)?)?;
        (digest(bytes) == self.digest).then(|| bytes.to_vec())
    }
}

/// Returns the ranges of these actions, which must be sorted.
pub(super) fn spans_of_actions(actions: &[ActionAt], include: fn(&Action) -> bool) -> Vec<Span> {
    spans_of(
        actions
            .iter()
            .filter(|stored| include(&stored.action))
            .map(ActionAt::position),
    )
}

/// The newest entry of a key, in any file.
struct Newest {
    key: Box<[u8]>,
    sequence: u64,
    shown: bool,
    holds: Holds,
    /// Its action, if a replica would ignore it.
    hidden: Option<ActionAt>,
}

#[derive(Clone, Copy)]
enum Holds {
    Metadata(Status, u64),
    Action { position: u64, learned: bool },
    Nothing,
}

/// Loads a replica entry by entry.
#[derive(Default)]
pub(super) struct ReplicaRestore {
    /// The status and the promise that a replica would load.
    loaded: Option<(Status, u64)>,
    begin: u64,
    end: u64,
    failed: Option<String>,
    actions: Vec<ActionAt>,
    /// Actions whose key is not in the order of their position.
    late: Vec<ActionAt>,
    /// The newest action of each key, if a replica would ignore it.
    hidden: Vec<ActionAt>,
    findings: Findings,
    newest: Option<Newest>,
    metadata: Option<(Status, u64)>,
    found: Positions,
    learned: Positions,
}

impl ReplicaRestore {
    /// Reads the next entry. Returns its action if a replica would use it and it is in the right order.
    pub fn visit(&mut self, entry: &Stored, is_visible: bool) -> Option<&ActionAt> {
        self.salvage(entry, is_visible);
        let count = self.actions.len();
        if is_visible {
            self.restore(entry);
        }
        self.actions.get(count)
    }

    /// Returns whether all actions so far are final: in the right order, and not truncated.
    pub fn is_final(&self) -> bool {
        self.late.is_empty()
            && self
                .actions
                .first()
                .is_none_or(|first| first.position() >= self.begin)
    }

    fn salvage(&mut self, entry: &Stored, is_visible: bool) {
        let content = match &entry.record {
            Some(Ok(Record::Metadata { status, promised })) => Holds::Metadata(*status, *promised),
            Some(Ok(Record::Promise { proposal })) => Holds::Metadata(Status::Voting, *proposal),
            Some(Ok(Record::Action(action, _))) => Holds::Action {
                position: action.position,
                learned: action.is_learned(),
            },
            _ => Holds::Nothing,
        };
        let key = match &mut self.newest {
            Some(newest) if newest.key == entry.key => {
                let is_newer = entry.sequence > newest.sequence
                    || entry.sequence == newest.sequence && !newest.shown;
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
        self.newest = Some(Newest {
            key,
            sequence: entry.sequence,
            shown: entry.shown,
            holds: content,
            hidden: match &entry.record {
                Some(Ok(Record::Action(action, bytes))) if !is_visible => {
                    Some(ActionAt::new(entry, action, bytes.as_ref()))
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
        match newest.holds {
            Holds::Metadata(status, promised) => self.metadata = Some((status, promised)),
            Holds::Action { position, learned } => {
                self.found.add(position);
                if learned {
                    self.learned.add(position);
                }
            }
            Holds::Nothing => {}
        }
        newest.key
    }

    fn restore(&mut self, entry: &Stored) {
        let Some(record) = &entry.record else { return };
        match record {
            Err(bad) => self.fail(
                entry,
                bad.to_string(),
                "record-unreadable",
                "its value is not a Mesos record",
            ),
            Ok(Record::PartMissing(part)) => {
                let error = format!("Check failed: record.has_{part}() ");
                let what = format!("its record lacks its {part}");
                self.fail(entry, error, "record-part-missing", &what);
            }
            Ok(Record::Metadata { status, promised }) => self.loaded = Some((*status, *promised)),
            Ok(Record::Promise { proposal }) => self.loaded = Some((Status::Voting, *proposal)),
            Ok(Record::Action(action, bytes)) => {
                key_finding(entry, action, &mut self.findings);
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
                let stored = ActionAt::new(entry, action, bytes.as_ref());
                if self
                    .actions
                    .last()
                    .is_none_or(|last| last.position() < action.position)
                {
                    self.actions.push(stored);
                } else {
                    self.late.push(stored);
                }
            }
        }
    }

    /// Reports a record that makes the open fail. `error` is the message of Mesos.
    fn fail(&mut self, entry: &Stored, error: String, code: &str, what: &str) {
        self.failed.get_or_insert(error);
        self.findings.push(record_finding(entry, code, what));
    }

    /// Returns the replica's view, its actions by position, the ignored actions, and what is in the files.
    pub fn finish(
        mut self,
        error: Option<&str>,
        view: &mut MesosView,
        findings: &mut Findings,
    ) -> (Vec<ActionAt>, Vec<ActionAt>, Salvage) {
        self.finish_key();
        findings.append(std::mem::take(&mut self.findings));
        view.error = error.map(str::to_owned).or(self.failed.take());
        view.opens = view.error.is_none();
        let mut actions = std::mem::take(&mut self.actions);
        actions.append(&mut self.late);
        // The sort is stable, so actions with the same position keep their order.
        actions.sort_by_key(ActionAt::position);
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
            self.fill(view, &actions);
        }
        let mut hidden = std::mem::take(&mut self.hidden);
        hidden.sort_by_key(ActionAt::position);
        hidden.dedup_by_key(|stored| stored.position());
        if view.opens {
            hidden.retain(|hidden| {
                actions
                    .binary_search_by_key(&hidden.position(), ActionAt::position)
                    .is_err()
            });
        }
        let salvage = self.salvaged(view.opens, &actions);
        (actions, hidden, salvage)
    }

    fn salvaged(self, opens: bool, actions: &[ActionAt]) -> Salvage {
        let (in_files, learned) = (self.found.finish(), self.learned.finish());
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
            learned: count(&learned),
            learned_spans: listed(learned),
            end: in_files.last().map(|span| span.last),
            hidden: count(&hidden),
            hidden_spans: listed(hidden),
            begin: Some(rebuild::begin_of(actions.iter())).filter(|_| !actions.is_empty()),
            replay: None,
        }
    }

    /// Describes the state of a replica that opens the log.
    fn fill(&self, view: &mut MesosView, actions: &[ActionAt]) {
        let unlearned = spans_of_actions(actions, |action| !action.is_learned());
        let holes = subtract(
            Span::new(self.begin, self.end),
            &spans_of_actions(actions, |_| true),
        );
        let (status, promised) = self.loaded.unwrap_or((Status::Empty, 0));
        view.status = Some(status);
        view.promised = Some(promised);
        view.begin = Some(self.begin);
        view.end = Some(self.end);
        view.begun_at = begun_at(actions, self.begin);
        view.holes = Some(count(&holes));
        view.unlearned = Some(count(&unlearned));
        view.hole_spans = listed(holes);
        view.unlearned_spans = listed(unlearned);
        view.actions = actions.len() as u64;
    }
}

/// Finds the beginning of a log that was started after an older one: a truncation to its own position, which no
/// leader writes.
fn begun_at(actions: &[ActionAt], begin: u64) -> Option<u64> {
    let index = actions
        .binary_search_by_key(&begin, ActionAt::position)
        .ok()?;
    let action = &actions.get(index)?.action;
    (action.is_learned() && action.kind == Some(ActionKind::Truncate { to: begin }))
        .then_some(begin)
}

fn record_finding(entry: &Stored, code: &str, what: &str) -> Finding {
    let (subject, spans) = match key(&entry.key) {
        Key::Metadata => ("the metadata".to_owned(), Vec::new()),
        Key::Position(position) | Key::Wrapped(position) => {
            (format!("position {position}"), vec![Span::at(position)])
        }
        Key::Foreign => (
            format!("the unknown key {:?}", String::from_utf8_lossy(&entry.key)),
            Vec::new(),
        ),
    };
    Finding::damage(
        code,
        format!("{subject} cannot be read: {what}; no replica can open this log"),
    )
    .in_file(&entry.file)
    .at(entry.offset)
    .over(&spans)
}

fn key_finding(entry: &Stored, action: &Action, findings: &mut Findings) {
    let finding = match key(&entry.key) {
        Key::Position(position) if position == action.position => return,
        Key::Wrapped(_) => Finding::damage(
            "key-overflow",
            "Mesos up to 1.11 wrote this position with a negative key: a replica lists it, but cannot read it",
        ),
        _ => Finding::damage(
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
            .at(entry.offset)
            .over(&[Span::at(action.position)]),
    );
}
