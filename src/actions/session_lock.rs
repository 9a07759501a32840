//! The lock of a session on the cluster's hosts: only one session at a time can change a cluster.
//!
//! It is next to the replicated log, because exactly those users can write there who may change the cluster,
//! and files there survive a reboot. A home directory may be read-only or shared over NFS. If the users who
//! restore cannot write next to the log, the inventory sets another directory as `session_dir`. With neither,
//! it is in `/var/tmp`. There, anybody could create the name first, so the contents of another user's lock are never
//! read there. The lock is a claim ([`hosts::LockDir`]): it is created in one atomic
//! step, and contains a description of the session and a copy of its journal.
//!
//! All sessions lock the hosts in the same order, and the first host alone, so that only one of two
//! simultaneous sessions can succeed. A takeover gives each claim a higher number, and a session that finds a
//! higher number than its own stops. Whether a session may be taken over is decided elsewhere.

use std::{cmp::Ordering, slice::Iter, sync::Arc, time::Duration};

use futures_util::future::join_all;
use tokio::time::{sleep, timeout};

use crate::{
    context::Context,
    environment::{Environment, all_host_names},
    needs::{Need, find_missing},
};
use hosts::{
    Attributes, Host, HostError, Hosts, LockDir, PARENT_WORLD_WRITABLE, PathKind, Stat, clean,
    parent_dir,
};
use runbook::{inventory::Inventory, model::HostName};
use session::EarlierOutputs;
use text::words;

/// Variable with another directory for the lock.
const DIRECTORY_VAR: &str = "session_dir";
/// Every user can write there, and a reboot keeps it.
const DEFAULT_PREFIX: &str = "/var/tmp/firstlight-";
/// Why an inventory has no place for a lock.
pub const NO_LOCK_DIRECTORY: &str = "no host has a `session_dir` that is an absolute path";
/// Name of the file that describes the session.
const OWNER_FILE: &str = "who";
/// Name of the copy of the journal.
pub const JOURNAL: &str = "journal.jsonl";
/// Maximum number of names to read in a lock; there should be one.
const NAMES_MAX: usize = 64;
/// Maximum size of a copy; a complete recovery writes a few megabytes.
const COPY_BYTES_MAX: u64 = 1 << 28;
/// Longest wait for a host.
const ANSWER_MAX: Duration = Duration::from_secs(20);
/// Number of readings of a lock that is just being created or removed.
const TRIES: u32 = 5;
/// Time between these readings.
const PAUSE: Duration = Duration::from_millis(100);

/// The permission for all users to write.
const OTHERS_WRITE: u32 = 0o002;
/// Only its owner can replace an entry of such a directory.
const STICKY: u32 = 0o1000;

/// The session that works on a cluster, as written on its hosts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LockOwner {
    pub cluster: String,
    pub session: String,
    /// Name of the claim: the session's id, and a number after a takeover.
    pub claim: String,
    pub operator: String,
    /// Name of the operator's machine.
    pub machine: String,
    /// Since when, in UTC.
    pub since: String,
}

impl LockOwner {
    /// Returns the name of the claim for a takeover, with a higher number than all before. `random`
    /// distinguishes simultaneous takeovers.
    pub fn next_claim<'a>(
        session: &str,
        claims: impl Iterator<Item = &'a str>,
        random: u32,
    ) -> String {
        format!(
            "{session}.{}-{random:08x}",
            claims.map(generation).max().unwrap_or(0) + 1
        )
    }

    fn to_file_text(&self) -> String {
        format!(
            "A Firstlight session is changing this cluster. Do not change anything at the same time.\n\
             \n\
             cluster: {}\nsession: {}\nclaim: {}\noperator: {}\nmachine: {}\nsince: {}\n\
             \n\
             {JOURNAL} is a copy of its record. If that machine is lost, continue the session with\n\
             `firstlight resume --from HOST`, where HOST is this host. The lock is removed when the session has ended\n\
             and has undone its changes.\n",
            clean::line(&self.cluster),
            self.session,
            self.claim,
            clean::line(&self.operator),
            clean::line(&self.machine),
            self.since,
        )
    }

    /// Parses the text for this claim. If the text still describes the previous owner, the values are unknown.
    fn parse(claim: &str, text: &str) -> Self {
        let text = if describes_claim(text, claim) {
            text
        } else {
            ""
        };
        let claim = clean::line(claim).to_string();
        Self {
            cluster: read_or_unknown(text, "cluster"),
            session: claim.split('.').next().unwrap_or_default().to_owned(),
            claim,
            operator: read_or_unknown(text, "operator"),
            machine: read_or_unknown(text, "machine"),
            since: read_or_unknown(text, "since"),
        }
    }
}

