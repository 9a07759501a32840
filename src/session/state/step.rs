//! The state of one step, as a whole and on each host.

use std::collections::BTreeSet;

use super::GateState;
use crate::{AttemptId, Cause, Stamp, UnknownCheck};
use runbook::{
    kind::Kind,
    model::{Confirm, HostName, ItemId, Step, StepId},
};

/// The state of a step.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct StepState {
    /// True if an answers file confirmed it.
    pub is_unattended: bool,
    /// True if it was closed because the session ends before it.
    pub is_cut_off: bool,
    pub id: StepId,
    pub status: StepStatus,
    /// The step on each host; empty before the start of the step.
    pub rows: Vec<StepRow>,
    /// The rows that had changed something when the session went back over this step.
    pub earlier_rows: Vec<StepRow>,
    /// Ticked checklist items.
    pub ticked: BTreeSet<ItemId>,
    /// When it became the current step.
    pub ready_at: Option<Stamp>,
    pub started_at: Option<Stamp>,
    /// When it was completed or skipped.
    pub closed_at: Option<Stamp>,
    /// Why it has to run again, if it was already completed.
    pub reopen_reason: Option<String>,
    /// True if it was completed before it had to run again. A step can also begin again after a refusal.
    pub was_done: bool,
    /// True if it had changed the cluster before it had to run again. Its rows no longer show that.
    pub acted_before_reopening: bool,
    /// The last earlier step that ran again after that reason was found.
    pub reopened_before: Option<StepId>,
    /// True once someone has confirmed that Firstlight runs it.
    pub confirmed: bool,
    /// True if its phrase was typed before the last resume: then it must be typed again before a failed action runs
    /// again.
    pub phrase_predates_resume: bool,
    /// The newest event that changed what a confirmation of this step is about.
    pub prompt_seq: u64,
}

/// The progress of a step.
#[derive(Debug, Clone, PartialEq)]
pub enum StepStatus {
    /// An earlier step comes first.
    Locked,
    /// It waits for the engineer.
    Ready,
    /// It was started.
    Active,
    /// It is over.
    Closed(CloseReason),
}

/// How a step ended.
#[derive(Debug, Clone, PartialEq)]
pub enum CloseReason {
    /// Completed on every host.
    Done,
    /// Its condition did not apply.
    NotNeeded { why: String },
    /// The engineer skipped it.
    Skipped { reason: String },
}

/// The state of a step on one host. The code calls this a row.
#[derive(Debug, Clone)]
pub struct StepRow {
    pub host: HostName,
    pub status: RowStatus,
    /// The next action, counted from 0.
    pub next_action: usize,
    /// The report of the last action.
    pub report: Option<String>,
    /// The checks, once they have started.
    pub gates: Vec<GateState>,
    /// Grows each time the checks start again. Older findings then no longer count.
    pub epoch: u32,
    /// When earlier results were last checked again, because a check of this host did not pass.
    pub rechecked_at: Option<Stamp>,
    /// How a person did its actions, if nobody let Firstlight do them.
    pub by_hand: Option<String>,
    /// How many of its changes were undone before that. The person has made them again.
    pub undone_before_hand: usize,
    /// After work by hand: the actions that still run, because they only read, and later steps use their outputs.
    pub reads_left: Vec<usize>,
    /// The check without a result, if one has stopped it.
    pub stopped_by: Option<UnknownCheck>,
    /// Why it has stopped, if somebody can act on that.
    pub cause: Option<Cause>,
    /// Guards whose result may be unknown, as a person has decided.
    pub waived_guards: Vec<Kind>,
    /// True once an action may have changed the cluster. Refused actions have not.
    pub has_acted: bool,
    /// How often the result of an action was unknown since the last resume.
    pub doubt_count: u8,
    /// How often an action has used up its time. Each time doubles the limit of the next try.
    pub time_outs: u8,
    /// True if its last action was refused, and so did nothing.
    pub was_refused: bool,
    /// Set if an earlier process has found what stops it.
    pub stored_problem: Option<StoredProblem>,
    /// True if a check after its failure has found no process of the runbook's service.
    pub is_service_absent: bool,
}

/// What is known about a problem from before a resume.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StoredProblem {
    /// The guards of its action run again.
    Checking,
    GuardsPass,
    /// Only another try can tell whether it is solved.
    Unchecked,
}

/// How often an action runs again without asking after an unknown result, counted since the last resume. The limit
/// stops an action that never ends in time.
pub(crate) const REPEATS_MAX: u8 = 2;

