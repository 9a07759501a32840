//! Reads the time before a line or in a cell, with its zone.

use jiff::{civil::DateTime, tz::TimeZone};

use super::{
    log_store::parse_spreadsheet_time,
    summary::AmbiguousZone,
    time::{LogClock, datetime_at, iso_time, month_number, time_of_day},
};
use text::units::zone_word::{self, AbbreviationOffset};

const HALF_DAY_MS: i64 = 12 * 3_600_000;

const WEEKDAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];

/// A moment, and whether it is certain.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ZonedTime<'a> {
    /// Milliseconds since the epoch.
    pub ms: i64,
    /// Its time zone, if the abbreviation has several meanings.
    pub zone: Option<AmbiguousZoneRef<'a>>,
}

/// The short name of several zones: `CST`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AmbiguousZoneRef<'a> {
    /// As it was written.
    pub abbreviation: &'a str,
    /// True if the host's own zone is one of them. Otherwise the time was still read in the host's zone.
    pub is_resolved: bool,
}

impl From<AmbiguousZoneRef<'_>> for AmbiguousZone {
    fn from(
        AmbiguousZoneRef {
            abbreviation: word,
            is_resolved: settled,
        }: AmbiguousZoneRef<'_>,
    ) -> Self {
        Self {
            word: word.to_owned(),
            settled,
        }
    }
}

impl ZonedTime<'_> {
    /// Returns whether the moment is uncertain.
    pub fn is_ambiguous(&self) -> bool {
        self.zone.is_some_and(|zone| !zone.is_resolved)
    }
}

/// Combines a local time with the word after it, which may be a time zone.
pub(super) fn with_zone<'a>(
    wall: DateTime,
    word: &'a str,
    clock: &LogClock,
) -> Option<ZonedTime<'a>> {
    let (zone, settled) = match zone_word::parse(word, &clock.zone) {
        Some(AbbreviationOffset::Unique(offset)) => (&TimeZone::fixed(offset), None),
        Some(AbbreviationOffset::FromHostZone(offset)) => (&TimeZone::fixed(offset), Some(true)),
        Some(AbbreviationOffset::Ambiguous) => (&clock.zone, Some(false)),
        None => (&clock.zone, None),
    };
    Some(ZonedTime {
        ms: zone.to_timestamp(wall).ok()?.as_millisecond(),
        zone: settled.map(|settled| AmbiguousZoneRef {
            abbreviation: word,
            is_resolved: settled,
        }),
    })
}

/// Parses the time at the beginning of a line of an unknown format, with or without a zone: `2026-11-22 15:35:34,175`,
/// `22.11.2026 15:35:34`, `Sun 2026-11-22 15:35:34 CET` from journald, `[Sun Nov 22 15:35:34 CST 2026]` from `date`.
pub(super) fn parse_leading_time<'a>(text: &'a str, clock: &LogClock) -> Option<ZonedTime<'a>> {
    let text = text.trim_start_matches(['[', '(', '"']);
    let text = match text.split_once(' ') {
        Some((day, rest)) if WEEKDAYS.contains(&day.trim_end_matches([',', '.'])) => rest,
        _ => text,
    };
    parse_numeric_date(text, clock)
        .or_else(|| parse_iso(text, clock))
        .or_else(|| parse_month_name(text).and_then(|(wall, zone)| with_zone(wall, zone, clock)))
}

/// Reads the time in the format of `journalctl --output=short-full`: a weekday, a date, a time and a zone.
pub(super) fn parse_short_full<'a>(
    text: &'a str,
    clock: &LogClock,
) -> Option<(ZonedTime<'a>, &'a str)> {
    let mut words = text.splitn(5, ' ');
    let (day, date) = (words.next()?, words.next()?);
    let is_full = WEEKDAYS.contains(&day) && date.len() == 10 && date.split('-').count() == 3;
    if !is_full {
        return None;
    }
    Some((parse_leading_time(text, clock)?, words.nth(2)?))
}

/// 20.12.2026 14:30:38, 12/20/26 14:30:38
fn parse_numeric_date<'a>(text: &'a str, clock: &LogClock) -> Option<ZonedTime<'a>> {
    let (date, rest) = text
        .split_once(' ')
        .filter(|(date, _)| date.starts_with(|first: char| first.is_ascii_digit()))?;
    let (time, rest) = first_word(rest);
    if date.split(['.', '/']).count() != 3 || !time.contains(':') {
        return None;
    }
    let (meridiem, rest) = split_meridiem(rest);
    let meridiem = meridiem.map_or_default(|meridiem| format!(" {meridiem}"));
    let wall = parse_spreadsheet_time(
        &format!("{date} {}{meridiem}", time.replace(',', ".")),
        clock,
    )?;
    with_zone(wall, first_word(rest).0, clock)
}

