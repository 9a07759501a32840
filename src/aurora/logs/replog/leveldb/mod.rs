//! Reads LevelDB files from bytes: write-ahead logs, manifests and tables, and what LevelDB would show of them.
//!
//! Mesos uses three library versions: 1.4 up to Mesos 1.2, 1.19 since 1.3, and 1.23 in Linux distributions.
//! [`LevelDbVersion`] selects one. Checksums are checked here, although Mesos does not check them: a wrong one becomes
//! a finding, but the data still counts as visible. `encode` writes new logs.

mod bytes;
mod db;
mod encode;
mod manifest;
mod merge;
mod table;
mod table_runs;
mod value_reader;
mod wal;
mod window;

pub(crate) use bytes::ByteCursor;
pub(crate) use db::{DbEntry, DbFileKind, OpenedDb, ValuePlace, is_kind, open, parse_file_name};
pub use db::{LevelDbVersion, is_database_file};
pub(crate) use encode::{Memtable, encode_batch, encode_log_record, encode_manifest, encode_table};
pub(crate) use manifest::TableMeta;

pub use table::crc_masked;
pub(crate) use value_reader::ValueReader;

#[cfg(test)]
mod tests;
