//! `practice etcd` and `practice DIR`: start a damaged system on this machine, and a session on it.

mod aborts;
mod definition;
mod ports;
mod running;
mod scripts;

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};

use super::{
    PracticeCluster as _, PracticeSetup,
    isolation::same_arguments,
    life_cycle::{
        close_replaced, confirm_resume, mode_for, print_resume_hint, run_new, unfinished_in,
    },
};
use driver::{
    exit::{Exit, bad_input},
    headless::{AnswersFile, run as headless},
    locate,
    output::print,
    page::{TextPage, shell_command},
    plain::terminal as plain,
    run::{Frontend, OpenSession, reopen, run_session},
    write_report,
};
use engine::journal::{SessionListing, SessionStore};

pub(crate) use definition::files;
pub use definition::{
    HEALTHY, PracticeSystem, ShippedScripts, SystemDamage, create_from_template, system_dir,
};
pub use running::RunningSystem;

/// Options of `practice etcd` and `practice DIR`.
#[derive(clap::Args)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each is an option of its own"
)]
pub struct SystemArgs {
    /// List the kinds of damage.
    #[arg(long)]
    list: bool,
    /// The damage; `--list` shows all. Without it, the first one of the list.
    #[arg(long, value_name = "NAME")]
    scenario: Option<String>,
    /// The directory for the running cluster. Without it, one below `$XDG_STATE_HOME/firstlight`.
    #[arg(long)]
    dir: Option<PathBuf>,
    /// Pause before each item of the checklist, and explain it: its reason, its commands, and what it prevents.
    #[arg(long, conflicts_with_all = ["headless", "list", "only"])]
    learn: bool,
    /// Recover without a terminal, with the answers file of the scenario.
    #[arg(long)]
    headless: bool,
    /// With --headless: print events as lines of JSON.
    #[arg(long, requires = "headless")]
    json: bool,
    /// Without a terminal: print every action and check, not only the checklist and the decisions.
    #[arg(long)]
    verbose: bool,
    /// Create a new cluster, even if a session with the old one is unfinished.
    #[arg(long)]
    fresh: bool,
    /// Abort once after each changing step, each time on a fresh copy, and compare what the script `state` prints.
    #[arg(long, conflicts_with_all = ["list", "learn", "json", "verbose", "only"])]
    abort_everywhere: bool,
    /// Let your own scripts and steps reach the network, Docker and all your files. Without it, they are isolated.
    #[arg(long, alias = "allow-requests", conflicts_with = "list")]
    no_isolation: bool,
    /// `up` only starts the cluster, `down` stops it.
    #[arg(value_enum, conflicts_with_all = ["headless", "verbose"])]
    only: Option<SystemCommand>,
}

/// Commands without a session.
#[derive(Clone, Copy, PartialEq, clap::ValueEnum)]
enum SystemCommand {
    /// Start the cluster with its damage, and leave it running.
    Up,
    /// Stop the cluster.
    Down,
}

/// Runs `practice` with a system. `resume` continues an unfinished session with the function that drives it.
pub fn run(
    system: &PracticeSystem,
    args: &SystemArgs,
    setup: &PracticeSetup,
    resume: impl FnOnce(OpenSession, &dyn Fn(OpenSession) -> Result<Exit>) -> Result<Exit>,
) -> Result<Exit> {
    if args.learn {
        driver::run::learn()?;
    }
    if args.list {
        print(&list_damages(&system.damages()?))?;
        return Ok(Exit::Done);
    }
    let dir = match &args.dir {
        Some(dir) => std::path::absolute(dir)?,
        None => system.run_dir("")?,
    };
    if args.only == Some(SystemCommand::Down) {
        RunningSystem::enter(&dir, same_arguments(), &[])?;
        let cluster = setup
            .open(&dir)
            .with_context(|| format!("there is no practice cluster in {}", dir.display()))?;
        cluster.stop()?;
        tell!("stopped: {}", dir.display());
        return Ok(Exit::Done);
    }
    let damage = system.damage(args.scenario.as_deref())?;
    let has_person = !args.headless && !args.abort_everywhere && plain::has_person();
    let needs_answers = !has_person && args.only.is_none();
    let answers = needs_answers
        .then(|| system.answers(&damage.name))
        .transpose()?;
    let sessions = locate::sessions()?;
    if let Some(id) = find_unfinished(&sessions, &dir, args.fresh, setup)? {
        if !has_person || args.only.is_some() {
            return Err(bad_input(format!(
                "session {id} on this practice cluster is not finished. Continue it with `firstlight resume {id}`, or create a \
                 new cluster with --fresh"
            )));
        }
        if confirm_resume(&sessions, &id)? {
            return resume(reopen(&sessions, &id)?, &|session| {
                drive_session(&sessions, session, None, args, setup)
            });
        }
    }
    if !args.no_isolation {
        RunningSystem::isolate(system, &dir)?;
    }
    if args.abort_everywhere {
        return aborts::run(system, &dir, &damage, setup.hooks);
    }
    start_and_run(system, &dir, &damage, &sessions, answers, args, setup)
}

