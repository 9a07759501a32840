//! Extracts the messages from lines, and compares them with the patterns.

use std::{
    borrow::Cow,
    sync::{Arc, LazyLock},
};

use jiff::{Timestamp, tz::TimeZone};
use memchr::{
    memchr, memchr_iter, memchr2,
    memmem::{self, Finder},
};

use super::{
    error_report::{FLAGS_REFUSED, is_flag_error},
    line::{LinePrefix, LogLine, classify_prefix, line_starts, parse, with_outer_time},
    log_store::{StoreEntry, entries_in_line},
    patterns::{CRASHED, EmbeddedMessage, LinePattern, PatternTable},
    rotation::rotation_base,
    scanner::{MatchedLine, Scanner},
    summary::{START_FAILED, SampleLine},
    tally::{RawSample, lossy_text},
    time::{HOUR_MS, LogClock},
    timestamp::{AmbiguousZoneRef, ZonedTime},
};
use text::clean;

/// The part of a line that is read, in bytes. Lines of both programs are much shorter, except for printed protobufs.
const LINE_BYTES_MAX: usize = 8 * 1024;
/// A longer line may consist of several that lost their line ends.
const JOINED_LINE_BYTES: usize = 200;
/// The largest number of lines into which one line may have been broken.
const PIECES_MAX: usize = 6;
/// The most hosts that are distinguished within one file.
const HOSTS_MAX: usize = 100;
/// If a clock is corrected, it goes back by less than this, in milliseconds.
const CLOCK_CORRECTION_MS: i64 = 60_000;
/// The time by which clocks are set back in autumn, with some tolerance, in milliseconds.
const DST_SHIFT_MS: std::ops::Range<i64> = 50 * 60_000..61 * 60_000;
/// The first byte of a colour code.
const ESCAPE: u8 = 0x1b;
/// A space at which no browser breaks a line.
const NO_BREAK_SPACE: &[u8] = "\u{a0}".as_bytes();
/// The character that some programs write instead of `->`.
const ARROW: &[u8] = "\u{2192}".as_bytes();
const HTML_ARROW: &[u8] = b"-&gt;";

/// A parsed line, before it is compared with the patterns.
struct ParsedLine<'a> {
    line: &'a [u8],
    /// The message, without prefixes.
    message: &'a [u8],
    /// The host in a prefix.
    host: Option<&'a str>,
    level: Option<char>,
    /// True if the program ends with this line. Its level in glog is F.
    is_fatal: bool,
    /// True if patterns that match anywhere are tried.
    try_floating: bool,
}

impl<'a> ParsedLine<'a> {
    /// Creates a line without a host, which does not end its program.
    fn new(line: &'a [u8], message: &'a [u8], floating: bool) -> Self {
        Self {
            line,
            message,
            host: None,
            level: None,
            is_fatal: false,
            try_floating: floating,
        }
    }
}

/// A line that may continue in the next one, as in wrapped text: joined with spaces, and without.
pub(super) struct WrappedLine {
    joined: [Vec<u8>; 2],
    pieces: usize,
}

/// The receiver of lines that match a pattern.
pub(super) type OnMatch<'k> = dyn FnMut(MatchedLine<'_>) + 'k;

