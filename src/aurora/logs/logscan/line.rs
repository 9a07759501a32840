//! Parses one line: removes its prefixes, and completes its time.
//!
//! These formats are known: glog (`Immdd hh:mm:ss.uuuuuu tid file:line] `, since 0.6 with a year), logback with
//! Aurora's settings (`Immdd hh:mm:ss.mmm [thread, logger] `), and Aurora's older format without brackets. In front of
//! them there can be the prefixes of syslog (both formats), journald and containers. A line with a level can have any
//! other text in front, such as a name from `grep`, `docker compose` or `kubectl`, or another time.

use std::borrow::Cow;

use super::{
    log_store::entries_in_line,
    rotation::rotation_base,
    time::{
        HOUR_MS, LogClock, OFFSET_MS_MAX, OFFSET_STEP_MS, is_number, iso_time, parse_number,
        resolve_local_time, syslog_time, time_of_day,
    },
    timestamp::{AmbiguousZoneRef, ZonedTime, parse_leading_time, parse_short_full, with_zone},
};
use text::units::zone_word;

/// The longest delay between a line's own time and that of the log store, in milliseconds.
const STORE_DELAY_MS_MAX: i64 = 60_000;
/// The part of a line in which the text before its message must end, in bytes.
const PREFIX_BYTES_MAX: usize = 256;

/// A parsed line.
#[derive(Debug, Clone, Copy, Default)]
pub struct LogLine<'a> {
    /// `I`, `W`, `E`, `F` or `D`, if the line has a level.
    pub level: Option<char>,
    /// Milliseconds since the epoch, if the line has a time.
    pub time_ms: Option<i64>,
    /// The host in a prefix of syslog or journald.
    pub host: Option<&'a str>,
    /// `file.cpp:123` of glog, or the logger of logback.
    pub origin: Option<&'a str>,
    pub message: &'a str,
    /// The abbreviation of the time zone, if it has several meanings.
    pub zone: Option<AmbiguousZoneRef<'a>>,
}

/// Parses a line. Without a known prefix, the whole line is the message.
pub fn parse<'a>(text: &'a str, clock: &LogClock) -> LogLine<'a> {
    let text = text.trim_end_matches(['\r', '\n', ' ']);
    if let Some(line) = parse_levelled(text, clock).or_else(|| parse_logback(text, clock)) {
        return line;
    }
    let Some((stamped, host, rest)) = split_prefix(text, clock) else {
        let at = line_starts(text.as_bytes()).next();
        let inner = at.and_then(|at| {
            parse_levelled(without_quote(text, at).or_else(|| text.get(at..))?, clock)
        });
        let outer = parse_leading_time(text, clock);
        let host = at.and_then(|at| name_before(text.get(..at)?));
        return with_outer_time(
            inner.map_or_else(
                || parse_without_level(text),
                |inner| LogLine { host, ..inner },
            ),
            outer,
        );
    };
    let inner = parse_levelled(rest.trim_start(), clock).unwrap_or(parse_without_level(rest));
    with_outer_time(LogLine { host, ..inner }, Some(stamped))
}

/// Combines a line with the time in front of it.
pub(super) fn with_outer_time<'a>(line: LogLine<'a>, stamp: Option<ZonedTime<'a>>) -> LogLine<'a> {
    let Some(stamp) = stamp else { return line };
    let (time_ms, zone) = match line.time_ms {
        // The time in the line counts. If both are equal, neither zone is known.
        Some(own) if stamp.is_ambiguous() => (
            Some(own),
            stamp
                .zone
                .filter(|_| (own - stamp.ms).abs() <= STORE_DELAY_MS_MAX),
        ),
        own => (
            Some(own.map_or(stamp.ms, |own| corrected_zone(own, stamp.ms))),
            stamp.zone,
        ),
    };
    LogLine {
        time_ms,
        zone,
        ..line
    }
}

/// Parses a line without its level, which may be in a separate column, and removes the rest of its prefix.
fn parse_without_level(text: &str) -> LogLine<'_> {
    let (origin, message) = match split_origin(text.trim_start()) {
        (None, _) => split_source_position(text).map_or((None, text), |(position, message)| {
            (Some(position), message)
        }),
        split => split,
    };
    LogLine {
        origin,
        message,
        ..LogLine::default()
    }
}

