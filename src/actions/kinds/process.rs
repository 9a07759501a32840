//! `process`: checks whether a service's process is running.
//!
//! It is found by its pid file, by a text in its command line, or by both, depending on the inventory. If the
//! pid now belongs to another program, it does not count.
//!
//! Kernels before 4.2 show only 4,096 bytes of a command line. Such a process counts if the service manager names it, or
//! if it has the lock of the service's directory. Neither can show that it is another program.

use std::time::Duration;

use futures_util::future::{join_all, try_join_all};

use super::service::{
    managers::main_pid,
    run_command,
    signs::{is_descendant, lock_file_path},
};
use crate::{context::worse_finding, prelude::*};
use hosts::{DiscardOutput, Host, HostError, PID_FILE_BYTES_MAX, Precondition, ProcessInfo};
use runbook::inventory::ServiceTemplates;

fields! {
    /// Checks whether a service's process runs.
    pub enum Process {
        /// At least one.
        Present(Text),
        /// As `present`. A process whose command line is cut also counts if it has locked the directory.
        Running {
            /// The service.
            service: Text,
            /// The directory with its file `LOCK`.
            locks: Text,
        },
        /// None.
        Absent(Text),
        /// None on any host of a group, all checked at the same moment. If a host cannot be reached, the result is unknown.
        AbsentEverywhere {
            /// The service.
            service: Text,
            /// The group.
            group: String,
        },
        /// The processes of every host of this group can be listed, whatever runs there. As a guard, it asks about a dead
        /// host before a change on another one.
        SeenEverywhere(String),
    }
}

impl Spec for Process {
    fn role(&self) -> Option<Role<'_>> {
        match self {
            Self::Present(service) | Self::Running { service, .. } => {
                Some(Role::ExpectsRunning(service))
            }
            Self::Absent(_) | Self::SeenEverywhere(_) => None,
            Self::AbsentEverywhere { .. } => Some(Role::ExpectsAllStopped),
        }
    }

    fn describe(&self) -> String {
        match self {
            Self::Present(service) | Self::Running { service, .. } => {
                format!("a process of {service} runs")
            }
            Self::Absent(service) => format!("no process of {service} runs"),
            Self::AbsentEverywhere { service, group } => {
                format!("no process of {service} runs on any host of {group}")
            }
            Self::SeenEverywhere(group) => format!("every host of {group} answers"),
        }
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        match self {
            Self::Present(service) | Self::Absent(service) => {
                visit(&[], Reference::Service(service));
            }
            Self::Running { service, .. } => {
                visit(&["running", "service"], Reference::Service(service));
            }
            Self::AbsentEverywhere { service, group } => {
                visit(
                    &["absent_everywhere", "service"],
                    Reference::Service(service),
                );
                visit(&["absent_everywhere", "group"], Reference::Group(group));
            }
            Self::SeenEverywhere(group) => visit(&[], Reference::Group(group)),
        }
    }
}

/// Tolerance in milliseconds if a pid file seems older than its process: start times are rounded, and change
/// with the clock.
const START_TOLERANCE_MS: i64 = 2_000;
/// Number of hosts to check in parallel. Each row of a step checks all of them.
const PARALLEL_HOSTS_MAX: usize = 8;
/// Longest wait for an excluded host.
const EXCLUDED_HOST_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum number of shown characters of a command line.
const SHOWN_CHARS: usize = 160;

impl Probe for Process {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        match self {
            Process::Present(name) | Process::Absent(name) => {
                let processes = find_processes(context, context.host_name, name).await?;
                Ok(match self {
                    Process::Present(_) => processes.report(true, name),
                    _ => processes
                        .report(false, name)
                        .with_cause(runs(context.host_name, name)),
                })
            }
            Process::Running { service, locks } => {
                let processes =
                    find_processes_or_lock_holder(context, context.host_name, service, Some(locks))
                        .await?;
                Ok(processes.report(true, service))
            }
            Process::AbsentEverywhere { service, group } => {
                check_absent_everywhere(context, service, group).await
            }
            Process::SeenEverywhere(group) => {
                for batch in context.hosts_of(group).chunks(PARALLEL_HOSTS_MAX) {
                    let lists = batch.iter().map(async |name| {
                        let listed = context.env.host(name)?.processes().await;
                        listed.map_err(|error| format!("{name}: {error}"))
                    });
                    try_join_all(lists).await?;
                }
                Ok(Report::passes(
                    self.describe() + &context.excluded_hosts_note(),
                ))
            }
        }
    }

    fn preconditions(&self, context: &Context<'_>, _: &Report) -> Vec<Precondition> {
        match self {
            Self::Absent(service) => no_process_preconditions(context, service),
            Self::AbsentEverywhere { service, group }
                if context.hosts_of(group).contains(context.host_name) =>
            {
                no_process_preconditions(context, service)
            }
            _ => Vec::new(),
        }
    }
}

