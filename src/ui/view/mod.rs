//! Draws the parts of the screen. These functions read the state and write into a buffer; they change nothing else.
//! Each of them works with an area of any size, even an empty one.

mod decision;
mod excluded_hosts;
mod key_hints;
mod leader;
mod line_mode;
mod notices;
mod offers;
mod output;
mod phases;
mod plan;
mod progress;
mod screen;
mod step_list;
mod step_page;
mod summary;
mod table;
mod top_line;

pub use decision::{RECORD_WIDTH, decision_table, question_text};
pub use line_mode::{cluster_text, evidence_text, lists_text};
pub use offers::offers_text;
pub use progress::waited_for;
pub use screen::{Info, Scene, draw};
pub use step_page::{answer_text, by_hand_commands, confirm_body, page_text, row_text};
