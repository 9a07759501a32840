//! The state of a session. It is built only from events: `apply` changes it, everything else reads it.

mod rare_steps;
mod step;

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::Arc,
};

use foldhash::fast::FixedState;
use serde_json::Value;

use crate::{
    AttemptId, Cause, Exclusion, Finding, RecordedAnswer, RecoveredResult, RenderedGate,
    ServiceChange, SessionStart, SideAction, Stamp, UndoId, problems::failed_answers::Failure,
};
use runbook::{
    inventory::{Inventory, Reach},
    kind::Kind,
    model::{
        Danger, Gate, HostName, Input, InputId, ItemId, Phase, Register, Runbook, Step, StepId,
        UndoPolicy,
    },
};

pub(crate) use rare_steps::RareSteps;
pub(crate) use step::REPEATS_MAX;
pub use step::{CloseReason, RowStatus, StepRow, StepState, StepStatus, StoredProblem};

/// The start of a session. Only the inventory, the time limits and the order of turns can change later.
#[derive(Debug, Clone)]
pub struct SessionDefinition {
    /// The first event.
    pub opened: SessionStart,
    pub opened_at: Stamp,
    /// The checked runbook.
    pub runbook: Arc<Runbook>,
    pub(super) step_positions: HashMap<StepId, usize, FixedState>,
    /// The position of each step in the runbook: phase, and step in the phase.
    pub(super) phase_positions: Vec<(usize, usize)>,
    pub(crate) rare: RareSteps,
    /// The steps that the session has added to the groups that go host by host.
    pub(super) looks: BTreeMap<StepId, crate::hosts::other_hosts::Look>,
}

/// A check of an earlier step that runs again.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Recheck {
    /// Its step, host and number.
    Gate(StepId, HostName, usize),
    /// The step's watch, which only warns.
    Warning(StepId),
}

