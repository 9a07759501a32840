//! The top line: cluster, mode, clocks, and the time until the next event. On narrow screens the mode stays longest.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::Scene;
use crate::{
    content::{messages, model},
    drawing::{
        canvas::{Canvas, GAP, last_columns, right_of, width_with_gaps},
        theme::TextRole,
    },
};
use runbook::Mode;
use session::{Countdown, active_countdowns};
use text::compose::only_if;
use text::words::clock;

/// With little space, the title of a clock is cut to this width.
const SHORT_TITLE_WIDTH: usize = 16;
/// An event is near if there is hardly time for another step.
const NEAR_MS: u64 = 5 * 60 * 1_000;

pub fn draw(scene: Scene<'_>, area: Rect, canvas: &mut Canvas<'_>) {
    let opened = &scene.state().session.opened;
    let (practice, width) = (opened.inventory.practice, usize::from(area.width));
    let role = match opened.mode {
        _ if practice => TextRole::Drill,
        Mode::Training => TextRole::Training,
        Mode::Recovery => TextRole::Recovery,
    };
    let mut mode = messages::mode_label(opened.mode, practice).to_owned()
        + only_if(!scene.situation.is_writing(), "  READ ONLY");
    if width > mode.len() + 2 {
        mode = format!(" {mode} ");
    }
    let mut rest = area;
    if let space @ 6.. = width.saturating_sub(mode.len()) {
        let cluster = scene
            .theme
            .fit(&opened.inventory.cluster, (space - 2).min(24));
        rest = canvas.write(rest, TextRole::Strong, &format!(" {cluster} "));
    }
    // Cut without a mark: on a very narrow screen, only the mark would remain.
    rest = canvas.write(rest, role, &mode);
    let parts = clock_texts(scene, usize::from(rest.width).saturating_sub(2));
    rest = last_columns(rest, line_width(&parts) + 1);
    for (text, role) in parts {
        rest = right_of(canvas.write(rest, role, &text), GAP);
    }
}

type ClockText = (String, TextRole);

fn line_width(parts: &[ClockText]) -> usize {
    width_with_gaps(parts.iter().map(|(text, _)| text.width()))
}

/// As many clocks as fit. Titles are shortened first, and the time until the next event is removed last.
fn clock_texts(scene: Scene<'_>, space: usize) -> Vec<ClockText> {
    let state = scene.state();
    let end = model::end_time(state).unwrap_or(scene.situation.now);
    let mut upcoming = active_countdowns(state);
    upcoming.sort_by_key(|clock| clock.at_ms);
    let incident = clock(if state.is_over() {
        text::words::clock_difference_ms(state.session.opened_at.utc_ms, end.utc_ms)
    } else {
        end.since(state.session.opened_at)
    });
    let step = scene.shown_step().and_then(|(step, _)| {
        let from = model::waiting_since(state, step)?;
        Some((
            format!("step {}", clock(step.closed_at.unwrap_or(end).since(from))),
            TextRole::Plain,
        ))
    });
    let session = (format!("session {incident}"), TextRole::Plain);
    // Whether the session and the step are shown, how many clocks, and the longest title of a clock.
    let layouts = [
        (true, true, usize::MAX, usize::MAX),
        (true, true, usize::MAX, SHORT_TITLE_WIDTH),
        (true, false, usize::MAX, SHORT_TITLE_WIDTH),
        (true, false, 1, SHORT_TITLE_WIDTH),
        (false, false, 1, SHORT_TITLE_WIDTH),
        (true, false, 1, 0),
        (false, false, 1, 0),
    ];
    for (with_session, with_step, count, longest) in layouts {
        let mut parts = Vec::new();
        parts.extend(with_session.then(|| session.clone()));
        parts.extend(step.clone().filter(|_| with_step));
        let clocks = upcoming.iter().take(count);
        parts.extend(clocks.map(|clock| countdown(scene, clock, longest)));
        if !parts.is_empty() && line_width(&parts) <= space {
            return parts;
        }
    }
    only_if(incident.width() <= space, vec![(incident, TextRole::Plain)])
}

/// The time until an event. An exclamation mark shows that it is near, also without colours.
fn countdown(scene: Scene<'_>, upcoming: &Countdown, longest: usize) -> ClockText {
    let title = scene.theme.fit(&upcoming.title, longest);
    let blank = only_if(!title.is_empty(), " ");
    match model::ms_between(scene.situation.now.utc_ms, upcoming.at_ms) {
        0 => (format!("! {title}{blank}due"), TextRole::Bad),
        left @ ..=NEAR_MS => (format!("! {title}{blank}{}", clock(left)), TextRole::Bad),
        left => (format!("{title}{blank}{}", clock(left)), TextRole::Plain),
    }
}
