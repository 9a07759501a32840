//! Locks a cluster's hosts for one session, and removes the locks when the session has left no change.

use std::{fs, path::Path, sync::Arc};

use anyhow::Result;

use super::{
    locate,
    output::{after, tell_all},
    sessions::{left_changes, state_of},
};
use crate::exit::Exit;
use actions::{Begun, FoundMark, JournalCopies, MARK_GONE, MarkPlaces, SessionMark};
use engine::{
    journal::{JournalError, SessionDir, Sessions, read, utc_text},
    system_clock,
};
use hosts::Hosts;
use runbook::{inventory::Inventory, model::Danger};
use session::{Event, State};
use text::{clean, words};

/// Most abandoned sessions of this user whose locks are removed before a new session begins.
const PASSED_MAX: u32 = 16;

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
    places: MarkPlaces,
    mark: SessionMark,
    /// True if the session left locks, and no host could be asked for them.
    had: bool,
}

impl ClusterLocks {
    /// Locks the cluster for a session, unless another one is at work there.
    pub fn begin(
        sessions: &Sessions,
        state: &State,
        hosts: &Hosts,
        dir: &SessionDir,
        policy: UnfinishedPolicy,
    ) -> Result<Self> {
        let runtime = super::runtime()?;
        let places = runtime.block_on(MarkPlaces::of(state.inventory(), hosts));
        let mark = mark_of(state.inventory(), dir)?;
        let cluster = &state.session.opened.inventory_name;
        // False again once the locks are removed.
        let had = dir.was_claimed();
        for _ in 0..PASSED_MAX {
            let found = match runtime.block_on(places.begin(&mark)) {
                Begun::Marked {
                    before: 0,
                    new: 1..,
                    ..
                } if had => {
                    runtime.block_on(places.let_go(&mark));
                    dir.keep_went_on(MARK_GONE)?;
                    return Err(gone(dir));
                }
                Begun::Marked {
                    before,
                    new,
                    without,
                } => {
                    tell_without(&without);
                    if before + new > 0 {
                        dir.keep_claim(&mark.claim)?;
                    }
                    dir.forget_went_on()?;
                    return Ok(Self {
                        places,
                        mark,
                        had: had && before == 0,
                    });
                }
                Begun::Others(found) => found,
            };
            // Only the newest record of a session may be continued, wherever it is.
            if found.mark.session == mark.session {
                let SessionMark {
                    operator,
                    machine,
                    since,
                    ..
                } = &found.mark;
                dir.keep_went_on(&format!("{operator} on {machine} took it over at {since}"))?;
                return Err(refused(sessions, &found, cluster));
            }
            let (mut all, _) = runtime.block_on(places.find_locks());
            all.retain(|one| one.mark.session == found.mark.session);
            if is_past(&all) {
                tell!(
                    "firstlight: session {} is over; removing its lock",
                    found.mark.session
                );
            } else if !may_ignore_lock(sessions, &found, &mark, policy)? {
                return Err(refused(sessions, &found, cluster));
            }
            for one in &all {
                runtime.block_on(places.let_go(&one.mark));
            }
        }
        Err(Exit::Journal.because("other sessions keep locking this cluster; try again"))
    }

    /// Keeps copies of the session's journal next to its locks from now on.
    pub fn copies(&self, dir: &SessionDir) -> Arc<JournalCopies> {
        Arc::new(JournalCopies::of(
            dir.journal(),
            &self.places,
            &self.mark,
            self.had,
        ))
    }

    /// Returns whether someone else took this session over.
    async fn is_driven_elsewhere(&self) -> bool {
        let (found, _) = self.places.find_locks().await;
        let mut marks = found.iter().map(|found| &found.mark);
        marks.any(|mark| mark.session == self.mark.session && mark.claim != self.mark.claim)
    }

