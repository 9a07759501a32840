//! `resume --from`: continues a session whose machine is lost, from the copy on one of its cluster's hosts.

use std::{collections::BTreeMap, io::Write as _, path::Path, time::Duration};

use anyhow::{Context as _, Result};

use super::{
    cannot_resume::ensure_resumable,
    cluster_identity,
    cluster_locks::{self, how_to_continue, local_session_dir, state_from_copy, with_newest_copy},
    connect,
    corrected_inventory::load_corrected,
    locate,
    output::prompt,
    own_access,
};
use crate::{
    exit::{Exit, bad_input},
    headless::{AnswersFile, ensure_same_plan},
    run::{OpenSession, has_terminal, reopen},
};
use actions::{FoundLock, LockLocations, LockOwner, fetch_predictions};
use engine::{
    journal::{JournalHolder, RemoteSession, SessionStore, utc_text},
    system_clock,
};
use hosts::{DiscardOutput, Host, Hosts, Run, StopSignal};
use runbook::{
    inventory::{self, HostGroup, Inventory, Reach, SshReach},
    model::{GroupName, HostName},
};
use session::{Command, inventory_differences};
use text::clean;

/// Finds session locks on a host that is in no inventory.
const FIND_LOCKS_SCRIPT: &str = "find /var/lib /srv /opt /data /mnt /var/tmp -xdev -maxdepth 5 -type d -name '*.session' -prune 2> /dev/null; exit 0";
const FIND_TIMEOUT: Duration = Duration::from_secs(30);
/// After this silence, nobody who reaches the hosts drives the session any more.
const IDLE_AFTER: Duration = Duration::from_mins(1);

/// What the person who takes over has said.
pub struct TakeOver<'a> {
    pub cluster: Option<&'a str>,
    /// A corrected inventory.
    pub inventory: Option<&'a str>,
    pub because: Option<&'a str>,
    /// The file that will drive the session.
    pub answers: Option<&'a AnswersFile>,
}

/// Takes a session over and copies its record to this machine. `host` is in an inventory, or an ssh destination.
pub fn take_over(sessions: &SessionStore, host: &str, args: &TakeOver<'_>) -> Result<OpenSession> {
    let cluster = args.cluster.or(args.inventory);
    let own = own_inventory(host, cluster)?;
    let only_host = own
        .as_ref()
        .and_then(|(_, inventory)| restrict_to_host(inventory, host));
    let holder = read_lock(
        host,
        &only_host.unwrap_or_else(|| destination_inventory(host)),
    )?;
    let lock = &holder.owner;
    if local_session_dir(sessions, &holder).is_some() {
        tell!(
            "firstlight: session {} belongs to this machine; continuing it",
            lock.session
        );
        return reopen(sessions, &lock.session);
    }
    let state = state_from_copy(&holder).map_err(|why| {
        bad_input(format!(
            "cannot continue the session on {}: {why}",
            holder.host
        ))
    })?;
    if state.is_over() {
        return Err(bad_input(format!(
            "there is nothing to continue: {}. {}",
            cluster_locks::describe_lock(&holder),
            how_to_continue(sessions, &holder, cluster.unwrap_or(&holder.owner.cluster))
        )));
    }
    // A refusal must not take the session from its driver.
    ensure_resumable(&state)?;
    if let Some(answers) = args.answers {
        match args.inventory {
            Some(cluster) => ensure_same_plan(answers, &load_corrected(&state, cluster)?.next)?,
            None => ensure_same_plan(answers, &state)?,
        }
    }
    tell!("firstlight: {}", cluster_locks::describe_lock(&holder));
    let justification = takeover_reason(args, &holder)?;
    let inventory = with_own_access(state.inventory(), own.as_ref(), host);
    let hosts = connect::to_hosts(&inventory)?;
    let id = match take_over_locks(sessions, &holder, &inventory, &hosts, &justification) {
        Ok(id) => id,
        Err(error) => {
            connect::close(&hosts)?;
            return Err(error);
        }
    };
    let mut session = reopen(sessions, &id)?;
    // The newest copy of the journal may have another inventory than the first one that was found.
    let newest = with_own_access(session.state.inventory(), own.as_ref(), host);
    if newest == inventory && args.inventory.is_none() {
        session.hosts = Some(hosts);
    } else {
        connect::close(&hosts)?;
    }
    let differences = inventory_differences(session.state.inventory(), &newest);
    if !differences.is_empty() {
        let recorded_name = session.state.session.opened.inventory_name.clone();
        session.record(&Command::ReplaceInventory {
            operator: locate::operator(),
            name: own.map_or(recorded_name, |(name, _)| name),
            inventory: Box::new(newest),
        })?;
        tell!(
            "firstlight: the session continues with your logins: {}",
            clean::line(differences.join("; "))
        );
    }
    Ok(session)
}