impl Scanner {
    /// Reads complete lines. With `single`, the bytes are one line without its end.
    pub(super) fn read_block(&mut self, block: &[u8], single: bool, on_match: &mut OnMatch<'_>) {
        let table = Arc::clone(&self.table);
        let any_decorated = is_decorated(block);
        let mut hits = table.floating_candidates(block).map(Iterator::peekable);
        let mut start = 0;
        let mut newest: &[u8] = b"";
        // The line before, if it has a level and no pattern matches.
        let mut before: Option<&[u8]> = None;
        for end in memchr_iter(b'\n', block).chain(single.then_some(block.len())) {
            let mut floating = hits.is_none();
            while let Some(hits) = hits.as_mut()
                && hits.next_if(|at| *at < end).is_some()
            {
                floating = true;
            }
            let line = block.get(start..end).unwrap_or_default();
            start = end + 1;
            let line = line.get(..LINE_BYTES_MAX).unwrap_or(line);
            let line = line.strip_suffix(b"\r").unwrap_or(line);
            self.scan.lines += 1;
            self.line_number += 1;
            if line.first() == Some(&b'=')
                && let Some(name) = parse_file_heading(line)
            {
                (self.heading, before) = (Some(name), None);
                continue;
            }
            if any_decorated && is_decorated(line) || self.heading.is_some() {
                self.read_prefixed(&table, clean_line(&lossy_text(line)).as_bytes(), on_match);
                before = None;
                continue;
            }
            let before_ms = self.time_ms;
            let (levelled, is_known) = match classify_prefix(line) {
                // Two programs that collect logs, or a script, wrote it twice.
                LinePrefix::Levelled(_) if line == newest => continue,
                LinePrefix::Levelled(at) => {
                    newest = line;
                    let message = line.get(at..).unwrap_or_default().trim_ascii_end();
                    self.read_time(line);
                    let mut parsed_line = ParsedLine::new(line, message, floating);
                    parsed_line.level = line.first().copied().map(char::from);
                    parsed_line.is_fatal = line.starts_with(b"F");
                    let is_known = self.match_patterns(&table, &parsed_line, on_match);
                    if !is_known && line.len() > JOINED_LINE_BYTES {
                        self.read_joined_lines(&table, line, on_match);
                    }
                    (true, is_known)
                }
                LinePrefix::Other => self.read_prefixed(&table, line, on_match),
                LinePrefix::None => {
                    let message = known_exception(&table, line, floating);
                    let parsed_line = ParsedLine::new(line, message, floating);
                    (
                        false,
                        self.match_patterns(&table, &parsed_line, on_match)
                            || self.read_embedded(&table, line, on_match),
                    )
                }
            };
            if levelled {
                // No continuation followed: the line was complete, or cut off.
                if let Some(complete) = before {
                    let at = self.line_number.saturating_sub(1);
                    let at = self.is_in_period(before_ms).then_some(at);
                    self.widest_lines.add(complete, at);
                }
                self.widest_lines
                    .note_width(if is_known { line.len() } else { 0 });
                (before, self.wrapped_line) = ((!is_known).then_some(line), None);
            } else if !is_known && (before.is_some() || self.wrapped_line.is_some()) {
                self.read_continuation(&table, before.take(), line, on_match);
            } else {
                (before, self.wrapped_line) = (None, None);
            }
        }
    }

    /// Returns whether a time is between `--since` and `--until`.
    fn is_in_period(&self, time_ms: Option<i64>) -> bool {
        let early = self
            .from_ms
            .is_some_and(|from| time_ms.is_none_or(|ms| ms < from));
        let late = self
            .to_ms
            .is_some_and(|to| time_ms.is_some_and(|ms| ms > to));
        !early && !late
    }

    /// Reads the time of a line with a level.
    fn read_time(&mut self, line: &[u8]) {
        let quick = self.minute.time_ms(line, &self.clock);
        let ms = quick.or_else(|| parse(&lossy_text(line), &self.clock).time_ms);
        let ms = self.check_order(ms, line);
        self.count_level(line.first().copied());
        self.note_time(ms);
    }

    /// Returns the time of a line, and notices if times jump back: then another log follows in the same file.
    fn check_order(&mut self, ms: Option<i64>, line: &[u8]) -> Option<i64> {
        let [of_java, native] = self.last_ms_by_program;
        let is_native = is_native(line);
        let last = if is_native { native } else { of_java };
        let ms = self.resolve_repeated_hour(ms, last);
        let now = ms.or(last);
        self.last_ms_by_program = if is_native {
            [of_java, now]
        } else {
            [now, native]
        };
        if let Some((last, now)) = last.zip(ms) {
            let behind = last - now > CLOCK_CORRECTION_MS && !DST_SHIFT_MS.contains(&(last - now));
            if (behind || !self.pools.is_one_process(line, now)) && self.scan.mixed.is_none() {
                self.scan.mixed = Some(self.sample(ms, line));
            }
        }
        ms
    }

