//! Compares the engineer's answers with the evidence.

use super::judge::{BAD_STATES, VerdictBuilder, host_list};
use super::model::{AnswerCheck, EvidencePointer, LeaderStability, TriageAnswer, TriageQuestion};
use super::replica_state::{ReplicaState, not_aurora_log_reason};
use crate::replog::positions::{describe_counted, describe_spans};

impl AnswerCheck {
    fn new(
        question: TriageQuestion,
        answered: TriageAnswer,
        evidence: TriageAnswer,
        description: &str,
    ) -> Self {
        Self {
            question,
            asked: question.text().to_owned(),
            answered,
            evidence,
            says: description.to_owned(),
            contradicts: matches!(
                (answered, evidence),
                (TriageAnswer::Yes, TriageAnswer::No) | (TriageAnswer::No, TriageAnswer::Yes)
            ),
        }
    }
}

impl VerdictBuilder<'_> {
    /// Returns the three questions, with the engineer's answer and the evidence for each.
    pub fn check_answers(&self) -> Vec<AnswerCheck> {
        let answers = self.evidence.answers;
        let leader_changes = match self.evidence.leadership {
            LeaderStability::Stable => TriageAnswer::No,
            LeaderStability::Flapping | LeaderStability::NotRegistering => TriageAnswer::Yes,
            LeaderStability::Unknown => TriageAnswer::Unsure,
        };
        let messages = &self.evidence.messages;
        let description = if messages.description.is_empty() {
            "unknown"
        } else {
            &messages.description
        };
        let (corrupt, damage) = self.corruption_evidence();
        vec![
            AnswerCheck::new(
                TriageQuestion::A1,
                answers.failing_over,
                leader_changes,
                self.describe_leadership(),
            ),
            AnswerCheck::new(
                TriageQuestion::A2,
                answers.unusual_messages,
                messages.unusual,
                description,
            ),
            AnswerCheck::new(TriageQuestion::A3, answers.log_corrupt, corrupt, &damage),
        ]
    }

    /// Returns whether the log is missing or corrupt on any replica, and why.
    fn corruption_evidence(&self) -> (TriageAnswer, String) {
        let bad = self.replicas_in(&BAD_STATES);
        let unknown = self.count(ReplicaState::Unknown);
        if !bad.is_empty() {
            let mut seen = format!("missing, damaged or empty on {}", host_list(&bad));
            let copying = self.replicas_in(&[ReplicaState::CatchingUp]);
            if !copying.is_empty() {
                seen = format!("{seen}; half copied on {}", host_list(&copying));
            }
            return (TriageAnswer::Yes, seen);
        }
        if unknown > 0 || self.replica_states.is_empty() {
            let are_foreign = self
                .replicas_in(&[ReplicaState::Unknown])
                .iter()
                .all(|replica| {
                    replica
                        .summary
                        .as_ref()
                        .and_then(not_aurora_log_reason)
                        .is_some()
                });
            let what = if are_foreign {
                "have no log of Aurora"
            } else {
                "could not be read"
            };
            return (
                TriageAnswer::Unsure,
                format!(
                    "{unknown} of {} directories {what}",
                    self.replica_states.len()
                ),
            );
        }
        // A log that opens may still have lost values.
        if let Some((replica, spans)) =
            self.replica_with_unique_positions(self.evidence.excluded.len())
        {
            let lost = format!(
                "positions {} are only on {}: the others lost them",
                describe_spans(&spans),
                replica.host
            );
            return (TriageAnswer::Yes, lost);
        }
        let lost_everywhere = self.positions_lost_everywhere();
        if !lost_everywhere.is_empty() {
            return (
                TriageAnswer::Yes,
                format!(
                    "{} missing on every replica",
                    describe_counted(&lost_everywhere)
                ),
            );
        }
        let mut torn = self.good_replicas();
        torn.retain(|replica| replica.finding("wal-torn").is_some());
        if !torn.is_empty() {
            return (
                TriageAnswer::Unsure,
                format!("the last entries on {} may be lost", host_list(&torn)),
            );
        }
        (
            TriageAnswer::No,
            "no damage in any directory that was read".to_owned(),
        )
    }

    /// Adds a reason for each answer that the evidence contradicts.
    pub fn report_contradictions(&mut self, answers: &[AnswerCheck]) {
        for answer in answers.iter().filter(|answer| answer.contradicts) {
            let text = format!(
                "you answered {} to \u{201c}{}?\u{201d}, but the evidence says {}: {}",
                answer.answered.as_str(),
                answer.asked,
                answer.evidence.as_str(),
                answer.says
            );
            let code = match answer.question {
                TriageQuestion::A1 => "leadership",
                TriageQuestion::A2 => "messages",
                TriageQuestion::A3 => "replicas",
            };
            self.add_reason(text, vec![EvidencePointer::new(code)]);
        }
    }
}