/// Returns the value in a line such as `since: 2026-07-01`.
pub fn read_value<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines()
        .find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
}

fn read_or_unknown(text: &str, name: &str) -> String {
    clean::line(read_value(text, name).unwrap_or("unknown")).to_string()
}

fn describes_claim(text: &str, claim: &str) -> bool {
    read_value(text, "claim") == Some(claim)
}

/// Returns how often the session had been taken over when this claim was made.
fn generation(claim: &str) -> u32 {
    let number = claim
        .split_once('.')
        .and_then(|(_, rest)| rest.split('-').next()?.parse().ok());
    number.unwrap_or(0)
}

/// A lock that was found on a host.
#[derive(Debug, Clone)]
pub struct FoundLock {
    pub host: HostName,
    /// Path of the lock.
    pub path: String,
    /// Its owner.
    pub owner: LockOwner,
    /// The copy of the journal; empty if nothing was started.
    pub journal_copy: Vec<u8>,
    /// Time since the last heartbeat, by the clock of the host; none if unknown.
    pub silent_for: Option<Duration>,
    pub attributes: Option<Attributes>,
}

/// The result of locking a host.
pub enum HostLockResult {
    /// It is locked now.
    Acquired,
    /// This claim had already locked it.
    AlreadyOwned(Box<FoundLock>),
    /// It has an earlier claim of the same session, because it was unreachable during a takeover.
    EarlierClaim(Box<FoundLock>),
    /// Another session has locked it.
    HeldByOther(Box<FoundLock>),
    /// The directory cannot be written to.
    Unwritable(String),
    /// It could not be locked now.
    Unavailable(String),
}

/// The location of one host's lock.
#[derive(Debug, Clone)]
pub struct LockLocation {
    pub name: HostName,
    pub host: Arc<dyn Host>,
    path: String,
}

impl LockLocation {
    fn claim(&self, owner: &LockOwner) -> LockDir {
        LockDir {
            path: self.path.clone(),
            owner: owner.claim.clone(),
        }
    }

    /// Returns the path of the journal's copy.
    pub fn journal_path(&self, owner: &LockOwner) -> String {
        self.file_path(owner, JOURNAL)
    }

    /// Returns the path of another file next to it.
    pub fn file_path(&self, owner: &LockOwner, name: &str) -> String {
        self.claim(owner).file(name)
    }

    /// Locks the host, or returns who has locked it.
    pub async fn acquire(&self, owner: &LockOwner) -> HostLockResult {
        timeout(ANSWER_MAX, self.acquire_without_timeout(owner))
            .await
            .unwrap_or_else(|_| HostLockResult::Unavailable(no_answer(ANSWER_MAX)))
    }

    async fn acquire_without_timeout(&self, owner: &LockOwner) -> HostLockResult {
        let files = [
            (OWNER_FILE.to_owned(), owner.to_file_text()),
            (JOURNAL.to_owned(), String::new()),
        ];
        for _ in 0..TRIES {
            match self.host.acquire_lock(&self.claim(owner), &files).await {
                Ok(()) => return HostLockResult::Acquired,
                Err(HostError::AlreadyExists(_)) => {}
                Err(error) => return classify_lock_error(&error),
            }
            match self.find_lock().await {
                Ok(Some(lock)) if lock.owner.claim == owner.claim => {
                    return HostLockResult::AlreadyOwned(Box::new(lock));
                }
                Ok(Some(lock)) if is_earlier_claim(&lock.owner, owner) => {
                    return HostLockResult::EarlierClaim(Box::new(lock));
                }
                Ok(Some(lock)) => return HostLockResult::HeldByOther(Box::new(lock)),
                // The lock was just removed.
                Ok(None) => sleep(PAUSE).await,
                Err(error) => return HostLockResult::Unavailable(error.to_string()),
            }
        }
        HostLockResult::Unavailable(format!(
            "{} is created and removed again and again",
            self.path
        ))
    }

