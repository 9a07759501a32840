//! Gathers the report from the records of a journal.

use std::collections::{BTreeMap, HashMap};

use runbook::output::Output as _;
use serde_json::Value;
use session::shared_outputs::Lost;

use super::{
    decisions,
    entries::{
        AnswerEntry, AnswerValue, CheckEntry, CommandEntry, ConfirmationEntry, DoubtEntry,
        DoubtResolution, DriftEntry, DriverEntry, LossEntry, Moment, NotDoneEntry, OverrideEntry,
        Remark, SessionReport, StepTime, TimelineEntry,
    },
    sentence::{
        EventNames, condition_word, describe_event, outcome_message, outcome_word, question_title,
        title,
    },
    status::StatusReport,
};
use crate::content::model::{ms_between, on_host};
use engine::journal::JournalRecord;
use runbook::{
    model::{HostName, StepId},
    plan::describe_on,
};
use session::{
    AttemptId, CloseReason, Event, Finding, Outcome, RenderContext, State, StepStatus,
    display_status,
};
use text::compose::only_if;
use text::{units::Stamp, words::duration};

/// Version of the JSON report. New members may appear within a version, but none changes its meaning.
const JSON_FORMAT: u32 = 1;

/// Gathers everything from the records of a session and the state folded from them.
pub fn build_report(records: &[JournalRecord], state: &State) -> SessionReport {
    let mut gatherer = Gatherer {
        state,
        report: empty_report(records, state),
        driver: String::new(),
        at: Moment::default(),
        attempts: HashMap::new(),
        gates: HashMap::new(),
        lost: Vec::new(),
        last_driven: state.session.opened_at,
        undriven_periods: Vec::new(),
        reopened_at: HashMap::new(),
    };
    for record in records {
        gatherer.add_record(record);
    }
    gatherer.join_losses();
    gatherer.add_steps();
    gatherer.report
}

fn empty_report(records: &[JournalRecord], state: &State) -> SessionReport {
    let opened = &state.session.opened;
    let StatusReport {
        summary,
        remains,
        losses,
        ..
    } = StatusReport::of_record(state, state.last_event_at);
    SessionReport {
        format: JSON_FORMAT,
        session: opened.session.clone(),
        cluster: opened.inventory.cluster.clone(),
        practice: opened.inventory.practice,
        mode: opened.mode,
        title: state.runbook().title.clone(),
        runbook: opened.runbook_name.clone(),
        runbook_sha256: opened.runbook_sha256.clone(),
        inventory: opened.inventory_name.clone(),
        began: state.session.opened_at.into(),
        last: state.last_event_at.into(),
        took_ms: state.last_event_at.since(state.session.opened_at),
        records: records.len() as u64,
        head: records
            .last()
            .map_or_default(|record| record.hash.to_string()),
        summary,
        drill: None,
        decisions: decisions::gather(records, state),
        presences: Vec::new(),
        acknowledged: Vec::new(),
        answers: Vec::new(),
        confirmations: Vec::new(),
        ticks: Vec::new(),
        commands: Vec::new(),
        evidence: Vec::new(),
        overrides: Vec::new(),
        missing_lock: state.missing_lock.clone(),
        by_hand: Vec::new(),
        reopened: Vec::new(),
        notes: Vec::new(),
        doubts: Vec::new(),
        blocks: state.block_runs.clone(),
        drift: Vec::new(),
        not_done: Vec::new(),
        remains,
        lost: Vec::new(),
        losses,
        steps: Vec::new(),
        timeline: Vec::new(),
    }
}

struct Gatherer<'a> {
    state: &'a State,
    report: SessionReport,
    /// The current driver.
    driver: String,
    /// The time of the current record.
    at: Moment,
    /// The index of each attempt in the commands.
    attempts: HashMap<AttemptId, usize>,
    /// The index of each gate in the evidence.
    gates: HashMap<(&'a StepId, &'a HostName, usize), usize>,
    /// Losses with the gate that found them; the newest check counts.
    lost: Vec<(Option<usize>, LossEntry)>,
    /// When somebody last drove the session.
    last_driven: Stamp,
    /// Times without a driver: from, to.
    undriven_periods: Vec<(i64, i64)>,
    reopened_at: HashMap<&'a StepId, Stamp>,
}

