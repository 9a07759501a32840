//! Checks that a restore could do its work on a scheduler's host.

use std::{sync::Arc, time::Duration};

use tokio::task::JoinSet;

use super::{
    CheckedHost, NOT_LOOKED_AT, START, host::compare_clock, runbook_checks, scheduler_log,
    stale_replicas,
};
use crate::{
    cli::discover::printed,
    discovery::{Checked, Row, SERVICE, State},
};
use ::text::words::bytes;
use actions::{
    compared,
    kinds::{self, Flags, Port, ReplicaStatus},
    late_commands,
};
use hosts::{FileKind, Host, above};
use logs::replog::verdict::Replica;
use runbook::{inventory::Manager, text::Text};

/// Most commands that a session runs on one host at the same time.
const AT_ONCE: usize = 8;
/// Most entries to read in a replicated log's directory.
const ENTRIES_MAX: usize = 100_000;
/// Longest time for reading a replicated log, possibly over ssh.
const LOG_MAX: Duration = Duration::from_secs(90);
/// Free space that a new log needs at least.
const ROOM_BYTES_MIN: u64 = 256 << 20;
/// Checks that are unknown while a host cannot be reached.
const ON_HOST: [Checked; 10] = [
    Checked::User,
    Checked::Clock,
    Checked::Service,
    Checked::Flags,
    Checked::LogDir,
    Checked::Log,
    Checked::Room,
    Checked::Tools,
    Checked::PreparedMaster,
    Checked::Inventory,
];

/// Runs all checks on the host. Returns its replica of the log, too, for a comparison with the others.
pub(super) async fn rows(target: &CheckedHost) -> (Vec<Row>, Option<Replica>) {
    let sudo = target.ssh().and_then(|ssh| ssh.sudo.as_deref());
    let (connection, user) = match target.connect(sudo).await {
        Ok(connected) => connected,
        Err(row) => {
            let mut rows = Vec::new();
            if row.state == State::NotWell {
                let others = ON_HOST.iter().filter(|check| **check != row.check);
                rows.extend(others.map(|check| check.unknown(NOT_LOOKED_AT)));
            }
            rows.insert(0, row);
            return (rows, None);
        }
    };
    let host = &*connection;
    let mut rows = vec![Checked::Reach.good(format!("as {user}"))];
    if target.ssh().is_some() {
        rows.push(ssh_limits(&connection).await);
    }
    rows.push(permissions(target, host, &user).await);
    rows.push(compare_clock(host).await);
    rows.extend(scheduler_log::unreadable_zone(target));
    rows.extend(scheduler_log::row(target, host).await);
    let advice = format!("read its log. If the replicated log is lost, recover it with `{START}`");
    rows.push(target.service(SERVICE).await.mending(advice));
    rows.push(flags_file(target).await);
    let log_dir = log_dir(target, host).await;
    rows.extend(log_dir.unwrap_or_else(|why| vec![Checked::LogDir.unknown(why)]));
    let (log, replica) = replica(target).await.unzip();
    rows.extend(log);
    rows.push(target.tools(host).await);
    rows.push(prepared_master(target).await);
    (rows, replica.flatten())
}

/// Checks that one connection accepts as many commands as a session sends.
async fn ssh_limits(host: &Arc<dyn Host>) -> Row {
    // If a single command fails, the number is not the problem.
    if let Err(why) = printed(&**host, &["true"]).await {
        return Checked::SshLimits
            .bad(format!("commands fail: {why}"))
            .mending("fix this first: every step runs commands there");
    }
    if let Some(late) = late_commands(&**host).await {
        let advice = "remove programs that run at each login, for example from .bashrc: a restore runs many commands";
        return Checked::SshLimits.bad(late).mending(advice);
    }
    let mut running = JoinSet::new();
    for _ in 0..AT_ONCE {
        let host = host.clone();
        running.spawn(async move { printed(&*host, &["sleep", "0.1"]).await });
    }
    let mut failed = Vec::new();
    while let Some(ended) = running.join_next().await {
        failed.extend(ended.unwrap_or_else(|error| Err(error.to_string())).err());
    }
    match failed.first() {
        None => Checked::SshLimits.good(format!("{AT_ONCE} commands at once work")),
        Some(why) => Checked::SshLimits
            .bad(format!(
                "{} of {AT_ONCE} commands at once fail: {why}",
                failed.len()
            ))
            .mending("raise MaxSessions in the host's sshd_config to 10, which is its default"),
    }
}

