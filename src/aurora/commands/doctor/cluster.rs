//! Checks the whole cluster: quorum, registered replicas, leader, backups and the Mesos master.

use std::time::Duration;

use super::{START, Schedulers, readiness, tasks};
use crate::doctor::{
    Doctor,
    check_up::{CheckKind, CheckRow, CheckState, Readiness, RowReason, UsableBackup},
    runbook_checks,
};
use aurora::{
    flags::TimeAmount,
    impact::LiveSide,
    mesos::state::{FrameworkStatus, MasterState},
};
use aurora_kinds::outputs::LogGroupOutputs;
use aurora_kinds::{
    Leader, LogGroup, backup_paths_in, backup_report_of,
    frameworks::{OrphanShare, Orphans},
    plans::{backup_soundness, best_backup, size_warning},
};
use logs::replog::group_size;
use runbook::output::Output as _;
use runbook::{model::LOCAL, text::Text};
use session::Finding;
use session::plans::Soundness;
use text::{clean, words};

/// Aurora's default interval between backups.
const BACKUP_INTERVAL: Duration = Duration::from_hours(1);
/// Backups that are read on each host, newest first, until one is safe.
const BACKUPS_READ_MAX: usize = 3;
const BACKUP_ADVICE: &str = "list all with `firstlight backup list`. If a scheduler leads, make one with `aurora_admin scheduler_backup_now`";

/// Adds the rows, and returns the cost of restoring the newest backup that is safe, and the master's answer.
pub(super) async fn check(
    doctor: &Doctor,
    schedulers: &Schedulers,
    master_state: Option<Result<MasterState, String>>,
    orphans: Option<Orphans>,
    rows: &mut Vec<CheckRow>,
) -> (Readiness, LiveSide) {
    let ensemble = doctor
        .cluster_var("zookeeper")
        .filter(|connect| connect != "none");
    let count = doctor.inventory().hosts_of(&super::GROUP.into()).len();
    rows.push(check_scheduler_count(doctor, count));
    if let Some((connect, path)) = ensemble.zip(doctor.cluster_var("log_group_path")) {
        rows.push(registered(doctor, count, connect, path).await);
    }
    rows.push(leader(doctor).await);
    rows.extend(orphans.as_ref().map(orphans_row));

    let (master, mut live) = master(master_state);
    live.at_ms = Some(jiff::Timestamp::now().as_millisecond());
    let (backups, newest) = backups(doctor, schedulers, &live).await;
    let impact = readiness::predict(doctor, newest.as_ref(), &live).await;
    rows.push(
        match impact.as_ref().ok().and_then(|impact| impact.stops.first()) {
            Some(stop) => CheckKind::Backups
                .bad(format!(
                    "the newest one must not be restored: {}",
                    clean::line(&stop.message)
                ))
                .with_advice(BACKUP_ADVICE),
            None => backups,
        },
    );
    rows.push(master);
    rows.extend(tasks::rows(doctor, schedulers, &live).await);
    (
        readiness::readiness(doctor, schedulers, newest, impact).await,
        live,
    )
}

fn orphans_row(orphans: &Orphans) -> CheckRow {
    let advice = match orphans.share {
        OrphanShare::Most => format!("{} with `{START}`", orphans.advice()),
        OrphanShare::Few | OrphanShare::Many => orphans.advice().to_owned(),
    };
    CheckKind::Tasks.bad(orphans.describe()).with_advice(advice)
}

fn master(answer: Option<Result<MasterState, String>>) -> (CheckRow, LiveSide) {
    match answer {
        None => {
            let why = "the inventory has no master_url";
            (
                CheckKind::Master.unknown(why),
                LiveSide::without_answers(why),
            )
        }
        Some(Ok(state)) => (judge_master(&state), LiveSide::from_master(state)),
        Some(Err(why)) => {
            let advice = "correct master_url or the login, or fix the master. A restore works without it, but only \
                          the master knows which tasks run";
            let row = CheckKind::Master.bad(why).with_advice(advice);
            (
                row,
                LiveSide::without_answers("the Mesos master cannot be read"),
            )
        }
    }
}

