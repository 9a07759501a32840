//! `resume --from`: continues a session whose machine is lost, from the copy on one of its cluster's hosts.

use std::{collections::BTreeMap, io::Write as _, path::Path, time::Duration};

use anyhow::{Context as _, Result};

use super::{
    args::bad_input,
    cluster_identity,
    cluster_locks::{self, driven_here, how_to_continue, newest, state_of_copy},
    connect, drills, locate,
    output::ask,
    resume::ResumeArgs,
    session::{Ready, at_a_terminal, reopen},
};
use crate::exit::Exit;
use actions::{FoundMark, MarkPlaces, SessionMark, bring_predictions};
use engine::{
    journal::{Elsewhere, Holder, Sessions, TAKEN_OVER, utc_text},
    system_clock,
};
use hosts::{Host, Hosts, Quiet, Run, Stop};
use runbook::{
    inventory::{self, Group, Inventory, Reach, SshReach},
    model::{GroupName, HostName},
};
use text::clean;

/// Finds session locks on a host that is in no inventory.
const FIND: &str = "find /var/lib /srv /opt /data /mnt -xdev -maxdepth 5 -type d -name '*.session' -prune 2> /dev/null; exit 0";
const FIND_MAX: Duration = Duration::from_secs(30);
/// After this silence, nobody who reaches the hosts drives the session any more.
const SILENT: Duration = Duration::from_mins(1);

/// Takes a session over and copies its record to this machine. `host` is in an inventory, or an ssh destination.
pub fn take_over(sessions: &Sessions, host: &str, args: &ResumeArgs) -> Result<Ready> {
    let cluster = args.cluster.as_deref();
    let holder = read_lock(host, cluster)?;
    let lock = &holder.mark;
    if driven_here(sessions, &holder).is_some() {
        tell!(
            "firstlight: session {} belongs to this machine; continuing it",
            lock.session
        );
        return reopen(sessions, &lock.session);
    }
    let state = state_of_copy(&holder).map_err(|why| {
        bad_input(format!(
            "cannot continue the session on {}: {why}",
            holder.host
        ))
    })?;
    if state.is_over() {
        return Err(bad_input(format!(
            "there is nothing to continue: {}. {}",
            cluster_locks::words(&holder),
            how_to_continue(sessions, &holder, cluster.unwrap_or(&holder.mark.cluster))
        )));
    }
    tell!("firstlight: {}", cluster_locks::words(&holder));
    let justification = reason(args, &holder)?;
    let hosts = connect::hosts(state.inventory())?;
    let id = match take_locks(sessions, &holder, state.inventory(), &hosts, &justification) {
        Ok(id) => id,
        Err(error) => {
            connect::close(&hosts)?;
            return Err(error);
        }
    };
    let mut session = reopen(sessions, &id)?;
    session.hosts = Some(hosts);
    drills::take_along(sessions, &session);
    Ok(session)
}

/// Reads the lock on the host.
fn read_lock(host: &str, cluster: Option<&str>) -> Result<FoundMark> {
    let inventory = inventory_of(host, cluster)?;
    let (found, unknown) = connect::with_hosts(&inventory, async |hosts| {
        let mut places = MarkPlaces::of(&inventory, hosts).await;
        if places.count() == 0 {
            places = search_host(&inventory, hosts).await;
        }
        places.find_locks().await
    })?;
    match found.into_iter().next() {
        Some(found) => Ok(found),
        None if unknown.is_empty() => Err(bad_input(format!(
            "found no session on {host}; name the inventory that has this host and its log directory with `--cluster`"
        ))),
        None => Err(Exit::NotKnown.because(unknown.join("; "))),
    }
}

/// Returns an inventory with only this host: from an inventory on this machine, or else as an ssh destination.
fn inventory_of(host: &str, cluster: Option<&str>) -> Result<Inventory> {
    let known = match cluster {
        Some(cluster) => vec![locate::inventory(cluster)?],
        None => locate::inventories(),
    };
    let mut with_host = known
        .iter()
        .filter_map(|(file, inventory)| Some((file, only(inventory, host)?)));
    match (with_host.next(), with_host.next(), cluster) {
        (Some((_, inventory)), None, _) => Ok(inventory),
        (Some((first, _)), Some((second, _)), _) => Err(bad_input(format!(
            "{first} and {second} both have a host {host}: choose one with `--cluster`"
        ))),
        (None, _, Some(cluster)) => Err(bad_input(format!("{cluster} has no host {host}"))),
        (None, _, None) => {
            let reach = SshReach {
                to: host.to_owned(),
                port: None,
                sudo: None,
                same_machine: false,
            };
            let only = inventory::Host {
                name: HostName::from(host),
                reach: Reach::Ssh(reach),
                vars: BTreeMap::new(),
            };
            let groups = [(
                GroupName::from("from"),
                Group {
                    vars: BTreeMap::new(),
                    hosts: vec![only],
                },
            )];
            Ok(Inventory {
                cluster: host.to_owned(),
                groups: groups.into(),
                ..Inventory::default()
            })
        }
    }
}