/// Returns the source position, such as `recover.cpp:468`, and the message after it, even if the time and level before
/// it were changed.
fn split_source_position(text: &str) -> Option<(&str, &str)> {
    let (before, message) = text
        .split_once("] ")
        .filter(|(before, _)| before.len() <= PREFIX_BYTES_MAX)?;
    let position = before.rsplit(' ').next()?;
    let (file, line) = position.split_once(':')?;
    let is_source = [".cpp", ".hpp", ".cc", ".h"]
        .iter()
        .any(|ending| file.ends_with(ending));
    (is_source && is_number(line)).then_some((position, message))
}

/// Returns the name in front of a line: the file from `grep`, the service from `docker compose`, or the pod.
fn name_before(text: &str) -> Option<&str> {
    let text = text.trim();

    // `stern` writes the pod and its container, perhaps with the namespace.
    let words: Vec<&str> = text.split(' ').take(4).collect();
    if let [pod, _] | [_, pod, _] = words.as_slice()
        && pod.contains('-')
        && words.iter().all(|word| is_name(word))
    {
        return Some(rotation_base(pod));
    }
    let name = if let Some(name) = text.strip_suffix(':') {
        without_line_number(name, ':')
    } else if let Some(name) = text.strip_suffix('-') {
        without_line_number(name, '-')
    } else {
        text.strip_suffix('|')
            .or_else(|| text.strip_prefix('[')?.strip_suffix(']'))?
            .trim_end()
    };
    // A date is not a name.
    (is_name(name) && !name.starts_with(|first: char| first.is_ascii_digit()))
        .then(|| rotation_base(name))
}

fn is_name(text: &str) -> bool {
    text.bytes()
        .all(|byte| byte.is_ascii_alphanumeric() || b"-._/".contains(&byte))
        && text.bytes().any(|byte| byte.is_ascii_alphabetic())
}

/// Removes the line number that `grep -n` writes after the name of a file.
fn without_line_number(text: &str, separator: char) -> &str {
    match text.rsplit_once(separator) {
        Some((name, number)) if is_number(number) => name,
        _ => text,
    }
}

/// Returns the time of a line without a zone, with the help of the time at which a log store received it.
fn corrected_zone(line: i64, entry: i64) -> i64 {
    let difference = line - entry;
    let zone = (difference + OFFSET_STEP_MS / 2).div_euclid(OFFSET_STEP_MS) * OFFSET_STEP_MS;
    let is_zone = (HOUR_MS..=OFFSET_MS_MAX).contains(&zone.abs())
        && (difference - zone).abs() <= STORE_DELAY_MS_MAX;
    if is_zone { line - zone } else { line }
}

/// Finds the starts of lines with a level, also if several lines were joined into one, as after a copy without line
/// breaks.
pub(super) fn line_starts(text: &[u8]) -> impl Iterator<Item = usize> {
    memchr::memchr_iter(b':', text).filter_map(|colon| {
        // From the level to the colon, without a year and with one.
        [8, 12]
            .into_iter()
            .filter_map(|before| colon.checked_sub(before))
            .find(|at| text.get(*at..).is_some_and(is_line_start))
    })
}

/// Returns whether a line with a level begins here: `Immdd hh:mm:ss`, with or without a year before the month.
fn is_line_start(text: &[u8]) -> bool {
    let [b'I' | b'W' | b'E' | b'F' | b'D', rest @ ..] = text else {
        return false;
    };
    let date = rest.iter().take_while(|byte| byte.is_ascii_digit()).count();
    let time = rest.get(date..).unwrap_or_default();
    matches!(date, 4 | 8)
        && matches!(
            time,
            [
                b' ',
                b'0'..=b'2',
                b'0'..=b'9',
                b':',
                b'0'..=b'5',
                b'0'..=b'9',
                b':',
                b'0'..=b'6',
                ..
            ]
        )
}

/// Returns the line that begins here, without the closing quote.
fn without_quote(text: &str, at: usize) -> Option<&str> {
    let (before, inner) = text.split_at_checked(at)?;
    match before.chars().next_back()? {
        quote @ ('\'' | '`') => inner.strip_suffix(quote),
        '"' => inner.match_indices('"').find_map(|(at, _)| {
            let (line, rest) = inner.split_at(at);
            // A quote that belongs to the line is doubled, or has a backslash before it.
            (!line.ends_with(['\\', '"']) && !rest.starts_with("\"\"")).then_some(line)
        }),
        _ => None,
    }
}

