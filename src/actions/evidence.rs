//! Saves evidence files: results that are too large for the journal, in the session's directory.
//!
//! A file appears under its name only when it is complete and synced, and only its owner can read it. Its name
//! begins with the action or check that saved it (`evidence/a12-staged.jsonl`); files of checks also have a
//! digest in the name, because checks are repeated. The journal contains name, size and SHA-256, so that a
//! changed or lost file is noticed. Without a session (`doctor` or a prediction), nothing is saved, and the
//! report says so.

use std::{
    fs::{self, DirBuilder, File, OpenOptions},
    io::{self, Read as _, Write as _},
    os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _},
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
};

use runbook::output::EvidenceFile;
use thiserror::Error;

use hosts::{known_digests::sha256_of_bytes, lock};

/// Maximum size of an evidence file; 100,000 tasks with their details need about a tenth of it.
pub const FILE_BYTES_MAX: u64 = 512 << 20;
/// Maximum size of all evidence of a session: enough for a day of checks on a large cluster, without filling
/// the disk.
pub const SESSION_BYTES_MAX: u64 = 4 << 30;
/// Maximum number of evidence files of a session.
const FILES_MAX: u64 = 20_000;
/// Maximum length of a file name, in bytes.
const NAME_MAX: usize = 160;
/// Number of digest digits in the file names of checks.
const DIGEST_DIGITS: usize = 12;
/// Name of the evidence directory in a session's directory.
pub const EVIDENCE_DIR: &str = "evidence";

/// A saved evidence file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SavedEvidence {
    /// Path of the file in the session's directory.
    pub file: String,
    /// Current absolute path.
    pub path: PathBuf,
    /// SHA-256 of the content, in hex.
    pub sha256: String,
    pub bytes: u64,
}

impl SavedEvidence {
    /// Describes it for later steps.
    pub fn to_output(&self) -> EvidenceFile {
        EvidenceFile {
            file: self.file.clone(),
            path: self.path.display().to_string(),
            sha256: self.sha256.clone(),
            bytes: self.bytes,
        }
    }
}

/// Why evidence was not saved or cannot be read.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum EvidenceError {
    #[error("not saved to a file: files are only saved in a session")]
    NoSession,
    /// The output does not name an evidence file.
    #[error("no evidence file is given")]
    NotNamed,
    /// The file was changed after it was saved.
    #[error("{0}")]
    Changed(String),
    /// The file or the session has reached a limit.
    #[error("not saved to a file: {0}")]
    OverLimit(String),
    /// A system call failed.
    #[error("{doing} {path}: {why}")]
    Io {
        /// The attempted operation.
        doing: &'static str,
        path: String,
        why: String,
    },
}

/// The evidence of one session. Cheap to clone.
#[derive(Debug, Clone)]
pub struct EvidenceStore {
    /// The session's directory.
    session_dir: PathBuf,
    usage: Arc<Mutex<Option<Usage>>>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Usage {
    files: u64,
    bytes: u64,
}

fn io_error(doing: &'static str, path: &Path) -> impl FnOnce(io::Error) -> EvidenceError {
    move |error| EvidenceError::Io {
        doing,
        path: path.display().to_string(),
        why: error.to_string(),
    }
}

impl EvidenceStore {
    /// Creates the evidence of a session with this directory.
    pub fn in_session(session: impl Into<PathBuf>) -> Self {
        Self {
            session_dir: session.into(),
            usage: Arc::default(),
        }
    }

    /// Returns the session's directory.
    pub fn session_dir(&self) -> &Path {
        &self.session_dir
    }

    /// Returns the session's name, which is the name of its directory.
    pub fn session_name(&self) -> Option<String> {
        Some(self.session_dir.file_name()?.to_string_lossy().into_owned())
    }

