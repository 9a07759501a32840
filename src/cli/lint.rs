//! `lint`: checks runbooks, files with surprises for drills, and practice systems.

use std::{fmt::Write as _, path::Path};

use crate::{
    drills,
    practice_clusters::scripted::{PracticeSystem, system_dir},
    systems::DRILLS,
};
use driver::{exit::Exit, locate, output::print};
use runbook::{lint::lint_source, locate::parse_structure, team};

/// Lists the problems of every file. In the directory of a practice system, checks all its files. The exit code says whether all are good.
pub fn run(names: &[String]) -> anyhow::Result<Exit> {
    let mut out = String::new();
    let mut exit = Exit::Done;
    for name in names {
        let directory = Path::new(name);
        let source = if directory.is_dir() {
            let system = PracticeSystem::Own(system_dir(directory)?);
            let source = system.runbook()?;
            if !lint_source(&source.name, &source.bytes).has_errors() {
                system.check(&source)?;
            }
            source
        } else {
            match locate::runbook(name) {
                Err(problems) if problems.is::<runbook::Problems>() => {
                    writeln!(out, "{problems}")?;
                    exit = Exit::BadInput;
                    continue;
                }
                source => source?,
            }
        };
        // `lint_source` reports a file that cannot be parsed.
        let root = parse_structure(&source.name, &source.bytes).ok();
        let has_key = |key| root.as_ref().is_some_and(|root| root.has_key(key));
        if has_key("groups") && has_key("cluster") && !has_key("phases") {
            writeln!(
                out,
                "{0}: this is an inventory, not a runbook. Check it with `firstlight doctor {0}`",
                source.name
            )?;
            exit = Exit::BadInput;
            continue;
        }
        let problems = if has_key("surprises") {
            let loaded = drills::load_surprises(&source.name, &source.bytes, &DRILLS);
            for warning in loaded
                .iter()
                .flat_map(|(_, all)| drills::surprise_warnings(all))
            {
                writeln!(out, "{}: warning: {warning}", source.name)?;
            }
            loaded.err().unwrap_or_default()
        } else if root.as_ref().is_some_and(team::file::has_points) {
            team::file::lint(&source.name, &source.bytes)
        } else {
            source
                .origins
                .relocate(lint_source(&source.name, &source.bytes))
        };
        if problems.has_errors() {
            exit = Exit::BadInput;
        }
        for problem in &problems.0 {
            writeln!(out, "{problem}")?;
        }
        if problems.0.is_empty() {
            writeln!(out, "{}: good", source.name)?;
        }
    }
    print(&out)?;
    Ok(exit)
}
