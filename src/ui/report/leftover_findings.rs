//! The findings about a session's own changes and exceptions: what is undone, what stays, and what somebody has to do
//! about it.

use std::collections::BTreeSet;

use super::{
    findings::{OutcomeFinding, Subject, finding, same},
    leftovers::{ChangeState, Leftovers},
    status::SessionSummary,
};
use crate::{
    content::model::{self, DONE},
    drawing::compose::{non_empty, unique},
};
use runbook::model::{Danger, HostName};
use session::{CloseReason, EndReason, State, StepStatus};
use text::{
    compose::{JoinExt as _, prefixed},
    instruction::in_one_line,
};

/// The brief has it in other words, or has no room for it.
fn on_last_page(subject: Subject, headline: String) -> OutcomeFinding {
    finding(subject, headline, String::new())
}

/// Its commands have lines of their own on the last page.
fn task(subject: Subject, instruction: String) -> OutcomeFinding {
    let details = in_one_line(&instruction);
    finding(subject, instruction, details)
}

pub fn before_the_losses(
    state: &State,
    summary: &SessionSummary,
    remains: &Leftovers,
) -> Vec<OutcomeFinding> {
    let mut all: Vec<_> = state
        .failed_overrides()
        .map(|failed| {
            same(
                Subject::Overridden,
                format!("FAILED: {}", failed.describe()),
            )
        })
        .collect();
    if summary.end_reason.is_some() && summary.service.is_none() {
        all.extend(cleanup_results(state).map(|seen| on_last_page(Subject::LastSeen, seen)));
    }
    let renamed = (remains.changed.iter()).filter(|entry| entry.moves_back);
    let is_back = |host: &HostName| {
        let mut own = renamed.clone().filter(|entry| &entry.host == host);
        own.all(|entry| entry.state == ChangeState::Undone)
    };
    let hosts = renamed.clone().map(|entry| &entry.host);
    let hosts: BTreeSet<_> = hosts.filter(|host| is_back(host)).collect();
    let is_aborted = matches!(summary.end_reason, Some(EndReason::Abandoned { .. }));
    if !hosts.is_empty() {
        let hosts = model::host_list(&Vec::from_iter(hosts));
        let text = format!("the old data is back in its place on {hosts}");
        all.push(same(Subject::Undone, text));
    } else if is_aborted && summary.held_down.is_empty() {
        // An undone start block would seem to contradict the one that the cleanup has left.
        let is_undone = |title: &String| {
            let mut own = remains.changed.iter().filter(|entry| &entry.step == title);
            own.all(|entry| entry.state == ChangeState::Undone)
                && !remains.staying_steps.contains(title)
        };
        let titles = remains.changed.iter().map(|entry| &entry.step);
        let titles = unique(titles.filter(|title| is_undone(title)));
        let text = titles.map(|title| format!("“{title}”")).joined(", ");
        all.push(on_last_page(Subject::Undone, text));
    }
    all
}

/// The results of the last step of the cleanup that only reads.
fn cleanup_results(state: &State) -> impl Iterator<Item = String> {
    let checked = state.steps.iter().rfind(|step| {
        step.status == DONE
            && state
                .phase_and_step(&step.id)
                .is_some_and(|(phase, model)| {
                    phase.always && model.danger == Danger::Reads && !model.actions.is_empty()
                })
    });
    let rows = checked.into_iter().flat_map(|step| &step.rows);
    rows.filter_map(|row| row.report.clone())
}

/// The changes that stay, and the data that was kept.
pub fn kept(
    summary: &SessionSummary,
    remains: &Leftovers,
    is_restored: bool,
) -> Vec<OutcomeFinding> {
    let mut all = Vec::new();
    let is_early = summary.end_reason.is_some();
    if let Some(point) = &summary.point_of_no_return
        && is_early
        && !summary.outcome.contains(&point.result)
        && !remains.staying_steps.contains(&point.title)
    {
        let text = format!("{}; this cannot be undone", point.result);
        all.push(on_last_page(Subject::Stays, text));
    }
    // Before an abort, such a change is what the session is for.
    if is_early || summary.over {
        all.extend((remains.stays.iter()).map(|change| same(Subject::Stays, change.clone())));
    }
    if summary.is_completed() && !is_restored {
        all.extend((remains.describe_kept()).map(|place| on_last_page(Subject::OldData, place)));
    }
    for (host, path) in &remains.saved {
        let text = format!("from deletion: {path} on {host}");
        all.push(same(Subject::Saved, text));
    }
    all
}

