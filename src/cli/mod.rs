//! The command line. `firstlight NAME` is in the file `NAME`, or in the folder of that name below `src`; `args` lists the
//! commands.

// The commands.
mod brief;
mod completions;
pub mod journal;
mod lint;
mod local_backups;
mod man;
mod manual;
mod manual_pages;
mod new;
mod plan;
mod practice;
pub mod report;
mod resume;
mod run;
mod runbooks;
mod schema;
mod sessions;
pub(crate) mod settle;
mod start;

// Larger parts of single commands.
mod cluster_sessions;
mod dry_run;

// For all commands.
mod args;
mod help;
mod help_notes;
mod remote_helper;

pub use crate::practice_clusters::isolation::run_command as run_isolation_command;
pub use args::main;
pub use remote_helper::run_remote_helper;
