//! Formats times, sizes and counts.

use std::time::Duration;

/// A duration in its two largest units: `450ms`, `12s`, `1m 5s`, `3h 1m`, `2d 1h`. Options accept the same format.
pub fn duration(ms: u64) -> String {
    let (large, large_unit, small, small_unit) = match ms / 1_000 {
        0 if ms > 0 => return format!("{ms}ms"),
        seconds @ 0..60 => return format!("{seconds}s"),
        seconds @ 60..3_600 => (seconds / 60, "m", seconds % 60, "s"),
        seconds @ 3_600..86_400 => (seconds / 3_600, "h", seconds / 60 % 60, "m"),
        seconds => (seconds / 86_400, "d", seconds / 3_600 % 24, "h"),
    };
    match small {
        0 => format!("{large}{large_unit}"),
        _ => format!("{large}{large_unit} {small}{small_unit}"),
    }
}

/// The milliseconds between two moments, as a reader works them out from clock times with whole seconds.
pub fn clock_difference_ms(from_ms: i64, to_ms: i64) -> u64 {
    u64::try_from(to_ms / 1_000 - from_ms / 1_000)
        .unwrap_or(0)
        .saturating_mul(1_000)
}

/// Like [`duration`], for a `Duration`.
pub fn std_duration(time: Duration) -> String {
    duration(u64::try_from(time.as_millis()).unwrap_or(u64::MAX))
}

/// The age of something, or that it is unknown.
pub fn age(ms: Option<i64>) -> String {
    match ms.map(u64::try_from) {
        Some(Ok(ms)) => duration(ms),
        Some(Err(_)) => "of the future".to_owned(),
        None => "unknown".to_owned(),
    }
}

/// Describes an age after "is": `5m old`, `dated in the future` or `of unknown age`.
pub fn how_old(ms: Option<i64>) -> String {
    match ms {
        Some(0..) => format!("{} old", age(ms)),
        Some(_) => "dated in the future".to_owned(),
        None => "of unknown age".to_owned(),
    }
}

/// A running clock: `41:07`, `02:41:07`.
pub fn clock(ms: u64) -> String {
    let seconds = ms / 1_000;
    let (hours, minutes, seconds) = (seconds / 3_600, seconds / 60 % 60, seconds % 60);
    if hours > 0 {
        format!("{hours:02}:{minutes:02}:{seconds:02}")
    } else {
        format!("{minutes:02}:{seconds:02}")
    }
}

/// A time in UTC, without milliseconds.
pub fn utc_time(ms: i64) -> String {
    let time = jiff::Timestamp::from_millisecond(ms);
    time.map_or_else(
        |_| "a time beyond any calendar".to_owned(),
        |time| time.strftime("%Y-%m-%d %H:%M:%S UTC").to_string(),
    )
}

/// The same without the date.
pub fn time_of_day(ms: i64) -> String {
    let time = jiff::Timestamp::from_millisecond(ms);
    time.map_or_else(
        |_| utc_time(ms),
        |time| time.strftime("%H:%M:%S UTC").to_string(),
    )
}

/// A time such as `11:56 UTC`, with its date if that is another day than `now_ms`.
pub fn minute_seen_from(ms: i64, now_ms: i64) -> String {
    const DAY_MS: i64 = 24 * 60 * 60 * 1_000;
    let format = if ms.div_euclid(DAY_MS) == now_ms.div_euclid(DAY_MS) {
        "%H:%M UTC"
    } else {
        "%H:%M UTC on %Y-%m-%d"
    };
    let time = jiff::Timestamp::from_millisecond(ms);
    time.map_or_else(|_| utc_time(ms), |time| time.strftime(format).to_string())
}

/// A time in the past, in its largest unit: `3 minutes ago`.
pub fn ago(ms: u64) -> String {
    match ms / 60_000 {
        0 => "less than a minute ago".to_owned(),
        minutes @ ..120 => count(minutes, "minute") + " ago",
        minutes @ ..2_880 => count(minutes / 60, "hour") + " ago",
        minutes => count(minutes / 1_440, "day") + " ago",
    }
}

/// A size such as `41.1 kB`, in powers of ten like `ls --si`.
pub fn bytes(number: u64) -> String {
    if number < 1_000 {
        return format!("{number} B");
    }
    let mut amount = number as f64 / 1_000.0;
    for unit in ["kB", "MB", "GB", "TB"] {
        if amount < 999.95 {
            return format!("{amount:.1} {unit}");
        }
        amount /= 1_000.0;
    }
    format!("{amount:.1} PB")
}

/// A number such as `1,234,567`.
pub fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut out = String::new();
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    out
}

/// A count such as `1 task` or `2,000 tasks`.
pub fn count(number: u64, noun: &str) -> String {
    format!(
        "{} {noun}{}",
        grouped(number),
        if number == 1 { "" } else { "s" }
    )
}

/// The text with a capital first letter.
pub fn capitalized(text: &str) -> String {
    let mut rest = text.chars();
    rest.next()
        .into_iter()
        .flat_map(char::to_uppercase)
        .chain(rest)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_times() {
        for (ms, expected) in [
            (0, "0s"),
            (450, "450ms"),
            (12_999, "12s"),
            (61_000, "1m 1s"),
            (120_000, "2m"),
            (10_861_000, "3h 1m"),
            (176_400_000, "2d 1h"),
            (3_456_000_000, "40d"),
        ] {
            assert_eq!(duration(ms), expected);
        }
        assert_eq!(
            (age(Some(61_000)), age(Some(-1)), age(None)),
            ("1m 1s".into(), "of the future".into(), "unknown".into())
        );
        assert_eq!(
            (clock(2_467_000), clock(9_667_000)),
            ("41:07".to_owned(), "02:41:07".to_owned())
        );
        assert_eq!(utc_time(1_795_363_493_636), "2026-11-22 16:04:53 UTC");
        assert_eq!(
            [1, 8].map(|hours| minute_seen_from(
                1_795_363_493_636,
                1_795_363_493_636 + hours * 3_600_000
            )),
            ["16:04 UTC", "16:04 UTC on 2026-11-22"]
        );
        assert_eq!(
            [1, 119, 120, 4_320].map(|minutes| ago(minutes * 60_000)),
            [
                "1 minute ago",
                "119 minutes ago",
                "2 hours ago",
                "3 days ago"
            ]
        );
    }

    #[test]
    fn formats_numbers() {
        for (number, expected) in [
            (0, "0 B"),
            (999, "999 B"),
            (41_144, "41.1 kB"),
            (999_960, "1.0 MB"),
            (917_920_653, "917.9 MB"),
        ] {
            assert_eq!(bytes(number), expected);
        }
        for (number, expected) in [(7, "7"), (41_144, "41,144"), (1_000_000, "1,000,000")] {
            assert_eq!(grouped(number), expected);
        }
        assert_eq!(
            (count(1, "task"), count(0, "task")),
            ("1 task".to_owned(), "0 tasks".to_owned())
        );
        assert_eq!([capitalized("ärger"), capitalized("")], ["Ärger", ""]);
    }
}
