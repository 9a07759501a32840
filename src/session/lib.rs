//! The state of a session, and the function that decides which events follow from a command.
//!
//! ```text
//! decide(State, Stamp, Command) -> Refusal | events + effects
//! apply(State, Event)           -> State
//! ```
//!
//! This crate does no I/O and reads no clock: each command comes with its time as a [`Stamp`]. Running sessions,
//! resumed sessions, reports and tests all build the same state from the same events with [`State::apply`].
//!
//! The process may die between any two events. If an action was started and has no result, Firstlight first asks its
//! host for a saved result, then runs a check, and at last asks the engineer. It repeats such an action without asking
//! only if the runbook calls it idempotent.
//!
//! An event that does not fit the state is an [`ApplyError`], for example after someone has edited the journal. No
//! event is ever skipped.

mod apply;
mod asking;
mod changes;
mod decide;
mod hosts;
mod outcome;
mod picture;
mod problems;
mod progress;
mod protocol;
mod state;
mod stored;
mod values;

pub use apply::ApplyError;
pub use asking::answer::normalize_answer;
pub use asking::confirmations::{
    Confirmations, begin_commands, last_answered_step, steps_allowed_by, steps_confirmed_with,
};
pub use asking::plans;
pub use asking::prepared::PreparedAnswers;
pub use asking::questions::{OpenInput, Question, StepQuestion};
pub use changes::aside::{AsidePath, aside_paths, backup_copies, remaining_aside_paths};
pub use changes::block::{BlockEnd, BlockRun};
pub use changes::block_terminal::{BlockLeft, BlockStart, MissingBlock};
pub use changes::on_pause::{PauseAction, PauseRun};
pub use changes::side_action::{OpenOffer, SideAction};
pub use decide::{Decision, Refusal, decide};
pub use hosts::excluded_hosts::{Exclusion, FollowUp};
pub use outcome::cluster_health::{Availability, ClusterHealth, HealthCheck, worst_finding};
pub use outcome::ending::OutcomeParts;
pub use picture::{ExaminedHost, HostFacts, Picture, SeenHost, Serving, Sighting};
pub use problems::problem::{Problem, ProblemKind};
pub use problems::remedies::{Remedy, RemedyAction};
pub use protocol::cause::Cause;
pub use protocol::command::{Command, GivenAnswer};
pub use protocol::effect::{
    ActionRequest, AwaitedGate, CheckPurpose, CheckRequest, EarlierOutputs, Effect,
};
pub use protocol::event::{Event, GateEvidence, RecordedAnswer, RenderedGate, SessionStart};
pub use values::context::{RenderContext, is_advised, is_usable};
pub use values::shared_outputs;

pub use asking::namesakes::exact_answer;
pub use changes::happened::{Extent, Happened};
pub use changes::irreversible::IrreversibleChange;
pub use changes::service_changes::ServiceChange;
pub use hosts::inventory_change::inventory_differences;
pub use outcome::losses::{FoundLoss, LossExtent, StepLoss};
pub use outcome::uptime::{Outage, OutageStatus, Tense};
pub use problems::waiver::UnknownCheck;
pub use progress::gate::{GateView, gate_view};
pub use progress::interruption::SinceInterruption;
pub use progress::output::{
    LINE_CHARS_MAX, LINES_MAX, OutputLine, OutputLineRef, OutputLines, OutputStore, Stream,
};
pub use progress::proofs::{Proof, ProofResult};
pub use progress::recovered_results::RecoveredResult;
pub use progress::resumption::Interruption;
pub use progress::step_status::{
    Countdown, StepDisplayStatus, active_countdowns, awaits_recheck, block_reasons,
    countdowns_after_end, display_status, row_gates, why_cannot_go_back,
};
pub use protocol::ids::{AttemptId, UndoId};
pub use runbook::need::Need;
pub use state::{
    Attempt, CloseReason, DriftedGate, EndReason, GateObservation, GateOverride, GateState,
    OperatorNote, Recheck, RowStatus, SessionDefinition, SessionLifecycle, State, StepRow,
    StepState, StepStatus, UndoEntry, UndoStatus,
};
pub use stored::Upgrader;
pub use text::units::Stamp;
pub use values::foresight::Foresight;
pub use values::later_actions::needed_programs;
pub use values::missing_values::MissingValue;
pub use values::prediction::{ActionPrediction, Forecast};
pub use values::walk::{Asked, Later, Turn, Walk};

use runbook::kind::Kind;
use serde::{Deserialize, Serialize};

/// The result of a check. Unknown is never treated as one of the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Finding {
    /// The check passed.
    Holds,
    /// The check failed.
    Fails,
    /// The check had no clear result.
    Unknown,
}

