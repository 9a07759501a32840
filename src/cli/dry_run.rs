//! `run --dry-run`: runs the steps before the first change, predicts every later action, and changes nothing.

use std::{
    cell::RefCell, fs::Permissions, os::unix::fs::PermissionsExt as _, sync::Arc, time::Duration,
};

use serde_json::Value;

use actions::{
    Environment, EvidenceStore, check,
    kinds::{Http, Tally},
    predict_within,
};
use driver::{
    cluster_locks::session_in_the_way,
    connect,
    exit::Exit,
    headless::{
        AnswersFile,
        run::{ensure_complete, ensure_same_plan, read_secrets},
        trial::{Refusal, Trial},
    },
    locate,
    output::print,
    predict::{self, Actions, EarlierActions},
    run::{SessionSetup, wait_for_signal},
};
use engine::system_clock;
use runbook::{
    kind::Kind,
    model::{HostName, Step},
};
use session::{
    ActionPrediction, AttemptId, Basis, CheckPurpose, CheckRequest, Event, Finding, Later, Need,
    RecordedAnswer, State, Walk,
};

pub fn dry_run(setup: SessionSetup, answers: &AnswersFile) -> anyhow::Result<Exit> {
    let loaded = locate::parse_runbook(&setup.source)?;
    locate::ensure_usable(&loaded, &setup.inventory_name, &setup.inventory, setup.mode)?;
    if let Err(why) = ensure_same_plan(answers, &setup) {
        tell!("firstlight: warning: without --dry-run, this would be refused: {why}");
    }
    let mut state = setup.initial_state()?;
    ensure_complete(&state, answers)?;
    let answers = &*answers.for_session(&state);
    let initial = state.clone();
    // Unlike the loaded one, it has the phase that undoes the changes.
    let runbook = state.runbook().clone();
    for (host, reason) in answers.hosts_to_exclude(&state.clone()) {
        let (host, reason) = (host.clone(), reason.clone());
        state.apply(system_clock(), &Event::HostExcluded { host, reason })?;
    }
    let secrets = read_secrets(answers)?;
    secrets
        .read_all(&runbook)
        .iter()
        .for_each(driver::runbook_notes::note);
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
    // The steps save files for each other, such as a copy of a log.
    let scratch = tempfile::Builder::new()
        .prefix("firstlight-dry-run-")
        .permissions(Permissions::from_mode(0o700))
        .tempdir()?;
    let work = async {
        let reading = env
            .clone()
            .with_evidence(EvidenceStore::in_session(scratch.path()));
        let mut trial = Trial::run(reading, initial, answers).await;
        if let Some(why) = session_in_the_way(&state, &hosts).await {
            trial.refusal = Some(Refusal {
                exit: Exit::Unhealthy,
                why,
            });
        }
        report(&env, trial, &state, answers).await
    };
    let exit = runtime.block_on(async {
        tokio::select! {
            exit = Box::pin(work) => exit,
            signal = wait_for_signal() => Err(Exit::Unknown.error(format!("the dry run was stopped by {signal}"))),
        }
    });
    connect::close(&hosts)?;
    runtime.shutdown_background();
    exit
}

