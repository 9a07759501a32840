//! Copies a session's journal to the cluster's hosts, next to the session's lock, so that another machine can
//! resume the session.
//!
//! Every writable host gets every record. One copy is enough to start a change: the copies are needed if the
//! engineer's machine is lost, and in a recovery some hosts are usually down. A host that does not answer
//! delays the session once; after that, it is retried in the background. If no host has a copy, no change is
//! started, unless nobody can write there at all, which is reported at the beginning.
//!
//! The records on a host are compared before anything is appended, so that lost connections and incomplete records do
//! no harm. The next record or sign of life shows whether somebody took the session over. The outputs of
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
    session_mark::{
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
/// Time between signs of life if there are no records.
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
    /// Starts to copy a journal next to the session's locks, until [`Self::finish`]. `had` says that the
    /// session has locks that no host has confirmed yet.
    pub fn of(journal: PathBuf, places: &MarkPlaces, mark: &SessionMark, had: bool) -> Self {
        let wanted = watch::Sender::new(Wanted::default());
        let names = places
            .all
            .iter()
            .map(|place| (place.name.to_string(), Copy::Has(0)));
        let copies = watch::Sender::new(names.collect());
        let mut writers = JoinSet::new();
        for (at, place) in places.all.iter().cloned().enumerate() {
            let writer = Writer {
                place,
                mark: mark.clone(),
                journal: journal.clone(),
                has: None,
                had,
                was_there: false,
                predictions: PredictionCopies::default(),
            };
            writers.spawn(writer.run(wanted.subscribe(), copies.clone(), at));
        }
        Self {
            journal,
            wanted,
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
        let Ok(found) = std::fs::metadata(&self.journal) else {
            return Vec::new();
        };
        let waited = self.wait_for(found.len(), For::All).await;
        // Stopped first, so that no host gets its lock again after it was removed.
        lock(&self.writers).abort_all();
        if let Err(why) = waited {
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

    async fn wait_for(&self, bytes: u64, whom: For) -> Result<(), String> {
        let mut copies = self.copies.subscribe();
        let mut waits = 0;
        self.wanted.send_modify(|wanted| {
            wanted.waits += 1;
            wanted.bytes = wanted.bytes.max(bytes);
            waits = wanted.waits;
        });
        loop {
            if let Some(answer) = enough(&copies.borrow_and_update(), bytes, waits, whom) {
                return answer;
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
    whom: For,
) -> Option<Result<(), String>> {
    let (mut has, mut open, mut late, mut away) = (false, false, false, Vec::new());
    for (host, copy) in copies {
        match copy {
            Copy::TakenOver(why) => return Some(Err(why.clone())),
            Copy::Has(there) if *there >= bytes => has = true,
            Copy::Has(_) => open = true,
            Copy::Away { waits: tried, .. } if *tried < waits => late = true,
            Copy::Away { why, .. } => away.push(format!("{host}: {why}")),
            Copy::NoPlace => {}
        }
    }
    if open || late && (!has || whom == For::All) {
        return None;
    }
    if has || away.is_empty() {
        return Some(Ok(()));
    }
    Some(Err(format!(
        "no host could store a copy of the record, so nobody could take over the session if this machine were lost: {}",
        away.join("; ")
    )))
}

#[async_trait]
impl Mirror for JournalCopies {
    async fn holds(&self, head: Head) -> Result<(), String> {
        self.wait_for(head.bytes, For::Present).await
    }

    fn more(&self, head: Head) {
        self.wanted
            .send_modify(|wanted| wanted.bytes = wanted.bytes.max(head.bytes));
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
        mut wanted: watch::Receiver<Wanted>,
        copies: watch::Sender<Vec<(String, Copy)>>,
        at: usize,
    ) {
        loop {
            let Wanted { bytes, waits } = *wanted.borrow_and_update();
            let longest = time_for(bytes.saturating_sub(self.has.unwrap_or(0)));
            let written = timeout(longest, self.write(bytes))
                .await
                .unwrap_or_else(|_| {
                    self.has = None;
                    Err(Behind::Away(no_answer(longest)))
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
            let is_over = matches!(copy, Copy::TakenOver(_) | Copy::NoPlace);
            copies.send_modify(|copies| {
                if let Some((_, own)) = copies.get_mut(at) {
                    *own = copy;
                }
            });
            if is_over || !next(&mut wanted, waits).await {
                return;
            }
        }
    }

    /// Extends the copy to this length. If it is already complete, this is a sign of life.
    async fn write(&mut self, bytes: u64) -> Result<(), Behind> {
        let path = self.place.copy(&self.mark);
        loop {
            let has = match self.has {
                Some(has) => has,
                None => self.compare().await?,
            };
            let more = self.read(has, bytes.max(has)).await?;
            // Unknown until the host confirms the write.
            self.has = None;
            match self.place.host.append(&path, has, &more).await {
                Ok(()) => {
                    self.has = Some(has + more.len() as u64);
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
        let (found, is_earlier) = match self.place.mark(&self.mark).await {
            Marked::New if self.had => {
                self.place.let_go(&self.mark).await?;
                return Err(Behind::TakenOver(MARK_GONE.to_owned()));
            }
            Marked::New => return Ok(0),
            Marked::Before(found) => (found, false),
            Marked::Earlier(found) => (found, true),
            Marked::Others(found) => {
                return Err(Behind::TakenOver(stopped_by(&found.mark, &self.mark)));
            }
            Marked::NoPlace(_) if !self.was_there => return Err(Behind::NoPlace),
            Marked::NoPlace(why) | Marked::NotNow(why) => return Err(Behind::Away(why)),
        };
        let journal = self.read(0, u64::MAX).await?;
        // An incomplete record is ignored.
        let whole = memchr::memrchr(b'\n', &found.copy).map_or(0, |end| end + 1);
        let goes_on = found
            .copy
            .get(..whole)
            .is_some_and(|copy| journal.starts_with(copy));
        if is_earlier {
            if !goes_on {
                return Err(Behind::TakenOver(went_on(&found)));
            }
            self.place.rename(&found, &self.mark).await?;
        }
        if goes_on && whole == found.copy.len() {
            return Ok(whole as u64);
        }
        let found = FoundMark {
            mark: self.mark.clone(),
            ..*found
        };
        self.place.rewrite(&found, &journal).await?;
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
fn went_on(found: &FoundMark) -> String {
    let FoundMark {
        host, path, mark, ..
    } = found;
    format!(
        "{} on {} continued this session on {host} after it was taken over, and this record does not contain what \
         was done there. Read {path}/{}/{JOURNAL}, repair what it reports, and remove {path}. Then resume",
        mark.operator, mark.machine, mark.claim
    )
}

fn part(path: &Path, from: u64, to: u64) -> io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(from))?;
    let mut bytes = Vec::new();
    file.take(to.saturating_sub(from)).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Waits until there is something to write, somebody waits for the copies, or a sign of life is due. False if
/// the copies are no longer needed.
async fn next(wanted: &mut watch::Receiver<Wanted>, waits: u64) -> bool {
    match timeout(SIGN_EVERY, wanted.changed()).await {
        Err(_) => true,
        Ok(Err(_)) => false,
        Ok(Ok(())) => {
            tokio::select! {
                somebody = wanted.wait_for(|wanted| wanted.waits > waits) => somebody.is_ok(),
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
