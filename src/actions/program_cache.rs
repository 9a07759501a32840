//! The newest outputs of programs whose output depends only on their arguments and their input.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex},
};

use hosts::lock;

/// Enough for the files of some hosts, before and after an edit.
const ENTRIES_MAX: usize = 64;

/// Arguments and standard input.
pub type ProgramCall = (Vec<String>, Vec<u8>);
/// Standard output and standard error.
pub type ProgramOutput = (Vec<u8>, Vec<u8>);

/// Cheap to clone.
#[derive(Clone, Default)]
pub struct ProgramCache(Arc<Mutex<VecDeque<(ProgramCall, ProgramOutput)>>>);

impl ProgramCache {
    pub fn get(&self, call: &ProgramCall) -> Option<ProgramOutput> {
        lock(&self.0)
            .iter()
            .find(|(known, _)| known == call)
            .map(|(_, output)| output.clone())
    }

    pub fn insert(&self, call: ProgramCall, output: ProgramOutput) {
        let mut entries = lock(&self.0);
        entries.push_front((call, output));
        entries.truncate(ENTRIES_MAX);
    }
}

/// The entries may contain passwords.
impl std::fmt::Debug for ProgramCache {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ProgramCache")
    }
}