/// The progress of a step on one host.
#[derive(Debug, Clone, PartialEq)]
pub enum RowStatus {
    /// The next action has not started.
    Waiting,
    /// An action is running.
    Running { attempt: AttemptId, since: Stamp },
    /// The action failed or did not happen.
    Stopped {
        why: String,
        /// True if it may run again without asking.
        auto_retry: bool,
    },
    /// It is unknown whether the action has happened.
    InDoubt {
        attempt: AttemptId,
        /// Why the result is unknown.
        why: String,
    },
    /// The checks are running.
    Verifying { since: Stamp },
    /// Completed.
    Done { at: Stamp },
    /// The host is excluded.
    Excluded { reason: String },
}

impl RowStatus {
    pub fn is_stopped(&self) -> bool {
        matches!(self, Self::Stopped { .. })
    }

    pub(crate) fn is_in_doubt(&self) -> bool {
        matches!(self, Self::InDoubt { .. })
    }

    pub(crate) fn is_done(&self) -> bool {
        matches!(self, Self::Done { .. })
    }

    pub(crate) fn is_excluded(&self) -> bool {
        matches!(self, Self::Excluded { .. })
    }

    /// True while an action is running or its result is unknown.
    pub(crate) fn has_open_attempt(&self) -> bool {
        matches!(self, Self::Running { .. } | Self::InDoubt { .. })
    }

    /// True while its checks run.
    pub fn is_verifying(&self) -> bool {
        matches!(self, Self::Verifying { .. })
    }

    /// True if this step no longer waits for the host.
    pub(crate) fn has_ended_in(&self, model: &Step) -> bool {
        self.is_over() || model.best_effort && self.is_stopped() && !self.is_due()
    }

    /// True if its next action starts without a question.
    pub(crate) fn is_due(&self) -> bool {
        matches!(
            self,
            Self::Waiting
                | Self::Stopped {
                    auto_retry: true,
                    ..
                }
        )
    }

    /// True if nothing more will happen here.
    pub fn is_over(&self) -> bool {
        matches!(self, Self::Done { .. } | Self::Excluded { .. })
    }
}

impl StepState {
    pub(crate) fn new(id: StepId) -> Self {
        Self {
            id,
            status: StepStatus::Locked,
            rows: Vec::new(),
            earlier_rows: Vec::new(),
            ticked: BTreeSet::new(),
            ready_at: None,
            started_at: None,
            closed_at: None,
            is_unattended: false,
            is_cut_off: false,
            reopen_reason: None,
            was_done: false,
            acted_before_reopening: false,
            reopened_before: None,
            confirmed: false,
            phrase_predates_resume: false,
            prompt_seq: 0,
        }
    }

    /// The step on this host.
    pub fn row(&self, host: &HostName) -> Option<&StepRow> {
        self.rows.iter().find(|row| &row.host == host)
    }

    /// True if it was completed.
    pub fn is_done(&self) -> bool {
        self.status == StepStatus::Closed(CloseReason::Done)
    }

    pub(crate) fn is_active_or_done(&self) -> bool {
        self.status == StepStatus::Active || self.is_done()
    }

    /// True if it has run an action that changes the cluster. The steps of a team change their own services.
    pub fn has_acted(&self) -> bool {
        !self.id.is_of_team() && self.rows.iter().any(|row| row.has_acted)
    }

    /// [`Self::has_acted`], now or before it had to run again.
    pub(crate) fn has_ever_acted(&self) -> bool {
        self.acted_before_reopening || self.has_acted()
    }

    /// True if it runs or ran without this excluded host.
    pub(crate) fn excludes_host(&self, host: &HostName) -> bool {
        self.row(host).is_some_and(|row| row.status.is_excluded())
    }

    /// Returns the hosts whose rows pass a test.
    pub(crate) fn hosts_where(&self, predicate: impl Fn(&StepRow) -> bool) -> Vec<HostName> {
        let rows = self.rows.iter().filter(|row| predicate(row));
        rows.map(|row| row.host.clone()).collect()
    }

    /// True if the step is over.
    pub fn is_closed(&self) -> bool {
        matches!(self.status, StepStatus::Closed(_))
    }

    /// True if part of the step failed, and its phrase must be typed again before that part runs again.
    pub fn needs_phrase_again(&self) -> bool {
        let mut rows = self.rows.iter();
        self.status == StepStatus::Active
            && self.phrase_predates_resume
            && rows.any(|row| row.status.is_stopped() || row.status.is_verifying())
    }

    /// True if the step was started by marking it as done by hand, so nobody has confirmed that Firstlight runs it.
    pub fn is_unconfirmed(&self, model: &Step) -> bool {
        self.status == StepStatus::Active && !self.confirmed && model.confirm != Confirm::None
    }
}