/// 2026-11-22 15:35:34,175, with a `T` or a space, or with an offset from UTC.
fn parse_iso<'a>(text: &'a str, clock: &LogClock) -> Option<ZonedTime<'a>> {
    let (date, rest) = text
        .split_at_checked(10)
        .filter(|(date, _)| date.split('-').count() == 3)?;
    let (time, rest) = rest.get(1..)?.split_at_checked(8)?;
    let fraction = rest
        .strip_prefix(['.', ','])
        .map_or(0, |rest| 1 + leading_digits(rest));
    let (fraction, rest) = rest.split_at_checked(fraction)?;
    let is_offset = rest.starts_with(['+', '-']) && leading_digits(rest.get(1..)?) >= 2;
    let offset = if rest.starts_with('Z') {
        1
    } else {
        rest.find(' ').filter(|_| is_offset).unwrap_or(0)
    };
    let (offset, rest) = rest.split_at_checked(offset)?;
    let (meridiem, rest) = split_meridiem(rest);
    let shift_ms = meridiem_shift_ms(meridiem, time.get(..2))?;
    if !offset.is_empty() {
        let (ms, _) = iso_time(&format!("{date}T{time}{fraction}{offset} "), clock)?;
        return Some(ZonedTime {
            ms: ms + shift_ms,
            zone: None,
        });
    }
    let wall = datetime_at(
        date.parse().ok()?,
        time_of_day(&format!("{time}{fraction}"))?,
    )?;
    let mut stamp = with_zone(wall, first_word(rest).0, clock)?;
    stamp.ms += shift_ms;
    Some(stamp)
}

fn leading_digits(text: &str) -> usize {
    text.bytes().take_while(u8::is_ascii_digit).count()
}

/// Parses a time in a cell with the name of the month: `22-Nov-2026 15:35`.
pub(super) fn parse_month_name_cell(text: &str) -> Option<DateTime> {
    parse_month_name(&text.replace('-', " ")).map(|(wall, _)| wall)
}

/// Parses a time with the name of the month, and returns the word after it: `Nov 22 15:35:34 CST 2026`,
/// `Nov 22 03:35:34 PM CST 2026`, `22 Nov 2026 15:35:34 CST`.
fn parse_month_name(text: &str) -> Option<(DateTime, &str)> {
    let (first, rest) = first_word(text);
    let (second, rest) = first_word(rest);
    let (month, day) = month_number(first)
        .map(|month| (month, second))
        .or_else(|| Some((month_number(second)?, first)))?;
    let (before, after) = first_word(rest);
    let (before, rest) = if before.contains(':') {
        (None, rest)
    } else {
        (
            Some(parse_year(before).or_else(|| parse_short_year(before))?),
            after,
        )
    };
    let (time, rest) = first_word(rest);
    let (meridiem, rest) = split_meridiem(rest);
    let (zone, after) = first_word(rest);
    // Without a zone, the year is at this place.
    let is_zone = zone.contains('/') || !zone.contains(char::is_lowercase);
    let year = before
        .or_else(|| parse_year(zone))
        .or_else(|| parse_year(first_word(after).0).filter(|_| is_zone))?;
    let date = jiff::civil::Date::new(year, month, day.parse().ok()?).ok()?;
    let time = if time.matches(':').count() == 1 {
        format!("{time}:00")
    } else {
        time.to_owned()
    };
    let shift_ms = meridiem_shift_ms(meridiem, time.split(':').next())?;
    Some((datetime_at(date, time_of_day(&time)? + shift_ms)?, zone))
}

/// Parses a year at the beginning of a text.
fn parse_year(text: &str) -> Option<i16> {
    text.get(..4)?
        .parse::<i16>()
        .ok()
        .filter(|year| (2001..2100).contains(year))
}

/// Parses a year of two digits.
fn parse_short_year(text: &str) -> Option<i16> {
    Some(2000 + text.parse::<i16>().ok().filter(|_| text.len() == 2)?)
}

/// Returns the first word without a closing bracket, and the rest.
fn first_word(text: &str) -> (&str, &str) {
    let text = text.trim_start();
    let (word, rest) = text.split_once(' ').unwrap_or((text, ""));
    (word.trim_end_matches([']', ')', ',', ':', '"']), rest)
}

