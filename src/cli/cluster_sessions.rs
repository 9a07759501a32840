//! `sessions --cluster`: shows who is working on a cluster, according to its hosts, and removes locks of finished
//! sessions.

use std::{collections::BTreeMap, fmt::Write as _, path::Path};

use anyhow::Result;
use serde_json::json;

use super::{
    args::bad_input,
    cluster_locks::{how_to_continue, state_of_copy, unfinished_work, with_local_copy, words},
    connect, locate,
    output::after,
};
use crate::exit::Exit;
use actions::{FoundMark, MarkPlaces};
use engine::{
    journal::{Elsewhere, Sessions},
    system_clock,
};
use session::{Event, State};
use text::clean;

/// The locks on the hosts of a cluster, and the hosts that could not be asked.
struct Locks {
    cluster: String,
    places: MarkPlaces,
    found: Vec<FoundMark>,
    unknown: Vec<String>,
}

/// Reads the locks, and calls `then` while the hosts are still connected.
fn with_locks(
    sessions: &Sessions,
    cluster: &str,
    then: impl FnOnce(&Locks) -> Result<String>,
) -> Result<String> {
    let (_, inventory) = locate::inventory(cluster)?;
    let hosts = connect::hosts(&inventory)?;
    let locks = super::runtime()?.block_on(async {
        let places = MarkPlaces::of(&inventory, &hosts).await;
        let (held, unknown) = places.find_locks().await;
        let held = held
            .into_iter()
            .map(|lock| with_local_copy(sessions, lock))
            .collect();
        Locks {
            cluster: inventory.cluster,
            places,
            found: held,
            unknown,
        }
    });
    let result = then(&locks);
    connect::close(&hosts)?;
    result
}

/// Returns each session once, with its longest copy and the hosts that know it.
fn by_session(locks: &[FoundMark]) -> Vec<(&FoundMark, Vec<&str>)> {
    let mut sessions: BTreeMap<&str, (&FoundMark, Vec<&str>)> = BTreeMap::new();
    for lock in locks {
        let (newest, hosts) = sessions
            .entry(&lock.mark.session)
            .or_insert((lock, Vec::new()));
        hosts.push(lock.host.as_str());
        if lock.copy.len() > newest.copy.len() {
            *newest = lock;
        }
    }
    sessions.into_values().collect()
}

/// Lists the sessions that have locked a cluster.
pub fn at_work(sessions: &Sessions, cluster: &str, as_json: bool) -> Result<String> {
    with_locks(sessions, cluster, |locks| {
        let held = by_session(&locks.found);
        if as_json {
            let list: Vec<_> = held
                .iter()
                .map(|(lock, hosts)| as_value(lock, hosts))
                .collect();
            return Ok(format!(
                "{:#}\n",
                json!({ "sessions": list, "unknown": locks.unknown })
            ));
        }
        let mut out = String::new();
        for (lock, hosts) in &held {
            writeln!(
                out,
                "{}\n  locks {}. {}",
                words(lock),
                hosts.join(", "),
                how_to_continue(sessions, lock, cluster)
            )?;
        }
        for why in &locks.unknown {
            writeln!(out, "unknown: {why}")?;
        }
        if out.is_empty() {
            writeln!(out, "no session is at work on {}", locks.cluster)?;
        }
        Ok(out)
    })
}

fn as_value(lock: &FoundMark, hosts: &[&str]) -> serde_json::Value {
    let state = state_of_copy(lock);
    json!({
        "id": lock.mark.session,
        "operator": lock.mark.operator,
        "machine": lock.mark.machine,
        "since": lock.mark.since,
        "hosts": hosts,
        "silent_seconds": lock.silent.map(|silent| silent.as_secs()),
        "stands_at": state.as_ref().ok().map(ui::report::outcome),
        "leaves": state.as_ref().ok().and_then(unfinished_work),
        "over": state.as_ref().ok().map(State::is_over),
    })
}

/// Removes the locks of a session that is over or has begun nothing, or if somebody gives a reason why nobody will
/// continue it. Anyone who still drives it is stopped before the next change. Its record is kept on this machine.
pub fn unmark(
    sessions: &Sessions,
    cluster: &str,
    id: &str,
    reason: Option<&str>,
) -> Result<String> {
    with_locks(sessions, cluster, |locks| {
        let by_id = by_session(&locks.found);
        let Some((newest, hosts)) = by_id.into_iter().find(|(lock, _)| lock.mark.session == id)
        else {
            let why = format!(
                "session {id} has no lock on {}; `firstlight sessions --cluster` lists the locks",
                locks.cluster
            );
            return Err(bad_input(why));
        };
        let state = state_of_copy(newest);
        let is_over = newest.copy.is_empty() || state.as_ref().is_ok_and(State::is_over);
        if !is_over && reason.is_none() {
            let why = format!(
                "it is not over: {}. {}",
                words(newest),
                how_to_continue(sessions, newest, cluster)
            );
            return Err(Exit::Journal.because(why));
        }
        let work = after("; ", state.ok().as_ref().and_then(unfinished_work));
        let reason = after(": ", reason.map(clean::line));
        let (operator, machine) = (locate::operator(), locate::machine());
        let text = format!(
            "its lock on {} was removed by {operator} on {machine}{reason}{work}",
            locks.cluster
        );
        record(sessions, newest, &text)?;
        let runtime = super::runtime()?;
        let mut out = format!("session {id}: {text}; hosts: {}\n", hosts.join(", "));
        for lock in locks.found.iter().filter(|lock| lock.mark.session == id) {
            for message in runtime.block_on(locks.places.let_go(&lock.mark)) {
                writeln!(out, "{message}")?;
            }
        }
        Ok(out)
    })
}

/// Writes a note into the session's record. Copies the record from the hosts if it is not on this machine.
fn record(sessions: &Sessions, lock: &FoundMark, text: &str) -> Result<()> {
    if lock.copy.is_empty() {
        return Ok(());
    }
    let (id, now) = (&lock.mark.session, system_clock());
    let holder = locate::holder();
    let dir = sessions.dir(id)?;
    if dir.path().is_dir() && dir.claim()? == lock.mark.claim {
        let (mut journal, ..) = sessions.open_for_writing(id, &holder)?;
        journal.append(
            now,
            &[Event::Noted {
                text: text.to_owned(),
            }],
        )?;
        dir.forget_claim()?;
        return Ok(());
    }
    let from = format!("the copy on {}", lock.host);
    let remote = Elsewhere {
        copy: &lock.copy,
        from: Path::new(&from),
        claim: &lock.mark.claim,
        why: text,
    };
    sessions.adopt(&remote, &holder, now)?;
    Ok(())
}
