//! Lists hosts that an earlier session excluded, until somebody confirms that they are repaired.

use super::check_up::{CheckKind, CheckRow, CheckState};
use driver::{locate, sessions::load};
use engine::journal::StoredStatus;
use runbook::inventory::Inventory;
use session::FollowUp;

/// Returns a row for each such host. `seen` are the rows that say whether it answers again.
pub fn rows(inventory: &Inventory, checked: &[CheckRow]) -> Vec<CheckRow> {
    let mut rows = Vec::new();
    let Ok(sessions) = locate::sessions() else {
        return rows;
    };
    for listing in sessions.list().unwrap_or_default() {
        if listing.header.is_some_and(|heading| heading.cluster == inventory.cluster)
            && matches!(&listing.status, StoredStatus::Ended { outcome } if !outcome.to_repair.is_empty())
            && let Ok((_, state)) = load(sessions.root(), &listing.id)
            // Practice clusters share a name.
            && (!inventory.practice || state.inventory() == inventory)
        {
            rows.extend(
                state
                    .follow_ups()
                    .iter()
                    .map(|follow_up| row(&listing.id, follow_up, checked)),
            );
        }
    }
    rows
}

fn row(session: &str, follow_up: &FollowUp, checked: &[CheckRow]) -> CheckRow {
    let host = follow_up.host.as_str();
    let excluded = format!("session {session} excluded it ({})", follow_up.reason);
    let row = if checked.iter().any(|row| {
        row.check == CheckKind::Reach && row.is_on_host(host) && row.state == CheckState::Well
    }) {
        CheckKind::Session.bad(format!(
            "{excluded}: it answers again and has to be repaired"
        ))
    } else {
        CheckKind::Session.unknown(format!("{excluded}: it does not answer yet"))
    };
    row.on_host(host).with_advice(format!(
        "{} Then `firstlight settle {host} --session {session} --because HOW`",
        follow_up.describe()
    ))
}
