//! The directory of all sessions: creates, finds, opens and lists them.

use std::{
    ffi::OsString,
    fs::{self, DirBuilder, File, OpenOptions},
    io::{self, BufRead as _, BufReader, Write},
    os::unix::fs::{DirBuilderExt, OpenOptionsExt},
    path::{Path, PathBuf},
};

use super::{
    Journal, JournalError, JournalHead, JournalHolder, JournalRecord, TornTail, check_id, lock,
    lost_file::JournalFile,
    read::{self, scan},
};
use runbook::Mode;
use session::{AttemptId, Event, SessionStart};
use text::units::Stamp;

pub(super) const JOURNAL: &str = "journal.jsonl";
const LOCK: &str = "lock";
const CLAIM: &str = "claim";
const CONTINUED_ELSEWHERE: &str = "went-on-elsewhere";
const OUTPUT: &str = "output";
const KEPT: &str = "kept";
const MACHINES: &str = "machines.json";

/// Maximum number of saved files with the same prefix. Each takes a crash during a write, or a takeover.
const NUMBERED_MAX: u32 = 1000;

/// The usual directory of the sessions: below `$XDG_STATE_HOME` if that is an absolute path, else below
/// `~/.local/state`. `None` if neither is known.
pub fn sessions_root(xdg_state_home: Option<OsString>, home: Option<OsString>) -> Option<PathBuf> {
    let [state, home] = [xdg_state_home, home].map(|path| {
        let path = path.map(PathBuf::from);
        path.filter(|path| path.is_absolute())
    });
    let state = state.or_else(|| Some(home?.join(".local/state")))?;
    Some(state.join("firstlight/sessions"))
}

/// The directory of a session.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SessionDir {
    path: PathBuf,
}

impl SessionDir {
    pub fn path(&self) -> &Path {
        &self.path
    }

    pub fn journal(&self) -> PathBuf {
        self.path.join(JOURNAL)
    }

    /// The output file of an action.
    pub fn output(&self, attempt: AttemptId) -> PathBuf {
        self.path.join(OUTPUT).join(format!("{attempt}.log"))
    }

    /// The directory of saved files.
    pub fn kept(&self) -> PathBuf {
        self.path.join(KEPT)
    }

    /// The file that remembers which machine each host was at the first contact.
    pub fn machines_file(&self) -> PathBuf {
        self.path.join(MACHINES)
    }

    pub(super) fn lock_file(&self) -> PathBuf {
        self.path.join(LOCK)
    }

    /// The file with the name by which the hosts know this driver.
    pub fn claim_file(&self) -> PathBuf {
        self.path.join(CLAIM)
    }

    pub(super) fn continued_elsewhere_file(&self) -> PathBuf {
        self.path.join(CONTINUED_ELSEWHERE)
    }
}

/// The start of a session, for lists.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SessionHeader {
    pub cluster: String,
    /// True for a practice cluster.
    pub practice: bool,
    /// The name of the directory with the inventory, if it is known.
    pub directory: Option<String>,
    pub runbook: String,
    /// Recovery or training.
    pub mode: Mode,
    /// The person who opened it.
    pub operator: String,
    /// When it was opened.
    pub started: Stamp,
}

/// Whether a stored session can continue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StoredStatus {
    /// It is over.
    Ended { outcome: session::OutcomeParts },
    /// It can be resumed.
    Unfinished,
    /// Its journal is damaged.
    Damaged { why: String },
}

/// A session in a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SessionListing {
    pub id: String,
    /// Its start; `None` if even that is unreadable.
    pub header: Option<SessionHeader>,
    /// Time of the last record.
    pub last: Option<Stamp>,
    /// Number of readable records.
    pub records: u64,
    pub status: StoredStatus,
    /// The process that drives it now.
    pub held_by: Option<JournalHolder>,
    /// True if its last write was interrupted.
    pub is_torn: bool,
    /// The person who continued it elsewhere, if that is known. This journal is then out of date.
    pub continued_elsewhere: Option<String>,
}

/// All sessions in a directory.
#[derive(Debug, Clone)]
pub struct SessionStore {
    root: PathBuf,
}

impl SessionStore {
    /// The sessions in this directory, which need not exist yet.
    pub fn new(root: impl Into<PathBuf>) -> Self {
        Self { root: root.into() }
    }

