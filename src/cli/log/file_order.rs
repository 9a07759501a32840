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

use jiff::{Timestamp, tz::TimeZone};

use super::log_files::{file_name, written_ms};
use logs::logscan::{Clock, Scan, Scanner, Unpack, rotated, whole_log};
use text::Packed;

/// Bytes in which the first time of a log is found.
const PEEK_BYTES: u64 = 64 * 1024;
/// First bytes that are compared. They contain times, so no other log begins like this.
const BEGIN_BYTES: usize = 2048;
/// Fewest bytes that can be compared.
const BEGIN_MIN: usize = 200;
/// Logs of one host may overlap by this time, because a clock can be corrected during a rotation.
const BESIDE_MS: i64 = 60_000;

/// The first and last bytes of a log file, and their times.
#[derive(Debug, Clone, Default)]
pub(super) struct Begin {
    text: Vec<u8>,
    /// The first time, in milliseconds since 1970, read as UTC.
    pub first_ms: Option<i64>,
    /// The last time, unless the file is compressed.
    last_ms: Option<i64>,
    bytes: u64,
    /// The last bytes, unless the file is compressed.
    end: Vec<u8>,
}

impl Begin {
    /// Returns false if the other log, which has the same beginning, differs at the end of this one.
    fn may_be_in(&self, other: &Path) -> bool {
        let mut bytes = vec![0; self.end.len()];
        let offset = self.bytes.saturating_sub(self.end.len() as u64);
        let read = File::open(other).and_then(|file| file.read_exact_at(&mut bytes, offset));
        self.end.is_empty() || read.is_ok_and(|()| bytes == self.end)
    }
}

/// Reads the beginning and the end of a file. Returns an empty value if it cannot be read.
pub(super) fn begin(path: &Path) -> Begin {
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
        return Begin::default();
    };
    let (mut text, mut unpack) = (Vec::new(), Unpack::default());
    unpack.feed(&bytes, &mut |log| text.extend_from_slice(log));
    // An incomplete piece is not damaged.
    unpack.finish(&mut |log| text.extend_from_slice(log));
    let is_packed = Packed::told(&bytes).is_some();
    let first_ms = scan(path, &text).first_ms;
    text.truncate(BEGIN_BYTES);
    if is_packed {
        // Of a plain and a compressed file, the compressed one is the copy: its size counts as 0.
        return Begin {
            text,
            first_ms,
            ..Begin::default()
        };
    }
    let last_ms = scan(path, &end).last_ms;
    end.drain(..end.len().saturating_sub(BEGIN_BYTES));
    Begin {
        text,
        first_ms,
        last_ms,
        bytes: len,
        end,
    }
}

/// Returns whether two of these logs were written at the same time. Then they belong to several hosts.
pub(super) fn side_by_side<'b>(logs: impl Iterator<Item = &'b Begin>) -> bool {
    let mut spans: Vec<(i64, i64)> = logs
        .filter_map(|log| Some((log.first_ms?, log.last_ms?)))
        .collect();
    spans.sort_unstable();
    spans.array_windows().any(|[(from, end), (next, last)]| {
        let (overlap, shorter) = (end.min(last) - next, (end - from).min(last - next));
        overlap > BESIDE_MS || overlap > 0 && overlap * 2 > shorter
    })
}

/// Returns whether each of these logs certainly ends before the next one begins.
pub(super) fn in_turn<'b>(logs: impl Iterator<Item = &'b Begin> + Clone) -> bool {
    logs.clone()
        .all(|log| log.first_ms.is_some() && log.last_ms.is_some())
        && !side_by_side(logs)
}

/// Reads the times in a part of a file.
fn scan(path: &Path, text: &[u8]) -> Scan {
    let mut scanner = Scanner::new(Clock {
        now_ms: Timestamp::now().as_millisecond(),
        zone: TimeZone::UTC,
    });
    scanner.file("", written_ms(path));
    scanner.feed(text);
    scanner.finish()
}

/// Returns files whose lines are all in another file, each with that file.
pub(super) fn copies(files: &BTreeMap<PathBuf, Begin>) -> BTreeMap<PathBuf, PathBuf> {
    let mut originals = BTreeMap::new();
    let mut complete = BTreeMap::new();
    for file in files.keys() {
        let name = file_name(file);
        if whole_log(&name).is_none() {
            complete.insert((file.parent(), rotated(&name).0), file);
        }
    }
    for file in files.keys() {
        let other = whole_log(&file_name(file)).and_then(|set| complete.get(&(file.parent(), set)));
        originals.extend(other.map(|other| (file.clone(), (*other).clone())));
    }
    let mut longest: BTreeMap<&[u8], (&PathBuf, &Begin)> = BTreeMap::new();
    for (file, preview) in files {
        if preview.first_ms.is_none()
            || preview.text.len() < BEGIN_MIN
            || originals.contains_key(file)
        {
            continue;
        }
        let Some(best) = longest.get_mut(preview.text.as_slice()) else {
            longest.insert(&preview.text, (file, preview));
            continue;
        };

        let (complete, copy) = if rank(*best) >= rank((file, preview)) {
            (*best, (file, preview))
        } else {
            ((file, preview), *best)
        };
        // Logs without times may have the same beginning on several hosts.
        if copy.1.may_be_in(complete.0) {
            originals.insert(copy.0.clone(), complete.0.clone());
            *best = complete;
        }
    }
    originals
}

/// Ranks files with the same beginning: the longer one is kept, or else the one with the shorter name.
fn rank((file, preview): (&PathBuf, &Begin)) -> (u64, Reverse<usize>) {
    (preview.bytes, Reverse(file.as_os_str().len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logs_that_only_begin_alike_are_no_copies() {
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
        let begins: BTreeMap<PathBuf, Begin> =
            files.map(|file| (file.clone(), begin(&file))).collect();
        assert_eq!(copies(&begins), BTreeMap::from([(copy, whole)]));
    }
}
