//! Prepares the state of a session for the pages.

pub mod block;
pub mod checklist;
pub mod decision;
pub mod evidence_files;
pub mod messages;
pub mod model;
pub mod pending_decision;
pub mod pick_list;
pub mod proof_grid;
pub mod resume;
pub mod story;
pub mod switch;
