//! Writes the results of `doctor` for Prometheus' textfile collector.

use std::{
    fmt::{Display, Write as _},
    path::{Path, PathBuf},
};

use anyhow::Context as _;

use super::check_up::{CheckState, CheckUp, Readiness};
use driver::write_report::replace_file;

/// Accepts the name of a metrics file. The collector ignores names that do not end in `.prom`.
pub fn metrics_file(name: &str) -> Result<PathBuf, String> {
    let file = PathBuf::from(name);
    if file.extension().is_some_and(|end| end == "prom") {
        Ok(file)
    } else {
        Err("the name must end in .prom".to_owned())
    }
}

/// Replaces the file completely or not at all, so that the collector never reads half of it.
pub fn write(file: &Path, check_up: &CheckUp) -> anyhow::Result<()> {
    let now = jiff::Timestamp::now().as_second();
    // The collector runs as another user.
    replace_file(file, &text(check_up, now), 0o644).context("--metrics")
}

/// The metrics. Unknown values are left out: they are neither good nor bad.
fn text(check_up: &CheckUp, now: i64) -> String {
    let mut metrics = Metrics {
        cluster: label(&check_up.cluster),
        text: String::new(),
    };
    metrics.number(
        "check_up_timestamp_seconds",
        "When the cluster was checked.",
        Some(now),
    );
    let states = [
        (CheckState::Well, "good"),
        (CheckState::Unknown, "unknown"),
        (CheckState::NotWell, "bad"),
    ];
    metrics.add(
        "checks",
        "Number of checks with this result.",
        states.map(|(state, word)| (format!(",result=\"{word}\""), check_up.count(state))),
    );
    let of_readiness = check_up
        .readiness
        .as_ref()
        .and_then(|readiness| readiness.backup.as_ref());
    let backup = check_up.backup.as_ref().or(of_readiness);
    metrics.number(
        "usable_backup_timestamp_seconds",
        "When the newest backup was made that is safe to restore.",
        backup.and_then(|backup| Some(backup.utc_ms? / 1000)),
    );
    metrics.number(
        "backup_age_limit_seconds",
        "The age from which that backup is overdue, if it is not three hours.",
        backup.and_then(|backup| backup.age_limit_seconds),
    );
    let Some(Readiness {
        loss,
        unknown,
        restores,
        ..
    }) = &check_up.readiness
    else {
        return metrics.text;
    };
    // A lower limit would look like an improvement in a graph.
    if let (Some(loss), None) = (loss, unknown) {
        metrics.number(
            "restore_killed_tasks",
            "Running tasks that restoring this backup would kill.",
            Some(loss.kills),
        );
        metrics.number(
            "restore_lost_jobs",
            "Jobs that are newer than this backup.",
            Some(loss.new_jobs),
        );
        metrics.add(
            "restore_killed_jobs",
            "Jobs of this owner that would lose tasks.",
            loss.owners
                .iter()
                .map(|owner| (format!(",owner=\"{}\"", label(&owner.owner)), owner.jobs)),
        );
        metrics.number(
            "restore_jobs_without_owner",
            "Jobs that would lose tasks, and whose owner is unknown.",
            Some(loss.jobs_without_owner),
        );
    }
    metrics.number(
        "restores",
        "Earlier sessions that stopped this cluster and started it again.",
        Some(restores.sessions),
    );
    metrics.number(
        "restore_median_outage_seconds",
        "Median outage of these sessions.",
        restores.median_ms.map(|ms| ms / 1000),
    );
    metrics.number(
        "restore_longest_outage_seconds",
        "Longest outage of these sessions.",
        restores.longest_ms.map(|ms| ms / 1000),
    );
    metrics.text
}

/// The file while it is written.
struct Metrics {
    cluster: String,
    text: String,
}

impl Metrics {
    fn number(&mut self, name: &str, help: &str, value: Option<impl Display>) {
        self.add(name, help, value.map(|value| (String::new(), value)));
    }

    /// Adds one line for each pair of labels and a value. Without values, there is no metric.
    fn add(
        &mut self,
        name: &str,
        help: &str,
        values: impl IntoIterator<Item = (String, impl Display)>,
    ) {
        let Self { cluster, text } = self;
        for (at, (labels, value)) in values.into_iter().enumerate() {
            if at == 0 {
                let _ = write!(
                    text,
                    "# HELP firstlight_{name} {help}\n# TYPE firstlight_{name} gauge\n"
                );
            }
            let _ = writeln!(
                text,
                "firstlight_{name}{{cluster=\"{cluster}\"{labels}}} {value}"
            );
        }
    }
}

fn label(text: &str) -> String {
    text.replace('\\', "\\\\")
        .replace('"', "\\\"")
        .replace('\n', "\\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::doctor::check_up::{OutageHistory, OwnerLoss, PredictedLoss, UsableBackup};

    #[test]
    fn unknown_values_are_left_out() {
        let mut check_up = CheckUp::new("we\"st", Vec::new());
        check_up.readiness = Some(Readiness::default());
        let text = text(&check_up, 1_797_800_000);
        assert!(
            text.contains(
                "firstlight_check_up_timestamp_seconds{cluster=\"we\\\"st\"} 1797800000\n"
            )
        );
        assert!(text.contains("firstlight_restores{cluster=\"we\\\"st\"} 0\n"));
        assert!(!text.contains("backup_timestamp") && !text.contains("killed"));
    }

    #[test]
    fn each_known_value_becomes_a_metric() {
        let mut check_up = CheckUp::new("west", Vec::new());
        check_up.readiness = Some(Readiness {
            backup: Some(UsableBackup {
                age_limit_seconds: None,
                host: "s1".to_owned(),
                path: "/backups/one".to_owned(),
                utc_ms: Some(1_797_700_000_123),
            }),
            loss: Some(PredictedLoss {
                kills: 6,
                unknown: 0,
                new_jobs: 1,
                owners: vec![OwnerLoss {
                    owner: "ads@example.com".to_owned(),
                    jobs: 2,
                }],
                jobs_without_owner: 3,
            }),
            unknown: None,
            restores: OutageHistory::from_outages(vec![60_000, 600_000, 120_000]),
        });
        let text = text(&check_up, 1_797_800_000);
        for line in [
            "usable_backup_timestamp_seconds{cluster=\"west\"} 1797700000",
            "restore_killed_tasks{cluster=\"west\"} 6",
            "restore_lost_jobs{cluster=\"west\"} 1",
            "restore_killed_jobs{cluster=\"west\",owner=\"ads@example.com\"} 2",
            "restore_jobs_without_owner{cluster=\"west\"} 3",
            "restores{cluster=\"west\"} 3",
            "restore_median_outage_seconds{cluster=\"west\"} 120",
            "restore_longest_outage_seconds{cluster=\"west\"} 600",
        ] {
            assert!(text.contains(&format!("\nfirstlight_{line}\n")), "{line}");
        }

        check_up.readiness.as_mut().unwrap().unknown = Some("1 agent is not back".to_owned());
        let partial = super::text(&check_up, 1_797_800_000);
        assert!(!partial.contains("killed") && !partial.contains("lost_jobs"));
    }
}
