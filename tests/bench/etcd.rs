//! How long `backup verify` takes for a snapshot of 50,000 pods that a real etcd wrote, and how much memory it needs.
//!
//! The baselines are `sha256sum` and `snapshot status`. Targets: twice the time of `sha256sum`, and the same memory for
//! values that are four times as large.

use std::{
    io::Write as _,
    path::Path,
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use crate::{
    pty::Result,
    replog::{middle, peak_mb},
};

const PODS: usize = 50_000;
const POD_BYTES: usize = 1_400;
/// etcd allows 128 operations in a transaction.
const BATCH: usize = 125;
const RUNS: usize = 5;

pub fn run() -> Result<()> {
    let tool = if Command::new("etcdutl").output().is_ok() {
        "etcdutl"
    } else {
        "etcdctl"
    };
    let mut peaks = Vec::new();
    for bytes in [POD_BYTES, 4 * POD_BYTES] {
        let temp = tempfile::tempdir()?;
        let dir = temp.path();
        write_snapshot(dir, bytes)?;
        let (mut to_digest, mut to_status, mut peak) = (Vec::new(), Vec::new(), 0.0_f64);
        for _ in 0..RUNS {
            let (seconds, mb) = measure(
                dir,
                env!("CARGO_BIN_EXE_firstlight"),
                "backup verify pods.db",
            )?;
            to_digest.push(seconds / measure(dir, "sha256sum", "pods.db")?.0);
            to_status.push(seconds / measure(dir, tool, "snapshot status pods.db")?.0);
            peak = peak.max(mb);
        }
        let (to_digest, file_mb) = (
            middle(to_digest),
            dir.join("pods.db").metadata()?.len() / 1_000_000,
        );
        println!(
            "{file_mb} MB: {to_digest:.2} times sha256sum (aim: 2), {:.2} times {tool} snapshot status; peak {peak:.0} MB",
            middle(to_status)
        );
        if to_digest > 2.0 {
            return Err("reading is too slow".into());
        }
        peaks.push(peak);
    }
    match peaks[..] {
        [small, large] if large > small * 1.5 => Err("the memory grows with the values".into()),
        _ => Ok(()),
    }
}

fn command(dir: &Path, program: &str, args: &str) -> Command {
    let mut command = Command::new(program);
    command
        .args(args.split(' '))
        .current_dir(dir)
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    command
}

/// Writes `pods.db`, with values of this size.
pub fn write_snapshot(dir: &Path, bytes: usize) -> Result<()> {
    let flags = "--listen-client-urls unix://client:0 --advertise-client-urls http://127.0.0.1:1 --listen-peer-urls unix://peer:0";
    let mut etcd = command(dir, "etcd", flags)
        .spawn()
        .map_err(|_| "this needs Debian's etcd-server and etcd-client")?;
    let call = |args: &str, input: &str| -> Result<()> {
        let args = format!("--endpoints unix://client:0 --command-timeout 2m {args}");
        let mut child = command(dir, "etcdctl", &args)
            .stdin(Stdio::piped())
            .spawn()?;
        child
            .stdin
            .take()
            .ok_or("no input")?
            .write_all(input.as_bytes())?;
        if child.wait()?.success() {
            Ok(())
        } else {
            Err(format!("etcdctl {args} failed").into())
        }
    };
    // A fifth is random, so that gzip shrinks it about as much as real objects.
    let value = || {
        let random = std::iter::repeat_with(fastrand::alphanumeric).take(bytes / 5);
        random.collect::<String>() + &"x".repeat(bytes - bytes / 5)
    };
    let filled = (0..PODS / BATCH).try_for_each(|batch| {
        let puts: String = (0..BATCH)
            .map(|pod| {
                format!(
                    "put /registry/pods/team-{pod}/web-7c9f8d6b5-{batch} {}\n",
                    value()
                )
            })
            .collect();
        call("txn", &format!("\n{puts}\n\n"))
    });
    let saved = filled.and_then(|()| call("snapshot save pods.db", ""));
    etcd.kill()?;
    etcd.wait()?;
    saved
}

/// Returns the seconds and the peak memory of a command.
fn measure(dir: &Path, program: &str, args: &str) -> Result<(f64, f64)> {
    let (begun, mut child, mut peak) = (Instant::now(), command(dir, program, args).spawn()?, 0.0);
    while child.try_wait()?.is_none() {
        peak = peak_mb(child.id()).unwrap_or(peak);
        std::thread::sleep(Duration::from_millis(2));
    }
    if child.wait()?.success() {
        Ok((begun.elapsed().as_secs_f64(), peak))
    } else {
        Err(format!("{program} {args} failed").into())
    }
}
