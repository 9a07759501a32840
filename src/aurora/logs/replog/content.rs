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

use super::entry::{ChunkReader, DecodeResult, DecodedSnapshot, EntryBody, EntryError, decode};
use super::finding::{FindingSeverity, Findings, LogFinding, MAX_SPANS};
use super::leveldb::ValueReader;
use super::loader::StoredAction;
use super::positions::PositionSpan;
use super::record::ActionKind;
use super::scheduler_state::{BadOp, ReplayedState, StateSummary};
use super::task_index::TaskIndex;
use aurora::changes::TransactionWords;
use aurora::log_entry::{EntryClass, LogEntry, LogEntryError, LogFrame, Op, Transaction, classify};
use aurora::snapshot::brief_operations;
use text::directory::DirSource;

/// Maximum number of listed snapshots. A log normally has one.
const SNAPSHOTS_MAX: usize = 64;

/// A complete snapshot in the log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LogSnapshot {
    /// Its positions, the frame header included.
    pub positions: PositionSpan,
    /// Milliseconds since the epoch, from the state itself: a restored backup keeps the backup's time.
    pub timestamp_ms: Option<i64>,
    /// Tasks in it, ended ones too.
    pub tasks: u64,
    /// Size of the uncompressed state, in bytes.
    pub bytes: u64,
    /// Whether the commit of a staged backup wrote it, by its own mark (0.10 and later).
    pub restored: bool,
    /// Why the release that wrote it cannot load it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unloadable: Option<String>,
}

/// The state of a scheduler after it replayed this log.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ReplayOutcome {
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

impl ReplayOutcome {
    /// Returns whether a scheduler gets a state from the replay.
    pub(crate) fn has_state(self) -> bool {
        matches!(self, Self::FromSnapshot | Self::TransactionsOnly)
    }
}

/// The log's content as Aurora sees it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LogContent {
    /// Result of a replay.
    pub replay: ReplayOutcome,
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
    pub snapshots: Vec<LogSnapshot>,
    /// Frames with too few chunks.
    pub frames_aborted: u64,
    /// If the log ends in the middle of a frame: the positions that the complete frame would have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unfinished_frame: Option<PositionSpan>,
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
    pub held: StateSummary,
    /// First position that crashes a scheduler.
    pub fatal_at: Option<u64>,
    /// Entries that were not read: their file could not be read again, or they exceed a limit.
    pub unread: u64,
}

impl LogContent {
    /// Returns the newest complete snapshot.
    pub fn newest_snapshot(&self) -> Option<&LogSnapshot> {
        self.snapshots.last()
    }

    /// Returns whether the log has this snapshot, or was read while it received it.
    pub(crate) fn has_begun(&self, snapshot: &LogSnapshot) -> bool {
        self.snapshots.contains(snapshot) || self.unfinished_frame == Some(snapshot.positions)
    }
}

/// The description of one position, for `log dump`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PositionInfo {
    /// The position.
    pub position: u64,
    /// Proposal that was promised.
    pub promised: u64,
    /// Proposal that wrote it; `None` if there is only a promise.
    pub performed: Option<u64>,
    /// Whether it is learned.
    pub learned: bool,
    /// False if its block has a wrong checksum.
    pub is_intact: bool,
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
    /// What a transaction that is complete here did.
    pub change: Option<TransactionWords>,
}

/// A frame that is being joined.
struct OpenFrame {
    chunk_count: usize,
    checksum: Vec<u8>,
    digest: Md5,
    chunks: Vec<StoredAction>,
    positions: PositionSpan,
}

/// Reads actions in the order of their positions.
pub(crate) struct ContentReader<'s> {
    content: LogContent,
    state: ReplayedState,
    value_reader: ValueReader<'s>,
    open_frame: Option<OpenFrame>,
    /// There was a state in the log, but it is incomplete.
    has_lost_state: bool,
    /// Entries that are not from Aurora.
    foreign_spans: Vec<PositionSpan>,

    findings: Findings,
    /// Description of the current payload, if `is_describing`.
    class: Option<&'static str>,
    timestamp_ms: Option<i64>,
    note: String,
    change: Option<TransactionWords>,
    is_describing: bool,
}

/// Reads the actions of a log again, in the order of positions, and passes a description of each to `each`.
pub(crate) fn read<'a>(
    actions: impl Iterator<Item = &'a StoredAction>,
    source: &dyn DirSource,
    mut each: Option<&mut dyn FnMut(PositionInfo)>,
) -> (LogContent, TaskIndex, Findings) {
    let mut reader = ContentReader::new(source);
    reader.is_describing = each.is_some();
    for stored in actions {
        reader.read_action(stored, None);
        if let Some(each) = &mut each {
            each(reader.describe_position(stored));
        }
    }
    reader.finish()
}

