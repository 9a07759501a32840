//! The first process of a practice's namespaces. They exist as long as it runs, and it runs as long as any other process.

use std::{
    env::ArgsOs,
    ffi::OsStr,
    fs::{self, File},
    io::{ErrorKind, Write as _},
    os::fd::{AsFd as _, OwnedFd},
    path::Path,
    process::{Command, ExitCode, Stdio},
    thread,
    time::Duration,
};

use anyhow::{Context as _, Result};
use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    io::Errno,
    process::{self, Pid, PidfdFlags, Signal, WaitOptions},
};

pub const COMMAND: &str = "__keeper";

/// Has the keeper's number outside. Whoever enters holds a lock on it, so that the keeper does not end meanwhile.
const DOOR: &str = "keeper";
const INTERVAL: Duration = Duration::from_millis(50);

/// A locked door.
pub struct Door {
    locked: File,
    /// The same file with a lock of its own. The keeper cannot open it.
    for_keeper: File,
}

impl Door {
    pub fn lock(private: &Path) -> Result<Self> {
        let locked = File::options()
            .append(true)
            .create(true)
            .open(private.join(DOOR))?;
        locked.lock()?;
        let for_keeper = File::open(private.join(DOOR))?;
        Ok(Self { locked, for_keeper })
    }

    /// It has to be the first child in the new namespaces.
    pub fn start_keeper(&self, program: &Path, private: &Path) -> Result<OwnedFd> {
        let child = Command::new(program)
            .arg(COMMAND)
            .arg(private)
            .current_dir("/")
            .stdin(self.for_keeper.try_clone()?)
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .context("starting its first process")?;
        self.locked.set_len(0)?;
        write!(&self.locked, "{}", child.id())?;
        Ok(process::pidfd_open(
            Pid::from_child(&child),
            PidfdFlags::empty(),
        )?)
    }
}

/// Returns a handle of the keeper, if it runs.
pub fn find(private: &Path) -> Result<Option<OwnedFd>> {
    let text = match fs::read_to_string(private.join(DOOR)) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        other => other?,
    };
    let Some(pid) = text.parse().ok().and_then(Pid::from_raw) else {
        return Ok(None);
    };
    // The number may be that of another process or a thread by now.
    let handle = process::pidfd_open(pid, PidfdFlags::empty()).ok();
    let words = [
        COMMAND.as_bytes(),
        b"\0",
        private.as_os_str().as_encoded_bytes(),
        b"\0",
    ]
    .concat();
    let is_keeper =
        fs::read(format!("/proc/{text}/cmdline")).is_ok_and(|own| own.ends_with(&words));
    Ok(handle.filter(|_| is_keeper))
}

/// Its argument only tells it from other keepers.
pub fn run(_: &OsStr, _: ArgsOs) -> Result<ExitCode> {
    process::setsid()?;
    // The lock lasts as long as standard input, so until the end of this process.
    let door = File::from(std::io::stdin().as_fd().try_clone_to_owned()?);
    loop {
        while let Ok(Some(_)) = process::wait(WaitOptions::NOHANG) {}
        door.lock()?;
        // The group 1 means all processes except this one.
        if process::test_kill_process_group(Pid::INIT) == Err(Errno::SRCH) {
            return Ok(ExitCode::SUCCESS);
        }
        door.unlock()?;
        thread::sleep(INTERVAL);
    }
}

/// Gives a keeper without other processes the time to end.
pub fn wait_if_idle(keeper: &OwnedFd) {
    wait(keeper, INTERVAL * 5);
}

/// The kernel then kills all other processes inside.
pub fn kill(private: &Path) -> Result<()> {
    if let Some(keeper) = find(private)? {
        match process::pidfd_send_signal(&keeper, Signal::KILL) {
            Ok(()) | Err(Errno::SRCH) => wait(&keeper, Duration::from_secs(5)),
            Err(error) => return Err(error).context("stopping the old practice"),
        }
    }
    Ok(())
}

fn wait(keeper: &OwnedFd, limit: Duration) {
    let limit = Timespec::try_from(limit).unwrap_or_default();
    // A signal only shortens the wait.
    let _ = poll(&mut [PollFd::new(keeper, PollFlags::IN)], Some(&limit));
}
