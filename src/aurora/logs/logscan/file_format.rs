//! Recognises the format of a file: plain lines, or the output of a log store as JSON or a table. It extracts the
//! lines, and passes them on.
//!
//! Many stores list the newest entries first, so entries are sorted before they are read.

use std::borrow::Cow;

use encoding_rs::{Decoder, UTF_8};
use memchr::{memchr_iter, memchr2, memmem, memrchr};
use serde_json::Value;

use super::{
    csv_table::CsvTable,
    json_document::JsonDocument,
    line::{line_starts, parse, unwrap_line},
    log_store::StoreEntry,
    time::LogClock,
};
use text::ArchiveFormat;

/// The longest first line of a log, in bytes. A longer one may be a document.
const DETECTION_BYTES: usize = 64 * 1024;
/// The largest amount of entries that wait to be sorted, in bytes. Later ones are read in their order.
const BUFFERED_BYTES_MAX: usize = 512 << 20;
/// A log has its newest line first if at least this many lines go back in time for each one that does not.
const BACKWARD_STEPS_MIN: usize = 3;
/// If lines go back by more than this, in milliseconds, they are not from programs that write at the same time. In a
/// log that was sorted by something else, one in so many lines goes back.
const REORDER_MS_MAX: i64 = 2_000;
const BACKWARD_ONE_IN: usize = 5;
/// The number of lines at the beginning that may contain the head of a table.
const HEADER_LINES_MAX: usize = 12;
/// The number of bytes that is enough to recognise every archive.
const HEAD_BYTES: usize = 512;
/// The longest line of a mail in quoted-printable.
const MAIL_WIDTH: usize = 78;
/// With fewer lines than this, it may be chance that they are joined or have the same end.
const ALTERED_LINES_MIN: usize = 3;

/// Reads a file's bytes in portions of any size.
#[derive(Default)]
pub(super) struct FileReader {
    decoder: Option<Decoder>,
    /// The first bytes, as they are in the file.
    head: Vec<u8>,
    format: LogFormat,
    /// The text so far, while the format is unknown.
    undetected: Vec<u8>,
    /// Passes on each line at once, because the file is being followed.
    pub is_following: bool,
    entries: Vec<StoreEntry>,
    /// The number of entries in this file.
    entry_count: u64,
    /// The size of the waiting entries, in bytes.
    buffered_bytes: usize,
}

#[derive(Default)]
enum LogFormat {
    /// The first line is not complete yet.
    #[default]
    Unknown,
    /// A log, as its program or its host wrote it.
    Lines,
    /// A log with its newest line first, as a log viewer saved it. This is the incomplete line.
    NewestFirst(Vec<u8>),
    /// An archive. Its files could belong to several hosts.
    Archive(&'static str),
    Document(JsonDocument),
    Table(CsvTable),
    /// A log that a tool has altered, so that lines would be missed. This is the cause, with advice.
    Altered(&'static str),
}

/// The receiver of text that is read line by line.
pub(super) type LineSink<'l> = dyn FnMut(&[u8]) + 'l;

/// The place for everything that a format extracts from a portion of a file.
pub(super) struct FormatOutput<'o> {
    pub clock: &'o LogClock,
    /// Entries that must be sorted before they are read.
    pub entries: Vec<StoreEntry>,
    pub lines: &'o mut LineSink<'o>,
}

impl FormatOutput<'_> {
    /// Adds each line of a text as an entry.
    pub fn add_lines(&mut self, text: &[u8]) {
        self.entries.extend(lines_as_entries(text, self.clock));
    }
}

impl FileReader {
    /// Reads the next bytes. Complete lines are passed on immediately.
    pub fn feed(&mut self, bytes: &[u8], clock: &LogClock, lines: &mut LineSink<'_>) {
        let mut out = FormatOutput {
            clock,
            entries: Vec::new(),
            lines,
        };
        self.head
            .extend(bytes.iter().take(HEAD_BYTES - self.head.len()));
        let text = self.decode(bytes, false);
        self.read_text(text.as_bytes(), &mut out);
        self.add_entries(out);
    }

    /// Returns the next text. Invalid bytes are replaced, because the rest of their line still counts.
    fn decode(&mut self, bytes: &[u8], is_last: bool) -> String {
        let decoder = self.decoder.get_or_insert_with(|| UTF_8.new_decoder());
        let capacity = decoder.max_utf8_buffer_length(bytes.len());
        let mut text = String::with_capacity(capacity.unwrap_or(usize::MAX));
        // With this capacity, it reads all bytes.
        let _ = decoder.decode_to_string(bytes, &mut text, is_last);
        text
    }