/// The state of a session at one moment. Each change makes a new state, which shares its unchanged parts with the old
/// one.
#[derive(Debug, Clone)]
pub struct State {
    pub session: Arc<SessionDefinition>,
    /// The person who opened or last resumed it, and the machine.
    pub driver: String,
    /// The same person alone.
    pub(crate) current_operator: String,
    pub lifecycle: SessionLifecycle,
    /// Accepted consequences.
    pub acknowledged: Arc<BTreeSet<ItemId>>,
    /// Answers by people.
    pub answers: Arc<BTreeMap<InputId, RecordedAnswer>>,
    /// Secrets that were entered at some time, maybe in an earlier process.
    pub entered_secrets: Arc<BTreeSet<InputId>>,
    /// The steps, in the runbook's order.
    pub steps: Vec<Arc<StepState>>,
    /// Outputs of actions and checks, by register, host and member.
    pub outputs: Arc<BTreeMap<Register, Arc<BTreeMap<HostName, Value>>>>,
    /// Outputs that a person has entered, by name and host. They count only while no step has found them.
    pub(super) entered_values: Arc<BTreeMap<(String, HostName), String>>,
    /// Actions without a result: they are running, or their result is unknown.
    pub attempts: BTreeMap<AttemptId, Attempt>,
    /// The changes by this session, oldest first.
    pub undo: Arc<Vec<UndoEntry>>,
    /// Notes, oldest first.
    pub notes: Vec<OperatorNote>,
    /// Checks that a person has overridden or waived, and values that a person has entered.
    pub overrides: Vec<GateOverride>,
    /// Results of earlier steps that have changed.
    pub drift: Vec<DriftedGate>,
    /// Checks of earlier steps that run again now.
    pub rechecking: BTreeSet<Recheck>,
    /// When such a check last passed again.
    pub(crate) repassed_at: Arc<BTreeMap<(StepId, HostName, usize), Stamp>>,
    /// Services that this session started or stopped, oldest first.
    pub service_changes: Arc<Vec<ServiceChange>>,
    /// In the order of their exclusion.
    pub excluded_hosts: Vec<Exclusion>,
    /// Lost results that checks have recovered, until the engineer has seen them.
    pub recovered_results: Vec<RecoveredResult>,
    /// The last action beside the steps, on each host.
    pub side_actions: Vec<SideAction>,
    pub halts_after: Option<StepId>,
    /// The host that goes last, by the number of its group.
    pub last_hosts: BTreeMap<u64, HostName>,
    pub block_runs: Vec<crate::BlockRun>,
    /// The outputs at the last resume. This process has no original of those that are masked.
    pub(crate) resumed_outputs: Arc<BTreeMap<Register, Arc<BTreeMap<HostName, Value>>>>,
    pub(crate) block_terminals: BTreeMap<HostName, crate::changes::block_terminal::BlockTerminal>,
    /// From leaving the session until its resume.
    pub pause: Option<crate::PauseRun>,
    /// Where actions have saved data that would have been lost.
    pub saved_paths: Vec<(HostName, String)>,
    /// The hosts whose service was stopped before leaving, until the session starts it again.
    pub(crate) stopped_at_leave: BTreeSet<HostName>,
    /// True from a resume until a person decides something.
    pub(crate) is_just_resumed: bool,
    pub(crate) resumption: crate::progress::resumption::Resumption,
    /// From the confirmation of an outdated step after a resume, until the next question.
    pub(crate) repetition: Option<crate::progress::interruption::Repetition>,
    /// Since when the gates find the cluster serving, after the last start or stop of a service.
    pub(crate) serving_since: Option<Stamp>,
    /// Whether any action has found the cluster serving; `None` until one has looked.
    pub(crate) was_seen_serving: Option<bool>,
    /// The failed actions of steps with `best_effort`, each as a warning.
    pub(crate) given_up: Vec<(StepId, String)>,
    /// The team's steps whose changes a pause has undone.
    pub(crate) undone_at_pause: Vec<StepId>,
    pub picture: Arc<crate::Picture>,
    /// When a passing gate last found it serving.
    pub gate_saw_serving_at: Option<Stamp>,
    pub(crate) watch_stops: Vec<crate::changes::watch_stops::WatchStop>,
    /// Only the copy of a state that a prediction works on has this.
    pub foresight: Option<Box<crate::Foresight>>,
    /// True once the action that a step offers has succeeded.
    pub has_taken_offer: bool,
    /// Hosts whose service manager could not block a start, each with the step that tried it.
    pub unenforced_blocks: Vec<(HostName, StepId)>,
    /// Hosts on which this session has blocked a start, and has not begun to unblock it.
    pub(super) blocked_hosts: BTreeSet<HostName>,
    /// Where the `otherwise` of a watch has worked.
    pub(crate) barred_hosts: BTreeSet<HostName>,
    pub(crate) own_blocks: BTreeMap<HostName, crate::changes::own_blocks::OwnBlock>,
    /// What the watches with `then: warn` have found last.
    pub(super) warnings: BTreeMap<StepId, String>,
    pub(super) watch_reminders: BTreeSet<String>,
    pub step_times: crate::progress::step_times::StepTimes,
    /// The failure of a step, once for each time that it was answered.
    pub(super) answered_failures: Arc<Vec<(StepId, Failure)>>,
    /// The problem that was open when the session was aborted.
    pub problem_at_abort: Option<String>,
    /// The steps with an agreed answer over which the session has gone back.
    pub(super) revisited: Vec<StepId>,
    /// The step that the session last went back to.
    pub went_back_to: Option<StepId>,
    /// The reason for that, unless a person chose it.
    pub(super) went_back_because: Option<String>,
    /// Where the best data was before the session last went back. It counts until the plans are compared again.
    pub(super) needed_before: Vec<Vec<HostName>>,
    /// The limits in the runbook of this state are this many times those in its file.
    pub time_factor: u64,
    /// Chosen entries of lists whose files could not be used.
    pub(super) failed_entries: Arc<Vec<Value>>,
    pub forecast: crate::Forecast,
    /// Why the session has run without a lock against other sessions, if it has.
    pub missing_lock: Option<String>,
    /// Known once the session has ended.
    pub outcome_parts: Option<crate::OutcomeParts>,
    /// The release that has written all events; `None` if there were several.
    pub(crate) only_release: Option<Arc<str>>,
    pub is_paused: bool,
    /// `None` unless the engineer has asked for them.
    pub(crate) lessons: Option<crate::progress::lessons::Lessons>,
    /// The time of the last resume.
    pub resumed_at: Option<Stamp>,
    /// Number of the newest event.
    pub seq: u64,
    /// Time of the newest event.
    pub last_event_at: Stamp,
    pub(super) next_attempt: u64,
    pub(super) next_epoch: u32,
}

