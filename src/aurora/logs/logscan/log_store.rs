//! Extracts log lines from the output of log stores and services: a member of an object, with a time and a host.
//!
//! It knows journald, containers' `json-file`, Elasticsearch and Kibana, Logstash, Fluentd, Loki and Grafana, Google
//! Cloud, `CloudWatch`, Splunk and Graylog. In other formats it accepts any text that begins like a scheduler's line.

use jiff::{Timestamp, civil::DateTime, fmt::strtime};
use serde::Deserialize;
use serde_json::{Map, Value};

use super::{
    line::parse,
    summary::AmbiguousZone,
    time::{DAY_MS, LogClock, datetime_at, is_number},
    timestamp::{parse_month_name_cell, split_zone, with_zone},
};

/// The members that can contain the line, in the order of the search. They are in lower case, because some names
/// differ only in their case.
pub(super) const TEXT_KEYS: [&str; 16] = [
    "syslogmessage",
    "log_message",
    "logmessage",
    "message",
    "_raw",
    "log",
    "line",
    "textpayload",
    "@message",
    "msg",
    "event",
    "original",
    "text",
    "body",
    "content",
    "log message",
];
/// The members that can contain the time.
pub(super) const TIME_KEYS: [&str; 11] = [
    "timegenerated",
    "timegenerated [utc]",
    "__realtime_timestamp",
    "@timestamp",
    "timestamp",
    "_time",
    "time",
    "ts",
    "date",
    "eventtime",
    "receivetimestamp",
];
/// The members that can contain the host.
pub(super) const HOST_KEYS: [&str; 20] = [
    "_hostname",
    "hostname",
    "host",
    "host.name",
    "instance",
    "pod",
    "pod_name",
    "instance_name",
    "instance_id",
    "agent.hostname",
    "beat.hostname",
    "host_name",
    "syslog_hostname",
    "computer",
    "machine",
    "server",
    "node",
    "node_name",
    "kubernetes.pod_name",
    "kubernetes.pod.name",
];
/// Graylog's name for the host. In Splunk it is the file.
pub(super) const SOURCE_KEY: &str = "source";
/// The members in which Loki, Filebeat and Google Cloud store the host.
const LABEL_KEYS: [&str; 5] = ["stream", "labels", "agent", "beat", "resource"];
/// No line is more than a day newer than now, and few are older than a year.
const YEAR_MS: i64 = 366 * DAY_MS;
/// The possible times of logs: from September 2001, when they got thirteen digits, to 2100.
const PLAUSIBLE_MS: std::ops::Range<i64> = 1_000_000_000_000..4_102_444_800_000;
/// The deepest nesting of lines in such an object.
const DEPTH_MAX: usize = 12;

/// An extracted entry: one line, or a few that belong together.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct StoreEntry {
    /// Milliseconds since the epoch.
    pub time_ms: Option<i64>,
    pub host: Option<String>,
    /// `None` if it is missing: `journalctl` omits long lines.
    pub text: Option<String>,
    /// The number of its line in the file, counted from 1.
    pub line_number: u64,
    /// The text of its time, if that cannot be read.
    pub unparsed_time: Option<String>,
    /// The abbreviation of its time zone, if it has several meanings.
    pub zone: Option<AmbiguousZone>,
}

/// An ordinary entry of `journalctl`. It has some twenty other members, which are skipped.
#[derive(Deserialize)]
struct JournalEntry<'a> {
    #[serde(rename = "__REALTIME_TIMESTAMP")]
    time: &'a str,
    #[serde(rename = "_HOSTNAME")]
    host: String,
    #[serde(rename = "MESSAGE")]
    text: String,
}

/// A recovery reads many thousands of these. `None` for any line that needs the general search.
fn journal_entry(line: &str, clock: &LogClock) -> Option<StoreEntry> {
    let JournalEntry { time, host, text } = serde_json::from_str(line).ok()?;
    if !is_epoch(time) || host.is_empty() || text.trim_start().starts_with('{') {
        return None;
    }
    Some(StoreEntry {
        time_ms: Some(parse_time(time, clock)?),
        host: Some(host),
        text: Some(text),
        ..StoreEntry::default()
    })
}

