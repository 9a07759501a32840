//! `run` and `run --dry-run`: a session without a terminal, with an answers file.

use std::{
    cell::RefCell, os::unix::fs::PermissionsExt as _, path::Path, sync::Arc, time::Duration,
};

use anyhow::{Context as _, ensure};
use serde_json::Value;

use super::{
    args::EndsWith,
    cluster_identity::may_be_same,
    cluster_locks::UnfinishedPolicy,
    connect,
    corrected_inventory::with_inventory,
    locate::{self, RunbookSource},
    output::print,
    practice_session::with_its_cluster,
    predict,
    resume_from::{From, take_over},
    session::{Front, Ready, open, reopen, serve},
    sessions::{left_changes, load},
};
use crate::{
    exit::Exit,
    headless::{Answers, Gaps, PlanBinding, SecretPlace, form, gaps, load_answers, too_late},
};
use actions::{
    Secrets, World, keep_memory_private,
    kinds::{Typed, typed},
    look, predict_within,
};
use engine::{journal::Sessions, system_clock};
use runbook::{
    Mode,
    inventory::Inventory,
    kind::Kind,
    model::{HostName, Input, InputId, InputKind, Step},
    plan::{Known, plan},
};
use session::{
    Answer, AttemptId, Command, Context, Event, Finding, Given, Known as Outputs, Look, Opened,
    Prediction, Purpose, State, decide, kept_answer,
};

/// Permissions of everybody but the file's owner.
const OTHERS: u32 = 0o077;

/// Options of `run`.
pub struct RunOptions<'a> {
    /// The runbook's name or path.
    pub runbook: &'a str,
    /// The cluster's name, or the path of its inventory.
    pub cluster: &'a str,
    /// The answers file.
    pub answers: &'a Path,
    /// Print events as lines of JSON.
    pub json: bool,
    /// Start although an unfinished session left changes on the cluster.
    pub beside: bool,
}

/// Runs a new session.
pub fn run(asked: &RunOptions<'_>) -> anyhow::Result<Exit> {
    let answers = read_answers(asked.answers)?;
    let found = locate::runbook(asked.runbook)?;
    let (name, inventory) = locate::inventory(asked.cluster)?;
    check_binding(&answers, &found, &name, &inventory)?;
    check_gaps(
        &initial_state(&found, &name, inventory.clone(), answers.mode)?,
        &answers,
    )?;
    let sessions = locate::sessions()?;
    if !asked.beside {
        refuse_second_session(&sessions, &inventory)?;
    }
    let policy = if asked.beside {
        UnfinishedPolicy::AllowAll
    } else {
        UnfinishedPolicy::AllowUnchanged
    };
    let ready = open(&sessions, &found, &name, inventory, answers.mode, policy)?;
    walk(&sessions, ready, answers, asked.json)
}

/// Continues an unfinished session.
pub fn resume(
    id: &str,
    inventory: Option<&str>,
    answers: &Path,
    json: bool,
) -> anyhow::Result<Exit> {
    let answers = read_answers(answers)?;
    let sessions = locate::sessions()?;
    let ready = with_inventory(
        &sessions,
        reopen(&sessions, &sessions.resolve_to_resume(id)?)?,
        inventory,
    )?;
    go_on(&sessions, ready, answers, json)
}

/// Takes over a session whose machine is lost, and continues it.
pub fn resume_from(from: &From<'_>, answers: &Path, json: bool) -> anyhow::Result<Exit> {
    let answers = read_answers(answers)?;
    let sessions = locate::sessions()?;
    let ready = take_over(&sessions, from)?;
    go_on(&sessions, ready, answers, json)
}

fn go_on(sessions: &Sessions, ready: Ready, answers: Answers, json: bool) -> anyhow::Result<Exit> {
    let opened = &ready.state.session.opened;
    let found = RunbookSource {
        name: opened.runbook_name.clone(),
        bytes: opened.runbook.clone().into_bytes(),
    };
    check_binding(&answers, &found, &opened.inventory_name, &opened.inventory)?;
    check_gaps(&ready.state, &answers)?;
    for what in too_late(&ready.state, &answers) {
        tell!("firstlight: {what}");
    }
    with_its_cluster(ready, |ready| walk(sessions, ready, answers, json))
}

