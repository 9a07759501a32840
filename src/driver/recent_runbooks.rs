//! Loads the same text of a runbook only once. Every report and every earlier session needs its runbook.

use std::{collections::VecDeque, sync::Mutex};

use hosts::lock;
use runbook::{Problems, load_runbook, model::Runbook};

const KEPT_MAX: usize = 4;

/// Does the same as [`load_runbook`].
pub(crate) fn load(name: &str, text: &[u8]) -> Result<Runbook, Problems> {
    static RECENT: Mutex<VecDeque<(Vec<u8>, Runbook)>> = Mutex::new(VecDeque::new());
    let mut recent = lock(&RECENT);
    if let Some((_, runbook)) = recent.iter().find(|(known, _)| known == text) {
        return Ok(runbook.clone());
    }
    let runbook = load_runbook(name, text)?;
    recent.push_front((text.to_vec(), runbook.clone()));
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
            assert_eq!(load("same.yaml", text.as_bytes()).unwrap().id.as_str(), id);
        }
        assert!(load("same.yaml", b"format: 1").is_err());
    }
}
