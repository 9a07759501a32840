//! The texts that several parts of the wizard share. Texts of the session, such as the reasons for a block, are shown
//! unchanged.

use runbook::Mode;
use session::State;
use text::compose::JoinExt;

// Keys that confirm nothing.
pub const NOT_DRAWN: &str =
    "that key came before this was on the screen; read it, then press it again";
pub const TOO_SOON: &str = "Enter came too soon for this question; read it, then press it again";
pub const MORE_BELOW: &str = "there is more below: PgDn shows it";
pub const KEY_HELD: &str = "a key that is held down does not confirm";
pub const NO_PASTE: &str = "type it: a paste does not confirm";
pub const CHOOSE_AN_ANSWER: &str =
    "no answer is recommended here: choose one by its number or with the arrows";

// Keys that have nothing to do at this moment.
pub const NO_MORE_EVIDENCE: &str =
    "there is no more evidence for this question; m shows the whole step";
pub const NOTHING_CHANGED: &str = "this session has not changed anything yet";
pub const NO_NOTES_YET: &str =
    "you can write notes after the start: on this page, what you type may be a password";
pub const NOTHING_MARKED: &str = "no row is marked: space marks a row, a marks all rows shown";
pub const NO_ROW_MATCHES: &str = "no row matches; Esc shows all rows again";

pub fn not_available(label: &str) -> String {
    format!("{label}: nothing to show or do here")
}

/// The record has this in place of a reason.
pub const NO_REASON_NEEDED: &str = "nothing had been changed";
pub const CHECKING: &str = "wait until the checks have ended, or leave with q";
pub const WORKING: &str = "Firstlight is working, and needs no answer now";
pub const LEAVING: &str =
    "Firstlight leaves when the running actions have ended; it starts nothing new";

/// The mode, for the top line.
pub fn mode_label(mode: Mode, practice: bool) -> &'static str {
    match (practice, mode) {
        (true, Mode::Recovery) => "PRACTICE",
        (true, Mode::Training) => "PRACTICE TRAINING",
        (false, Mode::Recovery) => "RECOVERY",
        (false, Mode::Training) => "TRAINING, real cluster",
    }
}

/// The mode, for the plan.
pub fn mode_sentence(state: &State) -> &'static str {
    // A team's steps can reach any service.
    let is_shipped = runbook::shipped::by_file(&state.session.opened.runbook_name).is_some()
        && state.runbook().team_steps.is_none();
    match (state.inventory().practice, state.session.opened.mode) {
        (true, Mode::Recovery) if !is_shipped => "PRACTICE on this machine.",
        (true, Mode::Training) if !is_shipped => "TRAINING on a practice cluster on this machine.",
        (true, Mode::Recovery) => "PRACTICE on this machine. No real cluster is touched.",
        (true, Mode::Training) => {
            "TRAINING on a practice cluster on this machine. No real cluster is touched."
        }
        (false, Mode::Recovery) if !state.runbook().needs_inventory() => {
            "This is a real run, not a practice."
        }
        (false, Mode::Recovery) => "RECOVERY of a real cluster. These steps change it.",
        (false, Mode::Training) => "TRAINING on a real, healthy cluster. These steps change it.",
    }
}

/// Changes that are not on the undo list, one per line; empty if there are none.
pub fn unlisted_changes(state: &State) -> String {
    let remaining = state
        .irreversible_changes()
        .into_iter()
        .map(|remaining| format!("STILL IN PLACE, not undone by Firstlight: {remaining}"));
    left_stopped(state)
        .into_iter()
        .chain(remaining)
        .joined("\n")
}

/// Describes the services that a step has left stopped, if there are any.
pub fn left_stopped(state: &State) -> Option<String> {
    let stopped = state.describe_left_stopped()?;
    let until = if state.end_reason().is_some() {
        "someone starts it"
    } else {
        "the session continues"
    };
    Some(format!("{stopped}, until {until}."))
}
