//! Explains schedulers whose start is blocked by a session. Do not repair them by hand, because the session
//! restores them.

use super::{CheckedHost, LEADERLESS, NOT_ADVERTISED, START, Schedulers};
use crate::cli::locate;
use crate::discovery::{Checked, Row, State};
use actions::{Mark, held_by};
use engine::journal::{Listing, Standing};

/// Returns whether a session may have changed this, and will restore it.
pub(super) fn is_a_sessions_own(row: &Row) -> bool {
    let its_own = [
        Checked::Service,
        Checked::Flags,
        Checked::LogDir,
        Checked::Log,
        Checked::Scheduler,
    ];
    its_own.contains(&row.check) || matches!(row.mend.as_deref(), Some(LEADERLESS | NOT_ADVERTISED))
}

/// Reads the file that blocks the start of a host's scheduler.
pub(super) async fn read(target: &CheckedHost) -> Result<Option<Mark>, String> {
    let host = target.doctor.world.hosts.get(&target.name);
    let host = host.ok_or("the host cannot be reached")?;
    held_by(&*host, &target.needed_var("log_dir")?).await
}

/// Adds to the rows which session blocks a scheduler, and how to continue it.
pub(super) fn explain(rows: &mut [Row], schedulers: &Schedulers) {
    let blocks = schedulers.values().map(|scheduler| &scheduler.block);
    if blocks.clone().all(|block| matches!(block, Ok(None))) {
        return;
    }
    let sessions = locate::sessions()
        .and_then(|sessions| Ok(sessions.list()?))
        .unwrap_or_default();
    for row in rows.iter_mut().filter(|row| is_a_sessions_own(row)) {
        let block = match row.host.as_deref() {
            Some(host) => schedulers
                .get(&host.into())
                .map(|scheduler| &scheduler.block),
            None => blocks.clone().find(|block| matches!(block, Ok(Some(_)))),
        };
        match block {
            Some(Ok(Some(mark))) => {
                if row.check == Checked::Service {
                    row.state = State::NotWell;
                    row.seen = format!("{}: {}", row.seen, mark.words());
                }
                row.mend = (row.state != State::Well).then(|| mend(mark, &sessions));
            }
            Some(Err(why)) if row.check == Checked::Service && row.state == State::NotWell => {
                row.seen = format!(
                    "{}; it is unknown whether a session blocks its start: {why}",
                    row.seen
                );
            }
            _ => {}
        }
    }
}

/// Returns how to unblock the start.
fn mend(mark: &Mark, sessions: &[Listing]) -> String {
    let id = &mark.session;
    let by_hand = "the .held file next to the log directory says how to unblock it by hand";
    if mark.stays {
        return format!("`{START}` restores it and unblocks the start; {by_hand}");
    }
    match sessions
        .iter()
        .find(|listing| listing.id == *id)
        .map(|listing| &listing.standing)
    {
        Some(Standing::Unfinished) => {
            format!("continue the session with `firstlight resume {id}`; do not repair it by hand")
        }
        Some(Standing::Ended { .. } | Standing::Damaged { .. }) => {
            format!("session {id} cannot continue, `firstlight sessions` says why; {by_hand}")
        }
        None => {
            format!(
                "session {id} belongs to another user or machine: it has to be continued there. Otherwise {by_hand}"
            )
        }
    }
}
