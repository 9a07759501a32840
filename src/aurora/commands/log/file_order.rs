//! Finds copies among log files, and their order, before they are read completely.
//!
//! File names are enough if one program gave them. Files that people copied, renamed or downloaded twice are compared
//! by their first and last bytes.

use std::{
    cmp::Reverse,
    collections::BTreeMap,
    fs::File,
    io::{Read as _, Seek as _, SeekFrom},
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
};

use encoding_rs::Encoding;
use jiff::{Timestamp, tz::TimeZone};

use super::log_files::{file_name, modified_ms};
use logs::logscan::{LogClock, LogScan, LogUnpacker, Scanner, glog_info_name, parse_rotated_name};
use text::ArchiveFormat;

/// Bytes in which the first time of a log is found.
const PEEK_BYTES: u64 = 64 * 1024;
/// First bytes that are compared. They contain times, so no other log begins like this.
const COMPARED_BYTES: usize = 2048;
/// Fewest bytes that can be compared.
const COMPARED_BYTES_MIN: usize = 200;
/// Logs of one host may overlap by this time, because a clock can be corrected during a rotation.
const OVERLAP_MS_MAX: i64 = 60_000;

/// The first and last bytes of a log file, and their times.
#[derive(Debug, Clone, Default)]
pub(super) struct FilePreview {
    head: Vec<u8>,
    /// The first time, in milliseconds since 1970, read as UTC.
    pub first_ms: Option<i64>,
    /// The last time, unless the file is compressed.
    last_ms: Option<i64>,
    len: u64,
    /// The last bytes, unless the file is compressed.
    tail: Vec<u8>,
}

impl FilePreview {
    /// Returns false if the other log, which has the same beginning, differs at the end of this one.
    fn may_be_prefix_of(&self, other: &Path) -> bool {
        let mut bytes = vec![0; self.tail.len()];
        let offset = self.len.saturating_sub(self.tail.len() as u64);
        let read = File::open(other).and_then(|file| file.read_exact_at(&mut bytes, offset));
        self.tail.is_empty() || read.is_ok_and(|()| bytes == self.tail)
    }
}

/// Reads the beginning and the end of a file. Returns an empty value if it cannot be read.
pub(super) fn read_preview(path: &Path) -> FilePreview {
    let (mut bytes, mut end) = (Vec::new(), Vec::new());
    let opened = File::open(path).and_then(|mut file| {
        let metadata = file.metadata()?;
        if metadata.is_file() {
            file.by_ref().take(PEEK_BYTES).read_to_end(&mut bytes)?;
            file.seek(SeekFrom::Start(metadata.len().saturating_sub(PEEK_BYTES)))?;
            file.take(PEEK_BYTES).read_to_end(&mut end)?;
        }
        Ok(metadata.len())
    });
    let Ok(len) = opened else {
        return FilePreview::default();
    };
    let (mut text, mut unpack) = (Vec::new(), LogUnpacker::default());
    unpack.feed(&bytes, &mut |log| text.extend_from_slice(log));
    // An incomplete piece is not damaged.
    unpack.finish(&mut |log| text.extend_from_slice(log));
    let is_packed = ArchiveFormat::detect(&bytes).is_some();
    let first_ms = scan_times(path, &text).first_ms;
    text.truncate(COMPARED_BYTES);
    if is_packed {
        // Of a plain and a compressed file, the compressed one is the copy: its size counts as 0.
        return FilePreview {
            head: text,
            first_ms,
            ..FilePreview::default()
        };
    }
    // The end has the encoding that the beginning names.
    let mark_len = Encoding::for_bom(&bytes).map_or(0, |(_, len)| len);
    let marked_end = [bytes.split_at(mark_len).0, &end].concat();
    let last_ms = scan_times(path, &marked_end).last_ms;
    end.drain(..end.len().saturating_sub(COMPARED_BYTES));
    FilePreview {
        head: text,
        first_ms,
        last_ms,
        len,
        tail: end,
    }
}

