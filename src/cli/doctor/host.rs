//! Checks each scheduler's host, and the scheduler itself.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use jiff::Timestamp;
use tokio::task::JoinSet;

use super::{Doctor, NOT_LOOKED_AT, scheduler_log, stale_replicas};
use crate::{
    cli::discover::printed,
    discovery::{CLOCK_SECS_MAX, Checked, MachineFacts, Row, State, clock, release},
};
use ::text::words;
use actions::{
    client::Client,
    compared,
    kinds::{Flags, Port, ReplicaStatus, Service},
    late_commands,
};
use aurora::{
    vars::{Lifecycle, Vars},
    version::AuroraVersion,
};
use hosts::{FileKind, Host, above};
use logs::replog::verdict::Replica;
use runbook::{
    inventory::{Manager, Reach},
    kind::Kind,
    model::HostName,
    text::Text,
};
use text::units::zone;

/// Most commands that a session runs on one host at the same time.
const AT_ONCE: usize = 8;
/// Most entries to read in a replicated log's directory.
const ENTRIES_MAX: usize = 100_000;
/// Longest time for reading a replicated log, possibly over ssh.
const LOG_MAX: Duration = Duration::from_secs(90);
/// Free space that a new log needs at least.
const ROOM_BYTES_MIN: u64 = 256 << 20;
/// Programs that every host needs.
const PROGRAMS: &str = "stat find head tail sha256sum timeout mv mkdir chown chmod sync df id";
/// Programs that a host behind ssh needs as well. `setsid` is in util-linux, not in coreutils.
const PROGRAMS_FAR: &str = "setsid cat cut date grep ls mktemp readlink rm rmdir sleep tee tr wc";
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
pub(super) async fn rows(doctor: &Doctor, name: &HostName) -> (Vec<Row>, Option<Replica>) {
    let Some(host) = doctor.world.hosts.get(name) else {
        let seen = "the inventory does not say how to reach it";
        return (
            vec![doctor.row(Checked::Reach, name, State::Unknown, seen)],
            None,
        );
    };
    let reach = doctor
        .inventory()
        .host(name)
        .map(|(_, _, entry)| entry.reach.clone());
    let sudo = match &reach {
        Some(Reach::Ssh(reach)) => reach.sudo.clone(),
        _ => None,
    };
    let identity = match host.identity().await {
        Ok(identity) => identity,
        Err(error) => {
            let first = not_reached(doctor, name, sudo.as_deref(), &error.to_string());
            let rest = ON_HOST.into_iter().filter(|check| *check != first.check);
            let rest: Vec<Row> = rest
                .map(|check| doctor.row(check, name, State::Unknown, NOT_LOOKED_AT))
                .collect();
            return ([vec![first], rest].concat(), None);
        }
    };
    let seen = format!("as {}", identity.user);
    let mut rows = vec![doctor.row(Checked::Reach, name, State::Well, seen)];
    let far = matches!(reach, Some(Reach::Ssh(_)));
    if far {
        rows.push(ssh_limits(doctor, name, &host).await);
    }
    rows.push(user(doctor, name, &*host, &identity.user).await);
    rows.push(clock_row(doctor, name, &*host).await);
    rows.extend(zone_row(doctor, name));
    rows.extend(scheduler_log::row(doctor, name, &*host).await);
    let service = Text::from("scheduler");
    let start = doctor.start();
    let mend = format!("read its log. If the replicated log is lost, recover it with `{start}`");
    rows.push(
        doctor
            .by_look(
                Checked::Service,
                name,
                Kind::from(Service::Running(service)),
                &mend,
            )
            .await,
    );
    rows.push(flags(doctor, name).await);
    rows.extend(log(doctor, name, &*host).await);
    let (log, replica) = replica(doctor, name).await.unzip();
    rows.extend(log);
    rows.push(tools(doctor, name, &*host, far).await);
    rows.push(prepared(doctor, name).await);
    (rows, replica.flatten())
}

