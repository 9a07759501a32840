//! The last page: the state of the cluster, the loss, and who has to do what. The pane has the rest.

use crate::{
    content::model,
    drawing::{
        compose::{grouped, max_chars},
        doc::Doc,
        theme::TextRole,
    },
    report::{
        findings::{OutcomeFinding, Subject},
        leftovers::Leftovers,
        status::{ClusterStatus, SessionSummary, StatusReport},
    },
};
use session::{Availability, ClusterHealth, Finding};
use text::compose::{JoinExt, only_if};
use text::words::{capitalized, duration, time_of_day};

pub fn write_page(account: &StatusReport, doc: &mut Doc) {
    let summary = &account.summary;
    if let Some(service) = &summary.service {
        write_headline(doc, service, account);
    }
    // Such a host may already act in the cluster.
    write_repairs(account, doc, true);
    // The findings say in fewer words what was restored.
    let ending = if is_told_by_findings(summary) {
        "Completed".to_owned()
    } else {
        capitalized(&summary.ending)
    };
    doc.text(
        TextRole::Plain,
        &format!("The session is over. {}.", ending.trim_end_matches('.')),
    );
    let shown = summary.findings.iter();
    let shown = shown.filter(|one| !one.headline.is_empty());
    // A text has no key that shows a repair, so it has the whole repair below.
    let shown = shown.filter(|one| !(doc.is_text && one.subject == Subject::ToRepair));
    let (work, facts): (Vec<_>, Vec<_>) = shown.partition(|one| one.subject.is_work());
    doc.gap();
    write_facts(&facts, doc);
    if !work.is_empty() {
        doc.gap();
        doc.text(TextRole::Strong, "To do");
    }
    for one in work {
        doc.task("- ", &one.headline);
    }
    if doc.is_text {
        doc.gap();
        write_repairs(account, doc, false);
        doc.trim_end();
    }
}

fn is_told_by_findings(summary: &SessionSummary) -> bool {
    let mut findings = summary.findings.iter();
    summary.is_completed() && findings.any(|one| one.subject == Subject::Restored)
}

/// Adds rows whose texts begin in one column. A label is not repeated.
fn write_facts(facts: &[&OutcomeFinding], doc: &mut Doc) {
    let labels: Vec<String> = facts
        .iter()
        .map(|one| match one.subject {
            Subject::Besides => capitalized(Subject::Lost.label()),
            other => capitalized(other.label()),
        })
        .collect();
    let widest = max_chars(labels.iter());
    let mut previous = "";
    for (one, label) in facts.iter().zip(&labels) {
        let role = match one.subject {
            Subject::Overridden | Subject::Stays | Subject::Skipped => TextRole::Warn,
            _ => TextRole::Plain,
        };
        let shown = only_if(label != previous, label.as_str());
        doc.labelled(&format!("{shown:<widest$}  "), role, one.headline.trim());
        previous = label;
    }
}

/// Adds the work on the excluded hosts that answer again, or on those that do not.
fn write_repairs(account: &StatusReport, doc: &mut Doc, have_returned: bool) {
    let hosts = account.remains.to_repair();
    for out in hosts.filter(|out| out.returned.is_some() == have_returned) {
        let then = only_if(!doc.is_text, ", then press x");
        let lead = match &out.returned {
            Some(back) => format!("{back}. Do this now{then}:"),
            None => format!(
                "{} (excluded: {}), do this{then}:",
                capitalized(&out.when),
                out.reason
            ),
        };
        doc.text(TextRole::Bad, &lead);
        if account.course.is_practice {
            doc.text(TextRole::Dim, "  In a practice, it is enough to read this.");
        }
        for (number, todo) in (1..).zip(&out.todo) {
            doc.task(&format!("  {number} "), todo);
        }
        if doc.is_text {
            doc.task("  ", &format!("Then record it:\n{}", out.settle_command));
        }
        doc.gap();
    }
}

/// Adds what the page leaves to the pane.
pub fn write_details(account: &StatusReport, report_path: Option<&str>, doc: &mut Doc) {
    let summary = &account.summary;
    if !doc.is_text {
        write_repairs(account, doc, false);
    }
    doc.optional_fact("report   ", report_path.unwrap_or_default());
    if let Some(cause) = summary.cause.as_ref().filter(|_| summary.next.is_none()) {
        doc.fact("before   ", cause);
    }
    if is_told_by_findings(summary) {
        doc.fact("outcome  ", &summary.ending);
    }
    write_durations(summary, doc);
    write_what_is_undone(&account.remains, doc);
    write_directories(&account.remains, doc);
    if let Some(service) = summary.service.as_ref().filter(|service| !service.is_up()) {
        write_checks(doc, &service.checks);
    }
    for note in &account.course.notes {
        doc.fact("note     ", note);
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
    let headline = status.summary.uptime.as_deref().unwrap_or_default();
    doc.marked(
        role,
        &format!("{mark} "),
        role,
        headline.trim_end_matches('.'),
    );
    // Each check would only say that the service is stopped.
    let is_stopped = status.remains.left_stopped.is_some() || !status.summary.held_down.is_empty();
    if checks.availability == Availability::Down && is_stopped {
        return;
    }
    // One line is enough if all checks passed.
    let findings = if service.is_up() {
        service.cluster_findings().joined("; ")
    } else {
        checks.reasons()
    };
    // These checks are not repeated, and the leader may change at any time.
    if !findings.is_empty() {
        let at = time_of_day(checks.checked_at.utc_ms);
        doc.fact("  ", &format!("at {at}: {findings}"));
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

/// Adds the directories that stay.
fn write_directories(remains: &Leftovers, doc: &mut Doc) {
    if let Some(place) = remains.describe_kept() {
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

fn write_what_is_undone(remains: &Leftovers, doc: &mut Doc) {
    if remains.open().next().is_some() || remains.not_undone().next().is_some() {
        return;
    }
    if remains.has_followed_text {
        doc.fact(
            "changed  ",
            "what you did by hand stays; Firstlight has nothing to undo",
        );
    } else if !remains.stays.is_empty()
        || remains.left_stopped.is_some()
        || remains.to_repair().next().is_some()
    {
        doc.labelled("changed  ", TextRole::Good, "nothing else is left to undo");
    } else {
        doc.labelled("changed  ", TextRole::Good, "nothing is left to undo");
    }
}
