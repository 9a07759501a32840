//! The first page of the report, for the post-mortem: whether the cluster is up, who decided what, what was lost and
//! whom to tell, what is still changed, and what nobody has checked.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::{
    SessionReport, appendix, drill,
    entries::{DecisionEntry, DoubtEntry},
    findings::Subject,
    impact,
    leftovers::{ChangeEntry, Leftovers},
    page::{ReportBlock, ReportLine, ReportPage, TimelineItem, Tone, plain, strong},
    sentence::finding_word,
};
use crate::drawing::compose::{grouped, non_empty, unique};
use runbook::{Mode, kind::loss::Topic};
use session::{Availability, Finding};
use text::compose::{JoinExt, only_if, prefixed};
use text::instruction::Part;
use text::shell::shell_quote;
use text::words::{capitalized, clock_difference_ms, duration, utc_time};

/// Most entries of one loss that are listed; the JSON report has all of them.
const LOST_MAX: usize = 200;
/// Longest entry, in characters.
const ENTRY_CHARS_MAX: usize = 400;
/// Most failed or missing checks that are listed.
const OPEN_CHECKS_MAX: usize = 12;

/// The whole report, with its title.
pub fn build_page(report: &SessionReport) -> (String, ReportPage) {
    let (mode, meaning) = match (report.practice, report.mode) {
        (true, Mode::Recovery) => ("PRACTICE", " A practice cluster on the operator's machine."),
        (true, Mode::Training) => (
            "PRACTICE, TRAINING",
            " A training exercise on a practice cluster.",
        ),
        (false, Mode::Training) => (
            "TRAINING",
            " A training exercise on a healthy cluster. The cluster is real.",
        ),
        (false, Mode::Recovery) => ("RECOVERY", ""),
    };
    let mut page = ReportPage::default();
    if !meaning.is_empty() {
        page.notice(Tone::Plain, strong(format!("{mode}.")).plain(meaning));
    }
    if let Some(next) = &report.summary.continued_in {
        let text = strong("Another session has continued this work.")
            .plain(" This report has the state before it. See ");
        page.notice(Tone::Warn, text.code(format!("firstlight report {next}")));
    }
    write_outcome(report, &mut page);
    if let Some(drill) = &report.drill {
        drill::write(drill, &report.session, &mut page.blocks);
    }
    page.heading("Decisions");
    page.push(ReportBlock::Timeline(decision_entries(report)));
    if report.losses.is_reported || !report.lost.is_empty() {
        page.heading("Lost, and whom to tell");
        write_losses(report, &mut page);
    }
    if let Some(amended) = &report.losses.amended {
        page.heading("Added to the backup");
        if let Some(names) = non_empty(&report.losses.to_deploy()) {
            page.notice(
                Tone::Warn,
                strong("Deploy these again:").plain(format!(
                    " {names}. They were adopted, perhaps with an outdated configuration."
                )),
            );
        }
        page.list(amended.changes.iter().map(plain).collect());
        if let Some(correction) = &amended.correction {
            page.heading("If the mistake began earlier");
            page.notice(
                Tone::Warn,
                strong("All later changes are then lost,").plain(" also those since this restore."),
            );
            page.text(plain(&correction.how));
            let cluster = shell_quote(&report.inventory);
            let commands = correction
                .commands
                .iter()
                .map(|command| format!("{command} --cluster {cluster}"));
            page.push(ReportBlock::Lines(commands.collect()));
            page.list(correction.earlier.iter().map(plain).collect());
        }
    }
    page.heading("Still changed");
    write_remaining_changes(report, &mut page);
    page.list(directory_lines(&report.remains));
    page.heading("Overridden, skipped, unknown");
    write_exceptions(report, &mut page);
    appendix::write(report, &mut page);
    (
        format!("{mode}: {} ({})", report.title, report.cluster),
        page,
    )
}

