//! Draws the whole frame.

use ratatui::{
    buffer::Buffer,
    layout::{Margin, Rect},
};

use super::{
    DebriefLine, checklist, debrief, decision, hosts, key_hints, lesson, notices, output, plan,
    progress,
    space::{self, ChecklistPlace},
    status_line, step_page, summary, table, top_line,
};
use crate::{
    content::{
        model::PageItem,
        pending_decision::{self, PendingDecision},
        resume,
    },
    dialog::{self, DialogFooter, DialogKind},
    drawing::{
        canvas::{Canvas, below, right_of, split_bottom, split_top, text_width},
        doc::{Doc, scroll_to},
        theme::{TextRole, Theme},
    },
    keys::{handlers::Situation, selection},
    pane::{self, Tab},
    ui_state::{FrameLayout, PLAN_QUESTION, UiState},
};
use runbook::model::Step;
use session::{SessionLifecycle, State, StepState};

/// Shorter screens have no space for the status line.
const STATUS_HEIGHT_MIN: u16 = 14;

/// From this height on, there is an empty line above the headline of a decision.
const HEADLINE_GAP_HEIGHT_MIN: u16 = 20;

/// Facts that stay the same while the wizard runs.
#[derive(Default)]
pub struct StaticInfo {
    /// A sentence about the speed of a practice cluster.
    pub practice_note: Option<String>,
    /// In a drill: what users report.
    pub complaint: Option<&'static str>,
    /// The length of earlier outages, for an exercise on a real cluster.
    pub outage_note: Option<String>,
    /// Notes about the runbook, for the first page.
    pub notes: Vec<String>,
    /// Path of the report.
    pub report_path: Option<String>,
}

/// Everything that a frame depends on.
#[derive(Clone, Copy)]
pub struct Scene<'a> {
    pub situation: Situation<'a>,
    pub ui: &'a UiState,
    pub theme: Theme,
    pub info: &'a StaticInfo,
}

/// The kinds of pages.
#[derive(Clone, Copy)]
pub enum PageKind<'a> {
    Plan,
    Decision(PendingDecision<'a>),
    Progress,
    Lesson,
    /// The checks of a resume.
    Checking,
    /// After them: whether a step that had begun goes on.
    GoOn,
    Step,
    Summary,
    /// The debrief of a drill.
    Debrief(&'a [DebriefLine]),
}

impl<'a> Scene<'a> {
    pub fn state(self) -> &'a State {
        self.situation.state
    }

    pub fn account(self) -> crate::report::StatusReport {
        crate::report::StatusReport::new(self.state(), self.situation.now)
    }

    pub fn shown_step(self) -> Option<(&'a StepState, &'a Step)> {
        self.ui.shown_step(self.state())
    }

    pub fn decision(self) -> Option<PendingDecision<'a>> {
        pending_decision::pending_decision(self.situation, self.ui)
    }

    /// True if the step is a text in Markdown that a person follows.
    pub fn shows_instructions(self) -> bool {
        self.shown_step()
            .is_some_and(|(_, model)| model.is_manual() && model.instructions.is_some())
    }

    pub fn selected(self) -> Option<PageItem> {
        selection::selected_item(self.situation, self.ui)
    }

    /// The dialog for the phrase of a decision. Its field is part of the decision's page.
    pub fn phrase_field(self) -> Option<&'a dialog::Dialog> {
        self.ui
            .dialog
            .as_ref()
            .filter(|_| self.ui.is_confirming_run() && self.decision().is_some())
    }

    /// The dialog of a problem. It takes the place of the page.
    pub fn problem_page(self) -> Option<&'a dialog::Dialog> {
        self.ui
            .dialog
            .as_ref()
            .filter(|open| matches!(open.kind, DialogKind::ProblemPage(_)))
    }

    pub fn page(self) -> PageKind<'a> {
        match self.state().lifecycle {
            SessionLifecycle::Opening => PageKind::Plan,
            _ if let Some(debrief) = &self.ui.debrief
                && self.ui.viewing.is_none()
                && !self.ui.shows_details =>
            {
                PageKind::Debrief(debrief)
            }
            SessionLifecycle::Ended { .. } if self.ui.viewing.is_none() => PageKind::Summary,
            _ if resume::is_checking(self.situation, self.ui) => PageKind::Checking,
            _ if resume::question_id(self.situation, self.ui).is_some() => PageKind::GoOn,
            _ if pending_decision::lesson_id(self.state(), self.ui).is_some() => PageKind::Lesson,
            _ if pending_decision::shows_progress(self.situation, self.ui) => PageKind::Progress,
            // An answer to a problem has opened this dialog.
            _ if self.ui.dialog.is_some()
                && self.ui.dismissed_problem.is_none()
                && self.ui.viewing.is_none()
                && self.decision().is_none()
                && self.state().problem(self.situation.now).is_some() =>
            {
                PageKind::Progress
            }
            _ => self.decision().map_or(PageKind::Step, PageKind::Decision),
        }
    }
}

