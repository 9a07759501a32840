//! `verdict`: weighs the replicas of all hosts, with the results of earlier steps.

use std::collections::BTreeMap;

use crate::{
    frameworks::FrameworksOutputs,
    leaders::{elections, leadership::LeadershipOutputs},
    log::{
        earlier_outputs::{
            combine_with_watched, end_outputs, load_replicas, log_summaries, replica_path,
        },
        fetched_logs::{WhichLog, fetch_logs, read_together},
    },
    outputs::{
        Contrary, Decision, JudgedReplica, LogLinesOutputs, MasterOutputs, ReplicaOutputs,
        VerdictOutputs,
    },
    plans::deleted_logs::open_files,
    tasks::frameworks::{ClusterFrameworks, Orphans},
};
use actions::prelude::*;
use logs::{
    logscan::{judge_leadership, unusual_messages},
    replog::{
        PositionSpan,
        verdict::{
            self, AnswerCheck, LogDecision, TriageAnswer, TriageAnswers, TriageQuestion,
            VerdictInput,
        },
    },
};

fields! {
    /// Judges the replicated log from the results of earlier steps.
    ///
    /// Outputs:
    /// - `decision`: `healthy`, `reinitialize`, `survivor`, `one_replica`, `not_the_log` or `cannot_tell`
    /// - `headline`, `diagnosis`: the decision in words, and the situation in a few words
    /// - `advice`: the headline, and what to do with a healthy log that no scheduler has open
    /// - `reason`, `because`, `reasons`: the first reason, its beginning, and all reasons
    /// - `way`, `way_back`: `restore a backup` or `recover the log`, and what that does
    /// - `elsewhere`: a warning if a host that was not read may have more; otherwise empty
    /// - `orphans`: if orphaned tasks lead the diagnosis, that of the log, and what becomes of these tasks
    /// - `start_error`: only if a scheduler's log ends with an error at its start
    /// - `copy_loses`: what is lost if the last good copy is written to the others
    /// - `if_left`: what happens to the cluster if nothing is done
    /// - `host`, `path`: the replica that the decision is about, and its log
    /// - `only_copy`, `useless`: the host with the last good log, and the hosts whose logs were read and are lost
    /// - `initialize`: `yes` or `no`
    /// - `replicas`: a table with `host`, `log`, `holds` and `fit`
    /// - `flapping`, `messages`, `damaged`: the evidence's answer to each question, `yes`, `no` or `unsure`; `seen` has
    ///   them in words
    /// - `elections`: with `logs`, who led when, and why each leadership ended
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
        /// The register of an earlier `verdict`. An excluded host whose log it found empty has no newer entries.
        pub earlier: Option<String> = default,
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
        /// The register of `frameworks`. Orphaned tasks then lead the diagnosis, and a log with a later framework is blank.
        pub frameworks: Option<String> = default,
    }
}

impl Spec for Verdict {
    fn outputs(&self) -> OutputType {
        OutputType::of::<VerdictOutputs>()
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.quorum, ValueFormat::Quorum(None))]
    }

    fn describe(&self) -> String {
        format!(
            "judge the log from `{}`, quorum {}",
            self.replicas, self.quorum
        )
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<ReplicaOutputs>([&self.replicas]),
            read_as::<FrameworksOutputs>(&self.frameworks),
            read_as::<LogLinesOutputs>(&self.logs),
            read_as::<LeadershipOutputs>(&self.watched),
            read_as::<MasterOutputs>(&self.running),
            read_as::<VerdictOutputs>(&self.brought_back),
            read_as::<VerdictOutputs>(&self.earlier),
        ]
        .concat()
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts {
            needs_own_stops: true,
            ..KindFacts::default()
        }
    }
}

/// Added to the advice to back up the survivor.
const MANUAL_BACKUP_NOTE: &str = "Firstlight does that for you: it renames the old logs and keeps them. Make a copy yourself only if you work by hand";