    /// Handles the hour that occurs twice in autumn: after the clock was set back, it is the second one.
    fn resolve_repeated_hour(&mut self, ms: Option<i64>, last: Option<i64>) -> Option<i64> {
        let ms = ms?;
        let is_set_back =
            last.is_some_and(|last| (CLOCK_CORRECTION_MS..=HOUR_MS).contains(&(last - ms)));
        if !(is_set_back || self.is_clock_set_back) || !occurs_twice(ms, &self.clock.zone) {
            return Some(ms);
        }
        self.is_clock_set_back = true;
        Some(ms + HOUR_MS)
    }

    /// Counts the lines that distinguish a complete log from one with only warnings.
    fn count_level(&mut self, level: Option<u8>) {
        match level {
            Some(b'W' | b'E' | b'F') => self.warning_lines += 1,
            Some(_) => self.info_lines += 1,
            None => self.unlevelled_lines += 1,
        }
    }

    fn note_time(&mut self, time_ms: Option<i64>) {
        let Some(ms) = time_ms else { return };
        self.time_ms = Some(ms);
        self.scan.first_ms = Some(self.scan.first_ms.map_or(ms, |first| first.min(ms)));
        self.scan.last_ms = self.scan.last_ms.max(time_ms);
    }

    /// Reads a line that may have a prefix, or be an object. Returns whether it has a level, and whether a pattern
    /// matches.
    fn read_prefixed(
        &mut self,
        table: &PatternTable,
        line: &[u8],
        on_match: &mut OnMatch<'_>,
    ) -> (bool, bool) {
        let text = lossy_text(line);
        if text.starts_with('{') {
            let entries = entries_in_line(&text, &self.clock);
            if !entries.is_empty() {
                let mut is_known = false;
                for entry in &entries {
                    is_known |= self.read_entry(table, entry, on_match);
                }
                return (true, is_known);
            }
        }
        if line.len() > JOINED_LINE_BYTES && line_starts(line).nth(1).is_some() {
            return (true, self.read_joined_lines(table, line, on_match));
        }
        let parsed = parse(&text, &self.clock);
        let heading = self.heading.clone();
        let is_known = self.read_parsed(
            table,
            line,
            &parsed,
            parsed.host.or(heading.as_deref()),
            on_match,
        );
        (
            parsed.level.is_some(),
            is_known || parsed.level.is_none() && self.read_embedded(table, line, on_match),
        )
    }

    /// Reads lines that lost their line ends when they were copied.
    fn read_joined_lines(
        &mut self,
        table: &PatternTable,
        line: &[u8],
        on_match: &mut OnMatch<'_>,
    ) -> bool {
        let bounds: Vec<usize> = line_starts(line).chain([line.len()]).collect();
        if bounds.len() <= 2 {
            return false;
        }
        let mut is_known = false;
        for &[start, end] in bounds.array_windows() {
            let text = lossy_text(line.get(start..end).unwrap_or_default());
            let parsed = parse(&text, &self.clock);
            is_known |= self.read_parsed(table, text.as_bytes(), &parsed, None, on_match);
        }
        is_known
    }

    /// Reads entries of a log store, oldest first.
    pub(super) fn read_entries(&mut self, entries: &[StoreEntry]) {
        let table = Arc::clone(&self.table);
        for entry in entries {
            self.scan.lines += 1;
            self.line_number = entry.line_number;
            self.read_entry(&table, entry, &mut |_| ());
        }
    }

    /// Reads one entry of a log store. Returns whether a pattern matches.
    fn read_entry(
        &mut self,
        table: &PatternTable,
        entry: &StoreEntry,
        on_match: &mut OnMatch<'_>,
    ) -> bool {
        let Some(text) = &entry.text else {
            self.note_time(entry.time_ms);
            self.count_unread(b"a line that is too long");
            return false;
        };
        // The time of the entry shows the year and the zone of the line.
        let clock = entry.time_ms.map(|now_ms| LogClock {
            now_ms,
            zone: self.clock.zone.clone(),
        });
        let mut is_known = false;
        for text in text.lines().map(clean_line) {
            let text = &*text;
            let parsed = parse(text, clock.as_ref().unwrap_or(&self.clock));
            let zone = entry.zone.as_ref().map(|zone| AmbiguousZoneRef {
                abbreviation: &zone.word,
                is_resolved: zone.settled,
            });
            let host = entry.host.as_deref().or(parsed.host);
            let parsed = with_outer_time(parsed, entry.time_ms.map(|ms| ZonedTime { ms, zone }));
            if entry.unparsed_time.is_some() && parsed.time_ms.is_none() {
                self.time_ms = None;
            }
            let matches = self.read_parsed(table, text.as_bytes(), &parsed, host, on_match)
                || parsed.level.is_none() && self.read_embedded(table, text.as_bytes(), on_match);
            if matches {
                self.widest_lines.note_width(text.len());
            } else {
                let at = self.is_in_period(self.time_ms).then_some(entry.line_number);
                self.widest_lines.add_cell(text.as_bytes(), at);
            }
            is_known |= matches;
        }
        if let Some(unparsed) = &entry.unparsed_time {
            self.count_unread(format!("{unparsed}: the format of this time is unknown").as_bytes());
        }
        is_known
    }

