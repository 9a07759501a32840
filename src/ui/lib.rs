//! The wizard: shows a session on a terminal, and accepts the engineer's commands.
//!
//! One thread owns the terminal and draws, one reads keys, and one sends commands to the engine. A slow disk never
//! freezes the screen, and a frozen terminal never stops the engine. Each frame depends only on the session's state and
//! on [`UiState`].
//!
//! The wizard works at any size of the terminal, and restores the terminal after an error, a panic or a lost
//! connection. It changes the session only with commands, and has no code for a particular runbook.

mod activity;
mod app;
mod available_keys;
mod background_colour;
mod canvas;
mod checklist;
mod compose;
mod correction;
mod dialog;
mod doc;
mod editor;
mod evidence_files;
mod exclusion;
mod go_back;
mod handlers;
mod input;
mod instructions;
mod key;
mod keymap;
mod messages;
mod model;
mod mouse;
mod output_search;
mod pending_decision;
mod phrase_field;
mod pick_list;
pub mod report;
mod scripted;
mod secret;
mod selection;
mod step_keys;
mod story;
mod svg;
mod table_viewer;
mod terminal;
mod theme;
mod ui_state;
mod view;
mod wakeup;
mod window_title;

#[cfg(test)]
mod tests;

pub use activity::{Activity, OnActivity};
pub use app::{
    LONG_WAIT, OpenTableFn, PreviewFn, ReloadInventoryFn, RemainingRepairsFn, TuiExit, TuiOptions,
    run,
};
pub use checklist::checklist_text;
pub use correction::{
    commands as corrections, correctable_questions, correctable_step, correctable_step_of_input,
    refining_question,
};
pub use dialog::{abandon_text, by_hand_text, messages_text, problem_text, undo_text};
pub use exclusion::seems_dead;
pub use messages::mode_sentence;
pub use pending_decision::{Offer, decision_question, offers, proposed_answer};
pub use scripted::{ScriptedSession, ScriptedWizard};
pub use story::Story;
pub use svg::snapshot_svg;
pub use terminal::restore_terminal;
pub use theme::TextRole;
pub use theme::{Colours, SymbolSet, Theme};
pub use view::DebriefLine;
pub use view::{
    RECORD_WIDTH, awaited_check, cluster_text, evidence_text, instructions_text, last_page_text,
    meanwhile_text, offers_text, page_text, question_text, table_hosts, tables_text,
};
pub use wakeup::{UiWaker, Wakeups, wakeup_channel};
