//! Values with a unit. Each has one parser, for files, the command line and the wizard.

pub mod duration;
pub mod ensemble;
pub mod host;
pub mod master_address;
pub mod meaning;
pub mod release;
mod stamp;
pub mod yes_no;
pub mod zone;
pub mod zone_word;

pub use stamp::Stamp;
