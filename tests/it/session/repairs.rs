//! When a check with `needs_repair` asks a person.

use session::{Finding, GateObservation, GateState, RenderedGate, Stamp, gate_view};

#[test]
fn only_a_repeated_failure_asks_for_a_repair() {
    let shipped = runbook::shipped::RUNBOOKS
        .iter()
        .find(|one| one.name == runbook::shipped::DEFAULT_RUNBOOK)
        .unwrap();
    let runbook = runbook::load_runbook(shipped.file, shipped.yaml().as_bytes()).unwrap();
    let gate = runbook
        .all_steps()
        .flat_map(|step| &step.gates)
        .find(|gate| gate.needs_repair.is_some())
        .unwrap();
    let at = |seconds: i64| Stamp {
        utc_ms: seconds * 1000,
        mono_ms: 0,
    };
    let asks = [1, 6].map(|last_check| {
        let state = GateState {
            rendered: RenderedGate {
                kind: gate.kind.clone(),
                say: String::new(),
                not_needed: None,
            }
            .into(),
            observation: Some(GateObservation {
                finding: Finding::Fails,
                message: String::new(),
                details: Vec::new(),
                cause: None,
                since: at(1),
                checked_at: at(last_check),
            }),
            override_reason: None,
        };
        gate_view(gate, &state, at(0), at(7)).overdue
    });
    assert_eq!(asks, [false, true]);
}