    fn read_text(&mut self, text: &[u8], out: &mut FormatOutput<'_>) {
        match &mut self.format {
            LogFormat::Lines => (out.lines)(&normalize_line_ends(text)),
            LogFormat::Archive(_) | LogFormat::Altered(_) => {}
            LogFormat::Document(document) => document.feed(text, out),
            LogFormat::Table(table) => table.feed(&normalize_line_ends(text), out),
            LogFormat::NewestFirst(waiting) => {
                waiting.extend_from_slice(text);
                if let Some(end) = memrchr(b'\n', waiting) {
                    out.add_lines(waiting.drain(..=end).as_slice());
                }
            }
            LogFormat::Unknown => {
                self.undetected.extend_from_slice(text);
                // If the file is being followed, its first line must be enough.
                let is_followed = self.is_following && self.undetected.contains(&b'\n');
                if is_followed
                    || self.undetected.len() >= DETECTION_BYTES
                    || memmem::find(&self.undetected, &[0, 0]).is_some()
                {
                    self.detect_and_read(out);
                }
            }
        }
    }

    fn detect_and_read(&mut self, out: &mut FormatOutput<'_>) {
        let begin = std::mem::take(&mut self.undetected);
        self.format = if let Some(why) = describe_unmarked_utf16(&begin) {
            LogFormat::Altered(why)
        } else if self.is_following {
            LogFormat::Lines
        } else {
            detect_format(&self.head, &begin, out.clock)
        };
        self.read_text(&begin, out);
    }

    fn add_entries(&mut self, out: FormatOutput<'_>) {
        for mut entry in out.entries {
            self.entry_count += 1;
            entry.line_number = self.entry_count;
            // The store's name for the time may be unknown, but the line has its own time.
            entry.time_ms = entry
                .time_ms
                .or_else(|| parse(entry.text.as_deref()?.lines().next()?, out.clock).time_ms);
            self.buffered_bytes += entry.text.as_ref().map_or(0, String::len);
            self.entries.push(entry);
        }
    }

    /// The entries so far, oldest first, if there are too many to wait for the rest.
    pub fn take_if_too_many(&mut self) -> Vec<StoreEntry> {
        if self.buffered_bytes < BUFFERED_BYTES_MAX {
            return Vec::new();
        }
        self.buffered_bytes = 0;
        sort_by_time(std::mem::take(&mut self.entries))
    }

    /// Returns the kind of an archive that was not read, and how to unpack it.
    pub fn archive_advice(&self) -> Option<&'static str> {
        match self.format {
            LogFormat::Archive(advice) => Some(advice),
            _ => None,
        }
    }

    /// Returns how a tool has altered a log that was not read, and what to do.
    pub fn alteration(&self) -> Option<&'static str> {
        match self.format {
            LogFormat::Altered(why) => Some(why),
            _ => None,
        }
    }

    /// Ends the file, and returns the entries, oldest first.
    pub fn finish(&mut self, clock: &LogClock, lines: &mut LineSink<'_>) -> Vec<StoreEntry> {
        let mut out = FormatOutput {
            clock,
            entries: Vec::new(),
            lines,
        };
        let rest = self.decode(&[], true);
        self.read_text(rest.as_bytes(), &mut out);
        if let LogFormat::Unknown = self.format {
            self.detect_and_read(&mut out);
        }
        let has_entries = !self.entries.is_empty() || !out.entries.is_empty();
        match &mut self.format {
            LogFormat::Unknown
            | LogFormat::Lines
            | LogFormat::Archive(_)
            | LogFormat::Altered(_) => {}
            LogFormat::NewestFirst(line) => out.add_lines(line),
            // The rest was cut off. It may still contain a line, which belongs after the others.
            LogFormat::Document(document) if has_entries => {
                out.add_lines(document.buffer.trim_ascii());
            }
            LogFormat::Document(document) => (out.lines)(document.buffer.trim_ascii()),
            LogFormat::Table(table) => table.end_row(&mut out),
        }
        self.add_entries(out);
        sort_by_time(std::mem::take(&mut self.entries))
    }
}

