//! Groups the files of a rotated log by their names, and sorts them by age.

use std::cmp::Reverse;

use super::time::is_number;

/// The age of a file of a rotated log. Files with a date come first, in order, then those with a number from the
/// highest down, then the current one.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum RotationAge {
    /// Rotated on a day.
    Dated(String),
    /// Rotated this many times.
    Numbered(Reverse<u32>),
    /// A copy that a person or program made: `aurora.log.old`. It may be a copy of the current file.
    Copy,
    /// The current file.
    Current,
}

/// The endings of compressed logs.
const COMPRESSED_SUFFIXES: [&str; 4] = [".gz", ".xz", ".bz2", ".zst"];

/// Returns the name of a log before it was compressed. Returns `None` if the name is not that of a compressed log.
pub fn strip_compression_suffix(name: &str) -> Option<&str> {
    COMPRESSED_SUFFIXES
        .iter()
        .find_map(|end| name.strip_suffix(end))
}

/// Names of copies next to the current file.
const COPY_SUFFIXES: [&str; 7] = ["old", "bak", "backup", "prev", "previous", "orig", "save"];
/// The severities in the names of glog's files. Each file also has the lines of the higher severities.
const SEVERITIES: [&str; 4] = [".INFO", ".WARNING", ".ERROR", ".FATAL"];
const LOG_SUFFIX: &str = ".log";

/// The current file of svlogd or multilog. The names of rotated files are times.
pub const SVLOGD_CURRENT: &str = "current";
/// Other files that those programs keep next to their logs.
const SVLOGD_FILES: [&str; 5] = ["lock", "state", "newstate", "status", "config"];

/// Returns whether a file in a directory of logs can be a log, by its name.
pub fn may_be_log(name: &str) -> bool {
    !name.starts_with('.') && !SVLOGD_FILES.contains(&name)
}

/// Returns the name that all files of a rotated log share, and the file's age. Compressed files are included.
pub fn parse_rotated_name(name: &str) -> (String, RotationAge) {
    let plain = strip_compression_suffix(name).unwrap_or(name);
    // @400000006b27e34026c8a854.s, or .u if its writer crashed: seconds and nanoseconds in hex.
    if let Some(rest) = plain.strip_prefix('@')
        && let Some(time) = rest.split('.').next()
        && time.len() == 24
        && time.bytes().all(|byte| byte.is_ascii_hexdigit())
    {
        return (
            SVLOGD_CURRENT.to_owned(),
            RotationAge::Dated(time.to_owned()),
        );
    }
    let plain = plain
        .strip_suffix(".txt")
        .filter(|name| name.contains(LOG_SUFFIX))
        .unwrap_or(plain);
    // NAME.HOST.USER.log.INFO.20261122-153534.17
    if let Some((at, severity)) = find_severity(plain) {
        let (base, started) = plain.split_at(at + severity.len());
        return (
            base.to_owned(),
            sortable_date(started.trim_start_matches('.'))
                .map_or(RotationAge::Current, RotationAge::Dated),
        );
    }
    // aurora.log.2026-11-22, aurora.log-20261122-153534
    if let Some((base, age)) = split_date_or_copy(plain) {
        return (base.to_owned(), age);
    }
    // Names that keep their ending: aurora.2026-11-22.0.log, aurora.1.log, aurora-old.log
    if let Some((base, age)) = plain.strip_suffix(LOG_SUFFIX).and_then(age_before_ending) {
        return (format!("{base}{LOG_SUFFIX}"), age);
    }
    // aurora.log.10.0.0.11 belongs to a host.
    let parts: Vec<&str> = plain.rsplit('.').take(4).collect();
    if parts.len() == 4 && parts.iter().all(|part| part.parse::<u8>().is_ok()) {
        return (plain.to_owned(), RotationAge::Current);
    }
    if let Some((base, end)) = plain.rsplit_once(['.', '-'])
        && !base.is_empty()
        && is_number(end)
    {
        return match end.parse() {
            Ok(number) if end.len() < 8 => {
                (base.to_owned(), RotationAge::Numbered(Reverse(number)))
            }
            _ => (base.to_owned(), RotationAge::Dated(end.to_owned())),
        };
    }
    (plain.to_owned(), RotationAge::Current)
}

/// Returns the age at the end of a name without `.log`, and the text before it.
fn age_before_ending(stem: &str) -> Option<(&str, RotationAge)> {
    if let Some(split) = split_date_or_copy(stem) {
        return Some(split);
    }
    let (base, number) = stem.rsplit_once('.')?;
    // After a digit, it is a part of an address.
    let is_age = base.ends_with(|last: char| last.is_ascii_alphabetic()) && number.len() <= 3;
    let number = number.parse().ok().filter(|_| is_age)?;
    Some((base, RotationAge::Numbered(Reverse(number))))
}

/// Splits a name that ends with a date or with the mark of a copy.
fn split_date_or_copy(name: &str) -> Option<(&str, RotationAge)> {
    split_date(name).or_else(|| Some((strip_copy_suffix(name)?, RotationAge::Copy)))
}

/// Returns the name of the copied file, if this is the name of a copy: `aurora.log.old`, `aurora.log~`.
fn strip_copy_suffix(name: &str) -> Option<&str> {
    let base = name.strip_suffix('~').or_else(|| {
        let (base, end) = name.rsplit_once(['.', '-', '_'])?;
        COPY_SUFFIXES
            .contains(&end.to_ascii_lowercase().as_str())
            .then_some(base)
    });
    base.filter(|base| !base.is_empty())
}

