//! Parses times, and completes those without a year or a zone.

use jiff::{
    SignedDuration,
    civil::{Date, DateTime},
    tz::{Offset, TimeZone},
};

/// Months as logs write them.
const MONTHS: [&str; 12] = [
    "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
];

pub(super) const DAY_MS: i64 = 24 * 60 * 60 * 1000;
/// How many years to go back for a date without a year. The 29th of February exists every four years, and around 1900
/// or 2100 only after eight.
const YEARS_BACK: i64 = 8;
pub(super) const HOUR_MS: i64 = 3_600_000;
/// The offsets of time zones are multiples of a quarter of an hour, and at most 14 hours.
pub(super) const OFFSET_STEP_MS: i64 = HOUR_MS / 4;
pub(super) const OFFSET_MS_MAX: i64 = 14 * HOUR_MS;

/// The caller's time and zone, because most lines have no year and no zone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogClock {
    /// Now, in milliseconds since the epoch. No line can be more than a day newer.
    pub now_ms: i64,
    /// The zone of the logging host.
    pub zone: TimeZone,
}

impl Default for LogClock {
    fn default() -> Self {
        Self::fixed(0, 0)
    }
}

/// Returns the local time that is this many milliseconds after the start of a day.
pub(super) fn datetime_at(date: Date, ms: i64) -> Option<DateTime> {
    DateTime::from(date)
        .checked_add(SignedDuration::from_millis(ms))
        .ok()
}

impl LogClock {
    /// Converts a time in the host's zone to milliseconds since the epoch.
    pub(super) fn to_epoch_ms(&self, wall: DateTime) -> Option<i64> {
        Some(self.zone.to_timestamp(wall).ok()?.as_millisecond())
    }

    /// Creates the clock of a host whose local time is always this many seconds ahead of UTC.
    pub fn fixed(now_ms: i64, offset_s: i32) -> Self {
        let zone = Offset::from_seconds(offset_s).map_or(TimeZone::UTC, TimeZone::fixed);
        Self { now_ms, zone }
    }
}

/// Parses the time of syslog, which has no year: `Nov 22 15:35:34 `.
pub(super) fn syslog_time<'a>(text: &'a str, clock: &LogClock) -> Option<(i64, &'a str)> {
    let (name, rest) = text.split_once(' ')?;
    let month = i64::from(month_number(name)?);
    let (day, rest) = rest.trim_start().split_once(' ')?;
    let (time, rest) = rest.split_once(' ')?;
    Some((
        resolve_local_time(None, month, parse_number(day)?, time_of_day(time)?, clock)?,
        rest,
    ))
}

/// Parses `2026-11-22T15:35:34.175Z `, also with an offset from UTC or without a zone.
pub(super) fn iso_time<'a>(text: &'a str, clock: &LogClock) -> Option<(i64, &'a str)> {
    let (stamp, rest) = text.split_once(' ')?;
    let (date, time) = stamp.split_once('T')?;
    let ([year, month, day], _) = three_numbers(date, '-')?;
    let (time, zone) = time.split_at(time.find(['+', '-', 'Z']).unwrap_or(time.len()));
    let time = time_of_day(time)?;
    let offset_s = match zone.as_bytes() {
        [] => return Some((local_time_ms(year, month, day, time, clock)?, rest)),
        [b'Z'] => 0,
        [sign @ (b'+' | b'-'), offset @ ..]
            if offset
                .iter()
                .all(|byte| byte.is_ascii_digit() || *byte == b':') =>
        {
            let digits: String = zone.chars().filter(char::is_ascii_digit).collect();
            let seconds = parse_number(digits.get(..2)?)? * 3600
                + digits.get(2..4).map_or(Some(0), parse_number)? * 60;
            if *sign == b'-' { -seconds } else { seconds }
        }
        _ => return None,
    };
    Some((
        days_since_epoch(year, month, day)? * DAY_MS + time - offset_s * 1000,
        rest,
    ))
}

/// Returns the number of a month from its short name.
pub(super) fn month_number(name: &str) -> Option<i8> {
    (1..)
        .zip(MONTHS)
        .find_map(|(number, month)| (month == name).then_some(number))
}

pub(super) fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Parses a number of at most nine digits.
pub(super) fn parse_number(text: &str) -> Option<i64> {
    if text.len() <= 9 && is_number(text) {
        text.parse().ok()
    } else {
        None
    }
}

/// Parses the first three parts of a date or a time. Also returns whether more parts follow.
fn three_numbers(text: &str, separator: char) -> Option<([i64; 3], bool)> {
    let mut parts = text.split(separator).map(parse_number);
    Some((
        [parts.next()??, parts.next()??, parts.next()??],
        parts.next().is_some(),
    ))
}

