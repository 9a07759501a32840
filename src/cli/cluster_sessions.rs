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
        let (found, unknown) = places.find_locks().await;
        let found = found
            .into_iter()
            .map(|found| with_local_copy(sessions, found))
            .collect();
        Locks {
            cluster: inventory.cluster,
            places,
            found,
            unknown,
        }
    });
    let done = then(&locks);
    connect::close(&hosts)?;
    done
}

/// Returns each session once, with its longest copy and the hosts that know it.
fn by_session(found: &[FoundMark]) -> Vec<(&FoundMark, Vec<&str>)> {
    let mut sessions: BTreeMap<&str, (&FoundMark, Vec<&str>)> = BTreeMap::new();
    for one in found {
        let (newest, hosts) = sessions
            .entry(&one.mark.session)
            .or_insert((one, Vec::new()));
        hosts.push(one.host.as_str());
        if one.copy.len() > newest.copy.len() {
            *newest = one;
        }
    }
    sessions.into_values().collect()
}

/// Lists the sessions at work on a cluster.
pub fn at_work(sessions: &Sessions, cluster: &str, as_json: bool) -> Result<String> {
    with_locks(sessions, cluster, |locks| {
        let found = by_session(&locks.found);
        if as_json {
            let list: Vec<_> = found
                .iter()
                .map(|(found, hosts)| as_value(found, hosts))
                .collect();
            return Ok(format!(
                "{:#}\n",
                json!({ "sessions": list, "unknown": locks.unknown })
            ));
        }
        let mut out = String::new();
        for (found, hosts) in &found {
            writeln!(
                out,
                "{}\n  locks {}. {}",
                words(found),
                hosts.join(", "),
                how_to_continue(sessions, found, cluster)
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

fn as_value(found: &FoundMark, hosts: &[&str]) -> serde_json::Value {
    let state = state_of_copy(found);
    json!({
        "id": found.mark.session,
        "operator": found.mark.operator,
        "machine": found.mark.machine,
        "since": found.mark.since,
        "hosts": hosts,
        "silent_seconds": found.silent.map(|silent| silent.as_secs()),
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
    because: Option<&str>,
) -> Result<String> {
    with_locks(sessions, cluster, |locks| {
        let all = by_session(&locks.found);
        let Some((newest, hosts)) = all.into_iter().find(|(found, _)| found.mark.session == id)
        else {
            let why = format!(
                "session {id} has no lock on {}; `firstlight sessions --cluster` lists the locks",
                locks.cluster
            );
            return Err(bad_input(why));
        };
        let state = state_of_copy(newest);
        let is_over = newest.copy.is_empty() || state.as_ref().is_ok_and(State::is_over);
        if !is_over && because.is_none() {
            let why = format!(
                "it is not over: {}. {}",
                words(newest),
                how_to_continue(sessions, newest, cluster)
            );
            return Err(Exit::Journal.because(why));
        }
        let left = after("; ", state.ok().as_ref().and_then(unfinished_work));
        let because = after(": ", because.map(clean::line));
        let (operator, machine) = (locate::operator(), locate::machine());
        let text = format!(
            "its lock on {} was removed by {operator} on {machine}{because}{left}",
            locks.cluster
        );
        record(sessions, newest, &text)?;
        let runtime = super::runtime()?;
        let mut said = format!("session {id}: {text}; hosts: {}\n", hosts.join(", "));
        for found in locks.found.iter().filter(|found| found.mark.session == id) {
            for still in runtime.block_on(locks.places.let_go(&found.mark)) {
                writeln!(said, "{still}")?;
            }
        }
        Ok(said)
    })
}

/// Writes a note into the session's record. Copies the record from the hosts if it is not on this machine.
fn record(sessions: &Sessions, found: &FoundMark, text: &str) -> Result<()> {
    if found.copy.is_empty() {
        return Ok(());
    }
    let (id, now) = (&found.mark.session, system_clock());
    let holder = locate::holder();
    let dir = sessions.dir(id)?;
    if dir.path().is_dir() && dir.claim()? == found.mark.claim {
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
    let from = format!("the copy on {}", found.host);
    let taken = Elsewhere {
        copy: &found.copy,
        from: Path::new(&from),
        claim: &found.mark.claim,
        why: text,
    };
    sessions.adopt(&taken, &holder, now)?;
    Ok(())
}
