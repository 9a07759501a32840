//! What is known about the replicated log.

use std::collections::BTreeMap;

use super::KillsAtStart;
use actions::prelude::*;
use logs::{
    logscan::LeaderTerm,
    replog::{
        ReplicaSummary,
        verdict::{LogDecision, LogVerdict, TriageAnswer},
    },
};

output_words! {
    AnswerWord for TriageAnswer {
        Yes = "yes",
        No = "no",
        Unsure = "unsure",
    }
}

output_words! {
    #[derive(Default)]
    pub enum Decision {
        Healthy = "healthy",
        Reinitialize = "reinitialize",
        Survivor = "survivor",
        OneReplica = "one_replica",
        NotTheLog = "not_the_log",
        #[default]
        CannotTell = "cannot_tell",
    }

    pub enum Contrary {
        None = "none",
        One = "one",
        Several = "several",
    }

    #[derive(Default)]
    pub enum FoundStatus {
        Voting = "VOTING",
        Recovering = "RECOVERING",
        Starting = "STARTING",
        Empty = "EMPTY",
        #[default]
        Unknown = "UNKNOWN",
    }
}

impl From<&LogDecision> for Decision {
    fn from(decision: &LogDecision) -> Self {
        match decision {
            LogDecision::Healthy => Self::Healthy,
            LogDecision::Reinitialize => Self::Reinitialize,
            LogDecision::DoNotTouchSurvivor { .. } => Self::Survivor,
            LogDecision::OneReplicaOnly { .. } => Self::OneReplica,
            LogDecision::NotTheLog => Self::NotTheLog,
            LogDecision::CannotTell => Self::CannotTell,
        }
    }
}

outputs! {
    pub struct ReplicaOutputs {
        judgement: String,
        status: FoundStatus,
        begin: Option<u64> as OrNull,
        end: Option<u64> as OrNull,
        last: Option<Digits> as OrNone,
        holes: Option<u64> as OrNull,
        findings: Vec<String>,
        lock_holder: Option<i32> as OrNull,
        start_loses: Option<bool>,
        snapshot: Option<i64> as OrNull,
        summary: Option<ReplicaSummary> as Serde,
        lock_unknown: Option<String>,
        page: Vec<String>,
        state: Option<String> as OrNull,
        path: Option<String>,
        saved: Option<SavedDigests> as Flat,
    }

    pub struct SavedDigests {
        values: Option<EvidenceFile> as OrNull,
    }

    pub struct LineCounts {
        count: u64,
        lines: u64,
    }

    pub struct LogLinesOutputs {
        read: LineCounts as Flat,
        counts: BTreeMap<String, u64>,
        samples: BTreeMap<String, Vec<String>>,
        elections: Vec<LeaderTerm> as Serde,
        from_ms: Option<i64> as OrNull,
        bad_lines: u64,
        start_error: Option<String>,
        /// As in the JSON of `log scan`.
        diagnoses: Value,
        page: Vec<String>,
    }

    pub struct VerdictOutputs {
        decision: Decision,
        contrary: Option<Contrary>,
        initialize: bool,
        reason: String,
        host: String,
        /// The host with the last good copy. The session recommends waiting for it.
        only_copy: Option<String>,
        useless: Vec<String>,
        path: String,
        headline: String,
        diagnosis: String,
        way_back: String,
        elsewhere: String,
        way: String,
        unnamed: Option<Digits> as OrNone,
        copy_loses: String,
        if_left: String,
        because: String,
        replicas: Vec<JudgedReplica>,
        seen: String,
        orphans: Option<String>,
        advice: Option<String>,
        start_error: Option<String>,
        elections: Option<Vec<String>>,
        flapping: Option<TriageAnswer> as AnswerWord,
        messages: Option<TriageAnswer> as AnswerWord,
        damaged: Option<TriageAnswer> as AnswerWord,
        reasons: Vec<String>,
        missing: Vec<String>,
        contradicted: bool,
        challenge: String,
        copy_first: Vec<String>,
        verdict: Option<LogVerdict> as Serde,
        page: Vec<String>,
        ends: LogEnds as Flat,
    }

    pub struct JudgedReplica {
        host: String,
        log: String,
        holds: String,
        fit: Option<TriageAnswer> as AnswerWord,
    }

    /// A new log must begin after these.
    pub struct LogEnds {
        last_position: u64,
        all_read: bool,
        unread: Vec<String>,
        new_begin: u64,
    }

    pub struct RebuiltOutputs {
        start: KillsAtStart as Flat,
        starts: Option<u64> as OrUnknown,
        fit: bool,
        why: Option<String>,
        log: Option<EvidenceFile>,
        state: Option<String>,
        /// `None` keeps the positions of the old log.
        begin: Option<Digits> as OrNone,
        from: String,
        loses: String,
        newer: bool,
        /// The first one is the host whose log counts.
        replicas: Vec<UsedReplica>,
        page: Vec<String>,
        /// `None` from a release that did not check this.
        whole: Option<bool>,
        end: Option<u64>,
    }

    /// What `new_log` needs of `rebuilt_log` and of `backup_log`.
    pub struct BuiltLog {
        log: Option<EvidenceFile>,
        state: Option<String>,
        /// Only for a backup: an old replica can have the snapshot of a recovered log.
        origin: Option<String>,
    }

    pub struct UsedReplica {
        host: HostName,
        holds: String,
        gives: String,
    }
}