/// Returns the session's inventory with the logins of this account.
fn with_own_access(
    recorded: &Inventory,
    own: Option<&(String, Inventory)>,
    host: &str,
) -> Inventory {
    match own {
        Some((_, own)) => own_access::from_inventory(recorded, own),
        None => own_access::from_destination(recorded, host, std::env::home_dir().as_deref()),
    }
}

/// Reads the lock on the host.
fn read_lock(host: &str, inventory: &Inventory) -> Result<FoundLock> {
    let (found, unknown) = connect::with_hosts(inventory, async |hosts| {
        let places = LockLocations::from_inventory(inventory, hosts).await;
        let (found, unknown) = places.find_locks().await;
        if found.is_empty() && unknown.is_empty() && places.are_default() {
            return search_host(inventory, hosts).await.find_locks().await;
        }
        (found, unknown)
    })?;
    match found.into_iter().next() {
        Some(found) => Ok(found),
        None if unknown.is_empty() => Err(bad_input(format!(
            "found no session on {host}; name the inventory that has this host and its log directory with `--cluster`"
        ))),
        None => Err(Exit::Unknown.error(unknown.join("; "))),
    }
}

/// Returns the inventory on this machine that has the host, with its file.
fn own_inventory(host: &str, cluster: Option<&str>) -> Result<Option<(String, Inventory)>> {
    let known = match cluster {
        Some(cluster) => vec![locate::inventory(cluster)?],
        None => locate::inventories(),
    };
    let mut with_host = known
        .into_iter()
        .filter(|(_, inventory)| restrict_to_host(inventory, host).is_some());
    match (with_host.next(), with_host.next(), cluster) {
        (Some((first, _)), Some((second, _)), _) => Err(bad_input(format!(
            "{first} and {second} both have a host {host}: choose one with `--cluster`"
        ))),
        (None, _, Some(cluster)) => Err(bad_input(format!("{cluster} has no host {host}"))),
        (own, ..) => Ok(own),
    }
}

/// Returns an inventory with only this ssh destination.
fn destination_inventory(host: &str) -> Inventory {
    let reach = SshReach {
        to: host.to_owned(),
        port: None,
        sudo: None,
        same_machine: false,
    };
    let only = inventory::InventoryHost {
        name: HostName::from(host),
        reach: Reach::Ssh(reach),
        vars: BTreeMap::new(),
    };
    let group = HostGroup {
        vars: BTreeMap::new(),
        hosts: [only].into_iter().collect(),
    };
    Inventory {
        cluster: host.to_owned(),
        groups: [(GroupName::from("from"), group)].into(),
        ..Inventory::default()
    }
}

/// Returns the inventory with only this host, found by its name or its ssh destination.
fn restrict_to_host(inventory: &Inventory, host: &str) -> Option<Inventory> {
    let mut reduced = inventory.clone();
    for group in reduced.groups.values_mut() {
        group.hosts.retain(|entry| {
            entry.name.as_str() == host
                || matches!(&entry.reach, Reach::Ssh(reach) if reach.to == host)
        });
    }
    reduced.groups.retain(|_, group| !group.hosts.is_empty());
    (!reduced.groups.is_empty()).then_some(reduced)
}

/// Searches for a lock on a host that is in no inventory, as the login user and then as root.
async fn search_host(inventory: &Inventory, hosts: &Hosts) -> LockLocations {
    for inventory::InventoryHost { name, .. } in cluster_identity::all_hosts(inventory) {
        for host in [hosts.get(name), hosts.through_sudo(name, "root")]
            .into_iter()
            .flatten()
        {
            let Some(path) = find_lock_dir(&*host).await else {
                continue;
            };
            let places = LockLocations::single(name.clone(), host, path);
            let (locks, _) = places.find_locks().await;
            if locks.iter().any(|lock| !lock.journal_copy.is_empty()) {
                return places;
            }
        }
    }
    LockLocations::default()
}

async fn find_lock_dir(host: &dyn Host) -> Option<String> {
    let run = Run::new(
        ["sh", "-c", FIND_LOCKS_SCRIPT].map(str::to_owned).to_vec(),
        FIND_TIMEOUT,
    );
    let output = host
        .exec(&run, &DiscardOutput, &StopSignal::never())
        .await
        .ok()?;
    String::from_utf8_lossy(&output.stdout)
        .lines()
        .next()
        .map(str::to_owned)
}

