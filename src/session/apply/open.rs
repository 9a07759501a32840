//! The first event: makes the initial state of a session.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::{Arc, Mutex, PoisonError},
};

use super::ApplyError;
use crate::{
    Opened, Stamp,
    state::{Life, Session, State, StepState},
    undo,
};

/// Practice clusters run checks more often, but not more often than this.
const LOOK_EVERY_MS_MIN: u64 = 250;

/// The last session of this process. Reports build their state from the first event, and parsing the runbook again
/// would be slow.
static LAST: Mutex<Option<Arc<Session>>> = Mutex::new(None);

impl State {
    /// The state after the first event.
    pub fn open(opened: Opened, at: Stamp) -> Result<Self, ApplyError> {
        let last = || LAST.lock().unwrap_or_else(PoisonError::into_inner);
        let cached = last()
            .clone()
            .filter(|last| last.at == at && last.opened == opened);
        let session = match cached {
            Some(session) => session,
            None => {
                let created = Arc::new(Session::begin(opened, at)?);
                *last() = Some(created.clone());
                created
            }
        };
        let steps = session
            .runbook
            .all_steps()
            .map(|step| Arc::new(StepState::new(step.id.clone())))
            .collect();
        Ok(Self {
            driver: format!("{} on {}", session.opened.operator, session.opened.machine),
            steps,
            session,
            life: Life::Opening,
            acknowledged: Arc::default(),
            answers: Arc::default(),
            told_secrets: Arc::default(),
            outputs: Arc::default(),
            attempts: BTreeMap::new(),
            undo: Arc::default(),
            notes: Vec::new(),
            overrides: Vec::new(),
            drift: Vec::new(),
            rechecking: BTreeSet::new(),
            switched: Arc::default(),
            left_out: Vec::new(),
            found_out: Vec::new(),
            held: false,
            resumed: None,
            // Numbers are those of the journal.
            seq: 1,
            at,
            next_attempt: 1,
            next_epoch: 1,
        })
    }
}

impl Session {
    fn begin(opened: Opened, at: Stamp) -> Result<Self, ApplyError> {
        let runbook = runbook::load_runbook(&opened.runbook_name, opened.runbook.as_bytes())
            .map_err(|problems| ApplyError::Runbook(problems.to_string()))?;
        let mut runbook = undo::with_undo_phase(runbook);
        let pace = u64::from(opened.inventory.pace());
        for gate in runbook
            .phases
            .iter_mut()
            .flat_map(|phase| &mut phase.steps)
            .flat_map(|step| &mut step.gates)
        {
            gate.stable_for_ms /= pace;
            gate.every_ms = gate
                .every_ms
                .min(LOOK_EVERY_MS_MIN.max(gate.every_ms / pace));
        }
        let mut phase_positions = Vec::new();
        let mut index = HashMap::default();
        for (phase_index, phase) in runbook.phases.iter().enumerate() {
            for (step_index, step) in phase.steps.iter().enumerate() {
                index.insert(step.id.clone(), phase_positions.len());
                phase_positions.push((phase_index, step_index));
            }
        }
        Ok(Self {
            opened,
            at,
            runbook: Arc::new(runbook),
            index,
            places: phase_positions,
        })
    }
}
