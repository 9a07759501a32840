//! The predicted and the actual effect of a restore on the tasks, the differences, and the owners to tell.

use serde::Serialize;
use serde_json::Value;

use super::{
    SessionReport,
    page::{ReportBlock, ReportLine, ReportPage, Tone, plain, strong},
};
use crate::{
    compose::{JoinDisplay, non_empty, only_if, prefixed},
    model,
};
use runbook::{
    kind::{
        ReportRole,
        loss::{Loss, LossLine},
    },
    model::HostName,
};
use session::State;
use text::words::{self, utc_time};

/// Most jobs that are listed; the saved lists have all of them.
const JOBS_MAX: usize = 50;
/// Most owners or jobs in one line.
const NAMED_MAX: usize = 6;

pub const PREDICTED: &str = "predicted";
pub const HAPPENED: &str = "happened";

/// A prediction, or the actual effect.
#[derive(Serialize)]
pub struct TaskImpact {
    /// The step's title.
    pub step: String,
    /// The host that reported it.
    host: String,
    /// [`PREDICTED`] or [`HAPPENED`].
    what: &'static str,
    /// The findings, with the saved files.
    found: Value,
    /// The same, as its kind describes it.
    #[serde(skip)]
    pub loss: Loss,
}

/// All predictions and effects, in the runbook's order.
pub fn gather(state: &State) -> Vec<TaskImpact> {
    let mut impacts = Vec::new();
    for step in state.runbook().all_steps() {
        let actions = step
            .actions
            .iter()
            .map(|action| (&action.kind, &action.register));
        let gates = step.gates.iter().map(|gate| (&gate.kind, &gate.register));
        for (kind, register) in actions.chain(gates) {
            let what = match kind.report_role() {
                Some(ReportRole::LossPredicted) => PREDICTED,
                Some(ReportRole::LossCounted) => HAPPENED,
                _ => continue,
            };
            let outputs = register.iter().filter_map(|name| state.outputs.get(name));
            for (HostName(host), found) in outputs.flat_map(|hosts| hosts.iter()) {
                let predicted = last(&impacts, PREDICTED).map(|impact| &impact.found);
                let loss = kind.loss(found, predicted).unwrap_or_default();
                impacts.push(TaskImpact {
                    loss,
                    step: step.title.clone(),
                    host: host.clone(),
                    what,
                    found: found.clone(),
                });
            }
        }
    }
    impacts
}

/// The prediction for the start of the services, if they were started after it and it expects a loss or is unknown.
/// It counts when no backup was committed, for example after an older log was recovered.
pub fn gather_at_start(state: &State) -> Option<TaskImpact> {
    let mut predictions = model::steps(state).filter_map(|(step, model)| {
        let mut actions = model.actions.iter();
        let action =
            actions.find(|action| action.kind.report_role() == Some(ReportRole::LossAtStart))?;
        let (HostName(host), found) = state
            .outputs
            .get(action.register.as_ref()?)?
            .iter()
            .next()?;
        let predicted_ms = step.started_at?.utc_ms;
        let mut changes = state.service_changes.iter();
        let has_started =
            changes.any(|change| change.is_start && change.started_at.utc_ms >= predicted_ms);
        Some(TaskImpact {
            loss: action.kind.loss(found, None).filter(|_| has_started)?,
            step: model.title.clone(),
            host: host.clone(),
            what: PREDICTED,
            found: found.clone(),
        })
    });
    predictions.next()
}

/// Describes such a prediction once the reconciliation may have come.
pub fn describe_unchecked(at_start: &Loss) -> String {
    format!(
        "nobody has checked since the start. Prediction: {}",
        at_start.amount
    )
}

/// The last effect of this kind: [`PREDICTED`] or [`HAPPENED`].
pub fn last<'r>(impacts: &'r [TaskImpact], what: &str) -> Option<&'r TaskImpact> {
    impacts.iter().rfind(|impact| impact.what == what)
}

