//! Finds out who drove the session of a drill, and how long each question waited for an answer.

use std::collections::{BTreeMap, HashMap};

use super::record::DrillRecord;
use engine::journal::JournalRecord;
use runbook::model::StepId;
use session::{Event, State, StepDisplayStatus, display_status};
use text::units::Stamp;

/// The people who drove the session.
pub struct Participants<'a> {
    drill: &'a DrillRecord,
    /// The names by the user name of the operator.
    names: BTreeMap<String, String>,
    /// Everyone who drove the session, in order. The last one may not drive it any more.
    all: Vec<String>,
    /// The person who drives the session.
    pub current: String,
    /// When the session was opened or last resumed, in milliseconds UTC.
    since_ms: i64,
}

impl<'a> Participants<'a> {
    pub fn new(drill: &'a DrillRecord, operator: &str) -> Self {
        let first = if drill.names.is_empty() {
            operator.to_owned()
        } else {
            drill.names.join(", ")
        };
        Self {
            drill,
            names: BTreeMap::from([(operator.to_owned(), first.clone())]),
            all: vec![first.clone()],
            current: first,
            since_ms: i64::MIN,
        }
    }

    /// Another process has resumed the session. Its driver was asked for a name, or has a user name.
    pub fn on_resumed(&mut self, operator: &str, at: Stamp) {
        let since_ms = std::mem::replace(&mut self.since_ms, at.utc_ms);
        let mut joined = self.drill.joined.iter();
        if let Some(person) =
            joined.rfind(|person| since_ms < person.at_ms && person.at_ms <= at.utc_ms)
        {
            self.names.insert(operator.to_owned(), person.name.clone());
        }
        let name = self.names.entry(operator.to_owned());
        self.current = name.or_insert_with(|| operator.to_owned()).clone();
        if !self.all.contains(&self.current) {
            self.all.push(self.current.clone());
        }
    }

    /// True if somebody else continued the session.
    pub fn was_handed_over(&self) -> bool {
        self.all.len() > 1
    }

    /// Everyone who took part. Empty if nobody gave a name, and nobody else continued the session.
    pub fn into_names(self) -> Vec<String> {
        let mut all = self.drill.names.clone();
        if self.was_handed_over() {
            all.extend(self.all.into_iter().skip(usize::from(!all.is_empty())));
        }
        all
    }
}

/// How long each step waited for a person. Time does not count while something runs, while nobody drives the session,
/// and while Firstlight plays the trainee.
pub struct WaitTimes {
    last: Stamp,
    has_begun: bool,
    has_person: bool,
    /// How long the start of the session waited.
    pub before_start_ms: u64,
    steps: HashMap<StepId, u64>,
}

impl WaitTimes {
    pub fn new(at: Stamp) -> Self {
        Self {
            last: at,
            has_begun: false,
            has_person: true,
            before_start_ms: 0,
            steps: HashMap::new(),
        }
    }

    /// Counts the time since the last record. `state` does not contain this record yet.
    pub fn push(&mut self, state: &State, record: &JournalRecord) {
        let elapsed_ms = record.at.since(self.last);
        self.last = record.at;
        match &record.event {
            // Nobody was there before, even if the last process ended without a record.
            Event::Resumed { .. } => self.has_person = true,
            event if event.is_takeover() => {}
            _ if !self.has_person => {}
            _ if !self.has_begun => self.before_start_ms += elapsed_ms,
            _ => {
                if let Some(step) = waiting_step(state) {
                    *self.steps.entry(step.clone()).or_default() += elapsed_ms;
                }
            }
        }
        // The step's question is gone, and the time at it belongs to no later answer.
        if matches!(
            record.event,
            Event::WentBack {
                automatic: true,
                ..
            }
        ) {
            self.steps.clear();
        }
        if matches!(record.event, Event::StepReopened { .. })
            && let Some(step) = state
                .current_step()
                .filter(|step| step.status == session::StepStatus::Ready)
        {
            self.steps.remove(&step.id);
        }
        self.has_begun |= matches!(record.event, Event::Began);
        if record.event.is_unattended() {
            self.has_person = false;
            self.steps.clear();
        }
    }

    /// Returns how long this step has waited since its last decision, and starts counting again.
    pub fn take_ms(&mut self, step: &StepId) -> u64 {
        self.steps.remove(step).unwrap_or(0)
    }
}

/// The step that waits for a person, if nothing runs.
fn waiting_step(state: &State) -> Option<&StepId> {
    let step = state.current_step().filter(|_| !state.is_busy())?;
    let is_waiting = matches!(
        display_status(state, step, state.last_event_at),
        StepDisplayStatus::Ready
            | StepDisplayStatus::Blocked
            | StepDisplayStatus::InDoubt
            | StepDisplayStatus::Failed
    );
    is_waiting.then_some(&step.id)
}
