//! The journal on disk.

pub mod journal;
pub mod journal_gone;
pub mod mirror;