/// Draws a frame. Returns its layout, which the next key needs.
pub fn draw(scene: Scene<'_>, area: Rect, buf: &mut Buffer) -> FrameLayout {
    let mut canvas = Canvas {
        theme: scene.theme,
        buf,
        layout: FrameLayout::default(),
    };
    if area.is_empty() {
        return canvas.layout;
    }
    top_line::draw(scene, area, &mut canvas);
    let mut rest = below(area, 1);
    if area.height >= STATUS_HEIGHT_MIN
        && (scene.situation.leader.is_some() || scene.state().keeps_down())
    {
        status_line::draw(scene, rest, &mut canvas);
        rest = below(rest, 1);
    }
    let (body, bottom) = split_bottom(rest, u16::from(rest.height > 1));
    let body = draw_banner(scene, body, &mut canvas);
    let open_tab = pane::open_tab(scene.ui).filter(|_| area.height >= STATUS_HEIGHT_MIN);
    let (tabs, body) = split_top(body, open_tab.is_some().into());
    if let Some(open) = scene.ui.open_table() {
        table::draw(scene, open, body, &mut canvas);
    } else if let Some(view) = scene.ui.output {
        output::draw_full_screen(scene, view, body, &mut canvas);
    } else if let Some(held) = scene.ui.outdated_page() {
        draw_body(
            Scene {
                situation: Situation {
                    state: &held.state,
                    ..scene.situation
                },
                ..scene
            },
            body,
            &mut canvas,
        );
        canvas.layout.click_targets.clear();
    } else {
        draw_body(scene, body, &mut canvas);
    }
    if let Some(open) = &scene.ui.dialog
        && scene.phrase_field().or(scene.problem_page()).is_none()
    {
        // The page below a dialog does not react to clicks.
        canvas.layout.click_targets.clear();
        canvas.layout.visible_question = None;
        dialog::draw(scene, open, body, &mut canvas);
    }
    if let Some(tab) = open_tab {
        let hint = match tab {
            _ if scene.state().is_over() => "Tab: next",
            Tab::Why => "Tab: next  m: the whole step",
            Tab::Commands => "Tab: next  w: preview  u: undo",
            _ => "Tab: next",
        };
        pane::draw_tabs(tab, hint, tabs, &mut canvas);
    }
    key_hints::draw(scene, bottom, &mut canvas);
    canvas.layout
}

