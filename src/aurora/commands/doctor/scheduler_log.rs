//! Checks that the scheduler's log file exists, and that the inventory has its time zone. A session reads it to see who
//! led.

use jiff::tz::TimeZone;

use crate::{
    discover::connect::command_stdout,
    doctor::{
        CheckedHost,
        check_up::{CheckKind, CheckRow},
    },
};
use hosts::{Host, PathKind};
use logs::logscan::{LogClock, unwrap_line};
use text::{
    units::zone,
    words::{duration, utc_time},
};

/// Last lines to read. At least one of them has a time.
const LINES: &str = "200";
/// Time zones differ by whole quarters of an hour.
const QUARTER_MS: i64 = 15 * 60 * 1000;
/// Longest time between a line's own time and the moment at which it was written.
const LATE_MS: i64 = 60 * 1000;
const CORRECT_ZONE: &str = "correct `timezone` in the inventory: log lines are sorted by it";

/// Reports an unreadable time zone in the inventory.
pub(super) fn unreadable_zone(target: &CheckedHost) -> Option<CheckRow> {
    let why = zone::parse(&target.var("timezone")?).err()?;
    Some(
        CheckKind::Clock
            .bad(format!("timezone: {why}"))
            .with_advice(CORRECT_ZONE),
    )
}

/// Returns a row if the inventory is wrong. Logs in the systemd journal are not checked.
pub(super) async fn row(target: &CheckedHost, host: &dyn Host) -> Option<CheckRow> {
    let path = target
        .var("log_file")
        .filter(|path| path.starts_with('/'))?;
    // Another row reports missing permissions.
    let (summary, advice) = match host.stat(&path).await.ok()? {
        None => (
            format!("log_file: {path} does not exist"),
            "correct `log_file` in the inventory: the diagnosis reads it",
        ),
        Some(stat) if stat.kind == PathKind::File => {
            let zone = zone::parse(&target.var("timezone")?).ok()?;
            let end = command_stdout(host, &["tail", "-n", LINES, &path])
                .await
                .ok()?;
            let summary = in_other_zone(&end, zone, stat.modified_ms)?;
            (format!("{path}: {summary}"), CORRECT_ZONE)
        }
        Some(_) => return None,
    };
    Some(CheckKind::Inventory.bad(summary).with_advice(advice))
}

/// For a scheduler that does not answer.
pub(super) async fn start_error(target: &CheckedHost) -> Option<CheckRow> {
    let host = target.doctor.env.host(&target.name).ok()?;
    let error = aurora_kinds::start_error(
        &*host,
        &target.var("log_file")?,
        crate::doctor::CHECK_TIMEOUT,
    )
    .await?;
    let row = CheckKind::Scheduler.bad(format!("it does not start: {error}"));
    Some(row.with_advice("repair the cause of this error; that alone is no reason for a restore"))
}

/// Compares the last line's time with the file's. Returns a text if they differ by a difference between time zones.
fn in_other_zone(end: &str, zone: TimeZone, written_ms: i64) -> Option<String> {
    let clock = LogClock {
        now_ms: written_ms,
        zone,
    };
    let last = end
        .lines()
        .rev()
        .find_map(|line| unwrap_line(line, &clock).0)?;
    let quarters = (last - written_ms + QUARTER_MS / 2).div_euclid(QUARTER_MS);
    let is_zone = quarters != 0 && (last - written_ms - quarters * QUARTER_MS).abs() <= LATE_MS;
    let apart = duration((quarters * QUARTER_MS).unsigned_abs());
    is_zone.then(|| {
        format!(
            "the time in its last line ({}) and the file's own time differ by {apart}",
            utc_time(last)
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_time_zone_is_detected_from_the_last_line() {
        let end = "I1122 15:35:34.175 [main, L] Said so\n\tat some.Trace\n";
        let found = |zone: &str, written: &str| {
            in_other_zone(
                end,
                zone::parse(zone).unwrap(),
                written.parse::<jiff::Timestamp>().unwrap().as_millisecond(),
            )
        };
        assert_eq!(found("UTC", "2026-11-22T15:35:35Z"), None);
        assert_eq!(found("Asia/Tokyo", "2026-11-22T06:35:35Z"), None);
        assert!(
            found("Asia/Tokyo", "2026-11-22T15:35:35Z")
                .unwrap()
                .ends_with("differ by 9h")
        );
        // Somebody has touched the file, or copied it.
        assert_eq!(found("UTC", "2026-11-22T17:01:35Z"), None);
    }
}
