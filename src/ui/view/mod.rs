//! Draws the parts of the screen. These functions read the state and write into a buffer; they change nothing else.
//! Each of them works with an area of any size, even an empty one.

mod bottom;
mod decision;
mod leader;
mod left_out;
mod now;
mod offers;
mod output;
mod over;
mod page;
mod phases;
mod plan;
mod progress;
mod screen;
mod spoken;
mod table;
mod top;
mod tree;

pub use decision::{RECORD_WIDTH, decision_table, question_text};
pub use offers::offers_text;
pub use page::{answer_text, by_hand_commands, confirm_body, page_text, row_text};
pub use progress::waited_for;
pub use screen::{Info, Scene, draw};
pub use spoken::{cluster_text, evidence_text, lists_text};
