//! The dialogs. Each has a file with its state, its text and its keys; this one has the list of them, and what they have
//! in common.
//!
//! For a new dialog, write such a file and add it to the list. [`UiState::open_dialog`] shows it.

mod abandon;
mod answer;
mod begin;
mod brief;
mod checklist;
mod choose;
mod details;
mod draw;
mod drift;
mod evidence;
mod help;
mod leave;
mod manual;
mod new_inventory;
mod offer;
mod owners;
mod palette;
mod pass_check;
mod preview;
mod problem;
mod reason;
mod run;
mod run_block;
mod search;
mod skip_section;
mod take_rows;

use std::time::Duration;

use crate::{
    content::{messages, model::PageItem},
    drawing::doc::Doc,
    keys::{
        editor::Editor,
        handlers::{KeyPress, Situation},
        key::KeyCombo,
        keymap::{Intent, KeyContext},
        mouse::ClickTarget,
    },
    ui_state::UiState,
    view::Scene,
};
use session::{Command, decide};

pub use abandon::{Abandon, abandon_text};
pub use answer::Answer;
pub use begin::Begin;
pub use brief::Brief;
pub use checklist::Checklist;
pub use choose::{Choices, Choose, undo_text};
pub use details::Details;
pub use draw::{DialogFooter, draw, draw_as_page};
pub use drift::Drift;
pub use evidence::{show_findings, show_item_findings, show_titled_findings};
pub use help::Help;
pub use leave::Leave;
pub use manual::{Manual, by_hand_text};
pub use new_inventory::NewInventory;
pub use offer::TakeOffer;
pub use owners::{OwnerMessages, messages_text, owner_messages};
pub use palette::Palette;
pub use pass_check::PassCheck;
pub use preview::Preview;
pub use problem::{ProblemPage, problem_text};
pub use reason::{ReasonFor, TypeReason, ask_reason, propose_reason};
pub use run::Run;
pub use run_block::RunBlock;
pub use search::Search;
pub use skip_section::SkipSection;
pub use take_rows::TakeRows;