async fn check_absent_everywhere(
    context: &Context<'_>,
    service: &Text,
    group: &str,
) -> CheckResult {
    let hosts = context.hosts_of(group);
    if hosts.is_empty() {
        return Err(format!("the inventory has no hosts in {group}"));
    }
    if let Some(report) = find_returned_host(context, service, group).await {
        return Ok(report);
    }
    let mut worst = Finding::Holds;
    let mut lines = Vec::new();
    let mut reports = Vec::with_capacity(hosts.len());
    for batch in hosts.chunks(PARALLEL_HOSTS_MAX) {
        let checks =
            batch.iter().map(
                async |host| match find_processes(context, host, service).await {
                    Ok(processes) => processes.report(false, service),
                    Err(why) => Report::unknown(why),
                },
            );
        reports.extend(join_all(checks).await);
    }
    let running = hosts
        .iter()
        .zip(&reports)
        .find(|(_, report)| report.finding == Finding::Fails);
    let cause = running.map(|(host, _)| runs(host, service));
    for (host, report) in hosts.iter().zip(reports) {
        worst = worse_finding(worst, report.finding);
        let line = format!("{host}: {}", report.seen);
        if report.finding == Finding::Holds {
            lines.push(line);
        } else {
            lines.insert(0, line);
        }
    }
    let summary = if worst == Finding::Holds {
        format!(
            "no process of {service} on any of {} hosts{}",
            hosts.len(),
            context.excluded_hosts_note()
        )
    } else {
        let way_on = text_if(
            worst == Finding::Fails,
            "; stop it there, then run this again",
        );
        format!("{}{way_on}", lines.first().cloned().unwrap_or_default())
    };
    Ok(Report {
        cause,
        ..Report::new(worst, summary).with_details(lines)
    })
}

/// Fails if the service of an excluded host is running again: nobody has checked its data, but it influences the
/// others.
pub async fn find_returned_host(
    context: &Context<'_>,
    service: &Text,
    group: &str,
) -> Option<Report> {
    let mut excluded = context.all_hosts_of(group);
    excluded.retain(|host| context.is_excluded(host));
    excluded.sort();
    let checks = excluded.iter().map(async |host| {
        let result = tokio::time::timeout(
            EXCLUDED_HOST_TIMEOUT,
            find_processes(context, host, service),
        )
        .await;
        result.is_ok_and(|search| search.is_ok_and(|processes| !processes.alive.is_empty()))
    });
    let running_host = join_all(checks)
        .await
        .into_iter()
        .zip(&excluded)
        .find_map(|(runs, host)| runs.then_some(host))?;
    let report = Report::fails(format!(
        "{running_host} was excluded as dead, but its {service} is running again with data that nobody has checked: stop it \
         there, then run this again (R)"
    ));
    Some(report.with_cause(Cause::ServiceRuns {
        host: running_host.clone(),
        service: service.to_string(),
    }))
}

/// Returns the conditions that the host tests again: no process has this text in its command line. A pid file
/// alone only counts if no text is configured.
fn no_process_preconditions(context: &Context<'_>, service: &Text) -> Vec<Precondition> {
    let Ok(templates) = context.env.service(service) else {
        return Vec::new();
    };
    let rendered =
        [&templates.matches, &templates.pid_file].map(|text| context.render(text.as_ref()?).ok());
    match rendered {
        [Some(text), _] => vec![Precondition::NoProcessWith(text)],
        [None, Some(file)] => vec![Precondition::ProcessEnded(file)],
        [None, None] => Vec::new(),
    }
}

/// The running processes of a service on a host.
pub struct ServiceProcesses {
    pub alive: Vec<ProcessInfo>,
    /// An additional remark.
    pub note: String,
}

impl ServiceProcesses {
    fn report(self, should_run: bool, name: &Text) -> Report {
        let Some(first) = self.alive.first() else {
            return passes_if(!should_run, format!("no process of {name} ({})", self.note));
        };
        let more = text_if(
            self.alive.len() > 1,
            format!(" and {} more", self.alive.len() - 1),
        );
        let summary = format!("{name} is process {}{more}", first.pid);
        passes_if(should_run, summary)
            .with_details(self.alive.iter().map(describe_process).collect())
    }
}

pub fn describe_process(process: &ProcessInfo) -> String {
    let line = process.command_line();
    format!(
        "{}: {}",
        process.pid,
        line.chars().take(SHOWN_CHARS).collect::<String>()
    )
}

/// Finds the processes of a service on a host; the error says why that is impossible.
pub async fn find_processes(
    context: &Context<'_>,
    name: &HostName,
    service: &Text,
) -> Result<ServiceProcesses, String> {
    find_processes_or_lock_holder(context, name, service, None).await
}