fn hosts_with_lost_logs(judged: &verdict::LogVerdict, evidence: &VerdictInput) -> Vec<String> {
    // Without a quorum, an empty replica cannot get entries later.
    if matches!(judged.decision, LogDecision::DoNotTouchSurvivor { .. }) {
        let empty = judged.replicas.iter().filter(|replica| replica.is_empty());
        return empty.map(|replica| replica.host.clone()).collect();
    }
    let read = evidence
        .replicas
        .iter()
        .filter(|replica| replica.summary.is_some());
    read.filter(|_| judged.decision == LogDecision::Reinitialize)
        .map(|replica| replica.host.clone())
        .collect()
}

impl Probe for Verdict {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let quorum = parse_quorum(&self.quorum)?;
        let (replicas, mut notes) = load_replicas(context, &self.replicas).await?;
        let summaries = self
            .logs
            .as_ref()
            .map_or_default(|logs| log_summaries(context, logs));
        let (leadership, leading) = judge_leadership(&summaries);
        let frameworks = ClusterFrameworks::recorded(context);
        let mut evidence = VerdictInput {
            known_frameworks: frameworks.known_ids(),
            replicas,
            quorum,
            answers: TriageAnswers {
                failing_over: parse_answer(&self.flapping)?,
                unusual_messages: parse_answer(&self.messages)?,
                log_corrupt: parse_answer(&self.damaged)?,
            },
            leadership: combine_with_watched(leadership, context, self.watched.as_ref()),
            leadership_description: leading,
            messages: unusual_messages(&summaries),
            excluded: context.excluded_hosts(),
            running_tasks: running_task_count(context, self.running.as_deref()),
            accepted_losses: known_lost_positions(context, self.brought_back.as_deref()),
            ..VerdictInput::default()
        };
        if let Some(live) = evidence
            .replicas
            .iter()
            .find(|replica| self.stopped && replica.is_running)
        {
            let host = &live.host;
            return Ok(Report::fails(format!(
                "a process had the replica on {host} open while it was read: stop that process, and check again"
            )));
        }
        let mut judged = judge(context, &self.replicas, &mut evidence).await;
        judged.missing.append(&mut notes);
        let running = self.running.as_deref();
        judged
            .missing
            .extend(unverified_empty_log(context, running, &evidence));
        let (decision, host) = (judged.decision.as_str(), judged.decision.host());
        let is_survivor = matches!(judged.decision, LogDecision::DoNotTouchSurvivor { .. });
        let reasons: Vec<String> = judged
            .reasons
            .iter()
            .map(|reason| reason.text.clone())
            .collect();
        let reason = reasons
            .first()
            .map_or("no reason was found", String::as_str);
        let mut details = describe_in_detail(&judged, is_survivor);
        let [flapping, messages, damaged] =
            [TriageQuestion::A1, TriageQuestion::A2, TriageQuestion::A3].map(|question| {
                let answer = judged
                    .answers
                    .iter()
                    .find(|check| check.question == question);
                answer.map(|check| check.evidence)
            });
        let report = Report::passes(format!(
            "{decision}: {reason}{}",
            context.excluded_hosts_note()
        ));
        let unread = unread_hosts(context, self.earlier.as_ref());
        let elsewhere = logs_elsewhere(&judged, &evidence, &unread);
        let start_error =
            describe_start_errors(context, self.logs.as_deref()).filter(|_| !self.stopped);
        details.extend(start_error.clone());
        let elections = self.elections(context, &evidence);
        details.extend(elections.iter().flatten().cloned());
        let outputs = VerdictOutputs {
            decision: (&judged.decision).into(),
            contrary: Some(none_one_or_several(judged.conflicting_hosts().len())),
            initialize: judged.decision == LogDecision::Reinitialize,
            reason: reason.to_owned(),
            host: host.unwrap_or_default().to_owned(),
            useless: hosts_with_lost_logs(&judged, &evidence),
            only_copy: host.filter(|_| is_survivor).map(str::to_owned),
            path: host
                .and_then(|host| replica_path(context, &self.replicas, host))
                .unwrap_or_default(),
            headline: judged.headline(),
            diagnosis: self.diagnosis(context, &judged, elsewhere.is_some()).await,
            way_back: judged.describe_recovery() + &phrase(". ", &elsewhere, ""),
            elsewhere: phrase("", &elsewhere, "."),
            way: if is_survivor {
                "recover the log"
            } else {
                "restore a backup"
            }
            .to_owned(),
            unnamed: Some(Digits(evidence.unlisted_replicas() as u64)).filter(|count| count.0 > 0),
            copy_loses: judged.describe_copy_loss(),
            if_left: judged.describe_abort(context.env.inventory.blocks_every_start("scheduler")),
            because: judged
                .reasons
                .first()
                .map_or(reason, |first| &first.finding)
                .to_owned(),
            replicas: judged.replicas.iter().map(row).collect(),
            orphans: None,
            advice: Some(advice(&judged, &evidence, start_error.is_some())),
            start_error,
            elections,
            seen: describe_evidence(&judged.answers),
            flapping,
            messages,
            damaged,
            reasons,
            missing: judged.missing.clone(),
            contradicted: judged.contradicted_answers().next().is_some(),
            challenge: judged
                .contradicted_answers()
                .map(describe_contradiction)
                .joined("; "),
            copy_first: judged.copy_first.clone(),
            verdict: Some(judged.clone()),
            page: details.clone(),
            ends: end_outputs(context, &self.replicas),
        };
        let outputs = outputs.led_by(frameworks.orphans.filter(|_| !self.stopped), &judged);
        Ok(report.with_details(details).with_outputs(outputs.into()))
    }
}