/// Returns whether two of these logs were written at the same time. Then they belong to several hosts.
pub(super) fn overlap_in_time<'b>(logs: impl Iterator<Item = &'b FilePreview>) -> bool {
    let mut spans: Vec<(i64, i64)> = logs
        .filter_map(|log| Some((log.first_ms?, log.last_ms?)))
        .collect();
    spans.sort_unstable();
    spans.array_windows().any(|[(from, end), (next, last)]| {
        let (overlap, shorter) = (end.min(last) - next, (end - from).min(last - next));
        overlap > OVERLAP_MS_MAX || overlap > 0 && overlap * 2 > shorter
    })
}

/// Reads the times in a part of a file.
fn scan_times(path: &Path, text: &[u8]) -> LogScan {
    let mut scanner = Scanner::new(LogClock {
        now_ms: Timestamp::now().as_millisecond(),
        zone: TimeZone::UTC,
    });
    scanner.begin_file("", modified_ms(path));
    scanner.feed(text);
    scanner.finish()
}

/// Returns files whose lines are all in another file, each with that file.
pub(super) fn find_copies(files: &BTreeMap<PathBuf, FilePreview>) -> BTreeMap<PathBuf, PathBuf> {
    let mut originals = BTreeMap::new();
    let mut complete = BTreeMap::new();
    for file in files.keys() {
        let name = file_name(file);
        if glog_info_name(&name).is_none() {
            complete.insert((file.parent(), parse_rotated_name(&name).0), file);
        }
    }
    for file in files.keys() {
        let other =
            glog_info_name(&file_name(file)).and_then(|set| complete.get(&(file.parent(), set)));
        originals.extend(other.map(|other| (file.clone(), (*other).clone())));
    }
    let mut longest: BTreeMap<&[u8], (&PathBuf, &FilePreview)> = BTreeMap::new();
    for (file, preview) in files {
        if preview.first_ms.is_none()
            || preview.head.len() < COMPARED_BYTES_MIN
            || originals.contains_key(file)
        {
            continue;
        }
        let Some(best) = longest.get_mut(preview.head.as_slice()) else {
            longest.insert(&preview.head, (file, preview));
            continue;
        };

        let (complete, copy) = if rank(*best) >= rank((file, preview)) {
            (*best, (file, preview))
        } else {
            ((file, preview), *best)
        };
        // Logs without times may have the same beginning on several hosts.
        if copy.1.may_be_prefix_of(complete.0) {
            originals.insert(copy.0.clone(), complete.0.clone());
            *best = complete;
        }
    }
    originals
}

/// Ranks files with the same beginning: the longer one is kept, or else the one with the shorter name.
fn rank((file, preview): (&PathBuf, &FilePreview)) -> (u64, Reverse<usize>) {
    (preview.len, Reverse(file.as_os_str().len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_log_in_utf16_has_its_last_time() {
        let lines = "I1122 15:35:34.175 [main, L] a\n".repeat(2000);
        let text = format!("\u{feff}{lines}I1122 15:35:35.175 [main, L] b\n");
        let bytes: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, bytes).unwrap();
        let preview = read_preview(file.path());
        assert_eq!(preview.last_ms.unwrap() - preview.first_ms.unwrap(), 1000);
    }

    #[test]
    fn logs_that_share_only_their_beginning_are_not_copies() {
        let dir = tempfile::tempdir().unwrap();
        let begin_alike =
            "I1122 15:35:34.175 [main, L] a banner that every scheduler writes\n".repeat(50);
        let lay = |name: &str, rest: &str| {
            let path = dir.path().join(name);
            std::fs::write(&path, format!("{begin_alike}{}", rest.repeat(100))).unwrap();
            path
        };
        let whole = lay("s1.log", "I1122 15:35:35.175 [main, L] Said by s1\n");
        lay("s2.log", "I1122 15:35:35.175 [main, L] Said by s2\n");
        let copy = dir.path().join("s1-copy.log");
        let bytes = std::fs::read(&whole).unwrap();
        std::fs::write(&copy, &bytes[..bytes.len() - 700]).unwrap();
        let files = std::fs::read_dir(dir.path())
            .unwrap()
            .map(|file| file.unwrap().path());
        let begins: BTreeMap<PathBuf, FilePreview> = files
            .map(|file| (file.clone(), read_preview(&file)))
            .collect();
        assert_eq!(find_copies(&begins), BTreeMap::from([(copy, whole)]));
    }
}
