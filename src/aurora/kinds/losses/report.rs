//! Lost tasks in the report: the section of the first page, and the lists of the appendix.

use super::{
    Source, TaskLoss,
    sentences::{describe_gone, describe_outcome, describe_owners, describe_restarts},
};
use crate::outputs::{ImpactOutputs, OutcomeOutputs};
use actions::prelude::*;
use aurora::impact::{Reverted, RevertedChange};
use runbook::kind::loss::{Loss as _, LossBlock, LossLine, LossTimes, Topic};
use text::words;

/// Most jobs that are listed; the saved lists have all of them.
const JOBS_MAX: usize = 50;
/// Most changes of one kind that are listed.
const CHANGES_MAX: usize = 50;
/// Most lost tasks that are listed.
const TASKS_MAX: usize = 500;
/// Most differences that are listed.
const DIFFERENCES_MAX: usize = 200;

pub(super) fn section(loss: &TaskLoss, times: &LossTimes<'_>) -> Vec<LossBlock> {
    let (amount, headline) = (loss.say(Topic::Amount) + ".", loss.say(Topic::Headline));
    let commit = times.no_way_back.unwrap_or_default();
    let warning = |words: &str, rest: &str| vec![LossBlock::Warning(strong(words, rest))];
    let (mut blocks, heading) = match (&loss.source, times.coming) {
        (Source::Count(outcome), _) => (
            counted(loss, outcome, times),
            if outcome.counted.is_some() {
                "Tasks lost"
            } else {
                "Predicted to be killed"
            },
        ),
        (Source::Backup, Some(when)) => (
            warning(
                &amount,
                &format!("{when} This is the prediction from before “{commit}”."),
            ),
            "Will be killed",
        ),
        (Source::Backup | Source::Log { .. }, None) if times.has_looked => (
            warning("More may be lost since", &format!(". Prediction: {amount}")),
            "Predicted to be killed",
        ),
        (Source::Backup, None) => (
            warning(
                "The losses are unknown",
                &format!(": nobody has checked since “{commit}”. Prediction: {headline}"),
            ),
            "Would be killed",
        ),
        (Source::Log { .. }, Some(when)) => (warning(&amount, when), "Will be killed"),
        (Source::Log { .. }, None) => (
            warning(
                &headline,
                &format!(", and nobody has checked since the start. Prediction: {amount}"),
            ),
            "Predicted to be killed",
        ),
    };
    if !loss.jobs.is_empty() {
        blocks.push(table(loss, heading, times));
    }
    if loss
        .jobs
        .iter()
        .any(|job| job.restarts.is_some_and(|fates| fates.again > 0))
    {
        blocks.push(LossBlock::Text(plain("Aurora may start a new task before it kills the old one. Until then, the instance runs twice.")));
    }
    if loss.totals.jobs > loss.jobs.len().min(JOBS_MAX) {
        blocks.extend(list(
            plain(format!("The owners of all {} jobs:", loss.totals.jobs)),
            describe_owners(loss, usize::MAX).map(plain).collect(),
        ));
    }
    blocks.extend(list(
        strong("These owners have to act:", ""),
        loss.prediction.to_act.iter().map(plain).collect(),
    ));
    blocks.extend(loss.messages_file().map(|path| {
        LossBlock::Text(named(
            "A message for every owner, as predicted: ",
            &path,
            "",
        ))
    }));
    if matches!(loss.source, Source::Log { .. }) && !loss.jobs.is_empty() {
        blocks.push(LossBlock::Text(plain(
            "If one of these jobs is newer than the log, someone has to create it again.",
        )));
    }
    blocks.extend(list(
        plain("The restore also changes these:"),
        other_changes(&loss.prediction),
    ));
    blocks
}

