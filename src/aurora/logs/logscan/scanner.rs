//! Reads lines, counts the known ones by kind, and follows the leadership.
//!
//! Bytes can come in portions of any size. For most lines, only the beginning of the message is read. Lines of the
//! same minute share the parsed time.

use std::{collections::BTreeMap, sync::Arc};

use memchr::{memchr, memrchr};

use super::{
    clock_differences::is_shared,
    file_format::FileReader,
    leadership::{LeadershipTracker, affects_leadership},
    loopback::has_addresses,
    matching::{OnMatch, WrappedLine},
    patterns::{LinePattern, PatternTable},
    summary::{LogScan, START_FAILED, ZeroRange},
    tally::KindTally,
    thread_pools::ThreadPools,
    time::{LogClock, MinuteCache},
    truncated_lines::WidestLines,
};

/// The longest incomplete line to keep until its end is read, in bytes.
const PARTIAL_LINE_BYTES_MAX: usize = 64 * 1024;
/// With this many lines, and only warnings and errors among them, the rest of the log is missing.
const WARNING_LINES_MIN: u64 = 10;
/// With this many ordinary lines, and no warning, error or stack trace, those lines are missing.
const INFO_LINES_MIN: u64 = 20;
/// Aurora did not exist before this time, so the time of an older file is wrong.
const PLAUSIBLE_SINCE_MS: i64 = 1_262_304_000_000;

/// A line that matches a pattern, as it was read.
pub struct MatchedLine<'a> {
    pub pattern: &'a LinePattern,
    /// Milliseconds since the epoch.
    pub time_ms: Option<i64>,
    /// Its number in the file, counted from 1.
    pub line: u64,
    /// The unchanged line, without its end.
    pub bytes: &'a [u8],
}

/// A sequence of zeros while it is read: the file, the first byte, and the length.
#[derive(Clone, Copy, Default)]
struct ZeroRun {
    file: usize,
    offset: u64,
    bytes: u64,
}

/// How the scanner uses the lines of a pattern.
#[derive(Clone, Copy)]
pub(super) struct PatternRole {
    /// The index of the kind's tally.
    pub tally: usize,
    /// They matter for the leadership.
    pub affects_leadership: bool,
    /// Other hosts log the same lines.
    pub is_shared: bool,
    /// They contain addresses of replicas.
    pub has_addresses: bool,
}

/// Reads the log of one host.
#[derive(Default)]
pub struct Scanner {
    pub(super) clock: LogClock,
    /// The caller's current time. The clock has that of the current file.
    now_ms: i64,
    pub(super) table: Arc<PatternTable>,
    /// By pattern.
    pub(super) roles: Vec<PatternRole>,
    /// By kind.
    pub(super) tallies: Vec<KindTally>,
    pub(super) files: Vec<String>,
    /// The number of lines of the current file so far.
    pub(super) line_number: u64,
    /// The number of bytes of the current file so far.
    byte_offset: u64,
    /// The newest sequence of zeros, and the longest.
    zeros: [ZeroRun; 2],
    pub(super) from_ms: Option<i64>,
    pub(super) to_ms: Option<i64>,
    pub(super) scan: LogScan,
    pub(super) minute: MinuteCache,
    /// The beginning of an incomplete line.
    partial_line: Vec<u8>,
    is_partial_line_cut: bool,
    pub(super) leadership: LeadershipTracker,
    pub(super) time_ms: Option<i64>,
    /// The times of the current file's last lines with a level: of Java, and of the replicated log. Their clocks may
    /// differ.
    pub(super) last_ms_by_program: [Option<i64>; 2],
    /// The thread pools that wrote the replicated log's lines.
    pub(super) pools: ThreadPools,
    /// The format of the current file, and its text that is not read yet.
    reader: FileReader,
    /// The line on which the user's notes were last counted, and these notes.
    pub(super) counted_notes: ((usize, u64), Vec<usize>),
    /// True if the current line was joined from several.
    pub(super) is_joined: bool,
    /// A line with a level that no pattern matches. It may continue in the next line.
    pub(super) wrapped_line: Option<WrappedLine>,
    /// The file that `tail` or `head` named before its lines.
    pub(super) heading: Option<String>,
    /// The column at which lines of the current file may have been cut off.
    pub(super) widest_lines: WidestLines,
    /// True if the clock was set back within the current file.
    pub(super) is_clock_set_back: bool,
    /// The number of lines that are warnings or worse, of other lines, and of lines without a level.
    pub(super) warning_lines: u64,
    pub(super) info_lines: u64,
    pub(super) unlevelled_lines: u64,
    /// The host that wrote the lines, if they name it.
    pub(super) own_host: Option<String>,
    /// The scans of other hosts in the same file, if they can be distinguished.
    pub(super) other_hosts: Option<BTreeMap<String, Scanner>>,
}