/// `hh:mm:ss[.fraction]` in milliseconds.
pub(super) fn time_of_day(text: &str) -> Option<i64> {
    let (clock, fraction) = text.split_once(['.', ',']).unwrap_or((text, "0"));
    let ([hour, minute, second], has_more) = three_numbers(clock, ':')?;
    if has_more || hour > 23 || minute > 59 || second > 60 {
        return None;
    }
    let digits = fraction.bytes().chain(*b"000").take(3);
    let mut thousandths = digits.map(|byte| byte.is_ascii_digit().then(|| i64::from(byte - b'0')));
    let thousandths = thousandths.try_fold(0, |sum, digit| Some(sum * 10 + digit?))?;
    Some(((hour * 60 + minute) * 60 + second) * 1000 + thousandths)
}

/// Returns the number of days since the epoch for a date.
fn days_since_epoch(year: i64, month: i64, day: i64) -> Option<i64> {
    if !(1970..=9999).contains(&year) || !(1..=12).contains(&month) || !(1..=31).contains(&day) {
        return None;
    }
    // The year begins in March here, so that the leap day is the last day.
    let year = if month <= 2 { year - 1 } else { year };
    let era = year / 400;
    let of_era = year - era * 400;
    let of_year = (153 * ((month + 9) % 12) + 2) / 5 + day - 1;
    Some(era * 146_097 + of_era * 365 + of_era / 4 - of_era / 100 + of_year - 719_468)
}

/// Completes a local time. Without a year, it is the latest one that is at most a day after now. If the clock is set
/// back and a time occurs twice, the first one counts. If it is set forward and a time does not exist, it is counted
/// from the start of the gap.
pub(super) fn resolve_local_time(
    year: Option<i64>,
    month: i64,
    day: i64,
    time_of_day: i64,
    clock: &LogClock,
) -> Option<i64> {
    if let Some(year) = year {
        return local_time_ms(year, month, day, time_of_day, clock);
    }
    let this = 1970 + clock.now_ms.div_euclid(DAY_MS) * 400 / 146_097;
    let limit = clock.now_ms.saturating_add(DAY_MS);
    (0..=YEARS_BACK + 1)
        .filter_map(|back| local_time_ms(this + 1 - back, month, day, time_of_day, clock))
        .find(|ms| *ms <= limit)
}

/// Converts a time in the host's zone to milliseconds since the epoch.
fn local_time_ms(
    year: i64,
    month: i64,
    day: i64,
    time_of_day: i64,
    clock: &LogClock,
) -> Option<i64> {
    let date = Date::new(
        year.try_into().ok()?,
        month.try_into().ok()?,
        day.try_into().ok()?,
    );
    clock.to_epoch_ms(datetime_at(date.ok()?, time_of_day)?)
}

/// The minute that was read last. Lines of the same minute differ only in their seconds.
#[derive(Default)]
pub(super) struct MinuteCache {
    text: [u8; 10],
    start_ms: Option<i64>,
}

impl MinuteCache {
    /// Returns the time of a line with a level and without a year.
    pub fn time_ms(&mut self, line: &[u8], clock: &LogClock) -> Option<i64> {
        let text: &[u8; 10] = line.get(1..11)?.try_into().ok()?;
        let second = match line.get(11..14)? {
            [b':', tens @ b'0'..=b'5', ones @ b'0'..=b'9'] => {
                i64::from(tens - b'0') * 10 + i64::from(ones - b'0')
            }
            _ => return None,
        };
        let thousandths = match line.get(14..18)? {
            [b'.', a @ b'0'..=b'9', b @ b'0'..=b'9', c @ b'0'..=b'9'] => {
                i64::from(a - b'0') * 100 + i64::from(b - b'0') * 10 + i64::from(c - b'0')
            }
            _ => return None,
        };
        if self.start_ms.is_none() || self.text != *text {
            let (date, time) = std::str::from_utf8(text)
                .ok()?
                .split_once([' ', '\t', ';'])?;
            let (month, day) = (parse_number(date.get(..2)?)?, parse_number(date.get(2..)?)?);
            let (hour, minute) = time.split_once(':')?;
            let (hour, minute) = (parse_number(hour)?, parse_number(minute)?);
            if hour > 23 || minute > 59 {
                return None;
            }
            self.start_ms =
                resolve_local_time(None, month, day, (hour * 60 + minute) * 60_000, clock);
            self.text = *text;
        }
        Some(self.start_ms? + second * 1000 + thousandths)
    }
}
