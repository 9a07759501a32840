//! Reports a session that is at work on the cluster, because nobody else can start one.

use super::{Doctor, blocked_starts::is_a_sessions_own};
use crate::cli::{
    cluster_locks::{how_to_continue, state_of_copy, unfinished_work, with_local_copy, words},
    locate,
};
use crate::discovery::{Checked, Row, State};
use actions::MarkPlaces;

/// Returns a row for each session that has locked the cluster, and whether one of them has begun to change the hosts.
pub(super) async fn rows(doctor: &Doctor) -> (Vec<Row>, bool) {
    let places = MarkPlaces::of(doctor.inventory(), &doctor.world.hosts).await;
    // Another row reports a host that does not answer.
    let (lock, _) = places.find_locks().await;
    let mut rows: Vec<Row> = Vec::new();
    let mut has_begun = false;
    for lock in lock {
        let (lock, advice) = match locate::sessions() {
            Ok(sessions) => {
                let lock = with_local_copy(&sessions, lock);
                let advice = how_to_continue(&sessions, &lock, &doctor.asked);
                (lock, advice)
            }
            Err(error) => (lock, error.to_string()),
        };
        has_begun |= match state_of_copy(&lock) {
            Ok(state) => unfinished_work(&state).is_some(),
            // An empty copy is that of a session that has started nothing.
            Err(_) => !lock.copy.is_empty(),
        };
        if !rows.iter().any(|row| row.seen.contains(&lock.mark.session)) {
            rows.push(Checked::Session.bad(words(&lock)).mending(advice));
        }
    }
    (rows, has_begun)
}

/// Warns against repairing things by hand that a session may have changed.
pub(super) fn explain(rows: &mut [Row]) {
    let advice = "DO NOT CHANGE IT: the session that is at work here may need it like this";
    for row in rows {
        if row.state == State::NotWell && is_a_sessions_own(row) {
            row.mend = Some(advice.to_owned());
        }
    }
}
