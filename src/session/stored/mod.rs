//! The one door for stored events. Journals of every release pass through [`Upgrader::upgrade`], and come out as today's
//! events, so no other code knows what an earlier release has written. The file stays as it is, with its chain of hashes.
//!
//! A system adds what its kinds' old outputs lack through [`OldOutputs`]. The runbook in the first event stays a text, so that
//! its hash stays true. `runbook::load_stored` reads it, with the same list of [retired](runbook::retired) keys and kinds.

mod sentences;

use std::collections::BTreeMap;

use serde_json::Value;

use crate::{
    AttemptId, Event, Finding, Outcome, RenderedGate, SessionStart, Stamp, State,
    shared_outputs::{Enforcement, Undone},
};
use runbook::{
    kind::{Kind, ReportRole},
    model::{HostName, StepId},
    output::Output,
    retired,
    stored::OldOutputs,
    value,
};
use text::units::release;

/// The first release that left no facts to its sentences.
const TYPED_FACTS: (u16, u16) = (0, 5);
/// The first release that marked a result with stars in place of a secret.
const MARKED_STARS: (u16, u16) = (0, 10);

/// False for a session that one of the releases 0.1.0 to 0.9.0 has opened. Its rolls have no steps that look at the other hosts.
pub(crate) fn has_looks(opened: &SessionStart) -> bool {
    !release::parse(&opened.version)
        .is_some_and(|release| matches!((release.major, release.minor), (0, 1..=9)))
}

/// Reads the events of one journal, in order.
#[derive(Default)]
pub struct Upgrader {
    /// The release that has written the current events.
    writer: Option<(u16, u16)>,
    /// The first event, until `initial` is made from it.
    opened: Option<Box<SessionStart>>,
    /// For the titles of the steps. It is made late, because a list of sessions needs none.
    initial: Option<State>,
    /// The host and the action of each attempt without a result.
    attempts: BTreeMap<AttemptId, (HostName, Kind)>,
    gates: BTreeMap<(StepId, HostName), Vec<RenderedGate>>,
    /// The outputs of the last prediction of a loss.
    prediction: Option<Value>,
}

impl Upgrader {
    /// Turns the JSON of the next stored event into an event. One that this release has written stays the same.
    pub fn upgrade(&mut self, mut json: Value) -> serde_json::Result<Event> {
        retired::remove_keys(&mut json);
        if let Some(Value::Object(ended)) = json.get_mut("ended")
            && !ended.contains_key("parts")
            && let Some(Value::String(outcome)) = ended.get("outcome")
        {
            let parts = serde_json::to_value(sentences::parts_of(outcome))?;
            ended.insert("parts".to_owned(), parts);
        }
        let mut event = serde_json::from_value(json)?;
        self.follow(&event);
        if self.is_before(TYPED_FACTS) {
            self.add_facts(&mut event);
        }
        self.complete_outputs(&mut event);
        if let Event::AttemptFinished { attempt, .. } = &event {
            self.attempts.remove(attempt);
        }
        Ok(event)
    }

    fn set_writer(&mut self, version: &str) {
        self.writer = release::parse(version).map(|release| (release.major, release.minor));
    }

    fn is_before(&self, release: (u16, u16)) -> bool {
        self.writer.is_some_and(|writer| writer < release)
    }

    /// Keeps what later events refer to.
    fn follow(&mut self, event: &Event) {
        match event {
            Event::Opened(opened) => {
                self.set_writer(&opened.version);
                if self.is_before(TYPED_FACTS) {
                    self.opened = Some(opened.clone());
                }
            }
            Event::Resumed { version, .. } => self.set_writer(version),
            Event::AttemptStarted {
                attempt,
                host,
                kind,
                ..
            } => {
                self.attempts.insert(*attempt, (host.clone(), kind.clone()));
            }
            Event::RowVerifying {
                step, host, gates, ..
            } => {
                self.gates
                    .insert((step.clone(), host.clone()), gates.clone());
            }
            _ => {}
        }
    }

    /// Fills in the members for which the event has only a sentence.
    fn add_facts(&mut self, event: &mut Event) {
        match event {
            Event::Confirmed {
                step,
                shown,
                unattended,
                ..
            } => {
                if let Some(opened) = self.opened.take() {
                    // If the runbook does not load, `State::from_events` reports it.
                    self.initial = State::open(*opened, Stamp::default()).ok();
                }
                if let Some(state) = &self.initial {
                    *unattended |= sentences::is_unattended(shown, state.step_title(step));
                }
            }
            Event::Noted {
                text, takes_over, ..
            } => *takes_over |= sentences::is_takeover(text),
            Event::DoubtSettled { how, by_person, .. } => {
                *by_person |= sentences::is_said_by_person(how);
            }
            Event::Observed {
                host,
                finding: Finding::Unknown,
                seen,
                cause: cause @ None,
                ..
            } => {
                *cause = sentences::cause_in(seen, host);
            }
            Event::AttemptFinished {
                attempt, outcome, ..
            } => {
                if let Some((host, _)) = self.attempts.get(attempt) {
                    add_facts_of_outcome(outcome, host);
                }
            }
            _ => {}
        }
    }

    fn complete_outputs(&mut self, event: &mut Event) {
        let (kind, outputs) = match event {
            Event::AttemptFinished {
                attempt,
                outcome: Outcome::Done(report),
                ..
            } => {
                let kind = self.attempts.get(attempt).map(|(_, kind)| kind);
                (kind, &mut report.outputs)
            }
            Event::Observed {
                step,
                host,
                gate,
                outputs,
                ..
            } => {
                let gates = self.gates.get(&(step.clone(), host.clone()));
                let gate = gates.and_then(|gates| gates.get(*gate));
                (gate.map(|gate| &gate.kind), outputs)
            }
            _ => return,
        };
        let Some(kind) = kind else { return };
        if kind.facts().capture.is_some() && self.is_before(MARKED_STARS) {
            mark_stars(outputs);
        }
        OldOutputs::complete_all(kind, outputs, self.prediction.as_ref());
        if kind.report_role() == Some(ReportRole::LossPredicted) {
            self.prediction = Some(outputs.clone());
        }
    }
}

/// Stars that a program has printed cannot be told from those of a secret, so neither reach an action.
fn mark_stars(output: &mut Value) {
    match output {
        Value::String(text) if text.contains("***") => *text = value::inexact(text),
        Value::Array(items) => items.iter_mut().for_each(mark_stars),
        Value::Object(members) => members.values_mut().for_each(mark_stars),
        _ => {}
    }
}

fn add_facts_of_outcome(outcome: &mut Outcome, host: &HostName) {
    match outcome {
        Outcome::Refused {
            why,
            cause: cause @ None,
            ..
        } => {
            *cause =
                sentences::cause_in(why, host).or_else(|| sentences::running_service_in(why, host));
        }
        Outcome::Failed {
            why,
            cause: cause @ None,
        } => *cause = sentences::cause_in(why, host),
        Outcome::Done(report) if report.outputs.is_null() => {
            if let Some(path) = sentences::replaced_path_in(&report.seen) {
                let replaced = Some(path.to_owned());
                report.outputs = Undone { replaced }.to_json();
            } else if sentences::is_unenforced_block(&report.seen) {
                let enforced = Some(false);
                report.outputs = Enforcement { enforced }.to_json();
            }
        }
        _ => {}
    }
}
