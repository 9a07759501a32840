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
    /// In words, without control characters.
    pub words: String,
    /// Whether one leads.
    pub tone: LeaderTone,
    /// Since when.
    pub since: Stamp,
    /// True if that was already so at the first check: then the real start is earlier.
    pub longer: bool,
    /// When it was last checked.
    pub confirmed: Stamp,
    /// The last known leader, if it is unknown now.
    pub before: Option<String>,
    /// How often the leader has changed since the start.
    pub elections: u32,
    /// The number of running members, in words.
    pub beside: Option<String>,
}

/// Shares the leader between threads. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct LeaderBoard {
    seen: Arc<Mutex<(Option<LeaderSeen>, Option<String>)>>,
}

impl LeaderBoard {
    /// Replaces the leader.
    pub fn put(&self, seen: LeaderSeen) {
        self.lock().0 = Some(seen);
    }

    /// Replaces the number of running members.
    pub fn put_beside(&self, words: String) {
        self.lock().1 = Some(words);
    }

    /// Returns the known facts; `None` if the leader is not watched.
    pub fn get(&self) -> Option<LeaderSeen> {
        let board = self.lock();
        board.0.clone().map(|seen| LeaderSeen {
            beside: board.1.clone(),
            ..seen
        })
    }

    fn lock(&self) -> MutexGuard<'_, (Option<LeaderSeen>, Option<String>)> {
        // The value is complete even if a writer has panicked.
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
