//! Judges all evidence, and returns one decision with its reasons.

use super::digests::below_quorum;
use super::model::{
    Answer, Answers, Decision, Evidence, Leadership, Mode, Pointer, Reason, Verdict,
};
use super::replica_state::{PACKED, ReplicaState, no_log, not_copied, one_line, replica_states};
use super::stale_replicas::aged;
use super::{Replica, Values};
use crate::replog::content::Replay;
use crate::replog::positions::{counted, subtract_from_all};
use crate::replog::{Severity, Span, Summary, count, group_size};

/// Maximum number of findings per reason; the most serious come first.
const POINTERS: usize = 6;

const ALL_NO: Answers = Answers {
    failing_over: Answer::No,
    unusual_messages: Answer::No,
    log_corrupt: Answer::No,
};

/// The states of replicas whose log is missing or corrupt.
pub(super) const BAD: [ReplicaState; 5] = [
    ReplicaState::Damaged,
    ReplicaState::Poisoned,
    ReplicaState::Blank,
    ReplicaState::Idle,
    ReplicaState::Astray,
];

/// How to recover the log by hand.
const WITHOUT_BACKUP: &str = "To recover the log without a backup: stop every scheduler, build one log from all \
                              replicas (`firstlight log rebuild`), rename the old logs, put the new one on every \
                              host, and start the schedulers";

/// Returns the verdict for this evidence.
pub fn judge(evidence: &Evidence) -> Verdict {
    let (replica_states, reasons) = replica_states(evidence);
    let mut weighing = Weighing {
        evidence,
        replica_states,
        reasons,
        missing: Vec::new(),
        copy_first: Vec::new(),
        lacks: Vec::new(),
    };
    weighing.list_missing();
    weighing.exclude_old();
    weighing.find_differing();
    let has_two_logs = weighing.two_logs();
    let decision = weighing.decide(has_two_logs);
    let answers = weighing.check_answers();
    weighing.report_contradictions(&answers);
    weighing.describe();
    let replicas = weighing
        .replica_states
        .iter()
        .map(|(replica, state)| state.judged(replica))
        .collect();
    Verdict {
        decision,
        reasons: weighing.reasons,
        missing: weighing.missing,
        answers,
        copy_first: weighing.copy_first,
        replicas,
        lacks: weighing.lacks,
    }
}

/// Returns the hosts of these replicas, as a list for a sentence.
pub(super) fn host_list(replicas: &[&Replica]) -> String {
    let hosts: Vec<&str> = replicas
        .iter()
        .map(|replica| replica.host.as_str())
        .collect();
    hosts.join(", ")
}

/// Returns a pointer to each of these replicas.
pub(super) fn pointers(replicas: &[&Replica], code: &str, spans: &[Span]) -> Vec<Pointer> {
    replicas
        .iter()
        .map(|replica| Pointer::on(&replica.host, code, spans))
        .collect()
}

/// Returns the positions at which both replicas have learned values that differ.
fn differing_positions(replica: &Replica, other: &Replica) -> Vec<Span> {
    match (&replica.values, &other.values) {
        (Some(mine), Some(theirs)) => {
            mine.differing(theirs, replica.begin().max(other.begin()).unwrap_or(0))
        }
        _ => Vec::new(),
    }
}

fn starts_from_snapshot(replica: &Replica) -> bool {
    replica
        .summary
        .as_ref()
        .is_some_and(|summary| summary.content.replay == Replay::FromSnapshot)
}

/// The state of a verdict while the evidence is judged.
pub(super) struct Weighing<'e> {
    pub evidence: &'e Evidence,
    pub replica_states: Vec<(&'e Replica, ReplicaState)>,
    pub reasons: Vec<Reason>,
    pub missing: Vec<String>,
    copy_first: Vec<String>,
    pub lacks: Vec<Span>,
}

impl<'e> Weighing<'e> {
    pub fn count(&self, state: ReplicaState) -> usize {
        self.replicas_in(&[state]).len()
    }