/// Returns the entries in a line that consists of one or more objects.
pub(super) fn entries_in_line(line: &str, clock: &LogClock) -> Vec<StoreEntry> {
    if let Some(entry) = journal_entry(line, clock) {
        return vec![entry];
    }
    serde_json::from_str(line).map_or_default(|value| entries_in_value(&value, clock))
}

/// Returns the entries in a value.
pub(super) fn entries_in_value(value: &Value, clock: &LogClock) -> Vec<StoreEntry> {
    let mut entries = Vec::new();
    collect_entries(
        value,
        &StoreEntry::default(),
        clock,
        DEPTH_MAX,
        &mut entries,
    );
    entries
}

/// Returns whether a text is a host name, and not a file. It may include a group, as in `prod/s1`.
pub(super) fn may_be_host(text: &str) -> bool {
    !text.is_empty() && !text.starts_with('/')
}

/// Returns whether a value is a column of a table. Its rows are only known together with the other columns.
pub(super) fn is_column(value: &Value) -> bool {
    match value {
        Value::Object(members) => {
            members.get("name").is_some_and(Value::is_string)
                && members.get("values").is_some_and(Value::is_array)
        }
        Value::Array(cells) => {
            !cells.iter().any(|cell| cell.is_array() || cell.is_object())
                && loki_line(cells).is_none()
        }
        _ => false,
    }
}

/// Loki puts the line after its time in nanoseconds.
fn loki_line(cells: &[Value]) -> Option<(&Value, &str)> {
    match cells {
        [time @ Value::String(digits), Value::String(text), ..] if is_epoch(digits) => {
            Some((time, text))
        }
        _ => None,
    }
}

/// Returns the columns of Grafana's tables. Each is a list of cells, with its name in it or in a separate list.
fn columns(members: &Map<String, Value>) -> Option<Vec<(&str, &Vec<Value>)>> {
    if let Some(Value::Array(fields)) = members.get("fields") {
        return fields
            .iter()
            .map(|field| {
                Some((
                    field.get("name")?.as_str()?,
                    field.get("values")?.as_array()?,
                ))
            })
            .collect();
    }
    let names = members.get("schema")?.get("fields")?.as_array()?;
    let values = members.get("data")?.get("values")?.as_array()?;
    names
        .iter()
        .zip(values)
        .map(|(field, cells)| Some((field.get("name")?.as_str()?, cells.as_array()?)))
        .collect()
}

/// Returns the rows of such a table, each as an object.
fn rows(columns: &[(&str, &Vec<Value>)]) -> Vec<Value> {
    let count = columns
        .iter()
        .map(|(_, cells)| cells.len())
        .max()
        .unwrap_or_default();
    (0..count)
        .map(|at| {
            let cells = columns
                .iter()
                .filter_map(|(name, cells)| Some(((*name).to_owned(), cells.get(at)?.clone())));
            Value::Object(cells.collect())
        })
        .collect()
}

/// Returns the host from an object's members, or from its labels.
fn find_host(members: &Map<String, Value>) -> Option<String> {
    find_member(members, &HOST_KEYS, host_name).or_else(|| {
        LABEL_KEYS
            .iter()
            .filter_map(|label| members.get(*label)?.as_object())
            .find_map(|within| {
                find_member(within, &HOST_KEYS, host_name).or_else(|| {
                    find_member(within.get("labels")?.as_object()?, &HOST_KEYS, host_name)
                })
            })
    })
}