/// Adds whether the cluster is up, how the session ended, how long it took and who drove it.
fn write_outcome(report: &SessionReport, page: &mut ReportPage) {
    let summary = &report.summary;
    if let Some(service) = summary.final_service() {
        let tone = match service.checks.availability {
            Availability::Up => Tone::Good,
            Availability::Down => Tone::Bad,
            Availability::Degraded | Availability::Unknown => Tone::Warn,
        };
        let seen = only_if(
            !service.seen.is_empty(),
            format!(" {}.", service.seen.join("; ")),
        );
        page.notice(
            tone,
            strong(summary.uptime.clone().unwrap_or_default()).plain(seen),
        );
    } else if let Some(uptime) = &summary.uptime {
        page.text(strong(uptime));
    }
    if summary.over {
        page.text(
            strong("The session is over.").plain(format!(" {}.", capitalized(&summary.ending))),
        );
        if let Some(next) = &summary.next {
            page.text(strong("Next:").plain(format!(" {}", next.advice)));
            page.push(ReportBlock::Lines(next.commands.clone()));
        }
    } else {
        page.notice(
            Tone::Warn,
            strong("The session is not over").plain(format!(": {}.", summary.outcome)),
        );
    }
    let sentence = |label: &str, text: &str| {
        strong(format!("{}:", capitalized(label)))
            .plain(format!(" {}.", text.trim_end_matches('.')))
    };
    if let Some(cause) = &summary.cause {
        page.text(sentence("found", cause));
    }
    for one in summary
        .findings
        .iter()
        .filter(|one| !one.details.is_empty())
    {
        let line = sentence(one.subject.label(), &one.details);
        match one.subject {
            Subject::ToDo | Subject::Watch => page.notice(Tone::Warn, line),
            // The section about the losses has the owners.
            other if other.is_work() => {}
            // These have sections of their own.
            other if other.is_leftover() => {}
            _ => page.text(line),
        }
    }
    if let Some((service, from, to)) = &summary.outage {
        let until = to.as_ref().unwrap_or(&report.last);
        let lasted = duration(clock_difference_ms(from.utc_ms, until.utc_ms));
        let (from, until) = (report.clock(from), report.clock(until));
        page.text(strong("Stopped by this session:").plain(match to {
            Some(_) if summary.service.is_none() => format!(" {service}, from {from}. It was started again by {until}, after {lasted}."),
            Some(_) => format!(" {service}, from {from}. The checks saw it serve again by {until}, after {lasted}."),
            None if summary.over => format!(" {service}, since {from}. No check had seen it serve again when the session ended, {lasted} later."),
            None if summary.keeps_down() => format!(" {service}, since {from} ({lasted} so far). The cluster is still DOWN."),
            None => format!(" {service}, from {from}. The final checks have not ended yet."),
        }));
    }
    let waited: u64 = report
        .steps
        .iter()
        .filter_map(|step| step.own_wait_ms)
        .sum();
    let drivers = report.presences.iter().map(|presence| {
        format!(
            "{}{} on {}",
            only_if(report.practice, "the login "),
            presence.operator,
            presence.machine
        )
    });
    let people = report.drill.iter().flat_map(|drill| drill.people.clone());
    let has_people = people.clone().next().is_some();
    let drivers = people.chain(drivers.filter(|_| !has_people));
    let last = summary.ended.as_ref().unwrap_or(&report.last);
    page.text(plain(format!(
        "{} to {}: {}{}{}. Driven by {}.",
        utc_time(report.began.utc_ms),
        report.clock(last),
        duration(clock_difference_ms(report.began.utc_ms, last.utc_ms)),
        only_if(!summary.over, " so far"),
        // It lacks the time on problem pages. A debrief has its own, more exact times.
        only_if(
            report.drill.is_none(),
            format!(
                ", at least {} of it waiting for decisions",
                duration(waited.min(report.took_ms))
            )
        ),
        unique(drivers).joined(", then ")
    )));
}

fn decision_entries(report: &SessionReport) -> Vec<TimelineItem> {
    let mut entries: Vec<_> = report
        .decisions
        .iter()
        .map(|decided| decision_entry(report, decided))
        .collect();
    if let Some(ended) = &report.summary.ended {
        let index = report
            .decisions
            .partition_point(|decided| decided.at.utc_ms <= ended.utc_ms);
        entries.insert(
            index,
            TimelineItem {
                when: report.clock(ended),
                what: strong("The session ended"),
                ..TimelineItem::default()
            },
        );
    }
    entries
}

