//! Notes where a log ends, and later reads only what was written after that.
//!
//! It needs no clock and no time zone, and works for lines without a time. A file is known by its inode, so it may be
//! renamed meanwhile.

use super::log_source::{
    LogSource, TAIL_ENTRIES_MAX, end_of_stdout, find_sources, journalctl_argv,
};
use actions::{inventory_values::JOURNAL_PREFIX, prelude::*};
use hosts::{PathKind, Stat, stat_target};
use logs::logscan::{RotationAge, parse_rotated_name, strip_compression_suffix};
use runbook::kind::file_name;
use text::digest::sha256_hex;

/// A start writes far less, until it leads.
pub(super) const NEW_BYTES_MAX: u64 = 2 << 20;
/// The most files of a directory that are noted, newest first.
const FILES_MAX: usize = 4;
/// The bytes before a mark that show whether the file is still the same.
const ANCHOR_BYTES: u64 = 256;
const CURSOR_PREFIX: &str = "-- cursor: ";

outputs! {
    pub(crate) struct LogMark {
        files: Vec<FileMark>,
        /// The last entry of a journal that has one.
        cursor: Option<String>,
    }

    struct FileMark {
        /// As text, because JSON readers round large numbers.
        inode: String,
        len: u64,
        modified_ms: i64,
        /// The digest of its last bytes.
        anchor: String,
    }
}

impl LogMark {
    pub async fn at_end(context: &Context<'_>, log: &str) -> Result<Self, String> {
        if let Some(unit) = log.strip_prefix(JOURNAL_PREFIX) {
            let text = journal(context, unit, 1, Some("--show-cursor".to_owned())).await?;
            let text = String::from_utf8_lossy(&text);
            let mut lines = text.lines().rev();
            let cursor = lines.find_map(|line| line.strip_prefix(CURSOR_PREFIX));
            if cursor.is_none() && text.lines().any(|line| !line.starts_with("-- ")) {
                return Err("journalctl shows no cursor".to_owned());
            }
            return Ok(Self {
                files: Vec::new(),
                cursor: cursor.map(str::to_owned),
            });
        }
        let mut files = Vec::new();
        for (path, stat) in newest_files(context, log).await? {
            // A rotated file gets no more lines.
            if is_current(&path) {
                let end = read_from(context, &path, stat.len.saturating_sub(ANCHOR_BYTES)).await?;
                files.push(FileMark {
                    inode: stat.inode.to_string(),
                    len: stat.len,
                    modified_ms: stat.modified_ms,
                    anchor: split_anchor(&end, stat.len).0,
                });
            }
        }
        Ok(Self {
            files,
            cursor: None,
        })
    }

    /// When its newest file was written. `None` for a journal.
    pub fn modified_ms(&self) -> Option<i64> {
        self.files.iter().map(|file| file.modified_ms).max()
    }

    /// Returns the end of what was written after the mark.
    pub async fn read_after(&self, context: &Context<'_>, log: &str) -> Result<Vec<u8>, String> {
        if let Some(unit) = log.strip_prefix(JOURNAL_PREFIX) {
            let after = self.cursor.as_ref();
            let after = after.map(|cursor| format!("--after-cursor={cursor}"));
            return journal(context, unit, TAIL_ENTRIES_MAX, after).await;
        }
        let noted_ms = self.modified_ms();
        let mut bytes = Vec::new();
        for (path, stat) in newest_files(context, log).await?.into_iter().rev() {
            let mut files = self.files.iter();
            match files.find(|file| file.inode == stat.inode.to_string()) {
                Some(file) => bytes.extend(file.read_after(context, &path, &stat).await?),
                // Any other file is older, or a copy that the rotation has made.
                None if is_current(&path) && Some(stat.modified_ms) >= noted_ms => {
                    bytes.extend(context.host.read_tail(&path, NEW_BYTES_MAX).await?);
                }
                None => {}
            }
        }
        Ok(bytes)
    }
}

impl FileMark {
    async fn read_after(
        &self,
        context: &Context<'_>,
        path: &str,
        stat: &Stat,
    ) -> Result<Vec<u8>, String> {
        if (stat.len, stat.modified_ms) == (self.len, self.modified_ms) {
            return Ok(Vec::new());
        }
        if stat.len > self.len && stat.len - self.len < NEW_BYTES_MAX {
            let bytes = read_from(context, path, self.len.saturating_sub(ANCHOR_BYTES)).await?;
            let (anchor, new) = split_anchor(&bytes, self.len);
            if anchor == self.anchor {
                return Ok(new.to_vec());
            }
        }
        // It was emptied and written again, or has grown by more than is read.
        Ok(context.host.read_tail(path, NEW_BYTES_MAX).await?)
    }
}

/// Splits what [`read_from`] has read around a mark into the digest of the bytes before it, and the bytes after it.
fn split_anchor(bytes: &[u8], mark: u64) -> (String, &[u8]) {
    let (anchor, new) = bytes.split_at(bytes.len().min(mark.min(ANCHOR_BYTES) as usize));
    (sha256_hex(anchor), new)
}

fn is_current(path: &str) -> bool {
    parse_rotated_name(file_name(path)).1 == RotationAge::Current
}

/// Returns the files of a log that were written last, newest first. A start may create the first one.
async fn newest_files(context: &Context<'_>, log: &str) -> Result<Vec<(String, Stat)>, String> {
    let host = &*context.host;
    let sources = match find_sources(host, log).await {
        Ok(found) => found.sources,
        Err(_) if log.starts_with('/') && is_missing_or_empty(context, log).await => Vec::new(),
        Err(why) => return Err(why),
    };
    let mut files: Vec<(String, Stat)> = Vec::new();
    for source in sources {
        let LogSource::File { path, stat } = source else {
            continue;
        };
        let stat = match stat.kind {
            PathKind::Link => stat_target(host, &path).await?,
            _ => Some(stat),
        };
        if let Some(stat) = stat
            && stat.kind == PathKind::File
            && strip_compression_suffix(&path).is_none()
            && files.iter().all(|(_, other)| other.inode != stat.inode)
        {
            files.push((path, stat));
        }
    }
    files.sort_by_key(|(_, stat)| stat.modified_ms);
    Ok(files.into_iter().rev().take(FILES_MAX).collect())
}

async fn is_missing_or_empty(context: &Context<'_>, log: &str) -> bool {
    let host = &context.host;
    matches!(host.stat(log).await, Ok(None))
        || host.list(log, 1).await.is_ok_and(|names| names.is_empty())
}

async fn read_from(context: &Context<'_>, path: &str, offset: u64) -> Result<Vec<u8>, String> {
    let argv = ["tail", "-c", &format!("+{}", offset + 1), path].map(str::to_owned);
    // The file may grow meanwhile, and the first bytes must not be lost.
    let limit = 2 * NEW_BYTES_MAX;
    end_of_stdout(&*context.host, argv.into(), limit, context.time_left()).await
}

async fn journal(
    context: &Context<'_>,
    unit: &str,
    entries: usize,
    option: Option<String>,
) -> Result<Vec<u8>, String> {
    let mut argv = journalctl_argv(unit, entries);
    argv.push("--output=cat".to_owned());
    argv.extend(option);
    end_of_stdout(&*context.host, argv, NEW_BYTES_MAX, context.time_left()).await
}
