//! Lists the files that steps have saved, and which of them are tables. This reads only the outputs of the steps, not
//! the files.

use runbook::output::{EvidenceFile, Output as _};
use serde_json::Value;

use crate::content::model;
use runbook::model::{InputId, InputKind, StepId};
use session::State;

/// How deep in an output files are searched.
const DEPTH_MAX: usize = 4;
/// Most files in the list; the newest come first.
const FILES_MAX: usize = 200;

/// A saved file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SavedFile {
    /// Its name in the outputs: register, host if there are several, and members, separated by dots.
    pub name: String,
    pub path: String,
    pub bytes: u64,
    pub evidence: EvidenceFile,
}

impl SavedFile {
    /// True if the wizard can open it as a table.
    pub fn is_table(&self) -> bool {
        self.path.ends_with(text::table::FILE_SUFFIX)
    }

    /// True for the same file, even under another name.
    pub fn is_same_file(&self, other: &Self) -> bool {
        let (this, other) = (&self.evidence, &other.evidence);
        this.file == other.file && this.sha256 == other.sha256
    }
}

/// Adds the files of a step that the list does not have yet.
fn add_files(state: &State, step: &StepId, files: &mut Vec<SavedFile>) {
    let Some(model) = state.runbook_step(step) else {
        return;
    };
    // A decision also shows the table of an earlier step.
    let shown = model
        .decision
        .as_ref()
        .and_then(|decision| decision.table.as_ref());
    let mut step_files = Vec::new();
    for register in model.registers().chain(shown.map(|table| &table.from)) {
        let Some(outputs) = state.outputs.get(register) else {
            continue;
        };
        // Show the step's title: the register is a name for the author of the runbook.
        let title = state
            .step_with_register(register.as_str())
            .map_or(&register.0, |step| &step.title);
        for (host, value) in outputs.iter() {
            let name = if outputs.len() > 1 {
                &format!("{title}, {host}")
            } else {
                title
            };
            collect_files(name, value, DEPTH_MAX, &mut step_files);
        }
    }
    for file in step_files {
        if !files.iter().any(|listed| listed.is_same_file(&file)) {
            files.push(file);
        }
    }
}

pub fn for_step(state: &State, step: &StepId) -> Vec<SavedFile> {
    let mut files = Vec::new();
    add_files(state, step, &mut files);
    files
}

/// All files of the session: first those of the current step, then those of the others, the last step first.
pub fn all(state: &State) -> Vec<SavedFile> {
    let mut files = Vec::new();
    for step in state
        .current_step()
        .into_iter()
        .chain(state.steps.iter().rev().map(AsRef::as_ref))
    {
        if files.len() < FILES_MAX {
            add_files(state, &step.id, &mut files);
        }
    }
    // Tables first, because the wizard can open them.
    files.sort_by_key(|file| !file.is_table());
    files
}

pub fn has_any_table(state: &State) -> bool {
    let mut files = Vec::new();
    state
        .outputs
        .values()
        .flat_map(|hosts| hosts.values())
        .any(|value| {
            collect_files("", value, DEPTH_MAX, &mut files);
            files.iter().any(SavedFile::is_table)
        })
}

fn collect_files(name: &str, value: &Value, depth: usize, files: &mut Vec<SavedFile>) {
    let Some(members) = value.as_object() else {
        return;
    };
    let evidence = EvidenceFile::read(value);
    if !evidence.file.is_empty() && !evidence.sha256.is_empty() {
        files.push(SavedFile {
            name: name.to_owned(),
            path: crate::drawing::compose::non_empty(&evidence.path)
                .unwrap_or(&evidence.file)
                .to_owned(),
            bytes: evidence.bytes,
            evidence,
        });
        return;
    }
    if depth == 0 || files.len() >= FILES_MAX {
        return;
    }
    for (member, value) in members.iter().filter(|(_, value)| value.is_object()) {
        let member = member.replace('_', " ");
        let name = if name.is_empty() {
            member
        } else {
            format!("{name}: {member}")
        };
        collect_files(&name, value, depth - 1, files);
    }
}

/// The table whose rows can answer a question, if there is one.
pub fn table_for_input(state: &State, id: &InputId) -> Option<SavedFile> {
    let InputKind::Rows { from, table } = &model::input(state, id)?.kind else {
        return None;
    };
    let mut files = Vec::new();
    for value in state
        .outputs
        .get(from)?
        .values()
        .filter_map(|value| value.get(table))
    {
        collect_files(from.as_str(), value, 0, &mut files);
    }
    files.into_iter().next()
}
