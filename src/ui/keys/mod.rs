//! From a key or a click to a request.

pub mod available_keys;
pub mod editor;
pub mod handlers;
pub mod key;
pub mod keymap;
pub mod mouse;
pub mod output_search;
pub mod phrase_field;
pub mod secret;
pub mod selection;
pub mod step_keys;
