//! The command line.

use std::{path::PathBuf, process::ExitCode};

use clap::{FromArgMatches as _, Parser, Subcommand};

use super::{
    backup::{self, BackupCommand},
    cluster_sessions, completions,
    discover::{self, DiscoverArgs},
    doctor,
    drills::{self, DrillArgs},
    files::{self, PlanAs, SchemaOf},
    headless::{self, RunOptions},
    help,
    log::{self, LogCommand},
    manual::{self, Topic, TopicParser},
    output::{print, print_exact},
    own_runbooks, pasted,
    practice::{self, PracticeArgs, PracticeCommand},
    practice_session::{self, Walk},
    practice_system,
    resume_from::From,
    sessions::{self, SessionsError},
    settle, start, unused_options,
};
use crate::{exit::Exit, headless::ANSWERS_HELP};
use actions::client::{ClientError, EnsembleError};
use engine::journal::JournalError;
use runbook::{Mode, Problems};

/// The runbook that `start` and `plan` use if none is named.
const DEFAULT_RUNBOOK: &str = "aurora-restore-from-backup";

/// Recover Apache Aurora schedulers and etcd clusters, step by step.
#[derive(Debug, Parser)]
#[command(name = "firstlight", version, after_help = after_help())]
pub struct Cli {
    /// Ask line by line instead of on the whole screen: for screen readers, serial consoles and slow connections.
    #[arg(long, global = true)]
    plain: bool,
    #[command(subcommand)]
    command: Option<Command>,
}

