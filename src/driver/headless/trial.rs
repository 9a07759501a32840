//! Runs a session up to its first change, for a dry run. It has no journal and no lock, and starts only what reads.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use tokio::{
    task::JoinSet,
    time::{sleep, timeout},
};

use super::{
    AnswersDriver, AnswersFile, DriverMove, drive::describe_block, validate::foreseen_end,
};
use crate::exit::Exit;
use actions::{Environment, Sink, StopSignal, kinds::Wait};
use engine::system_clock;
use runbook::model::{Danger, Gate, Step, StepId};
use session::{
    ActionRequest, Cause, CloseReason, Command, Effect, Event, Finding, GateObservation, Outcome,
    OutputStore, RenderContext, Report, RowStatus, State, StepRow, StepStatus, decide,
};

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// A gate that has not passed for this long will not pass on a site that stays as it is.
const PATIENCE_MS: u64 = 4_000;
/// A gate with more time than this is meant to wait for something.
const CHECK_LIMIT_MS: u64 = 60_000;

/// What a run would find before its first change.
pub struct Trial {
    pub state: State,
    /// The step that is next, or that the run would not get past. The steps before it have really run.
    pub next: Option<StepId>,
    pub refusal: Option<Refusal>,
    found: BTreeMap<StepId, Vec<String>>,
    /// What the last action of each step has reported.
    reports: BTreeMap<StepId, Report>,
}

/// Why the run would end.
pub struct Refusal {
    /// The exit code of the dry run.
    pub exit: Exit,
    pub why: String,
}

impl Refusal {
    fn new(is_unknown: bool, why: String) -> Self {
        let exit = if is_unknown {
            Exit::Unknown
        } else {
            Exit::Unhealthy
        };
        Self { exit, why }
    }
}

impl Trial {
    pub async fn run(env: Environment, state: State, answers: &AnswersFile) -> Self {
        let mut driver = AnswersDriver::new(answers, &state);
        let mut trial = Self {
            state,
            next: None,
            refusal: None,
            found: BTreeMap::new(),
            reports: BTreeMap::new(),
        };
        let (env, mut running) = (Arc::new(env), JoinSet::new());
        while !trial.is_blocked(answers) {
            let (command, is_answer) = match driver.next_move(&trial.state, system_clock()) {
                DriverMove::Send(command) => (command, true),
                DriverMove::SendAfter(pause, command) => {
                    sleep(pause).await;
                    (command, false)
                }
                DriverMove::Wait if running.is_empty() => {
                    sleep(POLL_INTERVAL).await;
                    continue;
                }
                DriverMove::Wait => match timeout(POLL_INTERVAL, running.join_next()).await {
                    Ok(Some(Ok(result))) => (result, false),
                    Ok(Some(Err(error))) => {
                        trial.end(Some(Refusal::new(
                            true,
                            format!("a defect of firstlight interrupted a check: {error}"),
                        )));
                        break;
                    }
                    _ => continue,
                },
                DriverMove::End(Exit::MissingAnswer, _)
                    if answers.is_preview && trial.awaits_text() =>
                {
                    trial.end(None);
                    break;
                }
                DriverMove::End(exit, why) => {
                    trial.give_up(exit, why);
                    break;
                }
            };
            trial.note_result(&command);
            let decision = match decide(&trial.state, system_clock(), &command) {
                Ok(decision) => decision,
                Err(refusal) if is_answer => {
                    trial.give_up(Exit::MissingAnswer, refusal.to_string());
                    break;
                }
                Err(_) => continue,
            };
            trial.state = decision.next;
            trial.note_early_end(&decision.events);
            if let Some(step) = trial.first_untried(&decision.events) {
                trial.look_behind(&step, answers);
                trial
                    .stop_before(&env, step, &decision.effects, answers)
                    .await;
                break;
            }
            for effect in decision.effects {
                start(&env, effect, &mut running);
            }
        }
        trial
    }

