//! Finds the file with a team's own steps, and adds it to the text of a runbook.

use std::{
    path::{Path, PathBuf},
    sync::OnceLock,
};

use anyhow::{Context as _, Result};

use crate::{
    exit::bad_input,
    input_file,
    locate::{self, RunbookSource},
    runbook_notes::note,
};
use runbook::{
    inventory::Inventory,
    team::{self, TeamFile},
};

/// The value of `--team-steps`.
static REQUESTED: OnceLock<PathBuf> = OnceLock::new();

pub fn request(file: Option<PathBuf>) {
    if let Some(file) = file {
        REQUESTED.get_or_init(|| file);
    }
}

/// Returns the runbook with the team's steps, if there are any for this cluster.
pub fn add(
    mut source: RunbookSource,
    inventory_name: &str,
    inventory: &Inventory,
) -> Result<RunbookSource> {
    let Some(path) = find(inventory_name, inventory) else {
        return Ok(source);
    };
    let runbook = locate::parse_runbook(&source)?;
    if runbook.points.is_none() {
        note(format!(
            "{} has no `points`, so the steps in {} do not run",
            source.name,
            path.display()
        ));
    } else if runbook.team_steps.is_none() {
        let with_way_on = |error: anyhow::Error| {
            bad_input(format!(
                "{error:#}\nCorrect that, or go on without your team's steps: add `--team-steps none`"
            ))
        };
        source.bytes = read(&path).map_err(with_way_on)?.add_to(&source.bytes);
        if inventory_name != locate::NO_INVENTORY {
            runbook::inventory::check_needs(inventory_name, &runbook, inventory)?;
            locate::parse_runbook_for(&source, inventory_name, inventory).map_err(with_way_on)?;
        }
    }
    Ok(source)
}

pub fn find(inventory_name: &str, inventory: &Inventory) -> Option<PathBuf> {
    if let Some(requested) = REQUESTED.get() {
        return (requested != "none").then(|| requested.clone());
    }
    let named = inventory.team_steps.as_ref()?;
    // The inventory may be a link into the team's repository.
    let own = Path::new(inventory_name)
        .canonicalize()
        .unwrap_or_else(|_| inventory_name.into());
    let path = own.with_file_name("").join(named);
    if inventory.practice {
        note(format!(
            "a practice runs your team's steps only with `--team-steps {}`",
            path.display()
        ));
        return None;
    }
    Some(path)
}

/// Refuses a file for which `lint` has an error.
pub fn read(path: &Path) -> Result<TeamFile> {
    let file = std::path::absolute(path)?.display().to_string();
    let bytes = input_file::read_yaml(path)
        .with_context(|| format!("reading the team's steps from {file}"))?;
    let bytes = locate::with_scripts(path, bytes)?;
    let problems = team::file::lint(&file, &bytes);
    if problems.has_errors() {
        return Err(problems.into());
    }
    let text = text::from_bytes(&bytes)?.into_owned();
    Ok(TeamFile { file, text })
}
