//! The command line. `firstlight NAME` is in the file or folder `NAME`; `args` lists the commands.

/// Prints a message on standard error.
macro_rules! tell {
    ($($text:tt)*) => {
        $crate::cli::output::print_stderr(&format!($($text)*))
    };
}

/// Returns a runtime for asynchronous code on this thread.
fn runtime() -> std::io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
}

// The commands.
mod backup;
mod brief;
mod cluster;
mod completions;
mod discover;
mod doctor;
pub mod drills;
pub mod journal;
mod lint;
pub mod log;
mod man;
mod manual;
mod new;
mod plan;
mod practice;
pub mod report;
mod resume;
mod run;
mod runbooks;
mod schema;
pub mod sessions;
mod settle;
mod start;

// Larger parts of single commands.
mod cluster_sessions;
mod dry_run;
mod practice_session;
mod practice_system;
mod resume_from;

// `session` opens and closes every session. In between, `wizard`, `plain` or `headless` answers its questions.
mod appearance;
mod cluster_identity;
mod cluster_locks;
mod corrected_inventory;
mod headless;
mod intact_copy;
mod plain;
mod predict;
mod session;
mod wizard;
mod write_report;

// Arguments, files, hosts and output for all commands.
mod args;
mod connect;
mod help;
mod input_file;
mod locate;
mod output;
mod own_access;
mod own_runbooks;
mod page;
mod pasted_args;
mod remote_helper;
mod static_binary;
mod suggested_command;
mod unused_options;

pub use args::main;
pub use remote_helper::run_remote_helper;
