//! `backup`: reads backups: contents, safety, differences, and the effect of a restore. One file for each command.
//!
//! These commands change no file. [`aurora::snapshot`] and [`backups`] understand the files; this module has the
//! options and the output.

mod diff;
mod impact;
mod inspect;
mod layout;
mod list;
mod open;
mod replay;
mod verdict;
mod verify;

use crate::backup_args::BackupCommand;
use driver::exit::Exit;

pub use impact::ImpactArgs;
pub use replay::ReplayArgs;

pub fn run(command: &BackupCommand) -> anyhow::Result<Exit> {
    match command {
        BackupCommand::List {
            places,
            cluster,
            json,
            interval,
        } => list::list(places, cluster.as_deref(), *interval, *json),
        BackupCommand::Inspect { file, json, all } => inspect::inspect(file, *json, *all),
        BackupCommand::Diff {
            before,
            after,
            json,
            all,
        } => diff::compare(before, after, *json, *all),
        BackupCommand::Verify { file } => verify::verify(file),
        BackupCommand::Impact(args) => impact::impact(args),
        BackupCommand::Replay(args) => replay::replay(args),
    }
}
