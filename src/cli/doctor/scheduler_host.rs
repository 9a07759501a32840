//! Checks that a restore could do its work on a scheduler's host.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use tokio::task::JoinSet;

use super::{
    CheckedHost, NOT_LOOKED_AT, START, host::compare_clock, scheduler_log, stale_replicas,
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
pub(super) async fn rows(on: &CheckedHost) -> (Vec<Row>, Option<Replica>) {
    let sudo = on.ssh().and_then(|ssh| ssh.sudo.as_deref());
    let (connection, user) = match on.connect(sudo).await {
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
    if on.ssh().is_some() {
        rows.push(ssh_limits(&connection).await);
    }
    rows.push(permissions(on, host, &user).await);
    rows.push(compare_clock(host).await);
    rows.extend(scheduler_log::unreadable_zone(on));
    rows.extend(scheduler_log::row(on, host).await);
    let mend = format!("read its log. If the replicated log is lost, recover it with `{START}`");
    rows.push(on.service(SERVICE).await.mending(mend));
    rows.push(flags_file(on).await);
    let log_dir = log_dir(on, host).await;
    rows.extend(log_dir.unwrap_or_else(|why| vec![Checked::LogDir.unknown(why)]));
    let (log, replica) = replica(on).await.unzip();
    rows.extend(log);
    rows.push(on.tools(host).await);
    rows.push(prepared_master(on).await);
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
        let mend = "remove programs that run at each login, for example from .bashrc: a restore runs many commands";
        return Checked::SshLimits.bad(late).mending(mend);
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
async fn permissions(on: &CheckedHost, host: &dyn Host, user: &str) -> Row {
    if user == "root" {
        return Checked::User.good("root may change everything that a restore changes");
    }
    let use_sudo =
        "write `sudo: root` next to `to` in the inventory, and allow sudo without a password";
    let (mut foreign, mut unknown, mut if_unknown) = (Vec::new(), Vec::new(), use_sudo);
    for var in ["log_dir", "flags_file"] {
        match on.needed_var(var) {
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
    if let Some(service) = on.doctor.inventory().services.get(SERVICE)
        && let Some(managed) = &service.managed
        && managed.manager != Manager::Supervisor
    {
        unknown.push(format!(
            "it is unknown whether {user} may start and stop the service"
        ));
    }
    if !foreign.is_empty() {
        let seen = format!("commands run as {user}, but {}", foreign.join(", and "));
        Checked::User.bad(seen).mending(use_sudo)
    } else if !unknown.is_empty() {
        let seen = format!("commands run as {user}; {}", unknown.join("; "));
        Checked::User.unknown(seen).mending(if_unknown)
    } else {
        Checked::User.good(format!("{user} owns everything that a restore changes"))
    }
}

/// Checks that the flags file can be read, matches the inventory, and has the real master address.
async fn flags_file(on: &CheckedHost) -> Row {
    let (Some(file), Some(real)) = (on.var("flags_file"), on.var("mesos_master_address")) else {
        return Checked::Flags.unknown("the inventory lacks flags_file or mesos_master_address");
    };
    let has = [
        ("mesos_master_address", Some(real)),
        // Without this flag, a scheduler uses a quorum of 1.
        (
            "native_log_quorum_size",
            on.var("quorum").filter(|quorum| quorum != "1"),
        ),
    ];
    // The steps rename and read the directories in the inventory.
    let where_given = [
        ("cluster_name", on.doctor.cluster_var("name")),
        ("native_log_quorum_size", on.var("quorum")),
        ("native_log_file_path", on.var("log_dir")),
        ("backup_dir", on.var("backup_dir")),
        ("serverset_path", on.var("serverset_path")),
        ("native_log_zk_group_path", on.var("log_group_path")),
    ];
    let flags = Flags::File {
        file: Text(file),
        has: known_flags(&has),
        where_known: BTreeMap::new(),
        where_given: known_flags(&where_given),
        has_not: Vec::new(),
        version: on.var("version").map(Text),
        form: None,
        service: Some(SERVICE.into()),
    };
    let row = on.check(Checked::Flags, flags.into()).await;
    if row.state == State::Well {
        // Without the path, hosts with this result share a row.
        return Checked::Flags.good("it matches the inventory, and has the real master address");
    }
    row.mending("correct the file or the inventory: cluster, quorum, directories and the real master address must be the same")
}

/// Leaves out the flags whose value the inventory does not have.
fn known_flags(flags: &[(&str, Option<String>)]) -> BTreeMap<String, Text> {
    flags
        .iter()
        .filter_map(|(flag, value)| Some(((*flag).to_owned(), Text(value.clone()?))))
        .collect()
}

/// Checks the replicated log's directory, and the free space.
async fn log_dir(on: &CheckedHost, host: &dyn Host) -> Result<Vec<Row>, String> {
    let dir = on.needed_var("log_dir")?;
    let parent = above(&dir);
    let stat = host.stat(&dir).await?;
    let has_parent = host.stat(parent).await?.is_some();
    let is_mount_point = host.is_mount_point(&dir).await?;
    if !has_parent {
        return Ok(vec![
            Checked::LogDir.bad(format!("{parent} does not exist")),
        ]);
    }
    let row = match (stat, on.var("scheduler_user")) {
        (None, _) => Checked::LogDir
            .bad(format!("{dir} does not exist"))
            .mending("check the path. If it is right, this replica has lost its log"),
        (Some(stat), _) if stat.kind != FileKind::Directory => {
            let mend = "name the directory itself in the inventory: a link cannot be renamed together with the files";
            Checked::LogDir
                .bad(format!("{dir} is not a directory"))
                .mending(mend)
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
    let seen = format!("{} free, the log has {}", bytes(free), bytes(size));
    let mend = format!(
        "free at least {} for a new log next to the old one",
        bytes(needed)
    );
    Ok(Checked::Room.good_if(free >= needed, seen).mending(mend))
}

/// Checks the contents of the replicated log. Another row reports a missing directory.
async fn replica(on: &CheckedHost) -> Option<(Row, Option<Replica>)> {
    let dir = on.var("log_dir")?;
    let asked = kinds::Replica {
        status: Some(ReplicaStatus::Voting),
        sound: true,
        ..kinds::Replica::at(&dir)
    };
    let (report, values) = compared(&on.doctor.world, &on.name, asked, LOG_MAX).await;
    let replica = stale_replicas::replica(&on.name, &report, values);
    let mend = format!(
        "judge all replicas with `{START}`, or copy {dir} to your machine for `firstlight log inspect`"
    );
    let row = Checked::Log.row(report.finding.into(), report.seen);
    Some((row.mending(mend), replica))
}

async fn prepared_master(on: &CheckedHost) -> Row {
    let nobody = match on.needed_var("prepared_master_address") {
        Ok(address) => Port::NoMasterAt(Text(address)),
        Err(why) => return Checked::PreparedMaster.unknown(why),
    };
    let mend = "write an address, with a path, at which nothing answers: a scheduler would register with a master there";
    on.check(Checked::PreparedMaster, nobody.into())
        .await
        .mending(mend)
}
