//! Checks the whole cluster: quorum, registered replicas, leader, backups and the Mesos master.

use std::time::Duration;

use super::{Schedulers, readiness, tasks};
use crate::doctor::{
    CHECK_TIMEOUT, Doctor,
    check_up::{CheckKind, CheckRow, CheckState, Readiness, RowReason, UsableBackup},
};
use actions::{
    ensemble::{EnsembleError, read_serverset},
    ensemble_access,
};
use aurora::{
    flags::TimeAmount,
    impact::LiveSide,
    leader::LeaderObservation,
    mesos::state::{FrameworkStatus, MasterState},
    vars::SchedulerLifecycle,
};
use aurora_kinds::outputs::LogGroupOutputs;
use aurora_kinds::{
    LogGroup, Presence, Serverset, advertised_scheduler, backup_paths_in, backup_report_of,
    client::mesos::fetch_first_state,
    plans::{backup_soundness, best_backup, size_warning},
};
use logs::replog::group_size;
use runbook::output::Output as _;
use runbook::{model::HostName, text::Text};
use session::Finding;
use session::plans::Soundness;
use text::{clean, words};

/// Aurora's default interval between backups.
const BACKUP_INTERVAL: Duration = Duration::from_hours(1);
/// Backups that are read on each host, newest first, until one is safe.
const BACKUPS_READ_MAX: usize = 3;
const BACKUP_ADVICE: &str = "list all with `firstlight backup list`. If a scheduler leads, make one with `aurora_admin scheduler_backup_now`";

/// The advice for a cluster without a leader, unless a session is at work on it.
const LEADERLESS: &str = "without a leader nothing is scheduled: `firstlight log scan` shows why leaders end, and \
                          `firstlight start --cluster NAME` recovers a lost replicated log";

/// The advice if ZooKeeper does not name the leader. A leader announces itself after it has registered with Mesos.
const NOT_ADVERTISED: &str = "clients find the leader through ZooKeeper. Check again in a minute; if nothing has changed, \
                              see why with `firstlight log scan`";

