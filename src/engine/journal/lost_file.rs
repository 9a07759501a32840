//! Checks whether the journal is still in its place. Someone may delete the directory during a session, or mount
//! another file system over it, and nobody would find later records.

use std::{
    fs::{self, File},
    io::{self, Read as _, Seek as _},
    os::unix::fs::MetadataExt as _,
    path::Path,
    sync::{Mutex, PoisonError},
    thread::sleep,
    time::Duration,
};

use super::{
    Holder, JournalError, SessionDir,
    adopt::replace,
    lock::{self, Lock},
    store::{doing, make_dirs},
};

/// Someone may still be deleting the directory, so a new file counts only if it survives this long.
const STAYS: Duration = Duration::from_millis(300);
/// How often the journal is written again until it survives.
const TRIES: u32 = 10;

/// An open journal, to check that its path still leads to it.
#[derive(Debug)]
pub struct JournalFile {
    dir: SessionDir,
    file: File,
    holder: Holder,
    claim: Option<String>,
    anew: Mutex<Option<Anew>>,
}

/// The new file after the old one was removed.
#[derive(Debug)]
struct Anew {
    id: FileId,
    _lock: Lock,
}

type FileId = (u64, u64);

fn id_of(metadata: fs::Metadata) -> FileId {
    (metadata.dev(), metadata.ino())
}

impl JournalFile {
    pub(super) fn of(
        dir: &SessionDir,
        journal: &Path,
        holder: &Holder,
    ) -> Result<Self, JournalError> {
        let claim = fs::read_to_string(dir.claim_file()).ok();
        Ok(Self {
            dir: dir.clone(),
            file: File::open(journal).map_err(doing("opening", journal))?,
            holder: holder.clone(),
            claim,
            anew: Mutex::new(None),
        })
    }

    pub(super) fn dir(&self) -> &SessionDir {
        &self.dir
    }

    /// Returns an error if the journal is gone. If nothing is in its place, it is written again with all records first,
    /// so that the session can be resumed.
    pub fn check(&self) -> Result<(), JournalError> {
        let path = self.dir.journal();
        let current = fs::metadata(&path).map(id_of);
        if let (Ok(current), Ok(opened)) = (&current, self.file.metadata())
            && *current == id_of(opened)
        {
            return Ok(());
        }
        // After a panic, the file may or may not exist; it is checked again.
        let mut replacement = self.anew.lock().unwrap_or_else(PoisonError::into_inner);
        let may_rewrite = match current {
            Ok(current) => replacement
                .as_ref()
                .is_some_and(|replacement| replacement.id == current),
            Err(error) => error.kind() == io::ErrorKind::NotFound,
        };
        if may_rewrite {
            // Release the old lock, because the next step takes it again.
            *replacement = None;
            *replacement = self.write_anew();
        }
        let advice = if may_rewrite && replacement.is_some() {
            "Firstlight has written it again: resume the session"
        } else {
            "find it before you resume the session"
        };
        Err(JournalError::Vanished { path, then: advice })
    }

    fn write_anew(&self) -> Option<Anew> {
        let path = self.dir.journal();
        for _ in 0..TRIES {
            let written = self.write();
            sleep(STAYS);
            if let Ok(replacement) = written
                && fs::metadata(&path).is_ok_and(|metadata| id_of(metadata) == replacement.id)
            {
                return Some(replacement);
            }
        }
        None
    }

    fn write(&self) -> Result<Anew, JournalError> {
        let path = self.dir.journal();
        make_dirs(self.dir.path())?;
        let lock = lock::take(&self.dir, "", &self.holder)?;
        if let Some(claim) = &self.claim {
            self.dir.keep_claim(claim)?;
        }
        let (mut file, mut bytes) = (&self.file, Vec::new());
        file.rewind()
            .and_then(|()| file.read_to_end(&mut bytes))
            .map_err(doing("reading", &path))?;
        replace(&self.dir, &path, &bytes)?;
        let id = fs::metadata(&path)
            .map(id_of)
            .map_err(doing("looking at", &path))?;
        Ok(Anew { id, _lock: lock })
    }
}