/// The progress of a session.
#[derive(Debug, Clone, PartialEq)]
pub enum SessionLifecycle {
    /// Before the start: the engineer reads the consequences and answers questions.
    Opening,
    /// The steps run.
    Running,
    /// It ends early: remaining steps are skipped, except those of the phases that always run.
    Ending { why: EndReason },
    /// The session is over.
    Ended {
        /// The outcome in words.
        outcome: String,
        /// Why it ended before its last step, if it did.
        why: Option<EndReason>,
        at: Stamp,
    },
}

/// Why a session ends before its last step.
#[derive(Debug, Clone, PartialEq)]
pub enum EndReason {
    /// The engineer aborted it.
    Abandoned { reason: String },
    /// A step has ended the procedure.
    Early {
        /// The outcome in words.
        outcome: String,
    },
}

impl EndReason {
    /// The ending in words, for the outcome of the session and the reason of each step that does not run.
    pub fn describe(&self) -> String {
        match self {
            Self::Abandoned { reason } => format!("aborted: {reason}"),
            Self::Early { outcome } => outcome.clone(),
        }
    }
}

/// A check on one host. The code calls it a gate.
#[derive(Debug, Clone)]
pub struct GateState {
    pub rendered: Arc<RenderedGate>,
    /// The newest finding.
    pub observation: Option<GateObservation>,
    /// The engineer's reason why it counts as passed although it failed.
    pub override_reason: Option<String>,
}

impl GateState {
    /// True if it has to pass: it is needed, and nobody has overridden it.
    pub(super) fn is_required(&self) -> bool {
        self.rendered.not_needed.is_none() && self.override_reason.is_none()
    }
}

/// The result of a check.
#[derive(Debug, Clone, PartialEq)]
pub struct GateObservation {
    /// Passed, failed or unknown.
    pub finding: Finding,
    /// The finding in words.
    pub message: String,
    /// Further lines.
    pub details: Vec<String>,
    pub cause: Option<Cause>,
    /// The time since which the finding has not changed.
    pub since: Stamp,
    /// When it was last checked.
    pub checked_at: Stamp,
}

/// An attempt to run an action that has no result yet.
#[derive(Debug, Clone, PartialEq)]
pub struct Attempt {
    pub step: StepId,
    /// The host of the step. An undo may run on another host.
    pub row_host: HostName,
    /// The host on which the action runs.
    pub host: HostName,
    /// The number of the action in its step, counted from 0.
    pub action: usize,
    /// The change that it undoes.
    pub undoes: Option<UndoId>,
    /// The action, with all values filled in.
    pub kind: Kind,
    /// The action that undoes it.
    pub inverse: Option<Kind>,
    /// The register of its outputs.
    pub register: Option<Register>,
    pub started_at: Stamp,
    /// Why its result is unknown, if it is.
    pub doubt: Option<String>,
    /// True if its host did not answer the last check of that doubt.
    pub is_host_silent: bool,
    /// The time of the last record about it.
    pub updated_at: Stamp,
    /// True once its host was asked for a saved result.
    pub host_was_asked: bool,
    /// True once a check of its doubt has ended, since the last resume.
    pub was_checked: bool,
}

/// A change by this session that can be undone.
#[derive(Debug, Clone, PartialEq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct UndoEntry {
    pub id: UndoId,
    /// The step that made the change.
    pub step: StepId,
    pub host: HostName,
    /// The action that undoes it, with all values filled in.
    pub kind: Kind,
    /// True if the action failed: then at most a part of the change is there.
    pub is_partial: bool,
    /// True if no step makes it final.
    pub is_temporary: bool,
    /// True for the block of an engineer who left. The next step that starts the service undoes it.
    pub ends_at_start: bool,
    /// True once someone has started to undo it. It is then unknown how much of the change is left.
    pub undo_started: bool,
    /// True if its action has failed, so that there may be nothing to undo.
    pub has_failed: bool,
    /// True if it is undone by running its action again.
    pub is_again: bool,
    /// Why its undo has failed, until the next try.
    pub failure: Option<(String, Option<Cause>)>,
    /// Whether it is still in place.
    pub status: UndoStatus,
}

