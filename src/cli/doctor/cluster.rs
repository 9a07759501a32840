//! Checks the whole cluster: quorum, registered replicas, leader, backups and the Mesos master.

use std::time::Duration;

use super::{Doctor, LEADERLESS, LOOK_MAX, NOT_ADVERTISED, VarsByHost, row};
use crate::discovery::{Checked, Row, State, UsableBackup};
use ::text::{clean, words};
use actions::{
    advertised, backup_paths_in, backup_report_of,
    client::{EnsembleError, serverset},
    ensemble_access,
    kinds::{LogGroup, Presence, Serverset},
    master_state,
};
use aurora::{backups::BackupReport, flags::TimeAmount, leader::Sight, vars::Lifecycle};
use logs::replog::group_size;
use runbook::{
    kind::Kind,
    model::{HostName, LOCAL},
    text::Text,
};
use session::Finding;

/// Aurora's default interval between backups.
const INTERVAL: Duration = Duration::from_hours(1);
/// Backups that are read on each host, newest first, until one is safe.
const READ_MAX: usize = 3;
/// The inventory's value for a cluster without ZooKeeper.
const NO_ENSEMBLE: &str = "none";

/// Returns the rows, and the newest backup that is safe to restore.
pub(super) async fn rows(
    doctor: &Doctor,
    names: &[HostName],
    said: &VarsByHost,
) -> (Vec<Row>, Option<UsableBackup>) {
    let ensemble = doctor
        .cluster_var("zookeeper")
        .filter(|connect| connect != NO_ENSEMBLE);
    let mut rows = vec![arithmetic(names.len(), doctor.cluster_var("quorum"))];
    if let (Some(connect), Some(path)) = (&ensemble, doctor.cluster_var("log_group_path")) {
        rows.push(registered(doctor, names.len(), connect, &path).await);
    }
    let serverset = ensemble.zip(doctor.cluster_var("serverset_path"));
    rows.push(leader(doctor, names, said, serverset).await);
    let (backups, newest) = backups(doctor, names, said).await;
    rows.push(backups);
    rows.push(match doctor.cluster_var("master_url") {
        None => row(Checked::Master, State::Unknown, "the inventory has no master_url"),
        Some(url) => match master_state(&url, LOOK_MAX / 2).await {
            Ok(state) => row(
                Checked::Master,
                State::Well,
                format!("it answers, with {}", words::count(state.frameworks.len() as u64, "framework")),
            ),
            Err(why) => row(Checked::Master, State::NotWell, why)
                .mending("correct master_url, or fix the master first: only the master knows which tasks run"),
        },
    });
    (rows, newest)
}

/// Compares the number of schedulers with the quorum. A restore would not stop a scheduler that is missing in the
/// inventory.
fn arithmetic(count: usize, quorum: Option<String>) -> Row {
    let Some(quorum) = quorum
        .as_ref()
        .and_then(|quorum| quorum.parse::<usize>().ok())
    else {
        return row(
            Checked::Replicas,
            State::Unknown,
            "the inventory has no quorum",
        );
    };
    let seen = format!("{count} schedulers in the inventory, quorum {quorum}");
    if count == group_size(quorum) {
        return row(Checked::Replicas, State::Well, seen);
    }
    let mend = format!(
        "a quorum of {quorum} needs {} schedulers. Is one missing in the inventory, or is -native_log_quorum_size wrong?",
        group_size(quorum)
    );
    row(Checked::Replicas, State::NotWell, seen).mending(&mend)
}

