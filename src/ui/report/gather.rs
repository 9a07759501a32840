//! Gathers the report from the records of a journal.

use std::collections::HashMap;

use serde_json::Value;

use super::{
    decisions::{self, is_take_over},
    entries::{
        Answered, Command, Confirmation, Doubt, Drifted, Evidence, Given, Loss, Moment, NotDone,
        Overridden, Presence, Remark, Settled, StepTime, Story, TimelineEntry,
    },
    sentence::{Names, condition_word, outcome_said, outcome_word, question, sentence, title},
    status::Status,
};
use crate::{
    compose::only_if,
    model::{ms_between, on_host},
};
use engine::journal::Record;
use runbook::{
    model::{HostName, StepId},
    plan::describe_on,
};
use session::{
    AttemptId, Closing, Context, Event, Finding, Outcome, State, StepStatus, step_condition,
};
use text::{units::Stamp, words::duration};

/// Version of the JSON report. New members may appear within a version, but none changes its meaning.
const JSON_FORMAT: u32 = 1;
/// Members of any output that list losses.
const LOST: [&str; 3] = ["lost", "killed", "discarded"];

/// Gathers everything from the records of a session and the state folded from them.
pub fn tell(records: &[Record], state: &State) -> Story {
    let mut gatherer = Gatherer {
        state,
        story: begin(records, state),
        by: String::new(),
        at: Moment::default(),
        attempts: HashMap::new(),
        gates: HashMap::new(),
        lost: Vec::new(),
        driven: state.session.at,
        away: Vec::new(),
    };
    for record in records {
        gatherer.take(record);
    }
    gatherer.join_losses();
    gatherer.add_steps();
    gatherer.story
}

