//! Commands for a session: by a person, by an answers file, or with the result of an action or a check.

use crate::{AttemptId, CheckPurpose, Outcome, Report, UndoId};
use runbook::{
    inventory::Inventory,
    model::{HostName, InputId, ItemId, StepId},
};

/// A command for a session.
#[derive(Debug, Clone, PartialEq)]
pub enum Command {
    /// Accept a consequence.
    Acknowledge {
        item: ItemId,
        /// Its text on the screen.
        shown: String,
    },
    /// Answer a question.
    Answer { input: InputId, given: GivenAnswer },
    /// Start the session.
    Begin,
    /// Tick or untick a checklist item.
    Tick {
        step: StepId,
        item: ItemId,
        /// True to tick it.
        on: bool,
    },
    /// Run the current step.
    Run {
        step: StepId,
        /// The typed phrase, if the step asks for one.
        typed: Option<String>,
        /// The text on the screen when it was confirmed.
        shown: String,
        /// Sequence number of the state that the screen showed.
        seen_seq: u64,
        /// True if it comes from an answers file.
        unattended: bool,
    },
    /// Run a failed action again on one host.
    Retry { step: StepId, host: HostName },
    /// End a service with SIGKILL, because it ignores its stop command.
    Kill {
        step: StepId,
        host: HostName,
        reason: String,
    },
    /// Stop a service that must not run, also on an excluded host.
    StopService { host: HostName, service: String },
    /// Run the action that this step offers while it waits.
    TakeOffer { step: StepId },
    /// Run a block of a person's step. The caller has lent the terminal to it.
    RunBlock {
        step: StepId,
        host: HostName,
        /// Its number among the blocks of the step.
        block: usize,
        /// A person may have typed a password into it.
        text: text::secret::Secret,
        /// The text without the known secrets. The engine fills it in.
        recorded: String,
    },
    /// On a practice cluster: have this host switched on, or its disk freed.
    AskColleague { host: HostName },
    /// Skip the rest of the section around the current step, or of one that is further out.
    SkipSection { step: StepId, outwards: usize },
    /// Go back to a completed step. Possible until something has been changed since.
    GoBack { step: StepId, reason: String },
    /// Skip a step.
    Skip { step: StepId, reason: String },
    /// Say that a step was done by hand. Its checks still run.
    ByHand {
        step: StepId,
        /// The host; `None` for all hosts on which it is not completed.
        host: Option<HostName>,
        /// How it was done.
        reason: String,
    },
    /// Go on although a gate has not passed.
    Override {
        step: StepId,
        host: HostName,
        /// The number of the check, counted from 0.
        gate: usize,
        /// The typed phrase: [`crate::State::override_phrase`].
        typed: String,
        reason: String,
    },
    /// Continue without a check whose result is unknown, on this host and on all others that such a check stops.
    Waive {
        step: StepId,
        host: HostName,
        /// The typed phrase.
        typed: String,
        reason: String,
    },
    /// Enter one of [`crate::State::missing_values`].
    EnterValue {
        step: StepId,
        host: HostName,
        name: String,
        value: String,
    },
    /// Write a note into the record.
    Note { text: String },
    /// Let the first change wait for [`Self::Forecast`].
    ExpectForecast,
    /// Pause before each item of the checklist.
    Learn,
    /// Record which later actions may fail.
    Forecast { warnings: Vec<String> },
    /// Record that no host has a lock that keeps other sessions out.
    NoteMissingLock { why: String },
    /// Say whether an action with an unknown result has happened.
    ResolveDoubt {
        attempt: AttemptId,
        /// True if it has happened.
        happened: bool,
        /// How the engineer knows.
        reason: String,
    },
    /// Check again whether an action has happened.
    CheckAgain { attempt: AttemptId },
    /// Say that a change was undone by hand, or should stay.
    UndoByHand {
        entry: UndoId,
        /// The engineer's explanation.
        reason: String,
    },
    /// Abort: skip the remaining steps, except those of the phases that always run.
    Abandon { reason: String },
    /// Once this step is over, begin no other one until an abort or a resume.
    HaltAfter { step: StepId },
    /// Exclude a dead host.
    ExcludeHost { host: HostName, reason: String },
    /// Include an excluded host again.
    IncludeHost { host: HostName, reason: String },
    /// Say that an excluded host is repaired. Possible after the end, too.
    MarkRepaired {
        host: HostName,
        /// The repair that was made there.
        how: String,
    },
    /// Pause: start nothing new. Running actions continue.
    Pause,
    /// Continue after a pause.
    Continue,
    /// Before leaving: pause, block the start of the watched service, and stop it.
    Secure,
    /// The process ends, and the session can be resumed.
    Leave { why: String },
    /// After leaving: run the steps of the point `on_pause`.
    RunPauseSteps,
    /// Another process resumes the session.
    Resume {
        /// The person who resumes it.
        operator: String,
        machine: String,
        /// With which version of Firstlight.
        version: String,
        pid: u32,
        /// True if no change may begin before the person has decided something.
        asks_first: bool,
    },
    /// Continue with a corrected inventory of the same cluster. A resume has to follow.
    ReplaceInventory {
        /// The person who did it.
        operator: String,
        /// The name of the inventory, as the operator typed it.
        name: String,
        inventory: Box<Inventory>,
    },
    /// A front end has looked at the cluster.
    Saw {
        sighting: crate::Sighting,
        /// When the look began.
        asked_at: crate::Stamp,
    },
    /// The wall clock has jumped.
    ClockJumped {
        /// By how many milliseconds.
        by_ms: i64,
    },
    /// An action has ended.
    Finished {
        attempt: AttemptId,
        outcome: Outcome,
    },
    /// A check has ended.
    Checked {
        /// Why it ran.
        purpose: CheckPurpose,
        report: Report,
    },
}

impl Command {
    /// True if a person decides with it how the session goes on.
    pub(crate) fn is_decision(&self) -> bool {
        matches!(
            self,
            Self::Answer { .. }
                | Self::Run { .. }
                | Self::Retry { .. }
                | Self::RunBlock { .. }
                | Self::Kill { .. }
                | Self::StopService { .. }
                | Self::AskColleague { .. }
                | Self::SkipSection { .. }
                | Self::GoBack { .. }
                | Self::Skip { .. }
                | Self::ByHand { .. }
                | Self::Override { .. }
                | Self::Waive { .. }
                | Self::EnterValue { .. }
                | Self::ResolveDoubt { .. }
                | Self::UndoByHand { .. }
                | Self::Abandon { .. }
                | Self::ExcludeHost { .. }
                | Self::IncludeHost { .. }
                | Self::Continue
                | Self::ReplaceInventory { .. }
        )
    }
}

/// An answer to a question, as it was given.
#[derive(Debug, Clone, PartialEq)]
pub enum GivenAnswer {
    /// A text, a choice, a duration, a path, a host, or yes, no or unsure.
    Text(String),
    /// An entry of a list that an earlier step found, by the value that identifies it.
    Pick(String),
    /// A secret was entered. The session never sees it.
    Secret,
    /// The answer is withdrawn.
    Withdrawn,
}