pub(super) fn not_reached(doctor: &Doctor, name: &HostName, sudo: Option<&str>, why: &str) -> Row {
    match sudo {
        Some(sudo)
            if why.contains("sudo")
                && ["No such file", "not found"]
                    .iter()
                    .any(|said| why.contains(said)) =>
        {
            doctor
                .row(
                    Checked::User,
                    name,
                    State::NotWell,
                    format!("sudo is not installed: {why}"),
                )
                .mending(&format!(
                    "install it, or log in as {sudo} and remove `sudo` from the inventory"
                ))
        }
        Some(sudo) if why.contains("sudo") || why.contains("password") => {
            let mend = format!(
                "allow the login user to run commands as {sudo} without a password: NOPASSWD in /etc/sudoers.d"
            );
            doctor
                .row(
                    Checked::User,
                    name,
                    State::NotWell,
                    format!("sudo refuses: {why}"),
                )
                .mending(&mend)
        }
        _ => doctor
            .row(
                Checked::Reach,
                name,
                State::NotWell,
                format!("NOT reached: {why}"),
            )
            .mending("make `ssh` to it work from this machine, with the name in the inventory"),
    }
}

/// Checks that one connection accepts as many commands as a session sends.
async fn ssh_limits(doctor: &Doctor, name: &HostName, host: &Arc<dyn Host>) -> Row {
    // If a single command fails, the number is not the problem.
    if let Err(why) = printed(&**host, &["true"]).await {
        return doctor
            .row(
                Checked::SshLimits,
                name,
                State::NotWell,
                format!("commands fail: {why}"),
            )
            .mending("fix this first: every step runs commands there");
    }
    if let Some(late) = late_commands(&**host).await {
        return doctor
            .row(Checked::SshLimits, name, State::NotWell, late)
            .mending(
                "remove programs that run at each login, for example from .bashrc: a restore runs many commands",
            );
    }
    let mut running = JoinSet::new();
    for _ in 0..AT_ONCE {
        let host = Arc::clone(host);
        running.spawn(async move { printed(&*host, &["sleep", "0.1"]).await });
    }
    let mut failed = Vec::new();
    while let Some(ended) = running.join_next().await {
        match ended {
            Ok(Ok(_)) => {}
            Ok(Err(why)) => failed.push(why),
            Err(error) => failed.push(error.to_string()),
        }
    }
    match failed.first() {
        None => doctor.row(
            Checked::SshLimits,
            name,
            State::Well,
            format!("{AT_ONCE} commands at once work"),
        ),
        Some(why) => doctor
            .row(
                Checked::SshLimits,
                name,
                State::NotWell,
                format!("{} of {AT_ONCE} commands at once fail: {why}", failed.len()),
            )
            .mending("raise MaxSessions in the host's sshd_config to 10, which is its default"),
    }
}

/// Checks that the user may change the files and the service.
async fn user(doctor: &Doctor, name: &HostName, host: &dyn Host, user: &str) -> Row {
    if user == "root" {
        return doctor.row(
            Checked::User,
            name,
            State::Well,
            "root may change everything that a restore changes",
        );
    }
    let (mut others, mut open) = (Vec::new(), Vec::new());
    for var in ["log_dir", "flags_file"] {
        let Some(path) = doctor.var(name, var) else {
            open.push(format!("the inventory has no {var}"));
            continue;
        };
        match host.stat(&path).await {
            Ok(Some(stat)) if stat.owner != user => {
                others.push(format!("{path} belongs to {}", stat.owner));
            }
            Ok(Some(_)) => {}
            Ok(None) => open.push(format!("{path} does not exist")),
            Err(error) => open.push(error.to_string()),
        }
    }
    let managed = doctor
        .inventory()
        .services
        .get("scheduler")
        .and_then(|service| service.managed.as_ref());
    // For supervisord and the user's own commands, the check of the service shows this.
    if managed.is_some_and(|managed| managed.manager != Manager::Supervisor) {
        open.push(format!(
            "it is unknown whether {user} may start and stop the service"
        ));
    }
    let mend = if others.is_empty()
        && open
            .iter()
            .any(|why| why.starts_with("the inventory has no"))
    {
        "add the missing values to the inventory"
    } else {
        "write `sudo: root` next to `to` in the inventory, and allow sudo without a password"
    };
    let (state, seen) = if !others.is_empty() {
        (
            State::NotWell,
            format!("commands run as {user}, but {}", others.join(", and ")),
        )
    } else if !open.is_empty() {
        (
            State::Unknown,
            format!("commands run as {user}; {}", open.join("; ")),
        )
    } else {
        (
            State::Well,
            format!("{user} owns everything that a restore changes"),
        )
    };
    doctor.row(Checked::User, name, state, seen).mending(mend)
}

