//! Reads Aurora's entries in the log as a scheduler would replay them.
//!
//! The result says whether a scheduler starts from a snapshot, replays only transactions, starts empty or
//! crashes, and which state it then has. At most one payload is in memory: snapshots are read while they are
//! uncompressed, and the chunks of a frame are read again once their checksum is right. If no entry is from
//! Aurora, the log may belong to another program, and nothing else is reported. Payloads are passed on while
//! the log is read; only a log with unordered positions or truncated entries is read twice.

use std::collections::BTreeMap;

use md5::{Digest as _, Md5};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::entry::{Chunks, Decoded, ReadEntry, Refusal, Snapshot, decode};
use super::finding::{Finding, Findings, MAX_SPANS, Severity};
use super::leveldb::Recall;
use super::loader::ActionAt;
use super::positions::Span;
use super::record::ActionKind;
use super::scheduler_state::{BadOp, Held, State};
use super::task_index::HeldTasks;
use aurora::log_entry::{EntryClass, Frame, LogEntry, LogEntryError, Op, Transaction, classify};
use aurora::snapshot::brief_operations;
use text::directory::Source;

/// Maximum number of listed snapshots. A log normally has one.
const SNAPSHOTS_MAX: usize = 64;

/// A complete snapshot in the log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SnapshotAt {
    /// Its positions, the frame header included.
    pub positions: Span,
    /// Milliseconds since the epoch, from the state itself: a restored backup keeps the backup's time.
    pub timestamp_ms: Option<i64>,
    /// Tasks in it, ended ones too.
    pub tasks: u64,
    /// Size of the uncompressed state, in bytes.
    pub bytes: u64,
    /// Whether the commit of a staged backup wrote it, by its own mark (0.10 and later).
    pub restored: bool,
}

/// The state of a scheduler after it replayed this log.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Replay {
    /// No entry of Aurora.
    #[default]
    Blank,
    /// Only noops: there were leaders, but nothing was stored.
    NoopsOnly,
    /// The newest snapshot, and the transactions after it.
    FromSnapshot,
    /// Only transactions, no snapshot.
    TransactionsOnly,
    /// There was a state, but its snapshot is incomplete: the scheduler starts empty, without an error.
    EmptyByLoss,
    /// An entry crashes every new leader.
    Fatal,
}

impl Replay {
    /// Returns whether a scheduler gets a state from the replay.
    pub(crate) fn has_state(self) -> bool {
        matches!(self, Self::FromSnapshot | Self::TransactionsOnly)
    }
}

/// The log's content as Aurora sees it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Content {
    /// Result of a replay.
    pub replay: Replay,
    /// APPENDs read.
    pub entries: u64,
    /// Their bytes.
    pub bytes: u64,
    /// Noops.
    pub noops: u64,
    /// Transactions.
    pub transactions: u64,
    /// Transactions after the newest complete snapshot.
    pub transactions_since_snapshot: u64,
    /// Complete snapshots, ascending; at most 64.
    pub snapshots: Vec<SnapshotAt>,
    /// Frames with too few chunks.
    pub frames_aborted: u64,
    /// Chunks without a header.
    pub chunks_orphaned: u64,
    /// Frames whose joined data does not have the announced MD5.
    pub md5_mismatches: u64,
    /// Entries that a scheduler cannot decode.
    pub undecodable: u64,
    /// Complete entries that a replay uses, with joined frames; a scheduler counts these and its own noop.
    pub whole_entries: u64,
    /// Compressed entries among them.
    pub deflated: u64,
    /// Mesos's own NOPs and TRUNCATEs, which a replay skips.
    pub native_skipped: u64,
    /// State of a scheduler after the replay; if the replay crashes, the state before that.
    pub held: Held,
    /// First position that crashes a scheduler.
    pub fatal_at: Option<u64>,
    /// Entries that were not read: their file could not be read again, or they exceed a limit.
    pub unread: u64,
}

impl Content {
    /// Returns the newest complete snapshot.
    pub fn newest_snapshot(&self) -> Option<&SnapshotAt> {
        self.snapshots.last()
    }
}

/// The description of one position, for `log dump`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Line {
    /// The position.
    pub position: u64,
    /// Proposal that was promised.
    pub promised: u64,
    /// Proposal that wrote it; `None` if there is only a promise.
    pub performed: Option<u64>,
    /// Whether it is learned.
    pub learned: bool,
    /// `NOP`, `APPEND` or `TRUNCATE`; `None` if there is only a promise.
    pub kind: Option<String>,
    /// Type of Aurora's entry.
    pub class: Option<String>,
    /// Bytes of an APPEND.
    pub bytes: Option<u64>,
    /// Time of a snapshot that is complete here, in milliseconds since the epoch.
    pub timestamp_ms: Option<i64>,
    /// Details.
    pub note: String,
}

