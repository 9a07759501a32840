//! Drives a session without a person: takes each answer from the file, and ends if one is missing.

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use super::{
    AnswersFile,
    answers::WAIT_DEFAULT,
    validate::{
        describe_unticked, foreseen_end, is_different, recorded_answer, why_limit_is_missing,
    },
};
use crate::exit::Exit;
use engine::{EngineHandle, WriteAccess, system_clock};
use runbook::model::{ChecklistItem, Confirm, Danger, Gate, HostName, Input, Step, StepId, Target};
use session::{
    AttemptId, Availability, Cause, Command, EndReason, Event, GateState, GivenAnswer, OpenInput,
    Question, RenderContext, RowStatus, SessionLifecycle, State, StepQuestion, StepRow, StepState,
    StepStatus, block_reasons, row_gates,
};
use text::{
    compose::{JoinExt as _, text_if},
    units::Stamp,
};

/// How often the state is read if nothing changes, because checks can run out of time.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Time for a service to settle before a failed action runs again.
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// Time that almost every check needs.
const CHECK_GRACE: Duration = Duration::from_secs(10);

/// How often Firstlight checks whether an action has happened before it needs a person.
const DOUBT_CHECKS_MAX: u32 = 5;

/// A step and one of its hosts.
type RowKey = (StepId, HostName);

/// The commands that were already tried.
#[derive(Default)]
struct RetryState {
    /// Steps and hosts that an earlier process left stopped or waiting. A resume tries each of them once more.
    inherited: Option<BTreeSet<RowKey>>,
    /// Steps and hosts whose action had no result when the session was resumed. If it did not happen, it runs now.
    interrupted: BTreeSet<RowKey>,
    retries: BTreeMap<RowKey, u32>,
    doubt_checks: BTreeMap<AttemptId, u32>,
    /// Steps and hosts whose service was ended with SIGKILL.
    killed: BTreeSet<RowKey>,
    /// When the checks of a host started, and when this process first saw them fail.
    waits: BTreeMap<RowKey, (Stamp, Stamp)>,
}

impl RetryState {
    fn is_inherited(&self, key: &RowKey) -> bool {
        self.inherited
            .as_ref()
            .is_some_and(|left| left.contains(key))
    }

    /// Counts another try on a host; false if there are none left.
    fn consume_retry(&mut self, state: &State, key: &RowKey, answers: &AnswersFile) -> bool {
        let was_left = self.is_inherited(key) || self.interrupted.contains(key);
        let max = answers
            .retries
            .saturating_add(count_reopened_before(state, &key.0))
            .saturating_add(u32::from(state.prevents_restart(&key.0)))
            .saturating_add(u32::from(was_left));
        let count = self.retries.entry(key.clone()).or_default();
        *count = count.saturating_add(1);
        *count <= max
    }
}

/// What the answers file says to do next.
#[derive(Debug)]
pub enum DriverMove {
    Send(Command),
    /// Send it after a pause, unless the session has moved on by then.
    SendAfter(Duration, Command),
    Wait,
    End(Exit, String),
}

/// Reads the next move from an answers file. It has no clock, and does no I/O.
pub struct AnswersDriver<'a> {
    answers: Cow<'a, AnswersFile>,
    written: &'a AnswersFile,
    /// The order of turns that `answers` fits.
    last_hosts: std::collections::BTreeMap<u64, HostName>,
    tried: RetryState,
    blocked_since: Option<Stamp>,
}

impl<'a> AnswersDriver<'a> {
    /// For a session that starts or resumes in this state.
    pub fn new(answers: &'a AnswersFile, state: &State) -> Self {
        let is_open = |status: &RowStatus| {
            matches!(
                status,
                RowStatus::Running { .. } | RowStatus::InDoubt { .. }
            )
        };
        Self {
            answers: answers.for_session(state),
            written: answers,
            last_hosts: state.last_hosts.clone(),
            blocked_since: None,
            tried: RetryState {
                interrupted: rows_where(state, is_open),
                ..RetryState::default()
            },
        }
    }

