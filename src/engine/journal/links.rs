//! Links between a session and the one that follows it with another runbook.

use std::fs;

use super::{JournalError, SessionStore, adopt::replace_file};

/// Files with the id of the session that followed with another runbook, and of the one that came before.
const NEXT_FILE: &str = "next-session";
const PREVIOUS_FILE: &str = "previous-session";

impl SessionStore {
    /// Saves that one session has led into another.
    pub fn link(&self, previous: &str, next: &str) -> Result<(), JournalError> {
        for (id, file, other) in [(next, PREVIOUS_FILE, previous), (previous, NEXT_FILE, next)] {
            let dir = self.dir(id)?;
            replace_file(&dir, &dir.path().join(file), other.as_bytes())?;
        }
        Ok(())
    }

    /// The sessions that this one has led into, in their order.
    pub fn successors(&self, id: &str) -> Vec<String> {
        self.follow_links(id, NEXT_FILE)
    }

    /// The session with which the work of this one began.
    pub fn origin(&self, id: &str) -> String {
        self.follow_links(id, PREVIOUS_FILE)
            .pop()
            .unwrap_or_else(|| id.to_owned())
    }

    fn follow_links(&self, id: &str, file: &str) -> Vec<String> {
        let mut ids: Vec<String> = Vec::new();
        while let Ok(dir) = self.dir(ids.last().map_or(id, String::as_str))
            && let Ok(other) = fs::read_to_string(dir.path().join(file))
            && self.dir(&other).is_ok_and(|dir| dir.path().is_dir())
            && !ids.contains(&other)
        {
            ids.push(other);
        }
        ids
    }
}
