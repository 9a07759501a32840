//! Draws the whole frame.

use ratatui::{buffer::Buffer, layout::Rect};

use super::{
    decision, key_hints, leader, notices, output, phases, plan, progress, step_list, step_page,
    summary, table, top_line,
};
use crate::{
    canvas::{Canvas, below, last_columns, right_of, split_bottom, split_top, text_width},
    dialog,
    doc::{Doc, scroll_to},
    handlers::Situation,
    model::PageItem,
    pending_decision::{self, PendingDecision},
    selection,
    theme::{TextRole, Theme},
    ui_state::{FrameLayout, PLAN_QUESTION, UiState},
};
use runbook::model::Step;
use session::{SessionLifecycle, State, StepState};

/// From this width on, the list of steps is next to the page. Narrower screens show one line with the phases.
const STEP_LIST_WIDTH_MIN: u16 = 110;
/// Shorter screens do not show that line.
const PHASES_HEIGHT_MIN: u16 = 14;
/// Shorter screens have no space for the line about the leader.
const LEADER_HEIGHT_MIN: u16 = 14;
/// Shorter screens do not show output below the page.
const OUTPUT_HEIGHT_MIN: u16 = 16;
/// From this height on, there is an empty line above the headline of a decision.
const HEADLINE_GAP_HEIGHT_MIN: u16 = 20;

/// Facts that stay the same while the wizard runs.
#[derive(Default)]
pub struct StaticInfo {
    /// A sentence about the speed of a practice cluster.
    pub practice_note: Option<String>,
    /// The length of earlier outages, for an exercise on a real cluster.
    pub outage_note: Option<String>,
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
    Step,
    Summary,
}

impl<'a> Scene<'a> {
    pub fn state(self) -> &'a State {
        self.situation.state
    }

    pub fn shown_step(self) -> Option<(&'a StepState, &'a Step)> {
        self.ui.shown_step(self.state())
    }

    pub fn decision(self) -> Option<PendingDecision<'a>> {
        pending_decision::pending_decision(self.situation, self.ui)
    }

    pub fn selected(self) -> Option<PageItem> {
        selection::selected_item(self.situation, self.ui)
    }

    pub fn page(self) -> PageKind<'a> {
        match self.state().lifecycle {
            SessionLifecycle::Opening => PageKind::Plan,
            SessionLifecycle::Ended { .. } if self.ui.viewing.is_none() => PageKind::Summary,
            _ if pending_decision::shows_progress(self.situation, self.ui) => PageKind::Progress,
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
    if area.height >= LEADER_HEIGHT_MIN
        && let Some(leader) = scene.situation.leader
    {
        leader::draw(scene, leader, rest, &mut canvas);
        rest = below(rest, 1);
    }
    let (body, bottom) = split_bottom(rest, u16::from(rest.height > 1));
    if let Some(open) = scene.ui.open_table() {
        table::draw(scene, open, body, &mut canvas);
    } else if let Some(view) = scene.ui.output {
        output::draw_full_screen(scene, view, body, &mut canvas);
    } else {
        draw_body(scene, body, &mut canvas);
    }
    if let Some(open) = &scene.ui.dialog {
        // The page below a dialog does not react to clicks.
        canvas.layout.click_targets.clear();
        dialog::draw(scene, open, body, &mut canvas);
    }
    key_hints::draw(scene, bottom, &mut canvas);
    canvas.layout
}

fn draw_body(scene: Scene<'_>, mut body: Rect, canvas: &mut Canvas<'_>) {
    let page = scene.page();
    let has_begun = !matches!(page, PageKind::Plan);
    let is_wide = body.width >= STEP_LIST_WIDTH_MIN;
    if has_begun && !is_wide && body.height >= PHASES_HEIGHT_MIN {
        phases::draw(scene, body, canvas);
        body = below(body, 1);
    }
    // The height of the output with its border.
    let output_height = match body.height {
        _ if !matches!(page, PageKind::Step) => 0,
        ..OUTPUT_HEIGHT_MIN => 0,
        _ if scene.situation.output.is_empty() => 1,
        height @ 34.. => height * 3 / 10,
        height => (height / 5).max(3),
    };
    let (mut upper, lower) = split_bottom(body, output_height);
    if has_begun && is_wide {
        // The list of steps, its border, and an empty column.
        let width = (upper.width / 3).min(42);
        step_list::draw(
            scene,
            Rect {
                width: width - 1,
                ..upper
            },
            canvas,
        );
        for line in (Rect { width, ..upper }).rows() {
            canvas.write(
                last_columns(line, 1),
                TextRole::Dim,
                scene.theme.vertical_bar(),
            );
        }
        upper = right_of(upper, usize::from(width + 1));
    }
    draw_page(scene, page, upper, canvas);
    output::draw_strip(scene, lower, canvas);
}

fn draw_page(scene: Scene<'_>, page: PageKind<'_>, full_area: Rect, canvas: &mut Canvas<'_>) {
    let width = text_width(full_area);
    let notices = notices::build(scene, page, width);
    let max_height = full_area.height / if full_area.height > 8 { 3 } else { 2 };
    let (area, notices_area) = split_bottom(full_area, max_height.min(notices.len() as u16));
    let area = match page {
        PageKind::Plan => area,
        PageKind::Step => {
            let head = step_page::build_header(scene, width);
            let gap = u16::from(area.height >= 14);
            let (head_area, rest) = split_top(area, (head.len() as u16).min(area.height / 3) + gap);
            head.draw(head_area, canvas.buf, 0);
            rest
        }
        // Separate the headline of a question from the lines above it.
        _ => below(area, u16::from(full_area.height >= HEADLINE_GAP_HEIGHT_MIN)),
    };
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
            doc = decision::build_page(scene, pending, &doc, height);
        }
        PageKind::Progress => progress::write_page(scene, &mut doc, height),
        PageKind::Step => step_page::write_page(scene, &mut doc),
        PageKind::Summary => summary::write_page(scene, &mut doc),
    }
    let scroll = match doc.selected_lines {
        Some(range) if scene.ui.follow_selected => scroll_to(scene.ui.scroll, height, range),
        _ => scene.ui.scroll,
    };
    let scroll = canvas.draw_scrolled(&doc, area, scroll);
    canvas.draw_scrolled(&notices, notices_area, 0);
    let visible = scroll..scroll + height;
    let layout = &mut canvas.layout;
    layout.page_height = height;
    layout.page_scroll = scroll;
    layout.page_lines = doc.len();
    layout.page_end = (area.x, area.y + height.min(doc.len() - scroll) as u16);
    layout.visible_question = question.filter(|_| visible.end >= doc.required_lines);
    layout.is_selection_visible = doc
        .selected_lines
        .is_some_and(|(first, _)| visible.contains(&first));
    layout.item_lines = doc.items;
}
