//! The files of a practice system: an inventory, a runbook, and the scripts `up`, `damage` and `down`.
//!
//! They are part of the program, or a directory of the user.

use std::{
    collections::BTreeMap,
    fs, io,
    os::unix::fs::{PermissionsExt as _, symlink},
    path::{Path, PathBuf},
};

use anyhow::{Context as _, Result, bail, ensure};

use driver::{
    cluster_identity,
    exit::{Exit, ExitError, bad_input},
    headless::{AnswersFile, load_answers},
    locate::{self, RunbookSource},
    page,
};
use engine::journal::sessions_root;
use practice::default_dir;
use runbook::{
    inventory::{Inventory, Reach, load_inventory},
    model::Runbook,
};

/// The inventory, in which Firstlight fills in the directory and the ports.
pub const INVENTORY: &str = "practice.yaml";
const RUNBOOK: &str = "runbook.yaml";
/// The cluster's variable with the name of a runbook that is not in the directory.
const RUNBOOK_VAR: &str = "runbook";
pub const UP: &str = "up";
pub const DAMAGE: &str = "damage";
pub const DOWN: &str = "down";
/// An optional script that prints the state of the system.
pub const STATE: &str = "state";
const SCRIPTS: [&str; 3] = [UP, DAMAGE, DOWN];
/// The name under which every system runs without damage.
pub const HEALTHY: &str = "healthy";
/// The end of the names of answers files.
const ANSWERS: &str = "answers.yaml";