/// Replaces single carriage returns, as terminals and old machines write them, by normal line ends.
fn normalize_line_ends(text: &[u8]) -> Cow<'_, [u8]> {
    let mut normal = Cow::Borrowed(text);
    for at in memchr_iter(b'\r', text) {
        if !matches!(text.get(at + 1), None | Some(b'\n' | b'\r'))
            && let Some(byte) = normal.to_mut().get_mut(at)
        {
            *byte = b'\n';
        }
    }
    normal
}

/// Sorts entries, oldest first. An entry without a time stays after the one before it.
fn sort_by_time(mut entries: Vec<StoreEntry>) -> Vec<StoreEntry> {
    let times = times_of(&entries);
    if count_steps(&times, |previous, next| next < previous)
        > count_steps(&times, |previous, next| next > previous)
    {
        // This also sorts entries with the same time.
        entries.reverse();
    }
    // If some times cannot be read, the other times do not help to sort those entries.
    if entries.iter().any(|entry| entry.unparsed_time.is_some()) {
        return entries;
    }
    let mut last = None;
    for entry in &mut entries {
        last = entry.time_ms.or(last);
        entry.time_ms = last;
    }
    entries.sort_by_key(|entry| entry.time_ms);
    entries
}

fn times_of(entries: &[StoreEntry]) -> Vec<i64> {
    entries.iter().filter_map(|entry| entry.time_ms).collect()
}

/// Counts neighbours in a list of times that fulfil a condition.
fn count_steps(times: &[i64], predicate: fn(i64, i64) -> bool) -> usize {
    times
        .array_windows()
        .filter(|[previous, next]| predicate(*previous, *next))
        .count()
}

/// Returns each line as an entry, with its time.
fn lines_as_entries(text: &[u8], clock: &LogClock) -> Vec<StoreEntry> {
    String::from_utf8_lossy(text)
        .lines()
        .map(|line| {
            let (time_ms, line) = unwrap_line(line, clock);
            StoreEntry {
                time_ms,
                text: Some(line.into_owned()),
                ..StoreEntry::default()
            }
        })
        .collect()
}

/// Returns whether the lines have the newest first, or are not sorted at all. Lines of programs that write at the same
/// time may change places.
fn is_out_of_order(begin: &[u8], clock: &LogClock) -> bool {
    let times = times_of(&lines_as_entries(begin, clock));
    let falls = count_steps(&times, |previous, next| next < previous);
    let rises = count_steps(&times, |previous, next| next > previous);
    let far_back = count_steps(&times, |previous, next| next + REORDER_MS_MAX < previous);
    falls >= BACKWARD_STEPS_MIN && falls / BACKWARD_STEPS_MIN > rises
        || far_back >= BACKWARD_STEPS_MIN && far_back * BACKWARD_ONE_IN > times.len()
}

/// Recognises the format by the first bytes of the file, and the beginning of its text.
fn detect_format(head: &[u8], begin: &[u8], clock: &LogClock) -> LogFormat {
    if let Some(packed) = ArchiveFormat::detect(head) {
        return LogFormat::Archive(match packed {
            ArchiveFormat::Tar => "a tar archive: unpack it (tar xf), and name its directory",
            ArchiveFormat::Zip => "a zip archive: unpack it (unzip), and name its directory",
            ArchiveFormat::Gzip | ArchiveFormat::OtherCompressor(_) => {
                "compressed twice: unpack it once"
            }
        });
    }
    let text = begin.trim_ascii_start();
    let line_end = memchr2(b'\n', b'\r', text);
    let has_first_line = begin.len() < DETECTION_BYTES || line_end.is_some();
    let first = text
        .split_at(line_end.unwrap_or(text.len()))
        .0
        .trim_ascii_end();
    let is_json = match text {
        [b'{', rest @ ..] => matches!(rest.trim_ascii_start(), [b'"' | b'}', ..] | []),
        [b'[', rest @ ..] => matches!(
            rest.trim_ascii_start(),
            [b'{' | b'[' | b'"' | b']', ..] | []
        ),
        _ => false,
    };
    if is_json {
        return if has_first_line && is_log_object(first) {
            LogFormat::Lines
        } else {
            LogFormat::Document(JsonDocument::default())
        };
    }
    if let Some(why) = describe_altered_lines(begin) {
        return LogFormat::Altered(why);
    }
    // A table may have a title above its head, or instructions for a spreadsheet.
    let table = CsvTable::detect(first).or_else(|| {
        text.split(|byte| matches!(byte, b'\n' | b'\r'))
            .take(HEADER_LINES_MAX)
            .skip(1)
            .find_map(CsvTable::detect_header)
    });
    match table.filter(|_| has_first_line) {
        Some(table) => LogFormat::Table(table),
        None if is_out_of_order(begin, clock) => LogFormat::NewestFirst(Vec::new()),
        None => LogFormat::Lines,
    }
}

