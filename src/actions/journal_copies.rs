//! Copies a session's journal to the cluster's hosts, next to the session's lock, so that another machine can
//! resume the session.
//!
//! Every writable host gets every record. One copy is enough to start a change: the copies are needed if the
//! engineer's machine is lost, and in a recovery some hosts are usually down. A host that does not answer
//! delays the session once; after that, it is retried in the background. If no host has a copy, no change is
//! started, unless nobody can write there at all, which is reported at the beginning. A team's steps for a
//! pause on this machine need no copy.
//!
//! The records on a host are compared before anything is appended, so that lost connections and incomplete records do
//! no harm. The next record or heartbeat shows whether somebody took the session over. The outputs of
//! attempts and most evidence are not copied.

use std::{
    fs::File,
    io::{self, Read as _, Seek as _, SeekFrom},
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
    time::Duration,
};

use async_trait::async_trait;
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{sleep, timeout},
};

use super::{
    prediction_copies::PredictionCopies,
    session_lock::{
        FoundLock, HostLockResult, JOURNAL, LockLocation, LockLocations, LockOwner,
        describe_lost_lock, no_answer,
    },
};

use engine::{Mirror, journal::JournalHead};
use hosts::{HostError, lock};

/// Longest wait for a host that has answered before. A host that hangs costs this time once.
const WRITE_MAX: Duration = Duration::from_secs(10);
/// Transfer rate of a slow connection, in bytes per second, to calculate the time for a whole journal.
const BYTES_PER_SECOND_MIN: u64 = 32 * 1024;
/// Records within this time are sent together.
const BATCH_DELAY: Duration = Duration::from_secs(1);
/// Time between heartbeats if there are no records.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(20);

/// Returns the longest wait for a transfer of this size.
pub fn transfer_timeout(bytes: u64) -> Duration {
    WRITE_MAX + Duration::from_secs(bytes / BYTES_PER_SECOND_MIN)
}

/// Reason if a session no longer finds its locks.
pub const LOCK_GONE: &str = "its lock on the cluster's hosts is gone: someone has taken over the session and ended \
                             it, or has removed the lock. What this record says about the cluster is outdated";

/// Tells whether a lock belongs to a finished session, and may be removed.
pub type IsObsolete = Arc<dyn Fn(&FoundLock) -> bool + Send + Sync>;

/// The records that the hosts should have.
#[derive(Debug, Clone, Copy, Default)]
struct CopyTarget {
    /// Length of the journal to copy.
    bytes: u64,
    /// Number of callers that waited so far. It tells whether a failed host was already given a chance.
    waits: u64,
}

/// State of one host's copy.
#[derive(Debug, Clone)]
enum CopyState {
    /// It has this many bytes of the journal.
    Copied(u64),
    /// It could not be written, when this many callers had waited.
    Unreachable { why: String, waits: u64 },
    /// Its directory cannot be written to. It is tried again before each change, because a step may create it.
    Unwritable { waits: u64 },
    /// Somebody has taken over, or another session has the lock.
    TakenOver(String),
}

/// Keeps the copies up to date.
#[derive(Debug)]
pub struct JournalCopies {
    journal: PathBuf,
    target: watch::Sender<CopyTarget>,
    copies: watch::Sender<Vec<(String, CopyState)>>,
    /// One task per host.
    writers: Mutex<JoinSet<()>>,
    removed_locks: Arc<Mutex<Vec<String>>>,
}

impl JournalCopies {
    /// Starts to copy a journal next to the session's locks, until [`Self::finish`]. With `must_be_locked`,
    /// the session has locked the hosts before, so a missing lock means that someone has removed it.
    pub fn start(
        journal: PathBuf,
        places: &LockLocations,
        owner: &LockOwner,
        must_be_locked: bool,
        is_obsolete: &IsObsolete,
    ) -> Self {
        let removed_locks = Arc::default();
        let target = watch::Sender::new(CopyTarget::default());
        let names = places
            .all
            .iter()
            .map(|place| (place.name.to_string(), CopyState::Copied(0)));
        let copies = watch::Sender::new(names.collect());
        let mut writers = JoinSet::new();
        for (index, place) in places.all.iter().cloned().enumerate() {
            let writer = CopyWriter {
                place,
                owner: owner.clone(),
                journal: journal.clone(),
                copied_bytes: None,
                must_be_locked,
                has_written: false,
                is_obsolete: Arc::clone(is_obsolete),
                removed_locks: Arc::clone(&removed_locks),
                predictions: PredictionCopies::default(),
            };
            writers.spawn(writer.run(target.subscribe(), copies.clone(), index));
        }
        Self {
            journal,
            target,
            copies,
            writers: Mutex::new(writers),
            removed_locks,
        }
    }

