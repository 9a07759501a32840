//! Finds replicas that are older than a restore, because they were absent when a backup was committed on the others.
//!
//! The directory of such a replica does not show it. It shows only in comparison with a quorum: the quorum agrees on a
//! newest snapshot, and this replica neither has that snapshot nor a gap in its place. The commit of a backup marks
//! the snapshot. When a scheduler writes the next snapshot, the mark is gone, and the times of the snapshots decide.

use super::VotingStatus;
use super::content::LogSnapshot;
use super::inspect::ReplicaSummary;

/// The number of positions that an elected replica fills one by one within some seconds.
const FAR_BEHIND_POSITIONS: u64 = 500;
/// An elected replica fills about 130 holes per second, so these take a minute.
const HOLES_MAX: u64 = 8_000;

/// The danger of a replica that is, or may be, older than the restore.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Staleness {
    /// It ends before the others begin. The elected replica has newer data.
    Harmless,
    /// It ends long before the others begin, but there is no sign of a restore. It may only have been absent.
    Behind,
    /// It ends before the others begin. It was absent for a while, or it is from before a restore, or it has a restore
    /// that the others never had.
    Unclear,
    /// Its positions conflict with theirs. At the next election, its old state may replace the restored one.
    Dangerous,
    /// It begins before the others, and would have to fill this many positions. New writes do not change that.
    Holes(u64),
}

/// Returns how dangerous `replica` is if it is older than the state that a quorum of `others` restored.
pub(crate) fn staleness(
    replica: &ReplicaSummary,
    others: &[&ReplicaSummary],
    quorum: usize,
) -> Option<Staleness> {
    let end = replica.mesos_view.end?;
    let theirs = others
        .iter()
        .filter_map(|other| other.content.newest_snapshot())
        .find(|snapshot| with_newest_snapshot(others, snapshot).count() >= quorum.max(1))?;
    let first = with_newest_snapshot(others, theirs)
        .filter_map(|other| other.mesos_view.begin)
        .min();
    // Schedulers that were started with an empty log write a state without tasks. This replica may then be the last
    // good copy.
    if (theirs.restored || theirs.tasks > 0)
        && let Some(holes) = first.and_then(|first| holes_to_fill(replica, first))
        && holes > HOLES_MAX
    {
        return Some(Staleness::Holes(holes));
    }
    let own = replica.content.newest_snapshot()?;
    // A replica with a restore that the others do not have is not older, even if its backup was. If both have a
    // restore, the one with the newer state may be the later one. The logs do not show the order.
    let may_be_newer = own.restored && (!theirs.restored || own.timestamp_ms > theirs.timestamp_ms);
    // Running replicas are not read at one instant. One of the same log may be a little behind, or a little ahead.
    let is_same_log = replica.content.has_begun(theirs)
        || with_newest_snapshot(others, theirs).any(|other| other.content.has_begun(own));
    if is_same_log || replica.may_have_had_snapshot(theirs) {
        return None;
    }
    if let Some(first) = first.filter(|first| end < *first) {
        return Some(match (may_be_newer, theirs.restored) {
            (false, true) => Staleness::Harmless,
            (false, false) if first - end > FAR_BEHIND_POSITIONS => Staleness::Behind,
            (true, _) | (false, false) => Staleness::Unclear,
        });
    }
    if may_be_newer {
        return None;
    }
    let theirs_is_newer = theirs.timestamp_ms > own.timestamp_ms && theirs.tasks > 0;
    (theirs.restored || theirs_is_newer).then_some(Staleness::Dangerous)
}

/// Counts the positions that a voting replica lacks, if it begins before the position `first` of the others.
fn holes_to_fill(replica: &ReplicaSummary, first: u64) -> Option<u64> {
    let view = &replica.mesos_view;
    let is_used = view.status == Some(VotingStatus::Voting) && view.written_actions() > 0;
    let holes = view.holes?.saturating_add(first.saturating_sub(view.end?));
    (is_used && view.begin? < first).then_some(holes)
}

/// Returns the replicas with this newest snapshot.
fn with_newest_snapshot<'a>(
    replicas: &'a [&ReplicaSummary],
    snapshot: &'a LogSnapshot,
) -> impl Iterator<Item = &'a ReplicaSummary> {
    replicas
        .iter()
        .copied()
        .filter(move |replica| replica.content.newest_snapshot() == Some(snapshot))
}
