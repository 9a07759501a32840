//! `start`, and `firstlight` without a command: offer unfinished sessions, and run a session with the wizard.

use std::io::{Write as _, stderr, stdout};

use anyhow::{Context as _, Result};

use super::args::{DEFAULT_RUNBOOK, parse_mode};
use crate::{
    discover::cold_start,
    drills,
    systems::{COLD_STARTS, DRILLS, HOOKS},
};
use driver::{
    cluster_identity,
    cluster_locks::UnfinishedPolicy,
    exit::Exit,
    locate,
    output::prompt,
    page::TextPage,
    plain::terminal as plain,
    run::{Frontend, OpenSession, SessionSetup, has_terminal, reopen, run_and_print_paths},
    sessions::{RECENT_SESSIONS_MAX, load, remaining_changes},
};
use engine::{
    journal::{SessionListing, SessionStore, StoredStatus, UnfinishedSession},
    system_clock,
};
use runbook::Mode;
use session::SessionLifecycle;
use text::{clean, compose::only_if, words::ago};

/// Most sessions in the list to choose from.
const OFFERED_MAX: usize = 9;

/// Printed by `firstlight` without a command.
const FIRST_COMMANDS: &str = "
  firstlight start --host HOST    recover a cluster that is down

Other commands:
  firstlight resume --from HOST   take over a session whose machine is lost
  firstlight practice             practise on a small cluster on this machine
  firstlight manual setup         what to do on a normal day
  firstlight --help               all commands
";

#[derive(clap::Args)]
pub struct StartArgs {
    /// The name of a runbook (`firstlight runbooks` lists them), or a file. Without it, the recovery of the cluster's system.
    runbook: Option<String>,
    /// Without an inventory: one host of the cluster, as HOST or USER@HOST. Firstlight finds the others, or asks.
    #[arg(long, conflicts_with = "cluster")]
    host: Vec<String>,
    /// With --host: an ssh configuration file, instead of your own.
    #[arg(long, requires = "host", conflicts_with = "cluster")]
    ssh_config: Option<std::path::PathBuf>,
    #[command(flatten)]
    backups: super::local_backups::LocalBackups,
    /// The cluster's name, or the path of its inventory. A runbook without hosts needs none.
    #[arg(long)]
    cluster: Option<String>,
    /// `recovery`, or `training` on a healthy cluster.
    #[arg(long, default_value = "recovery", value_parser = parse_mode)]
    mode: Mode,
    /// Print on one page what the recommended answers would do, and change nothing.
    #[arg(long)]
    dry_run: bool,
    /// With --dry-run: also print every predicted action.
    #[arg(long, requires = "dry_run")]
    verbose: bool,
}

