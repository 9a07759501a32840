//! The main loop, and the terminal that it owns.

pub mod activity;
pub mod app;
pub mod background_colour;
pub mod hand_over;
pub mod input;
pub mod scripted;
pub mod terminal;
pub mod wakeup;
pub mod window_title;
