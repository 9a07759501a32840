//! Checks that a restore could do its work on a scheduler's host.

use std::{sync::Arc, time::Duration};

use tokio::task::JoinSet;

use super::{START, scheduler_log};
use crate::{
    aurora_commands::survey::SERVICE,
    discover::connect::command_stdout,
    doctor::{
        CheckedHost, NOT_CHECKED,
        check_up::{CheckKind, CheckRow, CheckState},
        host::compare_clock,
        runbook_checks,
    },
};
use actions::{kinds::Port, slow_start_warning};
use aurora_kinds::{Flags, ReplicaStatus, read_replica_with_digests, replica_evidence};
use hosts::{Host, PathKind, parent_dir};
use logs::replog::verdict::ReplicaEvidence;
use runbook::{inventory::ServiceManager, text::Text};
use text::words::bytes;

/// Most commands that a session runs on one host at the same time.
const PARALLEL_COMMANDS: usize = 8;
/// Most entries to read in a replicated log's directory.
const ENTRIES_MAX: usize = 100_000;
/// Longest time for reading a replicated log, possibly over ssh.
const LOG_READ_TIMEOUT: Duration = Duration::from_secs(90);
/// Free space that a new log needs at least.
const FREE_BYTES_MIN: u64 = 256 << 20;
/// Checks that are unknown while a host cannot be reached.
const ON_HOST: [CheckKind; 10] = [
    CheckKind::User,
    CheckKind::Clock,
    CheckKind::Service,
    CheckKind::Flags,
    CheckKind::LogDir,
    CheckKind::Log,
    CheckKind::Room,
    CheckKind::Tools,
    CheckKind::PreparedMaster,
    CheckKind::Inventory,
];

/// Runs all checks on the host. Returns its replica of the log, too, for a comparison with the others.
pub(super) async fn rows(target: &CheckedHost) -> (Vec<CheckRow>, Option<ReplicaEvidence>) {
    let sudo = target.ssh().and_then(|ssh| ssh.sudo.as_deref());
    let (connection, user) = match target.connect(sudo).await {
        Ok(connected) => connected,
        Err(row) => {
            let mut rows = Vec::new();
            if row.state == CheckState::NotWell {
                let others = ON_HOST.iter().filter(|check| **check != row.check);
                rows.extend(others.map(|check| check.unknown(NOT_CHECKED)));
            }
            rows.insert(0, row);
            return (rows, None);
        }
    };
    let host = &*connection;
    let mut rows = vec![CheckKind::Reach.good(format!("as {user}"))];
    if target.ssh().is_some() {
        rows.push(ssh_limits(&connection).await);
    }
    rows.push(permissions(target, host, &user).await);
    rows.push(compare_clock(host).await);
    rows.extend(scheduler_log::unreadable_zone(target));
    rows.extend(scheduler_log::row(target, host).await);
    let advice = format!("read its log. If the replicated log is lost, recover it with `{START}`");
    rows.push(target.service(SERVICE).await.with_advice(advice));
    rows.push(flags_file(target).await);
    let log_dir = log_dir(target, host).await;
    rows.extend(log_dir.unwrap_or_else(|why| vec![CheckKind::LogDir.unknown(why)]));
    let (log, replica) = replica(target).await.unzip();
    rows.extend(log);
    rows.push(target.tools(host).await);
    rows.push(prepared_master(target).await);
    (rows, replica.flatten())
}

