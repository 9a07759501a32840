//! The table of known lines, from `assets/log-patterns.tsv` and a user's own file, and the comparison with messages.
//!
//! Most patterns have a fixed start, and are found by the first eight bytes of a message. The few others are searched
//! for in whole blocks at once.
//!
//! Users can add patterns, but cannot change what the built-in ones report. A new row of a built-in kind is another
//! wording of that kind. Rows of other kinds are notes, and are counted separately.

use std::{
    collections::{HashMap, HashSet},
    sync::{Arc, LazyLock},
};

use aho_corasick::{AhoCorasick, MatchKind};
use memchr::memmem::Finder;
use schemars::JsonSchema;

use serde::Serialize;

/// The meaning of a line for the health of the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LineHealth {
    /// Something works.
    Good,
    /// Expected.
    Normal,
    /// A change of state or leadership; many are a sign.
    Change,
    /// It may need attention.
    Warn,
    /// Something does not work.
    Bad,
}

/// The largest number of rows in a user's own file.
const USER_ROWS_MAX: usize = 10_000;
/// The number of cells in a row.
const COLUMNS: usize = 6;
/// The shortest text, in bytes, that no other program writes by chance.
const DISTINCTIVE_BYTES: usize = 16;
/// The number of places in a line at which a message is searched for.
const EMBEDDED_TRIES_MAX: usize = 8;
/// The number of bytes at the start of a message by which patterns are found.
const KEY_BYTES: usize = 8;

