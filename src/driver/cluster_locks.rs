//! Locks a cluster's hosts for one session, and removes the locks when the session has left no change.

use std::{fs, path::Path, sync::Arc};

use anyhow::Result;

use super::{
    locate,
    output::{prefixed, print_notices},
    sessions::{remaining_changes, replay},
};
use crate::exit::Exit;
use actions::{
    ClusterLockResult, FoundLock, JournalCopies, LOCK_GONE, LockLocations, LockOwner,
    journal_copies::IsObsolete, session_lock::NO_LOCK_DIRECTORY,
};
use engine::{
    journal::{JournalError, SessionDir, SessionStore, read, utc_text},
    system_clock,
};
use hosts::Hosts;
use runbook::{
    inventory::Inventory,
    model::{Danger, Target},
};
use session::{Event, State, UndoStatus};
use text::{clean, words};

/// Maximum number of abandoned sessions of this user whose locks are removed before a new session begins.
const STALE_LOCKS_MAX: u32 = 16;

/// The unfinished sessions of this user that do not prevent a new one.
#[derive(Clone, Copy, PartialEq)]
pub enum UnfinishedPolicy {
    /// Sessions that have changed nothing.
    AllowUnchanged,
    /// All unfinished sessions.
    AllowAll,
}

/// The locks of the session that this process drives.
pub struct ClusterLocks {
    places: LockLocations,
    lock: LockOwner,
    is_obsolete: IsObsolete,
    /// True if the session had locks before, and no host confirmed them.
    is_unconfirmed: bool,
    /// Why no host has a lock, although the session may change them.
    pub why_missing: Option<String>,
}

impl ClusterLocks {
    /// Locks the cluster for a session, unless another session has locked it.
    pub fn acquire(
        sessions: &SessionStore,
        state: &State,
        hosts: &Hosts,
        dir: &SessionDir,
        policy: UnfinishedPolicy,
    ) -> Result<Self> {
        let runtime = super::runtime()?;
        let places = runtime.block_on(LockLocations::from_inventory(state.inventory(), hosts));
        let lock = session_lock(state.inventory(), dir)?;
        let cluster = &state.session.opened.inventory_name;
        // False again once the locks are removed.
        let had_locks = dir.was_claimed();
        for _ in 0..STALE_LOCKS_MAX {
            let holder = match runtime.block_on(places.acquire(&lock)) {
                ClusterLockResult::Acquired {
                    already_locked: 0,
                    newly_locked: 1..,
                    ..
                } if had_locks => {
                    runtime.block_on(places.release(&lock));
                    dir.save_continued_elsewhere(LOCK_GONE)?;
                    return Err(lock_gone_error(dir));
                }
                ClusterLockResult::Acquired {
                    already_locked: before,
                    newly_locked: new,
                    errors: without,
                } => {
                    warn_unlocked_hosts(&without);
                    if before + new > 0 {
                        dir.save_claim(&lock.claim)?;
                    }
                    dir.remove_continued_elsewhere()?;
                    let has_changes = state
                        .runbook()
                        .all_steps()
                        .any(|step| step.danger != Danger::Reads && step.on != Target::Local);
                    let why_missing = (before + new == 0 && !had_locks && has_changes).then(|| {
                        without
                            .first()
                            .map_or(NO_LOCK_DIRECTORY.to_owned(), |line| {
                                clean::line(line).to_string()
                            })
                    });
                    let sessions = sessions.clone();
                    return Ok(Self {
                        is_obsolete: Arc::new(move |lock| is_obsolete(&sessions, lock)),
                        why_missing,
                        places,
                        lock,
                        is_unconfirmed: had_locks && before == 0,
                    });
                }
                ClusterLockResult::HeldByOther(holder) => holder,
            };
            // Only the newest record of a session may be continued, wherever it is.
            if holder.owner.session == lock.session {
                let LockOwner {
                    operator,
                    machine,
                    since,
                    ..
                } = &holder.owner;
                dir.save_continued_elsewhere(&format!(
                    "{operator} on {machine} took it over at {since}"
                ))?;
                return Err(locked_error(sessions, &holder, cluster));
            }
            let (mut held, _) = runtime.block_on(places.find_locks());
            held.retain(|other| other.owner.session == holder.owner.session);
            if is_stale(&held)
                || held
                    .iter()
                    .chain([&*holder])
                    .all(|lock| is_obsolete(sessions, lock))
            {
                tell!(
                    "firstlight: session {} is over; removing its lock",
                    holder.owner.session
                );
            } else if !give_up_own_lock(sessions, &holder, &lock, policy)? {
                let newest = with_newest_copy(&held).unwrap_or(&holder);
                return Err(locked_error(sessions, newest, cluster));
            }
            for other in &held {
                runtime.block_on(places.release(&other.owner));
            }
        }
        Err(Exit::Journal.error("other sessions keep locking this cluster; try again"))
    }

