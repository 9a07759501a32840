//! Copies a session's journal to the cluster's hosts, next to the session's lock, so that another machine can
//! resume the session.
//!
//! Every writable host gets every record. One copy is enough to start a change: the copies are needed if the
//! engineer's machine is lost, and in a recovery some hosts are usually down. A host that does not answer
//! delays the session once; after that, it is retried in the background. If no host has a copy, no change is
//! started, unless nobody can write there at all, which is reported at the beginning.
//!
//! The records on a host are compared before anything is appended, so that lost connections and incomplete records do
//! no harm. The next record or heartbeat shows whether somebody took the session over. The outputs of
//! attempts and most evidence are not copied.

use std::{
    fs::File,
    io::{self, Read as _, Seek as _, SeekFrom},
    path::{Path, PathBuf},
    sync::Mutex,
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
        FoundMark, JOURNAL, LockPlace, MarkPlaces, Marked, SessionMark, no_answer, stopped_by,
    },
};

use engine::{Mirror, journal::Head};
use hosts::{HostError, lock};

/// Longest wait for a host that has answered before. A host that hangs costs this time once.
const WRITE_MAX: Duration = Duration::from_secs(10);
/// Transfer rate of a slow connection, in bytes per second, to calculate the time for a whole journal.
const SLOWEST: u64 = 32 * 1024;
/// Records within this time are sent together.
const TOGETHER: Duration = Duration::from_secs(1);
/// Time between heartbeats if there are no records.
const SIGN_EVERY: Duration = Duration::from_secs(20);

/// Returns the longest wait for a transfer of this size.
pub(super) fn time_for(bytes: u64) -> Duration {
    WRITE_MAX + Duration::from_secs(bytes / SLOWEST)
}

/// Reason if a session no longer finds its locks.
pub const MARK_GONE: &str = "its lock on the cluster's hosts is gone: someone has taken over the session and ended \
                             it, or has removed the lock. What this record says about the cluster is outdated";

/// The records that the hosts should have.
#[derive(Debug, Clone, Copy, Default)]
struct Wanted {
    /// Length of the journal to copy.
    bytes: u64,
    /// Number of callers that waited so far. It tells whether a failed host was already given a chance.
    waits: u64,
}

/// State of one host's copy.
#[derive(Debug, Clone)]
enum Copy {
    /// It has this many bytes of the journal.
    Has(u64),
    /// It could not be written, when this many callers had waited.
    Away { why: String, waits: u64 },
    /// Its directory cannot be written to.
    NoPlace,
    /// Somebody has taken over, or another session has the lock.
    TakenOver(String),
}

/// Keeps the copies up to date.
#[derive(Debug)]
pub struct JournalCopies {
    journal: PathBuf,
    wanted: watch::Sender<Wanted>,
    copies: watch::Sender<Vec<(String, Copy)>>,
    /// One task per host.
    writers: Mutex<JoinSet<()>>,
}

impl JournalCopies {
    /// Starts to copy a journal next to the session's locks, until [`Self::finish`]. With `must_be_locked`,
    /// the session has locked the hosts before, so a missing lock means that someone has removed it.
    pub fn of(
        journal: PathBuf,
        places: &MarkPlaces,
        owner: &SessionMark,
        must_be_locked: bool,
    ) -> Self {
        let target = watch::Sender::new(Wanted::default());
        let names = places
            .all
            .iter()
            .map(|place| (place.name.to_string(), Copy::Has(0)));
        let copies = watch::Sender::new(names.collect());
        let mut writers = JoinSet::new();
        for (index, place) in places.all.iter().cloned().enumerate() {
            let writer = Writer {
                place,
                mark: owner.clone(),
                journal: journal.clone(),
                has: None,
                had: must_be_locked,
                was_there: false,
                predictions: PredictionCopies::default(),
            };
            writers.spawn(writer.run(target.subscribe(), copies.clone(), index));
        }
        Self {
            journal,
            wanted: target,
            copies,
            writers: Mutex::new(writers),
        }
    }

    /// Returns who has taken over or works on the cluster instead.
    pub fn taken(&self) -> Option<String> {
        taken(&self.copies.borrow())
    }

    /// Copies the rest and stops. Returns the hosts with incomplete copies.
    pub async fn finish(&self) -> Vec<String> {
        let Ok(metadata) = std::fs::metadata(&self.journal) else {
            return Vec::new();
        };
        let result = self.wait_for(metadata.len(), For::All).await;
        // Stopped first, so that no host gets its lock again after it was removed.
        lock(&self.writers).abort_all();
        if let Err(why) = result {
            return vec![why];
        }
        let mut incomplete = Vec::new();
        for (host, copy) in &*self.copies.borrow() {
            if let Copy::Away { why, .. } = copy {
                incomplete.push(format!(
                    "{host} does not have the complete session record: {why}"
                ));
            }
        }
        incomplete
    }