/// The state of a change.
#[derive(Debug, Clone, PartialEq)]
pub enum UndoStatus {
    /// It is still in place.
    Open,
    Undone {
        at: Stamp,
        /// The report of the action.
        message: String,
        /// The new path of what was in its way.
        replaced: Option<String>,
    },
    /// It was not undone, because someone else has put something in its place.
    LeftAsFound {
        /// When that was found.
        at: Stamp,
        message: String,
    },
    /// The engineer undid it, or decided to leave it.
    ByHand {
        /// The engineer's explanation.
        reason: String,
    },
    /// A later step has made it permanent.
    Settled { by: StepId },
}

/// A note by the engineer.
#[derive(Debug, Clone, PartialEq)]
pub struct OperatorNote {
    pub at: Stamp,
    /// The current step at that time.
    pub step: Option<StepId>,
    pub text: String,
}

/// A check that counts as passed although it failed or had no result.
#[derive(Debug, Clone, PartialEq)]
pub struct GateOverride {
    /// When the engineer decided that.
    pub at: Stamp,
    pub step: StepId,
    pub host: HostName,
    /// The meaning of the check.
    pub description: String,
    /// The earlier result.
    pub message: String,
    /// False if it had no result.
    pub has_failed: bool,
    pub reason: String,
}

/// A result of an earlier step that has changed or could not be checked again, although later steps rely on it.
#[derive(Debug, Clone, PartialEq)]
pub struct DriftedGate {
    pub step: StepId,
    pub host: HostName,
    /// The number of the check.
    pub gate: usize,
    /// The meaning of the check.
    pub description: String,
    /// The new finding.
    pub finding: Finding,
    /// The finding in words.
    pub message: String,
    /// The last step that ran again since this finding.
    pub before_rerun: Option<StepId>,
}

impl State {
    pub fn runbook(&self) -> &Runbook {
        &self.session.runbook
    }

    pub fn inventory(&self) -> &Inventory {
        &self.session.opened.inventory
    }

    /// A tag of session and attempt for the names in actions that have not started.
    pub fn placeholder_attempt_tag(&self) -> String {
        format!("{}-a0", self.session.opened.session)
    }

    /// The position of a step.
    pub fn position(&self, id: &StepId) -> Option<usize> {
        self.session.step_positions.get(id).copied()
    }

    pub fn step(&self, id: &StepId) -> Option<&StepState> {
        self.steps.get(self.position(id)?).map(AsRef::as_ref)
    }

    /// A step of the runbook, with its phase.
    pub fn phase_and_step(&self, id: &StepId) -> Option<(&Phase, &Step)> {
        self.phase_and_step_at(self.position(id)?)
    }

    /// Returns a step of the runbook.
    pub fn runbook_step(&self, id: &StepId) -> Option<&Step> {
        Some(self.phase_and_step(id)?.1)
    }

    /// Returns the title of a step, or its id if the runbook does not have it.
    pub fn step_title<'a>(&'a self, id: &'a StepId) -> &'a str {
        self.runbook_step(id)
            .map_or(id.as_str(), |model| &model.title)
    }

    /// As [`Runbook::all_inputs`], without a look at every step.
    pub fn all_inputs(&self) -> impl Iterator<Item = (Option<&Step>, &Input)> {
        let first = self.runbook().inputs.iter().map(|input| (None, input));
        let steps = self.steps_at(&self.session.rare.with_inputs);
        first.chain(
            steps.flat_map(|(_, step)| step.inputs.iter().map(move |input| (Some(step), input))),
        )
    }

    /// Returns the row of a host in a step.
    pub fn row(&self, step: &StepId, host: &HostName) -> Option<&StepRow> {
        self.step(step)?.row(host)
    }

    /// Returns a gate of a host in a step, with its row.
    pub(super) fn gate(
        &self,
        step: &StepId,
        host: &HostName,
        gate: usize,
    ) -> Option<(&StepRow, &GateState)> {
        let row = self.row(step, host)?;
        Some((row, row.gates.get(gate)?))
    }

    /// Returns a gate as the runbook defines it.
    pub(super) fn runbook_gate(&self, step: &StepId, gate: usize) -> Option<&Gate> {
        self.runbook_step(step)?.gates.get(gate)
    }

    pub(super) fn gate_register(&self, step: &StepId, gate: usize) -> Option<&Register> {
        self.runbook_gate(step, gate)?.register.as_ref()
    }

    /// Returns the step of the runbook at this position, with its phase.
    pub fn phase_and_step_at(&self, position: usize) -> Option<(&Phase, &Step)> {
        let &(phase, step) = self.session.phase_positions.get(position)?;
        let phase = self.session.runbook.phases.get(phase)?;
        Some((phase, phase.steps.get(step)?))
    }

