//! The status of a session in about ten lines, for the incident channel or for the next person who drives it.
//!
//! Each line answers one question: what was found, what was done, what is running, what is unknown, what is decided
//! next, what is at risk, how to take over.

use std::collections::BTreeMap;

use super::{
    decisions::choice_label,
    findings::OutcomeFinding,
    status::{SessionSummary, StatusReport, diagnosis},
    unknowns::list_unknowns,
};
use crate::content::model::{self, DONE, duration_in_seconds, steps};
use runbook::output::Output as _;
use runbook::{
    Mode,
    inventory::Reach,
    kind::{ReportRole, loss::Topic},
    model::{Confirm, Danger, Step, StepId},
};
use session::shared_outputs::EntryName;
use session::{
    EndReason, Finding, OutageStatus, RecordedAnswer, RenderContext, SessionLifecycle, State,
    StepRow, StepStatus, UndoStatus, block_reasons,
};
use text::compose::{JoinExt, only_if, prefixed};
use text::{clean, units::Stamp};

/// Most decisions and steps that are listed, the newest last.
const RECENT_MAX: usize = 4;
/// Most blocks and unknown facts that are listed.
const LISTED_MAX: usize = 3;
/// Columns of the label that each line begins with.
pub const BRIEF_LABEL_WIDTH: usize = 11;
/// Longest line, in characters.
const LINE_MAX: usize = 300;

/// The status as text. `driven` is false if nobody drives the session, although it is not over.
pub fn brief(state: &State, now: Stamp, driven: bool) -> String {
    let status = StatusReport::new(state, now);
    let StatusReport {
        summary, losses, ..
    } = &status;
    let opened = &state.session.opened;
    let session = &opened.session;
    let mode = match opened.mode {
        _ if opened.inventory.practice => "PRACTICE, not a real cluster",
        Mode::Recovery => "recovery",
        Mode::Training => "training",
    };
    let has_no_driver = !driven && !summary.over;
    let what = format!(
        "{}; {mode}; {}{}, driven{} from the login {}",
        state.runbook().title,
        duration_in_seconds(summary.took_ms),
        only_if(!summary.over, " so far"),
        only_if(has_no_driver, " by nobody now, last"),
        state.driver
    );
    let mut out = line(&format!("{}:", opened.inventory.cluster), what);
    out += &line("now", describe_now(state, summary, now, driven));
    out += &line(
        "to come",
        super::status::describe_coming(state, now).unwrap_or_default(),
    );
    out += &ending_line(state, summary);
    let diagnosed = &summary.diagnosis;
    let is_past = !diagnosed.is_empty()
        && summary.over
        && summary.next.is_none()
        && state.has_changed_anything();
    let failed = state.failed_overrides();
    let failed = failed.map(|entry| format!("FAILED: {}", entry.describe()));
    out.extend([
        line(
            "found",
            diagnosed.to_owned() + only_if(is_past, " (before the changes)"),
        ),
        line("decided", describe_decisions(state)),
        line(
            "done",
            state
                .describe_progress()
                .unwrap_or_else(|| describe_completed(state)),
        ),
        line(
            if has_no_driver || summary.over {
                "last seen"
            } else {
                "runs"
            },
            describe_services(state, summary, now),
        ),
        finding_lines(&summary.findings),
        line(&losses.say(Topic::Unit), losses.say(Topic::Names)),
        line("messages", losses.messages_file.clone().unwrap_or_default()),
        line("overridden", join_first_few(failed.collect())),
        line("unknown", join_first_few(list_unknowns(state, driven))),
        upcoming_lines(state, now, has_no_driver),
    ]);
    if let Some(next) = &summary.next {
        out += &line(
            "next",
            format!(
                "{}: {}",
                next.advice,
                next.commands
                    .iter()
                    .map(|command| format!("`{command}`"))
                    .joined(", then ")
            ),
        );
    }
    out += &line("at risk", describe_risks(state, &status));
    out.extend(
        summary
            .describe_blocks()
            .chain(state.unblocked_start_warning())
            .map(|text| line("no start", text)),
    );
    let returned = state
        .excluded_hosts
        .iter()
        .filter_map(|excluded| excluded.describe_return(state.main_service()));
    out.extend(returned.map(|back| line("excluded", format!("at the last check: {back}"))));
    for follow_up in state.follow_ups() {
        let host = &follow_up.host;
        let when = state.when_to_repair(host);
        for (number, todo) in (1..).zip(&follow_up.tasks) {
            out += &line(
                "to do",
                format!(
                    "{when} ({number}): {}",
                    text::instruction::in_one_line(todo)
                ),
            );
        }
        out += &line(
            "",
            format!("then: firstlight settle {host} --session {session} --because HOW"),
        );
    }
    if !summary.over {
        out += &line(
            "your team",
            state.describe_team_changes().unwrap_or_default(),
        );
        out += &line("take over", takeover_instructions(state, driven));
    }
    out + &line("record", format!("firstlight report {session}"))
}

