//! Loads the same text of a runbook only once. Every report and every earlier session needs its runbook.

use std::{
    collections::VecDeque,
    sync::{Mutex, PoisonError},
};

use crate::{
    Problems,
    load::{Origin, load_whole},
    model::Runbook,
};

const KEPT_MAX: usize = 4;

/// Reads a runbook with its team's steps.
pub fn load(origin: Origin, name: &str, text: &[u8]) -> Result<Runbook, Problems> {
    static RECENT: Mutex<VecDeque<(Origin, Vec<u8>, Runbook)>> = Mutex::new(VecDeque::new());
    let mut recent = RECENT.lock().unwrap_or_else(PoisonError::into_inner);
    for (known_origin, known, runbook) in recent.iter() {
        // An author's text has passed more checks.
        if known == text && (*known_origin == Origin::Author || origin == Origin::Journal) {
            return Ok(runbook.clone());
        }
    }
    let runbook = load_whole(origin, name, text)?;
    recent.push_front((origin, text.to_vec(), runbook.clone()));
    recent.truncate(KEPT_MAX);
    Ok(runbook)
}
