//! Executes the actions and checks of runbooks: [`kinds`] lists them, and each has its own file.
//!
//! Each action ends as done, refused, failed, unknown or cancelled, and each check as passed, failed or
//! unknown. Every kind has a time limit, can be stopped, and can predict its effect by only reading.
//!
//! A program that changes something on another machine keeps running there under its attempt's name, so that it
//! survives a lost connection and, for some kinds, the end of this process. Retries, waiting between checks,
//! and all knowledge of steps, journals and screens belong to other crates.

pub mod action;
pub mod caches;
mod causes;
pub mod context;
pub mod credentials;
pub mod declare;
pub mod ensemble;
pub mod environment;
pub mod evidence;
pub mod executor;
mod explain;
pub mod foreign_data;
pub mod http_client;
pub mod inventory_values;
pub mod journal_copies;
mod json_body;
pub mod kinds;
pub mod listeners;
pub mod needs;
pub mod predicted_host;
pub mod prediction_copies;
pub mod prelude;
mod preview;
pub mod program;
pub mod program_cache;
mod recorded;
pub mod restarts;
pub mod run;
pub mod secret_notations;
pub mod secret_search;
pub mod secrets;
pub mod session_lock;
pub mod sink;
pub mod slow_host;
pub mod wait_message;
pub mod wording;

pub use credentials::ensemble_access;
pub use environment::Environment;
pub use evidence::{EvidenceError, EvidenceStore, EvidenceTag, SavedEvidence, write_atomically};
pub use executor::HostExecutor;
pub use hosts::{StopSignal, Stopper};
pub use inventory_values::{InvalidValue, find_invalid_values};
pub use journal_copies::{JournalCopies, LOCK_GONE};
pub use kinds::service::block_start::{StartBlock, read_start_block};
pub use prediction_copies::fetch_predictions;
pub use preview::{PrecedingActions, Preview};
pub use run::{attempt, check, reattach, refusal_by_guards};
pub use secrets::{Secrets, keep_memory_private};
pub use session_lock::{ClusterLockResult, FoundLock, LockLocations, LockOwner, lock_paths};
pub use sink::Sink;
pub use slow_host::slow_start_warning;