/// `Immdd hh:mm:ss.fraction ...`.
fn parse_levelled<'a>(text: &'a str, clock: &LogClock) -> Option<LogLine<'a>> {
    let mut chars = text.chars();
    let level = chars.next().filter(|level| "IWEFD".contains(*level))?;
    let (date, rest) = chars.as_str().split_once(' ')?;
    let (year, date) = match date.len() {
        4 => (None, date),
        8 => (Some(parse_number(date.get(..4)?)?), date.get(4..)?),
        _ => return None,
    };
    let (month, day) = (parse_number(date.get(..2)?)?, parse_number(date.get(2..)?)?);
    let (time, rest) = rest.split_once(' ')?;
    let time_ms = resolve_local_time(year, month, day, time_of_day(time)?, clock)?;
    let (origin, message) = split_origin(rest.trim_start());
    Some(LogLine {
        level: Some(level),
        time_ms: Some(time_ms),
        origin,
        message,
        ..LogLine::default()
    })
}

/// Splits the text between the time and the message.
fn split_origin(rest: &str) -> (Option<&str>, &str) {
    if let Some((inside, message)) = rest.strip_prefix('[').and_then(split_at_bracket) {
        return (inside.rsplit_once(", ").map(|(_, logger)| logger), message);
    }
    if let Some((thread, after)) = rest.split_once(' ') {
        if let Some((origin, message)) = split_at_bracket(after)
            && thread.bytes().all(|byte| byte.is_ascii_digit())
            && origin.contains(':')
        {
            return (Some(origin), message);
        }
        // Aurora up to 0.11: THREAD123 class.method: message
        if thread.starts_with("THREAD")
            && let Some((origin, message)) = after.split_once(": ")
        {
            return (Some(origin), message);
        }
    }
    (None, rest)
}

/// Splits a text at the bracket before its message. The message may be empty.
fn split_at_bracket(text: &str) -> Option<(&str, &str)> {
    text.split_once("] ")
        .or_else(|| Some((text.strip_suffix(']')?, "")))
}

/// Parses the default format of logback and log4j: a time, the thread in brackets and the level in either order, the
/// logger, ` - ` and the message.
fn parse_logback<'a>(text: &'a str, clock: &LogClock) -> Option<LogLine<'a>> {
    let (before, message) = text
        .split_once(" - ")
        .filter(|(before, _)| before.len() <= PREFIX_BYTES_MAX)?;
    if !before.starts_with(|char: char| char.is_ascii_digit()) || !before.contains(':') {
        return None;
    }
    let mut words = before.split_ascii_whitespace();
    let level = words.find_map(|word| match word {
        "TRACE" | "DEBUG" => Some('D'),
        "INFO" => Some('I'),
        "WARN" | "WARNING" => Some('W'),
        "ERROR" => Some('E'),
        "FATAL" => Some('F'),
        _ => None,
    })?;
    let line = LogLine {
        level: Some(level),
        origin: words.next_back(),
        message,
        ..LogLine::default()
    };
    Some(with_outer_time(line, parse_leading_time(text, clock)))
}

/// Splits off the prefix of syslog, journald or a container runtime: a time, usually a host, and the rest.
fn split_prefix<'a>(
    text: &'a str,
    clock: &LogClock,
) -> Option<(ZonedTime<'a>, Option<&'a str>, &'a str)> {
    let text = text
        .strip_prefix('<')
        .and_then(|rest| rest.split_once('>'))
        .map_or(text, |(_, rest)| rest);
    let (time, rest) = parse_syslog_time(text, clock)
        .or_else(|| {
            let (ms, rest) = iso_time(text.strip_prefix("1 ").unwrap_or(text), clock)?;
            Some((ZonedTime { ms, zone: None }, rest))
        })
        .or_else(|| parse_short_full(text, clock))?;
    // A container's line has its stream, and whether the line is complete.
    if let Some((_, message)) = ["stdout ", "stderr "]
        .iter()
        .find_map(|stream| rest.strip_prefix(stream)?.split_once(' '))
    {
        return Some((time, None, message));
    }
    let (host, rest) = rest.split_once(' ')?;
    if text.starts_with("1 ") {
        return Some((time, Some(host), rfc5424_message(rest)?));
    }
    let (unit, message) = rest.split_once(": ")?;

    // A Java stack trace can also come after a time.
    let is_trace = (host, unit) == ("Caused", "by");
    (is_syslog_name(host, b"-._:")
        && !host.ends_with(':')
        && is_syslog_name(unit, b"-._/@\\()[]:")
        && !is_trace)
        .then_some((time, Some(host), message))
}