    pub fn next_move(&mut self, state: &State, now: Stamp) -> DriverMove {
        if self.last_hosts != state.last_hosts {
            self.last_hosts.clone_from(&state.last_hosts);
            self.answers = self.written.for_session(state);
        }
        let answers = &*self.answers;
        if let SessionLifecycle::Ended { outcome, .. } = &state.lifecycle {
            DriverMove::End(final_exit(state), outcome.clone())
        } else if let Some(next) = state_limit(state, answers) {
            next
        } else if let Some(next) = answers.planned_abort(state) {
            next
        } else if let Some(next) = exclude_dead(state, answers) {
            next
        } else if let Some(Question::Begin {
            consequences,
            inputs,
        }) = state.question()
        {
            next_before_begin(state, &consequences, &inputs, answers)
        } else {
            self.returned_host(state, now)
                .or_else(|| next_in_step(state, &self.answers, now, &mut self.tried))
                .unwrap_or(DriverMove::Wait)
        }
    }

    /// Ends the run if the service of an excluded host blocks the step for longer than the file allows.
    fn returned_host(&mut self, state: &State, now: Stamp) -> Option<DriverMove> {
        let warning = state
            .returned_host_warning()
            .filter(|_| state.unwanted_service().is_some());
        self.blocked_since = warning.as_ref().map(|_| self.blocked_since.unwrap_or(now));
        let waited = Duration::from_millis(now.since(self.blocked_since?));
        (waited > self.answers.wait.unwrap_or(WAIT_DEFAULT))
            .then_some(DriverMove::End(Exit::Blocked, warning?))
    }
}

/// Runs a session until it is over or an answer is missing, and returns the exit code with its reason. `on_event` gets each
/// event with its number and time, and the state after it.
pub async fn drive(
    mut handle: EngineHandle,
    answers: &AnswersFile,
    mut on_event: impl FnMut(&(u64, Stamp, Event), &State),
) -> (Exit, String) {
    let mut events = handle.events.subscribe();
    let initial = handle.snapshots.borrow().state.clone();
    let mut driver = AnswersDriver::new(answers, &initial);
    loop {
        while let Ok(entry) = events.try_recv() {
            let state = handle.snapshots.borrow().state.clone();
            on_event(&entry, &state);
        }
        let snapshot = handle.snapshots.borrow_and_update().clone();
        if let Some(why) = snapshot.access.why_read_only().map(str::to_owned) {
            return (Exit::Journal, why);
        }
        match driver.next_move(&snapshot.state, system_clock()) {
            DriverMove::End(exit, why) => return (exit, why),
            DriverMove::Wait => {
                drop(tokio::time::timeout(POLL_INTERVAL, handle.snapshots.changed()).await);
            }
            DriverMove::Send(command) => {
                let what = command_name(&command);
                if let (Command::Abandon { .. }, Some(hook)) = (&command, &answers.before_abort) {
                    hook.0();
                }
                // If the journal has failed, the next round says so.
                if let Err(refusal) = handle.send(command).await
                    && handle.snapshots.borrow().access == WriteAccess::Writable
                {
                    return (Exit::MissingAnswer, format!("{what}: {refusal}"));
                }
            }
            DriverMove::SendAfter(pause, command) => send_after(&handle, pause, command).await,
        }
    }
}

/// Sends a command after a pause, unless the session has moved on in that time. A refusal is no problem: the next
/// round reads the new state.
async fn send_after(handle: &EngineHandle, pause: Duration, command: Command) {
    let mut snapshots = handle.snapshots.clone();
    let overtaken = snapshots.wait_for(|snapshot| match &command {
        Command::CheckAgain { attempt } => snapshot
            .state
            .attempts
            .get(attempt)
            .is_none_or(|open| open.doubt.is_none()),
        _ => false,
    });
    if tokio::time::timeout(pause, overtaken).await.is_err() {
        drop(handle.send(command).await);
    }
}

fn command_name(command: &Command) -> String {
    match command {
        Command::Run { step, .. } => format!("step {step}"),
        Command::Answer { input, .. } => format!("input {input}"),
        Command::Acknowledge { item, .. } => format!("consequence {item}"),
        Command::Skip { step, .. } => format!("skipping step {step}"),
        Command::GoBack { step, .. } => format!("going back to step {step}"),
        Command::Retry { step, host } => format!("running step {step} on {host} again"),
        Command::ExcludeHost { host, .. } => format!("excluding {host}"),
        Command::Override { step, .. } => format!("overriding a check of step {step}"),
        _ => "the session".to_owned(),
    }
}

