//! The pages after the first: each step with its commands, their results and its checks.

use super::{
    Story,
    entries::{Command, Evidence, StepTime},
    page::{Block, Entry, Line, Page, Tone, plain, strong},
    radius,
    sentence::{finding_word, status_word},
};
use crate::compose::{grouped, non_empty, only_if, prefixed};
use session::Finding;
use text::words::duration;

/// Replaces the host name in texts, to find those that are the same on several hosts.
const HOST: &str = "HOST";

/// Adds the appendix.
pub fn write(story: &Story, page: &mut Page) {
    radius::write(&story.losses.radius, page);
    page.heading("Step by step");
    steps(story, page);
    not_done(story, page);
    page.heading("The record");
    record(story, page);
}

fn steps(story: &Story, page: &mut Page) {
    let mut commands: Vec<_> = story.commands.iter().collect();
    let mut evidence: Vec<_> = story.evidence.iter().collect();
    let reached: Vec<_> = story
        .steps
        .iter()
        .filter(|step| step.ready.is_some())
        .collect();
    if reached.is_empty() {
        page.text(plain("No step was started."));
    }
    for steps in reached.chunk_by(|one, next| one.phase == next.phase) {
        if let Some(phase) = steps.first().and_then(|step| non_empty(&step.phase)) {
            page.push(Block::Subheading(phase.to_owned()));
        }
        let entries = steps.iter().map(|step| {
            // If two steps have the same title, the text of both is below the first.
            let own: Vec<_> = commands
                .extract_if(.., |one| one.step == step.step)
                .collect();
            let seen: Vec<_> = evidence
                .extract_if(.., |one| one.step == step.step)
                .collect();
            one_step(story, step, &own, &seen)
        });
        page.push(Block::Timeline(entries.collect()));
    }
}

fn one_step(
    story: &Story,
    step: &StepTime,
    commands: &[&Command],
    evidence: &[&Evidence],
) -> Entry {
    let mut lines = Vec::new();
    for again in &story.reopened {
        if again.step.as_ref() == Some(&step.step) {
            let why = format!(" at {}: {}", story.clock(&again.at), again.text);
            lines.push(strong("had to run again").plain(why));
        }
    }
    add_commands(story, commands, &mut lines);
    add_checks(evidence, &mut lines);
    let mut below = Page::default();
    below.list(lines);
    for one in story
        .confirmations
        .iter()
        .filter(|one| one.step == step.step)
    {
        let typed = prefixed(
            ", typing ",
            one.typed
                .as_ref()
                .map(|typed| format!("\u{201c}{typed}\u{201d}")),
        );
        let title = format!(
            "confirmed by {} at {}{typed}; the screen showed",
            one.by,
            story.clock(&one.at)
        );
        below.push(Block::More(
            title,
            one.shown.lines().map(str::to_owned).collect(),
        ));
    }
    below.more(
        "every command and check, with its output",
        details(story, commands, evidence),
    );
    let when = step.started.as_ref().or(step.ready.as_ref());
    let took = prefixed(" in ", step.worked_ms.map(duration));
    Entry {
        when: when.map(|at| story.clock(at)).unwrap_or_default(),
        tone: match step.status {
            "done" => Tone::Good,
            "failed" | "blocked" | "in doubt" => Tone::Bad,
            "skipped" => Tone::Warn,
            _ => Tone::Plain,
        },
        what: strong(&step.step).plain(format!(": {}{took}", status_word(step.status))),
        below,
        open: false,
    }
}

/// Adds the commands and their results. Hosts with the same command and result share a line.
fn add_commands(story: &Story, commands: &[&Command], lines: &mut Vec<Line>) {
    let general = commands.iter().map(|one| {
        (
            without_host(&without_attempt(&one.what, &story.session), &one.host),
            *one,
        )
    });
    for (what, all) in grouped(general) {
        let undoes = only_if(all.iter().any(|one| one.undoes), "undo: ");
        lines.push(plain(undoes).code(match all.as_slice() {
            [one] => &one.what,
            _ => &what,
        }));
        let results = all.iter().map(|one| {
            (
                (one.outcome, without_host(&one.said, &one.host)),
                one.host.as_str(),
            )
        });
        for ((outcome, mut said), hosts) in grouped(results) {
            if let [host] = hosts.as_slice() {
                said = said.replace(HOST, host);
            }
            let word = status_word(outcome);
            let mut line = on_hosts(hosts);
            if outcome != "done" {
                line = line.strong(word).plain(": ");
            }
            lines.push(line.plain(non_empty(&said).unwrap_or(word)));
        }
    }
}