/// Adds the rows, and returns the cost of restoring the newest backup that is safe, and the master's answer.
pub(super) async fn check(
    doctor: &Doctor,
    names: &[HostName],
    schedulers: &Schedulers,
    rows: &mut Vec<CheckRow>,
) -> (Readiness, LiveSide) {
    let ensemble = doctor
        .cluster_var("zookeeper")
        .filter(|connect| connect != "none");
    rows.push(check_scheduler_count(doctor, names.len()));
    if let Some((connect, path)) = ensemble.clone().zip(doctor.cluster_var("log_group_path")) {
        rows.push(registered(doctor, names.len(), connect, path).await);
    }
    let election = ensemble.zip(doctor.cluster_var("serverset_path"));
    rows.push(leader(doctor, names, schedulers, election).await);

    let (master, mut live) = master(doctor).await;
    live.at_ms = Some(jiff::Timestamp::now().as_millisecond());
    rows.extend(super::frameworks::row(doctor, schedulers, &mut live).await);
    let (backups, newest) = backups(doctor, names, schedulers, &live).await;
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

/// Asks the Mesos master, and returns its answer, too.
async fn master(doctor: &Doctor) -> (CheckRow, LiveSide) {
    let Some(url) = doctor.cluster_var("master_url") else {
        let why = "the inventory has no master_url";
        return (
            CheckKind::Master.unknown(why),
            LiveSide::without_answers(why),
        );
    };
    match fetch_first_state(&url, &doctor.inventory().api, CHECK_TIMEOUT * 3).await {
        Ok(state) => (judge_master(&state), LiveSide::from_master(state)),
        Err(why) => {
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

/// Compares the number of schedulers with the quorum. A restore would not stop a scheduler that is missing in the
/// inventory.
fn check_scheduler_count(doctor: &Doctor, count: usize) -> CheckRow {
    let Ok(quorum) = doctor.cluster_var("quorum").unwrap_or_default().parse() else {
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

/// Returns the leader that ZooKeeper advertises, by its name in the inventory.
async fn advertised_leader(
    doctor: &Doctor,
    names: &[HostName],
    connect: &str,
    path: &str,
) -> LeaderObservation {
    let access = match ensemble_access(doctor.inventory(), connect) {
        Ok(access) => access,
        Err(error) => return LeaderObservation::Unknown(error.to_string()),
    };
    match read_serverset(&access, path, CHECK_TIMEOUT / 2).await {
        Ok(nodes) => advertised_scheduler(&doctor.env, names, &nodes).await,
        Err(EnsembleError::NoPath { .. }) => LeaderObservation::Nobody,
        Err(error) => LeaderObservation::Unknown(error.to_string()),
    }
}

/// Checks that exactly one scheduler leads, by its own answer and in ZooKeeper.
async fn leader(
    doctor: &Doctor,
    names: &[HostName],
    schedulers: &Schedulers,
    election: Option<(String, String)>,
) -> CheckRow {
    let advertised = match &election {
        Some((connect, path)) => advertised_leader(doctor, names, connect, path).await,
        None => LeaderObservation::Nobody,
    };
    let mut leaders = Vec::new();
    for (name, scheduler) in schedulers {
        if let Some(vars) = &scheduler.vars
            && vars.lifecycle().is_ok_and(SchedulerLifecycle::is_leading)
        {
            leaders.push(name.as_str());
        }
    }
    match (leaders.as_slice(), advertised) {
        (_, LeaderObservation::NotInInventory(name)) => {
            let summary = format!(
                "{} is advertised as the leader, but is not in the inventory",
                clean::line(name)
            );
            CheckKind::Leader.bad(summary).with_advice(format!(
                "add it to the inventory, or a restore does not stop it. Find it with `firstlight discover {} --out -`",
                doctor.inventory().cluster
            ))
        }
        ([leader], _) => match election {
            Some((connect, path)) => check_advertised(doctor, leader, connect, path).await,
            None => CheckKind::Leader.good(format!("{leader} leads")),
        },
        _ if schedulers
            .values()
            .all(|scheduler| scheduler.vars.is_none()) =>
        {
            CheckKind::Leader.unknown("no scheduler answers")
        }
        ([], LeaderObservation::Leader(name)) => CheckKind::Leader
            .bad(format!(
                "{name} is advertised as the leader, but does not answer as one"
            ))
            .with_advice(format!(
                "check first whether {name} runs: a cluster with a leader needs no restore"
            )),
        ([], LeaderObservation::Unknown(why)) => CheckKind::Leader
            .unknown(format!(
                "no scheduler that answers leads; ZooKeeper: {}",
                clean::line(why)
            ))
            .with_advice("fix ZooKeeper first: schedulers elect their leader there"),
        ([], _) => CheckKind::Leader
            .bad("there is no leader")
            .with_advice(LEADERLESS)
            .with_reason(RowReason::NotServing),
        _ => CheckKind::Leader
            .bad(format!("several schedulers lead: {}", leaders.join(", ")))
            .with_advice(LEADERLESS)
            .with_reason(RowReason::NotServing),
    }
}

async fn check_advertised(
    doctor: &Doctor,
    leader: &str,
    connect: String,
    path: String,
) -> CheckRow {
    let only_one = Serverset {
        connect: Text(connect),
        path: Text(path),
        member: None,
        is: Presence::Only,
    };
    let report = doctor.check_here(only_one.into()).await;
    let does = match report.finding {
        Finding::Holds => "leads",
        Finding::Fails => "is elected, but not serving",
        Finding::Unknown => "is elected",
    };
    let summary = format!("{leader} {does}; {}", report.seen);
    CheckKind::Leader
        .row(report.finding.into(), summary)
        .with_advice(NOT_ADVERTISED)
        .with_reason(RowReason::NotServing)
}

/// Finds the backup that a session would recommend without a log. Each scheduler has only the backups that it wrote.
async fn backups(
    doctor: &Doctor,
    names: &[HostName],
    schedulers: &Schedulers,
    live: &LiveSide,
) -> (CheckRow, Option<UsableBackup>) {
    let (mut found, mut judged, mut limit) = (Vec::new(), Vec::new(), None);
    let mut problems = Vec::new();
    for name in names {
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
