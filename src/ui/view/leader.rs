//! The line below the top line: which host leads, and how much of the cluster is up. It is missing on short screens and
//! in runbooks that do not watch the leader.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr as _;

use super::Scene;
use crate::{
    canvas::{Canvas, GAP, last_columns},
    compose::only_if,
    theme::Role,
};
use engine::{LeaderSeen, LeaderTone};
use text::words::{clock, count};

/// Older findings may be out of date. This is three times the interval between two checks.
const OLD_MS: u64 = 6_000;
/// If a state is older than the first check, its duration is shown only after this time.
const LASTS_MS: u64 = 60_000;
/// With less space for the status, the times are omitted.
const WORDS_LEAST: usize = 24;
const LABEL: &str = " leader  ";

pub fn draw(scene: Scene<'_>, leader: &LeaderSeen, area: Rect, canvas: &mut Canvas<'_>) {
    let (state, theme, now) = (scene.state(), scene.theme, scene.situation.now);
    let space = usize::from(area.width).saturating_sub(LABEL.len() + 1);
    let cluster = leader.beside.as_ref().map(|status| theme.clean(status));
    // A warning if some hosts answer and others do not.
    let down_role = leader
        .beside
        .as_ref()
        .is_some_and(|status| status.contains("DOWN"))
        .then_some(Role::Bad);
    let age = now.since(leader.confirmed);
    let (role, sign) = match leader.tone {
        LeaderTone::Unwatched => {
            let cluster = theme.cut(&cluster.unwrap_or_default(), space);
            canvas.write(
                area,
                down_role.unwrap_or(Role::Plain),
                &format!(" cluster {cluster}"),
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
    let status = theme.clean_line(&format!("{sign}{}", leader.words));
    // How long the state lasts. After the first check, this is still unknown.
    let elapsed = now.since(leader.since);
    let mut elapsed_text = (!leader.longer || elapsed >= LASTS_MS)
        .then(|| format!("for {}{}", only_if(leader.longer, "over "), clock(elapsed)));
    // The right side of the line, the most important part first.
    let mut details = Vec::from_iter(cluster);
    if leader.tone == LeaderTone::Unknown {
        details.extend(elapsed_text.take());
        details.extend(
            leader
                .before
                .iter()
                .map(|status| format!("before: {}", theme.clean(status))),
        );
    } else {
        details.push(format!("checked {}s ago", age / 1_000));
        details.extend(
            (leader.elections > 0).then(|| count(leader.elections.into(), "leader change")),
        );
    }
    while details.join("  ").width() > space.saturating_sub(GAP + WORDS_LEAST.min(status.width())) {
        details.pop();
    }
    let details = details.join("  ");
    let status_space = space.saturating_sub(only_if(!details.is_empty(), details.width() + GAP));
    let status = elapsed_text
        .map(|elapsed_text| format!("{status} {elapsed_text}"))
        .filter(|both| both.width() <= status_space)
        .unwrap_or_else(|| theme.cut(&status, status_space));
    let rest = canvas.write(area, Role::Dim, LABEL);
    let rest = canvas.write(rest, role, &status);
    let role = if age > OLD_MS {
        Role::Warn
    } else {
        down_role.unwrap_or(Role::Dim)
    };
    canvas.write(last_columns(rest, details.width() + 1), role, &details);
}
