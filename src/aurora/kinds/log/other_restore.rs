//! `other_restore`: finds a restore that someone has committed since this session stopped the schedulers.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    frameworks::FrameworksOutputs,
    log::{
        log_fits::{locate_replica, read_host_replica},
        replica::files_fingerprint,
        verdict::parse_quorum,
    },
    outputs::{BackupList, ReplicaOutputs},
    tasks::frameworks::{ClusterFrameworks, ids_in_backups, ids_in_logs},
};
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use actions::{declare::visit_group_references, prelude::*};
use logs::replog::content::{LogContent, LogSnapshot};
use text::words::{count, utc_time};

fields! {
    /// Reads the replicas for a restore that this session has not committed. In a new log, the tasks of a known
    /// framework count as one. In a log that was kept, a restore can be seen only until the leader writes its next snapshot.
    ///
    /// Outputs: `found`, `id` (`none` if there is none), `name` of its backup, `tasks`, the `hosts` that have it, and
    /// `has_quorum`.
    pub struct OtherRestore {
        /// The group of hosts with a replica each.
        pub among: String,
        /// The variable with the directory of a host's replica.
        pub path_var: String,
        /// The quorum size.
        pub quorum: Text,
        /// `yes` if the session has kept the log, and `no` if it has initialized a new one.
        pub kept: Text,
        /// The register with each host's `replica` outputs from after the stop.
        pub stopped: String,
        /// The register of `backups`, for the name.
        pub backups: String,
        /// The register of an earlier result. A log whose files have not changed since is not read again.
        pub earlier: Option<String> = default,
        /// The `id` of an earlier result. Any other restore then fails the check.
        pub known: Option<Text> = default,
        /// True if it also passes when too few replicas can be read.
        #[serde(default)]
        pub may_be_unknown: bool,
        /// The register of `frameworks`. A log with a later framework is no restore.
        pub frameworks: Option<String> = default,
    }
}

outputs! {
    struct Outputs {
        found: bool,
        id: String,
        name: String,
        tasks: u64,
        hosts: String,
        has_quorum: bool,
        logs: BTreeMap<String, ReadLog> as Serde,
    }
}