/// Runs a session with answers, and prints the place of its record.
pub fn walk(
    sessions: &Sessions,
    ready: Ready,
    answers: Answers,
    json: bool,
) -> anyhow::Result<Exit> {
    let dir = sessions.dir(&ready.id)?;
    let id = ready.id.clone();
    let exit = serve(
        sessions,
        ready,
        Front::Headless {
            answers: Box::new(answers),
            json,
        },
    )?;
    tell!("session: {id} in {}", dir.path().display());
    tell!("report:  {}", super::write_report::places(&dir));
    Ok(exit)
}

/// Reads an answers file.
pub fn read_answers(path: &Path) -> anyhow::Result<Answers> {
    let bytes =
        std::fs::read(path).with_context(|| format!("reading the answers {}", path.display()))?;
    let answers = load_answers(&path.display().to_string(), &bytes).map_err(anyhow::Error::new)?;
    // Now, because a session would have to wait for a missing one.
    secrets_of(&answers)?;
    Ok(answers)
}

/// Reads the secrets that the answers file names.
pub(super) fn secrets_of(answers: &Answers) -> anyhow::Result<Vec<(InputId, String)>> {
    keep_memory_private();
    let mut secrets = Vec::new();
    for (input, place) in &answers.secrets {
        let secret = read_secret(place)
            .map_err(|error| does_not_fit(format!("the secret `{input}`: {error:#}")))?;
        secrets.push((input.clone(), secret));
    }
    Ok(secrets)
}

fn read_secret(place: &SecretPlace) -> anyhow::Result<String> {
    let secret = match place {
        SecretPlace::Env(name) => {
            std::env::var(name).with_context(|| format!("the environment variable {name}"))?
        }
        SecretPlace::File(path) => {
            let mode = std::fs::metadata(path)
                .with_context(|| format!("reading {path}"))?
                .permissions()
                .mode();
            ensure!(
                mode & OTHERS == 0,
                "other users can read {path}: chmod 600 {path}"
            );
            let text = std::fs::read_to_string(path).with_context(|| format!("reading {path}"))?;
            text.lines().next().unwrap_or_default().to_owned()
        }
    };
    ensure!(!secret.is_empty(), "it is empty");
    Ok(secret)
}