    async fn wait_for(&self, bytes: u64, hosts: For) -> Result<(), String> {
        let mut copies = self.copies.subscribe();
        let mut waits = 0;
        self.wanted.send_modify(|target| {
            target.waits += 1;
            target.bytes = target.bytes.max(bytes);
            waits = target.waits;
        });
        loop {
            if let Some(result) = enough(&copies.borrow_and_update(), bytes, waits, hosts) {
                return result;
            }
            if copies.changed().await.is_err() {
                return Err("the session record is no longer copied".to_owned());
            }
        }
    }
}

fn taken(copies: &[(String, Copy)]) -> Option<String> {
    copies.iter().find_map(|(_, copy)| match copy {
        Copy::TakenOver(why) => Some(why.clone()),
        _ => None,
    })
}

/// The hosts to wait for.
#[derive(Clone, Copy, PartialEq)]
enum For {
    /// The hosts that answered before, while there is one.
    Present,
    /// All hosts, once more.
    All,
}

/// Decides whether there are enough copies to continue; `None` if that is still open.
fn enough(
    copies: &[(String, Copy)],
    bytes: u64,
    waits: u64,
    hosts: For,
) -> Option<Result<(), String>> {
    let (mut any_complete, mut any_pending, mut any_to_retry, mut errors) =
        (false, false, false, Vec::new());
    for (host, copy) in copies {
        match copy {
            Copy::TakenOver(why) => return Some(Err(why.clone())),
            Copy::Has(length) if *length >= bytes => any_complete = true,
            Copy::Has(_) => any_pending = true,
            Copy::Away { waits: tried, .. } if *tried < waits => any_to_retry = true,
            Copy::Away { why, .. } => errors.push(format!("{host}: {why}")),
            Copy::NoPlace => {}
        }
    }
    if any_pending || any_to_retry && (!any_complete || hosts == For::All) {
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
    async fn holds(&self, head: Head) -> Result<(), String> {
        self.wait_for(head.bytes, For::Present).await
    }

    fn more(&self, head: Head) {
        self.wanted
            .send_modify(|target| target.bytes = target.bytes.max(head.bytes));
    }

    async fn taken_over(&self) -> String {
        let mut copies = self.copies.subscribe();
        loop {
            if let Some(why) = taken(&copies.borrow_and_update()) {
                return why;
            }
            if copies.changed().await.is_err() {
                return std::future::pending().await;
            }
        }
    }
}

/// Why a host's copy is not up to date.
enum Behind {
    Away(String),
    NoPlace,
    TakenOver(String),
}

impl From<HostError> for Behind {
    fn from(error: HostError) -> Self {
        Self::Away(error.to_string())
    }
}

/// Writes the copy of one host.
struct Writer {
    place: LockPlace,
    mark: SessionMark,
    journal: PathBuf,
    /// Length of the copy; `None` if it must be read first.
    has: Option<u64>,
    /// Whether the host must already have the lock.
    had: bool,
    /// Whether this process has written a copy there.
    was_there: bool,
    predictions: PredictionCopies,
}

impl Writer {
    async fn run(
        mut self,
        mut target: watch::Receiver<Wanted>,
        copies: watch::Sender<Vec<(String, Copy)>>,
        index: usize,
    ) {
        loop {
            let Wanted { bytes, waits } = *target.borrow_and_update();
            let time_limit = time_for(bytes.saturating_sub(self.has.unwrap_or(0)));
            let written = timeout(time_limit, self.write(bytes))
                .await
                .unwrap_or_else(|_| {
                    self.has = None;
                    Err(Behind::Away(no_answer(time_limit)))
                });
            let copy = match written {
                Ok(()) => {
                    self.predictions
                        .renew(&self.journal, &self.place, &self.mark)
                        .await;
                    Copy::Has(self.has.unwrap_or(0))
                }
                Err(Behind::Away(why)) => Copy::Away { why, waits },
                Err(Behind::NoPlace) => Copy::NoPlace,
                Err(Behind::TakenOver(why)) => Copy::TakenOver(why),
            };
            let is_final = matches!(copy, Copy::TakenOver(_) | Copy::NoPlace);
            copies.send_modify(|copies| {
                if let Some((_, state)) = copies.get_mut(index) {
                    *state = copy;
                }
            });
            if is_final || !next(&mut target, waits).await {
                return;
            }
        }
    }

    /// Extends the copy to this length. If it is already complete, this is a heartbeat.
    async fn write(&mut self, bytes: u64) -> Result<(), Behind> {
        let path = self.place.copy(&self.mark);
        loop {
            let copied = match self.has {
                Some(copied) => copied,
                None => self.compare().await?,
            };
            let missing = self.read(copied, bytes.max(copied)).await?;
            // Unknown until the host confirms the write.
            self.has = None;
            match self.place.host.append(&path, copied, &missing).await {
                Ok(()) => {
                    self.has = Some(copied + missing.len() as u64);
                    self.was_there = true;
                    return Ok(());
                }
                Err(HostError::Changed(_) | HostError::NotFound(_)) => {}
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Checks the lock, and returns how much of the journal the host has.
    async fn compare(&self) -> Result<u64, Behind> {
        let (existing, is_earlier) = match self.place.mark(&self.mark).await {
            Marked::New if self.had => {
                self.place.let_go(&self.mark).await?;
                return Err(Behind::TakenOver(MARK_GONE.to_owned()));
            }
            Marked::New => return Ok(0),
            Marked::Before(existing) => (existing, false),
            Marked::Earlier(existing) => (existing, true),
            Marked::Others(existing) => {
                return Err(Behind::TakenOver(stopped_by(&existing.mark, &self.mark)));
            }
            Marked::NoPlace(_) if !self.was_there => return Err(Behind::NoPlace),
            Marked::NoPlace(why) | Marked::NotNow(why) => return Err(Behind::Away(why)),
        };
        let journal = self.read(0, u64::MAX).await?;
        // An incomplete record is ignored.
        let complete_len = memchr::memrchr(b'\n', &existing.copy).map_or(0, |end| end + 1);
        let is_prefix = existing
            .copy
            .get(..complete_len)
            .is_some_and(|copy| journal.starts_with(copy));
        if is_earlier {
            if !is_prefix {
                return Err(Behind::TakenOver(went_on(&existing)));
            }
            self.place.rename(&existing, &self.mark).await?;
        }
        if is_prefix && complete_len == existing.copy.len() {
            return Ok(complete_len as u64);
        }
        let existing = FoundMark {
            mark: self.mark.clone(),
            ..*existing
        };
        self.place.rewrite(&existing, &journal).await?;
        Ok(journal.len() as u64)
    }

    /// Reads this part of the journal from the local disk.
    async fn read(&self, from: u64, to: u64) -> Result<Vec<u8>, Behind> {
        let path = self.journal.clone();
        let read = tokio::task::spawn_blocking(move || part(&path, from, to)).await;
        let read = read.unwrap_or_else(|error| Err(io::Error::other(error)));
        read.map_err(|error| Behind::Away(format!("reading {}: {error}", self.journal.display())))
    }
}

/// Describes that somebody continued the session on a host that did not learn of the takeover.
fn went_on(existing: &FoundMark) -> String {
    let FoundMark {
        host,
        path,
        mark: owner,
        ..
    } = existing;
    format!(
        "{} on {} continued this session on {host} after it was taken over, and this record does not contain what \
         was done there. Read {path}/{}/{JOURNAL}, repair what it reports, and remove {path}. Then resume",
        owner.operator, owner.machine, owner.claim
    )
}

fn part(path: &Path, from: u64, to: u64) -> io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(from))?;
    let mut bytes = Vec::new();
    file.take(to.saturating_sub(from)).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Waits until there is something to write, somebody waits for the copies, or a heartbeat is due. False if
/// the copies are no longer needed.
async fn next(target: &mut watch::Receiver<Wanted>, waits: u64) -> bool {
    match timeout(SIGN_EVERY, target.changed()).await {
        Err(_) => true,
        Ok(Err(_)) => false,
        Ok(Ok(())) => {
            tokio::select! {
                waiter = target.wait_for(|target| target.waits > waits) => waiter.is_ok(),
                () = sleep(TOGETHER) => true,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_copy_is_enough_and_a_host_that_is_away_is_not_waited_for() {
        let has = |bytes| Copy::Has(bytes);
        let away = |waits| Copy::Away {
            why: "gone".to_owned(),
            waits,
        };
        let of = |copies: &[Copy]| {
            let copies: Vec<_> = copies
                .iter()
                .map(|copy| ("s".to_owned(), copy.clone()))
                .collect();
            enough(&copies, 10, 3, For::Present).map(|answer| answer.is_ok())
        };
        for (copies, answer) in [
            (&[has(10), has(12)][..], Some(true)),
            (&[has(10), has(9)], None),
            (&[has(10), away(2)], Some(true)),
            (&[has(9), away(3)], None),
            (&[away(3), away(2)], None),
            (&[away(3), away(3)], Some(false)),
            (&[away(3), Copy::NoPlace], Some(false)),
            (&[Copy::NoPlace, Copy::NoPlace], Some(true)),
            (&[], Some(true)),
            (&[has(10), Copy::TakenOver("ben".to_owned())], Some(false)),
        ] {
            assert_eq!(of(copies), answer, "{copies:?}");
        }
        let copies = [has(10), away(2)].map(|copy| ("s".to_owned(), copy));
        assert!(
            enough(&copies, 10, 3, For::All).is_none(),
            "at the end it is tried once more"
        );
    }
}