/// Checks that one connection accepts as many commands as a session sends.
async fn ssh_limits(host: &Arc<dyn Host>) -> CheckRow {
    // If a single command fails, the number is not the problem.
    if let Err(why) = command_stdout(&**host, &["true"]).await {
        return CheckKind::SshLimits
            .bad(format!("commands fail: {why}"))
            .with_advice("fix this first: every step runs commands there");
    }
    if let Some(late) = slow_start_warning(&**host).await {
        let advice = "remove programs that run at each login, for example from .bashrc: a restore runs many commands";
        return CheckKind::SshLimits.bad(late).with_advice(advice);
    }
    let mut running = JoinSet::new();
    for _ in 0..PARALLEL_COMMANDS {
        let host = host.clone();
        running.spawn(async move { command_stdout(&*host, &["sleep", "0.1"]).await });
    }
    let mut failed = Vec::new();
    while let Some(ended) = running.join_next().await {
        failed.extend(ended.unwrap_or_else(|error| Err(error.to_string())).err());
    }
    match failed.first() {
        None => CheckKind::SshLimits.good(format!("{PARALLEL_COMMANDS} commands at once work")),
        Some(why) => CheckKind::SshLimits
            .bad(format!(
                "{} of {PARALLEL_COMMANDS} commands at once fail: {why}",
                failed.len()
            ))
            .with_advice("raise MaxSessions in the host's sshd_config to 10, which is its default"),
    }
}

/// Checks that the user may change the files and the service.
async fn permissions(target: &CheckedHost, host: &dyn Host, user: &str) -> CheckRow {
    if user == "root" {
        return CheckKind::User.good("root may change everything that a restore changes");
    }
    let use_sudo =
        "write `sudo: root` next to `to` in the inventory, and allow sudo without a password";
    let (mut foreign, mut unknown, mut if_unknown) = (Vec::new(), Vec::new(), use_sudo);
    for var in ["log_dir", "flags_file"] {
        match target.needed_var(var) {
            Ok(path) => match host.stat(&path).await {
                Ok(Some(stat)) if stat.owner == user => {}
                Ok(Some(stat)) => foreign.push(format!("{path} belongs to {}", stat.owner)),
                Ok(None) => unknown.push(format!("{path} does not exist")),
                Err(error) => unknown.push(error.to_string()),
            },
            Err(why) => {
                unknown.push(why);
                if_unknown = "add the missing values to the inventory";
            }
        }
    }
    // For supervisord and the user's own commands, the check of the service shows this.
    if let Some(service) = target.doctor.inventory().services.get(SERVICE)
        && let Some(managed) = &service.managed
        && managed.manager != ServiceManager::Supervisor
    {
        unknown.push(format!(
            "it is unknown whether {user} may start and stop the service"
        ));
    }
    if !foreign.is_empty() {
        let summary = format!("commands run as {user}, but {}", foreign.join(", and "));
        CheckKind::User.bad(summary).with_advice(use_sudo)
    } else if !unknown.is_empty() {
        let summary = format!("commands run as {user}; {}", unknown.join("; "));
        CheckKind::User.unknown(summary).with_advice(if_unknown)
    } else {
        CheckKind::User.good(format!("{user} owns everything that a restore changes"))
    }
}

/// Checks that the flags file can be read, matches the inventory, and has the real master address.
async fn flags_file(target: &CheckedHost) -> CheckRow {
    let mut flags = match runbook_checks::gate(&target.doctor, &target.name, "way-is-open") {
        Ok(flags) => flags,
        Err(why) => return CheckKind::Flags.unknown(why),
    };
    // Without this flag, a scheduler uses a quorum of 1. A restore does not insist on it, because it may be set elsewhere.
    if let Flags::File { has, .. } = &mut flags
        && let Some(quorum) = target.var("quorum").filter(|quorum| quorum != "1")
    {
        has.insert("native_log_quorum_size".to_owned(), Text(quorum));
    }
    let row = target.check(CheckKind::Flags, flags.into()).await;
    if row.state == CheckState::Well {
        // Without the path, hosts with this result share a row.
        return CheckKind::Flags.good("it matches the inventory, and has the real master address");
    }
    row.with_advice("correct the file or the inventory: cluster, quorum, directories and the real master address must be the same")
}

