//! `files: save_deleted`: saves files that were deleted while a process still has them open or mapped.
//!
//! They are lost when that process ends. The whole directory is saved as the process sees it, with existing and
//! deleted files. Nothing is written to the directory itself.

use std::collections::{BTreeMap, BTreeSet};

use crate::{prelude::*, program::sh};
use hosts::{ProgramEnd, Run, RunResult};

const FUNCTIONS: &str = include_str!("save_deleted.sh");
/// The id and the state of a file that cannot be read.
const DENIED: &str = "denied";

/// A deleted file. Several processes can hold it, and another file can have had the same name.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct DeletedFile {
    name: String,
    /// Its device and inode.
    id: String,
}

pub async fn save(context: &Context<'_>, path: &str, to: &str) -> ActionResult {
    let call = r#"save "$1" "$2" "$(list "$1")""#;
    let run = program(context, call, &[path, to]);
    let ran = context.exec(&run, &context.sink).await?;
    if let Some(why) = failure(&ran) {
        return failed(format!("deleted files of {path} could not be saved: {why}"));
    }
    let copies = Copies::read(&ran.stdout);
    let saved = if copies.names.is_empty() { "none" } else { to };
    let mut summary = match copies.names.len() {
        0 if copies.denied.is_empty() => nothing_to_save(path),
        count => format!("saved {count} deleted files that a running process had open to {to}"),
    };
    if copies.names.is_empty() && !is_root(context).await {
        summary += " (without root, processes of other users cannot be checked)";
    }
    if !copies.denied.is_empty() {
        summary = format!(
            "the copy is INCOMPLETE, because {}; {summary}",
            describe_denied(copies.denied.len())
        );
    }
    if !copies.renamed.is_empty() {
        let names = copies.renamed.join(", ");
        summary = format!("{summary}; different files had one name, so also look at {names}");
    }
    if !copies.lost.is_empty() {
        let names = copies.lost.join(", ");
        summary = format!("{summary}; its process closed these before they were read: {names}");
    }
    let outputs = super::Saved {
        to: saved.to_owned(),
    };
    Ok(Report::passes(summary)
        .with_details(copies.names)
        .with_outputs(outputs.into()))
}

/// The result of the script's `save`.
#[derive(Debug, Default, PartialEq)]
struct Copies {
    /// The names of all copies.
    names: Vec<String>,
    /// The copies that could not have the name of their file.
    renamed: Vec<String>,
    /// The files that every holder closed before they were read.
    lost: Vec<String>,
    /// The files that this user cannot read.
    denied: Vec<String>,
}

impl Copies {
    fn read(stdout: &[u8]) -> Self {
        // The script stops at the first holder that still has a file, so the file's last line counts.
        let states: BTreeMap<DeletedFile, String> = files_in(stdout).collect();
        let mut copies = Self::default();
        for (DeletedFile { name, id }, state) in states {
            match state.as_str() {
                "saved" => copies.names.push(name),
                "renamed" => copies.renamed.push(format!("other-{id}-{name}")),
                DENIED => copies.denied.push(name),
                _ => copies.lost.push(name),
            }
        }
        // A mapped file can also have a descriptor.
        copies.denied.retain(|name| !copies.names.contains(name));
        copies.names.extend(copies.renamed.clone());
        copies
    }
}

async fn is_root(context: &Context<'_>) -> bool {
    let identity = context.host.identity().await;
    identity.is_ok_and(|identity| identity.user == "root")
}

/// The deleted files of a directory that processes still have.
pub struct HeldFiles {
    pub readable: usize,
    /// The names of all of them, readable or not.
    pub names: BTreeSet<String>,
    /// Says how many others cannot be saved.
    pub warning: Option<String>,
}

fn describe_denied(count: usize) -> String {
    format!("only root, outside a container, can read {count} of the deleted files")
}

