//! Judges all evidence, and returns one decision with its reasons.

use super::digests::positions_below_quorum;
use super::model::{
    EvidencePointer, LeaderStability, LogDecision, LogVerdict, TriageAnswer, TriageAnswers,
    VerdictInput, VerdictMode, VerdictReason, explained,
};
use super::replica_state::{
    FILE_PACKED, ReplicaState, describe_replica, essential_missing_files, not_aurora_log_reason,
    replica_states,
};
use super::stale_replicas::stale_replicas;
use super::{ReplicaEvidence, ValueDigests};
use crate::replog::content::ReplayOutcome;
use crate::replog::positions::{describe_counted, subtract_from_all};
use crate::replog::{FindingSeverity, PositionSpan, ReplicaSummary, count_positions, group_size};

/// Maximum number of findings per reason; the most serious come first.
const POINTERS_MAX: usize = 6;

const ALL_NO: TriageAnswers = TriageAnswers {
    failing_over: TriageAnswer::No,
    unusual_messages: TriageAnswer::No,
    log_corrupt: TriageAnswer::No,
};

/// The states of replicas whose log is missing or corrupt.
pub(super) const BAD_STATES: [ReplicaState; 5] = [
    ReplicaState::Damaged,
    ReplicaState::Unreplayable,
    ReplicaState::Blank,
    ReplicaState::Empty,
    ReplicaState::Diverged,
];

/// How to recover the log by hand.
const WITHOUT_BACKUP: &str = "To recover the log without a backup: stop every scheduler, build one log from all \
                              replicas (`firstlight log rebuild`), rename the old logs, put the new one on every \
                              host, and start the schedulers. If it lacks entries, prefer `firstlight backup replay`";

/// Returns the verdict for this evidence.
pub fn judge(evidence: &VerdictInput) -> LogVerdict {
    let (replica_states, reasons) = replica_states(evidence);
    let mut weighing = VerdictBuilder {
        evidence,
        replica_states,
        reasons,
        missing: Vec::new(),
        copy_first: Vec::new(),
        lost_positions: Vec::new(),
        lacks_end: TriageAnswer::No,
    };
    weighing.list_missing();
    let behind = weighing.mark_stale();
    weighing.mark_diverged();
    let has_two_logs = weighing.detect_two_logs();
    let decision = weighing.decide(has_two_logs);
    let answers = weighing.check_answers();
    weighing.report_contradictions(&answers);
    weighing.describe_replicas();
    let replicas = weighing
        .replica_states
        .iter()
        .map(|(replica, state)| {
            let mut row = state.to_row(replica);
            if behind.contains(&replica.host) {
                row.mark_behind();
            }
            row
        })
        .collect();
    LogVerdict {
        decision,
        reasons: weighing.reasons,
        missing: weighing.missing,
        answers,
        copy_first: weighing.copy_first,
        replicas,
        lacks: weighing.lost_positions,
        lacks_end: weighing.lacks_end,
    }
}

/// Returns the hosts of these replicas, as a list for a sentence.
pub(super) fn host_list(replicas: &[&ReplicaEvidence]) -> String {
    let hosts: Vec<&str> = replicas
        .iter()
        .map(|replica| replica.host.as_str())
        .collect();
    hosts.join(", ")
}

/// Returns a pointer to each of these replicas.
pub(super) fn pointers(
    replicas: &[&ReplicaEvidence],
    code: &str,
    spans: &[PositionSpan],
) -> Vec<EvidencePointer> {
    replicas
        .iter()
        .map(|replica| EvidencePointer::on_host(&replica.host, code, spans))
        .collect()
}

/// Returns the positions at which both replicas have learned values that differ.
fn differing_positions(replica: &ReplicaEvidence, other: &ReplicaEvidence) -> Vec<PositionSpan> {
    match (&replica.digests, &other.digests) {
        (Some(mine), Some(theirs)) => {
            mine.differing_positions(theirs, replica.begin().max(other.begin()).unwrap_or(0))
        }
        _ => Vec::new(),
    }
}

fn starts_from_snapshot(replica: &ReplicaEvidence) -> bool {
    replica
        .summary
        .as_ref()
        .is_some_and(|summary| summary.content.replay == ReplayOutcome::FromSnapshot)
}

