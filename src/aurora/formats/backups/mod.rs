//! Reports about backup files: one file, a list, or a comparison of two.
//!
//! [`crate::snapshot`] reads a snapshot and decides whether it can be restored. This code adds what only the
//! file's name and location show: the time and time zone in the name, unfinished files, and the age. Callers open
//! the files and pass their bytes, their digest and the current time.

mod diff;
mod items;
mod list;
mod name;
mod report;
mod schema;

pub use diff::{BackupDiff, DiffBase, DiffError, OneSidedTasks, diff};
pub use items::ItemKind;
pub use list::{BackupList, ListedBackup, NamedBackup, UnreadLocation};
pub use name::file_name;
pub use report::{
    BackupFileInfo, BackupProblem, BackupProblemCode, BackupReport, BackupVerdict, FileProblemCode,
};
pub use schema::{diff_schema, list_schema, report_schema};
pub use text::words;