/// Prints what the trial has found, and predicts the steps after it.
async fn report(
    env: &Environment,
    trial: Trial,
    state: &State,
    answers: &AnswersFile,
) -> anyhow::Result<Exit> {
    let runbook = trial.state.runbook();
    let (mut earlier, mut possible) = (EarlierActions::default(), Finding::Holds);
    let mut walk = Walk::new(state, Basis::Steps, Later::File(answers));
    walk.continue_after(&trial.state, trial.next.as_ref());
    let refusals: Vec<_> = walk
        .begin()
        .into_iter()
        .filter_map(|asked| asked.refusal)
        .collect();
    let mut answers_valid = refusals.is_empty();
    for why in refusals {
        print(&format!("  REFUSED: {why}\n"))?;
    }
    let mut has_run = true;
    for (_, phase, step) in runbook.numbered_steps() {
        print(&format!("\n{phase} / {} [{:?}]\n", step.title, step.danger))?;
        has_run &= trial.next.as_ref() != Some(&step.id);
        if has_run {
            for line in trial.lines(&step.id) {
                print(&format!("  {line}\n"))?;
            }
            continue;
        }
        let Some(turn) = walk.next() else { break };
        if let Some(why) = answers.skip.get(&step.id) {
            print(&format!("  skipped by the answers file: {why}\n"))?;
            continue;
        }
        let need = turn.need.clone();
        let refusals = turn
            .questions
            .iter()
            .filter_map(|asked| Some((asked.refusal.clone()?, need == Need::Yes)));
        for (why, is_certain) in refusals.chain(answers.exclusion_refusals(walk.state(), &turn)) {
            print(&format!(
                "  {}: {why}\n",
                if is_certain { "REFUSED" } else { "might fail" }
            ))?;
            answers_valid &= !is_certain;
            possible = predict::worse(possible, Finding::Unknown);
        }
        if let Need::No(why) = need {
            print(&format!("  not needed: {why}\n"))?;
            continue;
        }
        let (predicted, found) = predict_step(env, &walk, step, need, &mut earlier).await;
        for line in predicted.lines {
            print(&format!("  {line}\n"))?;
        }
        possible = predict::worse(possible, predicted.possible);
        if let Some(end) = walk.finish(&found) {
            print(&format!("  {end}\n"))?;
        }
    }
    if let Some(warning) = trial.phrase_warning(answers) {
        tell!("firstlight: warning: {warning}");
    }
    let refusal = trial.refusal.as_ref();
    if let Some(Refusal { why, .. }) = refusal {
        tell!("firstlight: the run would be refused before its first change: {why}");
    }
    Ok(match (refusal.map(|refusal| refusal.exit), possible) {
        _ if !answers_valid => Exit::MissingAnswer,
        (Some(Exit::Unknown), Finding::Fails) => Exit::Unhealthy,
        (Some(exit), _) => exit,
        (None, Finding::Holds) => Exit::Done,
        (None, Finding::Fails) => {
            tell!(
                "firstlight: some actions would fail: see \u{201c}could not\u{201d} above, and fix them before the run"
            );
            Exit::Unhealthy
        }
        (None, Finding::Unknown) => {
            tell!(
                "firstlight: it is unknown whether all actions would work: see \u{201c}cannot tell\u{201d} and \u{201c}might fail\u{201d} above"
            );
            Exit::Unknown
        }
    })
}

/// Outputs of checks, for later steps.
type CheckOutputs = Vec<(HostName, Kind, Value)>;

/// Predicts the actions of a step after those before it. Some checks really run, and their outputs are returned.
async fn predict_step(
    env: &Environment,
    walk: &Walk<'_>,
    step: &Step,
    need: Need,
    earlier: &mut EarlierActions,
) -> (predict::StepPrediction, CheckOutputs) {
    let (state, check_outputs) = (walk.state(), RefCell::new(Vec::new()));
    let predicted = predict::for_step(
        state,
        step,
        need,
        Actions::All,
        earlier,
        async |host, kind, earlier| {
            let needs_results = !provides_outputs(kind) && !kind.needed_registers().is_empty();
            if kind.is_read_only() && (needs_results || walk.lacks_results_for(kind)) {
                return ActionPrediction::new(
                    Finding::Holds,
                    format!("would check: {}", kind.describe()),
                );
            }
            if !provides_outputs(kind) {
                let timeout = Duration::from_millis(step.timeout_ms);
                return predict_within(
                    env,
                    host,
                    kind,
                    &state.hosts_meant_by(kind),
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
                earlier_outputs: session::EarlierOutputs {
                    registers: outputs
                        .map(|(register, hosts)| (register.clone(), (**hosts).clone()))
                        .collect(),
                    ..state.hosts_meant_by(kind)
                },
                delay_ms: 0,
                timeout_ms: step.timeout_ms,
            };
            let report = check(env, &request).await;
            let description = format!("would check ({}); now: {}", kind.name(), report.seen);
            check_outputs
                .borrow_mut()
                .push((request.host, request.kind, report.outputs));
            ActionPrediction::new(report.finding, description).with_details(report.details)
        },
    )
    .await;
    (predicted, check_outputs.into_inner())
}

/// Returns whether a dry run passes the outputs of this check to later steps. A system answers differently after the
/// changes.
fn provides_outputs(kind: &Kind) -> bool {
    kind.is_read_only()
        && (kind.get::<runbook::kind::Command>().is_some()
            || kind.get::<Http>().is_some()
            || kind.get::<Tally>().is_some())
}