    /// Reads a parsed line.
    fn read_parsed(
        &mut self,
        table: &PatternTable,
        line: &[u8],
        parsed: &LogLine<'_>,
        host: Option<&str>,
        on_match: &mut OnMatch<'_>,
    ) -> bool {
        if let Some(other) = self.scanner_of_host(host) {
            return other.read_parsed(table, line, parsed, host, on_match);
        }
        let time_ms = if parsed.level.is_some() {
            self.check_order(parsed.time_ms, line)
        } else {
            self.resolve_repeated_hour(parsed.time_ms, self.time_ms)
        };
        // grep writes this between its results.
        if parsed.message.trim() != "--" {
            self.count_level(parsed.level.and_then(|level| u8::try_from(level).ok()));
        }
        self.note_time(time_ms);
        if let Some(zone) = parsed.zone
            && self
                .scan
                .zone_word
                .as_ref()
                .is_none_or(|known| known.settled && !zone.is_resolved)
        {
            self.scan.zone_word = Some(zone.into());
        }
        let message = parsed.message.as_bytes();
        let floating = table.may_match_anywhere(line);
        let message = if parsed.level.is_none() {
            known_exception(table, message, floating)
        } else {
            message
        };
        let fatal =
            parsed.level == Some('F') && parsed.origin.is_some_and(|origin| origin.contains(':'));
        self.match_patterns(
            table,
            &ParsedLine {
                line,
                message,
                host,
                level: parsed.level,
                is_fatal: fatal,
                try_floating: floating,
            },
            on_match,
        )
    }

    /// Returns the scanner of this host's lines, if it is another one.
    fn scanner_of_host(&mut self, host: Option<&str>) -> Option<&mut Self> {
        let (host, other_hosts) = (host?, self.other_hosts.as_mut()?);
        let own = self.own_host.get_or_insert_with(|| host.to_owned());
        if own == host || other_hosts.len() >= HOSTS_MAX && !other_hosts.contains_key(host) {
            return None;
        }
        let other = other_hosts.entry(host.to_owned()).or_insert_with(|| {
            let mut new = Self::with_patterns(self.clock.clone(), Arc::clone(&self.table));
            new.set_period(self.from_ms, self.to_ms);
            new
        });
        if other.files.last() != self.files.last() {
            other.files.extend(self.files.last().cloned());
        }
        other.line_number = self.line_number;
        other.scan.lines += 1;
        self.scan.lines = self.scan.lines.saturating_sub(1);
        Some(other)
    }

