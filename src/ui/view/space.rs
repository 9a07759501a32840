//! Divides the height between the page, the pane of details and the table of hosts. The page comes first.

use ratatui::layout::Rect;

use super::{
    PageKind, Scene, debrief, decision, hosts, lesson, notices, plan, progress, step_page, summary,
};
use crate::{
    content::pending_decision::decision_question,
    drawing::{canvas::text_width, doc::Doc},
};
use runbook::model::InputKind;
use text::compose::only_if;

/// With its border.
const PANE_HEIGHT_MIN: u16 = 6;
/// The names of the tabs need this.
const PANE_WIDTH_MIN: u16 = 50;

pub struct Heights {
    /// What the page needs, without its border.
    pub needed: usize,
    pub pane: u16,
    pub hosts: u16,
}

pub fn divide(scene: Scene<'_>, page: PageKind<'_>, area: Rect, border: u16) -> Heights {
    let height = |is_tight| {
        needed_height(
            scene,
            page,
            text_width(area).saturating_sub(border),
            is_tight,
        )
    };
    let spare = |needed: usize| {
        usize::from(area.height).saturating_sub(needed + usize::from(border)) as u16
    };
    let (needed, is_problem) = (height(false), scene.problem_page().is_some());
    let lists_hosts = !is_problem
        && matches!(page, PageKind::Decision(pending) if pending.decision.table.as_ref().is_some_and(|table| table.show.first().is_some_and(|name| name == "host")));
    let hosts = only_if(!lists_hosts, hosts::height(scene.state()));
    let may_have_pane = area.width >= PANE_WIDTH_MIN
        && !matches!(
            page,
            PageKind::Plan | PageKind::Debrief(_) | PageKind::Lesson
        );
    // Otherwise the hosts matter more than the pane.
    let is_choice = !is_problem
        && matches!(
            page,
            PageKind::Decision(_) | PageKind::Summary | PageKind::Step
        );
    let (pane, hosts) = match spare(needed) {
        free if !may_have_pane => (0, only_if(free >= hosts, hosts)),
        free if free >= hosts + PANE_HEIGHT_MIN => (free - hosts, hosts),
        free if !is_choice && free >= hosts => (0, hosts),
        free @ PANE_HEIGHT_MIN.. => (free, 0),
        _ if let free @ PANE_HEIGHT_MIN.. = spare(height(true)) => {
            (free.min(PANE_HEIGHT_MIN + 2), 0)
        }
        free => (0, only_if(free >= hosts, hosts)),
    };
    // The page of a step is as long as its list of hosts.
    let is_long = matches!(page, PageKind::Step) && !is_problem;
    Heights {
        needed,
        pane: if is_long {
            pane.min(PANE_HEIGHT_MIN.max(area.height * 3 / 10))
        } else {
            pane
        },
        hosts,
    }
}

/// True if the answers of the decision say what they affect.
pub fn has_answer_details(scene: Scene<'_>) -> bool {
    let question = scene
        .decision()
        .and_then(|pending| decision_question(scene.state(), pending.model));
    question.is_some_and(|input| match &input.kind {
        InputKind::Choice(choices) => choices.iter().any(|choice| choice.details.is_some()),
        other => matches!(other, InputKind::Pick { .. }),
    })
}

/// The lines that a page needs to be read well. Long pages scroll anyway. A tight page leaves out what the pane has.
fn needed_height(scene: Scene<'_>, page: PageKind<'_>, width: u16, is_tight: bool) -> usize {
    let mut doc = Doc::with_selection(scene.theme, width, scene.selected());
    let notices = notices::build(scene, page, width).len();
    match page {
        _ if let Some(open) = scene.problem_page() => {
            open.kind.content().show(scene, &mut doc);
            doc.len() + 4
        }
        PageKind::Decision(pending) => {
            let field = if scene.phrase_field().is_some() { 3 } else { 0 };
            decision::height(scene, pending, &doc, is_tight) + field + notices + 1
        }
        PageKind::Progress => {
            progress::write_page(scene, &mut doc, 0);
            (doc.len() + notices).max(10)
        }
        PageKind::Lesson => {
            lesson::write_page(scene.state(), &mut doc);
            doc.len() + notices + 1
        }
        PageKind::Step if scene.shows_instructions() => {
            step_page::write_page(scene, &mut doc);
            doc.len() + notices + 3
        }
        PageKind::Step if is_tight && !scene.situation.output.is_empty() => 14,
        PageKind::Step => 19,
        PageKind::Plan => {
            plan::write_page(scene, &mut doc);
            doc.len() + notices
        }
        PageKind::Summary => {
            summary::write_page(scene, &mut doc);
            doc.len() + notices + 1
        }
        PageKind::Debrief(text) => {
            debrief::write_page(text, &mut doc);
            doc.len() + 3
        }
    }
}
