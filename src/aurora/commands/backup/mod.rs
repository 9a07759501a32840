//! `backup`: reads backups: contents, safety, differences, and the effect of a restore. One file for each command.
//!
//! These commands change no file. [`aurora::snapshot`] and [`backups`] understand the files; this module has the
//! options and the output.

mod args;
mod diff;
mod impact;
mod inspect;
mod layout;
mod list;
mod live_scheduler;
mod open;
mod replay;
mod verdict;
mod verify;

pub use args::{BackupCommand, after_help, run};