    /// Removes the locks, or says why they stay.
    pub async fn end(&self, copies: &JournalCopies, dir: &SessionDir, state: &State) {
        if let Some(why) = copies.taken() {
            if why == MARK_GONE || self.is_driven_elsewhere().await {
                dir.keep_went_on(&why)
                    .unwrap_or_else(|error| tell!("firstlight: {error}"));
            }
            return;
        }
        if self.places.count() == 0 {
            return;
        }
        let mut said = copies.finish().await;
        match unfinished_work(state) {
            // An unreachable host keeps its lock. The other hosts know that the session is over, so the next session
            // removes it.
            None if state.is_over() && !said.is_empty() => {}
            Some(left) => {
                let id = &self.mark.session;
                let how = if is_over_without_changes(state) {
                    "the next session on this cluster takes it over".to_owned()
                } else if state.is_over() {
                    format!(
                        "`firstlight sessions --cluster {} --unmark {id}` removes it",
                        state.session.opened.inventory_name
                    )
                } else {
                    "it is removed when the session is over".to_owned()
                };
                tell!(
                    "firstlight: the session's lock stays on the cluster's hosts, because {left}; {how}"
                );
            }
            None => {
                said = self.places.let_go(&self.mark).await;
                said.extend(dir.forget_claim().err().map(|error| error.to_string()));
            }
        }
        tell_all(said);
    }
}

/// Returns the lock for a session that this machine drives.
pub fn mark_of(inventory: &Inventory, dir: &SessionDir) -> Result<SessionMark> {
    let session = dir.path().file_name().unwrap_or_default();
    Ok(SessionMark {
        cluster: inventory.cluster.clone(),
        session: session.display().to_string(),
        claim: dir.claim()?,
        operator: locate::operator(),
        machine: locate::machine(),
        since: utc_text(system_clock().utc_ms),
    })
}

fn gone(dir: &SessionDir) -> anyhow::Error {
    let file = dir.claim_file();
    let why = format!(
        "nothing was started: {MARK_GONE}. `firstlight report` prints the record. If the hosts were reinstalled and nobody continued the \
         session, remove {} and resume it again",
        file.display()
    );
    Exit::Journal.because(why)
}

fn tell_without(without: &[String]) {
    if !without.is_empty() {
        tell!(
            "firstlight: these hosts have no lock against other sessions and no copy of the record: {}. If nobody may write next to the log, \
             name another directory as `session_dir` in the inventory",
            without.join("; ")
        );
    }
}

/// Describes what a session has left on its cluster: changes, actions without a result, or a procedure that is half
/// done.
pub fn unfinished_work(state: &State) -> Option<String> {
    if let Some(left) = left_changes(state) {
        return Some(left);
    }
    let count = open_actions(state);
    if count > 0 {
        return Some(format!("{count} of its actions have no result"));
    }
    let acted = state.steps.iter().any(|step| {
        state
            .model(&step.id)
            .is_some_and(|step| step.danger != Danger::Reads)
            && step.rows.iter().any(|row| row.has_acted)
    });
    (acted && !state.is_over()).then(|| "it is in the middle of its procedure".to_owned())
}

/// Returns true if the lock's session is over and left nothing changed, so that a new session may take the lock. Uses
/// the newest copy of the journal.
fn is_past(all: &[FoundMark]) -> bool {
    newest(all)
        .and_then(|found| state_of_copy(found).ok())
        .is_some_and(|state| is_over_without_changes(&state))
}

/// Returns true if a session is over and left no change that another one could take for the original. Stopped
/// schedulers do not count: the next session is there to start them.
fn is_over_without_changes(state: &State) -> bool {
    state.is_over() && state.changes() == 0 && open_actions(state) == 0
}

/// Counts the attempts that change something and have no result.
fn open_actions(state: &State) -> usize {
    let attempts = state.attempts.values();
    attempts.filter(|attempt| !attempt.kind.looks()).count()
}

/// Returns the lock with the longest copy of the journal. Copies on hosts that were away are shorter, but never
/// different.
pub fn newest(all: &[FoundMark]) -> Option<&FoundMark> {
    all.iter()
        .max_by_key(|found| found.copy.iter().rposition(|byte| *byte == b'\n'))
}

