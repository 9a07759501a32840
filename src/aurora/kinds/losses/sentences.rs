//! The words for lost tasks that all summaries share.

use super::{Source, TaskLoss};
use crate::outputs::{CountedTasks, ImpactOutputs, OutcomeOutputs, Restarts};
use actions::prelude::*;
use runbook::kind::loss::{Loss as _, Topic};
use text::words;

/// Most owners or jobs in one line.
const NAMED_MAX: usize = 6;

pub(super) fn say(loss: &TaskLoss, topic: Topic) -> String {
    let prediction = &loss.prediction;
    let rows = prediction.rows.clone().unwrap_or_default();
    match (topic, &loss.source) {
        (Topic::Restored, _) => rows.restores,
        (Topic::Guessed, _) => rows.guesses,
        (Topic::BesidesInShort, _) => rows.loses,
        (Topic::Resumed, _) => rows.resumes,
        (Topic::AsPredicted, Source::Count(outcome)) => {
            describe_as_predicted(outcome).unwrap_or_default()
        }
        (Topic::Doubt, Source::Count(outcome)) => outcome.unknown.clone().unwrap_or_default(),
        (Topic::AsPredicted | Topic::Doubt, _) => String::new(),
        (Topic::Unit, _) => "tasks".to_owned(),
        (Topic::Predicted, Source::Backup) if !prediction.total.is_empty() => {
            format!("the restore kills {}", prediction.total)
        }
        (Topic::Predicted, _) => say(loss, Topic::Amount),
        (Topic::Amount, Source::Count(outcome)) => describe_gone(outcome),
        (Topic::Amount, _) if prediction.killed.kills_text.is_empty() => {
            words::count(loss.totals.tasks, "task") + " will be KILLED"
        }
        // The words of the confirmation.
        (Topic::Amount, _) => prediction.killed.kills_text.clone(),
        (Topic::Headline, Source::Backup) => prediction.headline.clone(),
        (Topic::Headline, Source::Log { .. }) => {
            "Aurora kills the tasks that are not in its log".to_owned()
        }
        (Topic::Headline, Source::Count(outcome)) => {
            let may_be_moved = loss.facts().unpredicted > 0 && !prediction.goes_on.is_empty();
            describe_outcome(outcome)
                + &text_if(
                    may_be_moved,
                    ". A resumed drain or update may explain the unexpected loss",
                )
        }
        (Topic::Names, _) => describe_by_job(loss),
        (Topic::Besides, _) => lost_besides_tasks(prediction),
        (Topic::ToCreate, _) => prediction.gone.join(", "),
        (Topic::Ongoing { has_taken_offer }, _) => {
            let text = if has_taken_offer {
                &prediction.goes_on_if_paused
            } else {
                &prediction.goes_on
            };
            text.trim().trim_end_matches('.').to_owned()
        }
        (Topic::HowToStop, _) => text_if(
            !prediction.drain_commands.is_empty(),
            prediction.drain_commands.replace('\n', " `") + "`",
        ),
        (Topic::Owners, _) => describe_owners(loss, NAMED_MAX).joined(", "),
        (Topic::StillToCome, _) => "these tasks will be killed".to_owned(),
        (Topic::Spared, _) => "these tasks will not be killed after all".to_owned(),
        (Topic::DespiteAbort, _) => format!("in any case: tasks of {}", say(loss, Topic::Owners)),
        (Topic::NotCommitted, _) => {
            "No backup was committed, so no task is killed for one.".to_owned()
        }
    }
}

/// `None` if a task is gone that the restore has not killed, or is still to be killed.
fn describe_as_predicted(outcome: &OutcomeOutputs) -> Option<String> {
    let counted = outcome.counted.as_ref()?;
    if outcome.as_predicted == Some(false) || counted.gone_unpredicted + counted.killed_later > 0 {
        return None;
    }
    let tasks = words::count(counted.gone(), "task");
    Some(match (counted.gone(), &outcome.unknown) {
        (0, None) => "no task".to_owned(),
        (0, Some(_)) => "no task that Mesos had listed".to_owned(),
        (_, unknown) => {
            text_if(unknown.is_some(), "at least ")
                + &tasks
                + &phrase("; ", describe_restarts(counted), "")
        }
    })
}

