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
mod to_log;
mod verdict;
mod verify;

use crate::backup_args::BackupCommand;
use driver::exit::Exit;
pub(super) use open::read_until_fault;

pub use impact::ImpactArgs;
pub use replay::ReplayArgs;
pub use to_log::ToLogArgs;

pub fn parse_release(text: &str) -> Result<String, &'static str> {
    aurora::releases::AuroraVersion::parse(text)
        .map(|_| text.to_owned())
        .ok_or("write a release of Aurora, such as 0.22.0")
}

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
        BackupCommand::Verify { file, release } => verify::verify(file, release.as_deref()),
        BackupCommand::ToLog(args) => to_log::run(args),
        BackupCommand::Impact(args) => impact::impact(args),
        BackupCommand::Replay(args) => replay::replay(args),
    }
}
