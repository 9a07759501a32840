//! Checks the whole cluster: quorum, registered replicas, leader, backups and the Mesos master.

use std::time::Duration;

use super::{Doctor, LEADERLESS, LOOK_MAX, NOT_ADVERTISED, Schedulers};
use crate::discovery::{Checked, Row, State, UsableBackup};
use ::text::{clean, words};
use actions::{
    advertised, backup_paths_in, backup_report_of,
    client::{EnsembleError, serverset},
    ensemble_access,
    kinds::{LogGroup, Presence, Serverset},
    master_state,
};
use aurora::{flags::TimeAmount, leader::Sight, vars::Lifecycle};
use logs::replog::group_size;
use runbook::{model::HostName, text::Text};
use session::Finding;

/// Aurora's default interval between backups.
const INTERVAL: Duration = Duration::from_hours(1);
/// Backups that are read on each host, newest first, until one is safe.
const READ_MAX: usize = 3;

/// Adds the rows, and returns the newest backup that is safe to restore.
pub(super) async fn check(
    doctor: &Doctor,
    names: &[HostName],
    schedulers: &Schedulers,
    rows: &mut Vec<Row>,
) -> Option<UsableBackup> {
    let ensemble = doctor
        .cluster_var("zookeeper")
        .filter(|connect| connect != "none");
    rows.push(count_for_quorum(doctor, names.len()));
    if let Some((connect, path)) = ensemble.clone().zip(doctor.cluster_var("log_group_path")) {
        rows.push(registered(doctor, names.len(), connect, path).await);
    }
    let election = ensemble.zip(doctor.cluster_var("serverset_path"));
    rows.push(leader(doctor, names, schedulers, election).await);
    let (backups, newest) = backups(doctor, names, schedulers).await;
    rows.push(backups);
    rows.push(master(doctor).await);
    newest
}

async fn master(doctor: &Doctor) -> Row {
    let Some(url) = doctor.cluster_var("master_url") else {
        return Checked::Master.unknown("the inventory has no master_url");
    };
    match master_state(&url, LOOK_MAX / 2).await {
        Ok(state) => {
            let frameworks = words::count(state.frameworks.len() as u64, "framework");
            Checked::Master.good(format!("it answers, with {frameworks}"))
        }
        Err(why) => Checked::Master.bad(why).mending(
            "correct master_url, or fix the master first: only the master knows which tasks run",
        ),
    }
}

/// Compares the number of schedulers with the quorum. A restore would not stop a scheduler that is missing in the
/// inventory.
fn count_for_quorum(doctor: &Doctor, count: usize) -> Row {
    let Ok(quorum) = doctor.cluster_var("quorum").unwrap_or_default().parse() else {
        return Checked::Replicas.unknown("the inventory has no quorum");
    };
    let needed = group_size(quorum);
    let summary = format!("{count} schedulers in the inventory, quorum {quorum}");
    Checked::Replicas.good_if(count == needed, summary).mending(format!(
        "a quorum of {quorum} needs {needed} schedulers. Is one missing in the inventory, or is -native_log_quorum_size wrong?"
    ))
}

/// Compares the replicas that are registered in ZooKeeper with the inventory.
async fn registered(doctor: &Doctor, count: usize, connect: String, path: String) -> Row {
    let group = LogGroup {
        connect: Text(connect),
        path: Text(path),
        at_most: Some(Text(count.to_string())),
        among: None,
    };
    let report = doctor.check_here(group.into()).await;
    let state = match report.outputs.get("count") {
        None => State::Unknown,
        Some(registered_count)
            if report.finding == Finding::Holds && *registered_count != count =>
        {
            State::NotWell
        }
        Some(_) => report.finding.into(),
    };
    let advice = "exactly the schedulers of the inventory must be registered, because any other replica votes, too";
    Checked::Replicas.row(state, report.seen).mending(advice)
}

/// Returns the leader that ZooKeeper advertises, by its name in the inventory.
async fn by_ensemble(doctor: &Doctor, names: &[HostName], connect: &str, path: &str) -> Sight {
    let access = match ensemble_access(doctor.inventory(), connect) {
        Ok(access) => access,
        Err(error) => return Sight::Unknown(error.to_string()),
    };
    match serverset(&access, path, LOOK_MAX / 2).await {
        Ok(nodes) => advertised(&doctor.world, names, &nodes).await,
        Err(EnsembleError::NoPath { .. }) => Sight::Nobody,
        Err(error) => Sight::Unknown(error.to_string()),
    }
}

