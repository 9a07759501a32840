//! Answers files, line mode, and the locks of a session.

pub mod answers;
pub mod blocks;
pub mod by_person;
pub mod journal_copies;
pub mod locks;
pub mod plain;
mod recommendations;
pub mod secrets;
pub mod unmark;
