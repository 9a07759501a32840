//! Says if a command runs something else than the user may expect: an old copy, or not the file that was edited.
//!
//! A note goes to standard error and to the wizard's first page. It changes no exit code.

use std::{path::Path, sync::Mutex};

use crate::{locate, own_runbooks, team_steps};
use hosts::lock;
use runbook::{
    locate::parse_structure,
    shipped::{self, RUNBOOKS, ShippedRunbook},
};
use session::State;

const VERSION: &str = env!("CARGO_PKG_VERSION");
/// The release follows.
const COPY_MARK: &str = "# A copy from Firstlight ";

static NOTES: Mutex<Vec<String>> = Mutex::new(Vec::new());

pub fn note(text: impl AsRef<str>) {
    let text = text::clean::line(text.as_ref()).to_string();
    let mut notes = lock(&NOTES);
    if !notes.contains(&text) {
        tell!("firstlight: {text}");
        notes.push(text.clone());
    }
}

pub(crate) fn all() -> Vec<String> {
    lock(&NOTES).clone()
}

/// The first line of a printed runbook.
pub fn copy_comment() -> String {
    format!(
        "{COPY_MARK}{VERSION} (keep this line). It gets no fixes: see `firstlight manual team`.\n"
    )
}

pub(crate) fn note_hidden_file(shipped: &ShippedRunbook) {
    if let Some(file) = own_runbooks::find(shipped.name) {
        note(format!(
            "{} is not used, because its name means the shipped runbook. To use it, name its path",
            file.display()
        ));
    }
}

pub(crate) fn note_old_copy(name: &str, bytes: &[u8]) {
    // The loader reports a file that cannot be read.
    let (Ok(text), Ok(root)) = (text::from_bytes(bytes), parse_structure(name, bytes)) else {
        return;
    };
    let Some(shipped) = RUNBOOKS
        .iter()
        .find(|shipped| Some(shipped.name) == root.text_at("id"))
    else {
        return;
    };
    let is_unchanged = text
        .lines()
        .filter(|line| !line.starts_with(COPY_MARK))
        .eq(shipped.yaml().lines());
    let release = text
        .lines()
        .find_map(|line| line.strip_prefix(COPY_MARK)?.split(' ').next());
    let numbers = |version: &str| {
        version
            .split('.')
            .map_while(|part| part.parse().ok())
            .collect::<Vec<u32>>()
    };
    if !is_unchanged && release.map(numbers) < Some(numbers(VERSION)) {
        let age = match release {
            Some(release) => format!("is a copy from the older Firstlight {release}"),
            None => "is a changed copy that names no release, so it counts as older".to_owned(),
        };
        note(format!(
            "{name} {age}. It may lack fixes of the shipped {}",
            shipped.name
        ));
    }
}

/// For a resume. Another machine may not have the files at all.
pub(crate) fn note_changed_files(state: &State) {
    let ignored = |file: &str| {
        note(format!(
            "{file} has changed, but the session goes on with the version that it began with"
        ));
    };
    let opened = &state.session.opened;
    let team = state.runbook().team_steps.as_ref();
    if let Some(team) = team
        && Path::new(&team.file).is_file()
        && !team_steps::read(team.file.as_ref()).is_ok_and(|now| now == *team)
    {
        ignored(&team.file);
    }
    let name = &opened.runbook_name;
    if shipped::by_file(name).is_none() && Path::new(name).is_file() {
        let now = locate::runbook(name)
            .map(|now| team.map_or(now.bytes.clone(), |team| team.add_to(&now.bytes)));
        if !now.is_ok_and(|now| now == opened.runbook.as_bytes()) {
            ignored(name);
        }
    }
}
