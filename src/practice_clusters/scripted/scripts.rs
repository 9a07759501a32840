//! Runs the scripts of a practice system, and stops processes that they left running.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    path::{Path, PathBuf},
    process::{ExitStatus, Stdio},
    thread,
    time::{Duration, Instant},
};

use anyhow::Context as _;
use rustix::process::{Pid, PidfdFlags, Signal, kill_process_group, pidfd_open, pidfd_send_signal};

use super::definition::DOWN;
use driver::{exit::Exit, run::wait_for_signal};

/// The environment variable that marks all processes of a practice system. Its value is the system's directory.
pub const MARKER_VAR: &str = "FIRSTLIGHT_PRACTICE";
/// Processes that `down` stops may take this long to end.
const EXIT_TIMEOUT: Duration = Duration::from_secs(2);
/// Longest time for `up`, and for `damage`.
const UP_TIMEOUT: Duration = Duration::from_mins(5);
/// Longest time for `down`.
const DOWN_TIMEOUT: Duration = Duration::from_mins(1);
/// Time between two checks while waiting.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Lines of a failed script's output in a message.
const LAST_LINES: usize = 12;

/// A script, and how it runs.
pub struct SystemScript<'a> {
    pub name: &'a str,
    pub args: &'a [&'a str],
    /// The directory of the running copy.
    pub dir: &'a Path,
    pub ports: &'a BTreeMap<String, u16>,
}

enum ScriptOutcome {
    Exited(ExitStatus),
    TimedOut,
    Interrupted(&'static str),
}

impl SystemScript<'_> {
    fn timeout(&self) -> Duration {
        if self.name == DOWN {
            DOWN_TIMEOUT
        } else {
            UP_TIMEOUT
        }
    }

    /// Runs it, and returns its output. Programs that it starts in the background keep running.
    pub fn run(&self) -> anyhow::Result<String> {
        let log = self.dir.join(format!("{}.log", self.name));
        let end = self
            .run_with_log(&log)
            .with_context(|| format!("running {}", self.dir.join(self.name).display()))?;
        let bytes = fs::read(&log).unwrap_or_default();
        let output = String::from_utf8_lossy(&bytes);
        let (exit, how) = match end {
            ScriptOutcome::Exited(status) if status.success() => return Ok(output.into_owned()),
            ScriptOutcome::Exited(status) => (Exit::BadInput, format!("failed ({status})")),
            ScriptOutcome::TimedOut => {
                let limit = text::words::std_duration(self.timeout());
                (Exit::BadInput, format!("was stopped after {limit}"))
            }
            ScriptOutcome::Interrupted(signal) => (Exit::Left, format!("was stopped by {signal}")),
        };
        let lines: Vec<&str> = output.lines().collect();
        let last = lines.iter().skip(lines.len().saturating_sub(LAST_LINES));
        let last: String = last
            .map(|line| format!("\n  {}", text::clean::line(line)))
            .collect();
        let output_note = if last.is_empty() {
            "; it printed nothing".to_owned()
        } else {
            format!(". Its output, also in {}:{last}", log.display())
        };
        let command = [&[self.name], self.args].concat().join(" ");
        let why = format!("the script `{command}` of the practice system {how}{output_note}");
        Err(exit.error(why))
    }