/// `outer` has the values from the objects around this value.
fn collect_entries(
    value: &Value,
    outer: &StoreEntry,
    clock: &LogClock,
    depth: usize,
    entries: &mut Vec<StoreEntry>,
) {
    let Some(depth) = depth.checked_sub(1) else {
        return;
    };
    match value {
        Value::Object(members) => {
            // Elasticsearch repeats the values outside of it.
            if let Some(source) = members.get("_source") {
                return collect_entries(source, outer, clock, depth, entries);
            }
            if let Some(columns) = columns(members) {
                return rows(&columns)
                    .iter()
                    .for_each(|row| collect_entries(row, outer, clock, depth, entries));
            }
            let time_ms =
                find_member(members, &TIME_KEYS, |value| time_ms(value, clock)).or(outer.time_ms);
            let host = find_host(members)
                .or_else(|| outer.host.clone())
                .or_else(|| {
                    find_member(members, &[SOURCE_KEY], host_name).filter(|name| may_be_host(name))
                });
            let zone = find_member(members, &TIME_KEYS, |value| {
                ambiguous_zone(value.as_str()?, clock)
            })
            .or_else(|| outer.zone.clone());
            let current = StoreEntry {
                time_ms,
                host,
                zone,
                ..StoreEntry::default()
            };
            match find_member(members, &TEXT_KEYS, line_text) {
                // An object of one program can be inside that of another.
                Some(text) => match serde_json::from_str::<Value>(&text) {
                    Ok(inner @ Value::Object(_)) => {
                        collect_entries(&inner, &current, clock, depth, entries);
                    }
                    _ => entries.push(StoreEntry {
                        text: Some(text),
                        ..current
                    }),
                },
                None if members.get("MESSAGE") == Some(&Value::Null) => entries.push(current),
                None => members
                    .values()
                    .for_each(|value| collect_entries(value, &current, clock, depth, entries)),
            }
        }
        Value::Array(items) => match loki_line(items) {
            Some((time, text)) => {
                entries.push(StoreEntry {
                    time_ms: time_ms(time, clock),
                    text: Some(text.to_owned()),
                    ..outer.clone()
                });
            }
            None => items
                .iter()
                .for_each(|value| collect_entries(value, outer, clock, depth, entries)),
        },
        Value::String(text) if parse(text, clock).level.is_some() => {
            entries.push(StoreEntry {
                text: Some(text.clone()),
                ..outer.clone()
            });
        }
        _ => {}
    }
}

/// Returns the first member with one of these names that can be read.
fn find_member<T>(
    members: &Map<String, Value>,
    names: &[&str],
    read: impl Fn(&Value) -> Option<T>,
) -> Option<T> {
    names.iter().find_map(|candidate| {
        let mut named = members
            .iter()
            .filter(|(name, _)| name.eq_ignore_ascii_case(candidate));
        named.find_map(|(_, value)| read(value))
    })
}

fn line_text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Array(items) => match items.as_slice() {
            [Value::String(only)] => Some(only.clone()),
            [Value::Number(_), ..] => {
                // If the bytes are not UTF-8, they are numbers.
                let bytes: Vec<u8> = items
                    .iter()
                    .filter_map(|byte| u8::try_from(byte.as_u64()?).ok())
                    .collect();
                Some(String::from_utf8_lossy(&bytes).into_owned())
            }
            _ => None,
        },
        _ => None,
    }
}

fn host_name(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()).filter(|text| !text.is_empty()),
        Value::Object(members) => members.get("name").and_then(host_name),
        Value::Array(items) => items.first().and_then(host_name),
        _ => None,
    }
}

fn is_epoch(text: &str) -> bool {
    text.len() >= 9 && is_number(text)
}

fn time_ms(value: &Value, clock: &LogClock) -> Option<i64> {
    match value {
        Value::String(text) => parse_time(text, clock),
        Value::Number(number) => epoch_to_ms(number.as_f64()?),
        Value::Array(items) => time_ms(items.first()?, clock),
        _ => None,
    }
}

/// Converts a number of seconds, milliseconds, microseconds or nanoseconds since the epoch to milliseconds.
fn epoch_to_ms(number: f64) -> Option<i64> {
    let ms = match number {
        1e17.. => number / 1e6,
        1e14.. => number / 1e3,
        1e11.. => number,
        1e8.. => number * 1e3,
        _ => return None,
    };
    // Other long numbers are ids.
    Some(ms as i64).filter(|ms| PLAUSIBLE_MS.contains(ms))
}