/// The files of a directory below `assets/practice`, with their names.
macro_rules! files {
    ($dir:literal, $($name:literal),*) => {
        &[$(($name, include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/assets/practice/", $dir, "/", $name)))),*]
    };
}
pub(crate) use files;

/// The files that `firstlight new --practice` writes.
const TEMPLATE_FILES: &[(&str, &str)] = files![
    "new",
    "practice.yaml",
    "runbook.yaml",
    "up",
    "damage",
    "down",
    "state",
    "clock",
    "answers.yaml"
];

/// A practice system that is part of the program.
pub struct ShippedScripts {
    pub name: &'static str,
    pub files: &'static [(&'static str, &'static str)],
    /// Returns the name of the runbook for a damage, if that is known.
    pub runbook: fn(Option<&str>) -> &'static str,
}

#[derive(Clone)]
pub enum PracticeSystem {
    Shipped(&'static ShippedScripts),
    /// The user's own, in this directory.
    Own(PathBuf),
}

/// A kind of damage.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SystemDamage {
    pub name: String,
    /// What is broken.
    pub fault: String,
    /// The best recovery; empty if its author did not write one.
    pub best: String,
}

/// Returns the absolute path of a directory, if it has the files of a practice system.
pub fn system_dir(dir: &Path) -> Result<PathBuf> {
    let absolute = dir
        .canonicalize()
        .map_err(|error| bad_input(format!("{}: {error}", dir.display())))?;
    let mut missing = vec![INVENTORY, UP, DAMAGE, DOWN];
    missing.retain(|name| !absolute.join(name).is_file());
    if missing.is_empty() {
        return Ok(absolute);
    }
    Err(bad_input(format!(
        "{} is no practice system, because it has no {}. `firstlight new --practice DIR` creates one, and `firstlight manual \
         runbooks` explains it",
        dir.display(),
        missing.join(", ")
    )))
}

impl PracticeSystem {
    /// Its name for people.
    pub fn name(&self) -> String {
        match self {
            Self::Shipped(shipped) => shipped.name.to_owned(),
            Self::Own(dir) => dir
                .file_name()
                .map_or_default(|name| text::clean::line(name.as_encoded_bytes()).to_string()),
        }
    }

    /// Its word on the command line.
    pub fn argument(&self) -> String {
        match self {
            Self::Shipped(_) => self.name(),
            Self::Own(dir) => dir.display().to_string(),
        }
    }

    /// The directory for its running copy. `kind` separates drills from other practice.
    pub fn run_dir(&self, kind: &str) -> Result<PathBuf> {
        match self {
            Self::Shipped(shipped) if kind.is_empty() => {
                let root =
                    sessions_root(std::env::var_os("XDG_STATE_HOME"), std::env::var_os("HOME"));
                let root =
                    root.context("set HOME or XDG_STATE_HOME: the cluster is stored below it")?;
                Ok(root.with_file_name(format!("practice-{}", shipped.name)))
            }
            Self::Shipped(shipped) => Ok(default_dir(&format!("{kind}{}", shipped.name))?),
            Self::Own(dir) => {
                let mut name = self.name();
                name.retain(|char| char.is_ascii_alphanumeric() || "-_".contains(char));
                // Two systems can have the same name.
                let hash = text::digest::sha256_hex(dir.as_os_str().as_encoded_bytes());
                Ok(default_dir(&format!("{kind}{name}-{hash:.6}"))?)
            }
        }
    }

    /// The text of a file, if there is one.
    pub(super) fn read_file(&self, name: &str) -> Result<Option<String>> {
        match self {
            Self::Shipped(shipped) => {
                let file = shipped.files.iter().find(|(known, _)| *known == name);
                Ok(file.map(|(_, text)| (*text).to_owned()))
            }
            Self::Own(dir) => {
                match driver::input_file::read_text(dir.join(name), runbook::locate::FILE_BYTES_MAX)
                {
                    Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
                    other => other
                        .map(Some)
                        .with_context(|| format!("reading {}", dir.join(name).display())),
                }
            }
        }
    }

    /// The name of a file in messages.
    pub(super) fn display_path(&self, name: &str) -> String {
        match self {
            Self::Shipped(shipped) => format!("{}/{name}", shipped.name),
            Self::Own(dir) => dir.join(name).display().to_string(),
        }
    }

    /// Every kind of damage, and `healthy` at the end.
    pub fn damages(&self) -> Result<Vec<SystemDamage>> {
        let mut damages = parse_damages(&self.read_file(DAMAGE)?.unwrap_or_default());
        if damages.is_empty() {
            return Err(bad_input(format!(
                "{} does not describe its damages. Write a line for each one, such as: # damage crashed: The service has crashed.",
                self.display_path(DAMAGE)
            )));
        }
        damages.retain(|damage| damage.name != HEALTHY);
        damages.push(SystemDamage {
            name: HEALTHY.to_owned(),
            fault: "Nothing was broken: this was a false alarm.".to_owned(),
            best: "Stop after the diagnosis, and change nothing.".to_owned(),
        });
        Ok(damages)
    }

    /// The damage with this name, or else the first one.
    pub fn damage(&self, name: Option<&str>) -> Result<SystemDamage> {
        let all = self.damages()?;
        let matching = all
            .iter()
            .find(|damage| name.is_none_or(|name| damage.name == name));
        matching.cloned().ok_or_else(|| {
            let names: Vec<_> = all.iter().map(|damage| damage.name.as_str()).collect();
            bad_input(format!(
                "{} has no scenario {}. There are {}",
                self.name(),
                name.unwrap_or_default(),
                names.join(", ")
            ))
        })
    }

    /// The runbook for a recovery in which the fault is not known.
    pub fn runbook(&self) -> Result<RunbookSource> {
        let dir = match self {
            Self::Shipped(shipped) => return locate::runbook((shipped.runbook)(None)),
            Self::Own(dir) => dir,
        };
        let path = dir.join(RUNBOOK);
        if path.is_file() {
            return locate::runbook(&path.display().to_string());
        }
        let (inventory, _) = self.inventory(dir, &mut BTreeMap::new())?;
        let named = inventory
            .vars
            .get(RUNBOOK_VAR)
            .and_then(|name| name.as_str());
        let named = named.ok_or_else(|| {
            bad_input(format!(
                "{} does not exist. If the runbook is somewhere else, write its name into {INVENTORY}: `cluster: {{ vars: {{ \
                 {RUNBOOK_VAR}: NAME }} }}`",
                path.display()
            ))
        })?;
        if named.contains('/') {
            locate::runbook(&dir.join(named).display().to_string())
        } else {
            locate::runbook(named)
        }
    }

    /// The runbook for practice with a known damage.
    pub fn runbook_for(&self, damage: &str) -> Result<RunbookSource> {
        match self {
            Self::Shipped(shipped) => locate::runbook((shipped.runbook)(Some(damage))),
            Self::Own(_) => self.runbook(),
        }
    }

    /// The answers that recover from a damage without a person.
    pub fn answers(&self, damage: &str) -> Result<AnswersFile> {
        for name in [format!("{damage}.{ANSWERS}"), ANSWERS.to_owned()] {
            if let Some(text) = self.read_file(&name)? {
                return Ok(load_answers(&self.display_path(&name), text.as_bytes())?);
            }
        }
        let why = format!(
            "{} does not exist, and neither does {damage}.{ANSWERS}. Without a terminal, the answers come from there: `firstlight \
             manual automate` explains them. Write `plan: practice`",
            self.display_path(ANSWERS)
        );
        Err(Exit::MissingAnswer.error(why))
    }

    /// The inventory of a copy in `dir`, and its text. Adds a free port for each name that has none yet.
    pub fn inventory(
        &self,
        dir: &Path,
        ports: &mut BTreeMap<String, u16>,
    ) -> Result<(Inventory, String)> {
        let name = self.display_path(INVENTORY);
        let template = self
            .read_file(INVENTORY)?
            .with_context(|| format!("{name} does not exist"))?;
        let text = super::ports::fill_template(&template, dir, ports)?;
        let inventory = load_inventory(&name, text.as_bytes())?;
        ensure_local(&inventory, dir).map_err(|error| bad_input(format!("{name}: {error}")))?;
        Ok((inventory, text))
    }

    pub(super) fn ensure_outside(&self, copy: &Path) -> Result<()> {
        match self {
            Self::Own(dir) if copy.starts_with(dir) => bail!(
                "the copy cannot be inside of {}: choose another --dir",
                dir.display()
            ),
            _ => Ok(()),
        }
    }

    /// Copies all files into a new directory.
    pub fn copy_to(&self, to: &Path) -> Result<()> {
        self.ensure_outside(to)?;
        fs::create_dir_all(to).with_context(|| format!("creating {}", to.display()))?;
        match self {
            Self::Shipped(shipped) => write_files(shipped.files, to)?,
            Self::Own(dir) => copy_dir(dir, to)?,
        }
        let optional = to.join(STATE).is_file().then_some(&STATE);
        SCRIPTS
            .iter()
            .chain(optional)
            .try_for_each(|name| make_executable(&to.join(name)))
    }

    /// The runbook as a session has it, with the team's steps.
    pub(super) fn load(&self, source: &RunbookSource) -> Result<Runbook> {
        let (dir, name) = (Path::new("/practice"), self.display_path(INVENTORY));
        let (inventory, _) = self.inventory(dir, &mut BTreeMap::new())?;
        let source = driver::team_steps::add(source.clone(), &name, &inventory)?;
        let runbook = locate::parse_runbook_for(&source, &name, &inventory)?;
        Ok(runbook.unrolled(&source.bytes, &inventory))
    }

    /// Checks the files before anything starts.
    pub fn check(&self, source: &RunbookSource) -> Result<()> {
        let runbook = self.load(source)?;
        for name in SCRIPTS {
            if !self.read_file(name)?.unwrap_or_default().starts_with("#!") {
                return Err(bad_input(format!(
                    "{} does not begin with the name of its interpreter, such as #!/bin/sh",
                    self.display_path(name)
                )));
            }
        }
        for damage in self.damages()? {
            match self.answers(&damage.name) {
                Ok(answers) if answers.runbook != runbook.id && matches!(self, Self::Own(_)) => {
                    return Err(bad_input(format!(
                        "the answers for {} are for the runbook {}, and not for {}",
                        damage.name, answers.runbook, runbook.id
                    )));
                }
                // A person needs no answers file.
                Err(error) if !error.is::<ExitError>() => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }
}

/// Creates a practice system that already runs.
pub fn create_from_template(dir: &str) -> Result<()> {
    let path = Path::new(dir);
    if fs::read_dir(path).is_ok_and(|mut entries| entries.next().is_some()) {
        return Err(bad_input(format!(
            "{dir} is not empty; choose another directory"
        )));
    }
    fs::create_dir_all(path).with_context(|| format!("creating {dir}"))?;
    write_files(TEMPLATE_FILES, path)?;
    // A name without a slash could be a subcommand.
    let dir = if dir.contains('/') {
        dir.to_owned()
    } else {
        format!("./{dir}")
    };
    tell!(
        "{dir}\nPractise on it with `{}`. The comments in its files say what to change.",
        page::shell_command(&["firstlight", "practice", &dir])
    );
    Ok(())
}

/// Writes files that are part of the program. Scripts become executable.
fn write_files(files: &[(&str, &str)], to: &Path) -> Result<()> {
    for (name, text) in files {
        let path = to.join(name);
        fs::write(&path, text).with_context(|| format!("writing {}", path.display()))?;
        if text.starts_with("#!") {
            make_executable(&path)?;
        }
    }
    Ok(())
}

fn make_executable(path: &Path) -> Result<()> {
    fs::set_permissions(path, fs::Permissions::from_mode(0o755))
        .with_context(|| format!("making {} executable", path.display()))
}

/// Copies a directory with everything below it. Links lead to the same files as before.
fn copy_dir(from: &Path, to: &Path) -> Result<()> {
    let context = || format!("copying {}", from.display());
    for entry in fs::read_dir(from).with_context(context)? {
        let entry = entry.with_context(context)?;
        let (source, copied) = (entry.path(), to.join(entry.file_name()));
        let kind = entry.file_type().with_context(context)?;
        if kind.is_dir() && entry.file_name() != ".git" {
            fs::create_dir_all(&copied).with_context(context)?;
            copy_dir(&source, &copied)?;
        } else if kind.is_symlink() {
            let target = source.canonicalize().with_context(context)?;
            symlink(target, &copied).with_context(context)?;
        } else if kind.is_file() {
            fs::copy(&source, &copied).with_context(context)?;
        }
    }
    Ok(())
}

/// Refuses an inventory that could lead a session to something that the system has not started.
fn ensure_local(inventory: &Inventory, dir: &Path) -> Result<()> {
    ensure!(
        inventory.practice,
        "write `practice: true` below `cluster`, so that nobody takes it for a real cluster"
    );
    if let Some(host) =
        cluster_identity::all_hosts(inventory).find(|host| host.reach != Reach::Local)
    {
        bail!(
            "{} is another machine. A practice system runs on this one only: write `reach: local`",
            host.name
        );
    }
    let prefix = dir.display().to_string();
    for (name, service) in &inventory.services {
        ensure!(
            [&service.start, &service.stop]
                .iter()
                .all(|words| words.iter().any(|word| word.as_str().contains(&prefix))),
            "the commands of the service {name} could start or stop another one on this machine. Use a script of the practice \
             system: [\"{{{{ practice.dir }}}}/{name}\", start]"
        );
    }
    ensure!(
        inventory.firewall.is_none(),
        "a practice system cannot have a `firewall`, because it would be the one of this machine"
    );
    Ok(())
}

/// Finds the damages that a script describes in its comments: `# damage NAME: FAULT. Better: RECOVERY.` The text can
/// continue in indented comments.
fn parse_damages(script: &str) -> Vec<SystemDamage> {
    let mut damages: Vec<(String, String)> = Vec::new();
    let mut continues = false;
    for line in script.lines() {
        let comment = line.trim_start_matches(['#', '/', '-', ';']);
        let is_comment = comment.len() < line.len();
        let described = comment
            .trim_start()
            .strip_prefix("damage ")
            .filter(|_| is_comment)
            .and_then(|rest| rest.split_once(':'))
            .filter(|(name, _)| !name.is_empty() && !name.contains(char::is_whitespace));
        match (described, damages.last_mut()) {
            (Some((name, text)), _) => {
                damages.push((name.to_owned(), text.trim().to_owned()));
                continues = true;
            }
            (None, Some((_, text))) if continues && is_comment && comment.starts_with("  ") => {
                text.push(' ');
                text.push_str(comment.trim());
            }
            _ => continues = false,
        }
    }
    damages
        .into_iter()
        .map(|(name, text)| {
            let (fault, best) = text.split_once("Better:").unwrap_or((&text, ""));
            SystemDamage {
                name,
                fault: text::clean::line(fault.trim()).to_string(),
                best: text::clean::line(best.trim()).to_string(),
            }
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn damages_are_parsed_from_script_comments() {
        let script = "#!/bin/sh\n# Breaks it.\n# damage old: The list is old. Better: copy\n#   the new one.\n# A remark.\n#   more\n\
                      # damage gone: It is gone.\ncase $1 in\ndamage x: y\nesac\n";
        let damages = parse_damages(script);
        let names: Vec<&str> = damages.iter().map(|damage| damage.name.as_str()).collect();
        assert_eq!(names, ["old", "gone"]);
        assert_eq!(damages[0].fault, "The list is old.");
        assert_eq!(damages[0].best, "copy the new one.");
    }

    #[test]
    fn a_practice_inventory_must_be_isolated() {
        let dir = Path::new("/copy");
        let refused = |cluster: &str, reach: &str, start: &str| {
            let text = format!(
                "format: 1\ncluster: {{ name: x{cluster} }}\nservices: {{ s: {{ start: [{start}], stop: [{start}], status: [x], matches: x }} \
                 }}\ngroups: {{ all: {{ hosts: [{{ name: a, reach: {reach} }}] }} }}\n"
            );
            let inventory = load_inventory("practice.yaml", text.as_bytes()).unwrap();
            ensure_local(&inventory, dir).map_err(|error| error.to_string())
        };
        let practice = ", practice: true";
        assert_eq!(refused(practice, "local", "/copy/s"), Ok(()));
        for (cluster, reach, start, expected) in [
            ("", "local", "/copy/s", "practice: true"),
            (
                practice,
                "{ ssh: { to: root@a.example } }",
                "/copy/s",
                "another machine",
            ),
            (practice, "local", "/etc/init.d/s", "another one"),
        ] {
            let why = refused(cluster, reach, start).unwrap_err();
            assert!(why.contains(expected), "{why}");
        }
    }
}