/// Draws news that the page does not have. Returns the area above it.
fn draw_banner(scene: Scene<'_>, area: Rect, canvas: &mut Canvas<'_>) -> Rect {
    let mut doc = Doc::new(scene.theme, area.width);
    if let Some(news) = scene.ui.outdated_page().and_then(|held| held.news.as_ref()) {
        doc.marked(
            TextRole::Recovery,
            " CHANGED ",
            TextRole::Bad,
            &format!(" {}", scene.theme.fit(news, 2 * usize::from(area.width))),
        );
        doc.text(
            TextRole::Strong,
            " This question is outdated. Enter confirms nothing, and shows the new page.",
        );
    } else if *scene.situation.health == engine::WriteAccess::Vacant {
        doc.marked(
            TextRole::Recovery,
            " NOBODY DRIVES ",
            TextRole::Bad,
            " The driver is gone, and the session waits. T takes it over.",
        );
    }
    let (rest, banner) = split_bottom(area, doc.len() as u16);
    doc.draw(banner, canvas.buf, 0);
    rest
}

/// The tab that adds most to a page.
fn usual_tab(scene: Scene<'_>, page: PageKind<'_>) -> Tab {
    match page {
        _ if scene.state().own_stop().is_some() && scene.problem_page().is_some() => Tab::Why,
        _ if scene.problem_page().is_some() => Tab::Checks,
        PageKind::Decision(_) if space::has_affected(scene) => Tab::Affected,
        PageKind::Decision(pending) if pending.runs_step() => Tab::Checks,
        PageKind::Step if !scene.situation.output.is_empty() => Tab::Output,
        PageKind::Progress | PageKind::Step => Tab::Checks,
        _ => Tab::Why,
    }
}

fn draw_body(scene: Scene<'_>, mut body: Rect, canvas: &mut Canvas<'_>) {
    let page = scene.page();
    let problem = scene.problem_page();
    let place = space::place_of_checklist(scene, page, body);
    let has_panels = matches!(place, ChecklistPlace::Panel(_));
    match place {
        ChecklistPlace::Panel(width) => {
            checklist::draw_panel(scene, Rect { width, ..body }, canvas);
            body = right_of(body, width.into());
        }
        ChecklistPlace::Column(width) => {
            checklist::draw_narrow(scene, Rect { width, ..body }, canvas);
            body = right_of(body, width.into());
        }
        ChecklistPlace::Line => {
            checklist::draw_headings(scene, body, canvas);
            body = below(body, 1);
        }
        ChecklistPlace::Nowhere => {}
    }
    let space::Heights {
        needed,
        pane,
        hosts,
    } = space::divide(scene, page, body, 2 * u16::from(has_panels));
    let (upper, hosts_area) = split_bottom(body, hosts);
    let (mut area, pane_area) = split_bottom(upper, pane);
    hosts::draw(scene, hosts_area, canvas);
    if has_panels {
        canvas.draw_panel(area, page_title(scene, page));
        area = area.inner(Margin::new(1, 1));
    } else if place == ChecklistPlace::Line
        && body.height >= HEADLINE_GAP_HEIGHT_MIN
        && needed <= area.height.into()
        && (problem.is_some() || !matches!(page, PageKind::Plan | PageKind::Step))
    {
        // Separate the headline of a question from the lines above it.
        area = below(area, 1);
    }
    if scene.ui.dialog.is_some() {
        canvas.layout.click_targets.clear();
    }
    canvas.layout.tab = scene.ui.tab.unwrap_or_else(|| usual_tab(scene, page));
    canvas.layout.pane_takes_tab =
        problem.is_some() || !matches!(page, PageKind::Plan | PageKind::Step);
    pane::draw_docked(scene, pane_area, canvas);
    match problem {
        Some(open) => dialog::draw_as_page(scene, open, area, canvas),
        None => draw_page(scene, page, area, canvas),
    }
}

fn page_title(scene: Scene<'_>, page: PageKind<'_>) -> &'static str {
    match page {
        _ if scene.state().own_stop().is_some() && scene.problem_page().is_some() => "Decision",
        _ if scene.problem_page().is_some() => "Problem",
        PageKind::Plan => "Before you start",
        PageKind::Decision(_) | PageKind::GoOn => "Decision",
        PageKind::Progress | PageKind::Checking => "Now",
        PageKind::Lesson => "Learn",
        PageKind::Step => "Step",
        PageKind::Summary => "Result",
        PageKind::Debrief(_) => "Debrief",
    }
}