    /// Compares a message with the patterns. Returns whether one matches.
    fn match_patterns(
        &mut self,
        table: &PatternTable,
        parsed_line: &ParsedLine<'_>,
        on_match: &mut OnMatch<'_>,
    ) -> bool {
        let ParsedLine {
            line,
            message,
            host,
            level,
            is_fatal: fatal,
            try_floating: floating,
        } = *parsed_line;
        if !self.is_in_period(self.time_ms) {
            self.scan.outside += 1;
            self.scan.outside_known =
                self.scan.outside_known || table.find(message, floating).is_some();
            return true;
        }
        let note = self.match_notes(table, line, message);
        let is_in_error =
            self.leadership
                .read_after_error(&mut self.scan, level.is_some(), message);
        let matched = match table.find(message, floating) {
            None if is_flag_error(level, line) => table.find(FLAGS_REFUSED.as_bytes(), false),
            None if fatal => table.crash_match(),
            found => found,
        };
        let Some((status, pattern, role)) = matched.and_then(|(index, status)| {
            Some((
                status,
                table.patterns().get(index)?,
                *self.roles.get(index)?,
            ))
        }) else {
            self.report_match(note, line, on_match);
            return false;
        };
        // An error that ends a start counts once, and its stack dump is no further crash.
        if self.leadership.is_after_error()
            && (pattern.kind == CRASHED || is_in_error && pattern.kind == START_FAILED)
        {
            return true;
        }
        let place = self.current_line();
        self.scan.matched += 1;
        if let Some(tally) = self.tallies.get_mut(role.tally) {
            tally.add(self.time_ms, status, place, line);
            if let Some(host) = host {
                tally.add_host(host);
            }
        }
        if role.is_shared {
            self.scan.shared_messages.add(message, self.time_ms);
        }
        if role.has_addresses {
            self.scan.requests.add(&pattern.kind, message, self.time_ms);
        }
        if fatal || role.affects_leadership {
            let sample = self.sample(self.time_ms, line);
            self.leadership.read(
                &mut self.scan,
                &pattern.kind,
                status,
                &lossy_text(message),
                fatal,
                &sample,
            );
        }
        // If two match, the worse one counts.
        let worse = note.filter(|note| note.health > pattern.health);
        self.report_match(worse.or(Some(pattern)), line, on_match);
        true
    }

    /// Counts a match of the user's own patterns. It does not change anything else about this line.
    fn match_notes<'t>(
        &mut self,
        table: &'t PatternTable,
        line: &[u8],
        message: &[u8],
    ) -> Option<&'t LinePattern> {
        let index = table
            .find_note(message)
            .or_else(|| table.find_note(exception_message(message)?))?;
        // An unknown line is read in several ways.
        let place = self.current_line();
        if self.counted_notes.0 != place {
            self.counted_notes = (place, Vec::new());
        }
        if self.is_joined || self.counted_notes.1.contains(&index) {
            return None;
        }
        self.counted_notes.1.push(index);
        self.tallies
            .get_mut(self.roles.get(index)?.tally)?
            .add(self.time_ms, None, place, line);
        table.patterns().get(index)
    }

    fn report_match(&self, pattern: Option<&LinePattern>, line: &[u8], on_match: &mut OnMatch<'_>) {
        if let Some(pattern) = pattern {
            on_match(MatchedLine {
                pattern,
                time_ms: self.time_ms,
                line: self.line_number,
                bytes: line,
            });
        }
    }

    /// Reads a line without a level that no pattern matches. Its message may come after the text of another program.
    fn read_embedded(
        &mut self,
        table: &PatternTable,
        line: &[u8],
        on_match: &mut OnMatch<'_>,
    ) -> bool {
        match table.find_embedded(line) {
            EmbeddedMessage::Nothing => false,
            EmbeddedMessage::Unreadable => {
                self.count_unread(line);
                false
            }
            EmbeddedMessage::At(at) => {
                let message = line.get(at..).unwrap_or_default().trim_ascii_end();
                self.match_patterns(table, &ParsedLine::new(line, message, true), on_match)
            }
        }
    }

    /// Counts a line that looks like a scheduler's, but cannot be read.
    pub(super) fn count_unread(&mut self, line: &[u8]) {
        if self.is_in_period(self.time_ms) {
            self.add_unread(line, 1);
        }
    }

    /// Adds `count` unread lines, of which this one is the first.
    pub(super) fn add_unread(&mut self, line: &[u8], count: u64) {
        self.scan.unread += count;
        if self.scan.unread_first.is_none() {
            self.scan.unread_first = Some(self.sample(self.time_ms, line));
        }
    }

    /// Returns the file and the number of the current line.
    pub(super) fn current_line(&self) -> (usize, u64) {
        (self.files.len().saturating_sub(1), self.line_number)
    }

    /// Returns the current line as evidence.
    fn sample(&self, time_ms: Option<i64>, line: &[u8]) -> SampleLine {
        let mut sample = RawSample::default();
        sample.set(self.current_line(), time_ms, line);
        sample.to_sample(&self.files)
    }

    /// Reads a line that may continue the one before it, as in wrapped text.
    fn read_continuation(
        &mut self,
        table: &PatternTable,
        before: Option<&[u8]>,
        line: &[u8],
        on_match: &mut OnMatch<'_>,
    ) {
        let begun = before.map(|before| WrappedLine {
            joined: [before.to_vec(), before.to_vec()],
            pieces: 1,
        });
        let Some(mut open) = begun.or_else(|| self.wrapped_line.take()) else {
            return;
        };
        // A reply to a mail has a mark before each line.
        let at = line
            .iter()
            .position(|byte| !matches!(byte, b'>' | b' ' | b'\t'))
            .unwrap_or(line.len());
        for (joined, between) in open.joined.iter_mut().zip([b" ".as_slice(), b""]) {
            // The space at the line break may already be there.
            let blank = joined.ends_with(b" ") || at == 1 && line.starts_with(b" ");
            joined.truncate(joined.trim_ascii_end().len());
            joined.extend_from_slice(if blank { b" " } else { between });
            joined.extend_from_slice(line.get(at..).unwrap_or_default());
            let text = lossy_text(joined);
            let parsed = parse(&text, &self.clock);
            if parsed.level.is_some()
                && table
                    .find(parsed.message.as_bytes(), table.may_match_anywhere(joined))
                    .is_some()
            {
                // Its parts have already been counted as notes.
                self.is_joined = true;
                self.read_parsed(table, text.as_bytes(), &parsed, parsed.host, on_match);
                self.is_joined = false;
                return;
            }
        }
        open.pieces += 1;
        self.wrapped_line = Some(open).filter(|open| open.pieces < PIECES_MAX);
    }
}

