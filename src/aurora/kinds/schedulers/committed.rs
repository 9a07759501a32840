//! `aurora: committed`: finds out whether a commit happened whose answer was lost.
//!
//! Unless the logs prove it, the scheduler is asked and the logs are read again, so that they show a commit that
//! ends in between. A snapshot that existed before the commit does not count. Other complete entries, such as the noop
//! of an election, are no sign of a commit: the log's end may have been noted before a restart of the schedulers.

use futures_util::future::join_all;

use crate::{
    log::log_fits,
    schedulers::api::{Aurora, StagingStatus, staging_status},
};
use actions::prelude::*;
use logs::replog::verdict::ReplicaEvidence;

/// The state of the commit in the log of one host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum CommitInLog {
    /// It has the new snapshot.
    HasSnapshot,
    /// It has new entries that may be a part of the snapshot.
    Begun,
    /// A later snapshot has replaced the positions where the commit would be.
    Truncated,
    /// It has nothing of the commit.
    Absent,
    /// It could not be read.
    Unreadable,
}

pub(crate) async fn check(context: &Context<'_>, action: &Aurora) -> CheckResult {
    let Aurora::Committed {
        url,
        cluster,
        digest,
        snapshot,
        after,
        among,
        path_var,
        quorum,
    } = action
    else {
        return not_a_check();
    };
    let snapshot = parse_number(snapshot.as_str(), "a number")?;
    let quorum: i64 = parse_number(quorum.as_str(), "a number")?;
    let after = match after.as_str().trim() {
        "none" => None,
        text => Some(parse_number(text, "a position")?),
    };
    let (hosts, quorum) = (
        context.hosts_of(among),
        usize::try_from(quorum).unwrap_or(usize::MAX),
    );
    let read_logs = || {
        join_all(hosts.iter().map(|host| async move {
            let replica = log_fits::read_host_replica(context, host, path_var).await;
            (host.as_str(), commit_in_log(&replica, snapshot, after))
        }))
    };
    let by_logs = judge(
        &read_logs().await,
        quorum,
        &StagingStatus::Unknown(String::new()),
    );
    if by_logs.finding == Finding::Holds {
        return Ok(by_logs);
    }
    let staging = staging_status(context, url, cluster, digest).await;
    Ok(judge(&read_logs().await, quorum, &staging))
}

/// The command that shows the commit in a replica, with what to look for.
pub(crate) fn describe_by_hand(dir: &str, snapshot: &Text, after: &Text) -> String {
    let time = match snapshot.as_str().parse() {
        Ok(ms) => text::words::utc_time(ms),
        Err(_) => snapshot.to_string(),
    };
    let command = runbook::describe::command_line(["firstlight", "log", "dump", dir].into_iter());
    format!("{command} (a quorum of replicas has a snapshot taken {time} after position {after})")
}

fn commit_in_log(replica: &ReplicaEvidence, snapshot: i64, after: Option<u64>) -> CommitInLog {
    let Some(summary) = replica
        .summary
        .as_ref()
        .filter(|summary| summary.mesos_view.certain)
    else {
        return CommitInLog::Unreadable;
    };
    let (view, content) = (&summary.mesos_view, &summary.content);
    let first_new = after.map_or(0, |after| after.saturating_add(1));
    // An empty state does not come from a backup.
    let has_state = content.held.tasks > 0
        || content.held.cron_count > 0
        || content.held.framework_id.is_some();
    let broken_entries = content.chunks_orphaned + content.md5_mismatches + content.undecodable;
    let mut snapshots = content.snapshots.iter();
    if snapshots.any(|written| {
        written.timestamp_ms == Some(snapshot) && Some(written.positions.last) > after
    }) {
        CommitInLog::HasSnapshot
    } else if view.end <= after {
        CommitInLog::Absent
    } else if content.unread > 0 {
        CommitInLog::Unreadable
    } else if view.begin > Some(first_new) && has_state {
        CommitInLog::Truncated
    } else if content.unfinished_frame.is_some() || broken_entries > 0 {
        CommitInLog::Begun
    } else {
        CommitInLog::Absent
    }
}

/// Returns the hosts whose log is in this state.
fn hosts_with<'a>(logs: &[(&'a str, CommitInLog)], state: CommitInLog) -> Vec<&'a str> {
    let matching = logs.iter().filter(|(_, log)| *log == state);
    matching.map(|(host, _)| *host).collect()
}

