//! Writes a whole log to the hosts: a recovered one, or a backup on the direct route.

mod backup_log;
mod in_place;
mod install;
mod new_log;
mod start;
mod unchanged;

pub use backup_log::BackupLog;
pub(crate) use in_place::state_digest;
pub use new_log::{LogPlace, NewLog};
pub use start::FirstStart;
pub use unchanged::LogsUnchanged;

/// The value of a field `route` for the direct route.
pub(crate) const ROUTE: &str = "direct";