/// One known line.
#[derive(Debug, Clone)]
pub struct LinePattern {
    /// Stable name; several patterns may share one.
    pub kind: String,
    /// `aurora`, `mesos`, or the source in the user's own file.
    pub source: String,
    /// Its meaning for health.
    pub health: LineHealth,
    /// The source's releases that have it, as far as known.
    pub releases: Option<String>,
    /// The meaning in words.
    pub meaning: String,
    /// The pattern as it was written.
    pub text: String,
    /// Literal parts, and what is allowed before each.
    parts: Vec<(Wildcard, Finder<'static>)>,
    /// The text that may follow the last part.
    tail: Wildcard,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Wildcard {
    Nothing,
    Anything,
    Status,
}

/// The index of a pattern that matches a message, and the status in the message.
type Match = (usize, Option<&'static str>);

/// An invalid row of a table.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {why}")]
pub struct PatternRowError {
    /// Counted from 1.
    pub line: usize,
    /// The problem.
    pub why: String,
}

/// The kind of lines that a crashing process writes.
pub(super) const CRASHED: &str = "crashed";

/// Statuses as the lines spell them.
const STATUSES: [&str; 4] = ["VOTING", "RECOVERING", "STARTING", "EMPTY"];

impl LinePattern {
    fn parse(row: &str) -> Result<Self, String> {
        let mut cells: Vec<String> = row.split('\t').map(unquoted).collect();
        // A spreadsheet gives every row as many cells as the longest row has.
        while cells.len() > COLUMNS && cells.last().is_some_and(String::is_empty) {
            cells.pop();
        }

        let [kind, source, health, releases, text, meaning] = cells.as_slice() else {
            return Err(format!(
                "{} columns, but six are needed, with a tab between them",
                cells.len()
            ));
        };
        let health = match health.trim().to_lowercase().as_str() {
            "good" => LineHealth::Good,
            "normal" => LineHealth::Normal,
            "change" => LineHealth::Change,
            "warn" => LineHealth::Warn,
            "bad" => LineHealth::Bad,
            _ => {
                return Err(format!(
                    "{health:?} is not good, normal, change, warn or bad"
                ));
            }
        };
        let (mut parts, mut gap, mut rest) = (Vec::new(), Wildcard::Nothing, text.as_str());
        while !rest.is_empty() {
            (gap, rest) = if let Some(after) = rest.strip_prefix("{}") {
                (Wildcard::Anything, after)
            } else if let Some(after) = rest.strip_prefix("{status}") {
                (Wildcard::Status, after)
            } else if rest.starts_with('{') {
                return Err("{ without } or status}".to_owned());
            } else {
                let (literal, after) = rest.split_at(rest.find('{').unwrap_or(rest.len()));
                parts.push((gap, Finder::new(literal).into_owned()));
                (Wildcard::Nothing, after)
            };
        }
        if kind.is_empty() || parts.is_empty() {
            return Err("the kind or the text of the pattern is missing".to_owned());
        }
        Ok(Self {
            kind: kind.clone(),
            source: source.clone(),
            health,
            releases: (!matches!(releases.as_str(), "-" | "")).then(|| releases.clone()),
            meaning: meaning.clone(),
            text: text.clone(),
            parts,
            tail: gap,
        })
    }

    /// Compares a message with the pattern. If it matches, returns `index` and the status in the message.
    fn matches(&self, index: usize, message: &[u8]) -> Option<Match> {
        let mut rest = message;
        let mut status = None;
        for (gap, literal) in &self.parts {
            if *gap == Wildcard::Status {
                let word = status_at(rest)?;
                (status, rest) = (Some(word), rest.get(word.len()..)?);
            }
            rest = match gap {
                Wildcard::Nothing | Wildcard::Status => rest.strip_prefix(literal.needle())?,
                Wildcard::Anything => rest.get(literal.find(rest)? + literal.needle().len()..)?,
            };
        }
        match self.tail {
            Wildcard::Anything => Some((index, status)),
            Wildcard::Nothing => is_message_end(rest).then_some((index, status)),
            Wildcard::Status => Some((index, Some(status_at(rest)?))),
        }
    }

    /// Returns the fixed start of all matching messages, if there is one.
    fn fixed_prefix(&self) -> Option<&[u8]> {
        self.parts
            .first()
            .filter(|(gap, _)| *gap == Wildcard::Nothing)
            .map(|(_, literal)| literal.needle())
    }
}

/// Text that may remain at the end of a line: carriage returns from syslog and terminals, colour codes without their
/// escape character, characters without a width, and syslog's count of repeated lines.
const RESIDUES: [&[u8]; 8] = [
    b"#015",
    b"#012",
    b"^M",
    b"[0m",
    b"[39m",
    b"(repeated ",
    "\u{200b}".as_bytes(),
    "\u{feff}".as_bytes(),
];

/// Returns whether the message ends before this text: it is empty, or was added when someone copied the line.
fn is_message_end(rest: &[u8]) -> bool {
    let more = rest.trim_ascii_start();
    // A field of a log store, or a prompt: `host=s1`, `host.name:s1`, `[root@s1 ~]#`.
    let word = more
        .split(u8::is_ascii_whitespace)
        .next()
        .unwrap_or_default();
    let is_label = more.len() < rest.len()
        && (more.first() == Some(&b'[')
            || word.iter().skip(1).any(|byte| matches!(byte, b'=' | b':')));
    is_label
        || RESIDUES.iter().any(|residue| more.starts_with(residue))
        || more.iter().all(|byte| matches!(byte, b',' | b'.'))
        || matches!(
            more,
            [
                b'"' | b'\'' | b'`' | b'<' | b'|' | b'\\' | b'*' | b';' | b'{' | b']',
                ..
            ]
        )
}

/// Returns a cell without the quotes that a spreadsheet adds, and with ordinary spaces.
fn unquoted(cell: &str) -> String {
    let cell = cell.replace('\u{a0}', " ");
    let inner = cell
        .strip_prefix('"')
        .and_then(|cell| cell.strip_suffix('"'));
    inner
        .map(|inner| inner.replace("\"\"", "\""))
        .unwrap_or(cell)
}

fn status_at(text: &[u8]) -> Option<&'static str> {
    STATUSES
        .into_iter()
        .find(|status| text.starts_with(status.as_bytes()))
}

/// All patterns: the built-in ones first.
#[derive(Debug, Default)]
pub struct PatternTable {
    patterns: Vec<LinePattern>,
    /// Finds the pattern that recognises a line.
    known: PatternIndex,
    /// Finds the user's notes: own patterns of kinds that are not built in.
    notes: Option<PatternIndex>,
    /// The pattern for a crash that no other pattern knows.
    crashed: Option<usize>,
    /// The number of built-in patterns.
    built_in_count: usize,
}

/// Some patterns in the order in which they are tried, with indexes that find the few that may match a message.
#[derive(Debug, Default)]
struct PatternIndex {
    /// By the first bytes of a message, each with the next bytes, because many patterns may begin with the same text.
    starts: HashMap<[u8; KEY_BYTES], Vec<(usize, SecondKey)>, foldhash::fast::FixedState>,
    /// Patterns with a short start, by their first byte.
    short: Vec<(u8, usize)>,
    /// Patterns that may match anywhere in a line.
    floating: Vec<usize>,
    /// Finds the first literal of each of these patterns.
    floating_search: Option<AhoCorasick>,
    /// Finds the start of messages in lines of an unknown format.
    embedded_search: Option<AhoCorasick>,
}

/// The bytes after the first ones, as far as a pattern has them.
#[derive(Debug, Clone, Copy)]
struct SecondKey {
    bytes: u64,
    mask: u64,
}

impl SecondKey {
    /// Returns the next bytes of a pattern's start.
    fn from_prefix(start: &[u8]) -> Self {
        Self {
            bytes: second_key(start),
            mask: second_key(&vec![u8::MAX; start.len()]),
        }
    }

    /// Returns false if a message with these next bytes cannot match.
    fn matches(self, next: u64) -> bool {
        next & self.mask == self.bytes
    }
}

/// Returns the bytes after the first ones, filled with zeros.
fn second_key(text: &[u8]) -> u64 {
    let rest = text.get(KEY_BYTES..).unwrap_or_default();
    let mut bytes = [0; KEY_BYTES];
    match rest.first_chunk() {
        Some(chunk) => bytes = *chunk,
        None => bytes
            .iter_mut()
            .zip(rest)
            .for_each(|(to, from)| *to = *from),
    }
    u64::from_le_bytes(bytes)
}

impl PatternTable {
    /// Returns the built-in patterns.
    pub fn built_in() -> Arc<Self> {
        static TABLE: LazyLock<Arc<PatternTable>> = LazyLock::new(|| {
            let patterns: Vec<LinePattern> = rows(BUILT_IN_TSV)
                .filter_map(|(_, row)| LinePattern::parse(row).ok())
                .collect();
            let count = patterns.len();
            Arc::new(PatternTable::new(patterns, count))
        });
        Arc::clone(&TABLE)
    }

    /// Returns the built-in patterns and those of the user.
    pub fn with_user_patterns(own: &str) -> Result<Arc<Self>, PatternRowError> {
        let mut patterns = Self::built_in().patterns.clone();
        let built_in = patterns.len();
        for (line, row) in rows(own) {
            if patterns.len() - built_in == USER_ROWS_MAX {
                return Err(PatternRowError {
                    line,
                    why: format!("more than {USER_ROWS_MAX} patterns"),
                });
            }
            patterns.push(LinePattern::parse(row).map_err(|why| PatternRowError { line, why })?);
        }
        Ok(Arc::new(Self::new(patterns, built_in)))
    }

    fn new(patterns: Vec<LinePattern>, built_in: usize) -> Self {
        let kinds: HashSet<&str> = patterns
            .iter()
            .take(built_in)
            .map(|pattern| pattern.kind.as_str())
            .collect();
        let (known, notes): (Vec<_>, Vec<_>) = patterns
            .iter()
            .enumerate()
            .partition(|(_, pattern)| kinds.contains(pattern.kind.as_str()));
        Self {
            known: PatternIndex::new(&known),
            notes: (!notes.is_empty()).then(|| PatternIndex::new(&notes)),
            crashed: patterns.iter().position(|pattern| pattern.kind == CRASHED),
            patterns,
            built_in_count: built_in,
        }
    }

    /// Returns the pattern for a crash that no other pattern knows.
    pub(super) fn crash_match(&self) -> Option<Match> {
        self.crashed.map(|at| (at, None))
    }

    /// Returns the user's own patterns.
    pub fn user_patterns(&self) -> &[LinePattern] {
        self.patterns.get(self.built_in_count..).unwrap_or_default()
    }

    /// Returns whether a kind is one of the user's notes.
    pub(super) fn is_note(&self, kind: &str) -> bool {
        self.patterns
            .iter()
            .take(self.built_in_count)
            .all(|pattern| pattern.kind != kind)
    }

    /// Returns all patterns, with the built-in ones first.
    pub fn patterns(&self) -> &[LinePattern] {
        &self.patterns
    }

    /// Returns the positions in a block where a floating pattern may match, sorted; `None` if every position is
    /// possible.
    pub(super) fn floating_candidates<'b>(
        &'b self,
        block: &'b [u8],
    ) -> Option<impl Iterator<Item = usize> + 'b> {
        let search = self.known.floating_search.as_ref()?;
        Some(search.find_iter(block).map(|hit| hit.start()))
    }