/// Returns true for a line of glog, which has microseconds.
fn is_native(line: &[u8]) -> bool {
    line.get(18).is_some_and(u8::is_ascii_digit)
}

/// Returns whether the clock shows the same time again an hour later.
fn occurs_twice(ms: i64, zone: &TimeZone) -> bool {
    let [now, later] = [ms, ms + HOUR_MS]
        .map(|ms| Timestamp::from_millisecond(ms).map_or(0, |at| zone.to_offset(at).seconds()));
    i64::from(now - later) * 1000 == HOUR_MS
}

/// Returns whether a text has colour codes, special spaces or special arrows.
fn is_decorated(text: &[u8]) -> bool {
    // One search for both, because it reads every byte.
    memchr2(ESCAPE, b'&', text).is_some()
        && (memchr(ESCAPE, text).is_some() || memmem::find(text, HTML_ARROW).is_some())
        || !text.is_ascii()
            && [NO_BREAK_SPACE, ARROW]
                .iter()
                .any(|special| memmem::find(text, special).is_some())
}

/// Returns a line without colour codes, and with ordinary spaces.
fn clean_line(line: &str) -> Cow<'_, str> {
    if line.bytes().all(|byte| matches!(byte, b' '..=b'~')) && !line.contains("-&gt;") {
        return Cow::Borrowed(line);
    }
    Cow::Owned(
        clean::line(
            line.trim_end_matches('\0')
                .replace(['\u{a0}', '\t'], " ")
                .replace('\u{2192}', "->")
                .replace("-&gt;", "->"),
        )
        .to_string(),
    )
}

/// Returns the file to which the next lines belong, as `tail` and `head` write it: `==> aurora1/scheduler.log <==`.
fn parse_file_heading(line: &[u8]) -> Option<String> {
    let name = line.strip_prefix(b"==> ")?.strip_suffix(b" <==")?;
    Some(rotation_base(&lossy_text(name)).to_owned())
}

/// Returns the message of an exception in a stack trace, without its class, if a pattern knows it. Otherwise returns
/// the line.
fn known_exception<'a>(table: &PatternTable, line: &'a [u8], floating: bool) -> &'a [u8] {
    let line = line.trim_ascii_end();
    exception_message(line)
        .filter(|message| table.find(message, floating).is_some())
        .unwrap_or(line)
}

/// Returns the message of an exception, without its class.
fn exception_message(line: &[u8]) -> Option<&[u8]> {
    static MARK: LazyLock<Finder> = LazyLock::new(|| Finder::new("Exception: "));
    if line.first().is_none_or(u8::is_ascii_whitespace) {
        return None;
    }
    line.get(MARK.find(line)? + MARK.needle().len()..)
}
