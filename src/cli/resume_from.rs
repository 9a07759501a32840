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
    let found = read_lock(host, cluster)?;
    let mark = &found.mark;
    if driven_here(sessions, &found).is_some() {
        tell!(
            "firstlight: session {} belongs to this machine; continuing it",
            mark.session
        );
        return reopen(sessions, &mark.session);
    }
    let state = state_of_copy(&found).map_err(|why| {
        bad_input(format!(
            "cannot continue the session on {}: {why}",
            found.host
        ))
    })?;
    if state.is_over() {
        return Err(bad_input(format!(
            "there is nothing to continue: {}. {}",
            cluster_locks::words(&found),
            how_to_continue(sessions, &found, cluster.unwrap_or(&found.mark.cluster))
        )));
    }
    tell!("firstlight: {}", cluster_locks::words(&found));
    let because = reason(args, &found)?;
    let hosts = connect::hosts(state.inventory())?;
    let id = match take_locks(sessions, &found, state.inventory(), &hosts, &because) {
        Ok(id) => id,
        Err(error) => {
            connect::close(&hosts)?;
            return Err(error);
        }
    };
    let mut ready = reopen(sessions, &id)?;
    ready.hosts = Some(hosts);
    drills::take_along(sessions, &ready);
    Ok(ready)
}

/// Reads the lock on the host.
fn read_lock(host: &str, cluster: Option<&str>) -> Result<FoundMark> {
    let one = inventory_of(host, cluster)?;
    let (found, unknown) = connect::with_hosts(&one, async |hosts| {
        let mut places = MarkPlaces::of(&one, hosts).await;
        if places.count() == 0 {
            places = search_host(&one, hosts).await;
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
    let mut having = known
        .iter()
        .filter_map(|(file, inventory)| Some((file, only(inventory, host)?)));
    match (having.next(), having.next(), cluster) {
        (Some((_, one)), None, _) => Ok(one),
        (Some((one, _)), Some((other, _)), _) => Err(bad_input(format!(
            "{one} and {other} both have a host {host}: choose one with `--cluster`"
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
    let mut one = inventory.clone();
    for group in one.groups.values_mut() {
        group.hosts.retain(|one| {
            one.name.as_str() == host || matches!(&one.reach, Reach::Ssh(reach) if reach.to == host)
        });
    }
    one.groups.retain(|_, group| !group.hosts.is_empty());
    (!one.groups.is_empty()).then_some(one)
}

/// Searches for a lock on a host that is in no inventory, as the login user and then as root.
async fn search_host(one: &Inventory, hosts: &Hosts) -> MarkPlaces {
    for inventory::Host { name, .. } in cluster_identity::hosts(one) {
        for host in [hosts.get(name), hosts.through_sudo(name, "root")]
            .into_iter()
            .flatten()
        {
            let Some(path) = search(&*host).await else {
                continue;
            };
            let places = MarkPlaces::at(name.clone(), host, path);
            let (locks, _) = places.find_locks().await;
            if locks.iter().any(|found| !found.copy.is_empty()) {
                return places;
            }
        }
    }
    MarkPlaces::default()
}

async fn search(host: &dyn Host) -> Option<String> {
    let run = Run::new(["sh", "-c", FIND].map(str::to_owned).to_vec(), FIND_MAX);
    let ran = host.exec(&run, &Quiet, &Stop::never()).await.ok()?;
    String::from_utf8_lossy(&ran.stdout)
        .lines()
        .next()
        .map(str::to_owned)
}

/// Returns the reason for the takeover. Asks for it at a terminal.
fn reason(args: &ResumeArgs, found: &FoundMark) -> Result<String> {
    let because = args.because.as_deref().unwrap_or_default().trim();
    if !because.is_empty() {
        return Ok(because.to_owned());
    }
    if !at_a_terminal() {
        return Err(Exit::Usage
            .because("say why you take the session over, for the record: --because TEXT"));
    }
    if found.silent.is_none_or(|silent| silent < SILENT) {
        writeln!(
            std::io::stderr(),
            "Somebody may still be working on it. Firstlight stops them before their next change, and says so."
        )?;
    }
    ask("Why do you take it over? (an empty line cancels): ")?
        .filter(|because| !because.is_empty())
        .ok_or_else(|| Exit::Left.because("canceled; the session was not taken over"))
}

/// Takes the locks over on every host. Only then is the newest copy of the journal complete.
fn take_locks(
    sessions: &Sessions,
    found: &FoundMark,
    inventory: &Inventory,
    hosts: &Hosts,
    because: &str,
) -> Result<String> {
    let runtime = super::runtime()?;
    let places = runtime.block_on(MarkPlaces::of(inventory, hosts));
    let (all, unknown) = runtime.block_on(places.find_locks());
    is_its_machine(inventory, &all, &found.mark.session)?;
    is_known(&places, &all, unknown.len(), &found.mark.session)?;
    let claims = all.iter().chain([found]).map(|one| one.mark.claim.as_str());
    let now = system_clock();
    let mark = SessionMark {
        claim: SessionMark::next_claim(&found.mark.session, claims, fastrand::u32(..)),
        operator: locate::operator(),
        machine: locate::machine(),
        since: utc_text(now.utc_ms),
        ..found.mark.clone()
    };
    let left_out = runtime
        .block_on(places.take_over(&mark))
        .map_err(|why| Exit::Journal.because(format!("not taken over: {why}")))?;
    for host in &left_out {
        tell!(
            "firstlight: not taken over on this host, where the previous driver may still be at work: {host}"
        );
    }
    let (mut all, _) = runtime.block_on(places.find_locks());
    all.retain(|found| found.mark.claim == mark.claim && state_of_copy(found).is_ok());
    let newest = newest(&all).context("no host has a copy of the session's record")?;
    let from = format!("the copy on {}", newest.host);
    let why = format!(
        "{TAKEN_OVER}{} on {} by {} on {}, from {from}: {}",
        found.mark.operator,
        found.mark.machine,
        mark.operator,
        mark.machine,
        clean::line(because)
    );
    let taken = Elsewhere {
        copy: &newest.copy,
        from: Path::new(&from),
        claim: &mark.claim,
        why: &why,
    };
    let id = sessions.adopt(
        &taken,
        &Holder::this_process(&mark.operator, &mark.machine, now),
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
fn is_known(places: &MarkPlaces, all: &[FoundMark], unknown: usize, session: &str) -> Result<()> {
    let having: Vec<&str> = all
        .iter()
        .filter(|found| found.mark.session == session)
        .map(|found| found.host.as_str())
        .collect();
    let without = places.count().saturating_sub(unknown + having.len());
    if without <= having.len() {
        return Ok(());
    }
    Err(bad_input(format!(
        "only {} knows session {session}, and {without} other hosts do not. It probably ended while this host was away. To remove \
         its lock and keep its record here: `firstlight sessions --cluster CLUSTER --unmark {session} --because TEXT`",
        having.join(", ")
    )))
}

/// Refuses a session that was driven on one of the cluster's own hosts, if this is another machine.
fn is_its_machine(inventory: &Inventory, all: &[FoundMark], session: &str) -> Result<()> {
    for inventory::Host { name, reach, .. } in cluster_identity::hosts(inventory) {
        let is_marked = all
            .iter()
            .any(|found| found.host == *name && found.mark.session == session);
        if *reach == Reach::Local && !is_marked && !inventory.practice {
            return Err(bad_input(format!(
                "the session was started on {name} itself, and this is another machine: continue it there. If {name} is lost, start a new session \
                 with an inventory that reaches the others over ssh"
            )));
        }
    }
    Ok(())
}