pub(super) async fn clock_row(doctor: &Doctor, name: &HostName, host: &dyn Host) -> Row {
    let before = Timestamp::now().as_millisecond();
    let said = printed(host, &["date", "+clock%t%s"]).await;
    let after = Timestamp::now().as_millisecond();
    match said.map(|said| MachineFacts::read(&said).ahead_secs(before, after)) {
        Ok(Some(ahead)) if ahead.abs() <= CLOCK_SECS_MAX => doctor.row(
            Checked::Clock,
            name,
            State::Well,
            "same time as this machine",
        ),
        Ok(Some(ahead)) => doctor
            .row(Checked::Clock, name, State::NotWell, clock(ahead))
            .mending(
                "correct the wrong clock: ages of backups and the order of log lines depend on it",
            ),
        Ok(None) => doctor.row(
            Checked::Clock,
            name,
            State::Unknown,
            "`date` prints no time",
        ),
        Err(why) => doctor.row(Checked::Clock, name, State::Unknown, why),
    }
}

/// Reports an unreadable time zone in the inventory.
fn zone_row(doctor: &Doctor, name: &HostName) -> Option<Row> {
    let why = zone::read(&doctor.var(name, "timezone")?).err()?;
    Some(
        doctor
            .row(
                Checked::Clock,
                name,
                State::NotWell,
                format!("timezone: {why}"),
            )
            .mending("correct `timezone` in the inventory: log lines are sorted by it"),
    )
}

/// Checks that the flags file can be read, matches the inventory, and has the real master address.
async fn flags(doctor: &Doctor, name: &HostName) -> Row {
    let (Some(file), Some(real)) = (
        doctor.var(name, "flags_file"),
        doctor.var(name, "mesos_master_address"),
    ) else {
        return doctor.row(
            Checked::Flags,
            name,
            State::Unknown,
            "the inventory lacks flags_file or mesos_master_address",
        );
    };
    // The steps rename and read the directories in the inventory.
    let also = [
        ("native_log_quorum_size", "quorum"),
        ("native_log_file_path", "log_dir"),
        ("backup_dir", "backup_dir"),
        ("serverset_path", "serverset_path"),
        ("native_log_zk_group_path", "log_group_path"),
    ];
    let also = also
        .into_iter()
        .filter_map(|(flag, var)| Some((flag.to_owned(), Text(doctor.var(name, var)?))));
    let cluster = (
        "cluster_name".to_owned(),
        Text::from(doctor.inventory().cluster.as_str()),
    );
    // Without this flag, a scheduler uses a quorum of 1.
    let quorum = doctor.var(name, "quorum").filter(|quorum| quorum != "1");
    let quorum = quorum.map(|quorum| ("native_log_quorum_size".to_owned(), Text(quorum)));
    let look = Flags::File {
        file: Text(file),
        has: quorum
            .into_iter()
            .chain([("mesos_master_address".to_owned(), Text(real))])
            .collect(),
        where_known: BTreeMap::new(),
        where_given: also.chain([cluster]).collect(),
        has_not: Vec::new(),
        version: doctor.var(name, "version").map(Text),
        form: None,
        service: Some(Text::from("scheduler")),
    };
    let mend = "correct the file or the inventory: cluster, quorum, directories and the real master address must be the same";
    let row = doctor
        .by_look(Checked::Flags, name, Kind::from(look), mend)
        .await;
    // Without the path, hosts with this result share a row.
    let seen = if row.state == State::Well {
        "it matches the inventory, and has the real master address".to_owned()
    } else {
        row.seen
    };
    Row { seen, ..row }
}

