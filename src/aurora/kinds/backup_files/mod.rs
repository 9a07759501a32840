//! Finds, decodes and compares the schedulers' backups.

pub(crate) mod backup;
pub(crate) mod backup_cache;
pub(crate) mod backups;
pub(crate) mod local_backups;
pub(crate) mod memory;
pub(crate) mod newest_backup;
pub(crate) mod same_state;
