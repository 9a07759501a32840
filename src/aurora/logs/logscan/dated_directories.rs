//! Recognises directories that are named after days, as in daily collections of logs. They are not host names.

use std::path::{Component, Path, PathBuf};

use super::time::is_number;

/// The separators within a date.
const SEPARATORS: [char; 7] = ['-', '_', '.', ' ', ',', ':', '+'];
const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];
const WEEKDAYS: [&str; 7] = [
    "monday",
    "tuesday",
    "wednesday",
    "thursday",
    "friday",
    "saturday",
    "sunday",
];
/// The number of letters that identify a month or weekday.
const ABBREVIATION_LEN: usize = 3;

/// The names that count as a day.
#[derive(Clone, Copy)]
pub enum DateMatching {
    /// A date with its year.
    Strict,
    /// Also `Mar-01`, `03-01`, `day1` and `mon`, which can be names of hosts.
    Loose,
}

/// Returns a path without its dates: `logs/2026-03-01/aurora1`, `logs/2026/03/02/aurora1` and `logs/aurora1-20260303`
/// all become `logs/aurora1`.
pub fn strip_dates(path: &Path, days: DateMatching) -> PathBuf {
    let mut stripped = PathBuf::new();
    // The number of date parts in the directories right above: a year, a month, a day.
    let mut above = 0;
    for part in path.components() {
        let Component::Normal(name) = part else {
            stripped.push(part);
            continue;
        };
        let name = name.to_string_lossy();
        let continues_date = name.len() <= 2
            && matches!(
                (above, number(&name)),
                (1, Some(..=12)) | (2, Some(..=31)) | (3, Some(..=23))
            );
        above = if continues_date {
            above + 1
        } else if is_year(&name) {
            1
        } else {
            let rest = strip_date(&name, days);
            let is_month =
                rest.is_empty() && split_groups(&name).len() == 2 && name.starts_with("20");
            if !rest.is_empty() {
                stripped.push(rest);
            }
            if is_month { 2 } else { 0 }
        };
    }
    stripped
}

/// Removes the date from a name, with its separator. The result is empty if the name is a date.
fn strip_date(name: &str, days: DateMatching) -> String {
    let lower = name.to_ascii_lowercase();
    let parts = split_groups(&lower);
    if is_day_without_year(&parts, days) {
        return String::new();
    }
    for (at, &(from, _)) in parts.iter().enumerate() {
        let Some(len) = parts.get(at..).and_then(date_parts) else {
            continue;
        };

        // A time after the date belongs to it.
        let to = parts
            .iter()
            .skip(at + len)
            .find(|(_, part)| number(part).is_none() && !["t", "z", "h", "utc"].contains(part))
            .map_or(name.len(), |(to, _)| *to);
        let before = name.split_at(from).0.trim_end_matches(SEPARATORS);
        let after = name.split_at(to).1;
        return if before.is_empty() || after.is_empty() {
            format!("{before}{after}")
        } else {
            format!("{before}-{after}")
        };
    }
    name.to_owned()
}

/// Returns the groups of digits and letters in a name, each with its position.
fn split_groups(name: &str) -> Vec<(usize, &str)> {
    let mut parts = Vec::new();
    let mut rest = name;
    while let Some(kind) = rest.chars().next().map(char_kind) {
        let end = rest.find(|next| char_kind(next) != kind);
        let (part, after) = rest.split_at(end.unwrap_or(rest.len()));
        if !part.starts_with(SEPARATORS) {
            parts.push((name.len() - rest.len(), part));
        }
        rest = after;
    }
    parts
}

/// Returns whether this is a digit, and whether it is a separator.
fn char_kind(char: char) -> (bool, bool) {
    (char.is_ascii_digit(), SEPARATORS.contains(&char))
}

/// Returns how many of these parts are a date, if they begin with one.
fn date_parts(parts: &[(usize, &str)]) -> Option<usize> {
    match parts {
        [(_, digits), ..] if is_date_of_digits(digits) => Some(1),
        [(_, first), (_, second), (_, third), ..]
            if is_year(first) && is_month_and_day(second, third)
                || is_year(third) && is_month_and_day(first, second) =>
        {
            Some(3)
        }
        // A whole month.
        [(_, first), (_, second)] if is_year(first) && is_month(second) => Some(2),
        _ => None,
    }
}