/// Checks that exactly one scheduler leads, by its own answer and in ZooKeeper.
async fn leader(
    doctor: &Doctor,
    names: &[HostName],
    schedulers: &Schedulers,
    election: Option<(String, String)>,
) -> Row {
    let advertised = match &election {
        Some((connect, path)) => by_ensemble(doctor, names, connect, path).await,
        None => Sight::Nobody,
    };
    let mut leaders = Vec::new();
    for (name, scheduler) in schedulers {
        if let Some(vars) = &scheduler.vars
            && vars.lifecycle().is_ok_and(Lifecycle::leads)
        {
            leaders.push(name.as_str());
        }
    }
    match (leaders.as_slice(), advertised) {
        (_, Sight::Stranger(name)) => {
            let summary = format!(
                "{} is advertised as the leader, but is not in the inventory",
                clean::line(name)
            );
            Checked::Leader.bad(summary).mending(format!(
                "add it to the inventory, or a restore does not stop it. Find it with `firstlight discover {} --out -`",
                doctor.inventory().cluster
            ))
        }
        ([leader], _) => match election {
            Some((connect, path)) => is_advertised(doctor, leader, connect, path).await,
            None => Checked::Leader.good(format!("{leader} leads")),
        },
        _ if schedulers
            .values()
            .all(|scheduler| scheduler.vars.is_none()) =>
        {
            Checked::Leader.unknown("no scheduler answers")
        }
        ([], Sight::Leader(name)) => Checked::Leader
            .bad(format!(
                "{name} is advertised as the leader, but does not answer as one"
            ))
            .mending(format!(
                "check first whether {name} runs: a cluster with a leader needs no restore"
            )),
        ([], Sight::Unknown(why)) => Checked::Leader
            .unknown(format!(
                "no scheduler that answers leads; ZooKeeper: {}",
                clean::line(why)
            ))
            .mending("fix ZooKeeper first: schedulers elect their leader there"),
        ([], _) => Checked::Leader
            .bad("there is no leader")
            .mending(LEADERLESS),
        _ => Checked::Leader
            .bad(format!("several schedulers lead: {}", leaders.join(", ")))
            .mending(LEADERLESS),
    }
}

async fn is_advertised(doctor: &Doctor, leader: &str, connect: String, path: String) -> Row {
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
    Checked::Leader
        .row(report.finding.into(), summary)
        .mending(NOT_ADVERTISED)
}

/// Finds the newest backup on any host that is safe to restore. Each scheduler has only the backups that it wrote.
async fn backups(
    doctor: &Doctor,
    names: &[HostName],
    schedulers: &Schedulers,
) -> (Row, Option<UsableBackup>) {
    let (mut newest, mut age_ms) = (None::<UsableBackup>, None);
    let mut problems = Vec::new();
    for name in names {
        let Some(dir) = doctor.inventory().host_text(name, "backup_dir") else {
            problems.push(format!("; {name}: the inventory has no backup_dir"));
            continue;
        };
        let Some(host) = doctor.world.hosts.get(name) else {
            continue;
        };
        let paths = match backup_paths_in(&*host, dir.trim_end_matches('/')).await {
            Ok((paths, ..)) => paths,
            Err(error) => {
                problems.push(format!("; {name}: {error}"));
                continue;
            }
        };
        for path in paths.into_iter().rev().take(READ_MAX) {
            match backup_report_of(&*host, &path).await {
                Ok(report) if report.fit => {
                    let utc_ms = report.timestamp_ms;
                    if newest.as_ref().is_none_or(|other| other.utc_ms < utc_ms) {
                        let host = name.0.clone();
                        newest = Some(UsableBackup { host, path, utc_ms });
                        age_ms = report.age_ms;
                    }
                    break;
                }
                Ok(report) => problems.push(format!(
                    "; {name}: {path} is not safe to restore ({:?})",
                    report.verdict
                )),
                Err(error) => problems.push(format!("; {name}: {error}")),
            }
        }
    }
    let interval = schedulers
        .values()
        .find_map(|scheduler| {
            TimeAmount::parse(scheduler.vars.as_ref()?.flags()?.get("backup_interval")?).ok()
        })
        .map_or(INTERVAL, TimeAmount::duration);
    let problems = problems.concat();
    let row = match &newest {
        None if problems.is_empty() => Checked::Backups.bad("there is none"),
        None => Checked::Backups.unknown(format!("no usable one was found{problems}")),
        Some(UsableBackup { host, .. }) => {
            let is_recent = age_ms
                .and_then(|age| u128::try_from(age).ok())
                .is_some_and(|age| age <= (interval * 2).as_millis());
            let age = words::how_old(age_ms);
            let summary = format!("the newest usable one is {age}, on {host}{problems}");
            Checked::Backups.good_if(is_recent, summary)
        }
    };
    let advice = "list all with `firstlight backup list`. If a scheduler leads, make one with `aurora_admin scheduler_backup_now`";
    (row.mending(advice), newest)
}