fn missing_answer(message: String) -> DriverMove {
    DriverMove::End(Exit::MissingAnswer, message)
}

fn send_answer(input: &Input, given: GivenAnswer) -> DriverMove {
    DriverMove::Send(Command::Answer {
        input: input.id.clone(),
        given,
    })
}

/// The exit code of a finished session. If the cluster is down, that decides.
pub fn final_exit(state: &State) -> Exit {
    if let Some(health) = state.cluster_health() {
        match health.availability {
            Availability::Down => return Exit::NotServing,
            Availability::Unknown => return Exit::Unknown,
            _ if !health.unchecked.is_empty() => return Exit::Unknown,
            Availability::Degraded => return Exit::NotServing,
            Availability::Up => {}
        }
    }
    match state.end_reason() {
        Some(EndReason::Abandoned { .. }) => Exit::Abandoned,
        Some(EndReason::Early { .. }) => Exit::EndedEarly,
        None => Exit::Done,
    }
}

/// Gives the session the limits of this file, which a resume may have changed.
fn state_limit(state: &State, answers: &AnswersFile) -> Option<DriverMove> {
    state.limits().find_map(|limit| {
        let text = answers.inputs.get(&limit.id)?;
        let is_new =
            recorded_answer(state, &limit.id).is_none_or(|given| is_different(limit, text, given));
        is_new.then(|| send_answer(limit, GivenAnswer::Text(text.clone())))
    })
}

/// Excludes a host that is dead according to the file, once no action is running there.
fn exclude_dead(state: &State, answers: &AnswersFile) -> Option<DriverMove> {
    let (host, reason) = answers
        .hosts_to_exclude(state)
        .find(|(host, _)| state.exclusion(host).is_none())?;
    if state
        .attempts
        .values()
        .any(|attempt| &attempt.host == host && attempt.doubt.is_none())
    {
        return Some(DriverMove::Wait);
    }
    Some(DriverMove::Send(Command::ExcludeHost {
        host: host.clone(),
        reason: reason.clone(),
    }))
}

fn next_before_begin(
    state: &State,
    consequences: &[&ChecklistItem],
    inputs: &[OpenInput<'_>],
    answers: &AnswersFile,
) -> DriverMove {
    if let Some(item) = consequences.first() {
        let (item, shown) = (
            item.id.clone(),
            RenderContext::local(state).display(&item.text),
        );
        if !answers.acknowledge.contains(&item.0) {
            return missing_answer(format!("consequence `{item}` is not accepted: {shown}"));
        }
        return DriverMove::Send(Command::Acknowledge { item, shown });
    }
    // The file's secrets count even if their conditions are not true yet.
    let mut all = state.runbook().inputs.iter();
    let secret = all.find(|input| {
        answers.secrets.contains_key(&input.id) && !state.answers.contains_key(&input.id)
    });
    inputs
        .iter()
        .find_map(|open| answer_input(state, *open, answers))
        .or_else(|| Some(send_answer(secret?, GivenAnswer::Secret)))
        .unwrap_or(DriverMove::Send(Command::Begin))
}

/// Answers a question that is still open.
fn answer_input(state: &State, open: OpenInput<'_>, answers: &AnswersFile) -> Option<DriverMove> {
    match state.prepared_answer(open, answers) {
        Ok(given) => Some(send_answer(open.input, given?)),
        Err(why) => Some(missing_answer(why)),
    }
}

/// Returns `None` if the current step needs nothing now.
fn next_in_step(
    state: &State,
    answers: &AnswersFile,
    now: Stamp,
    tried: &mut RetryState,
) -> Option<DriverMove> {
    tried.inherited.get_or_insert_with(|| inherited_rows(state));
    let step = state.current_step()?;
    let model = state.runbook_step(&step.id)?;
    let current = CurrentStep {
        state,
        step,
        model,
        answers,
        now,
    };
    match state.question() {
        Some(Question::Step(question)) => Some(current.when_ready(&question)),
        _ if step.status != StepStatus::Active => None,
        Some(Question::Secrets(_, lost)) => current.when_active(&lost, tried),
        _ => current.when_active(&[], tried),
    }
}

fn inherited_rows(state: &State) -> BTreeSet<RowKey> {
    rows_where(state, |status| {
        matches!(
            status,
            RowStatus::Stopped { .. } | RowStatus::Verifying { .. }
        )
    })
}

fn rows_where(state: &State, matches: impl Fn(&RowStatus) -> bool) -> BTreeSet<RowKey> {
    let steps = state.steps.iter();
    let rows = steps.flat_map(|step| step.rows.iter().map(|row| (&step.id, row)));
    rows.filter(|(_, row)| matches(&row.status))
        .map(|(step, row)| (step.clone(), row.host.clone()))
        .collect()
}

/// The current step, with everything that decides its next command.
struct CurrentStep<'a> {
    state: &'a State,
    step: &'a StepState,
    model: &'a Step,
    answers: &'a AnswersFile,
    now: Stamp,
}