/// Checks the replicated log's directory, and the free space.
async fn log(doctor: &Doctor, name: &HostName, host: &dyn Host) -> Vec<Row> {
    let Some(dir) = doctor.var(name, "log_dir") else {
        return vec![doctor.row(
            Checked::LogDir,
            name,
            State::Unknown,
            "the inventory has no log_dir",
        )];
    };
    let (own, is_mount_point) = match (
        host.stat(&dir).await,
        host.stat(above(&dir)).await,
        host.is_mount_point(&dir).await,
    ) {
        (Ok(own), Ok(Some(_)), Ok(is_mount_point)) => (own, is_mount_point),
        (Err(error), ..) | (_, Err(error), _) | (.., Err(error)) => {
            return vec![doctor.row(Checked::LogDir, name, State::Unknown, error.to_string())];
        }
        (_, Ok(None), _) => {
            return vec![doctor.row(
                Checked::LogDir,
                name,
                State::NotWell,
                format!("{} does not exist", above(&dir)),
            )];
        }
    };
    let owner = doctor.var(name, "scheduler_user");
    let row = |state, seen: String| doctor.row(Checked::LogDir, name, state, seen);
    let row = match own {
        None => row(State::NotWell, format!("{dir} does not exist"))
            .mending("check the path. If it is right, this replica has lost its log"),
        Some(own) if own.kind != FileKind::Directory => row(State::NotWell, format!("{dir} is not a directory"))
            .mending("name the directory itself in the inventory: a link cannot be renamed together with the files"),
        Some(own) => match owner {
            None => {
                row(State::Unknown, format!("it belongs to {}, and the inventory has no scheduler_user", own.owner))
                    .mending("write the schedulers' user into the inventory, as scheduler_user")
            }
            Some(owner) if own.owner != owner => {
                row(State::NotWell, format!("{dir} belongs to {}, not to {owner}", own.owner))
                    .mending("correct scheduler_user in the inventory, or the owner on the host")
            }
            Some(owner) if is_mount_point => {
                row(State::Well, format!("it belongs to {owner}; it is a mount point, and its files can be renamed"))
            }
            Some(owner) => row(State::Well, format!("it belongs to {owner} and can be renamed")),
        },
    };
    let size = host
        .tree(&dir, ENTRIES_MAX, 0)
        .await
        .map(|all| all.iter().map(|entry| entry.stat.len).sum::<u64>());
    let room = match (
        size,
        host.free_bytes(if is_mount_point { &dir } else { above(&dir) })
            .await,
    ) {
        (Ok(size), Ok(free)) => {
            let needed = size.max(ROOM_BYTES_MIN);
            let seen = format!(
                "{} free, the log has {}",
                words::bytes(free),
                words::bytes(size)
            );
            let state = if free >= needed {
                State::Well
            } else {
                State::NotWell
            };
            let mend = format!(
                "free at least {} for a new log next to the old one",
                words::bytes(needed)
            );
            doctor.row(Checked::Room, name, state, seen).mending(&mend)
        }
        (Err(error), _) | (_, Err(error)) => {
            doctor.row(Checked::Room, name, State::Unknown, error.to_string())
        }
    };
    vec![row, room]
}

/// Checks the contents of the replicated log. Another row reports a missing directory.
async fn replica(doctor: &Doctor, name: &HostName) -> Option<(Row, Option<Replica>)> {
    let dir = doctor.var(name, "log_dir")?;
    let mend = format!(
        "judge all replicas with `{}`, or copy {dir} to your machine for `firstlight log inspect`",
        doctor.start()
    );
    let asked = actions::kinds::Replica {
        status: Some(ReplicaStatus::Voting),
        sound: true,
        ..actions::kinds::Replica::at(&dir)
    };
    let (report, values) = compared(&doctor.world, name, asked, LOG_MAX).await;
    Some((
        doctor.by_report(Checked::Log, name, &report, &mend),
        stale_replicas::replica(name, &report, values),
    ))
}

pub(super) async fn tools(doctor: &Doctor, name: &HostName, host: &dyn Host, far: bool) -> Row {
    let mesos_log = doctor
        .var(name, "mesos_log")
        .filter(|program| program != "none");
    let script = "for name in \"$@\"; do [ ! -d \"$name\" ] && command -v \"$name\" > /dev/null || printf '%s ' \"$name\"; done";
    let mut argv = vec!["sh", "-c", script, "sh"];
    argv.extend(PROGRAMS.split(' ').chain(mesos_log.as_deref()));
    argv.extend(PROGRAMS_FAR.split(' ').filter(|_| far));
    match printed(host, &argv).await.as_deref().map(str::trim) {
        Ok("") => doctor.row(Checked::Tools, name, State::Well, "all are installed"),
        Ok(missing) => doctor
            .row(
                Checked::Tools,
                name,
                State::NotWell,
                format!("missing: {missing}"),
            )
            .mending("install them. Without mesos-log, write `mesos_log: none` into the inventory"),
        Err(why) => doctor.row(Checked::Tools, name, State::Unknown, why.clone()),
    }
}

