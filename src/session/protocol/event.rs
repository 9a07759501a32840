//! The events of a session. The journal keeps them, and they contain everything that is needed to rebuild the state
//! without the files of the runbook and the inventory. Their format is a promise: `FORMAT` counts its versions, and a
//! journal with unknown events is not read. Stored events are read only through [`Upgrader`](crate::Upgrader).

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{AttemptId, Cause, Finding, Outcome, OutcomeParts, UndoId};
use runbook::{
    Mode,
    inventory::Inventory,
    kind::Kind,
    model::{HostName, InputId, ItemId, Register, StepId},
};

/// Everything with which a session starts.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SessionStart {
    pub session: String,
    pub mode: Mode,
    /// The person who opened it.
    pub operator: String,
    pub machine: String,
    /// With which version of Firstlight.
    pub version: String,
    /// The runbook's name, as the operator typed it.
    pub runbook_name: String,
    /// The text of the runbook.
    pub runbook: String,
    /// SHA-256 of that text, in hex.
    pub runbook_sha256: String,
    /// The revision of a shipped runbook, which its text does not have. It is 1 for any other runbook.
    #[serde(default = "first_revision", skip_serializing_if = "is_first_revision")]
    pub revision: u32,
    /// The inventory's name, as the operator typed it.
    pub inventory_name: String,
    pub inventory: Inventory,
}

fn first_revision() -> u32 {
    1
}

#[expect(
    clippy::trivially_copy_pass_by_ref,
    reason = "serde passes a reference"
)]
fn is_first_revision(revision: &u32) -> bool {
    *revision == first_revision()
}

/// An answer in the record.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RecordedAnswer {
    /// A text of any kind.
    Text(String),
    /// A complete entry of a list.
    Picked {
        /// The value that identifies it.
        value: String,
        entry: Value,
    },
    /// A secret was entered. The record does not contain it.
    Secret,
}

/// A check on one host, with all values filled in.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RenderedGate {
    pub kind: Kind,
    /// The meaning of the check, in words.
    pub say: String,
    /// Why it is not needed, if it is not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_needed: Option<String>,
}

/// The result of a check when its host was completed.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GateEvidence {
    /// The finding, or why the check counts without one.
    pub seen: String,
    /// When, in milliseconds UTC; 0 if it found nothing.
    pub at_utc_ms: i64,
}