    /// Describes a step that has really run.
    pub fn lines(&self, id: &StepId) -> Vec<String> {
        let Some(step) = self.state.step(id) else {
            return Vec::new();
        };
        match &step.status {
            StepStatus::Closed(CloseReason::NotNeeded { why }) => {
                return vec![format!("not needed: {why}")];
            }
            StepStatus::Closed(CloseReason::Skipped { reason }) => {
                return vec![format!("skipped by the answers file: {reason}")];
            }
            _ => {}
        }
        let mut lines = self.found.get(id).cloned().unwrap_or_default();
        for row in &step.rows {
            for gate in &row.gates {
                let seen = gate.observation.iter();
                lines.extend(seen.map(|seen| {
                    format!(
                        "{}: would check ({}); now: {}",
                        row.host, gate.rendered.say, seen.message
                    )
                }));
            }
        }
        lines
    }

    pub fn report(&self, id: &StepId) -> Option<&Report> {
        self.reports.get(id)
    }

    /// The warning of a step that has really run.
    pub fn warning(&self, id: &StepId) -> Option<String> {
        if !self.state.step(id)?.is_done() {
            return None;
        }
        let warning = self.state.runbook_step(id)?.warning.as_ref();
        let warning = RenderContext::local(&self.state).render_if_known(warning)?;
        Some(text::clean::line(warning).to_string())
    }

    fn note_result(&mut self, command: &Command) {
        if let Command::Finished { attempt, outcome } = command
            && let Some(open) = self.state.attempts.get(attempt)
        {
            let (seen, details) = match outcome {
                Outcome::Done(report) => (&report.seen, &report.details[..]),
                Outcome::Refused { why, .. }
                | Outcome::Failed { why, .. }
                | Outcome::InDoubt { why }
                | Outcome::Cancelled { why } => (why, &[][..]),
            };
            if let Outcome::Done(report) = outcome {
                self.reports.insert(open.step.clone(), report.clone());
            }
            let lines = self.found.entry(open.step.clone()).or_default();
            lines.push(format!(
                "{}: would check ({}); now: {seen}",
                open.host,
                open.kind.name()
            ));
            let details = details.iter().filter(|line| !seen.contains(line.as_str()));
            lines.extend(details.map(|line| format!("    {line}")));
        }
    }

    fn note_early_end(&mut self, events: &[Event]) {
        for event in events {
            if let Event::EndedEarly { step, outcome } = event {
                self.found
                    .entry(step.clone())
                    .or_default()
                    .push(format!("would end here: {outcome}"));
                let end = self
                    .state
                    .runbook_step(step)
                    .and_then(|model| model.ends.as_ref());
                if end.is_some_and(|end| end.refusal) {
                    self.refusal = Some(Refusal::new(false, outcome.clone()));
                }
            }
        }
    }

    /// Returns the step that these events begin, if a dry run may only predict it.
    fn first_untried(&self, events: &[Event]) -> Option<StepId> {
        events.iter().find_map(|event| {
            let (Event::StepReady { step }
            | Event::Confirmed { step, .. }
            | Event::StepStarted { step, .. }) = event
            else {
                return None;
            };
            let (phase, model) = self.state.phase_and_step(step)?;
            // A change gets its answers first, because the run may refuse them.
            let begins = !matches!(event, Event::StepReady { .. });
            let is_untried = phase.always
                || phase.serves
                || !model.is_for_cluster()
                || begins && model.danger > Danger::Reads;
            is_untried.then(|| step.clone())
        })
    }

    /// A team's step ends the trial, so it never gets to the step before which a run looks ahead.
    fn look_behind(&mut self, step: &StepId, answers: &AnswersFile) {
        if self.refusal.is_some()
            || self
                .state
                .runbook_step(step)
                .is_some_and(Step::is_for_cluster)
        {
            return;
        }
        self.refusal = foreseen_end(&self.state, answers).map(|why| Refusal {
            exit: Exit::MissingAnswer,
            why,
        });
    }

    /// Ends before a step. The guards of its first actions only read, so they still run.
    async fn stop_before(
        &mut self,
        env: &Environment,
        step: StepId,
        effects: &[Effect],
        answers: &AnswersFile,
    ) {
        let model = self.state.runbook_step(&step);
        for effect in effects {
            if let Effect::Attempt(request) = effect
                && let Some(model) = model.filter(|model| model.is_for_cluster())
                && request.step == step
                && let Some(Outcome::Refused {
                    why, unknown_guard, ..
                }) = actions::refusal_by_guards(env, request).await
            {
                self.refusal = Some(Refusal::new(
                    unknown_guard.is_some(),
                    answers.describe_stop(model, &format!(" on {}: {why}", request.host), ""),
                ));
                break;
            }
        }
        self.next = Some(step);
    }

