//! `settle` (`repaired`): confirms that an excluded host has been repaired, after checking it.

use crate::{
    doctor::check_repaired,
    systems::{DOCTORS, HOOKS},
};
use driver::{
    exit::bad_input,
    locate,
    sessions::{load, may_leave_work, replay},
    write_report,
};
use engine::{
    journal::{JournalError, SessionStore},
    system_clock,
};
use runbook::model::HostName;
use session::{Command, decide};

#[derive(clap::Args)]
pub struct SettleArgs {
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
}

/// Writes the confirmation into the record of the session, which may be over.
pub fn run(args: SettleArgs) -> anyhow::Result<()> {
    let sessions = locate::sessions()?;
    let host = HostName(args.host);
    let id = match &args.session {
        Some(id_part) => sessions.resolve(id_part)?,
        None => find_session_with_repair(&sessions, &host)?,
    };
    let (mut journal, records, _) = match sessions.open_for_writing(&id, &locate::journal_holder())
    {
        Err(JournalError::Locked { by, .. }) => {
            return Err(bad_input(format!(
                "session {id} is open in process {} of {} on {}: leave it there (x closes its last page), and repeat this command",
                by.pid, by.operator, by.machine
            )));
        }
        opened => opened?,
    };
    let state = replay(records)?;
    let log_problems = if args.gone {
        Vec::new()
    } else {
        check_repaired(&state, &host, DOCTORS).map_err(bad_input)?
    };
    let now = system_clock();
    let command = Command::MarkRepaired {
        host: host.clone(),
        how: args.because,
    };
    let decision =
        decide(&state, now, &command).map_err(|refusal| bad_input(refusal.to_string()))?;
    journal.append(now, &decision.events)?;
    // The report lists it as a task, too.
    write_report::rewrite(&sessions, &id, &HOOKS);
    tell!("session {id}: {host} is marked as repaired");
    for problem in log_problems {
        let cluster = &state.session.opened.inventory_name;
        tell!(
            "firstlight: its log is not known to be good yet ({problem}). An empty one copies from the others; check it later with `firstlight doctor {cluster}`"
        );
    }
    Ok(())
}

/// Finds the newest session with something to repair on the host.
fn find_session_with_repair(sessions: &SessionStore, host: &HostName) -> anyhow::Result<String> {
    for listing in sessions.list()? {
        if may_leave_work(&listing)
            && let Ok((_, state)) = load(sessions.root(), &listing.id)
            && state
                .follow_ups()
                .iter()
                .any(|follow_up| &follow_up.host == host)
        {
            return Ok(listing.id);
        }
    }
    Err(bad_input(format!(
        "no session on this machine has anything to repair on {host}; `firstlight sessions` lists them"
    )))
}