/// Typed confirmations count only for the plan that they were written for.
fn check_binding(
    answers: &Answers,
    found: &RunbookSource,
    inventory_name: &str,
    inventory: &Inventory,
) -> anyhow::Result<()> {
    let runbook = locate::checked(found, inventory_name, inventory)?;
    if runbook.id != answers.runbook {
        return Err(does_not_fit(format!(
            "the answers are for the runbook {}, not for {}",
            answers.runbook, runbook.id
        )));
    }
    match &answers.plan {
        PlanBinding::Practice if inventory.practice => Ok(()),
        PlanBinding::Practice => Err(does_not_fit(format!(
            "the answers are for a practice cluster, and {} is a real one. Write the digest that `firstlight plan --digest` \
             prints into `plan:`",
            inventory.cluster
        ))),
        PlanBinding::Digest(digest) => {
            // A plan of no mode has what is done in either.
            let [plan, of_any_mode] = [Some(answers.mode), None].map(|mode| {
                let known = Known {
                    mode,
                    ..Known::default()
                };
                plan(&runbook, Some(inventory), &known)
            });
            if plan.digest() == digest || of_any_mode.digest() == digest {
                return Ok(());
            }
            Err(does_not_fit(format!(
                "the answers are for another plan ({digest}). Read the new plan with `firstlight plan {} --cluster \
                 {inventory_name} --mode {}`, and then write `plan: {}`",
                found.name,
                answers.mode.word(),
                plan.digest()
            )))
        }
    }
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
fn store_outputs(state: &mut State, step: &Step, found: Vec<(HostName, Kind, Value)>) {
    for (host, kind, outputs) in found
        .into_iter()
        .filter(|(_, _, outputs)| !outputs.is_null())
    {
        let action = step.actions.iter().find(|action| {
            Context::new(state, &host)
                .kind(&action.kind)
                .is_ok_and(|own| own == kind)
        });
        if let Some(register) = action.and_then(|action| action.register.clone()) {
            Arc::make_mut(
                Arc::make_mut(&mut state.outputs)
                    .entry(register)
                    .or_default(),
            )
            .insert(host, outputs);
        }
    }
}

/// Refuses answers that are incomplete before anything begins.
fn check_gaps(state: &State, answers: &Answers) -> anyhow::Result<()> {
    let Gaps { certain, possible } = gaps(state, answers);
    for what in possible {
        tell!("firstlight: warning: the session stops if this is asked: {what}");
    }
    if certain.is_empty() {
        return Ok(());
    }
    Err(does_not_fit(format!(
        "nothing was started, because answers are missing or do not fit:\n  {}",
        certain.join("\n  ")
    )))
}

/// Refuses if an unfinished session of this user left changes on the same cluster. A second one would take the changed
/// state for the original, and restore that in the end.
fn refuse_second_session(sessions: &Sessions, inventory: &Inventory) -> anyhow::Result<()> {
    for one in sessions.unfinished(usize::MAX)? {
        let (id, over) = (one.id, &one.opened.inventory);
        if (&over.cluster, over.practice) != (&inventory.cluster, inventory.practice)
            || !may_be_same(over, inventory)
        {
            continue;
        }
        let state = match load(sessions.root(), &id) {
            Ok((_, state)) => state,
            Err(error) => {
                tell!(
                    "firstlight: warning: it is unknown whether session {id} left changes on this cluster: {error}"
                );
                continue;
            }
        };
        // Practice clusters share a name.
        let another = inventory.practice && state.inventory() != inventory;
        if let Some(left) = left_changes(&state).filter(|_| !another) {
            return Err(does_not_fit(format!(
                "session {id} on {} is not finished: {left}. Continue it with `firstlight resume {id}`. `--beside` starts \
                 another one anyway, but it regards the changed state as the original",
                inventory.cluster
            )));
        }
    }
    Ok(())
}

fn does_not_fit(why: String) -> anyhow::Error {
    EndsWith::new(Exit::MissingAnswer, why).into()
}

/// Predicts every action and changes nothing.
pub fn dry_run(asked: &RunOptions<'_>) -> anyhow::Result<Exit> {
    let answers = read_answers(asked.answers)?;
    let found = locate::runbook(asked.runbook)?;
    let (name, inventory) = locate::inventory(asked.cluster)?;
    locate::usable(&locate::loaded(&found)?, &name, &inventory, answers.mode)?;
    if let Err(why) = check_binding(&answers, &found, &name, &inventory) {
        tell!("firstlight: warning: without --dry-run, this would be refused: {why}");
    }
    let mut state = initial_state(&found, &name, inventory.clone(), answers.mode)?;
    check_gaps(&state, &answers)?;
    let kept = state
        .runbook()
        .inputs()
        .filter(|(_, input)| !is_pick(input))
        .filter_map(|(_, input)| {
            let text = answers.inputs.get(&input.id)?;
            kept_answer(&input.kind, text)
                .ok()
                .map(|text| (input.id.clone(), Some(Answer::Text(text))))
        });
    for (input, answer) in kept.collect::<Vec<_>>() {
        state.apply(system_clock(), &Event::Answered { input, answer })?;
    }
    for (host, reason) in &answers.leave_out {
        state.apply(
            system_clock(),
            &Event::HostLeftOut {
                host: host.clone(),
                reason: reason.clone(),
            },
        )?;
    }
    let secrets = Secrets::default();
    for (input, secret) in secrets_of(&answers)? {
        secrets.put(input.clone(), secret);
        state.apply(
            system_clock(),
            &Event::Answered {
                input,
                answer: Some(Answer::Secret),
            },
        )?;
    }
    let runtime = crate::cli::runtime()?;
    let hosts = connect::hosts(&inventory)?;
    let world = World::over(Arc::new(inventory), secrets, hosts.clone());
    print(&format!(
        "DRY RUN of {}: nothing is changed.\n",
        state.runbook().title
    ))?;
    let mut before = predict::Before::new();
    let (mut exit, mut possible, mut ended) = (Exit::Done, Finding::Holds, false);
    let runbook = state.runbook().clone();
    for (phase, step) in runbook.steps() {
        print(&format!(
            "\n{} / {} [{:?}]\n",
            phase.title, step.title, step.danger
        ))?;
        if let Some(why) = answers.skip.get(&step.id) {
            print(&format!("  skipped by the answers file: {why}\n"))?;
            continue;
        }
        if !pick(&mut state, step, &answers)? {
            exit = Exit::MissingAnswer;
        }
        let found = RefCell::new(Vec::new());
        let foreseen = runtime.block_on(predict::step(
            &state,
            step,
            &mut before,
            async |host, kind, before| {
                predict_action(
                    &world,
                    &state,
                    (host, kind),
                    before,
                    (Duration::from_millis(step.timeout_ms), &found),
                )
                .await
            },
        ));
        for line in foreseen.lines {
            print(&format!("  {line}\n"))?;
        }
        // Steps after an early end are shown, but do not count.
        if !ended && (possible == Finding::Holds || foreseen.possible == Finding::Fails) {
            possible = foreseen.possible;
        }
        store_outputs(&mut state, step, found.into_inner());
        ended |= step
            .ends
            .as_ref()
            .is_some_and(|end| Context::here(&state).applies(&end.when).unwrap_or(false));
    }
    connect::close(&hosts)?;
    Ok(match possible {
        _ if exit != Exit::Done => exit,
        Finding::Holds => exit,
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
    let mut fits = true;
    for input in step.inputs.iter().filter(|input| is_pick(input)) {
        let Some(text) = answers.inputs.get(&input.id) else {
            continue;
        };
        if Context::here(state).choices(input).is_empty() {
            continue;
        }
        let given = Given::Pick(text.clone());
        match decide(
            state,
            system_clock(),
            &Command::Answer {
                input: input.id.clone(),
                given,
            },
        ) {
            Ok(decision) => *state = decision.next,
            Err(why) => {
                print(&format!("  REFUSED: {why}\n"))?;
                fits = false;
            }
        }
    }
    Ok(fits)
}

fn is_pick(input: &Input) -> bool {
    matches!(input.kind, InputKind::Pick { .. })
}

/// Outputs of checks, for later steps.
type Found = RefCell<Vec<(HostName, Kind, Value)>>;

/// Predicts one action after those before it. Some checks really run, and their outputs are kept for later steps.
async fn predict_action(
    world: &World,
    state: &State,
    (host, kind): (&HostName, &Kind),
    before: &predict::Before,
    (within, found): (Duration, &Found),
) -> Prediction {
    if !passes_outputs_on(kind) {
        return predict_within(world, host, kind, &Outputs::new(), before, within).await;
    }
    let known = state
        .outputs
        .iter()
        .map(|(register, hosts)| (register.clone(), (**hosts).clone()))
        .collect();
    let purpose = Purpose::Happened {
        attempt: AttemptId(0),
    };
    let timeout_ms = u64::try_from(within.as_millis()).unwrap_or(u64::MAX);
    let asked = Look {
        purpose,
        host: host.clone(),
        kind: kind.clone(),
        known,
        after_ms: 0,
        timeout_ms,
    };
    let report = look(world, &asked).await;
    let would = format!("would check ({}); now: {}", kind.name(), report.seen);
    found
        .borrow_mut()
        .push((host.clone(), kind.clone(), report.outputs));
    Prediction::new(report.finding, would).with(report.details)
}

/// Returns an answers file for a plan, to be filled in.
pub fn print_form(runbook: &str, cluster: &str, mode: Mode) -> anyhow::Result<String> {
    let found = locate::runbook(runbook)?;
    let (name, inventory) = locate::inventory(cluster)?;
    let runbook = locate::checked(&found, &name, &inventory)?;
    let plan = plan(
        &runbook,
        Some(&inventory),
        &Known {
            mode: Some(mode),
            ..Known::default()
        },
    );
    Ok(form(
        &initial_state(&found, &name, inventory, mode)?,
        plan.digest(),
    ))
}

/// Returns the state of a session at its beginning, without a record on the disk.
fn initial_state(
    found: &RunbookSource,
    inventory_name: &str,
    inventory: Inventory,
    mode: Mode,
) -> anyhow::Result<State> {
    let opened = Opened {
        session: "dry-run".to_owned(),
        mode,
        operator: locate::operator(),
        machine: locate::machine(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        runbook_name: found.name.clone(),
        runbook: String::from_utf8(found.bytes.clone())?,
        runbook_sha256: String::new(),
        inventory_name: inventory_name.to_owned(),
        inventory,
    };
    Ok(State::open(opened, system_clock())?)
}

pub fn parse_mode(text: &str) -> Result<Mode, String> {
    match text {
        "recovery" => Ok(Mode::Recovery),
        "training" => Ok(Mode::Training),
        _ => Err("the mode is recovery or training".to_owned()),
    }
}