    /// Returns a line for each obsolete lock that a returned host had.
    pub fn removed_locks(&self) -> Vec<String> {
        lock(&self.removed_locks).clone()
    }

    /// Returns who has taken over or works on the cluster instead.
    pub fn takeover_reason(&self) -> Option<String> {
        find_takeover(&self.copies.borrow())
    }

    /// Copies the rest and stops. Returns the hosts with incomplete copies.
    pub async fn finish(&self) -> Vec<String> {
        let Ok(metadata) = std::fs::metadata(&self.journal) else {
            return Vec::new();
        };
        let result = self.wait_for(metadata.len(), WaitFor::All).await;
        // Stopped first, so that no host gets its lock again after it was removed.
        lock(&self.writers).abort_all();
        if let Err(why) = result {
            return vec![why];
        }
        let mut incomplete = Vec::new();
        for (host, copy) in &*self.copies.borrow() {
            if let CopyState::Unreachable { why, .. } = copy {
                incomplete.push(format!(
                    "{host} does not have the complete session record: {why}"
                ));
            }
        }
        incomplete
    }

    async fn wait_for(&self, bytes: u64, hosts: WaitFor) -> Result<(), String> {
        let mut copies = self.copies.subscribe();
        let mut waits = 0;
        self.target.send_modify(|target| {
            target.waits += 1;
            target.bytes = target.bytes.max(bytes);
            waits = target.waits;
        });
        loop {
            if let Some(result) = wait_result(&copies.borrow_and_update(), bytes, waits, hosts) {
                return result;
            }
            if copies.changed().await.is_err() {
                return Err("the session record is no longer copied".to_owned());
            }
        }
    }
}

fn find_takeover(copies: &[(String, CopyState)]) -> Option<String> {
    copies.iter().find_map(|(_, copy)| match copy {
        CopyState::TakenOver(why) => Some(why.clone()),
        _ => None,
    })
}

/// The hosts to wait for.
#[derive(Clone, Copy, PartialEq)]
enum WaitFor {
    /// The hosts that answered before, while there is one.
    Reachable,
    /// All hosts, once more.
    All,
}

/// Decides whether there are enough copies to continue; `None` if that is still open.
fn wait_result(
    copies: &[(String, CopyState)],
    bytes: u64,
    waits: u64,
    hosts: WaitFor,
) -> Option<Result<(), String>> {
    let (mut any_complete, mut any_pending, mut any_to_retry, mut errors) =
        (false, false, false, Vec::new());
    for (host, copy) in copies {
        match copy {
            CopyState::TakenOver(why) => return Some(Err(why.clone())),
            CopyState::Copied(length) if *length >= bytes => any_complete = true,
            CopyState::Copied(_) => any_pending = true,
            CopyState::Unreachable { waits: tried, .. }
            | CopyState::Unwritable { waits: tried }
                if *tried < waits =>
            {
                any_to_retry = true;
            }
            CopyState::Unreachable { why, .. } => errors.push(format!("{host}: {why}")),
            CopyState::Unwritable { .. } => {}
        }
    }
    if any_pending || any_to_retry && (!any_complete || hosts == WaitFor::All) {
        return None;
    }
    if any_complete || errors.is_empty() {
        return Some(Ok(()));
    }
    Some(Err(format!(
        "no host could store a copy of the record, so nobody could take over the session if this machine were lost: {}",
        errors.join("; ")
    )))
}

#[async_trait]
impl Mirror for JournalCopies {
    async fn wait_until_copied(&self, head: JournalHead) -> Result<(), String> {
        self.wait_for(head.bytes, WaitFor::Reachable).await
    }

    fn notify_appended(&self, head: JournalHead) {
        self.target
            .send_modify(|target| target.bytes = target.bytes.max(head.bytes));
    }

    async fn wait_for_takeover(&self) -> String {
        let mut copies = self.copies.subscribe();
        loop {
            if let Some(why) = find_takeover(&copies.borrow_and_update()) {
                return why;
            }
            if copies.changed().await.is_err() {
                return std::future::pending().await;
            }
        }
    }
}