/// Checks that the user may change the files and the service.
async fn permissions(target: &CheckedHost, host: &dyn Host, user: &str) -> Row {
    if user == "root" {
        return Checked::User.good("root may change everything that a restore changes");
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
        && managed.manager != Manager::Supervisor
    {
        unknown.push(format!(
            "it is unknown whether {user} may start and stop the service"
        ));
    }
    if !foreign.is_empty() {
        let summary = format!("commands run as {user}, but {}", foreign.join(", and "));
        Checked::User.bad(summary).mending(use_sudo)
    } else if !unknown.is_empty() {
        let summary = format!("commands run as {user}; {}", unknown.join("; "));
        Checked::User.unknown(summary).mending(if_unknown)
    } else {
        Checked::User.good(format!("{user} owns everything that a restore changes"))
    }
}

/// Checks that the flags file can be read, matches the inventory, and has the real master address.
async fn flags_file(target: &CheckedHost) -> Row {
    let mut flags = match runbook_checks::gate(&target.doctor, Some(&target.name), "way-is-open") {
        Ok(flags) => flags,
        Err(why) => return Checked::Flags.unknown(why),
    };
    // Without this flag, a scheduler uses a quorum of 1. A restore does not insist on it, because it may be set elsewhere.
    if let Flags::File { has, .. } = &mut flags
        && let Some(quorum) = target.var("quorum").filter(|quorum| quorum != "1")
    {
        has.insert("native_log_quorum_size".to_owned(), Text(quorum));
    }
    let row = target.check(Checked::Flags, flags.into()).await;
    if row.state == State::Well {
        // Without the path, hosts with this result share a row.
        return Checked::Flags.good("it matches the inventory, and has the real master address");
    }
    row.mending("correct the file or the inventory: cluster, quorum, directories and the real master address must be the same")
}

/// Checks the replicated log's directory, and the free space.
async fn log_dir(target: &CheckedHost, host: &dyn Host) -> Result<Vec<Row>, String> {
    let dir = target.needed_var("log_dir")?;
    let parent = above(&dir);
    let stat = host.stat(&dir).await?;
    let has_parent = host.stat(parent).await?.is_some();
    let is_mount_point = host.is_mount_point(&dir).await?;
    if !has_parent {
        return Ok(vec![
            Checked::LogDir.bad(format!("{parent} does not exist")),
        ]);
    }
    let row = match (stat, target.var("scheduler_user")) {
        (None, _) => Checked::LogDir
            .bad(format!("{dir} does not exist"))
            .mending("check the path. If it is right, this replica has lost its log"),
        (Some(stat), _) if stat.kind != FileKind::Directory => {
            let advice = "name the directory itself in the inventory: a link cannot be renamed together with the files";
            Checked::LogDir
                .bad(format!("{dir} is not a directory"))
                .mending(advice)
        }
        (Some(stat), None) => Checked::LogDir
            .unknown(format!(
                "it belongs to {}, and the inventory has no scheduler_user",
                stat.owner
            ))
            .mending("write the schedulers' user into the inventory, as scheduler_user"),
        (Some(stat), Some(user)) if stat.owner != user => Checked::LogDir
            .bad(format!("{dir} belongs to {}, not to {user}", stat.owner))
            .mending("correct scheduler_user in the inventory, or the owner on the host"),
        (_, Some(user)) if is_mount_point => Checked::LogDir.good(format!(
            "it belongs to {user}; it is a mount point, and its files can be renamed"
        )),
        (_, Some(user)) => Checked::LogDir.good(format!("it belongs to {user} and can be renamed")),
    };
    let room = room(host, &dir, if is_mount_point { &dir } else { parent }).await;
    Ok(vec![
        row,
        room.unwrap_or_else(|why| Checked::Room.unknown(why)),
    ])
}

/// Checks that `disk` has room for a second log like the one in `dir`.
async fn room(host: &dyn Host, dir: &str, disk: &str) -> Result<Row, String> {
    let files = host.tree(dir, ENTRIES_MAX, 0).await?;
    let size: u64 = files.iter().map(|entry| entry.stat.len).sum();
    let free = host.free_bytes(disk).await?;
    let needed = size.max(ROOM_BYTES_MIN);
    let summary = format!("{} free, the log has {}", bytes(free), bytes(size));
    let advice = format!(
        "free at least {} for a new log next to the old one",
        bytes(needed)
    );
    Ok(Checked::Room
        .good_if(free >= needed, summary)
        .mending(advice))
}

/// Checks the contents of the replicated log. Another row reports a missing directory.
async fn replica(target: &CheckedHost) -> Option<(Row, Option<Replica>)> {
    let dir = target.var("log_dir")?;
    let request = kinds::Replica {
        status: Some(ReplicaStatus::Voting),
        sound: true,
        ..kinds::Replica::at(&dir)
    };
    let (report, values) = compared(&target.doctor.world, &target.name, request, LOG_MAX).await;
    let replica = stale_replicas::replica(&target.name, &report, values);
    let advice = format!(
        "judge all replicas with `{START}`, or copy {dir} to your machine for `firstlight log inspect`"
    );
    let row = Checked::Log.row(report.finding.into(), report.seen);
    Some((row.mending(advice), replica))
}

async fn prepared_master(target: &CheckedHost) -> Row {
    let advice = "write an address, with a path, at which nothing answers: a scheduler would register with a master there";
    target
        .check_gate::<Port>(Checked::PreparedMaster, "set-flags")
        .await
        .mending(advice)
}