    /// Keeps copies of the session's journal next to its locks from now on.
    pub fn journal_copies(&self, dir: &SessionDir) -> Arc<JournalCopies> {
        Arc::new(JournalCopies::start(
            dir.journal(),
            &self.places,
            &self.lock,
            self.is_unconfirmed,
            &self.is_obsolete,
        ))
    }

    /// Returns whether someone else took this session over.
    async fn is_driven_elsewhere(&self) -> bool {
        let (held, _) = self.places.find_locks().await;
        let mut locks = held.iter().map(|held_lock| &held_lock.owner);
        locks.any(|lock| lock.session == self.lock.session && lock.claim != self.lock.claim)
    }

    /// Removes the locks, or prints why they stay.
    pub async fn release(&self, copies: &JournalCopies, dir: &SessionDir, state: &State) {
        if let Some(why) = copies.takeover_reason() {
            if why == LOCK_GONE || self.is_driven_elsewhere().await {
                dir.save_continued_elsewhere(&why)
                    .unwrap_or_else(|error| tell!("firstlight: {error}"));
            }
            return;
        }
        if self.places.count() == 0 {
            return;
        }
        let mut messages = copies.finish().await;
        print_notices(copies.removed_locks());
        match unfinished_work(state) {
            // An unreachable host keeps its lock. The other hosts know that the session is over, so the next session
            // removes it.
            None if state.is_over() && !messages.is_empty() => {
                tell!(
                    "firstlight: the session's lock stays on the cluster's hosts, because not all of them answer; the next session removes it"
                );
            }
            Some(_) if !state.is_over() => {
                tell!("firstlight: the session's lock stays on the cluster's hosts for the resume");
            }
            Some(work) => {
                let id = &self.lock.session;
                let advice = if is_over_without_changes(state) {
                    "the next session on this cluster takes it over".to_owned()
                } else {
                    format!(
                        "`firstlight sessions --cluster {} --unmark {id}` removes it",
                        state.session.opened.inventory_name
                    )
                };
                tell!(
                    "firstlight: the session's lock stays on the cluster's hosts, because {work}; {advice}"
                );
            }
            None => {
                messages = self.places.release(&self.lock).await;
                messages.extend(dir.remove_claim().err().map(|error| error.to_string()));
            }
        }
        print_notices(messages);
    }
}

/// Removes the locks of a session whose process died right after its end. Their copy of the journal may lack that end.
pub fn release_after_crash(state: &State, hosts: &Hosts, dir: &SessionDir) -> Result<()> {
    if !(dir.was_claimed() && state.is_over() && unfinished_work(state).is_none()) {
        return Ok(());
    }
    let lock = session_lock(state.inventory(), dir)?;
    super::runtime()?.block_on(async {
        let places = LockLocations::from_inventory(state.inventory(), hosts).await;
        // While a host is silent, the locks of the others show that the session is over.
        let (_, unread) = places.find_locks().await;
        if unread.is_empty() {
            print_notices(places.release(&lock).await);
            dir.remove_claim()?;
        }
        Ok(())
    })
}

/// Returns the lock for a session that this machine drives.
pub fn session_lock(inventory: &Inventory, dir: &SessionDir) -> Result<LockOwner> {
    let session = dir.path().file_name().unwrap_or_default();
    Ok(LockOwner {
        cluster: inventory.cluster.clone(),
        session: session.display().to_string(),
        claim: dir.claim()?,
        operator: locate::operator(),
        machine: locate::machine(),
        since: utc_text(system_clock().utc_ms),
    })
}

fn lock_gone_error(dir: &SessionDir) -> anyhow::Error {
    let file = dir.claim_file();
    let why = format!(
        "nothing was started: {LOCK_GONE}. `firstlight report` prints the record. If the hosts were reinstalled and nobody continued the \
         session, remove {} and resume it again",
        file.display()
    );
    Exit::Journal.error(why)
}

fn warn_unlocked_hosts(hosts: &[String]) {
    if !hosts.is_empty() {
        tell!(
            "firstlight: at the start, the lock against other sessions and the copy of the record could not be written to these hosts: {}. Firstlight tries again before each change. If a host answers, but nobody may write next to its log, \
             name another directory as `session_dir` in the inventory",
            hosts.join("; ")
        );
    }
}