/// Returns the abbreviation of a time zone, if it has several meanings.
pub(super) fn ambiguous_zone(text: &str, clock: &LogClock) -> Option<AmbiguousZone> {
    let (_, word) = split_zone(text, clock)?;
    with_zone(DateTime::default(), word, clock)?
        .zone
        .map(AmbiguousZone::from)
}

/// Parses a time in the format of a log store.
pub(super) fn parse_time(text: &str, clock: &LogClock) -> Option<i64> {
    let text = text.trim();
    if let Some(wall) = spreadsheet_serial(text) {
        return clock.to_epoch_ms(wall);
    }
    if is_epoch(&text.replacen('.', "", 1)) {
        return epoch_to_ms(text.parse().ok()?);
    }
    let (text, zone) = split_zone(text, clock).unwrap_or((text, ""));
    if let Ok(at) = text.parse::<Timestamp>() {
        return Some(at.as_millisecond());
    }
    let wall = text
        .parse::<DateTime>()
        .ok()
        // The format of Kibana.
        .or_else(|| parse_as("%b %d, %Y @ %H:%M:%S%.f", text))
        .or_else(|| parse_spreadsheet_time(text, clock))
        .or_else(|| parse_month_name_cell(text))?;
    with_zone(wall, zone, clock).map(|stamp| stamp.ms)
}

fn parse_as(format: &str, text: &str) -> Option<DateTime> {
    strtime::parse(format, text).ok()?.to_datetime().ok()
}

/// Reads a time whose cell in a spreadsheet lost its format: days since the end of 1899.
fn spreadsheet_serial(text: &str) -> Option<DateTime> {
    let days: f64 = text.replacen(',', ".", 1).parse().ok()?;
    // From 2000 to 2100, and never exactly at midnight, because a whole number can be anything.
    if !(36_526.0..73_051.0).contains(&days) || days.fract() == 0.0 {
        return None;
    }
    datetime_at(
        jiff::civil::date(1899, 12, 30),
        (days * DAY_MS as f64).round() as i64,
    )
}