/// Returns the inventory with only this host, found by its name or its ssh destination.
fn only(inventory: &Inventory, host: &str) -> Option<Inventory> {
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
async fn search_host(inventory: &Inventory, hosts: &Hosts) -> MarkPlaces {
    for inventory::Host { name, .. } in cluster_identity::hosts(inventory) {
        for host in [hosts.get(name), hosts.through_sudo(name, "root")]
            .into_iter()
            .flatten()
        {
            let Some(path) = search(&*host).await else {
                continue;
            };
            let places = MarkPlaces::at(name.clone(), host, path);
            let (locks, _) = places.find_locks().await;
            if locks.iter().any(|lock| !lock.copy.is_empty()) {
                return places;
            }
        }
    }
    MarkPlaces::default()
}

async fn search(host: &dyn Host) -> Option<String> {
    let run = Run::new(["sh", "-c", FIND].map(str::to_owned).to_vec(), FIND_MAX);
    let output = host.exec(&run, &Quiet, &Stop::never()).await.ok()?;
    String::from_utf8_lossy(&output.stdout)
        .lines()
        .next()
        .map(str::to_owned)
}

/// Returns the reason for the takeover from `--because`. Without it, asks at a terminal.
fn reason(args: &ResumeArgs, holder: &FoundMark) -> Result<String> {
    let justification = args.because.as_deref().unwrap_or_default().trim();
    if !justification.is_empty() {
        return Ok(justification.to_owned());
    }
    if !at_a_terminal() {
        return Err(Exit::Usage
            .because("say why you take the session over, for the record: --because TEXT"));
    }
    if holder.silent.is_none_or(|silent| silent < SILENT) {
        writeln!(
            std::io::stderr(),
            "Somebody may still be working on it. Firstlight stops them before their next change, and says so."
        )?;
    }
    ask("Why do you take it over? (an empty line cancels): ")?
        .filter(|justification| !justification.is_empty())
        .ok_or_else(|| Exit::Left.because("canceled; the session was not taken over"))
}

/// Takes the locks over on every host. Only then is the newest copy of the journal complete.
fn take_locks(
    sessions: &Sessions,
    holder: &FoundMark,
    inventory: &Inventory,
    hosts: &Hosts,
    justification: &str,
) -> Result<String> {
    let runtime = super::runtime()?;
    let places = runtime.block_on(MarkPlaces::of(inventory, hosts));
    let (locks, unknown) = runtime.block_on(places.find_locks());
    is_its_machine(inventory, &locks, &holder.mark.session)?;
    is_known(&places, &locks, unknown.len(), &holder.mark.session)?;
    let claims = locks
        .iter()
        .chain([holder])
        .map(|other| other.mark.claim.as_str());
    let now = system_clock();
    let lock = SessionMark {
        claim: SessionMark::next_claim(&holder.mark.session, claims, fastrand::u32(..)),
        operator: locate::operator(),
        machine: locate::machine(),
        since: utc_text(now.utc_ms),
        ..holder.mark.clone()
    };
    let missed_hosts = runtime
        .block_on(places.take_over(&lock))
        .map_err(|why| Exit::Journal.because(format!("not taken over: {why}")))?;
    for host in &missed_hosts {
        tell!(
            "firstlight: not taken over on this host, where the previous driver may still be at work: {host}"
        );
    }
    let (mut locks, _) = runtime.block_on(places.find_locks());
    locks.retain(|holder| holder.mark.claim == lock.claim && state_of_copy(holder).is_ok());
    let newest = newest(&locks).context("no host has a copy of the session's record")?;
    let from = format!("the copy on {}", newest.host);
    let why = format!(
        "{TAKEN_OVER}{} on {} by {} on {}, from {from}: {}",
        holder.mark.operator,
        holder.mark.machine,
        lock.operator,
        lock.machine,
        clean::line(justification)
    );
    let remote = Elsewhere {
        copy: &newest.copy,
        from: Path::new(&from),
        claim: &lock.claim,
        why: &why,
    };
    let id = sessions.adopt(
        &remote,
        &Holder::this_process(&lock.operator, &lock.machine, now),
        now,
    )?;
    let dir = sessions.dir(&id)?;
    if let Err(why) = runtime.block_on(bring_predictions(&places, newest, dir.path())) {
        tell!("firstlight: {why}; skip the comparison at the end");
    }
    tell!("firstlight: session {id} {why}");
    Ok(id)
}

/// Refuses a session that most hosts do not know, because it probably ended while this host was away.
fn is_known(places: &MarkPlaces, locks: &[FoundMark], unknown: usize, session: &str) -> Result<()> {
    let with_lock: Vec<&str> = locks
        .iter()
        .filter(|lock| lock.mark.session == session)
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
fn is_its_machine(inventory: &Inventory, locks: &[FoundMark], session: &str) -> Result<()> {
    for inventory::Host { name, reach, .. } in cluster_identity::hosts(inventory) {
        let is_locked = locks
            .iter()
            .any(|lock| lock.host == *name && lock.mark.session == session);
        if *reach == Reach::Local && !is_locked && !inventory.practice {
            return Err(bad_input(format!(
                "the session was started on {name} itself, and this is another machine: continue it there. If {name} is lost, start a new session \
                 with an inventory that reaches the others over ssh"
            )));
        }
    }
    Ok(())
}
