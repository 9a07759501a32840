//! One scheduler of a practice cluster, as a separate process.
//!
//! It answers Aurora's `/api`, stores its state in a real replicated log on disk, takes part in the election,
//! registers with the practice master, and logs everything with the messages of the real scheduler. It schedules
//! nothing, because there are no agents and no offers.

mod api;
mod auth;
mod ballot;
mod changes;
mod core;
mod driver;
mod election;
mod entry;
mod flags;
mod http;
mod leader;
mod lifecycle;
mod log_output;
mod members;
mod native_log;
mod old_flags;
#[cfg(test)]
mod old_replica_tests;
mod pages;
mod recovery;
mod replica;
pub mod state;
mod summaries;
pub mod thrift;
mod vars;

pub use driver::master_task;
pub use election::uuid_from;
pub use entry::{noop, snapshot, transaction};
pub use lifecycle::{CLASS, run};
pub use recovery::file_name;

/// The name in the events of its history.
pub const HOSTNAME: &str = "127.0.0.1";
