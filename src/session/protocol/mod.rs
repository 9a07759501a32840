//! The commands that a session takes, and the events and effects that follow.

pub mod cause;
pub mod command;
pub mod effect;
pub mod event;
pub mod ids;
