//! JSON Schemas of what the `backup` commands print.

use schemars::{Schema, schema_for};

use super::{BackupDiff, BackupList, BackupReport};

/// Returns the schema of `backup inspect --json`.
pub fn report_schema() -> Schema {
    schema_for!(BackupReport)
}

/// Returns the schema of `backup list --json`.
pub fn list_schema() -> Schema {
    schema_for!(BackupList)
}

/// Returns the schema of `backup diff --json`.
pub fn diff_schema() -> Schema {
    schema_for!(BackupDiff)
}