/// Describes what a session has left on its cluster: changes, actions without a result, or a procedure that is half
/// done.
pub fn unfinished_work(state: &State) -> Option<String> {
    if let Some(changes) = remaining_changes(state) {
        return Some(changes);
    }
    let count = count_open_actions(state);
    if count > 0 {
        return Some(format!("{count} of its actions have no result"));
    }
    let has_acted = state.steps.iter().any(|step| {
        state
            .runbook_step(&step.id)
            .is_some_and(|step| step.danger != Danger::Reads)
            && step.rows.iter().any(|row| row.has_acted)
    });
    (has_acted && !state.is_over()).then(|| "it is in the middle of its procedure".to_owned())
}

/// Returns true if the lock's session is over and left nothing changed, so that a new session may take the lock. Uses
/// the newest copy of the journal.
fn is_stale(locks: &[FoundLock]) -> bool {
    with_newest_copy(locks)
        .and_then(|lock| state_from_copy(lock).ok())
        .is_some_and(|state| is_over_without_changes(&state))
}

/// True if this machine's record shows that a session has ended here, and has left no change, not even on an excluded host.
pub fn has_ended_here(sessions: &SessionStore, id: &str) -> bool {
    let state = sessions
        .open_read_only(id)
        .ok()
        .and_then(|(records, _)| replay(records).ok());
    sessions
        .dir(id)
        .is_ok_and(|dir| dir.continued_elsewhere().is_none())
        && state.is_some_and(|state| {
            is_over_without_changes(&state)
                && state
                    .undo
                    .iter()
                    .all(|entry| entry.status != UndoStatus::Open)
        })
}

/// True for the lock of such a session. If the host has records that this machine lacks, someone has taken it over.
pub fn is_obsolete(sessions: &SessionStore, lock: &FoundLock) -> bool {
    let journal = local_session_dir(sessions, lock).and_then(|dir| fs::read(dir.journal()).ok());
    journal.is_some_and(|journal| journal.starts_with(&lock.journal_copy))
        && has_ended_here(sessions, &lock.owner.session)
}

/// Returns true if a session is over and left no change that another one could take for the original. Stopped
/// schedulers do not count: the next session is there to start them.
fn is_over_without_changes(state: &State) -> bool {
    state.is_over() && state.open_change_count() == 0 && count_open_actions(state) == 0
}

/// Counts the attempts that change something and have no result.
fn count_open_actions(state: &State) -> usize {
    let attempts = state.attempts.values();
    attempts
        .filter(|attempt| !attempt.kind.is_read_only())
        .count()
}

/// Returns the lock with the longest copy of the journal. Copies on hosts that were away are shorter, but never
/// different.
pub fn with_newest_copy(locks: &[FoundLock]) -> Option<&FoundLock> {
    locks
        .iter()
        .max_by_key(|lock| lock.journal_copy.iter().rposition(|byte| *byte == b'\n'))
}

/// Gives up the lock of a session of this machine if nobody drives it and `policy` allows it, and notes this in its
/// record. Returns whether the lock may be removed from the hosts.
fn give_up_own_lock(
    sessions: &SessionStore,
    holder: &FoundLock,
    new_lock: &LockOwner,
    policy: UnfinishedPolicy,
) -> Result<bool> {
    let id = &holder.owner.session;
    let Some(dir) = local_session_dir(sessions, holder) else {
        return Ok(false);
    };
    let now = system_clock();

    let (mut journal, records, _) = match sessions.open_for_writing(id, &locate::journal_holder()) {
        Ok(opened) => opened,
        Err(JournalError::Locked { .. }) => return Ok(false),
        Err(error) => return Err(error.into()),
    };
    let state = replay(records)?;
    let work = unfinished_work(&state);
    if work.is_some() && policy == UnfinishedPolicy::AllowUnchanged {
        return Ok(false);
    }
    let work = work.unwrap_or_else(|| "it had changed nothing".to_owned());
    let text = format!(
        "its lock was removed from the cluster's hosts for session {}; {work}",
        new_lock.session
    );
    journal.append(now, &[Event::note(text.clone())])?;
    // If it is resumed later, it must not expect its lock.
    dir.remove_claim()?;
    tell!("firstlight: session {id}, which is not in use: {text}");
    Ok(true)
}

