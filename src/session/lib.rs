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

mod absence;
mod agreed;
mod answer;
mod apply;
mod aside;
mod cause;
mod cluster_health;
mod command;
mod confirmations;
mod context;
mod decide;
mod dependencies;
mod effect;
mod ending;
mod event;
mod excluded_hosts;
mod failed_answers;
mod favours;
mod force_stop;
mod foresight;
mod gate;
mod ids;
mod inventory_change;
mod irreversible;
mod later_actions;
mod losses;
mod missing_values;
pub mod old_journals;
mod outdated;
mod output;
mod overrides;
mod picks;
pub mod plans;
mod prediction;
mod problem;
mod questions;
mod recovered_results;
mod remedies;
mod returned_hosts;
mod sections;
mod service_changes;
mod shared_hosts;
pub mod shared_outputs;
mod side_action;
mod silent_hosts;
mod state;
mod step_status;
mod step_times;
mod time_factor;
mod undo;
mod waiver;
mod watch_stops;

pub use answer::normalize_answer;
pub use apply::ApplyError;
pub use aside::{AsidePath, aside_paths, backup_copies, remaining_aside_paths};
pub use cause::Cause;
pub use cluster_health::{Availability, ClusterHealth, HealthCheck, worst_finding};
pub use command::{Command, GivenAnswer};
pub use confirmations::{Confirmations, begin_commands, last_answered_step, steps_confirmed_with};
pub use context::{RenderContext, is_advised, is_usable};
pub use decide::{Decision, Refusal, decide};
pub use effect::{
    ActionRequest, CheckPurpose, CheckRequest, EXCLUDED_HOSTS_REGISTER, EarlierOutputs, Effect,
    OWN_STOPS_REGISTER, PATH_CREATOR_REGISTER,
};
pub use ending::OutcomeParts;
pub use event::{Event, GateEvidence, RecordedAnswer, RenderedGate, SessionStart};
pub use excluded_hosts::{Exclusion, FollowUp};
pub use problem::{Problem, ProblemKind};
pub use questions::{OpenInput, Question, StepQuestion};
pub use remedies::{Remedy, RemedyAction};
pub use side_action::{OpenOffer, SideAction};

pub use foresight::{Foresight, Need};
pub use gate::{GateView, gate_view};
pub use ids::{AttemptId, UndoId};
pub use inventory_change::inventory_differences;
pub use irreversible::IrreversibleChange;
pub use later_actions::needed_programs;
pub use losses::{FoundLoss, LossExtent, StepLoss};
pub use missing_values::MissingValue;
pub use output::{
    LINE_CHARS_MAX, LINES_MAX, OutputLine, OutputLineRef, OutputLines, OutputStore, Stream,
};
pub use picks::last_resort_warning;
pub use prediction::{ActionPrediction, Forecast};
pub use recovered_results::RecoveredResult;
pub use service_changes::ServiceChange;
pub use shared_hosts::{PEERS_REGISTER, writers_register};
pub use state::{
    Attempt, CloseReason, DriftedGate, EndReason, GateObservation, GateOverride, GateState,
    OperatorNote, RowStatus, SessionDefinition, SessionLifecycle, State, StepRow, StepState,
    StepStatus, UndoEntry, UndoStatus,
};
pub use step_status::{
    Countdown, StepDisplayStatus, active_countdowns, awaits_recheck, block_reasons,
    countdowns_after_end, display_status, row_gates, why_cannot_go_back,
};
pub use text::units::Stamp;
pub use waiver::UnknownCheck;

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
        self.cause = Some(cause).filter(|_| self.finding != Finding::Holds);
        self
    }

    /// Adds details.
    #[must_use]
    pub fn with_details(mut self, details: Vec<String>) -> Self {
        self.details = details;
        self
    }
}
