//! Finds unfinished sessions quickly, because every new session starts with this.

use super::{
    JournalError, SessionStore,
    read::{first_record, read_session_end},
};
use session::{Event, SessionStart};
use text::units::Stamp;

/// An unfinished session.
#[derive(Debug, Clone, PartialEq)]
pub struct UnfinishedSession {
    pub id: String,
    /// When it was opened.
    pub at: Stamp,
    /// Its first event.
    pub opened: SessionStart,
}

impl SessionStore {
    /// Like [`Self::resolve`], for a resume: `last` is the newest unfinished session, if there is one.
    pub fn resolve_to_resume(&self, query: &str) -> Result<String, JournalError> {
        if query != "last" {
            return self.resolve(query);
        }
        let mut open = self.ids()?;
        open.retain(|id| self.is_unfinished(id));
        // A session with only its first event has nothing to continue.
        let newest = open
            .iter()
            .rfind(|id| self.has_progress(id))
            .or_else(|| open.last());
        newest.map_or_else(|| self.resolve(query), |id| Ok(id.clone()))
    }

    /// True if a session has not ended and did not continue elsewhere.
    /// Those among the newest `limit` sessions that ran on this cluster, and wrote to their journals within a day.
    pub fn newest_on(&self, cluster: &str, limit: usize) -> Vec<String> {
        let newest = self.ids().unwrap_or_default().into_iter().rev().take(limit);
        newest.filter(|id| {
            let journal = self.unchecked_dir(id).journal();
            let age = journal.metadata().ok().and_then(|file| file.modified().ok()?.elapsed().ok());
            age < Some(std::time::Duration::from_hours(24))
                && first_record(&journal).is_some_and(|first| matches!(first.event, Event::Opened(opened) if opened.inventory.cluster == cluster))
        }).collect()
    }

    fn is_unfinished(&self, id: &str) -> bool {
        self.dir(id).is_ok_and(|dir| {
            read_session_end(&dir.journal()).is_none() && dir.continued_elsewhere().is_none()
        })
    }

    /// The unfinished sessions among the newest `limit`, newest first, without those that continued elsewhere. This
    /// reads only the first and last records; a resume checks the rest.
    pub fn unfinished(
        &self,
        limit: usize,
    ) -> Result<impl Iterator<Item = UnfinishedSession>, JournalError> {
        let newest = self.ids()?.into_iter().rev().take(limit);
        Ok(newest.filter_map(|id| {
            if !self.is_unfinished(&id) {
                return None;
            }
            let record = first_record(&self.unchecked_dir(&id).journal())?;
            match record.event {
                Event::Opened(opened) => Some(UnfinishedSession {
                    id,
                    at: record.at,
                    opened: *opened,
                }),
                _ => None,
            }
        }))
    }
}