    /// Returns the current lock, if there is one.
    pub async fn find_lock(&self) -> Result<Option<FoundLock>, HostError> {
        for tries in 1..=TRIES {
            let names = match self.host.list(&self.path, NAMES_MAX).await {
                Ok(names) => names,
                Err(HostError::NotFound(_)) => return Ok(None),
                Err(HostError::Denied { .. }) => return self.unreadable_lock().await,
                Err(error) => return Err(error),
            };
            if self.may_be_planted().await? {
                return self.unreadable_lock().await;
            }
            let Some(claim_dir) = names
                .into_iter()
                .find(|name| name.stat.kind == PathKind::Directory)
            else {
                return Ok(None);
            };
            let claim = LockDir {
                path: self.path.clone(),
                owner: claim_dir.name,
            };
            let (who, journal) = (claim.file(OWNER_FILE), claim.file(JOURNAL));
            let paths = [who.as_str(), journal.as_str()];
            let (contents, now) = tokio::join!(
                self.host.read_files(&paths, COPY_BYTES_MAX),
                self.host.now_ms(ANSWER_MAX)
            );
            let mut contents = contents?.into_iter();
            let (who, copy) = (contents.next().flatten(), contents.next().flatten());
            let text = who
                .as_ref()
                .map_or_default(|who| String::from_utf8_lossy(&who.bytes).into_owned());
            if !describes_claim(&text, &claim.owner) && tries < TRIES {
                // The owner is just changing.
                sleep(PAUSE).await;
                continue;
            }
            let modified_ms = copy.as_ref().map(|copy| copy.stat.modified_ms);
            let silent_for = now.zip(modified_ms).map(|(now, modified_ms)| {
                Duration::from_millis(now.saturating_sub(modified_ms).max(0) as u64)
            });
            return Ok(Some(FoundLock {
                host: self.name.clone(),
                path: self.path.clone(),
                owner: LockOwner::parse(&claim.owner, &text),
                journal_copy: copy.map_or_default(|copy| copy.bytes),
                silent_for,
                attributes: who.map(|who| who.stat.attributes),
            }));
        }
        Ok(None)
    }

    async fn directory(&self) -> Result<Option<Stat>, HostError> {
        // With the slash, a link is followed.
        let directory = format!("{}/", parent_dir(&self.path).trim_end_matches('/'));
        self.host.stat(&directory).await
    }

    /// Returns why no lock can be created here, without trying it. `None` also if the host does not answer.
    async fn why_unusable(&self, env: &Environment) -> Option<String> {
        let directory = parent_dir(&self.path);
        let Some(stat) = timeout(ANSWER_MAX, self.directory()).await.ok()?.ok()? else {
            return Some(format!("{directory} does not exist"));
        };
        if stat.attributes.mode & (OTHERS_WRITE | STICKY) == OTHERS_WRITE {
            return Some(format!("{}: {PARENT_WORLD_WRITABLE}", self.path));
        }
        let outputs = EarlierOutputs::new();
        let context = Context::new(env, &self.name, self.host.clone(), &outputs, ANSWER_MAX);
        find_missing(&context, &[Need::Write(directory)])
            .await
            .ok()?
            .pop()
    }

    /// True if everybody can create the lock, and another user has done so. A take-over would run what its journal says.
    async fn may_be_planted(&self) -> Result<bool, HostError> {
        let directory = self.directory().await?;
        if directory.is_none_or(|stat| stat.attributes.mode & OTHERS_WRITE == 0) {
            return Ok(false);
        }
        let (lock, user) = (
            self.host.stat(&self.path).await?,
            self.host.identity().await?.user,
        );
        Ok(lock.is_some_and(|lock| lock.owner != user))
    }

