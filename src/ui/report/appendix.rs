//! The pages after the first: each step with its commands, their results and its checks.

use std::collections::HashMap;

use super::{
    SessionReport,
    entries::{CheckEntry, CommandEntry, ConfirmationEntry, StepTime},
    impact,
    page::{ReportBlock, ReportLine, ReportPage, TimelineItem, Tone, plain, strong},
    sentence::{finding_word, status_word},
};
use crate::drawing::compose::{grouped, non_empty};
use session::Finding;
use text::compose::{only_if, prefixed};
use text::words::duration;

/// Replaces the host name in texts, to find those that are the same on several hosts.
const HOST_PLACEHOLDER: &str = "HOST";

/// Adds the appendix.
pub fn write(report: &SessionReport, page: &mut ReportPage) {
    impact::write(&report.losses.radius, page);
    page.heading("Step by step");
    write_steps(report, page);
    write_blocks(report, page);
    write_not_done(report, page);
    page.heading("The record");
    write_record(report, page);
}

fn write_blocks(report: &SessionReport, page: &mut ReportPage) {
    if !report.blocks.is_empty() {
        page.heading("Blocks that ran in the terminal");
    }
    for run in &report.blocks {
        page.text(plain(format!("{}. Its text:", run.describe())));
        page.push(ReportBlock::Lines(
            run.text.lines().map(str::to_owned).collect(),
        ));
    }
}

fn write_steps(report: &SessionReport, page: &mut ReportPage) {
    let mut commands = by_step(&report.commands, |entry| &entry.step);
    let mut evidence = by_step(&report.evidence, |entry| &entry.step);
    let confirmations = by_step(&report.confirmations, |entry| &entry.step);
    let reached: Vec<_> = report
        .steps
        .iter()
        .filter(|step| step.ready.is_some())
        .collect();
    if reached.is_empty() {
        page.text(plain("No step was started."));
    }
    for steps in reached.chunk_by(|entry, next| entry.shown_phase == next.shown_phase) {
        if let Some(phase) = steps.first().and_then(|step| non_empty(&step.shown_phase)) {
            page.push(ReportBlock::Subheading(phase.to_owned()));
        }
        let entries = steps.iter().map(|step| {
            // If two steps have the same title, the text of both is below the first.
            let title = step.step.as_str();
            let step_commands = commands.remove(title).unwrap_or_default();
            let step_evidence = evidence.remove(title).unwrap_or_default();
            let confirmed = confirmations.get(title).map_or_default(Vec::as_slice);
            step_entry(report, step, &step_commands, &step_evidence, confirmed)
        });
        page.push(ReportBlock::Timeline(entries.collect()));
    }
}

fn by_step<T>(entries: &[T], title: fn(&T) -> &String) -> HashMap<&str, Vec<&T>> {
    let mut groups = HashMap::<_, Vec<_>>::new();
    for entry in entries {
        groups.entry(title(entry).as_str()).or_default().push(entry);
    }
    groups
}

fn step_entry(
    report: &SessionReport,
    step: &StepTime,
    commands: &[&CommandEntry],
    evidence: &[&CheckEntry],
    confirmations: &[&ConfirmationEntry],
) -> TimelineItem {
    let mut lines = Vec::new();
    for rerun in &report.reopened {
        if rerun.step.as_ref() == Some(&step.step) {
            let why = format!(" at {}: {}", report.clock(&rerun.at), rerun.text);
            lines.push(strong("had to run again").plain(why));
        }
    }
    add_commands(report, commands, &mut lines);
    add_checks(evidence, &mut lines);
    let mut below = ReportPage::default();
    below.list(lines);
    for confirmation in confirmations {
        let typed = prefixed(
            ", typing ",
            confirmation
                .typed
                .as_ref()
                .map(|typed| format!("\u{201c}{typed}\u{201d}")),
        );
        let title = format!(
            "confirmed by {} at {}{typed}; the screen showed",
            confirmation.by,
            report.clock(&confirmation.at)
        );
        below.push(ReportBlock::Details(
            title,
            confirmation.shown.lines().map(str::to_owned).collect(),
        ));
    }
    below.details(
        "every command and check, with its output",
        details(report, commands, evidence),
    );
    let when = step.started.as_ref().or(step.ready.as_ref());
    let took = match step
        .own_wait_ms
        .filter(|_| step.is_manual && step.status == "done")
    {
        Some(_) if step.is_unattended => {
            " according to the answers file; no person confirmed this work".to_owned()
        }
        Some(waited) => format!(
            " by hand in {}",
            duration(waited + step.worked_ms.unwrap_or(0))
        ),
        None => prefixed(" in ", step.worked_ms.map(duration)),
    };
    TimelineItem {
        when: when.map_or_default(|at| report.clock(at)),
        tone: match step.status {
            "done" => Tone::Good,
            "failed" | "blocked" | "in doubt" => Tone::Bad,
            "skipped" => Tone::Warn,
            _ => Tone::Plain,
        },
        what: strong(&step.step).plain(format!(": {}{took}", status_word(step.status))),
        details: below,
        is_unfolded: false,
    }
}