async fn prepared(doctor: &Doctor, name: &HostName) -> Row {
    let Some(address) = doctor.var(name, "prepared_master_address") else {
        return doctor.row(
            Checked::PreparedMaster,
            name,
            State::Unknown,
            "the inventory has no prepared_master_address",
        );
    };
    let mend = "write an address, with a path, at which nothing answers: a scheduler would register with a master there";
    doctor
        .by_look(
            Checked::PreparedMaster,
            name,
            Kind::from(Port::NoMasterAt(Text(address))),
            mend,
        )
        .await
}

/// Checks the running scheduler, and returns its `/vars`.
pub(super) async fn scheduler(doctor: &Doctor, name: &HostName) -> (Vec<Row>, Option<Vars>) {
    let Some(url) = doctor.var(name, "api_url") else {
        return (
            vec![doctor.row(
                Checked::Scheduler,
                name,
                State::Unknown,
                "the inventory has no api_url",
            )],
            None,
        );
    };
    let asked = match Client::new(&url, doctor.options.clone()) {
        Ok(client) => client.vars().await,
        Err(error) => Err(error),
    };
    let vars = match asked {
        Ok(vars) => vars,
        Err(error) => {
            let row = doctor.row(
                Checked::Scheduler,
                name,
                State::NotWell,
                format!("no answer at {url}: {error}"),
            );
            return (
                vec![row.mending("start it, and make its port reachable from this machine")],
                None,
            );
        }
    };
    let (state, seen) = match vars.lifecycle() {
        Ok(Lifecycle::Dead) => (
            State::NotWell,
            format!(
                "it answers, but is {}: it is about to exit",
                Lifecycle::Dead
            ),
        ),
        Ok(state) => (State::Well, format!("it answers, {state}")),
        Err(why) => (State::Unknown, format!("it answers, but {why}")),
    };
    let mend = "find the reason in its log with `firstlight log scan`";
    let mut rows = vec![
        doctor
            .row(Checked::Scheduler, name, state, seen)
            .mending(mend),
    ];
    rows.push(version(doctor, name, &vars));
    rows.push(quorum(doctor, name, &vars));
    (rows, Some(vars))
}

fn quorum(doctor: &Doctor, name: &HostName, vars: &Vars) -> Row {
    let wanted = doctor.var(name, "quorum");
    let quorum = vars.flags().map(|flags| {
        flags
            .get("native_log_quorum_size")
            .unwrap_or("1")
            .to_owned()
    });
    let row = |state, seen: String| doctor.row(Checked::Quorum, name, state, seen);
    match (quorum, wanted) {
        (Some(quorum), Some(wanted)) if quorum == wanted => {
            row(State::Well, format!("it runs with a quorum of {quorum}"))
        }
        (Some(quorum), Some(wanted)) => row(
            State::NotWell,
            format!("it runs with a quorum of {quorum}, the inventory has {wanted}"),
        )
        .mending(
            "set -native_log_quorum_size on every scheduler to the majority of all schedulers",
        ),
        (Some(quorum), None) => row(
            State::Unknown,
            format!("it runs with a quorum of {quorum}, the inventory has none"),
        )
        .mending("write `quorum` into the inventory: the majority of all schedulers"),
        (None, _) => row(
            State::Unknown,
            "it does not show its command line".to_owned(),
        ),
    }
}

fn version(doctor: &Doctor, name: &HostName, vars: &Vars) -> Row {
    let wanted = doctor.var(name, "version");
    let built = vars.build_version();
    let Some(wanted) = wanted else {
        let found = built
            .as_deref()
            .and_then(release)
            .unwrap_or_else(|| AuroraVersion::of(vars).to_string());
        return doctor
            .row(
                Checked::Version,
                name,
                State::Unknown,
                format!("it is {found}, and the inventory has no version"),
            )
            .mending("write `version` into the inventory: flags and calls depend on it");
    };
    match built.as_deref().and_then(release) {
        Some(found) if release(&wanted).as_ref() == Some(&found) => {
            doctor.row(Checked::Version, name, State::Well, found)
        }
        Some(found) => doctor
            .row(Checked::Version, name, State::NotWell, format!("it is {found}, the inventory has {wanted}"))
            .mending(
                "correct `version` in the inventory. If the hosts have different versions, finish the upgrade first",
            ),
        None => doctor.row(
            Checked::Version,
            name,
            State::Unknown,
            format!("not reported; probably {}", AuroraVersion::of(vars)),
        ),
    }
}
