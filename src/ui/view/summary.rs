//! The last page: whether the cluster is up, how the session ended, what is lost or still changed, and where the report
//! is.

use std::collections::BTreeSet;

use super::{Scene, excluded_hosts, notices};
use crate::{
    compose::{Joined, grouped, non_empty, only_if, unique},
    doc::Doc,
    model::{self, DONE, ms_between},
    report::{
        by_owner,
        status::{ClusterStatus, Remains, Status, StepLoss, Summary},
    },
    theme::Role,
};
use runbook::{model::Danger, plan};
use session::{Closing, Finding, Life, Serves, Service, State, StepStatus, UndoStatus};
use text::words::{capitalized, duration};

pub fn page(scene: Scene<'_>, doc: &mut Doc) {
    let (state, now) = (scene.state(), scene.situation.now);
    let status = Status::of(state, now);
    let summary = &status.summary;
    if let Some(service) = &summary.service {
        headline(doc, service);
    }
    excluded_hosts::repairs(state, doc, true);
    doc.text(
        Role::Strong,
        &format!("The session is over. {}", capitalized(&summary.ending)),
    );
    if let Some(watch) = &summary.watch {
        doc.warning("watch    ", watch);
    }
    notices::found_out(state, doc);
    let is_early = matches!(state.life, Life::Ended { why: Some(_), .. });
    if is_early {
        ended_early(summary, doc);
    } else if summary.next.is_some() {
        // After a completed session the first diagnosis is out of date, and no other restore is needed. A practice
        // cluster ends with the wizard.
        let opened = &state.session.opened;
        let advice = format!(
            ", then check the cluster: firstlight doctor {}",
            opened.inventory_name
        );
        doc.marked(
            Role::Bad,
            "next     ",
            Role::Strong,
            &format!("fix this{}", only_if(!opened.inventory.practice, advice)),
        );
    }
    for clock in &summary.coming {
        let text = format!(
            "{} in {}",
            clock.title,
            duration(ms_between(now.utc_ms, clock.at_ms))
        );
        match &clock.means {
            // The runbook's own text needs no colour.
            Some(means) => doc.marked(
                Role::Plain,
                "to come  ",
                Role::Plain,
                &format!("{text}: {means}"),
            ),
            None => doc.warning("to come  ", &text),
        }
    }
    if is_early && summary.service.is_none() {
        last_seen(state, doc);
    }
    losses(&status, doc);
    excluded_hosts::repairs(state, doc, false);
    still_changed(state, &status, doc);
    directories(&status.remains, doc);
    let mut took = duration(summary.took_ms);
    if let Some((service, from, Some(to))) = state.outage() {
        took = format!(
            "{took}; {service} was stopped for {}",
            duration(to.since(from))
        );
    }
    doc.fact("took     ", &took);
    if let Some(report) = &scene.info.report {
        doc.fact("report   ", report);
    }
    if let Some(service) = &summary.service
        && !service.is_up()
    {
        checks(doc, &service.checks);
    }
    // The report says why the other steps did not run.
    for (step, model) in model::steps(state) {
        if let StepStatus::Closed(Closing::Skipped { reason }) = &step.status {
            let text = format!(
                "step {} \u{201c}{}\u{201d}: {reason}",
                model::number(state, &step.id),
                model.title
            );
            doc.marked(Role::Warn, "skipped  ", Role::Plain, &text);
        }
    }
    for overridden in &state.overrides {
        let step = model::number(state, &overridden.step);
        let text = format!(
            "step {step}, {}: {}: {} (found: {})",
            overridden.host, overridden.gate, overridden.reason, overridden.seen
        );
        doc.marked(Role::Warn, "override ", Role::Plain, &text);
    }
    for note in &state.notes {
        doc.fact("note     ", &note.text);
    }
}