impl<'a> Gatherer<'a> {
    fn add_record(&mut self, JournalRecord { seq, at, event, .. }: &'a JournalRecord) {
        self.at = (*at).into();
        self.add_driver_event(*at, event);
        self.add_operator_event(event);
        self.add_attempt_event(event);
        self.add_check_event(event);
        if let Event::StepReopened { step, .. } = event {
            self.reopened_at.insert(step, *at);
        }
        let text = describe_event(&TimelineNames(self, duration_in_json), event);
        let words = match event {
            Event::AttemptFinished { .. } => describe_event(&TimelineNames(self, duration), event),
            _ => text.clone(),
        };
        self.report.timeline.push(TimelineEntry {
            seq: *seq,
            at: self.at.clone(),
            since_ms: at.since(self.state.session.opened_at),
            text,
            words,
        });
        if !event.is_takeover() {
            self.last_driven = *at;
            if let Some(presence) = self.report.presences.last_mut() {
                presence.to = self.at.clone();
            }
        }
    }

    fn add_driver_event(&mut self, at: Stamp, event: &Event) {
        let (operator, machine, version) = match event {
            Event::Opened(opened) => (&opened.operator, &opened.machine, &opened.version),
            Event::Resumed {
                operator,
                machine,
                version,
                ..
            } => (operator, machine, version),
            Event::Left { why } if let Some(presence) = self.report.presences.last_mut() => {
                presence.left = Some(why.clone());
                return;
            }
            _ => return,
        };
        self.driver = operator.clone();
        self.undriven_periods
            .push((self.last_driven.utc_ms, at.utc_ms));
        self.report.presences.push(DriverEntry {
            operator: operator.clone(),
            machine: machine.clone(),
            version: version.clone(),
            from: at.into(),
            to: at.into(),
            left: None,
            away_ms: at.since(self.last_driven),
        });
    }

    /// Records what people have answered, confirmed and noted.
    fn add_operator_event(&mut self, event: &Event) {
        let state = self.state;
        match event {
            Event::Acknowledged { shown, .. } => {
                self.report.acknowledged.push(self.remark(None, shown));
            }
            Event::Answered { input, answer } => self.report.answers.push(AnswerEntry {
                at: self.at.clone(),
                by: self.driver.clone(),
                input: input.to_string(),
                title: question_title(state, input),
                given: answer
                    .clone()
                    .map_or(AnswerValue::TakenBack, AnswerValue::Answer),
            }),
            Event::Ticked { step, item, on } => {
                let found = state
                    .runbook_step(step)
                    .and_then(|step| step.checklist.iter().find(|entry| &entry.id == item));
                let text = found.map_or(item.to_string(), |item| {
                    RenderContext::local(state).display(&item.text)
                });
                let text = format!("{}{text}", only_if(!on, "unticked: "));
                self.report.ticks.push(self.remark(Some(step), &text));
            }
            Event::Confirmed {
                step, typed, shown, ..
            } => self.report.confirmations.push(ConfirmationEntry {
                at: self.at.clone(),
                by: self.driver.clone(),
                step: title(state, step),
                typed: typed.clone(),
                shown: shown.clone(),
            }),
            Event::RowByHand { step, host, reason } => {
                let step_title = title(state, step);
                for doubt in &mut self.report.doubts {
                    if doubt.settled.is_none() && doubt.step == step_title && doubt.host == host.0 {
                        doubt.settled = Some(DoubtResolution {
                            at: self.at.clone(),
                            happened: None,
                            how: reason.clone(),
                        });
                    }
                }
                self.report.by_hand.push(Remark {
                    host: Some(host.to_string()),
                    ..self.remark(Some(step), reason)
                });
            }
            Event::StepReopened { step, why, .. }
            | Event::WentBack {
                step,
                reason: why,
                automatic: true,
            } => {
                self.report.reopened.push(self.remark(Some(step), why));
            }
            Event::WentBack {
                step,
                reason,
                automatic: false,
            } => {
                let why = format!("{} went back to it: {reason}", self.driver);
                self.report.reopened.push(self.remark(Some(step), &why));
            }
            Event::Noted { text, .. } => self.report.notes.push(self.remark(None, text)),
            Event::InventoryReplaced {
                operator,
                name,
                differs,
                ..
            } => {
                self.driver = operator.clone();
                let text = format!("switched to the inventory {name}: {}", differs.join("; "));
                self.report.notes.push(self.remark(None, &text));
            }
            Event::Abandoned { reason } => {
                self.report.summary.abandoned.get_or_insert(reason.clone());
            }
            _ => {}
        }
    }

