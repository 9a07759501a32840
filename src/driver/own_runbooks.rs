//! Finds runbooks by name: shipped ones, the user's and the team's.
//!
//! The name of a shipped runbook always means that one. Any other comes from the first directory that has it: the
//! user's (`$XDG_CONFIG_HOME/firstlight/runbooks`), then those in `FIRSTLIGHT_RUNBOOKS`, separated by colons.

use std::{
    env, fs,
    path::{Path, PathBuf},
};

use crate::input_file::read_regular_yaml;
use runbook::{includes::is_list_of_steps, shipped::RUNBOOKS};

/// Returns the directories in the order of the search.
pub fn search_dirs() -> Vec<PathBuf> {
    let [config, home] = ["XDG_CONFIG_HOME", "HOME"].map(|name| {
        let path = PathBuf::from(env::var_os(name)?);
        path.is_absolute().then_some(path)
    });
    let config = config.or_else(|| Some(home?.join(".config")));
    let own = config.map(|config| config.join("firstlight/runbooks"));
    let team = env::var_os("FIRSTLIGHT_RUNBOOKS").unwrap_or_default();
    let team = env::split_paths(&team).filter(|dir| !dir.as_os_str().is_empty());
    own.into_iter().chain(team).collect()
}

/// Returns the name and the file of each runbook that is not shipped, in the order of the search.
pub fn all() -> impl Iterator<Item = (String, PathBuf)> {
    search_dirs().into_iter().flat_map(|dir| in_directory(&dir))
}

fn in_directory(dir: &Path) -> Vec<(String, PathBuf)> {
    let mut runbooks = Vec::new();
    for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
        let path = entry.path();
        if let Some(name) = path.file_stem().and_then(|name| name.to_str())
            && is_yaml(&path)
            && path.is_file()
            && !read_regular_yaml(&path).is_some_and(|bytes| is_list_of_steps(&bytes))
        {
            runbooks.push((name.to_owned(), path));
        }
    }
    runbooks.sort();
    runbooks
}

pub fn is_yaml(path: &Path) -> bool {
    path.extension()
        .is_some_and(|extension| extension == "yaml" || extension == "yml")
}

/// Finds the file of a runbook that is not shipped.
pub fn find(name: &str) -> Option<PathBuf> {
    all().find_map(|(candidate, path)| (candidate == name).then_some(path))
}

pub fn names() -> Vec<String> {
    let shipped = RUNBOOKS.iter().map(|runbook| runbook.name.to_owned());
    shipped.chain(all().map(|(name, _)| name)).collect()
}