/// Adds whether the cluster is up.
fn headline(doc: &mut Doc, service: &ClusterStatus) {
    let checks = &service.checks;
    let (mark, role) = match checks.serves {
        Serves::Yes => doc.theme.finding(Finding::Holds),
        Serves::No => doc.theme.finding(Finding::Fails),
        Serves::Unknown if !checks.is_seen_to_serve() => doc.theme.finding(Finding::Unknown),
        Serves::InPart | Serves::Unknown => ('!', Role::Warn),
    };
    doc.marked(role, &format!("{mark} "), role, &service.headline);
    // One line is enough if all checks passed.
    let findings = if service.is_up() {
        unique(service.seen_overall()).joined("; ")
    } else {
        checks.reasons()
    };
    doc.fact("  ", &findings);
    doc.gap();
}

/// Adds what stays of a session that ended early, and the next commands if the cluster is down.
fn ended_early(summary: &Summary, doc: &mut Doc) {
    if let Some(permanent) = &summary.permanent
        && !summary.outcome.contains(permanent)
    {
        doc.marked(
            Role::Bad,
            "stays    ",
            Role::Warn,
            &format!("{permanent}; this cannot be undone"),
        );
    }
    let Some(next) = &summary.next else { return };
    if let Some(diagnosis) = non_empty(&summary.diagnosis) {
        doc.marked(Role::Bad, "found    ", Role::Strong, diagnosis);
    }
    doc.marked(
        Role::Bad,
        "next     ",
        Role::Strong,
        &format!("{}:", next.say),
    );
    for command in &next.commands {
        doc.labelled("         ", Role::Strong, command);
    }
    if let Some(place) = &next.place {
        doc.labelled("         ", Role::Dim, place);
    }
}

/// Adds the result of each check; hosts with the same result share a line.
fn checks(doc: &mut Doc, service: &Service) {
    doc.gap();
    let mut listed = Vec::new();
    for check in &service.looks {
        let (description, seen, finding) = (&check.say, &check.seen, check.finding);
        let alike = service.looks.iter().filter(|other| {
            other.say == *description && other.finding == finding && finding != Finding::Unknown
        });
        let hosts: Vec<_> = alike.filter_map(|other| other.host.as_ref()).collect();
        let line = match &check.host {
            None => format!("{description}: {seen}"),
            _ if hosts.len() > 1 && listed.contains(&(description, finding)) => continue,
            _ if finding == Finding::Holds => format!("{}: {description}", model::names(&hosts)),
            _ if hosts.len() > 1 => format!("{}: {description}: failed", model::names(&hosts)),
            Some(host) => format!("{host}: {description}: {seen}"),
        };
        listed.push((description, finding));
        doc.finding("  ", finding, &line);
    }
    doc.gap();
}

/// Adds the last results of the cleanup, for a session that ended early.
fn last_seen(state: &State, doc: &mut Doc) {
    let checked = state.steps.iter().rfind(|step| {
        step.status == DONE
            && state.step_model(&step.id).is_some_and(|(phase, model)| {
                phase.always && model.danger == Danger::Reads && !model.actions.is_empty()
            })
    });
    for report in checked
        .iter()
        .flat_map(|step| &step.rows)
        .filter_map(|row| row.report.as_ref())
    {
        doc.labelled("now      ", Role::Strong, report);
    }
}

/// Adds the directories that stay.
fn directories(remains: &Remains, doc: &mut Doc) {
    match remains.kept_aside.as_slice() {
        [] => {}
        [(host, path)] => doc.fact(
            "kept     ",
            &format!("{path} on {host}, renamed by this session"),
        ),
        several => {
            let hosts: BTreeSet<_> = several.iter().map(|(host, _)| host).collect();
            let hosts = model::names(&Vec::from_iter(hosts));
            doc.fact(
                "kept     ",
                &format!(
                    "{} renamed directories on {hosts}; the report lists them",
                    several.len()
                ),
            );
        }
    }
    // The copies that were made before a start could damage the originals.
    for (path, hosts) in grouped(remains.copied.iter().map(|(host, path)| (path, host))) {
        doc.fact("copied   ", &format!("{path} on {}", model::names(&hosts)));
    }
}

