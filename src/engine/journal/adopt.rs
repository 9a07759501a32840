//! Continues a session of another machine from a copy of its journal.

use std::{
    fs::{self, OpenOptions},
    io::{self, Write as _},
    path::Path,
};

use super::{
    Journal, JournalError, JournalHead, JournalHolder, SessionDir, SessionStore, lock,
    lost_file::JournalFile,
    read,
    store::{io_error, private_file_options, save_numbered, sync_dir},
};
use session::Event;
use text::units::Stamp;

/// A session from another machine.
#[derive(Debug, Clone)]
pub struct RemoteSession<'a> {
    /// The copy of its journal.
    pub journal: &'a [u8],
    /// The path of the copy, for messages.
    pub path: &'a Path,
    /// The name by which the hosts will know this driver.
    pub claim: &'a str,
    /// The people involved in the takeover and its reason, for the record.
    pub why: &'a str,
}

impl SessionDir {
    /// The name by which the session's hosts know this driver. On the first machine it is the id of the session.
    pub fn claim(&self) -> Result<String, JournalError> {
        match fs::read_to_string(self.claim_file()) {
            Ok(text) => Ok(text.trim().to_owned()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(self
                .path()
                .file_name()
                .unwrap_or_default()
                .to_string_lossy()
                .into_owned()),
            Err(source) => Err(io_error("reading", &self.claim_file())(source)),
        }
    }

    /// True if the hosts already know this driver.
    pub fn was_claimed(&self) -> bool {
        self.claim_file().exists()
    }

    /// Saves the name by which the hosts know this driver.
    pub fn save_claim(&self, claim: &str) -> Result<(), JournalError> {
        replace_file(self, &self.claim_file(), claim.as_bytes())
    }

    /// Deletes that name, once the session's lock is gone from all hosts.
    pub fn remove_claim(&self) -> Result<(), JournalError> {
        remove_if_exists(&self.claim_file())?;
        sync_dir(self.path())
    }

    /// Saves that the session continues elsewhere, so that it is not offered here any more.
    pub fn save_continued_elsewhere(&self, why: &str) -> Result<(), JournalError> {
        replace_file(self, &self.continued_elsewhere_file(), why.as_bytes())
    }

    /// Returns who continued the session elsewhere, if anyone did.
    pub fn continued_elsewhere(&self) -> Option<String> {
        fs::read_to_string(self.continued_elsewhere_file()).ok()
    }

    /// Deletes that note, because the session continues here again.
    pub fn remove_continued_elsewhere(&self) -> Result<(), JournalError> {
        remove_if_exists(&self.continued_elsewhere_file())
    }
}

impl SessionStore {
    /// Makes the copy a session of this machine, and records the take-over. If the session is already here, its journal
    /// is replaced by the copy, and different records are saved in a file. If this is interrupted, it can be repeated.
    pub fn adopt(
        &self,
        remote: &RemoteSession<'_>,
        holder: &JournalHolder,
        at: Stamp,
    ) -> Result<String, JournalError> {
        let (records, torn) = read::read(remote.journal, remote.path)?;
        let (Some(Event::Opened(opened)), Some(last)) =
            (records.first().map(|first| &first.event), records.last())
        else {
            return Err(JournalError::Empty(remote.path.to_owned()));
        };
        let complete = remote
            .journal
            .get(..torn.map_or(remote.journal.len(), |torn| torn.offset as usize))
            .unwrap_or_default();
        let dir = self.dir(&opened.session)?;
        let is_new = !dir.path().exists();
        let work_dir = if is_new {
            self.create_staging_dir(&opened.session)?
        } else {
            dir.clone()
        };
        let lock = lock::acquire(&work_dir, &opened.session, holder)?;
        if !is_new {
            save_diverged_journal(&work_dir, complete)?;
        }
        // If the process is killed after this line, the session can still be resumed.
        work_dir.save_claim(remote.claim)?;
        work_dir.remove_continued_elsewhere()?;
        let path = work_dir.journal();
        replace_file(&work_dir, &path, complete)?;
        let file = OpenOptions::new()
            .append(true)
            .open(&path)
            .map_err(io_error("opening", &path))?;
        let head = JournalHead {
            seq: last.seq,
            hash: last.hash,
            bytes: complete.len() as u64,
        };
        let journal_file = JournalFile::open(&work_dir, &path, holder)?;
        let mut journal = Journal::in_dir(file, head, journal_file, lock);
        journal.append(
            at,
            &[Event::Noted {
                text: remote.why.to_owned(),
                takes_over: true,
                automatic: false,
            }],
        )?;
        if is_new {
            self.publish_dir(&work_dir, &dir)?;
        }
        Ok(opened.session.clone())
    }
}

/// Saves a journal that differs from the copy.
fn save_diverged_journal(dir: &SessionDir, copy: &[u8]) -> Result<(), JournalError> {
    let path = dir.journal();
    let local = match fs::read(&path) {
        Ok(local) => local,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(source) => return Err(io_error("reading", &path)(source)),
    };
    if copy.starts_with(&local) {
        return Ok(());
    }
    save_numbered(dir, "journal.other", "journals", &local)
}

fn remove_if_exists(path: &Path) -> Result<(), JournalError> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(io_error("removing", path)(error))
        }
        _ => Ok(()),
    }
}

/// Replaces a file of a session completely or not at all.
pub(super) fn replace_file(
    dir: &SessionDir,
    path: &Path,
    bytes: &[u8],
) -> Result<(), JournalError> {
    let temporary = path.with_extension("new");
    write_synced(&temporary, bytes)
        .and_then(|()| fs::rename(&temporary, path))
        .map_err(io_error("writing", path))?;
    sync_dir(dir.path())
}

fn write_synced(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = private_file_options()
        .write(true)
        .create(true)
        .truncate(true)
        .open(path)?;
    file.write_all(bytes)?;
    file.sync_all()
}
