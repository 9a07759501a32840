//! Requests of the session to its surroundings. The journal already has the events behind each request.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::{Deref, DerefMut},
};

use serde_json::Value;

use crate::AttemptId;
use runbook::{
    kind::Kind,
    model::{GroupName, HostName, Register, StepId},
};

/// The outputs in one register, by host and member.
type ByHost = BTreeMap<HostName, Value>;

/// What an action or a check gets from its session: the complete outputs of earlier steps, by register, and some facts.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct EarlierOutputs {
    pub registers: BTreeMap<Register, ByHost>,
    /// With the reasons. Checks of a group skip these hosts and say so.
    pub excluded_hosts: BTreeMap<HostName, String>,
    /// When this session stopped a service, so that checks of the logs report no problem for it: start and end in
    /// milliseconds UTC.
    pub own_stops: Vec<(i64, i64)>,
    /// True if another release may have written the outputs. They can then lack newer members.
    pub is_of_other_release: bool,
    /// For an undo: the action that made the files in its way, so that it can recognize and replace them.
    pub path_creator: Option<Kind>,
    /// The step's `explain`. It runs if the request does not succeed.
    pub explain: Option<Kind>,
    /// The hosts on which the runbook has this action, with their group. Empty unless a host is in several groups.
    pub peers: BTreeMap<HostName, GroupName>,
    /// The hosts of the groups that write each register. Empty unless a host is in several groups.
    pub writers: BTreeMap<Register, BTreeSet<HostName>>,
}

impl EarlierOutputs {
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds what a guard of the same request needs.
    pub(crate) fn merge(&mut self, other: Self) {
        self.registers.extend(other.registers);
        self.peers.extend(other.peers);
        self.writers.extend(other.writers);
        if self.own_stops.is_empty() {
            self.own_stops = other.own_stops;
        }
    }
}

impl<const N: usize> From<[(Register, ByHost); N]> for EarlierOutputs {
    fn from(registers: [(Register, ByHost); N]) -> Self {
        Self::from_iter(registers)
    }
}

impl FromIterator<(Register, ByHost)> for EarlierOutputs {
    fn from_iter<T: IntoIterator<Item = (Register, ByHost)>>(registers: T) -> Self {
        Self {
            registers: registers.into_iter().collect(),
            ..Self::default()
        }
    }
}

impl Deref for EarlierOutputs {
    type Target = BTreeMap<Register, ByHost>;

    fn deref(&self) -> &Self::Target {
        &self.registers
    }
}

impl DerefMut for EarlierOutputs {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.registers
    }
}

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
    /// The action fails unless these pass after it.
    pub awaited: Vec<AwaitedGate>,
}

/// A gate after an undo, which has no row of its own. The times are those of the runbook's gate.
#[derive(Debug, Clone, PartialEq)]
pub struct AwaitedGate {
    pub kind: Kind,
    pub every_ms: u64,
    pub within_ms: u64,
    pub stable_for_ms: u64,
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
    /// It is the watch of a step that only warns.
    Warning { step: StepId },
    /// To find out whether the result of an earlier step has changed.
    Recheck {
        step: StepId,
        host: HostName,
        /// The number of the check, counted from 0.
        gate: usize,
    },
}