/// Separates an outcome from its warning about updates and drains. They can still kill tasks, so the warning gets its
/// own line.
pub fn split_warning(impacts: &[TaskImpact], outcome: &str) -> (String, Option<String>) {
    let predictions = impacts.iter().filter(|impact| impact.what == PREDICTED);
    let warning = predictions
        .filter_map(|impact| impact.loss.goes_on.as_deref())
        .rfind(|sentence| outcome.contains(sentence));
    let Some(sentence) = warning else {
        return (outcome.to_owned(), None);
    };
    let rest = outcome.replacen(&format!(", {sentence}"), "", 1);
    (rest.replacen(sentence, "", 1), Some(sentence.to_owned()))
}

/// True if a checklist was ticked below the table of a prediction: the owners have been warned then.
pub fn owners_were_warned(state: &State) -> bool {
    let mut ticked = state.steps.iter().filter(|step| !step.ticked.is_empty());
    ticked.any(|step| {
        let table = state
            .runbook_step(&step.id)
            .and_then(|model| model.decision.as_ref()?.table.as_ref());
        let mut actions = state.runbook().all_steps().flat_map(|step| &step.actions);
        table.is_some_and(|table| {
            actions.any(|action| {
                action.kind.report_role() == Some(ReportRole::LossPredicted)
                    && action.register.as_ref() == Some(&table.from)
            })
        })
    })
}

/// The predicted time of the first implicit reconciliation, if it is past.
pub fn sweep_time(state: &State) -> Option<i64> {
    let actions = state.runbook().all_steps().flat_map(|step| &step.actions);
    actions
        .filter(|action| action.kind.report_role() == Some(ReportRole::LossAt))
        .filter_map(|action| state.outputs.get(action.register.as_ref()?))
        .flat_map(|hosts| hosts.values())
        .filter_map(|outputs| outputs.get("at_ms")?.as_i64())
        .max()
        .filter(|at_ms| *at_ms <= state.last_event_at.utc_ms)
}

/// The first owners with their numbers of tasks, in one line.
pub fn describe_by_owner(loss: &Loss) -> String {
    describe_owners(loss, NAMED_MAX).joined(", ")
}

fn describe_owners(loss: &Loss, max: usize) -> impl Iterator<Item = String> {
    let owners = loss.totals.by_owner.iter().take(max).map(|sum| {
        let fate = match sum.gone_for_good {
            0 => only_if(sum.restarted == sum.tasks, ", running again"),
            gone if gone == sum.tasks => " GONE FOR GOOD",
            gone => &format!(", {gone} of them GONE FOR GOOD"),
        };
        format!("{} ({}{fate})", sum.owner, words::count(sum.tasks, "task"))
    });
    let more = loss.totals.owners.saturating_sub(owners.len()) as u64;
    owners.chain((more > 0).then(|| format!("and {}", words::count(more, "more owner"))))
}

/// The jobs with their numbers of tasks, in one line: first the tasks that are gone for good, then those that run
/// again, then those that nobody has checked.
pub fn describe_by_job(all: &Loss) -> String {
    if all.totals.jobs > NAMED_MAX {
        return format!("{} jobs", all.totals.jobs);
    }
    let mut groups = [
        "GONE FOR GOOD: ",
        "not restarted yet: ",
        "unknown whether restarted: ",
        "running again: ",
        "",
    ]
    .map(|fate| (fate, Vec::new()));
    for loss in &all.jobs {
        let Some(fates) = loss.restarts else {
            let [.., (_, unchecked)] = &mut groups;
            unchecked.push(format!("{} ({})", loss.job, loss.tasks));
            continue;
        };
        let counts = [
            fates.gone_for_good,
            fates.awaited,
            fates.unknown,
            fates.restarted,
        ];
        for ((_, jobs), tasks) in groups.iter_mut().zip(counts) {
            if tasks > 0 {
                jobs.push(format!("{} ({tasks})", loss.job));
            }
        }
    }
    let used = groups.iter().filter(|(_, jobs)| !jobs.is_empty());
    used.map(|(fate, jobs)| format!("{fate}{}", jobs.join(", ")))
        .joined("; ")
}

