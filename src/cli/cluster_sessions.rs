//! `sessions --cluster`: shows who is working on a cluster, according to its hosts, and removes locks of finished
//! sessions.

use std::{collections::BTreeMap, fmt::Write as _, path::Path};

use anyhow::Result;
use serde_json::json;

use actions::{FoundLock, LockLocations};
use driver::{
    cluster_locks::{
        describe_lock, how_to_continue, state_from_copy, unfinished_work, with_local_copy,
    },
    connect,
    exit::{Exit, bad_input},
    locate,
    output::prefixed,
};
use engine::{
    journal::{RemoteSession, SessionStore},
    system_clock,
};
use runbook::model::HostName;
use session::{Event, State};
use text::clean;

/// The locks on the hosts of a cluster, and the hosts that could not be asked.
struct LockSurvey {
    cluster: String,
    hosts: hosts::Hosts,
    places: LockLocations,
    held: Vec<FoundLock>,
    unreachable: Vec<String>,
}

/// Reads the locks, and calls `then` while the hosts are still connected.
fn with_locks(
    sessions: &SessionStore,
    cluster: &str,
    then: impl FnOnce(&LockSurvey) -> Result<String>,
) -> Result<String> {
    let (_, inventory) = locate::inventory(cluster)?;
    let hosts = connect::to_hosts(&inventory)?;
    let locks = driver::runtime()?.block_on(async {
        let places = LockLocations::from_inventory(&inventory, &hosts).await;
        let (held, unknown) = places.find_locks().await;
        let held = held
            .into_iter()
            .map(|lock| with_local_copy(sessions, lock))
            .collect();
        LockSurvey {
            cluster: inventory.cluster,
            hosts: hosts.clone(),
            places,
            held,
            unreachable: unknown,
        }
    });
    let result = then(&locks);
    connect::close(&hosts)?;
    result
}

/// Returns each session once, with its longest copy and the hosts that know it.
fn group_by_session(locks: &[FoundLock]) -> Vec<(&FoundLock, Vec<&str>)> {
    let mut sessions: BTreeMap<&str, (&FoundLock, Vec<&str>)> = BTreeMap::new();
    for lock in locks {
        let (newest, hosts) = sessions
            .entry(&lock.owner.session)
            .or_insert((lock, Vec::new()));
        hosts.push(lock.host.as_str());
        if lock.journal_copy.len() > newest.journal_copy.len() {
            *newest = lock;
        }
    }
    sessions.into_values().collect()
}

/// Lists the sessions that have locked a cluster.
pub fn list_active(sessions: &SessionStore, cluster: &str, as_json: bool) -> Result<String> {
    with_locks(sessions, cluster, |locks| {
        let held = group_by_session(&locks.held);
        if as_json {
            let list: Vec<_> = held
                .iter()
                .map(|(lock, hosts)| lock_json(lock, hosts))
                .collect();
            return Ok(format!(
                "{:#}\n",
                json!({ "sessions": list, "unknown": locks.unreachable })
            ));
        }
        let mut out = String::new();
        for (lock, hosts) in &held {
            writeln!(
                out,
                "{}\n  locks {}. {}",
                describe_lock(lock),
                hosts.join(", "),
                how_to_continue(sessions, lock, cluster)
            )?;
        }
        for why in &locks.unreachable {
            writeln!(out, "unknown: {why}")?;
        }
        if out.is_empty() {
            writeln!(out, "no session is at work on {}", locks.cluster)?;
        }
        Ok(out)
    })
}

fn lock_json(lock: &FoundLock, hosts: &[&str]) -> serde_json::Value {
    let state = state_from_copy(lock);
    json!({
        "id": lock.owner.session,
        "operator": lock.owner.operator,
        "machine": lock.owner.machine,
        "since": lock.owner.since,
        "hosts": hosts,
        "silent_seconds": lock.silent_for.map(|silent| silent.as_secs()),
        "stands_at": state.as_ref().ok().map(ui::report::outcome),
        "leaves": state.as_ref().ok().and_then(unfinished_work),
        "over": state.as_ref().ok().map(State::is_over),
    })
}

