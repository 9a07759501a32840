//! Helpers for the tests of several packages.
#![expect(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::missing_panics_doc,
    reason = "a test that cannot go on panics"
)]

pub mod aurora;
pub mod master_state;
pub mod needs;
pub mod replicas;
pub mod roll_forward;
pub mod scheduler_logs;
