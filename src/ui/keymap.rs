//! The commands of the engineer, and the table of all keys. The help page and the bottom line are made from it, and no
//! other code assigns a key. A test ensures that a key has only one meaning in each context.

use crossterm::event::{KeyCode, KeyEvent};

use super::{compose::unique, key::Key};

/// Makes the commands and the sections of the help page that they belong to.
macro_rules! commands {
    ($($purpose:ident $title:literal: $($intent:ident)+;)+) => {
        /// A command of the engineer. The help page explains each one.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Intent {
            $($($intent),+),+
        }

        impl Intent {
            /// The section of a command.
            pub fn purpose(self) -> Purpose {
                match self {
                    $($(Self::$intent)|+ => Purpose::$purpose),+
                }
            }
        }

        /// The sections of the help page.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Purpose {
            $($purpose),+
        }

        impl Purpose {
            /// All sections in their order.
            pub const ALL: &[Self] = &[$(Self::$purpose),+];

            pub fn title(self) -> &'static str {
                match self {
                    $(Self::$purpose => $title),+
                }
            }
        }
    };
}

impl Intent {
    /// The position after this command, from a position in a list or a text; `None` if the command does not move. A
    /// page has at least one line.
    pub fn moved(self, from: usize, page: usize) -> Option<usize> {
        Some(match self {
            Self::NextItem => from.saturating_add(1),
            Self::PreviousItem => from.saturating_sub(1),
            Self::PageDown => from.saturating_add(page.max(1)),
            Self::PageUp => from.saturating_sub(page.max(1)),
            Self::Top => 0,
            Self::Bottom => usize::MAX / 2,
            _ => return None,
        })
    }
}

commands! {
    GoOn "Continue":
        Run Act Acknowledge Number Submit NextField Take;
    Understand "See more before you decide":
        Explain Evidence Preview OpenTable Output UndoList Drift;
    Trouble "Solve a problem":
        Retry ResolveDoubt Override ByHand DidByHand Skip ExcludeHost NewInventory;
    Record "Report and take notes":
        Note Brief Copy;
    Stop "Stop, go back, leave":
        Hold GoBack Abandon Leave Interrupt Close StepOut;
    Move "Move around":
        NextItem PreviousItem NextRow PreviousRow NextStep PreviousStep CurrentStep
        PageDown PageUp Top Bottom Search Follow NextMatch PreviousMatch Filter Mark
        MarkRange MarkShown Invert Unmark SortNext SortBack Group Details ColumnsRight
        ColumnsLeft;
    Screen "Screen":
        Palette Help Redraw Mouse Suspend;
}

/// The part of the screen in which a key is pressed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Context {
    /// The first page, before the start.
    Plan,
    /// The pages of the steps.
    Walk,
    /// The last page.
    Over,
    /// The full-screen output.
    Output,
    Table,
    /// One row of a table, in full.
    Row,
    /// The filter of a table, while it is typed.
    Filter,
    /// A dialog to read.
    Read,
    /// A dialog with a list.
    Choose,
    /// A dialog with a text field.
    Type,
    /// A dialog that asks for one key.
    Confirm,
}

impl Context {
    /// True for a page that nothing covers.
    pub fn is_page(self) -> bool {
        MAIN.contains(&self)
    }
}

/// One entry of the table.
pub struct Binding {
    pub intent: Intent,
    /// The keys. The bottom line shows the first one.
    pub keys: &'static [Key],
    pub contexts: &'static [Context],
    /// One or two words for the bottom line and the list of commands.
    pub label: &'static str,
    /// A sentence for the help page.
    pub help: &'static str,
}

impl Binding {
    /// The name of its first key.
    pub fn key_name(&self) -> String {
        self.keys
            .first()
            .copied()
            .map(Key::name)
            .unwrap_or_default()
    }
}

/// A list of contexts, or the name of one.
macro_rules! contexts {
    ([$($context:ident)+]) => {
        &[$(Context::$context),+]
    };
    ($named:ident) => {
        $named
    };
}

const MAIN: &[Context] = contexts!([Plan Walk Over]);
const WALK: &[Context] = contexts!([Walk]);
const STEPS: &[Context] = contexts!([Walk Over]);
const EVERYWHERE: &[Context] =
    contexts!([Plan Walk Over Output Table Row Filter Read Choose Type Confirm]);
const LISTED: &[Context] = contexts!([Plan Walk Over Output Table Row Read Choose]);
/// Not in tables: `g` groups there, and Home and End go to the ends.
const ENDED: &[Context] = contexts!([Plan Walk Over Output Row Read Choose]);
const TABLES: &[Context] = contexts!([Table]);
const DIALOGS: &[Context] = contexts!([Output Row Read Choose Type Confirm]);

