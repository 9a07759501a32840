//! The commands of the engineer, and the table of all keys. The help page and the bottom line are made from it, and no
//! other code assigns a key. A test ensures that a key has only one meaning in each context.

use crossterm::event::{KeyCode, KeyEvent};

use crate::{drawing::compose::unique, keys::key::KeyCombo};

/// Declares the commands, in groups.
macro_rules! commands {
    ($($group:ident: $($intent:ident)+;)+) => {
        /// A command of the engineer.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Intent {
            $($($intent),+),+
        }

        impl Intent {
            pub fn group(self) -> IntentGroup {
                match self {
                    $($(Self::$intent)|+ => IntentGroup::$group),+
                }
            }
        }

        /// What a command is for.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum IntentGroup {
            $($group),+
        }
    };
}

impl Intent {
    /// True if it works whatever the page shows.
    pub fn needs_no_page(self) -> bool {
        matches!(self, Self::Leave | Self::Interrupt)
            || self.group() == IntentGroup::Screen && self != Self::Palette
    }

    /// The position after this command, from a position in a list or a text; `None` if the command does not move. A
    /// page has at least one line.
    pub fn move_position(self, from: usize, page: usize) -> Option<usize> {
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
    Continue:
        Run Activate Acknowledge SelectNumber SelectExit Submit NextField UseAsAnswer TakeOffer TakeOver RunBlock EditBlock;
    Understand:
        Pane Checklist ToggleDetails Evidence Preview OpenTable Output UndoList Drift;
    Trouble:
        Retry ResolveDoubt Override ByHand DidByHand Skip SkipSection ExcludeHost AskColleague ReloadInventory;
    Record:
        Note Brief Owners Copy;
    Stop:
        Pause GoBack Abandon Leave Interrupt Close StepOut;
    Move:
        NextItem PreviousItem NextRow PreviousRow NextStep PreviousStep CurrentStep
        PageDown PageUp Top Bottom Search Follow NextMatch PreviousMatch Filter Mark
        MarkRange MarkShown Invert Unmark SortNext ReverseSort Group Details ColumnsRight
        ColumnsLeft;
    Screen:
        Palette Help Redraw ToggleMouse Suspend;
}

/// The part of the screen in which a key is pressed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyContext {
    /// The first page, before the start.
    Plan,
    /// The pages of the steps.
    Running,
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

impl KeyContext {
    /// True for a page that nothing covers.
    pub fn is_page(self) -> bool {
        PAGES.contains(&self)
    }
}

/// The keys of a command, and where they apply.
pub struct Binding {
    pub intent: Intent,
    /// The keys. The bottom line shows the first one.
    pub keys: &'static [KeyCombo],
    pub contexts: &'static [KeyContext],
    /// One or two words for the bottom line and the list of commands.
    pub label: &'static str,
    /// A sentence for the help page.
    pub help: &'static str,
}

impl Binding {
    /// The name of its first key.
    pub fn key_name(&self) -> String {
        self.keys.first().copied().map_or_default(KeyCombo::name)
    }
}

/// A list of contexts, or the name of one.
macro_rules! contexts {
    ([$($context:ident)+]) => {
        &[$(KeyContext::$context),+]
    };
    ($named:ident) => {
        $named
    };
}

const PAGES: &[KeyContext] = contexts!([Plan Running Over]);
const RUNNING: &[KeyContext] = contexts!([Running]);
const STARTED: &[KeyContext] = contexts!([Running Over]);
const EVERYWHERE: &[KeyContext] =
    contexts!([Plan Running Over Output Table Row Filter Read Choose Type Confirm]);
const WITH_LISTS: &[KeyContext] = contexts!([Plan Running Over Output Table Row Read Choose]);
/// Not in tables: `g` groups there, and Home and End go to the ends.
const SCROLLABLE: &[KeyContext] = contexts!([Plan Running Over Output Row Read Choose]);
const TABLES: &[KeyContext] = contexts!([Table]);
const DIALOGS: &[KeyContext] = contexts!([Output Row Read Choose Type Confirm]);

/// A character, a named key, or `(ctrl CHARACTER)`.
macro_rules! key {
    ($char:literal) => {
        KeyCombo {
            code: KeyCode::Char($char),
            ctrl: false,
        }
    };
    ((ctrl $char:literal)) => {
        KeyCombo {
            code: KeyCode::Char($char),
            ctrl: true,
        }
    };
    ($code:ident) => {
        KeyCombo {
            code: KeyCode::$code,
            ctrl: false,
        }
    };
}

/// Declares the key bindings. An entry has the command, its keys, the contexts, the label, and the text for the help page.
macro_rules! table {
    ($($intent:ident [$($key:tt)+] $contexts:tt $label:literal $help:literal;)+) => {
        /// The help page and the bottom line use this order. A narrow line shows only the first keys.
        pub const BINDINGS: &[Binding] = &[$(Binding {
            intent: Intent::$intent,
            keys: &[$(key!($key)),+],
            contexts: contexts!($contexts),
            label: $label,
            help: $help,
        }),+];
    };
}

table! {
    Run ['r'] [Plan Running] "run"
        "Start the session, or run the step that is ready. A step that changes something asks first.";
    Acknowledge [' '] [Plan Running] "tick"
        "Accept the consequences; tick or untick an item of the checklist.";
    Activate [Enter] PAGES "open"
        "Go on: choose the selected answer, tick the box, run the step, or open what is selected.";
    TakeOver ['T'] [Plan Running] "take over" "Drive the session that you watch, once its driver is gone.";
    TakeOffer ['P'] RUNNING "offer"
        "Run the action that a waiting step offers, such as pausing updates. Asks first.";
    RunBlock ['!'] RUNNING "run code"
        "Run the selected block of code of your own step in this terminal. Shows the text and the host first.";
    NextField [Tab] [Choose] "other host" "Choose the host on which a block of code runs.";
    EditBlock ['e'] [Choose] "edit" "Change a block of code in your editor before it runs.";
    AskColleague ['C'] RUNNING "colleague" "In a practice: ask a colleague to switch a dead host on, or to free its disk.";
    Pane ['i'] STARTED "details"
        "Open the pane of details: why, checks, what is affected, commands and output. Tab changes the tab.";
    ToggleDetails ['m'] RUNNING "more"
        "Show why the step is needed. Press it again for the whole step, and once more to go back.";
    SelectNumber ['1' '2' '3' '4' '5' '6' '7' '8' '9'] RUNNING "choose"
        "Select the answer with this number.";
    SelectExit ['E'] RUNNING "end"
        "Select the answer that ends the session.";
    ResolveDoubt ['d'] RUNNING "happened?"
        "Say whether an action with an unknown result has happened, or let Firstlight check again.";
    Retry ['R'] RUNNING "run again"
        "Run the failed action of the selected host again.";
    ExcludeHost ['x'] STARTED "exclude host"
        "Exclude the selected host if it is dead, or include it again. After the end: confirm that it is repaired.";
    Override ['o'] RUNNING "override"
        "Count a failed check as passed. Asks for a reason.";
    ByHand ['h'] RUNNING "by hand"
        "Show how to do the step by hand.";
    DidByHand ['h'] [Read] "I did it by hand"
        "Below the commands for a step: say that you did it.";
    GoBack ['b'] RUNNING "back"
        "Go back to the last question, or restart from the earlier step that is shown. Works until something has been changed since.";
    Abandon ['A'] RUNNING "abort"
        "Abort the session and undo its changes. Shows first what that would do.";
    Evidence ['e'] STARTED "evidence"
        "Show the checks, and everything that was found on the selected host.";
    Checklist ['L'] PAGES "checklist"
        "Show the checklist. Enter opens the steps of an item.";
    Owners ['O'] STARTED "owners"
        "Show a message for each owner who is affected, ready to paste.";
    Skip ['s'] RUNNING "skip"
        "Skip the step, if the runbook allows it. Asks for a reason.";
    SkipSection ['S'] RUNNING "does not apply" "Skip the rest of this section, because it does not apply. Says first how far that goes.";
    Drift ['D'] RUNNING "changed since"
        "Show which results of earlier steps have changed.";
    Preview ['w'] RUNNING "preview"
        "Show what the step would do now, for example which lines of a file it would change. Changes nothing.";
    OpenTable ['t'] STARTED "table"
        "Open a table, for example the tasks that a restore would kill.";
    Note ['n'] PAGES "note"
        "Write a note into the session record.";
    Brief ['B'] STARTED "brief"
        "Show a short status of the session, to paste into the incident channel.";
    Copy ['y'] [Running Over Read] "copy"
        "Copy the selected block of code, or the commands of the selected host, to the clipboard.";
    NextRow [Tab] PAGES "next"
        "Show the next tab of the pane. On the page of a step: select the next host, question or block of code.";
    PreviousRow [BackTab] PAGES "previous"
        "Select the previous host, question or block of code.";
    NextStep [Right ']'] STARTED "next step"
        "Show the next step.";
    PreviousStep [Left '['] STARTED "previous step"
        "Show the previous step, with its evidence.";
    CurrentStep ['c' Esc] STARTED "current step"
        "Show the current step again.";
    UndoList ['u'] STARTED "changes"
        "List the changes by this session, and which of them are still in place.";
    Output ['l'] STARTED "output"
        "Show the live output on the whole screen.";
    Search ['/'] [Running Over Output] "search"
        "Search the output.";
    NextMatch ['n'] [Output] "next match"
        "Go down to the next match.";
    PreviousMatch ['N'] [Output] "previous match"
        "Go up to the previous match.";
    Follow ['f'] [Output] "follow"
        "Follow the newest line.";
    Pause ['p'] RUNNING "pause"
        "Pause: start nothing new. The same key continues.";
    ReloadInventory ['I'] RUNNING "inventory"
        "Read the corrected inventory file, show what differs, and continue with it.";
    Palette [':'] PAGES "commands"
        "Find any other command by its name.";
    Help ['?'] [Plan Running Over Table] "help"
        "Show this list of keys.";
    Leave ['q'] PAGES "leave"
        "Leave. `firstlight resume` continues the session.";
    Mark [' '] TABLES "mark"
        "In a table: mark or unmark the row or group, and go to the next one.";
    Filter ['/'] TABLES "filter"
        "Filter the rows while you type: word, column:text, column=exact, !word.";
    UseAsAnswer ['t'] TABLES "use as answer"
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
    ReverseSort ['S'] TABLES "reverse"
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
    NextItem [Down 'j'] WITH_LISTS "down"
        "Select the next entry, or scroll down.";
    PreviousItem [Up 'k'] WITH_LISTS "up"
        "Select the previous entry, or scroll up.";
    NextItem [Down] [Filter Type Confirm] "down"
        "In a dialog: select the next entry, or scroll down.";
    PreviousItem [Up] [Filter Type Confirm] "up"
        "In a dialog: select the previous entry, or scroll up.";
    PageDown [PageDown (ctrl 'f')] EVERYWHERE "page down"
        "Scroll down one page.";
    PageUp [PageUp (ctrl 'b')] EVERYWHERE "page up"
        "Scroll up one page.";
    Top ['g'] SCROLLABLE "top"
        "Go to the top.";
    Bottom ['G'] SCROLLABLE "bottom"
        "Go to the bottom.";
    Submit [Enter] [Choose Type Confirm] "do it"
        "In a dialog: confirm.";
    NextField [Tab] [Type] "next field"
        "In a dialog: go to the next field or entry.";
    Close [Esc] DIALOGS "close"
        "Close the dialog without doing anything.";
    Close [Enter] [Read] "close"
        "Close a page that only shows a text.";
    Close ['q'] [Output Table Row Read Choose] "close"
        "Close the page or table.";
    Redraw [(ctrl 'l')] EVERYWHERE "redraw"
        "Redraw the screen.";
    ToggleMouse ['M'] PAGES "mouse"
        "Let the mouse select text, as in any terminal. The same key gives it back. In most terminals Shift does the same.";
    Suspend [(ctrl 'z')] EVERYWHERE "suspend"
        "Suspend Firstlight, if no action is running.";
    Interrupt [(ctrl 'c')] EVERYWHERE "interrupt"
        "Once: ask whether to leave. Twice: start nothing new, and leave after the running actions.";
}

/// Returns the meaning of a key in a context.
pub fn intent_for(context: KeyContext, event: KeyEvent) -> Option<Intent> {
    let key = KeyCombo::from_event(event)?;
    BINDINGS
        .iter()
        .find(|binding| binding.contexts.contains(&context) && binding.keys.contains(&key))
        .map(|binding| binding.intent)
}

/// Returns the meaning that a key would have on the page of a step.
pub fn step_page_binding(event: KeyEvent) -> Option<&'static Binding> {
    binding(KeyContext::Running, intent_for(KeyContext::Running, event)?)
}

/// The first entry for each intent of a context.
pub fn bindings(context: KeyContext) -> impl Iterator<Item = &'static Binding> {
    let in_context = BINDINGS
        .iter()
        .filter(move |entry| entry.contexts.contains(&context));
    unique(in_context.map(|entry| entry.intent)).filter_map(move |intent| binding(context, intent))
}

/// The first entry for an intent in a context.
pub fn binding(context: KeyContext, intent: Intent) -> Option<&'static Binding> {
    BINDINGS
        .iter()
        .find(|binding| binding.intent == intent && binding.contexts.contains(&context))
}
