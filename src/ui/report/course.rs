//! The part of the account about the session itself: who drives it, and what it waits for.

use std::collections::BTreeMap;

use super::{status::diagnosis, unknowns::list_unknowns};
use crate::{content::model, drawing::compose::grouped};
use runbook::{
    Mode,
    inventory::Reach,
    model::{Confirm, Step},
};
use session::{RenderContext, SessionLifecycle, State, StepStatus, block_reasons};
use text::compose::{JoinExt, only_if, prefixed};
use text::units::Stamp;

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
    pub last_driven_at: Stamp,
    /// Hosts and services that are not as the steps have left them, in sentences.
    pub odd_services: Vec<String>,
    /// The most serious one first.
    pub unknowns: Vec<String>,
    /// The step that runs, is blocked, or waits for a decision.
    pub next: String,
    /// The changes of a team's steps that are or may be in place.
    pub team_changes: Option<String>,
    /// The commands that resume it.
    pub takeover: String,
    pub notes: Vec<String>,
}

impl Course {
    pub(super) fn new(state: &State, now: Stamp, is_driven: bool) -> Self {
        let opened = &state.session.opened;
        Self {
            session: opened.session.clone(),
            cluster: opened.inventory.cluster.clone(),
            title: state.runbook().title.clone(),
            mode: opened.mode,
            is_practice: opened.inventory.practice,
            driver: state.driver.clone(),
            is_driven,
            last_driven_at: state.last_driven_at(),
            odd_services: describe_odd_services(state),
            unknowns: list_unknowns(state, is_driven),
            next: describe_next(state, now, is_driven),
            team_changes: state.describe_team_changes(),
            takeover: takeover_commands(state),
            notes: state.notes.iter().map(|note| note.text.clone()).collect(),
        }
    }
}

fn describe_odd_services(state: &State) -> Vec<String> {
    // The last start or stop on each host counts.
    let mut last = BTreeMap::new();
    for change in state.service_changes.iter() {
        if state.exclusion(&change.host).is_none() {
            last.insert((&change.service, &change.host), change);
        }
    }
    let odd = last.into_iter().filter_map(|((service, host), change)| {
        let how = match state.watch_stop(host, service) {
            Some(stop) if stop.has_worked => "was STOPPED by a watch",
            Some(_) => "MAY RUN",
            None if change.must_repeat && change.is_start => "has to be started again",
            None if change.must_repeat => "MAY RUN, and has to be stopped again",
            None => return None,
        };
        Some(((service, how), host))
    });
    let mut sentences: Vec<_> = (grouped(odd).into_iter())
        .map(|((service, how), hosts)| {
            format!("The {service} {how} on {}.", hosts.iter().joined(", "))
        })
        .collect();
    let silent = state.picture.silent_hosts().joined(", ");
    if !silent.is_empty() && !state.is_over() {
        sentences.push(format!("NO ANSWER from {silent}."));
    }
    sentences
}

fn describe_next(state: &State, now: Stamp, is_driven: bool) -> String {
    let Some((step, model)) = model::current(state) else {
        return String::new();
    };
    if state.lifecycle == SessionLifecycle::Opening {
        return "to decide: whether to start".to_owned();
    }
    if step.status == StepStatus::Ready && model.confirm != Confirm::None {
        return format!("to decide: {}", describe_next_decision(state, model));
    }
    let title = &model.title;
    let blocks = block_reasons(state, &step.id, now);
    let is_in_time =
        session::display_status(state, step, now) == session::StepDisplayStatus::Verifying;
    if blocks.is_empty() || is_in_time {
        return format!(
            "{title}{}",
            if is_driven {
                " (runs now)"
            } else {
                " (interrupted)"
            }
        );
    }
    // One cause gets one sentence, on however many hosts.
    let causes = grouped(blocks.into_iter().map(|(host, why)| (why, host)));
    let causes = causes.into_iter().take(LISTED_MAX).map(|(why, hosts)| {
        let hosts: Vec<_> = hosts.iter().flatten().collect();
        only_if(!hosts.is_empty(), model::host_list(&hosts) + ": ") + &why
    });
    format!("{title} waits: {}", causes.joined("; "))
}

/// The headline of the decision, or else its answers.
fn describe_next_decision(state: &State, model: &Step) -> String {
    let context = RenderContext::local(state);
    let title = &model.title;
    // The line "cause" already has the headline.
    let is_shown = diagnosis(state).is_some_and(|(step, _)| step.id == model.id);
    if let Some(decision) = model.decision.as_ref().filter(|_| !is_shown) {
        let headline = context.headline(decision);
        // A headline that begins with the same verb says what the title says.
        if headline.split(' ').next() == title.split(' ').next() {
            return headline;
        }
        return format!("{title}: {headline}");
    }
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
    format!(
        "{title}{}{}",
        only_if(!offers.is_empty(), ": "),
        offers.join(", or ")
    )
}

fn takeover_commands(state: &State) -> String {
    let mut hosts = state
        .inventory()
        .groups
        .values()
        .flat_map(|group| group.hosts.iter());
    let remote = hosts.find_map(|host| match &host.reach {
        Reach::Ssh(reach) => Some(&reach.to),
        Reach::Local => None,
    });
    let lost = prefixed(
        "; if that machine is lost: firstlight resume --from ",
        remote,
    );
    format!("firstlight resume {}{lost}", state.session.opened.session)
}
