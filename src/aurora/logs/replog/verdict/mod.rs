//! The verdict: judges several replicas, the quorum, the engineer's answers and the scheduler logs.
//!
//! A replica that could not be read counts as unknown, neither as voting nor as missing. If nothing is certain,
//! the verdict is to reinitialize the log, unless that would destroy the only good copy, or the log is healthy
//! and something else is wrong. Every reason names its evidence. This code changes nothing.

mod answers;
mod digests;
mod holes;
mod judge;
mod model;
mod partial_restore;
mod rebuildable;
mod replica_state;
mod stale_replicas;
mod two_logs;

pub use digests::ValueDigests;
pub use judge::judge;
pub use model::{
    AnswerCheck, EvidencePointer, LeaderStability, LogDecision, LogVerdict, ReplicaEvidence,
    ReplicaVerdict, TriageAnswer, TriageAnswers, TriageQuestion, UnusualMessages, VerdictInput,
    VerdictMode, VerdictReason,
};
pub use replica_state::describe_replica;
pub use stale_replicas::STALE_ADVICE;