impl CurrentStep<'_> {
    fn skip_command(&self) -> Option<Command> {
        let step = self.model.id.clone();
        let reason = self.answers.skip.get(&step)?.clone();
        Some(Command::Skip { step, reason })
    }

    /// Sends an answer that has changed in the file, if only checks have used the old one.
    fn correct_answer(&self) -> Option<DriverMove> {
        self.state.questions_of(self.model).find_map(|input| {
            let text = self.state.written_answer(input, self.answers)?;
            let given = recorded_answer(self.state, &input.id)?;
            let is_corrected = is_different(input, text, given)
                && self.state.why_answer_is_final(&input.id).is_none();
            is_corrected.then(|| send_answer(input, GivenAnswer::Text(text.to_owned())))
        })
    }

    fn when_ready(&self, question: &StepQuestion<'_>) -> DriverMove {
        let Self {
            state,
            model,
            answers,
            ..
        } = self;
        if state.awaits_forecast(model) {
            return DriverMove::Wait;
        }
        let step = model.id.clone();

        if let Some(next) = self
            .skip_command()
            .map(DriverMove::Send)
            .or_else(|| self.correct_answer())
            .or_else(|| self.end_before_a_change())
            .or_else(|| {
                question
                    .inputs
                    .iter()
                    .find_map(|open| answer_input(state, *open, answers))
            })
        {
            return next;
        }
        match question.unticked.iter().find(|item| !item.in_person) {
            Some(item) if answers.tick.contains(&item.id.0) => DriverMove::Send(Command::Tick {
                step,
                item: item.id.clone(),
                on: true,
            }),
            Some(item) => missing_answer(describe_unticked(state, model, item)),
            None => self.confirm(),
        }
    }

    /// Ends the run if it is known to end later. That is due before the first change and before the first stop, because a
    /// training makes its backup before the plan is known.
    fn end_before_a_change(&self) -> Option<DriverMove> {
        let Self {
            state,
            model,
            answers,
            ..
        } = *self;
        let stops = model.kinds().any(|kind| kind.stopped_service().is_some());
        let is_due = model.danger > Danger::Reads && !state.has_changed_anything()
            || stops && !state.has_run_a_stop();
        if !is_due {
            return None;
        }
        // After a resume, the checks that it relies on come first.
        if state.is_rechecking() {
            return Some(DriverMove::Wait);
        }
        answers
            .unknown_exclusion(state)
            .or_else(|| foreseen_end(state, answers))
            .map(missing_answer)
    }

    /// Runs the step, with the phrase from the file.
    fn confirm(&self) -> DriverMove {
        let Step {
            id,
            title,
            why,
            confirm,
            ..
        } = self.model;
        let context = RenderContext::local(self.state);
        let refusal = (self.answers.missing_exclusions(self.state, self.model))
            .or_else(|| why_limit_is_missing(self.state, self.model, self.answers));
        if let Some(why) = refusal {
            return missing_answer(why);
        }
        let typed = match (confirm, self.answers.phrases.get(id)) {
            (Confirm::Phrase(_), _) if self.state.limit_of(self.model).is_some() => None,
            (Confirm::Phrase(phrase), _)
                if self.model.excludes.is_some() || self.answers.is_preview =>
            {
                context.render_phrase(phrase).ok()
            }
            (Confirm::Key, _)
                if let Some(why) = self.answers.why_not_allowed(self.state, self.model) =>
            {
                return missing_answer(why);
            }
            (Confirm::None | Confirm::Key, _) => None,
            (Confirm::Phrase(_), Some(written)) => Some(written.clone()),
            (Confirm::Phrase(phrase), None) => {
                let phrase = context.display(phrase);
                return missing_answer(format!(
                    "step `{id}` asks for the phrase \u{201c}{phrase}\u{201d}"
                ));
            }
        };
        DriverMove::Send(Command::Run {
            step: id.clone(),
            typed,
            shown: format!("{title}: {}", context.display(why)),
            seen_seq: self.state.seq,
            unattended: true,
        })
    }

    fn when_active(&self, lost_secrets: &[&Input], tried: &mut RetryState) -> Option<DriverMove> {
        let Self {
            state, step, model, ..
        } = self;
        let is_open = step.rows.iter().any(|row| {
            matches!(
                row.status,
                RowStatus::Running { .. } | RowStatus::InDoubt { .. }
            )
        });
        // Some steps start without a confirmation, so this one may already be running.
        if model.may_skip
            && !is_open
            && let Some(skip) = self.skip_command()
        {
            return Some(DriverMove::SendAfter(POLL_INTERVAL, skip));
        }
        if let Some(next) = self.correct_answer() {
            return Some(next);
        }
        if let Some(secret) = lost_secrets
            .iter()
            .find(|input| self.answers.secrets.contains_key(&input.id))
        {
            return Some(send_answer(secret, GivenAnswer::Secret));
        }
        step.rows.iter().find_map(|row| match &row.status {
            RowStatus::InDoubt { attempt, why } => {
                Some(self.when_in_doubt(&row.host, *attempt, why, tried))
            }
            // Earlier results are being checked. If one has changed, its step runs first.
            RowStatus::Stopped { why, .. } if !state.is_busy() && !state.is_rechecking() => {
                let refusal = self.end_before_a_change();
                Some(refusal.unwrap_or_else(|| self.when_stopped(&row.host, why, tried)))
            }
            RowStatus::Verifying { since } => self.when_verifying(row, *since, tried),
            _ => None,
        })
    }

    fn when_in_doubt(
        &self,
        host: &HostName,
        attempt: AttemptId,
        why: &str,
        tried: &mut RetryState,
    ) -> DriverMove {
        let checks = tried.doubt_checks.entry(attempt).or_default();
        *checks += 1;
        let can_check = self.state.attempts.get(&attempt).is_some_and(|open| {
            open.kind.happened_check().is_some()
                || self.model.in_doubt.is_some()
                || self.state.host_saves_result(open)
        });
        if !can_check || *checks > DOUBT_CHECKS_MAX {
            let id = &self.model.id;
            return DriverMove::End(
                Exit::InDoubt,
                format!(
                    "step `{id}` on {host}: {why}; say in the wizard whether it happened (firstlight resume)"
                ),
            );
        }
        // The engine is already checking whether the action has happened; give it time.
        DriverMove::SendAfter(RETRY_DELAY * 2, Command::CheckAgain { attempt })
    }

    /// Waits for the checks of a host. When their time is over, overrides one, runs the actions again, or stops here.
    fn when_verifying(
        &self,
        row: &StepRow,
        since: Stamp,
        tried: &mut RetryState,
    ) -> Option<DriverMove> {
        let Self {
            state,
            model,
            answers,
            ..
        } = self;
        let key = (model.id.clone(), row.host.clone());
        let wait = tried.waits.entry(key.clone()).or_insert((since, self.now));
        // The actions ran again, so the checks have their full time again.
        if wait.0 != since {
            *wait = (since, self.now);
        }
        let from = wait.1;
        if let Some(gate) = self.overdue_gate(row, from)
            && model.gates.get(gate).is_some_and(Gate::allows_override)
            && let Some(reason) = row
                .gates
                .get(gate)
                .and_then(|gate| answers.override_reason(&model.id, gate))
                .cloned()
        {
            let (step, host) = key;
            return Some(DriverMove::Send(Command::Override {
                // The entry in the file stands for the phrase.
                typed: state.override_phrase(&step, &host, gate),
                step,
                host,
                gate,
                reason,
            }));
        }
        if !self.has_waited_enough(row, from) {
            return None;
        }
        // Another run would only begin a slow start again, so this start gets the time of the other runs.
        let waited = Duration::from_millis(self.now.since(from));
        let runs = answers.retries.saturating_add(1);
        if row.is_still_starting()
            && (answers.wait).is_none_or(|wait| waited <= wait.saturating_mul(runs))
        {
            return None;
        }
        // The result of the action may be gone, such as a service that has crashed, so the action can run again.
        let can_rerun = model.idempotent
            && model
                .actions
                .iter()
                .any(|action| !action.kind.is_read_only());
        if can_rerun && !state.is_rechecking() && tried.consume_retry(state, &key, answers) {
            return Some(self.retry(key));
        }
        Some(DriverMove::End(
            Exit::Blocked,
            describe_block(state, model, answers, self.now),
        ))
    }

    /// Returns the next command after a failed action: run it again, end the service with SIGKILL, or stop here.
    fn when_stopped(&self, host: &HostName, why: &str, tried: &mut RetryState) -> DriverMove {
        let Self {
            state,
            model,
            answers,
            ..
        } = self;
        if state.running_excluded_host().is_some() && state.unwanted_service().is_some() {
            // Another run would be refused until that service is gone. `returned_host` limits the wait.
            return DriverMove::Wait;
        }
        let key = (model.id.clone(), host.clone());
        let cause = state.row(&model.id, host).and_then(StepRow::stop_cause);
        if cause == Some(&Cause::AboveLimit) {
            // A resume may have raised the limit.
            if state.resumed_at.is_some() && tried.retries.insert(key.clone(), 1).is_none() {
                return self.retry(key);
            }
            return missing_answer(answers.describe_stop(model, &format!(": {why}"), ""));
        }
        let hint = if cause == Some(&Cause::MissingPrograms) && !tried.is_inherited(&key) {
            // Another run would ignore the missing programs. Only a person may decide that.
            String::new()
        } else if state.force_stop_action(&model.id, host).is_some() {
            if let Some(reason) = answers.kill.get(host).cloned()
                && tried.killed.insert(key.clone())
            {
                let (step, host) = key;
                return DriverMove::Send(Command::Kill { step, host, reason });
            }
            format!(" (`kill: {{ {host}: WHY }}` in the answers file ends it with SIGKILL)")
        } else if tried.consume_retry(state, &key, answers) {
            return self.retry(key);
        } else if state
            .row(&model.id, host)
            .is_some_and(|row| row.unknown_check().is_some() && !ui::seems_dead(row))
        {
            format!(
                " (`retries: {}` in the answers file allows another run; in `firstlight resume`, a person can continue without this check)",
                answers.retries.saturating_add(1)
            )
        } else {
            let retries = answers.retries.saturating_add(1);
            let undo = state.blocking_undo().map(|entry| &entry.host);
            let exclude_hint = match model.on {
                _ if let Some(host) =
                    undo.filter(|host| state.why_cannot_exclude(host).is_none()) =>
                {
                    &format!("; `leave_out: {{ {host}: WHY }}` undoes the rest without {host}")
                }
                Target::Group(_) if state.has_quorum_rule(host) => {
                    &format!("; if {host} is dead, `leave_out: {{ {host}: WHY }}` excludes it")
                }
                _ => "",
            };
            format!(" (`retries: {retries}` in the answers file allows another run{exclude_hint})")
        };
        let host = state.blocking_undo().map_or(host, |entry| &entry.host);
        DriverMove::End(
            Exit::Failed,
            answers.describe_stop(model, &format!(" on {host}: {why}"), &hint),
        )
    }

    /// Runs a failed step again, with its phrase if it has to be typed again.
    fn retry(&self, (step, host): RowKey) -> DriverMove {
        if !self.step.needs_phrase_again() {
            return DriverMove::SendAfter(RETRY_DELAY, Command::Retry { step, host });
        }
        match self.confirm() {
            DriverMove::Send(command) => DriverMove::SendAfter(RETRY_DELAY, command),
            other => other,
        }
    }

    /// The first check that did not pass in its time. The time counts from when this process started to wait, because
    /// nobody may have checked before. A check that has not run since then does not count.
    fn overdue_gate(&self, row: &StepRow, from: Stamp) -> Option<usize> {
        let views = row_gates(self.model, row, self.now);
        let mut gates = views.iter().zip(&self.model.gates).zip(&row.gates);
        gates.position(|((view, gate), gate_state)| {
            !view.has_passed
                && self.now.since(from) > gate.within_ms
                && has_run_since(gate_state, from)
        })
    }

    /// True if a check still fails after the time that the file allows. Before an override, the check gets the
    /// runbook's full time.
    fn has_waited_enough(&self, row: &StepRow, from: Stamp) -> bool {
        let wait = self.answers.wait;
        let waited = Duration::from_millis(self.now.since(from));
        let max = match wait {
            Some(wait) => wait,
            None if row.cannot_start() => Duration::ZERO,
            None => WAIT_DEFAULT,
        };
        let mut gates = row.gates.iter();
        let may_override =
            gates.any(|gate| self.answers.override_reason(&self.model.id, gate).is_some());
        if wait.is_none() && !may_override && self.state.waits_in_vain(&self.model.id, row) {
            return true;
        }
        if waited <= max {
            return false;
        }
        if wait.is_none() || may_override {
            return self.overdue_gate(row, from).is_some();
        }
        // After a resume each check runs once more, but a very slow one does not delay the decision.
        let is_late = waited > max + CHECK_GRACE;
        let mut gates = row_gates(self.model, row, self.now)
            .into_iter()
            .zip(&row.gates);
        gates.any(|(view, gate)| !view.has_passed && (is_late || has_run_since(gate, from)))
    }
}