/// The jobs that are gone, and the changes that are set back.
pub(crate) fn lost_besides_tasks(prediction: &ImpactOutputs) -> String {
    let jobs = match prediction.gone.as_slice() {
        [] => String::new(),
        [job] => format!("The job {job} is gone. "),
        [one, other] => format!("The jobs {one} and {other} are gone. "),
        [job, ..] => format!("{job} and other jobs are gone. "),
    };
    (jobs + &prediction.setbacks_text).trim().to_owned()
}

/// How many tasks are gone, and how many of them run again.
pub(super) fn describe_outcome(outcome: &OutcomeOutputs) -> String {
    let unknown = outcome
        .unknown
        .as_ref()
        .map(|why| why.trim_end_matches('.'));
    describe_gone(outcome)
        + &phrase(
            ". Of these, ",
            outcome.counted.as_ref().and_then(describe_restarts),
            "",
        )
        + &phrase(". ", unknown, "")
}

/// How many tasks are gone, in the same parts as the prediction.
pub(super) fn describe_gone(outcome: &OutcomeOutputs) -> String {
    let Some(counted) = &outcome.counted else {
        return "It is UNKNOWN which tasks were lost".to_owned();
    };
    let how = phrase(": ", &counted.lost_text, "");
    match (counted.gone(), &outcome.unknown) {
        (0, Some(_)) => "No task that the Mesos master listed was lost".to_owned(),
        (0, None) => "No task was lost".to_owned(),
        (count, Some(_)) => format!("At least {}{how}", words::count(count, "task")),
        (1, None) => format!("1 task{how}"),
        (count, None) => format!("{count} tasks{how}"),
    }
}

/// How many of them run again, if somebody has checked.
pub(super) fn describe_restarts(counted: &CountedTasks) -> Option<String> {
    counted.lost_jobs.first()?;
    let listed = |part: fn(Restarts) -> u64| {
        counted
            .lost_jobs
            .iter()
            .filter_map(|job| job.restarts)
            .map(part)
            .sum()
    };
    let fates = [
        (
            counted.again?,
            "runs again under a new id",
            "run again under new ids",
        ),
        (
            counted.awaited.unwrap_or_else(|| listed(|job| job.awaited)),
            "is not restarted yet",
            "are not restarted yet",
        ),
        (counted.for_good?, "is gone for good", "are gone for good"),
        (
            counted
                .undecided
                .unwrap_or_else(|| listed(|job| job.unknown)),
            "may run again (unknown)",
            "may run again (unknown)",
        ),
    ];
    let parts = fates
        .into_iter()
        .filter_map(|(tasks, singular, plural)| match tasks {
            0 => None,
            1 => Some(format!("1 {singular}")),
            _ => Some(format!("{tasks} {plural}")),
        });
    Some(parts.joined(", "))
}

pub(super) fn describe_owners(loss: &TaskLoss, max: usize) -> impl Iterator<Item = String> {
    let owners = loss.totals.by_owner.iter().take(max).map(|sum| {
        let fate = match sum.gone_for_good {
            0 => &text_if(sum.restarted == sum.tasks, ", running again"),
            gone if gone == sum.tasks => " gone for good",
            gone => &format!(", {gone} of them gone for good"),
        };
        format!("{} ({}{fate})", sum.owner, words::count(sum.tasks, "task"))
    });
    let more = loss.totals.owners.saturating_sub(owners.len()) as u64;
    owners.chain((more > 0).then(|| format!("and {}", words::count(more, "more owner"))))
}

/// The jobs with their numbers of tasks, in one line: first the tasks that are gone for good, then those that run
/// again, then those that nobody has checked.
fn describe_by_job(all: &TaskLoss) -> String {
    if all.totals.jobs > NAMED_MAX {
        return format!("{} jobs", all.totals.jobs);
    }
    let mut groups = [
        "gone for good: ",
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
        let counts = [fates.for_good, fates.awaited, fates.unknown, fates.again];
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
