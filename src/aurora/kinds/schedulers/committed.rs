//! `aurora: committed`: finds out whether a commit happened whose answer was lost.
//!
//! Unless the logs prove it, the scheduler is asked and the logs are read again, so that they show a commit that
//! ends in between. A snapshot that existed before the commit does not count.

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
    /// It is longer, but has no new snapshot.
    Grown,
    /// It ends where it ended before the commit, or earlier.
    Unchanged,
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

fn commit_in_log(replica: &ReplicaEvidence, snapshot: i64, after: Option<u64>) -> CommitInLog {
    let Some(summary) = replica
        .summary
        .as_ref()
        .filter(|summary| summary.mesos_view.certain)
    else {
        return CommitInLog::Unreadable;
    };
    let mut snapshots = summary.content.snapshots.iter();
    if snapshots.any(|written| {
        written.timestamp_ms == Some(snapshot) && Some(written.positions.last) > after
    }) {
        CommitInLog::HasSnapshot
    } else if summary.mesos_view.end > after {
        CommitInLog::Grown
    } else {
        CommitInLog::Unchanged
    }
}

/// Returns the hosts whose log is in this state.
fn hosts_with<'a>(logs: &[(&'a str, CommitInLog)], state: CommitInLog) -> Vec<&'a str> {
    let matching = logs.iter().filter(|(_, log)| *log == state);
    matching.map(|(host, _)| *host).collect()
}

fn judge(logs: &[(&str, CommitInLog)], quorum: usize, staging: &StagingStatus) -> Report {
    let [new, grown, unread] = [
        CommitInLog::HasSnapshot,
        CommitInLog::Grown,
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
    match staging {
        StagingStatus::Same if grown.is_empty() => Report::fails(
            "nothing was committed: the leader still has the staged backup, and no log has changed",
        ),
        StagingStatus::Same => Report::unknown(format!(
            "the leader still has the staged backup, but the log of {} has grown: it may be writing the backup now",
            grown.join(", ")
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
    use session::Finding;

    #[test]
    fn commit_is_judged_by_new_snapshots() {
        use CommitInLog::{Grown, HasSnapshot, Unchanged, Unreadable};
        let gone = || StagingStatus::Gone("nothing is staged".to_owned());
        let silent = || StagingStatus::Unknown("no answer".to_owned());
        for (logs, staging, expected) in [
            (
                [HasSnapshot, HasSnapshot, Unchanged],
                silent(),
                Finding::Holds,
            ),
            (
                [HasSnapshot, HasSnapshot, Unreadable],
                StagingStatus::Same,
                Finding::Holds,
            ),
            // One replica is not a quorum: an election may ignore it.
            (
                [HasSnapshot, Unchanged, Unchanged],
                gone(),
                Finding::Unknown,
            ),
            // The commit was never sent.
            (
                [Unchanged, Unchanged, Unchanged],
                StagingStatus::Same,
                Finding::Fails,
            ),
            // The leader lost its power before it wrote anything.
            ([Unchanged, Unchanged, Unchanged], gone(), Finding::Fails),
            ([Grown, Grown, Grown], gone(), Finding::Fails),
            // The commit may still be in progress.
            (
                [Grown, Unchanged, Unchanged],
                StagingStatus::Same,
                Finding::Unknown,
            ),
            (
                [Unchanged, Unchanged, Unchanged],
                silent(),
                Finding::Unknown,
            ),
            ([Unchanged, Unchanged, Unreadable], gone(), Finding::Unknown),
        ] {
            let logs: Vec<(&str, CommitInLog)> = ["s1", "s2", "s3"].into_iter().zip(logs).collect();
            let report = judge(&logs, 2, &staging);
            assert_eq!(report.finding, expected, "{logs:?}: {}", report.seen);
        }
    }
}
