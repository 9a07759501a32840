//! `verdict`: weighs the replicas of all hosts, with the results of earlier steps.

use serde::Deserialize as _;

use super::earlier_outputs::{Ends, ends, logs_of, path_of, replicas, with_watched};
use crate::{declare::registers, prelude::*};
use logs::{
    logscan::{leadership, messages},
    replog::{
        Span,
        verdict::{self, Answer, AnswerCheck, Answers, Decision, Evidence, Question},
    },
};

fields! {
    /// Judges the replicated log from the results of earlier steps.
    ///
    /// Outputs:
    /// - `decision`: `healthy`, `reinitialize`, `survivor`, `one_replica`, `not_the_log` or `cannot_tell`
    /// - `headline`, `diagnosis`: the decision in words, and the situation in a few words
    /// - `reason`, `because`, `reasons`: the first reason, its beginning, and all reasons
    /// - `way`, `way_back`: `restore` or `recover the log`, and what that does
    /// - `copy_loses`: what is lost if the last good copy is written to the others
    /// - `if_left`: what happens to the cluster if nothing is done
    /// - `host`, `path`: the replica that the decision is about, and its log
    /// - `initialize`: `yes` or `no`
    /// - `replicas`: a table with `host`, `log`, `holds` and `fit`
    /// - `flapping`, `messages`, `damaged`: the evidence's answer to each question, `yes`, `no` or `unsure`; `seen` has
    ///   them in words
    /// - `contradicted`, `challenge`: `yes` if one of your answers contradicts the evidence, and which one
    /// - `contrary`: `none`, `one` or `several` voting replicas next to a good quorum have another state that could replace
    ///   it. `host` is the first of them
    /// - `unnamed`: how many replicas of the quorum are missing from the inventory, or `none`
    /// - `missing`: what could not be read
    /// - `copy_first`: hosts whose log must be backed up first
    /// - `verdict`: everything, each reason with its evidence
    /// - `last_position`, `new_begin`: the highest position that was read, and the `begin` of a new log for
    ///   `initialize_log`
    /// - `all_read`, `unread`: `yes` or `no`, and the hosts whose last position is unknown
    pub struct Verdict {
        /// The register with each host's `replica` outputs.
        pub replicas: String,
        /// The register with each host's `log_lines` outputs.
        pub logs: Option<String> = default,
        /// The register with the outputs of `leadership`, if the leader was watched.
        pub watched: Option<String> = default,
        /// The register with the outputs of `master`. An empty log does not count as good while tasks are running.
        pub running: Option<String> = default,
        /// The register of an earlier `verdict` that found a log to recover. Its missing entries are known to be lost, and
        /// do not count against the copies.
        pub brought_back: Option<String> = default,
        /// The quorum size.
        pub quorum: Text,
        /// The engineer's own answer: does the leader keep changing?
        pub flapping: Text,
        /// The engineer's own answer: are there unusual replica messages?
        pub messages: Text,
        /// The engineer's own answer: is a log missing or corrupt?
        pub damaged: Text,
        /// True if the schedulers must be stopped. The check fails if a process had a log open while it was read, because
        /// positions that less than a quorum has cannot be judged then.
        #[serde(default)]
        pub stopped: bool,
    }
}

outputs! {
    struct Outputs {
        decision: &'static str,
        contrary: &'static str,
        initialize: bool,
        reason: String,
        host: String,
        path: String,
        headline: String,
        diagnosis: Value,
        way_back: String,
        way: &'static str,
        unnamed: String,
        copy_loses: Value,
        if_left: Value,
        because: String,
        replicas: Value,
        seen: String,
        flapping: Value,
        messages: Value,
        damaged: Value,
        reasons: Vec<String>,
        missing: Vec<String>,
        contradicted: bool,
        challenge: String,
        copy_first: Value,
        verdict: Value,
        page: Vec<String>,
        ends: Ends,
    }
}

impl Spec for Verdict {
    fn outputs(&self) -> Option<Vec<String>> {
        Some(Outputs::names())
    }