/// Returns true if the locks belong to a session of this machine that nobody drives and that may be ignored. Writes
/// this into its record.
fn may_ignore_lock(
    sessions: &Sessions,
    found: &FoundMark,
    by: &SessionMark,
    policy: UnfinishedPolicy,
) -> Result<bool> {
    let id = &found.mark.session;
    let Some(dir) = driven_here(sessions, found) else {
        return Ok(false);
    };
    let now = system_clock();

    let (mut journal, records, _) = match sessions.open_for_writing(id, &locate::holder()) {
        Ok(opened) => opened,
        Err(JournalError::Locked { .. }) => return Ok(false),
        Err(error) => return Err(error.into()),
    };
    let state = state_of(records)?;
    let left = unfinished_work(&state);
    if left.is_some() && policy == UnfinishedPolicy::AllowUnchanged {
        return Ok(false);
    }
    let left = left.unwrap_or_else(|| "it had changed nothing".to_owned());
    let text = format!(
        "its lock was removed from the cluster's hosts for session {}; {left}",
        by.session
    );
    journal.append(now, &[Event::Noted { text: text.clone() }])?;
    // If it is resumed later, it must not expect its lock.
    dir.forget_claim()?;
    tell!("firstlight: session {id}, which is not in use: {text}");
    Ok(true)
}

/// Returns the directory of a session that this machine drove last, if its record can be read.
pub fn driven_here(sessions: &Sessions, found: &FoundMark) -> Option<SessionDir> {
    let dir = sessions
        .dir(&found.mark.session)
        .ok()
        .filter(|dir| dir.path().is_dir())?;
    let is_own = dir.claim().is_ok_and(|own| own == found.mark.claim);
    (is_own && sessions.open_read_only(&found.mark.session).is_ok()).then_some(dir)
}

/// Replaces the copy of the journal with the one on this machine if that is longer. A host that was away at the end has
/// an old copy.
pub fn with_local_copy(sessions: &Sessions, mut found: FoundMark) -> FoundMark {
    let own = driven_here(sessions, &found).and_then(|dir| fs::read(dir.journal()).ok());
    if let Some(copy) = own.filter(|own| own.len() > found.copy.len()) {
        found.copy = copy;
    }
    found
}

/// Returns the session's state from a copy of its journal.
pub fn state_of_copy(found: &FoundMark) -> Result<State, String> {
    let place = format!(
        "{}:{}/{}/journal.jsonl",
        found.host, found.path, found.mark.claim
    );
    let (records, _) =
        read(found.copy.as_slice(), Path::new(&place)).map_err(|error| error.to_string())?;
    if records.is_empty() {
        return Err("it has started nothing".to_owned());
    }
    state_of(records).map_err(|error| format!("{place}: {error}"))
}

/// Describes a lock: who has it, how far the session is, and when it was last active.
pub fn words(found: &FoundMark) -> String {
    let SessionMark {
        operator,
        machine,
        since,
        session,
        ..
    } = &found.mark;
    let at = clean::line(match state_of_copy(found) {
        Ok(state) => ui::report::outcome(&state) + &after("; ", unfinished_work(&state)),
        Err(why) => why,
    });
    let silent = found
        .silent
        .map(|silent| format!("; last active {} ago", words::span(silent)))
        .unwrap_or_default();
    format!("{operator} on {machine}, since {since}: session {session}, {at}{silent}")
}

/// Returns what to do about a session that has locked a cluster.
pub fn how_to_continue(sessions: &Sessions, found: &FoundMark, cluster: &str) -> String {
    let FoundMark { host, mark, .. } = found;
    let id = &mark.session;
    match state_of_copy(found) {
        Ok(state) if state.is_over() => {
            format!(
                "It is over. When nobody has it open, remove its lock: `firstlight sessions --cluster {cluster} --unmark {id}`"
            )
        }
        _ if driven_here(sessions, found).is_some() => {
            format!("Continue it with `firstlight resume {id}`")
        }
        _ => format!(
            "Speak with {}. If that machine is lost, take the session over: `firstlight resume --from {host} --cluster {cluster}`",
            mark.operator
        ),
    }
}

fn refused(sessions: &Sessions, found: &FoundMark, cluster: &str) -> anyhow::Error {
    let why = format!(
        "nothing was started, because ANOTHER SESSION is at work on {}: {}. {}",
        found.mark.cluster,
        words(found),
        how_to_continue(sessions, found, cluster)
    );
    Exit::Journal.because(why)
}
