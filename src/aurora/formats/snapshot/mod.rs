//! Reads backup files, and decides whether they can be restored.
//!
//! A backup is one bare Snapshot struct in `TBinary`: no envelope, no version, no checksum, no length. A scheduler
//! stages a file with a flipped byte, with bytes after its end, or of a single zero byte without any message, and a
//! commit of the last one empties the cluster. This reader is therefore stricter than the scheduler: the file must be
//! decoded to its last byte, have nothing after that, and have a time, a writer, valid texts and complete tasks.
//!
//! [`walk_from`] reads a stream once and passes on one element after another. A task is shortened to
//! [`TaskBrief`](super::brief::TaskBrief), which borrows from the buffer. [`read_backup_from`] counts and judges the
//! elements. Memory does not grow with the file: it needs a buffer for the largest element, names up to a limit, and
//! 16 bytes for each task id that is compared with the others.
//!
//! It accepts any bytes. It believes a length only as far as bytes arrive, limits depth, elements, names and lists, and
//! accepts a stream in any portions, even one that fails. It reports everything that a limit left out. An unreadable
//! part is unknown, neither good nor bad.
//!
//! Other code opens files, checks names (a `temp_` file is never a backup), calculates digests and compares the age
//! with a clock. The SQL statements of releases 0.13 to 0.18, in which they store hosts, quotas, locks and job
//! updates, are not run.

mod duplicate_ids;
mod elements;
mod loader;
mod log_entry;
mod problems;
mod replica_file;
mod stores;
mod summarize;
mod summary;
mod task;
mod task_counts;
mod task_list;
mod transaction;
mod unpack;
mod unusual_fields;
mod utf8_check;
mod walk;
mod window;

pub use loader::{LoaderCheck, Unloadable, load_failure};
pub use log_entry::{SnapshotEntryInfo, walk_entry_from};
pub use replica_file::{describe_replica_file_by_head, describe_replica_file_by_tail};
pub use stores::{StoreName, UnknownStores};
pub use summarize::{
    read_and_check_backup, read_backup, read_backup_from, read_backup_until_fault,
};
pub use summary::*;
pub use task_list::list_tasks;
pub use transaction::{BriefOp, brief_operations};
pub use unusual_fields::FieldCounts;
pub use walk::{SnapshotInfo, SnapshotSink, WalkError, walk_from};
pub use window::{ELEMENT_BYTES_MAX, STREAM_BYTES_MAX};

use crate::tbinary::{TBinaryError, ThriftReader, encode_struct};
use crate::types::Snapshot;

/// Prefix of the name of a finished backup.
pub const BACKUP_NAME_PREFIX: &str = "scheduler-backup-";
/// Prefix of the name of a file that is still being written, or whose writing failed.
pub const BACKUP_TEMP_PREFIX: &str = "temp_";

/// Decodes a whole snapshot as a scheduler does: bytes after its end are ignored. To judge a file, use
/// [`read_backup`].
pub fn decode_snapshot(bytes: &[u8]) -> Result<Snapshot, TBinaryError> {
    Ok(Snapshot::from_struct(
        ThriftReader::new(bytes).read_struct()?,
    ))
}

/// Encodes a snapshot. The bytes are a backup file.
pub fn encode_snapshot(snapshot: &Snapshot) -> Vec<u8> {
    encode_struct(&snapshot.to_struct())
}
