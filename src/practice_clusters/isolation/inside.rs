//! The first step inside: it gives up the rights that could undo the isolation, and becomes Firstlight again.

use std::{
    env::{self, ArgsOs},
    ffi::OsStr,
    fs,
    os::unix::process::CommandExt as _,
    process::{Command, ExitCode},
};

use anyhow::Result;
use rustix::{
    process::{Signal, set_parent_process_death_signal},
    thread::{self, CapabilitySet, UnshareFlags},
};

use super::{mounts, unshare};

pub const COMMAND: &str = "__isolated";

/// `outer_pid` is the process that the user sees.
pub fn run(outer_pid: &OsStr, arguments: ArgsOs) -> Result<ExitCode> {
    set_parent_process_death_signal(Some(Signal::KILL))?;
    unshare(UnshareFlags::NEWNS)?;
    mounts::own_processes()?;
    // With small numbers, the pid file of an earlier run would soon name another process. Not every kernel can do this.
    if std::process::id() == 2 {
        drop(fs::write(
            "/proc/sys/kernel/ns_last_pid",
            outer_pid.as_encoded_bytes(),
        ));
    }
    mounts::protect_kernel()?;
    // Root gets all others back with each program, but only over its own files and this network.
    if rustix::process::geteuid().is_root() {
        thread::remove_capability_from_bounding_set(CapabilitySet::SYS_ADMIN)?;
    }
    let mut rights = thread::capabilities(None)?;
    rights.inheritable = CapabilitySet::empty();
    thread::set_capabilities(None, rights)?;
    thread::set_no_new_privs(true)?;
    Err(Command::new(env::current_exe()?)
        .args(arguments)
        .env(engine::journal::PID_VARIABLE, outer_pid)
        .exec()
        .into())
}
