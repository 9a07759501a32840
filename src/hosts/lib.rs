//! Access to hosts through one trait, so that actions do not depend on how a machine is reached.
//!
//! Runs programs without a terminal, and handles files, processes and ports. It knows nothing about services
//! and systems, never retries, and does not decide what a failure means for a step. It handles
//! children that ignore signals, print without end, open the terminal, leave a daemon behind or never end, and
//! files that are huge, disappear or belong to another user.

mod bytes;
mod capture;
mod child;
mod disk;
mod exec_stub;
pub mod file_locks;
mod frame;
pub mod helper;
mod host;
mod host_dir;
mod host_set;
pub mod http;
mod identity;
pub mod known_digests;
mod local;
mod local_dir;
pub mod names;
pub mod network;
mod precondition;
mod processes;
pub mod pty;
pub mod shell;
pub mod ssh;
mod stop;
pub mod tls;
pub mod transport;

pub use child::{
    DetachedId, DiscardOutput, OutputSink, ProgramEnd, Run, RunResult, STDERR_KEPT_BYTES,
    mark_programs,
};
pub use disk::{
    Attributes, FileContent, PathKind, Stat, TreeEntry, WrittenFile, total_file_size, user_name,
};
pub use exec_stub::{EXEC_STUB, exec_stub};
pub use host::{AsidePlan, Host, HostError, PortState, RenameSurvey, Replacement, parent_dir};
pub use host_dir::{HostDir, stat_target, without_final_slash};
pub use host_set::{ConnectEvent, ConnectResult, Hosts, LoginPrompt};
pub use identity::HostIdentity;
pub use local::LocalHost;
pub use local_dir::LocalDirectory;
pub use precondition::{PID_FILE_BYTES_MAX, Precondition};
pub use processes::ProcessInfo;
pub use shell::{LockDir, PARENT_WORLD_WRITABLE, is_aside_or_lost_found};
pub use ssh::{LoginMode, SshErrorKind};
pub use stop::{StopSignal, Stopper};
pub use text::clean;

use host::Result;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Locks a value. It stays usable after a panic of another thread.
pub fn lock<T>(value: &Mutex<T>) -> MutexGuard<'_, T> {
    value.lock().unwrap_or_else(PoisonError::into_inner)
}
