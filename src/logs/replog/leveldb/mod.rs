//! Reads LevelDB files from bytes: write-ahead logs, manifests and tables, and what LevelDB would show of them.
//!
//! Mesos uses three library versions: 1.4 up to Mesos 1.2, 1.19 since 1.3, and 1.23 in Linux distributions.
//! [`Profile`] selects one. Checksums are checked here, although Mesos does not check them: a wrong one becomes
//! a finding, but the data still counts as visible. `encode` writes new logs.

mod bytes;
mod db;
mod encode;
mod manifest;
mod merge;
mod recall;
mod table;
mod tables;
mod wal;
mod window;

pub(crate) use bytes::Cursor;
pub use db::Profile;
pub(crate) use db::{Db, FileKind, Stored, ValuePlace, is_kind, open, parse_name};
pub(crate) use encode::{Entries, batch, log_record, manifest, table};
pub(crate) use manifest::TableMeta;

pub(crate) use recall::Recall;
pub use table::crc_masked;

#[cfg(test)]
mod tests;
