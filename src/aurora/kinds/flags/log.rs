//! Reads the flags that a scheduler logged at its last start, for a scheduler that does not stay up.

use std::time::Duration;

use crate::schedulers::log_source;
use actions::kinds::service::signs::REREAD_DELAY;
use aurora::{
    flags::{Flag, Flags},
    releases::traces::FlagLine,
};
use hosts::Host;
use logs::logscan::{LogClock, unwrap_line};

/// Number of bytes to read from the end of a log. A start prints about 20 kB.
const TAIL_BYTES: u64 = 16 * 1024 * 1024;

pub(super) async fn flags_of_newest_start(
    host: &dyn Host,
    path: &str,
    timeout: Duration,
) -> Result<Flags, String> {
    let tail = log_source::read_tail(host, path, TAIL_BYTES, timeout).await?;
    let mut flags = parse(&String::from_utf8_lossy(&tail));
    if is_half_logged(&flags) {
        tokio::time::sleep(REREAD_DELAY.min(timeout / 2)).await;
        let tail = log_source::read_tail(host, path, TAIL_BYTES, timeout / 2).await?;
        flags = parse(&String::from_utf8_lossy(&tail));
    }
    if flags.is_empty() {
        return Err(format!("{path} contains no start with its flags"));
    }
    Ok(Flags {
        flags: flags
            .into_iter()
            .map(|(name, value)| Flag {
                name,
                value: Some(value),
                dashes: 1,
            })
            .collect(),
    })
}

/// Returns the names of all flags that the release had at its newest start.
pub(crate) async fn names_of_newest_start(
    host: &dyn Host,
    path: &str,
    timeout: Duration,
) -> Option<Vec<String>> {
    let tail = log_source::read_tail(host, path, TAIL_BYTES, timeout)
        .await
        .ok()?;
    let (flags, is_complete) = parse_all(&String::from_utf8_lossy(&tail));
    is_complete.then(|| flags.into_iter().map(|(name, _)| name).collect())
}

/// No scheduler starts without a master. If that flag is missing, the start is still being written.
fn is_half_logged(flags: &[(String, String)]) -> bool {
    !flags.is_empty() && flags.iter().all(|(name, _)| name != super::MASTER_FLAG)
}

/// Returns the flags of the newest start, without defaults of `null`.
fn parse(text: &str) -> Vec<(String, String)> {
    let (mut flags, _) = parse_all(text);
    flags.retain(|(_, value)| value != "null");
    flags
}

/// Also returns whether the list is complete: the log has its first line, and another line after it.
fn parse_all(text: &str) -> (Vec<(String, String)>, bool) {
    let clock = LogClock::fixed(0, 0);
    let (mut flags, mut has_header, mut has_ended) = (Vec::new(), false, false);
    for line in text.lines() {
        let (_, line) = unwrap_line(line, &clock);
        let line = logs::logscan::parse(&line, &clock);
        match FlagLine::read(line.origin, line.message) {
            Some(FlagLine::Header) => {
                flags.clear();
                (has_header, has_ended) = (true, false);
            }
            Some(FlagLine::Flag { name, value }) => {
                flags.push((name.to_owned(), to_flag_value(value)));
                has_ended = false;
            }
            _ => has_ended = !flags.is_empty(),
        }
    }
    (flags, has_header && has_ended)
}

/// Converts a logged value to the form of a flag: `(360, mins)` to `360mins`.
fn to_flag_value(value: &str) -> String {
    let amount = value
        .strip_prefix('(')
        .and_then(|value| value.strip_suffix(')')?.split_once(", "));
    match amount {
        Some((number, unit)) if number.parse::<u64>().is_ok() => format!("{number}{unit}"),
        _ => value.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_start_without_its_master_is_half_logged() {
        let begun = "\
I1122 16:04:37.689 [main, CommandLine] Parameters: \n\
I1122 16:04:37.690 [main, CommandLine] -cluster_name: west \n";
        let rest = "I1122 16:04:37.693 [main, CommandLine] -mesos_master_address: m:5050 \n";
        assert!(super::is_half_logged(&super::parse(
            &[begun, rest, begun].concat()
        )));
        assert!(!super::is_half_logged(&super::parse(
            &[begun, rest].concat()
        )));
    }

    #[test]
    fn flags_come_from_the_newest_start() {
        let text = "\
I1122 16:03:37.689 [main, CommandLine] Parameters: \n\
I1122 16:03:37.693 [main, CommandLine] -mesos_master_address: old \n\
I1122 16:03:38.000 [main, Other] -mesos_master_address: noise\n\
I1122 16:04:37.689 [main, CommandLine] Parameters: \n\
I1122 16:04:37.693 [main, CommandLine] -mesos_master_address: zk://localhost:1111/mesos \n\
I1122 16:04:37.694 [main, CommandLine] -thermos_executor_flags: null \n";
        let expected = vec![(
            "mesos_master_address".to_owned(),
            "zk://localhost:1111/mesos".to_owned(),
        )];
        assert_eq!(super::parse(text), expected);
    }

    #[test]
    fn the_recorded_start_of_every_release_is_read() {
        for release in testing::releases::ALL {
            let log = String::from_utf8(testing::releases::file(release, "start.log")).unwrap();
            let flags = super::parse(&log);
            assert_eq!(flags, super::parse(&log.repeat(2)), "{release}");
            for flag in [
                ("mesos_master_address", "zk://master1:2181/mesos"),
                ("max_leading_duration", "1days"),
            ] {
                assert!(
                    flags
                        .iter()
                        .any(|(name, value)| (&**name, &**value) == flag),
                    "{release}: {flags:?}"
                );
            }
            let mut paths = log.lines().filter_map(|line| {
                aurora::releases::traces::logged_value(line, "native_log_file_path")
            });
            assert_eq!(
                paths.next(),
                Some("/var/lib/aurora/scheduler/db"),
                "{release}"
            );
        }
    }
}
