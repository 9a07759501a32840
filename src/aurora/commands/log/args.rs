//! The subcommands of `log`.

use clap::Subcommand;

use super::{
    dump::{self, DumpArgs},
    init::{self, InitArgs},
    inspect::{self, InspectArgs},
    rebuild::{self, RebuildArgs},
    scan::{self, ScanArgs},
};
use driver::exit::Exit;

/// Subcommands of `log`.
#[derive(Debug, Subcommand)]
pub enum LogCommand {
    /// Check replicas: which ones are good, and what to do. Changes nothing.
    Inspect(InspectArgs),
    /// Print what a replica has at each position. Changes nothing.
    Dump(DumpArgs),
    /// Read the schedulers' log files: who led, and what went wrong.
    Scan(ScanArgs),
    /// Write an empty log into a new directory, as `mesos-log initialize` does.
    Init(InitArgs),
    /// Build one log from all replicas, good and damaged, in a new directory.
    Rebuild(RebuildArgs),
}

/// Returns the exit codes for the help.
pub fn after_help() -> String {
    let codes = [
        (Exit::Done, "healthy; `scan`: nothing is wrong"),
        (Exit::Usage, Exit::Usage.meaning()),
        (
            Exit::BadInput,
            "`init`, `rebuild`: refused; nothing was written",
        ),
        (
            Exit::Failed,
            "`init`, `rebuild`: writing failed; do not use the new log",
        ),
        (
            Exit::Unreadable,
            "a directory or a file is missing or not readable",
        ),
        (
            Exit::Unknown,
            "unknown: too little can be read; `scan`: no known line",
        ),
        (Exit::BadReplica, Exit::BadReplica.meaning()),
        (Exit::Reinitialize, Exit::Reinitialize.meaning()),
        (Exit::Survivor, Exit::Survivor.meaning()),
        (Exit::QuorumIntact, Exit::QuorumIntact.meaning()),
        (Exit::LogHealthy, Exit::LogHealthy.meaning()),
        (Exit::Unhealthy, "`scan`: a scheduler ends at its start"),
    ];
    let lines = codes.map(|(exit, meaning)| format!("  {:>2}  {meaning}\n", exit.code()));
    format!("Exit codes:\n{}", lines.concat())
}

pub fn run(command: LogCommand) -> anyhow::Result<Exit> {
    match command {
        LogCommand::Inspect(args) => inspect::inspect(&args),
        LogCommand::Dump(args) => dump::dump(&args),
        LogCommand::Scan(args) => scan::scan(&args),
        LogCommand::Init(args) => init::init(&args),
        LogCommand::Rebuild(args) => rebuild::run(&args),
    }
}