    /// Describes a lock that this user cannot read.
    async fn unreadable_lock(&self) -> Result<Option<FoundLock>, HostError> {
        let Some(stat) = self.host.stat(&self.path).await? else {
            return Ok(None);
        };
        let mut owner = LockOwner::parse("unknown", "");
        owner.operator = format!("someone whose lock belongs to {}", clean::line(&stat.owner));
        Ok(Some(FoundLock {
            host: self.name.clone(),
            path: self.path.clone(),
            owner,
            journal_copy: Vec::new(),
            silent_for: None,
            attributes: None,
        }))
    }

    pub async fn release(&self, owner: &LockOwner) -> Result<bool, HostError> {
        self.host.release_lock(&self.claim(owner)).await
    }

    /// Renames a claim for a takeover. Only one of several simultaneous takeovers succeeds.
    pub async fn rename_claim(&self, lock: &FoundLock, owner: &LockOwner) -> Result<(), HostError> {
        let [old, new] = [&lock.owner, owner].map(|owner| format!("{}/{}", self.path, owner.claim));
        self.host.rename(&old, &new).await?;
        if let Some(attributes) = &lock.attributes {
            let who = self.file_path(owner, OWNER_FILE);
            // The takeover counts even if the disk is full and the description cannot be written.
            let _ = self
                .host
                .write_atomic(&who, &mut owner.to_file_text().as_bytes(), attributes, None)
                .await;
        }
        Ok(())
    }

    /// Replaces a copy of the journal that has different records.
    pub async fn replace_journal(&self, lock: &FoundLock, journal: &[u8]) -> Result<(), HostError> {
        let attributes = lock.attributes.as_ref().ok_or_else(|| HostError::Denied {
            operation: "write",
            path: lock.path.clone(),
            why: "the lock cannot be read".to_owned(),
        })?;
        self.host
            .write_atomic(
                &self.journal_path(&lock.owner),
                &mut &*journal,
                attributes,
                None,
            )
            .await
            .map(drop)
    }
}

pub fn no_answer(time_limit: Duration) -> String {
    format!("no answer within {}", words::std_duration(time_limit))
}

fn classify_lock_error(error: &HostError) -> HostLockResult {
    let why = error.to_string();
    let is_unwritable = matches!(
        error,
        HostError::Denied { .. } | HostError::NotFound(_) | HostError::Refused { .. }
    ) || [PARENT_WORLD_WRITABLE, "ead-only file system"]
        .iter()
        .any(|text| why.contains(text));
    if is_unwritable {
        HostLockResult::Unwritable(why)
    } else {
        HostLockResult::Unavailable(why)
    }
}

/// The result of locking a cluster.
#[derive(Debug)]
pub enum ClusterLockResult {
    /// This session has the lock.
    Acquired {
        /// Number of hosts that it had already locked.
        already_locked: usize,
        /// Number of newly locked hosts.
        newly_locked: usize,
        /// Hosts without the lock, with the reasons.
        errors: Vec<String>,
    },
    /// Another session has the lock, and all locks of this one were removed.
    HeldByOther(Box<FoundLock>),
}

/// The locations of a cluster's locks, in the same order for every session.
#[derive(Debug, Clone, Default)]
pub struct LockLocations {
    pub all: Vec<LockLocation>,
}

impl LockLocations {
    /// Returns the paths on the hosts of an inventory. Hosts without a replicated log have no lock.
    pub async fn from_inventory(inventory: &Inventory, hosts: &Hosts) -> Self {
        let places = all_host_names(inventory).filter_map(|name| {
            Some(LockLocation {
                name: name.clone(),
                path: lock_path(inventory, name)?,
                host: hosts.get(name)?,
            })
        });
        let identified = places.map(|place| async move {
            let identity = timeout(ANSWER_MAX, place.host.identity()).await;
            let machine = identity.ok().and_then(Result::ok);
            (
                machine.map(|machine| (machine.machine_id, machine.host_name)),
                place,
            )
        });
        let mut all = join_all(identified).await;
        // Hosts that do not answer come last. Sorted by machine, because names differ between inventories.
        all.sort_by(|(a_id, a), (b_id, b)| match (a_id, b_id) {
            (Some(a_id), Some(b_id)) => (a_id, &a.path).cmp(&(b_id, &b.path)),
            (Some(_), None) => Ordering::Less,
            (None, Some(_)) => Ordering::Greater,
            (None, None) => a.name.cmp(&b.name),
        });
        all.dedup_by(|(a_id, a), (b_id, b)| a_id.is_some() && a_id == b_id && a.path == b.path);
        Self {
            all: all.into_iter().map(|(_, place)| place).collect(),
        }
    }

