//! Tells a session in few lines while it runs: the checklist as it is ticked, each decision, and the last page.

use std::collections::BTreeSet;

use crate::{
    content::{
        checklist::{self, Item},
        pending_decision,
    },
    drawing::{doc::Doc, theme::TextRole},
    view,
};
use runbook::model::{Input, InputKind, Step};
use runbook::output::Output as _;
use session::shared_outputs::EntryName;
use session::{Event, RecordedAnswer, RenderContext, Stamp, State, StepDisplayStatus};
use text::compose::{JoinExt, only_if};

const WIDTH: u16 = 80;
/// The lines of a decision begin below the titles of the checklist.
const INDENT: &str = "      ";
/// Most rows of a decision's table.
const ROWS_MAX: usize = 5;

/// The part of a session that has been told.
#[derive(Default)]
pub struct Story {
    section: Option<String>,
    /// The first steps of the ticked items.
    ticked: BTreeSet<usize>,
    /// The position of the step that was the current one at the last look.
    reached: usize,
}

impl Story {
    /// Returns the lines that an event adds. `state` is the one right after it.
    pub fn tell(&mut self, state: &State, now: Stamp, event: &Event) -> String {
        let mut lines = Vec::new();
        match event {
            Event::StepReady { .. } => self.tick(state, now, &mut lines),
            Event::Confirmed { step, typed, .. } => {
                self.tick(state, now, &mut lines);
                let model = state.runbook_step(step);
                lines.extend(model.and_then(|model| decision_text(state, model, typed.as_deref())));
            }
            Event::Ended { .. } => {
                self.tick(state, now, &mut lines);
                let page = view::last_page_text(state, now, WIDTH);
                lines.extend([String::new(), page.replace("\n\n\n", "\n\n")]);
            }
            _ => {}
        }
        lines.iter().map(|line| format!("{line}\n")).collect()
    }

    /// Adds the items that are over, and the heading of the current one.
    fn tick(&mut self, state: &State, now: Stamp, lines: &mut Vec<String>) {
        let current = state.current_position().unwrap_or(state.steps.len());
        let from = std::mem::replace(&mut self.reached, current).min(current);
        let sections = checklist::sections_at(state, now, from..current + 1);
        let mut items: Vec<(&str, &Item<'_>)> = sections
            .iter()
            .flat_map(|section| section.items.iter().map(|item| (section.title, item)))
            .collect();
        items.sort_by_key(|(_, item)| item.steps.start);
        for (section, item) in items {
            if item.is_current {
                // A step that runs again is ticked again.
                self.ticked.remove(&item.steps.start);
            } else if item.status == StepDisplayStatus::Locked
                || !self.ticked.insert(item.steps.start)
            {
                continue;
            }
            if self.section.as_deref() != Some(section) {
                lines.push(Doc::render_text(WIDTH, |doc| {
                    doc.text(TextRole::Strong, section);
                }));
                self.section = Some(section.to_owned());
            }
            lines.extend((!item.is_current).then(|| item_text(item)));
        }
    }
}

fn item_text(item: &Item<'_>) -> String {
    Doc::render_text(WIDTH, |doc| {
        if item.status == StepDisplayStatus::Done {
            doc.fact("  [x] ", item.title);
        } else {
            let status = doc.theme.condition(item.status).1;
            doc.fact("  [ ] ", &format!("{}: {status}", item.title));
        }
    })
}

/// The question of a confirmed step with its answers, unless a person would only have pressed Enter.
fn decision_text(state: &State, model: &Step, typed: Option<&str>) -> Option<String> {
    let is_asked = model.decision.is_some() || model.with.is_empty();
    let answers: Vec<String> = state
        .questions_of(model)
        .filter(|_| is_asked)
        .filter_map(|input| answer_text(state, input))
        .chain(typed.map(|phrase| format!("typed \u{201c}{phrase}\u{201d}")))
        .collect();
    if answers.is_empty() && model.decision.is_none() {
        return None;
    }
    let context = RenderContext::local(state);
    let headline = match &model.decision {
        Some(decision) => context.headline(decision),
        None => model.title.clone(),
    };
    let question = Doc::render_text(WIDTH, |doc| doc.fact("   ?  ", headline.trim_end()));
    let details = Doc::render_text(WIDTH - INDENT.len() as u16, |doc| {
        if let Some(decision) = &model.decision {
            doc.facts(&crate::content::decision::facts(state, decision));
            if let Some(costs) = context.render_known_lines(decision.costs.as_ref()) {
                doc.text(TextRole::Bad, costs.trim_end());
            }
            view::write_table_rows(state, decision, ROWS_MAX, doc, "the report has all");
        }
        for answer in &answers {
            doc.fact("> ", answer);
        }
    });
    let details = details.lines().filter(|line| !line.is_empty());
    Some(question + &details.map(|line| format!("\n{INDENT}{line}")).joined(""))
}

/// An answer as the wizard offers it.
fn answer_text(state: &State, input: &Input) -> Option<String> {
    match (RenderContext::local(state).answer(input)?, &input.kind) {
        (RecordedAnswer::Picked { entry, .. }, InputKind::Pick { show, .. }) => {
            let recommended = only_if(session::is_advised(&entry), " (recommended)");
            let name = EntryName::read(&entry).name;
            let name = name.map(|line| text::clean::line(line).to_string());
            Some(
                name.unwrap_or_else(|| crate::content::pick_list::describe(&entry, show))
                    + recommended,
            )
        }
        (RecordedAnswer::Text(text), _) => {
            let mut offers = pending_decision::offers(state, input).into_iter();
            Some(match offers.find(|offer| offer.value == text) {
                // A switch has no question above it.
                Some(offer) if input.switch => format!("{}: {}", input.title, offer.label),
                Some(offer) => offer.label + only_if(offer.is_recommended, " (recommended)"),
                None => format!("{}: {text}", input.title),
            })
        }
        _ => None,
    }
}
