//! Finds the files that a practice needs, although they are in a directory that it gets empty.

use std::{
    env, fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

/// The programs on the `PATH`, with their libraries.
pub fn programs(emptied: &[PathBuf]) -> Vec<PathBuf> {
    let path = env::var_os("PATH").unwrap_or_default();
    let is_emptied = |dir: &Path| emptied.iter().any(|place| place.starts_with(dir));
    // Such as a virtual environment of Python.
    let installation = |dir: &Path| {
        let prefix = dir.parent().filter(|prefix| !is_emptied(prefix))?;
        (["lib", "libexec"]
            .iter()
            .any(|name| prefix.join(name).is_dir()))
        .then(|| prefix.to_owned())
    };
    let mut shown = Vec::new();
    for dir in env::split_paths(&path).filter(|dir| dir.is_absolute()) {
        if is_emptied(&dir) {
            let is_program = |file: &PathBuf| {
                fs::metadata(file)
                    .is_ok_and(|data| data.is_file() && data.permissions().mode() & 0o111 != 0)
            };
            shown.extend(entries(&dir).map(|entry| entry.path()).filter(is_program));
        } else {
            shown.push(installation(&dir).unwrap_or_else(|| dir.clone()));
        }
        for target in entries(&dir).filter_map(|entry| link_target(&entry)) {
            shown.push(target.parent().and_then(installation).unwrap_or(target));
        }
    }
    shown
}

/// A practice system, with the files to which its links lead.
pub fn system(dir: &Path) -> Vec<PathBuf> {
    let (mut shown, mut open) = (vec![dir.to_owned()], vec![dir.to_owned()]);
    while let Some(dir) = open.pop() {
        for entry in entries(&dir) {
            shown.extend(link_target(&entry));
            open.extend(
                entry
                    .file_type()
                    .is_ok_and(|kind| kind.is_dir())
                    .then(|| entry.path()),
            );
        }
    }
    shown
}

/// What cannot be read here is not missed inside.
pub fn entries(dir: &Path) -> impl Iterator<Item = fs::DirEntry> + use<> {
    fs::read_dir(dir).into_iter().flatten().flatten()
}

fn link_target(entry: &fs::DirEntry) -> Option<PathBuf> {
    let is_link = entry.file_type().is_ok_and(|kind| kind.is_symlink());
    is_link.then(|| entry.path().canonicalize().ok())?
}
