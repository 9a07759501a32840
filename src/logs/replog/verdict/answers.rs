//! Compares the engineer's answers with the evidence.

use super::judge::{BAD, Weighing, host_list};
use super::model::{Answer, AnswerCheck, Leadership, Pointer, Question};
use super::replica_state::{ReplicaState, no_log};
use crate::replog::positions::{counted, describe};

impl AnswerCheck {
    fn new(question: Question, answered: Answer, evidence: Answer, description: &str) -> Self {
        Self {
            question,
            asked: question.text().to_owned(),
            answered,
            evidence,
            says: description.to_owned(),
            contradicts: matches!(
                (answered, evidence),
                (Answer::Yes, Answer::No) | (Answer::No, Answer::Yes)
            ),
        }
    }
}

impl Weighing<'_> {
    /// Returns the three questions, with the engineer's answer and the evidence for each.
    pub fn check_answers(&self) -> Vec<AnswerCheck> {
        let answers = self.evidence.answers;
        let leader_changes = match self.evidence.leadership {
            Leadership::Stable => Answer::No,
            Leadership::Flapping | Leadership::NotRegistering => Answer::Yes,
            Leadership::Unknown => Answer::Unsure,
        };
        let messages = &self.evidence.messages;
        let description = if messages.says.is_empty() {
            "unknown"
        } else {
            &messages.says
        };
        let (corrupt, damage) = self.corrupt();
        vec![
            AnswerCheck::new(
                Question::A1,
                answers.failing_over,
                leader_changes,
                self.leading(),
            ),
            AnswerCheck::new(
                Question::A2,
                answers.unusual_messages,
                messages.unusual,
                description,
            ),
            AnswerCheck::new(Question::A3, answers.log_corrupt, corrupt, &damage),
        ]
    }

    /// Returns whether the log is missing or corrupt on any replica, and why.
    fn corrupt(&self) -> (Answer, String) {
        let bad = self.replicas_in(&BAD);
        let unknown = self.count(ReplicaState::Unknown);
        if !bad.is_empty() {
            return (
                Answer::Yes,
                format!("missing, damaged or empty on {}", host_list(&bad)),
            );
        }
        if unknown > 0 || self.replica_states.is_empty() {
            let are_foreign = self
                .replicas_in(&[ReplicaState::Unknown])
                .iter()
                .all(|replica| replica.summary.as_ref().and_then(no_log).is_some());
            let what = if are_foreign {
                "have no log of Aurora"
            } else {
                "could not be read"
            };
            return (
                Answer::Unsure,
                format!(
                    "{unknown} of {} directories {what}",
                    self.replica_states.len()
                ),
            );
        }
        // A log that opens may still have lost values.
        if let Some((replica, spans)) = self.only_here(self.evidence.left_out.len()) {
            let lost = format!(
                "positions {} are only on {}: the others lost them",
                describe(&spans),
                replica.host
            );
            return (Answer::Yes, lost);
        }
        let lost_everywhere = self.positions_lost_everywhere();
        if !lost_everywhere.is_empty() {
            return (
                Answer::Yes,
                format!("{} missing on every replica", counted(&lost_everywhere)),
            );
        }
        let mut torn = self.good();
        torn.retain(|replica| replica.finding("wal-torn").is_some());
        if !torn.is_empty() {
            return (
                Answer::Unsure,
                format!("the last entries on {} may be lost", host_list(&torn)),
            );
        }
        (
            Answer::No,
            "no damage in any directory that was read".to_owned(),
        )
    }

    /// Adds a reason for each answer that the evidence contradicts.
    pub fn report_contradictions(&mut self, answers: &[AnswerCheck]) {
        for answer in answers.iter().filter(|answer| answer.contradicts) {
            let text = format!(
                "you answered {} to \u{201c}{}?\u{201d}, but the evidence says {}: {}",
                answer.answered.word(),
                answer.asked,
                answer.evidence.word(),
                answer.says
            );
            let code = match answer.question {
                Question::A1 => "leadership",
                Question::A2 => "messages",
                Question::A3 => "replicas",
            };
            self.add_reason(text, vec![Pointer::of(code)]);
        }
    }
}