/// The report of an action or a check.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Report {
    /// For a check, its finding. For a completed action, `Holds`.
    pub finding: Finding,
    /// The result, in one line.
    pub seen: String,
    /// Further lines for the page with the evidence. Their number is limited where they are made.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub details: Vec<String>,
    /// Outputs for later steps: an object or null.
    #[serde(default, skip_serializing_if = "serde_json::Value::is_null")]
    pub outputs: serde_json::Value,
    /// Why it did not pass.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<Cause>,
}

/// The result of an action.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    Done(Report),
    /// A check immediately before it failed, so nothing was done.
    Refused {
        /// The check, and the reason.
        why: String,
        /// The guard, if it has not failed, but has no result. A person may continue without it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        unknown_guard: Option<Kind>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cause: Option<Cause>,
    },
    /// It failed, and it is known what it has changed.
    Failed {
        why: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cause: Option<Cause>,
    },
    /// It is unknown whether it has happened.
    InDoubt {
        /// Why that is unknown.
        why: String,
    },
    /// It never started.
    Cancelled {
        why: String,
    },
}

impl Outcome {
    /// A refusal that nobody can overrule.
    pub fn refused(why: impl Into<String>) -> Self {
        Self::Refused {
            why: why.into(),
            unknown_guard: None,
            cause: None,
        }
    }

    pub fn failed(why: impl Into<String>) -> Self {
        Self::Failed {
            why: why.into(),
            cause: None,
        }
    }

    /// The outcome of an action that only reads.
    pub fn from_read(report: Report) -> Self {
        match report.finding {
            Finding::Holds => Self::Done(report),
            Finding::Fails => Self::failed(report.seen).with_cause(report.cause),
            Finding::Unknown => {
                let cause = report
                    .cause
                    .filter(Cause::leaves_unknown)
                    .unwrap_or(Cause::NoResult);
                Self::failed(format!("unknown: {}", report.seen)).with_cause(Some(cause))
            }
        }
    }

    /// Sets the cause of a refusal or a failure, unless it has one.
    #[must_use]
    pub fn with_cause(mut self, found: Option<Cause>) -> Self {
        if let Self::Refused {
            cause: cause @ None,
            ..
        }
        | Self::Failed {
            cause: cause @ None,
            ..
        } = &mut self
        {
            *cause = found;
        }
        self
    }

    /// The outcome if a guard with this report keeps the action from running; `None` if it may run.
    pub fn from_guard(request: &ActionRequest, guard: &Kind, report: &Report) -> Option<Self> {
        match report.finding {
            Finding::Holds => None,
            Finding::Fails => Some(Self::refused(&report.seen).with_cause(report.cause.clone())),
            Finding::Unknown if request.waived_guards.contains(guard) => None,
            Finding::Unknown => Some(Self::Refused {
                why: format!(
                    "the result of its safety check ({}) is unknown: {}",
                    guard.name(),
                    report.seen
                ),
                unknown_guard: Some(guard.clone()),
                cause: report.cause.clone(),
            }),
        }
    }
}

impl Report {
    /// A report with the finding `Holds`.
    pub fn passes(seen: impl Into<String>) -> Self {
        Self::new(Finding::Holds, seen)
    }

    /// A report with the finding `Fails`.
    pub fn fails(seen: impl Into<String>) -> Self {
        Self::new(Finding::Fails, seen)
    }

    /// A report with the finding `Unknown`.
    pub fn unknown(seen: impl Into<String>) -> Self {
        Self::new(Finding::Unknown, seen)
    }

    /// A report without details and outputs.
    pub fn new(finding: Finding, seen: impl Into<String>) -> Self {
        Self {
            finding,
            seen: seen.into(),
            details: Vec::new(),
            outputs: serde_json::Value::Null,
            cause: None,
        }
    }

    /// Adds outputs.
    #[must_use]
    pub fn with_outputs(mut self, outputs: serde_json::Value) -> Self {
        self.outputs = outputs;
        self
    }

    #[must_use]
    pub fn with_cause(mut self, cause: Cause) -> Self {
        self.cause = (self.finding != Finding::Holds).then_some(cause);
        self
    }

    /// Adds details.
    #[must_use]
    pub fn with_details(mut self, details: Vec<String>) -> Self {
        self.details = details;
        self
    }

    /// The same with a program's output.
    #[must_use]
    pub fn with_printed(mut self, lines: &[text::clean::ShownLine]) -> Self {
        self.details = lines.iter().map(ToString::to_string).collect();
        self
    }
}
