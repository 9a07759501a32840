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
    report::standing::{Standing, UndoOutlook, is_stale},
};
use engine::{LeaderDisplay, LeaderPhase};
use session::Stamp;
use text::compose::{only_if, prefixed};
use text::words::clock;

type Part = (TextRole, String);

pub fn draw(scene: Scene<'_>, area: Rect, canvas: &mut Canvas<'_>) {
    let Situation {
        state, leader, now, ..
    } = scene.situation;
    let standing = Standing::new(state, now);
    let service = service(&standing, now);
    let undo = undo(&standing);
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

fn service(standing: &Standing, now: Stamp) -> Part {
    let Some(seen) = standing.service else {
        return (TextRole::Warn, "up or down: unknown".to_owned());
    };
    let (role, word) = if seen.is_up {
        (TextRole::Good, "UP")
    } else {
        (TextRole::Bad, "DOWN")
    };
    let length = crate::content::model::duration_in_seconds(now.since(seen.since));
    let over = only_if(seen.began_earlier, "over ");
    (role, format!("{word} for {over}{length}"))
}

fn undo(standing: &Standing) -> Part {
    let (role, text) = match standing.undo {
        UndoOutlook::NothingChanged => (TextRole::Plain, "nothing changed"),
        UndoOutlook::SessionOver => (TextRole::Plain, "session over"),
        UndoOutlook::Everything => (TextRole::Plain, "can still undo"),
        UndoOutlook::InPart => (TextRole::Warn, "can undo in part"),
        UndoOutlook::Unknown => (TextRole::Warn, "undo unknown"),
        UndoOutlook::Nothing => (TextRole::Warn, "no undo"),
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
