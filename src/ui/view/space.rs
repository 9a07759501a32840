//! Divides the window between the page, the checklist, the pane of details and the table of hosts. The page comes first.

use ratatui::layout::Rect;

use super::{
    PageKind, Scene, debrief, decision, hosts, lesson, notices, offers, plan, progress, step_page,
    summary,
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

/// From this width on, the checklist and the page have frames.
const PANELS_WIDTH_MIN: u16 = 110;
const PANEL_WIDTH: (u16, u16) = (36, 48);
/// From this width on, the checklist is next to the page.
const COLUMN_WIDTH_MIN: u16 = 78;
const COLUMN_WIDTH: u16 = 26;
const CHECKLIST_HEIGHT_MIN: u16 = 14;
/// Without frames, a lower page shares its space with nothing.
const LARGE_HEIGHT_MIN: u16 = 26;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ChecklistPlace {
    /// In a frame of this width.
    Panel(u16),
    Column(u16),
    /// Only its phases, above the page.
    Line,
    Nowhere,
}

/// The checklist shrinks to one line if the page has a wide list, or would be cut off beside it. The first page has its own list.
pub fn place_of_checklist(scene: Scene<'_>, page: PageKind<'_>, area: Rect) -> ChecklistPlace {
    let (place, width, border) = match page {
        _ if area.height < CHECKLIST_HEIGHT_MIN => return ChecklistPlace::Nowhere,
        // Its marks are from before the interruption.
        PageKind::Checking => return ChecklistPlace::Nowhere,
        _ if area.width >= PANELS_WIDTH_MIN => {
            let width = (area.width / 10 * 3).clamp(PANEL_WIDTH.0, PANEL_WIDTH.1);
            (ChecklistPlace::Panel(width), width, 2)
        }
        PageKind::Plan | PageKind::Debrief(_) => return ChecklistPlace::Nowhere,
        // The person has asked for the whole step, with its commands.
        PageKind::Step
            if scene.ui.shows_details
                || scene.ui.viewing.is_some()
                || scene.ui.dismissed_problem.is_some() =>
        {
            return ChecklistPlace::Line;
        }
        _ if area.width >= COLUMN_WIDTH_MIN => {
            (ChecklistPlace::Column(COLUMN_WIDTH), COLUMN_WIDTH, 0)
        }
        _ => return ChecklistPlace::Line,
    };
    if fits(
        scene,
        page,
        text_width(area) - width - border,
        area.height - border,
    ) {
        place
    } else {
        ChecklistPlace::Line
    }
}

/// The selection does not count, so that the layout stays while a person moves it.
fn fits(scene: Scene<'_>, page: PageKind<'_>, width: u16, height: u16) -> bool {
    let mut doc = Doc::with_selection(scene.theme, width, None);
    let needed = match page {
        _ if let Some(open) = scene.problem_page() => {
            open.kind.content().show(scene, &mut doc);
            doc.len() + 2
        }
        PageKind::Decision(pending) => {
            let question = decision_question(scene.state(), pending.model);
            if question.is_some_and(|input| offers::is_too_wide(scene.state(), input, &doc)) {
                return false;
            }
            // The table is all that such a page has.
            if question.is_none()
                && pending.decision.proof.is_empty()
                && super::decision_table::is_cut(scene.state(), pending.decision, &doc)
            {
                return false;
            }
            let field = only_if(scene.phrase_field().is_some(), 3);
            decision::height(scene, pending, &doc, true)
                + field
                + notices::build(scene, page, width).len()
        }
        // A person who copies the commands would also get the checklist.
        PageKind::Summary if crate::report::has_repair_commands(scene.state()) => return false,
        PageKind::Summary => {
            summary::write_page(&scene.account(), &mut doc);
            doc.len()
        }
        PageKind::Lesson | PageKind::GoOn => needed_height(scene, page, width, true),
        _ => 0,
    };
    needed <= height.into()
}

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
    let is_large = border > 0 || area.height >= LARGE_HEIGHT_MIN;
    let (may_have_pane, may_have_hosts) = match page {
        _ if is_problem => (is_large, true),
        PageKind::Plan | PageKind::Debrief(_) | PageKind::Lesson | PageKind::GoOn => (false, true),
        PageKind::Checking => (false, false),
        PageKind::Decision(pending) => (
            is_large && (has_affected(scene) || pending.runs_step() || scene.ui.tab.is_some()),
            is_large,
        ),
        PageKind::Summary => (is_large, is_large),
        PageKind::Progress => (is_large, true),
        PageKind::Step => (true, true),
    };
    let may_have_pane = may_have_pane && area.width >= PANE_WIDTH_MIN;
    let hosts = only_if(may_have_hosts, hosts::height(scene.state()));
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

/// True if the pane can show what a decision affects, and the page does not.
pub fn has_affected(scene: Scene<'_>) -> bool {
    let Some(pending) = scene.decision() else {
        return false;
    };
    match decision_question(scene.state(), pending.model).map(|input| &input.kind) {
        Some(InputKind::Choice(choices)) => choices
            .iter()
            .any(|choice| choice.details.is_some() || choice.found_in.is_some()),
        Some(other) => matches!(other, InputKind::Pick { .. }),
        None => {
            !pending.decision.proof.is_empty()
                || pending.runs_step() && pending.decision.table.is_some()
        }
    }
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
            decision::height(scene, pending, &doc, false) + field + notices + 1
        }
        PageKind::Progress => {
            progress::write_page(scene, &mut doc, 0);
            (doc.len() + notices).max(10)
        }
        PageKind::Lesson => {
            lesson::write_page(scene.state(), &mut doc);
            doc.len() + notices + 1
        }
        PageKind::Checking => 0,
        PageKind::GoOn => {
            super::resume::write_question(scene, &mut doc);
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
            summary::write_page(&scene.account(), &mut doc);
            doc.len() + notices + 1
        }
        PageKind::Debrief(text) => {
            debrief::write_page(text, &mut doc);
            doc.len() + 3
        }
    }
}