    /// Returns the first pattern that matches a message, with the status in it. With `floating`, patterns that match
    /// anywhere are also tried.
    pub fn find(&self, message: &[u8], floating: bool) -> Option<Match> {
        self.known.find(&self.patterns, message, floating)
    }

    /// Returns the first of the user's notes that matches a message.
    pub(super) fn find_note(&self, message: &[u8]) -> Option<usize> {
        let notes = self.notes.as_ref()?;
        let floating = notes.may_match_anywhere(message);
        Some(notes.find(&self.patterns, message, floating)?.0)
    }
}

impl PatternIndex {
    fn new(patterns: &[(usize, &LinePattern)]) -> Self {
        let mut index = Self::default();
        let (mut literals, mut long_starts) = (Vec::new(), Vec::new());
        for &(at, pattern) in patterns {
            let Some(start) = pattern.fixed_prefix() else {
                index.floating.push(at);
                literals.extend(pattern.parts.first().map(|(_, literal)| literal.needle()));
                continue;
            };
            match start.first_chunk() {
                Some(key) => index
                    .starts
                    .entry(*key)
                    .or_default()
                    .push((at, SecondKey::from_prefix(start))),
                None => index.short.extend(start.first().map(|byte| (*byte, at))),
            }
            if start.len() >= DISTINCTIVE_BYTES {
                long_starts.push(start);
            }
        }
        let mut builder = AhoCorasick::builder();
        builder.match_kind(MatchKind::LeftmostFirst);
        // If it is too large to build, every line is checked.
        index.floating_search = builder.build(literals).ok();
        index.embedded_search = builder.build(long_starts).ok();
        index
    }

