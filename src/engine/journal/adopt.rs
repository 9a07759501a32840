//! Continues a session of another machine from a copy of its journal.

use std::{
    fs::{self, OpenOptions},
    io::{self, Write as _},
    path::Path,
};

use super::{
    Head, Holder, Journal, JournalError, SessionDir, Sessions, lock,
    lost_file::JournalFile,
    read,
    store::{doing, private, save_numbered, sync_dir},
};
use session::Event;
use text::units::Stamp;

/// Start of the note about a take-over. The report skips it when it counts how long nobody drove the session.
pub const TAKEN_OVER: &str = "taken over from ";

/// A session from another machine.
#[derive(Debug, Clone)]
pub struct Elsewhere<'a> {
    /// The copy of its journal.
    pub copy: &'a [u8],
    /// The path of the copy, for messages.
    pub from: &'a Path,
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
            Err(source) => Err(doing("reading", &self.claim_file())(source)),
        }
    }

    /// True if the hosts already know this driver.
    pub fn was_claimed(&self) -> bool {
        self.claim_file().exists()
    }

    /// Saves the name by which the hosts know this driver.
    pub fn keep_claim(&self, claim: &str) -> Result<(), JournalError> {
        replace(self, &self.claim_file(), claim.as_bytes())
    }

    /// Deletes that name, once the session's lock is gone from all hosts.
    pub fn forget_claim(&self) -> Result<(), JournalError> {
        remove_if_exists(&self.claim_file())?;
        sync_dir(self.path())
    }

    /// Saves that the session continues elsewhere, so that it is not offered here any more.
    pub fn keep_went_on(&self, why: &str) -> Result<(), JournalError> {
        replace(self, &self.went_on_file(), why.as_bytes())
    }

    /// Returns who continued the session elsewhere, if anyone did.
    pub fn went_on(&self) -> Option<String> {
        fs::read_to_string(self.went_on_file()).ok()
    }

    /// Deletes that note, because the session continues here again.
    pub fn forget_went_on(&self) -> Result<(), JournalError> {
        remove_if_exists(&self.went_on_file())
    }
}

impl Sessions {
    /// Makes the copy a session of this machine, and records the take-over. If the session is already here, its journal
    /// is replaced by the copy, and different records are saved in a file. If this is interrupted, it can be repeated.
    pub fn adopt(
        &self,
        remote: &Elsewhere<'_>,
        holder: &Holder,
        at: Stamp,
    ) -> Result<String, JournalError> {
        let (records, torn) = read::read(remote.copy, remote.from)?;
        let (Some(Event::Opened(opened)), Some(last)) =
            (records.first().map(|first| &first.event), records.last())
        else {
            return Err(JournalError::Empty(remote.from.to_owned()));
        };
        let complete = remote
            .copy
            .get(..torn.map_or(remote.copy.len(), |torn| torn.offset as usize))
            .unwrap_or_default();
        let dir = self.dir(&opened.session)?;
        let is_new = !dir.path().exists();
        let work_dir = if is_new {
            self.fresh(&opened.session)?
        } else {
            dir.clone()
        };
        let lock = lock::take(&work_dir, &opened.session, holder)?;
        if !is_new {
            set_other_aside(&work_dir, complete)?;
        }
        // If the process is killed after this line, the session can still be resumed.
        work_dir.keep_claim(remote.claim)?;
        work_dir.forget_went_on()?;
        let path = work_dir.journal();
        replace(&work_dir, &path, complete)?;
        let file = OpenOptions::new()
            .append(true)
            .open(&path)
            .map_err(doing("opening", &path))?;
        let head = Head {
            seq: last.seq,
            hash: last.hash,
            bytes: complete.len() as u64,
        };
        let journal_file = JournalFile::of(&work_dir, &path, holder)?;
        let mut journal = Journal::in_dir(file, head, journal_file, lock);
        journal.append(
            at,
            &[Event::Noted {
                text: remote.why.to_owned(),
            }],
        )?;
        if is_new {
            self.name(&work_dir, &dir)?;
        }
        Ok(opened.session.clone())
    }
}

/// Saves a journal that differs from the copy.
fn set_other_aside(dir: &SessionDir, copy: &[u8]) -> Result<(), JournalError> {
    let path = dir.journal();
    let local = match fs::read(&path) {
        Ok(local) => local,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(source) => return Err(doing("reading", &path)(source)),
    };
    if copy.starts_with(&local) {
        return Ok(());
    }
    save_numbered(dir, "journal.other", "journals", &local)
}

fn remove_if_exists(path: &Path) -> Result<(), JournalError> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(doing("removing", path)(error))
        }
        _ => Ok(()),
    }
}

/// Replaces a file of a session completely or not at all.
pub(super) fn replace(dir: &SessionDir, path: &Path, bytes: &[u8]) -> Result<(), JournalError> {
    let temporary = path.with_extension("new");
    write_synced(&temporary, bytes)
        .and_then(|()| fs::rename(&temporary, path))
        .map_err(doing("writing", path))?;
    sync_dir(dir.path())
}

fn write_synced(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = private()
        .write(true)
        .create(true)
        .truncate(true)
        .open(path)?;
    file.write_all(bytes)?;
    file.sync_all()
}
