//! Decides whether a check has passed, and says why not.

use crate::{Cause, Finding, GateState, Stamp};
use runbook::model::Gate;
use text::words::duration;

/// Longest time for a check, unless the runbook allows more, in milliseconds.
pub(crate) const CHECK_TIMEOUT_MS: u64 = 15_000;

/// The state of a check at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GateView {
    /// True if it has passed, or counts as passed.
    pub has_passed: bool,
    /// True if it has not passed within the time that the runbook allows, or waits for a start that has failed.
    pub overdue: bool,
    /// True while it waits for a start that makes progress, or that a supervisor may still repeat in time.
    pub may_pass_soon: bool,
    /// Why it has passed or not.
    pub reason: String,
}

/// The state of a check. `since` is when the checks of this host started.
pub fn gate_view(gate: &Gate, gate_state: &GateState, since: Stamp, now: Stamp) -> GateView {
    let (has_passed, reason) = evaluate_gate(gate, gate_state, now);
    // However short the limit is, the first check gets the time that it may take.
    let limit_ms = match &gate_state.observation {
        // One failure can come from a service that was just starting or ending.
        Some(seen)
            if gate.needs_repair.is_some()
                && seen.finding == Finding::Fails
                && seen.checked_at.since(seen.since) > 0 =>
        {
            gate.within_ms.min(gate.every_ms)
        }
        Some(_) => gate.within_ms,
        None => gate.within_ms.max(CHECK_TIMEOUT_MS),
    };
    let is_late = now.since(since) > limit_ms;
    let (has_failed, may_pass_soon) = match gate_state.cause() {
        Some(Cause::StartFailed { is_final }) => (true, !is_final && !is_late),
        Some(Cause::StillStarting) => (false, true),
        _ => (false, false),
    };
    GateView {
        has_passed,
        overdue: !has_passed && (is_late || has_failed),
        may_pass_soon: !has_passed && may_pass_soon,
        reason,
    }
}

fn evaluate_gate(gate: &Gate, gate_state: &GateState, now: Stamp) -> (bool, String) {
    if let Some(why) = &gate_state.rendered.not_needed {
        return (true, format!("not needed: {why}"));
    }
    if let Some(reason) = &gate_state.override_reason {
        return (true, format!("overridden: {reason}"));
    }
    let Some(observation) = &gate_state.observation else {
        return (false, "not checked yet".to_owned());
    };
    let (text, age, stable) = (
        &observation.message,
        now.since(observation.checked_at),
        observation.checked_at.since(observation.since),
    );
    match observation.finding {
        Finding::Unknown => (false, format!("unknown: {text}")),
        Finding::Fails => (false, text.clone()),
        Finding::Holds if age > gate.valid_for_ms => {
            let age = duration(age);
            (
                false,
                format!("{text}, but that was {age} ago: checking again"),
            )
        }
        Finding::Holds if stable < gate.stable_for_ms => {
            let (stable, needed) = (duration(stable), duration(gate.stable_for_ms));
            (
                false,
                format!("{text}; unchanged for {stable}, needs {needed}"),
            )
        }
        Finding::Holds => (true, text.clone()),
    }
}