    pub fn replicas_in(&self, states: &[ReplicaState]) -> Vec<&'e Replica> {
        self.replica_states
            .iter()
            .filter(|(_, state)| states.contains(state))
            .map(|(replica, _)| *replica)
            .collect()
    }

    pub fn good(&self) -> Vec<&'e Replica> {
        self.replicas_in(&[ReplicaState::Good])
    }

    /// Returns the summaries of the replicas in this state.
    pub fn summaries(&self, state: ReplicaState) -> impl Iterator<Item = &'e Summary> {
        self.replicas_in(&[state])
            .into_iter()
            .filter_map(|replica| replica.summary.as_ref())
    }

    pub fn quorum(&self) -> usize {
        (self.evidence.quorum as usize).max(1)
    }

    pub fn add_reason(&mut self, text: impl Into<String>, evidence: Vec<Pointer>) {
        self.reasons.push(Reason {
            text: text.into(),
            evidence,
        });
    }

    /// Adds a reason without evidence.
    fn add_remark(&mut self, text: impl Into<String>) {
        self.add_reason(text, Vec::new());
    }

    /// Adds the decisive reason, which comes first.
    pub fn add_decisive_reason(&mut self, text: impl Into<String>, evidence: Vec<Pointer>) {
        let text = text.into();
        self.reasons.insert(0, Reason { text, evidence });
    }

    /// Notes that the log directories of these replicas must be backed up first.
    pub fn back_up(&mut self, replicas: &[&Replica]) {
        for replica in replicas {
            if !self.copy_first.contains(&replica.host) {
                self.copy_first.push(replica.host.clone());
            }
        }
    }

    /// Lists missing information and contradictions in the input.
    fn list_missing(&mut self) {
        for replica in self.replicas_in(&[ReplicaState::Unknown]) {
            if let Some(finding) = replica.finding(PACKED) {
                let name = finding.file.as_deref().unwrap_or_default();
                self.missing
                    .push(format!("{}: {name} is {}", replica.host, finding.message));
                continue;
            }
            if let Some(files) = not_copied(self.evidence) {
                self.missing.push(format!(
                    "{files}: missing in every directory. Copy the complete directories"
                ));
                break;
            }
            let what = match replica.summary.as_ref().and_then(no_log) {
                Some(expected) => format!("give the path of {expected}"),
                None => "read its log directory as root or as the scheduler's user".to_owned(),
            };
            self.missing.push(format!("{}: {what}", replica.host));
        }
        let excluded = &self.evidence.left_out;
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
        if self.evidence.leadership == Leadership::Unknown {
            self.missing.push(
                "whether the leader keeps changing: see ZooKeeper and the scheduler logs"
                    .to_owned(),
            );
        }
    }

    /// Adds one reason per replica, with its findings.
    fn describe(&mut self) {
        for replica in &self.evidence.replicas {
            let host = replica.host.as_str();
            let Some(summary) = &replica.summary else {
                self.add_reason(
                    format!("{host}: could not be read"),
                    vec![Pointer::on(host, "not-looked-at", &[])],
                );
                continue;
            };
            let serious = summary
                .findings
                .iter()
                .filter(|finding| finding.severity != Severity::Info);
            let mut evidence: Vec<Pointer> = serious
                .take(POINTERS)
                .map(|finding| Pointer::finding(host, finding))
                .collect();
            if evidence.is_empty() {
                evidence.push(Pointer::on(host, "mesos-view", &[]));
            }
            self.add_reason(format!("{host}: {}", one_line(summary)), evidence);
        }
    }

    /// Ignores replicas that were down when the others were restored.
    fn exclude_old(&mut self) {
        for old in aged(&self.replica_states, self.quorum())
            .into_iter()
            .filter(|old| !old.may_catch_up)
        {
            for (replica, state) in &mut self.replica_states {
                if replica.host == old.host {
                    *state = ReplicaState::Old;
                }
            }
            self.add_reason(
                format!("{}. {}", old.is, old.remedy),
                vec![Pointer::on(&old.host, Reason::OLDER, &[])],
            );
        }
    }

    /// Finds good replicas whose values differ from those of most others.
    fn find_differing(&mut self) {
        let good = self.good();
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
            *state = ReplicaState::Astray;
            let text = format!(
                "{} and {} have different entries at {}: the log has split, or an entry was damaged and its checksum \
                 recomputed",
                reference.host,
                replica.host,
                counted(&spans)
            );
            let evidence = pointers(&[reference, replica], Reason::DIFFER, &spans);
            self.reasons.push(Reason { text, evidence });
        }
    }

    /// With two logs, the replicas cannot show which state is right.
    fn decide(&mut self, has_two_logs: bool) -> Decision {
        if self.replica_states.is_empty() {
            self.missing.push("at least one replica".to_owned());
            return Decision::CannotTell;
        }
        if self.quorum() > self.replica_states.len() || has_two_logs {
            return Decision::CannotTell;
        }
        let unknown = self.count(ReplicaState::Unknown);
        let good = self.count(ReplicaState::Good);
        if unknown == self.replica_states.len() {
            return self.none_readable();
        }
        let special = self
            .quorum_disagrees(good)
            .or_else(|| self.restored_by_few())
            .or_else(|| self.begun_anew())
            // The only good copy among empty replicas counts, even if the answers disagree.
            .or_else(|| self.only_good_copy(good, unknown));
        if let Some(decision) = special {
            return decision;
        }
        if good >= self.quorum() {
            return self.good_quorum(unknown);
        }
        if unknown > 0 {
            let text = format!(
                "{unknown} of {} replicas could not be read (good: {good}). One of them may have the only good copy",
                self.replica_states.len()
            );
            self.add_remark(text);
            self.add_remark(
                "before you initialize any log, read these replicas, or rename and keep their log directories",
            );
            return Decision::CannotTell;
        }
        self.no_good_quorum()
    }

    /// Detects that a quorum begins beyond all entries of the others. A restore has begun there, but is not committed,
    /// and the old state must not return.
    fn begun_anew(&mut self) -> Option<Decision> {
        let blank = self.replicas_in(&[ReplicaState::Blank]).into_iter();
        let (begun, positions): (Vec<&Replica>, Vec<u64>) = blank
            .filter_map(|replica| Some((replica, replica.summary.as_ref()?.mesos_view.begun_at?)))
            .unzip();
        let first_position = positions.into_iter().min()?;
        let good = self.good();
        let are_behind = good
            .iter()
            .all(|replica| replica.end().is_some_and(|end| end < first_position));
        if begun.len() < self.quorum() || good.is_empty() || !are_behind {
            return None;
        }
        let (new, old) = (host_list(&begun), host_list(&good));
        let text = format!(
            "a restore was started on {new} (the log begins at position {first_position}), but no backup is restored yet. The log \
             on {old} is from before: keep it, but do not copy it to the other hosts. It cannot win an election \
             against the new log"
        );
        self.add_decisive_reason(text, pointers(&begun, "mesos-view", &[]));
        self.back_up(&good);
        Some(Decision::Reinitialize)
    }

    /// Handles the case that no replica could be read, so that only the engineer's answers are left.
    fn none_readable(&mut self) -> Decision {
        if self.evidence.answers == ALL_NO {
            self.add_remark(
                "no replica could be read, and you answered all three questions with no",
            );
        }
        self.missing.push(
            "the log of at least one replica: if you initialize without reading it, you may destroy the only good copy"
                .to_owned(),
        );
        Decision::CannotTell
    }

    /// Handles good replicas with different values.
    fn quorum_disagrees(&mut self, good: usize) -> Option<Decision> {
        let diverged = self.replicas_in(&[ReplicaState::Astray]);
        if diverged.is_empty() {
            return None;
        }
        let agreeing = self.good();
        let alone = diverged
            .iter()
            .find(|replica| starts_from_snapshot(replica))
            .filter(|_| !agreeing.iter().any(|replica| starts_from_snapshot(replica)));
        if let Some(replica) = alone {
            let text = format!(
                "only {} has a snapshot of Aurora's state. The others were initialized later, and their entries will \
                 replace it",
                replica.host
            );
            return Some(self.keep_copy(replica, text, "snapshot-only-here", &[]));
        }
        if good >= self.quorum() {
            // The others outvote them: `decide_with_quorum` then names the first one to replace.
            return None;
        }
        self.back_up(&agreeing);
        self.back_up(&diverged);
        let unread = self.replicas_in(&[ReplicaState::Unknown]);
        if !unread.is_empty() {
            let text = format!(
                "no quorum of replicas agrees, and {} could not be read. Read the log there before you initialize \
                 any: it may show which state is right",
                host_list(&unread)
            );
            self.add_decisive_reason(text, Vec::new());
            return Some(Decision::CannotTell);
        }
        self.add_remark(
            "no quorum of replicas agrees. Only the backups can show which one is right. Back up every log directory \
             first",
        );
        Some(Decision::Reinitialize)
    }

    /// Decides to keep a copy that nothing else can replace.
    pub fn keep_copy(
        &mut self,
        replica: &Replica,
        text: String,
        code: &str,
        spans: &[Span],
    ) -> Decision {
        self.add_decisive_reason(text, vec![Pointer::on(&replica.host, code, spans)]);
        self.back_up(&[replica]);
        self.report_gaps(replica);
        if let Some(stray) = replica.finding("wal-stray") {
            let file = stray.file.as_deref().unwrap_or_default();
            let text = format!(
                "what only {0} has may come from another log: this directory never used the number of {file}. \
                 Inspect a copy of the directory on {0} without that file",
                replica.host
            );
            self.add_decisive_reason(text, vec![Pointer::finding(&replica.host, stray)]);
            return Decision::CannotTell;
        }
        if let Some(other) = self.restored_without(replica) {
            let text = format!(
                "a backup was restored on {1}, but not on {0}. If {0} was down at that time, its state is old, \
                 and copying its log would undo the restore. Find out what was restored when. Back up both log \
                 directories before you change anything",
                replica.host, other.host
            );
            self.back_up(&[other]);
            self.add_decisive_reason(text, pointers(&[other], Reason::OLDER, &[]));
            return Decision::CannotTell;
        }
        if self.evidence.mode == Mode::Rollback {
            self.add_remark(
                "you want to roll back to a backup: once this log directory is backed up, you may initialize the log",
            );
            return Decision::Reinitialize;
        }
        if code != "salvage-ahead" {
            self.add_remark(WITHOUT_BACKUP);
        }
        Decision::DoNotTouchSurvivor {
            host: replica.host.clone(),
        }
    }

    fn only_good_copy(&mut self, good: usize, unknown: usize) -> Option<Decision> {
        let total = self.replica_states.len();
        if good == 0
            || total == 1
            || good >= self.quorum()
            || unknown > 0 && good + unknown >= self.quorum()
        {
            return None;
        }
        let best = self
            .good()
            .into_iter()
            .max_by_key(|replica| replica.end())?;
        let text = format!(
            "the state is on only {good} of {total} replicas (quorum: {}). Initializing the log would destroy it. \
             Back up the log directory on {} first",
            self.quorum(),
            best.host
        );
        self.back_up(&self.good());
        let last = best.end().unwrap_or_default();
        if self.is_newer_damaged(last) {
            return self.rebuildable();
        }
        let text = match self.beyond(last) {
            Some(beyond) => format!("{text}. {beyond}"),
            None => text,
        };
        Some(self.keep_copy(best, text, "only-good-copy", &[]))
    }

    /// Decides what to do if a quorum is good.
    fn good_quorum(&mut self, unknown: usize) -> Decision {
        for replica in self.replicas_in(&[ReplicaState::CatchesUp]) {
            let text = format!(
                "{} stopped while it was copying the log from the others. Start its scheduler: it continues. Delete \
                 nothing there",
                replica.host
            );
            self.add_reason(
                text,
                vec![Pointer::on(&replica.host, Reason::CATCHES_UP, &[])],
            );
        }
        // An excluded replica may have what another one lacks.
        if let Some((replica, spans)) = self.only_here(unknown + self.evidence.left_out.len()) {
            if let Some(decision) = self.old_one_led(replica, &spans) {
                return decision;
            }
            let text = format!(
                "{} found on {}, but on fewer than {} replicas: the others lost this data, and if one of them is \
                 elected leader, it overwrites this data. Back up the log directory on {} first",
                counted(&spans),
                replica.host,
                self.quorum(),
                replica.host
            );
            return self.keep_copy(replica, text, "below-quorum", &spans);
        }
        if let Some((replica, spans)) = self.newer_damaged() {
            let text = format!(
                "{} is damaged, but its files contain {} after the end of every good replica: the others lost this \
                 data. Back up the log directory on {} first",
                replica.host,
                counted(&spans),
                replica.host
            );
            return self.keep_copy(replica, text, "salvage-ahead", &spans);
        }
        let lost = self.positions_lost_everywhere();
        if !lost.is_empty() {
            return self.lost_everywhere(&lost);
        }
        // Old replicas come first, because they can undo the restore.
        let old = self.replicas_in(&[ReplicaState::Old]);
        let bad = [old.clone(), self.replicas_in(&BAD)].concat();
        let mut hosts = bad.iter().map(|replica| replica.host.clone());
        let Some(host) = hosts.next() else {
            return self.all_good();
        };
        let then: Vec<String> = hosts.collect();
        let text = if !then.is_empty() {
            format!(
                "a quorum is good, but {} are not. Repair one after another, {host} first, and wait until each one \
                 votes",
                host_list(&bad)
            )
        } else if old.is_empty() {
            format!(
                "a quorum is good without {host}: rename its log directory, do not initialize a new one, and start its scheduler. It copies the log from the others"
            )
        } else {
            // The reason about the old replica already says what to do.
            return Decision::OneReplicaOnly { host, then };
        };
        self.add_decisive_reason(text, vec![Pointer::on(&host, "not-good", &[])]);
        Decision::OneReplicaOnly { host, then }
    }

    /// Returns the good replica with learned positions that fewer than a quorum have. `None` if a replica was
    /// running while it was read.
    pub fn only_here(&self, unknown: usize) -> Option<(&'e Replica, Vec<Span>)> {
        if self.evidence.replicas.iter().any(|replica| replica.live) {
            return None;
        }
        let current: Vec<&Replica> = self
            .replica_states
            .iter()
            .filter(|(_, state)| *state != ReplicaState::Old)
            .map(|(replica, _)| *replica)
            .collect();
        let all: Vec<&Values> = current
            .iter()
            .filter_map(|replica| replica.values.as_ref())
            .collect();
        if all.len() + unknown < current.len() {
            return None;
        }
        let views = current
            .iter()
            .filter_map(|replica| Some(&replica.summary.as_ref()?.mesos_view));
        // A new log did not truncate anything.
        let begin = views
            .filter(|view| view.written() > 0)
            .filter_map(|view| view.begin)
            .max()
            .unwrap_or(0);
        let good = self.good().into_iter();
        let candidates = good.filter_map(|replica| {
            let values = replica.values.as_ref()?;
            let spans = below_quorum(values, &all, unknown, self.quorum(), begin);
            (!spans.is_empty()).then_some((replica, spans))
        });
        candidates.max_by_key(|(_, spans)| count(spans))
    }

    /// Returns the damaged replica whose files have learned positions after the end of every good one. `None`
    /// if a replica was running while it was read.
    fn newer_damaged(&self) -> Option<(&'e Replica, Vec<Span>)> {
        if self.evidence.replicas.iter().any(|replica| replica.live) {
            return None;
        }
        let reached = self.good().into_iter().filter_map(Replica::end).max()?;
        let bad = self.replicas_in(&[
            ReplicaState::Damaged,
            ReplicaState::Idle,
            ReplicaState::CatchesUp,
        ]);
        let candidates = bad.into_iter().filter_map(|replica| {
            let learned = &replica.summary.as_ref()?.salvage.learned_spans;
            let spans = subtract_from_all(learned, &[Span::new(0, reached)]);
            (!spans.is_empty()).then_some((replica, spans))
        });
        candidates.max_by_key(|(_, spans)| count(spans))
    }

    fn all_good(&mut self) -> Decision {
        let network = "Check ZooKeeper, Mesos, the hosts, and the network between the schedulers";
        let (problem, advice) = match self.evidence.leadership {
            Leadership::NotRegistering => (
                self.leading(),
                "Check the Mesos master, its address in the flags, and the registration",
            ),
            Leadership::Flapping => (self.leading(), network),
            Leadership::Unknown if self.evidence.answers.failing_over == Answer::Yes => {
                ("you say that the leader keeps changing", network)
            }
            Leadership::Stable | Leadership::Unknown => return self.healthy(),
        };
        let text = format!("every replica that was read is healthy, but {problem}. {advice}");
        self.add_reason(text, vec![Pointer::of("leadership")]);
        Decision::NotTheLog
    }

    /// Decides if nothing is wrong with the log, except perhaps replica messages.
    fn healthy(&mut self) -> Decision {
        let messages = &self.evidence.messages;
        if self.evidence.answers.unusual_messages == Answer::Yes && messages.unusual != Answer::No {
            self.add_reason(
                "you saw unusual replica messages in the scheduler logs, and no log directory shows the cause",
                vec![Pointer::of("messages")],
            );
            self.missing.push(
                "whether the schedulers use these directories (-native_log_file_path), can reach each other, and \
                 have the same quorum size"
                    .to_owned(),
            );
            return Decision::CannotTell;
        }
        let all = if self.count(ReplicaState::CatchesUp) > 0 {
            "every other replica"
        } else {
            "every replica"
        };
        self.add_remark(format!(
            "{all} that was read votes, opens without loss and can be replayed"
        ));
        if messages.unusual == Answer::Yes {
            let text = format!(
                "the scheduler logs show unusual replica messages ({}): they are old, or the schedulers use other \
                 directories",
                messages.says
            );
            self.add_reason(text, vec![Pointer::of("messages")]);
        }
        Decision::Healthy
    }

    /// Describes the leadership.
    pub fn leading(&self) -> &'e str {
        match self.evidence.leadership {
            _ if !self.evidence.leading.is_empty() => &self.evidence.leading,
            Leadership::Stable => "logs and ZooKeeper show one stable leader",
            Leadership::Flapping => "the leader keeps changing",
            Leadership::NotRegistering => "leaders stop because they cannot register with Mesos",
            Leadership::Unknown => "unknown",
        }
    }

    /// Decides if no quorum is good, and none can be.
    fn no_good_quorum(&mut self) -> Decision {
        if let Some(decision) = self.rebuildable() {
            return decision;
        }
        let total = self.replica_states.len();
        let poisoned = self.count(ReplicaState::Poisoned);
        let empty = self.count(ReplicaState::Blank) + self.count(ReplicaState::Idle);
        let excluded = self.evidence.left_out.join(", ");
        let unnamed = self.evidence.unnamed();
        let text = if !excluded.is_empty() {
            format!(
                "no quorum of the other replicas is good, and {excluded} (excluded) MAY STILL HAVE THE LOG. Power it on \
                 first, if you can. Firstlight notices when it is back"
            )
        } else if unnamed > 0 {
            format!(
                "no quorum of the given replicas is good, and {unnamed} more MAY STILL HAVE THE LOG: a quorum of {} \
                 means {} replicas. Find the others first",
                self.quorum(),
                total + unnamed
            )
        } else if poisoned >= self.quorum() {
            format!(
                "Aurora cannot replay the log on {poisoned} of {total} replicas, although Mesos can read it: a \
                 leader crashes, or starts without the old state"
            )
        } else if empty == total {
            "no replica has any state: only a backup can restore it".to_owned()
        } else {
            let quorum = self.quorum();
            match self.count(ReplicaState::Good) {
                0 => format!("none of {total} replicas is good (quorum: {quorum})"),
                good => format!("only {good} of {total} replicas are good (quorum: {quorum})"),
            }
        };
        let mut evidence = Vec::new();
        for replica in &self.evidence.replicas {
            let damage = replica.findings().filter(|finding| finding.is_damage());
            evidence.extend(
                damage
                    .take(2)
                    .map(|finding| Pointer::finding(&replica.host, finding)),
            );
        }
        self.add_reason(text, evidence);
        let with_entries: Vec<&Replica> = self
            .evidence
            .replicas
            .iter()
            .filter(|replica| replica.has_entries())
            .collect();
        if !with_entries.is_empty() {
            let text = format!(
                "keep the logs on {}: they may have newer data than the backup",
                host_list(&with_entries)
            );
            self.add_reason(text, pointers(&with_entries, "salvage", &[]));
            self.back_up(&with_entries);
        }
        Decision::Reinitialize
    }
}