/// Returns the name before the date at its end, and that date.
fn split_date(name: &str) -> Option<(&str, RotationAge)> {
    let from = name
        .trim_end_matches(|letter: char| letter.is_ascii_digit() || "-_.T".contains(letter))
        .len();
    let end = name.get(from..)?;
    // The date begins after a separator. The text before it may be a number in the name.
    let (at, date) = end
        .match_indices(['.', '-', '_'])
        .find_map(|(at, _)| Some((from + at, sortable_date(end.get(at + 1..)?)?)))?;
    (at > 0).then_some((name.get(..at)?, RotationAge::Dated(date)))
}

/// Parses `20261122` or `2026-11-22`, with a time or a number after it, and returns a form that can be sorted.
fn sortable_date(text: &str) -> Option<String> {
    let mut groups = text
        .split(|letter: char| !letter.is_ascii_digit())
        .filter(|group| !group.is_empty());
    let mut date = String::new();
    while date.len() < 8 {
        date.push_str(groups.next()?);
    }
    let month_and_day: u32 = date.get(4..)?.parse().ok()?;
    let is_date = date.len() == 8
        && text.starts_with("20")
        && (1..=12).contains(&(month_and_day / 100))
        && (1..=31).contains(&(month_and_day % 100));
    is_date.then(|| groups.fold(date.clone(), |date, group| format!("{date}.{group:0>9}")))
}

/// Returns the name of the glog file that has the lines of every severity, and thus all lines of this file.
pub fn glog_info_name(name: &str) -> Option<String> {
    let (at, _) = find_severity(name).filter(|(_, severity)| *severity != SEVERITIES[0])?;
    Some(format!("{}{}", name.get(..at)?, SEVERITIES[0]))
}

/// Returns the severity in the name of a glog file, and its position.
fn find_severity(name: &str) -> Option<(usize, &'static str)> {
    SEVERITIES
        .into_iter()
        .find_map(|severity| Some((name.find(severity)?, severity)))
}

/// Returns the part of a path that all files of a rotated log share. Other names, such as `aurora-1`, do not change.
pub(super) fn rotation_base(path: &str) -> &str {
    if !path.contains(".log") && !path.contains(".INFO") {
        return path;
    }
    let (set, _) = parse_rotated_name(path);
    // If the date is in the middle, the part before it is shared.
    let shared = if path.starts_with(&set) {
        set.as_str()
    } else {
        set.strip_suffix(LOG_SUFFIX).unwrap_or(&set)
    };
    path.get(..shared.len()).unwrap_or(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rotated_sets_are_in_order() {
        let mut names = [
            "a.log",
            "a.log.1",
            "a.log.10.xz",
            "a.log.2.zst",
            "a.log-20261121.bz2",
            "a.log.2026-11-22",
        ];
        names.sort_by_key(|name| parse_rotated_name(name));
        let expected = [
            "a.log-20261121.bz2",
            "a.log.2026-11-22",
            "a.log.10.xz",
            "a.log.2.zst",
            "a.log.1",
            "a.log",
        ];
        assert_eq!(names, expected);
        let mut names = [
            "current",
            "@400000006b27e65133f00f04.u",
            "@400000006b27e44f2d4c179c.s",
        ];
        names.sort_by_key(|name| parse_rotated_name(name));
        assert_eq!(
            names,
            [
                "@400000006b27e44f2d4c179c.s",
                "@400000006b27e65133f00f04.u",
                "current"
            ]
        );
        assert_eq!(
            [
                may_be_log("current"),
                may_be_log("a.log"),
                may_be_log("lock"),
                may_be_log(".x")
            ],
            [true, true, false, false]
        );
        // Names of one log of one host.
        let mut names = [
            "a.log",
            "a.log.1",
            "a.1.log",
            "a.2.log",
            "a.log.2026-11-22",
            "a.2026-11-21.0.log",
            "a.2026-11-21.1.log",
            "a_20261120.log",
            "a.log.20261123-160000",
            "a.log.old",
            "a-old.log",
            "a.log~",
            "a.log.1.txt",
        ];
        assert!(
            names
                .iter()
                .all(|name| parse_rotated_name(name).0 == "a.log"),
            "{:?}",
            names.map(parse_rotated_name)
        );
        names.sort_by_key(|name| parse_rotated_name(name).1);
        let first = [
            "a_20261120.log",
            "a.2026-11-21.0.log",
            "a.2026-11-21.1.log",
            "a.log.2026-11-22",
            "a.log.20261123-160000",
        ];
        assert_eq!(names[..5], first);
        assert_eq!(
            (names[12], parse_rotated_name("a.log.old").1),
            ("a.log", RotationAge::Copy)
        );
        let glog = "s.h1.aurora.log.INFO.20261122-153534.17";
        assert_eq!(
            parse_rotated_name(glog),
            (
                "s.h1.aurora.log.INFO".to_owned(),
                RotationAge::Dated("20261122.000153534.000000017".to_owned())
            )
        );
        assert_eq!(
            glog_info_name(&glog.replace("INFO", "ERROR")).as_deref(),
            Some("s.h1.aurora.log.INFO")
        );
        assert_eq!(glog_info_name(glog), None);
        // Names of hosts.
        for name in [
            "aurora1.log",
            "aurora-1.log",
            "10.0.0.1.log",
            "s.10.0.0.2.log",
            "h2.example.log",
            "a.log.10.0.0.11",
        ] {
            assert_eq!(
                parse_rotated_name(name),
                (name.to_owned(), RotationAge::Current)
            );
        }
        for unusual in ["", ".gz", ".1", "1", "-", "node3.b.log", "ü.1"] {
            parse_rotated_name(unusual);
        }
    }
}
