//! Implements [`super::Host`] for machines without any installed software of ours, with one POSIX script per
//! operation. Those that change the host are the files in `scripts`.
//!
//! If a copy of Firstlight is allowed there, it reads large files on the host, so that they need not be
//! transferred.
//!
//! The scripts need sh and the small programs of coreutils or busybox. If a necessary program is missing, that
//! is an error, never a weaker guarantee. If the connection is lost during a read, the result is unknown;
//! during a change, it is [`super::HostError::ConnectionLost`]. No program is started twice. How a script gets to the
//! machine is up to the transport.

mod archive;
mod copied_dir;
mod detached;
mod detached_output;
mod detached_scripts;
mod exec;
mod files;
mod helper;
mod host;
mod lock_dir;
mod metadata;
mod mount_point;
mod preconditions;
mod process_table;
mod runner;
mod scripts;
mod syntax;

pub use archive::{STAGING_DIR, Tar, staged_path};
pub use host::ShellHost;
pub use lock_dir::{LockDir, PARENT_WORLD_WRITABLE};
pub use mount_point::{LOST_AND_FOUND, is_aside_or_lost_found};
