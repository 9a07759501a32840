//! The outputs that have a meaning in any runbook, also if a user's command prints them. The manual lists them.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::State;
use runbook::{
    model::{HostName, Step},
    output::{Output, Scalar},
    outputs,
};

outputs! {
    /// The result of a check with `may_fail`.
    pub struct Tolerated {
        problem: Option<String>,
        /// It is there if the check had no result.
        no_result: Option<bool>,
    }

    /// For the `timeline` of a decision.
    pub struct Timeline {
        timeline: Vec<TimeMark>,
    }

    /// The oldest comes first.
    pub struct TimeMark {
        at_ms: i64,
        name: String,
        /// True if data may be missing from here to the next mark.
        gap: bool,
    }

    /// The result of a watch that warns.
    pub struct Warned {
        reminder: Option<String>,
    }

    /// What an entry of a list is.
    pub struct EntryName {
        name: Option<String>,
        what: Option<String>,
        host: Option<HostName>,
        path: Option<String>,
        sha256: Option<String>,
        /// The SHA-256 of the file that Firstlight has made this one from.
        made_from: Option<String>,
    }

    /// Whether an entry can be chosen, and is proposed.
    pub struct EntryMarks {
        fit: Option<bool>,
        /// The lowest comes first.
        rank: Option<i64>,
        /// It is recommended instead of the first one.
        advised: Option<bool> as Flag,
    }

    pub struct EntryLimits {
        /// It counts only when someone names it.
        never_first: bool as Flag,
        never_recommended: bool as Flag,
        /// It is not shown, but an answer can name it.
        unlisted: bool as Flag,
        /// The cluster already has its data.
        changes_nothing: bool as Flag,
    }

    /// The texts that describe an entry.
    pub struct EntryNotes {
        problems: Vec<Scalar>,
        /// In a preview: why a gate of the step that picks it will fail.
        fails_gate: Option<Scalar>,
        /// The members that its details show, if not all.
        detail_members: Option<Vec<String>>,
        amended: Option<Amendment>,
    }

    /// How a file that Firstlight has made differs from the one that the cluster wrote.
    #[derive(serde::Serialize)]
    pub struct Amendment {
        changes: Vec<String>,
        /// What may have an outdated configuration.
        deploy_again: Vec<String>,
        #[serde(skip)]
        log_has_gap: bool as Flag,
        /// What was set back on purpose.
        #[serde(skip)]
        undone: Vec<String>,
        #[serde(skip_serializing_if = "Option::is_none")]
        correction: Option<Correction>,
    }

    /// How to go back further than this session did.
    #[derive(serde::Serialize)]
    pub struct Correction {
        how: String,
        /// Commands of Firstlight, without `--cluster`.
        commands: Vec<String>,
        /// The changes to choose from.
        earlier: Vec<String>,
    }

    /// An answer of a `choice` that has a `list`. Its words replace those of the runbook.
    pub struct FoundChoice {
        choice: String,
        shown: Option<String>,
        means: Option<String>,
        /// It is there for a plan, and empty if the plan's costs need the sentence in `means`.
        cells: Option<Vec<String>>,
        does: Option<String>,
        details: Option<String>,
        advised: bool as Flag,
        because: Option<String>,
        /// It is not shown, but an answer can name it.
        unlisted: bool as Flag,
    }

    /// An entry for the table of hosts.
    pub struct HostEntry {
        host: Option<HostName>,
        fit: Option<Scalar>,
    }

    /// The entries that the list of a preview will also have.
    pub struct LaterEntries {
        later: Vec<Value>,
    }

    /// The hosts that a recovery needs.
    pub struct DataHosts {
        only_copy: Option<HostName>,
        best_on: Vec<HostName>,
        file_on: Option<Vec<HostName>>,
        useless: Vec<HostName>,
        also_read: Vec<HostName>,
        copied_to: Vec<HostName>,
    }

    pub struct Advice {
        /// Why an earlier choice no longer stands.
        differs: Option<String>,
        /// The recommended plan is now another one, which loses no more than the chosen one did.
        better: bool as Flag,
        /// Names an answer that contradicts the evidence.
        challenge: Option<String> as OrEmpty,
        next_advice: Option<String>,
        next_commands: Vec<String>,
        next_runbook: Option<String>,
    }

    /// Lines for the page with the evidence.
    pub struct EvidenceLines {
        page: Vec<String>,
        samples: BTreeMap<String, Vec<String>>,
    }

    pub struct Messages {
        messages: Option<Vec<Message>>,
    }

    pub struct Message {
        to: String,
        text: String,
    }

    /// Each is a text, a number or a list.
    pub struct Lost {
        lost: Option<Value>,
        killed: Option<Value>,
        discarded: Option<Value>,
    }

    /// Rows for the last page of a completed session.
    pub struct Restored {
        restored_state: Option<String>,
        /// What is known about the loss, if nothing was found to be lost.
        no_loss: Option<String>,
    }

    /// When more is lost, in milliseconds since 1970.
    pub struct LossTime {
        at_ms: Option<i64> as OrUnknown,
    }

    /// What is gone at the end of a session, beyond what a count has found.
    pub struct GoneSoFar {
        /// Completes “lost: …”.
        so_far: Option<String>,
        /// Each loser in a line. Missing if nothing is gone.
        so_far_jobs: Option<Vec<String>>,
    }

    pub struct Enforcement {
        /// False if only a file says that the service must not start.
        enforced: Option<bool> as Flag,
    }

    pub struct Undone {
        /// The new path of what was in the way.
        replaced: Option<String>,
    }
}

impl State {
    /// The outputs of a register on each host.
    pub fn results<T: Output>(&self, register: &str) -> impl Iterator<Item = T> {
        let by_host = self.outputs.get(&register.into());
        by_host
            .into_iter()
            .flat_map(|hosts| hosts.values())
            .filter_map(T::from_json)
    }

    /// The outputs of each register on its first host, in the order of the runbook.
    pub fn all_results<T: Output>(&self) -> impl Iterator<Item = T> {
        let registers = self.runbook().all_steps().flat_map(Step::registers);
        registers.filter_map(|register| T::from_json(self.outputs.get(register)?.values().next()?))
    }
}

impl Tolerated {
    /// For a check that passes, but has seen something that may fail later.
    pub fn doubt(problem: String) -> Self {
        Self {
            problem: Some(problem),
            no_result: Some(true),
        }
    }
}
