//! The last page: the state of the cluster, the loss, and who has to do what. The pane has the rest.

use std::collections::BTreeSet;

use super::{Scene, excluded_hosts, notices};
use crate::{content::decision::Fact, report::findings::Subject};
use crate::{
    content::model::{self, DONE},
    drawing::{
        compose::{grouped, non_empty},
        doc::Doc,
        theme::TextRole,
    },
    report::status::{ClusterStatus, Leftovers, SessionSummary, StatusReport},
};
use runbook::model::Danger;
use session::{
    Availability, CloseReason, ClusterHealth, Finding, SessionLifecycle, State, StepStatus,
    UndoStatus,
};
use text::compose::{JoinExt, only_if};
use text::words::{capitalized, duration};

pub fn write_page(scene: Scene<'_>, doc: &mut Doc) {
    let (state, now) = (scene.state(), scene.situation.now);
    let status = StatusReport::new(state, now);
    let summary = &status.summary;
    if let Some(service) = &summary.service {
        write_headline(doc, service, &status);
    }
    // Such a host may already act in the cluster.
    excluded_hosts::write_repairs(state, doc, true);
    // The findings say in fewer words what was restored.
    let ending = if is_told_by_findings(state, summary) {
        "Completed".to_owned()
    } else {
        capitalized(&summary.ending)
    };
    doc.text(
        TextRole::Plain,
        &format!("The session is over. {}.", ending.trim_end_matches('.')),
    );
    for failed in state.failed_overrides() {
        let text = format!("and overridden: {}", failed.describe());
        doc.marked(TextRole::Bad, "FAILED   ", TextRole::Plain, &text);
    }
    notices::write_resolved_doubts(state, doc);
    let is_early = matches!(
        state.lifecycle,
        SessionLifecycle::Ended { why: Some(_), .. }
    );
    if is_early && summary.service.is_none() {
        write_cleanup_results(state, doc);
    }
    let mut rows = Vec::new();
    let renamed = status
        .remains
        .changed
        .iter()
        .filter(|entry| entry.moves_back && entry.is_undone);
    let hosts: BTreeSet<_> = renamed.map(|entry| &entry.host).collect();
    if !hosts.is_empty() {
        let hosts = model::host_list(&Vec::from_iter(hosts));
        rows.push(Fact::new(
            "undone",
            &format!("the old data is back in its place on {hosts}"),
        ));
    }
    for one in summary
        .findings
        .iter()
        .filter(|one| !one.subject.is_work() && !one.headline.is_empty())
    {
        let subject = if one.subject == Subject::Besides {
            Subject::Lost
        } else {
            one.subject
        };
        rows.push(Fact::new(subject.label(), &one.headline));
    }
    if !is_early && !is_told_by_findings(state, summary) {
        rows.extend(describe_kept(&status.remains).map(|place| Fact::new("old data", &place)));
    }
    doc.gap();
    doc.facts(&rows);
    write_exceptions(state, doc);
    write_part(doc, "To do", |doc| {
        if is_early {
            write_early_end(summary, doc);
        } else if summary.next.is_some() {
            // After a completed session the first diagnosis is out of date, and no other restore is needed. A practice
            // cluster ends with the wizard.
            let opened = &state.session.opened;
            let advice = format!(
                ", then check the cluster: firstlight doctor {}",
                opened.inventory_name
            );
            doc.marked(
                TextRole::Bad,
                "next     ",
                TextRole::Strong,
                &format!("fix this{}", only_if(!opened.inventory.practice, advice)),
            );
        }

        write_duties(state, summary, doc);
        write_remaining_changes(state, &status, doc);
    });
    write_part(doc, "Saved from deletion", |doc| {
        for (host, path) in &status.remains.saved {
            doc.text(TextRole::Plain, &format!("{path} on {host}"));
        }
    });
}

fn is_told_by_findings(state: &State, summary: &SessionSummary) -> bool {
    matches!(state.lifecycle, SessionLifecycle::Ended { why: None, .. })
        && summary
            .findings
            .iter()
            .any(|one| one.subject == Subject::Restored)
}

/// Adds a part with its heading, unless it is empty.
fn write_part(doc: &mut Doc, heading: &str, write: impl FnOnce(&mut Doc)) {
    let mut part = doc.like();
    write(&mut part);
    if !part.is_empty() {
        doc.gap();
        doc.text(TextRole::Strong, heading);
        doc.append(part, usize::MAX);
    }
}