/// Adds what was lost and whom to tell; if nobody has checked, the prediction. Returns the step that found it.
pub fn write_lost<'s>(report: &'s SessionReport, page: &mut ReportPage) -> Option<&'s String> {
    let SessionReport {
        summary, losses, ..
    } = report;
    let predicted = losses.predicted();
    let coming = summary
        .coming
        .first()
        .map(|clock| format!(" The {} comes at {}.", clock.title, utc_time(clock.at_ms)));
    let (source, heading) = if let Some(happened) = losses.happened() {
        write_happened(report, &happened.loss, page);
        if happened.loss.is_as_predicted.is_some() {
            (happened, "Tasks lost")
        } else {
            (happened, "Predicted to be killed")
        }
    } else if let (Some(predicted), Some(title)) = (predicted, &summary.no_way_back) {
        if let Some(when) = coming {
            let what = strong(format!("{}.", predicted.loss.amount));
            page.notice(
                Tone::Warn,
                what.plain(format!(
                    "{when} This is the prediction from before \u{201c}{title}\u{201d}."
                )),
            );
            (predicted, "Will be killed")
        } else {
            let why = format!(
                ": nobody has checked since \u{201c}{title}\u{201d}. Prediction: {}",
                predicted.loss.headline
            );
            page.notice(Tone::Warn, strong("The losses are unknown").plain(why));
            (predicted, "Would be killed")
        }
    } else if let Some(at_start) = &losses.at_start {
        write_at_start(report, &at_start.loss, coming, page);
        return Some(&at_start.step);
    } else {
        // No backup was committed, but services were started over an existing log.
        page.text(strong(format!("{}.", summary.means.as_ref()?)).plain(coming?));
        return None;
    };
    write_table(report, heading, page);
    // The updates, drains and the like that the backup brought back or removed, if they act without a person.
    let changes = predicted
        .map(|impact| lines(&impact.loss.changes))
        .unwrap_or_default();
    if !changes.is_empty() {
        page.text(plain("The restore also changes these:"));
        page.list(changes);
    }
    Some(&source.step)
}

/// Adds the tasks that are not in the log with which the schedulers were started. `coming` says when they are killed,
/// if that is still ahead.
fn write_at_start(
    report: &SessionReport,
    loss: &Loss,
    coming: Option<String>,
    page: &mut ReportPage,
) {
    let (what, heading) = match coming {
        Some(when) => (
            strong(format!("{}.", loss.amount)).plain(when),
            "Will be killed",
        ),
        None => (
            strong(&loss.headline).plain(format!(", and {}.", describe_unchecked(loss))),
            "Predicted to be killed",
        ),
    };
    page.notice(Tone::Warn, what);
    write_table(report, heading, page);
    if !report.losses.to_tell.jobs.is_empty() {
        page.text(plain(
            "If one of these jobs is newer than the log, someone has to create it again.",
        ));
    }
}

fn write_happened(report: &SessionReport, loss: &Loss, page: &mut ReportPage) {
    page.text(strong(format!("{}.", loss.amount)));
    if let Some(why) = &loss.unknown {
        page.notice(Tone::Warn, plain(why));
    }
    if let Some(back) = &loss.restarts {
        let mut fates = loss.jobs.iter().filter_map(|job| job.restarts);
        let owners = only_if(
            fates.any(|fates| fates.gone_for_good > 0),
            " Tasks that are gone for good run again only if their owners start them.",
        );
        let swept = report
            .remains
            .swept
            .as_ref()
            .map(|at| report.clock(at) + ".");
        let swept = prefixed(" The first implicit reconciliation came at ", swept);
        page.text(plain(format!("Of these {back}.{owners}{swept}")));
    }
    if loss.is_as_predicted == Some(false) {
        let what = strong("This differs from the prediction.");
        page.notice(
            Tone::Warn,
            what.plain(" The differences are below, under \u{201c}Tasks\u{201d}."),
        );
    }
}