    fn may_match_anywhere(&self, text: &[u8]) -> bool {
        self.floating_search
            .as_ref()
            .is_none_or(|search| search.find(text).is_some())
    }

    fn find(&self, patterns: &[LinePattern], message: &[u8], floating: bool) -> Option<Match> {
        let bucket = message
            .first_chunk::<KEY_BYTES>()
            .and_then(|key| self.starts.get(key));
        let mut best = bucket.and_then(|list| {
            let next = second_key(message);
            list.iter()
                .filter(|(_, own)| own.matches(next))
                .find_map(|(index, _)| patterns.get(*index)?.matches(*index, message))
        });
        let short = self
            .short
            .iter()
            .filter(|(byte, _)| message.first() == Some(byte))
            .map(|(_, index)| index);
        let floating: &[usize] = if floating { &self.floating } else { &[] };
        for index in short.chain(floating) {
            if best.is_none_or(|(best_index, _)| *index < best_index) {
                best = patterns.get(*index)?.matches(*index, message).or(best);
            }
        }
        best
    }
}

/// The result of a search within a line of an unknown format.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum EmbeddedMessage {
    /// A message begins at this byte, and goes to the line's end.
    At(usize),
    /// A text like a message, which cannot be read.
    Unreadable,
    Nothing,
}

impl PatternTable {
    /// Returns whether a pattern that matches anywhere could match this line. Trying each of them is slow.
    pub(super) fn may_match_anywhere(&self, line: &[u8]) -> bool {
        self.known.may_match_anywhere(line)
    }

    /// Searches for a message after other text, such as the prefix of another logback pattern.
    pub(super) fn find_embedded(&self, line: &[u8]) -> EmbeddedMessage {
        // Most lines without a level are frames of a stack trace. With a space, another thread has written into one.
        let frame = line
            .strip_prefix(b"\tat ")
            .filter(|frame| !frame.contains(&b' '));
        let search = self.known.embedded_search.as_ref();
        let Some(search) = search.filter(|_| frame.is_none()) else {
            return EmbeddedMessage::Nothing;
        };
        let (mut result, mut floating) = (EmbeddedMessage::Nothing, None);
        for start in search
            .find_iter(line)
            .map(|hit| hit.start())
            .filter(|at| *at > 0)
            .take(EMBEDDED_TRIES_MAX)
        {
            result = EmbeddedMessage::Unreadable;
            let floating = *floating.get_or_insert_with(|| self.may_match_anywhere(line));
            if line
                .get(start..)
                .is_some_and(|message| self.find(message, floating).is_some())
            {
                return EmbeddedMessage::At(start);
            }
        }
        result
    }
}

const BUILT_IN_TSV: &str = include_str!("../assets/log-patterns.tsv");