    /// Saves data in a file whose name begins with `tag`, and waits until it is on the disk. An identical file
    /// is kept.
    pub fn save(
        &self,
        tag: &EvidenceTag,
        name: &str,
        bytes: &[u8],
    ) -> Result<SavedEvidence, EvidenceError> {
        let size = bytes.len() as u64;
        if size > FILE_BYTES_MAX {
            return Err(EvidenceError::OverLimit(format!(
                "{name} has {size} bytes; the limit is {FILE_BYTES_MAX}"
            )));
        }
        let sha256 = sha256_of_bytes(bytes);
        let file = format!("{EVIDENCE_DIR}/{}", tag.file_name(name, &sha256));
        let saved = SavedEvidence {
            path: self.session_dir.join(&file),
            file,
            sha256,
            bytes: size,
        };
        let dir = self.session_dir.join(EVIDENCE_DIR);
        // Locked during the whole function, because an action and a check may save files at the same time.
        let mut usage = lock(&self.usage);
        let used = match *usage {
            Some(used) => used,
            None => self.prepare_dir(&dir)?,
        };
        if has_content(&saved.path, bytes) {
            *usage = Some(used);
            return Ok(saved);
        }
        if used.files >= FILES_MAX || used.bytes.saturating_add(size) > SESSION_BYTES_MAX {
            return Err(EvidenceError::OverLimit(format!(
                "this session already has {} bytes of evidence in {} files",
                used.bytes, used.files
            )));
        }
        write_atomically(&dir, &saved.path, bytes)?;
        *usage = Some(Usage {
            files: used.files + 1,
            bytes: used.bytes + size,
        });
        Ok(saved)
    }

    /// Adds a file that was saved on another machine, with the same name.
    pub fn import(&self, name: &str, bytes: &[u8]) -> Result<(), EvidenceError> {
        let dir = self.session_dir.join(EVIDENCE_DIR);
        self.prepare_dir(&dir)?;
        write_atomically(&dir, &dir.join(name), bytes)
    }

    /// Creates the directory, or counts the files of an earlier process.
    fn prepare_dir(&self, dir: &Path) -> Result<Usage, EvidenceError> {
        match DirBuilder::new().mode(0o700).create(dir) {
            Ok(()) => sync_dir(&self.session_dir)?,
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            Err(error) => return Err(io_error("making", dir)(error)),
        }
        let mut usage = Usage::default();
        for entry in fs::read_dir(dir)
            .map_err(io_error("reading", dir))?
            .flatten()
        {
            usage.files += 1;
            usage.bytes += entry.metadata().map_or(0, |metadata| metadata.len());
        }
        Ok(usage)
    }

    /// Reads the file that an output names (`file`, `sha256`) and checks that it has not changed.
    pub fn read(&self, evidence: &EvidenceFile) -> Result<Vec<u8>, EvidenceError> {
        let (file, expected) = (evidence.file.as_str(), evidence.sha256.as_str());
        // Only names in the evidence directory are valid.
        let (dir, name) = file.split_once('/').ok_or(EvidenceError::NotNamed)?;
        if dir != EVIDENCE_DIR || name.contains('/') || name.starts_with('.') {
            return Err(EvidenceError::NotNamed);
        }
        let local_path = self.session_dir.join(file);
        // After a take-over on the same machine, the file is still in the session's first directory.
        let suffix = Path::new(self.session_dir.file_name().unwrap_or_default()).join(file);
        let original_path = Some(PathBuf::from(&evidence.path));
        let original_path = original_path
            .filter(|path| path.ends_with(&suffix) && !local_path.exists() && path.is_file());
        let path = original_path.unwrap_or(local_path);
        let mut bytes = Vec::new();
        let reader = File::open(&path).map_err(io_error("opening", &path))?;
        reader
            .take(FILE_BYTES_MAX)
            .read_to_end(&mut bytes)
            .map_err(io_error("reading", &path))?;
        let actual = sha256_of_bytes(&bytes);
        if actual != expected {
            return Err(EvidenceError::Changed(format!(
                "{file} has changed since it was saved: its SHA-256 is {actual}, not {expected}"
            )));
        }
        Ok(bytes)
    }
}

/// Returns whether a file has exactly this content.
fn has_content(path: &Path, bytes: &[u8]) -> bool {
    let same_size = fs::metadata(path)
        .is_ok_and(|existing| existing.is_file() && existing.len() == bytes.len() as u64);
    same_size && fs::read(path).is_ok_and(|existing| existing == bytes)
}

/// Writes a file of a session atomically and syncs it.
pub fn write_atomically(dir: &Path, path: &Path, bytes: &[u8]) -> Result<(), EvidenceError> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let temporary = dir.join(format!(".{name}.new"));
    let opened = OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(true)
        .mode(0o600)
        .open(&temporary);
    let mut file = opened.map_err(io_error("making", &temporary))?;
    file.write_all(bytes)
        .map_err(io_error("writing", &temporary))?;
    file.sync_all().map_err(io_error("syncing", &temporary))?;
    fs::rename(&temporary, path).map_err(io_error("naming", path))?;
    sync_dir(dir)
}