    fn remark(&self, step: Option<&StepId>, text: &str) -> Remark {
        Remark {
            at: self.at.clone(),
            by: self.driver.clone(),
            step: step.map(|step| title(self.state, step)),
            host: None,
            text: text.to_owned(),
        }
    }

    /// Records the events of actions. Returns `None` early if something that they refer to is missing.
    fn add_attempt_event(&mut self, event: &Event) -> Option<()> {
        let state = self.state;
        match event {
            Event::AttemptStarted {
                attempt,
                step,
                host,
                undoes,
                kind,
                guards,
                ..
            } => {
                self.attempts.insert(*attempt, self.report.commands.len());
                self.report.commands.push(CommandEntry {
                    attempt: attempt.to_string(),
                    step: title(state, step),
                    host: host.to_string(),
                    what: describe_on(kind, state.inventory(), host),
                    undoes: undoes.is_some(),
                    guards: guards
                        .iter()
                        .map(|guard| describe_on(guard, state.inventory(), host))
                        .collect(),
                    at: self.at.clone(),
                    outcome: "no result",
                    ..CommandEntry::default()
                });
            }
            Event::AttemptFinished {
                attempt,
                outcome,
                took_ms,
            } => {
                let command =
                    self.set_result(*attempt, outcome_word(outcome), outcome_message(outcome))?;
                command.took_ms = Some(*took_ms);
                match outcome {
                    Outcome::Done(report) => {
                        command.details = report.details.clone();
                        let (step, host) = (command.step.clone(), command.host.clone());
                        self.add_losses(&step, &host, None, &report.outputs);
                    }
                    Outcome::InDoubt { why } => self.add_doubt(*attempt, why)?,
                    _ => {}
                }
            }
            Event::AttemptDoubted { attempt, why, .. } => self.add_doubt(*attempt, why)?,
            Event::DoubtSettled {
                attempt,
                happened,
                how,
                ..
            } => {
                let outcome = if *happened {
                    "had happened"
                } else {
                    "counts as not done"
                };
                self.set_result(*attempt, outcome, how)?;
                let settled = DoubtResolution {
                    at: self.at.clone(),
                    happened: Some(*happened),
                    how: how.clone(),
                };
                self.open_doubt(*attempt)?.settled = Some(settled);
            }
            Event::ActionNotNeeded { step, host, action } => {
                // An undo with nothing left to do has no condition.
                let when = state
                    .runbook_step(step)?
                    .actions
                    .get(*action)?
                    .when
                    .as_ref()?;
                self.report.not_done.push(NotDoneEntry {
                    step: title(state, step),
                    host: Some(host.to_string()),
                    how: "not needed",
                    why: format!(
                        "action {}: {}",
                        action + 1,
                        RenderContext::new(state, host).why_false(when)
                    ),
                });
            }
            _ => {}
        }
        Some(())
    }