    /// Returns the location of a single lock that was found without an inventory.
    pub fn single(name: HostName, host: Arc<dyn Host>, path: String) -> Self {
        Self {
            all: vec![LockLocation { name, host, path }],
        }
    }

    /// True if the inventory has named none of the places.
    pub fn are_default(&self) -> bool {
        self.all
            .iter()
            .all(|place| place.path.starts_with(DEFAULT_PREFIX))
    }

    pub fn count(&self) -> usize {
        self.all.len()
    }

    /// Returns the reason of each host, if none of them can have a lock.
    pub async fn why_all_unusable(&self, env: &Environment) -> Option<Vec<String>> {
        let reasons = join_all(self.all.iter().map(|place| place.why_unusable(env)));
        reasons.await.into_iter().collect()
    }

    /// Locks the cluster for a session, or returns who has locked it.
    pub async fn acquire(&self, owner: &LockOwner) -> ClusterLockResult {
        let (mut rest, mut results) = (self.all.iter(), Vec::new());
        // The session that locks the first host gets all of them.
        for place in rest.by_ref() {
            match place.acquire(owner).await {
                HostLockResult::HeldByOther(lock) => return ClusterLockResult::HeldByOther(lock),
                result @ (HostLockResult::Acquired | HostLockResult::AlreadyOwned(_)) => {
                    results.push((place, result));
                    break;
                }
                result => results.push((place, result)),
            }
        }
        results.extend(on_each_host(rest, |place| place.acquire(owner)).await);
        let (mut without, mut new, mut before, mut conflict) = (Vec::new(), Vec::new(), 0, None);
        for (place, result) in results {
            match result {
                HostLockResult::Acquired => new.push(place.clone()),
                HostLockResult::AlreadyOwned(_) => before += 1,
                // The copying of the journal handles this case.
                HostLockResult::EarlierClaim(_) => {}
                HostLockResult::HeldByOther(lock) => conflict = Some(lock),
                HostLockResult::Unwritable(why) | HostLockResult::Unavailable(why) => {
                    without.push(format!("{}: {why}", place.name));
                }
            }
        }
        match conflict {
            Some(lock) => {
                // A host that did not answer in time may also be locked.
                let to_release = if before == 0 {
                    self.clone()
                } else {
                    Self { all: new }
                };
                to_release.release(owner).await;
                ClusterLockResult::HeldByOther(lock)
            }
            None => ClusterLockResult::Acquired {
                already_locked: before,
                newly_locked: new.len(),
                errors: without,
            },
        }
    }

    /// Returns all locks, and an error for each host where they cannot be read.
    pub async fn find_locks(&self) -> (Vec<FoundLock>, Vec<String>) {
        let (mut locks, mut errors) = (Vec::new(), Vec::new());
        let results = on_each_host(self.all.iter(), |place| {
            timeout(ANSWER_MAX, place.find_lock())
        });
        for (place, result) in results.await {
            let why = no_answer(ANSWER_MAX);
            match result.unwrap_or(Err(HostError::Unreachable { why })) {
                Ok(lock) => locks.extend(lock),
                Err(error) => errors.push(format!("{}: {error}", place.name)),
            }
        }
        locks.sort_by(|a, b| a.host.cmp(&b.host));
        (locks, errors)
    }

