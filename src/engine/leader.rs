//! The current leader and the counts of the status line, for the screen. This is never recorded, and no check uses it.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use tokio::sync::Notify;

use text::units::Stamp;

/// Whether a member of the cluster leads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LeaderPhase {
    /// One leads and is advertised.
    Leading,
    /// One is elected but not advertised: it is prepared, or has not registered yet.
    Elected,
    /// None, or more than one.
    Waiting,
    Unknown,
    /// The inventory does not say where leaders are elected, so nobody watches. Only the number of running members is known.
    Unwatched,
}

/// The known facts about the leader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeaderDisplay {
    /// A description without control characters.
    pub description: String,
    /// The host that leads.
    pub host: Option<String>,
    pub phase: LeaderPhase,
    /// Since when.
    pub since: Stamp,
    /// True if this was the state at the first check, so that it began before `since`.
    pub began_earlier: bool,
    /// When it was last checked.
    pub last_checked: Stamp,
    /// The last known leader, if it is unknown now.
    pub last_leader: Option<String>,
    /// How often the leader has changed since the start.
    pub elections: u32,
    /// The number of running members.
    pub running_members: Option<RunningMembers>,
}

impl LeaderDisplay {
    pub fn without_leader(description: String, phase: LeaderPhase) -> Self {
        let now = crate::system_clock();
        Self {
            description,
            host: None,
            phase,
            since: now,
            began_earlier: false,
            last_checked: now,
            last_leader: None,
            elections: 0,
            running_members: None,
        }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RunningMembers {
    pub description: String,
    /// True if at least one is down.
    pub has_failed: bool,
    /// For each host, whether the port of its service is open. Empty if the ports are not watched.
    pub open_ports: BTreeMap<String, bool>,
}

/// Shares the leader between threads. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct SharedLeader {
    latest: Arc<Mutex<(Option<LeaderDisplay>, Option<RunningMembers>)>>,
    members_changed: Arc<Notify>,
}

impl SharedLeader {
    /// Replaces the leader.
    pub fn set(&self, status: LeaderDisplay) {
        self.lock().0 = Some(status);
    }

    /// Replaces the number of running members.
    pub fn set_running_members(&self, members: RunningMembers) {
        // The description also counts tasks, which change all the time on a busy cluster.
        let old = self.lock().1.replace(members.clone());
        if old.is_none_or(|old| {
            old.has_failed != members.has_failed || old.open_ports != members.open_ports
        }) {
            self.members_changed.notify_one();
        }
    }

    /// Waits until the running members differ from those at the last call.
    pub async fn members_changed(&self) {
        self.members_changed.notified().await;
    }

    /// Returns the known facts; `None` if the leader is not watched.
    pub fn get(&self) -> Option<LeaderDisplay> {
        let board = self.lock();
        board.0.clone().map(|status| LeaderDisplay {
            running_members: board.1.clone(),
            ..status
        })
    }

    fn lock(&self) -> MutexGuard<'_, (Option<LeaderDisplay>, Option<RunningMembers>)> {
        // The value is complete even if a writer has panicked.
        self.latest.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::task::{Context, Waker};

    use super::*;

    #[test]
    fn only_other_members_wake_the_table_of_hosts() {
        let board = SharedLeader::default();
        let wakes = [("7 tasks", true), ("8 tasks", true), ("8 tasks", false)].map(
            |(description, is_open)| {
                board.set_running_members(RunningMembers {
                    description: description.to_owned(),
                    open_ports: [("s1".to_owned(), is_open)].into(),
                    ..RunningMembers::default()
                });
                let changed = std::pin::pin!(board.members_changed());
                changed
                    .poll(&mut Context::from_waker(Waker::noop()))
                    .is_ready()
            },
        );
        assert_eq!(wakes, [true, false, true]);
    }
}
