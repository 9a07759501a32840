//! `run --dry-run`: predicts every action and changes nothing.

use std::{cell::RefCell, sync::Arc, time::Duration};

use serde_json::Value;

use actions::{
    Environment, check,
    kinds::{Http, Tally},
    predict_within,
};
use driver::{
    connect,
    exit::Exit,
    headless::{
        AnswersFile,
        run::{ensure_complete, ensure_same_plan, read_secrets},
    },
    locate,
    output::print,
    predict::{self, PrecedingActions},
    run::SessionSetup,
};
use engine::system_clock;
use runbook::{
    kind::Kind,
    model::{HostName, Input, InputKind, Step},
};
use session::{
    ActionPrediction, AttemptId, CheckPurpose, CheckRequest, Command, Event, Finding, GivenAnswer,
    RecordedAnswer, RenderContext, State, decide, normalize_answer,
};

pub fn dry_run(setup: SessionSetup, answers: &AnswersFile) -> anyhow::Result<Exit> {
    let loaded = locate::parse_runbook(&setup.source)?;
    locate::ensure_usable(&loaded, &setup.inventory_name, &setup.inventory, setup.mode)?;
    if let Err(why) = ensure_same_plan(answers, &setup) {
        tell!("firstlight: warning: without --dry-run, this would be refused: {why}");
    }
    let mut state = setup.initial_state()?;
    ensure_complete(&state, answers)?;
    // Unlike the loaded one, it has the phase that undoes the changes.
    let runbook = state.runbook().clone();
    for (_, input) in runbook.all_inputs() {
        if !is_pick(input)
            && let Some(text) = answers.inputs.get(&input.id)
            && let Ok(text) = normalize_answer(&input.kind, text)
        {
            let (input, answer) = (input.id.clone(), Some(RecordedAnswer::Text(text)));
            state.apply(system_clock(), &Event::Answered { input, answer })?;
        }
    }
    for (host, reason) in answers.hosts_to_exclude(&state.clone()) {
        let (host, reason) = (host.clone(), reason.clone());
        state.apply(system_clock(), &Event::HostExcluded { host, reason })?;
    }
    let secrets = read_secrets(answers)?;
    for input in answers.secrets.keys().cloned() {
        let answer = Some(RecordedAnswer::Secret);
        state.apply(system_clock(), &Event::Answered { input, answer })?;
    }
    let runtime = driver::runtime()?;
    let hosts = connect::to_hosts(&setup.inventory)?;
    let env = Environment::with_hosts(Arc::new(setup.inventory), secrets, hosts.clone());
    print(&format!(
        "DRY RUN of {}: nothing is changed.\n",
        runbook.title
    ))?;
    let mut earlier = PrecedingActions::new();
    let (mut answers_valid, mut possible, mut has_ended) = (true, Finding::Holds, false);
    for (_, phase, step) in runbook.numbered_steps() {
        print(&format!("\n{phase} / {} [{:?}]\n", step.title, step.danger))?;
        if let Some(why) = answers.skip.get(&step.id) {
            print(&format!("  skipped by the answers file: {why}\n"))?;
            continue;
        }
        answers_valid &= apply_picks(&mut state, step, answers)?;
        answers_valid &= has_ended || check_exclusions(&state, step, answers)?;
        let (predicted, check_outputs) =
            runtime.block_on(predict_step(&env, &state, step, &mut earlier));
        for line in predicted.lines {
            print(&format!("  {line}\n"))?;
        }
        // Steps after an early end are shown, but do not count.
        if !has_ended {
            possible = predict::worse(possible, predicted.possible);
        }
        store_outputs(&mut state, step, check_outputs);
        has_ended |= step.ends.as_ref().is_some_and(|end| {
            RenderContext::local(&state)
                .evaluate(&end.when)
                .unwrap_or(false)
        });
    }
    connect::close(&hosts)?;
    Ok(match possible {
        _ if !answers_valid => Exit::MissingAnswer,
        Finding::Holds => Exit::Done,
        Finding::Fails => {
            tell!(
                "firstlight: some actions would fail: see \u{201c}could not\u{201d} above, and fix them before the run"
            );
            Exit::Unhealthy
        }
        Finding::Unknown => {
            tell!(
                "firstlight: it is unknown whether all actions would work: see \u{201c}cannot tell\u{201d} above"
            );
            Exit::Unknown
        }
    })
}