    /// Takes over a session. The previous owner notices that before the next change. Returns the hosts where it
    /// failed, or the reason why it failed completely.
    pub async fn take_over(&self, owner: &LockOwner) -> Result<Vec<String>, String> {
        let mut errors = Vec::new();
        let mut rest = self.all.iter();
        for place in rest.by_ref() {
            match take_over_host(place, owner).await {
                Ok(()) => break,
                Err(error) => errors.push(error.skip_host(place)?),
            }
        }
        if errors.len() == self.all.len() {
            return Err(errors.join("; "));
        }
        for (place, result) in on_each_host(rest, |place| take_over_host(place, owner)).await {
            if let Err(error) = result {
                errors.push(error.skip_host(place)?);
            }
        }
        Ok(errors)
    }

    /// Removes the locks of a session. Returns a message for each host where that failed.
    pub async fn release(&self, owner: &LockOwner) -> Vec<String> {
        let failures = self.release_each(owner).await.into_iter();
        failures
            .map(|(host, why)| format!("{host}: the session's lock may still exist: {why}"))
            .collect()
    }

    /// Removes the locks of a session. Returns the hosts where that failed, with the reasons.
    pub async fn release_each(&self, owner: &LockOwner) -> Vec<(HostName, String)> {
        let results = on_each_host(self.all.iter(), |place| {
            timeout(ANSWER_MAX, place.release(owner))
        });
        let failures = results.await.filter_map(|(place, result)| {
            let why = match result {
                Ok(Ok(_)) => return None,
                Ok(Err(error)) => error.to_string(),
                Err(_) => "the host does not answer".to_owned(),
            };
            Some((place.name.clone(), why))
        });
        failures.collect()
    }
}

enum HostTakeoverError {
    /// Somebody else has the lock.
    HeldByOther(String),
    /// The host does not answer.
    Unavailable(String),
}

impl HostTakeoverError {
    /// Returns a note about the host if the takeover can continue without it, and otherwise why it must end.
    fn skip_host(self, place: &LockLocation) -> Result<String, String> {
        match self {
            Self::HeldByOther(why) => Err(why),
            Self::Unavailable(why) => Ok(format!("{}: {why}", place.name)),
        }
    }
}

impl From<HostError> for HostTakeoverError {
    fn from(error: HostError) -> Self {
        Self::Unavailable(error.to_string())
    }
}

async fn take_over_host(place: &LockLocation, owner: &LockOwner) -> Result<(), HostTakeoverError> {
    let result = timeout(ANSWER_MAX, place.find_lock())
        .await
        .map_err(|_| HostTakeoverError::Unavailable("it does not answer".to_owned()))?;
    let lock = match result? {
        Some(lock) => lock,
        // The host was unreachable when the others were locked.
        None => match place.acquire(owner).await {
            HostLockResult::Acquired | HostLockResult::AlreadyOwned(_) => return Ok(()),
            HostLockResult::EarlierClaim(lock) | HostLockResult::HeldByOther(lock) => *lock,
            HostLockResult::Unwritable(why) | HostLockResult::Unavailable(why) => {
                return Err(HostTakeoverError::Unavailable(why));
            }
        },
    };
    if !is_earlier_claim(&lock.owner, owner) {
        return Err(HostTakeoverError::HeldByOther(format!(
            "{} has had it since {}",
            describe_owner(&lock.owner),
            lock.owner.since
        )));
    }
    match place.rename_claim(&lock, owner).await {
        Err(HostError::NotFound(_)) => Err(HostTakeoverError::HeldByOther(
            "someone else has just taken it over".to_owned(),
        )),
        other => Ok(other?),
    }
}

/// Describes who works on the cluster, and from where.
fn describe_owner(owner: &LockOwner) -> String {
    format!(
        "{} on {} (session {})",
        owner.operator, owner.machine, owner.session
    )
}

/// Returns whether a lock belongs to the same session before a takeover.
fn is_earlier_claim(existing: &LockOwner, own: &LockOwner) -> bool {
    existing.session == own.session && generation(&existing.claim) < generation(&own.claim)
}

/// Explains that a session stops because another lock has replaced its lock.
pub fn describe_lost_lock(existing: &LockOwner, own: &LockOwner) -> String {
    if existing.session == own.session {
        format!(
            "{} on {} took over this session at {}: nothing new is started here, and you can only read it",
            existing.operator, existing.machine, existing.since
        )
    } else {
        format!(
            "{} has been working on this cluster since {}: nothing new is started here",
            describe_owner(existing),
            existing.since
        )
    }
}

