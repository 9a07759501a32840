//! The line below the top line: which host leads, and how much of the cluster is up. It is missing on short screens and
//! in runbooks that do not watch the leader.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr as _;

use super::Scene;
use crate::drawing::{
    canvas::{Canvas, GAP, last_columns},
    compose::only_if,
    theme::TextRole,
};
use engine::{LeaderDisplay, LeaderPhase};
use text::words::{clock, count};

/// Older findings may be out of date. This is three times the interval between two checks.
const STALE_MS: u64 = 6_000;
/// If a state is older than the first check, its duration is shown only after this time.
const SHOWN_DURATION_MIN_MS: u64 = 60_000;
/// With less space for the status, the times are omitted.
const STATUS_WIDTH_MIN: usize = 24;
const LABEL: &str = " leader  ";

pub fn draw(scene: Scene<'_>, leader: &LeaderDisplay, area: Rect, canvas: &mut Canvas<'_>) {
    let (state, theme, now) = (scene.state(), scene.theme, scene.situation.now);
    let space = usize::from(area.width).saturating_sub(LABEL.len() + 1);
    let cluster = leader
        .running_members
        .as_ref()
        .map(|status| theme.clean(&status.description));
    // Hosts that this session has stopped are no warning.
    let down_role = leader
        .running_members
        .as_ref()
        .is_some_and(|status| status.has_failed && state.step_that_left_stopped().is_none())
        .then_some(TextRole::Bad);
    let age = now.since(leader.last_checked);
    let (role, sign) = match leader.phase {
        LeaderPhase::Unwatched => {
            let cluster = theme.cut(
                &cluster.unwrap_or_else(|| "not checked yet".to_owned()),
                space,
            );
            canvas.write(
                area,
                down_role.unwrap_or(TextRole::Plain),
                &format!(" cluster {cluster}"),
            );
            return;
        }
        LeaderPhase::Unknown => (TextRole::Warn, "? "),
        _ if age > STALE_MS => (TextRole::Warn, "? "),
        LeaderPhase::Leading => (TextRole::Good, ""),
        // Expected: this session has stopped the service.
        LeaderPhase::Waiting if state.step_that_left_stopped().is_some() => (TextRole::Plain, ""),
        // Expected: this session has prepared the leader, so it must not be advertised. A host that is back was not
        // prepared.
        LeaderPhase::Elected
            if state.has_prepared_flags() && state.running_excluded_host().is_none() =>
        {
            (TextRole::Plain, "")
        }
        LeaderPhase::Waiting | LeaderPhase::Elected => (TextRole::Warn, "! "),
    };
    let status = theme.clean_line(&format!("{sign}{}", leader.description));
    // How long the state lasts. After the first check, this is still unknown.
    let elapsed = now.since(leader.since);
    let mut elapsed_text = (!leader.began_earlier || elapsed >= SHOWN_DURATION_MIN_MS).then(|| {
        format!(
            "for {}{}",
            only_if(leader.began_earlier, "over "),
            clock(elapsed)
        )
    });
    // The right side of the line, the most important part first.
    let mut details = Vec::from_iter(cluster);
    if leader.phase == LeaderPhase::Unknown {
        details.extend(elapsed_text.take());
        details.extend(
            leader
                .last_leader
                .iter()
                .map(|status| format!("before: {}", theme.clean(status))),
        );
    } else {
        details.push(format!("checked {}s ago", age / 1_000));
        details.extend((leader.elections > 0).then(|| {
            count(leader.elections.into(), "leader change")
                + only_if(state.resumed_at.is_some(), " since the resume")
        }));
    }
    while details.join("  ").width()
        > space.saturating_sub(GAP + STATUS_WIDTH_MIN.min(status.width()))
    {
        details.pop();
    }
    let details = details.join("  ");
    let status_space = space.saturating_sub(only_if(!details.is_empty(), details.width() + GAP));
    let status = elapsed_text
        .map(|elapsed_text| format!("{status} {elapsed_text}"))
        .filter(|both| both.width() <= status_space)
        .unwrap_or_else(|| theme.cut(&status, status_space));
    let rest = canvas.write(area, TextRole::Dim, LABEL);
    let rest = canvas.write(rest, role, &status);
    let role = if age > STALE_MS {
        TextRole::Warn
    } else {
        down_role.unwrap_or(TextRole::Dim)
    };
    canvas.write(last_columns(rest, details.width() + 1), role, &details);
}
