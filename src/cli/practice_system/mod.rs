//! `practice etcd` and `practice DIR`: start a damaged system on this machine, and a session on it.

mod definition;
mod ports;
mod running;
mod scripts;

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
};

use anyhow::{Context as _, Result};
use clap::Parser as _;

use super::{
    args::{bad_input, print_usage},
    headless, locate,
    output::print,
    page::{Page, command},
    plain,
    practice_session::{
        asked_to_resume, close_replaced, open_on, stopped_after, tell_if_left, unfinished_on,
        with_its_cluster,
    },
    session::{Front, Ready, reopen, serve},
    write_report,
};
use crate::{exit::Exit, headless::Answers};
pub use definition::{Damage, HEALTHY, System, new, system_dir};
use engine::journal::{Listing, Sessions};
use runbook::Mode;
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
    /// Recover without a terminal, with the answers file of the scenario.
    #[arg(long)]
    headless: bool,
    /// With --headless: print events as lines of JSON.
    #[arg(long)]
    json: bool,
    /// Create a new cluster, even if a session with the old one is unfinished.
    #[arg(long)]
    fresh: bool,
    /// `up` only starts the cluster, `down` stops it.
    #[arg(value_enum)]
    only: Option<Only>,
}

/// Commands without a session.
#[derive(Clone, Copy, PartialEq, clap::ValueEnum)]
enum Only {
    /// Start the cluster with its damage, and leave it running.
    Up,
    /// Stop the cluster.
    Down,
}

/// Practise your own procedure on your own practice system.
#[derive(clap::Parser)]
#[command(name = "firstlight practice", term_width = 80)]
struct OwnArgs {
    /// The directory of the practice system. `firstlight manual runbooks` explains it.
    #[arg(value_name = "DIR")]
    system: PathBuf,
    #[command(flatten)]
    args: SystemArgs,
    /// Ask line by line instead of on the whole screen.
    #[arg(long)]
    plain: bool,
}

/// Runs `practice DIR`, of which clap knows only the words.
pub fn run_own(words: &[OsString]) -> Result<Exit> {
    if let Some(word) = words.first()
        && !Path::new(word).is_dir()
        && !word.as_encoded_bytes().starts_with(b"-")
    {
        let word = word.to_string_lossy();
        return Err(Exit::Usage.because(format!(
            "`practice` has no subcommand {word}, and there is no directory with this name. `firstlight practice --help` lists the \
             subcommands"
        )));
    }
    let program = OsString::from("firstlight practice");
    match OwnArgs::try_parse_from([program].iter().chain(words)) {
        Ok(own) => {
            if own.plain {
                plain::ask_for(true);
            }
            run(&System::Own(system_dir(&own.system)?), &own.args)
        }
        Err(error) => Ok(print_usage(&error)),
    }
}

/// Runs `practice` with a system.
pub fn run(system: &System, args: &SystemArgs) -> Result<Exit> {
    let refused_option = match args.only {
        Some(Only::Down) if args.scenario.is_some() => Some("--scenario"),
        Some(Only::Down) if args.fresh => Some("--fresh"),
        Some(_) if args.headless => Some("--headless"),
        _ => None,
    };
    if let Some(name) = refused_option {
        return Err(Exit::Usage.because(format!(
            "`up` and `down` of `practice {}` do not take {name}",
            system.name()
        )));
    }
    if args.list {
        print(&list(&system.damages()?))?;
        return Ok(Exit::Done);
    }
    let dir = match &args.dir {
        Some(dir) => std::path::absolute(dir)?,
        None => system.place("")?,
    };
    if args.only == Some(Only::Down) {
        let cluster = RunningSystem::open(&dir)
            .with_context(|| format!("there is no practice cluster in {}", dir.display()))?;
        cluster.down()?;
        tell!("stopped: {}", dir.display());
        return Ok(Exit::Done);
    }
    let damage = system.damage(args.scenario.as_deref())?;
    let has_person = !args.headless && plain::has_person();
    let needs_answers = !has_person && args.only.is_none();
    let answers = needs_answers
        .then(|| system.answers(&damage.name))
        .transpose()?;
    let sessions = locate::sessions()?;
    if let Some(id) = unfinished(&sessions, &dir, args.fresh)? {
        if !has_person || args.only.is_some() {
            return Err(bad_input(format!(
                "session {id} on this practice cluster is not finished. Continue it with `firstlight resume {id}`, or create a \
                 new cluster with --fresh"
            )));
        }
        if asked_to_resume(&sessions, &id)? {
            return with_its_cluster(reopen(&sessions, &id)?, |session| {
                walk(&sessions, session, None, false)
            });
        }
    }
    begin(system, &dir, &damage, &sessions, answers, args)
}

/// Starts the cluster and a session, and stops the cluster at the end.
fn begin(
    system: &System,
    dir: &Path,
    damage: &Damage,
    sessions: &Sessions,
    answers: Option<Answers>,
    args: &SystemArgs,
) -> Result<Exit> {
    let runbook = system.runbook_for(&damage.name)?;
    system.check(&runbook)?;
    tell!(
        "firstlight: starting the practice system {} ({}) on this machine …",
        system.name(),
        damage.name
    );
    let cluster = RunningSystem::create(system, dir, &damage.name)?;
    let inventory = cluster.inventory_path();
    close_replaced(sessions, &inventory)?;
    if args.only == Some(Only::Up) {
        let system_arg = match system {
            System::Etcd => "etcd".to_owned(),
            System::Own(dir) => dir.display().to_string(),
        };
        let mut words = vec!["firstlight", "practice", &system_arg, "down"];
        let dir = dir.display().to_string();
        if args.dir.is_some() {
            words.extend(["--dir", &dir]);
        }
        tell!(
            "inventory: {}\nStop the cluster with `{}`.",
            inventory.display(),
            command(&words)
        );
        return Ok(Exit::Done);
    }
    stopped_after(
        cluster.dir(),
        || cluster.down(),
        || {
            let mode = if damage.name == HEALTHY {
                Mode::Training
            } else {
                Mode::Recovery
            };
            let session = open_on(sessions, &runbook, &inventory, mode)?;
            walk(sessions, session, answers, args.json)
        },
    )
}

/// The kinds of damage, one per line.
fn list(damages: &[Damage]) -> String {
    let mut page = Page::default();
    let width = damages.iter().map(|damage| damage.name.len()).max();
    for damage in damages {
        let name = format!("{:1$}  ", damage.name, width.unwrap_or(0));
        let fault = if damage.name == HEALTHY {
            "Nothing is broken, to practise the whole procedure."
        } else {
            &damage.fault
        };
        page.words(&name, fault);
    }
    page.text().to_owned()
}

fn walk(sessions: &Sessions, session: Ready, answers: Option<Answers>, json: bool) -> Result<Exit> {
    if let Some(answers) = answers {
        return headless::walk(sessions, session, answers, json);
    }
    let (id, dir) = (session.id.clone(), session.dir.clone());
    let exit = serve(sessions, session, Front::Wizard)?;
    tell!("report:  {}", write_report::places(&dir));
    tell_if_left(exit, &id);
    Ok(exit)
}

/// Finds the newest unfinished session on the cluster in this directory. Refuses if it is open in another terminal.
fn unfinished(sessions: &Sessions, dir: &Path, fresh: bool) -> Result<Option<String>> {
    let Some(cluster) = RunningSystem::open(dir) else {
        return Ok(None);
    };
    let newest = unfinished_on(sessions, &cluster.inventory_path(), cluster.created_ms())?;
    if let Some(Listing {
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