/// Returns why a text with a zero next to each character cannot be read. Its zeros would count as those of a crash.
fn describe_unmarked_utf16(begin: &[u8]) -> Option<&'static str> {
    let parts = begin.split(|byte| *byte == 0);
    let single_bytes = parts.filter(|part| part.len() == 1).count();
    if single_bytes < 2 || single_bytes * 3 < begin.len() {
        return None;
    }
    if begin.starts_with(&[0]) {
        Some("it is UTF-16 without a byte order mark: convert it with `iconv -f UTF-16BE -t UTF-8`")
    } else {
        Some("it is UTF-16 without a byte order mark: convert it with `iconv -f UTF-16LE -t UTF-8`")
    }
}

/// Returns why a log cannot be read whose line ends a tool has changed. Some of its lines would still match, and give a
/// verdict without the others.
fn describe_altered_lines(begin: &[u8]) -> Option<&'static str> {
    let text = String::from_utf8_lossy(begin);
    let lines: Vec<&str> = text
        .split(['\n', '\r'])
        .filter(|line| !line.is_empty())
        .collect();
    let starts = line_starts(begin).count();
    if starts > ALTERED_LINES_MIN && starts > 2 * lines.len() {
        return Some("its line ends are missing: scan the original file");
    }
    // A log has many wide lines. In a mail, only some headers are wide.
    let wide = lines.iter().filter(|line| line.len() > MAIL_WIDTH).count();
    let broken = lines
        .iter()
        .filter(|line| line.ends_with('=') && !line.ends_with("=="))
        .count();
    if broken > wide {
        return Some(
            "it is encoded for mail (quoted-printable): decode it with `python3 -m quopri -d`",
        );
    }
    // The last line may be incomplete.
    let shown_ends = lines.iter().filter(|line| line.ends_with('$')).count();
    if shown_ends >= ALTERED_LINES_MIN && shown_ends + 1 >= lines.len() {
        return Some("its lines end with `$`, as `cat -A` shows them: scan the original file");
    }
    None
}