/// Removes the locks of a session that is over or has begun nothing, or if somebody gives a reason why nobody will
/// continue it. Anyone who still drives it is stopped before the next change. Its record is kept on this machine.
pub fn unlock(
    sessions: &SessionStore,
    cluster: &str,
    id: &str,
    reason: Option<&str>,
) -> Result<String> {
    with_locks(sessions, cluster, |locks| {
        let by_id = group_by_session(&locks.held);
        let Some((newest, hosts)) = by_id.into_iter().find(|(lock, _)| lock.owner.session == id)
        else {
            let why = format!(
                "session {id} has no lock on {}; `firstlight sessions --cluster` lists the locks",
                locks.cluster
            );
            return Err(bad_input(why));
        };
        let state = state_from_copy(newest);
        let is_over = newest.journal_copy.is_empty() || state.as_ref().is_ok_and(State::is_over);
        if !is_over && reason.is_none() {
            let why = format!(
                "it is not over: {}. {}",
                describe_lock(newest),
                how_to_continue(sessions, newest, cluster)
            );
            return Err(Exit::Journal.error(why));
        }
        let work = prefixed("; ", state.ok().as_ref().and_then(unfinished_work));
        let reason = prefixed(": ", reason.map(clean::line));
        let (operator, machine) = (locate::operator(), locate::machine());
        let text = format!(
            "its lock on {} was removed by {operator} on {machine}{reason}{work}",
            locks.cluster
        );
        append_note(sessions, newest, &text)?;
        let (kept, unasked): (Vec<_>, Vec<_>) = release_claims(locks, id)?
            .into_iter()
            .partition(|(host, _)| hosts.contains(&host.as_str()));
        if !kept.is_empty() {
            let stays = describe_kept(&hosts, &kept);
            // The first note had to be written before the hosts' copies were deleted. If this one fails, the error below
            // still matters more.
            let _ = append_to_record(sessions, id, &format!("correction: {stays}"));
            return Err(Exit::Failed.error(format!(
                "session {id}: {stays}. It still keeps other sessions out. Fix the cause, and run this command again"
            )));
        }
        let mut out = format!("session {id}: {text}; hosts: {}\n", hosts.join(", "));
        for warning in driver::runtime()?.block_on(locks.hosts.remove_session_files(id)) {
            writeln!(out, "{warning}")?;
        }
        for (host, why) in unasked {
            writeln!(
                out,
                "{host}: it is unknown whether it has the lock, too: {why}. Run this command again when {host} is back"
            )?;
        }
        Ok(out)
    })
}

/// Removes every claim of a session: a host that missed a takeover has an earlier one. Returns the hosts where that
/// failed, with the reasons.
fn release_claims(locks: &LockSurvey, id: &str) -> Result<BTreeMap<HostName, String>> {
    let owners = locks.held.iter().map(|lock| &lock.owner);
    let by_claim: BTreeMap<_, _> = owners
        .filter(|owner| owner.session == id)
        .map(|owner| (&owner.claim, owner))
        .collect();
    let runtime = driver::runtime()?;
    let failures = by_claim
        .into_values()
        .flat_map(|owner| runtime.block_on(locks.places.release_each(owner)));
    Ok(failures.collect())
}

/// Says which of the hosts with a lock still have it.
fn describe_kept(hosts: &[&str], kept: &[(HostName, String)]) -> String {
    let reasons: Vec<String> = kept
        .iter()
        .map(|(host, why)| format!("{host} ({why})"))
        .collect();
    let mut removed = hosts.to_vec();
    removed.retain(|name| kept.iter().all(|(host, _)| host.as_str() != *name));
    let only = (!removed.is_empty()).then(|| removed.join(", "));
    format!(
        "its lock could NOT be removed on {}{}",
        reasons.join(", "),
        prefixed("; it is gone on ", only)
    )
}

/// Adds a note to a session's record on this machine.
fn append_to_record(sessions: &SessionStore, id: &str, text: &str) -> Result<()> {
    let (mut journal, ..) = sessions.open_for_writing(id, &locate::journal_holder())?;
    let text = text.to_owned();
    journal.append(system_clock(), &[Event::note(text)])?;
    Ok(())
}

/// Writes a note into the session's record. Copies the record from the hosts if it is not on this machine.
fn append_note(sessions: &SessionStore, lock: &FoundLock, text: &str) -> Result<()> {
    if lock.journal_copy.is_empty() {
        return Ok(());
    }
    let (id, now) = (&lock.owner.session, system_clock());
    let holder = locate::journal_holder();
    let dir = sessions.dir(id)?;
    if dir.path().is_dir() && dir.claim()? == lock.owner.claim {
        let (mut journal, ..) = sessions.open_for_writing(id, &holder)?;
        journal.append(now, &[Event::note(text.to_owned())])?;
        dir.remove_claim()?;
        return Ok(());
    }
    let from = format!("the copy on {}", lock.host);
    let remote = RemoteSession {
        journal: &lock.journal_copy,
        path: Path::new(&from),
        claim: &lock.owner.claim,
        why: text,
    };
    sessions.adopt(&remote, &holder, now)?;
    Ok(())
}