/// Adds the table of the jobs whose owners have to be told.
fn write_table(report: &SessionReport, heading: &'static str, page: &mut ReportPage) {
    let Loss { jobs, totals, .. } = &report.losses.to_tell;
    let is_checked = jobs.iter().any(|job| job.restarts.is_some());
    let mut head = vec!["Job", heading];
    if is_checked {
        head.extend(["Run again", "Gone for good"]);
    }
    head.push("To tell");
    let mut rows = Vec::new();
    for job in jobs.iter().take(JOBS_MAX) {
        let mut cells = vec![
            ReportLine::default().code(&job.job),
            plain(job.tasks.to_string()),
        ];
        if let Some(fates) = job.restarts {
            let since = prefixed(", since ", fates.restarted_ms.map(|ms| report.clock_ms(ms)));
            cells.push(counts_cell(&[
                (fates.restarted, &since),
                (fates.awaited, " not yet"),
                (fates.unknown, " unknown"),
            ]));
            cells.push(counts_cell(&[(fates.gone_for_good, "")]));
        }
        cells.push(if job.owners.is_empty() {
            plain("unknown")
        } else {
            plain(job.owners.join(", "))
        });
        rows.push(cells);
    }
    let omitted = totals.jobs.saturating_sub(rows.len());
    if omitted > 0 {
        let mut more = vec![plain(format!("and {omitted} more"))];
        more.resize(head.len(), ReportLine::default());
        rows.push(more);
    }
    if !rows.is_empty() {
        page.push(ReportBlock::Table(head, rows));
    }
    if jobs
        .iter()
        .any(|job| job.restarts.is_some_and(|fates| fates.restarted > 0))
    {
        page.text(plain("Aurora may start a new task before it kills the old one. Until then, the instance runs twice."));
    }
    if omitted > 0 {
        page.text(plain(format!("The owners of all {} jobs:", totals.jobs)));
        page.list(
            describe_owners(&report.losses.to_tell, usize::MAX)
                .map(plain)
                .collect(),
        );
    }
    if !report.losses.to_act.is_empty() {
        page.text(strong("These owners have to act:"));
        page.list(report.losses.to_act.iter().map(plain).collect());
    }
    if let Some(path) = &report.losses.messages_file {
        page.text(plain("A message for every owner, as predicted: ").code(path));
    }
}

/// The counts that are not 0, each with its remark.
fn counts_cell(counts: &[(u64, &str)]) -> ReportLine {
    let used = counts.iter().filter(|(count, _)| *count > 0);
    let cell = used
        .map(|(count, remark)| format!("{count}{remark}"))
        .joined("; ");
    plain(non_empty(&cell).unwrap_or("none"))
}

/// Adds the section of the appendix, if anything was predicted.
pub fn write(impacts: &[TaskImpact], page: &mut ReportPage) {
    if !impacts.is_empty() {
        page.heading("Tasks");
    }
    let mut written = Vec::new();
    for impact in impacts {
        let loss = &impact.loss;
        let heading =
            strong(&impact.step).plain(format!(" (from {}), {}:", impact.host, impact.what));
        // An identical second prediction is not repeated.
        let essence = (&loss.details, &loss.jobs);
        if impact.what == PREDICTED && written.contains(&essence) {
            page.text(heading.plain(" the same."));
        } else {
            page.text(heading);
            page.list(lines(&loss.details));
        }
        written.push(essence);
        page.details("saved files", loss.files.clone());
    }
}

fn lines(lines: &[LossLine]) -> Vec<ReportLine> {
    let lines = lines.iter().map(|line| match line {
        LossLine::Plain(text) => plain(text),
        LossLine::Named(before, name, after) => plain(before).code(name).plain(after),
        LossLine::Warning(warning, rest) => strong(warning).plain(rest),
    });
    lines.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_warning_about_resumed_updates_is_split_from_the_outcome() {
        let warning = "3 updates and drains from the backup resume, and may kill more tasks: a, b";
        let impacts = [TaskImpact {
            step: "Predict".to_owned(),
            host: "s1".to_owned(),
            what: "predicted",
            found: Value::Null,
            loss: Loss {
                goes_on: Some(warning.to_owned()),
                ..Loss::default()
            },
        }];
        let outcome = format!("completed: restored from x, {warning}");
        assert_eq!(
            split_warning(&impacts, &outcome),
            (
                "completed: restored from x".to_owned(),
                Some(warning.to_owned())
            )
        );
        let other = "aborted: the wrong cluster";
        assert_eq!(split_warning(&impacts, other), (other.to_owned(), None));
    }
}
