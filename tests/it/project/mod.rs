//! The repository itself: its rules, its schemas and its manual.

pub mod alerts;
mod debian_package;
mod editors;
pub mod fuzz_corpus;
pub mod guide;
mod links;
pub mod runbook_reference;
pub mod schemas;
mod shown;
pub mod static_names;
mod test_runner;
pub mod tidy;