impl Spec for OtherRestore {
    fn outputs(&self) -> OutputType {
        OutputType::of::<Outputs>()
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.quorum, ValueFormat::Quorum(Some(&self.among)))]
    }

    fn describe(&self) -> String {
        format!(
            "read the logs of the {} for a restore that someone else has committed",
            self.among
        )
    }

    fn visit_references<'a>(&'a self, give: &mut dyn FnMut(&[&str], Reference<'a>)) {
        visit_group_references(&self.among, ("path_var", &self.path_var), give);
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<ReplicaOutputs>([&self.stopped]),
            read_as::<FrameworksOutputs>(&self.frameworks),
            read_as::<Outputs>(&self.earlier),
            read_as::<BackupList>([&self.backups]),
        ]
        .concat()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Restore {
    /// The time of its backup. `None` if the log no longer shows it, or never did.
    timestamp_ms: Option<i64>,
    tasks: u64,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct ReadLog {
    /// Identifies its files.
    state: String,
    restore: Option<Restore>,
}

/// `before` has the snapshots of a log that was kept, as they were at the stop. `known` has this cluster's framework ids.
fn find_restore(
    log: &LogContent,
    before: Option<&[LogSnapshot]>,
    known: &BTreeSet<String>,
) -> Option<Restore> {
    let is_known =
        |id: &String| known.contains(id) || known.is_empty() && !log.snapshots.is_empty();
    let old = before.unwrap_or_default();
    let newest_old = old.iter().filter_map(|one| one.timestamp_ms).max();
    // Releases before 0.10 leave no mark, but a restored snapshot keeps the time of its backup.
    let restored = log.snapshots.iter().rfind(|one| {
        let is_older = one.timestamp_ms.is_some() && one.timestamp_ms <= newest_old;
        !old.contains(one) && (one.restored || is_older)
    });
    match restored {
        Some(snapshot) => Some(Restore {
            timestamp_ms: snapshot.timestamp_ms,
            tasks: snapshot.tasks,
        }),
        None => (before.is_none()
            && log.held.tasks > 0
            && log.held.framework_id.as_ref().is_some_and(is_known))
        .then(|| Restore {
            timestamp_ms: log.snapshots.last().and_then(|one| one.timestamp_ms),
            tasks: log.held.tasks,
        }),
    }
}

impl OtherRestore {
    async fn read(&self, context: &Context<'_>, name: &HostName) -> Option<ReadLog> {
        let (host, path) = locate_replica(context, name, &self.path_var)?;
        let state = files_fingerprint(&*host, &path).await.ok()?;
        let earlier = context
            .optional_result::<Outputs>(self.earlier.as_ref())
            .and_then(|mut earlier| earlier.logs.remove(name.as_str()));
        if let Some(unchanged) = earlier.filter(|log| log.state == state) {
            return Some(unchanged);
        }
        let summary = read_host_replica(context, name, &self.path_var)
            .await
            .summary?;
        let before: Option<Vec<_>> = (self.kept.as_str() == "yes").then(|| {
            let stopped = context.results::<ReplicaOutputs>(&self.stopped);
            let logs = stopped.filter_map(|(_, read)| read.summary);
            logs.flat_map(|log| log.content.snapshots).collect()
        });
        let mut known = ClusterFrameworks::recorded(context).known_ids();
        if known.is_empty() {
            known.extend(
                [
                    ids_in_logs(context, &self.stopped),
                    ids_in_backups(context, &self.backups),
                ]
                .concat(),
            );
        }
        let restore = find_restore(&summary.content, before.as_deref(), &known);
        (restore.is_some() || summary.mesos_view.certain).then_some(ReadLog { state, restore })
    }

    fn name_of(&self, context: &Context<'_>, restore: Restore) -> String {
        let Some(time) = restore.timestamp_ms else {
            return "an unknown backup".to_owned();
        };
        let mut backups = context
            .results::<BackupList>(&self.backups)
            .flat_map(|(_, list)| list.backups);
        backups
            .find_map(|backup| (backup.timestamp_ms == Some(time)).then_some(backup.name))
            .map_or_else(|| format!("a backup of {}", utc_time(time)), String::from)
    }
}

impl Probe for OtherRestore {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let (quorum, hosts) = (parse_quorum(&self.quorum)?, context.hosts_of(&self.among));
        let limit = context.time_left().mul_f64(0.9);
        let reading = hosts.iter().map(|name| async move {
            let log = timeout(limit, self.read(context, name)).await.ok()??;
            Some((name.0.clone(), log))
        });
        let logs: BTreeMap<_, _> = join_all(reading).await.into_iter().flatten().collect();
        let with = |restore| {
            let logs = logs
                .iter()
                .filter(move |(_, log)| log.restore == Some(restore));
            logs.map(|(host, _)| host)
        };
        let found = logs.values().filter_map(|log| log.restore);
        let mut outputs = Outputs {
            id: "none".to_owned(),
            logs: logs.clone(),
            ..Outputs::default()
        };
        let report = if let Some(restore) = found.max_by_key(|one| (with(*one).count(), *one)) {
            outputs = Outputs {
                found: true,
                id: restore.timestamp_ms.iter().joined_or("", "unknown"),
                name: self.name_of(context, restore),
                tasks: restore.tasks,
                hosts: with(restore).joined(", "),
                has_quorum: with(restore).count() >= quorum,
                ..outputs
            };
            let seen = format!(
                "the log on {} has a restore that this session has not recorded: {}, with {}",
                outputs.hosts,
                outputs.name,
                count(restore.tasks, "task")
            );
            passes_if(
                self.known
                    .as_ref()
                    .is_none_or(|known| known.0 == outputs.id),
                seen,
            )
        } else if hosts.len() - logs.len() < quorum {
            // Every quorum has one of these replicas.
            Report::passes(format!(
                "no restore in the log on {}",
                logs.keys().joined(", ")
            ))
        } else {
            let seen =
                "too few logs can be read to tell whether someone else has restored a backup";
            if self.may_be_unknown {
                Report::passes(seen)
            } else {
                Report::unknown(seen)
            }
        };
        Ok(report.with_outputs(outputs.into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn snapshot(position: u64, time: i64, restored: bool) -> LogSnapshot {
        let snapshot = serde_json::json!({
            "positions": { "first": position, "last": position },
            "timestamp_ms": time, "tasks": 5, "bytes": 1, "restored": restored,
        });
        LogSnapshot::deserialize(snapshot).unwrap()
    }

    #[test]
    fn only_a_restore_since_the_stop_counts() {
        let old = [snapshot(10, 500, true)];
        for (now, tasks, is_kept, expected) in [
            (vec![], 0, false, None),
            // An isolated leader writes an empty snapshot.
            (vec![snapshot(2, 900, false)], 0, false, None),
            (vec![snapshot(2, 400, true)], 5, false, Some(Some(400))),
            // An old release, and a tool that writes only transactions.
            (vec![snapshot(2, 400, false)], 5, false, Some(Some(400))),
            (vec![], 5, false, Some(None)),
            // The restore was there before the stop.
            (old.to_vec(), 5, true, None),
            (vec![snapshot(12, 900, false)], 5, true, None),
            (vec![snapshot(12, 500, true)], 5, true, Some(Some(500))),
            (vec![snapshot(12, 400, false)], 5, true, Some(Some(400))),
        ] {
            let mut log = LogContent {
                snapshots: now,
                ..LogContent::default()
            };
            log.held.tasks = tasks;
            log.held.framework_id = Some("ours".to_owned());
            let found = find_restore(
                &log,
                is_kept.then_some(&old[..]),
                &["ours".to_owned()].into(),
            );
            assert_eq!(found.map(|one| one.timestamp_ms), expected, "{log:?}");
        }
    }

    #[test]
    fn tasks_of_a_new_framework_are_nobodys_restore() {
        let mut log = LogContent::default();
        log.held.tasks = 2;
        for (id, is_restore) in [(Some("old"), true), (Some("new"), false), (None, false)] {
            log.held.framework_id = id.map(str::to_owned);
            assert_eq!(
                find_restore(&log, None, &["old".to_owned()].into()).is_some(),
                is_restore,
                "{id:?}"
            );
        }
    }
}