/// A frame that is being joined.
struct OpenFrame {
    required: usize,
    checksum: Vec<u8>,
    digest: Md5,
    chunks: Vec<ActionAt>,
    positions: Span,
}

/// Reads actions in the order of their positions.
pub(crate) struct Reader<'s> {
    content: Content,
    state: State,
    payloads: Recall<'s>,
    open: Option<OpenFrame>,
    /// There was a state in the log, but it is incomplete.
    lost: bool,
    /// Entries that are not from Aurora.
    unknown: Vec<Span>,

    findings: Findings,
    /// Description of the current payload, if `is_describing`.
    class: Option<&'static str>,
    timestamp_ms: Option<i64>,
    note: String,
    noting: bool,
}

/// Reads the actions of a log again, in the order of positions, and passes a description of each to `each`.
pub(crate) fn read<'a>(
    actions: impl Iterator<Item = &'a ActionAt>,
    source: &dyn Source,
    mut each: Option<&mut dyn FnMut(Line)>,
) -> (Content, HeldTasks, Findings) {
    let mut reader = Reader::new(source);
    reader.noting = each.is_some();
    for stored in actions {
        reader.take(stored, None);
        if let Some(each) = &mut each {
            each(reader.line(stored));
        }
    }
    reader.finish()
}

impl<'s> Reader<'s> {
    /// Starts without actions. Payloads that are needed again are read from `source`.
    pub fn new(source: &'s dyn Source) -> Self {
        Self {
            content: Content::default(),
            state: State::default(),
            payloads: Recall::new(source),
            open: None,
            lost: false,
            unknown: Vec::new(),

            findings: Findings::default(),
            class: None,
            timestamp_ms: None,
            note: String::new(),
            noting: false,
        }
    }

    /// Describes the action that was read last.
    fn line(&mut self, stored: &ActionAt) -> Line {
        let action = &stored.action;
        let (kind, bytes) = match action.kind {
            Some(ActionKind::Nop { .. }) => (Some("NOP"), None),
            Some(ActionKind::Append { len }) => (Some("APPEND"), Some(len)),
            Some(ActionKind::Truncate { .. }) => (Some("TRUNCATE"), None),
            None => (None, None),
        };
        Line {
            position: action.position,
            promised: action.promised,
            performed: action.performed,
            learned: action.is_learned(),
            kind: kind.map(str::to_owned),
            class: self.class.map(str::to_owned),
            bytes,
            timestamp_ms: self.timestamp_ms,
            note: std::mem::take(&mut self.note),
        }
    }

    /// Reads the next action. `value` is its value, if the caller has it.
    pub fn take(&mut self, stored: &ActionAt, value: Option<&[u8]>) {
        (self.class, self.timestamp_ms, self.note) = (None, None, String::new());
        match stored.action.kind {
            Some(ActionKind::Append { .. }) => match value.and_then(|value| stored.bytes_in(value))
            {
                Some(bytes) => self.append(stored, bytes),
                None => match stored.payload(&mut self.payloads) {
                    Some(bytes) => self.append(stored, &bytes),
                    None => self.unread(),
                },
            },
            Some(ActionKind::Truncate { to }) => {
                self.content.native_skipped += 1;
                self.note(|| format!("to {to}"));
            }
            Some(ActionKind::Nop { tombstone }) => {
                self.content.native_skipped += 1;
                if tombstone {
                    self.note(|| "tombstone".to_owned());
                }
            }
            None => {}
        }
    }

    fn note(&mut self, describe: impl FnOnce() -> String) {
        if self.noting {
            let text = describe();
            if !self.note.is_empty() && !text.is_empty() {
                self.note.push_str("; ");
            }
            self.note.push_str(&text);
        }
    }

    fn unread(&mut self) {
        self.content.unread += 1;
        self.abort();
        self.note(|| "could not be read again".to_owned());
    }

    fn append(&mut self, stored: &ActionAt, bytes: &[u8]) {
        let positions = Span::at(stored.position());
        self.content.entries += 1;
        self.content.bytes += bytes.len() as u64;
        match classify(bytes) {
            EntryClass::FrameHeader { .. } | EntryClass::FrameChunk { .. } => {
                match LogEntry::decode(bytes) {
                    Ok(LogEntry::Frame(Frame::Header {
                        chunk_count,
                        checksum,
                    })) => {
                        self.header(positions, chunk_count, checksum);
                    }
                    Ok(LogEntry::Frame(Frame::Chunk(data))) => self.chunk(stored, &data),
                    Ok(_) => self.refused(positions, &LogEntryError::WrongType("frame").into()),
                    Err(error) => self.refused(positions, &error.into()),
                }
            }
            EntryClass::Transaction { .. } if self.transaction_in_brief(positions, bytes) => {}
            class => {
                self.abort();
                let decoded = decode(&mut &*bytes);
                if class == EntryClass::Unknown && decoded.entry.is_err() {
                    self.foreign(positions);
                } else {
                    self.whole(positions, decoded);
                }
            }
        }
    }

