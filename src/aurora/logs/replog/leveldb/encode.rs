//! Writes LevelDB files: log records, batches, version edits, and tables without compression or filters.
//!
//! Used only for new logs (an initialized log, the practice cluster), never for a log that someone wants to
//! keep.

use std::collections::BTreeMap;

use super::manifest::TableMeta;
use super::table::{RESTART_INTERVAL, crc_masked};
use super::wal::{BLOCK_BYTES, FIRST, FULL, HEADER_BYTES, LAST, MIDDLE};
use crate::replog::record::{put_prefixed, put_varint};

/// Size at which a table's block is closed, as the library's default.
const TABLE_BLOCK_BYTES: usize = 4096;

/// Encodes a record in log framing, to be appended to a file that has `file_len` bytes.
pub(crate) fn encode_log_record(file_len: u64, record: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(record.len() + HEADER_BYTES);
    let mut rest = record;
    let mut first = true;
    loop {
        let left = BLOCK_BYTES - ((file_len + out.len() as u64) % BLOCK_BYTES as u64) as usize;
        if left < HEADER_BYTES {
            out.resize(out.len() + left, 0);
            continue;
        }
        let (fragment, after) = rest.split_at((left - HEADER_BYTES).min(rest.len()));
        let kind = match (first, after.is_empty()) {
            (true, true) => FULL,
            (true, false) => FIRST,
            (false, false) => MIDDLE,
            (false, true) => LAST,
        };
        out.extend(crc_masked(&[&[kind], fragment]).to_le_bytes());
        out.extend_from_slice(&(fragment.len() as u16).to_le_bytes());
        out.push(kind);
        out.extend_from_slice(fragment);
        rest = after;
        first = false;
        if rest.is_empty() {
            return out;
        }
    }
}

/// Encodes a write batch; `None` deletes its key.
pub(crate) fn encode_batch(sequence: u64, ops: &[(&[u8], Option<&[u8]>)]) -> Vec<u8> {
    let mut out = sequence.to_le_bytes().to_vec();
    out.extend_from_slice(&(ops.len() as u32).to_le_bytes());
    for (key, value) in ops {
        out.push(u8::from(value.is_some()));
        put_prefixed(&mut out, key);
        if let Some(value) = value {
            put_prefixed(&mut out, value);
        }
    }
    out
}

/// Encodes a complete manifest as one edit.
pub(crate) fn encode_manifest<'t>(
    log_number: u64,
    next_file: u64,
    last_sequence: u64,
    tables: impl Iterator<Item = &'t TableMeta>,
) -> Vec<u8> {
    let mut edit = vec![1];
    put_prefixed(&mut edit, super::manifest::COMPARATOR);
    for (tag, value) in [(2, log_number), (9, 0), (3, next_file), (4, last_sequence)] {
        edit.push(tag);
        put_varint(&mut edit, value);
    }
    for table in tables {
        edit.push(7);
        put_varint(&mut edit, u64::from(table.level));
        put_varint(&mut edit, table.number);
        put_varint(&mut edit, table.size);
        put_prefixed(&mut edit, &table.smallest);
        put_prefixed(&mut edit, &table.largest);
    }
    encode_log_record(0, &edit)
}

#[derive(Default)]
struct BlockBuilder {
    bytes: Vec<u8>,
    restarts: Vec<u32>,
    entries: usize,
    last_key: Vec<u8>,
}

impl BlockBuilder {
    fn add(&mut self, key: &[u8], value: &[u8]) {
        let shared = if self.entries.is_multiple_of(RESTART_INTERVAL) {
            self.restarts.push(self.bytes.len() as u32);
            0
        } else {
            key.iter()
                .zip(&self.last_key)
                .take_while(|(a, b)| a == b)
                .count()
        };
        put_varint(&mut self.bytes, shared as u64);
        put_varint(&mut self.bytes, (key.len() - shared) as u64);
        put_varint(&mut self.bytes, value.len() as u64);
        self.bytes
            .extend_from_slice(key.get(shared..).unwrap_or_default());
        self.bytes.extend_from_slice(value);
        self.entries += 1;
        self.last_key = key.to_vec();
    }

    /// Appends the block to the table and returns its handle.
    fn finish(mut self, table: &mut Vec<u8>) -> Vec<u8> {
        if self.restarts.is_empty() {
            self.restarts.push(0);
        }
        for restart in &self.restarts {
            self.bytes.extend_from_slice(&restart.to_le_bytes());
        }
        self.bytes
            .extend_from_slice(&(self.restarts.len() as u32).to_le_bytes());
        let mut handle = Vec::new();
        put_varint(&mut handle, table.len() as u64);
        put_varint(&mut handle, self.bytes.len() as u64);
        let crc = crc_masked(&[&self.bytes, &[0]]);
        table.extend_from_slice(&self.bytes);
        table.push(0);
        table.extend_from_slice(&crc.to_le_bytes());
        handle
    }
}

/// User key to sequence and value; `None` is a deletion.
pub(crate) type Memtable = BTreeMap<Vec<u8>, (u64, Option<Vec<u8>>)>;

/// Returns a key with its sequence number and type.
fn internal_key(key: &[u8], sequence: u64, is_put: bool) -> Vec<u8> {
    let mut internal = key.to_vec();
    internal.extend_from_slice(&(sequence << 8 | u64::from(is_put)).to_le_bytes());
    internal
}

/// Encodes a table, and returns it with its smallest and largest internal key; `None` when there is nothing to write.
pub(crate) fn encode_table(entries: &Memtable) -> Option<(Vec<u8>, Vec<u8>, Vec<u8>)> {
    let mut out = Vec::new();
    let mut index = BlockBuilder::default();
    let mut block = BlockBuilder::default();
    let (mut smallest, mut largest) = (None, Vec::new());
    for (key, (sequence, value)) in entries {
        let internal = internal_key(key, *sequence, value.is_some());
        block.add(&internal, value.as_deref().unwrap_or_default());
        smallest.get_or_insert_with(|| internal.clone());
        largest = internal;
        if block.bytes.len() >= TABLE_BLOCK_BYTES {
            let handle = std::mem::take(&mut block).finish(&mut out);
            index.add(&largest, &handle);
        }
    }
    let smallest = smallest?;
    if block.entries > 0 {
        let handle = block.finish(&mut out);
        index.add(&largest, &handle);
    }
    let mut footer = BlockBuilder::default().finish(&mut out);
    footer.extend(index.finish(&mut out));
    footer.resize(40, 0);
    footer.extend_from_slice(&super::table::MAGIC.to_le_bytes());
    out.extend_from_slice(&footer);
    Some((out, smallest, largest))
}