/// Makes the list of dialogs from the names of their types.
macro_rules! dialogs {
    ($($name:ident)*) => {
        /// An open dialog, with everything that was typed or selected in it.
        #[derive(Clone)]
        pub enum DialogKind {
            $($name($name)),*
        }

        impl DialogKind {
            pub fn content(&self) -> &dyn DialogContent {
                match self {
                    $(Self::$name(content) => content),*
                }
            }

            pub fn content_mut(&mut self) -> &mut dyn DialogContent {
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
    Abandon Answer Begin Brief Choose Details Drift Help Leave Manual NewInventory Palette Preview ProblemPage Run Search TakeRows
    Checklist OwnerMessages TakeOffer TypeReason PassCheck SkipSection RunBlock
}

/// The size of a dialog, its keys, and what it prevents.
#[expect(
    clippy::struct_excessive_bools,
    reason = "the properties are independent"
)]
pub struct DialogOptions {
    /// The keys to which it reacts.
    pub context: KeyContext,
    pub height: DialogHeight,
    /// True if steps that were already confirmed do not start while it is open.
    pub delays_steps: bool,
    /// What Enter does, for the bottom line.
    pub submit_label: &'static str,
    /// False if Enter would do nothing.
    pub can_submit: bool,
    /// True if Tab does something.
    pub has_fields: bool,
    /// True if a paste does not confirm it.
    pub refuses_paste: bool,
    /// True if Enter counts although the last letters are not on the screen yet.
    pub allows_fast_typing: bool,
}

pub enum DialogHeight {
    /// As high as its text.
    Text,
    /// As high as its text, with space for details of different lengths.
    WithDetails,
    Lines(u16),
    Screen,
}

impl DialogOptions {
    /// A dialog that only shows a text.
    pub const READ_ONLY: Self = Self {
        context: KeyContext::Read,
        height: DialogHeight::Text,
        delays_steps: true,
        submit_label: "do it",
        can_submit: true,
        has_fields: false,
        refuses_paste: false,
        allows_fast_typing: false,
    };

    /// A dialog that shows a text on the whole screen.
    const FULL_SCREEN: Self = Self {
        height: DialogHeight::Screen,
        ..Self::READ_ONLY
    };

    /// A dialog that asks for Enter.
    fn confirm(submit_label: &'static str) -> Self {
        Self {
            context: KeyContext::Confirm,
            submit_label,
            refuses_paste: true,
            ..Self::READ_ONLY
        }
    }

    /// A dialog with a text field.
    fn typing(submit_label: &'static str) -> Self {
        Self {
            context: KeyContext::Type,
            submit_label,
            ..Self::READ_ONLY
        }
    }
}

/// What a dialog shows, and what its keys do. The defaults fit a dialog that only shows a text.
pub trait DialogContent {
    fn options(&self) -> DialogOptions;

    /// The tab of the pane that it belongs to.
    fn tab(&self) -> Option<crate::pane::Tab> {
        None
    }

    /// Writes the text, and returns the title.
    fn show(&self, scene: Scene<'_>, doc: &mut Doc) -> String;

    /// Writes details of the selected entry below the text.
    fn show_details(&self, _: Scene<'_>, _: &mut Doc, _height: u16) {}

    /// Adds the text fields below the text.
    fn show_fields(&self, _: Scene<'_>, _: &mut DialogFooter) {}

    /// The text field that has the focus.
    fn editor(&mut self) -> Option<&mut Editor> {
        None
    }

    /// Handles Tab.
    fn next_field(&mut self, _: &session::State) {}

    /// The selected entry of its list, and the number of entries.
    fn list_selection(&mut self, _: Situation<'_>) -> Option<(&mut usize, usize)> {
        None
    }

    /// True while no entry of its list is selected.
    fn is_unselected(&self) -> bool {
        false
    }

    /// Handles Enter.
    fn submit(&self, _: Situation<'_>, _: &mut UiState) {}

    /// Called after the engine has accepted its command.
    fn on_accepted(&self, _: &mut UiState) {}

    /// Called after Esc has closed it.
    fn on_cancelled(&self, _: &mut UiState) {}

    /// Called after `y`. Returns a message to show instead of the usual one.
    fn on_copied(&mut self, _: Situation<'_>) -> Option<String> {
        None
    }

    /// The text that `y` copies to the clipboard.
    fn text_to_copy(&self, _: Situation<'_>) -> Option<String> {
        None
    }
}

pub struct Dialog {
    pub kind: DialogKind,
    /// Counts the changes of its contents.
    pub revision: u64,
    /// The newest change that was drawn, and when. Keys pressed earlier do not confirm anything.
    pub drawn: Option<(u64, Duration)>,
    /// When the dialog could first be read. Keys pressed earlier were meant for the screen before. All later keys
    /// count, however fast they come: a slow connection delivers many at once.
    pub first_drawn: Option<Duration>,
    /// The problem that it answers. It closes when that problem is gone.
    pub answers_problem: Option<session::ProblemKind>,
    /// Why the engine refused the last command.
    pub refusal: Option<String>,
    /// The id of the request that has no reply yet.
    pub pending_request: Option<u64>,
    /// First visible line.
    pub scroll: usize,
}

/// Letters that may be newer than the last frame when Enter confirms them.
const TYPED_AHEAD_MAX: u64 = 2;

impl Dialog {
    pub fn new(kind: DialogKind) -> Self {
        Self {
            kind,
            revision: 0,
            drawn: None,
            first_drawn: None,
            answers_problem: None,
            refusal: None,
            pending_request: None,
            scroll: 0,
        }
    }

    pub fn options(&self) -> DialogOptions {
        self.kind.content().options()
    }

    /// True if a key that was pressed at this time was meant for what the screen shows now.
    pub fn matches_frame(&self, read_at: Duration) -> bool {
        // Someone who types fast presses Enter before the last letters are drawn. A pasted text has more letters.
        let undrawn = if self.options().allows_fast_typing {
            TYPED_AHEAD_MAX
        } else {
            0
        };
        self.drawn
            .is_some_and(|(revision, at)| self.revision - revision <= undrawn && read_at >= at)
    }
}

/// Handles a key while a dialog is open.
pub fn handle_key(
    situation: Situation<'_>,
    ui: &mut UiState,
    pressed: KeyPress,
    intent: Option<Intent>,
) {
    let Some(dialog) = &mut ui.dialog else { return };
    match intent {
        Some(Intent::Close) => {
            let closed = dialog.kind.clone();
            ui.dialog = None;
            closed.content().on_cancelled(ui);
            ProblemPage::follow(situation, ui);
        }
        Some(Intent::Submit) if dialog.pending_request.is_some() => {}
        Some(Intent::Submit) => {
            match dialog.why_not_confirmed(pressed, ui.layout.is_dialog_readable) {
                Some(why) => ui.refuse(why),
                None => dialog.kind.clone().content().submit(situation, ui),
            }
        }
        Some(Intent::NextField) => {
            dialog.revision += 1;
            dialog.refusal = None;
            dialog.kind.content_mut().next_field(situation.state);
        }
        Some(Intent::Copy) => {
            if let Some(text) = dialog.kind.content().text_to_copy(situation) {
                let message = dialog.kind.content_mut().on_copied(situation);
                ui.copy(text);
                ui.message = message.or(ui.message.take());
            }
        }
        Some(Intent::DidByHand) => {
            if let DialogKind::Manual(manual) = dialog.kind.clone() {
                manual.did_by_hand(situation, ui);
            }
        }
        Some(Intent::EditBlock) if let DialogKind::RunBlock(block) = dialog.kind.clone() => {
            block.edit(situation.state, ui);
        }
        // Moves the selection of a list, or scrolls the text.
        Some(intent)
            if let Some(line) = intent.move_position(
                ui.layout.dialog_scroll,
                ui.layout.dialog_height.saturating_sub(1),
            ) =>
        {
            let is_unselected = dialog.kind.content().is_unselected();
            if is_unselected {
                dialog.refusal = None;
            }
            let is_first_move = intent == Intent::NextItem && is_unselected;
            let intent = if is_first_move { Intent::Top } else { intent };
            let Some((selected, count)) = dialog.kind.content_mut().list_selection(situation)
            else {
                dialog.scroll = line;
                return;
            };
            // An entry may take several lines, so a page is as many entries as are visible.
            let visible =
                ui.layout.click_targets.iter().filter(|(_, target)| {
                    matches!(target, ClickTarget::Item(PageItem::ListEntry(_)))
                });
            *selected = intent
                .move_position(*selected, visible.count())
                .unwrap_or(0)
                .min(count.saturating_sub(1));
            dialog.revision += 1;
        }
        _ => dialog.type_key(situation, pressed),
    }
}

impl Dialog {
    fn type_key(&mut self, situation: Situation<'_>, pressed: KeyPress) {
        let is_early = self.options().refuses_paste && !self.was_drawn_before(pressed);
        let content = self.kind.content_mut();
        let (Some(key), Some(editor), None) = (
            KeyCombo::from_event(pressed.event),
            content.editor(),
            self.pending_request,
        ) else {
            return;
        };
        if is_early {
            self.refusal = Some(messages::NOT_DRAWN.to_owned());
            return;
        }
        if editor.handle_key(key) {
            self.revision += 1;
            self.refusal = None;
        }
        if let Some((selected, _)) = content.list_selection(situation) {
            *selected = 0;
        }
    }

    fn was_drawn_before(&self, pressed: KeyPress) -> bool {
        self.first_drawn.is_some_and(|at| at <= pressed.read_at)
    }

    /// True if it asks something, has just appeared, and nothing was typed or selected in it.
    fn is_unread(&self, pressed: KeyPress) -> bool {
        let asks = self.options().delays_steps || matches!(self.kind, DialogKind::ProblemPage(_));
        asks && self.revision == 0
            && self.was_drawn_before(pressed)
            && self
                .first_drawn
                .is_some_and(|at| pressed.is_too_soon_after(at))
    }

    /// Why Enter does not count; `None` if it does.
    fn why_not_confirmed(&self, pressed: KeyPress, is_readable: bool) -> Option<&'static str> {
        // A search changes nothing.
        Some(if pressed.is_held {
            messages::KEY_HELD
        } else if self.is_unread(pressed) {
            messages::TOO_SOON
        } else if self.matches_frame(pressed.read_at) || matches!(self.kind, DialogKind::Search(_))
        {
            return None;
        } else if self.options().allows_fast_typing && self.was_drawn_before(pressed) {
            "your text was not on the screen yet. Press Enter to confirm"
        } else if is_readable {
            messages::NOT_DRAWN
        } else {
            "the terminal is too small to show what you confirm: make it larger"
        })
    }
}

/// True if the session would accept this now; otherwise a message says why not.
pub fn check_command(situation: Situation<'_>, ui: &mut UiState, command: &Command) -> bool {
    decide(situation.state, situation.now, command)
        .inspect_err(|refusal| ui.refuse(&refusal.to_string()))
        .is_ok()
}
