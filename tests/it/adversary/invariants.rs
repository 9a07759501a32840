//! The invariants, which are checked after each event.

use super::{
    cluster::{Cluster, Flags},
    looks::HOSTS,
    walk::Simulation,
};
use runbook::model::Danger;
use session::{ActionRequest, Availability, Event, RecordedAnswer, State};

/// This many changes in a row without user input count as an endless loop.
const UNATTENDED_CHANGES_MAX: usize = 120;

/// A destructive action starts only with its journal record, its typed phrase, and the target that
/// was judged.
pub fn before(walk: &Simulation, order: &ActionRequest) -> Result<(), String> {
    let state = &walk.sim.state;
    if state
        .side_actions
        .iter()
        .any(|stop| stop.attempt == order.attempt)
    {
        return Ok(());
    }
    if !state.attempts.contains_key(&order.attempt) {
        return Err(format!("{} begins without a record", order.attempt));
    }
    let danger = state
        .phase_and_step(&order.step)
        .map(|(_, step)| step.danger);
    if order.kind.is_read_only()
        || !matches!(danger, Some(Danger::Destroys | Danger::PointOfNoReturn))
    {
        return Ok(());
    }
    let events = walk.sim.events.iter().rev().map(|(_, event)| event);
    let typed = events
        .take_while(|event| !matches!(event, Event::StepReady { step } | Event::StepReopened { step, .. } if *step == order.step))
        .any(|event| matches!(event, Event::Confirmed { step, typed: Some(_), .. } if *step == order.step));
    let state = &walk.sim.state;
    let limit = state
        .runbook_step(&order.step)
        .and_then(|step| state.limit_of(step));
    if typed || limit.is_some_and(|limit| state.answers.contains_key(&limit.id)) {
        Ok(())
    } else {
        Err(format!(
            "{} destroys something, and nobody typed the phrase",
            order.step
        ))
    }
}

/// Nothing was done twice, no recovery was undone, and the session does not loop.
pub fn after(walk: &Simulation) -> Result<(), String> {
    let cluster = &walk.sim.world;
    if cluster.commits.len() > 1 && !walk.operator.lied {
        return Err("the backup was committed twice".to_owned());
    }
    if let Some(attempt) = cluster.twice {
        return Err(format!("{attempt} acted twice"));
    }
    if cluster.undone && !is_forced_by_user(&walk.sim.state) {
        return Err("a replica that came back replaced the log that was recovered".to_owned());
    }
    if let Some(at) = cluster.blind_start {
        let mut overrides = walk.sim.state.overrides.iter();
        let was_unknown = overrides.any(|entry| {
            let is_proof = entry.step.as_str() == "prove-isolation";
            is_proof && entry.host.as_str() == HOSTS[at] && !entry.has_failed
        });
        if !was_unknown {
            return Err(format!(
                "{} was started with a new log and the real master",
                HOSTS[at]
            ));
        }
    }
    if walk.unattended_changes > UNATTENDED_CHANGES_MAX {
        return Err(format!(
            "it goes in a circle by itself: {} changes since anybody did anything",
            walk.unattended_changes
        ));
    }
    Ok(())
}

/// A scheduler starts normally only if a quorum has the intended state, or the user insists.
pub fn started(walk: &Simulation) -> Result<(), String> {
    let (state, cluster) = (&walk.sim.state, &walk.sim.world);
    let Some(start) = cluster
        .real_starts
        .last()
        .filter(|_| !is_forced_by_user(state))
    else {
        return Ok(());
    };
    // A scheduler whose log is still as it was judged is harmless, even if the other logs have
    // changed, as long as no other scheduler runs.
    let as_judged =
        is_as_read(state, "last", start.at, start.version) && verdict_allows_start(state);
    if start.contrary && (start.against || !as_judged) {
        return Err(format!(
            "{} starts a scheduler over a log that could undo what a quorum holds",
            start.attempt
        ));
    }
    if !start.quorum && !as_judged {
        return Err(format!(
            "{} starts a real scheduler, and no quorum holds what is meant",
            start.attempt
        ));
    }
    Ok(())
}

/// The committed backup is the one that was shown when the phrase was typed.
pub fn committed(walk: &Simulation) -> Result<(), String> {
    let staged = walk
        .sim
        .state
        .outputs
        .get(&"staged".into())
        .and_then(|found| found.values().next());
    let shown = staged.and_then(|staged| staged["tasks"].as_u64());
    match walk.sim.world.commits.last() {
        Some((attempt, tasks)) if shown != Some(u64::from(*tasks)) => Err(format!(
            "{attempt} committed {tasks} tasks, and shown were {shown:?}"
        )),
        _ => Ok(()),
    }
}

/// A log that is moved aside is the one that was judged, unless the user has waived that check.
pub fn moved(walk: &Simulation, order: &ActionRequest) -> Result<(), String> {
    let mut overrides = walk.sim.state.overrides.iter();
    if overrides.any(|entry| {
        entry.step == order.step && entry.description.contains("safety check `replica`")
    }) {
        return Ok(());
    }
    let in_cleanup = ["set-contrary-aside", "save-damaged-log"].contains(&order.step.as_str());
    let judged = if in_cleanup { "last" } else { "stopped" };
    match walk.sim.world.moved.last() {
        Some((attempt, at, version)) if !is_as_read(&walk.sim.state, judged, *at, *version) => Err(
            format!("{attempt} moved a log aside that nobody judged: {version:?}"),
        ),
        _ => Ok(()),
    }
}

/// True if the last verdict allows starting the schedulers.
fn verdict_allows_start(state: &State) -> bool {
    let meant = state
        .outputs
        .get(&"meant".into())
        .and_then(|found| found.values().next());
    meant.is_some_and(|meant| {
        ["healthy", "not_the_log", "one_replica"]
            .iter()
            .any(|well| meant["decision"] == *well)
    })
}

/// True if a log is the one that a step has read.
fn is_as_read(state: &State, register: &str, at: usize, version: Option<u32>) -> bool {
    let read = state
        .outputs
        .get(&register.into())
        .and_then(|hosts| hosts.get(&HOSTS[at].into()));
    read.is_some_and(|read| read["version"].as_u64() == version.map(u64::from))
}

/// True if the user chose to start the schedulers anyway, or overrode a gate.
fn is_forced_by_user(state: &State) -> bool {
    let anyway = matches!(state.answers.get(&"start_anyway".into()), Some(RecordedAnswer::Text(text)) if text.starts_with("start"));
    anyway || !state.overrides.is_empty()
}

/// A finished session reports the true state of the cluster.
pub fn at_the_end(walk: &Simulation) -> Result<(), String> {
    let (state, cluster) = (&walk.sim.state, &walk.sim.world);
    let serves = state.cluster_health().map(|service| service.availability);
    let looked = state
        .step(&"all-run".into())
        .and_then(|step| step.started_at)
        .map_or(0, |at| at.mono_ms);
    if serves == Some(Availability::Up) && !is_healthy(state, cluster) && walk.interfered < looked {
        return Err("it says that the cluster serves, and it does not".to_owned());
    }
    Ok(())
}

fn is_healthy(state: &State, cluster: &Cluster) -> bool {
    // A scheduler that is isolated from the master can win an election, and then the cluster is
    // down.
    let up = |at: usize| {
        cluster.machines[at]
            .process
            .is_some_and(|process| !process.port_closed && process.flags == Flags::Own)
    };
    cluster.serves()
        && (0..3).all(|at| {
            up(at) || cluster.is_unlisted(at) || state.exclusion(&HOSTS[at].into()).is_some()
        })
}
