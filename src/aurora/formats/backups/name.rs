//! Reads the time in the name of a backup.
//!
//! A scheduler names a backup after the minute at which it saves it, in the time zone of its machine, which the
//! name does not contain. The time inside the file is the snapshot's, in UTC; the scheduler saves it within
//! seconds, or minutes for a large cluster. Together, they show the time zone, or that the file was renamed.

use jiff::{Timestamp, civil::DateTime, tz::Offset};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::snapshot::{BACKUP_NAME_PREFIX, BACKUP_TEMP_PREFIX};

/// Maximum delay between snapshot and name, in minutes: saving may take so long on a slow disk.
const SAVE_DELAY_MINUTES_MAX: i64 = 5;
/// Every zone in use is a multiple of this many minutes from UTC.
const ZONE_STEP_MINUTES: i64 = 15;
/// Most western and eastern time zones, in minutes from UTC.
const ZONE_RANGE_MINUTES: std::ops::RangeInclusive<i64> = -720..=840;

/// The time in the name, compared with the time inside.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NameTime {
    /// The minute, without a zone: `2026-11-22 16:04`.
    pub minute: String,
    /// Time zone that explains the difference, in minutes from UTC; absent if there is none, or no time inside.
    pub zone_minutes: Option<i64>,
    /// Difference between the name and the time inside, in minutes, including the time zone.
    pub later_by_minutes: Option<i64>,
}

impl NameTime {
    /// Returns the time zone, for example `UTC` or `UTC+02:00`.
    pub fn zone(&self) -> Option<String> {
        let minutes = self.zone_minutes?;
        if minutes == 0 {
            return Some("UTC".to_owned());
        }
        let sign = if minutes < 0 { '-' } else { '+' };
        Some(format!(
            "UTC{sign}{:02}:{:02}",
            minutes.abs() / 60,
            minutes.abs() % 60
        ))
    }
}

/// The last part of a path.
pub fn file_name(path: &str) -> &str {
    path.trim_end_matches('/')
        .rsplit('/')
        .next()
        .unwrap_or_default()
}

/// Returns whether a scheduler did not finish this file.
pub(super) fn is_temporary(name: &str) -> bool {
    name.starts_with(BACKUP_TEMP_PREFIX)
}

/// Reads a name such as `scheduler-backup-2026-11-22-16-04`; `None` for other names.
pub fn parse_name_time(name: &str, timestamp_ms: Option<i64>) -> Option<NameTime> {
    let name = name.strip_suffix(".gz").unwrap_or(name);
    let bare = name
        .strip_prefix(BACKUP_TEMP_PREFIX)
        .unwrap_or(name)
        .strip_prefix(BACKUP_NAME_PREFIX)?;
    let minute = parse_minute(bare)?;
    let later_by_minutes = timestamp_ms.and_then(|ms| later_by(minute, ms));
    let zone_minutes = later_by_minutes.and_then(zone_for_difference);
    Some(NameTime {
        minute: minute.strftime("%Y-%m-%d %H:%M").to_string(),
        zone_minutes,
        later_by_minutes,
    })
}

fn parse_minute(text: &str) -> Option<DateTime> {
    let numbers: Vec<i16> = text.split('-').map(parse_number).collect::<Option<_>>()?;
    let [year, month, day, hour, minute] = numbers.as_slice() else {
        return None;
    };
    let [month, day, hour, minute] =
        [month, day, hour, minute].map(|number| i8::try_from(*number).ok());
    DateTime::new(*year, month?, day?, hour?, minute?, 0, 0).ok()
}

fn parse_number(text: &str) -> Option<i16> {
    let is_plain = text.len() <= 4 && text.bytes().all(|byte| byte.is_ascii_digit());
    text.parse().ok().filter(|_| is_plain)
}

fn later_by(minute: DateTime, timestamp_ms: i64) -> Option<i64> {
    let name_secs = Offset::UTC.to_timestamp(minute).ok()?.as_second();
    let snapshot_secs = Timestamp::from_millisecond(timestamp_ms).ok()?.as_second();
    Some(name_secs.div_euclid(60) - snapshot_secs.div_euclid(60))
}

fn zone_for_difference(later_by_minutes: i64) -> Option<i64> {
    let saved_after = later_by_minutes.rem_euclid(ZONE_STEP_MINUTES);
    let zone = later_by_minutes - saved_after;
    (saved_after <= SAVE_DELAY_MINUTES_MAX && ZONE_RANGE_MINUTES.contains(&zone)).then_some(zone)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 2026-11-22 16:04:53.636 UTC.
    const INSIDE: i64 = 1_795_363_493_636;

    #[test]
    fn the_zone_is_derived_from_the_name_unless_the_file_was_renamed() {
        let table = [
            ("scheduler-backup-2026-11-22-16-04", Some(0), Some("UTC")),
            ("scheduler-backup-2026-11-22-16-07", Some(0), Some("UTC")),
            (
                "temp_scheduler-backup-2026-11-22-17-04",
                Some(60),
                Some("UTC+01:00"),
            ),
            (
                "scheduler-backup-2026-11-22-21-35",
                Some(330),
                Some("UTC+05:30"),
            ),
            (
                "scheduler-backup-2026-11-22-08-05",
                Some(-480),
                Some("UTC-08:00"),
            ),
            (
                "scheduler-backup-2026-11-23-06-04",
                Some(840),
                Some("UTC+14:00"),
            ),
            ("scheduler-backup-2026-11-22-16-14", None, None),
            ("scheduler-backup-2026-11-22-16-03", None, None),
            ("scheduler-backup-2026-11-24-16-04", None, None),
        ];
        for (name, zone, expected) in table {
            let claimed = parse_name_time(name, Some(INSIDE)).unwrap();
            assert_eq!(
                (claimed.zone_minutes, claimed.zone().as_deref()),
                (zone, expected),
                "{name}"
            );
        }
        assert_eq!(
            parse_name_time("scheduler-backup-2026-11-22-16-04", None)
                .unwrap()
                .zone_minutes,
            None
        );
    }

    #[test]
    fn other_names_have_no_time() {
        for name in [
            "",
            "notes.txt",
            "scheduler-backup-",
            "scheduler-backup-2026-11-22-16",
            "scheduler-backup-2026-11-22-16-04-01",
            "scheduler-backup-2026-13-22-16-04",
            "scheduler-backup-2026-11-22-16-4x",
            "scheduler-backup-2026-11-22--16",
            "scheduler-backup-99999-11-22-16-04",
        ] {
            assert_eq!(parse_name_time(name, Some(INSIDE)), None, "{name}");
        }
        assert_eq!(
            parse_name_time("scheduler-backup-2026-11-22-16-04", Some(i64::MAX))
                .unwrap()
                .later_by_minutes,
            None
        );
    }
}