fn begin(records: &[Record], state: &State) -> Story {
    let opened = &state.session.opened;
    let Status {
        summary,
        remains,
        losses,
    } = Status::of(state, state.at);
    Story {
        format: JSON_FORMAT,
        session: opened.session.clone(),
        cluster: opened.inventory.cluster.clone(),
        practice: opened.inventory.practice,
        mode: opened.mode,
        title: state.runbook().title.clone(),
        runbook: opened.runbook_name.clone(),
        runbook_sha256: opened.runbook_sha256.clone(),
        inventory: opened.inventory_name.clone(),
        began: state.session.at.into(),
        last: state.at.into(),
        took_ms: state.at.since(state.session.at),
        records: records.len() as u64,
        head: records
            .last()
            .map(|record| record.hash.to_string())
            .unwrap_or_default(),
        summary,
        drill: None,
        decisions: decisions::gather(records),
        presences: Vec::new(),
        acknowledged: Vec::new(),
        answers: Vec::new(),
        confirmations: Vec::new(),
        ticks: Vec::new(),
        commands: Vec::new(),
        evidence: Vec::new(),
        overrides: Vec::new(),
        by_hand: Vec::new(),
        reopened: Vec::new(),
        notes: Vec::new(),
        doubts: Vec::new(),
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
    story: Story,
    /// The current driver.
    by: String,
    /// The time of the current record.
    at: Moment,
    /// The index of each attempt in the commands.
    attempts: HashMap<AttemptId, usize>,
    /// The index of each gate in the evidence.
    gates: HashMap<(&'a StepId, &'a HostName, usize), usize>,
    /// Losses with the gate that found them; the newest check counts.
    lost: Vec<(Option<usize>, Loss)>,
    /// When somebody last drove the session.
    driven: Stamp,
    /// Times without a driver: from, to.
    away: Vec<(i64, i64)>,
}

impl<'a> Gatherer<'a> {
    fn take(&mut self, Record { seq, at, event, .. }: &'a Record) {
        self.at = (*at).into();
        self.take_presence(*at, event);
        self.take_words(event);
        self.take_attempt(event);
        self.take_check(event);
        let text = sentence(&Recorded(self, duration_in_json), event);
        let words = match event {
            Event::AttemptFinished { .. } => sentence(&Recorded(self, duration), event),
            _ => text.clone(),
        };
        self.story.timeline.push(TimelineEntry {
            seq: *seq,
            at: self.at.clone(),
            since_ms: at.since(self.state.session.at),
            text,
            words,
        });
        if !is_take_over(event) {
            self.driven = *at;
            if let Some(presence) = self.story.presences.last_mut() {
                presence.to = self.at.clone();
            }
        }
    }

    fn take_presence(&mut self, at: Stamp, event: &Event) {
        let (operator, machine, version) = match event {
            Event::Opened(opened) => (&opened.operator, &opened.machine, &opened.version),
            Event::Resumed {
                operator,
                machine,
                version,
                ..
            } => (operator, machine, version),
            Event::Left { why } if let Some(presence) = self.story.presences.last_mut() => {
                presence.left = Some(why.clone());
                return;
            }
            _ => return,
        };
        self.by = operator.clone();
        self.away.push((self.driven.utc_ms, at.utc_ms));
        self.story.presences.push(Presence {
            operator: operator.clone(),
            machine: machine.clone(),
            version: version.clone(),
            from: at.into(),
            to: at.into(),
            left: None,
            away_ms: at.since(self.driven),
        });
    }

    /// Records what people have answered, confirmed and noted.
    fn take_words(&mut self, event: &Event) {
        let state = self.state;
        match event {
            Event::Acknowledged { shown, .. } => {
                self.story.acknowledged.push(self.remark(None, shown));
            }
            Event::Answered { input, answer } => self.story.answers.push(Answered {
                at: self.at.clone(),
                by: self.by.clone(),
                input: input.to_string(),
                title: question(state, input),
                given: answer.clone().map_or(Given::TakenBack, Given::Answer),
            }),
            Event::Ticked { step, item, on } => {
                let found = state
                    .model(step)
                    .and_then(|step| step.checklist.iter().find(|entry| &entry.id == item));
                let text = found.map_or(item.to_string(), |item| {
                    Context::here(state).show(&item.text)
                });
                let text = format!("{}{text}", only_if(!on, "unticked: "));
                self.story.ticks.push(self.remark(Some(step), &text));
            }
            Event::Confirmed {
                step, typed, shown, ..
            } => self.story.confirmations.push(Confirmation {
                at: self.at.clone(),
                by: self.by.clone(),
                step: title(state, step),
                typed: typed.clone(),
                shown: shown.clone(),
            }),
            Event::RowByHand { step, host, reason } => {
                let step_title = title(state, step);
                for doubt in &mut self.story.doubts {
                    if doubt.settled.is_none() && doubt.step == step_title && doubt.host == host.0 {
                        doubt.settled = Some(Settled {
                            at: self.at.clone(),
                            happened: None,
                            how: reason.clone(),
                        });
                    }
                }
                self.story.by_hand.push(Remark {
                    host: Some(host.to_string()),
                    ..self.remark(Some(step), reason)
                });
            }
            Event::StepReopened { step, why, .. } => {
                self.story.reopened.push(self.remark(Some(step), why));
            }
            Event::WentBack { step, reason } => {
                let why = format!("{} went back to it: {reason}", self.by);
                self.story.reopened.push(self.remark(Some(step), &why));
            }
            Event::Noted { text } => self.story.notes.push(self.remark(None, text)),
            Event::InventoryTaken {
                operator,
                name,
                differs,
                ..
            } => {
                self.by = operator.clone();
                let text = format!("switched to the inventory {name}: {}", differs.join("; "));
                self.story.notes.push(self.remark(None, &text));
            }
            Event::Abandoned { reason } => {
                self.story.summary.abandoned.get_or_insert(reason.clone());
            }
            _ => {}
        }
    }

    fn remark(&self, step: Option<&StepId>, text: &str) -> Remark {
        Remark {
            at: self.at.clone(),
            by: self.by.clone(),
            step: step.map(|step| title(self.state, step)),
            host: None,
            text: text.to_owned(),
        }
    }

    /// Records the events of actions. Returns `None` early if something that they refer to is missing.
    fn take_attempt(&mut self, event: &Event) -> Option<()> {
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
                self.attempts.insert(*attempt, self.story.commands.len());
                self.story.commands.push(Command {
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
                    ..Command::default()
                });
            }
            Event::AttemptFinished {
                attempt,
                outcome,
                took_ms,
            } => {
                let command =
                    self.set_result(*attempt, outcome_word(outcome), outcome_said(outcome))?;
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
                let settled = Settled {
                    at: self.at.clone(),
                    happened: Some(*happened),
                    how: how.clone(),
                };
                self.open_doubt(*attempt)?.settled = Some(settled);
            }
            Event::ActionNotNeeded { step, host, action } => {
                // An undo with nothing left to do has no condition.
                let when = state.model(step)?.actions.get(*action)?.when.as_ref()?;
                self.story.not_done.push(NotDone {
                    step: title(state, step),
                    host: Some(host.to_string()),
                    how: "not needed",
                    why: format!(
                        "action {}: {}",
                        action + 1,
                        Context::new(state, host).why_not(when)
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
    ) -> Option<&mut Command> {
        let command = self.story.commands.get_mut(*self.attempts.get(&attempt)?)?;
        command.outcome = outcome;
        command.said = message.to_owned();
        Some(command)
    }

    fn open_doubt(&mut self, attempt: AttemptId) -> Option<&mut Doubt> {
        let name = attempt.to_string();
        self.story
            .doubts
            .iter_mut()
            .find(|doubt| doubt.attempt == name && doubt.settled.is_none())
    }

    fn add_doubt(&mut self, attempt: AttemptId, why: &str) -> Option<()> {
        let at = self.at.clone();
        let command = self.set_result(attempt, "in doubt", why)?;
        let doubt = Doubt {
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
            None => self.story.doubts.push(doubt),
        }
        Some(())
    }

    fn take_check(&mut self, event: &'a Event) {
        let (state, at) = (self.state, self.at.clone());
        match event {
            Event::RowVerifying {
                step, host, gates, ..
            } => {
                for (gate, order) in gates.iter().enumerate() {
                    let entry = Evidence {
                        step: title(state, step),
                        host: host.to_string(),
                        gate: order.say.clone(),
                        what: describe_on(&order.kind, state.inventory(), host),
                        not_needed: order.not_needed.clone(),
                        ..Evidence::default()
                    };
                    if let Some(existing) = self.evidence(step, host, gate) {
                        *existing = entry;
                    } else {
                        self.gates
                            .insert((step, host, gate), self.story.evidence.len());
                        self.story.evidence.push(entry);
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
                self.story.overrides.push(Overridden {
                    at,
                    by: self.by.clone(),
                    step: title(state, step),
                    host: host.to_string(),
                    gate: self.gate_name(step, host, *gate),
                    seen: seen.clone(),
                    reason: reason.clone(),
                });
            }
            Event::LookedBack {
                step,
                host,
                gate,
                finding,
                seen,
            } if *finding != Finding::Holds => {
                let mut drift = state.drift.iter();
                self.story.drift.push(Drifted {
                    at,
                    step: title(state, step),
                    host: host.to_string(),
                    gate: self.gate_name(step, host, *gate),
                    finding: *finding,
                    seen: seen.clone(),
                    open: drift.any(|current| {
                        (&current.step, &current.host, &current.gate, &current.seen)
                            == (step, host, gate, seen)
                    }),
                });
            }
            _ => {}
        }
    }

    fn evidence(&mut self, step: &StepId, host: &HostName, gate: usize) -> Option<&mut Evidence> {
        let index = *self.gates.get(&(step, host, gate))?;
        self.story.evidence.get_mut(index)
    }

    fn gate_name(&self, step: &StepId, host: &HostName, gate: usize) -> String {
        let evidence = self
            .gates
            .get(&(step, host, gate))
            .and_then(|index| self.story.evidence.get(*index));
        evidence.map_or_else(|| format!("gate {}", gate + 1), |entry| entry.gate.clone())
    }

    fn add_losses(&mut self, step: &str, host: &str, gate: Option<usize>, outputs: &Value) {
        for kind in LOST {
            let Some(value) = outputs.get(kind) else {
                continue;
            };
            // Skips the count next to the list itself.
            if value.is_number() && outputs.get("lost").is_some_and(Value::is_array) {
                continue;
            }
            let loss = Loss {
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
                .story
                .lost
                .iter_mut()
                .find(|existing| is_same_loss(existing, &loss))
            else {
                self.story.lost.push(loss);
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
            .away
            .iter()
            .map(|(left, back)| ms_between(from.utc_ms.max(*left), to.utc_ms.min(*back)));
        to.since(from).saturating_sub(away.sum())
    }

    fn add_steps(&mut self) {
        let state = self.state;
        for step in &state.steps {
            let Some((phase, model)) = state.step_model(&step.id) else {
                continue;
            };
            let status = condition_word(step_condition(state, step, state.at));
            let end = step.closed.unwrap_or(state.at);
            self.story.steps.push(StepTime {
                phase: phase.title.clone(),
                step: model.title.clone(),
                status,
                ready: step.ready.map(Moment::from),
                started: step.started.map(Moment::from),
                waited_ms: step
                    .ready
                    .map(|ready| self.driven_ms(ready, step.started.unwrap_or(end))),
                worked_ms: step.started.map(|started| end.since(started)),
            });
            let (how, why) = match &step.status {
                StepStatus::Closed(Closing::Done) => continue,
                StepStatus::Closed(Closing::Skipped { reason }) => ("skipped", reason.as_str()),
                StepStatus::Closed(Closing::NotNeeded { why }) => ("not needed", why.as_str()),
                StepStatus::Locked => ("not reached", ""),
                StepStatus::Ready | StepStatus::Active => ("not finished", status),
            };
            self.story.not_done.push(NotDone {
                step: model.title.clone(),
                host: None,
                how,
                why: why.to_owned(),
            });
        }
    }
}

/// True if two losses are of the same kind and from the same place.
fn is_same_loss(loss: &Loss, other: &Loss) -> bool {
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
struct Recorded<'a>(&'a Gatherer<'a>, fn(u64) -> String);

impl Names for Recorded<'_> {
    fn state(&self) -> &State {
        self.0.state
    }

    fn operator(&self) -> &str {
        &self.0.by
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

    fn took(&self, ms: u64) -> String {
        self.1(ms)
    }
}