/// Returns the directory of a session that this machine drove last, if its record can be read.
pub fn local_session_dir(sessions: &SessionStore, lock: &FoundLock) -> Option<SessionDir> {
    let dir = sessions
        .dir(&lock.owner.session)
        .ok()
        .filter(|dir| dir.path().is_dir())?;
    let is_own = dir.claim().is_ok_and(|claim| claim == lock.owner.claim);
    (is_own && sessions.open_read_only(&lock.owner.session).is_ok()).then_some(dir)
}

/// Replaces the copy of the journal with the one on this machine if that is longer. A host that was away at the end has
/// an old copy.
pub fn with_local_copy(sessions: &SessionStore, mut lock: FoundLock) -> FoundLock {
    let local = local_session_dir(sessions, &lock).and_then(|dir| fs::read(dir.journal()).ok());
    if let Some(copy) = local.filter(|local| local.len() > lock.journal_copy.len()) {
        lock.journal_copy = copy;
    }
    lock
}

/// Returns the session's state from a copy of its journal.
pub fn state_from_copy(lock: &FoundLock) -> Result<State, String> {
    let path = format!(
        "{}:{}/{}/journal.jsonl",
        lock.host, lock.path, lock.owner.claim
    );
    let (records, _) =
        read(lock.journal_copy.as_slice(), Path::new(&path)).map_err(|error| error.to_string())?;
    if records.is_empty() {
        return Err("it has started nothing".to_owned());
    }
    replay(records).map_err(|error| format!("{path}: {error}"))
}

/// Describes a lock: who has it, how far the session is, and when it was last active.
pub fn describe_lock(lock: &FoundLock) -> String {
    let LockOwner {
        operator,
        machine,
        since,
        session,
        ..
    } = &lock.owner;
    let status = clean::line(match state_from_copy(lock) {
        Ok(state) => ui::report::outcome(&state) + &prefixed("; ", unfinished_work(&state)),
        Err(why) => why,
    });
    let silent = lock
        .silent_for
        .map_or_default(|silent| format!("; last active {} ago", words::std_duration(silent)));
    format!("{operator} on {machine}, since {since}: session {session}, {status}{silent}")
}

/// Returns what to do about a session that has locked a cluster.
pub fn how_to_continue(sessions: &SessionStore, holder: &FoundLock, cluster: &str) -> String {
    let FoundLock {
        host, owner: lock, ..
    } = holder;
    let id = &lock.session;
    match state_from_copy(holder) {
        Ok(state) if state.is_over() => {
            format!(
                "It is over. When nobody has it open, remove its lock: `firstlight sessions --cluster {cluster} --unmark {id}`"
            )
        }
        _ if local_session_dir(sessions, holder).is_some() => match sessions.holder(id) {
            Ok(Some(driver)) => {
                format!("It is driven by {driver}. `firstlight brief {id}` tells its state")
            }
            Ok(None) | Err(_) => format!("Continue it with `firstlight resume {id}`"),
        },
        _ => format!(
            "Speak with {}. If that machine is lost, take the session over: `firstlight resume --from {host} --cluster {cluster}`",
            lock.operator
        ),
    }
}

/// Says which session has changed the cluster, and keeps a new one from starting. It only reads.
pub async fn session_in_the_way(state: &State, hosts: &Hosts) -> Option<String> {
    let sessions = super::locate::sessions().ok()?;
    let places = LockLocations::from_inventory(state.inventory(), hosts).await;
    let (locks, _) = places.find_locks().await;
    let lock = with_local_copy(&sessions, with_newest_copy(&locks)?.clone());
    let other = state_from_copy(&lock).ok()?;
    if is_obsolete(&sessions, &lock) || is_over_without_changes(&other) {
        return None;
    }
    unfinished_work(&other)?;
    let advice = how_to_continue(&sessions, &lock, &state.session.opened.inventory_name);
    Some(format!(
        "another session is at work: {}. {advice}",
        describe_lock(&lock)
    ))
}

fn locked_error(sessions: &SessionStore, holder: &FoundLock, cluster: &str) -> anyhow::Error {
    // A host that was away has an old record.
    let holder = &with_local_copy(sessions, holder.clone());
    let is_over = state_from_copy(holder).is_ok_and(|state| state.is_over());
    let does = if is_over {
        "has left its lock"
    } else {
        "is at work"
    };
    let why = format!(
        "nothing was started, because ANOTHER SESSION {does} on {}: {}. {}",
        holder.owner.cluster,
        describe_lock(holder),
        how_to_continue(sessions, holder, cluster)
    );
    Exit::Journal.error(why)
}