    /// The process that drives a session now.
    pub fn holder(&self, id: &str) -> Result<Option<JournalHolder>, JournalError> {
        let path = self.dir(id)?.lock_file();
        lock::current_holder(&path).map_err(io_error("reading", &path))
    }

    pub fn root(&self) -> &Path {
        &self.root
    }

    /// The directory of a session, which need not exist yet.
    pub fn dir(&self, id: &str) -> Result<SessionDir, JournalError> {
        check_id(id)?;
        Ok(self.unchecked_dir(id))
    }

    pub(super) fn unchecked_dir(&self, name: &str) -> SessionDir {
        SessionDir {
            path: self.root.join(name),
        }
    }

    /// Creates a session with its first event. The directory gets its name only when that event is on the disk.
    pub fn create(&self, opened: &SessionStart, at: Stamp) -> Result<Journal, JournalError> {
        let dir = self.dir(&opened.session)?;
        if dir.path.exists() {
            return Err(JournalError::Exists(opened.session.clone()));
        }
        let staging = self.create_staging_dir(&opened.session)?;
        let holder = JournalHolder::this_process(&opened.operator, &opened.machine, at);
        let lock = lock::acquire(&staging, &opened.session, &holder)?;
        let path = staging.journal();
        let file = private_file_options()
            .append(true)
            .create_new(true)
            .open(&path)
            .map_err(io_error("making", &path))?;
        let journal_file = JournalFile::open(&dir, &path, &holder)?;
        let mut journal = Journal::in_dir(file, JournalHead::EMPTY, journal_file, lock);
        journal.append(at, &[Event::Opened(Box::new(opened.clone()))])?;
        self.publish_dir(&staging, &dir)?;
        Ok(journal)
    }

    /// The directory of a new session, before it has its name.
    pub(super) fn create_staging_dir(&self, id: &str) -> Result<SessionDir, JournalError> {
        make_dirs(&self.root)?;
        // This is no valid id, so no other function takes it for a session.
        let staging = self.unchecked_dir(&format!(".{id}.new"));
        for dir in [&staging.path, &staging.path.join(OUTPUT), &staging.kept()] {
            match make_dir(dir) {
                // Left by a killed process.
                Err(JournalError::Io { source, .. })
                    if source.kind() == io::ErrorKind::AlreadyExists => {}
                other => other?,
            }
        }
        Ok(staging)
    }

    /// Gives the directory its name. Its contents must be on the disk.
    pub(super) fn publish_dir(
        &self,
        staging: &SessionDir,
        dir: &SessionDir,
    ) -> Result<(), JournalError> {
        sync_dir(&staging.path)?;
        fs::rename(&staging.path, &dir.path).map_err(io_error("naming", &dir.path))?;
        sync_dir(&self.root)
    }

    /// Deletes a session that was opened but never used.
    pub fn discard(&self, journal: Journal) -> Result<(), JournalError> {
        let Some(dir) = journal.dir().filter(|_| journal.head().seq == 1).cloned() else {
            return Ok(());
        };
        fs::remove_dir_all(&dir.path).map_err(io_error("removing", &dir.path))?;
        sync_dir(&self.root)
    }

    /// Opens a session to continue it. An incomplete end of its journal is moved into its own file.
    pub fn open_for_writing(
        &self,
        id: &str,
        holder: &JournalHolder,
    ) -> Result<(Journal, Vec<JournalRecord>, Option<TornTail>), JournalError> {
        let dir = self.existing_dir(id)?;
        let lock = lock::acquire(&dir, id, holder)?;
        let path = dir.journal();
        let (records, torn) = read::read(read::open(&path)?, &path)?;
        let last = records
            .last()
            .ok_or_else(|| JournalError::Empty(path.clone()))?;
        let file = OpenOptions::new()
            .append(true)
            .open(&path)
            .map_err(io_error("opening", &path))?;
        if let Some(torn) = &torn {
            save_numbered(&dir, "journal.torn", "torn ends", &torn.bytes)?;
            file.set_len(torn.offset)
                .map_err(io_error("shortening", &path))?;
        }
        // A killed process may have written records without a sync.
        file.sync_all().map_err(io_error("syncing", &path))?;
        let bytes = file.metadata().map_err(io_error("measuring", &path))?.len();
        let head = JournalHead {
            seq: last.seq,
            hash: last.hash,
            bytes,
        };
        // Someone may have removed them with their contents.
        for subdir in [dir.path.join(OUTPUT), dir.kept()] {
            if !subdir.is_dir() {
                make_dir(&subdir)?;
            }
        }
        let journal_file = JournalFile::open(&dir, &path, holder)?;
        Ok((
            Journal::in_dir(file, head, journal_file, lock),
            records,
            torn,
        ))
    }