/// Adds what the page leaves to the pane.
pub fn write_details(scene: Scene<'_>, doc: &mut Doc) {
    let state = scene.state();
    let status = StatusReport::new(state, scene.situation.now);
    let summary = &status.summary;
    excluded_hosts::write_repairs(state, doc, false);
    if let Some(report) = &scene.info.report_path {
        doc.fact("report   ", report);
    }
    if let Some(cause) = summary.cause.as_ref().filter(|_| summary.next.is_none()) {
        doc.fact("before   ", cause);
    }
    if is_told_by_findings(state, summary) {
        doc.fact("outcome  ", &summary.ending);
    }
    write_durations(summary, doc);
    write_what_is_undone(state, &status.remains, doc);
    write_directories(&status.remains, doc);
    if let Some(service) = summary.service.as_ref().filter(|service| !service.is_up()) {
        write_checks(doc, &service.checks);
    }
    for note in &state.notes {
        doc.fact("note     ", &note.text);
    }
}

/// Adds the steps that were skipped, and the checks that were passed without a result.
fn write_exceptions(state: &State, doc: &mut Doc) {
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
        doc.marked(TextRole::Warn, "skipped  ", TextRole::Plain, &text);
    }
    for overridden in state.overrides.iter().filter(|entry| !entry.has_failed) {
        let step = model::step_number(state, &overridden.step);
        let text = format!(
            "step {step}, {}: {}: {} (found: {})",
            overridden.host, overridden.description, overridden.reason, overridden.message
        );
        doc.marked(TextRole::Warn, "override ", TextRole::Plain, &text);
    }
}

/// Adds how long the session and the outage took.
fn write_durations(summary: &SessionSummary, doc: &mut Doc) {
    let mut took = duration(summary.took_ms);
    if let Some((_, from, Some(to))) = &summary.outage {
        let until = if summary.service.is_some() {
            "the checks saw it serve"
        } else {
            "it was started again"
        };
        took = format!(
            "{took}; {} from the stop until {until}",
            duration(text::words::clock_difference_ms(from.utc_ms, to.utc_ms))
        );
    }
    doc.fact("took     ", &took);
}

/// Adds whether the cluster is up.
fn write_headline(doc: &mut Doc, service: &ClusterStatus, status: &StatusReport) {
    let checks = &service.checks;
    let (mark, role) = match checks.availability {
        Availability::Up if checks.unchecked.is_empty() => doc.theme.finding(Finding::Holds),
        Availability::Down => doc.theme.finding(Finding::Fails),
        Availability::Unknown if !checks.has_passed_cluster_checks() => {
            doc.theme.finding(Finding::Unknown)
        }
        Availability::Up | Availability::Degraded | Availability::Unknown => ('!', TextRole::Warn),
    };
    let down_for = status.summary.downtime.and_then(|outage| outage.length());
    let headline =
        service.headline.clone() + &text::compose::prefixed(". It was down for ", down_for);
    doc.marked(role, &format!("{mark} "), role, &headline);
    // Each check would only say that the service is stopped.
    if checks.availability == Availability::Down && status.remains.left_stopped.is_some() {
        return;
    }
    // One line is enough if all checks passed.
    let findings = if service.is_up() {
        service.cluster_findings().joined("; ")
    } else {
        checks.reasons()
    };
    doc.optional_fact("  ", &findings);
}

/// Adds what stays of a session that ended early, and the next commands if the cluster is down.
fn write_early_end(summary: &SessionSummary, doc: &mut Doc) {
    if let Some(permanent) = &summary.permanent
        && !summary.outcome.contains(permanent)
    {
        doc.marked(
            TextRole::Bad,
            "stays    ",
            TextRole::Warn,
            &format!("{permanent}; this cannot be undone"),
        );
    }
    let Some(next) = &summary.next else { return };
    if let Some(diagnosis) = non_empty(&summary.diagnosis) {
        doc.marked(TextRole::Bad, "found    ", TextRole::Strong, diagnosis);
    }
    doc.marked(
        TextRole::Bad,
        "next     ",
        TextRole::Strong,
        &format!("{}:", next.advice),
    );
    for command in &next.commands {
        doc.code(9, command);
    }
    if let Some(place) = &next.place {
        doc.labelled("         ", TextRole::Dim, place);
    }
}

/// Adds the result of each check; hosts with the same result share a line.
pub fn write_checks(doc: &mut Doc, service: &ClusterHealth) {
    doc.gap();
    let mut listed = Vec::new();
    for check in &service.checks {
        let (description, seen, finding) = (&check.description, &check.message, check.finding);
        let alike = service.checks.iter().filter(|other| {
            other.description == *description
                && other.finding == finding
                && finding != Finding::Unknown
        });
        let hosts: Vec<_> = alike.filter_map(|other| other.host.as_ref()).collect();
        let line = match &check.host {
            None if finding == Finding::Fails => seen.clone(),
            None => format!("{description}: {seen}"),
            _ if hosts.len() > 1 && listed.contains(&(description, finding)) => continue,
            _ if finding == Finding::Holds => {
                format!("{}: {description}", model::host_list(&hosts))
            }
            _ if hosts.len() > 1 => format!(
                "{}: failed the check “{description}”",
                model::host_list(&hosts)
            ),
            Some(host) if finding == Finding::Fails => format!("{host}: {seen}"),
            Some(host) => format!("{host}: {description}: {seen}"),
        };
        listed.push((description, finding));
        doc.finding("  ", finding, &line);
    }
    doc.gap();
}

