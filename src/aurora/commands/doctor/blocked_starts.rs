//! Explains schedulers whose start is blocked by a session. Do not repair them by hand, because the session
//! restores them.

use super::{START, Schedulers};
use crate::doctor::{
    CheckedHost,
    check_up::{CheckKind, CheckRow, CheckState, RowReason},
};
use actions::{StartBlock, read_start_block};
use driver::locate;
use engine::journal::{SessionListing, StoredStatus};

/// Returns whether a session may have changed this, and will restore it.
pub(super) fn may_be_changed_by_session(row: &CheckRow) -> bool {
    let its_own = [
        CheckKind::Service,
        CheckKind::Flags,
        CheckKind::LogDir,
        CheckKind::Log,
        CheckKind::Scheduler,
    ];
    // These ask the running scheduler, or compare its flags.
    let of_scheduler = [
        CheckKind::Inventory,
        CheckKind::Version,
        CheckKind::Quorum,
        CheckKind::Login,
    ];
    its_own.contains(&row.check)
        || row.host.is_some() && of_scheduler.contains(&row.check)
        || matches!(
            row.reason,
            Some(RowReason::PlanRefused | RowReason::NotServing)
        )
}

/// Reads the file that blocks the start of a host's scheduler.
pub(super) async fn read(target: &CheckedHost) -> Result<Option<StartBlock>, String> {
    let host = target.doctor.env.hosts.get(&target.name);
    let host = host.ok_or("the host cannot be reached")?;
    read_start_block(&*host, &target.needed_var("log_dir")?).await
}

/// Adds to the rows which session blocks a scheduler, and how to continue it.
pub(super) fn explain(rows: &mut [CheckRow], schedulers: &Schedulers) {
    let blocks = schedulers.values().map(|scheduler| &scheduler.start_block);
    if blocks.clone().all(|block| matches!(block, Ok(None))) {
        return;
    }
    let sessions = locate::sessions()
        .and_then(|sessions| Ok(sessions.list()?))
        .unwrap_or_default();
    for row in rows.iter_mut().filter(|row| may_be_changed_by_session(row)) {
        let block = match row.host.as_deref() {
            Some(host) => schedulers
                .get(&host.into())
                .map(|scheduler| &scheduler.start_block),
            None => blocks.clone().find(|block| matches!(block, Ok(Some(_)))),
        };
        match block {
            Some(Ok(Some(mark))) => {
                if row.check == CheckKind::Service {
                    row.state = CheckState::NotWell;
                    row.seen = format!("{}: {}", row.seen, mark.describe());
                }
                row.mend = (row.state != CheckState::Well).then(|| unblock_advice(mark, &sessions));
            }
            Some(Err(why))
                if row.check == CheckKind::Service && row.state == CheckState::NotWell =>
            {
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
fn unblock_advice(mark: &StartBlock, sessions: &[SessionListing]) -> String {
    let id = &mark.session;
    let by_hand = "the .held file next to the log directory says how to unblock it by hand";
    if mark.stays {
        return format!("`{START}` restores it and unblocks the start; {by_hand}");
    }
    match sessions
        .iter()
        .find(|listing| listing.id == *id)
        .map(|listing| (&listing.status, &listing.held_by))
    {
        Some((StoredStatus::Unfinished, Some(driver))) => {
            format!("session {id} is driven by {driver}; do not repair it by hand")
        }
        Some((StoredStatus::Unfinished, None)) => {
            format!("continue the session with `firstlight resume {id}`; do not repair it by hand")
        }
        Some((StoredStatus::Ended { .. } | StoredStatus::Damaged { .. }, _)) => {
            format!("session {id} cannot continue, `firstlight sessions` says why; {by_hand}")
        }
        None => {
            format!(
                "session {id} belongs to another user or machine: it has to be continued there. Otherwise {by_hand}"
            )
        }
    }
}