/// Adds what was lost, and whom to tell.
fn losses(
    Status {
        summary, losses, ..
    }: &Status,
    doc: &mut Doc,
) {
    const LOST: &str = "lost     ";
    for (step, loss) in &losses.by_step {
        let (role, text) = match loss {
            StepLoss::Described(description) => (Role::Warn, description.clone()),
            StepLoss::Counted(0) => (Role::Good, format!("nothing ({step})")),
            StepLoss::Counted(count) => (
                Role::Warn,
                format!("{count} ({step}); the report lists them"),
            ),
            StepLoss::Unknown => (
                Role::Warn,
                format!("unknown: \u{201c}{step}\u{201d} was not completed"),
            ),
        };
        doc.labelled(LOST, role, &text);
    }
    if losses.by_step.is_empty() {
        if let Some(step) = &summary.no_way_back {
            doc.labelled(LOST, Role::Warn, &format!("unknown: nobody has checked since \u{201c}{step}\u{201d}; the report has the prediction"));
        } else if summary.outage.is_some() {
            doc.fact(LOST, "no check found a loss");
        }
    }
    for (label, who, suffix) in [
        (
            "gone     ",
            &losses.to_create,
            ": not in the backup; someone has to create it again",
        ),
        (
            "to tell  ",
            &by_owner(&losses.to_tell),
            only_if(!summary.coming.is_empty(), ": these tasks WILL BE KILLED"),
        ),
        (
            "to tell  ",
            &by_owner(&losses.spared),
            ": these tasks will not be killed after all",
        ),
    ] {
        if !who.is_empty() {
            doc.labelled(label, Role::Warn, &format!("{who}{suffix}"));
        }
    }
}

fn still_changed(
    state: &State,
    Status {
        summary, remains, ..
    }: &Status,
    doc: &mut Doc,
) {
    let open = state.still_changed().map(|entry| {
        format!(
            "{}, step {}; to undo it: {}",
            entry.host,
            model::number(state, &entry.step),
            plan::describe(&entry.kind)
        )
    });
    let open: Vec<_> = open.collect();
    let not_undone = state
        .left_as_found()
        .filter_map(|entry| match &entry.status {
            UndoStatus::Left { seen, .. } => Some(format!("{}: {seen}", entry.host)),
            _ => None,
        });
    if problems(
        doc,
        "NOT UNDONE, because someone else put something in its place",
        &not_undone.collect::<Vec<_>>(),
    ) {
        doc.gap();
        if open.is_empty() {
            return;
        }
    }
    if let Some(step) = &remains.left_stopped {
        doc.marked(
            Role::Bad,
            "stopped  ",
            Role::Strong,
            &format!("the services that \u{201c}{step}\u{201d} stopped are still stopped"),
        );
    }
    if !summary.held_down.is_empty() {
        let text = model::names(&summary.held_down)
            + ": the service cannot start until the next session unblocks it; to do that by hand, read the .held file next to its log";
        doc.marked(Role::Bad, "blocked  ", Role::Strong, &text);
    }
    let has_remaining = problems(
        doc,
        "STILL IN PLACE, not undone by Firstlight",
        &remains.stays,
    );
    if problems(doc, "STILL CHANGED on the cluster", &open) {
        doc.gap();
    } else if has_remaining || remains.left_stopped.is_some() {
        doc.labelled("changed  ", Role::Good, "nothing else is left to undo");
    } else {
        doc.labelled("changed  ", Role::Good, "nothing is left to undo");
    }
}

/// Adds a list with its heading, unless it is empty. Returns whether it did.
fn problems(doc: &mut Doc, heading: &str, list: &[String]) -> bool {
    if !list.is_empty() {
        doc.text(Role::Bad, heading);
    }
    for problem in list {
        doc.marked(Role::Bad, "  - ", Role::Plain, problem);
    }
    !list.is_empty()
}
