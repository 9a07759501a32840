//! `backup list`, `inspect`, `verify` and `diff` for snapshots of etcd. They print names of keys, and never a value.

mod diff;
mod inspect;
mod list;
mod open;

use schemars::JsonSchema;
use serde::Serialize;

use crate::backup_args::BackupCommand;
use driver::exit::Exit;

/// The output of `--json`.
#[derive(Serialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "snake_case")]
enum EtcdOutput<'a> {
    /// From `backup inspect`.
    #[serde(rename = "etcd_snapshot")]
    Snapshot(&'a inspect::SnapshotSummary),
    /// From `backup list`.
    #[serde(rename = "etcd_list")]
    List(&'a list::SnapshotList),
    /// From `backup diff`.
    #[serde(rename = "etcd_diff")]
    Diff(&'a diff::SnapshotDiff),
}

pub fn schema() -> schemars::Schema {
    schemars::schema_for!(EtcdOutput<'_>)
}

/// Returns `None` if the command is not about files of etcd.
pub fn run(command: &BackupCommand) -> Option<anyhow::Result<Exit>> {
    match command {
        BackupCommand::List {
            places,
            cluster,
            json,
            ..
        } => list::list(places, cluster.as_deref(), *json),
        BackupCommand::Inspect { file, json, all } => {
            open::is_etcd(file).then(|| inspect::inspect(file, *json, *all))
        }
        BackupCommand::Verify { file, .. } => open::is_etcd(file).then(|| inspect::verify(file)),
        BackupCommand::Diff {
            before,
            after,
            json,
            all,
        } => (open::is_etcd(before) || open::is_etcd(after))
            .then(|| diff::diff(before, after, *json, *all)),
    }
}