    fn header(&mut self, positions: Span, required: i32, checksum: Vec<u8>) {
        self.abort();
        self.class = Some("frame header");
        self.note(|| format!("{required} chunks, md5 {}", text::digest::hex(&checksum)));
        if required <= 0 {
            // A scheduler would join no chunks, and crash.
            self.refused(positions, &LogEntryError::WrongType("chunk count").into());
            return;
        }
        self.open = Some(OpenFrame {
            required: required as usize,
            checksum,
            digest: Md5::new(),
            chunks: Vec::new(),
            positions,
        });
    }

    fn chunk(&mut self, stored: &ActionAt, data: &[u8]) {
        self.class = Some("frame chunk");
        self.note(|| format!("{} bytes", data.len()));
        let position = stored.position();
        let Some(mut open) = self.open.take() else {
            self.content.chunks_orphaned += 1;
            self.lost = true;
            let text = "a chunk without a header; a scheduler ignores it";
            let finding = Finding::warning("chunk-orphaned", text);
            self.findings.push(finding.over(&[Span::at(position)]));
            return;
        };
        open.digest.update(data);
        open.chunks.push(stored.clone());
        open.positions.last = position;
        if open.chunks.len() < open.required {
            self.open = Some(open);
            return;
        }
        if open.digest.finalize().as_slice() != open.checksum.as_slice() {
            self.note(|| "frame complete, wrong MD5".to_owned());
            self.refused(open.positions, &LogEntryError::Checksum.into());
            return;
        }
        self.note(|| "frame complete, MD5 correct".to_owned());
        let mut joined = Chunks::new(&mut self.payloads, &open.chunks);
        let decoded = decode(&mut joined);
        if joined.unread {
            self.content.unread += 1;
            return;
        }
        self.whole(open.positions, decoded);
    }

    /// Drops a frame that is still incomplete.
    fn abort(&mut self) {
        let Some(open) = self.open.take() else { return };
        self.content.frames_aborted += 1;
        self.lost = true;
        let (count, required) = (open.chunks.len(), open.required);
        self.note(|| format!("the previous frame is incomplete: {count} of {required} chunks"));
        let text = format!(
            "a frame has only {count} of {required} chunks; a scheduler ignores it and continues"
        );
        self.findings
            .push(Finding::warning("frame-aborted", text).over(&[open.positions]));
    }

    fn whole(&mut self, positions: Span, ReadEntry { entry, deflated }: ReadEntry) {
        self.content.deflated += u64::from(deflated);
        let framed = positions.first != positions.last;
        if deflated && !framed {
            self.class = Some("deflated entry");
        }
        match entry {
            Ok(Decoded::Noop) => {
                self.class.get_or_insert("noop");
                self.content.noops += 1;
            }
            Ok(Decoded::Transaction(transaction)) => {
                self.class.get_or_insert("transaction");
                self.note(|| operations(&transaction));
                let applied = self.state.apply(transaction);
                self.transaction(positions, applied);
            }
            Ok(Decoded::Snapshot(snapshot)) => self.snapshot(positions, *snapshot),
            Err(refusal) => return self.refused(positions, &refusal),
        }
        self.content.whole_entries += 1;
    }

    /// Reads an entry that contains only a transaction, if no description is needed. Returns false for all
    /// other entries.
    fn transaction_in_brief(&mut self, positions: Span, bytes: &[u8]) -> bool {
        if self.noting {
            return false;
        }
        let Some(operations) = brief_operations(bytes) else {
            return false;
        };
        self.abort();
        let applied = self.state.apply_briefs(operations);
        self.transaction(positions, applied);
        self.content.whole_entries += 1;
        true
    }

    fn transaction(&mut self, positions: Span, applied: Result<(), BadOp>) {
        self.content.transactions += 1;
        self.content.transactions_since_snapshot += 1;
        let (code, text) = match applied {
            Ok(()) => return,
            Err(BadOp::Unreadable) => (
                "operation-unreadable",
                "an operation of a transaction cannot be read".to_owned(),
            ),
            Err(BadOp::Unknown(id)) => (
                "operation-unknown",
                format!(
                    "a transaction has operation {id}, which no release up to 0.23 knows: it crashes every scheduler"
                ),
            ),
        };
        self.state.partial = true;
        self.content.fatal_at.get_or_insert(positions.first);
        self.findings
            .push(Finding::damage(code, text).over(&[positions]));
    }

