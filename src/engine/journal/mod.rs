//! The journal: all events of a session, one per line. Each event is on the disk before anything follows from it.
//!
//! # A session's directory
//!
//! ```text
//! sessions/ID/                0700; every file in it 0600
//!     journal.jsonl           the events
//!     journal.torn-N          an incomplete end of the journal, after an interrupted write
//!     journal.other-N         different records of this session, replaced by those from another machine
//!     lock                    locked by the process that writes the journal, and names it
//!     claim                   the name by which the session's hosts know this driver, once they do
//!     output/aN.log           the output of action N
//!     kept/                   originals of files that the session has replaced
//!     report.md, report.html  the report, updated during the session
//! ```
//!
//! # A record, format [`FORMAT`]
//!
//! One line of JSON without spaces between its members, which always have this order:
//!
//! ```text
//! {"v":1,"seq":7,"at":"2026-03-01T04:05:06.789Z","utc_ms":1772337906789,"mono_ms":4711,"prev":"HASH","event":{…},"crc":"CRC"}
//! ```
//!
//! - `v` is the format. `seq` is the number of the line, counted from 1.
//! - `at` is the same time as `utc_ms` (milliseconds since 1970, UTC). `mono_ms` is the machine's monotonic clock.
//! - `prev` is the SHA-256 of the previous line with its line end, in hex: `sed -n 6p journal.jsonl | sha256sum` prints
//!   the value of line 7. In the first line it is 64 zeros.
//! - `event` is an [`Event`](session::Event).
//! - `crc` is the CRC-32C of every byte of the line before `,"crc":"`, in hex.
//!
//! The checksum finds incomplete records. The chain of hashes finds records that were changed, removed or inserted. The
//! hash of the last line covers the whole journal, and reports contain it.
//!
//! # Errors
//!
//! A process may be killed, a machine may stop and a disk may fill up at any byte: the journal can then be read up to
//! some record. Firstlight moves an incomplete last line to a separate file, and reports that. If there is any other damage,
//! or anything unknown, the whole journal is refused with the place of the problem, because a recovery must not
//! continue with missing records.
//!
//! After an error of the disk, nothing is written again, because a second sync may succeed although the first one has
//! lost data. A disk that reports a sync without doing it is not noticed. The chain of hashes does not protect against
//! a person with the operator's rights, who can write a whole new journal.

mod adopt;
mod disk;
mod error;
mod format;
mod id;
mod links;
mod lock;
mod lost_file;
mod memory;
mod read;
mod store;
mod unfinished;
mod write;

pub use adopt::RemoteSession;
pub use disk::{FileDisk, JournalDisk};
pub use error::{JournalError, LineDamage};
pub use format::{FORMAT, JournalRecord, LINE_BYTES_MAX, LineHash, decode, encode, utc_text};
pub use id::{check_id, session_id};
pub use lock::{JournalHolder, PID_VARIABLE};
pub use lost_file::JournalFile;
pub use memory::{DiskFault, MemoryDisk};
pub use read::{FILE_BYTES_MAX, TornTail, VerifiedJournal, read, verify};
pub use store::{
    SessionDir, SessionHeader, SessionListing, SessionStore, StoredStatus, sessions_root,
};
pub use unfinished::UnfinishedSession;
pub use write::{Journal, JournalHead};