impl<'s> ContentReader<'s> {
    /// Starts without actions. Payloads that are needed again are read from `source`.
    pub fn new(source: &'s dyn DirSource) -> Self {
        Self {
            content: LogContent::default(),
            state: ReplayedState::default(),
            value_reader: ValueReader::new(source),
            open_frame: None,
            has_lost_state: false,
            foreign_spans: Vec::new(),

            findings: Findings::default(),
            class: None,
            timestamp_ms: None,
            note: String::new(),
            change: None,
            is_describing: false,
        }
    }

    /// Describes the action that was read last.
    fn describe_position(&mut self, stored: &StoredAction) -> PositionInfo {
        let action = &stored.action;
        let (kind, bytes) = match action.kind {
            Some(ActionKind::Nop { .. }) => (Some("NOP"), None),
            Some(ActionKind::Append { len }) => (Some("APPEND"), Some(len)),
            Some(ActionKind::Truncate { .. }) => (Some("TRUNCATE"), None),
            None => (None, None),
        };
        PositionInfo {
            position: action.position,
            promised: action.promised,
            performed: action.performed,
            learned: action.is_learned(),
            is_intact: stored.is_intact,
            kind: kind.map(str::to_owned),
            class: self.class.map(str::to_owned),
            bytes,
            timestamp_ms: self.timestamp_ms,
            note: std::mem::take(&mut self.note),
            change: self.change.take(),
        }
    }

    /// Reads the next action. `value` is its value, if the caller has it.
    pub fn read_action(&mut self, stored: &StoredAction, value: Option<&[u8]>) {
        (self.class, self.timestamp_ms, self.note) = (None, None, String::new());
        match stored.action.kind {
            Some(ActionKind::Append { .. }) => {
                match value.and_then(|value| stored.payload_in(value)) {
                    Some(bytes) => self.read_append(stored, bytes),
                    None => match stored.payload(&mut self.value_reader) {
                        Some(bytes) => self.read_append(stored, &bytes),
                        None => self.count_unread(),
                    },
                }
            }
            Some(ActionKind::Truncate { to }) => {
                self.content.native_skipped += 1;
                self.add_note(|| format!("to {to}"));
            }
            Some(ActionKind::Nop { tombstone }) => {
                self.content.native_skipped += 1;
                if tombstone {
                    self.add_note(|| "tombstone".to_owned());
                }
            }
            None => {}
        }
    }

    fn add_note(&mut self, describe: impl FnOnce() -> String) {
        if self.is_describing {
            let text = describe();
            if !self.note.is_empty() && !text.is_empty() {
                self.note.push_str("; ");
            }
            self.note.push_str(&text);
        }
    }

    fn count_unread(&mut self) {
        self.content.unread += 1;
        self.abort_frame();
        self.add_note(|| "could not be read again".to_owned());
    }

    fn read_append(&mut self, stored: &StoredAction, bytes: &[u8]) {
        let positions = PositionSpan::single(stored.position());
        self.content.entries += 1;
        self.content.bytes += bytes.len() as u64;
        match classify(bytes) {
            EntryClass::FrameHeader { .. } | EntryClass::FrameChunk { .. } => {
                match LogEntry::decode(bytes) {
                    Ok(LogEntry::Frame(LogFrame::Header {
                        chunk_count,
                        checksum,
                    })) => {
                        self.begin_frame(positions, chunk_count, checksum);
                    }
                    Ok(LogEntry::Frame(LogFrame::Chunk(data))) => self.add_chunk(stored, &data),
                    Ok(_) => {
                        self.report_bad_entry(positions, &LogEntryError::WrongType("frame").into());
                    }
                    Err(error) => self.report_bad_entry(positions, &error.into()),
                }
            }
            EntryClass::Transaction { .. } if self.try_brief_transaction(positions, bytes) => {}
            class => {
                self.abort_frame();
                let decoded = decode(&mut &*bytes);
                if class == EntryClass::Unknown && decoded.entry.is_err() {
                    self.count_foreign(positions);
                } else {
                    self.apply_entry(positions, decoded);
                }
            }
        }
    }

    fn begin_frame(&mut self, positions: PositionSpan, required: i32, checksum: Vec<u8>) {
        self.abort_frame();
        self.class = Some("frame header");
        self.add_note(|| format!("{required} chunks, md5 {}", text::digest::hex(&checksum)));
        if required <= 0 {
            // A scheduler would join no chunks, and crash.
            self.report_bad_entry(positions, &LogEntryError::WrongType("chunk count").into());
            return;
        }
        self.open_frame = Some(OpenFrame {
            chunk_count: required as usize,
            checksum,
            digest: Md5::new(),
            chunks: Vec::new(),
            positions,
        });
    }

