//! The wizard in a real terminal, and the report.

pub mod book;
mod own_procedure;
pub mod report;
pub mod report_since;
pub mod terminal;
pub mod wizard;
pub mod wizard_table;