    /// Ends at a gate that does not pass. A run would only wait longer.
    fn is_blocked(&mut self, answers: &AnswersFile) -> bool {
        let Some(step) = self.state.current_step() else {
            return false;
        };
        let Some(model) = self.state.runbook_step(&step.id) else {
            return false;
        };
        let now = system_clock();
        let mut stuck: Vec<(&Gate, &GateObservation)> = Vec::new();
        for row in step
            .rows
            .iter()
            .filter(|row| matches!(row.status, RowStatus::Verifying { .. }))
        {
            for (gate, state) in model.gates.iter().zip(&row.gates) {
                let is_accepted = state.override_reason.is_some()
                    || gate.allows_override()
                        && gate.within_ms <= CHECK_LIMIT_MS
                        && answers.override_reason(&step.id, state).is_some();
                if let Some(seen) = &state.observation
                    && seen.finding != Finding::Holds
                    && seen.checked_at.since(seen.since) >= PATIENCE_MS.min(gate.within_ms)
                    && !is_accepted
                {
                    stuck.push((gate, seen));
                }
            }
        }
        if stuck.is_empty() {
            return false;
        }
        stuck.retain(|(gate, _)| gate.within_ms <= CHECK_LIMIT_MS);
        let is_unknown = stuck
            .iter()
            .all(|(_, seen)| seen.finding == Finding::Unknown);
        let refusal = (!stuck.is_empty())
            .then(|| Refusal::new(is_unknown, describe_block(&self.state, model, answers, now)));
        self.end(refusal);
        true
    }

    /// True at a question that only a person or a file can answer.
    fn awaits_text(&self) -> bool {
        let state = &self.state;
        let of_step = state
            .current_step()
            .and_then(|step| state.runbook_step(&step.id));
        let inputs = state
            .runbook()
            .inputs
            .iter()
            .chain(of_step.into_iter().flat_map(|step| &step.inputs));
        let open = state.open_inputs(inputs);
        open.iter()
            .any(|open| open.is_required && !open.input.kind.has_list())
    }

    fn give_up(&mut self, exit: Exit, why: String) {
        let rows = self
            .state
            .current_step()
            .into_iter()
            .flat_map(|step| &step.rows);
        let is_unknown = rows
            .filter_map(StepRow::stop_cause)
            .any(Cause::leaves_unknown);
        let refusal = match exit {
            _ if self.state.is_over() => None,
            Exit::MissingAnswer => Some(Refusal { exit, why }),
            _ => Some(Refusal::new(is_unknown, why)),
        };
        self.end(refusal);
    }

    fn end(&mut self, refusal: Option<Refusal>) {
        let mut steps = self.state.steps.iter();
        self.next = steps
            .find(|step| !step.is_closed())
            .map(|step| step.id.clone());
        self.refusal = self.refusal.take().or(refusal);
    }
}

fn start(env: &Arc<Environment>, effect: Effect, running: &mut JoinSet<Command>) {
    let env = Arc::clone(env);
    match effect {
        Effect::Check(request) => {
            running.spawn(async move {
                sleep(Duration::from_millis(request.delay_ms)).await;
                let report = actions::check(&env, &request).await;
                Command::Checked {
                    purpose: request.purpose,
                    report,
                }
            });
        }
        Effect::Attempt(request) => {
            running.spawn(async move {
                let outcome = read(&env, &request).await;
                Command::Finished {
                    attempt: request.attempt,
                    outcome,
                }
            });
        }
        Effect::Reattach(_) | Effect::Interrupt(_) => {}
    }
}

async fn read(env: &Environment, request: &ActionRequest) -> Outcome {
    if !request.kind.is_read_only() {
        return Outcome::refused("a dry run changes nothing");
    }
    if request.kind.get::<Wait>().is_some() {
        return Outcome::Done(Report::passes(format!("would {}", request.kind.describe())));
    }
    let sink = Sink::new(
        request.attempt,
        request.host.clone(),
        OutputStore::default(),
        env.secrets.clone(),
        None,
    );
    let (_stopper, stop) = StopSignal::pair();
    actions::attempt(env, request, &sink, &stop).await
}