/// Starts a session on a cluster. Offers unfinished ones first.
pub fn run(args: &StartArgs) -> Result<Exit> {
    if !args.dry_run {
        require_terminal("run RUNBOOK --cluster CLUSTER --answers FILE")?;
    }
    let sessions = locate::sessions()?;
    let runbook = args.runbook.as_deref().unwrap_or(DEFAULT_RUNBOOK);
    let (mut hosts, mut cluster, mut connections) =
        (args.host.clone(), args.cluster.clone(), Vec::new());
    let is_shipped = runbook::shipped::RUNBOOKS
        .iter()
        .any(|shipped| shipped.name == runbook);
    if hosts.is_empty()
        && cluster.is_none()
        && is_shipped
        && has_terminal()
        && locate::inventories().is_empty()
    {
        hosts.push(cold_start::ask_host()?);
    }
    if !hosts.is_empty() {
        let Some(site) = cold_start::find(
            &hosts,
            args.ssh_config.clone(),
            args.runbook.as_deref(),
            COLD_STARTS,
            args.dry_run && !plain::has_person(),
        )?
        else {
            return Ok(Exit::Left);
        };
        (cluster, connections) = (Some(site.file), site.connections);
    }
    let (inventory_name, inventory) = match &cluster {
        Some(cluster) => locate::inventory(cluster)?,
        None => locate::no_inventory(&locate::runbook(runbook)?)?,
    };
    let (same, others): (Vec<_>, Vec<_>) = list_unfinished(&sessions)?
        .into_iter()
        .filter(|session| !args.dry_run && session.opened.inventory.cluster == inventory.cluster)
        .partition(|session| cluster_identity::may_be_same(&session.opened.inventory, &inventory));
    if let Some(other) = others.first() {
        tell!(
            "firstlight: the unfinished session {} belongs to ANOTHER cluster with the name {} ({}). This one has {}",
            other.id,
            inventory.cluster,
            cluster_identity::describe(&other.opened.inventory),
            cluster_identity::describe(&inventory)
        );
    }
    if args.backups.is_given() && !same.is_empty() {
        tell!(
            "--backup counts only for a new session: answer n for that. An unfinished one keeps its own files."
        );
    }
    if let Some(id) = choose_unfinished(&sessions, &same, Some(args.mode))? {
        drop(connections);
        return resume_in_wizard(&sessions, reopen(&sessions, &id)?);
    }
    let source = locate::runbook_for(runbook, &inventory)?;
    let mut setup = SessionSetup {
        source: driver::team_steps::add(source, &inventory_name, &inventory)?,
        inventory_name,
        inventory,
        mode: args.mode,
    };
    crate::practice_clusters::scripted::RunningSystem::enter_for(
        &setup.inventory_name,
        &setup.inventory,
    )?;
    args.backups.add_to(&mut setup)?;
    if args.dry_run {
        return super::dry_run::dry_run(setup, None, args.verbose);
    }
    let session = setup.open_over(
        &sessions,
        UnfinishedPolicy::AllowUnchanged,
        connections.last(),
    )?;
    drop(connections);
    run_in_wizard(&sessions, session)
}

/// Offers an unfinished session, or else lists the first commands.
pub fn offer_unfinished() -> Result<Exit> {
    let sessions = locate::sessions()?;
    let open_sessions = list_unfinished(&sessions)?;
    if has_terminal()
        && let Some(id) = choose_unfinished(&sessions, &open_sessions, None)?
    {
        return resume_in_wizard(&sessions, reopen(&sessions, &id)?);
    }
    let headline = match open_sessions.len() {
        0 => "There is no unfinished session on this machine.".to_owned(),
        1 => "One session is not finished: `firstlight resume` continues it.".to_owned(),
        many => format!("{many} sessions are not finished: `firstlight sessions` lists them."),
    };
    let warning = super::help::WARNING;
    stdout().write_all(format!("{headline}\n\n{warning}\n{FIRST_COMMANDS}").as_bytes())?;
    Ok(Exit::Done)
}

/// Continues a session with the wizard.
pub fn resume_in_wizard(sessions: &SessionStore, session: OpenSession) -> Result<Exit> {
    drills::resume(session, &DRILLS, |session| run_in_wizard(sessions, session))
}

/// Runs a session with the wizard, and then the runbook that follows it.
fn run_in_wizard(sessions: &SessionStore, session: OpenSession) -> Result<Exit> {
    let id = session.id.clone();
    let is_chained = session.is_driver() && !session.state.is_over();
    let frontend = if is_chained {
        Frontend::ChainedWizard
    } else {
        Frontend::Wizard
    };
    let exit = run_and_print_paths(sessions, session, frontend, &HOOKS)?;
    if exit == Exit::Left {
        tell!("It is not finished. Continue it with `firstlight resume {id}`.");
    } else if is_chained && let Some(next) = driver::run::open_next(sessions, &id, &HOOKS)? {
        return run_in_wizard(sessions, next);
    }
    Ok(exit)
}

/// Refuses to run the wizard without a terminal. `alternative` is the command that does the same with an answers file.
pub fn require_terminal(alternative: &str) -> Result<()> {
    if plain::has_person() {
        return Ok(());
    }
    let why = format!(
        "the wizard needs a terminal. Without one, use an answers file: `firstlight {alternative}`"
    );
    Err(Exit::Usage.error(why))
}

pub fn list_unfinished(sessions: &SessionStore) -> Result<Vec<UnfinishedSession>> {
    Ok(sessions
        .unfinished(RECENT_SESSIONS_MAX)
        .context("listing the sessions")?
        .collect())
}