/// Adds the last results of the cleanup, for a session that ended early.
fn write_cleanup_results(state: &State, doc: &mut Doc) {
    let checked = state.steps.iter().rfind(|step| {
        step.status == DONE
            && state
                .phase_and_step(&step.id)
                .is_some_and(|(phase, model)| {
                    phase.always && model.danger == Danger::Reads && !model.actions.is_empty()
                })
    });
    for report in checked
        .iter()
        .flat_map(|step| &step.rows)
        .filter_map(|row| row.report.as_ref())
    {
        doc.labelled("now      ", TextRole::Strong, report);
    }
}

/// Says where the renamed directories are.
fn describe_kept(remains: &Leftovers) -> Option<String> {
    let ((host, path), others) = remains.kept_aside.split_first()?;
    Some(if others.iter().all(|(_, other)| other == path) {
        let hosts: BTreeSet<_> = remains.kept_aside.iter().map(|(host, _)| host).collect();
        format!("{path} on {}", model::host_list(&Vec::from_iter(hosts)))
    } else {
        format!("{path} on {host}; the report lists {} more", others.len())
    })
}

/// Adds the directories that stay.
fn write_directories(remains: &Leftovers, doc: &mut Doc) {
    if let Some(place) = describe_kept(remains) {
        doc.fact("kept     ", &place);
    }
    // The copies that were made before a start could damage the originals.
    for (path, hosts) in grouped(remains.copied.iter().map(|(host, path)| (path, host))) {
        doc.fact(
            "copied   ",
            &format!("{path} on {}", model::host_list(&hosts)),
        );
    }
}

/// Adds the work that is left.
fn write_duties(state: &State, summary: &SessionSummary, doc: &mut Doc) {
    for follow_up in state.follow_ups() {
        if state
            .exclusion(&follow_up.host)
            .is_some_and(|host| !host.has_returned())
        {
            let text = format!(
                "{}, repair it before its service starts: i shows how",
                state.when_to_repair(&follow_up.host)
            );
            doc.warning("- ", &text);
        }
    }
    for one in summary.findings.iter().filter(|one| one.subject.is_work()) {
        doc.optional_fact("- ", &one.headline);
    }
}

fn write_remaining_changes(
    state: &State,
    StatusReport {
        summary, remains, ..
    }: &StatusReport,
    doc: &mut Doc,
) {
    let open = state.open_changes().map(|entry| {
        let step = model::step_number(state, &entry.step);
        entry.instruction(&format!("{}, step {step}; to undo it", entry.host), state)
    });
    let open: Vec<_> = open.collect();
    let not_undone = state
        .changes_left_as_found()
        .filter_map(|entry| match &entry.status {
            UndoStatus::LeftAsFound { message: seen, .. } => {
                Some(format!("{}: {seen}", entry.host))
            }
            _ => None,
        });
    if write_problems(
        doc,
        "NOT UNDONE, because someone else put something in its place",
        &not_undone.collect::<Vec<_>>(),
    ) {
        doc.gap();
        if open.is_empty() {
            return;
        }
    }
    if let Some(stopped) = state.describe_left_stopped() {
        let text = format!("{stopped}. Do not start it by hand.");
        doc.marked(TextRole::Bad, "stopped  ", TextRole::Strong, &text);
    }
    for text in summary.describe_blocks() {
        doc.marked(TextRole::Bad, "no start ", TextRole::Strong, &text);
    }
    write_problems(
        doc,
        "STILL IN PLACE, not undone by Firstlight",
        &remains.stays,
    );
    if !open.is_empty() {
        doc.text(TextRole::Bad, "STILL CHANGED on the cluster");
        open.iter().for_each(|change| doc.task("  - ", change));
        doc.gap();
    }
}

fn write_what_is_undone(state: &State, remains: &Leftovers, doc: &mut Doc) {
    if state
        .open_changes()
        .chain(state.changes_left_as_found())
        .next()
        .is_some()
    {
        return;
    }
    if model::has_followed_text(state) {
        doc.fact(
            "changed  ",
            "what you did by hand stays; Firstlight has nothing to undo",
        );
    } else if !remains.stays.is_empty()
        || remains.left_stopped.is_some()
        || !state.follow_ups().is_empty()
    {
        doc.labelled("changed  ", TextRole::Good, "nothing else is left to undo");
    } else {
        doc.labelled("changed  ", TextRole::Good, "nothing is left to undo");
    }
}

/// Adds a list with its heading, unless it is empty. Returns whether it did.
fn write_problems(doc: &mut Doc, heading: &str, list: &[String]) -> bool {
    if !list.is_empty() {
        doc.text(TextRole::Bad, heading);
    }
    for problem in list {
        doc.marked(TextRole::Bad, "  - ", TextRole::Plain, problem);
    }
    !list.is_empty()
}