/// Returns whether this is a date without separators, perhaps with a time: `20260301`, `01032026`, `202603011000`.
fn is_date_of_digits(text: &str) -> bool {
    let Some((start, end)) = text.split_at_checked(4) else {
        return false;
    };
    is_number(text)
        && (matches!(text.len(), 8 | 10 | 12 | 14) && is_year(start) && begins_with_day(end)
            || text.len() == 8 && is_year(end) && begins_with_day(start))
}

/// Returns whether the first four digits are a month and a day, in either order.
fn begins_with_day(digits: &str) -> bool {
    digits
        .get(..2)
        .zip(digits.get(2..4))
        .is_some_and(|(first, second)| is_month_and_day(first, second))
}

/// Returns whether a name is a day without a year.
fn is_day_without_year(parts: &[(usize, &str)], days: DateMatching) -> bool {
    match (parts, days) {
        ([(_, day)], DateMatching::Strict) => {
            WEEKDAYS.contains(day) || ["today", "yesterday"].contains(day)
        }
        ([(_, day)], DateMatching::Loose) => {
            is_day_without_year(parts, DateMatching::Strict) || is_named(&WEEKDAYS, day)
        }
        ([(_, first), (_, second)], DateMatching::Loose) => {
            is_month_and_day(first, second) || *first == "day" && number(second).is_some()
        }
        _ => false,
    }
}

/// Returns whether a text is one of these names, complete or abbreviated.
fn is_named(names: &[&str], text: &str) -> bool {
    text.len() >= ABBREVIATION_LEN && names.iter().any(|name| name.starts_with(text))
}

/// Returns whether this is a month and a day, in either order.
fn is_month_and_day(first: &str, second: &str) -> bool {
    is_month(first) && is_day_of_month(second) || is_day_of_month(first) && is_month(second)
}

fn is_day_of_month(text: &str) -> bool {
    text.len() <= 2 && matches!(number(text), Some(1..=31))
}

fn is_month(text: &str) -> bool {
    text.len() <= 2 && matches!(number(text), Some(1..=12)) || is_named(&MONTHS, text)
}

fn is_year(text: &str) -> bool {
    text.len() == 4 && matches!(number(text), Some(2009..2100))
}

fn number(text: &str) -> Option<u32> {
    text.parse().ok().filter(|_| is_number(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_are_stripped_from_directory_names() {
        for day in [
            "2026-03-01",
            "20260301",
            "01-03-2026",
            "03-31-2026",
            "01.03.2026",
            "01032026",
            "2026_03_01",
            "2026-3-1",
            "2026-03-01_10-00",
            "2026-03-01T10:00:00Z",
            "20260301-1000",
            "202603011000",
            "2026-03",
            "1-Mar-2026",
            "01Mar2026",
            "March 1, 2026",
            "2026/03/01",
            "2026-03/01",
            "2026/3/1/23",
            "Monday",
            "yesterday",
        ] {
            let path = |start: &str, end: &str| {
                strip_dates(&Path::new(start).join(day).join(end), DateMatching::Strict)
            };
            assert_eq!(
                path("/logs", "aurora1/log"),
                Path::new("/logs/aurora1/log"),
                "{day}"
            );
            assert_eq!(path("logs/aurora1", ""), Path::new("logs/aurora1"), "{day}");
        }
        for day in ["Mar-01", "mar1", "03-01", "31.12", "mon", "day1", "day-02"] {
            let path = Path::new("logs").join(day);
            assert_eq!(
                strip_dates(&path, DateMatching::Loose),
                Path::new("logs"),
                "{day}"
            );
            assert_eq!(strip_dates(&path, DateMatching::Strict), path, "{day}");
        }
        for (named, stripped) in [
            ("logs-2026-03-01", "logs"),
            ("aurora1.20260301", "aurora1"),
            ("2026-03-01_aurora1", "aurora1"),
            ("a-2026-03-01-b", "a-b"),
        ] {
            assert_eq!(
                strip_dates(Path::new(named), DateMatching::Strict),
                Path::new(stripped),
                "{named}"
            );
        }
    }

    #[test]
    fn host_names_are_not_mistaken_for_dates() {
        for host in [
            "aurora1",
            "aurora-1",
            "1/log",
            "03",
            "10.0.0.11",
            "ip-10-12-20-11",
            "192.168.20.26",
            "mars",
            "mars-01",
            "node-12-2",
            "rack3-04",
            "12345678",
            "h\u{fc}tte/\u{3b1}-1",
            "/var/log/aurora",
            "../x",
        ] {
            assert_eq!(
                strip_dates(Path::new(host), DateMatching::Loose),
                Path::new(host),
                "{host}"
            );
        }
    }
}
