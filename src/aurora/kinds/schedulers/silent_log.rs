//! Notices a `log_file` to which the scheduler does not write. Such a file counts as `none`.

use std::time::Duration;

use super::log_source::{LogSource, find_sources, read_tail};
use actions::{kinds::process::find_processes, prelude::*};
use hosts::PathKind;
use logs::logscan::{LogClock, Scanner};

/// A scheduler that keeps crashing starts again within this time, and has not written a line at first.
const RESTART_MS: i64 = 60_000;
const TAIL_BYTES: u64 = 256 * 1024;
const READING_MAX: Duration = Duration::from_secs(10);

/// Says why the log is not the scheduler's. `None` if it is, or if that is unknown.
pub(crate) async fn why_silent(context: &Context<'_>, log: &str, service: &Text) -> Option<String> {
    let host = &*context.host;
    let (found, processes) = tokio::join!(
        find_sources(host, log),
        find_processes(context, context.host_name, service)
    );
    let Ok(found) = found else {
        let stat = host.stat(log).await.ok()?;
        return match stat.map(|stat| stat.kind) {
            None => Some(format!("{log} does not exist")),
            Some(PathKind::Other) => Some(format!("{log} is no file")),
            Some(_) => None,
        };
    };
    let started_ms = processes
        .ok()?
        .alive
        .iter()
        .map(|process| process.started_ms)
        .min()?;
    let is_old = |source: &LogSource| {
        source
            .written_ms()
            .is_some_and(|at| at < started_ms - RESTART_MS)
    };
    // The newest of several files may just have been emptied by their rotation.
    let is_silent = found.sources.iter().all(is_old)
        || found.sources.len() == 1 && {
            let tail =
                read_tail(host, log, TAIL_BYTES, context.time_left_capped(READING_MAX)).await;
            !has_scheduler_line(&tail.ok()?)
        };
    is_silent.then(|| format!("{log} gets no line from the running scheduler"))
}

/// Aurora and Mesos begin a line with a level and a date, as in `I0102 03:04`. Another program may put more before it.
fn has_scheduler_line(tail: &[u8]) -> bool {
    let is_level_and_date = |bytes: &[u8]| match bytes {
        [b'I' | b'W' | b'E' | b'F', date @ .., b' ', _, _, b':'] => {
            date.iter().all(u8::is_ascii_digit)
        }
        _ => false,
    };
    if tail.windows("I0102 03:".len()).any(is_level_and_date) {
        return true;
    }
    let mut scanner = Scanner::new(LogClock {
        now_ms: jiff::Timestamp::now().as_millisecond(),
        zone: jiff::tz::TimeZone::UTC,
    });
    scanner.feed(tail);
    scanner.finish().matched > 0
}