fn has_run_since(gate: &GateState, from: Stamp) -> bool {
    gate.observation
        .as_ref()
        .is_some_and(|seen| seen.checked_at.utc_ms >= from.utc_ms)
}

/// Number of earlier steps that had to run again. Each of them is a reason to try this step once more.
fn count_reopened_before(state: &State, id: &StepId) -> u32 {
    let before = state.steps.iter().take_while(|step| &step.id != id);
    u32::try_from(before.filter(|step| step.reopen_reason.is_some()).count()).unwrap_or(u32::MAX)
}

/// Hosts share a reason that differs only by their names.
fn by_cause(reasons: &[(Option<HostName>, String)]) -> String {
    let keyed = reasons.iter().map(|reason| match reason {
        (Some(host), why) => (why.replace(host.as_str(), ""), reason),
        (None, why) => (why.clone(), reason),
    });
    let causes = ui::grouped(keyed).into_iter().filter_map(|(_, reasons)| {
        let ((host, why), others) = reasons.split_first()?;
        let names = others
            .iter()
            .filter_map(|(host, _)| host.as_ref())
            .joined(", ");
        let others = text_if(!names.is_empty(), format!(" (likewise {names})"));
        Some(
            host.as_ref()
                .map_or_default(|host| format!("{host}{others}: "))
                + why,
        )
    });
    causes.joined("; ")
}

