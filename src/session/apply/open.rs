//! The first event: makes the initial state of a session.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::Arc,
};

use super::ApplyError;
use crate::{
    SessionStart, Stamp,
    changes::undo,
    hosts::other_hosts::add_looks,
    state::{SessionDefinition, SessionLifecycle, State, StepState},
};
use runbook::model::{HostName, Runbook};

/// Practice clusters run checks more often, but not more often than this.
const CHECK_INTERVAL_MS_MIN: u64 = 250;

pub(crate) fn stored_runbook(opened: &SessionStart) -> Result<Runbook, ApplyError> {
    runbook::load_stored(&opened.runbook_name, opened.runbook.as_bytes())
        .map_err(|problems| ApplyError::Runbook(problems.to_string()))
}

impl State {
    /// The state after the first event.
    pub fn open(opened: SessionStart, at: Stamp) -> Result<Self, ApplyError> {
        let runbook = stored_runbook(&opened)?;
        Ok(Self::with_runbook(opened, runbook, at))
    }

    /// As [`Self::open`], for a caller who has loaded the event's runbook.
    pub fn with_runbook(opened: SessionStart, runbook: Runbook, at: Stamp) -> Self {
        Self::initial(SessionDefinition::new(
            opened,
            runbook,
            at,
            &BTreeMap::new(),
        ))
    }

    /// This session right after its first event, without loading its runbook again.
    #[must_use]
    pub fn rewound(&self, opened: SessionStart) -> Self {
        Self::initial(SessionDefinition {
            opened,
            ..(*self.session).clone()
        })
    }

    fn initial(session: SessionDefinition) -> Self {
        let (at, session) = (session.opened_at, Arc::new(session));
        let steps = session
            .runbook
            .all_steps()
            .map(|step| Arc::new(StepState::new(step.id.clone())))
            .collect();
        Self {
            only_release: Some(session.opened.version.as_str().into()),
            current_operator: session.opened.operator.clone(),
            driver: format!("{} on {}", session.opened.operator, session.opened.machine),
            steps,
            session,
            lifecycle: SessionLifecycle::Opening,
            acknowledged: Arc::default(),
            answers: Arc::default(),
            entered_secrets: Arc::default(),
            outputs: Arc::default(),
            entered_values: Arc::default(),
            attempts: BTreeMap::new(),
            undo: Arc::default(),
            notes: Vec::new(),
            overrides: Vec::new(),
            drift: Vec::new(),
            rechecking: BTreeSet::new(),
            service_changes: Arc::default(),
            excluded_hosts: Vec::new(),
            recovered_results: Vec::new(),
            answered_failures: Arc::default(),
            problem_at_abort: None,
            revisited: Vec::new(),
            went_back_to: None,
            went_back_because: None,
            needed_before: Vec::new(),
            time_factor: 1,
            failed_entries: Arc::default(),
            forecast: crate::Forecast::None,
            missing_lock: None,
            outcome_parts: None,

            is_paused: false,
            halts_after: None,
            last_hosts: BTreeMap::new(),
            block_runs: Vec::new(),
            resumed_outputs: Arc::default(),
            block_terminals: BTreeMap::new(),
            lessons: None,
            repassed_at: Arc::default(),
            side_actions: Vec::new(),
            pause: None,
            saved_paths: Vec::new(),
            stopped_at_leave: BTreeSet::new(),
            is_just_resumed: false,
            resumption: crate::progress::resumption::Resumption::default(),
            repetition: None,
            serving_since: None,
            was_seen_serving: None,
            gate_saw_serving_at: None,
            given_up: Vec::new(),
            undone_at_pause: Vec::new(),
            watch_stops: Vec::new(),
            foresight: None,
            has_taken_offer: false,
            unenforced_blocks: Vec::new(),
            picture: Arc::default(),
            warnings: std::collections::BTreeMap::new(),
            watch_reminders: std::collections::BTreeSet::new(),
            barred_hosts: BTreeSet::new(),
            own_blocks: std::collections::BTreeMap::new(),
            blocked_hosts: std::collections::BTreeSet::new(),
            step_times: crate::progress::step_times::StepTimes::default(),
            resumed_at: None,
            // Numbers are those of the journal.
            seq: 1,
            last_event_at: at,
            next_attempt: 1,
            next_epoch: 1,
        }
    }
}

impl SessionDefinition {
    pub(crate) fn new(
        opened: SessionStart,
        runbook: Runbook,
        at: Stamp,
        last_hosts: &BTreeMap<u64, HostName>,
    ) -> Self {
        let has_group = runbook.all_steps().any(|step| step.host_by_host.is_some());
        let written = (has_group && crate::stored::has_looks(&opened)).then(|| runbook.clone());
        let mut runbook =
            runbook.unrolled_with(opened.runbook.as_bytes(), &opened.inventory, last_hosts);
        let looks = written.map_or_else(BTreeMap::new, |written| add_looks(&written, &mut runbook));
        let mut runbook = undo::with_undo_phase(runbook);
        let pace = u64::from(opened.inventory.speedup());
        for gate in runbook
            .phases
            .iter_mut()
            .flat_map(|phase| &mut phase.steps)
            .flat_map(|step| &mut step.gates)
        {
            gate.stable_for_ms /= pace;
            gate.every_ms = gate
                .every_ms
                .min(CHECK_INTERVAL_MS_MIN.max(gate.every_ms / pace));
        }
        let mut phase_positions = Vec::new();
        let mut index = HashMap::default();
        for (phase_index, phase) in runbook.phases.iter().enumerate() {
            for (step_index, step) in phase.steps.iter().enumerate() {
                index.insert(step.id.clone(), phase_positions.len());
                phase_positions.push((phase_index, step_index));
            }
        }
        Self {
            rare: crate::state::RareSteps::new(&runbook),
            opened,
            opened_at: at,
            runbook: Arc::new(runbook),
            step_positions: index,
            phase_positions,
            looks,
        }
    }
}
