//! The dialogs. Each has a file with its state, its text and its keys; this one has the list of them, and what they have
//! in common.
//!
//! For a new dialog, write such a file and add it to the list. [`UiState::open`] shows it.

mod abandon;
mod answer;
mod begin;
mod brief;
mod choose;
mod draw;
mod drift;
mod evidence;
mod help;
mod leave;
mod manual;
mod new_inventory;
mod palette;
mod preview;
mod reason;
mod run;
mod search;
mod take_rows;

use std::{collections::BTreeSet, time::Duration};

use super::{
    act::{Pressed, Request, World, ask},
    doc::Doc,
    editor::Editor,
    keymap::{self, Context, Intent},
    text,
    ui_state::UiState,
    view::Scene,
};
use session::{Command, decide};

pub use abandon::{Abandon, abandon_text};
pub use answer::Answer;
pub use begin::Begin;
pub use brief::Brief;
pub use choose::{Choice, Choices, Choose, undo_text};
pub use draw::{Foot, draw};
pub use drift::Drift;
pub use evidence::{Evidence, findings, found_on};
pub use help::Help;
pub use leave::Leave;
pub use manual::{Manual, by_hand_text};
pub use new_inventory::NewInventory;
pub use palette::Palette;
pub use preview::Preview;
pub use reason::{Reason, TypeReason, ask_reason};
pub use run::Run;
pub use search::Search;
pub use take_rows::TakeRows;

/// Makes the list of dialogs from the names of their types.
macro_rules! dialogs {
    ($($name:ident)*) => {
        /// An open dialog, with everything that was typed or selected in it.
        #[derive(Debug, Clone)]
        pub enum DialogKind {
            $($name($name)),*
        }

        impl DialogKind {
            pub fn content(&self) -> &dyn Content {
                match self {
                    $(Self::$name(content) => content),*
                }
            }

            pub fn content_mut(&mut self) -> &mut dyn Content {
                match self {
                    $(Self::$name(content) => content),*
                }
            }
        }

        $(impl From<$name> for DialogKind {
            fn from(content: $name) -> Self {
                Self::$name(content)
            }
        })*
    };
}

dialogs! {
    Abandon Answer Begin Brief Choose Drift Evidence Help Leave Manual NewInventory Palette Preview Run Search TakeRows
    TypeReason
}

/// What a dialog shows, and what its keys do. The defaults fit a dialog that only shows a text.
pub trait Content {
    /// Writes the text, and returns the title.
    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String;

    /// True if steps that were already confirmed do not start while it is open.
    fn delays_steps(&self) -> bool;

    /// The keys to which it reacts.
    fn context(&self) -> Context {
        Context::Read
    }

    /// Its height on a screen of `all` lines, if its text takes `own`.
    fn height(&self, _: Scene<'_>, own: u16, _all: u16) -> u16 {
        own
    }

    /// Writes details of the selected entry below the text.
    fn show_details(&self, _: Scene<'_>, _: &mut Doc, _height: u16) {}

    /// Adds the text fields below the text.
    fn show_fields(&self, _: Scene<'_>, _: &mut Foot) {}

    /// The text field that takes letters.
    fn editor(&mut self) -> Option<&mut Editor> {
        None
    }

    /// True if Tab does something.
    fn has_fields(&self) -> bool {
        false
    }

    /// Handles Tab.
    fn next_field(&mut self) {}

    /// The selected entry of its list, and the number of entries.
    fn list(&mut self, _: World<'_>) -> Option<(&mut usize, usize)> {
        None
    }

    /// True if a paste does not confirm it.
    fn refuses_paste(&self) -> bool {
        self.context() == Context::Confirm
    }

    /// True if Enter counts although the last letters are not on the screen yet.
    fn takes_fast_typing(&self) -> bool {
        false
    }

    /// What Enter does, for the bottom line.
    fn submit_label(&self) -> &'static str {
        "do it"
    }

    /// False if Enter would do nothing.
    fn can_submit(&self) -> bool {
        true
    }

    /// Handles Enter.
    fn submit(&self, _: World<'_>, _: &mut UiState) -> Vec<Request> {
        Vec::new()
    }

    /// Called after the engine has accepted its command.
    fn accepted(&self, _: &mut UiState) {}

    /// Called after Esc has closed it.
    fn cancelled(&self, _: &mut UiState) {}

    /// The text that is meant for another place.
    fn text_to_copy(&self, _: World<'_>) -> Option<String> {
        None
    }
}

#[derive(Debug, Clone)]
pub struct Dialog {
    pub kind: DialogKind,
    /// Counts the changes of its contents.
    pub revision: u64,
    /// The newest change that was drawn, and when. Keys pressed earlier do not confirm anything.
    pub drawn: Option<(u64, Duration)>,
    /// When the dialog could first be read. Keys pressed earlier were meant for the screen before. All later keys
    /// count, however fast they come: a slow connection delivers many at once.
    pub first_drawn: Option<Duration>,
    /// Why the engine refused the last command.
    pub refusal: Option<String>,
    /// Number of the request that has no answer yet.
    pub waiting: Option<u64>,
    /// First visible line.
    pub scroll: usize,
}

/// Letters that may be newer than the last frame when Enter confirms them.
const TYPED_AHEAD: u64 = 2;

impl Dialog {
    pub fn new(kind: DialogKind) -> Self {
        Self {
            kind,
            revision: 0,
            drawn: None,
            first_drawn: None,
            refusal: None,
            waiting: None,
            scroll: 0,
        }
    }

