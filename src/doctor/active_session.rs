//! Reports a session that is at work on the cluster, because nobody else can start one, and a lock that cannot work.

use super::{
    Doctor,
    check_up::{CheckKind, CheckRow, CheckState},
};
use actions::{LockLocations, session_lock::NO_LOCK_DIRECTORY};
use driver::{
    cluster_locks::{
        describe_lock, how_to_continue, is_obsolete, state_from_copy, unfinished_work,
        with_local_copy,
    },
    locate,
};
use text::{compose::phrase, words::std_duration};

/// Returns a row for each session that has locked the cluster, and whether one of them has begun to change the hosts.
pub async fn rows(doctor: &Doctor) -> (Vec<CheckRow>, bool) {
    let places = LockLocations::from_inventory(doctor.inventory(), &doctor.env.hosts).await;
    // Another row reports a host that does not answer.
    let (lock, _) = places.find_locks().await;
    let mut rows: Vec<CheckRow> = Vec::new();
    let mut has_begun = false;
    for lock in lock {
        let (lock, advice) = match locate::sessions() {
            // The next session removes it.
            Ok(sessions) if is_obsolete(&sessions, &lock) => continue,
            Ok(sessions) => {
                let lock = with_local_copy(&sessions, lock);
                let advice = how_to_continue(&sessions, &lock, &doctor.cluster_arg);
                (lock, advice)
            }
            Err(error) => (lock, error.to_string()),
        };
        let state = state_from_copy(&lock);
        has_begun |= match &state {
            Ok(state) => unfinished_work(state).is_some(),
            // An empty copy is that of a session that has started nothing.
            Err(_) => !lock.journal_copy.is_empty(),
        };
        if !rows
            .iter()
            .any(|row| row.seen.contains(&lock.owner.session))
        {
            let at_work = state
                .ok()
                .filter(|state| !state.is_over() && unfinished_work(state).is_some());
            rows.push(match at_work {
                Some(state) => {
                    let (mode, owner) = (state.session.opened.mode.as_str(), &lock.owner);
                    let seen = format!(
                        "A {mode} is unfinished. {} Session {}, by {} on {}{}",
                        ui::report::StatusReport::of_record(&state, state.last_event_at)
                            .position()
                            .join(" "),
                        owner.session,
                        owner.operator,
                        owner.machine,
                        phrase(", last active ", lock.silent_for.map(std_duration), " ago")
                    );
                    CheckKind::Session
                        .bad(seen)
                        .with_advice(format!("Change nothing by hand. {advice}"))
                }
                None => CheckKind::Session
                    .bad(describe_lock(&lock))
                    .with_advice(advice),
            });
        }
    }
    if rows.is_empty() {
        rows.extend(missing_lock(doctor, &places).await);
    }
    (rows, has_begun)
}

/// Warns against repairing things by hand that a session may have changed.
pub fn explain(rows: &mut [CheckRow], may_be_its_work: impl Fn(&CheckRow) -> bool) {
    let advice = "DO NOT CHANGE IT: the session that is at work here may need it like this";
    for row in rows {
        if row.state != CheckState::Well && row.seen != super::NOT_CHECKED && may_be_its_work(row) {
            (row.mend, row.is_explained) = (Some(advice.to_owned()), true);
        }
    }
}

/// One host with a lock is enough. An inventory does not have to name a place for it.
async fn missing_lock(doctor: &Doctor, places: &LockLocations) -> Option<CheckRow> {
    const MISSING: &str = "NO LOCK, so two sessions could run at the same time";
    let reasons = places.why_all_unusable(&doctor.env).await?;
    Some(match reasons.first() {
        None => CheckKind::Session.good(format!("{MISSING}: {NO_LOCK_DIRECTORY}")),
        Some(why) => CheckKind::Session.bad(format!("{MISSING}: {why}")).with_advice(
            "set `session_dir` in the inventory to a directory that the users who run sessions can write to",
        ),
    })
}