    /// The current step: the first one that is not over.
    pub fn current_step(&self) -> Option<&StepState> {
        self.steps.get(self.current_position()?).map(AsRef::as_ref)
    }

    /// The position of the current step.
    pub fn current_position(&self) -> Option<usize> {
        self.steps.iter().position(|step| !step.is_closed())
    }

    /// True if no earlier step is open.
    pub fn is_current(&self, id: &StepId) -> bool {
        self.current_step().is_some_and(|current| &current.id == id)
    }

    pub(super) fn all_steps(&self) -> impl Iterator<Item = &StepState> {
        self.steps.iter().map(AsRef::as_ref)
    }

    /// Returns each step's state with its part of the runbook.
    pub(super) fn steps_with_models(&self) -> impl DoubleEndedIterator<Item = (&StepState, &Step)> {
        self.steps_with_phases()
            .map(|(step, _, model)| (step, model))
    }

    /// As [`Self::steps_with_models`], with the phase of each step.
    pub(super) fn steps_with_phases(
        &self,
    ) -> impl DoubleEndedIterator<Item = (&StepState, &Phase, &Step)> {
        self.steps.iter().enumerate().filter_map(|(at, step)| {
            let (phase, model) = self.phase_and_step_at(at)?;
            Some((&**step, phase, model))
        })
    }

    /// Returns the completed steps, as the runbook defines them.
    pub(super) fn done_models(&self) -> impl Iterator<Item = &Step> {
        self.steps_with_models()
            .filter_map(|(step, model)| step.is_done().then_some(model))
    }

    /// True if the host saves the result of this attempt, so that Firstlight can ask for it later.
    pub fn host_saves_result(&self, attempt: &Attempt) -> bool {
        let host = self.inventory().host(&attempt.host);
        attempt.kind.can_reattach()
            && host.is_some_and(|(_, _, host)| matches!(host.reach, Reach::Ssh(_)))
    }

    /// True while an action is running.
    pub fn is_busy(&self) -> bool {
        self.runs_side_action()
            || self.running_block().is_some()
            || self
                .attempts
                .values()
                .any(|attempt| attempt.doubt.is_none())
    }

    /// The changes that are still in place, in the order of their undo. Changes on excluded hosts are in
    /// [`Self::follow_ups`] instead.
    pub fn open_changes(&self) -> impl Iterator<Item = &UndoEntry> {
        self.changes_in_undo_order()
            .filter(|entry| entry.status == UndoStatus::Open)
            .filter(|entry| {
                self.exclusion(&entry.host).is_none() && self.replacing_step(entry).is_none()
            })
    }

    /// The step because of which a change cannot be undone any more, although no event has settled it yet.
    pub fn replacing_step(&self, entry: &UndoEntry) -> Option<&Step> {
        let by_others = self.point_passed_by_others();
        let mut passed = self.passed_points().chain(by_others);
        passed
            .find(|step| step.settles.contains(self.deciding_step(entry)))
            .or_else(|| self.own_point_of_no_return(entry))
            .or_else(|| self.watch_that_forbids(entry))
    }

    /// True if an action may run again without asking, although its result is unknown.
    pub(super) fn may_repeat(&self, attempt: &Attempt) -> bool {
        let row = self.row(&attempt.step, &attempt.row_host);
        self.is_idempotent(attempt)
            && row.is_some_and(|row| attempt.undoes.is_some() || row.doubt_count <= REPEATS_MAX)
    }

    /// The longest time for the next action of a row.
    pub fn time_limit_ms(&self, model: &Step, host: &HostName) -> u64 {
        let row = self.row(&model.id, host);
        let (next, time_outs) = row.map_or((0, 0), |row| (row.next_action, row.time_outs));
        (model.timeout_ms_of(next)).saturating_mul(1 << time_outs.min(10))
    }

    /// True if the runbook allows another run of this action.
    pub(super) fn is_idempotent(&self, attempt: &Attempt) -> bool {
        self.runbook_step(&attempt.step)
            .is_some_and(|step| step.idempotent)
    }

    /// True if the list of changes has one of this step on this host.
    pub(super) fn has_undo(&self, step: &StepId, host: &HostName) -> bool {
        let mut entries = self.undo.iter();
        entries.any(|entry| &entry.step == step && &entry.host == host)
    }