/// An event.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Event {
    /// The session was opened.
    Opened(Box<SessionStart>),
    /// A consequence was accepted. `shown` is its text on the screen.
    Acknowledged { item: ItemId, shown: String },
    /// A question was answered, or an answer was withdrawn.
    Answered {
        input: InputId,
        answer: Option<RecordedAnswer>,
    },
    /// The session was started.
    Began,
    /// A checklist item was ticked or unticked.
    Ticked {
        step: StepId,
        item: ItemId,
        on: bool,
    },
    /// A step is the current one.
    StepReady { step: StepId },
    /// A step is not needed, because of its condition or an early end.
    StepNotNeeded { step: StepId, why: String },
    /// A step was confirmed: the typed phrase, the text on the screen, and the number of the state behind it.
    Confirmed {
        step: StepId,
        typed: Option<String>,
        shown: String,
        seen_seq: u64,
        /// True if an answers file confirmed it.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        unattended: bool,
    },
    /// A step was started on these hosts.
    StepStarted { step: StepId, hosts: Vec<HostName> },
    /// An action is about to start.
    AttemptStarted {
        attempt: AttemptId,
        step: StepId,
        host: HostName,
        /// The number of the action in its step, counted from 0.
        action: usize,
        /// The change that it undoes, if it does.
        undoes: Option<UndoId>,
        /// The action, with all values filled in.
        kind: Kind,
        guards: Vec<Kind>,
        /// The action that will undo it. It is known before the start.
        inverse: Option<Kind>,
        register: Option<Register>,
        timeout_ms: u64,
    },
    /// The condition of an action does not apply on this host.
    ActionNotNeeded {
        step: StepId,
        host: HostName,
        action: usize,
    },
    /// An action has ended.
    AttemptFinished {
        attempt: AttemptId,
        outcome: Outcome,
        took_ms: u64,
    },
    /// It is unknown whether an action has happened: its process has ended without a result.
    AttemptDoubted {
        attempt: AttemptId,
        why: String,
        /// True if its host answers, and is asked for a saved result.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        asked: bool,
        /// True if the check failed because its host does not answer.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        silent: bool,
    },
    /// It is now known whether an action has happened.
    DoubtSettled {
        attempt: AttemptId,
        happened: bool,
        how: String,
        /// True if a person said so, not a check.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        by_person: bool,
        /// Its outputs, if they differ from those that were known before the start.
        #[serde(default, skip_serializing_if = "Value::is_null")]
        outputs: Value,
    },
    /// The actions are done on a host, and the checks start.
    RowVerifying {
        step: StepId,
        host: HostName,
        gates: Vec<RenderedGate>,
        undo: Vec<Kind>,
    },
    /// The finding of a check has changed.
    Observed {
        step: StepId,
        host: HostName,
        gate: usize,
        finding: Finding,
        seen: String,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        details: Vec<String>,
        #[serde(default, skip_serializing_if = "Value::is_null")]
        outputs: Value,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cause: Option<Cause>,
    },
    /// A check has the same finding again, maybe in other words. This event is not in the journal: after a crash, the
    /// check runs again.
    Refreshed {
        step: StepId,
        host: HostName,
        gate: usize,
        seen: String,
    },
    /// A failed check counts as passed.
    Overridden {
        step: StepId,
        host: HostName,
        gate: usize,
        reason: String,
        seen: String,
    },
    /// A person continues without a check whose result is unknown.
    Waived {
        step: StepId,
        host: HostName,
        /// The check in words.
        check: String,
        seen: String,
        reason: String,
    },
    /// A person entered an output that no step has found. `step` is the one that needs it.
    ValueEntered {
        step: StepId,
        host: HostName,
        name: String,
        value: String,
    },
    /// A person did the actions of a host.
    RowByHand {
        step: StepId,
        host: HostName,
        reason: String,
    },
    /// A step cannot continue on a host, because a value is missing. No action has failed.
    RowStopped {
        step: StepId,
        host: HostName,
        why: String,
    },
    /// After a resume, the guards of a refused action ran again, without the action.
    GuardsRechecked {
        step: StepId,
        host: HostName,
        finding: Finding,
        seen: String,
        cause: Option<Cause>,
    },
    /// The actions of a host start again with the first one.
    RowRestarted { step: StepId, host: HostName },
    /// A step is completed on a host. The evidence has the findings of all checks.
    RowDone {
        step: StepId,
        host: HostName,
        evidence: Vec<GateEvidence>,
    },
    /// A step is completed on all hosts.
    StepDone { step: StepId },
    /// The engineer skipped a step.
    StepSkipped { step: StepId, reason: String },
    /// The engineer went back to a step. It and all later ones have not run, as far as the session is concerned.
    WentBack {
        step: StepId,
        reason: String,
        /// True if the session did so itself, because the step's result was outdated.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        automatic: bool,
    },
    /// A completed step has to run again.
    StepReopened {
        step: StepId,
        why: String,
        /// Only on these hosts; on all if the list is empty.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        hosts: Vec<HostName>,
    },
    /// A check takes too long, so results of earlier steps are checked again.
    #[serde(rename = "looks_back")]
    RecheckStarted { step: StepId, host: HostName },
    /// The result of an earlier step was checked again.
    #[serde(rename = "looked_back")]
    Rechecked {
        step: StepId,
        host: HostName,
        gate: usize,
        finding: Finding,
        seen: String,
    },
    /// A note.
    Noted {
        text: String,
        /// True if it says that somebody takes the session over. That person resumes it next.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        takes_over: bool,
        /// True if Firstlight has written it, as the reason for the side action that it starts next.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        automatic: bool,
    },
    /// The watch of this step has looked again, and has this warning now.
    Watched {
        step: StepId,
        warning: Option<String>,
        /// What the warning leaves to do at the end.
        reminder: Option<String>,
    },
    /// A look at the cluster has found something else than the last one in the journal.
    Seen {
        sighting: crate::Sighting,
        /// True if something other than this session has changed a host.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_news: bool,
    },
    /// Any other look. It is never written.
    #[serde(skip)]
    Glimpsed {
        sighting: crate::Sighting,
        is_news: bool,
    },
    /// The actions will be predicted before the first change.
    ForecastExpected,
    /// The session pauses before each item of the checklist, until it is resumed.
    Learning,
    /// These later actions may fail.
    Forecast { warnings: Vec<String> },
    /// No host has a lock that keeps other sessions out.
    LockMissing { why: String },
    /// A later step has made a change permanent.
    UndoSettled { entry: UndoId, by: StepId },
    /// A person has undone a change, or decided to leave it.
    UndoByHand { entry: UndoId, reason: String },
    /// An answers file will abort once this step is over.
    HaltPlanned { step: StepId },
    /// A group that goes host by host begins, and this host goes last.
    TurnsOrdered { group: u64, last: HostName },
    /// The engineer aborted the session.
    Abandoned { reason: String },
    /// A step ended the procedure early.
    EndedEarly { step: StepId, outcome: String },
    /// The session is over.
    Ended {
        outcome: String,
        parts: OutcomeParts,
    },
    /// A host was excluded.
    #[serde(rename = "host_left_out")]
    HostExcluded { host: HostName, reason: String },
    /// An excluded host was included again.
    #[serde(rename = "host_taken_in")]
    HostIncluded { host: HostName, reason: String },
    /// The state of an excluded host has changed: its service does not run (passes), it runs (fails), or the host does
    /// not answer (unknown).
    #[serde(rename = "host_back")]
    ExcludedHostObserved {
        host: HostName,
        finding: Finding,
        seen: String,
    },
    /// A step has failed on a host, and a check has found whether the service there has no process.
    FailedHostObserved {
        step: StepId,
        host: HostName,
        is_absent: bool,
        seen: String,
    },
    /// An excluded host is repaired. This event may follow the end of the session.
    #[serde(rename = "host_seen_to")]
    HostRepaired { host: HostName, how: String },
    /// An action that a person chose beside the steps is about to run.
    SideActionStarted {
        attempt: AttemptId,
        host: HostName,
        kind: Kind,
        /// The step whose watch has asked for it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        watch: Option<StepId>,
        /// True if it sets a block of this session again.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        renews: bool,
    },
    /// That action has ended.
    SideActionFinished {
        host: HostName,
        succeeded: bool,
        seen: String,
    },
    /// A block of a person's step is about to run in the terminal.
    BlockStarted {
        attempt: AttemptId,
        step: StepId,
        host: HostName,
        /// Its number among the blocks of the step.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        block: Option<usize>,
        /// Without passwords.
        text: String,
    },
    /// What that block has left in its terminal. It is never written.
    #[serde(skip)]
    BlockLeft(crate::BlockLeft),
    /// That block has ended. `seen` has its exit code, or the reason why there is none.
    BlockFinished { end: crate::BlockEnd, seen: String },
    /// An action of a team's step for a pause is about to run.
    PauseActionStarted {
        attempt: AttemptId,
        what: crate::PauseAction,
        kind: Kind,
    },
    /// That action has ended, or could not begin.
    PauseActionFinished {
        what: crate::PauseAction,
        report: crate::Report,
    },
    /// The session is paused.
    #[serde(rename = "held")]
    Paused,
    /// The session continues after a pause, or after a resume that asks first.
    #[serde(rename = "released")]
    Continued,
    /// The process ended in an orderly way.
    Left { why: String },
    /// Another process has resumed the session.
    Resumed {
        operator: String,
        machine: String,
        version: String,
        pid: u32,
        /// True if changes wait for [`Self::Continued`].
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        asks_first: bool,
    },
    /// The session continues with a corrected inventory.
    #[serde(rename = "inventory_taken")]
    InventoryReplaced {
        operator: String,
        name: String,
        inventory: Box<Inventory>,
        differs: Vec<String>,
    },
    /// The wall clock has jumped, so all checks run again.
    ClockJumped { by_ms: i64 },
    /// The checks that say whether the cluster is up begin again, because their results are from before a resume.
    LastChecksRestarted,
}

impl Event {
    pub fn note(text: String) -> Self {
        Self::Noted {
            text,
            takes_over: false,
            automatic: false,
        }
    }

    /// True if another person takes the session over.
    pub fn is_takeover(&self) -> bool {
        matches!(
            self,
            Self::Noted {
                takes_over: true,
                ..
            }
        )
    }

    /// True for a confirmation by an answers file.
    pub fn is_unattended(&self) -> bool {
        matches!(
            self,
            Self::Confirmed {
                unattended: true,
                ..
            }
        )
    }

    /// True for events that may follow the end of the session.
    pub fn is_allowed_after_end(&self) -> bool {
        matches!(
            self,
            Self::Noted { .. }
                | Self::Left { .. }
                | Self::Resumed { .. }
                | Self::ExcludedHostObserved { .. }
                | Self::HostRepaired { .. }
        )
    }

    /// True for events that are in the journal.
    pub fn is_durable(&self) -> bool {
        !matches!(
            self,
            Self::Refreshed { .. } | Self::BlockLeft(_) | Self::Glimpsed { .. }
        )
    }
}
