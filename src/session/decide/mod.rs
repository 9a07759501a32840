//! Decides which events follow from a command, or refuses it with a reason.
//!
//! A [`DecisionDraft`] holds the future state. Each event is applied to it at once, so that the next decision already
//! sees the result.

mod actions;
mod advance;
mod gates;
mod hosts;
mod operator;
mod recheck;
mod requests;
mod result;
mod resume;
mod stored_problems;
mod warnings;
mod watch;

use thiserror::Error;

use crate::{ApplyError, CheckPurpose, Command, Effect, Event, Stamp, State, StepState};
use runbook::{
    model::{HostName, Phase, Step, StepId},
    template::RenderError,
};

/// The largest number of events for one command. Even a runbook with 1,000 steps that are not needed stays below this;
/// more would be an endless loop.
const EVENTS_MAX: usize = 10_000;

/// The result of a command.
#[derive(Debug, Clone)]
pub struct Decision {
    /// The events, in order. They must be in the journal before the effects start.
    pub events: Vec<Event>,
    /// Actions and checks to run.
    pub effects: Vec<Effect>,
    /// The state after the events. It is valid once they are in the journal.
    pub next: State,
}

/// The reason why a command is refused. The state has not changed.
#[derive(Debug, Clone, PartialEq, Error)]
pub enum Refusal {
    /// The session is over.
    #[error("the session is over; start a new one")]
    Over,
    /// Something else must happen first.
    #[error("{0}")]
    NotYet(String),
    /// The command is about something that does not exist.
    #[error("there is no {0}")]
    NoSuch(String),
    /// The reason is missing.
    #[error("say why, in a few words: it goes into the record")]
    NoReason,
    /// The typed phrase is wrong.
    #[error("this is not the phrase “{phrase}”; nothing was started")]
    WrongPhrase {
        /// The right phrase.
        phrase: String,
    },
    /// The step has changed since the screen was drawn.
    #[error("something has changed since this screen was drawn: read it again, then confirm again")]
    StaleScreen,
    /// The answer does not fit the question.
    #[error("{input}: {why}")]
    BadAnswer {
        input: String,
        /// The problem with the answer.
        why: String,
    },
    /// A value is missing.
    #[error("{what}: {why}")]
    Render {
        /// The text that needs the value.
        what: String,
        /// Why it is missing.
        why: String,
    },
    /// A defect of Firstlight: the decision does not fit the state.
    #[error("a defect of firstlight, nothing was started: {0}")]
    Defect(String),
}

/// Decides on a command.
pub fn decide(state: &State, now: Stamp, command: &Command) -> Result<Decision, Refusal> {
    let mut draft = DecisionDraft {
        before: state,
        state: state.clone(),
        now,
        events: Vec::new(),
        effects: Vec::new(),
    };
    // A look moves no step on, and is of use after the end, too.
    if matches!(command, Command::Saw { .. }) {
        draft.execute(command)?;
        return Ok(draft.into_decision());
    }
    if state.is_over() {
        match command {
            Command::Note { .. }
            | Command::Leave { .. }
            | Command::Resume { .. }
            | Command::MarkRepaired { .. } => {}
            // Still useful after the end: an excluded host may be back.
            Command::Checked {
                purpose: CheckPurpose::HostReturned { .. },
                ..
            } => {}
            // These checks started before the end, and their results are no longer needed.
            Command::Checked { .. } | Command::ClockJumped { .. } => {
                return Ok(draft.into_decision());
            }
            _ => return Err(Refusal::Over),
        }
    }
    match command {
        Command::Finished { attempt, outcome } if state.is_pause_attempt(*attempt) => {
            draft.finish_pause_action(outcome)?;
            return Ok(draft.into_decision());
        }
        // The resume starts all checks again.
        Command::ClockJumped { .. } if state.pause.is_some() => return Ok(draft.into_decision()),
        _ => {
            draft.allow_changes(command)?;
            draft.execute(command)?;
        }
    }
    if matches!(
        command,
        Command::ReplaceInventory { .. }
            | Command::NoteMissingLock { .. }
            | Command::ExpectForecast
    ) {
        // Effects are left to the process that resumes the session.
        draft.effects.clear();
    } else if *command != Command::RunPauseSteps {
        draft.advance()?;
        draft.continue_watches(command);
    }
    Ok(draft.into_decision())
}

pub(super) type DecideResult = Result<(), Refusal>;

/// The future state, and the events and effects that lead to it.
pub(super) struct DecisionDraft<'a> {
    /// The state before the command.
    before: &'a State,
    pub(super) state: State,
    pub(super) now: Stamp,
    events: Vec<Event>,
    effects: Vec<Effect>,
}

impl<'a> DecisionDraft<'a> {
    fn into_decision(self) -> Decision {
        Decision {
            events: self.events,
            effects: self.effects,
            next: self.state,
        }
    }

    pub(super) fn emit(&mut self, event: Event) -> DecideResult {
        if self.events.len() >= EVENTS_MAX {
            return Err(Refusal::Defect(
                "one command leads to an endless series of events".to_owned(),
            ));
        }
        self.state.apply(self.now, &event)?;
        self.events.push(event);
        Ok(())
    }

    pub(super) fn push_effect(&mut self, effect: Effect) {
        self.effects.push(effect);
    }

    pub(super) fn step(&self, id: &StepId) -> Result<&StepState, Refusal> {
        self.state.step(id).ok_or_else(|| no_such_step(id))
    }

    fn phase_and_step(&self, id: &StepId) -> Result<(&'a Phase, &'a Step), Refusal> {
        self.before
            .phase_and_step(id)
            .ok_or_else(|| no_such_step(id))
    }