    /// True if the journal has more than the first event.
    pub(super) fn has_progress(&self, id: &str) -> bool {
        let journal = self.unchecked_dir(id).journal();
        let lines =
            File::open(journal).map(|file| BufReader::new(file).split(b'\n').take(2).count());
        !lines.is_ok_and(|lines| lines < 2)
    }

    /// Like [`Self::resolve`], for reading: `last` is the newest session with contents.
    pub fn resolve_to_read(&self, query: &str) -> Result<String, JournalError> {
        if query == "last" {
            let mut ids = self.ids().unwrap_or_default().into_iter();
            if let Some(id) = ids.rfind(|id| self.has_progress(id)) {
                return Ok(id);
            }
        }
        self.resolve(query)
    }

    /// Reads a session, even if another process writes it.
    pub fn open_read_only(
        &self,
        id: &str,
    ) -> Result<(Vec<JournalRecord>, Option<TornTail>), JournalError> {
        let path = self.existing_dir(id)?.journal();
        let (records, torn) = read::read(read::open(&path)?, &path)?;
        if records.is_empty() {
            Err(JournalError::Empty(path))
        } else {
            Ok((records, torn))
        }
    }

    /// The records before the first damaged one, and the damage.
    pub fn salvage(
        &self,
        id: &str,
    ) -> Result<(Vec<JournalRecord>, Option<JournalError>), JournalError> {
        let path = self.existing_dir(id)?.journal();
        let mut records = Vec::new();
        let end = scan(read::open(&path)?, &path, &mut |record| {
            records.push(record);
        });
        Ok((records, end.err()))
    }

    /// The events of a session's first lines as they are written, without what [`session::Upgrader`] changes.
    pub fn stored_events(
        &self,
        id: &str,
        count: usize,
    ) -> Result<Vec<serde_json::Value>, JournalError> {
        let path = self.existing_dir(id)?.journal();
        read::stored_events(&path, count).map_err(io_error("reading", &path))
    }

    /// All sessions, newest first.
    pub fn list(&self) -> Result<Vec<SessionListing>, JournalError> {
        Ok(self
            .ids()?
            .iter()
            .rev()
            .map(|id| self.listing(id))
            .collect())
    }

    /// The session with this id, the only one whose id starts or ends like this, or `last`.
    pub fn resolve(&self, query: &str) -> Result<String, JournalError> {
        let mut ids = self.ids()?;
        if query == "last" {
            ids.drain(..ids.len().saturating_sub(1));
        } else if ids.iter().any(|id| id == query) {
            return Ok(query.to_owned());
        } else {
            ids.retain(|id| !query.is_empty() && (id.starts_with(query) || id.ends_with(query)));
        }
        let query = query.to_owned();
        if ids.len() > 1 {
            return Err(JournalError::Ambiguous { word: query, ids });
        }
        let root = self.root.clone();
        ids.pop()
            .ok_or(JournalError::NoSuchSession { word: query, root })
    }

    /// All ids, oldest first.
    pub fn ids(&self) -> Result<Vec<String>, JournalError> {
        let entries = match fs::read_dir(&self.root) {
            Ok(entries) => entries,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            Err(source) => return Err(io_error("listing", &self.root)(source)),
        };
        let mut ids = Vec::new();
        for entry in entries {
            let entry = entry.map_err(io_error("listing", &self.root))?;
            let name = entry.file_name().to_string_lossy().into_owned();
            if check_id(&name).is_ok() && entry.path().is_dir() {
                ids.push(name);
            }
        }
        ids.sort();
        Ok(ids)
    }

    fn existing_dir(&self, id: &str) -> Result<SessionDir, JournalError> {
        let dir = self.dir(id)?;
        if dir.path.is_dir() {
            return Ok(dir);
        }
        Err(JournalError::NoSuchSession {
            word: id.to_owned(),
            root: self.root.clone(),
        })
    }

    /// The entry of a session in the list.
    pub fn listing(&self, id: &str) -> SessionListing {
        self.listing_with(id, &mut drop)
    }

