//! The wizard: shows a session on a terminal, and accepts the engineer's commands.
//!
//! One thread owns the terminal and draws, one reads keys, and one sends commands to the engine. A slow disk never
//! freezes the screen, and a frozen terminal never stops the engine. Each frame depends only on the session's state and
//! on [`UiState`].
//!
//! The wizard works at any size of the terminal, and restores the terminal after an error, a panic or a lost
//! connection. It changes the session only with commands, and has no code for a particular runbook.

mod content;
mod dialog;
mod drawing;
mod flows;
mod form;
mod keys;
mod pane;
pub mod report;
mod runtime;
mod ui_state;
mod view;

#[cfg(test)]
mod tests;

pub use content::block::{BlockChoice, RECORDED, RUN_ANYWAY, describe_place};
pub use content::checklist::checklist_text;
pub use content::messages::{NO_REASON_NEEDED, mode_sentence};
pub use content::pending_decision::{Offer, decision_question, offers, proposed_answer};
pub use content::story::Story;
pub use content::switch::switches;
pub use dialog::{abandon_text, by_hand_text, messages_text, problem_text, undo_text};
pub use drawing::compose::grouped;
pub use drawing::svg::snapshot_svg;
pub use drawing::theme::TextRole;
pub use drawing::theme::{Colours, SymbolSet, Theme};
pub use flows::correction::{
    commands as corrections, correctable_questions, correctable_step, correctable_step_of_input,
    refining_question,
};
pub use flows::exclusion::seems_dead;
pub use form::{Form, FormAnswer, FormField};
pub use runtime::activity::{Activity, OnActivity};
pub use runtime::app::{
    LONG_WAIT, OpenTableFn, PreviewFn, ReloadInventoryFn, RemainingRepairsFn, TuiExit, TuiOptions,
    run,
};
pub use runtime::hand_over::{edit_block, run_block};
pub use runtime::scripted::{ScriptedSession, ScriptedWizard};
pub use runtime::terminal::restore_terminal;
pub use runtime::wakeup::{UiWaker, Wakeups, wakeup_channel};
pub use view::DebriefLine;
pub use view::{
    RECORD_WIDTH, awaited_check, closing_text, cluster_text, evidence_text, instructions_text,
    last_page_text, lesson_text, meanwhile_text, offers_text, page_text, proof_text, question_text,
    resume_text, table_hosts, tables_text,
};
