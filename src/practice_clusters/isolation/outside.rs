//! The process that the user has started. It leads a child into the namespaces, and stands for it.

use std::{
    env::{self, ArgsOs},
    ffi::OsStr,
    fs,
    os::{fd::AsFd as _, unix::process::ExitStatusExt as _},
    process::ExitCode,
};

use anyhow::{Context as _, Result, ensure};
use rustix::{
    net::{self, AddressFamily, RecvFlags, SendFlags, SocketType},
    process::{Pid, Signal, getegid, geteuid, kill_process},
    thread::{self, CapabilitySet, ThreadNameSpaceType, UnshareFlags},
};

use super::{VARIABLE, View, inside, keeper, listeners, mounts, unshare};
use driver::run::wait_for_signal;

pub const COMMAND: &str = "__isolate";

/// This process has no threads, and can start none once it has joined.
pub fn run(view: &OsStr, arguments: ArgsOs) -> Result<ExitCode> {
    let view: View = serde_json::from_slice(view.as_encoded_bytes())?;
    let (private, program) = (&view.isolation.private, env::current_exe()?);
    let listeners = listeners::all()?;
    let door = keeper::Door::lock(private)?;
    let found = keeper::find(private)?;
    match &found {
        Some(keeper) => {
            let shared = ThreadNameSpaceType::USER
                | ThreadNameSpaceType::NETWORK
                | ThreadNameSpaceType::PROCESS_ID
                | ThreadNameSpaceType::INTER_PROCESS_COMMUNICATION;
            thread::move_into_thread_name_spaces(keeper.as_fd(), shared)
                .context("joining its namespaces")?;
        }
        None => create_namespaces()?,
    }
    mounts::make(&view, &listeners)?;
    let keeper = found.map_or_else(|| door.start_keeper(&program, private), Ok)?;
    // Only a process inside can mount the list of its processes.
    let mut rights = thread::capabilities(None)?;
    rights.inheritable = CapabilitySet::SYS_ADMIN;
    thread::set_capabilities(None, rights)?;
    thread::configure_capability_in_ambient_set(CapabilitySet::SYS_ADMIN, true)?;
    let status = driver::runtime()?.block_on(async {
        let mut child = tokio::process::Command::new(program)
            .args([inside::COMMAND, &std::process::id().to_string()])
            .args(arguments)
            .env(VARIABLE, serde_json::to_string(&view.isolation)?)
            .env_remove("TMPDIR")
            .env_remove("XDG_RUNTIME_DIR")
            .spawn()?;
        drop(door);
        let pid = child.id().and_then(|pid| Pid::from_raw(pid.cast_signed()));
        let pid = pid.context("its process has no number")?;
        loop {
            let signal = tokio::select! {
                status = child.wait() => return anyhow::Ok(status?),
                name = wait_for_signal() => match name {
                    "SIGINT" => Signal::INT,
                    "SIGHUP" => Signal::HUP,
                    _ => Signal::TERM,
                },
            };
            kill_process(pid, signal)?;
        }
    })?;
    keeper::wait_if_idle(&keeper);
    let code = status.code().or(status.signal().map(|signal| 128 + signal));
    Ok(code
        .and_then(|code| u8::try_from(code).ok())
        .unwrap_or(u8::MAX)
        .into())
}

/// The user keeps the same number inside.
fn create_namespaces() -> Result<()> {
    let (user, group) = (geteuid().as_raw(), getegid().as_raw());
    unshare(
        UnshareFlags::NEWUSER | UnshareFlags::NEWNET | UnshareFlags::NEWPID | UnshareFlags::NEWIPC,
    )?;
    for (file, text) in [
        ("setgroups", "deny".to_owned()),
        ("uid_map", format!("{user} {user} 1")),
        ("gid_map", format!("{group} {group} 1")),
    ] {
        fs::write(format!("/proc/self/{file}"), text).with_context(|| format!("writing {file}"))?;
    }
    switch_loopback_on().context("switching its loopback on")
}

/// The request of `ip link set lo up`, as rtnetlink(7) describes it.
fn switch_loopback_on() -> Result<()> {
    const NEW_LINK: u16 = 16;
    const REQUEST_WITH_ANSWER: u16 = 1 | 4;
    const LOOPBACK: u32 = 1;
    const UP: u32 = 1;
    let mut request = 32_u32.to_ne_bytes().to_vec();
    request.extend(
        [NEW_LINK, REQUEST_WITH_ANSWER]
            .map(u16::to_ne_bytes)
            .concat(),
    );
    // The number of the request, its sender, the family, the link, its flags, and those that change.
    request.extend([0, 0, 0, LOOPBACK, UP, UP].map(u32::to_ne_bytes).concat());
    let socket = net::socket(AddressFamily::NETLINK, SocketType::RAW, None)?;
    net::send(&socket, &request, SendFlags::empty())?;
    let mut answer = [0xff_u8; 20];
    net::recv(&socket, &mut answer, RecvFlags::empty())?;
    ensure!(answer.ends_with(&[0; 4]), "the kernel has refused it");
    Ok(())
}
