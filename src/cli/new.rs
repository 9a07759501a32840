//! `new`: creates a runbook, a file with surprises for a drill, or a practice system.

use std::{
    fs::{self, File},
    io::Write as _,
};

use anyhow::Context as _;

use super::practice_system;
use crate::drills;
use driver::{
    exit::bad_input,
    own_runbooks::{names, search_dirs},
};

#[derive(clap::Args)]
pub struct NewArgs {
    /// Its name.
    name: String,
    /// Create a file with surprises for a drill instead. Its name is then a path, such as monday.yaml.
    #[arg(long)]
    drill: bool,
    /// Create a practice system instead, to rehearse your own procedure. Its name is then a directory.
    #[arg(long, conflicts_with = "drill")]
    practice: bool,
}

pub fn run(args: &NewArgs) -> anyhow::Result<()> {
    if args.drill {
        drills::new_surprises(&args.name)
    } else if args.practice {
        practice_system::create_from_template(&args.name)
    } else {
        new_runbook(&args.name)
    }
}

/// Creates a small runbook that already runs.
fn new_runbook(name: &str) -> anyhow::Result<()> {
    let is_valid = name.starts_with(|char: char| char.is_ascii_lowercase())
        && name
            .chars()
            .all(|char| char.is_ascii_lowercase() || char.is_ascii_digit() || "-_".contains(char));
    if !is_valid {
        return Err(bad_input(format!(
            "`{name}` cannot be a runbook's name: use lower-case letters, digits, `-` and `_`, and begin with a letter"
        )));
    }
    if names().iter().any(|existing| existing == name) {
        return Err(bad_input(format!(
            "the runbook {name} exists already; `firstlight runbooks` shows where"
        )));
    }
    let dir = search_dirs()
        .into_iter()
        .next()
        .context("set HOME or XDG_CONFIG_HOME: runbooks are stored below it")?;
    fs::create_dir_all(&dir).with_context(|| format!("making {}", dir.display()))?;
    let path = dir.join(format!("{name}.yaml"));
    let text = include_str!("../../assets/new-runbook.yaml").replace("NEW-RUNBOOK", name);
    let written = File::create_new(&path).and_then(|mut file| file.write_all(text.as_bytes()));
    written.with_context(|| format!("writing {}", path.display()))?;
    tell!(
        "{}\nCheck it with `firstlight lint {name}`. `firstlight manual runbooks` has a complete example. Name the steps whose changes \
         stay in `settles` of a later step, or the next run is refused.",
        path.display()
    );
    Ok(())
}
