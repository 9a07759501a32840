//! Handles a service that does not end after its stop command: reports how long it keeps running, and can kill
//! it.
//!
//! A program can deadlock if it is stopped while it starts. Its processes are listed before the stop, to
//! distinguish them from processes that were started later.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::{MARGIN_MIN, POLL_INTERVAL};
use crate::{
    kinds::process::{describe_process, find_processes},
    prelude::*,
    program::sh,
};
use hosts::{DiscardOutput, ProcessInfo, ProgramEnd, Run};
use text::words::utc_time;

/// Time between two messages that a service still runs.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);
/// Longest time that is reserved at the end of a stop.
const MARGIN_MAX: Duration = Duration::from_secs(3);
/// If a stop command took at least this long, it waited for the service to end.
const WAITED_MIN: Duration = Duration::from_secs(3);
/// Longest time until a process has ended after SIGKILL; the kernel must free its memory first.
const KILL_TIMEOUT: Duration = Duration::from_secs(20);

/// Prints the start time of process $1, in ticks since boot.
const START_TIME: &str =
    r#"read -r all < "/proc/$1/stat" || exit 3; set -- ${all##*) }; shift 19; printf %s "$1""#;
const KILL: &str = include_str!("kill.sh");

/// The processes that ran before a stop, and its start time.
pub struct StopWatcher {
    processes: Vec<ProcessInfo>,
    /// Why the processes could not be listed.
    unlisted: Option<String>,
    since: Instant,
    last_report: Instant,
}

impl StopWatcher {
    /// Lists the running processes; none if that fails, or if the inventory does not describe them.
    pub async fn begin(context: &Context<'_>, name: &Text) -> Self {
        let (before, unlisted) = match find_processes(context, context.host_name, name).await {
            Ok(processes) => (processes.alive, None),
            Err(why) => (Vec::new(), Some(why)),
        };
        Self {
            processes: before,
            unlisted,
            since: Instant::now(),
            last_report: Instant::now(),
        }
    }

    /// Returns the listed processes that still run; `None` if that is unknown.
    async fn remaining(&self, context: &Context<'_>) -> Option<Vec<ProcessInfo>> {
        if self.processes.is_empty() {
            return Some(Vec::new());
        }
        let all = context.host.processes().await.ok()?;
        let remaining = all.into_iter().filter(|process| {
            !process.is_zombie
                && self.processes.iter().any(|before| {
                    before.pid == process.pid
                        && (before.started_ms - process.started_ms).abs() < 2_000
                })
        });
        Some(remaining.collect())
    }

    async fn first_remaining(&self, context: &Context<'_>) -> Option<ProcessInfo> {
        self.remaining(context).await?.into_iter().next()
    }

    /// Returns whether a listed process still runs, or that is unknown.
    async fn may_run(&self, context: &Context<'_>) -> bool {
        self.remaining(context)
            .await
            .is_none_or(|remaining| !remaining.is_empty())
    }

    /// Returns a remark if the processes could not be listed, so that nobody has seen them end.
    pub fn unchecked_remark(&self) -> String {
        phrase("; its processes were not checked: ", &self.unlisted, "")
    }

    /// Returns whether the stop command took some time. One that fails immediately has not told the service
    /// anything.
    pub fn has_waited(&self) -> bool {
        self.since.elapsed() >= WAITED_MIN
    }

    /// Reports from time to time that it still runs.
    pub async fn report_progress(&mut self, context: &Context<'_>, name: &Text) {
        if self.last_report.elapsed() < PROGRESS_INTERVAL {
            return;
        }
        self.last_report = Instant::now();
        if let Some(process) = self.first_remaining(context).await {
            let seconds = self.since.elapsed().as_secs();
            context.sink.note(&format!(
                "{name} still runs {seconds}s after it was told to stop: process {}",
                process.pid
            ));
        }
    }

    /// Waits until all listed processes have ended.
    pub async fn wait_until_ended(
        &mut self,
        context: &Context<'_>,
        name: &Text,
    ) -> Result<(), ActionError> {
        let margin = reserved_time(context);
        while self.may_run(context).await {
            if context.stop.is_stopped() {
                return in_doubt(format!("stopped while {name} was being stopped"));
            }
            if context.time_left() <= margin {
                self.fail_if_running(context, name).await?;
                return in_doubt(format!("it is unknown whether {name} has ended"));
            }
            self.report_progress(context, name).await;
            sleep(POLL_INTERVAL.min(context.time_left())).await;
        }
        Ok(())
    }