fn draw_page(scene: Scene<'_>, page: PageKind<'_>, full_area: Rect, canvas: &mut Canvas<'_>) {
    let width = text_width(full_area);
    let notices = notices::build(scene, page, width);
    let max_height = full_area.height / if full_area.height > 8 { 3 } else { 2 };
    let (area, notices_area) = split_bottom(full_area, max_height.min(notices.len() as u16));
    let area = match page {
        PageKind::Step => {
            let head = step_page::build_header(scene, width);
            let gap = u16::from(area.height >= 14);
            let (head_area, rest) = split_top(area, (head.len() as u16).min(area.height / 3) + gap);
            head.draw(head_area, canvas.buf, 0);
            rest
        }
        _ => area,
    };
    let field_area = right_of(area, 2);
    let field = scene
        .phrase_field()
        .map(|open| DialogFooter::new(scene, open, field_area));
    let (area, _) = split_bottom(
        area,
        field.as_ref().map_or(0, |field| field.doc.len() as u16),
    );
    let height = usize::from(area.height);
    let mut doc = Doc::with_selection(scene.theme, width, scene.selected());
    let mut question = None;
    match page {
        PageKind::Plan => {
            question = Some(PLAN_QUESTION);
            plan::write_page(scene, &mut doc);
        }
        PageKind::Decision(pending) => {
            question = pending.question_id(scene.state());
            doc = decision::build_page(scene, pending, &doc, height, canvas.layout.has_pane);
        }
        PageKind::Lesson => {
            question = pending_decision::lesson_id(scene.state(), scene.ui);
            lesson::write_page(scene.state(), &mut doc);
        }
        PageKind::Checking => super::resume::write_checks(scene, &mut doc),
        PageKind::GoOn => {
            question = resume::question_id(scene.situation, scene.ui);
            super::resume::write_question(scene, &mut doc);
        }
        PageKind::Progress => progress::write_page(scene, &mut doc, height),
        PageKind::Step => {
            step_page::write_page(scene, &mut doc);
            doc.trim_end();
        }
        PageKind::Summary => summary::write_page(&scene.account(), &mut doc),
        PageKind::Debrief(lines) => debrief::write_page(lines, &mut doc),
    }
    let scroll = match doc.selected_lines {
        Some(range) if scene.ui.follow_selected => scroll_to(scene.ui.scroll, height, range),
        _ => scene.ui.scroll,
    };
    let scroll = canvas.draw_scrolled(&doc, area, scroll);
    canvas.draw_scrolled(&notices, notices_area, 0);
    if let Some(field) = field {
        field.draw(
            below(field_area, height.min(doc.len() - scroll + 1) as u16),
            full_area,
            canvas,
        );
    }
    let visible = scroll..scroll + height;
    if doc.last_warning >= Some(visible.end)
        && crate::flows::instructions::has_unread(scene.state(), scene.ui)
    {
        let text = format!(
            "{:1$}",
            "A WARNING follows: read on before you do anything",
            usize::from(width)
        );
        canvas.write(split_bottom(notices_area, 1).1, TextRole::Bad, &text);
    }
    let layout = &mut canvas.layout;
    layout.page_height = height;
    layout.page_scroll = scroll;
    layout.page_lines = doc.len();
    layout.visible_question = question.filter(|_| visible.end >= doc.required_lines);
    let shown = scene.shown_step().filter(|_| {
        matches!(page, PageKind::Step | PageKind::Decision(_)) && visible.end >= doc.required_lines
    });
    layout.read_step = shown
        .map(|(step, _)| step.id.clone())
        .filter(|id| scene.state().is_current(id));
    layout.is_selection_visible = doc
        .selected_lines
        .is_some_and(|(first, _)| visible.contains(&first));
    layout.item_lines = doc.items;
}
