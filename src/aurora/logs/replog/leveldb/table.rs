//! Reads tables as the library does: footer, index and blocks. Also checks every checksum.
//!
//! The content of a block and its visibility for the library are separate answers: see [`BlockFault::hides_data`]. A
//! wrong checksum hides nothing, since Mesos does not check it. One block is in memory at a time, and its entries are
//! returned one by one.

use super::bytes::ByteCursor;
use super::window::{FileWindow, SharedBytes};
use text::directory::DirError;

/// Footer: two handles padded to 40 bytes, then the magic number.
const FOOTER_BYTES: u64 = 48;
pub(crate) const MAGIC: u64 = 0xdb47_7524_8b80_fb57;
/// Type byte and checksum after each block.
pub(crate) const TRAILER_BYTES: u64 = 5;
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
pub(crate) struct BlockHandle {
    pub offset: u64,
    pub size: u64,
}

impl BlockHandle {
    pub fn decode(cursor: &mut ByteCursor<'_>) -> Option<Self> {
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
    TruncatedEntry,
    Checksum,
    /// Too large for us; the library may be able to read it.
    TooLarge,
    /// We could not read it.
    Unread(DirError),
}

impl From<DirError> for BlockFault {
    fn from(error: DirError) -> Self {
        Self::Unread(error)
    }
}

impl BlockFault {
    /// Returns whether the library ignores the block, or the rest of it, because of this.
    pub fn hides_data(&self) -> bool {
        !matches!(self, Self::Checksum | Self::TooLarge | Self::Unread(_))
    }
}

/// The uncompressed bytes of a block, and whether its checksum was right.
pub(crate) struct TableBlock {
    pub bytes: SharedBytes,
    pub checksum_ok: bool,
    pub is_snappy: bool,
}

/// Reads the block at `handle`.
pub(crate) fn read_block(
    file: &mut FileWindow<'_>,
    handle: BlockHandle,
) -> Result<TableBlock, BlockFault> {
    load_block(file, handle, true)
}

/// Reads a block again whose values were already compared.
pub(crate) fn read_block_unchecked(
    file: &mut FileWindow<'_>,
    handle: BlockHandle,
) -> Result<TableBlock, BlockFault> {
    load_block(file, handle, false)
}

fn load_block(
    file: &mut FileWindow<'_>,
    handle: BlockHandle,
    check: bool,
) -> Result<TableBlock, BlockFault> {
    let end = handle
        .offset
        .checked_add(handle.size)
        .and_then(|end| end.checked_add(TRAILER_BYTES))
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
    let (data, kind, crc) = split_trailer(
        file.get(handle.offset, size + TRAILER_BYTES as usize)?,
        size,
    )
    .ok_or(BlockFault::Truncated)?;
    let checksum_ok = !check || crc == crc_masked(&[data, &[kind]]);
    let bytes = match kind {
        0 => file.get_shared(handle.offset, size)?,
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
    Ok(TableBlock {
        bytes,
        checksum_ok,
        is_snappy: kind == 1,
    })
}

/// Returns the data, the type and the checksum of a block of this size; `None` if the bytes end before that.
fn split_trailer(bytes: &[u8], size: usize) -> Option<(&[u8], u8, u32)> {
    let mut cursor = ByteCursor::new(bytes);
    Some((cursor.take(size)?, cursor.byte()?, cursor.fixed32()?))
}

fn fixed32_at(bytes: &[u8], at: usize) -> Option<u32> {
    ByteCursor::new(bytes.get(at..)?).fixed32()
}

/// Reads the block at `handle` as an uncompressed one, if its checksum matches that.
pub(crate) fn read_block_as_plain(
    file: &mut FileWindow<'_>,
    handle: BlockHandle,
) -> Option<TableBlock> {
    let len = usize::try_from(handle.size.checked_add(TRAILER_BYTES)?).ok()?;
    let (data, _, crc) = split_trailer(file.get(handle.offset, len).ok()?, handle.size as usize)?;
    (crc == crc_masked(&[data, &[0]])).then(|| TableBlock {
        bytes: data.to_vec().into(),
        checksum_ok: true,
        is_snappy: false,
    })
}

/// How far to search for the end of a block if no index shows it: many times the size of an Aurora entry.
const SCAN_BYTES_MAX: usize = 8 << 20;
/// Entries between restart points, as the library's default.
pub(super) const RESTART_INTERVAL: usize = 16;

/// How a block of Mesos begins: its first entry shares nothing, and has a key of ten digits with its tag.
const BLOCK_START: [u8; 2] = [0, 18];

/// Finds the next uncompressed block with a correct checksum, at `offset` or after damage.
pub(crate) fn scan_block(file: &mut FileWindow<'_>, mut offset: u64) -> Option<BlockHandle> {
    loop {
        let bytes = file.get(offset, SCAN_BYTES_MAX).ok()?;
        let later = memchr::memmem::find_iter(bytes, &BLOCK_START);
        let found = std::iter::once(0)
            .chain(later.take_while(|at| *at < SCAN_BYTES_MAX / 2))
            .find_map(|at| block_at(bytes.get(at..)?, offset + at as u64));
        if found.is_some() || bytes.len() <= SCAN_BYTES_MAX / 2 {
            return found;
        }
        offset = file.data_from(offset + SCAN_BYTES_MAX as u64 / 2);
    }
}

/// Recognises a block at the start of `bytes` by its entries, restart points and checksum.
fn block_at(bytes: &[u8], offset: u64) -> Option<BlockHandle> {
    let mut cursor = ByteCursor::new(bytes);
    let mut entries: usize = 0;
    loop {
        let at = bytes.len() - cursor.rest.len();
        let restarts = entries.div_ceil(RESTART_INTERVAL).max(1);
        let size = at + restarts * 4 + 4;
        if entries > 0
            && fixed32_at(bytes, at) == Some(0)
            && ByteCursor::new(bytes.get(size - 4..)?).fixed32() == Some(restarts as u32)
        {
            let (data, kind, crc) = split_trailer(bytes, size)?;
            if kind == 0 && crc == crc_masked(&[data, &[0]]) {
                return Some(BlockHandle {
                    offset,
                    size: size as u64,
                });
            }
        }
        let (_shared, unshared, len) = (cursor.varint32()?, cursor.varint32()?, cursor.varint32()?);
        // Zeros would count as millions of empty entries.
        cursor
            .take(unshared as usize)
            .filter(|key| !key.is_empty())?;
        cursor.take(len as usize)?;
        entries += 1;
    }
}

/// Iterates over a block's entries in order.
pub(crate) struct BlockEntries {
    bytes: SharedBytes,
    offset: usize,
    end: usize,
    /// The key of the last entry.
    pub key: Vec<u8>,
    /// Why reading stopped early.
    pub fault: Option<BlockFault>,
}

/// The place of an entry's value in its block.
#[derive(Clone, Copy)]
pub(crate) struct ValueRange {
    pub offset: usize,
    pub len: usize,
}

impl BlockEntries {
    pub fn new(bytes: SharedBytes) -> Self {
        let (at, end) = Self::bounds(&bytes).unzip();
        Self {
            bytes,
            offset: at.unwrap_or(0),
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
    pub fn next_entry(&mut self) -> Option<ValueRange> {
        if self.offset >= self.end || self.fault.is_some() {
            return None;
        }
        let value = self.decode_entry();
        if value.is_none() {
            self.fault = Some(BlockFault::TruncatedEntry);
        }
        value
    }

    fn decode_entry(&mut self) -> Option<ValueRange> {
        let mut cursor = ByteCursor::new(self.bytes.get(self.offset..self.end)?);
        let (shared, unshared, len) = (cursor.varint32()?, cursor.varint32()?, cursor.varint32()?);
        if self.key.len() < shared as usize {
            return None;
        }
        let unshared = cursor.take(unshared as usize)?;
        let at = self.end - cursor.rest.len();
        cursor.take(len as usize)?;
        self.offset = self.end - cursor.rest.len();
        self.key.truncate(shared as usize);
        self.key.extend_from_slice(unshared);
        Some(ValueRange {
            offset: at,
            len: len as usize,
        })
    }

    pub fn value(&self, value: ValueRange) -> &[u8] {
        self.bytes
            .get(value.offset..value.offset + value.len)
            .unwrap_or_default()
    }
}

/// The index of a table: where its blocks are, with the separator key after each.
pub(crate) struct BlockIndex {
    pub entries: BlockEntries,
    pub checksum_ok: bool,
    pub is_snappy: bool,
    pub handle: BlockHandle,
}

/// Why a table cannot be opened: LevelDB's error without the path, or our own limit.
pub(crate) enum TableFault {
    Library(&'static str),
    Unread(BlockFault),
}

/// Opens a table. `size` is the size in the manifest.
pub(crate) fn open(file: &mut FileWindow<'_>, size: u64) -> Result<BlockIndex, TableFault> {
    let footer = size.checked_sub(FOOTER_BYTES).ok_or(TableFault::Library(
        "Corruption: file is too short to be an sstable",
    ))?;
    // The library maps the file, and reads at the position that the manifest's size gives.
    let footer = file
        .get(footer, FOOTER_BYTES as usize)
        .map_err(|error| match error {
            DirError::NotFound => TableFault::Library("IO error: No such file or directory"),
            other => TableFault::Unread(BlockFault::Unread(other)),
        })?;
    if footer.len() < FOOTER_BYTES as usize {
        return Err(TableFault::Library("IO error: Invalid argument"));
    }
    let (handles, magic) = footer.split_at(40);
    if magic != MAGIC.to_le_bytes() {
        return Err(TableFault::Library(
            "Corruption: not an sstable (bad magic number)",
        ));
    }
    let mut cursor = ByteCursor::new(handles);
    let handle = BlockHandle::decode(&mut cursor)
        .and_then(|_metaindex| BlockHandle::decode(&mut cursor))
        .ok_or(TableFault::Library("Corruption: bad block handle"))?;
    let index = read_block(file, handle).map_err(|fault| match fault {
        BlockFault::Truncated => TableFault::Library("IO error: Invalid argument"),
        BlockFault::BadType => TableFault::Library("Corruption: bad block type"),
        BlockFault::TooLarge | BlockFault::Unread(_) => TableFault::Unread(fault),
        _ => TableFault::Library("Corruption: corrupted compressed block contents"),
    })?;
    Ok(BlockIndex {
        entries: BlockEntries::new(index.bytes),
        checksum_ok: index.checksum_ok,
        is_snappy: index.is_snappy,
        handle,
    })
}