    /// True if a key that was pressed at this time was meant for what the screen shows now.
    pub fn answers_frame(&self, read: Duration) -> bool {
        // Someone who types fast presses Enter before the last letters are drawn. A pasted text has more letters.
        let undrawn = if self.kind.content().takes_fast_typing() {
            TYPED_AHEAD
        } else {
            0
        };
        self.drawn
            .is_some_and(|(revision, at)| self.revision - revision <= undrawn && read >= at)
    }
}

/// Handles a key while a dialog is open.
pub fn key(
    world: World<'_>,
    ui: &mut UiState,
    pressed: Pressed,
    meant: Option<Intent>,
) -> Vec<Request> {
    let Some(dialog) = &mut ui.dialog else {
        return Vec::new();
    };
    match meant {
        Some(Intent::Close) => {
            let closed = dialog.kind.clone();
            ui.dialog = None;
            closed.content().cancelled(ui);
        }
        Some(Intent::Submit) => return submit(world, ui, pressed),
        Some(Intent::NextField) => {
            dialog.revision += 1;
            dialog.kind.content_mut().next_field();
        }
        Some(
            moved @ (Intent::NextItem
            | Intent::PreviousItem
            | Intent::PageDown
            | Intent::PageUp
            | Intent::Top
            | Intent::Bottom),
        ) => go(world, ui, moved),
        Some(Intent::Copy) => return copy(world, ui),
        Some(Intent::DidByHand) => {
            if let DialogKind::Manual(manual) = dialog.kind.clone() {
                manual.did_by_hand(world, ui);
            }
        }
        Some(_) | None => type_key(world, ui, pressed),
    }
    Vec::new()
}

/// Moves the selection of a list, or scrolls the text.
fn go(world: World<'_>, ui: &mut UiState, moved: Intent) {
    let Some(dialog) = &mut ui.dialog else { return };
    let Some((selected, count)) = dialog.kind.content_mut().list(world) else {
        let page = ui.facts.dialog_height.saturating_sub(1);
        dialog.scroll = moved_to(moved, ui.facts.dialog_scroll, page);
        return;
    };
    // An entry may take several lines, so a page is as many entries as are visible.
    let spots = ui.facts.spots.iter();
    let in_sight: BTreeSet<usize> = spots.filter_map(|spot| spot.what.entry()).collect();
    *selected = moved_to(moved, *selected, in_sight.len()).min(count.saturating_sub(1));
    dialog.revision += 1;
}

fn moved_to(moved: Intent, from: usize, page: usize) -> usize {
    match moved {
        Intent::NextItem => from.saturating_add(1),
        Intent::PreviousItem => from.saturating_sub(1),
        Intent::PageDown => from.saturating_add(page.max(1)),
        Intent::PageUp => from.saturating_sub(page.max(1)),
        Intent::Bottom => usize::MAX / 2,
        _ => 0,
    }
}

fn type_key(world: World<'_>, ui: &mut UiState, pressed: Pressed) {
    let Some(key) = keymap::pressed(pressed.event) else {
        return;
    };
    let Some(dialog) = &mut ui.dialog else { return };
    let content = dialog.kind.content_mut();
    let early = content.refuses_paste() && dialog.first_drawn.is_none_or(|at| pressed.read < at);
    let Some(editor) = content.editor().filter(|_| dialog.waiting.is_none()) else {
        return;
    };
    if early {
        dialog.refusal = Some(text::NOT_DRAWN.to_owned());
        return;
    }
    if editor.key(key) {
        dialog.revision += 1;
        dialog.refusal = None;
    }
    if let Some((selected, _)) = content.list(world) {
        *selected = 0;
    }
}

fn submit(world: World<'_>, ui: &mut UiState, pressed: Pressed) -> Vec<Request> {
    let Some(dialog) = ui.dialog.as_mut().filter(|open| open.waiting.is_none()) else {
        return Vec::new();
    };
    // A search changes nothing.
    let wrong = if pressed.held {
        text::HELD_DOWN
    } else if dialog.answers_frame(pressed.read) || matches!(dialog.kind, DialogKind::Search(_)) {
        return dialog.kind.clone().content().submit(world, ui);
    } else if dialog.kind.content().takes_fast_typing()
        && dialog.first_drawn.is_some_and(|at| at <= pressed.read)
    {
        text::TEXT_NOT_DRAWN
    } else if ui.facts.dialog_read {
        text::NOT_DRAWN
    } else {
        text::TOO_SMALL
    };
    dialog.refusal = Some(wrong.to_owned());
    Vec::new()
}

fn copy(world: World<'_>, ui: &mut UiState) -> Vec<Request> {
    let dialog = ui.dialog.as_ref();
    let Some(shown) = dialog.and_then(|dialog| dialog.kind.content().text_to_copy(world)) else {
        return Vec::new();
    };
    if !world.may_copy {
        ui.message = Some(text::NO_COPY.to_owned());
        return Vec::new();
    }
    ui.message = Some(text::COPIED.to_owned());
    vec![Request::Copy(shown)]
}

/// True if the session would accept this now; otherwise a message says why not.
pub fn is_accepted(world: World<'_>, ui: &mut UiState, meant: &Command) -> bool {
    let Err(refusal) = decide(world.state, world.now, meant) else {
        return true;
    };
    match &mut ui.dialog {
        Some(dialog) => dialog.refusal = Some(refusal.to_string()),
        None => ui.message = Some(refusal.to_string()),
    }
    false
}

/// Sends a command. The dialog stays open until the engine accepts it.
fn ask_and_wait(ui: &mut UiState, command: Command) -> Vec<Request> {
    let asked = ask(ui, command);
    if let (Some(dialog), Request::Ask(number, _)) = (&mut ui.dialog, &asked) {
        dialog.waiting = Some(*number);
        dialog.refusal = None;
    }
    vec![asked]
}