    fn add_chunk(&mut self, stored: &StoredAction, data: &[u8]) {
        self.class = Some("frame chunk");
        self.add_note(|| format!("{} bytes", data.len()));
        let position = stored.position();
        let Some(mut open) = self.open_frame.take() else {
            self.content.chunks_orphaned += 1;
            self.has_lost_state = true;
            let text = "a chunk without a header; a scheduler ignores it";
            let finding = LogFinding::warning("chunk-orphaned", text);
            self.findings
                .push(finding.with_positions(&[PositionSpan::single(position)]));
            return;
        };
        open.digest.update(data);
        open.chunks.push(stored.clone());
        open.positions.last = position;
        if open.chunks.len() < open.chunk_count {
            self.open_frame = Some(open);
            return;
        }
        if open.digest.finalize().as_slice() != open.checksum.as_slice() {
            self.add_note(|| "frame complete, wrong MD5".to_owned());
            self.report_bad_entry(open.positions, &LogEntryError::Checksum.into());
            return;
        }
        self.add_note(|| "frame complete, MD5 correct".to_owned());
        let mut joined = ChunkReader::new(&mut self.value_reader, &open.chunks);
        let decoded = decode(&mut joined);
        if joined.has_failed {
            self.content.unread += 1;
            return;
        }
        self.apply_entry(open.positions, decoded);
    }

    /// Drops a frame that is still incomplete.
    fn abort_frame(&mut self) {
        let Some(open) = self.open_frame.take() else {
            return;
        };
        self.content.frames_aborted += 1;
        self.has_lost_state = true;
        let (count, required) = (open.chunks.len(), open.chunk_count);
        self.add_note(|| format!("the previous frame is incomplete: {count} of {required} chunks"));
        let text = format!(
            "a frame has only {count} of {required} chunks; a scheduler ignores it and continues"
        );
        self.findings
            .push(LogFinding::warning("frame-aborted", text).with_positions(&[open.positions]));
    }

    fn apply_entry(
        &mut self,
        positions: PositionSpan,
        DecodeResult {
            entry,
            is_deflated: deflated,
        }: DecodeResult,
    ) {
        self.content.deflated += u64::from(deflated);
        let framed = positions.first != positions.last;
        if deflated && !framed {
            self.class = Some("deflated entry");
        }
        match entry {
            Ok(EntryBody::Noop) => {
                self.class.get_or_insert("noop");
                self.content.noops += 1;
            }
            Ok(EntryBody::Transaction(transaction)) => {
                self.class.get_or_insert("transaction");
                self.add_note(|| describe_operations(&transaction));
                self.change = self
                    .is_describing
                    .then(|| TransactionWords::of(transaction.operations().flatten()));
                let applied = self.state.apply(transaction);
                self.count_transaction(positions, applied);
            }
            Ok(EntryBody::Snapshot(snapshot)) => self.apply_snapshot(positions, *snapshot),
            Err(refusal) => return self.report_bad_entry(positions, &refusal),
        }
        self.content.whole_entries += 1;
    }

    /// Reads an entry that contains only a transaction, if no description is needed. Returns false for all
    /// other entries.
    fn try_brief_transaction(&mut self, positions: PositionSpan, bytes: &[u8]) -> bool {
        if self.is_describing {
            return false;
        }
        let Some(operations) = brief_operations(bytes) else {
            return false;
        };
        self.abort_frame();
        let applied = self.state.apply_briefs(operations);
        self.count_transaction(positions, applied);
        self.content.whole_entries += 1;
        true
    }