/// Returns the reason for the takeover from `--because`. Without it, asks at a terminal.
fn takeover_reason(args: &TakeOver<'_>, holder: &FoundLock) -> Result<String> {
    let justification = args.because.unwrap_or_default().trim();
    if !justification.is_empty() {
        return Ok(justification.to_owned());
    }
    if !has_terminal() {
        return Err(
            Exit::Usage.error("say why you take the session over, for the record: --because TEXT")
        );
    }
    if holder.silent_for.is_none_or(|silent| silent < IDLE_AFTER) {
        writeln!(
            std::io::stderr(),
            "Somebody may still be working on it. Firstlight stops them before their next change, and says so."
        )?;
    }
    prompt("Why do you take it over? (an empty line cancels): ")?
        .filter(|justification| !justification.is_empty())
        .ok_or_else(|| Exit::Left.error("canceled; the session was not taken over"))
}

/// Takes the locks over on every host. Only then is the newest copy of the journal complete.
fn take_over_locks(
    sessions: &SessionStore,
    holder: &FoundLock,
    inventory: &Inventory,
    hosts: &Hosts,
    justification: &str,
) -> Result<String> {
    let runtime = super::runtime()?;
    let places = runtime.block_on(LockLocations::from_inventory(inventory, hosts));
    let (locks, unknown) = runtime.block_on(places.find_locks());
    ensure_right_machine(inventory, &locks, &holder.owner.session)?;
    ensure_majority_knows(&places, &locks, unknown.len(), &holder.owner.session)?;
    let claims = locks
        .iter()
        .chain([holder])
        .map(|other| other.owner.claim.as_str());
    let now = system_clock();
    let lock = LockOwner {
        claim: LockOwner::next_claim(&holder.owner.session, claims, fastrand::u32(..)),
        operator: locate::operator(),
        machine: locate::machine(),
        since: utc_text(now.utc_ms),
        ..holder.owner.clone()
    };
    let missed_hosts = runtime
        .block_on(places.take_over(&lock))
        .map_err(|why| Exit::Journal.error(format!("not taken over: {why}")))?;
    for host in &missed_hosts {
        tell!(
            "firstlight: not taken over on this host, where the previous driver may still be at work: {host}"
        );
    }
    let (mut locks, _) = runtime.block_on(places.find_locks());
    locks.retain(|holder| holder.owner.claim == lock.claim && state_from_copy(holder).is_ok());
    let newest = with_newest_copy(&locks).context("no host has a copy of the session's record")?;
    let from = format!("the copy on {}", newest.host);
    let why = format!(
        "taken over from {} on {} by {} on {}, from {from}: {}",
        holder.owner.operator,
        holder.owner.machine,
        lock.operator,
        lock.machine,
        clean::line(justification)
    );
    let remote = RemoteSession {
        journal: &newest.journal_copy,
        path: Path::new(&from),
        claim: &lock.claim,
        why: &why,
    };
    let id = sessions.adopt(
        &remote,
        &JournalHolder::this_process(&lock.operator, &lock.machine, now),
        now,
    )?;
    let dir = sessions.dir(&id)?;
    if let Err(why) = runtime.block_on(fetch_predictions(&places, newest, dir.path())) {
        tell!("firstlight: {why}; skip the comparison at the end");
    }
    tell!("firstlight: session {id} {why}");
    Ok(id)
}

/// Refuses a session that most hosts do not know, because it probably ended while this host was away.
fn ensure_majority_knows(
    places: &LockLocations,
    locks: &[FoundLock],
    unknown: usize,
    session: &str,
) -> Result<()> {
    let with_lock: Vec<&str> = locks
        .iter()
        .filter(|lock| lock.owner.session == session)
        .map(|lock| lock.host.as_str())
        .collect();
    let without_lock = places.count().saturating_sub(unknown + with_lock.len());
    if without_lock <= with_lock.len() {
        return Ok(());
    }
    Err(bad_input(format!(
        "only {} knows session {session}, and {without_lock} other hosts do not. It probably ended while this host was away. To remove \
         its lock and keep its record here: `firstlight sessions --cluster CLUSTER --unmark {session} --because TEXT`",
        with_lock.join(", ")
    )))
}

/// Refuses a session that was driven on one of the cluster's own hosts, if this is another machine.
fn ensure_right_machine(inventory: &Inventory, locks: &[FoundLock], session: &str) -> Result<()> {
    for inventory::InventoryHost { name, reach, .. } in cluster_identity::all_hosts(inventory) {
        let is_locked = locks
            .iter()
            .any(|lock| lock.host == *name && lock.owner.session == session);
        if *reach == Reach::Local && !is_locked && !inventory.practice {
            return Err(bad_input(format!(
                "the session was started on {name} itself, and this is another machine: continue it there. If {name} is lost, start a new session \
                 with an inventory that reaches the others over ssh"
            )));
        }
    }
    Ok(())
}
