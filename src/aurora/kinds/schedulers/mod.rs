//! One scheduler: its API, its login, its directories and its log file.

pub(crate) mod api;
pub(crate) mod committed;
pub(crate) mod examine;
pub(crate) mod isolation;
pub mod live_scheduler;
pub(crate) mod log_lines;
pub(crate) mod log_mark;
pub(crate) mod log_source;
pub(crate) mod login;
pub(crate) mod reach;
pub(crate) mod scheduler_dirs;
pub(crate) mod scheduler_runs;
pub(crate) mod silent_log;
pub(crate) mod staged_ids;
pub(crate) mod staged_table;
pub(crate) mod start_log;
pub(crate) mod start_progress;
pub(crate) mod unlisted_schedulers;
pub(crate) mod vars;
