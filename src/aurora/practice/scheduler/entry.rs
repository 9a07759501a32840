//! Converts entries of the replicated log between Thrift trees and the log's codec.

use aurora::{
    log_entry::{
        LogEntry, LogEntryError, Reassembler, SCHEMA_VERSION, SkippedFrames, Transaction,
        split_into_frames,
    },
    types::Snapshot,
    value::Struct,
};

/// A decoded entry.
pub enum ReplayEntry {
    /// The complete state.
    Snapshot(Struct),
    /// Operations, in order.
    Transaction(Vec<Struct>),
    /// Nothing.
    Noop,
}

/// Problems that the real scheduler only logs while it reads its entries.
pub enum ReadNotice {
    /// Frames that were ignored.
    Skipped(SkippedFrames),
    /// A deflated entry, with its size.
    Inflating(usize),
}

/// The payloads of a transaction.
pub fn transaction(ops: Vec<Struct>, frame_max: usize) -> Vec<Vec<u8>> {
    let transaction = Transaction {
        ops,
        schema_version: SCHEMA_VERSION,
        other: Struct::new(),
    };
    split_into_frames(&LogEntry::Transaction(transaction).encode(), frame_max)
}

/// The payloads of a snapshot.
pub fn snapshot(snapshot: &Struct, frame_max: usize) -> Vec<Vec<u8>> {
    let snapshot = Snapshot::from_struct(snapshot.clone());
    split_into_frames(&LogEntry::from_snapshot(&snapshot).encode(), frame_max)
}

/// The payload that a leader writes before it reads.
pub fn noop() -> Vec<u8> {
    LogEntry::Noop.encode()
}

/// Decodes payloads in order, up to one that is fatal for the real reader. The error is that reader's message.
pub fn read(
    payloads: &[Vec<u8>],
    mut notify: impl FnMut(ReadNotice),
) -> Result<Vec<ReplayEntry>, String> {
    let mut frames = Reassembler::new();
    let mut entries = Vec::new();
    for payload in payloads {
        let step = frames.push(payload).map_err(describe_error)?;
        if let Some(skipped) = step.skipped {
            notify(ReadNotice::Skipped(skipped));
        }
        let Some(entry) = step.entry else { continue };
        if let LogEntry::Deflated(data) = &entry {
            notify(ReadNotice::Inflating(data.len()));
        }
        entries.push(match entry.inflate().map_err(describe_error)? {
            LogEntry::Noop => ReplayEntry::Noop,
            LogEntry::Transaction(transaction) => ReplayEntry::Transaction(transaction.ops),
            other => match other.into_snapshot().map_err(describe_error)? {
                Some(snapshot) => ReplayEntry::Snapshot(snapshot.to_struct()),
                None => return Err("Unknown log entry".to_owned()),
            },
        });
    }
    if let Some(skipped) = frames.finish() {
        notify(ReadNotice::Skipped(skipped));
    }
    Ok(entries)
}

fn describe_error(error: LogEntryError) -> String {
    match error {
        LogEntryError::Checksum => {
            "Read back a framed log entry that failed its checksum".to_owned()
        }
        other => format!("Failed to decode log entry: {other}"),
    }
}
