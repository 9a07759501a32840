//! Reads tables as the library does: footer, index and blocks. Also checks every checksum.
//!
//! The content of a block and its visibility for the library are separate answers: see [`BlockFault::hides_data`]. A
//! wrong checksum hides nothing, since Mesos does not check it. One block is in memory at a time, and its entries are
//! returned one by one.

use super::bytes::Cursor;
use super::window::{Piece, Window};
use text::directory::SourceError;

/// Footer: two handles padded to 40 bytes, then the magic number.
const FOOTER: u64 = 48;
pub(crate) const MAGIC: u64 = 0xdb47_7524_8b80_fb57;
/// Type byte and checksum after each block.
pub(crate) const TRAILER: u64 = 5;
/// Maximum size of a block. Blocks have 4 KB plus one value, and Aurora's values are smaller than a megabyte by
/// default.
pub(crate) const BLOCK_BYTES_MAX: u64 = 64 << 20;

/// The checksum of the log and table formats: CRC-32C, rotated and offset.
pub fn crc_masked(parts: &[&[u8]]) -> u32 {
    let crc = parts
        .iter()
        .fold(0, |crc, part| crc32c::crc32c_append(crc, part));
    crc.rotate_right(15).wrapping_add(0xa282_ead8)
}

/// The place of a block in its file.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Handle {
    pub offset: u64,
    pub size: u64,
}

impl Handle {
    pub fn decode(cursor: &mut Cursor<'_>) -> Option<Self> {
        Some(Self {
            offset: cursor.varint64()?,
            size: cursor.varint64()?,
        })
    }
}

/// The problem with a block.
#[derive(Clone, PartialEq)]
pub(crate) enum BlockFault {
    BadHandle,
    Truncated,
    BadType,
    BadSnappy,
    BadContents,
    EntryCut,
    Checksum,
    /// Too large for us; the library may be able to read it.
    TooLarge,
    /// We could not read it.
    Unread(SourceError),
}

impl From<SourceError> for BlockFault {
    fn from(error: SourceError) -> Self {
        Self::Unread(error)
    }
}

impl BlockFault {
    /// Returns whether the library ignores the block, or the rest of it, because of this.
    pub fn hides(&self) -> bool {
        !matches!(self, Self::Checksum | Self::TooLarge | Self::Unread(_))
    }
}

/// The uncompressed bytes of a block, and whether its checksum was right.
pub(crate) struct Block {
    pub bytes: Piece,
    pub checksum_ok: bool,
    pub snappy: bool,
}

/// Reads the block at `handle`.
pub(crate) fn block(file: &mut Window<'_>, handle: Handle) -> Result<Block, BlockFault> {
    block_or_unchecked(file, handle, true)
}

/// Reads a block again whose values were already compared.
pub(crate) fn block_again(file: &mut Window<'_>, handle: Handle) -> Result<Block, BlockFault> {
    block_or_unchecked(file, handle, false)
}

fn block_or_unchecked(
    file: &mut Window<'_>,
    handle: Handle,
    check: bool,
) -> Result<Block, BlockFault> {
    let end = handle
        .offset
        .checked_add(handle.size)
        .and_then(|end| end.checked_add(TRAILER))
        .ok_or(BlockFault::Truncated)?;
    if handle.size > BLOCK_BYTES_MAX {
        // It is only too large for us if the file is long enough.
        let is_truncated = file.get(end - 1, 1)?.is_empty();
        return Err(if is_truncated {
            BlockFault::Truncated
        } else {
            BlockFault::TooLarge
        });
    }
    let size = handle.size as usize;
    let (data, kind, crc) = split_trailer(file.get(handle.offset, size + TRAILER as usize)?, size)
        .ok_or(BlockFault::Truncated)?;
    let checksum_ok = !check || crc == crc_masked(&[data, &[kind]]);
    let bytes = match kind {
        0 => file.piece(handle.offset, size)?,
        1 => {
            let len = snap::raw::decompress_len(data).map_err(|_| BlockFault::BadSnappy)?;
            if len as u64 > BLOCK_BYTES_MAX {
                return Err(BlockFault::TooLarge);
            }
            snap::raw::Decoder::new()
                .decompress_vec(data)
                .map_err(|_| BlockFault::BadSnappy)?
                .into()
        }
        _ => return Err(BlockFault::BadType),
    };
    Ok(Block {
        bytes,
        checksum_ok,
        snappy: kind == 1,
    })
}

/// Returns the data, the type and the checksum of a block of this size; `None` if the bytes end before that.
fn split_trailer(bytes: &[u8], size: usize) -> Option<(&[u8], u8, u32)> {
    let mut cursor = Cursor::new(bytes);
    Some((cursor.take(size)?, cursor.byte()?, cursor.fixed32()?))
}

fn fixed32_at(bytes: &[u8], at: usize) -> Option<u32> {
    Cursor::new(bytes.get(at..)?).fixed32()
}

/// Reads the block at `handle` as an uncompressed one, if its checksum matches that.
pub(crate) fn block_as_plain(file: &mut Window<'_>, handle: Handle) -> Option<Block> {
    let len = usize::try_from(handle.size.checked_add(TRAILER)?).ok()?;
    let (data, _, crc) = split_trailer(file.get(handle.offset, len).ok()?, handle.size as usize)?;
    (crc == crc_masked(&[data, &[0]])).then(|| Block {
        bytes: data.to_vec().into(),
        checksum_ok: true,
        snappy: false,
    })
}

/// How far to search for the end of a block if no index shows it: many times the size of an Aurora entry.
const SCAN_BYTES_MAX: usize = 8 << 20;
/// Entries between restart points, as the library's default.
pub(super) const RESTART: usize = 16;