fn advice(judged: &verdict::LogVerdict, evidence: &VerdictInput, has_start_error: bool) -> String {
    let none_runs = evidence.replicas.iter().all(|replica| !replica.is_running);
    let next = match judged.decision {
        LogDecision::Healthy if has_start_error => {
            ". Repair what keeps the scheduler from starting"
        }
        LogDecision::Healthy if none_runs => ". If the schedulers are stopped, start them",
        _ => "",
    };
    judged.headline() + next
}

/// Shows each error once, with its hosts.
fn describe_start_errors(context: &Context<'_>, logs: Option<&str>) -> Option<String> {
    let mut hosts_by_error = BTreeMap::<_, Vec<_>>::new();
    for (host, log) in context.results::<LogLinesOutputs>(logs?) {
        if let Some(error) = log.start_error {
            hosts_by_error.entry(error).or_default().push(host);
        }
    }
    let sentences = hosts_by_error.iter().map(|(error, hosts)| {
        format!(
            "The last start on {} has failed: {error}",
            hosts.iter().joined(", ")
        )
    });
    (!hosts_by_error.is_empty()).then(|| sentences.joined(". "))
}

fn describe_in_detail(judged: &verdict::LogVerdict, is_survivor: bool) -> Vec<String> {
    let mut details = vec![judged.headline()];
    details.extend(is_survivor.then(|| MANUAL_BACKUP_NOTE.to_owned()));
    details.extend(judged.answers.iter().map(describe_answer_check));
    details.extend(judged.reasons.iter().map(|reason| reason.text.clone()));
    details.extend(
        judged
            .missing
            .iter()
            .map(|missing| format!("unknown: {missing}")),
    );
    details
}

impl VerdictOutputs {
    /// An intact log is no good news if it lacks the running tasks.
    fn led_by(mut self, orphans: Option<Orphans>, judged: &verdict::LogVerdict) -> Self {
        let Some(orphans) = orphans else { return self };
        self.orphans = Some(format!("{}. {}", self.diagnosis, orphans.fate()));
        if judged.decision == LogDecision::Healthy {
            self.headline = format!("the log is intact, but {}", orphans.headline());
            "an intact log".clone_into(&mut self.seen);
        } else {
            self.seen = format!("{}. {}", self.seen, self.diagnosis);
        }
        self.seen = format!("{}. {}", self.seen, orphans.fate().trim_end_matches('.'));
        self.diagnosis = orphans.headline();
        orphans.cause().clone_into(&mut self.because);
        self
    }
}

