//! The wizard: shows a session on a terminal, and takes the engineer's commands.
//!
//! One thread owns the terminal and draws, one reads keys, and one sends commands to the engine. A slow disk never
//! freezes the screen, and a frozen terminal never stops the engine. Each frame depends only on the session's state and
//! on [`UiState`].
//!
//! The wizard works at any size of the terminal, and gives the terminal back after an error, a panic or a lost
//! connection. It changes the session only with commands, and has no code for a particular runbook.

mod act;
mod activity;
mod app;
mod available_keys;
mod back;
mod background;
mod canvas;
mod compose;
mod correct;
mod dialog;
mod doc;
mod editor;
mod evidence_files;
mod fates;
mod pending_decision;
mod hosts;
mod input;
mod key;
mod keymap;
mod model;
mod on_step;
mod pick;
pub mod report;
mod rows;
mod search;
mod secret;
mod select;
mod svg;
mod terminal;
mod text;
mod theme;
mod title;
mod touch;
mod ui_state;
mod view;
mod wake;

#[cfg(test)]
mod tests;

pub use activity::{Activity, OnActivity};
pub use app::{Foresee, LONG, OpenTable, Reread, StillToDo, TuiEnd, TuiOptions, run};
pub use correct::{answered_before, commands as corrections, questions, rests_on};
pub use dialog::{abandon_text, by_hand_text, undo_text};
pub use hosts::seems_dead;
pub use pending_decision::{Offer, first_asked, offers, proposed};
pub use svg::snapshot_svg;
pub use terminal::put_back;
pub use text::mode_sentence;
pub use theme::{Colours, Signs, Theme};
pub use view::{
    RECORD_WIDTH, cluster_text, evidence_text, lists_text, offers_text, page_text, question_text,
    waited_for,
};
pub use wake::{Remote, Wakes, remote};
