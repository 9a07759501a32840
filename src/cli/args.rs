//! The command line.

use std::{error::Error, path::PathBuf, process::ExitCode};

use anyhow::Result;
use clap::{FromArgMatches as _, Parser, Subcommand};

use super::{
    brief, completions, help, journal, lint, man, manual, new, plan, practice, report, resume, run,
    runbooks, schema, sessions, settle, start,
};
use crate::{
    aurora_commands::{cluster, log},
    backup_args, discover, doctor, drills,
    systems::{AnyBackupCommand, DISCOVERIES, DOCTORS, DRILLS},
};
use actions::{ensemble::EnsembleError, wait_message::enable_wait_messages};
use aurora_kinds::client::ClientError;
use driver::{
    appearance,
    exit::{Exit, ExitError},
    headless::ANSWERS_HELP,
    plain::terminal as plain,
};
use engine::journal::JournalError;
use runbook::{Mode, Problems};

pub use runbook::shipped::DEFAULT_RUNBOOK;

/// Recover Apache Aurora schedulers and etcd clusters, step by step.
#[derive(Parser)]
#[command(name = "firstlight", version, after_help = after_help())]
pub struct Cli {
    /// Ask line by line instead of on the whole screen: for screen readers, serial consoles and slow connections.
    #[arg(long, global = true)]
    plain: bool,
    /// Your team's own steps, instead of those that the inventory names, or `none`.
    #[arg(long, global = true, value_name = "FILE")]
    team_steps: Option<std::path::PathBuf>,
    #[command(subcommand)]
    command: Option<Command>,
}

// In the order in which the help lists them: see `help::GROUPS`.
#[derive(Subcommand)]
enum Command {
    /// Recover a cluster in the wizard, which diagnoses first.
    Start(start::StartArgs),
    /// Continue an unfinished session.
    Resume(resume::ResumeArgs),
    /// Practise a recovery on a small broken cluster.
    #[command(after_help = practice::OWN_SYSTEM_HELP)]
    Practice {
        #[command(flatten)]
        args: practice::PracticeArgs,
        #[command(subcommand)]
        command: Option<practice::PracticeCommand>,
    },
    /// Find and repair a hidden fault on a practice cluster.
    Drill(drills::DrillArgs),
    /// List your drills, or print the debrief of one.
    Drills {
        /// The drill's session: its id, the beginning or end of it, or `last` for the newest drill.
        id: Option<String>,
        /// The format of the list.
        #[arg(long, value_enum, default_value = "table", conflicts_with = "id")]
        format: drills::DrillListFormat,
        /// With an id: show the fault, even if the drill is not finished.
        #[arg(long, requires = "id")]
        reveal: bool,
    },
    /// Print the whole procedure, with every command for every host.
    Plan(plan::PlanArgs),
    /// Recover without a terminal, with an answers file.
    #[command(after_help = ANSWERS_HELP)]
    Run(run::RunArgs),
    /// Confirm that an excluded host has been repaired.
    #[command(visible_alias = "repaired")]
    Settle(settle::SettleArgs),
    /// Find a cluster's hosts and write its inventory.
    Discover(crate::systems::DiscoverCommand),
    /// Check a cluster's health and whether it could be restored.
    Doctor {
        /// The cluster's name, or the path of its inventory.
        cluster: String,
        /// Print JSON; `firstlight schema doctor` prints its schema.
        #[arg(long)]
        json: bool,
        /// Also write the results to this file for Prometheus. Its name must end in `.prom`.
        #[arg(long, value_name = "FILE", value_parser = doctor::metrics_file)]
        metrics: Option<PathBuf>,
    },
    /// Show a cluster's leader, address and version.
    Cluster {
        /// Its name in an inventory or in `clusters.json`, or the path of its inventory.
        name: String,
    },
    /// Check backups: is one safe, and which tasks would it kill?
    #[command(after_help = backup_args::after_help())]
    Backup {
        /// The command for backups.
        #[command(subcommand)]
        command: AnyBackupCommand,
    },
    /// Check the replicated log, and read the schedulers' log files.
    #[command(after_help = log::after_help())]
    Log {
        /// The command for logs.
        #[command(subcommand)]
        command: log::LogCommand,
    },
    /// List your sessions, or show who is working on a cluster.
    Sessions(sessions::SessionsArgs),
    /// Print a session's short status for the incident channel.
    #[command(visible_alias = "status")]
    Brief {
        /// The session's id, the beginning or end of it, or `last`. Without it, the newest unfinished session, or else
        /// the last one.
        id: Option<String>,
    },
    /// Print a session's record, beginning with a post-mortem page.
    Report(report::ReportArgs),
    /// Check or print a session's journal.
    Journal {
        /// The command for journals.
        #[command(subcommand)]
        command: journal::JournalCommand,
    },
    /// List the runbooks, or print one as a single file.
    Runbooks {
        /// The name or the path of a runbook. It is printed with its included files and its scripts.
        name: Option<String>,
    },
    /// Create a runbook to fill in, or from a Markdown page.
    New(new::NewArgs),
    /// Check runbooks for errors and unsafe steps.
    Lint {
        /// Names of runbooks, files, or directories of practice systems.
        #[arg(required = true)]
        files: Vec<String>,
    },
    /// Print the JSON Schema of a file or of JSON output.
    Schema {
        /// The kind of file that the schema describes.
        #[arg(default_value = "runbook", value_parser = schema::names())]
        of: String,
    },
    /// Print the manual, or search it for a word.
    Manual {
        /// The name of a page, or a word to search for. Without it, the pages are listed.
        #[arg(value_name = "PAGE|WORD", value_parser = manual::TopicParser)]
        topic: Option<String>,
        /// Print only this section of the page, such as `dead-host` of `problems`.
        section: Option<String>,
    },
    /// Print completions for your shell.
    Completions {
        /// The shell.
        shell: clap_complete::Shell,
    },
    /// Write man pages into a directory.
    Man {
        /// The directory, such as ~/.local/share/man/man1.
        dir: PathBuf,
    },
}

