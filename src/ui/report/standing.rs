//! The part of the account that the status line shows. It is built on its own, because every frame needs it.

use engine::{LeaderDisplay, LeaderPhase};
use runbook::kind::Role;
use session::{Happened, OutageStatus, Serving, Stamp, State, UndoStatus};

/// Older findings may be out of date. This is three times the interval between two checks.
const STALE_MS: u64 = 6_000;
/// The same for the picture, whose slowest source is asked every five seconds.
const PICTURE_STALE_MS: u64 = 15_000;

pub struct Standing {
    /// Whether the cluster is up now, and since when; `None` if that is unknown. No page may say more.
    pub service: Option<Serving>,
    pub undo: UndoOutlook,
}

/// What an abort could still take back.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UndoOutlook {
    NothingChanged,
    SessionOver,
    Everything,
    InPart,
    /// It depends on an action that has no result yet.
    Unknown,
    Nothing,
}

impl Standing {
    pub fn new(state: &State, now: Stamp) -> Self {
        Self {
            service: service(state, recent_look(state, now)),
            undo: undo_outlook(state),
        }
    }
}

pub fn is_stale(watch: &LeaderDisplay, now: Stamp) -> bool {
    watch.phase != LeaderPhase::Unwatched && now.since(watch.last_checked) > STALE_MS
}

fn recent_look(state: &State, now: Stamp) -> Option<Serving> {
    let watched = match state.picture.serving() {
        Some((serving, at)) if now.since(at) <= PICTURE_STALE_MS => Some(serving),
        _ => None,
    };
    // A check of the session can see a start some seconds before the watch does.
    if let Some(since) = state.gate_saw_serving_at
        && now.since(since) <= STALE_MS
        && !state.keeps_down()
        && watched.is_none_or(|seen| !seen.is_up && seen.since.utc_ms < since.utc_ms)
    {
        return Some(Serving {
            is_up: true,
            since,
            began_earlier: false,
        });
    }
    watched
}

/// A recent look decides. The record adds the time before this process began to watch.
fn service(state: &State, look: Option<Serving>) -> Option<Serving> {
    let outage = state.cluster_outage();
    let Some(outage) = outage.filter(|outage| {
        !matches!(
            outage.status,
            OutageStatus::Ended(_) | OutageStatus::DownAgain(_)
        )
    }) else {
        return look;
    };
    let is_longer = match look {
        Some(look) => !look.is_up && look.began_earlier && outage.since.utc_ms < look.since.utc_ms,
        None => outage.status == OutageStatus::Kept,
    };
    if !is_longer {
        return look;
    }
    Some(Serving {
        is_up: false,
        since: outage.since,
        began_earlier: true,
    })
}

fn undo_outlook(state: &State) -> UndoOutlook {
    if state.is_untouched() {
        return UndoOutlook::NothingChanged;
    }
    if state.is_over() {
        return UndoOutlook::SessionOver;
    }
    let is_replaced = state.undo.iter().any(|entry| {
        let is_renamed = matches!(entry.kind.role(), Some(Role::Restores { .. }));
        !entry.step.is_of_team()
            && (state.replacing_step(entry).is_some()
                || is_renamed && matches!(entry.status, UndoStatus::Settled { .. }))
    });
    let is_pending = state.pending_point_of_no_return().is_some();
    match state.point_of_no_return() {
        _ if is_replaced => UndoOutlook::Nothing,
        Some((_, Happened::Maybe)) if is_pending => UndoOutlook::Unknown,
        Some(_) => UndoOutlook::Nothing,
        None if state.irreversible_changes().is_empty() => UndoOutlook::Everything,
        None => UndoOutlook::InPart,
    }
}
