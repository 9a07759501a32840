//! Follows a service to the files that take part in its start, by the paths in their text.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::{aurora_commands::survey::normalize_release, discover::connect::command_stdout};
use aurora::{
    flags_file::script_text::{paths_in, without_comments},
    releases::traces::release_of_jar,
};
use hosts::Host;

/// Largest script or flags file.
const BYTES_MAX: u64 = 256 * 1024;
/// From a service to a wrapper, to the start script, and to its settings.
const DEPTH_MAX: usize = 3;
/// Most paths that are tried for one service.
const PATHS_MAX: usize = 60;

#[derive(Clone)]
pub(super) struct StartFile {
    pub path: String,
    pub bytes: Vec<u8>,
    /// True if another file led to it.
    pub is_followed: bool,
}

impl StartFile {
    pub async fn read(host: &dyn Host, path: &str) -> Result<Self, String> {
        // Reading a pipe would take its data from someone else.
        command_stdout(host, &["test", "-f", path])
            .await
            .map_err(|_| "there is no such file")?;
        let bytes = host.read_file(path, BYTES_MAX).await?;
        Ok(Self {
            path: path.to_owned(),
            bytes,
            is_followed: false,
        })
    }

    /// Its text without the lines that are comments.
    pub fn code(&self) -> String {
        without_comments(&String::from_utf8_lossy(&self.bytes))
    }

    pub fn names_master(&self) -> bool {
        self.has_any(["mesos_master_address", "MESOS_MASTER"])
    }

    pub fn starts_scheduler(&self) -> bool {
        self.has_any(["bin/aurora-scheduler", "SchedulerMain"])
    }

    fn has_any(&self, words: [&str; 2]) -> bool {
        let code = self.code();
        words.iter().any(|word| code.contains(word))
    }

    /// The release in the name of Aurora's jar, which its launcher has in the class path.
    pub fn release(&self) -> Option<String> {
        normalize_release(release_of_jar(&self.code())?)
    }
}

/// Reads these files and those that they or the command name, the nearest first.
pub(super) async fn follow(host: &dyn Host, first: &[String], command: &str) -> Vec<StartFile> {
    let (mut files, mut tried, mut variables) = (Vec::new(), BTreeSet::new(), BTreeMap::new());
    let mut open: VecDeque<_> = first.iter().map(|path| (path.clone(), 0)).collect();
    open.extend(
        paths_in(command, &mut variables)
            .into_iter()
            .map(|path| (path, 1)),
    );
    while let Some((path, depth)) = open.pop_front()
        && tried.len() < PATHS_MAX
    {
        if tried.insert(path.clone())
            && let Ok(file) = StartFile::read(host, &path).await
            && !file.bytes.contains(&0)
        {
            if depth < DEPTH_MAX {
                open.extend(
                    paths_in(&file.code(), &mut variables)
                        .into_iter()
                        .map(|path| (path, depth + 1)),
                );
            }
            files.push(StartFile {
                is_followed: depth > 0,
                ..file
            });
        }
    }
    files
}