/// Adds the commands and their results. Hosts with the same command and result share a line.
fn add_commands(report: &SessionReport, commands: &[&CommandEntry], lines: &mut Vec<ReportLine>) {
    let general = commands.iter().map(|command| {
        (
            without_host(
                &without_attempt(&command.what, &report.session),
                &command.host,
            ),
            *command,
        )
    });
    for (what, group) in grouped(general) {
        let undoes = only_if(group.iter().any(|command| command.undoes), "undo: ");
        lines.push(plain(undoes).code(match group.as_slice() {
            [command] => &command.what,
            _ => &what,
        }));
        let results = group.iter().map(|command| {
            (
                (command.outcome, without_host(&command.said, &command.host)),
                command.host.as_str(),
            )
        });
        for ((outcome, mut message), hosts) in grouped(results) {
            if let [host] = hosts.as_slice() {
                message = message.replace(HOST_PLACEHOLDER, host);
            }
            let word = status_word(outcome);
            let mut line = on_hosts(hosts);
            if outcome != "done" {
                line = line.strong(word).plain(": ");
            }
            lines.push(line.plain(non_empty(&message).unwrap_or(word)));
        }
    }
}

/// Adds the results of the checks. Passed checks take one line each.
fn add_checks(evidence: &[&CheckEntry], lines: &mut Vec<ReportLine>) {
    let needed = evidence.iter().filter(|check| check.not_needed.is_none());
    for (gate, group) in grouped(needed.map(|check| (&check.gate, *check))) {
        let (passed, others): (Vec<_>, Vec<_>) = group
            .into_iter()
            .partition(|check| check.finding == Some(Finding::Holds));
        if let Some(first) = passed.first() {
            let says_more = passed.len() == 1 && first.seen != *gate;
            let seen = only_if(says_more, format!(": {}", first.seen));
            let hosts = passed.iter().map(|check| check.host.as_str()).collect();
            lines.push(
                on_hosts(hosts)
                    .plain("passed: ")
                    .plain(format!("{gate}{seen}")),
            );
        }
        for check in others {
            let result = match check.overridden {
                Some(_) => "overridden",
                None => check.finding.map_or("not checked", finding_word),
            };
            let seen = prefixed(": ", non_empty(&check.seen));
            lines.push(
                on_hosts(vec![&check.host])
                    .strong(result)
                    .plain(format!(": {gate}{seen}")),
            );
        }
    }
}

/// Begins a line with the hosts and a colon; with nothing for the operator's own machine.
fn on_hosts(mut hosts: Vec<&str>) -> ReportLine {
    hosts.sort_unstable();
    hosts.dedup();
    plain(only_if(
        hosts != [runbook::model::LOCAL],
        hosts.join(", ") + ": ",
    ))
}

/// The text with `N` for the numbers of this session's attempts.
fn without_attempt(text: &str, session: &str) -> String {
    let mark = format!("{session}-a");
    let mut parts = text.split(&mark);
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        out.extend([
            &mark,
            "N",
            part.trim_start_matches(|c: char| c.is_ascii_digit()),
        ]);
    }
    out
}

/// The text without the name of its host.
fn without_host(text: &str, host: &str) -> String {
    let mut out = String::new();
    let mut from = 0;
    for (at, _) in text.match_indices(host) {
        let end = at + host.len();
        if !text[..at].ends_with(char::is_alphanumeric)
            && !text[end..].starts_with(char::is_alphanumeric)
        {
            out.extend([&text[from..at], HOST_PLACEHOLDER]);
            from = end;
        }
    }
    out + &text[from..]
}

