//! `brief` (`status`): prints the status of a session in about five lines.

use driver::{
    locate,
    output::print,
    sessions::{RECENT_SESSIONS_MAX, load_and_warn},
};
use engine::system_clock;

pub fn run(id: Option<String>) -> anyhow::Result<()> {
    let sessions = locate::sessions()?;
    let id = id.or_else(|| Some(sessions.unfinished(RECENT_SESSIONS_MAX).ok()?.next()?.id));
    let (_, state, listing) = load_and_warn(sessions.root(), id.as_deref().unwrap_or("last"))?;
    if let Some(next) = sessions.successors(&listing.id).last() {
        print(&format!(
            "OUT OF DATE: another session has continued this work. See: firstlight brief {next}\n"
        ))?;
    }
    // After the end, what the wizard sees no longer gets into the record.
    let is_driven = listing.held_by.is_some() && !state.is_over();
    print(&ui::report::brief(&state, system_clock(), is_driven))?;
    crate::drills::people_of(&sessions, &listing.id).map_or(Ok(()), |people| {
        print(&format!("drill      with {people}\n"))
    })
}