fn describe_now(state: &State, summary: &SessionSummary, now: Stamp, driven: bool) -> String {
    let Some(uptime) = summary.uptime.clone() else {
        return String::new();
    };
    match summary.downtime.map(|outage| outage.status) {
        _ if summary.over => uptime,
        Some(OutageStatus::Kept) => {
            let runs = driven || !state.inventory().practice;
            uptime
                + " It stays down until this session continues"
                + only_if(runs, "; what is already running keeps running")
                + "."
        }
        _ if driven => uptime,
        _ => format!(
            "{uptime} That was {} ago.",
            duration_in_seconds(now.since(state.last_event_at))
        ),
    }
}

/// Findings with the same subject share a line.
fn finding_lines(findings: &[OutcomeFinding]) -> String {
    let told = findings.iter().filter(|one| !one.details.is_empty());
    let by_subject = crate::drawing::compose::grouped(told.map(|one| (one.subject, &one.details)));
    by_subject
        .into_iter()
        .map(|(subject, texts)| line(subject.label(), texts.iter().joined("; ")))
        .collect()
}

/// A line of the status; nothing without a text. Instructions and risks are never cut.
fn line(label: &str, text: String) -> String {
    let mut text = clean::line(text);
    if !matches!(
        label,
        "to do" | "next" | "to tell" | "to act" | "watch" | "to decide" | "at risk"
    ) && let Some((end, _)) = text.char_indices().nth(LINE_MAX)
    {
        text.truncate(end);
        text.truncate(text.rfind(' ').unwrap_or(end));
        text.push('…');
    }
    if text.is_empty() {
        return text;
    }
    // A long label still has a space after it.
    format!("{:<BRIEF_LABEL_WIDTH$}{text}\n", format!("{label} "))
}

/// The line about how the session ended, or why it is ending.
fn ending_line(state: &State, summary: &SessionSummary) -> String {
    if summary.over {
        return line("ended", summary.ending.clone());
    }
    match state.end_reason() {
        Some(EndReason::Abandoned { reason }) => {
            let permanent = prefixed(", but not this: ", summary.permanent.as_ref());
            line(
                "aborted",
                format!("{reason}; the remaining steps undo what they can{permanent}"),
            )
        }
        Some(EndReason::Early { outcome }) => line(
            "so far",
            format!("{outcome}; the last steps are not finished"),
        ),
        None => String::new(),
    }
}

fn join_newest_answers(items: &[String]) -> String {
    let earlier = items.len().saturating_sub(RECENT_MAX);
    items.iter().skip(earlier).joined("; ")
        + &only_if(
            earlier > 0,
            format!(
                "; and {}",
                text::words::count(earlier as u64, "earlier answer")
            ),
        )
}

fn join_first_few(items: Vec<String>) -> String {
    let more = items.len().saturating_sub(LISTED_MAX);
    items.iter().take(LISTED_MAX).joined("; ") + &only_if(more > 0, format!("; and {more} more"))
}