    /// Steps that failed or wait after they may have changed something, and whose runbook has its own actions to undo them.
    /// These actions count only after the step is complete, or after an abort.
    pub fn half_done_rows(&self) -> impl Iterator<Item = (&Step, &StepRow)> {
        let steps = self.steps_with_phases().filter(|(_, phase, model)| {
            !phase.always
                && !model.best_effort
                && !model.is_final()
                && matches!(model.undo, UndoPolicy::Actions(_))
        });
        steps.flat_map(|(step, _, model)| {
            let stopped = step.rows.iter().filter(|row| {
                let is_idle = row.status.is_stopped() || row.status == RowStatus::Waiting;
                // A change that was undone may have been made again since.
                let is_listed = self.undo.iter().any(|entry| {
                    entry.step == step.id && entry.host == row.host && !entry.status.is_taken_back()
                });
                row.has_acted && is_idle && !is_listed
            });
            stopped.map(move |row| (model, row))
        })
    }

    /// True if there may be nothing to undo: its action has failed, or its step has stopped halfway. A later try that
    /// has completed the step removes the doubt, unless that try has an entry of its own.
    pub fn is_uncertain(&self, entry: &UndoEntry) -> bool {
        let row = self.row(&entry.step, &entry.host);
        let Some((model, row)) = self.runbook_step(&entry.step).zip(row) else {
            return entry.has_failed;
        };
        if matches!(model.undo, UndoPolicy::Actions(_)) {
            return self.happened_on(model, row) == crate::Happened::Maybe;
        }
        let mut later = self
            .undo
            .iter()
            .skip_while(|other| other.id != entry.id)
            .skip(1);
        entry.has_failed
            && (!row.status.is_done()
                || later.any(|other| other.step == entry.step && other.host == entry.host))
    }

    /// Number of changes that are still in place, without those of failed actions.
    pub fn open_change_count(&self) -> usize {
        self.counted_changes().count()
    }

    /// The same without the changes of a team's steps, which are at the team's own services.
    pub fn cluster_change_count(&self) -> usize {
        let changes = self.counted_changes();
        changes.filter(|entry| !entry.step.is_of_team()).count()
    }

    /// The changes of [`Self::open_change_count`].
    fn counted_changes(&self) -> impl Iterator<Item = &UndoEntry> {
        self.open_changes()
            .filter(|entry| !entry.is_partial && !self.was_tried_again(entry))
    }

    /// Changes that were not undone, because someone else has put something in their place, newest first.
    pub fn changes_left_as_found(&self) -> impl Iterator<Item = &UndoEntry> {
        self.undo
            .iter()
            .rev()
            .filter(|entry| matches!(entry.status, UndoStatus::LeftAsFound { .. }))
    }

    /// The last point of no return that has or may have changed something. This is for safety rules: a text needs
    /// [`Self::point_of_no_return`].
    pub fn passed_point_of_no_return(&self) -> Option<&Step> {
        let mut passed = self.passed_points();
        passed.next().or_else(|| self.point_passed_by_others())
    }

    /// Newest first.
    fn passed_points(&self) -> impl Iterator<Item = &Step> {
        let steps = self.steps_at(&self.session.rare.points_of_no_return);
        steps.rev().filter_map(|(step, model)| {
            let is_passed = step.has_acted() && !self.is_taken_back(&model.id);
            is_passed.then_some(model)
        })
    }

    /// A step that cannot be undone, with the host, while its action is running or in doubt.
    pub fn pending_point_of_no_return(&self) -> Option<(&Step, &HostName)> {
        self.attempts
            .values()
            .filter(|attempt| attempt.undoes.is_none())
            .filter_map(|attempt| Some((self.runbook_step(&attempt.step)?, &attempt.host)))
            .find(|(model, _)| model.danger == Danger::PointOfNoReturn)
    }

    /// Why the session ends or ended before its last step; `None` if it did not.
    pub fn end_reason(&self) -> Option<&EndReason> {
        match &self.lifecycle {
            SessionLifecycle::Ending { why } => Some(why),
            SessionLifecycle::Ended { why, .. } => why.as_ref(),
            SessionLifecycle::Opening | SessionLifecycle::Running => None,
        }
    }

    /// True once the session is over.
    pub fn is_over(&self) -> bool {
        matches!(self.lifecycle, SessionLifecycle::Ended { .. })
    }
}
