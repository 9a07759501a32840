//! Things that the engineer does on the screen without changing the session. A drill reports them in its debrief; the
//! journal never has them.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::{dialog::DialogKind, ui_state::UiState};
use session::State;

/// Something that the engineer did on the screen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Activity {
    /// Typed a confirmation phrase wrongly.
    MistypedPhrase,
    /// Opened the list of keys or commands.
    Keys,
    /// Opened the whole step behind a decision.
    Details,
    /// Opened the evidence.
    Evidence,
    /// Opened the commands for doing a step by hand.
    ByHand,
    /// Opened the preview of a step.
    Preview,
    /// Opened a table.
    Table,
}

/// Receives each activity, with the state of the session at that moment.
pub type OnActivity = Arc<dyn Fn(&State, Activity) + Send + Sync>;

/// Returns the help pages that are open. One can cover another.
pub(crate) fn open_pages(ui: &UiState) -> Vec<Activity> {
    let mut pages = Vec::from_iter(match ui.dialog_kind() {
        Some(DialogKind::Help(_)) => Some(Activity::Keys),
        Some(DialogKind::Details(open)) if open.subject.is_result => None,
        Some(DialogKind::Details(open)) if open.tab == crate::pane::Tab::Checks => {
            Some(Activity::Evidence)
        }
        Some(DialogKind::Details(_)) => Some(Activity::Details),
        Some(DialogKind::Manual(_)) => Some(Activity::ByHand),
        Some(DialogKind::Preview(_)) => Some(Activity::Preview),
        _ => None,
    });
    pages.extend(ui.open_table().map(|_| Activity::Table));
    pages.extend(ui.shows_details.then_some(Activity::Details));
    pages
}