/// The newest decisions, with their answers.
fn describe_decisions(state: &State) -> String {
    let context = RenderContext::local(state);
    let confirmed = steps(state).filter(|(step, model)| {
        step.confirmed
            && step.started_at.is_some()
            && (model.with.is_empty()
                || model.may_be_agreed() && (step.is_unattended || state.is_decided_anew(model)))
    });
    let decisions = confirmed.filter_map(|(_, model)| {
        let answers = state
            .questions_of(model)
            .filter(|input| !input.switch || state.answers.contains_key(&input.id))
            .filter_map(|input| match context.answer(input)? {
                RecordedAnswer::Picked { value, entry } => EntryName::read(&entry)
                    .name
                    .or(value.rsplit('/').next().map(str::to_owned)),
                RecordedAnswer::Text(text) => {
                    Some(choice_label(state, input, text)).filter(|text| !text.is_empty())
                }
                RecordedAnswer::Secret => None,
            });
        let answers: Vec<_> = answers.collect();
        // A confirmation without an answer is in the line "done".
        (!answers.is_empty()).then(|| format!("{}: {}", model.title, answers.join(", ")))
    });
    join_newest_answers(&decisions.collect::<Vec<_>>())
}

/// True if a step changed something on this host.
fn has_changed(state: &State, model: &Step, row: &StepRow) -> bool {
    let context = RenderContext::new(state, &row.host);
    let mut actions = model
        .actions
        .iter()
        .filter(|action| !action.kind.is_read_only());
    row.by_hand.is_some()
        || row.has_acted
            && actions.any(|action| context.applies_if_known(action.when.as_ref()) != Some(false))
}

/// True if a step has made changes, and all of them are undone.
fn is_undone(state: &State, step: &StepId) -> bool {
    let changes = || state.undo.iter().filter(|entry| &entry.step == step);
    changes().next().is_some()
        && changes().all(|entry| matches!(entry.status, UndoStatus::Undone { .. }))
}

fn describe_completed(state: &State) -> String {
    let mut titles = Vec::new();
    for (step, model) in steps(state) {
        // The cleanup of a whole recovery also undoes steps, but those stay in the list.
        let is_paused_team_step = step.id.is_of_team() && !state.is_over();
        let is_taken_back =
            (state.end_reason().is_some() || is_paused_team_step) && is_undone(state, &step.id);
        if step.status == DONE
            && model.danger > Danger::Reads
            && !is_taken_back
            && step.rows.iter().any(|row| has_changed(state, model, row))
        {
            titles.push(super::decisions::done_title(state, model));
        }
    }
    if titles.is_empty() && !state.has_changed_anything() {
        return format!("no changes{}", only_if(!state.is_over(), " yet"));
    }
    let earlier = titles.len().saturating_sub(RECENT_MAX);
    titles.iter().skip(earlier).joined("; ") + only_if(earlier > 0, "; the report has all steps")
}

/// Describes the services that were running at the last check, and those that this session has stopped or started.
fn describe_services(state: &State, summary: &SessionSummary, now: Stamp) -> String {
    if let Some(service) = summary.final_service() {
        return service.cluster_findings().joined("; ");
    }
    let mut parts = Vec::new();
    if let Some(last) = state.service_changes.last() {
        // The last start or stop on each host counts.
        let mut by_host = BTreeMap::new();
        for change in state.service_changes.iter() {
            if change.service == last.service && state.exclusion(&change.host).is_none() {
                let how = match (change.is_start, change.changed_nothing) {
                    _ if let Some(stop) = state.watch_stop(&change.host, &change.service) => {
                        if stop.has_worked {
                            "was STOPPED by a watch"
                        } else {
                            "MAY RUN"
                        }
                    }
                    (true, _) if change.must_repeat => "has to be started again",
                    (false, _) if change.must_repeat => "MAY RUN, and has to be stopped again",
                    (true, false) => "was started by this session",
                    (true, true) => "was found running",
                    (false, false) => "was STOPPED by this session",
                    (false, true) => "was left STOPPED",
                };
                by_host.insert(&change.host, how);
            }
        }
        for (how, hosts) in
            crate::drawing::compose::grouped(by_host.into_iter().map(|(host, how)| (how, host)))
        {
            parts.push(format!(
                "{} {how} on {}",
                last.service,
                hosts.iter().joined(", ")
            ));
        }
    }
    if let Some((at, seen)) = last_count(state) {
        parts.push(format!(
            "{} ago: {seen}",
            duration_in_seconds(now.since(at))
        ));
    }
    parts.join("; ")
}