impl Scanner {
    /// Creates a scanner with the built-in patterns.
    pub fn new(clock: LogClock) -> Self {
        Self::with_patterns(clock, PatternTable::built_in())
    }

    /// Creates a scanner with these patterns.
    pub fn with_patterns(clock: LogClock, table: Arc<PatternTable>) -> Self {
        let (mut roles, mut tallies) = (Vec::new(), Vec::new());
        let mut by_kind: BTreeMap<&str, usize> = BTreeMap::new();
        for (index, pattern) in table.patterns().iter().enumerate() {
            let tally = *by_kind.entry(&pattern.kind).or_insert_with(|| {
                tallies.push(KindTally::new(index));
                tallies.len() - 1
            });
            roles.push(PatternRole {
                tally,
                affects_leadership: affects_leadership(&pattern.kind),
                is_shared: is_shared(&pattern.kind),
                has_addresses: has_addresses(&pattern.kind),
            });
        }
        Self {
            now_ms: clock.now_ms,
            clock,
            roles,
            tallies,
            table,
            files: vec![String::new()],
            ..Self::default()
        }
    }

    /// Distinguishes the hosts whose lines are in the same file, such as the output of a log store.
    /// [`Scanner::finish_per_host`] returns them.
    pub fn split_by_host(&mut self) {
        self.other_hosts = Some(BTreeMap::new());
    }

    /// Passes on each line immediately, without sorting, because the file is being followed.
    pub fn follow(&mut self) {
        self.reader.is_following = true;
    }

    /// Counts only lines of this period, in milliseconds since the epoch. A line without a time has the time of the
    /// line before it.
    pub fn set_period(&mut self, from_ms: Option<i64>, to_ms: Option<i64>) {
        (self.from_ms, self.to_ms) = (from_ms, to_ms);
    }

    /// Begins a new file, in which lines are counted from 1. The time of its last change, if known, shows the year of
    /// its lines.
    pub fn begin_file(&mut self, name: &str, written_ms: Option<i64>) {
        self.end_file();
        let written_ms = written_ms.filter(|written| *written >= PLAUSIBLE_SINCE_MS);
        self.clock.now_ms = written_ms.map_or(self.now_ms, |written| written.min(self.now_ms));
        self.minute = MinuteCache::default();
        self.heading = None;
        self.last_ms_by_program = [None; 2];
        self.is_clock_set_back = false;
        self.files.push(name.to_owned());
        (self.line_number, self.byte_offset) = (0, 0);
    }

    /// Reads the next line, with or without its line end.
    pub fn feed_line(&mut self, text: &str) {
        self.flush_partial_line(&mut |_| ());
        self.read_block(
            text.trim_end_matches(['\r', '\n']).as_bytes(),
            true,
            &mut |_| (),
        );
    }

    /// Reads the next bytes, which may end within a line.
    pub fn feed(&mut self, bytes: &[u8]) {
        self.feed_with(bytes, &mut |_| ());
    }

    /// Counts this many zeros, which did not have to be read.
    pub fn skip_zeros(&mut self, count: u64) {
        if count == 0 {
            return;
        }
        // Two zeros make the reader pass on the text before them.
        let others = count.saturating_sub(2);
        self.feed(&vec![0; (count - others) as usize]);
        self.count_zeros(self.byte_offset, others);
        self.byte_offset += others;
    }

    fn count_zeros(&mut self, offset: u64, bytes: u64) {
        let (file, _) = self.current_line();
        let [newest, longest] = &mut self.zeros;
        if newest.file == file && newest.offset + newest.bytes == offset {
            newest.bytes += bytes;
        } else {
            *newest = ZeroRun {
                file,
                offset,
                bytes,
            };
        }
        if newest.bytes > longest.bytes {
            *longest = *newest;
        }
        self.scan.zeros += bytes;
    }

    /// Reads the next bytes, and passes on each known line.
    pub fn feed_with(&mut self, bytes: &[u8], on_match: &mut OnMatch<'_>) {
        let (mut reader, clock) = (std::mem::take(&mut self.reader), self.clock.clone());
        reader.feed(bytes, &clock, &mut |text| self.read_text(text, on_match));
        let entries = reader.take_if_too_many();
        self.reader = reader;
        self.read_entries(&entries);
    }