fn decision_entry(report: &SessionReport, decision: &DecisionEntry) -> TimelineItem {
    let answers = only_if(
        !decision.answers.is_empty(),
        format!(": {}", decision.answers.join("; ")),
    );
    let mut what = strong(&decision.what).plain(answers);
    let mut tone = Tone::Plain;
    if let Some(typed) = &decision.typed {
        what = what.plain(", typing ").code(typed);
        tone = Tone::Warn;
    }
    let mut lines = Vec::new();
    for fact in &decision.on {
        let colon = only_if(!fact.about.is_empty(), ": ");
        lines.push(plain(format!("{}{colon}{}", fact.about, fact.seen)));
    }
    if let Some(at) = &decision.done_at {
        let excluded = report
            .remains
            .left_out
            .iter()
            .filter(|out| out.at.utc_ms < at.utc_ms)
            .map(|out| &out.host)
            .joined(", ");
        let steps = format!(
            "{}: {}",
            prefixed(", without ", non_empty(&excluded)),
            decision.done.join("; ")
                + only_if(decision.had_nothing_to_do, " (there was nothing to undo)")
        );
        lines.push(strong(format!("done by {}", report.clock(at))).plain(steps));
    } else if decision.typed.is_some() && !decision.only_asked {
        lines.push(strong("not completed"));
    }
    let mut below = ReportPage::default();
    below.list(lines);
    TimelineItem {
        when: format!("{} {}", report.clock(&decision.at), decision.by),
        tone,
        what: what.plain(prefixed(": ", decision.because.as_ref())),
        details: below,
        is_unfolded: true,
    }
}

/// Adds what was lost. Without a check, this is the prediction, with a note that nobody has checked.
fn write_losses(report: &SessionReport, page: &mut ReportPage) {
    if let Some(possible) = &report.losses.possible {
        page.notice(Tone::Warn, strong(format!("{possible}.")));
    }
    let reported_step = impact::write_lost(report, page);
    for loss in report
        .lost
        .iter()
        .filter(|loss| reported_step != Some(&loss.step))
    {
        let what = strong(&loss.kind).plain(format!(" ({}, {})", loss.step, loss.host));
        let Value::Array(list) = &loss.what else {
            page.text(with_value(what.plain(": "), &loss.what));
            continue;
        };
        page.text(what.plain(format!(": {}", list.len())));
        let mut lines: Vec<_> = list
            .iter()
            .take(LOST_MAX)
            .map(|value| with_value(ReportLine::default(), value))
            .collect();
        if list.len() > LOST_MAX {
            lines.push(plain(format!("and {} more", list.len() - LOST_MAX)));
        }
        page.list(lines);
    }
    if report.lost.is_empty()
        && reported_step.is_none()
        && report.losses.so_far_jobs.is_none()
        && report.losses.possible.is_none()
    {
        let spared = report
            .losses
            .predicted()
            .map(|impact| impact.loss.say(Topic::NotCommitted) + " ");
        page.text(plain(format!(
            "{}No step reported a loss{}.{}",
            spared.unwrap_or_default(),
            only_if(!report.summary.over, " so far"),
            only_if(
                report
                    .summary
                    .final_service()
                    .is_some_and(|service| service.checks.availability == Availability::Down),
                " The cluster is not recovered, so the loss by the failure itself is unknown."
            )
        )));
    }
}

fn with_value(line: ReportLine, value: &Value) -> ReportLine {
    let text = value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned);
    let clipped: String = text.chars().take(ENTRY_CHARS_MAX).collect();
    let more = only_if(clipped.len() < text.len(), " and more");
    line.code(clipped).plain(more)
}