/// Every command and check with all details.
fn details(
    report: &SessionReport,
    commands: &[&CommandEntry],
    evidence: &[&CheckEntry],
) -> Vec<String> {
    let mut lines = Vec::new();
    for command in commands {
        let took = command.took_ms.map_or("time unknown".to_owned(), duration);
        lines.push(format!(
            "{} {} on {}: {}: {}, {took}",
            report.clock(&command.at),
            command.attempt,
            command.host,
            command.what,
            status_word(command.outcome)
        ));
        lines.extend(
            command
                .guards
                .iter()
                .map(|guard| format!("    checked right before: {guard}")),
        );
        lines.extend(command.details.iter().map(|detail| format!("    {detail}")));
    }
    for check in evidence {
        let since = prefixed("since ", check.at.as_ref().map(|at| report.clock(at) + " "));
        let found = match (&check.not_needed, &check.overridden, check.finding) {
            (Some(why), ..) => format!("not needed: {why}"),
            (_, Some(why), _) => format!("overridden: {why}; found: {}", check.seen),
            (.., Some(finding)) => format!("{}: {}", finding_word(finding), check.seen),
            _ => "not checked".to_owned(),
        };
        lines.push(format!(
            "{since}{}: {}: {found} ({})",
            check.host, check.gate, check.what
        ));
        lines.extend(check.details.iter().map(|detail| format!("    {detail}")));
    }
    lines
        .iter()
        .flat_map(|line| line.lines())
        .map(str::to_owned)
        .collect()
}

/// Adds the steps that did not run, with the reasons.
fn write_not_done(report: &SessionReport, page: &mut ReportPage) {
    if report.not_done.is_empty() {
        return;
    }
    let entries = report
        .not_done
        .iter()
        .map(|entry| ((&entry.step, entry.how, &entry.why), entry.host.as_deref()));
    let lines = grouped(entries)
        .into_iter()
        .map(|((step, how, why), hosts)| {
            let mut hosts: Vec<_> = hosts.into_iter().flatten().collect();
            hosts.sort_unstable();
            let on = prefixed(" on ", non_empty(&hosts.join(", ")));
            // Only the entries of single actions have a host.
            let part = only_if(!hosts.is_empty(), "a part of ");
            strong(how).plain(format!(
                ": {part}{step}{on}{}",
                prefixed(": ", non_empty(why))
            ))
        });
    let mut entry = TimelineItem {
        what: plain("Steps and actions that did not run, with the reasons"),
        ..TimelineItem::default()
    };
    entry.details.list(lines.collect());
    page.heading("Not done");
    page.push(ReportBlock::Timeline(vec![entry]));
}

/// Adds the sources of the report.
fn write_record(report: &SessionReport, page: &mut ReportPage) {
    let runbook = plain(format!("{}, SHA-256 ", report.runbook)).code(&report.runbook_sha256);
    let journal = plain(format!("{} records, head ", report.records)).code(&report.head);
    let mut rows = vec![
        vec![
            plain("Session"),
            ReportLine::default().code(&report.session),
        ],
        vec![plain("Runbook"), runbook],
        vec![plain("Inventory"), plain(&report.inventory)],
        vec![plain("Journal"), journal],
    ];
    for (number, presence) in (1..).zip(&report.presences) {
        let end = match &presence.left {
            Some(why) => &format!("left: {why}"),
            None if number < report.presences.len()
                && report
                    .summary
                    .ended
                    .as_ref()
                    .is_none_or(|end| end.utc_ms > presence.to.utc_ms) =>
            {
                "interrupted"
            }
            None if report.summary.over => "to the end",
            None => "still open, or interrupted",
        };
        let away = only_if(
            presence.away_ms > 0,
            format!(", after {} without a driver", duration(presence.away_ms)),
        );
        let what = format!(
            " on {}, version {}: {} to {}{away}; {end}",
            presence.machine,
            presence.version,
            report.clock(&presence.from),
            report.clock(&presence.to)
        );
        rows.push(vec![
            plain(if report.practice {
                "Login"
            } else {
                "Driven by"
            }),
            strong(&presence.operator).plain(what),
        ]);
    }
    page.push(ReportBlock::Table(vec!["", ""], rows));
    let accepted = report
        .acknowledged
        .iter()
        .flat_map(|remark| remark.text.lines());
    page.details(
        "consequences that were accepted before the first step",
        accepted.map(str::to_owned).collect(),
    );
    let show = format!("firstlight journal show {}", report.session);
    page.text(plain("All times are UTC. The journal (").code(show).plain(
        ") has every event. The output of each action is in output/ATTEMPT.log next to it. The HTML report has more details than \
         the Markdown report.",
    ));
}
