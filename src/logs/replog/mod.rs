//! Mesos's replicated log as Aurora uses it: reads replicas without changing them, and judges what to do.
//!
//! Everything here is a pure function over the bytes of a [`Source`]. [`inspect`] finds out what a real replica would
//! load from a directory, and what it would lose silently; [`content`] reads Aurora's entries; [`verdict`] judges
//! several replicas, the quorum and the engineer's answers. Any input is safe: lengths are checked before memory is
//! allocated, and every list is limited. No code here opens files, takes locks or changes anything.

mod compare;
pub mod content;
mod digest;
mod directory_info;
mod entry;
mod finding;
mod first_position;
mod inspect;
mod leveldb;
mod loader;
mod positions;
mod rebuild;
mod record;
mod scheduler_state;
mod stale;
mod task_index;
pub mod verdict;
mod writer;

pub use compare::{ComparedReplica, Comparison, ReplicaGroup, Restart, compare};
pub use directory_info::{Account, FileFacts, FileSort, Lock, Surroundings};
pub use finding::{Finding, Severity};
pub use first_position::{Begin, BeginError, OldEnds};
pub use inspect::{Inspection, LOST, MesosView, NOT_A_LOG, Summary, inspect, inspect_as};
pub use leveldb::{Profile, crc_masked};
pub use positions::{Span, count, describe, positions, spans_of, subtract};
pub use rebuild::{Part, RebuildError, RebuildReport, Rebuilt, readable_files, rebuild, recover};
pub use record::{
    Action, ActionKind, Key, METADATA_KEY, Record, Status, decode, encode_action, encode_metadata,
    key, key_of,
};
pub use task_index::HeldTasks;
pub use text::directory::{FileEntry, Files, Source, SourceError};
pub use writer::{Changes, NewFile, Values, Writer, begun_files, files_around, initialized_files};

/// Returns how many replicas belong to a quorum size: Mesos expects a group in which the quorum is the smallest
/// majority.
pub const fn group_size(quorum: usize) -> usize {
    quorum.saturating_mul(2).saturating_sub(1)
}
