//! `log`: reads and writes replicas of the replicated log, and reads the schedulers' log files. One file for each
//! command.
//!
//! The commands need no cluster. [`replog`] understands replicas, [`logscan`] log files; this module has the options
//! and the output. Only `init` and `rebuild` write, into a new or empty directory.

mod args;
mod dump;
mod first_position;
mod init;
mod inspect;
mod log_order;
mod new_log;
mod progress;
mod rebuild;
mod report;
mod scan;
mod scan_text;
mod source;
mod surroundings;
mod text;

pub use args::{LogCommand, after_help, run};
pub use report::schema;
pub use scan::scan_schema;
pub(in crate::cli) use source::is_surely_log;
pub use surroundings::surround;