/// Any program can take a lock, so this result must never lead to a kill.
pub(crate) async fn find_processes_or_lock_holder(
    context: &Context<'_>,
    name: &HostName,
    service: &Text,
    locks: Option<&Text>,
) -> Result<ServiceProcesses, String> {
    let templates = context.env.service(service)?;
    let host = context.env.host(name)?;
    let [pid_file, matches] = [&templates.pid_file, &templates.matches].map(|text| {
        text.as_ref()
            .map(|text| context.env.render(name, text))
            .transpose()
    });
    let (pid_file, matches) = (pid_file?, matches?);
    let all = host.processes().await?;
    let (mut alive, mut undecided) = (Vec::new(), Vec::new());
    if let Some(text) = &matches {
        let is_check =
            |process: &ProcessInfo| process.args.iter().any(|arg| arg == text::CHECK_MARK);
        for process in all
            .iter()
            .filter(|process| !process.is_zombie && !is_check(process))
        {
            match process.command_line_contains(text) {
                Some(true) => alive.push(process.clone()),
                Some(false) => {}
                // The host shows only a part of the command line.
                None => undecided.push(process),
            }
        }
    }
    let note = match (&pid_file, &matches) {
        (Some(path), _) => {
            let (from_pid_file, note) =
                find_by_pid_file(&*host, path, &all, matches.as_deref()).await?;
            if let Some(from_pid_file) = from_pid_file
                && !alive.iter().any(|process| process.pid == from_pid_file.pid)
            {
                alive.insert(0, from_pid_file);
            }
            note
        }
        (None, Some(text)) => format!("no command line contains {text}"),
        (None, None) => {
            return Err(format!(
                "the inventory has neither pid_file nor matches for {service}"
            ));
        }
    };
    if alive.is_empty() && !undecided.is_empty() {
        let main = managers_process(&context.for_host(name, host.clone()), templates).await;
        let holder = match locks {
            Some(directory) => host
                .lock_holder(&lock_file_path(directory.as_str()))
                .await
                .ok()
                .flatten(),
            None => None,
        };
        let is_known =
            |pid| holder == Some(pid) || main.is_some_and(|main| is_descendant(&all, pid, main));
        alive.extend(
            undecided
                .iter()
                .copied()
                .filter(|process| is_known(process.pid))
                .cloned(),
        );
    }
    if alive.is_empty()
        && let Some(other) = undecided.first()
    {
        return Err(format!(
            "process {} may be {service}: the host shows only the beginning of its command line, as kernels before \
             4.2 do. Find out what it is, or set the service's `pid_file` in the inventory",
            describe_process(other)
        ));
    }
    Ok(ServiceProcesses { alive, note })
}

async fn managers_process(context: &Context<'_>, templates: &ServiceTemplates) -> Option<i32> {
    let managed = templates.managed.as_ref()?;
    let (_, ran) = run_command(context, &managed.pid_command()?, &DiscardOutput)
        .await
        .ok()?;
    main_pid(managed.manager, &String::from_utf8_lossy(&ran.stdout))
}

/// Returns the ids at the beginning of a pid file, one per line. Some servers write more lines after the id.
fn parse_pid_file(bytes: &[u8]) -> Vec<i32> {
    let text = String::from_utf8_lossy(bytes);
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    lines
        .map_while(|line| line.parse().ok().filter(|pid| *pid > 0))
        .collect()
}

async fn find_by_pid_file(
    host: &dyn Host,
    path: &str,
    all: &[ProcessInfo],
    matches: Option<&str>,
) -> Result<(Option<ProcessInfo>, String), String> {
    let bytes = match host.read_file(path, PID_FILE_BYTES_MAX).await {
        Ok(bytes) => bytes,
        Err(HostError::NotFound(_)) => return Ok((None, format!("{path} does not exist"))),
        Err(error) => return Err(error.to_string()),
    };
    let pids = parse_pid_file(&bytes);
    let is_running = |pid: &&i32| {
        all.iter()
            .any(|process| process.pid == **pid && !process.is_zombie)
    };
    let Some(&pid) = pids.iter().find(is_running).or(pids.first()) else {
        return Err(format!(
            "{path} does not contain a process id in its first line"
        ));
    };
    let Some(process) = all.iter().find(|process| process.pid == pid) else {
        return Ok((None, format!("process {pid} of {path} has ended")));
    };
    if process.is_zombie {
        return Ok((
            None,
            format!("process {pid} of {path} has ended, but is still a zombie"),
        ));
    }
    if let Some(text) = matches {
        // If the command line is hidden, the pid file counts.
        if process.command_line_contains(text) != Some(false) {
            return Ok((Some(process.clone()), String::new()));
        }
        let note = format!(
            "process {pid} of {path} is another program: {}",
            describe_process(process)
        );
        return Ok((None, note));
    }
    let modified_ms = host.stat(path).await?.map_or(0, |stat| stat.modified_ms);
    if process.started_ms > modified_ms + START_TOLERANCE_MS {
        return Err(format!(
            "process {pid} was started after {path} was written, so it may be another program: {}",
            describe_process(process)
        ));
    }
    Ok((Some(process.clone()), String::new()))
}

fn runs(host: &HostName, service: &Text) -> Cause {
    Cause::ServiceRuns {
        host: host.clone(),
        service: service.to_string(),
    }
}
