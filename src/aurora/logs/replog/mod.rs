//! Mesos's replicated log as Aurora uses it: reads replicas without changing them, and judges what to do.
//!
//! Everything here is a pure function over the bytes of a [`Source`]. [`inspect`] finds out what a real replica would
//! load from a directory, and what it would lose silently; [`Reading`] combines all that replicas still have;
//! [`content`] reads Aurora's entries; [`verdict`] judges
//! several replicas, the quorum and the engineer's answers. Any input is safe: lengths are checked before memory is
//! allocated, and every list is limited. No code here opens files, takes locks or changes anything.

mod compare;
pub mod content;
mod digest;
mod directory_info;
mod entry;
mod finding;
mod first_position;
pub mod from_backup;
mod inspect;
mod leveldb;
mod loader;
mod positions;
mod readable;
mod reading;
mod rebuild;
mod record;
mod scheduler_state;
mod stale;
mod task_index;
pub mod verdict;
mod writer;

pub use compare::{ComparedReplica, ReplicaComparison, ReplicaGroup, RestartOutcome, compare};
pub use directory_info::{Account, DirEntryInfo, DirEntryKind, DirectoryInfo, LockStatus};
pub use finding::{FindingSeverity, LogFinding};
pub use first_position::{FirstPosition, FirstPositionError, OldEnds};
pub use inspect::{
    LOST_AND_FOUND, MesosView, NOT_A_LOG, ReplicaInspection, ReplicaSummary, inspect, inspect_as,
};
pub use leveldb::{LevelDbVersion, crc_masked, is_database_file};
pub use positions::{
    PositionSpan, count_positions, describe_spans, describe_with_count, spans_of, subtract,
};
pub use readable::{Losses, ReadError, ReplicaCopy, ReplicaSource};
pub use reading::{HistorySummary, Reading};
pub use rebuild::{
    Contribution, RebuildError, RebuildOutput, RebuildReport, rebuild, rebuild_and_verify,
};
pub use record::{
    ActionKind, LogAction, METADATA_KEY, MesosRecord, RecordKey, VotingStatus, decode_record,
    encode_action, encode_key, encode_metadata, parse_key,
};
pub use task_index::TaskIndex;
pub use text::directory::{DirError, DirSource, FileEntry, MemoryDir};
pub use writer::{
    DbValues, DbWriter, FileChanges, LogBuilder, NewFile, files_beginning_at, files_with_wal,
    initialized_files,
};

/// Returns how many replicas belong to a quorum size: Mesos expects a group in which the quorum is the smallest
/// majority.
pub const fn group_size(quorum: usize) -> usize {
    quorum.saturating_mul(2).saturating_sub(1)
}
