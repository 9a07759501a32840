//! Makes the locks of releases up to 0.19 agree with the updates.
//!
//! An active update without its lock ends with an error, and a token without its lock cannot be staged.

use std::collections::BTreeSet;

use super::{ReplayReport, store::Store};
use crate::{
    types::{JobUpdateStatus, StoredJobUpdateDetails, locked_job},
    value::{Struct, Value},
};

/// The fields of a lock.
const KEY: i16 = 1;
pub(super) const TOKEN: i16 = 2;
const USER: i16 = 3;
const TIME: i16 = 4;

/// `dropped` has the tokens of updates that a repair has removed.
pub(super) fn repair(
    store: &mut Store<'_>,
    mut dropped: BTreeSet<String>,
    report: &mut ReplayReport,
) {
    let is_active =
        |update: &&StoredJobUpdateDetails| update.status().is_some_and(JobUpdateStatus::is_active);
    let (active, ended): (Vec<_>, Vec<_>) = store.updates.values().partition(is_active);
    let needed: Vec<Struct> = active
        .into_iter()
        .filter_map(|update| lock_of(update, store.timestamp_ms))
        .collect();
    dropped.extend(
        ended
            .into_iter()
            .filter_map(|update| update.lock_token.clone()),
    );
    let old = store.rest.locks.clone().unwrap_or_default();
    for lock in old.iter().filter(|lock| {
        !needed
            .iter()
            .any(|other| other.str(TOKEN) == lock.str(TOKEN))
    }) {
        let job = locked_job(lock).unwrap_or_default();
        if lock.str(TOKEN).is_some_and(|token| dropped.contains(token)) {
            store.remove_lock(&lock.get_struct(KEY).cloned().unwrap_or_default());
            report
                .repairs
                .push(format!("removed the lock of {job}: its update has ended"));
        } else if report.has_holes() && !needed.iter().any(|other| other.get(KEY) == lock.get(KEY))
        {
            report.warnings.push(format!(
                "{job} stays locked by {}, without an update: a client may hold the lock, or its release was lost",
                lock.str(USER).unwrap_or("an unknown user")
            ));
        }
    }
    for lock in needed {
        if !old.iter().any(|other| other.str(TOKEN) == lock.str(TOKEN)) {
            let job = locked_job(&lock).unwrap_or_default();
            report
                .repairs
                .push(format!("locked {job} again for its update"));
            store.save_lock(lock);
        }
    }
    let locks = store.rest.locks.iter().flat_map(|set| set.iter());
    let tokens: BTreeSet<&str> = locks.filter_map(|lock| lock.str(TOKEN)).collect();
    for update in store.updates.values_mut() {
        update
            .lock_token
            .take_if(|token| !tokens.contains(token.as_str()));
    }
}

fn lock_of(update: &StoredJobUpdateDetails, at_ms: i64) -> Option<Struct> {
    let summary = update.summary()?;
    let lock = Struct::new()
        .with(KEY, Struct::new().with(1, summary.job()?.to_struct()))
        .with(TOKEN, update.lock_token.as_deref()?)
        .with(USER, summary.user.as_deref().unwrap_or_default());
    Some(lock.with(TIME, Value::I64(at_ms)))
}
