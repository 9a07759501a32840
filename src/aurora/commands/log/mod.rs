//! `log`: reads and writes replicas of the replicated log, and reads the schedulers' log files. One file for each
//! command.
//!
//! The commands need no cluster. [`replog`] understands replicas, [`logscan`] log files; this module has the options
//! and the output. Only `init` and `rebuild` write, into a new or empty directory.

mod args;
mod directory_info;
mod dump;
mod file_order;
mod first_position;
mod init;
mod inspect;
mod inspect_report;
mod inspect_text;
mod log_files;
pub(super) mod new_log;
mod progress;
mod rebuild;
mod scan;
mod scan_text;

pub use args::{LogCommand, after_help, run};
pub use directory_info::read_directory_info;
pub use inspect_report::schema;
pub use scan::scan_schema;