/// The state of a verdict while the evidence is judged.
pub(super) struct VerdictBuilder<'e> {
    pub evidence: &'e VerdictInput,
    pub replica_states: Vec<(&'e ReplicaEvidence, ReplicaState)>,
    pub reasons: Vec<VerdictReason>,
    pub missing: Vec<String>,
    copy_first: Vec<String>,
    pub lost_positions: Vec<PositionSpan>,
    pub lacks_end: TriageAnswer,
}

impl<'e> VerdictBuilder<'e> {
    pub fn count(&self, state: ReplicaState) -> usize {
        self.replicas_in(&[state]).len()
    }

    pub fn replicas_in(&self, states: &[ReplicaState]) -> Vec<&'e ReplicaEvidence> {
        self.replica_states
            .iter()
            .filter(|(_, state)| states.contains(state))
            .map(|(replica, _)| *replica)
            .collect()
    }

    pub fn good_replicas(&self) -> Vec<&'e ReplicaEvidence> {
        self.replicas_in(&[ReplicaState::Good])
    }

    /// Returns the summaries of the replicas in this state.
    pub fn summaries(&self, state: ReplicaState) -> impl Iterator<Item = &'e ReplicaSummary> {
        self.replicas_in(&[state])
            .into_iter()
            .filter_map(|replica| replica.summary.as_ref())
    }

    pub fn quorum(&self) -> usize {
        (self.evidence.quorum as usize).max(1)
    }

    pub fn add_reason(&mut self, text: impl Into<VerdictReason>, evidence: Vec<EvidencePointer>) {
        self.reasons.push(VerdictReason {
            evidence,
            ..text.into()
        });
    }

    /// Adds a reason without evidence.
    pub fn add_remark(&mut self, text: impl Into<VerdictReason>) {
        self.add_reason(text, Vec::new());
    }

    /// Adds the decisive reason, which comes first.
    pub fn add_decisive_reason(
        &mut self,
        text: impl Into<VerdictReason>,
        evidence: Vec<EvidencePointer>,
    ) {
        self.reasons.insert(
            0,
            VerdictReason {
                evidence,
                ..text.into()
            },
        );
    }

    /// Notes that the log directories of these replicas must be backed up first.
    pub fn require_backup(&mut self, replicas: &[&ReplicaEvidence]) {
        for replica in replicas {
            if !self.copy_first.contains(&replica.host) {
                self.copy_first.push(replica.host.clone());
            }
        }
    }

    /// Lists missing information and contradictions in the input.
    fn list_missing(&mut self) {
        for replica in self.replicas_in(&[ReplicaState::Unknown]) {
            if let Some(finding) = replica.finding(FILE_PACKED) {
                let name = finding.file.as_deref().unwrap_or_default();
                self.missing
                    .push(format!("{}: {name} is {}", replica.host, finding.message));
                continue;
            }
            if let Some(files) = essential_missing_files(self.evidence) {
                self.missing.push(format!(
                    "{files}: missing in every directory. Copy the complete directories"
                ));
                break;
            }
            let what = match replica.summary.as_ref().and_then(not_aurora_log_reason) {
                Some(expected) => format!("give the path of {expected}"),
                None if let Some(original) = self.evidence.originals.get(&replica.host) => format!(
                    "its own log, because this is a copy of {original}. If both hosts have this log, add --alike"
                ),
                None => "read its log directory as root or as the scheduler's user".to_owned(),
            };
            self.missing.push(format!("{}: {what}", replica.host));
        }
        let excluded = &self.evidence.excluded;
        let (total, quorum) = (
            self.replica_states.len() + excluded.len(),
            self.evidence.quorum as usize,
        );
        if !excluded.is_empty() {
            self.missing.push(format!(
                "the log on {}: excluded, so it is not read",
                excluded.join(", ")
            ));
        }
        if quorum == 0 {
            self.missing
                .push("the quorum size (-native_log_quorum_size)".to_owned());
        } else if total > 0 && total != group_size(quorum) {
            self.missing.push(format!(
                "all replicas or the right quorum size: a quorum of {quorum} means {} replicas, but {total} are given",
                group_size(quorum)
            ));
        }
        if self.evidence.leadership == LeaderStability::Unknown {
            self.missing.push(
                "whether the leader keeps changing: see ZooKeeper and the scheduler logs"
                    .to_owned(),
            );
        }
    }

    /// Adds one reason per replica, with its findings.
    fn describe_replicas(&mut self) {
        for replica in &self.evidence.replicas {
            let host = replica.host.as_str();
            let Some(summary) = &replica.summary else {
                self.add_reason(
                    match self.evidence.originals.get(host) {
                        Some(original) => {
                            format!("{host}: a copy of {original}, which does not count twice")
                        }
                        None => format!("{host}: could not be read"),
                    },
                    vec![EvidencePointer::on_host(host, "not-looked-at", &[])],
                );
                continue;
            };
            let serious = summary
                .findings
                .iter()
                .filter(|finding| finding.severity != FindingSeverity::Info);
            let mut evidence: Vec<EvidencePointer> = serious
                .take(POINTERS_MAX)
                .map(|finding| EvidencePointer::to_finding(host, finding))
                .collect();
            if evidence.is_empty() {
                evidence.push(EvidencePointer::on_host(host, "mesos-view", &[]));
            }
            self.add_reason(format!("{host}: {}", describe_replica(summary)), evidence);
        }
    }

    /// Ignores replicas that were down when the others were restored. Returns the hosts for which that is unknown.
    fn mark_stale(&mut self) -> Vec<String> {
        let (behind, stale): (Vec<_>, Vec<_>) = stale_replicas(&self.replica_states, self.quorum())
            .into_iter()
            .partition(|old| old.may_catch_up);
        for old in stale {
            for (replica, state) in &mut self.replica_states {
                if replica.host == old.host {
                    *state = ReplicaState::Stale;
                }
            }
            let holes = old
                .has_too_many_holes
                .then_some(VerdictReason::TOO_MANY_HOLES);
            let codes = [VerdictReason::OLDER_THAN_RESTORE].into_iter().chain(holes);
            self.add_reason(
                explained(&old.description, old.advice),
                codes
                    .map(|code| EvidencePointer::on_host(&old.host, code, &[]))
                    .collect(),
            );
        }
        behind.into_iter().map(|old| old.host).collect()
    }

    /// Finds good replicas whose values differ from those of most others.
    fn mark_diverged(&mut self) {
        let good = self.good_replicas();
        // If the groups are equal in size, the one with the highest end counts as the group. This only changes
        // the wording.
        let Some(reference) = good.iter().copied().max_by_key(|candidate| {
            let agreeing = good
                .iter()
                .filter(|other| differing_positions(candidate, other).is_empty());
            (agreeing.count(), candidate.end())
        }) else {
            return;
        };
        for (replica, state) in &mut self.replica_states {
            if *state != ReplicaState::Good {
                continue;
            }
            let spans = differing_positions(reference, replica);
            if spans.is_empty() {
                continue;
            }
            *state = ReplicaState::Diverged;
            let text = format!(
                "{} and {} have different entries at {}: the log has split, or an entry was damaged and its checksum \
                 recomputed",
                reference.host,
                replica.host,
                describe_counted(&spans)
            );
            let evidence = pointers(&[reference, replica], VerdictReason::VALUES_DIFFER, &spans);
            self.reasons.push(VerdictReason {
                evidence,
                ..text.into()
            });
        }
    }

    /// With two logs, the replicas cannot show which state is right.
    fn decide(&mut self, has_two_logs: bool) -> LogDecision {
        if self.replica_states.is_empty() {
            self.missing.push("at least one replica".to_owned());
            return LogDecision::CannotTell;
        }
        if self.quorum() > self.replica_states.len() || has_two_logs {
            return LogDecision::CannotTell;
        }
        let unknown = self.count(ReplicaState::Unknown);
        let good = self.count(ReplicaState::Good);
        if unknown == self.replica_states.len() {
            return self.decide_none_readable();
        }
        let special = self
            .detect_disagreement(good)
            .or_else(|| self.detect_minority_restore())
            .or_else(|| self.detect_uncommitted_restore())
            // The only good copy among empty replicas counts, even if the answers disagree.
            .or_else(|| self.detect_only_good_copy(good, unknown));
        if let Some(decision) = special {
            return decision;
        }
        if good >= self.quorum() {
            return self.decide_with_quorum(unknown);
        }
        if unknown > 0 {
            let text = explained(
                format!(
                    "{unknown} of {} replicas could not be read (good: {good})",
                    self.replica_states.len()
                ),
                "One of them may have the only good copy",
            );
            self.add_remark(text);
            self.add_remark(
                "before you initialize any log, read these replicas, or rename and keep their log directories",
            );
            return LogDecision::CannotTell;
        }
        self.decide_without_quorum()
    }

    /// Detects that a quorum begins beyond all entries of the others. A restore has begun there, but is not committed,
    /// and the old state must not return.
    fn detect_uncommitted_restore(&mut self) -> Option<LogDecision> {
        let blank = self.replicas_in(&[ReplicaState::Blank]).into_iter();
        let (begun, positions): (Vec<&ReplicaEvidence>, Vec<u64>) = blank
            .filter_map(|replica| Some((replica, replica.summary.as_ref()?.mesos_view.begun_at?)))
            .unzip();
        let first_position = positions.into_iter().min()?;
        let good = self.good_replicas();
        let are_behind = good
            .iter()
            .all(|replica| replica.end().is_some_and(|end| end < first_position));
        if begun.len() < self.quorum() || good.is_empty() || !are_behind {
            return None;
        }
        let (new, old) = (host_list(&begun), host_list(&good));
        let text = explained(
            format!(
                "a restore was started on {new} (the log begins at position {first_position}), but no backup is \
                 restored yet"
            ),
            format!(
                "The log on {old} is from before: keep it, but do not copy it to the other hosts. It cannot win an \
                 election against the new log"
            ),
        );
        self.add_decisive_reason(text, pointers(&begun, "mesos-view", &[]));
        self.require_backup(&good);
        Some(LogDecision::Reinitialize)
    }

    /// Handles the case that no replica could be read, so that only the engineer's answers are left.
    fn decide_none_readable(&mut self) -> LogDecision {
        if self.evidence.answers == ALL_NO {
            self.add_remark(
                "no replica could be read, and you answered all three questions with no",
            );
        }
        self.missing.push(
            "the log of at least one replica: if you initialize without reading it, you may destroy the only good copy"
                .to_owned(),
        );
        LogDecision::CannotTell
    }

    /// Handles good replicas with different values.
    fn detect_disagreement(&mut self, good: usize) -> Option<LogDecision> {
        let diverged = self.replicas_in(&[ReplicaState::Diverged]);
        if diverged.is_empty() {
            return None;
        }
        let agreeing = self.good_replicas();
        let alone = diverged
            .iter()
            .find(|replica| starts_from_snapshot(replica))
            .filter(|_| !agreeing.iter().any(|replica| starts_from_snapshot(replica)));
        if let Some(replica) = alone {
            let text = explained(
                format!("only {} has a snapshot of Aurora's state", replica.host),
                "The others were initialized later, and their entries will replace it",
            );
            return Some(self.decide_survivor(replica, text, "snapshot-only-here", &[]));
        }
        if good >= self.quorum() {
            // The others outvote them: `decide_with_quorum` then names the first one to replace.
            return None;
        }
        self.require_backup(&agreeing);
        self.require_backup(&diverged);
        let unread = self.replicas_in(&[ReplicaState::Unknown]);
        if !unread.is_empty() {
            let text = explained(
                format!(
                    "no quorum of replicas agrees, and {} could not be read",
                    host_list(&unread)
                ),
                "Read the log there before you initialize any: it may show which state is right",
            );
            self.add_decisive_reason(text, Vec::new());
            return Some(LogDecision::CannotTell);
        }
        self.add_remark(explained(
            "no quorum of replicas agrees",
            "Only the backups can show which one is right. Back up every log directory first",
        ));
        Some(LogDecision::Reinitialize)
    }

    /// Decides to keep a copy that nothing else can replace.
    pub fn decide_survivor(
        &mut self,
        replica: &ReplicaEvidence,
        text: VerdictReason,
        code: &str,
        spans: &[PositionSpan],
    ) -> LogDecision {
        self.add_decisive_reason(
            text,
            vec![EvidencePointer::on_host(&replica.host, code, spans)],
        );
        self.require_backup(&[replica]);
        self.report_losses(replica);
        if let Some(stray) = replica.finding("wal-stray") {
            let file = stray.file.as_deref().unwrap_or_default();
            let text = explained(
                format!(
                    "what only {} has may come from another log: this directory never used the number of {file}",
                    replica.host
                ),
                format!(
                    "Inspect a copy of the directory on {} without that file",
                    replica.host
                ),
            );
            self.add_decisive_reason(
                text,
                vec![EvidencePointer::to_finding(&replica.host, stray)],
            );
            return LogDecision::CannotTell;
        }
        if let Some(other) = self.replica_with_other_restore(replica) {
            let text = explained(
                format!(
                    "a backup was restored on {}, but not on {}",
                    other.host, replica.host
                ),
                format!(
                    "If {} was down at that time, its state is old, and copying its log would undo the restore. Find out \
                 what was restored when. Back up both log directories before you change anything",
                    replica.host
                ),
            );
            self.require_backup(&[other]);
            self.add_decisive_reason(
                text,
                pointers(&[other], VerdictReason::OLDER_THAN_RESTORE, &[]),
            );
            return LogDecision::CannotTell;
        }
        if self.evidence.mode == VerdictMode::Rollback {
            self.add_remark(
                "you want to roll back to a backup: once this log directory is backed up, you may initialize the log",
            );
            return LogDecision::Reinitialize;
        }
        if code != "salvage-ahead" {
            self.add_remark(WITHOUT_BACKUP);
        }
        LogDecision::DoNotTouchSurvivor {
            host: replica.host.clone(),
        }
    }

    fn detect_only_good_copy(&mut self, good: usize, unknown: usize) -> Option<LogDecision> {
        let total = self.replica_states.len();
        if good == 0
            || total == 1
            || good >= self.quorum()
            || unknown > 0 && good + unknown >= self.quorum()
        {
            return None;
        }
        let best = self
            .good_replicas()
            .into_iter()
            .max_by_key(|replica| (self.recency(replica), replica.end()))?;
        let text = explained(
            format!(
                "the state is on only {good} of {total} replicas (quorum: {})",
                self.quorum()
            ),
            format!(
                "Initializing the log would destroy it. Back up the log directory on {} first",
                best.host
            ),
        );
        self.require_backup(&self.good_replicas());
        let mut damaged = self.rebuildable_replicas().into_iter();
        if damaged.any(|replica| self.is_later(replica, best)) {
            return self.decide_rebuild();
        }
        Some(self.decide_survivor(best, text, "only-good-copy", &[]))
    }

    /// Decides what to do if a quorum is good.
    fn decide_with_quorum(&mut self, unknown: usize) -> LogDecision {
        for replica in self.replicas_in(&[ReplicaState::CatchingUp]) {
            let text = explained(
                format!(
                    "{} stopped while it was copying the log from the others",
                    replica.host
                ),
                "Start its scheduler: it continues. Delete nothing there",
            );
            self.add_reason(
                text,
                vec![EvidencePointer::on_host(
                    &replica.host,
                    VerdictReason::CATCHES_UP,
                    &[],
                )],
            );
        }
        // An excluded replica may have what another one lacks.
        if let Some((replica, spans)) =
            self.replica_with_unique_positions(unknown + self.evidence.excluded.len())
        {
            if let Some(decision) = self.detect_stale_leader(replica, &spans) {
                return decision;
            }
            let text = explained(
                format!(
                    "{} found on {}, but on fewer than {} replicas: the others lost this data, and if one of them is \
                 elected leader, it overwrites this data",
                    describe_counted(&spans),
                    replica.host,
                    self.quorum()
                ),
                format!("Back up the log directory on {} first", replica.host),
            );
            return self.decide_survivor(replica, text, "below-quorum", &spans);
        }
        if let Some((replica, spans)) = self.damaged_replica_ahead() {
            let text = explained(
                format!(
                    "{} is damaged, but its files contain {} after the end of every good replica: the others lost this \
                 data",
                    replica.host,
                    describe_counted(&spans)
                ),
                format!("Back up the log directory on {} first", replica.host),
            );
            return self.decide_survivor(replica, text, "salvage-ahead", &spans);
        }
        let lost = self.positions_lost_everywhere();
        if !lost.is_empty() {
            return self.decide_lost_everywhere(&lost);
        }
        // Old replicas come first, because they can undo the restore.
        let old = self.replicas_in(&[ReplicaState::Stale]);
        let bad = [old.clone(), self.replicas_in(&BAD_STATES)].concat();
        let mut hosts = bad.iter().map(|replica| replica.host.clone());
        let Some(host) = hosts.next() else {
            return self.decide_all_good();
        };
        let then: Vec<String> = hosts.collect();
        let text = if !then.is_empty() {
            explained(
                format!("a quorum is good, but {} are not", host_list(&bad)),
                format!("Repair one after another, {host} first, and wait until each one votes"),
            )
        } else if old.is_empty() {
            explained(
                format!(
                    "a quorum is good without {host}: rename its log directory, do not initialize a new one, and start \
                 its scheduler"
                ),
                "It copies the log from the others",
            )
        } else {
            // The reason about the old replica already says what to do.
            return LogDecision::OneReplicaOnly { host, then };
        };
        self.add_decisive_reason(text, vec![EvidencePointer::on_host(&host, "not-good", &[])]);
        LogDecision::OneReplicaOnly { host, then }
    }

    /// Returns the good replica with learned positions that fewer than a quorum have. `None` if a replica was
    /// running while it was read.
    pub fn replica_with_unique_positions(
        &self,
        unknown: usize,
    ) -> Option<(&'e ReplicaEvidence, Vec<PositionSpan>)> {
        if self
            .evidence
            .replicas
            .iter()
            .any(|replica| replica.is_running)
        {
            return None;
        }
        let current: Vec<&ReplicaEvidence> = self
            .replica_states
            .iter()
            .filter(|(_, state)| *state != ReplicaState::Stale)
            .map(|(replica, _)| *replica)
            .collect();
        let all: Vec<&ValueDigests> = current
            .iter()
            .filter_map(|replica| replica.digests.as_ref())
            .collect();
        if all.len() + unknown < current.len() {
            return None;
        }
        let views = current
            .iter()
            .filter_map(|replica| Some(&replica.summary.as_ref()?.mesos_view));
        // A new log did not truncate anything.
        let begin = views
            .filter(|view| view.written_actions() > 0)
            .filter_map(|view| view.begin)
            .max()
            .unwrap_or(0);
        let good = self.good_replicas().into_iter();
        let candidates = good.filter_map(|replica| {
            let values = replica.digests.as_ref()?;
            let spans = positions_below_quorum(values, &all, unknown, self.quorum(), begin);
            (!spans.is_empty()).then_some((replica, spans))
        });
        candidates.max_by_key(|(_, spans)| count_positions(spans))
    }

    /// Returns the damaged replica whose files have learned positions after the end of every good one. `None`
    /// if a replica was running while it was read.
    fn damaged_replica_ahead(&self) -> Option<(&'e ReplicaEvidence, Vec<PositionSpan>)> {
        if self
            .evidence
            .replicas
            .iter()
            .any(|replica| replica.is_running)
        {
            return None;
        }
        let good = self.good_replicas().into_iter();
        let furthest = good.max_by_key(|replica| replica.end())?;
        let reached = furthest.end()?;
        let mut bad = self.replicas_in(&[
            ReplicaState::Damaged,
            ReplicaState::Empty,
            ReplicaState::CatchingUp,
        ]);
        // A log from before a restore can have higher positions. Only a whole state shows that it is older.
        let whole = self.rebuildable_replicas();
        bad.retain(|replica| !(whole.contains(replica) && self.is_later(furthest, replica)));
        let candidates = bad.into_iter().filter_map(|replica| {
            let learned = &replica.summary.as_ref()?.salvage.learned_spans;
            let spans = subtract_from_all(learned, &[PositionSpan::new(0, reached)]);
            (!spans.is_empty()).then_some((replica, spans))
        });
        candidates.max_by_key(|(_, spans)| count_positions(spans))
    }

    fn decide_all_good(&mut self) -> LogDecision {
        let network = "Check ZooKeeper, Mesos, the hosts, and the network between the schedulers";
        let (problem, advice) = match self.evidence.leadership {
            LeaderStability::NotRegistering => (
                self.describe_leadership(),
                "Check the Mesos master, its address in the flags, and the registration",
            ),
            LeaderStability::Flapping => (self.describe_leadership(), network),
            LeaderStability::Unknown if self.evidence.answers.failing_over == TriageAnswer::Yes => {
                ("you say that the leader keeps changing", network)
            }
            LeaderStability::Stable | LeaderStability::Unknown => return self.decide_healthy(),
        };
        let text = explained(
            format!("every replica that was read is healthy, but {problem}"),
            advice,
        );
        self.add_reason(text, vec![EvidencePointer::new("leadership")]);
        LogDecision::NotTheLog
    }

    /// Decides if nothing is wrong with the log, except perhaps replica messages.
    fn decide_healthy(&mut self) -> LogDecision {
        let messages = &self.evidence.messages;
        if self.evidence.answers.unusual_messages == TriageAnswer::Yes
            && messages.unusual != TriageAnswer::No
        {
            self.add_reason(
                "you saw unusual replica messages in the scheduler logs, and no log directory shows the cause",
                vec![EvidencePointer::new("messages")],
            );
            self.missing.push(
                "whether the schedulers use these directories (-native_log_file_path), can reach each other, and \
                 have the same quorum size"
                    .to_owned(),
            );
            return LogDecision::CannotTell;
        }
        let all = if self.count(ReplicaState::CatchingUp) > 0 {
            "every other replica"
        } else {
            "every replica"
        };
        self.add_remark(format!(
            "{all} that was read votes, opens without loss and can be replayed"
        ));
        if messages.unusual == TriageAnswer::Yes {
            let text = format!(
                "the scheduler logs show unusual replica messages ({}): they are old, or the schedulers use other \
                 directories",
                messages.description
            );
            self.add_reason(text, vec![EvidencePointer::new("messages")]);
        }
        LogDecision::Healthy
    }

    /// Describes the leadership.
    pub fn describe_leadership(&self) -> &'e str {
        match self.evidence.leadership {
            _ if !self.evidence.leadership_description.is_empty() => {
                &self.evidence.leadership_description
            }
            LeaderStability::Stable => "logs and ZooKeeper show one stable leader",
            LeaderStability::Flapping => "the leader keeps changing",
            LeaderStability::NotRegistering => {
                "leaders stop because they cannot register with Mesos"
            }
            LeaderStability::Unknown => "unknown",
        }
    }

    /// Decides if no quorum is good, and none can be.
    fn decide_without_quorum(&mut self) -> LogDecision {
        if let Some(decision) = self.decide_rebuild() {
            return decision;
        }
        let total = self.replica_states.len();
        let poisoned = self.count(ReplicaState::Unreplayable);
        let empty = self.count(ReplicaState::Blank) + self.count(ReplicaState::Empty);
        let excluded = self.evidence.excluded.join(", ");
        let unnamed = self.evidence.unlisted_replicas();
        let text = if !excluded.is_empty() {
            explained(
                "no quorum of the other replicas is good",
                format!(
                    "{excluded} (excluded) may still have the log. Power it on first, if you can. Firstlight notices when \
                 it is back"
                ),
            )
        } else if unnamed > 0 {
            explained(
                "no quorum of the given replicas is good",
                format!(
                    "{unnamed} more may still have the log: a quorum of {} means {} replicas. Find the others first",
                    self.quorum(),
                    total + unnamed
                ),
            )
        } else if poisoned >= self.quorum() {
            explained(
                format!(
                    "on {poisoned} of {total} replicas, Mesos can read the log, but Aurora cannot"
                ),
                "A leader crashes, or starts without the old state",
            )
        } else if empty == total {
            "no replica has any state, so only a backup can restore it".into()
        } else {
            let quorum = self.quorum();
            match self.count(ReplicaState::Good) {
                0 => format!("none of {total} replicas is good (quorum: {quorum})").into(),
                good => {
                    format!("only {good} of {total} replicas are good (quorum: {quorum})").into()
                }
            }
        };
        let mut evidence = Vec::new();
        for replica in &self.evidence.replicas {
            let damage = replica.findings().filter(|finding| finding.is_damage());
            evidence.extend(
                damage
                    .take(2)
                    .map(|finding| EvidencePointer::to_finding(&replica.host, finding)),
            );
        }
        self.add_reason(text, evidence);
        let with_entries: Vec<&ReplicaEvidence> = self
            .evidence
            .replicas
            .iter()
            .filter(|replica| replica.has_entries())
            .collect();
        if !with_entries.is_empty() {
            let text = format!(
                "do not delete the logs on {}: their files still have entries, which may be newer than the backup",
                host_list(&with_entries)
            );
            self.add_reason(text, pointers(&with_entries, "salvage", &[]));
            self.require_backup(&with_entries);
        }
        LogDecision::Reinitialize
    }
}
