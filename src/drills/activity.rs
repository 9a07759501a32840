//! `activity.jsonl`: the phrases that the trainees mistyped and the help pages that they opened. Only drills have this
//! file, and it never contains the typed text.

use std::{
    fs::{self, File},
    io::Write as _,
    os::unix::fs::OpenOptionsExt as _,
    path::Path,
    sync::Arc,
};

use serde::{Deserialize, Serialize};

use super::record::DrillRecord;
use ui::{Activity, OnActivity};

pub const FILE: &str = "activity.jsonl";

/// One line of the file.
#[derive(Serialize, Deserialize)]
pub struct ActivityEntry {
    pub what: Activity,
    /// The title of the current step, if there was one.
    pub step: Option<String>,
}

/// Returns a function that appends to the file, if the session in this directory is a drill.
pub fn recorder(dir: &Path) -> Option<OnActivity> {
    let sessions = engine::journal::SessionStore::new(dir.parent()?);
    let dir = &dir.with_file_name(sessions.origin(dir.file_name()?.to_str()?));
    DrillRecord::read(dir).ok()??;
    let file = File::options()
        .append(true)
        .create(true)
        .mode(0o600)
        .open(dir.join(FILE))
        .ok()?;
    Some(Arc::new(move |state, activity| {
        let step = state
            .current_step()
            .map(|step| ui::report::title(state, &step.id));
        if let Ok(line) = serde_json::to_string(&ActivityEntry {
            what: activity,
            step,
        }) {
            // A recovery must not stop for a line of its debrief.
            drop((&file).write_all(format!("{line}\n").as_bytes()));
        }
    }))
}

/// Reads the file. Returns `None` if no person drove the drill.
pub fn read(dir: &Path) -> Option<Vec<ActivityEntry>> {
    let text = fs::read_to_string(dir.join(FILE)).ok()?;
    Some(text.lines().flat_map(serde_json::from_str).collect())
}

/// Returns the mistyped phrases. All other lines are help pages.
pub fn mistyped(entries: &[ActivityEntry]) -> impl Iterator<Item = &ActivityEntry> {
    entries
        .iter()
        .filter(|entry| entry.what == Activity::MistypedPhrase)
}

/// Lists the steps whose phrase was mistyped.
pub fn mistyped_phrases(entries: &[ActivityEntry]) -> String {
    list_with_counts(mistyped(entries).filter_map(|entry| {
        Some(format!(
            "at the step \u{201c}{}\u{201d}",
            entry.step.as_ref()?
        ))
    }))
}

/// Lists the help pages that were opened, with their keys.
pub fn help_pages(entries: &[ActivityEntry]) -> String {
    list_with_counts(entries.iter().filter_map(|entry| {
        let name = match entry.what {
            Activity::MistypedPhrase => return None,
            Activity::Keys => "list of keys",
            Activity::Details => "details",
            Activity::Evidence => "evidence",
            Activity::ByHand => "commands by hand",
            Activity::Preview => "preview",
            Activity::Table => "table",
        };
        Some(name.to_owned())
    }))
}

/// Lists each name once, in the order of its first use, with its count.
fn list_with_counts(names: impl Iterator<Item = String>) -> String {
    let mut counts: Vec<(String, usize)> = Vec::new();
    for name in names {
        match counts.iter_mut().find(|(known, _)| *known == name) {
            Some((_, times)) => *times += 1,
            None => counts.push((name, 1)),
        }
    }
    if counts.is_empty() {
        return "none".to_owned();
    }
    let parts = counts.into_iter().map(|(name, times)| match times {
        1 => format!("{name} once"),
        _ => format!("{name} {times} times"),
    });
    parts.collect::<Vec<_>>().join(", ")
}
