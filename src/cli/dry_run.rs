//! `run --dry-run`: predicts every action and changes nothing.

use std::{cell::RefCell, sync::Arc, time::Duration};

use serde_json::Value;

use super::{
    connect,
    headless::{check_binding, check_gaps, read_secrets},
    locate,
    output::print,
    predict::{self, Before},
    session::Setup,
};
use crate::{exit::Exit, headless::Answers};
use actions::{
    World, check,
    kinds::{Typed, typed},
    predict_within,
};
use engine::system_clock;
use runbook::{
    kind::Kind,
    model::{HostName, Input, InputKind, Step},
};
use session::{
    Answer, AttemptId, CheckRequest, Command, Context, EarlierOutputs, Event, Finding, Given,
    Prediction, Purpose, State, decide, kept_answer,
};

pub fn dry_run(setup: Setup, answers: &Answers) -> anyhow::Result<Exit> {
    let loaded = locate::loaded(&setup.source)?;
    locate::usable(&loaded, &setup.inventory_name, &setup.inventory, setup.mode)?;
    if let Err(why) = check_binding(answers, &setup) {
        tell!("firstlight: warning: without --dry-run, this would be refused: {why}");
    }
    let mut state = setup.initial_state()?;
    check_gaps(&state, answers)?;
    // Unlike the loaded one, it has the phase that undoes the changes.
    let runbook = state.runbook().clone();
    for (_, input) in runbook.inputs() {
        if !is_pick(input)
            && let Some(text) = answers.inputs.get(&input.id)
            && let Ok(text) = kept_answer(&input.kind, text)
        {
            let (input, answer) = (input.id.clone(), Some(Answer::Text(text)));
            state.apply(system_clock(), &Event::Answered { input, answer })?;
        }
    }
    for (host, reason) in answers.leave_out.clone() {
        state.apply(system_clock(), &Event::HostLeftOut { host, reason })?;
    }
    let secrets = read_secrets(answers)?;
    for input in answers.secrets.keys().cloned() {
        let answer = Some(Answer::Secret);
        state.apply(system_clock(), &Event::Answered { input, answer })?;
    }
    let runtime = super::runtime()?;
    let hosts = connect::hosts(&setup.inventory)?;
    let world = World::over(Arc::new(setup.inventory), secrets, hosts.clone());
    print(&format!(
        "DRY RUN of {}: nothing is changed.\n",
        runbook.title
    ))?;
    let mut earlier = Before::new();
    let (mut answers_valid, mut possible, mut has_ended) = (true, Finding::Holds, false);
    for (phase, step) in runbook.steps() {
        print(&format!(
            "\n{} / {} [{:?}]\n",
            phase.title, step.title, step.danger
        ))?;
        if let Some(why) = answers.skip.get(&step.id) {
            print(&format!("  skipped by the answers file: {why}\n"))?;
            continue;
        }
        answers_valid &= pick(&mut state, step, answers)?;
        let (predicted, check_outputs) =
            runtime.block_on(predict_step(&world, &state, step, &mut earlier));
        for line in predicted.lines {
            print(&format!("  {line}\n"))?;
        }
        // Steps after an early end are shown, but do not count.
        if !has_ended {
            possible = predict::worse(possible, predicted.possible);
        }
        store_outputs(&mut state, step, check_outputs);
        has_ended |= step
            .ends
            .as_ref()
            .is_some_and(|end| Context::here(&state).applies(&end.when).unwrap_or(false));
    }
    connect::close(&hosts)?;
    Ok(match possible {
        _ if !answers_valid => Exit::MissingAnswer,
        Finding::Holds => Exit::Done,
        Finding::Fails => {
            tell!(
                "firstlight: some actions would fail: see \u{201c}could not\u{201d} above, and fix them before the run"
            );
            Exit::NotWell
        }
        Finding::Unknown => {
            tell!(
                "firstlight: it is unknown whether all actions would work: see \u{201c}cannot tell\u{201d} above"
            );
            Exit::NotKnown
        }
    })
}

/// Applies the answers of a step that choose from a list. Returns false if one is not in the list.
fn pick(state: &mut State, step: &Step, answers: &Answers) -> anyhow::Result<bool> {
    let mut is_valid = true;
    for input in step.inputs.iter().filter(|input| is_pick(input)) {
        let Some(text) = answers.inputs.get(&input.id) else {
            continue;
        };
        if Context::here(state).choices(input).is_empty() {
            continue;
        }
        let command = Command::Answer {
            input: input.id.clone(),
            given: Given::Pick(text.clone()),
        };
        match decide(state, system_clock(), &command) {
            Ok(decision) => *state = decision.next,
            Err(why) => {
                print(&format!("  REFUSED: {why}\n"))?;
                is_valid = false;
            }
        }
    }
    Ok(is_valid)
}

fn is_pick(input: &Input) -> bool {
    matches!(input.kind, InputKind::Pick { .. })
}

/// Outputs of checks, for later steps.
type Found = Vec<(HostName, Kind, Value)>;

/// Predicts the actions of a step after those before it. Some checks really run, and their outputs are returned.
async fn predict_step(
    world: &World,
    state: &State,
    step: &Step,
    earlier: &mut Before,
) -> (predict::Foreseen, Found) {
    let check_outputs = RefCell::new(Vec::new());
    let predicted = predict::step(state, step, earlier, async |host, kind, earlier| {
        if !passes_outputs_on(kind) {
            let timeout = Duration::from_millis(step.timeout_ms);
            return predict_within(world, host, kind, &EarlierOutputs::new(), earlier, timeout)
                .await;
        }
        let outputs = state.outputs.iter();
        let request = CheckRequest {
            purpose: Purpose::Happened {
                attempt: AttemptId(0),
            },
            host: host.clone(),
            kind: kind.clone(),
            known: outputs
                .map(|(register, hosts)| (register.clone(), (**hosts).clone()))
                .collect(),
            after_ms: 0,
            timeout_ms: step.timeout_ms,
        };
        let report = check(world, &request).await;
        let description = format!("would check ({}); now: {}", kind.name(), report.seen);
        check_outputs
            .borrow_mut()
            .push((request.host, request.kind, report.outputs));
        Prediction::new(report.finding, description).with(report.details)
    })
    .await;
    (predicted, check_outputs.into_inner())
}

/// Returns whether a dry run passes the outputs of this check to later steps. Checks of Aurora need files that only a
/// session has.
fn passes_outputs_on(kind: &Kind) -> bool {
    kind.looks()
        && matches!(
            typed(kind),
            Typed::Command(_) | Typed::Http(_) | Typed::Tally(_)
        )
}

/// Stores the outputs of a step's checks under the names that later steps use.
fn store_outputs(state: &mut State, step: &Step, check_outputs: Found) {
    for (host, kind, outputs) in check_outputs {
        let action = step.actions.iter().find(|action| {
            Context::new(state, &host)
                .kind(&action.kind)
                .is_ok_and(|rendered| rendered == kind)
        });
        if let Some(register) = action.and_then(|action| action.register.clone())
            && !outputs.is_null()
        {
            let hosts = Arc::make_mut(&mut state.outputs)
                .entry(register)
                .or_default();
            Arc::make_mut(hosts).insert(host, outputs);
        }
    }
}