    /// Fails if a listed process is known to still run.
    pub async fn fail_if_running(
        &self,
        context: &Context<'_>,
        name: &Text,
    ) -> Result<(), ActionError> {
        let Some(process) = self.first_remaining(context).await else {
            return Ok(());
        };
        failed(format!(
            "{name} ignores its stop command: process {}, started at {}, still runs {}s after it was told to stop. It may be \
             in a deadlock, which happens if a program is stopped while it starts. SIGKILL ends it at once; data \
             that it is writing at that moment may be incomplete",
            process.pid,
            utc_time(process.started_ms),
            self.since.elapsed().as_secs()
)).map_err(|error| error.with_cause(Cause::IgnoresStop))
    }
}

/// Returns the time that is reserved at the end of a stop, to see what still runs.
pub fn reserved_time(context: &Context<'_>) -> Duration {
    context
        .time_left()
        .mul_f32(0.05)
        .clamp(MARGIN_MIN, MARGIN_MAX)
}

/// Kills every process of a service with SIGKILL. The same command checks each process once more.
pub async fn kill(context: &Context<'_>, name: &Text) -> Result<String, ActionError> {
    let templates = context.env.service(name).map_err(ActionError::Refused)?;
    let matches = templates.matches.as_ref().map(|text| context.render(text));
    let matches = matches
        .transpose()
        .map_err(ActionError::Refused)?
        .unwrap_or_default();
    let stopping = StopWatcher::begin(context, name).await;
    if let Some(why) = stopping.unlisted {
        return refused(format!("the processes of {name} cannot be listed: {why}"));
    }
    if stopping.processes.is_empty() {
        return Ok(format!("{name} has no running process"));
    }
    for process in &stopping.processes {
        let pid = process.pid.to_string();
        let started = run_script(context, START_TIME, &[&pid]).await?;
        // In between, another process may have got the same id.
        let current = find_processes(context, context.host_name, name)
            .await
            .map_err(ActionError::Refused)?;
        let (Ok(started), true) = (
            started,
            current.alive.iter().any(|now| now.pid == process.pid),
        ) else {
            continue;
        };
        context
            .sink
            .note(&format!("kill -KILL {}", describe_process(process)));
        // A cut command line lacks the text. A pid file or the manager has named that process.
        let text = if process.may_be_truncated() {
            ""
        } else {
            &matches
        };
        if let Err(code) = run_script(context, KILL, &[&pid, &started, text]).await?
            && stopping
                .remaining(context)
                .await
                .is_none_or(|remaining| remaining.iter().any(|other| other.pid == process.pid))
        {
            let why = if code == 4 {
                "it is another process now"
            } else {
                "this user is not allowed to"
            };
            return refused(format!("process {pid} was not killed: {why}"));
        }
    }
    let deadline = Instant::now() + KILL_TIMEOUT.min(context.time_left());
    while stopping.may_run(context).await {
        if Instant::now() >= deadline {
            let why = "it still runs after SIGKILL: the kernel is waiting for something, for example a disk that \
                       does not answer";
            return failed(format!("{name}: {why}"));
        }
        sleep(POLL_INTERVAL).await;
    }
    let pids = stopping
        .processes
        .iter()
        .map(|process| process.pid)
        .joined(" and ");
    Ok(format!("killed {name} with SIGKILL, process {pids}"))
}

/// Returns whether no process of a service is left.
pub async fn is_gone(context: &Context<'_>, name: &Text) -> bool {
    find_processes(context, context.host_name, name)
        .await
        .is_ok_and(|processes| processes.alive.is_empty())
}

/// Returns the output of a script, or its exit code if it is not 0.
async fn run_script(
    context: &Context<'_>,
    script: &str,
    args: &[&str],
) -> Result<Result<String, i32>, ActionError> {
    let argv = sh(script, &[&["sh"], args].concat());
    let ran = context
        .exec(&Run::new(argv, context.time_left()), &DiscardOutput)
        .await?;
    match ran.end {
        ProgramEnd::Exited(0) => Ok(Ok(String::from_utf8_lossy(&ran.stdout).trim().to_owned())),
        ProgramEnd::Exited(code) => Ok(Err(code)),
        end => in_doubt(format!("it is unknown whether SIGKILL was sent: {end:?}")),
    }
}
