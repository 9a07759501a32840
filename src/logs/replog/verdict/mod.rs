//! The verdict: weighs several replicas, the quorum, the engineer's answers and the scheduler logs.
//!
//! A replica that could not be read counts as unknown, neither as voting nor as missing. If nothing is certain,
//! the verdict is to reinitialize the log, unless that would destroy the only good copy, or the log is healthy
//! and something else is wrong. Every reason names its evidence. This code changes nothing.

mod age;
mod answers;
mod holes;
mod model;
mod rebuildable;
mod replica_state;
mod restored;
mod two_logs;
mod values;
mod weigh;

pub use age::{OLD_REMEDY, older_than_restore};
pub use model::{
    Answer, AnswerCheck, Answers, Decision, Evidence, Judged, Leadership, Messages, Mode, Pointer,
    Question, Reason, Replica, Verdict,
};
pub use replica_state::one_line;
pub use values::Values;
pub use weigh::judge;