/// Returns whether this is the name of a host or a program, which can have some other characters.
fn is_syslog_name(name: &str, others: &[u8]) -> bool {
    name.bytes()
        .all(|byte| byte.is_ascii_alphanumeric() || others.contains(&byte))
        && name
            .bytes()
            .any(|byte| byte.is_ascii_alphabetic() || matches!(byte, b'.' | b':'))
}

/// Returns the message in syslog's newer format, without the program, process, id and data in brackets before it.
fn rfc5424_message(text: &str) -> Option<&str> {
    let mut rest = text.splitn(4, ' ').nth(3)?;
    while let Some(data) = rest.strip_prefix('[') {
        let (end, _) = data
            .match_indices(']')
            .find(|(at, _)| !data.split_at(*at).0.ends_with('\\'))?;
        rest = data.get(end + 1..)?;
    }
    let message = rest.strip_prefix('-').unwrap_or(rest).trim_start();
    Some(message.strip_prefix('\u{feff}').unwrap_or(message))
}

/// Parses the time of syslog, also with a zone after it.
fn parse_syslog_time<'a>(text: &'a str, clock: &LogClock) -> Option<(ZonedTime<'a>, &'a str)> {
    let (ms, rest) = syslog_time(text, clock)?;
    let plain = Some((ZonedTime { ms, zone: None }, rest));
    let Some((word, after)) = rest.split_once(' ') else {
        return plain;
    };
    // This may be the name of a host. Its program comes next.
    if after.split(' ').next()?.ends_with(':') {
        return plain;
    }
    // The local time of the host.
    let wall = clock
        .zone
        .to_datetime(jiff::Timestamp::from_millisecond(ms).ok()?);
    match zone_word::parse(word, &clock.zone) {
        Some(_) => Some((with_zone(wall, word, clock)?, after)),
        None => plain,
    }
}

/// The start of a line's message, found without reading its time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LinePrefix {
    /// A level and a time; the message starts at this byte.
    Levelled(usize),
    /// It may have a prefix of another program, or be an object.
    Other,
    /// It continues the line before.
    None,
}

/// Recognises the format by a few bytes.
pub(super) fn classify_prefix(line: &[u8]) -> LinePrefix {
    match line {
        [b'I' | b'W' | b'E' | b'F' | b'D', a, b, c, d, rest @ ..]
            if [a, b, c, d].iter().all(|byte| byte.is_ascii_digit()) =>
        {
            let near = rest.get(..PREFIX_BYTES_MAX).unwrap_or(rest);
            // Aurora's older format has no brackets.
            let bare = line
                .get(19..)
                .is_some_and(|rest| rest.starts_with(b"THREAD"));
            match memchr::memchr(b']', near) {
                Some(at) if !bare && near.get(at + 1).is_none_or(|byte| b" \t;".contains(byte)) => {
                    LinePrefix::Levelled((5 + at + 2).min(line.len()))
                }
                _ => LinePrefix::Other,
            }
        }
        [b'<' | b'{' | b'0'..=b'9', ..] => LinePrefix::Other,
        [b'A'..=b'Z', b'a'..=b'z', b'a'..=b'z', b' ', ..] => LinePrefix::Other,
        _ if line_starts(line).next().is_some() => LinePrefix::Other,
        _ => LinePrefix::None,
    }
}

/// The arguments of `journalctl` before the unit. `--quiet` is missing, because its hints tell a user without
/// permissions why nothing is shown. Without `--all` it omits long messages.
pub const JOURNAL_ARGS: [&str; 4] = ["--no-pager", "--all", "--output=json", "--unit"];

/// Returns the time of a line, if there is one, and the line as its program wrote it, without the format of the
/// journal or a container.
pub fn unwrap_line<'a>(text: &'a str, clock: &LogClock) -> (Option<i64>, Cow<'a, str>) {
    if text.starts_with('{')
        && let Some(entry) = entries_in_line(text, clock).into_iter().next()
        && let Some(inner) = entry.text
    {
        return (entry.time_ms, Cow::Owned(inner));
    }
    (parse(text, clock).time_ms, Cow::Borrowed(text))
}

#[cfg(test)]
mod tests {
    use jiff::tz::TimeZone;

    use super::{super::time::MinuteCache, *};

    fn clock() -> LogClock {
        LogClock::fixed(1_795_374_000_000, 0)
    }

