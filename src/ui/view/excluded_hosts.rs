//! Shows the repairs for excluded hosts, and which of these hosts are back.

use crate::drawing::{doc::Doc, theme::TextRole};
use session::State;

/// Adds the work on the hosts that answer again, or on those that do not. Returns whether there is any.
pub fn write_repairs(state: &State, doc: &mut Doc, have_returned: bool) -> bool {
    let before = doc.len();
    for follow_up in state.follow_ups() {
        let host = &follow_up.host;
        let returned = state
            .exclusion(host)
            .and_then(|excluded| excluded.describe_return(state.main_service()));
        if returned.is_some() != have_returned {
            continue;
        }
        doc.text(
            TextRole::Bad,
            &match returned {
                Some(back) => format!("{back}. Do this now, then press x:"),
                None => format!(
                    "{} (excluded: {}), do this, then press x:",
                    text::words::capitalized(&state.when_to_repair(host)),
                    follow_up.reason
                ),
            },
        );
        if state.inventory().practice {
            doc.text(TextRole::Dim, "  In a practice, it is enough to read this.");
        }
        for (number, todo) in (1..).zip(&follow_up.tasks) {
            doc.task(&format!("  {number} "), todo);
        }
        doc.gap();
    }
    doc.len() > before
}
