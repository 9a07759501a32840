//! While a service starts, only the first gate that fails is checked at its own pace, so that the checks leave the host's
//! processors to that start. The others rest. They are checked again before the row is complete.

use crate::{Finding, GateState, StepRow};
use runbook::model::Step;

/// The time between two checks of a gate that rests, in milliseconds.
const REST_MS: u64 = 10_000;
/// A result may be this much older than its gate's interval, because a check takes time.
const SLACK_MS: u64 = 1_000;

fn fails(gate: &GateState) -> bool {
    gate.is_required()
        && (gate.observation.as_ref()).is_some_and(|seen| seen.finding != Finding::Holds)
}

/// The time until the next check of a gate, in milliseconds.
pub(crate) fn interval_ms(model: &Step, row: &StepRow, index: usize) -> Option<u64> {
    let gate = model.gates.get(index)?;
    let rests = model.starts_service()
        && gate.stable_for_ms == 0
        && row
            .gates
            .iter()
            .position(fails)
            .is_some_and(|first| first != index);
    Some(gate.every_ms.max(if rests { REST_MS } else { 0 }))
}

/// The gates that have rested while another one began to pass.
pub(crate) fn overslept(model: &Step, row: &StepRow) -> Vec<usize> {
    let seen = || {
        let gates = row.gates.iter().zip(&model.gates).enumerate();
        let required =
            gates.filter(|(_, (state, _))| model.starts_service() && state.is_required());
        required
            .filter_map(|(index, (state, gate))| Some((index, state.observation.as_ref()?, gate)))
    };
    let late = seen().filter(|(_, own, gate)| {
        seen().any(|(_, other, _)| {
            other.finding == Finding::Holds
                && other.since.since(own.checked_at) > gate.every_ms + SLACK_MS
        })
    });
    late.map(|(index, ..)| index).collect()
}