    #[test]
    fn tabs_and_semicolons_separate_fields_as_spaces_do() {
        let at = |line: &str| {
            (
                classify_prefix(line.as_bytes()),
                MinuteCache::default().time_ms(line.as_bytes(), &clock()),
            )
        };
        let expected = at("I1122 15:35:34.175 [main, X] a");
        assert!(expected.1.is_some());
        assert_eq!(
            [
                at("I1122\t15:35:34.175\t[main, X]\ta"),
                at("I1122;15:35:34.175;[main, X];a")
            ],
            [expected, expected]
        );
    }

    /// Checks the parsed line, and that the fast paths agree with the full parser.
    fn check(
        text: &str,
        level: Option<char>,
        time_ms: Option<i64>,
        origin: Option<&str>,
        message: &str,
    ) {
        let line = parse(text, &clock());
        assert_eq!(
            (line.level, line.time_ms, line.origin, line.message),
            (level, time_ms, origin, message),
            "{text}"
        );
        // The fast paths agree with the full parser.
        let bytes = text.as_bytes();
        if let LinePrefix::Levelled(at) = classify_prefix(bytes) {
            assert_eq!(text.get(at..).unwrap().trim_end(), message, "{text}");
            // Only the full parser reads a year.
            let quick = MinuteCache::default().time_ms(bytes, &clock());
            assert_eq!(
                quick,
                time_ms.filter(|_| !text.starts_with("I2026")),
                "{text}"
            );
        }
    }

    const AT: Option<i64> = Some(1_795_361_734_175);

    #[test]
    fn the_usual_layouts_are_read() {
        let at = Some(1_795_363_819_258);
        for (text, time_ms) in [
            (
                "2026-11-22 16:10:19,258 INFO  [LeaderSelector-0] SchedulerLifecycle - Elected as leading scheduler!",
                at,
            ),
            (
                "16:10:19.258 [LeaderSelector-0] INFO  o.a.a.s.SchedulerLifecycle - Elected as leading scheduler!",
                None,
            ),
        ] {
            let line = parse(text, &clock());
            assert_eq!(
                (line.level, line.time_ms, line.message),
                (Some('I'), time_ms, "Elected as leading scheduler!")
            );
        }
        assert_eq!(
            parse("2026-11-22 16:10:19,258 took 5 - 7 s", &clock()).level,
            None
        );
    }

    #[test]
    fn glog_syslog_and_container_lines_are_parsed() {
        check(
            "I1122 15:35:34.175158 19988 replica.cpp:795] Said so",
            Some('I'),
            AT,
            Some("replica.cpp:795"),
            "Said so",
        );
        check(
            "I20261122 15:35:34.175158 19988 replica.cpp:795] Said so",
            Some('I'),
            AT,
            Some("replica.cpp:795"),
            "Said so",
        );
        check(
            "W1122 15:35:34.175 [main, Logger] Said: so ",
            Some('W'),
            AT,
            Some("Logger"),
            "Said: so",
        );
        check(
            "I1122 15:35:34.175 THREAD12 org.Main.run: Said so",
            Some('I'),
            AT,
            Some("org.Main.run"),
            "Said so",
        );
        check(
            "Nov 22 15:35:35 h1 aurora[17]: I1122 15:35:34.175 [main, L] Said so",
            Some('I'),
            AT,
            Some("L"),
            "Said so",
        );
        let rfc5424 = [
            "<13>1 2026-11-22T15:35:34.175Z h1 aurora 17 - - Said so",
            "<13>1 2026-11-22T15:35:34.175Z h1 aurora 17 id [a@1 b=\"[c\\]\"][d] \u{feff}Said so",
        ];
        rfc5424
            .iter()
            .for_each(|text| check(text, None, AT, None, "Said so"));
        check(
            "2026-11-22T15:35:34.175999999Z stdout F Said so",
            None,
            AT,
            None,
            "Said so",
        );
    }

