//! Lists what is unknown at this moment. A later check of any step removes an entry.

use super::sentence::title;
use crate::{content::model, drawing::compose::grouped};
use runbook::{
    kind::Kind,
    model::{HostName, LOCAL, Step, Target},
};
use session::{
    CloseReason, Exclusion, Finding, GateObservation, GateOverride, RenderContext, State,
    StepState, StepStatus,
};
use text::units::Stamp;

/// The most serious entries first. `driven` is false if nobody drives the session, although it is not over.
pub fn list_unknowns(state: &State, driven: bool) -> Vec<String> {
    let mut unknowns = Vec::new();
    // Firstlight ended before the action had a result.
    let ended =
        (!driven).then_some("nobody has checked since it was started; resume the session to check");
    for attempt in state.attempts.values() {
        if let Some(why) = attempt.doubt.as_deref().or(ended) {
            unknowns.push(format!(
                "WHETHER \u{201c}{}\u{201d} has happened on {}: {why}",
                title(state, &attempt.step),
                attempt.host
            ));
        }
    }
    unknowns.extend(state.unknown_blocks().map(session::BlockRun::describe));
    // Only results that later steps need are checked again.
    for (host, drifts) in grouped(state.relevant_drift().map(|drift| (&drift.host, drift))) {
        // A host that does not answer is one cause, however many checks it hits.
        let is_one_cause = drifts.iter().all(|drift| drift.finding == Finding::Unknown);
        match drifts.as_slice() {
            [first, _, ..] if is_one_cause => unknowns.push(format!(
                "{} results on {host}: {}",
                drifts.len(),
                first.message
            )),
            each => unknowns.extend(
                each.iter()
                    .map(|drift| format!("{} on {host}: {}", drift.description, drift.message)),
            ),
        }
    }
    unknowns.extend(
        state
            .excluded_hosts
            .iter()
            .filter(|excluded| excluded.repair_note.is_none() && !excluded.has_returned())
            .map(Exclusion::describe),
    );
    unknowns.extend(
        state
            .overrides
            .iter()
            .rev()
            .filter(|entry| !entry.has_failed)
            .filter_map(|entry| describe_override(state, entry)),
    );
    unknowns.extend(
        model::steps(state).filter_map(|(step, model)| describe_skipped(state, step, model)),
    );
    unknowns
}

fn describe_override(state: &State, entry: &GateOverride) -> Option<String> {
    let later = state.row(&entry.step, &entry.host).and_then(|row| {
        let gate = row
            .gates
            .iter()
            .find(|gate| gate.rendered.say == entry.description)?;
        latest_observation(state, &entry.host, &gate.rendered.kind, entry.at)
    });
    let text = format!(
        "{} ({}, overridden: {})",
        entry.description, entry.host, entry.reason
    );
    match later {
        None => Some(text),
        Some(seen) if seen.finding == Finding::Holds => None,
        Some(seen) => Some(format!(
            "{text}, and a later check FAILED: {}",
            seen.message
        )),
    }
}

/// A skipped step, unless other steps have made all of its checks since.
fn describe_skipped(state: &State, step: &StepState, model: &Step) -> Option<String> {
    let StepStatus::Closed(CloseReason::Skipped { reason }) = &step.status else {
        return None;
    };
    let at = step.closed_at.unwrap_or(state.last_event_at);
    let local = HostName::from(LOCAL);
    let mut hosts: Vec<_> = step.rows.iter().map(|row| &row.host).collect();
    if hosts.is_empty() && matches!(model.on, Target::Local) {
        hosts.push(&local);
    }
    // No check can replace work that only a person does.
    let only_checks = model.actions.is_empty() && !model.gates.is_empty();
    let answered = only_checks
        && !hosts.is_empty()
        && hosts.into_iter().all(|host| {
            model.gates.iter().all(|gate| {
                let kind = RenderContext::new(state, host).render_kind(&gate.kind);
                kind.is_ok_and(|kind| latest_observation(state, host, &kind, at).is_some())
            })
        });
    (!answered).then(|| format!("\u{201c}{}\u{201d} was skipped: {reason}", model.title))
}

/// The newest result, after this moment, of the same check on the same host.
fn latest_observation<'s>(
    state: &'s State,
    host: &HostName,
    kind: &Kind,
    since: Stamp,
) -> Option<&'s GateObservation> {
    let rows = state.steps.iter().filter_map(|step| step.row(host));
    rows.flat_map(|row| &row.gates)
        .filter(|gate| &gate.rendered.kind == kind)
        .filter_map(|gate| gate.observation.as_ref())
        .filter(|seen| seen.checked_at.utc_ms > since.utc_ms && seen.finding != Finding::Unknown)
        .max_by_key(|seen| seen.checked_at.utc_ms)
}