/// Returns whether a line is an object of journald or of a container. They write one per line, oldest first.
fn is_log_object(line: &[u8]) -> bool {
    serde_json::from_slice::<Value>(line).is_ok_and(|value| {
        value.get("__CURSOR").is_some()
            || value.get("MESSAGE").is_some()
            || value.get("log").is_some() && value.get("stream").is_some()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Host, time and text.
    type ExtractedEntry = (Option<String>, Option<i64>, String);

    /// Returns the entries and lines of a text that is read in portions of this size.
    fn extract(text: impl AsRef<[u8]>, portion: usize) -> (Vec<ExtractedEntry>, String) {
        let (mut reader, clock, mut lines) = (
            FileReader::default(),
            LogClock::fixed(1_795_400_000_000, 0),
            Vec::new(),
        );
        for piece in text.as_ref().chunks(portion) {
            reader.feed(piece, &clock, &mut |text| lines.extend_from_slice(text));
        }
        let entries = reader.finish(&clock, &mut |text| lines.extend_from_slice(text));
        let entries = entries
            .into_iter()
            .map(|entry| (entry.host, entry.time_ms, entry.text.unwrap_or_default()));
        (entries.collect(), String::from_utf8(lines).unwrap())
    }

    /// Two lines, with the newer one first.
    const FORMS: [&str; 12] = [
        // Elasticsearch: a document with several lines.
        "{\n \"hits\": {\"hits\": [\n{\"_source\": {\"@timestamp\": \"2026-11-22T15:36:34Z\", \"host\": \"s1\", \"message\": \"b ]}\\\" b\"}},\n\
         {\"_source\": {\"@timestamp\": \"2026-11-22T15:35:34Z\", \"host\": \"s1\", \"message\": \"a\"}}]}}\n",
        // Google Cloud: a list.
        r#"[{"timestamp":"2026-11-22T15:36:34Z","host":"s1","textPayload":"b ]}\" b"},{"timestamp":"2026-11-22T15:35:34Z","host":"s1","textPayload":"a"}]"#,
        // Splunk: one object per line.
        "{\"result\":{\"_time\":\"2026-11-22 15:36:34 UTC\",\"host\":\"s1\",\"_raw\":\"b ]}\\\" b\"}}\n{\"result\":{\"_time\":\"2026-11-22 15:35:34 UTC\",\"host\":\"s1\",\"_raw\":\"a\"}}\n",
        // Loki.
        r#"{"data":{"result":[{"stream":{"host":"s1"},"values":[["1795361794000000000","b ]}\" b"],["1795361734000000000","a"]]}]}}"#,
        // Grafana's frames: a list for each column.
        r#"[{"refId":"A","fields":[{"name":"labels","values":[{"host":"s1"},{"host":"s1"}]},{"name":"Time","values":[1795361794000,1795361734000]},{"name":"Line","values":["b ]}\" b","a"]}]}]"#,
        r#"{"results":{"A":{"frames":[{"schema":{"fields":[{"name":"host"},{"name":"timestamp"},{"name":"body"}]},"data":{"values":[["s1","s1"],[1795361794000,1795361734000],["b ]}\" b","a"]]}}]}}}"#,
        // Kibana's table, and the same table from a spreadsheet in a country where numbers have a comma.
        "\"@timestamp\",host,message\r\n\"Nov 22, 2026 @ 15:36:34.000\",s1,\"b ]}\"\" b\"\r\n\"Nov 22, 2026 @ 15:35:34.000\",s1,a\r\n",
        "@timestamp;host;message\n2026-11-22 15:36:34;s1;\"b ]}\"\" b\"\n2026-11-22 15:35:34;s1;a",
        "_time\thost\t_raw\n2026-11-22T15:36:34Z\ts1\t\"b ]}\"\" b\"\n2026-11-22T15:35:34Z\ts1\ta\n",
        "Date,Time,Host,Message\n2026-11-22,15:36:34,s1,\"b ]}\"\" b\"\n2026-11-22,15:35:34,s1,a\n",
        // Graylog.
        "\"timestamp\",\"source\",\"message\"\n\"2026-11-22T15:36:34.000Z\",\"s1\",\"b ]}\"\" b\"\n\"2026-11-22T15:35:34.000Z\",\"s1\",\"a\"\n",
        "\u{feff}time,host,line\n1795361794000,s1,\"b ]}\"\" b\"\n1795361734000,s1,a\n",
    ];

    #[test]
    fn log_store_exports_are_read_oldest_first() {
        let entry = |text: &str, ms: i64| (Some("s1".to_owned()), Some(ms), text.to_owned());
        let expected = vec![
            entry("a", 1_795_361_734_000),
            entry("b ]}\" b", 1_795_361_794_000),
        ];
        for form in FORMS {
            for portion in [1, 7, 100_000] {
                assert_eq!(
                    extract(form, portion),
                    (expected.clone(), String::new()),
                    "{form} in {portion}"
                );
            }
        }
    }

    #[test]
    fn a_table_without_a_header_is_recognized_by_its_rows() {
        let text = "\"2026-11-22T15:35:33Z\",\"ERROR\",\"s1.test\",\"I1122 15:35:33.175 [main, L] a, b\"\n\"2026-11-22T15:35:34Z\",\"ERROR\",\"s1.test\",\"next\"\n";
        let (entries, lines) = extract(text, 10);
        assert_eq!((entries.len(), lines.as_str()), (2, ""));
        assert_eq!(
            entries[1],
            (
                Some("s1.test".to_owned()),
                Some(1_795_361_734_000),
                "next".to_owned()
            )
        );
        // Below a title, and with the line ends of old machines.
        let (entries, _) = extract("time,pod,message\n2026-11-22T15:35:34Z,prod/s1,a\n", 100);
        assert_eq!(entries[0].0.as_deref(), Some("prod/s1"));
        let table = "Logs of s1;;\r\rtime;host;message\r2026-11-22T15:35:34Z;s1;a\r2026-11-22T15:35:34Z;s1;b\r";
        assert_eq!(extract(table, 100).0.len(), 2, "{:?}", extract(table, 100));
        // There are no quotes, and no level in the first row.
        for (separator, message) in [
            (",", "I1122 15:35:34.175 [main] a"),
            (";", "Elected as leader!"),
            ("\t", "Elected as leader!"),
        ] {
            let row = ["2026-11-22T15:35:34Z", "s1.test", message].join(separator);
            let (entries, lines) = extract(format!("{row}\n{row}\n"), 10);
            assert_eq!((entries.len(), lines.as_str()), (2, ""), "{row}");
            assert_eq!(
                entries[0],
                (
                    Some("s1.test".to_owned()),
                    Some(1_795_361_734_000),
                    message.to_owned()
                )
            );
        }
    }

    #[test]
    fn a_log_that_was_saved_newest_first_is_reversed() {
        let line = |minute: u32| format!("I1122 15:{minute}:33.175 [main, L] {minute}");
        let old: Vec<String> = (10..40).map(line).collect();
        let new: Vec<String> = old.iter().rev().cloned().collect();
        let behind = |text: &[String]| {
            text.iter()
                .map(|line| format!("2026-11-22T15:35:33Z\t{line}\n"))
                .collect::<String>()
        };
        for text in [
            new.join("\n"),
            behind(&new),
            format!("Common labels: {{}}\nLine limit: 1000\n\n{}", behind(&new)),
        ] {
            for portion in [1, 100, 1 << 20] {
                let (entries, lines) = extract(&text, portion);
                let message: Vec<&str> = entries
                    .iter()
                    .filter_map(|(_, _, text)| text.rsplit_once("[main"))
                    .map(|(_, end)| end)
                    .collect();
                let expected: Vec<&str> = old
                    .iter()
                    .filter_map(|line| line.rsplit_once("[main"))
                    .map(|(_, end)| end)
                    .collect();
                assert_eq!((message, lines.as_str()), (expected, ""), "{text}");
            }
        }
        let once = [old.as_slice(), &old].concat().join("\n");
        assert_eq!(extract(&once, 100), (Vec::new(), once));
    }

    #[test]
    fn a_byte_order_mark_counts_at_any_portion_size() {
        let text = "I1122 15:35:33.175 [main, L] Gr\u{fc}\u{df}e \u{1f980}\r\n";
        let marked = format!("\u{feff}{text}");
        let little: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [marked.as_bytes(), &little, &big] {
            for portion in [1, 3, 1000] {
                assert_eq!(extract(bytes, portion).1, text, "{bytes:?} in {portion}");
            }
        }
        assert_eq!(extract(b"a \xfc b\n", 1).1, "a \u{fffd} b\n");
    }

    #[test]
    fn a_plain_log_passes_through_unchanged() {
        for text in [
            "I1122 15:35:33.175 [main, L] message, host, time\nmore\n",
            "[pod/a/b] I1122 15:35:33.175 [main, L] x\n",
            "{\"MESSAGE\":\"x\",\"__CURSOR\":\"y\"}\n{\"MESSAGE\":\"z\"}\n",
            "{\"log\":\"x\",\"stream\":\"stderr\",\"time\":\"2026-11-22T15:35:34Z\"}\n",
            "Nov 22 15:35:35 h1 aurora[17]: a, b\n",
            "2026-11-22 15:35:34,175 INFO [main] a b\n",
            "no end",
            "\n\n",
            "",
        ] {
            for portion in [1, 100] {
                assert_eq!(
                    extract(text, portion),
                    (Vec::new(), text.to_owned()),
                    "{text}"
                );
            }
        }
        // The line ends of old machines count, also for lines without a time.
        let text: String = (10..40)
            .map(|minute| format!("I1122 15:{minute}:33.175 [main, L] x\r\tat y\r"))
            .collect();
        assert_eq!(
            extract(&text, 100_000).1.trim_end(),
            text.replace('\r', "\n").trim_end()
        );
        // A table that was cut off, or has no lines, is read as plain text.
        let (entries, lines) = extract(
            "[{\"timestamp\":\"2026-11-22T15:36:34Z\",\"message\":\"a\"},{\"message\":\"I11",
            9,
        );
        assert!(
            entries.len() == 2 && entries[1].2.contains("I11") && lines.is_empty(),
            "{entries:?} {lines}"
        );
        // One object has a trailing comma that someone added.
        let invalid = "{\"time\":\"2026-11-22T15:35:34Z\",\"log\":\"a\"}\n{\"log\":\"I1122 15:36:34.175 [main, L] b\",}\n";
        let (entries, lines) = extract(invalid, 100);
        assert!(
            entries.len() == 2 && entries[1].1 == Some(1_795_361_794_175) && lines.is_empty(),
            "{entries:?} {lines}"
        );
        assert_eq!(
            extract("{\"took\": 5}\n", 5),
            (Vec::new(), "{\"took\": 5}\n".to_owned())
        );
    }
}