/// A character, a named key, or `(ctrl CHARACTER)`.
macro_rules! one_key {
    ($char:literal) => {
        Key {
            code: KeyCode::Char($char),
            ctrl: false,
        }
    };
    ((ctrl $char:literal)) => {
        Key {
            code: KeyCode::Char($char),
            ctrl: true,
        }
    };
    ($code:ident) => {
        Key {
            code: KeyCode::$code,
            ctrl: false,
        }
    };
}

/// Makes the table. An entry has the command, its keys, the contexts, the label, and the text for the help page.
macro_rules! table {
    ($($intent:ident [$($key:tt)+] $contexts:tt $label:literal $help:literal;)+) => {
        /// The help page and the bottom line use this order. A narrow line shows only the first keys.
        pub const TABLE: &[Binding] = &[$(Binding {
            intent: Intent::$intent,
            keys: &[$(one_key!($key)),+],
            contexts: contexts!($contexts),
            label: $label,
            help: $help,
        }),+];
    };
}

table! {
    Run ['r'] [Plan Walk] "run"
        "Start the session, or run the step that is ready. A step that changes something asks first.";
    Acknowledge [' '] [Plan Walk] "tick"
        "Accept a consequence; tick or untick an item of the checklist.";
    Act [Enter] MAIN "open"
        "Choose the selected answer, or open the selected host or check.";
    Explain ['m'] WALK "more"
        "Show the details of the step, with every command and check. The same key goes back.";
    Number ['1' '2' '3' '4' '5' '6' '7' '8' '9'] WALK "choose"
        "Select the answer with this number.";
    ResolveDoubt ['d'] WALK "unknown result"
        "Say whether an action with an unknown result has happened, or let Firstlight check again.";
    Retry ['R'] WALK "run again"
        "Run the failed action of the selected host again.";
    ExcludeHost ['x'] STEPS "exclude host"
        "Exclude the selected host if it is dead, or include it again. After the end: confirm that it is repaired.";
    Override ['o'] WALK "override"
        "Count a failed check as passed. Asks for a reason.";
    ByHand ['h'] WALK "by hand"
        "Show how to do the step by hand.";
    DidByHand ['h'] [Read] "I did it by hand"
        "Below the commands for a step: say that you did it.";
    GoBack ['b'] WALK "back"
        "Go back to the last question, or restart from the earlier step that is shown. Works until something has been changed since.";
    Abandon ['A'] WALK "abort"
        "Abort the session and undo its changes. Shows first what that would do.";
    Evidence ['e'] STEPS "evidence"
        "Show everything that was found on the selected host or check.";
    Skip ['s'] WALK "skip"
        "Skip the step, if the runbook allows it. Asks for a reason.";
    Drift ['D'] WALK "changed since"
        "Show which results of earlier steps have changed.";
    Preview ['w'] WALK "preview"
        "Show what the step would do now, for example which lines of a file it would change. Changes nothing.";
    OpenTable ['t'] STEPS "table"
        "Open a table, for example the tasks that a restore would kill.";
    Note ['n'] MAIN "note"
        "Write a note into the session record.";
    Brief ['B'] STEPS "brief"
        "Show a short status of the session, to paste into the incident channel.";
    Copy ['y'] [Walk Over Read] "copy"
        "Copy the commands of the selected host to the clipboard.";
    NextRow [Tab] MAIN "next"
        "Select the next host or question.";
    PreviousRow [BackTab] MAIN "previous"
        "Select the previous host or question.";
    NextStep [Right ']'] STEPS "next step"
        "Show the next step.";
    PreviousStep [Left '['] STEPS "previous step"
        "Show the previous step, with its evidence.";
    CurrentStep ['c' Esc] STEPS "current step"
        "Show the current step again.";
    UndoList ['u'] STEPS "changes"
        "List the changes by this session, and which of them are still in place.";
    Output ['l'] STEPS "output"
        "Show the live output on the whole screen.";
    Search ['/'] [Walk Over Output] "search"
        "Search the output.";
    NextMatch ['n'] [Output] "next match"
        "Go down to the next match.";
    PreviousMatch ['N'] [Output] "previous match"
        "Go up to the previous match.";
    Follow ['f'] [Output] "follow"
        "Follow the newest line.";
    Hold ['p'] WALK "pause"
        "Pause: start nothing new. The same key continues.";
    NewInventory ['I'] WALK "inventory"
        "Read the corrected inventory file, show what differs, and continue with it.";
    Palette [':'] MAIN "commands"
        "Find a command by its name.";
    Help ['?'] [Plan Walk Over Table] "help"
        "Show this list of keys.";
    Leave ['q'] MAIN "leave"
        "Leave. `firstlight resume` continues the session.";
    Mark [' '] TABLES "mark"
        "In a table: mark or unmark the row or group, and go to the next one.";
    Filter ['/'] TABLES "filter"
        "Filter the rows while you type: word, column:text, column=exact, !word.";
    Take ['t'] TABLES "use as answer"
        "Answer the question with the marked rows. Asks first.";
    MarkShown ['a'] TABLES "mark all"
        "Mark all rows shown, or unmark them if all are marked.";
    Details [Enter 'd'] TABLES "details"
        "Show the whole row, or the rows of the group.";
    Group ['g'] TABLES "group"
        "Group the rows by the next column, or not at all.";
    SortNext ['s'] TABLES "sort"
        "Sort by the next column.";
    MarkRange ['v'] TABLES "mark to here"
        "Mark all rows from the last marked one to this one.";
    Invert ['i'] TABLES "invert"
        "Mark the unmarked rows, and unmark the marked ones, of those shown.";
    Unmark ['u'] TABLES "unmark all"
        "Unmark all rows, also those that are not shown.";
    Copy ['y'] [Table Row] "copy ids"
        "In a table: copy the ids of the marked rows to the clipboard.";
    SortBack ['S'] TABLES "reverse"
        "Reverse the order.";
    ColumnsRight [Right '>'] [Table Output] "scroll"
        "Scroll right, to more columns or the end of long lines.";
    ColumnsLeft [Left '<'] [Table Output] "scroll back"
        "Scroll left.";
    NextStep [Right ']'] [Row] "next row"
        "Show the next row.";
    PreviousStep [Left '['] [Row] "previous row"
        "Show the previous row.";
    Submit [Enter] [Filter] "keep"
        "Keep the filter and return to the rows.";
    Top [Home] TABLES "top"
        "Go to the first row.";
    Bottom [End 'G'] TABLES "bottom"
        "Go to the last row.";
    StepOut [Esc] [Table Filter] "back"
        "In a table: drop the filter, then close the table. Answers nothing.";
    NextItem [Down 'j'] LISTED "down"
        "Select the next entry, or scroll down.";
    PreviousItem [Up 'k'] LISTED "up"
        "Select the previous entry, or scroll up.";
    NextItem [Down] [Filter Type Confirm] "down"
        "In a dialog: select the next entry, or scroll down.";
    PreviousItem [Up] [Filter Type Confirm] "up"
        "In a dialog: select the previous entry, or scroll up.";
    PageDown [PageDown (ctrl 'f')] EVERYWHERE "page down"
        "Scroll down one page.";
    PageUp [PageUp (ctrl 'b')] EVERYWHERE "page up"
        "Scroll up one page.";
    Top ['g'] ENDED "top"
        "Go to the top.";
    Bottom ['G'] ENDED "bottom"
        "Go to the bottom.";
    Submit [Enter] [Choose Type Confirm] "do it"
        "In a dialog: confirm.";
    NextField [Tab] [Type] "next field"
        "In a dialog: go to the next field or entry.";
    Close [Esc] DIALOGS "close"
        "Close the dialog without doing anything.";
    Close ['q'] [Output Table Row Read Choose] "close"
        "Close the page or table.";
    Redraw [(ctrl 'l')] EVERYWHERE "redraw"
        "Redraw the screen.";
    Mouse ['M'] MAIN "mouse"
        "Let the mouse select text, as in any terminal. The same key gives it back. In most terminals Shift does the same.";
    Suspend [(ctrl 'z')] EVERYWHERE "suspend"
        "Suspend Firstlight, if no action is running.";
    Interrupt [(ctrl 'c')] EVERYWHERE "interrupt"
        "Once: ask whether to leave. Twice: start nothing new, and leave after the running actions.";
}

/// Returns the meaning of a key in a context.
pub fn intent(context: Context, event: KeyEvent) -> Option<Intent> {
    let pressed = Key::from_event(event)?;
    TABLE
        .iter()
        .find(|binding| binding.contexts.contains(&context) && binding.keys.contains(&pressed))
        .map(|binding| binding.intent)
}

/// Returns the meaning that a key would have on the page of a step.
pub fn elsewhere(event: KeyEvent) -> Option<&'static Binding> {
    binding(Context::Walk, intent(Context::Walk, event)?)
}

/// The first entry for each intent of a context.
pub fn bindings(context: Context) -> impl Iterator<Item = &'static Binding> {
    let here = TABLE
        .iter()
        .filter(move |one| one.contexts.contains(&context));
    unique(here.map(|one| one.intent)).filter_map(move |intent| binding(context, intent))
}

/// The first entry for an intent in a context.
pub fn binding(context: Context, intent: Intent) -> Option<&'static Binding> {
    TABLE
        .iter()
        .find(|binding| binding.intent == intent && binding.contexts.contains(&context))
}
