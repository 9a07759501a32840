//! The wizard's own texts. Texts of the session, such as the reasons for a block, are shown unchanged.

use super::dialog::Reason;
use runbook::{Mode, model::HostName};
use session::{Ending, State};

// The inventory dialog.
pub const NO_REREAD: &str =
    "You are only watching this session. Only the person who drives it can change its inventory.";
pub const READING_INVENTORY: &str = "Reading the inventory…";
pub const SAME_INVENTORY: &str = "Nothing: the session already uses this inventory.";

/// The words to type for an abort. The second one is from released versions.
pub const ABORT_WORDS: [&str; 2] = ["abort", "abandon"];

// Keys that confirm nothing.
pub const NOT_DRAWN: &str =
    "that key came before this was on the screen; read it, then press it again";
pub const TEXT_NOT_DRAWN: &str =
    "that key came before your text was shown; read it, then press it again";
pub const NOW_SEEN: &str = "this item was out of sight: read it, then press space again";
pub const MORE_BELOW: &str = "there is more below: PgDn shows it";
pub const HELD_DOWN: &str = "a key that is held down does not confirm";
pub const NO_PASTE: &str = "type it: a paste does not confirm";
pub const TOO_SMALL: &str = "the terminal is too small to show what you confirm: make it larger";
pub const HELD: &str = "paused: press p to continue, then confirm";
pub const LOOKING_BACK: &str =
    "Firstlight is still checking the results of earlier steps: try again in a moment";
pub const WAITING: &str = "saving…";
pub const CHOOSE: &str =
    "no answer is recommended here: choose one by its number or with the arrows";

// Keys that have nothing to do at this moment.
pub const NOTHING_SELECTED: &str = "nothing is selected: select something with Tab or the arrows";
pub const ALL_SHOWN: &str = "there is no more evidence for this question; m shows the whole step";
pub const OWN_PAGE: &str = "these are the step's details; PgDn shows more";
pub const NO_OUTPUT: &str = "no action has written any output yet";
pub const NO_MATCH: &str = "not found in the output";
pub const NO_FAILED_CHECK: &str = "this step has no failed check";
pub const NO_DOUBT: &str = "no action of this step has an unknown result";
pub const NO_RETRY: &str = "nothing in this step has failed";
pub const ANSWERED_HERE: &str = "there is nothing to do by hand here: choose an answer";
pub const NOTHING_CHANGED: &str = "this session has not changed anything yet";
pub const NO_DRIFT: &str = "no result of an earlier step has changed";
pub const ENDS_ALREADY: &str =
    "the session is already ending: it undoes its changes, and asks before it starts anything";
pub const NOT_CURRENT: &str = "this is not the current step; c shows the current one";
pub const NO_HOST: &str =
    "no host is selected that you could exclude, and no excluded host is waiting for repair";
pub const NO_WAY_BACK: &str = "cannot go back";
pub const NOTHING_BEHIND: &str =
    "this is the first decision; show an earlier step with [ and press b there to restart from it";
pub const ONLY_LOOKS: &str = "this step changes nothing";
pub const NO_PREVIEW: &str = "you are only watching this session: there is no preview";

pub fn not_here(label: &str) -> String {
    format!("{label}: nothing to show or do here")
}

// The terminal.
pub const MOUSE_LEFT: &str =
    "the mouse selects text, as in any terminal; M gives it back to Firstlight";
pub const MOUSE_TAKEN: &str = "a click selects, the wheel scrolls; hold Shift to select text";
pub const NO_COPY: &str = "copying to the clipboard is switched off";
pub const COPIED: &str = "copied to the clipboard";
pub const NO_SUSPEND: &str =
    "an action is running: suspending would stop its clock. Wait until it has ended";
pub const NO_SHELL: &str = "not suspended: there is no shell that could continue Firstlight";
pub const LEAVING: &str =
    "Firstlight leaves when the running actions have ended; it starts nothing new";
/// Printed below the shell's prompt: until the hosts have answered, nothing else is.
pub const LEFT: &str = "firstlight: leaving, after saving the session record on the hosts. If a host does not answer, this takes up to 30s.";