/// Adds the results of the checks. Passed checks take one line each.
fn add_checks(evidence: &[&Evidence], lines: &mut Vec<Line>) {
    let needed = evidence.iter().filter(|one| one.not_needed.is_none());
    for (say, all) in grouped(needed.map(|one| (&one.gate, *one))) {
        let (passed, others): (Vec<_>, Vec<_>) = all
            .into_iter()
            .partition(|one| one.finding == Some(Finding::Holds));
        if let Some(first) = passed.first() {
            let seen = only_if(passed.len() == 1, format!(": {}", first.seen));
            let hosts = passed.iter().map(|one| one.host.as_str()).collect();
            lines.push(
                on_hosts(hosts)
                    .plain("passed: ")
                    .plain(format!("{say}{seen}")),
            );
        }
        for one in others {
            let found = match one.overridden {
                Some(_) => "overridden",
                None => one.finding.map_or("not checked", finding_word),
            };
            let seen = prefixed(": ", non_empty(&one.seen));
            lines.push(
                on_hosts(vec![&one.host])
                    .strong(found)
                    .plain(format!(": {say}{seen}")),
            );
        }
    }
}

/// Begins a line with the hosts and a colon; with nothing for the operator's own machine.
fn on_hosts(mut hosts: Vec<&str>) -> Line {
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
            out.extend([&text[from..at], HOST]);
            from = end;
        }
    }
    out + &text[from..]
}

/// Every command and check with all details.
fn details(story: &Story, commands: &[&Command], evidence: &[&Evidence]) -> Vec<String> {
    let mut lines = Vec::new();
    for one in commands {
        let took = one.took_ms.map_or("time unknown".to_owned(), duration);
        lines.push(format!(
            "{} {} on {}: {}: {}, {took}",
            story.clock(&one.at),
            one.attempt,
            one.host,
            one.what,
            status_word(one.outcome)
        ));
        lines.extend(
            one.guards
                .iter()
                .map(|guard| format!("    checked right before: {guard}")),
        );
        lines.extend(one.details.iter().map(|detail| format!("    {detail}")));
    }
    for one in evidence {
        let since = prefixed("since ", one.at.as_ref().map(|at| story.clock(at) + " "));
        let found = match (&one.not_needed, &one.overridden, one.finding) {
            (Some(why), ..) => format!("not needed: {why}"),
            (_, Some(why), _) => format!("overridden: {why}; found: {}", one.seen),
            (.., Some(finding)) => format!("{}: {}", finding_word(finding), one.seen),
            _ => "not checked".to_owned(),
        };
        lines.push(format!(
            "{since}{}: {}: {found} ({})",
            one.host, one.gate, one.what
        ));
        lines.extend(one.details.iter().map(|detail| format!("    {detail}")));
    }
    lines
}

/// Adds the steps that did not run, with the reasons.
fn not_done(story: &Story, page: &mut Page) {
    if story.not_done.is_empty() {
        return;
    }
    let all = story
        .not_done
        .iter()
        .map(|one| ((&one.step, one.how, &one.why), one.host.as_deref()));
    let lines = grouped(all).into_iter().map(|((step, how, why), hosts)| {
        let mut hosts: Vec<_> = hosts.into_iter().flatten().collect();
        hosts.sort_unstable();
        let on = prefixed(" on ", non_empty(&hosts.join(", ")));
        strong(how).plain(format!(": {step}{on}{}", prefixed(": ", non_empty(why))))
    });
    let mut entry = Entry {
        what: plain("Steps and actions that did not run, with the reasons"),
        ..Entry::default()
    };
    entry.below.list(lines.collect());
    page.heading("Not done");
    page.push(Block::Timeline(vec![entry]));
}

/// Adds the sources of the report.
fn record(story: &Story, page: &mut Page) {
    let runbook = plain(format!("{}, SHA-256 ", story.runbook)).code(&story.runbook_sha256);
    let journal = plain(format!("{} records, head ", story.records)).code(&story.head);
    let mut rows = vec![
        vec![plain("Session"), Line::default().code(&story.session)],
        vec![plain("Runbook"), runbook],
        vec![plain("Inventory"), plain(&story.inventory)],
        vec![plain("Journal"), journal],
    ];
    for one in &story.presences {
        let end = match &one.left {
            Some(why) => &format!("left: {why}"),
            None if story.summary.over => "to the end",
            None => "ended without leaving",
        };
        let away = only_if(
            one.away_ms > 0,
            format!(", after {} without a driver", duration(one.away_ms)),
        );
        let what = format!(
            " on {}, version {}: {} to {}{away}; {end}",
            one.machine,
            one.version,
            story.clock(&one.from),
            story.clock(&one.to)
        );
        rows.push(vec![plain("Driven by"), strong(&one.operator).plain(what)]);
    }
    page.push(Block::Table(vec!["", ""], rows));
    let accepted = story.acknowledged.iter().flat_map(|one| one.text.lines());
    page.more(
        "consequences that were accepted before the first step",
        accepted.map(str::to_owned).collect(),
    );
    let show = format!("firstlight journal show {}", story.session);
    page.text(plain("All times are UTC. The journal (").code(show).plain(
        ") has every event. The output of each action is in output/ATTEMPT.log next to it. The HTML report has more details than \
         the Markdown report.",
    ));
}