/// Checks the replicated log's directory, and the free space.
async fn log_dir(target: &CheckedHost, host: &dyn Host) -> Result<Vec<CheckRow>, String> {
    let dir = target.needed_var("log_dir")?;
    let parent = parent_dir(&dir);
    let stat = host.stat(&dir).await?;
    let has_parent = host.stat(parent).await?.is_some();
    let is_mount_point = host.is_mount_point(&dir).await?;
    if !has_parent {
        return Ok(vec![
            CheckKind::LogDir.bad(format!("{parent} does not exist")),
        ]);
    }
    let row = match (stat, target.var("scheduler_user")) {
        (None, _) => CheckKind::LogDir
            .bad(format!("{dir} does not exist"))
            .with_advice("check the path. If it is right, this replica has lost its log"),
        (Some(stat), _) if stat.kind != PathKind::Directory => {
            let advice = "name the directory itself in the inventory: a link cannot be renamed together with the files";
            CheckKind::LogDir
                .bad(format!("{dir} is not a directory"))
                .with_advice(advice)
        }
        (Some(stat), None) => CheckKind::LogDir
            .unknown(format!(
                "it belongs to {}, and the inventory has no scheduler_user",
                stat.owner
            ))
            .with_advice("write the schedulers' user into the inventory, as scheduler_user"),
        (Some(stat), Some(user)) if stat.owner != user => CheckKind::LogDir
            .bad(format!("{dir} belongs to {}, not to {user}", stat.owner))
            .with_advice("correct scheduler_user in the inventory, or the owner on the host"),
        (_, Some(user)) if is_mount_point => CheckKind::LogDir.good(format!(
            "it belongs to {user}; it is a mount point, and its files can be renamed"
        )),
        (_, Some(user)) => {
            CheckKind::LogDir.good(format!("it belongs to {user} and can be renamed"))
        }
    };
    let room = free_space(host, &dir, if is_mount_point { &dir } else { parent }).await;
    Ok(vec![
        row,
        room.unwrap_or_else(|why| CheckKind::Room.unknown(why)),
    ])
}

/// Checks that `disk` has room for a second log like the one in `dir`.
async fn free_space(host: &dyn Host, dir: &str, disk: &str) -> Result<CheckRow, String> {
    let files = host.tree(dir, ENTRIES_MAX, 0).await?;
    let size: u64 = files.iter().map(|entry| entry.stat.len).sum();
    let free = host.free_bytes(disk).await?;
    let needed = size.max(FREE_BYTES_MIN);
    let summary = format!("{} free, the log has {}", bytes(free), bytes(size));
    let advice = format!(
        "free at least {} for a new log next to the old one",
        bytes(needed)
    );
    Ok(CheckKind::Room
        .good_if(free >= needed, summary)
        .with_advice(advice))
}

/// Checks the contents of the replicated log. Another row reports a missing directory.
async fn replica(target: &CheckedHost) -> Option<(CheckRow, Option<ReplicaEvidence>)> {
    let dir = target.var("log_dir")?;
    let request = aurora_kinds::Replica {
        status: Some(ReplicaStatus::Voting),
        sound: true,
        ..aurora_kinds::Replica::at(&dir)
    };
    let (report, values) =
        read_replica_with_digests(&target.doctor.env, &target.name, request, LOG_READ_TIMEOUT)
            .await;
    let replica = Some(replica_evidence(&target.name, &report.outputs, values))
        .filter(|replica| replica.summary.is_some());
    let advice = format!(
        "judge all replicas with `{START}`, or copy {dir} to your machine for `firstlight log inspect`"
    );
    let row = CheckKind::Log.row(report.finding.into(), report.seen);
    Some((row.with_advice(advice), replica))
}

async fn prepared_master(target: &CheckedHost) -> CheckRow {
    let advice = "write an address, with a path, at which nothing answers: a scheduler would register with a master there";
    target
        .check_gate::<Port>(CheckKind::PreparedMaster, "set-flags")
        .await
        .with_advice(advice)
}
