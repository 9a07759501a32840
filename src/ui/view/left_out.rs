//! Shows the repairs for excluded hosts, and which of these hosts are back.

use crate::{doc::Doc, theme::Role};
use session::State;

/// Adds the work on the hosts that answer again, or on those that do not. Returns whether there is any.
pub fn repairs(state: &State, doc: &mut Doc, are_back: bool) -> bool {
    let before = doc.len();
    for end in state.open_ends() {
        let host = &end.host;
        let back = state.is_left_out(host).filter(|one| one.answers_again());
        if back.is_some() != are_back {
            continue;
        }
        doc.text(
            Role::Bad,
            &match back.and_then(|one| one.back.as_ref()) {
                Some((_, seen)) => format!("{host} IS BACK: {seen}. Do this now, then press x:"),
                None => format!(
                    "WHEN {host} RETURNS (excluded: {}), do this, then press x:",
                    end.reason
                ),
            },
        );
        for (number, todo) in (1..).zip(&end.todo) {
            doc.marked(Role::Bad, &format!("  {number} "), Role::Plain, todo);
        }
        if !are_back && let Some(directory) = state.inventory().practice_directory() {
            doc.text(Role::Dim, "  Practice: switch it on from another terminal:");
            doc.text(
                Role::Plain,
                &format!("  firstlight practice machine on {host} --dir {directory}"),
            );
        }
        doc.gap();
    }
    doc.len() > before
}