/// Adds what the next person has to know: changes that are still in place, and repairs that are still to do.
fn write_remaining_changes(report: &SessionReport, page: &mut ReportPage) {
    let SessionReport {
        summary, remains, ..
    } = report;
    let before = page.blocks.len();
    let resume = format!("firstlight resume {}", report.session);
    if let Some(title) = &remains.left_stopped {
        let until = if summary.over || summary.abandoned.is_some() {
            ". They stay stopped until someone starts them."
        } else {
            ". They stay stopped until the session continues. If you start them by hand, do it last, after everything that is \
             listed here, and only with the data that they had before."
        };
        page.notice(
            Tone::Bad,
            plain("These services are still stopped, by the step ")
                .strong(title)
                .plain(until),
        );
    }
    if !remains.stays.is_empty() {
        page.notice(
            Tone::Bad,
            strong("Still in place").plain(", and not undone by Firstlight:"),
        );
        page.list(remains.stays.iter().map(plain).collect());
    }
    if let Some(step) = &summary.undecided {
        let what = strong(format!("It is UNKNOWN whether {step} has happened"));
        let why = ": it was started, and has no result. Undo nothing by hand before this is known: that could destroy its \
                   result. ";
        page.notice(
            Tone::Bad,
            what.plain(why).code(&resume).plain(" checks it."),
        );
    }
    for text in summary.describe_blocks() {
        page.notice(Tone::Bad, plain(text + "."));
    }
    let open = remains.changed.iter().rev().filter(|entry| entry.open);
    let to_undo: Vec<_> = open
        .map(|entry| {
            let why = only_if(
                entry.status != ChangeEntry::STILL_CHANGED,
                format!(": {}", entry.status),
            );
            plain(format!("on {}: ", entry.host))
                .code(&entry.by_hand)
                .plain(format!(" ({}){why}", entry.step))
        })
        .collect();
    if !to_undo.is_empty() {
        let what = strong(
            if remains
                .changed
                .iter()
                .any(|entry| entry.open && !entry.is_partial)
            {
                "Something is still changed on the cluster."
            } else {
                "An unfinished step may have left something on the cluster."
            },
        );
        let what = if summary.over {
            what.plain(" To undo it, in this order:")
        } else {
            let by_hand = " continues the session, which finishes or undoes it. Only if nobody can resume it, undo it by hand, in this order:";
            what.plain(" ").code(resume).plain(by_hand)
        };
        page.notice(Tone::Bad, what);
        if remains
            .changed
            .iter()
            .any(|entry| entry.open && entry.moves_back)
        {
            page.text(strong(
                "Before you move a directory, stop the service that uses it on every host.",
            ));
        }
        page.push(ReportBlock::Ordered(to_undo));
    }
    for excluded in &remains.left_out {
        let when = strong(text::words::capitalized(&excluded.when))
            .plain(format!(" (excluded: {})", excluded.reason));
        if let Some(how) = &excluded.seen_to {
            page.text(plain(format!(
                "{} was excluded, and repaired: {how}",
                excluded.host
            )));
        } else if excluded.todo.is_empty() && excluded.missed.is_empty() {
            page.text(
                when.plain(": it has missed no lasting change. The runbook names no work for it."),
            );
        } else if excluded.todo.is_empty() {
            page.notice(Tone::Bad, when.plain(": the runbook does not say what it needs. Before it joins the others, check the changes that it has missed:"));
            page.push(ReportBlock::Ordered(
                excluded
                    .missed
                    .iter()
                    .map(|title| task_line(title))
                    .collect(),
            ));
        } else {
            page.notice(Tone::Bad, when.plain(", do this, in this order:"));
            page.push(ReportBlock::Ordered(
                excluded.todo.iter().map(|task| task_line(task)).collect(),
            ));
        }
    }
    // Only the person who did work by hand knows how to undo it.
    let by_hand = report.by_hand.iter().map(|remark| {
        (
            (remark.step.as_deref(), &remark.text),
            remark.host.as_deref().unwrap_or_default(),
        )
    });
    for ((step, why), hosts) in grouped(by_hand) {
        let more = format!(
            " on {} ({why}). Firstlight does not know what that changed.",
            hosts.join(", ")
        );
        page.text(strong(prefixed("Done by hand: ", step)).plain(more));
    }
    if page.blocks.len() == before {
        page.text(plain("Nothing is left to undo."));
    }
}

fn task_line(task: &str) -> ReportLine {
    let parts = text::instruction::parts(task).enumerate();
    parts.fold(ReportLine::default(), |line, (index, part)| match part {
        Part::Prose(text) => line.plain(only_if(index > 0, " ").to_owned() + text),
        Part::Command(command) => line.plain(" ").code(command),
    })
}

/// The directories that the session renamed or copied and keeps, or who has removed them since.
fn directory_lines(remains: &Leftovers) -> Vec<ReportLine> {
    let mut kept = remains.kept_aside.clone();
    kept.sort();
    let mut lines = Vec::new();
    for (what, paths) in [
        ("Renamed and kept: ", &kept),
        ("Copied before the start: ", &remains.copied),
        ("Saved from deletion: ", &remains.saved),
    ] {
        for (host, path) in paths {
            lines.push(plain(what).code(path).plain(format!(" on {host}")));
        }
    }
    // The path of a deleted directory is of no use to readers.
    let mut gone: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for (host, _, how) in &remains.gone_aside {
        gone.entry(how).or_default().insert(host);
    }
    for (how, hosts) in gone {
        lines.push(plain(format!(
            "Renamed on {}, and gone since: {how}.",
            hosts.iter().joined(", ")
        )));
    }
    lines
}