// In the order in which the help lists them: see `help::GROUPS`.
#[derive(Debug, Subcommand)]
enum Command {
    /// Recover a cluster in the wizard, which diagnoses first.
    Start {
        /// The name of a runbook (`firstlight runbooks` lists them), or a file.
        #[arg(default_value = DEFAULT_RUNBOOK)]
        runbook: String,
        /// The cluster's name, or the path of its inventory.
        #[arg(long)]
        cluster: String,
        /// `recovery`, or `training` on a healthy cluster.
        #[arg(long, default_value = "recovery", value_parser = headless::parse_mode)]
        mode: Mode,
    },
    /// Continue an unfinished session.
    Resume {
        /// The session's id, the beginning or end of it, or `last` for the newest unfinished one. Without it, you
        /// choose from a list.
        id: Option<String>,
        /// Continue with a corrected inventory: the cluster's name, or a path.
        #[arg(long, value_name = "FILE", conflicts_with = "from")]
        inventory: Option<String>,
        /// Continue without a terminal, with this answers file.
        #[arg(long)]
        answers: Option<PathBuf>,
        /// With --answers: print events as lines of JSON.
        #[arg(long)]
        json: bool,
        /// Take over a session whose machine is lost. Name a host of its cluster: its name in an inventory, or an ssh
        /// destination.
        #[arg(long, value_name = "HOST", conflicts_with = "id")]
        from: Option<String>,
        /// With --from: the cluster's name, or the path of its inventory, if the host alone does not tell which one.
        #[arg(long, requires = "from")]
        cluster: Option<String>,
        /// With --from: why you take over, for the record.
        #[arg(long, visible_alias = "reason", value_name = "TEXT", requires = "from")]
        because: Option<String>,
    },
    /// Practise a recovery on a small broken cluster.
    #[command(after_help = practice::OWN_HELP)]
    Practice {
        #[command(flatten)]
        args: PracticeArgs,
        #[command(subcommand)]
        command: Option<PracticeCommand>,
    },
    /// Find and repair a hidden fault on a practice cluster.
    Drill(DrillArgs),
    /// List your drills, or print the debrief of one.
    Drills {
        /// The drill's session: its id, the beginning or end of it, or `last` for the newest drill.
        id: Option<String>,
        /// The format of the list.
        #[arg(long, value_enum, default_value = "table", conflicts_with = "id")]
        format: drills::Format,
        /// With an id: show the fault, even if the drill is not finished.
        #[arg(long, requires = "id")]
        reveal: bool,
    },
    /// Print the whole procedure, with every command for every host.
    Plan {
        /// The name of a runbook (`firstlight runbooks` lists them), or a file.
        #[arg(default_value = DEFAULT_RUNBOOK)]
        runbook: String,
        /// The cluster's name, or the path of its inventory.
        #[arg(long)]
        cluster: Option<String>,
        /// `recovery` or `training`.
        #[arg(long, value_parser = headless::parse_mode)]
        mode: Option<Mode>,
        /// Print Markdown.
        #[arg(long, conflicts_with = "digest")]
        markdown: bool,
        /// Print only the plan's digest, which an answers file must contain.
        #[arg(long)]
        digest: bool,
        /// Print an answers file for `firstlight run`, to fill in. It lists every id and its meaning, and is valid for
        /// this plan only.
        #[arg(long, requires_all = ["cluster", "mode"], conflicts_with_all = ["markdown", "digest"])]
        answers: bool,
    },
    /// Recover without a terminal, with an answers file.
    #[command(after_help = ANSWERS_HELP)]
    Run {
        /// The name of a runbook (`firstlight runbooks` lists them), or a file.
        runbook: String,
        /// The cluster's name, or the path of its inventory.
        #[arg(long)]
        cluster: String,
        /// The answers file. Its form is described below.
        #[arg(long)]
        answers: PathBuf,
        /// Print events as lines of JSON.
        #[arg(long)]
        json: bool,
        /// Predict every action, and change nothing.
        #[arg(long)]
        dry_run: bool,
        /// Start although an unfinished session of yours left changes on the cluster. This session then takes the
        /// changed state for the original.
        #[arg(long, visible_alias = "ignore-unfinished")]
        beside: bool,
    },
    /// Confirm that an excluded host has been repaired.
    #[command(visible_alias = "repaired")]
    Settle {
        /// The host.
        host: String,
        /// The session. Without it, the newest one that still has something to repair on this host.
        #[arg(long, value_name = "ID")]
        session: Option<String>,
        /// The host never returns: there is nothing to repair or to check.
        #[arg(long)]
        gone: bool,
        /// Your repair, for the record.
        #[arg(long, visible_alias = "reason", value_name = "HOW")]
        because: String,
    },
    /// Find a cluster's hosts and write its inventory.
    Discover(DiscoverArgs),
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
    #[command(after_help = backup::after_help())]
    Backup {
        /// The command for backups.
        #[command(subcommand)]
        command: BackupCommand,
    },
    /// Check the replicated log, and read the schedulers' log files.
    #[command(after_help = log::after_help())]
    Log {
        /// The command for logs.
        #[command(subcommand)]
        command: LogCommand,
    },
    /// List your sessions, or show who is working on a cluster.
    Sessions {
        /// Print JSON.
        #[arg(long)]
        json: bool,
        /// Ask the hosts of this cluster which session is at work, even if somebody else started it. A name, or the
        /// path of an inventory.
        #[arg(long)]
        cluster: Option<String>,
        /// With --cluster: remove the lock of a session that is over or has changed nothing. Its record is kept on this
        /// machine.
        #[arg(
            long,
            visible_alias = "unlock",
            value_name = "ID",
            requires = "cluster",
            conflicts_with = "json"
        )]
        unmark: Option<String>,
        /// With --unmark: why nobody will continue the session. Needed if its hosts do not know that it is over.
        #[arg(
            long,
            visible_alias = "reason",
            value_name = "TEXT",
            requires = "unmark"
        )]
        because: Option<String>,
    },
    /// Print a session's short status for the incident channel.
    #[command(visible_alias = "status")]
    Brief {
        /// The session's id, the beginning or end of it, or `last`. Without it, the newest unfinished session, or else
        /// the last one.
        id: Option<String>,
    },
    /// Print a session's record, beginning with a post-mortem page.
    Report {
        /// The session's id, the beginning or end of it, or `last`.
        #[arg(default_value = "last")]
        id: String,
        /// Print JSON instead of Markdown.
        #[arg(long)]
        json: bool,
        /// Print one self-contained HTML file with more detail: `firstlight report --html > report.html`.
        #[arg(long, conflicts_with = "json")]
        html: bool,
    },
    /// Check or print a session's journal.
    Journal {
        /// The command for journals.
        #[command(subcommand)]
        command: JournalCommand,
    },
    /// List the runbooks: shipped, your own and your team's.
    Runbooks,
    /// Create a runbook to fill in, with explanations.
    New {
        /// Its name.
        name: String,
        /// Create a file with surprises for a drill instead. Its name is then a path, such as monday.yaml.
        #[arg(long)]
        drill: bool,
        /// Create a practice system instead, to rehearse your own procedure. Its name is then a directory.
        #[arg(long, conflicts_with = "drill")]
        practice: bool,
    },
    /// Check runbooks for errors and unsafe steps.
    Lint {
        /// Names of runbooks, files, or directories of practice systems.
        #[arg(required = true)]
        files: Vec<String>,
    },
    /// Print the JSON Schema of a file or of JSON output.
    Schema {
        /// The kind of file that the schema describes.
        #[arg(default_value = "runbook")]
        of: SchemaOf,
    },
    /// Print the manual, or search it for a word.
    Manual {
        /// The name of a page, or a word to search for. Without it, the pages are listed.
        #[arg(value_name = "PAGE|WORD", value_parser = TopicParser)]
        topic: Option<Topic>,
    },
    /// Print completions for your shell.
    Completions {
        /// The shell.
        shell: clap_complete::Shell,
    },
    /// Write man pages into a directory.
    Man {
        /// The directory, such as ~/.local/share/man/man1.
        dir: std::path::PathBuf,
    },
}

