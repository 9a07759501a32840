//! Requests of the session to its surroundings. The journal already has the events behind each request.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::AttemptId;
use runbook::{
    kind::Kind,
    model::{HostName, Register, StepId},
};

/// Complete outputs of earlier steps, by register, host and member.
pub type EarlierOutputs = BTreeMap<Register, BTreeMap<HostName, Value>>;

/// A register with the times in which this session had stopped a service, so that checks of the logs do not report them
/// as problems. Each host has a list of pairs: start and end in milliseconds UTC. No register of a runbook can have
/// such a name.
pub const OWN_STOPS_REGISTER: &str = "session.stops";

/// A register with the excluded hosts and the reasons. Checks of a group skip these hosts and say so.
pub const EXCLUDED_HOSTS_REGISTER: &str = "session.left_out";

/// It is there, and empty, if another release may have written the outputs. They can then lack newer members.
pub const OTHER_RELEASE_REGISTER: &str = "session.other_release";

/// A register with the action that made the files which an undo finds in its way. The undo needs it to recognize and
/// replace them.
pub const PATH_CREATOR_REGISTER: &str = "session.keeper";

/// A request of the session.
#[derive(Debug, Clone, PartialEq)]
pub enum Effect {
    /// Run an action. The result comes back as `Command::Finished`.
    Attempt(ActionRequest),
    /// Find out what became of an action that an earlier process may have started. It never starts again. The result
    /// comes back as `Command::Finished`; it is unknown if the host knows nothing about the action.
    Reattach(ActionRequest),
    /// Stop a running action. Its result still comes back as `Command::Finished`.
    Interrupt(AttemptId),
    /// Run a check. The result comes back as `Command::Checked`.
    Check(CheckRequest),
}

/// An action to run, with the checks that must pass immediately before.
#[derive(Debug, Clone, PartialEq)]
pub struct ActionRequest {
    /// Identifies the attempt in the journal, in its output file and on the host.
    pub attempt: AttemptId,
    pub step: StepId,
    /// The host on which it runs.
    pub host: HostName,
    /// The action, with all values filled in.
    pub kind: Kind,
    /// The checks immediately before the action.
    pub guards: Vec<Kind>,
    /// Those of the guards whose result may be unknown.
    pub waived_guards: Vec<Kind>,
    /// Outputs of earlier steps that it needs in full.
    pub earlier_outputs: EarlierOutputs,
    /// Longest time in milliseconds. After that the result is unknown.
    pub timeout_ms: u64,
}

/// A check to run.
#[derive(Debug, Clone, PartialEq)]
pub struct CheckRequest {
    pub purpose: CheckPurpose,
    pub host: HostName,
    /// The check, with all values filled in.
    pub kind: Kind,
    /// Outputs of earlier steps that it needs in full.
    pub earlier_outputs: EarlierOutputs,
    /// Milliseconds to wait before it starts.
    pub delay_ms: u64,
    /// Longest time in milliseconds. After that the finding is unknown.
    pub timeout_ms: u64,
}

/// Why a check runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CheckPurpose {
    /// It is a gate of a step.
    Gate {
        step: StepId,
        host: HostName,
        /// The number of the check, counted from 0.
        gate: usize,
        /// A result is ignored if the checks have started again meanwhile.
        epoch: u32,
    },
    /// To find out whether an action has happened.
    Happened { attempt: AttemptId },
    /// To find out whether an action has not happened.
    DidNotHappen { attempt: AttemptId },
    /// To find out whether the host can be asked for the result of an action.
    HostReachable { attempt: AttemptId },
    /// To find out whether a host answers again, for which the current step waits.
    HostAnswers { host: HostName },
    /// To find out whether the service of an excluded host runs again.
    HostReturned {
        host: HostName,
        /// The number of checks in a row that found no service there.
        absent_count: u8,
    },
    /// To find out whether the service is stopped on a host where a step has failed.
    FailedHost {
        step: StepId,
        host: HostName,
        /// A result is ignored if anything was tried again meanwhile.
        tries: usize,
    },
    /// To find out whether a refusal from before the resume still applies.
    Guard {
        step: StepId,
        host: HostName,
        guard: usize,
    },
    /// It is the watch of a step.
    Watch { step: StepId, host: HostName },
    /// To find out whether the result of an earlier step has changed.
    Recheck {
        step: StepId,
        host: HostName,
        /// The number of the check, counted from 0.
        gate: usize,
    },
}