fn sync_dir(dir: &Path) -> Result<(), EvidenceError> {
    File::open(dir)
        .and_then(|dir| dir.sync_all())
        .map_err(io_error("syncing", dir))
}

/// The action or check that saved a file; the first part of its name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum EvidenceTag {
    /// An attempt of an action, which saves a file once.
    Attempt(String),
    /// A check, which may be repeated.
    Check(String),
}

impl EvidenceTag {
    /// Returns the file name: short, and safe for shells.
    fn file_name(&self, name: &str, sha256: &str) -> String {
        let full = match self {
            Self::Attempt(attempt) => format!("{attempt}-{name}"),
            Self::Check(check) => {
                format!(
                    "{check}-{}-{name}",
                    sha256.get(..DIGEST_DIGITS).unwrap_or(sha256)
                )
            }
        };
        let full = full.replace(
            |c: char| !c.is_ascii_alphanumeric() && !"._-".contains(c),
            "_",
        );
        let start = full.len().saturating_sub(NAME_MAX);
        // The end of the name is kept, because it tells what the file contains.
        full.get(start..)
            .unwrap_or(&full)
            .trim_start_matches('.')
            .to_owned()
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    fn attempt(n: u64) -> EvidenceTag {
        EvidenceTag::Attempt(format!("a{n}"))
    }

    #[test]
    fn saved_evidence_is_private_and_reads_back() {
        let dir = tempfile::tempdir().unwrap();
        let evidence = EvidenceStore::in_session(dir.path());
        let kept = evidence
            .save(&attempt(3), "staged.jsonl", b"one\ntwo\n")
            .unwrap();
        assert_eq!(
            (kept.file.as_str(), kept.bytes),
            ("evidence/a3-staged.jsonl", 8)
        );
        assert_eq!(evidence.read(&kept.to_output()).unwrap(), b"one\ntwo\n");
        assert_eq!(
            fs::metadata(&kept.path).unwrap().permissions().mode() & 0o777,
            0o600
        );
        assert_eq!(
            fs::metadata(dir.path().join(EVIDENCE_DIR))
                .unwrap()
                .permissions()
                .mode()
                & 0o777,
            0o700
        );
        assert_eq!(
            evidence
                .save(&attempt(3), "staged.jsonl", b"one\ntwo\n")
                .unwrap(),
            kept
        );
        assert_eq!(
            fs::read_dir(dir.path().join(EVIDENCE_DIR)).unwrap().count(),
            1
        );
    }

    #[test]
    fn a_repeated_check_does_not_overwrite_earlier_evidence() {
        let dir = tempfile::tempdir().unwrap();
        let evidence = EvidenceStore::in_session(dir.path());
        let check = EvidenceTag::Check("compare-local-g0".to_owned());
        let first = evidence.save(&check, "ids.json", b"1").unwrap();
        let second = evidence.save(&check, "ids.json", b"2").unwrap();
        assert_ne!(first.file, second.file);
        assert_eq!(evidence.read(&first.to_output()).unwrap(), b"1");
    }

    #[test]
    fn changed_files_and_paths_outside_the_store_are_refused() {
        let dir = tempfile::tempdir().unwrap();
        let evidence = EvidenceStore::in_session(dir.path());
        let kept = evidence.save(&attempt(1), "x", b"good").unwrap();
        fs::write(&kept.path, b"evil").unwrap();
        assert!(matches!(
            evidence.read(&kept.to_output()),
            Err(EvidenceError::Changed(_))
        ));
        for file in [
            "/etc/passwd",
            "evidence/../journal.jsonl",
            "journal.jsonl",
            "evidence/.x",
        ] {
            assert_eq!(
                evidence.read(&runbook::output::Output::read(
                    &serde_json::json!({"file": file, "sha256": ""})
                )),
                Err(EvidenceError::NotNamed),
                "{file}"
            );
        }
    }

    #[test]
    fn file_names_are_sanitized_and_shortened() {
        let dir = tempfile::tempdir().unwrap();
        let evidence = EvidenceStore::in_session(dir.path());
        let tag = EvidenceTag::Check(format!("../{}\n", "h".repeat(400)));
        let kept = evidence.save(&tag, "a/b c.json", b"").unwrap();
        assert!(
            kept.file.ends_with("-a_b_c.json") && kept.file.len() < 200,
            "{}",
            kept.file
        );
        assert!(kept.path.is_file());
    }
}
