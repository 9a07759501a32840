//! Reads values again from the place where they were found.

use std::sync::Arc;

use super::db::ValuePlace;
use super::table;
use super::wal::LogReader;
use super::window::{FileWindow, SharedBytes};
use text::directory::DirSource;

/// Bytes to read ahead: most callers read values in the order of the file.
const READ_AHEAD: usize = 128 << 10;

/// Reads values again. Caches the last block or record, which often has the next value too.
pub(crate) struct ValueReader<'s> {
    source: &'s dyn DirSource,
    window: Option<FileWindow<'s>>,
    /// The file and the offset of the last block or record, and its bytes.
    cached: Option<(Arc<str>, u64, SharedBytes)>,
}

impl<'s> ValueReader<'s> {
    pub fn new(source: &'s dyn DirSource) -> Self {
        Self {
            source,
            window: None,
            cached: None,
        }
    }

    /// Returns a stored value; `None` for a deletion, or if the value can no longer be read.
    pub fn value(&mut self, file: &Arc<str>, place: ValuePlace) -> Option<&[u8]> {
        let (offset, start, len) = match place {
            ValuePlace::Deleted => return None,
            ValuePlace::Wal {
                record,
                at: start,
                len,
            } => (record, start, len),
            ValuePlace::Table {
                block,
                at: start,
                len,
            } => (block.offset, start, len),
        };
        if !matches!(&self.cached, Some((name, from, _)) if *from == offset && name == file) {
            self.cached = None;
            self.cached = Some((Arc::clone(file), offset, self.load(file, place)?));
        }
        let (_, _, bytes) = self.cached.as_ref()?;
        bytes.get(start as usize..(start as usize).checked_add(len as usize)?)
    }

    fn load(&mut self, file: &Arc<str>, place: ValuePlace) -> Option<SharedBytes> {
        let window = self.window.take().filter(|window| window.name == *file);
        let window = window.unwrap_or_else(|| FileWindow::new(self.source, file, READ_AHEAD));
        match place {
            ValuePlace::Deleted => None,
            ValuePlace::Wal { record, .. } => {
                let (loaded, window) = LogReader::record_at(window, record);
                self.window = Some(window);
                Some(loaded?.bytes.into())
            }
            ValuePlace::Table { block, .. } => Some(
                table::read_block_unchecked(self.window.insert(window), block)
                    .ok()?
                    .bytes,
            ),
        }
    }
}
