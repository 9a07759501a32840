//! A mount point cannot be renamed, so its contents move to a directory inside it: see `scripts/mount-point.sh`.

use crate::{host_dir::ASIDE_INFIX, parent_dir};

/// The directory where a file system check saves what it found.
pub const LOST_AND_FOUND: &str = "lost+found";

/// Returns whether a name in a directory does not belong to its content: it was moved away there, or belongs to
/// the file system.
pub fn is_aside_or_lost_found(name: &str) -> bool {
    name == LOST_AND_FOUND || name.contains(ASIDE_INFIX)
}

/// Returns whether a path is directly inside a directory, which then cannot be renamed to it.
pub(super) fn is_direct_child(path: &str, directory: &str) -> bool {
    parent_dir(path) == directory.trim_end_matches('/')
}
