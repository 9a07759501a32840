//! `schema`: prints the JSON Schema of a file or of JSON output.

use super::{log, output::print_exact};
use crate::discovery::check_up_schema;
use aurora::{backups, impact};
use runbook::schema::{inventory_schema, runbook_schema, schema_file};

/// The schemas that can be printed.
#[derive(Clone, clap::ValueEnum)]
pub enum SchemaOf {
    /// A runbook.
    Runbook,
    /// An inventory.
    Inventory,
    /// The output of `backup impact --json`.
    Impact,
    /// The output of `backup inspect --json`.
    Backup,
    /// The output of `backup list --json`.
    BackupList,
    /// The output of `backup diff --json`.
    BackupDiff,
    /// The output of `doctor --json`.
    Doctor,
    /// The output of `log inspect --json`.
    Log,
    /// The output of `log scan --json`.
    LogScan,
}

pub fn run(of: SchemaOf) -> anyhow::Result<()> {
    print_exact(&match of {
        SchemaOf::Runbook => schema_file(runbook_schema()),
        SchemaOf::Inventory => schema_file(inventory_schema()),
        SchemaOf::Impact => schema_file(impact::schema()),
        SchemaOf::Backup => schema_file(backups::report_schema().as_value()),
        SchemaOf::BackupList => schema_file(backups::list_schema().as_value()),
        SchemaOf::BackupDiff => schema_file(backups::diff_schema().as_value()),
        SchemaOf::Doctor => schema_file(check_up_schema().as_value()),
        SchemaOf::Log => schema_file(log::schema().as_value()),
        SchemaOf::LogScan => schema_file(log::scan_schema().as_value()),
    })
}