    fn set_result(
        &mut self,
        attempt: AttemptId,
        outcome: &'static str,
        message: &str,
    ) -> Option<&mut CommandEntry> {
        let command = self
            .report
            .commands
            .get_mut(*self.attempts.get(&attempt)?)?;
        command.outcome = outcome;
        command.said = message.to_owned();
        Some(command)
    }

    fn open_doubt(&mut self, attempt: AttemptId) -> Option<&mut DoubtEntry> {
        let name = attempt.to_string();
        self.report
            .doubts
            .iter_mut()
            .find(|doubt| doubt.attempt == name && doubt.settled.is_none())
    }

    fn add_doubt(&mut self, attempt: AttemptId, why: &str) -> Option<()> {
        let at = self.at.clone();
        let command = self.set_result(attempt, "in doubt", why)?;
        let doubt = DoubtEntry {
            at,
            attempt: command.attempt.clone(),
            step: command.step.clone(),
            host: command.host.clone(),
            what: command.what.clone(),
            why: why.to_owned(),
            settled: None,
        };
        // A second check without a result belongs to the same entry.
        match self.open_doubt(attempt) {
            Some(open) if open.why == why => {}
            Some(open) => open.why = format!("{}; {why}", open.why),
            None => self.report.doubts.push(doubt),
        }
        Some(())
    }

    fn add_check_event(&mut self, event: &'a Event) {
        let (state, at) = (self.state, self.at.clone());
        match event {
            Event::RowVerifying {
                step, host, gates, ..
            } => {
                for (gate, order) in gates.iter().enumerate() {
                    let entry = CheckEntry {
                        step: title(state, step),
                        host: host.to_string(),
                        gate: order.say.clone(),
                        what: describe_on(&order.kind, state.inventory(), host),
                        not_needed: order.not_needed.clone(),
                        ..CheckEntry::default()
                    };
                    if let Some(existing) = self.evidence(step, host, gate) {
                        *existing = entry;
                    } else {
                        self.gates
                            .insert((step, host, gate), self.report.evidence.len());
                        self.report.evidence.push(entry);
                    }
                }
            }
            Event::Observed {
                step,
                host,
                gate,
                finding,
                seen,
                details,
                outputs,
                ..
            } => {
                if let Some(entry) = self.evidence(step, host, *gate) {
                    entry.finding = Some(*finding);
                    entry.seen = seen.clone();
                    entry.details = details.clone();
                    entry.at = Some(at);
                    entry.changes += 1;
                }
                self.add_losses(&title(state, step), host.as_str(), Some(*gate), outputs);
            }
            Event::Overridden {
                step,
                host,
                gate,
                reason,
                seen,
            } => {
                if let Some(entry) = self.evidence(step, host, *gate) {
                    entry.overridden = Some(reason.clone());
                }
                let entry = state.overrides.get(self.report.overrides.len());
                self.report.overrides.push(OverrideEntry {
                    failed: entry.is_some_and(|entry| entry.has_failed),
                    at,
                    by: self.driver.clone(),
                    step: title(state, step),
                    host: host.to_string(),
                    gate: self.gate_name(step, host, *gate),
                    seen: seen.clone(),
                    reason: reason.clone(),
                });
            }
            Event::Waived { .. } | Event::ValueEntered { .. } => {
                let entry = state.overrides.get(self.report.overrides.len());
                self.report
                    .overrides
                    .extend(entry.map(|entry| OverrideEntry {
                        at,
                        by: self.driver.clone(),
                        step: title(state, &entry.step),
                        host: entry.host.to_string(),
                        gate: entry.description.clone(),
                        seen: entry.message.clone(),
                        failed: false,
                        reason: entry.reason.clone(),
                    }));
            }
            Event::Rechecked {
                step,
                host,
                gate,
                finding,
                seen,
            } if *finding != Finding::Holds => {
                let mut drift = state.drift.iter();
                self.report.drift.push(DriftEntry {
                    at,
                    step: title(state, step),
                    host: host.to_string(),
                    gate: self.gate_name(step, host, *gate),
                    finding: *finding,
                    seen: seen.clone(),
                    open: drift.any(|current| {
                        (
                            &current.step,
                            &current.host,
                            &current.gate,
                            &current.message,
                        ) == (step, host, gate, seen)
                    }),
                });
            }
            _ => {}
        }
    }