    /// The same, and passes on the records, unless the session has ended and they need not be read.
    pub fn listing_with(
        &self,
        id: &str,
        on_record: &mut dyn FnMut(JournalRecord),
    ) -> SessionListing {
        let dir = self.unchecked_dir(id);
        let mut listing = SessionListing {
            id: id.to_owned(),
            header: None,
            last: None,
            records: 0,
            status: StoredStatus::Unfinished,
            held_by: lock::current_holder(&dir.lock_file()).unwrap_or(None),
            is_torn: false,
            continued_elsewhere: dir.continued_elsewhere(),
        };
        let path = dir.journal();
        // For a finished session, the first and last records are enough.
        if let Some(ended) = read::read_session_end(&path)
            && let Some(first) = read::first_record(&path)
        {
            listing.add_record(&first);
            listing.records = ended.last.seq;
            listing.last = Some(ended.last.at);
            listing.status = StoredStatus::Ended {
                outcome: ended.outcome,
            };
            return listing;
        }
        let scanned = read::open(&path).and_then(|file| {
            scan(file, &path, &mut |record| {
                listing.add_record(&record);
                on_record(record);
            })
        });
        let error = match scanned {
            Ok(_) if listing.records == 0 => JournalError::Empty(path),
            Ok(torn) => {
                listing.is_torn = torn.is_some();
                return listing;
            }
            Err(error) => error,
        };
        listing.status = StoredStatus::Damaged {
            why: error.to_string(),
        };
        listing
    }
}

impl SessionListing {
    fn add_record(&mut self, record: &JournalRecord) {
        self.records += 1;
        self.last = Some(record.at);
        match &record.event {
            Event::Opened(opened) => {
                self.header = Some(SessionHeader {
                    cluster: opened.inventory.cluster.clone(),
                    practice: opened.inventory.practice,
                    directory: Path::new(&opened.inventory_name)
                        .parent()
                        .and_then(Path::file_name)
                        .map(|name| name.to_string_lossy().into_owned()),
                    runbook: opened.runbook_name.clone(),
                    mode: opened.mode,
                    operator: opened.operator.clone(),
                    started: record.at,
                });
            }
            Event::Ended { parts, .. } => {
                self.status = StoredStatus::Ended {
                    outcome: parts.clone(),
                }
            }
            _ => {}
        }
    }
}

/// Saves records that the journal is about to lose, in the first free file `PREFIX-N`. `what` names such files in an
/// error.
pub(super) fn save_numbered(
    dir: &SessionDir,
    prefix: &str,
    what: &str,
    bytes: &[u8],
) -> Result<(), JournalError> {
    for n in 1..=NUMBERED_MAX {
        let path = dir.path.join(format!("{prefix}-{n}"));
        match private_file_options()
            .write(true)
            .create_new(true)
            .open(&path)
        {
            Ok(mut file) => {
                file.write_all(bytes)
                    .and_then(|()| file.sync_all())
                    .map_err(io_error("setting aside", &path))?;
                return sync_dir(&dir.path);
            }
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            Err(source) => return Err(io_error("setting aside", &path)(source)),
        }
    }
    let full = io::Error::other(format!("{NUMBERED_MAX} {what} are there"));
    Err(io_error("setting aside", &dir.journal())(full))
}

pub(super) fn private_file_options() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.mode(0o600);
    options
}

fn make_dir(path: &Path) -> Result<(), JournalError> {
    DirBuilder::new()
        .mode(0o700)
        .create(path)
        .map_err(io_error("making", path))
}

/// Creates a directory with its parents, and waits until each of them is on the disk.
pub(super) fn make_dirs(path: &Path) -> Result<(), JournalError> {
    let missing: Vec<_> = path
        .ancestors()
        .take_while(|dir| !dir.as_os_str().is_empty() && !dir.exists())
        .collect();
    DirBuilder::new()
        .mode(0o700)
        .recursive(true)
        .create(path)
        .map_err(io_error("making", path))?;
    missing
        .iter()
        .filter_map(|dir| dir.parent())
        .filter(|dir| !dir.as_os_str().is_empty())
        .try_for_each(sync_dir)
}

pub(super) fn sync_dir(path: &Path) -> Result<(), JournalError> {
    File::open(path)
        .and_then(|dir| dir.sync_all())
        .map_err(io_error("syncing", path))
}

pub(super) fn io_error<'a>(
    doing: &'static str,
    path: &'a Path,
) -> impl FnOnce(io::Error) -> JournalError + 'a {
    move |source| JournalError::Io {
        doing,
        path: path.to_owned(),
        source,
    }
}
