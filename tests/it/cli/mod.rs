//! The command line.

pub mod command_line;
pub mod existing_hosts;
pub mod shells;
mod values;