// Passwords and other secrets.
pub const NO_SECRETS: &str = "this session cannot take a secret";
pub const SECRET_PASSED: &str =
    "not entered; keys are commands again, and Tab returns to the question";
pub const NO_SECRET_TYPED: &str = "type it, or press Esc to enter it later";
pub const SECRET_KNOWN: &str =
    "What you type is not shown. Enter alone keeps what you entered before.";
pub const SECRET_HIDDEN: &str = "What you type is not shown, and never written down.";
pub const NO_NOTES_YET: &str =
    "you can write notes after the start: on this page, what you type may be a password";

// Tables.
pub const NO_TABLE: &str = "no step has saved a table yet; the evidence (e) names other files";
pub const NO_TABLES: &str = "tables cannot be opened here";
pub const LOADING: &str = "reading the table…";
pub const NOTHING_MARKED: &str = "no row is marked: space marks a row, a marks all rows shown";
pub const ANSWERS_NOTHING: &str = "this table is for reading only: it answers no question";
pub const EMPTY_TABLE: &str = "the table is empty";
pub const NONE_SHOWN: &str = "no row matches; Esc shows all rows again";
pub const TAKES_ROWS: &str =
    "space marks a row; t answers the question with the marked rows, and asks first";
pub const FILTER_HELP: &str =
    "word, column:text, column=exact or !word; Enter keeps the filter, Esc drops it";

pub const PREVIEW_RUNS: &str = "checking the hosts…";
/// After a claim that the step was done by hand, while its checks fail.
pub const NOT_BY_HAND: &str = "if it was not done by hand, r runs it";
/// The last entry below a diagnosis.
pub const CORRECT: &str = "correct a finding";
pub const NOTHING_LISTED: &str = "no other change has to be undone";
pub const NOTHING_TO_CHOOSE: &str = "the list of answers is not known yet";

/// The mode, for the top line.
pub fn mode(mode: Mode, practice: bool) -> &'static str {
    match (practice, mode) {
        (true, Mode::Recovery) => "PRACTICE",
        (true, Mode::Training) => "PRACTICE TRAINING",
        (false, Mode::Recovery) => "RECOVERY",
        (false, Mode::Training) => "TRAINING",
    }
}

/// The mode, for the plan.
pub fn mode_sentence(mode: Mode, practice: bool) -> &'static str {
    match (practice, mode) {
        (true, Mode::Recovery) => "PRACTICE on this machine. No real cluster is touched.",
        (true, Mode::Training) => {
            "TRAINING on a practice cluster on this machine. No real cluster is touched."
        }
        (false, Mode::Recovery) => "RECOVERY of a real cluster. These steps change it.",
        (false, Mode::Training) => "TRAINING on a real, healthy cluster. These steps change it.",
    }
}

/// How to end an exercise on a real cluster.
pub const STOP_EXERCISE: &str = "A aborts the exercise and undoes its changes, until a step marked NO UNDO has begun. \
                                 After that step, continue to the end.";

/// The title of a dialog that asks for a reason or a note, and its question.
pub fn reason(about: &Reason) -> (&'static str, &'static str) {
    match about {
        Reason::Note => (
            "Note",
            "It is saved in the session record, with the time and the current step.",
        ),
        Reason::Skip(_) => (
            "Skip this step",
            "Why can it be skipped? The reason is saved in the record and the report.",
        ),
        Reason::GoBack(_) => (
            "Go back",
            "Why? This step and all later ones run again. Their answers and results no longer count. They stay in the session record.",
        ),
        Reason::ByHand(..) => (
            "Done by hand",
            "What did you do, and how do you know that it worked? Firstlight still runs the checks.",
        ),
        Reason::Override(..) => (
            "Override a check",
            "Why should it count as passed? The record and the report will mark it as overridden.",
        ),
        Reason::Settle(_, true) => (
            "It has happened",
            "How do you know that the action has happened?",
        ),
        Reason::Settle(_, false) => (
            "It has not happened",
            "How do you know that the action has not happened?",
        ),
        Reason::UndoByHand(_) => (
            "Undone by hand",
            "How did you undo it, or why should it stay? Firstlight then takes it off the list and does not undo it.",
        ),
        Reason::LeaveOut(_) => (
            "Exclude this host",
            "Why is it dead? Make sure that it is really down. If it is only unreachable from here, its service still takes part. The last page says what to do when it returns.",
        ),
        Reason::Kill(..) => (
            "End it with SIGKILL",
            "Why? It ignores its stop command. SIGKILL ends it at once: a file that it is writing may be incomplete. Firstlight checks the process again right before.",
        ),
        Reason::TakeIn(_) => (
            "Include this host again",
            "How do you know that it is healthy again?",
        ),
        Reason::SeenTo(_) => (
            "This host is repaired",
            "What was done there? This removes the host from the to-do list.",
        ),
    }
}