/// Returns AM or PM, if that comes next.
fn split_meridiem(text: &str) -> (Option<&str>, &str) {
    let (first, rest) = first_word(text);
    if first.eq_ignore_ascii_case("a.m.") || first.eq_ignore_ascii_case("p.m.") {
        return (Some(first), rest);
    }
    match text.trim_start().split_at_checked(2) {
        // A line may begin immediately after it.
        Some((meridiem, after))
            if ["AM", "PM", "am", "pm"].contains(&meridiem)
                && (!after.starts_with(char::is_alphabetic)
                    || after
                        .get(1..2)
                        .is_some_and(|next| next.parse::<u8>().is_ok())) =>
        {
            (Some(meridiem), after)
        }
        _ => (None, text),
    }
}

/// Returns the milliseconds that AM or PM adds to an hour; `None` if they follow an invalid hour.
fn meridiem_shift_ms(meridiem: Option<&str>, hour: Option<&str>) -> Option<i64> {
    let Some(meridiem) = meridiem else {
        return Some(0);
    };
    Some(
        match (meridiem.starts_with(['p', 'P']), hour?.parse::<i64>().ok()?) {
            (true, ..12) => HALF_DAY_MS,
            (false, 12) => -HALF_DAY_MS,
            _ => 0,
        },
    )
}

/// Splits a cell that ends with the name of a zone. Offsets, AM and PM are not zones.
pub(super) fn split_zone<'a>(text: &'a str, clock: &LogClock) -> Option<(&'a str, &'a str)> {
    let (time, word) = text.trim().rsplit_once(' ')?;
    zone_word::parse(word, &clock.zone).map(|_| (time, word))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn format_ms(ms: i64) -> String {
        jiff::Timestamp::from_millisecond(ms).unwrap().to_string()
    }

    /// `syslog` writes no year, and the text after the time belongs to the line.
    #[test]
    fn a_port_is_not_mistaken_for_a_year() {
        let clock = LogClock {
            now_ms: 1_795_374_000_000,
            zone: TimeZone::UTC,
        };
        for text in [
            "Nov 22 15:35:34 port: 5050",
            "Nov 22 15:35:34 port 2030",
            "Nov 22 15:35:34 CST 5050 x",
        ] {
            assert!(parse_leading_time(text, &clock).is_none(), "{text}");
        }
    }

    #[test]
    fn a_zone_abbreviation_after_a_time_is_applied() {
        let check = |text: &str, zone: &str, at: &str, shared: Option<(&str, bool)>| {
            let clock = LogClock {
                now_ms: 1_795_374_000_000,
                zone: TimeZone::get(zone).unwrap(),
            };
            let parsed = parse_leading_time(text, &clock).unwrap_or_else(|| panic!("{text}"));
            let zone = parsed
                .zone
                .map(|zone| (zone.abbreviation, zone.is_resolved));
            assert_eq!(
                (format_ms(parsed.ms).as_str(), zone),
                (at, shared),
                "{text} in {zone:?}"
            );
        };
        let (utc, chicago, shanghai) = ("2026-11-22T15:35:34Z", "America/Chicago", "Asia/Shanghai");
        let (in_chicago, in_shanghai) = ("2026-11-22T21:35:34Z", "2026-11-22T07:35:34Z");
        for text in [
            "2026-11-22 15:35:34 CST [main] x",
            "2026-11-22 15:35:34 CST",
            "22.11.2026 15:35:34 CST x",
            "11/22/2026 3:35:34 PM CST x",
            "2026-11-22 03:35:34 PM CST x",
            "Sun 2026-11-22 15:35:34 CST h1 aurora[17]: x",
            "[Sun Nov 22 15:35:34 CST 2026] x",
            "Sun Nov 22 03:35:34 PM CST 2026 x",
            "Sun 22 Nov 2026 03:35:34 PM CST x",
        ] {
            check(text, "UTC", utc, Some(("CST", false)));
            check(text, chicago, in_chicago, Some(("CST", true)));
            check(text, shanghai, in_shanghai, Some(("CST", true)));
            check(&text.replace("CST", "UTC"), shanghai, utc, None);
            check(
                &text.replace("CST", "JST"),
                "UTC",
                "2026-11-22T06:35:34Z",
                None,
            );
        }
        for text in [
            "2026-11-22 15:35:34 INFO x",
            "2026-11-22T15:35:34Z CST x",
            "Sun Nov 22 15:35:34 2026 x",
        ] {
            check(text, "UTC", utc, None);
        }
        for text in [
            "",
            "Sun",
            "Nov 22",
            "Nov 22 15:35:34 h1 aurora: x",
            "2026-11-22",
            "a b c d e f g",
        ] {
            assert_eq!(
                parse_leading_time(text, &LogClock::fixed(0, 0)),
                None,
                "{text}"
            );
        }
    }
}
