//! The line below the top line: which host leads, and how much of the cluster is up. It is missing on low screens and
//! in runbooks that do not watch the leader.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr as _;

use super::Scene;
use crate::{
    canvas::{Canvas, GAP, last_columns},
    compose::only_if,
    theme::Role,
};
use ::text::words::{clock, count};
use engine::{LeaderSeen, LeaderTone};

/// Older findings may be out of date. This is three times the interval between two checks.
const OLD_MS: u64 = 6_000;
/// If a state is older than the first check, its duration is shown only after this time.
const LASTS_MS: u64 = 60_000;
/// With less room for words, the times are left out.
const WORDS_LEAST: usize = 24;
const LABEL: &str = " leader  ";

pub fn draw(scene: Scene<'_>, seen: &LeaderSeen, area: Rect, canvas: &mut Canvas<'_>) {
    let (state, theme, now) = (scene.state(), scene.theme, scene.situation.now);
    let room = usize::from(area.width).saturating_sub(LABEL.len() + 1);
    let counted = seen.beside.as_ref().map(|words| theme.clean(words));
    // A warning if some hosts answer and others do not.
    let down = seen
        .beside
        .as_ref()
        .is_some_and(|words| words.contains("DOWN"))
        .then_some(Role::Bad);
    let age = now.since(seen.confirmed);
    let (role, sign) = match seen.tone {
        LeaderTone::Unwatched => {
            let counted = theme.cut(&counted.unwrap_or_default(), room);
            canvas.write(
                area,
                down.unwrap_or(Role::Plain),
                &format!(" cluster {counted}"),
            );
            return;
        }
        LeaderTone::Unknown => (Role::Warn, "? "),
        _ if age > OLD_MS => (Role::Warn, "? "),
        LeaderTone::Leads => (Role::Good, ""),
        // Expected: this session has stopped the service.
        LeaderTone::Waits if state.left_stopped().is_some() => (Role::Plain, ""),
        // Expected: this session has prepared the leader, so it must not be advertised. A host that is back was not
        // prepared.
        LeaderTone::Elected if state.has_prepared() && state.runs_again().is_none() => {
            (Role::Plain, "")
        }
        LeaderTone::Waits | LeaderTone::Elected => (Role::Warn, "! "),
    };
    let words = theme.clean_line(&format!("{sign}{}", seen.words));
    // How long the state lasts. After the first check, this is still unknown.
    let lasts = now.since(seen.since);
    let mut lasting = (!seen.longer || lasts >= LASTS_MS)
        .then(|| format!("for {}{}", only_if(seen.longer, "over "), clock(lasts)));
    // The right side of the line, the most important part first.
    let mut times = Vec::from_iter(counted);
    if seen.tone == LeaderTone::Unknown {
        times.extend(lasting.take());
        times.extend(
            seen.before
                .iter()
                .map(|words| format!("before: {}", theme.clean(words))),
        );
    } else {
        times.push(format!("checked {}s ago", age / 1_000));
        times.extend((seen.elections > 0).then(|| count(seen.elections.into(), "leader change")));
    }
    while times.join("  ").width() > room.saturating_sub(GAP + WORDS_LEAST.min(words.width())) {
        times.pop();
    }
    let times = times.join("  ");
    let words_room = room.saturating_sub(only_if(!times.is_empty(), times.width() + GAP));
    let words = lasting
        .map(|lasting| format!("{words} {lasting}"))
        .filter(|both| both.width() <= words_room)
        .unwrap_or_else(|| theme.cut(&words, words_room));
    let rest = canvas.write(area, Role::Dim, LABEL);
    let rest = canvas.write(rest, role, &words);
    let role = if age > OLD_MS {
        Role::Warn
    } else {
        down.unwrap_or(Role::Dim)
    };
    canvas.write(last_columns(rest, times.width() + 1), role, &times);
}
