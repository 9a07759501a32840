//! Damages the log of a stopped practice replica, as it happens to real ones. The same seed does the same damage.
//!
//! Each function returns a sentence about what it did. These functions do not check that the directory belongs to a
//! practice cluster: pass only directories that you created.

use std::{fs, io, path::Path};

use aurora::log_entry::{EntryClass, classify};
use fastrand::Rng;
use logs::replog::{ActionKind, DirSource, VotingStatus};

use super::replica_store::{Directory, ReplicaStore, StoreError};

/// Bytes of a table's footer; the last eight are its magic number.
const FOOTER_BYTES: usize = 48;

fn non_empty_files(dir: &Path, extension: &str) -> io::Result<Vec<String>> {
    let entries = Directory::new(dir)
        .list()
        .map_err(|error| io::Error::other(error.to_string()))?;
    Ok(entries
        .into_iter()
        .filter(|file| file.len > 0 && file.name.ends_with(extension))
        .map(|file| file.name)
        .collect())
}

fn missing_file_error(dir: &Path, extension: &str) -> io::Error {
    io::Error::new(
        io::ErrorKind::NotFound,
        format!("no {extension} file in {}", dir.display()),
    )
}

fn pick_table(dir: &Path, seed: u64) -> io::Result<String> {
    Rng::with_seed(seed)
        .choice(non_empty_files(dir, ".ldb")?)
        .ok_or_else(|| missing_file_error(dir, ".ldb"))
}

fn edit(dir: &Path, name: &str, change: impl FnOnce(&mut Vec<u8>)) -> io::Result<()> {
    let path = dir.join(name);
    let mut bytes = fs::read(&path)?;
    change(&mut bytes);
    fs::write(&path, bytes)
}

fn flip_bit(bytes: &mut [u8], at: usize, bit: u8) {
    if let Some(byte) = bytes.get_mut(at) {
        *byte ^= 1 << (bit & 7);
    }
}

/// Breaks the magic number at the end of a table. LevelDB then drops the whole table when it opens the log.
pub fn corrupt_table_footer(dir: &Path, seed: u64) -> io::Result<String> {
    let name = pick_table(dir, seed)?;
    edit(dir, &name, |bytes| {
        let at = bytes.len().saturating_sub(1 + (seed % 8) as usize);
        flip_bit(bytes, at, 0);
    })?;
    Ok(format!("broke the footer of {name}"))
}

/// Flips a bit inside a table's blocks. Only a reader that verifies checksums notices it.
pub fn corrupt_table_block(dir: &Path, seed: u64) -> io::Result<String> {
    let name = pick_table(dir, seed)?;
    let mut rng = Rng::with_seed(seed);
    let mut offset = 0;
    edit(dir, &name, |bytes| {
        // The first half is data blocks in every table with more than a handful of entries.
        offset = rng.usize(..(bytes.len().saturating_sub(FOOTER_BYTES) / 2).max(1));
        flip_bit(bytes, offset, rng.u8(..8));
    })?;
    Ok(format!("flipped a bit at offset {offset} of {name}"))
}

/// Removes CURRENT. The next open creates a new database in place of the old one.
pub fn remove_current(dir: &Path) -> io::Result<String> {
    fs::remove_file(dir.join("CURRENT"))?;
    Ok("removed CURRENT".to_owned())
}

/// Cuts the write-ahead log in the middle, as a power loss does.
pub fn tear_wal(dir: &Path, seed: u64) -> io::Result<String> {
    let name = non_empty_files(dir, ".log")?
        .pop()
        .ok_or_else(|| missing_file_error(dir, ".log"))?;
    let mut cut = 0;
    edit(dir, &name, |bytes| {
        cut = bytes.len() / 4 + Rng::with_seed(seed).usize(..(bytes.len() / 2).max(1));
        bytes.truncate(cut);
    })?;
    Ok(format!("cut {name} at {cut} bytes"))
}

/// Removes everything in the directory.
pub fn wipe(dir: &Path) -> io::Result<String> {
    let mut removed = 0;
    for entry in fs::read_dir(dir)? {
        fs::remove_file(entry?.path())?;
        removed += 1;
    }
    Ok(format!("removed all {removed} files"))
}

/// Sets the status of a replica. A real replica never writes EMPTY, so its record has a special form.
pub fn set_status(dir: &Path, status: VotingStatus) -> Result<String, StoreError> {
    let (mut store, restored) = ReplicaStore::open(dir)?;
    store.set_metadata(status, restored.promised)?;
    Ok(format!("status is now {status}"))
}

/// Flips a bit in one chunk of a framed entry, and writes it back with valid checksums. LevelDB and Mesos accept it,
/// but every elected scheduler crashes. Returns `None` if the log has no framed entry.
pub fn break_frame(dir: &Path, seed: u64) -> Result<Option<String>, StoreError> {
    break_chunk(dir, seed, usize::MAX)
}

/// The same for the snapshot, with which a truncated log begins.
pub fn break_snapshot(dir: &Path, seed: u64) -> Result<Option<String>, StoreError> {
    break_chunk(dir, seed, 1)
}

fn break_chunk(dir: &Path, seed: u64, among_first: usize) -> Result<Option<String>, StoreError> {
    let (mut store, restored) = ReplicaStore::open(dir)?;
    let chunks: Vec<_> = store
        .read(restored.begin..=restored.end)
        .into_iter()
        .filter(|(action, bytes)| {
            matches!(action.kind, Some(ActionKind::Append { .. }))
                && matches!(classify(bytes), EntryClass::FrameChunk { len: 1.. })
        })
        .take(among_first)
        .collect();
    let mut rng = Rng::with_seed(seed);
    let Some((action, mut bytes)) = rng.choice(chunks) else {
        return Ok(None);
    };
    // Thirteen bytes of thrift before the data, three after it.
    let at = 13 + rng.usize(..bytes.len().saturating_sub(16).max(1));
    flip_bit(&mut bytes, at, rng.u8(..8));
    store.write_action(&action, &bytes)?;
    Ok(Some(format!(
        "flipped a bit of the chunk at position {}",
        action.position
    )))
}