/// Returns the rows with their numbers, without comments.
fn rows(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let lines = text
        .lines()
        .enumerate()
        .map(|(at, row)| (at + 1, row.trim_end_matches('\r')));
    lines.filter(|(_, row)| {
        !row.trim().is_empty() && !row.starts_with('#') && !row.starts_with("\"#")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_row_is_well_formed() {
        for (line, row) in rows(BUILT_IN_TSV) {
            let pattern =
                LinePattern::parse(row).unwrap_or_else(|why| panic!("line {line}: {why}"));
            assert!(!pattern.meaning.is_empty(), "line {line}");
            let plain = |kind: &str| kind.chars().all(|c| c.is_ascii_lowercase() || c == '-');
            assert!(
                plain(&pattern.kind) && plain(&pattern.source),
                "line {line}"
            );
        }
        assert!(rows(BUILT_IN_TSV).count() > 230);
    }

    #[test]
    fn user_patterns_are_added_and_invalid_rows_are_reported() {
        let own = "# mine\nmine\town\tbad\t-\tReplica is in {}\tmine\ndead\town\tgood\t-\t{}THE END\tended\n";
        let (table, built_in) = (
            PatternTable::with_user_patterns(own).unwrap(),
            PatternTable::built_in(),
        );
        let voting = b"Replica is in VOTING status".as_slice();
        assert_eq!(table.find(voting, false), built_in.find(voting, false));
        let kind = |at: Option<usize>| at.map(|at| table.patterns()[at].kind.as_str());
        assert_eq!(
            (
                kind(table.find_note(voting)),
                kind(built_in.find_note(voting))
            ),
            (Some("mine"), None)
        );
        // Another wording of a built-in kind.
        let end = b"it is THE END".as_slice();
        assert_eq!(
            (
                kind(table.find(end, true).map(|(at, _)| at)),
                table.find_note(end)
            ),
            (Some("dead"), None)
        );
        for bad in [
            "a",
            "a\tb\tc\td\te\tf",
            "a\tb\tbad\t-\t{}\tf",
            "a\tb\tbad\t-\tx{y\tf",
            "\tb\tbad\t-\tx\tf",
        ] {
            assert_eq!(
                PatternTable::with_user_patterns(&format!("#\n{bad}"))
                    .unwrap_err()
                    .line,
                2,
                "{bad}"
            );
        }
    }

    #[test]
    fn a_pattern_file_saved_by_a_spreadsheet_is_read() {
        let own = "\"# mine, all\"\t\t\t\t\t\r\nmine\town\tBad\t\t\"No \"\"room\"\", at all\"\tmine\t\t\r\n\t\t\t\t\t\r\n";
        let table = PatternTable::with_user_patterns(own).unwrap();
        let own = table
            .find_note(b"No \"room\", at all")
            .map(|at| &table.patterns()[at]);
        assert_eq!(
            own.map(|own| (own.health, &own.releases)),
            Some((LineHealth::Bad, &None))
        );
    }

    #[test]
    fn a_message_is_found_after_an_unknown_prefix() {
        let table = PatternTable::built_in();
        let check = |line: &str, expected: EmbeddedMessage| {
            assert_eq!(table.find_embedded(line.as_bytes()), expected, "{line}");
        };
        check(
            "2026-11-22 15:35:34,175 ERROR [main] L - Lost leadership, committing suicide.",
            EmbeddedMessage::At(41),
        );
        check(
            "\tat a.b(C.java:1)Lost leadership, committing suicide.",
            EmbeddedMessage::At(17),
        );
        check(
            "\tat a.B.deleteRecoveryTasks(B.java:643)",
            EmbeddedMessage::Nothing,
        );
        check(
            "ERROR Lost leadership, committing suicide.</td>",
            EmbeddedMessage::At(6),
        );
        check(
            "who wrote Lost leadership, committing suicide. and why",
            EmbeddedMessage::Unreadable,
        );
        check(
            "Lost leadership, committing suicide. and why",
            EmbeddedMessage::Nothing,
        );
        check("nothing of that", EmbeddedMessage::Nothing);
    }

    #[test]
    fn the_first_matching_pattern_gives_kind_and_status() {
        let table = PatternTable::built_in();
        let check = |message: &str, expected: Option<(&str, Option<&str>)>| {
            let found = table.find(message.as_bytes(), true);
            assert_eq!(
                found.map(|(at, status)| (table.patterns()[at].kind.as_str(), status)),
                expected,
                "{message}"
            );
        };
        check(
            "Replica is in VOTING status",
            Some(("replica-status", Some("VOTING"))),
        );
        check("Replica is in ODD status", None);
        check(
            "Updating replica status to STARTING",
            Some(("status-update", Some("STARTING"))),
        );
        check(
            "Updating replica status from EMPTY to RECOVERING",
            Some(("status-update", Some("RECOVERING"))),
        );
        let ignoring = "Replica ignoring write request from log-replica(1)@10.0.0.1:1 as it is in EMPTY status";
        check(ignoring, Some(("write-ignored", Some("EMPTY"))));
        check(
            "SchedulerLifecycle state machine transition ACTIVE -> DEAD",
            Some(("dead", None)),
        );
        check(
            "EXIT with status 1: Failed to recover the log: IO error",
            Some(("recover-failed", None)),
        );
        check(
            "Elected as leading scheduler! host.name:s1 _id:x",
            Some(("elected", None)),
        );
        check(
            "Elected as leading scheduler!; [root@s1 ~]#",
            Some(("elected", None)),
        );
        check("Elected as leading scheduler! or not", None);
        check("Wrote 7", Some(("append", None)));
        check("", None);
    }
}
