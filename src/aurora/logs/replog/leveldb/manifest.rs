//! Reads the manifest: combines its version edits into the list of live tables, with the errors that LevelDB
//! would report.

use std::collections::BTreeMap;

use super::bytes::ByteCursor;
use super::wal::LogReader;

/// Number of levels in the library; an edit with a higher one is corrupt.
const LEVELS: u32 = 7;
/// The only comparator that Mesos uses.
pub(crate) const COMPARATOR: &[u8] = b"leveldb.BytewiseComparator";
/// Maximum number of live tables: a log of 250 MB has about a hundred.
const TABLES_MAX: usize = 100_000;

/// A table as the manifest knows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TableMeta {
    pub level: u32,
    pub number: u64,
    pub size: u64,
    /// Internal keys: user key and eight bytes.
    pub smallest: Vec<u8>,
    pub largest: Vec<u8>,
}

/// Final state of the manifest.
#[derive(Default)]
pub(crate) struct Manifest {
    pub tables: BTreeMap<(u32, u64), TableMeta>,
    pub log_number: u64,
    pub prev_log_number: u64,
    pub last_sequence: u64,
    /// Next free file number.
    pub next_file: u64,

    /// The manifest lists more tables than we keep.
    pub has_too_many_tables: bool,
}

/// Fields that a manifest must have.
#[derive(Default)]
struct RequiredFields {
    next_file: bool,
    log_number: bool,
    last_sequence: bool,
}

/// Reads a manifest as far as it is valid. Also returns the error with which an open would fail.
///
/// `nonempty_keys` is the check of LevelDB 1.22 and later: an empty internal key is corrupt.
pub(crate) fn scan(reader: &mut LogReader<'_>, nonempty_keys: bool) -> (Manifest, Option<String>) {
    let mut version = Manifest::default();
    let mut present = RequiredFields::default();
    let mut error = None;
    while let Some(record) = reader.next_record() {
        // If a record was dropped before this one, the open fails before it uses this one.
        if error.is_some() || reader.drops.iter().any(|drop| !drop.is_torn) {
            break;
        }
        error = apply_edit(&mut version, &mut present, &record.bytes, nonempty_keys).err();
    }
    let reported = reader
        .drops
        .iter()
        .find(|drop| !drop.is_torn)
        .map(|drop| format!("Corruption: {}", drop.reason));
    let error = error.or(reported).or_else(|| {
        let missing = match (present.next_file, present.log_number, present.last_sequence) {
            (false, _, _) => "no meta-nextfile entry in descriptor",
            (_, false, _) => "no meta-lognumber entry in descriptor",
            (_, _, false) => "no last-sequence-number entry in descriptor",
            (true, true, true) => return None,
        };
        Some(format!("Corruption: {missing}"))
    });
    (version, error)
}

fn apply_edit(
    version: &mut Manifest,
    present: &mut RequiredFields,
    record: &[u8],
    nonempty_keys: bool,
) -> Result<(), String> {
    let edit = VersionEdit::decode(record, nonempty_keys)
        .map_err(|what| format!("Corruption: VersionEdit: {what}"))?;
    if let Some(name) = edit.comparator.filter(|name| name != COMPARATOR) {
        return Err(format!(
            "Invalid argument: {} does not match existing comparator : {}",
            String::from_utf8_lossy(&name),
            String::from_utf8_lossy(COMPARATOR)
        ));
    }
    for key in edit.deleted {
        version.tables.remove(&key);
    }
    for table in edit.added {
        if version.tables.len() < TABLES_MAX {
            version.tables.insert((table.level, table.number), table);
        } else {
            version.has_too_many_tables = true;
        }
    }
    version.log_number = edit.log_number.unwrap_or(version.log_number);
    version.prev_log_number = edit.prev_log_number.unwrap_or(version.prev_log_number);
    version.next_file = edit.next_file.unwrap_or(version.next_file);
    version.last_sequence = edit.last_sequence.unwrap_or(version.last_sequence);
    present.log_number |= edit.log_number.is_some();
    present.next_file |= edit.next_file.is_some();
    present.last_sequence |= edit.last_sequence.is_some();
    Ok(())
}

#[derive(Default)]
struct VersionEdit {
    comparator: Option<Vec<u8>>,
    log_number: Option<u64>,
    prev_log_number: Option<u64>,
    next_file: Option<u64>,
    last_sequence: Option<u64>,
    deleted: Vec<(u32, u64)>,
    added: Vec<TableMeta>,
}

impl VersionEdit {
    fn decode(record: &[u8], nonempty_keys: bool) -> Result<Self, &'static str> {
        let mut edit = Self::default();
        let mut cursor = ByteCursor::new(record);
        while let Some(tag) = cursor.varint32() {
            match tag {
                1 => {
                    edit.comparator =
                        Some(cursor.length_prefixed().ok_or("comparator name")?.to_vec());
                }
                2 => edit.log_number = Some(cursor.varint64().ok_or("log number")?),
                9 => edit.prev_log_number = Some(cursor.varint64().ok_or("previous log number")?),
                3 => edit.next_file = Some(cursor.varint64().ok_or("next file number")?),
                4 => edit.last_sequence = Some(cursor.varint64().ok_or("last sequence number")?),
                5 => {
                    read_level(&mut cursor).ok_or("compaction pointer")?;
                    read_key(&mut cursor, nonempty_keys).ok_or("compaction pointer")?;
                }
                6 => {
                    let level = read_level(&mut cursor).ok_or("deleted file")?;
                    edit.deleted
                        .push((level, cursor.varint64().ok_or("deleted file")?));
                }
                7 => edit
                    .added
                    .push(read_new_file(&mut cursor, nonempty_keys).ok_or("new-file entry")?),
                _ => return Err("unknown tag"),
            }
        }
        cursor.is_empty().then_some(edit).ok_or("invalid tag")
    }
}

fn read_level(cursor: &mut ByteCursor<'_>) -> Option<u32> {
    cursor.varint32().filter(|level| *level < LEVELS)
}

fn read_key(cursor: &mut ByteCursor<'_>, nonempty: bool) -> Option<Vec<u8>> {
    cursor
        .length_prefixed()
        .filter(|key| !nonempty || !key.is_empty())
        .map(<[u8]>::to_vec)
}

fn read_new_file(cursor: &mut ByteCursor<'_>, nonempty_keys: bool) -> Option<TableMeta> {
    Some(TableMeta {
        level: read_level(cursor)?,
        number: cursor.varint64()?,
        size: cursor.varint64()?,
        smallest: read_key(cursor, nonempty_keys)?,
        largest: read_key(cursor, nonempty_keys)?,
    })
}
