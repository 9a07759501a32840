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
    JournalError, JournalHolder, SessionDir,
    adopt::replace_file,
    lock::{self, JournalLock},
    store::{io_error, make_dirs},
};

/// Someone may still be deleting the directory, so a new file counts only if it survives this long.
const SURVIVAL_TIME: Duration = Duration::from_millis(300);
/// How often the journal is written again until it survives.
const TRIES: u32 = 10;

/// An open journal, to check that its path still leads to it.
#[derive(Debug)]
pub struct JournalFile {
    dir: SessionDir,
    file: File,
    holder: JournalHolder,
    claim: Option<String>,
    replacement: Mutex<Option<RewrittenFile>>,
}

/// The new file after the old one was removed.
#[derive(Debug)]
struct RewrittenFile {
    id: FileId,
    _lock: JournalLock,
}

type FileId = (u64, u64);

fn file_id(metadata: fs::Metadata) -> FileId {
    (metadata.dev(), metadata.ino())
}

impl JournalFile {
    pub(super) fn open(
        dir: &SessionDir,
        journal: &Path,
        holder: &JournalHolder,
    ) -> Result<Self, JournalError> {
        let claim = fs::read_to_string(dir.claim_file()).ok();
        Ok(Self {
            dir: dir.clone(),
            file: File::open(journal).map_err(io_error("opening", journal))?,
            holder: holder.clone(),
            claim,
            replacement: Mutex::new(None),
        })
    }

    pub(super) fn dir(&self) -> &SessionDir {
        &self.dir
    }

    /// Returns an error if the journal is gone. If nothing is in its place, it is written again with all records first,
    /// so that the session can be resumed.
    pub fn check(&self) -> Result<(), JournalError> {
        let path = self.dir.journal();
        let current = fs::metadata(&path).map(file_id);
        if let (Ok(current), Ok(opened)) = (&current, self.file.metadata())
            && *current == file_id(opened)
        {
            return Ok(());
        }
        // After a panic, the file may or may not exist; it is checked again.
        let mut replacement = self
            .replacement
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let may_rewrite = match current {
            Ok(current) => replacement
                .as_ref()
                .is_some_and(|replacement| replacement.id == current),
            Err(error) => error.kind() == io::ErrorKind::NotFound,
        };
        if may_rewrite {
            // Release the old lock, because the next step takes it again.
            *replacement = None;
            *replacement = self.rewrite_until_it_survives();
        }
        let advice = if may_rewrite && replacement.is_some() {
            "Firstlight has written it again: resume the session"
        } else {
            "find it before you resume the session"
        };
        Err(JournalError::Vanished { path, then: advice })
    }

    fn rewrite_until_it_survives(&self) -> Option<RewrittenFile> {
        let path = self.dir.journal();
        for _ in 0..TRIES {
            let written = self.rewrite();
            sleep(SURVIVAL_TIME);
            if let Ok(replacement) = written
                && fs::metadata(&path).is_ok_and(|metadata| file_id(metadata) == replacement.id)
            {
                return Some(replacement);
            }
        }
        None
    }

    fn rewrite(&self) -> Result<RewrittenFile, JournalError> {
        let path = self.dir.journal();
        make_dirs(self.dir.path())?;
        let lock = lock::acquire(&self.dir, "", &self.holder)?;
        if let Some(claim) = &self.claim {
            self.dir.save_claim(claim)?;
        }
        let (mut file, mut bytes) = (&self.file, Vec::new());
        file.rewind()
            .and_then(|()| file.read_to_end(&mut bytes))
            .map_err(io_error("reading", &path))?;
        replace_file(&self.dir, &path, &bytes)?;
        let id = fs::metadata(&path)
            .map(file_id)
            .map_err(io_error("looking at", &path))?;
        Ok(RewrittenFile { id, _lock: lock })
    }
}
