//! The date in a log line, as Java's `Date.toString` writes it: `Sun Nov 22 16:03:40 UTC 2026`.
//!
//! It has whole seconds, and a time zone whose abbreviation may have several meanings (CST, IST). It is therefore
//! never converted to a time, only compared with one.

use super::time::{LogClock, OFFSET_MS_MAX, OFFSET_STEP_MS, month_number};

/// The text before the date of a snapshot that a scheduler reads from its log.
pub const SNAPSHOT_APPLIED: &str = "Applying snapshot taken on ";

/// Zones whose abbreviation shows the offset.
const UTC: [&str; 5] = ["UTC", "GMT", "Z", "UCT", "Etc/UTC"];

/// A date as it was written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JavaDate {
    /// The wall time, in milliseconds as if it were UTC.
    wall_ms: i64,
    /// The zone's abbreviation.
    zone: String,
}

impl JavaDate {
    /// Reads a date from the beginning of a text.
    pub fn parse(text: &str) -> Option<Self> {
        let mut words = text.split_whitespace();
        let (_weekday, month, day) = (words.next()?, words.next()?, words.next()?);
        let (time, zone, year) = (words.next()?, words.next()?, words.next()?);

        let mut clock = time.split(':').map(|part| part.parse::<i8>().ok());
        let (hour, minute, second) = (clock.next()??, clock.next()??, clock.next()??);
        let year = year.get(..4)?.parse::<i16>().ok()?;
        let wall = jiff::civil::DateTime::new(
            year,
            month_number(month)?,
            day.parse().ok()?,
            hour,
            minute,
            second,
            0,
        );
        Some(Self {
            wall_ms: LogClock::fixed(0, 0).to_epoch_ms(wall.ok()?)?,
            zone: zone.to_owned(),
        })
    }

    /// Returns true if this moment (milliseconds UTC) could be written like this.
    pub fn may_denote(&self, at_ms: i64) -> bool {
        let offset = self.wall_ms - at_ms.div_euclid(1000) * 1000;
        match self.offset_ms() {
            Some(known) => offset == known,
            None => offset % OFFSET_STEP_MS == 0 && offset.abs() <= OFFSET_MS_MAX,
        }
    }

    /// Returns whether this is earlier than another; `None` if the zones are unclear.
    pub fn is_before(&self, other: &Self) -> Option<bool> {
        if self.zone == other.zone {
            return Some(self.wall_ms < other.wall_ms);
        }
        Some(self.wall_ms - self.offset_ms()? < other.wall_ms - other.offset_ms()?)
    }

    /// Returns the offset if the zone's name shows it: UTC, or as in `GMT+02:00`.
    fn offset_ms(&self) -> Option<i64> {
        if UTC.contains(&self.zone.as_str()) {
            return Some(0);
        }
        let (sign, rest) = match self.zone.strip_prefix("GMT")?.split_at_checked(1)? {
            ("+", rest) => (1, rest),
            ("-", rest) => (-1, rest),
            _ => return None,
        };
        let (hours, minutes) = rest.split_once(':')?;
        Some(sign * (hours.parse::<i64>().ok()? * 60 + minutes.parse::<i64>().ok()?) * 60_000)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_date_is_compared_in_the_zone_that_it_was_written_in() {
        // 2026-11-22T16:03:40.789Z
        let at_ms = 1_795_363_420_789;
        let cases = [
            ("Sun Nov 22 16:03:40 UTC 2026", true),
            ("Sun Nov 22 16:03:41 UTC 2026", false),
            ("Sun Nov 22 17:03:40 UTC 2026", false),
            ("Sun Nov 22 08:03:40 PST 2026", true),
            ("Sun Nov 22 21:33:40 IST 2026", true),
            ("Sun Nov 22 21:34:40 IST 2026", false),
            ("Mon Nov 23 05:03:40 NZDT 2026", true),
            ("Tue Nov 24 16:03:40 XYZ 2026", false),
            ("Sun Nov 22 18:03:40 GMT+02:00 2026", true),
            ("Sun Nov 22 18:03:40 GMT+03:00 2026", false),
            ("Thu Jan 01 00:00:00 UTC 1970", false),
        ];
        for (text, expected) in cases {
            assert_eq!(
                JavaDate::parse(text).unwrap().may_denote(at_ms),
                expected,
                "{text}"
            );
        }
        let date = |text: &str| JavaDate::parse(text).unwrap();
        let noon = date("Sun Nov 22 12:00:00 CET 2026");
        assert_eq!(
            noon.is_before(&date("Sun Nov 22 12:00:01 CET 2026")),
            Some(true)
        );
        assert_eq!(noon.is_before(&date("Sun Nov 22 12:00:01 UTC 2026")), None);
        assert_eq!(
            date("Sun Nov 22 13:30:00 GMT+02:00 2026")
                .is_before(&date("Sun Nov 22 12:00:00 UTC 2026")),
            Some(true)
        );
        for text in [
            "",
            "Sun Nov 22",
            "Sun Foo 22 16:03:40 UTC 2026",
            "Sun Nov 42 16:03:40 UTC 2026",
            "a b c d e f",
        ] {
            assert_eq!(JavaDate::parse(text), None, "{text}");
        }
    }
}