/// The last count of what is running on the cluster.
fn last_count(state: &State) -> Option<(Stamp, &str)> {
    let mut results = Vec::new();
    for (step, model) in steps(state) {
        let is_count = model
            .actions
            .iter()
            .any(|action| action.kind.report_role() == Some(ReportRole::Workload));
        let at = step.closed_at.or(step.started_at).filter(|_| is_count);
        for row in &step.rows {
            results.extend(at.zip(row.report.as_deref()));
            for (gate, result) in model.gates.iter().zip(&row.gates) {
                if gate.kind.report_role() == Some(ReportRole::Workload)
                    && let Some(observation) = &result.observation
                    && observation.finding != Finding::Unknown
                {
                    results.push((observation.checked_at, &observation.message));
                }
            }
        }
    }
    results.into_iter().max_by_key(|(at, _)| at.utc_ms)
}

/// The lines about the running or blocked step, and the next decision.
fn upcoming_lines(state: &State, now: Stamp, has_no_driver: bool) -> String {
    let Some((step, model)) = model::current(state) else {
        return String::new();
    };
    if state.lifecycle == SessionLifecycle::Opening {
        return line(
            "to decide",
            "whether to start: someone is reading the consequences".to_owned(),
        );
    }
    if step.status == StepStatus::Ready && model.confirm != Confirm::None {
        return line("to decide", describe_next_decision(state, model));
    }
    let title = &model.title;
    let blocks = block_reasons(state, &step.id, now);
    let is_in_time =
        session::display_status(state, step, now) == session::StepDisplayStatus::Verifying;
    let present = if !blocks.is_empty() && !is_in_time {
        let reasons = blocks
            .into_iter()
            .take(LISTED_MAX)
            .map(|(host, why)| match host {
                Some(host) => format!("{host}: {why}"),
                None => why,
            });
        line("waits", format!("{title}: {}", reasons.joined("; ")))
    } else if has_no_driver {
        line(
            "stopped at",
            format!("{title}. Nobody drives the session, so nothing continues"),
        )
    } else {
        line("runs now", title.clone())
    };
    for (_, later) in steps(state)
        .skip_while(|(other, _)| other.id != step.id)
        .skip(1)
    {
        if later.confirm != Confirm::None && later.with.is_empty() {
            match state.will_run(later) {
                Some(true) => return present + &line("then", format!("decision: {}", later.title)),
                Some(false) => {}
                // If it is unknown whether the next one comes, none is named.
                None => break,
            }
        }
    }
    present
}

