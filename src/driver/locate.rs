//! Finds runbooks, inventories, sessions, the user and the machine's name: the only file that reads the environment for
//! them.

use std::{
    env,
    ffi::OsString,
    fs,
    io::ErrorKind,
    path::{Component, Path, PathBuf},
};

use anyhow::{Context as _, Result};
use jiff::tz::TimeZone;

use super::{input_file, own_runbooks, runbook_notes};
use crate::exit::{Exit, bad_input};
use actions::find_invalid_values;
use engine::{
    journal::{JournalHolder, SessionStore, sessions_root},
    system_clock,
};
use hosts::user_name;
use runbook::{
    Mode, Problem, ProblemSeverity, Problems,
    includes::{self, Origins},
    inventory::{Inventory, check_needs, load_inventory},
    load::Origin,
    locate::parse_structure,
    model::Runbook,
    problem::most_similar,
    recent, scripts,
    shipped::{RUNBOOKS, RunbookRef},
};

/// Longest script that is sent to a host. Linux allows arguments of 128 KB.
const SCRIPT_BYTES_MAX: usize = 100 * 1024;

/// The name of the inventory in a session without one.
pub const NO_INVENTORY: &str = "none";

/// The text of a runbook.
#[derive(Clone)]
pub struct RunbookSource {
    /// The file name of a shipped runbook, or a path.
    pub name: String,
    /// With its included files and its scripts.
    pub bytes: Vec<u8>,
    pub origins: Origins,
}

impl RunbookSource {
    pub fn new(name: String, bytes: Vec<u8>) -> Self {
        Self {
            name,
            bytes,
            origins: Origins::default(),
        }
    }
}

pub fn sessions() -> Result<SessionStore> {
    let root = sessions_root(env::var_os("XDG_STATE_HOME"), env::var_os("HOME"));
    Ok(SessionStore::new(root.context(
        "set HOME or XDG_STATE_HOME: sessions are stored below it",
    )?))
}

/// Returns the name of the person who runs Firstlight, also behind sudo.
pub fn operator() -> String {
    let names = ["SUDO_USER", "USER", "LOGNAME"];
    let from_env = names
        .iter()
        .find_map(|name| env::var(name).ok().filter(|value| !value.is_empty()));
    let uid = rustix::process::getuid().as_raw();
    from_env
        .or_else(|| user_name(uid))
        .unwrap_or_else(|| format!("uid {uid}"))
}

pub fn machine() -> String {
    let name = fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    match name.trim() {
        "" => "this machine",
        name => name,
    }
    .to_owned()
}

/// Describes this process for the lock of a journal.
pub fn journal_holder() -> JournalHolder {
    JournalHolder::this_process(&operator(), &machine(), system_clock())
}

pub fn time_zone() -> TimeZone {
    TimeZone::try_system().unwrap_or_else(|_| {
        // The machine may have no list of zones, or not this one.
        let name = env::var("TZ").unwrap_or_default();
        text::units::zone::parse(name.trim_start_matches(':')).unwrap_or(TimeZone::UTC)
    })
}

/// Reads a runbook: a shipped one, one of the user's or the team's by its name, or a file.
pub fn runbook(name: &str) -> Result<RunbookSource> {
    match runbook::shipped::find(name) {
        RunbookRef::Shipped(embedded) => {
            runbook_notes::note_hidden_file(embedded);
            Ok(RunbookSource::new(
                embedded.file.to_owned(),
                embedded.yaml().as_bytes().to_vec(),
            ))
        }
        // The directory of a practice system.
        RunbookRef::Path(path) if Path::new(path).is_dir() => {
            runbook(&format!("{}/runbook.yaml", path.trim_end_matches('/')))
        }
        RunbookRef::Path(path) => {
            let bytes = input_file::read_yaml(path)
                .with_context(|| format!("reading the runbook {path}"))?;
            // Distinguishes a file in this directory from the shipped runbook with the same name.
            let is_shipped = RUNBOOKS.iter().any(|shipped| shipped.file == name);
            let name = if is_shipped {
                format!("./{name}")
            } else {
                name.to_owned()
            };
            if includes::is_list_of_steps(&bytes) {
                return Err(bad_input(format!(
                    "{path} is a list of steps: name the runbook that includes it"
                )));
            }
            let path = Path::new(path);
            let (bytes, origins) = includes::join(&name, bytes, &|part| read_part(path, part))?;
            runbook_notes::note_old_copy(&name, &bytes);
            Ok(RunbookSource {
                origins,
                ..RunbookSource::new(name, with_scripts(path, bytes)?)
            })
        }
        RunbookRef::Unknown => {
            if let Some(path) = own_runbooks::find(name) {
                return runbook(&path.display().to_string());
            }
            if inventory(name).is_ok() {
                return Err(bad_input(format!(
                    "{name} is a cluster, and not a runbook: write `--cluster {name}`"
                )));
            }
            let known = own_runbooks::names();
            let suggestion = most_similar(name, known.iter().map(String::as_str))
                .map_or_else(|| ".".to_owned(), |word| format!("; did you mean {word}?"));
            let why = format!(
                "there is no runbook {name}{suggestion} There are {}. A path must contain a slash or end in .yaml.",
                known.join(", ")
            );
            Err(bad_input(why))
        }
    }
}

