//! Helpers for the tests of several packages.
#![expect(clippy::missing_panics_doc, reason = "a test that cannot go on panics")]

pub mod aurora;
pub mod master_state;
pub mod needs;
pub mod releases;
pub mod replicas;
pub mod roll_forward;
pub mod scheduler_logs;

/// Reads a file below `tests`. Cargo could not pack this package if it included the file.
fn read(path: &str) -> Vec<u8> {
    std::fs::read(format!("{}/../{path}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}
