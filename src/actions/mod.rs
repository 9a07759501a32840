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
mod http_client;
mod inventory_values;
mod journal_copies;
pub mod kinds;
mod left_behind;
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
    backups::{paths_in as backup_paths_in, read_and_digest, report_of as backup_report_of},
    cluster_watch::ClusterWatch,
    flags::handed::handed as handed_to_the_scheduler,
    leader::advertised,
    leadership::LeaderWatch,
    master::master_state,
};
pub use environment::World;
pub use evidence::{Evidence, EvidenceError, Kept, Tag, write_whole};
pub use executor::Live;
pub use hosts::{Stop, Stopper};
pub use inventory_values::{Unreadable, unreadable};
pub use journal_copies::{JournalCopies, MARK_GONE};
pub use kinds::service::block_start::{Mark, held_by};
pub use prediction_copies::bring_predictions;
pub use reach::{client_options, ensemble_access, tool};
pub use remote_check::{answer, compared};
pub use run::{attempt, check, predict, predict_within, reattach};
pub use secrets::{Secrets, keep_memory_private};
pub use session_lock::{Begun, FoundMark, MarkPlaces, SessionMark, mark_paths};
pub use sink::Sink;
pub use slow_host::late_commands;