/// Finds an uncompressed block that begins at `offset`, by its entries, restart points and checksum.
pub(crate) fn scan_block(file: &mut Window<'_>, offset: u64) -> Option<Handle> {
    let bytes = file.get(offset, SCAN_BYTES_MAX).ok()?;
    let mut cursor = Cursor::new(bytes);
    let mut entries: usize = 0;
    loop {
        let at = bytes.len() - cursor.rest.len();
        let restarts = entries.div_ceil(RESTART).max(1);
        let size = at + restarts * 4 + 4;
        if entries > 0
            && fixed32_at(bytes, at) == Some(0)
            && Cursor::new(bytes.get(size - 4..)?).fixed32() == Some(restarts as u32)
        {
            let (data, kind, crc) = split_trailer(bytes, size)?;
            if kind == 0 && crc == crc_masked(&[data, &[0]]) {
                return Some(Handle {
                    offset,
                    size: size as u64,
                });
            }
        }
        let (_shared, unshared, len) = (cursor.varint32()?, cursor.varint32()?, cursor.varint32()?);
        cursor.take(unshared as usize)?;
        cursor.take(len as usize)?;
        entries += 1;
    }
}

/// Iterates over a block's entries in order.
pub(crate) struct Entries {
    bytes: Piece,
    at: usize,
    end: usize,
    /// The key of the last entry.
    pub key: Vec<u8>,
    /// Why reading stopped early.
    pub fault: Option<BlockFault>,
}

/// The place of an entry's value in its block.
#[derive(Clone, Copy)]
pub(crate) struct ValueAt {
    pub at: usize,
    pub len: usize,
}

impl Entries {
    pub fn new(bytes: Piece) -> Self {
        let (at, end) = Self::bounds(&bytes).unzip();
        Self {
            bytes,
            at: at.unwrap_or(0),
            end: end.unwrap_or(0),
            key: Vec::new(),
            fault: at.is_none().then_some(BlockFault::BadContents),
        }
    }

    /// Returns where the entries of a block begin and end; `None` if its restart points are impossible.
    fn bounds(bytes: &[u8]) -> Option<(usize, usize)> {
        let tail = bytes.len().checked_sub(4)?;
        let count = fixed32_at(bytes, tail)? as usize;
        let end = tail.checked_sub(count.checked_mul(4)?)?;
        // Reading begins at the first restart point, which should be zero.
        let first = (fixed32_at(bytes, end)? as usize).min(end);
        Some((first, if count == 0 { first } else { end }))
    }

    /// Returns the value of the next entry; its key is in [`BlockEntries::key`].
    pub fn next_entry(&mut self) -> Option<ValueAt> {
        if self.at >= self.end || self.fault.is_some() {
            return None;
        }
        let value = self.step();
        if value.is_none() {
            self.fault = Some(BlockFault::EntryCut);
        }
        value
    }

    fn step(&mut self) -> Option<ValueAt> {
        let mut cursor = Cursor::new(self.bytes.get(self.at..self.end)?);
        let (shared, unshared, len) = (cursor.varint32()?, cursor.varint32()?, cursor.varint32()?);
        if self.key.len() < shared as usize {
            return None;
        }
        let unshared = cursor.take(unshared as usize)?;
        let at = self.end - cursor.rest.len();
        cursor.take(len as usize)?;
        self.at = self.end - cursor.rest.len();
        self.key.truncate(shared as usize);
        self.key.extend_from_slice(unshared);
        Some(ValueAt {
            at,
            len: len as usize,
        })
    }

    pub fn value(&self, value: ValueAt) -> &[u8] {
        self.bytes
            .get(value.at..value.at + value.len)
            .unwrap_or_default()
    }
}

/// The index of a table: where its blocks are, with the separator key after each.
pub(crate) struct Index {
    pub entries: Entries,
    pub checksum_ok: bool,
    pub snappy: bool,
    pub handle: Handle,
}

/// Why a table cannot be opened: LevelDB's error without the path, or our own limit.
pub(crate) enum TableFault {
    Text(&'static str),
    Ours(BlockFault),
}

/// Opens a table. `size` is the size in the manifest.
pub(crate) fn open(file: &mut Window<'_>, size: u64) -> Result<Index, TableFault> {
    let footer = size.checked_sub(FOOTER).ok_or(TableFault::Text(
        "Corruption: file is too short to be an sstable",
    ))?;
    // The library maps the file, and reads at the position that the manifest's size gives.
    let footer = file
        .get(footer, FOOTER as usize)
        .map_err(|error| match error {
            SourceError::NotFound => TableFault::Text("IO error: No such file or directory"),
            other => TableFault::Ours(BlockFault::Unread(other)),
        })?;
    if footer.len() < FOOTER as usize {
        return Err(TableFault::Text("IO error: Invalid argument"));
    }
    let (handles, magic) = footer.split_at(40);
    if magic != MAGIC.to_le_bytes() {
        return Err(TableFault::Text(
            "Corruption: not an sstable (bad magic number)",
        ));
    }
    let mut cursor = Cursor::new(handles);
    let handle = Handle::decode(&mut cursor)
        .and_then(|_metaindex| Handle::decode(&mut cursor))
        .ok_or(TableFault::Text("Corruption: bad block handle"))?;
    let index = block(file, handle).map_err(|fault| match fault {
        BlockFault::Truncated => TableFault::Text("IO error: Invalid argument"),
        BlockFault::BadType => TableFault::Text("Corruption: bad block type"),
        BlockFault::TooLarge | BlockFault::Unread(_) => TableFault::Ours(fault),
        _ => TableFault::Text("Corruption: corrupted compressed block contents"),
    })?;
    Ok(Index {
        entries: Entries::new(index.bytes),
        checksum_ok: index.checksum_ok,
        snappy: index.snappy,
        handle,
    })
}
