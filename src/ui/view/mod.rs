//! Draws the parts of the screen. These functions read the state and write into a buffer; they change nothing else.
//! Each of them works with an area of any size, even an empty one.

mod checklist;
mod debrief;
mod decision;
mod decision_table;
mod hosts;
mod key_hints;
mod lesson;
mod line_mode;
mod markdown;
mod meanwhile;
mod notices;
mod offers;
pub mod output;
mod plan;
mod progress;
pub mod proof;
mod proof_grid;
pub mod resume;
mod screen;
mod space;
mod status_line;
mod step_page;
pub mod summary;
mod table;
mod timeline;
mod top_line;

pub use checklist::item_mark;
pub use debrief::DebriefLine;
pub use decision::{RECORD_WIDTH, question_text};
pub use decision_table::{write_decision_table, write_table_rows};
pub use hosts::table_hosts;
pub use lesson::{lesson_text, reason_of, stands_for_item};
pub use line_mode::{closing_text, cluster_text, evidence_text, last_page_text, tables_text};
pub use meanwhile::meanwhile_text;
pub use offers::{AnswerRow, offers_text, write_details, write_rows as write_answer_rows};
pub use progress::awaited_check;
pub use proof::proof_text;
pub use resume::resume_text;
pub use screen::{PageKind, Scene, StaticInfo, draw};
pub use step_page::{
    answer_text, instructions_text, page_text, row_text, write_allowed_steps, write_commands,
    write_confirmation, write_manual_commands,
};
