//! Applies events to the state. Running, resumed and finished sessions all use this one function.
//!
//! An event that does not fit the state is an [`ApplyError`]; no event is skipped.

mod attempts;
mod gates;
mod hosts;
mod lookup;
mod open;
mod steps;

use std::sync::Arc;

use thiserror::Error;

pub(crate) use open::stored_runbook;

use crate::{
    AttemptId, Event, RecordedAnswer, Stamp, UndoId,
    state::{CloseReason, EndReason, OperatorNote, RowStatus, SessionLifecycle, State, UndoStatus},
};
use runbook::model::{HostName, InputId, StepId};

/// An event that does not fit the state.
#[derive(Debug, Error, PartialEq)]
pub enum ApplyError {
    /// The first event does not open a session.
    #[error("the record does not begin with the opening of a session")]
    NotOpened,
    /// A second event opens the session.
    #[error("the session is opened a second time")]
    OpenedTwice,
    /// The runbook in the record is invalid.
    #[error("the runbook in the record does not load: {0}")]
    Runbook(String),
    /// The runbook has no such step, or the step is in another state.
    #[error("step {step}: {what}")]
    Step {
        step: StepId,
        /// The contradiction.
        what: &'static str,
    },
    /// The step does not run on this host.
    #[error("step {step} has no row for {host}")]
    Row { step: StepId, host: HostName },
    /// There is no such attempt without a result.
    #[error("attempt {0} is not under way")]
    Attempt(AttemptId),
    /// There is no such change that can be undone.
    #[error("undo entry {0:?} is not open")]
    Undo(UndoId),
    /// The host is excluded, or is not.
    #[error("host {host}: {what}")]
    Host {
        host: HostName,
        /// The contradiction.
        what: &'static str,
    },
    /// The session is over.
    #[error("the session is over")]
    Over,
}

impl ApplyError {
    pub(crate) fn step(id: &StepId, what: &'static str) -> Self {
        Self::Step {
            step: id.clone(),
            what,
        }
    }
}

type ApplyResult = Result<(), ApplyError>;

impl State {
    /// Builds the state from a complete record.
    pub fn from_events(
        events: impl IntoIterator<Item = (Stamp, Event)>,
    ) -> Result<Self, ApplyError> {
        let mut events = events.into_iter();
        let Some((at, Event::Opened(opened))) = events.next() else {
            return Err(ApplyError::NotOpened);
        };
        let mut state = Self::open(*opened, at)?;
        for (at, event) in events {
            state.apply(at, &event)?;
        }
        Ok(state)
    }

    /// Applies one event.
    pub fn apply(&mut self, at: Stamp, event: &Event) -> ApplyResult {
        // A look is no progress of the session.
        if let Event::Glimpsed { sighting, is_news } = event {
            self.apply_sighting(sighting, *is_news, false, at);
            return Ok(());
        }
        if self.is_over() && !event.is_allowed_after_end() {
            return Err(ApplyError::Over);
        }
        self.follow_picture(at, event);
        self.follow_interruption(event);
        self.follow_resumption(at, event)?;
        self.dispatch(at, event)?;
        if matches!(event, Event::AttemptFinished { .. }) {
            self.note_failed_entry();
            self.scale_time_limits();
        }
        if event.is_durable() {
            self.seq += 1;
        }
        if matches!(event, Event::Resumed { .. }) || event.is_takeover() {
            // The time without a driver belongs to no step.
            self.step_times.follow(None, self.last_event_at);
        }
        self.last_event_at = at;
        let is_running = matches!(
            self.lifecycle,
            SessionLifecycle::Running | SessionLifecycle::Ending { .. }
        );
        self.step_times
            .follow(self.current_position().filter(|_| is_running), at);
        Ok(())
    }