/// The next decision and its consequences.
fn describe_next_decision(state: &State, model: &Step) -> String {
    let context = RenderContext::local(state);
    let typed = only_if(
        matches!(model.confirm, Confirm::Phrase(_)),
        " (asks for a phrase)",
    );
    let title = &model.title;
    // The line "found" already has the headline.
    let is_shown = diagnosis(state).is_some_and(|(step, _)| step.id == model.id);
    let (Some(decision), false) = (&model.decision, is_shown) else {
        let mut offers = Vec::new();
        for input in state.questions_of(model).filter(|input| !input.switch) {
            let recommended = context
                .recommended_choice(input)
                .map(|choice| &choice.value);
            for choice in context.offered_choices(input) {
                offers.push(
                    context.choice_label(choice)
                        + only_if(recommended == Some(&choice.value), " (recommended)"),
                );
            }
        }
        return format!(
            "{title}{typed}{}{}",
            only_if(!offers.is_empty(), ": "),
            offers.join(", or ")
        );
    };
    let mut headline = context.headline(decision);
    // A headline that begins with the same verb says what the title says.
    if headline.split(' ').next() != title.split(' ').next() {
        headline = format!("{title}: {headline}");
    }
    let means = prefixed(
        ": ",
        decision.means.as_ref().map(|means| context.display(means)),
    );
    let costs = prefixed(" ", context.render_known_lines(decision.costs.as_ref()));
    let mut text = format!("{}{typed}{means}{costs}", headline.trim_end_matches('.'));
    for fact in crate::content::decision::facts(state, decision) {
        let before = text.trim_end().trim_end_matches('.');
        text = format!("{before}. {}: {}", fact.label, fact.text);
    }
    text
}

/// Describes what will be lost, and what stays changed, if the session continues or stops here.
fn describe_risks(
    state: &State,
    StatusReport {
        summary,
        remains,
        losses,
    }: &StatusReport,
) -> String {
    let mut risks = Vec::new();
    if !summary.over
        && let Some(predicted) = losses.predicted()
    {
        if let Some(title) = &summary.no_way_back {
            if losses.happened().is_none() && losses.facts().has_owners {
                risks.push(format!(
                    "{}, since \u{201c}{title}\u{201d} was done",
                    predicted.loss.say(Topic::Amount)
                ));
            }
        } else if state.end_reason().is_none()
            && let Some(headline) =
                crate::drawing::compose::non_empty(&predicted.loss.say(Topic::Headline))
        {
            let headline = headline.trim_end_matches('.');
            risks.push(match state.pending_point_of_no_return() {
                Some((model, _)) => format!("if \u{201c}{}\u{201d} has happened, {headline}; undo nothing before this is known", model.title),
                None => format!("with the restore: {headline}"),
            });
        }
    }
    if remains.left_stopped.is_some() {
        let until = if summary.over {
            ": do not start them until the problem above is fixed"
        } else {
            " until this session or a person starts them"
        };
        risks.push(format!("the stopped services stay stopped{until}"));
    }
    if summary.over || state.end_reason().is_some() {
        risks.extend(
            remains
                .stays
                .iter()
                .map(|change| format!("still in place, not undone by Firstlight: {change}")),
        );
    }
    match state.cluster_change_count() {
        0 => {}
        count
            if state
                .open_changes()
                .any(|entry| state.is_uncertain(entry) && !state.was_tried_again(entry)) =>
        {
            risks.push(format!(
                "up to {} on the cluster, counting failed actions, until this session ends",
                text::words::count(count as u64, "change")
            ));
        }
        1 => risks.push(
            "1 change stays on the cluster until this session finishes or undoes it".to_owned(),
        ),
        count => risks.push(format!(
            "{count} changes stay on the cluster until this session finishes or undoes them"
        )),
    }
    risks.join("; ")
}

fn takeover_instructions(state: &State, driven: bool) -> String {
    let mut hosts = state
        .inventory()
        .groups
        .values()
        .flat_map(|group| &group.hosts);
    let remote = hosts.find_map(|host| match &host.reach {
        Reach::Ssh(reach) => Some(&reach.to),
        Reach::Local => None,
    });
    let driver = &state.driver;
    let first = if driven {
        format!("{driver} presses q; then, on that machine")
    } else {
        format!("as {driver}")
    };
    let lost = prefixed(
        "; if that machine is lost: firstlight resume --from ",
        remote,
    );
    format!(
        "{first}: firstlight resume {}{lost}",
        state.session.opened.session
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_history_is_cut_but_a_risk_is_not() {
        let text = "word ".repeat(LINE_MAX) + "last";
        assert!(line("done", text.clone()).ends_with("word…\n"));
        for label in ["to decide", "at risk"] {
            assert!(line(label, text.clone()).ends_with("last\n"));
        }
    }
}
