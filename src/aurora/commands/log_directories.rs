//! Opens the log directories that a command combines.

use std::path::Path;

use driver::exit::bad_input;
use hosts::LocalDirectory;
use logs::replog::ReplicaSource;

/// Directories of replicas, each with the name that the user typed.
pub(super) struct LogDirectories(Vec<(String, LocalDirectory)>);

impl LogDirectories {
    /// Refuses a wrong name, because it would count as a replica that has lost its log.
    pub fn open(names: &[String]) -> anyhow::Result<Self> {
        let opened = names.iter().map(|name| {
            let path = Path::new(name);
            if path.try_exists().is_ok_and(|exists| !exists) {
                return Err(bad_input(format!(
                    "{name} does not exist. Correct the name, or leave it out if this replica has lost its log. Nothing was written"
                )));
            }
            Ok((name.clone(), LocalDirectory::new(path)))
        });
        opened.collect::<anyhow::Result<_>>().map(Self)
    }

    pub fn inputs(&self) -> Vec<ReplicaSource<'_>> {
        self.0
            .iter()
            .map(|(name, source)| ReplicaSource::new(name, source))
            .collect()
    }
}