pub async fn held_files(context: &Context<'_>, path: &str) -> Result<HeldFiles, ActionError> {
    let ran = context
        .ask(&program(context, r#"list "$1""#, &[path]))
        .await?;
    if let Some(why) = failure(&ran) {
        return failed(format!(
            "deleted files of {path} could not be listed: {why}"
        ));
    }
    let files = files_in(&ran.stdout).map(|(file, _)| file);
    let (mut denied, readable): (BTreeSet<_>, BTreeSet<_>) =
        files.partition(|file| file.id == DENIED);
    denied.retain(|file| readable.iter().all(|other| other.name != file.name));
    Ok(HeldFiles {
        readable: readable.len(),
        names: readable
            .iter()
            .chain(&denied)
            .map(|file| file.name.clone())
            .collect(),
        warning: (!denied.is_empty()).then(|| describe_denied(denied.len())),
    })
}

pub async fn predict(context: &Context<'_>, path: &str) -> PredictResult {
    let HeldFiles {
        readable, warning, ..
    } = held_files(context, path).await?;
    if readable == 0 && warning.is_none() {
        return Ok(feasible(nothing_to_save(path)));
    }
    Ok(feasible(format!(
        "would save {readable} deleted files of {path} that a running process has open{}",
        phrase("; but ", warning, "")
    )))
}

fn nothing_to_save(path: &str) -> String {
    format!("no running process has deleted files of {path} open: nothing to save")
}

fn program(context: &Context<'_>, call: &str, args: &[&str]) -> Run {
    let script = format!("{FUNCTIONS}{call}");
    let argv = sh(&script, &[&["firstlight"], args].concat());
    let mut run = Run::new(argv, context.time_left());
    run.stdout_limit = 256 * 1024;
    run
}

/// Returns the script's complaint if it has failed.
fn failure(ran: &RunResult) -> Option<String> {
    (ran.end != ProgramEnd::Exited(0)).then(|| clean::lines(&ran.stderr, 3).iter().joined("; "))
}

/// Reads lines of the form `WORD ID NAME`, and returns each file with its word.
fn files_in(stdout: &[u8]) -> impl Iterator<Item = (DeletedFile, String)> {
    let lines = clean::exact_lines(stdout);
    lines.into_iter().filter_map(|line| {
        let (word, rest) = line.split_once(' ')?;
        let (id, name) = rest.split_once(' ')?;
        let file = DeletedFile {
            name: name.to_owned(),
            id: id.to_owned(),
        };
        Some((file, word.to_owned()))
    })
}

#[cfg(test)]
mod tests {
    use std::{
        fs::{self, File},
        os::{fd::AsRawFd as _, unix::fs::MetadataExt as _},
        path::PathBuf,
        process::{Command, Stdio},
    };

    use super::{Copies, FUNCTIONS};

    /// A log directory, and a place for its copy.
    struct Log(tempfile::TempDir);

    impl Log {
        fn new() -> Self {
            let log = Self(tempfile::tempdir().unwrap());
            fs::create_dir(log.path("db")).unwrap();
            log
        }

        fn path(&self, name: &str) -> PathBuf {
            self.0.path().join(name)
        }

        fn deleted_file(&self, name: &str, text: &str) -> File {
            let path = self.path("db").join(name);
            fs::write(&path, text).unwrap();
            let held = File::open(&path).unwrap();
            fs::remove_file(path).unwrap();
            held
        }

        /// Runs `call` with the log as `$1`, the place for the copy as `$2`, and the list as `$3`.
        fn run(&self, call: &str, list: &[String]) -> Copies {
            let ran = Command::new("/bin/sh")
                .args(["-c", &format!("{FUNCTIONS}{call}"), "sh"])
                .args([self.path("db"), self.path("saved")])
                .arg(list.join("\n"))
                .output()
                .unwrap();
            assert!(ran.status.success(), "{ran:?}");
            Copies::read(&ran.stdout)
        }

        fn save(&self, list: &[String]) -> Copies {
            self.run(r#"save "$@""#, list)
        }

        fn copy_of(&self, name: &str) -> String {
            fs::read_to_string(self.path("saved").join(name)).unwrap()
        }
    }

    fn id(file: &File) -> String {
        let metadata = file.metadata().unwrap();
        format!("{}-{}", metadata.dev(), metadata.ino())
    }

    /// A line of the list, for a descriptor of this process.
    fn line(descriptor: i32, file: &File, name: &str) -> String {
        let process = std::process::id();
        format!("/proc/{process}/fd/{descriptor} {} {name}", id(file))
    }

    const CLOSED: i32 = 99_999;

    #[test]
    fn a_file_is_saved_once_if_any_holder_still_has_it() {
        for is_open in [[true, false], [false, true], [true, true]] {
            let log = Log::new();
            let held = log.deleted_file("000007.log", "held");
            let list = is_open.map(|is_open| {
                let descriptor = if is_open { held.as_raw_fd() } else { CLOSED };
                line(descriptor, &held, "000007.log")
            });
            let expected = Copies {
                names: vec!["000007.log".to_owned()],
                ..Copies::default()
            };
            assert_eq!(log.save(&list), expected, "{is_open:?}");
            assert_eq!(log.copy_of("000007.log"), "held");
        }
    }

    #[test]
    fn a_closed_file_is_reported_and_replaces_no_copy() {
        let log = Log::new();
        let closed = log.deleted_file("000005.log", "closed");
        let other = log.deleted_file("000007.log", "other");
        fs::write(log.path("db/000005.log"), "existing").unwrap();
        // The second holder has used the descriptor's number for another file.
        let list = [CLOSED, other.as_raw_fd()].map(|number| line(number, &closed, "000005.log"));
        let expected = Copies {
            lost: vec!["000005.log".to_owned()],
            ..Copies::default()
        };
        assert_eq!(log.save(&list), expected);
        assert_eq!(log.copy_of("000005.log"), "existing");
    }

    #[test]
    fn files_are_found_through_a_symbolic_link_to_a_deleted_directory() {
        let log = Log::new();
        let _held = log.deleted_file("000007.log", "held");
        fs::remove_dir(log.path("db")).unwrap();
        std::os::unix::fs::symlink("db", log.path("db.link")).unwrap();
        let copies = log.run(r#"save "$1.link" "$2" "$(list "$1.link")""#, &[]);
        assert_eq!(copies.names, ["000007.log"]);
        assert_eq!(log.copy_of("000007.log"), "held");
    }

    #[test]
    fn a_missing_program_is_no_empty_list() {
        let ran = Command::new("/bin/sh")
            .args(["-c", &format!("{FUNCTIONS}list /db")])
            .env("PATH", "/nonexistent")
            .output()
            .unwrap();
        assert_eq!(ran.status.code(), Some(1));
        assert_eq!(ran.stderr, b"cut is not installed\n");
    }

    #[test]
    fn files_of_one_name_are_all_saved_and_the_database_keeps_the_name() {
        let log = Log::new();
        let older = log.deleted_file("MANIFEST-000002", "a reader's");
        let renamed = format!("other-{}-MANIFEST-000002", id(&older));
        let mut reader = Command::new("cat")
            .stdin(Stdio::piped())
            .stderr(older)
            .spawn()
            .unwrap();
        let _database = ["MANIFEST-000002", "LOCK"].map(|name| log.deleted_file(name, "database"));
        let copies = log.run(r#"save "$1" "$2" "$(list "$1")""#, &[]);
        // This closes its input first.
        reader.wait().unwrap();
        assert_eq!(copies.names, ["LOCK", "MANIFEST-000002", &renamed]);
        assert_eq!(log.copy_of("MANIFEST-000002"), "database");
        assert_eq!(log.copy_of(&renamed), "a reader's");
        assert_eq!(log.copy_of("CURRENT"), "MANIFEST-000002\n");
        assert_eq!(copies.renamed, [renamed]);
    }
}