/// Adds checks that were overridden or not done, and steps that did not run as written.
fn write_exceptions(report: &SessionReport, page: &mut ReportPage) {
    let mut lines = Vec::new();
    for excluded in &report.remains.left_out {
        let what = format!(
            ": {}, since {}: the later steps ran without it",
            excluded.host,
            report.clock(&excluded.at)
        );
        lines.push(strong("excluded").plain(what));
    }
    lines.extend(
        report
            .summary
            .uncounted
            .iter()
            .map(|why| strong("at the start").plain(format!(": {why}"))),
    );
    if let Some(why) = &report.missing_lock {
        lines.push(strong("no lock").plain(format!(
            ": another session could have run at the same time ({why})"
        )));
    }
    for overridden in &report.overrides {
        let what = format!(
            ": {}, {} on {}: {}",
            overridden.gate, overridden.step, overridden.host, overridden.reason
        );
        lines.push(
            strong(format!(
                "{}overridden",
                only_if(overridden.failed, "FAILED and ")
            ))
            .plain(what)
            .plain(format!(" (found: {})", overridden.seen)),
        );
    }
    for skipped in report
        .not_done
        .iter()
        .filter(|skipped| skipped.how == "skipped")
    {
        lines.push(strong(skipped.how).plain(format!(": {}: {}", skipped.step, skipped.why)));
    }
    lines.extend(report.doubts.iter().map(|doubt| doubt_line(report, doubt)));
    let unknown_blocks = report.blocks.iter().filter(|run| run.is_unknown());
    lines.extend(unknown_blocks.map(|run| plain(run.describe())));
    for drift in report.drift.iter().filter(|drift| drift.open) {
        let what = format!(
            ": {}, {} on {}: {}: {}",
            drift.gate,
            drift.step,
            drift.host,
            finding_word(drift.finding),
            drift.seen
        );
        lines.push(strong("changed since").plain(what));
    }
    // Hosts with the same result share a line, with the details of the first one.
    let open = report.evidence.iter().filter(|check| {
        check.not_needed.is_none()
            && check.overridden.is_none()
            && check.finding != Some(Finding::Holds)
    });
    let groups = grouped(open.map(|check| ((&check.gate, &check.step, check.finding), check)));
    for ((gate, step, finding), alike) in groups.iter().take(OPEN_CHECKS_MAX) {
        let Some(first) = alike.first() else { continue };
        let hosts = alike.iter().map(|check| &check.host).joined(", ");
        let host = only_if(alike.len() > 1, format!("{}: ", first.host));
        let seen = prefixed(&format!(": {host}"), non_empty(&first.seen));
        lines.push(
            strong(finding.map_or("not checked", finding_word))
                .plain(format!(": “{gate}” on {hosts}, in “{step}”{seen}")),
        );
    }
    if groups.len() > OPEN_CHECKS_MAX {
        lines.push(plain(format!(
            "and {} more, below",
            groups.len() - OPEN_CHECKS_MAX
        )));
    }
    let unreached = report
        .not_done
        .iter()
        .filter(|step| step.how == "not reached")
        .count();
    if unreached > 0 {
        lines.push(strong("not reached").plain(format!(
            ": {}",
            text::words::count(unreached as u64, "step")
        )));
    }
    if lines.is_empty() {
        page.text(plain(if report.by_hand.is_empty() {
            "Nobody overrode a check or skipped a step."
        } else {
            "Every check passed. Firstlight did not see the steps that were done by hand."
        }));
    }
    page.list(lines);
}

fn doubt_line(report: &SessionReport, doubt: &DoubtEntry) -> ReportLine {
    let what = format!(
        ": {} on {} ({}): {}",
        doubt.what, doubt.host, doubt.step, doubt.why
    );
    let line = strong("unknown result").plain(what);
    let Some(settled) = &doubt.settled else {
        return line.plain("; ").strong("still unknown");
    };
    let how = match settled.happened {
        Some(true) => "it had happened",
        Some(false) => "that try counts as not done",
        None => "it was done by hand",
    };
    let is_completed = settled.happened == Some(false)
        && report
            .remains
            .left_out
            .iter()
            .all(|out| out.host.as_str() != doubt.host)
        && report
            .steps
            .iter()
            .any(|step| step.step == doubt.step && step.is_done);
    line.plain(format!(
        "; {how}: {}{}",
        settled.how,
        only_if(is_completed, ". The step was completed later")
    ))
}
