//! `--dry-run`: runs the steps before the first change, predicts every later action, and changes nothing.

mod page;

use std::{
    cell::RefCell, fs::Permissions, os::unix::fs::PermissionsExt as _, sync::Arc, time::Duration,
};

use serde_json::Value;

use actions::{
    Environment, EvidenceStore, Preview, check,
    kinds::{Http, Tally},
};
use driver::{
    cluster_locks::session_in_the_way,
    connect,
    exit::Exit,
    headless::{
        AnswerProblems, AnswersFile, ensure_same_plan,
        run::{ensure_complete, read_secrets},
        trial::{Refusal, Trial},
    },
    locate,
    output::print,
    predict::{self, Actions, EarlierActions, StepPrediction},
    run::{SessionSetup, wait_for_signal},
    sessions::earlier_sessions,
};
use engine::system_clock;
use runbook::{
    kind::Kind,
    model::{HostName, Step},
};
use session::{
    ActionPrediction, AttemptId, CheckPurpose, CheckRequest, Event, Finding, Later, Need,
    RecordedAnswer, State, Turn, Walk,
};

/// Without a file, it takes the recommendations.
pub fn dry_run(
    setup: SessionSetup,
    file: Option<&AnswersFile>,
    is_verbose: bool,
) -> anyhow::Result<Exit> {
    let loaded = locate::parse_runbook(&setup.source)?;
    locate::ensure_usable(&loaded, &setup.inventory_name, &setup.inventory, setup.mode)?;
    let mut state = setup.initial_state()?;
    if let Some(answers) = file {
        ensure_same_plan(answers, &state)?;
        ensure_complete(&state, answers, is_verbose)?;
    }
    let preview = AnswersFile::preview(&state);
    let answers = file.unwrap_or(&preview);
    let (written, answers) = (answers, &*answers.for_session(&state));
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
    let earlier = earlier_sessions(&locate::sessions()?, None, &setup.inventory);
    let env = Environment::with_hosts(Arc::new(setup.inventory), secrets, hosts.clone())
        .with_earlier_sessions(earlier)
        .for_dry_run();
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
        // The prediction follows the trial's order of turns.
        let mut state = state.clone();
        for (group, last) in trial.state.last_hosts.clone() {
            state.apply(system_clock(), &Event::TurnsOrdered { group, last })?;
        }
        let findings = predict_all(&env, &trial, &state, &written.for_session(&state)).await;
        if is_verbose {
            print(&(findings.trace.join("\n") + "\n"))?;
        }
        print(&page::text(&trial, &findings, file.is_some()))?;
        Ok(findings.exit(trial.refusal.as_ref()))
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

/// Collects what the trial has found, and predicts the steps after it.
async fn predict_all(
    env: &Environment,
    trial: &Trial,
    state: &State,
    answers: &AnswersFile,
) -> Findings {
    let (mut earlier, mut findings) = (EarlierActions::default(), Findings::new());
    let mut walk = Walk::new(state, Later::File(answers));
    walk.continue_after(&trial.state, trial.next.as_ref());
    for why in walk.begin().into_iter().filter_map(|asked| asked.refusal) {
        findings.add("Before the first step", Weight::Refusal, &why);
    }
    let (preview, mut has_run) = (Preview::new(env), true);
    for (_, phase, step) in trial.state.runbook().numbered_steps() {
        findings
            .trace
            .push(format!("{phase} / {} [{:?}]", step.title, step.danger));
        has_run &= trial.next.as_ref() != Some(&step.id);
        if has_run {
            findings.add_lines(&trial.lines(&step.id));
            if let Some(warning) = trial.warning(&step.id) {
                findings.add(&step.title, Weight::Warning, &warning);
            }
        } else if let Some(why) = answers.skip.get(&step.id) {
            walk.next();
            findings.add_lines(&[format!("skipped by the answers file: {why}")]);
        } else if let Some(turn) = walk.next() {
            for (weight, why) in answer_problems(walk.state(), &turn, answers) {
                findings.add(&step.title, weight, &why);
            }
            findings
                .changes
                .extend(page::Change::of(walk.state(), &turn));
            let (predicted, found) =
                predict_step(env, &preview, &walk, step, turn.need, &mut earlier).await;
            findings.add_lines(&predicted.lines);
            findings.add_lines(walk.finish(&found).as_slice());
            findings.add_prediction(&step.title, predicted);
        }
        findings.trace.push(String::new());
    }
    findings
}

/// Says why the answers file may not get past a later step.
fn answer_problems(state: &State, turn: &Turn<'_>, answers: &AnswersFile) -> Vec<(Weight, String)> {
    let weight = match turn.need {
        Need::Yes => Weight::Refusal,
        Need::Perhaps(_) => Weight::IfAsked,
        Need::Expected(_) | Need::Undecidable(_) | Need::No(_) => Weight::Doubt,
    };
    let mut problems = Vec::new();
    for why in turn
        .questions
        .iter()
        .filter_map(|asked| asked.refusal.as_ref())
    {
        problems.push((weight, why.clone()));
    }
    for (why, is_certain) in answers.exclusion_refusals(state, turn) {
        problems.push((
            if is_certain {
                Weight::Refusal
            } else {
                Weight::Doubt
            },
            why,
        ));
    }
    // Those that are certain without any result have ended the dry run already.
    let mut gaps = AnswerProblems::default();
    gaps.add_confirmations(state, turn, answers);
    for why in gaps.certain.iter().chain(&gaps.possible) {
        problems.push((Weight::IfAsked, why.clone()));
    }
    problems
}

/// What a problem means for the exit code.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Weight {
    Warning,
    /// The answer is missing for a step that only some runs need.
    IfAsked,
    Doubt,
    /// The run would end at a wrong answer.
    Refusal,
}