/// Why a host's copy is not up to date.
enum CopyError {
    Unreachable(String),
    Unwritable,
    TakenOver(String),
}

impl From<HostError> for CopyError {
    fn from(error: HostError) -> Self {
        Self::Unreachable(match error {
            HostError::Unreachable { why, .. } => why,
            other => other.to_string(),
        })
    }
}

/// Writes the copy of one host.
struct CopyWriter {
    place: LockLocation,
    owner: LockOwner,
    journal: PathBuf,
    /// Length of the copy; `None` if it must be read first.
    copied_bytes: Option<u64>,
    /// Whether the host must already have the lock.
    must_be_locked: bool,
    /// Whether this process has written a copy there.
    has_written: bool,
    is_obsolete: IsObsolete,
    removed_locks: Arc<Mutex<Vec<String>>>,
    predictions: PredictionCopies,
}

impl CopyWriter {
    async fn run(
        mut self,
        mut target: watch::Receiver<CopyTarget>,
        copies: watch::Sender<Vec<(String, CopyState)>>,
        index: usize,
    ) {
        loop {
            let CopyTarget { bytes, waits } = *target.borrow_and_update();
            let time_limit = transfer_timeout(bytes.saturating_sub(self.copied_bytes.unwrap_or(0)));
            let written = timeout(time_limit, self.write(bytes))
                .await
                .unwrap_or_else(|_| {
                    self.copied_bytes = None;
                    Err(CopyError::Unreachable(no_answer(time_limit)))
                });
            let copy = match written {
                Ok(()) => {
                    self.predictions
                        .update(&self.journal, &self.place, &self.owner)
                        .await;
                    CopyState::Copied(self.copied_bytes.unwrap_or(0))
                }
                Err(CopyError::Unreachable(why)) => CopyState::Unreachable { why, waits },
                Err(CopyError::Unwritable) => CopyState::Unwritable { waits },
                Err(CopyError::TakenOver(why)) => CopyState::TakenOver(why),
            };
            let is_final = matches!(copy, CopyState::TakenOver(_));
            let is_unwritable = matches!(copy, CopyState::Unwritable { .. });
            copies.send_modify(|copies| {
                if let Some((_, state)) = copies.get_mut(index) {
                    *state = copy;
                }
            });
            let goes_on = if is_unwritable {
                target.wait_for(|target| target.waits > waits).await.is_ok()
            } else {
                !is_final && wait_for_work(&mut target, waits).await
            };
            if !goes_on {
                return;
            }
        }
    }