    fn evidence(&mut self, step: &StepId, host: &HostName, gate: usize) -> Option<&mut CheckEntry> {
        let index = *self.gates.get(&(step, host, gate))?;
        self.report.evidence.get_mut(index)
    }

    fn gate_name(&self, step: &StepId, host: &HostName, gate: usize) -> String {
        let evidence = self
            .gates
            .get(&(step, host, gate))
            .and_then(|index| self.report.evidence.get(*index));
        evidence.map_or_else(|| format!("gate {}", gate + 1), |entry| entry.gate.clone())
    }

    fn add_losses(&mut self, step: &str, host: &str, gate: Option<usize>, outputs: &Value) {
        let Lost {
            lost,
            killed,
            discarded,
        } = Lost::read(outputs);
        for (kind, value) in [
            ("lost", &lost),
            ("killed", &killed),
            ("discarded", &discarded),
        ] {
            let Some(value) = value else {
                continue;
            };
            // Skips the count next to the list itself.
            if value.is_number() && lost.as_ref().is_some_and(Value::is_array) {
                continue;
            }
            let loss = LossEntry {
                step: step.to_owned(),
                host: host.to_owned(),
                kind: kind.to_owned(),
                what: value.clone(),
            };
            let earlier = self
                .lost
                .iter_mut()
                .find(|(found_by, existing)| *found_by == gate && is_same_loss(existing, &loss));
            match earlier {
                // A newer result of a gate replaces the older one. The loss of an action stays lost.
                Some((_, existing)) if is_loss(value) || gate.is_some() => *existing = loss,
                None if is_loss(value) => self.lost.push((gate, loss)),
                _ => {}
            }
        }
    }

    /// Joins the lists that several gates of a step have found.
    fn join_losses(&mut self) {
        self.lost.retain(|(_, loss)| is_loss(&loss.what));
        for (_, loss) in self.lost.drain(..) {
            let Some(existing) = self
                .report
                .lost
                .iter_mut()
                .find(|existing| is_same_loss(existing, &loss))
            else {
                self.report.lost.push(loss);
                continue;
            };
            match (&mut existing.what, loss.what) {
                (Value::Array(existing), Value::Array(mut more)) => {
                    more.retain(|id| !existing.contains(id));
                    existing.extend(more);
                }
                (existing, newer) => *existing = newer,
            }
        }
    }

    /// Milliseconds between two moments, without the times when nobody drove the session.
    fn driven_ms(&self, from: Stamp, to: Stamp) -> u64 {
        let away = self
            .undriven_periods
            .iter()
            .map(|(left, back)| ms_between(from.utc_ms.max(*left), to.utc_ms.min(*back)));
        to.since(from).saturating_sub(away.sum())
    }

    /// How long a step waited before its last start. No two steps wait at the same time.
    /// `closings` has the ends of the earlier steps, by their `utc_ms`.
    fn own_wait_ms(
        &self,
        step: &session::StepState,
        end: Stamp,
        closings: &BTreeMap<i64, Stamp>,
    ) -> Option<u64> {
        let turns = [step.ready_at?]
            .into_iter()
            .chain(self.reopened_at.get(&step.id).copied());
        let ready = turns.max_by_key(|at| at.utc_ms)?;
        let to = match step.started_at.filter(|at| at.utc_ms >= ready.utc_ms) {
            Some(started) => started,
            None if step.is_closed() || self.state.is_current(&step.id) => end,
            None => ready,
        };
        let from = match closings.range(..=to.utc_ms).next_back() {
            Some((_, closed)) if closed.utc_ms > ready.utc_ms => *closed,
            _ => ready,
        };
        Some(self.driven_ms(from, to))
    }