/// Returns false if `leave_out` does not fit a step with `excludes`.
fn check_exclusions(state: &State, step: &Step, answers: &AnswersFile) -> anyhow::Result<bool> {
    let is_needed = RenderContext::local(state).applies_if_known(step.when.as_ref()) == Some(true);
    let missing = answers
        .missing_exclusions(state, step)
        .filter(|_| is_needed);
    let problem = step
        .excludes
        .as_ref()
        .and_then(|_| missing.or_else(|| answers.unknown_exclusion(state)));
    if let Some(problem) = &problem {
        print(&format!("  {problem}\n"))?;
    }
    Ok(problem.is_none())
}

/// Applies the answers of a step that choose from a list. Returns false if one is not in the list.
fn apply_picks(state: &mut State, step: &Step, answers: &AnswersFile) -> anyhow::Result<bool> {
    let mut is_valid = true;
    for input in step.inputs.iter().filter(|input| is_pick(input)) {
        let Some(text) = answers.inputs.get(&input.id) else {
            continue;
        };
        if RenderContext::local(state).pick_entries(input).is_empty() {
            continue;
        }
        let command = Command::Answer {
            input: input.id.clone(),
            given: GivenAnswer::Pick(text.clone()),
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
type CheckOutputs = Vec<(HostName, Kind, Value)>;

/// Predicts the actions of a step after those before it. Some checks really run, and their outputs are returned.
async fn predict_step(
    env: &Environment,
    state: &State,
    step: &Step,
    earlier: &mut PrecedingActions,
) -> (predict::StepPrediction, CheckOutputs) {
    let check_outputs = RefCell::new(Vec::new());
    let predicted = predict::for_step(state, step, earlier, async |host, kind, earlier| {
        if !provides_outputs(kind) {
            let timeout = Duration::from_millis(step.timeout_ms);
            return predict_within(
                env,
                host,
                kind,
                &state.group_registers(kind),
                earlier,
                timeout,
            )
            .await;
        }
        let outputs = state.outputs.iter();
        let request = CheckRequest {
            purpose: CheckPurpose::Happened {
                attempt: AttemptId(0),
            },
            host: host.clone(),
            kind: kind.clone(),
            earlier_outputs: outputs
                .map(|(register, hosts)| (register.clone(), (**hosts).clone()))
                .chain(state.group_registers(kind))
                .collect(),
            delay_ms: 0,
            timeout_ms: step.timeout_ms,
        };
        let report = check(env, &request).await;
        let description = format!("would check ({}); now: {}", kind.name(), report.seen);
        check_outputs
            .borrow_mut()
            .push((request.host, request.kind, report.outputs));
        ActionPrediction::new(report.finding, description).with_details(report.details)
    })
    .await;
    (predicted, check_outputs.into_inner())
}

/// Returns whether a dry run passes the outputs of this check to later steps. Checks of Aurora need files that only a
/// session has.
fn provides_outputs(kind: &Kind) -> bool {
    kind.is_read_only()
        && (kind.get::<runbook::kind::Command>().is_some()
            || kind.get::<Http>().is_some()
            || kind.get::<Tally>().is_some())
}

/// Stores the outputs of a step's checks under the names that later steps use.
fn store_outputs(state: &mut State, step: &Step, check_outputs: CheckOutputs) {
    for (host, kind, outputs) in check_outputs {
        let action = step.actions.iter().find(|action| {
            RenderContext::new(state, &host)
                .render_kind(&action.kind)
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