fn judge(logs: &[(&str, CommitInLog)], quorum: usize, staging: &StagingStatus) -> Report {
    let [new, begun, truncated, unread] = [
        CommitInLog::HasSnapshot,
        CommitInLog::Begun,
        CommitInLog::Truncated,
        CommitInLog::Unreadable,
    ]
    .map(|log| hosts_with(logs, log));
    if !new.is_empty() && new.len() >= quorum {
        return Report::passes(format!(
            "the log of {} has the backup's snapshot",
            new.join(", ")
        ));
    }
    if !new.is_empty() {
        let others = text_if(
            !unread.is_empty(),
            format!("; {} could not be read", unread.join(", ")),
        );
        return Report::unknown(format!(
            "only {} has the backup's snapshot, but {quorum} replicas must have it{others}. The next election \
             decides whether it survives",
            new.join(", ")
        ));
    }
    if !unread.is_empty() {
        return Report::unknown(format!(
            "no log that could be read has the backup's snapshot, and {} could not be read",
            unread.join(", ")
        ));
    }
    if !truncated.is_empty() {
        return Report::unknown(format!(
            "a later snapshot has replaced the part of the log of {} that would show the commit. Search the \
             leader's log file for commitRecovery",
            truncated.join(", ")
        ));
    }
    match staging {
        StagingStatus::Same if begun.is_empty() => Report::fails(
            "nothing was committed: the leader still has the staged backup, and no log has any part of it",
        ),
        StagingStatus::Same => Report::unknown(format!(
            "the leader still has the staged backup, but the log of {} has an incomplete entry: it may be writing the backup now",
            begun.join(", ")
        )),
        StagingStatus::Gone(why) => Report::fails(format!(
            "nothing was committed: no log has the backup's snapshot, and {why}"
        )),
        StagingStatus::Unknown(why) => Report::unknown(format!(
            "no log has the backup's snapshot yet, and it is unknown whether the leader is writing it: {why}"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use logs::replog::{PositionSpan, ReplicaSummary, content::LogSnapshot};
    use session::Finding;

    /// The log ended at 3 before the commit of a snapshot with the time 1000, and now ends at 9.
    fn after_change(change: impl FnOnce(&mut ReplicaSummary)) -> CommitInLog {
        let mut summary = ReplicaSummary::default();
        summary.mesos_view.certain = true;
        (summary.mesos_view.begin, summary.mesos_view.end) = (Some(0), Some(9));
        change(&mut summary);
        commit_in_log(&ReplicaEvidence::new("s1", Some(summary)), 1000, Some(3))
    }

    fn with_snapshot(position: u64, timestamp_ms: i64, tasks: u64) -> CommitInLog {
        after_change(|log| {
            log.mesos_view.begin = Some(position);
            log.content.held.tasks = tasks;
            log.content.snapshots.push(LogSnapshot {
                positions: PositionSpan::single(position),
                timestamp_ms: Some(timestamp_ms),
                tasks,
                bytes: 100,
                restored: false,
                unloadable: None,
            });
        })
    }

    #[test]
    fn only_entries_that_can_belong_to_the_commit_count() {
        use CommitInLog::{Absent, Begun, HasSnapshot, Truncated, Unreadable};
        let frame = Some(PositionSpan::new(8, 12));
        assert_eq!(after_change(|log| log.content.noops = 6), Absent);
        assert_eq!(after_change(|log| log.content.transactions = 6), Absent);
        assert_eq!(
            after_change(|log| log.content.unfinished_frame = frame),
            Begun
        );
        assert_eq!(after_change(|log| log.content.chunks_orphaned = 1), Begun);
        assert_eq!(after_change(|log| log.content.unread = 1), Unreadable);
        assert_eq!(with_snapshot(8, 1000, 40), HasSnapshot);
        // A log that was kept has the backup's snapshot from before.
        assert_eq!(with_snapshot(2, 1000, 40), Absent);
        // The leader has written a snapshot of its own.
        assert_eq!(with_snapshot(4, 2000, 40), Absent);
        assert_eq!(with_snapshot(8, 2000, 0), Absent);
        assert_eq!(with_snapshot(8, 2000, 40), Truncated);
    }

    #[test]
    fn commit_is_judged_by_new_snapshots() {
        use CommitInLog::{Absent, Begun, HasSnapshot, Truncated, Unreadable};
        let gone = || StagingStatus::Gone("nothing is staged".to_owned());
        let silent = || StagingStatus::Unknown("no answer".to_owned());
        for (logs, staging, expected) in [
            ([HasSnapshot, HasSnapshot, Absent], silent(), Finding::Holds),
            (
                [HasSnapshot, HasSnapshot, Unreadable],
                StagingStatus::Same,
                Finding::Holds,
            ),
            // One replica is not a quorum: an election may ignore it.
            ([HasSnapshot, Absent, Absent], gone(), Finding::Unknown),
            // The commit was never sent.
            (
                [Absent, Absent, Absent],
                StagingStatus::Same,
                Finding::Fails,
            ),
            // The leader lost its power before it wrote anything.
            ([Absent, Absent, Absent], gone(), Finding::Fails),
            ([Begun, Begun, Begun], gone(), Finding::Fails),
            // The commit may still be in progress.
            (
                [Begun, Absent, Absent],
                StagingStatus::Same,
                Finding::Unknown,
            ),
            ([Absent, Absent, Absent], silent(), Finding::Unknown),
            ([Absent, Absent, Unreadable], gone(), Finding::Unknown),
            ([Truncated, Truncated, Absent], gone(), Finding::Unknown),
        ] {
            let logs: Vec<(&str, CommitInLog)> = ["s1", "s2", "s3"].into_iter().zip(logs).collect();
            let report = judge(&logs, 2, &staging);
            assert_eq!(report.finding, expected, "{logs:?}: {}", report.seen);
        }
    }
}
