//! Aurora's data formats: Thrift, the API, flags, backups and entries of the replicated log.
//!
//! All functions are pure: they use no clock, network, files or randomness. `aurora_kinds::client` makes the calls.

pub mod admin;
pub mod api;
pub mod author;
pub mod backups;
pub mod brief;
pub mod changes;
pub mod clusters;
pub mod consistency;
mod cursor;
pub mod flag_check;
pub mod flags;
pub mod flags_file;
pub mod impact;
mod interner;
pub mod leader;
pub mod leadership;
pub mod log_entry;
pub mod mesos;
pub mod releases;
pub mod replay;
pub mod schema;
pub mod selection;
pub mod snapshot;
pub mod task_stream;
mod task_table;
pub mod tbinary;
pub mod tjson;
pub mod types;
pub mod value;
pub mod vars;