/// Only a log that has to be recovered is worth the transfer of its entries: they show which replicas are current, and
/// what is lost.
async fn judge(
    context: &Context<'_>,
    replicas: &str,
    evidence: &mut VerdictInput,
) -> verdict::LogVerdict {
    let mut judged = verdict::judge(evidence);
    if !matches!(judged.decision, LogDecision::DoNotTouchSurvivor { .. }) {
        return judged;
    }
    let quorum = evidence.quorum as usize;
    let read = tokio::time::timeout(context.time_left().mul_f32(0.8), async {
        let (logs, unread) = fetch_logs(context, replicas, WhichLog::Present).await;
        if !unread.is_empty() {
            return Err(unread.join("; "));
        }
        let read =
            tokio::task::spawn_blocking(move || Ok(read_together(&logs, quorum)?.summaries()));
        read.await.map_err(error_text)?
    });
    match read
        .await
        .unwrap_or_else(|_| Err("reading the entries takes too long".to_owned()))
    {
        Ok(histories) => {
            evidence.histories = histories;
            verdict::judge(evidence)
        }
        Err(why) => {
            judged
                .missing
                .push(format!("what a recovered log would lack: {why}"));
            judged
        }
    }
}

impl Verdict {
    fn elections(&self, context: &Context<'_>, evidence: &VerdictInput) -> Option<Vec<String>> {
        let logs = self.logs.as_ref()?;
        let watched = self.watched.as_ref();
        Some(elections::describe(
            context,
            evidence.leadership,
            logs,
            watched,
        ))
    }

    /// A log is not lost while its deleted files are open, or while a host that nobody has read may have it.
    async fn diagnosis(
        &self,
        context: &Context<'_>,
        judged: &verdict::LogVerdict,
        may_be_elsewhere: bool,
    ) -> String {
        if judged.decision == LogDecision::Reinitialize {
            // A scheduler that keeps restarting replaces files, and has the old ones open for a moment.
            let may_be_deleted = !self.stopped && !judged.is_unreplayable();
            if may_be_deleted && open_files(context, &self.replicas).await.can_be_saved {
                return "The replicated log was deleted, but its files are still open".to_owned();
            }
            if may_be_elsewhere {
                return "The replicated log may be lost".to_owned();
            }
        }
        judged.diagnosis()
    }
}

/// The excluded hosts that may have entries: all but those that an earlier verdict found empty.
pub(crate) fn unread_hosts(context: &Context<'_>, earlier: Option<&String>) -> Vec<String> {
    let mut hosts = context.excluded_hosts();
    if let Some(VerdictOutputs {
        decision: Decision::Survivor,
        useless,
        ..
    }) = context.optional_result(earlier)
    {
        hosts.retain(|host| !useless.contains(host));
    }
    hosts
}

/// Says which other hosts may still have the state.
fn logs_elsewhere(
    judged: &verdict::LogVerdict,
    evidence: &VerdictInput,
    unread: &[String],
) -> Option<String> {
    let (is_restore, unnamed) = (
        judged.decision == LogDecision::Reinitialize,
        evidence.unlisted_replicas(),
    );
    let excluded = evidence.excluded.join(" and ");
    Some(match evidence.excluded.as_slice() {
        [] if is_restore && unnamed > 0 => {
            format!("{unnamed} more, not in the inventory, may still have the log")
        }
        [_, ..] if is_restore => format!("{excluded} (excluded) may still have the log"),
        _ if !unread.is_empty()
            && matches!(judged.decision, LogDecision::DoNotTouchSurvivor { .. }) =>
        {
            format!("{} (excluded) may have newer entries", unread.join(" and "))
        }
        _ => return None,
    })
}

pub(crate) fn parse_quorum<T: std::str::FromStr>(text: &Text) -> Result<T, String> {
    parse_number(text.as_str(), "a number").map_err(|why| format!("the quorum {why}"))
}