    fn snapshot(&mut self, positions: Span, snapshot: Snapshot) {
        let walked = &snapshot.entry.walked;
        let form = if snapshot.entry.member == 6 {
            "deduplicated snapshot"
        } else {
            "snapshot"
        };
        self.class.get_or_insert(form);
        let metadata = walked.metadata.as_ref();
        let info = SnapshotAt {
            positions,
            timestamp_ms: walked.timestamp_ms,
            tasks: snapshot.state.tasks_read,
            bytes: walked.size,
            restored: metadata.is_some_and(aurora::types::SchedulerMetadata::is_restored),
        };
        self.timestamp_ms = info.timestamp_ms;
        self.note(|| format!("{form} of {} bytes, {} tasks", info.bytes, info.tasks));
        self.state = snapshot.state;
        self.content.transactions_since_snapshot = 0;
        if self.content.snapshots.len() >= SNAPSHOTS_MAX {
            self.content.snapshots.remove(0);
        }
        self.content.snapshots.push(info);
    }

    /// Records an entry that a scheduler cannot read, or that exceeds our limits.
    fn refused(&mut self, positions: Span, refusal: &Refusal) {
        let (code, message) = match refusal {
            Refusal::Limit(what) => {
                self.content.unread += 1;
                self.state.partial = true;
                let text =
                    format!("{what}; the rest of it was not read, and its content is unknown");
                self.findings
                    .push(Finding::warning("limit-entry", text).over(&[positions]));
                return;
            }
            Refusal::Entry(LogEntryError::Checksum) => {
                self.content.md5_mismatches += 1;
                (
                    "frame-md5",
                    "the joined chunks do not match the MD5 in their header: every new leader crashes with `Read \
                     back a framed log entry that failed its checksum`"
                        .to_owned(),
                )
            }
            Refusal::Entry(other) => {
                self.content.undecodable += 1;
                (
                    "entry-undecodable",
                    format!("{other}: every new leader crashes on it"),
                )
            }
        };
        self.note(|| message.clone());
        self.content.fatal_at.get_or_insert(positions.first);
        self.findings
            .push(Finding::damage(code, message).over(&[positions]));
    }

    /// Records bytes that are not an Aurora entry.
    fn foreign(&mut self, positions: Span) {
        self.class = Some("unknown");
        self.content.undecodable += 1;

        if let Some(span) = self.unknown.last_mut()
            && span.last.checked_add(1) == Some(positions.first)
        {
            span.last = positions.last;
        } else if self.unknown.len() < MAX_SPANS {
            self.unknown.push(positions);
        }
    }

    /// Returns the totals, the tasks of the resulting state, and the findings.
    pub fn finish(mut self) -> (Content, HeldTasks, Findings) {
        self.abort();
        self.content.held = self.state.held();
        let content = &mut self.content;
        if let Some(&Span { first, .. }) = self.unknown.first() {
            // Between Aurora's entries, foreign bytes are damage. If there is nothing else, the log belongs to
            // another program.
            let is_aurora_log =
                content.whole_entries + content.frames_aborted + content.md5_mismatches > 0;
            let text = format!("{} entries are not from Aurora", content.undecodable);
            let (severity, text) = if is_aurora_log {
                content.fatal_at = Some(content.fatal_at.unwrap_or(first).min(first));
                (
                    Severity::Damage,
                    format!("{text}: every new leader crashes on the first one"),
                )
            } else {
                (Severity::Warning, text)
            };
            self.findings
                .push(Finding::new("entry-unknown", severity, text).over(&self.unknown));
        }
        content.replay = if content.fatal_at.is_some() {
            Replay::Fatal
        } else if !content.snapshots.is_empty() {
            Replay::FromSnapshot
        } else if self.lost {
            Replay::EmptyByLoss
        } else if content.transactions > 0 {
            Replay::TransactionsOnly
        } else if content.noops > 0 {
            Replay::NoopsOnly
        } else {
            Replay::Blank
        };
        if content.replay == Replay::EmptyByLoss {
            let text = "the only snapshot is incomplete: a scheduler starts as an empty cluster, and reports no error";
            self.findings
                .push(Finding::damage("snapshot-incomplete", text));
        }
        (self.content, self.state.held_tasks(), self.findings)
    }
}

/// Lists the names of a transaction's operations, with their counts.
fn operations(transaction: &Transaction) -> String {
    let mut counts: BTreeMap<String, u64> = BTreeMap::new();
    for op in transaction.operations() {
        let name = match op.map(|op| op.id()) {
            Some(id) => Op::name_of(id).map_or_else(|| format!("operation {id}"), str::to_owned),
            None => "unreadable".to_owned(),
        };
        *counts.entry(name).or_default() += 1;
    }
    let named: Vec<String> = counts
        .into_iter()
        .map(|(name, n)| if n == 1 { name } else { format!("{name} x{n}") })
        .collect();
    named.join(", ")
}