pub(super) fn describe_block(
    state: &State,
    model: &Step,
    answers: &AnswersFile,
    now: Stamp,
) -> String {
    let lines = by_cause(&block_reasons(state, &model.id, now));
    let hint = text_if(
        model.gates.iter().any(Gate::allows_override),
        format!(
            " (`override: {{ {}: WHY }}` in the answers file accepts it without this check)",
            model.id
        ),
    );
    let leave_out = super::leave_out::hint(state, model);
    answers.describe_stop(model, &format!(": {lines}"), &(leave_out + &hint))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::headless::load_answers;
    use runbook::{Mode, inventory::load_inventory};
    use session::{Finding, GateObservation, RenderedGate, SessionStart};

    const RUNBOOK: &str = "\
format: 1
id: small
title: Small
summary: One step.
phases:
  - id: only
    title: Only
    steps:
      - id: see
        title: See
        why: It is looked at.
        expect: It is there.
        by_hand: ls /there
        danger: reads
        confirm: none
        gates:
          - files: { exists: { path: /there } }
            within: 10s
";

    fn at(seconds: i64) -> Stamp {
        Stamp {
            utc_ms: seconds * 1_000,
            mono_ms: 0,
        }
    }

    /// A session with a single check, which started at second 0 and last failed at second `seen`.
    fn verifying(seen: i64) -> State {
        let inventory = "format: 1\ncluster: { name: west }\ngroups: { all: { hosts: [{ name: a, reach: local }] } }\n";
        let opened = SessionStart {
            session: "20260301-040506-west-abcd".to_owned(),
            mode: Mode::Recovery,
            operator: "ada".to_owned(),
            machine: "bastion".to_owned(),
            version: "0".to_owned(),
            runbook_name: "small.yaml".to_owned(),
            runbook: RUNBOOK.to_owned(),
            runbook_sha256: String::new(),
            revision: 1,
            inventory_name: "west.yaml".to_owned(),
            inventory: load_inventory("west.yaml", inventory.as_bytes()).unwrap(),
        };
        let mut state = State::open(opened, at(0)).unwrap_or_else(|error| panic!("{error}"));
        let kind = state.runbook().step(&StepId::from("see")).unwrap().gates[0]
            .kind
            .clone();
        let order = RenderedGate {
            kind,
            say: "it is there".to_owned(),
            not_needed: None,
        };
        let (text, details) = ("it is not there".to_owned(), Vec::new());
        let seen = GateObservation {
            finding: Finding::Fails,
            message: text,
            cause: None,
            details,
            since: at(0),
            checked_at: at(seen),
        };
        let row = StepRow {
            status: RowStatus::Verifying { since: at(0) },
            gates: vec![GateState {
                rendered: order.into(),
                observation: Some(seen),
                override_reason: None,
            }],
            ..StepRow::new(HostName::from(runbook::model::LOCAL))
        };
        state.lifecycle = SessionLifecycle::Running;
        let step = Arc::make_mut(&mut state.steps[0]);
        (step.status, step.rows) = (StepStatus::Active, vec![row]);
        state
    }

    fn answers(wait: Option<u64>) -> AnswersFile {
        let text =
            "format: 1\nrunbook: small\nmode: recovery\nplan: practice\nrun: { all: true }\n";
        let mut answers = load_answers("answers.yaml", text.as_bytes()).unwrap();
        answers.wait = wait.map(Duration::from_secs);
        answers
    }

    /// True if the driver gives up at this second. It reads the state from the start, and the check, which may take 10
    /// s, never passes.
    fn gives_up(answers: &AnswersFile, at_second: i64) -> bool {
        let mut tried = RetryState::default();
        next_in_step(&verifying(0), answers, at(0), &mut tried);
        matches!(
            next_in_step(&verifying(at_second), answers, at(at_second), &mut tried),
            Some(DriverMove::End(..))
        )
    }

    #[test]
    fn the_answers_file_sets_the_wait_for_a_gate() {
        assert_eq!(
            [2, 4].map(|second| gives_up(&answers(Some(3)), second)),
            [false, true]
        );
        assert_eq!(
            [15, 21].map(|second| gives_up(&answers(Some(20)), second)),
            [false, true]
        );
        assert_eq!(
            [500, 601].map(|second| gives_up(&answers(None), second)),
            [false, true]
        );
    }

    #[test]
    fn hosts_with_the_same_cause_share_its_sentence() {
        let reasons = [
            ("s1", "/s1/flags is missing"),
            ("s2", "the disk is full"),
            ("s3", "/s3/flags is missing"),
        ];
        let reasons = reasons.map(|(host, why)| (Some(host.into()), why.to_owned()));
        assert_eq!(
            by_cause(&reasons),
            "s1 (likewise s3): /s1/flags is missing; s2: the disk is full"
        );
    }

    #[test]
    fn the_wait_for_a_gate_restarts_after_a_resume() {
        let answers = answers(Some(20));
        let mut tried = RetryState::default();
        // Another process resumes the session an hour later. Each entry: the second at which it reads the state, the
        // second of the last finding, and whether it gives up.
        for (now, seen, ends) in [
            (3_600, 5, false),
            (3_615, 3_614, false),
            (3_625, 5, false),
            (3_625, 3_624, true),
        ] {
            let next = next_in_step(&verifying(seen), &answers, at(now), &mut tried);
            assert_eq!(
                matches!(next, Some(DriverMove::End(Exit::Blocked, _))),
                ends,
                "{now} {seen}"
            );
        }
    }
}
