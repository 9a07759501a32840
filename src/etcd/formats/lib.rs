//! Reads etcd's files, and judges members and snapshots. Nothing here does I/O, and only a rescue keeps values of keys.

mod bolt;
pub mod config_file;
pub mod copies;
pub mod database;
pub mod diagnosis;
pub mod diff;
pub mod disagreement;
pub mod kubernetes;
pub mod last_error;
pub mod limits;
pub mod log_entry;
pub mod log_witness;
pub mod member;
pub mod origin;
mod protobuf;
pub mod raft_state;
pub mod raise;
pub mod replacement;
pub mod replay;
pub mod rescue;
mod rows;
pub mod trouble;
pub mod unlisted;
pub mod wal;
pub mod working_copy;