    #[test]
    fn text_around_a_log_line_is_stripped() {
        // Any text before a line with a level.
        for before in [
            "s1.log:",
            "s1.log-17-",
            "scheduler-1  | ",
            "[pod/a/b] ",
            "@400000005a ",
            "2026-11-22_15:35:34.1 ",
            "    ",
            "> ",
            "11/22/2026 3:35:34 PM",
            "2026-11-22T15:35:34Z",
        ] {
            check(
                &format!("{before}W1122 15:35:34.175 [main, L] Said so"),
                Some('W'),
                AT,
                Some("L"),
                "Said so",
            );
        }
        // Text on both sides of the line.
        for (before, after) in [("`", "`"), ("\"a\",\"", "\",\"b\""), ("'", "'")] {
            check(
                &format!("{before}W1122 15:35:34.175 [main, L] Said so{after}"),
                Some('W'),
                AT,
                Some("L"),
                "Said so",
            );
        }
        check(
            "2026-11-22 15:35:34,175 ERROR [main] L - Said so",
            Some('E'),
            AT,
            Some("L"),
            "Said so",
        );
        check(
            "Nov 22 16:35:34 CET h1 aurora[17]: Said so",
            None,
            Some(1_795_361_734_000),
            None,
            "Said so",
        );
        for before in [
            "2026-11-22 15:35:34.175158 19470",
            "2026-11-22 15:35:34.175158 INFO 19470",
            "15:35:34.175158 19470",
        ] {
            let text = format!("{before} recover.cpp:468] Replica is in EMPTY status");
            let line = parse(&text, &clock());
            assert_eq!(
                (line.origin, line.message),
                (Some("recover.cpp:468"), "Replica is in EMPTY status"),
                "{before}"
            );
        }
        for (before, host) in [
            ("aurora-0 scheduler", Some("aurora-0")),
            ("prod aurora-1 scheduler", Some("aurora-1")),
            ("it said", None),
        ] {
            assert_eq!(
                parse(
                    &format!("{before} W1122 15:35:34.175 [main, L] x"),
                    &clock()
                )
                .host,
                host,
                "{before}"
            );
        }
        assert_eq!(
            parse("Nov 22 15:35:34 CST h1 aurora[17]: x", &clock())
                .zone
                .map(|zone| zone.abbreviation),
            Some("CST")
        );
        assert_eq!(
            parse("Nov 22 15:35:34 WEST aurora[17]: x", &clock()).host,
            Some("WEST")
        );
        check(
            "<13>Nov 22 15:35:34 h1 aurora[17]: Said so",
            None,
            Some(1_795_361_734_000),
            None,
            "Said so",
        );
        check(
            "2026-11-22T16:35:34.175+0100 h1 aurora[17]: Said so",
            None,
            AT,
            None,
            "Said so",
        );
        check(
            "    @     0x56179fcd621d  google::LogMessage::Fail()",
            None,
            None,
            None,
            "    @     0x56179fcd621d  google::LogMessage::Fail()",
        );
        // This would be after now, so it is from last year.
        check(
            "I1231 00:00:00.000 [main, L] x",
            Some('I'),
            Some(1_767_139_200_000),
            Some("L"),
            "x",
        );
        for invalid in [
            "",
            "I",
            "I1122",
            "I1399 99:99:99.1 1 a:1] x",
            "<",
            "Nov",
            "Nov 22 15:35:34",
            "I1122 15:35:34.1 [",
        ] {
            parse(invalid, &clock());
            classify_prefix(invalid.as_bytes());
            line_starts(invalid.as_bytes()).count();
        }
    }

    #[test]
    fn times_get_the_right_zone_offset_and_year() {
        let zone = TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").unwrap();
        let clock = LogClock {
            now_ms: 1_795_374_000_000,
            zone,
        };
        let at = |text: &str| {
            parse(text, &clock)
                .time_ms
                .map(|ms| jiff::Timestamp::from_millisecond(ms).unwrap().to_string())
        };
        let some = |text: &str| Some(text.to_owned());
        assert_eq!(
            at("I0701 12:00:00.000 [main, L] summer"),
            some("2026-07-01T10:00:00Z")
        );
        assert_eq!(
            at("I1101 12:00:00.000 [main, L] winter"),
            some("2026-11-01T11:00:00Z")
        );
        assert_eq!(
            at("I1025 02:30:00.000 [main, L] twice"),
            some("2026-10-25T00:30:00Z")
        );
        assert_eq!(
            at("I0329 02:30:00.000 [main, L] never"),
            some("2026-03-29T01:30:00Z")
        );
        assert_eq!(
            at("I0229 12:00:00.000 [main, L] leap day"),
            some("2024-02-29T11:00:00Z")
        );
        assert_eq!(
            at("2026-07-01T12:00:00 h1 aurora[1]: no zone"),
            some("2026-07-01T10:00:00Z")
        );
        assert_eq!(
            at("2026-07-01T12:00:00-05:30 h1 aurora[1]: zone"),
            some("2026-07-01T17:30:00Z")
        );
    }
}
