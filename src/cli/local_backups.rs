//! `--backup`: adds files of this machine to the plans of a session.

use std::path::PathBuf;

use anyhow::Result;

use crate::systems::SYSTEMS;
use driver::{exit::bad_input, locate, run::SessionSetup};
use runbook::model::Step;

#[derive(clap::Args)]
pub struct LocalBackups {
    /// A backup on this machine. It counts like those on the hosts. Repeat the option for each file.
    #[arg(long, value_name = "FILE", value_parser = existing_file)]
    backup: Vec<String>,
}

fn existing_file(text: &str) -> Result<String, String> {
    let path = PathBuf::from(text)
        .canonicalize()
        .map_err(|error| error.to_string())?;
    path.to_str()
        .filter(|_| path.is_file())
        .map(str::to_owned)
        .ok_or_else(|| "it is not a file".to_owned())
}

impl LocalBackups {
    pub fn is_given(&self) -> bool {
        !self.backup.is_empty()
    }

    pub fn add_to(&self, setup: &mut SessionSetup) -> Result<()> {
        for path in &self.backup {
            let runbook = locate::parse_runbook(&setup.source)?;
            if !runbook
                .all_steps()
                .flat_map(Step::writers)
                .any(|(_, kind)| kind.facts().reads_local_backups)
            {
                return Err(bad_input(format!(
                    "{} takes no --backup: copy the file to the other backups on a host",
                    runbook.id
                )));
            }
            if let Some(why) = SYSTEMS
                .iter()
                .find_map(|system| system.why_unusable(&setup.inventory, path))
            {
                return Err(bad_input(format!("{path} cannot be restored: {why}")));
            }
        }
        setup.inventory.local_backups.clone_from(&self.backup);
        Ok(())
    }
}
