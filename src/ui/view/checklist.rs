//! Draws the checklist, or only its headings in one line.

use ratatui::layout::{Margin, Rect};
use unicode_width::UnicodeWidthStr as _;

use super::Scene;
use crate::{
    content::checklist::{Item, sections},
    drawing::{
        canvas::{Canvas, last_columns, right_of},
        doc::centred_start,
        theme::{TextRole, Theme},
    },
    keys::mouse::ClickTarget,
};
use session::StepDisplayStatus;
use text::words::clock;

/// Spaces between two headings.
const GAP: usize = 3;

enum ListLine<'a> {
    Blank,
    Heading(String),
    NoUndo,
    Item(&'a Item<'a>),
}

/// Draws it in a frame, with the time of each item.
pub fn draw_panel(scene: Scene<'_>, area: Rect, canvas: &mut Canvas<'_>) {
    draw(scene, canvas.draw_panel(area, "Checklist"), true, canvas);
}

/// Draws it with only a line between it and the page.
pub fn draw_narrow(scene: Scene<'_>, area: Rect, canvas: &mut Canvas<'_>) {
    for row in last_columns(area, 1).rows() {
        canvas.write(row, TextRole::Dim, scene.theme.vertical_bar());
    }
    draw(scene, area.inner(Margin::new(1, 0)), false, canvas);
}

fn draw(scene: Scene<'_>, area: Rect, has_times: bool, canvas: &mut Canvas<'_>) {
    let (state, theme) = (scene.state(), scene.theme);
    let sections = sections(state, scene.situation.now);
    let mut lines = Vec::new();
    let mut can_undo = true;
    for section in &sections {
        lines.extend((!lines.is_empty()).then_some(ListLine::Blank));
        if !matches!(&section.items[..], [only] if only.title == section.title) {
            lines.push(ListLine::Heading(section.heading()));
        }
        for item in &section.items {
            lines.extend(
                (item.has_no_undo && std::mem::take(&mut can_undo)).then_some(ListLine::NoUndo),
            );
            lines.push(ListLine::Item(item));
        }
    }
    if lines.len() > area.height.into() {
        lines.retain(|line| !matches!(line, ListLine::Blank));
    }
    let shown = scene
        .shown_step()
        .and_then(|(step, _)| state.position(&step.id))
        .unwrap_or(0);
    let index = lines
        .iter()
        .position(|line| matches!(line, ListLine::Item(item) if item.steps.contains(&shown)));
    let from = centred_start(index.unwrap_or(0), area.height.into(), lines.len());
    for (line, row) in lines.into_iter().skip(from).zip(area.rows()) {
        let bar = theme.horizontal_bar();
        let (role, text) = match line {
            ListLine::Blank => continue,
            ListLine::Heading(title) => (TextRole::Strong, theme.fit(&title, row.width.into())),
            ListLine::NoUndo => (
                TextRole::Warn,
                format!("{bar} no undo below {}", bar.repeat(row.width.into())),
            ),
            ListLine::Item(item) => {
                draw_item(
                    item,
                    has_times,
                    scene.ui.viewing.is_some() && item.steps.contains(&shown),
                    row,
                    canvas,
                );
                continue;
            }
        };
        canvas.write(row, role, &text);
    }
}

/// The symbol of an item, and its role.
pub fn item_mark(theme: Theme, item: &Item<'_>) -> (char, TextRole) {
    let (symbol, _, role) = theme.condition(item.status);
    match item.status {
        StepDisplayStatus::Done if item.was_overridden => ('!', TextRole::Warn),
        StepDisplayStatus::Running | StepDisplayStatus::Verifying => (theme.cursor(), role),
        _ => (symbol, role),
    }
}

fn draw_item(item: &Item<'_>, has_time: bool, is_viewed: bool, row: Rect, canvas: &mut Canvas<'_>) {
    let theme = canvas.theme;
    let (symbol, role) = item_mark(theme, item);
    let rest = canvas.write(row, role, &format!("{symbol} "));
    let time = text::compose::only_if(
        has_time,
        text::compose::prefixed(" ", item.took_ms.map(clock)),
    );
    let role = match item.status {
        _ if is_viewed => TextRole::Selected,
        _ if item.is_current => TextRole::Strong,
        StepDisplayStatus::Locked => TextRole::Dim,
        _ => TextRole::Plain,
    };
    canvas.write(
        rest,
        role,
        &theme.fit(
            item.title,
            usize::from(rest.width).saturating_sub(time.len()),
        ),
    );
    canvas.write(last_columns(rest, time.len()), TextRole::Dim, &time);
    canvas.add_click_target(row, ClickTarget::Step(item.step.clone()));
}

pub fn draw_headings(scene: Scene<'_>, area: Rect, canvas: &mut Canvas<'_>) {
    let theme = scene.theme;
    let mut parts = Vec::new();
    for section in sections(scene.state(), scene.situation.now) {
        let (symbol, _, role) = theme.condition(section.status());
        parts.push((
            format!("{symbol} {}", theme.clean_line(section.title)),
            role,
        ));
    }
    // If there is not enough space, completed phases are omitted first.
    while parts
        .iter()
        .map(|(text, _)| text.width() + GAP)
        .sum::<usize>()
        > usize::from(area.width)
        && parts
            .first()
            .is_some_and(|(_, role)| *role != TextRole::Strong)
    {
        parts.remove(0);
    }
    let mut rest = right_of(area, 1);
    for (text, role) in parts {
        rest = right_of(canvas.write(rest, role, &text), GAP);
    }
}
