//! The basics of all other packages: texts for people, units, tables, digests, and the bytes of a directory.

mod archive_format;
pub mod clean;
pub mod compose;
pub mod diff;
pub mod digest;
pub mod directory;
mod from_bytes;
pub mod instruction;
pub mod mask;
pub mod phrase;
pub mod secret;
pub mod shell;
pub mod table;
pub mod units;
pub mod words;
mod wrap;

pub use archive_format::{ArchiveFormat, unpacked_bytes_max};
pub use from_bytes::{NotText, from_bytes};
pub use wrap::{break_code, truncate, truncate_start, wrap, wrap_hanging};

/// A check that runs a service's own program gives it this argument. Such a process is not the service.
pub const CHECK_MARK: &str = "-firstlight_end_1";