    fn formats(&self) -> Vec<(&Text, Format<'_>)> {
        vec![(&self.quorum, Format::Quorum(None))]
    }

    fn describe(&self) -> String {
        format!(
            "judge the log from `{}`, quorum {}",
            self.replicas, self.quorum
        )
    }

    fn registers(&self) -> Vec<&str> {
        registers(
            &self.replicas,
            &[&self.logs, &self.watched, &self.running, &self.brought_back],
        )
    }

    fn needs_own_stops(&self) -> bool {
        true
    }
}

/// Added to the advice to back up the survivor.
const BY_HAND_ALONE: &str =
    "you need that backup only if you work by hand: Firstlight renames the old logs and keeps them";

#[async_trait]
impl Probe for Verdict {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let quorum = parse_quorum(&self.quorum)?;
        let (replicas, mut notes) = replicas(context, &self.replicas).await?;
        let summaries = self
            .logs
            .as_ref()
            .map(|logs| logs_of(context, logs))
            .unwrap_or_default();
        let (leadership, leading) = leadership(&summaries);
        let evidence = Evidence {
            replicas,
            quorum,
            answers: Answers {
                failing_over: answer(&self.flapping)?,
                unusual_messages: answer(&self.messages)?,
                log_corrupt: answer(&self.damaged)?,
            },
            leadership: with_watched(leadership, context, self.watched.as_deref()),
            leading,
            messages: messages(&summaries),
            left_out: context.left_out(),
            running: running(context, self.running.as_deref()),
            given_up: given_up(context, self.brought_back.as_deref()),
            ..Evidence::default()
        };
        if let Some(live) = evidence
            .replicas
            .iter()
            .find(|replica| self.stopped && replica.live)
        {
            let host = clean::line(&live.host);
            return Ok(Report::fails(format!(
                "a process had the replica on {host} open while it was read: stop that process, and check again"
            )));
        }
        let mut judged = verdict::judge(&evidence);
        judged.missing.append(&mut notes);
        let (decision, host) = (judged.decision.word(), judged.decision.host());
        let is_survivor = matches!(judged.decision, Decision::DoNotTouchSurvivor { .. });
        let reasons: Vec<String> = judged
            .reasons
            .iter()
            .map(|reason| reason.text.clone())
            .collect();
        let reason = reasons
            .first()
            .map_or("no reason was found", String::as_str);
        let mut details = vec![judged.headline()];
        details.extend(is_survivor.then(|| BY_HAND_ALONE.to_owned()));
        details.extend(judged.answers.iter().map(beside).chain(reasons.clone()));
        for missing in &judged.missing {
            details.push(format!("unknown: {missing}"));
        }
        let [flapping, messages, damaged] =
            [Question::A1, Question::A2, Question::A3].map(|question| {
                let answer = judged
                    .answers
                    .iter()
                    .find(|check| check.question == question);
                answer.map(|check| check.evidence.word()).into()
            });
        let report = Report::holds(format!("{decision}: {reason}{}", context.but_for()));
        let outputs = Outputs {
            decision,
            contrary: in_a_word(judged.contrary().len()),
            initialize: judged.decision == Decision::Reinitialize,
            reason: reason.to_owned(),
            host: host.unwrap_or_default().to_owned(),
            path: host
                .and_then(|host| path_of(context, &self.replicas, host))
                .unwrap_or_default()
                .to_owned(),
            headline: judged.headline(),
            diagnosis: json!(judged.diagnosis()),
            way_back: way_back(&judged, &evidence),
            way: if is_survivor {
                "recover the log"
            } else {
                "restore a backup"
            },
            unnamed: match evidence.unnamed() {
                0 => "none".to_owned(),
                count => count.to_string(),
            },
            copy_loses: json!(judged.copy_loses()),
            if_left: json!(judged.if_left()),
            because: reason.split(". ").next().unwrap_or_default().to_owned(),
            replicas: json!(judged.replicas),
            seen: seen(&judged.answers),
            flapping,
            messages,
            damaged,
            reasons,
            missing: judged.missing.clone(),
            contradicted: judged.contradicted().next().is_some(),
            challenge: judged.contradicted().map(challenge).joined("; "),
            copy_first: json!(judged.copy_first),
            verdict: json!(judged),
            page: details.clone(),
            ends: ends(context, &self.replicas)?,
        };
        Ok(report.with_details(details).with_outputs(outputs.into()))
    }
}

