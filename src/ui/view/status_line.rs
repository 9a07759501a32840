//! The line below the top line: up or down, since when, what runs, and whether an undo is possible. The leader gets the
//! space that is left. The line is missing on short screens, and if nothing says whether the cluster is up.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr as _;

use super::Scene;
use crate::{
    drawing::{
        canvas::{Canvas, right_of},
        theme::TextRole,
    },
    keys::handlers::Situation,
};
use engine::{LeaderDisplay, LeaderPhase, Serving};
use session::{Stamp, State, UndoStatus};
use text::compose::{only_if, prefixed};
use text::words::clock;

/// Older findings may be out of date. This is three times the interval between two checks.
const STALE_MS: u64 = 6_000;

type Part = (TextRole, String);

pub fn draw(scene: Scene<'_>, area: Rect, canvas: &mut Canvas<'_>) {
    let Situation {
        state, leader, now, ..
    } = scene.situation;
    let (service, undo) = (service(scene.situation), undo(state));
    let members = leader
        .and_then(|leader| leader.running_members.as_ref())
        .map(|members| {
            // Hosts that this session has stopped are no warning.
            let role = if members.has_failed && state.step_that_left_stopped().is_none() {
                TextRole::Warn
            } else {
                TextRole::Plain
            };
            let room =
                usize::from(area.width).saturating_sub(service.1.width() + undo.1.width() + 8);
            (role, scene.theme.fit(&members.description, room))
        });
    let parts = [
        Some(service),
        members,
        Some(undo),
        leader.and_then(|leader| describe_leader(leader, now)),
    ];
    let mut rest = right_of(area, 1);
    for (index, (role, text)) in parts
        .iter()
        .flatten()
        .filter(|(_, text)| !text.is_empty())
        .enumerate()
    {
        // A few letters of the leader's name would say nothing.
        if *role == TextRole::Dim && text.width() + " | ".len() > rest.width.into() {
            break;
        }
        if index > 0 {
            rest = canvas.write(
                rest,
                TextRole::Dim,
                &format!(" {} ", scene.theme.vertical_bar()),
            );
        }
        rest = canvas.write(rest, *role, &scene.theme.fit(text, rest.width.into()));
    }
}

fn is_stale(leader: &LeaderDisplay, now: Stamp) -> bool {
    leader.phase != LeaderPhase::Unwatched && now.since(leader.last_checked) > STALE_MS
}

/// Whether the cluster serves, by a recent look. No page may say more than this line.
pub fn seen_serving(state: &State, leader: Option<&LeaderDisplay>, now: Stamp) -> Option<Serving> {
    let watched = leader
        .filter(|leader| !is_stale(leader, now))
        .and_then(|leader| leader.serving);
    // A check of the session can see a start some seconds before the watcher does.
    if let Some(since) = state.gate_saw_serving_at
        && now.since(since) <= STALE_MS
        && !state.keeps_down()
        && watched.is_none_or(|seen| !seen.is_up && seen.since.utc_ms < since.utc_ms)
    {
        return Some(Serving {
            is_up: true,
            since,
            began_earlier: false,
        });
    }
    watched
}

fn service(
    Situation {
        state, leader, now, ..
    }: Situation<'_>,
) -> Part {
    let seen = seen_serving(state, leader, now);
    let recorded = state
        .cluster_outage()
        .filter(|_| !state.is_over())
        .map(|outage| outage.since);
    let (is_up, since, began_earlier) = match (seen, recorded) {
        // The record knows the time before this process began to watch.
        (Some(seen), Some(since))
            if !seen.is_up && seen.began_earlier && since.utc_ms < seen.since.utc_ms =>
        {
            (false, since, true)
        }
        (Some(seen), _) => (seen.is_up, seen.since, seen.began_earlier),
        (None, Some(since)) if state.keeps_down() => (false, since, true),
        (None, _) => return (TextRole::Warn, "up or down: unknown".to_owned()),
    };
    let (role, word) = if is_up {
        (TextRole::Good, "UP")
    } else {
        (TextRole::Bad, "DOWN")
    };
    (
        role,
        format!(
            "{word} for {}{}",
            only_if(began_earlier, "over "),
            crate::content::model::duration_in_seconds(now.since(since))
        ),
    )
}

fn undo(state: &State) -> Part {
    let is_replaced = || {
        state.undo.iter().any(|entry| {
            state.replacing_step(entry).is_some()
                || matches!(entry.status, UndoStatus::Settled { .. })
                    && matches!(
                        entry.kind.role(),
                        Some(runbook::kind::Role::Restores { .. })
                    )
        })
    };
    let (role, text) = if state.is_untouched() {
        (TextRole::Plain, "nothing changed")
    } else if state.is_over() {
        (TextRole::Plain, "session over")
    } else if state.passed_point_of_no_return().is_some() || is_replaced() {
        (TextRole::Warn, "no undo")
    } else if state.pending_point_of_no_return().is_some() {
        (TextRole::Warn, "undo unknown")
    } else if state.irreversible_changes().is_empty() {
        (TextRole::Plain, "can still undo")
    } else {
        (TextRole::Warn, "can undo in part")
    };
    (role, text.to_owned())
}

fn describe_leader(leader: &LeaderDisplay, now: Stamp) -> Option<Part> {
    let text = &leader.description;
    Some(match leader.phase {
        LeaderPhase::Unwatched => return None,
        LeaderPhase::Unknown => (
            TextRole::Warn,
            format!(
                "leader {text}{}",
                prefixed("; before: ", leader.last_leader.as_ref())
            ),
        ),
        _ if is_stale(leader, now) => (
            TextRole::Warn,
            format!("{} ago: {text}", clock(now.since(leader.last_checked))),
        ),
        LeaderPhase::Waiting => (TextRole::Dim, format!("leader: {text}")),
        LeaderPhase::Leading | LeaderPhase::Elected => (TextRole::Dim, text.clone()),
    })
}