fn after_help() -> String {
    format!(
        "{}\n\nExit codes: `firstlight manual reference exit-codes`",
        appearance::ENV_HELP.trim()
    )
}

pub fn parse_mode(text: &str) -> Result<Mode, &'static str> {
    match text {
        "recovery" => Ok(Mode::Recovery),
        "training" => Ok(Mode::Training),
        _ => Err("the mode is recovery or training"),
    }
}

/// Runs the program and returns its exit code.
pub fn main() -> ExitCode {
    let code = match parse() {
        Ok(cli) => dispatch(cli).unwrap_or_else(|error| {
            tell!("firstlight: {error:#}");
            exit_for_error(&error).code()
        }),
        Err(error) => print_usage(&error).code(),
    };
    code.into()
}

fn parse() -> Result<Cli, clap::Error> {
    let args: Vec<_> = std::env::args_os().collect();
    let mut command = help::command();
    if args.get(1).is_some_and(|first| first == "-h") {
        command = command.override_help(help::short());
    }
    let matches = command
        .try_get_matches_from(&args)
        .map_err(|error| help::with_hint(error, &args))?;
    Cli::from_arg_matches(&matches)
}

fn dispatch(cli: Cli) -> Result<u8> {
    plain::set_requested(cli.plain);
    driver::team_steps::request(cli.team_steps);
    let Some(command) = cli.command else {
        return Ok(start::offer_unfinished()?.code());
    };
    // Other commands have a screen, or report their waits themselves.
    if let Command::Backup { .. } | Command::Cluster { .. } | Command::Discover(_) = command {
        enable_wait_messages(|text| tell!("firstlight: {text}"));
    }
    let mut exit = Exit::Done;
    match command {
        Command::Start(args) => exit = start::run(&args)?,
        Command::Resume(args) => exit = resume::run(&args)?,
        Command::Practice { args, command } => {
            return Ok(practice::run(args, command)?.try_into().unwrap_or(u8::MAX));
        }
        Command::Drill(args) => {
            let system = DRILLS.find_system(&args.system);
            let system = system.map_err(|error| Exit::Usage.error(format!("{error:#}")))?;
            exit = drills::run_drill(&args, &system, &DRILLS)?;
        }
        Command::Drills { id, format, reveal } => {
            drills::run_drills(id.as_deref(), format, reveal, &DRILLS)?;
        }
        Command::Plan(args) => plan::run(&args)?,
        Command::Run(args) => exit = run::run(&args)?,
        Command::Settle(args) => settle::run(args)?,
        Command::Discover(args) => exit = discover::discover(&args.into(), DISCOVERIES)?,
        Command::Doctor {
            cluster,
            json,
            metrics,
        } => exit = doctor::doctor(&cluster, json, metrics.as_deref(), DOCTORS)?,
        Command::Cluster { name } => cluster::run(&name)?,
        Command::Backup { command } => exit = command.run()?,
        Command::Log { command } => exit = log::run(command)?,
        Command::Sessions(args) => sessions::run(&args)?,
        Command::Brief { id } => brief::run(id)?,
        Command::Report(args) => report::run(&args)?,
        Command::Journal { command } => journal::run(command)?,
        Command::Runbooks { name } => runbooks::run(name.as_deref())?,
        Command::New(args) => new::run(&args)?,
        Command::Lint { files } => exit = lint::run(&files)?,
        Command::Schema { of } => schema::run(&of)?,
        Command::Manual { topic, section } => manual::run(topic.as_deref(), section.as_deref())?,
        Command::Completions { shell } => completions::run(shell)?,
        Command::Man { dir } => man::run(&dir)?,
    }
    Ok(exit.code())
}

/// Prints what clap returns instead of options: a usage error, or the help or version that was asked for.
pub fn print_usage(error: &clap::Error) -> Exit {
    drop(error.print());
    if error.use_stderr() {
        Exit::Usage
    } else {
        Exit::Done
    }
}

fn exit_for_error(error: &anyhow::Error) -> Exit {
    if let Some(own) = find_cause::<ExitError>(error) {
        own.exit
    } else if has_cause::<Problems>(error) {
        Exit::BadInput
    } else if has_cause::<ClientError>(error) || has_cause::<EnsembleError>(error) {
        Exit::Unknown
    } else if has_cause::<JournalError>(error)
        || has_cause::<driver::sessions::SessionsError>(error)
    {
        Exit::Journal
    } else if has_cause::<std::io::Error>(error) {
        Exit::BadInput
    } else {
        Exit::Bug
    }
}

fn find_cause<E: Error + 'static>(error: &anyhow::Error) -> Option<&E> {
    error.chain().find_map(|cause| cause.downcast_ref())
}

fn has_cause<E: Error + 'static>(error: &anyhow::Error) -> bool {
    find_cause::<E>(error).is_some()
}