pub fn kill(host: &HostName) -> String {
    format!("{host}: end the process with SIGKILL, because it ignores its stop command")
}

/// The words to type for an abort, and what Firstlight then does.
pub fn abandon_type(state: &State) -> String {
    let then = if !state.has_changed_anything() {
        "The session then ends. There is nothing to undo."
    } else if state.changes() > 0 && state.past_return().is_some() {
        "Firstlight then undoes only the changes listed after \u{201c}undo\u{201d}. It starts no service without asking."
    } else if state.changes() > 0 {
        "Firstlight then undoes its changes. It starts no service without asking."
    } else {
        "There is nothing to undo. Firstlight then only checks the cluster. It starts no service without asking."
    };
    format!("Type \u{201c}abort\u{201d} and a reason. {then}")
}

pub fn changes(count: usize) -> String {
    if count == 1 {
        "1 change".to_owned()
    } else {
        format!("{count} changes")
    }
}

/// Describes what happens to the running actions and to the cluster if you leave now.
pub fn leave(busy: &[String], state: &State) -> String {
    let mut text = String::new();
    let down = state.says_down();
    if let Some(down) = &down {
        text = format!("{down}. It stays down until you resume this session.\n");
    }
    let changed = state.changes();
    if busy.is_empty() {
        text.push_str("No action is running. `firstlight resume` continues the session.");
    } else {
        text.push_str("Running now:\n");
        for line in busy {
            text.push_str("  ");
            text.push_str(line);
            text.push('\n');
        }
        text.push_str("Enter or Ctrl-C: wait until this has ended, start nothing new, then leave.");
    }
    if changed > 0 {
        text.push('\n');
        let stand = if changed == 1 {
            " of this session is"
        } else {
            " of this session are"
        };
        text += &changes(changed);
        text += stand;
        text += " still on the cluster.";
    }
    let stopped = left_stopped(state);
    if down.is_none() && !stopped.is_empty() {
        text.push('\n');
        text.push_str(&stopped);
    }
    text
}

/// Changes that are not on the undo list, one per line; empty if there are none.
pub fn not_listed(state: &State) -> String {
    let stays = state
        .stays()
        .into_iter()
        .map(|stays| format!("STILL IN PLACE, not undone by Firstlight: {stays}"));
    let stopped = Some(left_stopped(state)).filter(|text| !text.is_empty());
    stopped
        .into_iter()
        .chain(stays)
        .collect::<Vec<_>>()
        .join("\n")
}

/// The step that left a service stopped; empty if there is none.
pub fn left_stopped(state: &State) -> String {
    let Some(step) = state.left_stopped() else {
        return String::new();
    };
    let until = if state.ending().is_some() {
        "someone starts them"
    } else {
        "the session continues"
    };
    format!(
        "The services that \u{201c}{}\u{201d} stopped stay stopped until {until}.",
        step.title
    )
}

/// How a session ends before its last step.
pub fn ending(why: &Ending) -> String {
    match why {
        Ending::Abandoned { reason } => format!("aborted: {reason}. The remaining steps clean up."),
        Ending::Early { outcome } => {
            format!("No other step is needed: {outcome}. Next, Firstlight cleans up.")
        }
    }
}

/// Replaces [`RESUMED`] if every result of the earlier steps still holds.
pub fn looked_back(state: &State) -> String {
    let down = state
        .says_down()
        .map(|down| format!(". {down}"))
        .unwrap_or_default();
    format!("resumed: the results of earlier steps are unchanged{down}")
}

/// The first message after a resume.
pub const RESUMED: &str =
    "resumed: checking the results of earlier steps; any that changed will be listed";