    /// Extends the copy to this length. If it is already complete, this is a heartbeat.
    async fn write(&mut self, bytes: u64) -> Result<(), CopyError> {
        let path = self.place.journal_path(&self.owner);
        loop {
            let copied = match self.copied_bytes {
                Some(copied) => copied,
                None => self.verify_copy().await?,
            };
            let missing = self.read_journal(copied, bytes.max(copied)).await?;
            // Unknown until the host confirms the write.
            self.copied_bytes = None;
            match self.place.host.append(&path, copied, &missing).await {
                Ok(()) => {
                    self.copied_bytes = Some(copied + missing.len() as u64);
                    self.has_written = true;
                    return Ok(());
                }
                Err(HostError::Changed(_) | HostError::NotFound(_)) => {}
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// A host that was off when a session ended still has its lock.
    async fn acquire(&self) -> Result<HostLockResult, CopyError> {
        match self.place.acquire(&self.owner).await {
            HostLockResult::HeldByOther(old) if (self.is_obsolete)(&old) => {
                self.place.release(&old.owner).await?;
                lock(&self.removed_locks).push(format!(
                    "session {} is over; removed its lock on {}",
                    old.owner.session, old.host
                ));
                Ok(self.place.acquire(&self.owner).await)
            }
            result => Ok(result),
        }
    }

    /// Checks the lock, and returns how much of the journal the host has.
    async fn verify_copy(&self) -> Result<u64, CopyError> {
        let (existing, is_earlier) = match self.acquire().await? {
            HostLockResult::Acquired if self.must_be_locked => {
                self.place.release(&self.owner).await?;
                return Err(CopyError::TakenOver(LOCK_GONE.to_owned()));
            }
            HostLockResult::Acquired => return Ok(0),
            HostLockResult::AlreadyOwned(existing) => (existing, false),
            HostLockResult::EarlierClaim(existing) => (existing, true),
            HostLockResult::HeldByOther(existing) => {
                return Err(CopyError::TakenOver(describe_lost_lock(
                    &existing.owner,
                    &self.owner,
                )));
            }
            HostLockResult::Unwritable(_) if !self.has_written => {
                return Err(CopyError::Unwritable);
            }
            HostLockResult::Unwritable(why) | HostLockResult::Unavailable(why) => {
                return Err(CopyError::Unreachable(why));
            }
        };
        let journal = self.read_journal(0, u64::MAX).await?;
        // An incomplete record is ignored.
        let complete_len = memchr::memrchr(b'\n', &existing.journal_copy).map_or(0, |end| end + 1);
        let is_prefix = existing
            .journal_copy
            .get(..complete_len)
            .is_some_and(|copy| journal.starts_with(copy));
        if is_earlier {
            if !is_prefix {
                return Err(CopyError::TakenOver(describe_divergence(&existing)));
            }
            self.place.rename_claim(&existing, &self.owner).await?;
        }
        if is_prefix && complete_len == existing.journal_copy.len() {
            return Ok(complete_len as u64);
        }
        let existing = FoundLock {
            owner: self.owner.clone(),
            ..*existing
        };
        self.place.replace_journal(&existing, &journal).await?;
        Ok(journal.len() as u64)
    }

    /// Reads this part of the journal from the local disk.
    async fn read_journal(&self, from: u64, to: u64) -> Result<Vec<u8>, CopyError> {
        let path = self.journal.clone();
        let read = tokio::task::spawn_blocking(move || read_range(&path, from, to)).await;
        let read = read.unwrap_or_else(|error| Err(io::Error::other(error)));
        read.map_err(|error| {
            CopyError::Unreachable(format!("reading {}: {error}", self.journal.display()))
        })
    }
}

/// Describes that somebody continued the session on a host that did not learn of the takeover.
fn describe_divergence(existing: &FoundLock) -> String {
    let FoundLock {
        host, path, owner, ..
    } = existing;
    format!(
        "{} on {} continued this session on {host} after it was taken over, and this record does not contain what \
         was done there. Read {path}/{}/{JOURNAL}, repair what it reports, and remove {path}. Then resume",
        owner.operator, owner.machine, owner.claim
    )
}

fn read_range(path: &Path, from: u64, to: u64) -> io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(from))?;
    let mut bytes = Vec::new();
    file.take(to.saturating_sub(from)).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Waits until there is something to write, somebody waits for the copies, or a heartbeat is due. False if
/// the copies are no longer needed.
async fn wait_for_work(target: &mut watch::Receiver<CopyTarget>, waits: u64) -> bool {
    match timeout(HEARTBEAT_INTERVAL, target.changed()).await {
        Err(_) => true,
        Ok(Err(_)) => false,
        Ok(Ok(())) => {
            tokio::select! {
                waiter = target.wait_for(|target| target.waits > waits) => waiter.is_ok(),
                () = sleep(BATCH_DELAY) => true,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wait_needs_one_copy_and_ignores_unreachable_hosts() {
        let has = |bytes| CopyState::Copied(bytes);
        let away = |waits| CopyState::Unreachable {
            why: "gone".to_owned(),
            waits,
        };
        let of = |copies: &[CopyState]| {
            let copies: Vec<_> = copies
                .iter()
                .map(|copy| ("s".to_owned(), copy.clone()))
                .collect();
            wait_result(&copies, 10, 3, WaitFor::Reachable).map(|answer| answer.is_ok())
        };
        for (copies, answer) in [
            (&[has(10), has(12)][..], Some(true)),
            (&[has(10), has(9)], None),
            (&[has(10), away(2)], Some(true)),
            (&[has(9), away(3)], None),
            (&[away(3), away(2)], None),
            (&[away(3), away(3)], Some(false)),
            (&[CopyState::Unwritable { waits: 2 }], None),
            (&[away(3), CopyState::Unwritable { waits: 3 }], Some(false)),
            (&[CopyState::Unwritable { waits: 3 }], Some(true)),
            (&[], Some(true)),
            (
                &[has(10), CopyState::TakenOver("ben".to_owned())],
                Some(false),
            ),
        ] {
            assert_eq!(of(copies), answer, "{copies:?}");
        }
        let copies = [has(10), away(2)].map(|copy| ("s".to_owned(), copy));
        assert!(
            wait_result(&copies, 10, 3, WaitFor::All).is_none(),
            "at the end it is tried once more"
        );
    }
}