/// The steps that were skipped, and the checks that were passed without a result. The brief lists them as unknown.
pub fn exceptions(state: &State) -> Vec<OutcomeFinding> {
    let mut all = Vec::new();
    // The report says why the other steps did not run.
    let skipped = model::steps(state).map(|(step, model)| match &step.status {
        StepStatus::Closed(CloseReason::Skipped { reason }) => {
            Some((reason, model::step_number(state, &step.id), &model.title))
        }
        _ => None,
    });
    for run in skipped
        .collect::<Vec<_>>()
        .chunk_by(|one, next| one.as_ref().map(|one| one.0) == next.as_ref().map(|next| next.0))
    {
        let text = match run {
            [Some((reason, number, title))] => format!("step {number} “{title}”: {reason}"),
            [Some((reason, first, _)), .., Some((_, last, _))] => {
                format!("steps {first} to {last}: {reason}")
            }
            _ => continue,
        };
        all.push(on_last_page(Subject::Skipped, text));
    }
    for overridden in state.overrides.iter().filter(|entry| !entry.has_failed) {
        let step = model::step_number(state, &overridden.step);
        let text = format!(
            "step {step}, {}: {}: {} (found: {})",
            overridden.host, overridden.description, overridden.reason, overridden.message
        );
        all.push(on_last_page(Subject::Overridden, text));
    }
    all
}

/// The next commands if the cluster is not up, and the repairs of excluded hosts.
pub fn way_on(summary: &SessionSummary, remains: &Leftovers) -> Vec<OutcomeFinding> {
    let mut all = Vec::new();
    if let Some(next) = &summary.next {
        // After a completed session, the first diagnosis is out of date.
        if summary.end_reason.is_some() {
            all.push(on_last_page(Subject::Found, summary.diagnosis.clone()));
        }
        let commands = prefixed(":\n", non_empty(&next.commands.join("\n")));
        let mut advice = task(Subject::Next, next.advice.clone() + &commands);
        advice.headline += &prefixed("\n", next.place.as_ref());
        all.push(advice);
    }
    for out in &remains.left_out {
        let repair = |text| finding(Subject::ToRepair, String::new(), text);
        let when = &out.when;
        all.extend(
            (out.returned.as_ref()).map(|back| repair(format!("at the last check: {back}"))),
        );
        if out.todo.is_empty() {
            continue;
        }
        // The last page begins with a host that is back.
        if out.returned.is_none() {
            let text = format!("{when}, repair it before its service starts: i shows how");
            all.push(on_last_page(Subject::ToRepair, text));
        }
        for (number, todo) in (1..).zip(&out.todo) {
            all.push(repair(format!("{when} ({number}): {}", in_one_line(todo))));
        }
        all.push(repair(format!("then: {}", out.settle_command)));
    }
    all
}

/// What is still in place, and should not stay so.
pub fn in_place(
    state: &State,
    summary: &SessionSummary,
    remains: &Leftovers,
) -> Vec<OutcomeFinding> {
    let mut all = Vec::new();
    for (entry, seen) in remains.not_undone() {
        let text = format!("“{}” on {}: {seen}", entry.step, entry.host);
        all.push(finding(
            Subject::NotUndone,
            format!("NOT UNDONE: {text}"),
            text,
        ));
    }
    if let Some(stopped) = remains.stopped_service.as_ref().filter(|_| summary.over) {
        let text = format!("{stopped}. Do not start it by hand.");
        all.push(same(Subject::Stopped, text));
    }
    let blocks = summary.describe_blocks();
    let blocks = blocks.chain(state.unblocked_start_warning());
    all.extend(blocks.map(|text| same(Subject::NoStart, text)));
    // Until the end, the session itself undoes them.
    if summary.over {
        all.extend((remains.open()).map(|entry| task(Subject::ToUndo, entry.instruction.clone())));
    }
    all
}