#[derive(Debug, Subcommand)]
enum JournalCommand {
    /// Check every record, its checksum and the chain of hashes.
    Verify {
        /// The session's id, the beginning or end of it, or `last`.
        #[arg(default_value = "last")]
        id: String,
    },
    /// Print the records in words.
    Show {
        /// The session's id, the beginning or end of it, or `last`.
        #[arg(default_value = "last")]
        id: String,
        /// Print complete records as JSON.
        #[arg(long)]
        json: bool,
    },
}

fn after_help() -> String {
    format!(
        "Exit codes:\n{}\n{}",
        Exit::table(),
        super::appearance::VARIABLES
    )
}

/// Runs the program and returns its exit code.
pub fn main() -> ExitCode {
    let parsed = help::command().try_get_matches_from(pasted::arguments());
    let cli = match parsed.and_then(|matches| {
        Ok((
            Cli::from_arg_matches(&matches)?,
            unused_options::warnings(&matches),
        ))
    }) {
        Ok((cli, warnings)) => {
            warnings
                .iter()
                .for_each(|warning| tell!("firstlight: {warning}"));
            cli
        }
        Err(error) => {
            return ExitCode::from(print_usage(&error).code());
        }
    };
    super::plain::ask_for(cli.plain);
    let looks_up_hosts = matches!(
        cli.command,
        Some(
            Command::Start { .. }
                | Command::Resume { .. }
                | Command::Run { .. }
                | Command::Doctor { .. }
                | Command::Discover(_)
        )
    );
    if looks_up_hosts {
        super::static_binary::warn();
    }
    // Other commands have a screen, or say themselves what they wait for.
    if matches!(
        cli.command,
        Some(Command::Backup { .. } | Command::Cluster { .. } | Command::Discover(_))
    ) {
        actions::client::tell_waits(|text| tell!("firstlight: {text}"));
    }
    match dispatch(cli.command) {
        Ok(code) => ExitCode::from(code),
        Err(error) => {
            tell!("firstlight: {error:#}");
            ExitCode::from(exit_of(&error).code())
        }
    }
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

/// An error with its own exit code.
#[derive(Debug, thiserror::Error)]
#[error("{why}")]
pub struct EndsWith {
    /// The exit code.
    pub exit: Exit,
    /// The problem, and what to do next.
    pub why: String,
}

impl EndsWith {
    pub fn new(exit: Exit, why: impl Into<String>) -> Self {
        Self {
            exit,
            why: why.into(),
        }
    }
}

/// An error in a file or a value that the user gave.
pub fn bad_input(why: impl Into<String>) -> anyhow::Error {
    EndsWith::new(Exit::BadInput, why).into()
}

fn exit_of(error: &anyhow::Error) -> Exit {
    if let Some(ends) = error
        .chain()
        .find_map(|cause| cause.downcast_ref::<EndsWith>())
    {
        ends.exit
    } else if error.chain().any(<dyn std::error::Error>::is::<Problems>) {
        Exit::BadInput
    } else if error
        .chain()
        .any(|cause| cause.is::<ClientError>() || cause.is::<EnsembleError>())
    {
        Exit::NotKnown
    } else if error
        .chain()
        .any(|cause| cause.is::<JournalError>() || cause.is::<SessionsError>())
    {
        Exit::Journal
    } else if error
        .chain()
        .any(<dyn std::error::Error>::is::<std::io::Error>)
    {
        Exit::BadInput
    } else {
        Exit::Defect
    }
}

#[expect(clippy::too_many_lines, reason = "one arm for each command")]
fn dispatch(command: Option<Command>) -> anyhow::Result<u8> {
    let exit = match command {
        None => start::offer_unfinished()?,
        Some(Command::Practice {
            args,
            command: Some(command),
        }) => {
            return Ok(u8::try_from(practice::run(command.after(&args)?)?).unwrap_or(u8::MAX));
        }
        Some(Command::Practice {
            args: PracticeArgs { list: true, .. },
            ..
        }) => {
            return Ok(u8::try_from(practice::print_list()?).unwrap_or(u8::MAX));
        }
        Some(Command::Practice {
            args:
                PracticeArgs {
                    headless,
                    json,
                    fresh,
                    cluster,
                    ..
                },
            ..
        }) => {
            let walk = if headless {
                Walk::Headless { json }
            } else {
                Walk::AsThereIs
            };
            practice_session::practice(&cluster, walk, fresh)?
        }
        Some(Command::Drill(args)) => drills::drill(&args)?,
        Some(Command::Drills { id, format, reveal }) => {
            drills::drills(id.as_deref(), format, reveal)?
        }
        Some(Command::Start {
            runbook,
            cluster,
            mode,
        }) => start::start(&runbook, &cluster, mode)?,
        Some(Command::Resume {
            from: Some(host),
            cluster,
            because,
            answers,
            json,
            ..
        }) => {
            let from = From {
                host: &host,
                cluster: cluster.as_deref(),
                because: because.as_deref(),
            };
            match answers {
                Some(answers) => headless::resume_from(&from, &answers, json)?,
                None => start::resume_from(&from)?,
            }
        }
        Some(Command::Resume {
            id,
            inventory,
            answers: Some(answers),
            json,
            ..
        }) => headless::resume(
            id.as_deref().unwrap_or("last"),
            inventory.as_deref(),
            &answers,
            json,
        )?,
        Some(Command::Resume {
            id,
            inventory,
            answers: None,
            ..
        }) => start::resume(id.as_deref(), inventory.as_deref())?,
        Some(Command::Run {
            runbook,
            cluster,
            answers,
            json,
            dry_run,
            beside,
        }) => {
            let asked = RunOptions {
                runbook: &runbook,
                cluster: &cluster,
                answers: &answers,
                json,
                beside,
            };
            if dry_run {
                headless::dry_run(&asked)?
            } else {
                headless::run(&asked)?
            }
        }
        Some(Command::Plan {
            runbook,
            cluster: Some(cluster),
            mode: Some(mode),
            answers: true,
            ..
        }) => {
            print(&headless::print_form(&runbook, &cluster, mode)?)?;
            Exit::Done
        }
        Some(Command::Plan {
            runbook,
            cluster,
            mode,
            markdown,
            digest,
            ..
        }) => {
            let how = match (markdown, digest) {
                (true, _) => PlanAs::Markdown,
                (false, true) => PlanAs::Digest,
                (false, false) => PlanAs::Text,
            };
            print(&files::print_plan(&runbook, cluster.as_deref(), mode, how)?)?;
            Exit::Done
        }
        Some(Command::Cluster { name }) => {
            print(&super::cluster::cluster(&name)?)?;
            Exit::Done
        }
        Some(Command::Settle {
            host,
            session,
            gone,
            because,
        }) => settle::settle(
            &super::locate::sessions()?,
            &host,
            session.as_deref(),
            gone,
            &because,
        )?,
        Some(Command::Doctor {
            cluster,
            json,
            metrics,
        }) => doctor::doctor(&cluster, json, metrics.as_deref())?,
        Some(Command::Discover(args)) => discover::discover(&args)?,
        Some(Command::Backup { command }) => backup::run(command)?,
        Some(Command::Log { command }) => log::run(command)?,
        Some(Command::Lint { files: names }) => {
            let (text, exit) = files::lint(&names)?;
            print(&text)?;
            exit
        }
        Some(
            command @ (Command::Schema { .. }
            | Command::Completions { .. }
            | Command::Man { .. }
            | Command::Manual { .. }
            | Command::Runbooks
            | Command::New { .. }),
        ) => reference(command)?,
        Some(command) => records(command)?,
    };
    Ok(exit.code())
}

/// Runs the commands that need no session and no cluster.
fn reference(command: Command) -> anyhow::Result<Exit> {
    match command {
        Command::Schema { of } => print_exact(&files::schema(of))?,
        Command::Completions { shell } => {
            print_exact(&String::from_utf8_lossy(&completions::completions(shell)))?;
        }
        Command::Man { dir } => completions::man_pages(&dir)?,
        Command::Manual { topic } => {
            let why = "no page of the manual contains this; `firstlight manual` lists the pages"
                .to_owned();
            print(&manual::manual(topic.as_ref()).ok_or(EndsWith::new(Exit::Usage, why))?)?;
        }
        Command::Runbooks => print(&own_runbooks::list())?,
        Command::New {
            name, drill: true, ..
        } => drills::new_surprises(&name)?,
        Command::New {
            name,
            practice: true,
            ..
        } => practice_system::new(&name)?,
        Command::New { name, .. } => own_runbooks::new(&name)?,
        _ => {}
    }
    Ok(Exit::Done)
}

fn records(command: Command) -> anyhow::Result<Exit> {
    let sessions = super::locate::sessions()?;
    let root = sessions.root();
    let for_programs = matches!(
        command,
        Command::Sessions { json: true, .. }
            | Command::Report { json: true, .. }
            | Command::Report { html: true, .. }
    );
    let text = match command {
        Command::Sessions {
            cluster: Some(cluster),
            unmark: Some(id),
            because,
            ..
        } => cluster_sessions::unmark(&sessions, &cluster, &id, because.as_deref())?,
        Command::Sessions {
            cluster: Some(cluster),
            json,
            ..
        } => cluster_sessions::at_work(&sessions, &cluster, json)?,
        Command::Sessions { json, .. } => sessions::sessions(root, json)?,
        Command::Journal {
            command: JournalCommand::Verify { id },
        } => sessions::journal_verify(root, &id)?,
        Command::Journal {
            command: JournalCommand::Show { id, json },
        } => sessions::journal_show(root, &id, json)?,
        Command::Brief { id } => sessions::brief(root, id.as_deref())?,
        Command::Report { id, json: true, .. } => sessions::report_json(root, &id)?,
        Command::Report { id, html: true, .. } => sessions::report_html(root, &id)?,
        Command::Report { id, .. } => sessions::report(root, &id)?,
        _ => String::new(),
    };
    if for_programs {
        print_exact(&text)?;
    } else {
        print(&text)?;
    }
    Ok(Exit::Done)
}
