//! How far each step is, and whether its result still counts.

pub mod dependencies;
pub mod gate;
pub mod interruption;
pub mod lessons;
pub mod outdated;
pub mod output;
pub mod proofs;
pub mod recovered_results;
pub(crate) mod resting_gates;
pub mod resumption;
pub mod routes;
pub mod step_status;
pub mod step_times;
