//! `start`, and `firstlight` without a command: offer unfinished sessions, and run a session with the wizard.

use std::io::{Write as _, stderr, stdout};

use anyhow::{Context as _, Result};

use super::{
    args::{DEFAULT_RUNBOOK, parse_mode},
    cluster_identity,
    cluster_locks::UnfinishedPolicy,
    locate,
    output::ask,
    page::Page,
    plain,
    practice_session::with_its_cluster,
    session::{Front, Ready, Setup, at_a_terminal, reopen, serve_and_tell},
    sessions::{LOOKED_INTO, listing_line, status_line},
};
use crate::exit::Exit;
use engine::journal::{Sessions, Standing, Unfinished};
use runbook::Mode;
use text::clean;

/// Most sessions in the list to choose from.
const OFFERED: usize = 9;

/// Printed by `firstlight` without a command.
const WAYS_IN: &str = "
  firstlight practice                  practise on a small cluster on this machine
  firstlight discover CLUSTER          find a cluster's hosts, write its inventory
  firstlight doctor CLUSTER            check its health: could it be restored?
  firstlight start --cluster CLUSTER   recover it; diagnoses first
  firstlight resume --from HOST        take over a session; its machine is lost
  firstlight --help                    all commands
";

#[derive(clap::Args)]
pub struct StartArgs {
    /// The name of a runbook (`firstlight runbooks` lists them), or a file.
    #[arg(default_value = DEFAULT_RUNBOOK)]
    runbook: String,
    /// The cluster's name, or the path of its inventory.
    #[arg(long)]
    cluster: String,
    /// `recovery`, or `training` on a healthy cluster.
    #[arg(long, default_value = "recovery", value_parser = parse_mode)]
    mode: Mode,
}

/// Starts a session on a cluster. Offers unfinished ones first.
pub fn run(args: &StartArgs) -> Result<Exit> {
    need_terminal("run RUNBOOK --cluster CLUSTER --answers FILE")?;
    let sessions = locate::sessions()?;
    let (inventory_name, inventory) = locate::inventory(&args.cluster)?;
    let (same, others): (Vec<_>, Vec<_>) = unfinished(&sessions)?
        .into_iter()
        .filter(|session| session.opened.inventory.cluster == inventory.cluster)
        .partition(|session| cluster_identity::may_be_same(&session.opened.inventory, &inventory));
    if let Some(other) = others.first() {
        tell!(
            "firstlight: the unfinished session {} belongs to ANOTHER cluster with the name {} ({}). This one has {}",
            other.id,
            inventory.cluster,
            cluster_identity::words(&other.opened.inventory),
            cluster_identity::words(&inventory)
        );
    }
    if let Some(id) = choose(&sessions, &same)? {
        return resume_in_wizard(&sessions, reopen(&sessions, &id)?);
    }
    let source = locate::runbook_for(&args.runbook, &inventory)?;
    let setup = Setup {
        source,
        inventory_name,
        inventory,
        mode: args.mode,
    };
    drive(
        &sessions,
        setup.open(&sessions, UnfinishedPolicy::AllowUnchanged)?,
    )
}

/// Offers an unfinished session, or else lists the first commands.
pub fn offer_unfinished() -> Result<Exit> {
    let sessions = locate::sessions()?;
    let open_sessions = unfinished(&sessions)?;
    if at_a_terminal()
        && let Some(id) = choose(&sessions, &open_sessions)?
    {
        return resume_in_wizard(&sessions, reopen(&sessions, &id)?);
    }
    let headline = match open_sessions.len() {
        0 => "There is no unfinished session on this machine.".to_owned(),
        1 => "One session is not finished: `firstlight resume` continues it.".to_owned(),
        many => format!("{many} sessions are not finished: `firstlight sessions` lists them."),
    };
    stdout().write_all(format!("{headline}\n{WAYS_IN}").as_bytes())?;
    Ok(Exit::Done)
}

/// Continues a session with the wizard.
pub fn resume_in_wizard(sessions: &Sessions, session: Ready) -> Result<Exit> {
    with_its_cluster(session, |session| drive(sessions, session))
}

/// Runs a session with the wizard.
fn drive(sessions: &Sessions, session: Ready) -> Result<Exit> {
    let id = session.id.clone();
    let exit = serve_and_tell(sessions, session, Front::Wizard)?;
    if exit == Exit::Left {
        tell!("It is not finished. Continue it with `firstlight resume {id}`.");
    }
    Ok(exit)
}

/// Refuses to run the wizard without a terminal. `alternative` is the command that does the same with an answers file.
pub fn need_terminal(alternative: &str) -> Result<()> {
    if plain::has_person() {
        return Ok(());
    }
    let why = format!(
        "the wizard needs a terminal. Without one, use an answers file: `firstlight {alternative}`"
    );
    Err(Exit::Usage.because(why))
}

pub fn unfinished(sessions: &Sessions) -> Result<Vec<Unfinished>> {
    Ok(sessions
        .unfinished(LOOKED_INTO)
        .context("listing the sessions")?
        .collect())
}

/// Asks which of these sessions to continue. Returns none if there are none, or if a new one is wanted.
pub fn choose(sessions: &Sessions, open_sessions: &[Unfinished]) -> Result<Option<String>> {
    // Damaged sessions cannot be continued.
    let listed = open_sessions
        .iter()
        .map(|session| (session, sessions.listing(&session.id)));
    let mut offered: Vec<_> = listed
        .filter(|(_, listing)| listing.standing == Standing::Unfinished)
        .take(OFFERED)
        .collect();
    // Sessions that are in use come last.
    offered.sort_by_key(|(_, listing)| listing.held_by.is_some());
    if offered.is_empty() {
        return Ok(None);
    }
    let mut out = stderr();
    writeln!(out, "Unfinished sessions:")?;
    for (index, (session, listing)) in offered.iter().enumerate() {
        let cluster = clean::line(cluster_identity::words(&session.opened.inventory));
        let line = listing_line(listing, true);
        let mut page = Page::default();
        page.words(
            &format!("{:>3}  ", index + 1),
            &status_line(sessions, &session.id),
        );
        page.words("     ", &line.trim_end().replace("  ", ", "));
        page.words("     ", &cluster);
        write!(out, "{}", page.text())?;
    }
    if open_sessions.len() > offered.len() {
        writeln!(
            out,
            "There are more: `firstlight sessions` lists them, and `firstlight resume ID` continues one."
        )?;
    }
    loop {
        let line = ask("Continue which one? A number, [Enter] for the first, [n] for none: ")?
            .context("no session was chosen; name it with `firstlight resume ID`")?;
        let chosen = match line.as_str() {
            "n" => return Ok(None),
            "" => Some(1),
            line => line.parse::<usize>().ok(),
        };
        match chosen.and_then(|number| offered.get(number.checked_sub(1)?)) {
            Some((session, _)) => return Ok(Some(session.id.clone())),
            None => writeln!(out, "This number is not in the list.")?,
        }
    }
}
