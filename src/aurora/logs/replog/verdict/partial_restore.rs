//! Detects that a backup was restored on some replicas only.

use super::ReplicaEvidence;
use super::judge::{VerdictBuilder, host_list, pointers};
use super::model::{EvidencePointer, LogDecision, VerdictReason, explained};
use super::replica_state::ReplicaState;
use crate::replog::{PositionSpan, positions::describe_counted};

impl<'e> VerdictBuilder<'e> {
    /// Detects a restore that fewer than a quorum have: the others are older, and can outvote it.
    pub fn detect_minority_restore(&mut self) -> Option<LogDecision> {
        let mut stopped = self.good_replicas();
        stopped.retain(|replica| !replica.is_running);
        let restored = stopped
            .iter()
            .filter_map(|replica| replica.newest_snapshot())
            .find(|newest| newest.restored)?;
        let (with, without): (Vec<&ReplicaEvidence>, Vec<&ReplicaEvidence>) =
            stopped.iter().partition(|replica| {
                replica
                    .summary
                    .as_ref()
                    .is_some_and(|summary| summary.may_have_had_snapshot(restored))
            });
        if with.len() >= self.quorum() || without.len() < self.quorum() {
            return None;
        }
        let (few, most) = (host_list(&with), host_list(&without));
        // A replica that continued after the restore no longer has its snapshot, like one that never had it.
        let end = with.iter().filter_map(|replica| replica.end()).max();
        let may_have_continued = without.iter().all(|replica| {
            replica.begin() > Some(restored.positions.last)
                && replica
                    .newest_snapshot()
                    .is_some_and(|newest| Some(newest.positions.first) > end)
        });
        let text = if may_have_continued {
            explained(
                format!(
                    "the newest snapshot on {few} is a restored backup, but {most} have a later snapshot, and can elect a \
                 leader"
                ),
                format!(
                    "Either {few} was down while the others continued after that restore: then the others are good. Or \
                 the others never had the backup: then starting them undoes the restore. Read in the scheduler logs \
                 what was restored when. Back up every log directory, and start no scheduler before you know"
                ),
            )
        } else {
            explained(
                format!(
                    "a backup was restored on {few}, but not on {most}, and those can elect a leader: if you start them, \
                 the old state replaces the restored one"
                ),
                "Find out which state is right. Back up every log directory, and start no scheduler before all have \
                 the same log",
            )
        };
        self.require_backup(&stopped);
        self.add_decisive_reason(
            text,
            pointers(&without, VerdictReason::OLDER_THAN_RESTORE, &[]),
        );
        Some(LogDecision::CannotTell)
    }

    /// Detects that a replica with an old log was elected after the restore, and wrote its old state: another
    /// replica then has the same entries.
    pub fn detect_stale_leader(
        &mut self,
        replica: &ReplicaEvidence,
        spans: &[PositionSpan],
    ) -> Option<LogDecision> {
        let values = replica.digests.as_ref()?;
        let old = &self
            .replicas_in(&[ReplicaState::Stale])
            .into_iter()
            .find(|old| {
                old.digests
                    .as_ref()
                    .is_some_and(|theirs| theirs.matches_at(values, spans))
            })?
            .host;
        let text = explained(
            format!(
                "the scheduler on {old} became leader with its old log after the restore: it wrote {} on {} over the \
                 restored state",
                describe_counted(spans),
                replica.host
            ),
            "Find out which state is right: see the scheduler logs and the running tasks. Back up every log \
                 directory, and start no scheduler before you have decided. To get the restored state back for sure, \
                 restore the backup again",
        );
        self.require_backup(&Vec::from_iter(&self.evidence.replicas));
        self.add_decisive_reason(
            text,
            vec![EvidencePointer::on_host(
                old,
                VerdictReason::OLDER_THAN_RESTORE,
                spans,
            )],
        );
        Some(LogDecision::CannotTell)
    }

    /// Returns another replica whose newest snapshot is a restored backup that this one never had.
    pub fn replica_with_other_restore(
        &self,
        replica: &ReplicaEvidence,
    ) -> Option<&'e ReplicaEvidence> {
        let own = replica.summary.as_ref()?;
        self.replicas_in(&[ReplicaState::Good, ReplicaState::Diverged])
            .into_iter()
            .find(|other| {
                other
                    .newest_snapshot()
                    .is_some_and(|newest| newest.restored && !own.may_have_had_snapshot(newest))
            })
            .or_else(|| {
                let mut histories = self.evidence.histories.iter();
                let restored = histories.find(|history| {
                    history.may_be_current && !history.replicas.contains(&replica.host)
                })?;
                let mut all = self.evidence.replicas.iter();
                all.find(|other| restored.replicas.contains(&other.host))
            })
    }
}