    fn count_transaction(&mut self, positions: PositionSpan, applied: Result<(), BadOp>) {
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
                    "a transaction has operation {id}, which no release up to 0.27 knows: it crashes every scheduler"
                ),
            ),
        };
        self.state.is_partial = true;
        self.content.fatal_at.get_or_insert(positions.first);
        self.findings
            .push(LogFinding::damage(code, text).with_positions(&[positions]));
    }

    fn apply_snapshot(&mut self, positions: PositionSpan, snapshot: DecodedSnapshot) {
        let walked = &snapshot.entry.info;
        let form = if snapshot.entry.member == 6 {
            "deduplicated snapshot"
        } else {
            "snapshot"
        };
        self.class.get_or_insert(form);
        let metadata = walked.metadata.as_ref();
        let info = LogSnapshot {
            positions,
            timestamp_ms: walked.timestamp_ms,
            tasks: snapshot.state.tasks_read,
            bytes: walked.size,
            unloadable: aurora::snapshot::load_failure(
                &snapshot.state.loader.0,
                metadata.and_then(|metadata| metadata.build_version()),
            ),
            restored: metadata.is_some_and(aurora::types::SchedulerMetadata::is_restored),
        };
        self.timestamp_ms = info.timestamp_ms;
        self.add_note(|| format!("{form} of {} bytes, {} tasks", info.bytes, info.tasks));
        self.state = snapshot.state;
        self.content.transactions_since_snapshot = 0;
        if self.content.snapshots.len() >= SNAPSHOTS_MAX {
            self.content.snapshots.remove(0);
        }
        self.content.snapshots.push(info);
    }

    /// Records an entry that a scheduler cannot read, or that exceeds our limits.
    fn report_bad_entry(&mut self, positions: PositionSpan, refusal: &EntryError) {
        let (code, message) = match refusal {
            EntryError::Limit(what) => {
                self.content.unread += 1;
                self.state.is_partial = true;
                let text =
                    format!("{what}; the rest of it was not read, and its content is unknown");
                self.findings
                    .push(LogFinding::warning("limit-entry", text).with_positions(&[positions]));
                return;
            }
            EntryError::Invalid(LogEntryError::Checksum) => {
                self.content.md5_mismatches += 1;
                (
                    "frame-md5",
                    "the joined chunks do not match the MD5 in their header: every new leader crashes with `Read \
                     back a framed log entry that failed its checksum`"
                        .to_owned(),
                )
            }
            EntryError::Invalid(other) => {
                self.content.undecodable += 1;
                (
                    "entry-undecodable",
                    format!("{other}: every new leader crashes on it"),
                )
            }
        };
        self.add_note(|| message.clone());
        self.content.fatal_at.get_or_insert(positions.first);
        self.findings
            .push(LogFinding::damage(code, message).with_positions(&[positions]));
    }

    /// Records bytes that are not an Aurora entry.
    fn count_foreign(&mut self, positions: PositionSpan) {
        self.class = Some("unknown");
        self.content.undecodable += 1;

        if let Some(span) = self.foreign_spans.last_mut()
            && span.last.checked_add(1) == Some(positions.first)
        {
            span.last = positions.last;
        } else if self.foreign_spans.len() < MAX_SPANS {
            self.foreign_spans.push(positions);
        }
    }

    /// Returns the totals, the tasks of the resulting state, and the findings.
    pub fn finish(mut self) -> (LogContent, TaskIndex, Findings) {
        self.content.unfinished_frame = self.open_frame.as_ref().map(|open| {
            let header = open.positions.first;
            PositionSpan::new(header, header.saturating_add(open.chunk_count as u64))
        });
        self.abort_frame();
        self.content.held = self.state.summary();
        let content = &mut self.content;
        if let Some(&PositionSpan { first, .. }) = self.foreign_spans.first() {
            // Between Aurora's entries, foreign bytes are damage. If there is nothing else, the log belongs to
            // another program.
            let is_aurora_log =
                content.whole_entries + content.frames_aborted + content.md5_mismatches > 0;
            let text = format!("{} entries are not from Aurora", content.undecodable);
            let (severity, text) = if is_aurora_log {
                content.fatal_at = Some(content.fatal_at.unwrap_or(first).min(first));
                (
                    FindingSeverity::Damage,
                    format!("{text}: every new leader crashes on the first one"),
                )
            } else {
                (FindingSeverity::Warning, text)
            };
            self.findings.push(
                LogFinding::new("entry-unknown", severity, text)
                    .with_positions(&self.foreign_spans),
            );
        }
        content.replay = if content.fatal_at.is_some() {
            ReplayOutcome::Fatal
        } else if !content.snapshots.is_empty() {
            ReplayOutcome::FromSnapshot
        } else if self.has_lost_state {
            ReplayOutcome::EmptyByLoss
        } else if content.transactions > 0 {
            ReplayOutcome::TransactionsOnly
        } else if content.noops > 0 {
            ReplayOutcome::NoopsOnly
        } else {
            ReplayOutcome::Blank
        };
        if content.replay == ReplayOutcome::EmptyByLoss {
            let text = "the only snapshot is incomplete: a scheduler starts as an empty cluster, and reports no error";
            self.findings
                .push(LogFinding::damage("snapshot-incomplete", text));
        }
        (self.content, self.state.task_index(), self.findings)
    }
}

/// Lists the names of a transaction's operations, with their counts.
fn describe_operations(transaction: &Transaction) -> String {
    let mut counts: BTreeMap<String, u64> = BTreeMap::new();
    for op in transaction.operations() {
        let name = match op.map(|op| op.id()) {
            Some(id) => {
                Op::name_for_id(id).map_or_else(|| format!("operation {id}"), str::to_owned)
            }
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
