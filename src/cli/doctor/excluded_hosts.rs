//! Lists hosts that an earlier session excluded, until somebody confirms that they are repaired.

use crate::cli::{locate, sessions::load};
use crate::discovery::{Checked, Row, State};
use engine::journal::Standing;
use runbook::inventory::Inventory;
use session::{OpenEnd, SEE_TO_IT};

/// Returns a row for each such host. `seen` are the rows that say whether it answers again.
pub(super) fn rows(inventory: &Inventory, checked: &[Row]) -> Vec<Row> {
    let mut rows = Vec::new();
    let Ok(sessions) = locate::sessions() else {
        return rows;
    };
    for listing in sessions.list().unwrap_or_default() {
        if listing.heading.is_some_and(|heading| heading.cluster == inventory.cluster)
            && matches!(&listing.standing, Standing::Ended { outcome } if outcome.contains(SEE_TO_IT))
            && let Ok((_, state)) = load(sessions.root(), &listing.id)
            // Practice clusters share a name.
            && (!inventory.practice || state.inventory() == inventory)
        {
            rows.extend(
                state
                    .open_ends()
                    .iter()
                    .map(|follow_up| row(&listing.id, follow_up, checked)),
            );
        }
    }
    rows
}

fn row(session: &str, follow_up: &OpenEnd, checked: &[Row]) -> Row {
    let host = follow_up.host.as_str();
    let excluded = format!("session {session} excluded it ({})", follow_up.reason);
    let row = if checked
        .iter()
        .any(|row| row.check == Checked::Reach && row.is_on(host) && row.state == State::Well)
    {
        Checked::Session.bad(format!(
            "{excluded}: it answers again and has to be repaired"
        ))
    } else {
        Checked::Session.unknown(format!("{excluded}: it does not answer yet"))
    };
    row.on(host).mending(format!(
        "{} Then `firstlight settle {host} --session {session} --because HOW`",
        follow_up.words()
    ))
}