fn judge_master(state: &MasterState) -> CheckRow {
    let (removed, present): (Vec<_>, Vec<_>) = state
        .frameworks
        .iter()
        .partition(|framework| framework.status == FrameworkStatus::Removed);
    let removed = removed
        .iter()
        .rfind(|framework| framework.is_aurora() == Some(true))
        .filter(|_| state.aurora_frameworks().next().is_none());
    if let Some(framework) = removed {
        let id = clean::line(&framework.id);
        return CheckKind::Master
            .bad(format!("it has REMOVED Aurora's framework {id}, and killed its tasks"))
            .with_advice("it refuses every scheduler with this id until it restarts: restart the leading Mesos master");
    }
    match state.unlisted_tasks_reason() {
        Some(why) => CheckKind::Master.unknown(format!("it answers, but {why}")),
        None => {
            let frameworks = words::count(present.len() as u64, "framework");
            CheckKind::Master.good(format!("it answers, with {frameworks}"))
        }
    }
}

pub(super) fn quorum(doctor: &Doctor) -> Option<usize> {
    doctor.cluster_var("quorum")?.trim().parse().ok()
}

/// Compares the number of schedulers with the quorum. A restore would not stop a scheduler that is missing in the
/// inventory.
fn check_scheduler_count(doctor: &Doctor, count: usize) -> CheckRow {
    let Some(quorum) = quorum(doctor) else {
        return CheckKind::Replicas.unknown("the inventory has no quorum");
    };
    let needed = group_size(quorum);
    let summary = format!("{count} schedulers in the inventory, quorum {quorum}");
    CheckKind::Replicas.good_if(count == needed, summary).with_advice(format!(
        "a quorum of {quorum} needs {needed} schedulers. Is one missing in the inventory, or is -native_log_quorum_size wrong?"
    ))
}

/// Compares the replicas that are registered in ZooKeeper with the inventory.
async fn registered(doctor: &Doctor, count: usize, connect: String, path: String) -> CheckRow {
    let group = LogGroup {
        connect: Text(connect),
        path: Text(path),
        at_most: Some(Text(count.to_string())),
        among: None,
    };
    let report = doctor.check_here(group.into()).await;
    let state = match LogGroupOutputs::from_json(&report.outputs) {
        None => CheckState::Unknown,
        Some(group) if report.finding == Finding::Holds && group.count != count => {
            CheckState::NotWell
        }
        Some(_) => report.finding.into(),
    };
    let advice = "exactly the schedulers of the inventory must be registered, because any other replica votes, too";
    CheckKind::Replicas
        .row(state, report.seen)
        .with_advice(advice)
}

/// Makes the check with which a session ends.
async fn leader(doctor: &Doctor) -> CheckRow {
    let check = match runbook_checks::gate::<Leader>(doctor, &LOCAL.into(), "one-leads") {
        Ok(check) => check,
        Err(why) => return CheckKind::Leader.unknown(why),
    };
    let report = doctor.check_here(check.into()).await;
    let advice = match report.finding {
        Finding::Unknown => {
            "repair what does not answer. A cluster with a leader needs no restore".to_owned()
        }
        Finding::Holds | Finding::Fails => format!(
            "check again in a minute. If nothing has changed, `{START} --dry-run` has the diagnosis"
        ),
    };
    CheckKind::Leader
        .row(report.finding.into(), report.seen)
        .with_advice(advice)
        .with_reason(RowReason::NotServing)
}

