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
mod host_set;
mod identity;
mod local;
mod local_dir;
mod precondition;
mod processes;
pub mod shell;
pub mod ssh;
mod stop;
pub mod tls;
pub mod transport;

pub use child::{DetachedId, End, Output, Quiet, Ran, Run, STDERR_KEPT_BYTES, mark_programs};
pub use disk::{Attributes, Entry, FileContent, FileKind, Stat, Written, bytes_of, user_name};
pub use exec_stub::{EXEC_STUB, exec_stub};
pub use host::{Answer, Aside, Host, HostError, Replacement, Site, above};
pub use host_set::{Hosts, Login, ReachEvent, Reached};
pub use identity::Identity;
pub use local::LocalHost;
pub use local_dir::Disk;
pub use precondition::{PID_FILE_BYTES_MAX, Precondition};
pub use processes::Proc;
pub use shell::{Claim, OPEN_TO_ALL, is_beside};
pub use ssh::{Person, Trouble};
pub use stop::{Stop, Stopper};
pub use text::clean;

use host::Result;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Locks a value. It stays usable after a panic of another thread.
pub fn lock<T>(value: &Mutex<T>) -> MutexGuard<'_, T> {
    value.lock().unwrap_or_else(PoisonError::into_inner)
}