/// Describes how the state can be recovered, and which excluded hosts may still have it.
fn way_back(judged: &verdict::Verdict, evidence: &Evidence) -> String {
    let way = judged.way_back();
    let (is_restore, unnamed) = (
        judged.decision == Decision::Reinitialize,
        evidence.unnamed(),
    );
    let excluded = evidence.left_out.join(" and ");
    match evidence.left_out.as_slice() {
        [] if is_restore && unnamed > 0 => {
            format!("{way}. {unnamed} more, not in the inventory, MAY STILL HAVE THE LOG")
        }
        [_, ..] if is_restore => format!("{way}. {excluded} (excluded) MAY STILL HAVE THE LOG"),
        [_, ..] if judged.decision.word() == "survivor" => {
            format!("{way}. {excluded} (excluded) MAY HAVE NEWER ENTRIES")
        }
        _ => way,
    }
}

pub(super) fn parse_quorum<T: std::str::FromStr>(text: &Text) -> Result<T, String> {
    parse_number(text.as_str(), "a number").map_err(|why| format!("the quorum {why}"))
}

/// Returns what the evidence says about each question.
fn seen(answers: &[AnswerCheck]) -> String {
    let (mut present, mut absent, mut unknown) = (Vec::new(), Vec::new(), Vec::new());
    for check in answers {
        let mut finding = check.question.short().to_owned();
        if check.contradicts {
            finding = format!("{finding} (you said {})", check.answered.word());
        }
        match check.evidence {
            Answer::Yes => present.push(finding),
            Answer::No => absent.push(format!("no {finding}")),
            Answer::Unsure => unknown.push(finding),
        }
    }
    let known = present.iter().chain(&absent).joined_or(", ", "nothing");
    if unknown.is_empty() {
        return known;
    }
    format!("{known}. Unknown: {}", unknown.join(", "))
}

/// Returns how many tasks the Mesos master knew, if it was asked.
pub(super) fn running(context: &Context<'_>, register: Option<&str>) -> Option<u64> {
    context
        .results(register?)
        .find_map(|(_, outputs)| outputs["tasks"].as_u64())
}

fn in_a_word(number: usize) -> &'static str {
    match number {
        0 => "none",
        1 => "one",
        _ => "several",
    }
}

/// Returns what the recovered log lacks, according to its verdict.
pub(super) fn given_up(context: &Context<'_>, brought_back: Option<&str>) -> Vec<Span> {
    let result = brought_back.and_then(|register| context.first_result(register));
    let judged =
        result.and_then(|outputs| verdict::Verdict::deserialize(outputs.get("verdict")?).ok());
    judged.map(|judged| judged.lacks).unwrap_or_default()
}

/// Describes an answer that contradicts the evidence.
fn challenge(check: &AnswerCheck) -> String {
    let (asked, answered, says) = (&check.asked, check.answered.word(), &check.says);
    format!("you answered {answered} to \u{201c}{asked}?\u{201d}; the evidence: {says}")
}

fn beside(check: &AnswerCheck) -> String {
    let sign = text_if(check.contradicts, ", AGAINST THE EVIDENCE");
    let (question, asked, answered) = (check.question, &check.asked, check.answered.word());
    let you = text_if(
        check.answered != Answer::Unsure,
        format!("you {answered}, "),
    );
    format!(
        "{question:?} {asked}: {you}evidence {}{sign} ({})",
        check.evidence.word(),
        check.says
    )
}

fn answer(text: &Text) -> Result<Answer, String> {
    match text.as_str().trim() {
        "yes" => Ok(Answer::Yes),
        "no" => Ok(Answer::No),
        "unsure" | "" => Ok(Answer::Unsure),
        other => Err(format!("{other:?} is neither yes, no nor unsure")),
    }
}