/// Starts the cluster and a session, and stops the cluster at the end.
fn start_and_run(
    system: &PracticeSystem,
    dir: &Path,
    damage: &SystemDamage,
    sessions: &SessionStore,
    answers: Option<AnswersFile>,
    args: &SystemArgs,
    setup: &PracticeSetup,
) -> Result<Exit> {
    let runbook = system.runbook_for(&damage.name)?;
    system.check(&runbook)?;
    tell!(
        "firstlight: starting the practice system {} ({}) on this machine …",
        system.name(),
        damage.name
    );
    let cluster = RunningSystem::create(system, dir, &damage.name)?;
    if args.only == Some(SystemCommand::Up) {
        let inventory = cluster.inventory_path();
        close_replaced(sessions, &inventory)?;
        let system_arg = system.argument();
        let mut words = vec!["firstlight", "practice", &system_arg, "down"];
        let dir = dir.display().to_string();
        if args.dir.is_some() {
            words.extend(["--dir", &dir]);
        }
        tell!(
            "inventory: {}\nStop the cluster with `{}`.",
            inventory.display(),
            shell_command(&words)
        );
        return Ok(Exit::Done);
    }
    run_new(
        sessions,
        &cluster,
        &runbook,
        mode_for(damage.name == HEALTHY),
        |session| drive_session(sessions, session, answers, args, setup),
    )
}

/// The kinds of damage, one per line.
fn list_damages(damages: &[SystemDamage]) -> String {
    let mut page = TextPage::default();
    let width = damages.iter().map(|damage| damage.name.len()).max();
    for damage in damages {
        let name = format!("{:1$}  ", damage.name, width.unwrap_or(0));
        let fault = if damage.name == HEALTHY {
            "Nothing is broken, to practise the whole procedure."
        } else {
            &damage.fault
        };
        page.hanging(&name, fault);
    }
    page.text().to_owned()
}

fn drive_session(
    sessions: &SessionStore,
    session: OpenSession,
    answers: Option<AnswersFile>,
    args: &SystemArgs,
    setup: &PracticeSetup,
) -> Result<Exit> {
    if let Some(answers) = answers {
        let format = driver::headless::EventFormat::of_options(args.json, args.verbose);
        return headless::run_with_answers(sessions, session, answers, format, setup.hooks);
    }
    let (id, dir) = (session.id.clone(), session.dir.clone());
    let exit = run_session(sessions, session, Frontend::Wizard, setup.hooks)?;
    tell!("report:  {}", write_report::describe_paths(&dir));
    print_resume_hint(exit, &id);
    Ok(exit)
}

/// Finds the newest unfinished session on the cluster in this directory. Refuses if it is open in another terminal.
fn find_unfinished(
    sessions: &SessionStore,
    dir: &Path,
    fresh: bool,
    setup: &PracticeSetup,
) -> Result<Option<String>> {
    let newest = unfinished_in(sessions, dir, setup)?;
    if let Some(SessionListing {
        id,
        held_by: Some(holder),
        ..
    }) = &newest
    {
        return Err(bad_input(format!(
            "the session {id} on this practice cluster is open in another terminal (process {})",
            holder.pid
        )));
    }
    Ok(newest.filter(|_| !fresh).map(|listing| listing.id))
}
