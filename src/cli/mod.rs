//! The command line: one file for each command.

/// Prints a message on standard error.
macro_rules! tell {
    ($($text:tt)*) => {
        $crate::cli::output::tell(&format!($($text)*))
    };
}

/// Returns a runtime for asynchronous code on this thread.
fn runtime() -> std::io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
}

mod appearance;
mod args;
mod backup;
mod cluster;
mod cluster_identity;
mod cluster_locks;
mod cluster_sessions;
mod completions;
mod connect;
mod corrected_inventory;
mod discover;
mod doctor;
mod drills;
mod files;
mod headless;
mod help;
mod helper;
mod intact_copy;
mod locate;
pub mod log;
mod manual;
mod output;
mod own_runbooks;
mod page;
mod pasted;
mod plain;
pub mod practice;
mod practice_session;
mod practice_system;
mod predict;
mod resume_from;
mod session;
pub mod sessions;
mod settle;
mod start;
mod static_binary;
mod suggested_command;
mod unused_options;
mod wizard;
mod write_report;

pub use args::main;
pub use helper::helper;