    fn add_steps(&mut self) {
        let state = self.state;
        let mut closings = BTreeMap::new();
        for (step, (_, shown_phase, _)) in state.steps.iter().zip(state.runbook().numbered_steps())
        {
            let Some((phase, model)) = state.phase_and_step(&step.id) else {
                continue;
            };
            let status = condition_word(display_status(state, step, state.last_event_at));
            let end = step.closed_at.unwrap_or(state.last_event_at);
            self.report.steps.push(StepTime {
                phase: phase.title.clone(),
                shown_phase: shown_phase.to_owned(),
                step: model.title.clone(),
                status,
                ready: step.ready_at.map(Moment::from),
                started: step.started_at.map(Moment::from),
                waited_ms: step
                    .ready_at
                    .map(|ready| self.driven_ms(ready, step.started_at.unwrap_or(end))),
                own_wait_ms: self.own_wait_ms(step, end, &closings),
                is_done: step.is_done(),
                is_manual: model.is_manual(),
                is_unattended: step.is_unattended,
                worked_ms: step.started_at.map(|started| end.since(started)),
            });
            closings.extend(step.closed_at.map(|at| (at.utc_ms, at)));
            let (how, why) = match &step.status {
                StepStatus::Closed(CloseReason::Done) => continue,
                StepStatus::Closed(CloseReason::Skipped { reason }) => ("skipped", reason.as_str()),
                StepStatus::Closed(CloseReason::NotNeeded { why })
                    if self.state.happened(&step.id) != session::Happened::No
                        || self.report.blocks.iter().any(|run| run.step == step.id) =>
                {
                    ("not finished", why.as_str())
                }
                StepStatus::Closed(CloseReason::NotNeeded { why }) => ("not needed", why.as_str()),
                StepStatus::Locked => ("not reached", ""),
                StepStatus::Ready | StepStatus::Active => ("not finished", status),
            };
            self.report.not_done.push(NotDoneEntry {
                step: model.title.clone(),
                host: None,
                how,
                why: why.to_owned(),
            });
        }
    }
}

/// True if two losses are of the same kind and from the same place.
fn is_same_loss(loss: &LossEntry, other: &LossEntry) -> bool {
    loss.step == other.step && loss.host == other.host && loss.kind == other.kind
}

/// False for a value that means no loss.
fn is_loss(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Bool(is_lost) => *is_lost,
        Value::Number(number) => number.as_f64() != Some(0.0),
        Value::String(text) => !text.is_empty(),
        Value::Array(list) => !list.is_empty(),
        Value::Object(members) => !members.is_empty(),
    }
}

/// A duration in the form of the texts in the JSON report.
fn duration_in_json(ms: u64) -> String {
    let (hours, minutes, seconds) = (ms / 3_600_000, ms / 60_000 % 60, ms / 1000 % 60);
    match ms {
        0..1_000 => format!("{ms} ms"),
        1_000..60_000 => format!("{seconds}.{} s", ms % 1000 / 100),
        60_000..3_600_000 => format!("{minutes} min {seconds:02} s"),
        _ => format!("{hours} h {minutes:02} min {seconds:02} s"),
    }
}

/// Names for the timeline, where each entry has to name its step. The function writes durations.
struct TimelineNames<'a>(&'a Gatherer<'a>, fn(u64) -> String);

impl EventNames for TimelineNames<'_> {
    fn state(&self) -> &State {
        self.0.state
    }

    fn operator(&self) -> &str {
        &self.0.driver
    }

    fn row(&self, step: &StepId, host: &HostName) -> String {
        format!(
            "\u{201c}{}\u{201d}{}",
            title(self.0.state, step),
            on_host(host)
        )
    }

    fn gate(&self, step: &StepId, host: &HostName, gate: usize) -> String {
        self.0.gate_name(step, host, gate)
    }

    fn format_duration(&self, ms: u64) -> String {
        self.1(ms)
    }
}