fn counted(loss: &TaskLoss, outcome: &OutcomeOutputs, times: &LossTimes<'_>) -> Vec<LossBlock> {
    let mut blocks = vec![LossBlock::Text(strong(&(describe_gone(outcome) + "."), ""))];
    blocks.extend(outcome.unknown.iter().map(plain).map(LossBlock::Warning));
    if let Some(back) = outcome.counted.as_ref().and_then(describe_restarts) {
        let owners = text_if(
            loss.facts().is_for_good,
            " Tasks that are gone for good run again only if their owners start them.",
        );
        let swept = phrase(
            " The first implicit reconciliation came at ",
            times.came_ms.map(times.clock),
            ".",
        );
        blocks.push(LossBlock::Text(plain(format!(
            "Of these {back}.{owners}{swept}"
        ))));
    }
    if outcome.as_predicted == Some(false) {
        blocks.push(LossBlock::Warning(strong(
            "This differs from the prediction.",
            " The differences are below, under “Tasks”.",
        )));
    }
    blocks
}

/// The jobs whose owners have to be told.
fn table(loss: &TaskLoss, heading: &'static str, times: &LossTimes<'_>) -> LossBlock {
    let mut head = vec!["Job", heading];
    if loss.jobs.iter().any(|job| job.restarts.is_some()) {
        head.extend(["Run again", "Gone for good"]);
    }
    head.push("To tell");
    let mut rows = Vec::new();
    for job in loss.jobs.iter().take(JOBS_MAX) {
        let mut cells = vec![named("", &job.job, ""), plain(job.tasks.to_string())];
        if let Some(fates) = job.restarts {
            let since = phrase(", since ", fates.since_ms.map(times.clock), "");
            cells.push(counts_cell(&[
                (fates.again, &since),
                (fates.awaited, " not yet"),
                (fates.unknown, " unknown"),
            ]));
            cells.push(counts_cell(&[(fates.for_good, "")]));
        }
        cells.push(plain(job.owners.iter().joined_or(", ", "unknown")));
        rows.push(cells);
    }
    if let omitted @ 1.. = loss.totals.jobs.saturating_sub(rows.len()) {
        let mut more = vec![plain(format!("and {omitted} more"))];
        more.resize(head.len(), plain(""));
        rows.push(more);
    }
    LossBlock::Table(head, rows)
}

/// The counts that are not 0, each with its remark.
fn counts_cell(counts: &[(u64, &str)]) -> LossLine {
    let used = counts.iter().filter(|(count, _)| *count > 0);
    plain(
        used.map(|(count, remark)| format!("{count}{remark}"))
            .joined_or("; ", "none"),
    )
}

/// What the backup sets back, starts or resumes without a person.
pub(super) fn other_changes(prediction: &ImpactOutputs) -> Vec<LossLine> {
    let setbacks = (!prediction.setbacks_text.is_empty()).then(|| plain(&prediction.setbacks_text));
    let starts = prediction
        .jobs
        .iter()
        .filter(|job| job.starts > job.kills)
        .map(|job| {
            let tasks = words::count(job.starts - job.kills, "task");
            named(
                "jobs: ",
                &job.job,
                &format!(" gets {tasks} from the backup, which did not run before the restore"),
            )
        });
    setbacks
        .into_iter()
        .chain(starts)
        .chain(reverted_lines(&prediction.reverted, false))
        .collect()
}

pub(super) fn prediction_lines(prediction: &ImpactOutputs) -> Vec<LossLine> {
    let mut lines = vec![plain(&prediction.headline)];
    lines.extend(prediction.unknown_text.iter().map(plain));
    // Without a list of running tasks, every count would be 0.
    if let Some(running) = prediction.running {
        let later = prediction.killed_later();
        // A task that is killed later gets a successor, too.
        let starts = prediction.starts.map(|starts| starts + later);
        let [kills, kept, others, starts, unknown] = [
            prediction.killed.at_first(),
            prediction.kept,
            prediction.other_tasks(),
            starts,
            prediction.unknown,
        ]
        .map(or_unknown);
        lines.push(plain(format!(
            "running tasks: {running}; killed because Aurora does not know them: {kills}; killed later: {later}; kept: {kept}; \
             others, listed in the table of tasks: {others}; restarted or scheduled: {starts}; out of reach or without data: {unknown}"
        )));
    }
    lines.extend(
        prediction
            .warnings
            .iter()
            .map(|note| plain(format!("note: {note}"))),
    );
    lines.extend(reverted_lines(&prediction.reverted, true));
    lines
}

