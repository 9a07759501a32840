//! Decides which processes and files of a shared machine are trusted: a process by its user, a file by who may write
//! it.
//!
//! Firstlight later runs programs that it found here, as root. So it ignores and reports processes of unknown users.

use std::sync::Arc;

use super::machine::{printed, unit_properties};
use crate::discovery::{
    MachineFacts, Owner, has_directories, owner, script, unit_of_process, unit_runs_as,
};
use aurora::flags::Flags;
use hosts::{FileKind, Host, Hosts, Identity, Proc};
use runbook::{inventory::Inventory, model::LOCAL};

const ROOT: &str = "root";
const GROUP_WRITES: u32 = 0o020;
const ALL_WRITE: u32 = 0o002;
const STICKY: u32 = 0o1000;
/// Processes to examine in one command.
const AT_ONCE: usize = 50;

/// A process that looks like a scheduler, with its flags.
pub(super) type Claimed<'a> = (&'a Proc, Flags);

/// The processes that look like schedulers.
#[derive(Default)]
pub(super) struct FoundSchedulers<'a> {
    /// Those that are.
    pub trusted: Vec<&'a Claimed<'a>>,
    /// Those that ended before it was seen who started them.
    pub ended: Vec<&'a Claimed<'a>>,
    /// Facts about all of them.
    pub said: MachineFacts,
}

/// Finds the processes that really are schedulers. `me` is the login user, `known` the schedulers' user in an earlier
/// inventory.
pub(super) async fn find_schedulers<'a>(
    host: &dyn Host,
    claimed: &'a [Claimed<'a>],
    me: &str,
    known: Option<&str>,
    notes: &mut Vec<String>,
) -> FoundSchedulers<'a> {
    let (name, mut found, mut apart) = (host.name(), FoundSchedulers::default(), Vec::new());
    for some in claimed.chunks(AT_ONCE) {
        let pids: Vec<_> = some
            .iter()
            .map(|(process, _)| (process.pid, process.parent))
            .collect();
        let printed = printed(host, &["sh", "-c", &script("", &pids)]).await;
        found
            .said
            .extend(MachineFacts::read(&printed.unwrap_or_default()));
    }
    let said = &found.said;
    for one @ (process, flags) in claimed {
        if said.is_apart(process.pid) {
            apart.push(flags.get("zk_endpoints"));
            continue;
        }
        let note = match owner(said, process.pid) {
            Owner::Is(user)
                if user == ROOT
                    || user == me
                    || known == Some(&user)
                    || is_named_by_root(host, &user, said, process.pid).await =>
            {
                found.trusted.push(one);
                continue;
            }
            Owner::Is(user) => format!(
                "ignored a process of {user} on {name} that looks like a scheduler, because any user can start such a process. If \
                 {user} is the schedulers' user, write `scheduler_user: {user}` into the inventory and run `discover` again"
            ),
            Owner::Lent => {
                format!(
                    "ignored a process on {name} that looks like a scheduler, because it runs with the rights of another user \
                     than the one who started it, as `sudo` does. If no scheduler was found there, run `discover` again"
                )
            }
            Owner::Unseen if me == ROOT || has_ended(said, process.pid) => {
                found.ended.push(one);
                continue;
            }
            Owner::Unseen => format!(
                "ignored a process on {name} that looks like a scheduler, because {me} may not see which user started it. Log in as \
                 root (`--user root`), or allow {me} to use sudo without a password, and run `discover` again"
            ),
        };
        notes.push(note);
    }
    // A scheduler with another ZooKeeper belongs to another cluster.
    let is_ours = apart.iter().any(|ensemble| {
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
fn has_ended(said: &MachineFacts, pid: i32) -> bool {
    said.of("clock").is_some() && said.of_process("owner", pid).is_none()
}

/// Returns whether root gave this user the scheduler's directories or its service.
async fn is_named_by_root(host: &dyn Host, user: &str, said: &MachineFacts, pid: i32) -> bool {
    if has_directories(said, user) {
        return true;
    }
    let Some(unit) = unit_of_process(said, pid) else {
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
    ours: &[&str],
) -> Result<(), String> {
    let real = printed(host, &["readlink", "-f", path])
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
            if stat.owner != ROOT && !ours.contains(&stat.owner.as_str()) {
                return Err(format!("{part} belongs to {}", stat.owner));
            }
            let of = stat.attributes;
            // Many systems give each user a group of the same number.
            let by_group = of.mode & GROUP_WRITES != 0 && of.gid != 0 && of.gid != of.uid;
            let kept = stat.kind == FileKind::Link
                || stat.kind == FileKind::Directory && of.mode & STICKY != 0;
            if !kept && (by_group || of.mode & ALL_WRITE != 0) {
                return Err(format!("other users may write {part}"));
            }
        }
    }
    Ok(())
}

/// Returns this machine if it is the one with this identity.
pub(super) async fn this_machine(identity: &Identity) -> Option<Arc<dyn Host>> {
    let own = Hosts::new(&Inventory::default(), None).get(&LOCAL.into())?;
    own.identity()
        .await
        .is_ok_and(|own| own.same_machine(identity))
        .then_some(own)
}