struct Findings {
    /// Every step with its predicted actions.
    trace: Vec<String>,
    changes: Vec<page::Change>,
    warnings: Vec<String>,
    problems: Vec<String>,
    possible: Finding,
    has_wrong_answer: bool,
}

impl Findings {
    fn new() -> Self {
        Self {
            trace: Vec::new(),
            changes: Vec::new(),
            warnings: Vec::new(),
            problems: Vec::new(),
            possible: Finding::Holds,
            has_wrong_answer: false,
        }
    }

    fn add_lines(&mut self, lines: &[String]) {
        for line in lines {
            self.trace.push(format!("  {line}"));
        }
    }

    fn add(&mut self, step: &str, weight: Weight, why: &str) {
        let label = match weight {
            Weight::Warning => "warning",
            Weight::IfAsked => "warning: the session stops if this is asked",
            Weight::Doubt => "might fail",
            Weight::Refusal => "REFUSED",
        };
        self.add_lines(&[format!("{label}: {why}")]);
        match weight {
            Weight::Warning => self.warnings.push(why.to_owned()),
            Weight::IfAsked => {}
            Weight::Doubt | Weight::Refusal => self
                .problems
                .push(format!("\u{201c}{step}\u{201d}: {label}: {why}")),
        }
        if weight == Weight::Doubt {
            self.possible = predict::worse(self.possible, Finding::Unknown);
        }
        self.has_wrong_answer |= weight == Weight::Refusal;
    }

    fn add_prediction(&mut self, step: &str, predicted: StepPrediction) {
        self.possible = predict::worse(self.possible, predicted.possible);
        for line in predicted.findings {
            self.problems
                .push(format!("\u{201c}{step}\u{201d}: {line}"));
        }
    }

    /// Says what the findings mean for the run.
    fn exit(&self, refusal: Option<&Refusal>) -> Exit {
        if let Some(why) = refusal.and_then(|refusal| refusal.why.lines().next()) {
            tell!("firstlight: the run would be refused before its first change: {why}");
        }
        match (refusal.map(|refusal| refusal.exit), self.possible) {
            _ if self.has_wrong_answer => {
                tell!("firstlight: the run would end at a question: the page says what goes on");
                Exit::MissingAnswer
            }
            (Some(Exit::Unknown), Finding::Fails) => Exit::Unhealthy,
            (Some(exit), _) => exit,
            (None, Finding::Holds) => Exit::Done,
            (None, Finding::Fails) => {
                tell!("firstlight: some actions would fail: fix them before the run");
                Exit::Unhealthy
            }
            (None, Finding::Unknown) => {
                tell!("firstlight: it is unknown whether all actions would work");
                Exit::Unknown
            }
        }
    }
}

/// Outputs of checks, for later steps.
type CheckOutputs = Vec<(HostName, Kind, Value)>;

/// Predicts the actions of a step after those before it. Some checks really run, and their outputs are returned.
async fn predict_step(
    env: &Environment,
    preview: &Preview<'_>,
    walk: &Walk<'_>,
    step: &Step,
    need: Need,
    earlier: &mut EarlierActions,
) -> (StepPrediction, CheckOutputs) {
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
                return preview
                    .predict_within(host, kind, &state.hosts_meant_by(kind), earlier, timeout)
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