/// Returns what the evidence says about each question.
fn describe_evidence(answers: &[AnswerCheck]) -> String {
    let (mut present, mut absent, mut unknown) = (Vec::new(), Vec::new(), Vec::new());
    for check in answers {
        let mut finding = check.question.label().to_owned();
        if check.contradicts {
            finding = format!("{finding} (you said {})", check.answered.as_str());
        }
        match check.evidence {
            TriageAnswer::Yes => present.push(finding),
            TriageAnswer::No => absent.push(format!("no {finding}")),
            TriageAnswer::Unsure => unknown.push(finding),
        }
    }
    let known = present.iter().chain(&absent).joined_or(", ", "nothing");
    if unknown.is_empty() {
        return known;
    }
    format!("{known}. Not clear when checked: {}", unknown.join(", "))
}

/// Returns how many tasks the Mesos master listed, if it answered.
pub(crate) fn running_task_count(context: &Context<'_>, register: Option<&str>) -> Option<u64> {
    context
        .results::<MasterOutputs>(register?)
        .find_map(|(_, outputs)| outputs.tasks.or(outputs.at_least))
}

/// Warns that a log without tasks could not be compared with the running ones.
fn unverified_empty_log(
    context: &Context<'_>,
    running: Option<&str>,
    evidence: &VerdictInput,
) -> Option<String> {
    if context
        .first_result::<MasterOutputs>(running?)?
        .tasks
        .is_some()
        || evidence.running_tasks > Some(0)
    {
        return None;
    }
    let empty = evidence.replicas.iter().find(|replica| {
        let held = replica
            .summary
            .as_ref()
            .map(|summary| &summary.content.held);
        held.is_some_and(|held| held.knows_tasks() && held.tasks == 0)
    })?;
    Some(format!(
        "{} has no task in its log, and it is unknown whether tasks run: if they do, that log was lost",
        empty.host
    ))
}

fn none_one_or_several(number: usize) -> Contrary {
    match number {
        0 => Contrary::None,
        1 => Contrary::One,
        _ => Contrary::Several,
    }
}

fn row(replica: &verdict::ReplicaVerdict) -> JudgedReplica {
    JudgedReplica {
        host: replica.host.clone(),
        log: replica.log.clone(),
        holds: replica.holds.clone(),
        fit: Some(replica.fit),
    }
}

/// Returns what the recovered log lacks, according to its verdict.
pub(crate) fn known_lost_positions(
    context: &Context<'_>,
    brought_back: Option<&str>,
) -> Vec<PositionSpan> {
    let judged =
        brought_back.and_then(|register| context.first_result::<VerdictOutputs>(register)?.verdict);
    judged.map_or_default(|judged| judged.lacks)
}

/// Describes an answer that contradicts the evidence.
fn describe_contradiction(check: &AnswerCheck) -> String {
    let (asked, answered, says) = (&check.asked, check.answered.as_str(), &check.says);
    format!("you answered {answered} to \u{201c}{asked}?\u{201d}; the evidence: {says}")
}

fn describe_answer_check(check: &AnswerCheck) -> String {
    let sign = text_if(check.contradicts, ", AGAINST THE EVIDENCE");
    let (question, asked, answered) = (check.question, &check.asked, check.answered.as_str());
    let you = text_if(
        check.answered != TriageAnswer::Unsure,
        format!("you {answered}, "),
    );
    format!(
        "{question:?} {asked}: {you}evidence {}{sign} ({})",
        check.evidence.as_str(),
        check.says
    )
}

fn parse_answer(text: &Text) -> Result<TriageAnswer, String> {
    match text.as_str().trim() {
        "yes" => Ok(TriageAnswer::Yes),
        "no" => Ok(TriageAnswer::No),
        "unsure" | "" => Ok(TriageAnswer::Unsure),
        other => Err(format!("{other:?} is neither yes, no nor unsure")),
    }
}