/// Reads a file that a runbook includes. If the runbook is a link, the folder of its target counts.
fn read_part(runbook: &Path, part: &str) -> Result<Vec<u8>, String> {
    let read = || {
        let folder = runbook.canonicalize()?.with_file_name("");
        let file = folder.join(part).canonicalize()?;
        if !file.starts_with(&folder) {
            Err(std::io::Error::other(
                "a link leads outside the runbook's folder",
            ))
        } else if file.is_file() {
            input_file::read_yaml(&file)
        } else {
            Err(std::io::Error::other("it is not a file"))
        }
    };
    read().map_err(|error| match error.kind() {
        ErrorKind::NotFound => "it does not exist".to_owned(),
        _ => error.to_string(),
    })
}

/// Adds the scripts next to a runbook to its text. The loader reports a missing one, because it knows the line.
pub(crate) fn with_scripts(path: &Path, bytes: Vec<u8>) -> Result<Vec<u8>> {
    let mut texts = Vec::new();
    for name in scripts::external_names(&bytes) {
        let is_below = Path::new(&name)
            .components()
            .all(|part| matches!(part, Component::Normal(_)));
        let file = path.parent().unwrap_or(Path::new(".")).join(&name);
        if !is_below || !file.is_file() {
            continue;
        }
        let text = match input_file::read_text(&file, SCRIPT_BYTES_MAX) {
            Err(error) if error.kind() == ErrorKind::FileTooLarge => {
                return Err(bad_input(format!(
                    "{} is longer than {SCRIPT_BYTES_MAX} bytes: install it on the hosts",
                    file.display()
                )));
            }
            text => text.with_context(|| format!("reading the script {}", file.display()))?,
        };
        texts.push((name, text));
    }
    Ok(if texts.is_empty() {
        bytes
    } else {
        scripts::embed(&bytes, &texts)
    })
}

/// Returns the runbook for a cluster. If the default one for schedulers does not fit the inventory's groups, uses the
/// first shipped runbook that does, and prints a notice.
pub fn runbook_for(name: &str, inventory: &Inventory) -> Result<RunbookSource> {
    let is_default = RUNBOOKS.first().is_some_and(|first| first.name == name);
    let matching = RUNBOOKS.iter().filter(|_| is_default).find(|shipped| {
        recent::load(Origin::Author, shipped.file, shipped.yaml().as_bytes()).is_ok_and(|runbook| {
            let mut groups = runbook.needs.groups.keys();
            groups.all(|group| inventory.groups.contains_key(group))
        })
    });
    match matching.filter(|other| other.name != name) {
        Some(other) => {
            tell!(
                "firstlight: the runbook for {} is {}",
                inventory.cluster,
                other.name
            );
            runbook(other.name)
        }
        None => runbook(name),
    }
}

/// The environment variables that lead to inventories and `clusters.json`.
pub struct ConfigEnv {
    pub config: Option<OsString>,
    pub home: Option<OsString>,
    pub aurora_config: Option<OsString>,
}

impl ConfigEnv {
    pub fn read() -> Self {
        Self {
            config: env::var_os("XDG_CONFIG_HOME"),
            home: env::var_os("HOME"),
            aurora_config: env::var_os("AURORA_CONFIG_ROOT"),
        }
    }

    /// Returns the directory of the inventories.
    fn directory(&self) -> Option<PathBuf> {
        let config = self
            .config
            .as_ref()
            .map(PathBuf::from)
            .filter(|path| path.is_absolute());
        let root = config.or_else(|| Some(Path::new(self.home.as_ref()?).join(".config")))?;
        Some(root.join("firstlight"))
    }

    /// Reads a cluster's inventory. If there is none, says in `searched` where it would be.
    pub fn find_inventory(
        &self,
        cluster: &str,
        searched: &mut Vec<String>,
    ) -> Result<Option<(String, Inventory)>> {
        match self.inventory_path(cluster) {
            Some(path) if is_path(cluster) || path.exists() => {
                let file = path.display().to_string();
                let bytes = input_file::read_yaml(&path)
                    .with_context(|| format!("reading the inventory of {cluster} from {file}"))?;
                let inventory = load_inventory(&file, &bytes)?;
                return Ok(Some((file, inventory)));
            }
            Some(path) => searched.push(format!("{} does not exist", path.display())),
            None => searched.push("neither XDG_CONFIG_HOME nor HOME is set".to_owned()),
        }
        Ok(None)
    }

