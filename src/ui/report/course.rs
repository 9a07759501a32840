//! The part of the account about the session itself: who drives it, what was decided and done, and what it waits for.

use std::collections::BTreeMap;

use super::{
    decisions::choice_label,
    status::{SessionSummary, diagnosis},
    unknowns::list_unknowns,
};
use crate::content::model::{self, DONE, duration_in_seconds, steps};
use runbook::output::Output as _;
use runbook::{
    Mode,
    inventory::Reach,
    kind::ReportRole,
    model::{Confirm, Danger, Step},
};
use session::shared_outputs::EntryName;
use session::{
    Finding, Happened, RecordedAnswer, RenderContext, SessionLifecycle, State, StepRow, StepStatus,
    block_reasons,
};
use text::compose::{JoinExt, only_if, prefixed};
use text::units::Stamp;

/// Most decisions and steps that are listed, the newest last.
const RECENT_MAX: usize = 4;
/// Most blocks and unknown facts that are listed.
pub(super) const LISTED_MAX: usize = 3;

pub struct Course {
    pub session: String,
    pub cluster: String,
    /// The title of the runbook.
    pub title: String,
    pub mode: Mode,
    pub is_practice: bool,
    /// The person who drives it or drove it last, and the machine.
    pub driver: String,
    pub is_driven: bool,
    pub decisions: String,
    pub done: String,
    /// What was last seen of the services.
    pub services: String,
    /// The most serious one first.
    pub unknowns: Vec<String>,
    /// The running or blocked step, and the next decision, each with a label.
    pub upcoming: Vec<(&'static str, String)>,
    /// The changes of a team's steps that are or may be in place.
    pub team_changes: Option<String>,
    pub takeover: String,
    pub notes: Vec<String>,
}

impl Course {
    pub(super) fn new(
        state: &State,
        summary: &SessionSummary,
        now: Stamp,
        is_driven: bool,
    ) -> Self {
        let opened = &state.session.opened;
        Self {
            session: opened.session.clone(),
            cluster: opened.inventory.cluster.clone(),
            title: state.runbook().title.clone(),
            mode: opened.mode,
            is_practice: opened.inventory.practice,
            driver: state.driver.clone(),
            is_driven,
            decisions: describe_decisions(state),
            done: (state.describe_progress()).unwrap_or_else(|| describe_completed(state)),
            services: describe_services(state, summary, now),
            unknowns: list_unknowns(state, is_driven),
            upcoming: upcoming_lines(state, now, !is_driven),
            team_changes: state.describe_team_changes(),
            takeover: takeover_instructions(state, is_driven),
            notes: state.notes.iter().map(|note| note.text.clone()).collect(),
        }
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

fn describe_completed(state: &State) -> String {
    let mut titles = Vec::new();
    for (step, model) in steps(state) {
        // The cleanup of a whole recovery also undoes steps, but those stay in the list.
        let is_paused_team_step = step.id.is_of_team() && !state.is_over();
        let is_taken_back =
            (state.end_reason().is_some() || is_paused_team_step) && state.is_undone(step);
        if step.status == DONE
            && model.danger > Danger::Reads
            && !is_taken_back
            && state.happened(&step.id) == Happened::Yes
            && step.rows.iter().any(|row| has_changed(state, model, row))
        {
            titles.push(super::decisions::done_title(state, model));
        }
    }
    if titles.is_empty() && state.is_untouched() {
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
        let ended_at_leave = state.starts_ended_at_leave();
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
                    (false, _) if state.is_seen_running(&change.host) => "was found RUNNING",
                    _ if ended_at_leave.contains(&change) => "was STOPPED before leaving",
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

fn upcoming_lines(state: &State, now: Stamp, has_no_driver: bool) -> Vec<(&'static str, String)> {
    let Some((step, model)) = model::current(state) else {
        return Vec::new();
    };
    if state.lifecycle == SessionLifecycle::Opening {
        let text = "whether to start: someone is reading the consequences";
        return vec![("to decide", text.to_owned())];
    }
    if step.status == StepStatus::Ready && model.confirm != Confirm::None {
        return vec![("to decide", describe_next_decision(state, model))];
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
        ("waits", format!("{title}: {}", reasons.joined("; ")))
    } else if has_no_driver {
        (
            "stopped at",
            format!("{title}. Nobody drives the session, so nothing continues"),
        )
    } else {
        ("runs now", title.clone())
    };
    for (_, later) in steps(state)
        .skip_while(|(other, _)| other.id != step.id)
        .skip(1)
    {
        if later.confirm != Confirm::None && later.with.is_empty() {
            match state.will_run(later) {
                Some(true) => return vec![present, ("then", format!("decision: {}", later.title))],
                Some(false) => {}
                // If it is unknown whether the next one comes, none is named.
                None => break,
            }
        }
    }
    vec![present]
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

fn takeover_instructions(state: &State, driven: bool) -> String {
    let mut hosts = state
        .inventory()
        .groups
        .values()
        .flat_map(|group| group.hosts.iter());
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