    #[expect(clippy::too_many_lines, reason = "a table: one arm for each event")]
    fn dispatch(&mut self, at: Stamp, event: &Event) -> ApplyResult {
        match event {
            Event::Opened(_) => return Err(ApplyError::OpenedTwice),
            Event::Acknowledged { item, shown: _ } => {
                Arc::make_mut(&mut self.acknowledged).insert(item.clone());
            }
            Event::Answered { input, answer } => self.apply_answer(input, answer.as_ref()),
            Event::Began => self.lifecycle = SessionLifecycle::Running,
            Event::Ticked { step, item, on } => {
                let step = self.step_mut(step)?;
                if *on {
                    step.ticked.insert(item.clone());
                } else {
                    step.ticked.remove(item);
                }
            }
            Event::StepReady { step } => {
                self.step_ready(step, at)?;
                self.begin_lesson(step);
            }
            Event::StepNotNeeded { step, why } => {
                let is_cut_off = self.end_reason().is_some()
                    && self
                        .phase_and_step(step)
                        .is_some_and(|(phase, _)| !phase.always);
                self.step_mut(step)?.is_cut_off = is_cut_off;
                self.close_step(step, at, CloseReason::NotNeeded { why: why.clone() })?;
            }
            Event::Confirmed {
                step, unattended, ..
            } => {
                self.clear_recovered_results(step);
                let step = self.step_mut(step)?;
                step.is_unattended = *unattended;
                (step.confirmed, step.phrase_predates_resume) = (true, false);
            }
            Event::StepStarted { step, hosts } => {
                self.step_started(step, hosts, at)?;
                self.doubt_blocks_before(step);
            }
            Event::AttemptStarted { .. } => self.attempt_started(event, at)?,
            Event::ActionNotNeeded { step, host, action } => {
                self.row_mut(step, host)?.pass_action(*action);
            }
            Event::AttemptFinished {
                attempt,
                outcome,
                took_ms: _,
            } => self.attempt_finished(*attempt, outcome, at)?,
            Event::AttemptDoubted {
                attempt,
                why,
                asked,
                silent,
            } => self.attempt_doubted(*attempt, why, *asked, *silent, at)?,
            Event::DoubtSettled {
                attempt,
                happened,
                how,
                by_person,
                outputs,
            } => {
                self.doubt_settled(*attempt, *happened, (how, *by_person), outputs, at)?;
            }
            Event::RowVerifying {
                step,
                host,
                gates,
                undo,
            } => self.row_verifying(step, host, gates, undo, at)?,
            Event::Observed { .. } => self.gate_observed(event, at)?,
            Event::Refreshed {
                step,
                host,
                gate,
                seen,
            } => {
                if let Some(observation) = self.gate_mut(step, host, *gate)?.observation.as_mut() {
                    observation.checked_at = at;
                    observation.message.clone_from(seen);
                }
            }
            Event::Overridden {
                step,
                host,
                gate,
                reason,
                seen,
            } => {
                self.gate_overridden(step, host, *gate, reason, seen, at)?;
            }
            Event::Waived { .. } => self.check_waived(event, at)?,
            Event::ValueEntered { .. } => self.value_entered(event, at),
            Event::RowByHand { step, host, reason } => {
                self.row_done_by_hand(step, host, reason, at)?;
            }
            Event::RowStopped { step, host, why } => {
                let row = self.row_mut(step, host)?;
                (row.stopped_by, row.stored_problem) = (None, None);
                row.cause
                    .take_if(|cause| *cause != crate::Cause::Interrupted);
                row.status = RowStatus::Stopped {
                    why: why.clone(),
                    auto_retry: false,
                };
            }
            Event::GuardsRechecked {
                step,
                host,
                finding,
                seen,
                cause,
            } => self
                .row_mut(step, host)?
                .guards_rechecked(*finding, seen, cause.clone()),
            Event::FailedHostObserved {
                step,
                host,
                is_absent,
                seen: _,
            } => self.row_mut(step, host)?.is_service_absent = *is_absent,
            Event::RowRestarted { step, host } => {
                self.count_retry(step, host);
                let epoch = self.new_epoch();
                let row = self.row_mut(step, host)?;
                row.next_action = 0;
                row.epoch = epoch;
                row.by_hand = None;
                row.reads_left.clear();
                row.waived_guards.clear();
                row.status = RowStatus::Waiting;
                self.mark_service_changes_for_repeat(step, std::slice::from_ref(host));
                self.begin_recheck();
            }
            Event::RowDone {
                step,
                host,
                evidence: _,
            } => self.row_mut(step, host)?.status = RowStatus::Done { at },
            Event::StepDone { step } => {
                self.close_step(step, at, CloseReason::Done)?;
                self.reopen_changes_for(step);
                // Findings from before the step ran again are outdated.
                if self
                    .step(step)
                    .is_some_and(|step| step.reopen_reason.is_some())
                {
                    self.restart_gates(at);
                    self.date_older_findings(step);
                }
            }
            Event::StepSkipped { step, reason } => {
                self.close_step(
                    step,
                    at,
                    CloseReason::Skipped {
                        reason: reason.clone(),
                    },
                )?;
            }
            Event::StepReopened { step, why, hosts } => self.step_reopened(step, why, hosts)?,
            Event::WentBack {
                step,
                reason,
                automatic,
            } => {
                self.went_back(step)?;
                self.went_back_because = automatic.then(|| reason.clone());
            }
            Event::RecheckStarted { step, host } => {
                self.row_mut(step, host)?.rechecked_at = Some(at);
                self.begin_recheck();
            }
            Event::Rechecked {
                step,
                host,
                gate,
                finding,
                seen,
            } => {
                self.gate_rechecked(step, host, *gate, *finding, seen, at)?;
            }
            Event::Watched {
                step,
                warning,
                reminder,
            } => {
                self.watched(step, warning.as_ref());
                self.watch_reminders.extend(reminder.clone());
            }
            Event::Seen { sighting, is_news } | Event::Glimpsed { sighting, is_news } => {
                self.apply_sighting(sighting, *is_news, event.is_durable(), at);
            }
            Event::ForecastExpected => self.forecast = crate::Forecast::Expected,
            Event::Forecast { warnings } => self.forecast = crate::Forecast::Made(warnings.clone()),
            Event::LockMissing { why } => self.missing_lock = Some(why.clone()),
            Event::Noted { text, .. } => {
                let step = self.current_step().map(|step| step.id.clone());
                self.notes.push(OperatorNote {
                    at,
                    step,
                    text: text.clone(),
                });
            }
            Event::UndoSettled { entry, by } => {
                self.undo_mut(*entry)?.status = UndoStatus::Settled { by: by.clone() }
            }
            Event::UndoByHand { entry, reason } => {
                self.undo_mut(*entry)?.status = UndoStatus::ByHand {
                    reason: reason.clone(),
                };
                self.follow_undo_failures()?;
            }
            Event::Abandoned { reason } => {
                if self.problem_at_abort.is_none() {
                    self.problem_at_abort = self.describe_problem(at);
                }
                self.lifecycle = SessionLifecycle::Ending {
                    why: EndReason::Abandoned {
                        reason: reason.clone(),
                    },
                };
            }
            Event::EndedEarly { step: _, outcome } => {
                self.lifecycle = SessionLifecycle::Ending {
                    why: EndReason::Early {
                        outcome: outcome.clone(),
                    },
                };
            }
            Event::Ended { outcome: _, parts } => {
                self.outcome_parts = Some(parts.clone());
                self.lifecycle = SessionLifecycle::Ended {
                    outcome: parts.describe(),
                    why: self.end_reason().cloned(),
                    at,
                };
            }
            Event::HostExcluded { host, reason } => self.host_excluded(host, reason, at)?,
            Event::HostIncluded { host, reason: _ } => self.host_included(host)?,
            Event::ExcludedHostObserved {
                host,
                finding,
                seen,
            } => self.host_returned(host, *finding, seen)?,
            Event::HostRepaired { host, how } => self.host_repaired(host, how)?,
            Event::SideActionStarted {
                attempt,
                host,
                kind,
                watch,
                renews,
            } => {
                self.side_action_started(*attempt, host, kind, *renews)?;
                self.watch_stop_started(watch.as_ref(), host, kind);
            }
            Event::SideActionFinished {
                host,
                succeeded,
                seen,
            } => self.side_action_finished(host, *succeeded, seen),
            Event::BlockStarted {
                attempt,
                step,
                host,
                block,
                text,
            } => self.block_started(*attempt, (step, *block), host, text)?,
            Event::BlockLeft(left) => self.block_left(left),
            Event::BlockFinished { end, seen } => self.block_finished(*end, seen),
            Event::TurnsOrdered { group, last } => self.order_turns(*group, last)?,
            Event::HaltPlanned { step } => self.halts_after = Some(step.clone()),
            Event::Paused => self.is_paused = true,
            Event::Continued => {
                self.is_paused = false;
                if let Some(lessons) = &mut self.lessons {
                    lessons.is_open = false;
                }
            }
            Event::Learning => self.lessons.get_or_insert_default().is_on = true,
            Event::Left { why: _ } => self.pause = Some(crate::PauseRun::default()),
            Event::PauseActionStarted { attempt, what, .. } => {
                self.pause_action_started(*attempt, what)?;
            }
            Event::PauseActionFinished { what, report } => {
                self.pause_action_finished(what, report, at)?;
            }
            Event::Resumed {
                operator,
                machine,
                version,
                ..
            } => {
                if self.only_release.as_deref() != Some(version) {
                    self.only_release = None;
                }
                self.block_terminals.clear();
                self.resumed_outputs.clone_from(&self.outputs);
                self.current_operator.clone_from(operator);
                self.driver = format!("{operator} on {machine}");
                self.is_paused = false;
                if let Some(lessons) = &mut self.lessons {
                    lessons.is_on = false;
                    lessons.is_open = false;
                }
                self.resumed_at = Some(at);
                self.side_actions.clear();
                self.doubt_all_blocks();
                self.halts_after = None;
                self.block_finished(
                    crate::BlockEnd::Unknown,
                    "Firstlight has ended before it, so it may still be running",
                );
                self.pause = None;
                self.attempts.values_mut().for_each(|attempt| {
                    (attempt.host_was_asked, attempt.was_checked) = (false, false);
                });
                self.mark_stored_problems()?;
                Arc::make_mut(&mut self.answers)
                    .retain(|_, answer| *answer != RecordedAnswer::Secret);
                self.drift.clear();
                self.warnings.clear();
                self.begin_recheck();
                self.restart_gates(at);
                self.expire_phrases();
                self.expire_waivers();
                self.reset_doubt_counts();
            }
            Event::InventoryReplaced {
                name, inventory, ..
            } => {
                let opened = &mut Arc::make_mut(&mut self.session).opened;
                (opened.inventory_name, opened.inventory) = (name.clone(), (**inventory).clone());
            }
            Event::ClockJumped { by_ms: _ } => self.restart_gates(at),
            Event::LastChecksRestarted => self.last_checks_restarted(),
        }
        Ok(())
    }

    fn apply_answer(&mut self, input: &InputId, answer: Option<&RecordedAnswer>) {
        let entered_secrets = Arc::make_mut(&mut self.entered_secrets);
        if answer == Some(&RecordedAnswer::Secret) {
            entered_secrets.insert(input.clone())
        } else {
            entered_secrets.remove(input)
        };
        let answers = Arc::make_mut(&mut self.answers);
        match answer {
            Some(answer) => answers.insert(input.clone(), answer.clone()),
            None => answers.remove(input),
        };
        let seq = self.seq + 1;
        let asked_by = self.session.runbook.input(input);
        let step = asked_by
            .and_then(|(step, _)| step)
            .map(|step| step.id.clone());
        if let Some(step) = step.and_then(|id| self.step_mut(&id).ok()) {
            step.prompt_seq = seq;
        }
    }
}