/// Reads a time as spreadsheets write it: `12/20/2026 02:27:52 PM`, `20/12/2026 14:27:52`, `20.12.26 14:27`. If the
/// order of day and month is unclear, AM or PM means that the month comes first. Otherwise only an order counts that
/// gives a date within the last year.
pub(super) fn parse_spreadsheet_time(text: &str, clock: &LogClock) -> Option<DateTime> {
    let text = text.replace(", ", " ");
    let (date, time) = text.split_once(' ')?;
    let dotted = date.contains('.');
    let date = date.trim_end_matches('.').replace('.', "/");
    let has_am_pm = time.ends_with(['M', 'm']);
    let orders: &[&str] = match date.split('/').map(str::len).collect::<Vec<_>>().as_slice() {
        [4, _, _] => &["%Y/%m/%d"],
        [_, _, 4] if dotted => &["%d/%m/%Y"],
        [_, _, 4] if has_am_pm => &["%m/%d/%Y", "%d/%m/%Y"],
        [_, _, 4] => &["%d/%m/%Y", "%m/%d/%Y"],
        [_, _, 2] if dotted => &["%d/%m/%y"],
        [_, _, 2] if has_am_pm => &["%m/%d/%y", "%d/%m/%y"],
        [_, _, 2] => &["%d/%m/%y", "%m/%d/%y", "%y/%m/%d"],
        _ => return None,
    };
    let times: &[&str] = if has_am_pm {
        &["%I:%M:%S %p", "%I:%M %p"]
    } else {
        &["%H:%M:%S%.f", "%H:%M"]
    };
    let text = format!("{date} {time}");
    let mut candidates: Vec<DateTime> = orders
        .iter()
        .filter_map(|order| {
            times
                .iter()
                .find_map(|time| parse_as(&format!("{order} {time}"), &text))
        })
        .collect();
    candidates.dedup();
    if has_am_pm || candidates.len() < 2 {
        return candidates.first().copied();
    }
    candidates.retain(|wall| {
        let ms = clock.to_epoch_ms(*wall).unwrap_or(i64::MIN);
        (clock.now_ms - YEAR_MS..=clock.now_ms + DAY_MS).contains(&ms)
    });
    candidates.pop().filter(|_| candidates.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    const AT: i64 = 1_795_361_734_175;

    fn clock() -> LogClock {
        LogClock::fixed(AT + 86_400_000, 0)
    }

    #[test]
    fn the_json_format_of_every_log_store_is_parsed() {
        let of = |host: Option<&str>, text: &str| StoreEntry {
            time_ms: Some(AT),
            host: host.map(str::to_owned),
            text: Some(text.to_owned()),
            ..StoreEntry::default()
        };
        for (line, expected) in [
            // journald
            (
                r#"{"__REALTIME_TIMESTAMP":"1795361734175000","_HOSTNAME":"h1","MESSAGE":"Said so"}"#,
                of(Some("h1"), "Said so"),
            ),
            (
                r#"{"__REALTIME_TIMESTAMP":"1795361734175000","MESSAGE":[72,105,255]}"#,
                of(None, "Hi\u{fffd}"),
            ),
            (
                r#"{"_PID":"7","MESSAGE":"{\"log\":\"Said so\"}","_HOSTNAME":"h1","__REALTIME_TIMESTAMP":"1795361734175000"}"#,
                of(Some("h1"), "Said so"),
            ),
            // A container's log line, alone and wrapped by Fluentd.
            (
                r#"{"log":"Said so\n","stream":"stderr","time":"2026-11-22T15:35:34.175158999Z"}"#,
                of(None, "Said so\n"),
            ),
            (
                r#"{"@timestamp":"2026-11-22T15:35:34.175Z","message":"{\"log\":\"Said so\",\"stream\":\"stderr\"}"}"#,
                of(None, "Said so"),
            ),
            // Logstash; Elasticsearch, which repeats some values; Filebeat, whose `log` is an object.
            (
                r#"{"@timestamp":"2026-11-22T15:35:34.175Z","host":"h1","message":"Said so"}"#,
                of(Some("h1"), "Said so"),
            ),
            (
                r#"{"hits":{"hits":[{"_index":"i","_source":{"@timestamp":"2026-11-22T15:35:34.175Z","host":{"name":"h1"},"log":{"offset":1},"message":"Said so"},"fields":{"message":["Said so"]}}]}}"#,
                of(Some("h1"), "Said so"),
            ),
            (
                r#"{"fields":{"@timestamp":["2026-11-22T15:35:34.175Z"],"message":["Said so"]}}"#,
                of(None, "Said so"),
            ),
            // Loki, from its API, its command and Grafana.
            (
                r#"{"status":"success","data":{"result":[{"stream":{"host":"h1"},"values":[["1795361734175000000","Said so"]]}]}}"#,
                of(Some("h1"), "Said so"),
            ),
            (
                r#"{"labels":{"job":"a"},"line":"Said so","timestamp":"2026-11-22T16:35:34.175+01:00"}"#,
                of(None, "Said so"),
            ),
            // Google Cloud, CloudWatch, Splunk.
            (
                r#"{"textPayload":"Said so","timestamp":"2026-11-22T15:35:34.175Z","resource":{"type":"x"}}"#,
                of(None, "Said so"),
            ),
            (
                r#"{"jsonPayload":{"message":"Said so"},"timestamp":"2026-11-22T15:35:34.175Z"}"#,
                of(None, "Said so"),
            ),
            (
                r#"{"textPayload":"Said so","timestamp":"2026-11-22T15:35:34.175Z","resource":{"labels":{"pod_name":"h1"}}}"#,
                of(Some("h1"), "Said so"),
            ),
            (
                r#"{"@timestamp":"2026-11-22T15:35:34.175Z","agent":{"hostname":"h1"},"message":"Said so"}"#,
                of(Some("h1"), "Said so"),
            ),
            (
                r#"{"events":[{"timestamp":1795361734175,"message":"Said so"}]}"#,
                of(None, "Said so"),
            ),
            (
                r#"{"result":{"_raw":"Said so","_time":"2026-11-22 15:35:34.175 UTC","host":"h1"}}"#,
                of(Some("h1"), "Said so"),
            ),
            // Graylog; in Splunk, this member is a file.
            (
                r#"{"timestamp":"2026-11-22T15:35:34.175Z","source":"h1","message":"Said so"}"#,
                of(Some("h1"), "Said so"),
            ),
            (
                r#"{"result":{"_raw":"Said so","_time":"2026-11-22 15:35:34.175 UTC","source":"/var/log/a.log"}}"#,
                of(None, "Said so"),
            ),
            // An unknown format, with a line of a scheduler.
            (
                r#"{"timestamp":"2026-11-22T15:35:34.175Z","what":"I1122 15:35:34.175 [main, L] Said so"}"#,
                of(None, "I1122 15:35:34.175 [main, L] Said so"),
            ),
        ] {
            assert_eq!(entries_in_line(line, &clock()), [expected], "{line}");
        }
        let long = r#"{"__REALTIME_TIMESTAMP":"1795361734175000","MESSAGE":null}"#;
        assert_eq!(
            entries_in_line(long, &clock()),
            [StoreEntry {
                time_ms: Some(AT),
                ..StoreEntry::default()
            }]
        );
        for nothing in [
            "{}",
            "[]",
            "{",
            "7",
            r#"{"took":5,"hits":{"total":0,"hits":[]}}"#,
        ] {
            assert_eq!(entries_in_line(nothing, &clock()), [], "{nothing}");
        }
    }

    #[test]
    fn times_are_read_as_stores_write_them() {
        for text in [
            "2026-11-22T15:35:34.175Z",
            "2026-11-22 15:35:34.175 UTC",
            "2026-11-22 16:35:34.175 CET",
            "Nov 23, 2026 @ 00:35:34.175 JST",
            "2026-11-22T17:05:34.175+01:30",
            "2026-11-22 15:35:34.175",
            "Nov 22, 2026 @ 15:35:34.175",
            "11/22/2026 15:35:34.175",
            "22/11/2026 15:35:34.175",
            "22.11.2026 15:35:34.175",
            "1795361734.175",
            "1795361734175",
            "1795361734175000",
            "1795361734175000000",
        ] {
            assert_eq!(parse_time(text, &clock()), Some(AT), "{text}");
        }
        // Months in spreadsheets, and times that lost their format.
        for text in [
            "22-Nov-2026 15:35:34",
            "22 Nov 2026 15:35:34",
            "22-Nov-26 15:35:34",
            "Nov 22, 2026 3:35:34 PM",
            "46348.6496990741",
            "46348,6496990741",
        ] {
            assert_eq!(parse_time(text, &clock()), Some(AT - 175), "{text}");
        }
        assert_eq!(parse_time("46348", &clock()), None);
        assert_eq!(
            parse_time("11/22/2026 03:35:34 PM", &clock()),
            Some(AT - 175)
        );
        assert_eq!(
            parse_time("1/2/2026 03:35:34 PM", &clock()),
            Some(1_767_368_134_000)
        );
        // Years with two digits, in three orders.
        for text in [
            "22.11.26 15:35:34",
            "22/11/26 15:35:34",
            "11/22/26 15:35:34",
            "26/11/22 15:35:34",
            "11/22/26 3:35:34 PM",
        ] {
            assert_eq!(parse_time(text, &clock()), Some(AT - 175), "{text}");
        }
        // The first date is unclear: it is in January or February. The second can only be 12 October, because 10
        // December is still to come.
        assert_eq!(parse_time("1/2/2026 15:35:34", &clock()), None);
        assert_eq!(
            parse_time("10/12/2026 15:35:34", &clock()),
            Some(1_791_819_334_000)
        );
        assert_eq!(parse_time("yesterday", &clock()), None);
    }
}
