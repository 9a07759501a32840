//! The instances that people have killed lately. A state has them in its task events, also after the log is truncated.

use std::collections::BTreeMap;

use super::{series::PAUSE_MAX_MS, store::Store};
use crate::author::Author;

/// Aurora keeps ended tasks for two days, but older kills are no news.
const RECENT_MS: i64 = 6 * 3_600_000;

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Kill {
    user: String,
    pub at_ms: i64,
    pub job: String,
}

/// One person has killed more tasks than are left.
#[derive(Debug, PartialEq, Eq)]
pub struct MassKill {
    pub user: String,
    pub first_ms: i64,

    pub left: u64,
}

/// Returns the kills of instances that have not run since, sorted by user and time.
pub(super) fn recent(store: &Store<'_>) -> Vec<Kill> {
    let (mut newest, mut now_ms) = (BTreeMap::new(), store.timestamp_ms);
    for task in store.tasks.values() {
        now_ms = now_ms.max(task.version().unwrap_or(0));
        let known = newest.entry((&task.job, task.instance)).or_insert(task);
        if (task.is_wanted(), task.version()) > (known.is_wanted(), known.version()) {
            *known = task;
        }
    }
    let ended = newest.into_values().filter(|task| {
        !task.is_wanted()
            && task.version() > Some(now_ms.saturating_sub(RECENT_MS))
            && !store.has_cron_job(&task.job)
    });
    let mut kills: Vec<_> = ended
        .filter_map(|task| match task.end()? {
            (Author::Person(user), at_ms) => Some(Kill {
                user,
                at_ms,
                job: task.job.clone(),
            }),
            _ => None,
        })
        .collect();
    kills.sort();
    kills
}

impl MassKill {
    pub(super) fn of(store: &Store<'_>, kills: &[Kill]) -> Option<Self> {
        let largest = kills
            .chunk_by(|one, next| {
                one.user == next.user && next.at_ms.saturating_sub(one.at_ms) <= PAUSE_MAX_MS
            })
            .max_by_key(|series| series.len())?;
        let left = store.tasks.values().filter(|task| task.is_wanted()).count();
        let first = largest.first().filter(|_| largest.len() > left)?;

        Some(Self {
            user: first.user.clone(),
            first_ms: first.at_ms,

            left: left as u64,
        })
    }
}