/// Runs a task on several hosts in parallel.
async fn on_each_host<'a, W: Future>(
    places: Iter<'a, LockLocation>,
    work: impl Fn(&'a LockLocation) -> W,
) -> impl Iterator<Item = (&'a LockLocation, W::Output)> {
    places.clone().zip(join_all(places.map(work)).await)
}

/// Returns the paths of the locks, in the order of the inventory's hosts.
pub fn lock_paths(inventory: &Inventory) -> Vec<Option<String>> {
    all_host_names(inventory)
        .map(|host| lock_path(inventory, host))
        .collect()
}

/// Returns the path of the lock on a host.
fn lock_path(inventory: &Inventory, host: &HostName) -> Option<String> {
    let [directory, log] = [DIRECTORY_VAR, "log_dir"]
        .map(|name| inventory.host_var(host, name)?.as_str().map(str::to_owned));
    let base = match directory {
        Some(directory) => format!(
            "{}/{}",
            directory.trim_end_matches('/'),
            inventory.cluster.replace('/', "-")
        ),
        None if let Some(log) = log => log.trim_end_matches('/').to_owned(),
        // Several hosts can be on one machine, and no host has an `@` in its name.
        None => {
            format!(
                "{DEFAULT_PREFIX}{}@{host}",
                inventory.cluster.replace('/', "-")
            )
        }
    };
    base.starts_with('/').then(|| format!("{base}.session"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mark(claim: &str) -> LockOwner {
        LockOwner {
            cluster: "west".to_owned(),
            session: "20260301-040506-west-abcd".to_owned(),
            claim: claim.to_owned(),
            operator: "ada".to_owned(),
            machine: "bastion".to_owned(),
            since: "2026-03-01T04:05:06Z".to_owned(),
        }
    }

    #[test]
    fn a_lock_owner_round_trips() {
        for claim in [
            "20260301-040506-west-abcd",
            "20260301-040506-west-abcd.1-00ff00ff",
        ] {
            assert_eq!(
                LockOwner::parse(claim, &mark(claim).to_file_text()),
                mark(claim)
            );
        }
        let broken = LockOwner::parse("s.x", "claim: s.x\noperator: a\u{1b}[2Jb\n");
        assert_eq!(
            (broken.session.as_str(), broken.since.as_str()),
            ("s", "unknown")
        );
        assert!(broken.operator.starts_with('a') && !broken.operator.contains('\u{1b}'));
        assert_eq!(
            LockOwner::parse("s.y", "claim: s.x\noperator: ada\n").operator,
            "unknown"
        );
    }

    #[test]
    fn each_takeover_increments_the_generation() {
        let first = mark("s");
        let second = LockOwner::next_claim("s", ["s"].into_iter(), 1);
        let third = LockOwner::next_claim("s", ["s", &second].into_iter(), 0);
        assert_eq!(
            [first.claim.as_str(), &second, &third].map(generation),
            [0, 1, 2]
        );
    }

    #[test]
    fn the_lock_is_next_to_the_log_unless_session_dir_is_set() {
        let of = |vars: &str| {
            let text = format!(
                "format: 1\ncluster: {{ name: a/b }}\ngroups: {{ schedulers: {{ hosts: [{{ name: s, reach: local, vars: {vars} }}] }} }}\n"
            );
            let inventory = runbook::inventory::load_inventory("x.yaml", text.as_bytes()).unwrap();
            lock_path(&inventory, &HostName::from("s"))
        };
        assert_eq!(of("{ log_dir: /a/db/ }").as_deref(), Some("/a/db.session"));
        assert_eq!(
            of("{ log_dir: /a/db, session_dir: /srv/marks }").as_deref(),
            Some("/srv/marks/a-b.session")
        );
        assert_eq!(
            of("{}").as_deref(),
            Some("/var/tmp/firstlight-a-b@s.session")
        );
        assert_eq!(of("{ log_dir: db }"), None);
    }
}
