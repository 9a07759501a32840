//! The replicated log: reads and judges its replicas, and creates new ones.

pub(crate) mod earlier_outputs;
pub(crate) mod empty_log;
pub(crate) mod fetched_logs;
pub(crate) mod initialize_log;
pub(crate) mod log_begin;
pub(crate) mod log_fits;
pub(crate) mod log_group;
pub(crate) mod log_path;
pub(crate) mod other_restore;
pub(crate) mod progress;
pub(crate) mod rebuilt_log;
pub(crate) mod replica;
pub(crate) mod restored_log;
pub(crate) mod verdict;