    fn run_with_log(&self, log: &Path) -> anyhow::Result<ScriptOutcome> {
        let out = File::create(log)?;
        let mut command = tokio::process::Command::new(self.dir.join(self.name));
        command
            .args(self.args)
            .current_dir(self.dir)
            .env(MARKER_VAR, self.dir)
            .envs(
                self.ports
                    .iter()
                    .map(|(name, port)| (format!("PORT_{name}"), port.to_string())),
            )
            .stdin(Stdio::null())
            .stdout(out.try_clone()?)
            .stderr(out)
            // Ctrl-C reaches only this process, which then runs `down`.
            .process_group(0);
        driver::runtime()?.block_on(async {
            let mut interrupted = std::pin::pin!(async {
                // Ctrl-C does not end the cleanup.
                if self.name == DOWN {
                    std::future::pending().await
                } else {
                    wait_for_signal().await
                }
            });
            // The first poll installs the handlers. Without them, a signal would leave the script running.
            tokio::select! {
                biased;
                signal = &mut interrupted => return Ok(ScriptOutcome::Interrupted(signal)),
                () = std::future::ready(()) => {}
            }
            let mut child = command.spawn()?;
            let group = child
                .id()
                .and_then(|pid| Pid::from_raw(pid.try_into().ok()?));
            let end = tokio::select! {
                status = child.wait() => return Ok(ScriptOutcome::Exited(status?)),
                () = tokio::time::sleep(self.timeout()) => ScriptOutcome::TimedOut,
                signal = interrupted => ScriptOutcome::Interrupted(signal),
            };
            if let Some(group) = group {
                kill_process_group(group, Signal::KILL)?;
            }
            child.wait().await?;
            Ok(end)
        })
    }
}

/// Stops the processes of a practice system that `down` left running, and returns their names.
pub fn stop_leftovers(dir: &Path) -> Vec<String> {
    if wait_for_exit(dir, EXIT_TIMEOUT) {
        return Vec::new();
    }
    let names = marked_processes(dir).into_iter().map(|(pid, name)| {
        send_signal(pid, dir, Signal::TERM);
        format!("{name} ({})", pid.as_raw_nonzero())
    });
    let names = names.collect();
    if !wait_for_exit(dir, EXIT_TIMEOUT) {
        for (pid, _) in marked_processes(dir) {
            send_signal(pid, dir, Signal::KILL);
        }
        wait_for_exit(dir, EXIT_TIMEOUT);
    }
    names
}

/// Waits until no process of the practice system is left. Returns false after the timeout.
fn wait_for_exit(dir: &Path, timeout: Duration) -> bool {
    let deadline = Instant::now() + timeout;
    while !marked_processes(dir).is_empty() {
        if Instant::now() >= deadline {
            return false;
        }
        thread::sleep(POLL_INTERVAL);
    }
    true
}

/// The processes that were started by this practice system, with their names.
fn marked_processes(dir: &Path) -> Vec<(Pid, String)> {
    let processes = fs::read_dir("/proc").into_iter().flatten().flatten();
    let pids = processes.filter_map(|entry| {
        let pid: i32 = entry.file_name().to_str()?.parse().ok()?;
        Pid::from_raw(pid).filter(|pid| *pid != rustix::process::getpid())
    });
    pids.filter(|pid| is_marked(*pid, dir))
        .map(|pid| {
            let name = fs::read_to_string(proc_path(pid, "comm")).unwrap_or_default();
            (pid, text::clean::line(name.trim()).to_string())
        })
        .collect()
}

fn proc_path(pid: Pid, file: &str) -> PathBuf {
    PathBuf::from(format!("/proc/{}/{file}", pid.as_raw_nonzero()))
}

fn is_marked(pid: Pid, dir: &Path) -> bool {
    let mut marker = format!("{MARKER_VAR}=").into_bytes();
    marker.extend(dir.as_os_str().as_encoded_bytes());
    // Other users' processes cannot be read.
    fs::read(proc_path(pid, "environ")).is_ok_and(|environ| {
        environ
            .split(|byte| *byte == 0)
            .any(|variable| variable == marker)
    })
}

/// Sends a signal to a process of this practice system, and never to a new one with the same number.
fn send_signal(pid: Pid, dir: &Path, signal: Signal) {
    if let Ok(process) = pidfd_open(pid, PidfdFlags::empty())
        && is_marked(pid, dir)
    {
        // It may have ended meanwhile.
        let _ = pidfd_send_signal(process, signal);
    }
}
