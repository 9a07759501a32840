//! The current leader for the screen. This is never recorded, and no check uses it.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use text::units::Stamp;

/// Whether a member of the cluster leads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LeaderTone {
    /// One leads and is advertised.
    Leads,
    /// One is elected but not advertised: it is prepared, or has not registered yet.
    Elected,
    /// None, or more than one.
    Waits,
    Unknown,
    /// The inventory does not say where leaders are elected, so nobody watches. Only the number of running members is known.
    Unwatched,
}

/// The known facts about the leader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeaderSeen {
    /// A description without control characters.
    pub words: String,
    pub tone: LeaderTone,
    /// Since when.
    pub since: Stamp,
    /// True if this was the state at the first check, so that it began before `since`.
    pub longer: bool,
    /// When it was last checked.
    pub confirmed: Stamp,
    /// The last known leader, if it is unknown now.
    pub before: Option<String>,
    /// How often the leader has changed since the start.
    pub elections: u32,
    /// The number of running members, as text.
    pub beside: Option<String>,
}

/// Shares the leader between threads. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct LeaderBoard {
    seen: Arc<Mutex<(Option<LeaderSeen>, Option<String>)>>,
}

impl LeaderBoard {
    /// Replaces the leader.
    pub fn put(&self, status: LeaderSeen) {
        self.lock().0 = Some(status);
    }

    /// Replaces the number of running members.
    pub fn put_beside(&self, description: String) {
        self.lock().1 = Some(description);
    }

    /// Returns the known facts; `None` if the leader is not watched.
    pub fn get(&self) -> Option<LeaderSeen> {
        let board = self.lock();
        board.0.clone().map(|status| LeaderSeen {
            beside: board.1.clone(),
            ..status
        })
    }

    fn lock(&self) -> MutexGuard<'_, (Option<LeaderSeen>, Option<String>)> {
        // The value is complete even if a writer has panicked.
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
