//! Continues a session of another machine from a copy of its journal.

use std::{
    fs::{self, OpenOptions},
    io::{self, Write as _},
    path::Path,
};

use super::{
    Head, Holder, Journal, JournalError, SessionDir, Sessions,
    disk::FileDisk,
    lock::{self, Taken},
    place::JournalFile,
    read,
    store::{doing, private, sync_dir},
};
use session::Event;
use text::units::Stamp;

/// Most saved journals that differ from a copy.
const OTHERS_MAX: u32 = 1000;

/// Start of the note about a take-over. The report skips it when it counts how long nobody drove the session.
pub const TAKEN_OVER: &str = "taken over from ";

/// A session from another machine.
#[derive(Debug, Clone)]
pub struct Elsewhere<'a> {
    /// The copy of its journal.
    pub copy: &'a [u8],
    /// The place of the copy, for messages.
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
        match fs::remove_file(self.claim_file()) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                Err(doing("removing", &self.claim_file())(error))
            }
            _ => sync_dir(self.path()),
        }
    }

    /// Saves that the session continues elsewhere, so that it is not offered here any more.
    pub fn keep_went_on(&self, why: &str) -> Result<(), JournalError> {
        replace(self, &self.went_on_file(), why.as_bytes())
    }

    /// Returns the person who continued it elsewhere.
    pub fn went_on(&self) -> Option<String> {
        fs::read_to_string(self.went_on_file()).ok()
    }

    /// The session continues here again.
    pub fn forget_went_on(&self) -> Result<(), JournalError> {
        match fs::remove_file(self.went_on_file()) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                Err(doing("removing", &self.went_on_file())(error))
            }
            _ => Ok(()),
        }
    }
}

impl Sessions {
    /// Makes the copy a session of this machine, and records the take-over. If the session is already here, its journal
    /// is replaced by the copy, and different records are saved in a file. If this is interrupted, it can be repeated.
    pub fn adopt(
        &self,
        it: &Elsewhere<'_>,
        holder: &Holder,
        at: Stamp,
    ) -> Result<String, JournalError> {
        let (records, torn) = read::read(it.copy, it.from)?;
        let (Some(Event::Opened(opened)), Some(last)) =
            (records.first().map(|first| &first.event), records.last())
        else {
            return Err(JournalError::Empty(it.from.to_owned()));
        };
        let whole = it
            .copy
            .get(..torn.map_or(it.copy.len(), |torn| torn.offset as usize))
            .unwrap_or_default();
        let dir = self.dir(&opened.session)?;
        let (place, is_new) = if dir.path().exists() {
            (dir.clone(), false)
        } else {
            (self.fresh(&opened.session)?, true)
        };
        let lock = match lock::take(&place.lock(), holder)? {
            Taken::Held(lock) => lock,
            Taken::By(by) => {
                return Err(JournalError::Locked {
                    session: opened.session.clone(),
                    by,
                });
            }
        };
        if !is_new {
            set_other_aside(&place, whole)?;
        }
        // If the process is killed after this line, the session can still be resumed.
        place.keep_claim(it.claim)?;
        place.forget_went_on()?;
        replace(&place, &place.journal(), whole)?;
        let file = OpenOptions::new()
            .append(true)
            .open(place.journal())
            .map_err(doing("opening", &place.journal()))?;
        let head = Head {
            seq: last.seq,
            hash: last.hash,
            bytes: whole.len() as u64,
        };
        let own = JournalFile::of(&place, &place.journal(), holder)
            .map_err(doing("opening", &place.journal()))?;
        let mut journal = Journal::in_dir(Box::new(FileDisk(file)), head, own, lock);
        journal.append(
            at,
            &[Event::Noted {
                text: it.why.to_owned(),
            }],
        )?;
        if is_new {
            self.name(&place, &dir)?;
        }
        Ok(opened.session.clone())
    }
}

/// Saves a journal that differs from the copy.
fn set_other_aside(dir: &SessionDir, copy: &[u8]) -> Result<(), JournalError> {
    let path = dir.journal();
    let own = match fs::read(&path) {
        Ok(own) => own,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(source) => return Err(doing("reading", &path)(source)),
    };
    if copy.starts_with(&own) {
        return Ok(());
    }
    for n in 1..=OTHERS_MAX {
        let aside = dir.path().join(format!("journal.other-{n}"));
        match private().write(true).create_new(true).open(&aside) {
            Ok(mut file) => {
                file.write_all(&own)
                    .and_then(|()| file.sync_all())
                    .map_err(doing("setting aside", &aside))?;
                return sync_dir(dir.path());
            }
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            Err(source) => return Err(doing("setting aside", &aside)(source)),
        }
    }
    Err(doing("setting aside", &path)(io::Error::other(format!(
        "{OTHERS_MAX} journals are there"
    ))))
}

/// Replaces a file of a session completely or not at all.
pub(super) fn replace(dir: &SessionDir, path: &Path, bytes: &[u8]) -> Result<(), JournalError> {
    let draft = path.with_extension("new");
    write_synced(&draft, bytes)
        .and_then(|()| fs::rename(&draft, path))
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