/// Finds the backup that a session would recommend without a log. Each scheduler has only the backups that it wrote.
async fn backups(
    doctor: &Doctor,
    schedulers: &Schedulers,
    live: &LiveSide,
) -> (CheckRow, Option<UsableBackup>) {
    let (mut found, mut judged, mut limit) = (Vec::new(), Vec::new(), None);
    let mut problems = Vec::new();
    for name in schedulers.keys() {
        let Some(dir) = doctor.inventory().host_text(name, "backup_dir") else {
            problems.push(format!("; {name}: the inventory has no backup_dir"));
            continue;
        };
        let Some(host) = doctor.env.hosts.get(name) else {
            continue;
        };
        let paths = match backup_paths_in(&*host, dir.trim_end_matches('/')).await {
            Ok((paths, ..)) => paths,
            Err(error) => {
                problems.push(format!("; {name}: {error}"));
                continue;
            }
        };
        // The newest ones may all be of a framework that has orphaned the tasks.
        let has_several = live
            .master
            .state()
            .is_some_and(|state| state.own_frameworks().count() > 1);
        for path in paths.into_iter().rev().take(if has_several {
            usize::MAX
        } else {
            BACKUPS_READ_MAX
        }) {
            let release = aurora_kinds::site_release(doctor.inventory());
            match backup_report_of(&*host, &path)
                .await
                .map(|report| report.for_release(release.as_deref()))
            {
                Ok(report) if report.fit => {
                    let (host, utc_ms) = (name.0.clone(), report.timestamp_ms);
                    let soundness =
                        backup_soundness(report.framework_id.as_deref(), report.counts.tasks, live);
                    found.push((
                        Some(UsableBackup {
                            age_limit_seconds: None,
                            host,
                            path,
                            utc_ms,
                        }),
                        report.age_ms,
                    ));
                    judged.push((soundness, utc_ms));
                    limit = limit.or(size_warning(report.size, report.counts.tasks));
                    if soundness == Soundness::Sound {
                        break;
                    }
                }
                Ok(report) => problems.push(format!(
                    "; {name}: {path} is not safe to restore ({:?})",
                    report.verdict
                )),
                Err(error) => problems.push(format!("; {name}: {error}")),
            }
        }
    }
    // If the master refuses them all, the prediction says so.
    let best = best_backup(&judged).or_else(|| (0..judged.len()).max_by_key(|at| judged.get(*at)));
    let (newest, age_ms) = best.map_or_default(|at| found.swap_remove(at));
    let interval = schedulers
        .values()
        .find_map(|scheduler| {
            TimeAmount::parse(scheduler.vars.as_ref()?.flags()?.get("backup_interval")?).ok()
        })
        .map_or(BACKUP_INTERVAL, TimeAmount::duration);
    let problems = problems.concat();
    let row = match &newest {
        None if problems.is_empty() => CheckKind::Backups.bad("there is none"),
        None => CheckKind::Backups.unknown(format!("no usable one was found{problems}")),
        Some(UsableBackup { host, .. }) => {
            let is_recent = age_ms
                .and_then(|age| u128::try_from(age).ok())
                .is_some_and(|age| age <= (interval * 2).as_millis());
            let age = words::how_old(age_ms);
            let summary = format!(
                "the newest usable one is {age}, on {host}{problems}{}",
                driver::output::prefixed(". ", limit)
            );
            CheckKind::Backups.good_if(is_recent, summary)
        }
    };
    (row.with_advice(BACKUP_ADVICE), newest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_removed_framework_is_bad_and_missing_agents_are_unknown() {
        let (old, new) = (
            r#"{"id":"f","name":"Aurora"}"#,
            r#"{"id":"g","name":"Aurora"}"#,
        );
        for (frameworks, removed, missing, expected, words) in [
            (
                "",
                old,
                "",
                CheckState::NotWell,
                "REMOVED Aurora's framework f",
            ),
            (new, old, "", CheckState::Well, "with 1 framework"),
            (
                "",
                "",
                "{}",
                CheckState::Unknown,
                "1 agent has not reconnected",
            ),
        ] {
            let state = format!(
                r#"{{"version":"0.28.2","frameworks":[{frameworks}],"completed_frameworks":[{removed}],"recovered_slaves":[{missing}]}}"#
            );
            let row = judge_master(&MasterState::from_slice(state.as_bytes()).unwrap());
            assert!(
                row.state == expected && row.seen.contains(words),
                "{}",
                row.seen
            );
        }
    }
}
