//! Keeps a team's practice away from everything real, with the namespaces of Linux.
//!
//! The kinds send requests and read processes themselves, so all of Firstlight starts again inside:
//!
//! ```text
//! firstlight practice DIR ─ becomes ─▶ __isolate    joins the namespaces, makes the mounts, and waits (`outside`)
//!                                       ├─ __keeper   the first process; it ends with the last other one (`keeper`)
//!                                       └─ __isolated gives up its rights, and becomes firstlight practice DIR (`inside`)
//! ```
//!
//! The servers of a practice outlive a killed session, so later commands join the same network and processes. Each makes
//! its own mounts, because each reads other files.

mod inside;
mod keeper;
mod listeners;
mod mounts;
mod outside;
mod shown;

use std::{
    env,
    ffi::OsString,
    fs::{self, DirBuilder},
    io::ErrorKind,
    os::unix::{fs::DirBuilderExt as _, process::CommandExt as _},
    path::{Path, PathBuf},
    process::{Command, ExitCode},
};

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};

use driver::{exit::Exit, locate};

/// Has the [`Isolation`] of a process that is inside, as JSON.
const VARIABLE: &str = "FIRSTLIGHT_ISOLATION";

/// A file in the directory of each session that has begun inside. Its steps can delete the copy, which says the same.
pub const SESSION_MARK: &str = "isolated";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Isolation {
    /// The user's directory with the practice system.
    system: PathBuf,
    /// The running copy.
    copy: PathBuf,
    /// Has the practice's own `/tmp` and the like, and names its keeper.
    private: PathBuf,
}

/// The files that one command gets.
#[derive(Serialize, Deserialize)]
struct View {
    isolation: Isolation,
    writable: Vec<PathBuf>,
    read_only: Vec<PathBuf>,
}

impl Isolation {
    /// Both directories have to exist.
    pub fn new(system: &Path, copy: &Path) -> Result<Self> {
        let copy = copy.canonicalize()?;
        let name = text::digest::sha256_hex(copy.as_os_str().as_encoded_bytes());
        let all = locate::sessions()?.root().with_file_name("isolation");
        Ok(Self {
            system: system.to_owned(),
            copy,
            private: all.join(format!("{name:.12}")),
        })
    }

    /// The isolation within which this process runs.
    pub fn current() -> Result<Option<Self>> {
        let text = env::var_os(VARIABLE);
        let parsed = text.map(|text| serde_json::from_slice(text.as_encoded_bytes()));
        parsed
            .transpose()
            .with_context(|| format!("reading ${VARIABLE}"))
    }

    /// Replaces this process with one inside that has these arguments, unless it is inside. The files that it has read so far
    /// stay readable. Of the existing sessions, only those in `own_sessions` stay writable.
    pub fn enter(&self, arguments: Vec<OsString>, own_sessions: &[PathBuf]) -> Result<()> {
        if Self::current()?.as_ref() == Some(self) {
            return Ok(());
        }
        let (program, sessions) = (env::current_exe()?, locate::sessions()?.root().to_owned());
        for dir in [&sessions, &self.private] {
            let created = DirBuilder::new().recursive(true).mode(0o700).create(dir);
            created.with_context(|| format!("creating {}", dir.display()))?;
        }
        let mut read_only = driver::input_file::files_read();
        if let Some(pipe) = read_only
            .iter()
            .find(|file| file.exists() && !file.is_file())
        {
            let why = format!(
                "an isolated practice reads its files twice, so {} cannot be a pipe: save it as a file",
                pipe.display()
            );
            return Err(Exit::BadInput.error(why));
        }
        // These name a file that is open already.
        read_only.retain(|file| !file.starts_with("/dev/stdin") && !file.starts_with("/dev/fd"));
        read_only.push(program.clone());
        let view = View {
            isolation: self.clone(),
            writable: [&[sessions, self.copy.clone()], own_sessions].concat(),
            read_only,
        };
        let view = serde_json::to_string(&view)?;
        let error = Command::new(program)
            .args([outside::COMMAND, &view])
            .args(arguments)
            .exec();
        Err(error).context("starting Firstlight again, to isolate the practice")
    }

    /// Ends all processes inside, and removes their files.
    pub fn remove(&self) -> Result<()> {
        keeper::kill(&self.private)?;
        match fs::remove_dir_all(&self.private) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            other => other.with_context(|| format!("removing {}", self.private.display())),
        }
    }
}

/// The arguments of this process.
pub fn same_arguments() -> Vec<OsString> {
    env::args_os().skip(1).collect()
}

/// Runs one of the three commands above. `None` for any other.
pub fn run_command(name: &str, mut arguments: env::ArgsOs) -> Option<ExitCode> {
    let run = match name {
        outside::COMMAND => outside::run,
        inside::COMMAND => inside::run,
        keeper::COMMAND => keeper::run,
        _ => return None,
    };
    let first = arguments.next().unwrap_or_default();
    Some(run(&first, arguments).unwrap_or_else(|error| {
        tell!(
            "firstlight: the practice cannot be isolated here ({error:#}), so nothing has run. A new \
             practice or drill with --no-isolation runs without that: its scripts and steps can then change everything \
             that you can."
        );
        Exit::BadInput.code().into()
    }))
}

#[expect(
    deprecated,
    reason = "it is unsafe only for the table of open files, which no caller names"
)]
fn unshare(flags: rustix::thread::UnshareFlags) -> Result<()> {
    rustix::thread::unshare(flags).context("creating namespaces")
}
