//! Decides which processes and files of a shared machine are trusted: a process by its user, a file by who may write
//! it.
//!
//! Firstlight later runs programs that it found here, as root. So it ignores and reports processes of unknown users.

use std::sync::Arc;

use super::facts_script::machine_facts_script;
use super::machine::unit_properties;
use crate::{
    aurora_commands::survey::{
        ProcessOwner, owns_package_directory, process_owner, unit_of_process, unit_runs_as,
    },
    discover::{connect::command_stdout, machine_facts::MachineFacts},
};
use aurora::flags::Flags;
use hosts::{Host, HostIdentity, Hosts, PathKind, ProcessInfo};
use runbook::{inventory::Inventory, model::LOCAL};

const ROOT: &str = "root";
const GROUP_WRITE: u32 = 0o020;
const OTHERS_WRITE: u32 = 0o002;
const STICKY: u32 = 0o1000;
/// Processes to examine in one command.
const PROCESS_BATCH: usize = 50;

/// A process that looks like a scheduler, with its flags.
pub(super) type UnverifiedScheduler<'a> = (&'a ProcessInfo, Flags);

/// The processes that look like schedulers.
#[derive(Default)]
pub(super) struct VerifiedSchedulers<'a> {
    /// The processes that really are schedulers.
    pub trusted: Vec<&'a UnverifiedScheduler<'a>>,
    /// The processes that ended before their owner could be read.
    pub ended: Vec<&'a UnverifiedScheduler<'a>>,
    /// Facts about all of them.
    pub facts: MachineFacts,
}

/// Finds the processes that really are schedulers. `known_user` is the schedulers' user in an earlier inventory.
pub(super) async fn find_schedulers<'a>(
    host: &dyn Host,
    unverified: &'a [UnverifiedScheduler<'a>],
    login_user: &str,
    known_user: Option<&str>,
    notes: &mut Vec<String>,
) -> VerifiedSchedulers<'a> {
    let (name, mut found, mut in_container) =
        (host.name(), VerifiedSchedulers::default(), Vec::new());
    for batch in unverified.chunks(PROCESS_BATCH) {
        let pids: Vec<_> = batch
            .iter()
            .map(|(process, _)| (process.pid, process.parent))
            .collect();
        let stdout = command_stdout(host, &["sh", "-c", &machine_facts_script("", &pids)]).await;
        found
            .facts
            .extend(MachineFacts::parse(&stdout.unwrap_or_default()));
    }
    let facts = &found.facts;
    for candidate @ (process, flags) in unverified {
        if facts.has_own_network(process.pid) {
            in_container.push(flags.get("zk_endpoints"));
            continue;
        }
        let note = match process_owner(facts, process.pid) {
            ProcessOwner::User(user)
                if user == ROOT
                    || user == login_user
                    || known_user == Some(&user)
                    || is_authorized_by_root(host, &user, facts, process.pid).await =>
            {
                found.trusted.push(candidate);
                continue;
            }
            ProcessOwner::User(user) => format!(
                "ignored a process of {user} on {name} that looks like a scheduler, because any user can start such a process. If \
                 {user} is the schedulers' user, write `scheduler_user: {user}` into the inventory and run `discover` again"
            ),
            ProcessOwner::Elevated => {
                format!(
                    "ignored a process on {name} that looks like a scheduler, because it runs with the rights of another user \
                     than the one who started it, as `sudo` does. If no scheduler was found there, run `discover` again"
                )
            }
            ProcessOwner::Unknown if login_user == ROOT || has_ended(facts, process.pid) => {
                found.ended.push(candidate);
                continue;
            }
            ProcessOwner::Unknown => format!(
                "ignored a process on {name} that looks like a scheduler, because {login_user} may not see which user started it. Log in as \
                 root (`--user root`), or allow {login_user} to use sudo without a password, and run `discover` again"
            ),
        };
        notes.push(note);
    }
    // A scheduler with another ZooKeeper belongs to another cluster.
    let is_ours = in_container.iter().any(|ensemble| {
        let mut all = found.trusted.iter();
        found.trusted.is_empty() || all.any(|(_, own)| own.get("zk_endpoints") == *ensemble)
    });
    if is_ours {
        notes.push(format!(
            "ignored a scheduler on {name} with its own network, as in a container. If it belongs to this cluster, name it \
             with --scheduler like a separate machine"
        ));
    }
    found
}

/// Returns whether the machine was read, but not this process.
fn has_ended(facts: &MachineFacts, pid: i32) -> bool {
    facts.get("clock").is_some() && facts.get_for_process("owner", pid).is_none()
}

/// Returns whether root gave this user the scheduler's directories or its service.
async fn is_authorized_by_root(
    host: &dyn Host,
    user: &str,
    facts: &MachineFacts,
    pid: i32,
) -> bool {
    if owns_package_directory(facts, user) {
        return true;
    }
    let Some(unit) = unit_of_process(facts, pid) else {
        return false;
    };
    unit_runs_as(
        &unit_properties(host, unit, ["Id", "User", "ExecStart"]).await,
        user,
    )
}

/// Returns an error if anyone but root and these users may change a file or a directory above it.
pub(super) async fn check_writers(
    host: &dyn Host,
    path: &str,
    trusted_users: &[&str],
) -> Result<(), String> {
    let real = command_stdout(host, &["readlink", "-f", path])
        .await
        .map_err(|why| format!("{path} cannot be found: {why}"))?;
    for path in [path, real.trim_end_matches('\n')] {
        if !path.starts_with('/') {
            return Err(format!("{path} is not an absolute path"));
        }
        let ends = path
            .match_indices('/')
            .map(|(at, _)| at.max(1))
            .chain([path.len()]);
        for part in ends.filter_map(|end| path.get(..end)) {
            let stat = host.stat(part).await?;
            let stat = stat.ok_or_else(|| format!("{part} does not exist"))?;
            if stat.owner != ROOT && !trusted_users.contains(&stat.owner.as_str()) {
                return Err(format!("{part} belongs to {}", stat.owner));
            }
            let attributes = stat.attributes;
            // Many systems give each user a group of the same number.
            let group_may_write = attributes.mode & GROUP_WRITE != 0
                && attributes.gid != 0
                && attributes.gid != attributes.uid;
            let is_protected = stat.kind == PathKind::Link
                || stat.kind == PathKind::Directory && attributes.mode & STICKY != 0;
            if !is_protected && (group_may_write || attributes.mode & OTHERS_WRITE != 0) {
                return Err(format!("other users may write {part}"));
            }
        }
    }
    Ok(())
}

/// Returns this machine if it is the one with this identity.
pub(super) async fn this_machine(identity: &HostIdentity) -> Option<Arc<dyn Host>> {
    let own = Hosts::new(&Inventory::default(), None).get(&LOCAL.into())?;
    own.identity()
        .await
        .is_ok_and(|own| own.is_same_machine(identity))
        .then_some(own)
}