    /// Ends the current file. If it is a log that cannot be read because a tool has altered it, returns the cause.
    pub fn end_file(&mut self) -> Option<&'static str> {
        let (mut reader, clock) = (std::mem::take(&mut self.reader), self.clock.clone());
        let entries = reader.finish(&clock, &mut |text| self.read_text(text, &mut |_| ()));
        // Its times are unknown, so it counts in every period.
        if let Some(why) = reader.archive_advice().or(reader.alteration()) {
            self.add_unread(why.as_bytes(), 1);
        }
        self.reader.is_following = reader.is_following;
        self.read_entries(&entries);
        self.flush_partial_line(&mut |_| ());
        self.count_truncated();
        self.wrapped_line = None;
        reader.alteration()
    }

    fn read_text(&mut self, bytes: &[u8], on_match: &mut OnMatch<'_>) {
        let mut rest = bytes;
        let end = self.byte_offset + bytes.len() as u64;
        // A crash or a truncation leaves zeros. They end an incomplete line.
        while let Some(at) = memchr(0, rest) {
            let (before, after) = rest.split_at(at);
            self.read_lines(before, on_match);
            let torn = !self.partial_line.is_empty();
            self.flush_partial_line(on_match);
            self.line_number -= u64::from(torn);
            let zeros = after.iter().take_while(|byte| **byte == 0).count();
            self.count_zeros(end - after.len() as u64, zeros as u64);
            rest = after.split_at(zeros).1;
        }
        self.read_lines(rest, on_match);
        self.byte_offset = end;
    }

    fn read_lines(&mut self, bytes: &[u8], on_match: &mut OnMatch<'_>) {
        let mut rest = bytes;
        if !self.partial_line.is_empty() || self.is_partial_line_cut {
            let end = memchr(b'\n', rest);
            let (begin, after) = rest.split_at(end.map_or(rest.len(), |end| end + 1));
            self.keep_partial_line(begin);
            if end.is_none() {
                return;
            }
            rest = after;
            self.flush_partial_line(on_match);
        }
        if let Some(end) = memrchr(b'\n', rest) {
            let (lines, after) = rest.split_at(end + 1);
            self.read_block(lines, false, on_match);
            rest = after;
        }
        self.keep_partial_line(rest);
    }

    fn keep_partial_line(&mut self, bytes: &[u8]) {
        let space = PARTIAL_LINE_BYTES_MAX.saturating_sub(self.partial_line.len());
        self.partial_line
            .extend_from_slice(bytes.get(..space).unwrap_or(bytes));
        self.is_partial_line_cut |= bytes.len() > space;
    }

    fn flush_partial_line(&mut self, on_match: &mut OnMatch<'_>) {
        if self.partial_line.is_empty() && !self.is_partial_line_cut {
            return;
        }
        self.scan.cut += u64::from(std::mem::take(&mut self.is_partial_line_cut));
        let line = std::mem::take(&mut self.partial_line);
        self.read_block(line.strip_suffix(b"\n").unwrap_or(&line), true, on_match);
        self.partial_line = line;
        self.partial_line.clear();
    }

    /// Returns a scan for each host in the same file, without a name if the lines do not have one. Hosts without any
    /// line of a scheduler are omitted if there are others, unless the user's own patterns match.
    pub fn finish_per_host(mut self) -> Vec<(Option<String>, LogScan)> {
        self.end_file();
        let (own, apart) = (
            self.own_host.take(),
            self.other_hosts.take().unwrap_or_default(),
        );
        let own = (own.filter(|_| !apart.is_empty()), self.finish());
        let others = apart
            .into_iter()
            .map(|(host, scanner)| (Some(host), scanner.finish()));
        let mut all: Vec<(Option<String>, LogScan)> = std::iter::once(own).chain(others).collect();
        let any = all.iter().any(|(_, scan)| scan.matched > 0);
        for (at, (_, scan)) in all.iter_mut().enumerate() {
            scan.only_notes = if any { scan.matched == 0 } else { at > 0 };
        }
        all.retain(|(_, scan)| !scan.only_notes || scan.counts.values().any(|kind| kind.own));
        all
    }

    /// Returns one scan of all lines.
    pub fn finish(mut self) -> LogScan {
        self.end_file();
        let files = &self.files;

        let counts = self
            .tallies
            .into_iter()
            .filter_map(|tally| tally.finish(&self.table, files));
        self.scan.counts.extend(counts);
        let [_, longest] = self.zeros;
        self.scan.zeros_most = (longest.bytes > 0).then(|| ZeroRange {
            file: files.get(longest.file).cloned().unwrap_or_default(),
            offset: longest.offset,
            bytes: longest.bytes,
        });
        self.scan.ignore_other_program();
        // A scheduler that refuses its flags writes no ordinary line.
        let other_warnings = self
            .warning_lines
            .saturating_sub(self.scan.count(START_FAILED));
        if other_warnings >= WARNING_LINES_MIN && self.info_lines == 0 {
            self.scan.mark_warnings_only();
        }
        self.scan.ordinary_only =
            self.info_lines >= INFO_LINES_MIN && self.warning_lines + self.unlevelled_lines == 0;
        self.scan.check_one_thread();
        if self.scan.mixed.is_some() {
            // It is unknown to whom they belong.
            self.scan.elections.clear();
            (self.scan.died, self.scan.last_status) = (None, None);
            self.scan.start_error = None;
        }
        self.scan
    }
}