    pub(super) fn runbook_step(&self, id: &StepId) -> Result<&'a Step, Refusal> {
        Ok(self.phase_and_step(id)?.1)
    }

    pub(super) fn stop_row(
        &mut self,
        step: &StepId,
        host: &HostName,
        why: impl Into<String>,
    ) -> DecideResult {
        self.emit(Event::RowStopped {
            step: step.clone(),
            host: host.clone(),
            why: why.into(),
        })
    }

    fn execute(&mut self, command: &Command) -> DecideResult {
        if let Some(why) = self.why_command_must_wait(command) {
            return not_yet(why);
        }
        match command {
            Command::Acknowledge { item, shown } => self.acknowledge(item, shown),
            Command::Answer { input, given } => self.answer(input, given),
            Command::Begin => self.begin(),
            Command::Tick { step, item, on } => self.tick(step, item, *on),
            Command::Run {
                step,
                typed,
                shown,
                seen_seq,
                unattended,
            } => self.run(step, typed.as_deref(), shown, *seen_seq, *unattended),
            Command::Retry { step, host } => self.retry(step, host),
            Command::Kill { step, host, reason } => self.kill(step, host, reason),
            Command::StopService { host, service } => self.stop_service(host, service),
            Command::AskColleague { host } => self.ask_colleague(host),
            Command::RunBlock {
                step,
                host,
                block,
                text,
                recorded,
            } => self.run_block((step, *block), host, text.expose(), recorded),
            Command::TakeOffer { step } => self.take_offer(step),
            Command::Skip { step, reason } => self.skip(step, reason),
            Command::SkipSection { step, outwards } => self.skip_section(step, *outwards),
            Command::Learn => self.emit(Event::Learning),
            Command::ExpectForecast => self.emit(Event::ForecastExpected),
            Command::Forecast { warnings } => self.emit(Event::Forecast {
                warnings: warnings.clone(),
            }),
            Command::GoBack { step, reason } => self.go_back(step, reason),
            Command::ByHand { step, host, reason } => {
                self.mark_done_by_hand(step, host.as_ref(), reason)
            }
            Command::Override {
                step,
                host,
                gate,
                typed,
                reason,
            } => self.override_gate(step, host, *gate, typed, reason),
            Command::Waive {
                step,
                host,
                typed,
                reason,
            } => self.waive(step, host, typed, reason),
            Command::EnterValue {
                step,
                host,
                name,
                value,
            } => self.enter_value(step, host, name, value),
            Command::NoteMissingLock { why } => self.emit_unless(
                self.state.missing_lock.is_some(),
                Event::LockMissing { why: why.clone() },
            ),
            Command::Note { text } => {
                require_reason(text)?;
                self.emit(Event::note(text.clone()))
            }
            Command::ResolveDoubt {
                attempt,
                happened,
                reason,
            } => self.resolve_doubt(*attempt, *happened, reason),
            Command::CheckAgain { attempt } => self.check_if_it_happened(*attempt),
            Command::UndoByHand { entry, reason } => self.undo_by_hand(*entry, reason),
            Command::Abandon { reason } => self.abandon(reason),
            Command::HaltAfter { step } => self.emit(Event::HaltPlanned { step: step.clone() }),
            Command::Pause => self.emit_unless(self.state.is_paused, Event::Paused),
            Command::Continue => self.emit_unless(!self.state.is_paused, Event::Continued),
            Command::Secure => self.secure(),
            Command::Leave { why } => self.emit(Event::Left { why: why.clone() }),
            Command::RunPauseSteps => self.run_pause_steps(),
            Command::ExcludeHost { host, reason } => self.exclude_host(host, reason),
            Command::IncludeHost { host, reason } => self.include_host(host, reason),
            Command::MarkRepaired { host, how } => self.mark_repaired(host, how),
            Command::ReplaceInventory {
                operator,
                name,
                inventory,
            } => self.replace_inventory(operator, name, inventory),
            Command::Resume {
                operator,
                machine,
                version,
                pid,
                asks_first,
            } => self.resume(operator, machine, version, *pid, *asks_first),
            Command::Saw { sighting, asked_at } => self.saw(sighting, *asked_at),
            Command::ClockJumped { by_ms } => self.clock_jumped(*by_ms),
            Command::Finished { attempt, outcome } => self.attempt_finished(*attempt, outcome),
            Command::Checked { purpose, report } => self.check_finished(purpose, report),
        }
    }
}

impl From<ApplyError> for Refusal {
    fn from(error: ApplyError) -> Self {
        Self::Defect(error.to_string())
    }
}

/// Refuses a command because something else must happen first.
pub(super) fn not_yet<T>(why: impl Into<String>) -> Result<T, Refusal> {
    Err(Refusal::NotYet(why.into()))
}

/// Refuses a command whose reason has fewer than three characters.
pub(super) fn require_reason(reason: &str) -> DecideResult {
    if reason.trim().chars().count() < 3 {
        return Err(Refusal::NoReason);
    }
    Ok(())
}

fn cannot_render(what: impl Into<String>) -> impl FnOnce(RenderError) -> Refusal {
    let what = what.into();
    move |error| Refusal::Render {
        what,
        why: error.to_string(),
    }
}

fn no_such_step(id: &StepId) -> Refusal {
    Refusal::NoSuch(format!("step {id}"))
}

pub(super) fn no_such_row(step: &StepId, host: &HostName) -> Refusal {
    Refusal::NoSuch(format!("host {host} in step {step}"))
}

fn changes_are(count: usize) -> String {
    match count {
        1 => "1 change is".to_owned(),
        _ => format!("{count} changes are"),
    }
}