    /// Returns the path of a cluster's inventory, which need not exist.
    pub fn inventory_path(&self, cluster: &str) -> Option<PathBuf> {
        if is_path(cluster) {
            return Some(cluster.into());
        }
        Some(self.directory()?.join(format!("{cluster}.yaml")))
    }
}

/// Returns the inventory of a cluster. `clusters.json` is not enough for a session, which changes files and services.
pub fn inventory(cluster: &str) -> Result<(String, Inventory)> {
    let mut searched = Vec::new();
    let found = ConfigEnv::read().find_inventory(cluster, &mut searched)?;
    found.ok_or_else(|| {
        let known = inventories();
        let suggestion = most_similar(cluster, known.iter().map(|(_, known)| known.cluster.as_str()))
            .map_or_else(String::new, |word| format!(" Did you mean {word}?"));
        bad_input(format!(
            "unknown cluster {cluster}: it has no inventory yet, because {}.{suggestion} Write one with its hosts, files and \
             services: `firstlight discover {cluster}`, or `firstlight start --host HOST` if the cluster is down. The path of an inventory must contain a slash or end in .yaml",
            searched.join("; ")
        ))
    })
}

/// Returns an empty inventory for a runbook that needs none. Its sessions are listed under the runbook's id.
pub fn no_inventory(source: &RunbookSource) -> Result<(String, Inventory)> {
    let runbook = parse_runbook(source)?;
    if runbook.needs_inventory() {
        return Err(Exit::Usage.error(format!(
            "{} needs an inventory: add `--cluster CLUSTER`. `firstlight discover` writes one, and so does `firstlight start --host HOST`",
            runbook.id
        )));
    }
    Ok((
        NO_INVENTORY.to_owned(),
        Inventory {
            cluster: runbook.id,
            ..Inventory::default()
        },
    ))
}

/// Returns every readable inventory in the user's configuration, with its file.
pub fn inventories() -> Vec<(String, Inventory)> {
    let Some(Ok(entries)) = ConfigEnv::read().directory().map(fs::read_dir) else {
        return Vec::new();
    };
    let mut files: Vec<String> = entries
        .flatten()
        .map(|entry| entry.path().display().to_string())
        .collect();
    files.retain(|file| {
        Path::new(file)
            .extension()
            .is_some_and(|extension| extension == "yaml")
    });
    files.sort();
    files
        .into_iter()
        .filter_map(|file| {
            let inventory = load_inventory(&file, &input_file::read_regular_yaml(&file)?).ok()?;
            Some((file, inventory))
        })
        .collect()
}

fn is_path(cluster: &str) -> bool {
    cluster.contains('/') || own_runbooks::is_yaml(Path::new(cluster))
}

pub fn parse_runbook(source: &RunbookSource) -> Result<Runbook> {
    let runbook = recent::load(Origin::Author, &source.name, &source.bytes)
        .map_err(|problems| source.origins.relocate(problems))?;
    if runbook.is_team_file() {
        return Err(bad_input(format!(
            "{0} has a team's steps: name it in the inventory, or with `--team-steps {0}`",
            source.name
        )));
    }
    Ok(runbook)
}

/// Loads a runbook and checks that the inventory has what it needs.
pub fn parse_runbook_for(
    source: &RunbookSource,
    inventory_name: &str,
    inventory: &Inventory,
) -> Result<Runbook> {
    let runbook = parse_runbook(source)?;
    check_needs(inventory_name, &runbook, inventory)?;
    Ok(runbook)
}

/// Checks that the inventory has what a runbook needs, and that every step can read its values. A session finds this
/// out before it begins.
pub fn ensure_usable(
    runbook: &Runbook,
    inventory_name: &str,
    inventory: &Inventory,
    mode: Mode,
) -> Result<()> {
    check_needs(inventory_name, runbook, inventory)?;
    let problems = unreadable_values(runbook, inventory_name, inventory, mode);
    if problems.0.is_empty() {
        Ok(())
    } else {
        Err(problems.into())
    }
}

/// Returns the values of an inventory that a runbook's steps cannot read, with their lines.
pub fn unreadable_values(
    runbook: &Runbook,
    inventory_name: &str,
    inventory: &Inventory,
    mode: Mode,
) -> Problems {
    let places = input_file::read_regular_yaml(inventory_name)
        .and_then(|bytes| parse_structure(inventory_name, &bytes).ok());
    let problems = find_invalid_values(runbook, inventory, mode)
        .into_iter()
        .map(|value| Problem {
            severity: ProblemSeverity::Error,
            file: inventory_name.to_owned(),
            position: places
                .as_ref()
                .map(|node| node.nearest(&value.path).position),
            path: value.path,
            message: value.why,
            suggestion: value
                .step
                .map(|step| format!("the step \u{201c}{step}\u{201d} needs it")),
        });
    let mut problems = Problems(problems.collect());
    problems.sort_and_dedup();
    problems
}
