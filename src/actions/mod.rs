//! Executes the actions and checks of runbooks: [`kinds`] lists them, and each has its own file.
//!
//! Each action ends as done, refused, failed, unknown or cancelled, and each check as passed, failed or
//! unknown. Every kind has a time limit, can be stopped, and can predict its effect by only reading.
//!
//! A program that changes something on another machine keeps running there under its attempt's name, so that it
//! survives a lost connection and, for some kinds, the end of this process. Retries, waiting between checks,
//! and all knowledge of steps, journals and screens belong to other crates.

mod action;
mod aurora;
pub mod client;
mod context;
mod declare;
mod environment;
mod evidence;
mod executor;
mod foreign_data;
mod http_client;
mod inventory_values;
mod journal_copies;
pub mod kinds;
mod needs;
mod predicted_host;
mod prediction_copies;
mod prelude;
mod program;
mod reach;
mod remote_check;
mod restarts;
mod run;
mod secret_notations;
mod secret_search;
mod secrets;
mod session_lock;
mod sink;
mod slow_host;
mod wording;

pub use self::aurora::{
    backups::{
        decode_file, list_paths as backup_paths_in, read_and_digest,
        read_report as backup_report_of,
    },
    cluster_watch::ClusterWatch,
    flags::handed::evaluate_flags_file,
    leader::advertised_scheduler,
    leadership::LeaderWatch,
    master::master_state,
    replica::replica_evidence,
};
pub use environment::Environment;
pub use evidence::{EvidenceError, EvidenceStore, EvidenceTag, SavedEvidence, write_atomically};
pub use executor::HostExecutor;
pub use hosts::{StopSignal, Stopper};
pub use inventory_values::{InvalidValue, find_invalid_values};
pub use journal_copies::{JournalCopies, LOCK_GONE};
pub use kinds::service::block_start::{StartBlock, read_start_block};
pub use prediction_copies::fetch_predictions;
pub use reach::{admin_tool, client_options, ensemble_access};
pub use remote_check::{read_replica_with_digests, serve_helper_request};
pub use run::{attempt, check, predict, predict_within, reattach};
pub use secrets::{Secrets, keep_memory_private};
pub use session_lock::{ClusterLockResult, FoundLock, LockLocations, LockOwner, lock_paths};
pub use sink::Sink;
pub use slow_host::slow_start_warning;
