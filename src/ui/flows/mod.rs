//! What the engineer does over several keys.

pub mod correction;
pub mod exclusion;
pub mod go_back;
pub mod held_page;
pub mod instructions;
pub mod table_viewer;