/// Says where a session stands. Further lines have what is unusual about it, and what it has left on its cluster.
fn describe_unfinished(
    sessions: &SessionStore,
    session: &UnfinishedSession,
    listing: &SessionListing,
    all: &[UnfinishedSession],
) -> Vec<String> {
    let inventory = &session.opened.inventory;
    let state = match load(sessions.root(), &session.id) {
        Ok((_, state)) => state,
        Err(error) => {
            return vec![clean::line(format!("{}: {error}", inventory.cluster)).to_string()];
        }
    };
    let age_ms = system_clock().utc_ms - state.last_driven_at().utc_ms;
    let place = match state.current_step() {
        Some(step) if state.lifecycle != SessionLifecycle::Opening => {
            format!("at “{}”", state.step_title(&step.id))
        }
        _ => "before its first step".to_owned(),
    };
    let first = format!(
        "{}{}, {}, {place}",
        inventory.cluster,
        only_if(session.opened.mode == Mode::Training, " (training)"),
        ago(u64::try_from(age_ms).unwrap_or_default())
    );
    let has_namesake = all.iter().any(|other| {
        let other = &other.opened.inventory;
        other.cluster == inventory.cluster && !cluster_identity::may_be_same(inventory, other)
    });
    let lines = [
        Some(first),
        has_namesake.then(|| cluster_identity::describe(inventory)),
        (listing.held_by.as_ref()).map(|holder| format!("in use by {holder}")),
        listing.continued_elsewhere.clone(),
        remaining_changes(&state),
    ];
    lines
        .into_iter()
        .flatten()
        .map(|line| clean::line(line).to_string())
        .collect()
}

/// Asks which of these sessions to continue. Returns none if there are none, or if a new one is wanted.
pub fn choose_unfinished(
    sessions: &SessionStore,
    open_sessions: &[UnfinishedSession],
    mode: Option<Mode>,
) -> Result<Option<String>> {
    // Damaged sessions cannot be continued.
    let listed = open_sessions
        .iter()
        .map(|session| (session, sessions.listing(&session.id)));
    let mut offered: Vec<_> = listed
        .filter(|(_, listing)| listing.status == StoredStatus::Unfinished)
        .take(OFFERED_MAX)
        .collect();
    // Sessions that are in use come last.
    offered.sort_by_key(|(_, listing)| listing.held_by.is_some());
    if offered.is_empty() {
        return Ok(None);
    }
    let mut out = stderr();
    writeln!(out, "Unfinished sessions:")?;
    for (index, (session, listing)) in offered.iter().enumerate() {
        let mut page = TextPage::default();
        let mut lines = describe_unfinished(sessions, session, listing, open_sessions).into_iter();
        let first = lines.next().unwrap_or_default();
        page.hanging(&format!("{:>3}  ", index + 1), &first);
        for line in lines {
            page.hanging("     ", &line);
        }
        write!(out, "{}", page.text())?;
    }
    if open_sessions.len() > offered.len() {
        writeln!(
            out,
            "There are more: `firstlight sessions` lists them, and `firstlight resume ID` continues one."
        )?;
    }
    let other = offered
        .first()
        .map(|(first, _)| first.opened.mode)
        .zip(mode)
        .filter(|(its, wanted)| its != wanted);
    let question = match other {
        Some((its, wanted)) => format!(
            "The first one is a {}, but you have asked for a {1}.\nA number continues that session, and n starts a new {1}: ",
            its.as_str().to_uppercase(),
            wanted.as_str()
        ),
        None => "Continue which one? A number, [Enter] for the first, [n] for none: ".to_owned(),
    };
    loop {
        let line = prompt(&question)?
            .context("no session was chosen; name it with `firstlight resume ID`")?;
        let chosen = match line.as_str() {
            "n" => return Ok(None),
            "" if other.is_some() => continue,
            "" => Some(1),
            line => line.parse::<usize>().ok(),
        };
        match chosen.and_then(|number| offered.get(number.checked_sub(1)?)) {
            Some((session, _)) => return Ok(Some(session.id.clone())),
            None => writeln!(out, "This number is not in the list.")?,
        }
    }
}
