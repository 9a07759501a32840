//! What blocks a step, and the ways on.

pub mod failed_answers;
pub mod favours;
pub mod force_stop;
pub mod overrides;
pub mod problem;
pub mod remedies;
pub mod starts;
pub mod waiver;