/// Compares the replicas that are registered in ZooKeeper with the inventory.
async fn registered(doctor: &Doctor, count: usize, connect: &str, path: &str) -> Row {
    let group = LogGroup {
        connect: Text::from(connect),
        path: Text::from(path),
        at_most: Some(Text(count.to_string())),
        among: None,
    };
    let report = doctor.look(&HostName::from(LOCAL), Kind::from(group)).await;
    let found = report
        .outputs
        .get("count")
        .and_then(serde_json::Value::as_u64);
    let state = match (report.finding, found) {
        (Finding::Unknown, _) | (_, None) => State::Unknown,
        (Finding::Holds, Some(found)) if found == count as u64 => State::Well,
        (Finding::Holds | Finding::Fails, Some(_)) => State::NotWell,
    };
    row(Checked::Replicas, state, report.seen)
        .mending("exactly the schedulers of the inventory must be registered, because any other replica votes, too")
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
    said: &VarsByHost,
    serverset: Option<(String, String)>,
) -> Row {
    let by_ensemble = match &serverset {
        Some((connect, path)) => by_ensemble(doctor, names, connect, path).await,
        None => Sight::Nobody,
    };
    if let Sight::Stranger(name) = &by_ensemble {
        let seen = format!(
            "{} is advertised as the leader, but is not in the inventory",
            clean::line(name)
        );
        let mend = format!(
            "add it to the inventory, or a restore does not stop it. Find it with `firstlight discover {} --out -`",
            doctor.inventory().cluster
        );
        return row(Checked::Leader, State::NotWell, seen).mending(&mend);
    }
    let leads = said
        .iter()
        .filter(|(_, vars)| vars.lifecycle().is_ok_and(Lifecycle::leads));
    let leads: Vec<&str> = leads.map(|(name, _)| name.as_str()).collect();
    let leader = match leads.as_slice() {
        [one] => one,
        [] if said.is_empty() => {
            return row(Checked::Leader, State::Unknown, "no scheduler answers");
        }
        [] => {
            return match by_ensemble {
                Sight::Leader(name) => row(
                    Checked::Leader,
                    State::NotWell,
                    format!("{name} is advertised as the leader, but does not answer as one"),
                )
                .mending(&format!(
                    "check first whether {name} runs: a cluster with a leader needs no restore"
                )),
                Sight::Unknown(why) => {
                    let why = clean::line(why);
                    row(
                        Checked::Leader,
                        State::Unknown,
                        format!("no scheduler that answers leads; ZooKeeper: {why}"),
                    )
                    .mending("fix ZooKeeper first: schedulers elect their leader there")
                }
                _ => row(Checked::Leader, State::NotWell, "there is no leader").mending(LEADERLESS),
            };
        }
        several => {
            return row(
                Checked::Leader,
                State::NotWell,
                format!("several schedulers lead: {}", several.join(", ")),
            )
            .mending(LEADERLESS);
        }
    };
    let Some((connect, path)) = serverset else {
        return row(Checked::Leader, State::Well, format!("{leader} leads"));
    };
    let look = Serverset {
        connect: Text(connect),
        path: Text(path),
        member: None,
        is: Presence::Only,
    };
    let report = doctor.look(&HostName::from(LOCAL), Kind::from(look)).await;
    let (state, does) = match report.finding {
        Finding::Holds => (State::Well, "leads"),
        Finding::Fails => (State::NotWell, "is elected, but not serving"),
        Finding::Unknown => (State::Unknown, "is elected"),
    };
    row(
        Checked::Leader,
        state,
        format!("{leader} {does}; {}", report.seen),
    )
    .mending(NOT_ADVERTISED)
}

/// Finds the newest backup on any host that is safe to restore. Each scheduler has only the backups that it wrote.
async fn backups(
    doctor: &Doctor,
    names: &[HostName],
    said: &VarsByHost,
) -> (Row, Option<UsableBackup>) {
    let mut newest: Option<(UsableBackup, BackupReport)> = None;
    let mut unread: Vec<String> = Vec::new();
    for name in names {
        let Some(dir) = doctor.var(name, "backup_dir") else {
            unread.push(format!("{name}: the inventory has no backup_dir"));
            continue;
        };
        let Some(host) = doctor.world.hosts.get(name) else {
            continue;
        };
        let paths = match backup_paths_in(&*host, dir.trim_end_matches('/')).await {
            Ok((paths, ..)) => paths,
            Err(error) => {
                unread.push(format!("{name}: {error}"));
                continue;
            }
        };
        for path in paths.iter().rev().take(READ_MAX) {
            match backup_report_of(&*host, path).await {
                Ok(report) if report.fit => {
                    if newest
                        .as_ref()
                        .is_none_or(|(_, other)| other.timestamp_ms < report.timestamp_ms)
                    {
                        let backup = UsableBackup {
                            host: name.0.clone(),
                            path: path.clone(),
                            utc_ms: report.timestamp_ms,
                        };
                        newest = Some((backup, report));
                    }
                    break;
                }
                Ok(report) => unread.push(format!(
                    "{name}: {path} is not safe to restore ({:?})",
                    report.verdict
                )),
                Err(error) => unread.push(format!("{name}: {error}")),
            }
        }
    }
    let told = said
        .values()
        .find_map(|vars| TimeAmount::parse(vars.flags()?.get("backup_interval")?).ok());
    let interval = told.map_or(INTERVAL, TimeAmount::duration);
    let more = if unread.is_empty() {
        String::new()
    } else {
        format!("; {}", unread.join("; "))
    };
    let mend = "list all with `firstlight backup list`. If a scheduler leads, make one with `aurora_admin scheduler_backup_now`";
    let Some((backup, report)) = newest else {
        let row = if unread.is_empty() {
            row(Checked::Backups, State::NotWell, "there is none")
        } else {
            row(
                Checked::Backups,
                State::Unknown,
                format!("no usable one was found{more}"),
            )
        };
        return (row.mending(mend), None);
    };
    let old = report.age_ms.and_then(|age| u128::try_from(age).ok());
    let recent = old.is_some_and(|old| old <= (interval * 2).as_millis());
    let seen = format!(
        "the newest usable one is {} old, on {}{more}",
        words::age(report.age_ms),
        backup.host
    );
    let state = if recent { State::Well } else { State::NotWell };
    (
        row(Checked::Backups, state, seen).mending(mend),
        Some(backup),
    )
}