/// The changes that are not about tasks: those that are only in the backup, or the others.
fn reverted_lines(reverted: &Reverted, in_backup: bool) -> Vec<LossLine> {
    let Reverted {
        jobs,
        cron_jobs,
        quotas,
        updates,
        maintenance,
        locks,
    } = reverted;
    let mut lines = Vec::new();
    for (title, section) in [
        ("jobs", jobs),
        ("cron jobs", cron_jobs),
        ("quotas", quotas),
        ("updates", updates),
        ("maintenance", maintenance),
        ("locks", locks),
    ] {
        let items = section
            .items
            .iter()
            .filter(|item| (item.change == RevertedChange::InBackup) == in_backup);
        for item in items.take(CHANGES_MAX) {
            let change = match item.change {
                RevertedChange::Vanishes => "vanishes",
                RevertedChange::ComesBack => "comes back",
                RevertedChange::Changes => "changes",
                RevertedChange::Resumes => "resumes",
                RevertedChange::Waits => "waits",
                // Firstlight itself may have paused it in that file.
                RevertedChange::Stays => "is on hold",
                RevertedChange::InBackup => "in the restored file",
            };
            lines.push(named(
                &format!("{title}: "),
                &item.name,
                &format!(" {change}: {}", item.words),
            ));
        }
        if section.more > 0 && in_backup {
            lines.push(plain(format!("{title}: {} more", section.more)));
        }
    }
    lines
}

pub(super) fn actual_lines(outcome: &OutcomeOutputs, prediction: &ImpactOutputs) -> Vec<LossLine> {
    let Some(counted) = &outcome.counted else {
        return vec![plain(describe_outcome(outcome))];
    };
    let [kept, alive, new] = [counted.kept, counted.still_alive, counted.new].map(or_unknown);
    let mut lines = vec![plain(format!(
        "{}; {kept} kept; {alive} predicted to be killed, but still alive; {new} new, without a prediction",
        describe_gone(outcome)
    ))];
    if let ended @ 1.. = counted.ended {
        lines.push(plain(format!(
            "{ended} ended by Aurora's ordinary work or by people"
        )));
    }
    if let Some(others @ 1..) = prediction.other_tasks() {
        lines.push(plain(format!("“others” in the prediction: {others}; its table says why, for example that a task was just starting")));
    }
    lines.extend(
        counted
            .lost
            .iter()
            .take(TASKS_MAX)
            .map(|task| named("lost: ", task, "")),
    );
    if let later @ 1.. = counted.killed_later {
        lines.push(plain(format!(
            "{later} still alive, but killed at a later reconciliation: PENDING in the backup"
        )));
    }
    if outcome.as_predicted == Some(true) {
        lines.push(plain("nothing differs from the prediction"));
    } else {
        lines.push(strong(
            "it differs from the prediction",
            &format!("; owners of the tasks that differ: {}", counted.owners_text),
        ));
        lines.extend(counted.differences.iter().take(DIFFERENCES_MAX).map(plain));
    }
    lines
}

fn or_unknown(number: Option<u64>) -> String {
    number.iter().joined_or("", "unknown")
}

/// Nothing without lines.
fn list(title: LossLine, lines: Vec<LossLine>) -> Vec<LossBlock> {
    if lines.is_empty() {
        return Vec::new();
    }
    vec![LossBlock::Text(title), LossBlock::List(lines)]
}

fn plain(text: impl Into<String>) -> LossLine {
    LossLine::Plain(text.into())
}

fn strong(words: &str, rest: &str) -> LossLine {
    LossLine::Strong(words.into(), rest.into())
}

fn named(before: &str, name: &str, after: &str) -> LossLine {
    LossLine::Named(before.into(), name.into(), after.into())
}
