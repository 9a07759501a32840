//! Loads the same text of a runbook only once. Every report and every earlier session needs its runbook.

use std::{collections::VecDeque, sync::Mutex};

use hosts::lock;
use runbook::{
    Problems,
    load::{Origin, load_whole},
    model::Runbook,
};

const KEPT_MAX: usize = 4;

/// Does the same as [`load_whole`].
pub(crate) fn load(origin: Origin, name: &str, text: &[u8]) -> Result<Runbook, Problems> {
    static RECENT: Mutex<VecDeque<(Origin, Vec<u8>, Runbook)>> = Mutex::new(VecDeque::new());
    let mut recent = lock(&RECENT);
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_decides_and_not_the_name() {
        for id in ["one", "two", "one"] {
            let text = format!(
                "format: 1\nid: {id}\ntitle: T\nphases: [{{ title: P, steps: [{{ title: S, danger: reads, confirm: key }}] }}]"
            );
            assert_eq!(
                load(Origin::Author, "same.yaml", text.as_bytes())
                    .unwrap()
                    .id
                    .as_str(),
                id
            );
        }
        assert!(load(Origin::Author, "same.yaml", b"format: 1").is_err());
    }

    #[test]
    fn a_stored_runbook_with_a_mistake_starts_no_new_session() {
        let text = b"format: 1\nid: a\ntitle: T\nphases: [{ title: P, steps: [{ title: S, why: '{{ inputs.none }}' }] }]";
        assert!(load(Origin::Journal, "a.yaml", text).is_ok());
        assert!(load(Origin::Author, "a.yaml", text).is_err());
    }
}
