//! Compares the signs of a running service: its processes, its status command, its port and its open files.
//!
//! After a stop, the same signs must show that the service has ended. If the inventory describes one of them
//! wrongly, the signs contradict each other, and that is found before anything is stopped. A stopped service
//! shows no signs, which is no contradiction.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::sleep;

use super::{current_state, managers::ServiceState};
use crate::{
    kinds::{
        Port, Process, Service,
        process::{describe_process, find_processes_or_lock_holder},
    },
    prelude::*,
    restarts::retry_on_restart,
    slow_host::slow_start_warning,
};
use hosts::{PortState, ProcessInfo};
use runbook::kind::LaterCheck;

/// Time until a second reading: a service that is just starting or ending shows only some signs.
pub const REREAD_DELAY: Duration = Duration::from_secs(1);
/// Longest time for one connection.
const CONNECT_MAX: Duration = Duration::from_secs(5);

/// The signs of a service.
#[derive(Debug)]
struct ServiceSigns {
    service: String,
    /// Its processes according to the inventory, or why they are unknown.
    processes: Result<Vec<i32>, String>,
    /// How they were searched for.
    search_note: String,
    status: Option<ServiceState>,
    /// Its addresses that accept connections.
    open_ports: Vec<String>,
    /// Directories with the id of the process that locks them, and whether that process belongs to the service.
    locked: Vec<(String, i32, bool)>,
    /// Matching processes that are unrelated to the one that locks the directory.
    unrelated: Vec<String>,
}

/// Adds what to do about a wrong value to a reason.
pub fn with_advice(context: &Context<'_>, why: &str) -> String {
    let full_stop = text_if(!why.ends_with('?'), ".");
    // Outside a session there is nothing to resume.
    let resume = text_if(
        context.env.evidence.is_some(),
        ", then continue with `firstlight resume last --inventory FILE`",
    );
    format!("{why}{full_stop} Correct the inventory{resume}")
}

/// Returns what contradicts the inventory, for each step that stops a service.
pub async fn find_contradictions(
    context: &Context<'_>,
    checks: &[LaterCheck],
) -> Vec<(String, Finding, String)> {
    let mut titles: Vec<&str> = checks.iter().map(|check| check.step.as_str()).collect();
    titles.dedup();
    let comparisons = titles.into_iter().map(|title| async move {
        let kinds: Vec<&Kind> = checks
            .iter()
            .filter(|check| check.step == title)
            .map(|check| &check.kind)
            .collect();
        let (finding, why) = step_contradiction(context, &kinds).await?;
        Some((title.to_owned(), finding, why))
    });
    join_all(comparisons).await.into_iter().flatten().collect()
}

async fn step_contradiction(context: &Context<'_>, kinds: &[&Kind]) -> Option<(Finding, String)> {
    let mut services = kinds
        .iter()
        .filter_map(|kind| match (kind.get(), kind.get()) {
            (Some(Process::Absent(name)), _) | (_, Some(Service::Stopped(name))) => Some(name),
            _ => None,
        });
    let service = services.next()?;
    // With two services, it is unknown which one owns the port.
    if services.any(|other| other != service) {
        return None;
    }
    find_contradiction(&read_signs(context, service, kinds).await)?;
    sleep(REREAD_DELAY.min(context.time_left())).await;
    let again = retry_on_restart(context, service, || read_signs(context, service, kinds)).await;
    let (finding, why) = match again {
        Ok(signs) => find_contradiction(&signs)?,
        Err(why) => return Some((Finding::Unknown, why)),
    };
    // The process may have restarted between two commands.
    if let Some(late) = slow_start_warning(&*context.host).await {
        return Some((Finding::Unknown, late));
    }
    Some((finding, with_advice(context, &why)))
}

/// Reads all signs at the same time, because the service may restart while a port does not answer.
async fn read_signs(context: &Context<'_>, service: &Text, kinds: &[&Kind]) -> ServiceSigns {
    let (signs, status, open) = tokio::join!(
        read_processes_and_locks(context, service, kinds),
        read_status_if_checked(context, service, kinds),
        find_open_ports(context, kinds),
    );
    ServiceSigns {
        status,
        open_ports: open,
        ..signs
    }
}

async fn read_processes_and_locks(
    context: &Context<'_>,
    service: &Text,
    kinds: &[&Kind],
) -> ServiceSigns {
    let directory = kinds.iter().find_map(|kind| match kind.role() {
        Some(Role::ExpectsUnlocked(path)) => Some(path),
        _ => None,
    });
    let (search, all) = tokio::join!(
        find_processes_or_lock_holder(context, context.host_name, service, directory),
        context.host.processes()
    );
    let all = all.unwrap_or_default();
    let (processes, alive, search_note) = match search {
        Ok(running) => (
            Ok(running.alive.iter().map(|process| process.pid).collect()),
            running.alive,
            running.note,
        ),
        Err(why) => (Err(why), Vec::new(), String::new()),
    };
    let (mut locked, mut unrelated) = (Vec::new(), Vec::new());
    for kind in kinds {
        if let Some(Role::ExpectsUnlocked(path)) = kind.role()
            && let Ok(Some(pid)) = context
                .host
                .lock_holder(&lock_file_path(path.as_str()))
                .await
        {
            let (related, others): (Vec<&ProcessInfo>, Vec<&ProcessInfo>) = alive
                .iter()
                .partition(|process| are_related(&all, process.pid, pid));
            locked.push((path.0.clone(), pid, !related.is_empty()));
            if !related.is_empty() {
                unrelated.extend(others.into_iter().map(describe_process));
            }
        }
    }
    ServiceSigns {
        service: service.0.clone(),
        processes,
        search_note,
        status: None,
        open_ports: Vec::new(),
        locked,
        unrelated,
    }
}

async fn read_status_if_checked(
    context: &Context<'_>,
    service: &Text,
    kinds: &[&Kind],
) -> Option<ServiceState> {
    let asks_status = kinds
        .iter()
        .any(|kind| matches!(kind.get(), Some(Service::Stopped(_))));
    let templates = context.env.service(service).ok().filter(|_| asks_status)?;
    Some(current_state(context, templates).await)
}

async fn find_open_ports(context: &Context<'_>, kinds: &[&Kind]) -> Vec<String> {
    let mut open = Vec::new();
    for kind in kinds {
        if let Some(Port::Closed(at)) = kind.get() {
            let at = at.as_str().trim();
            if context
                .host
                .probe_port(at, context.time_left_capped(CONNECT_MAX))
                .await
                == PortState::Open
            {
                open.push(at.to_owned());
            }
        }
    }
    open
}

pub fn is_descendant(all: &[ProcessInfo], mut pid: i32, ancestor: i32) -> bool {
    // The limit prevents an endless loop, because the list may change while it is read.
    for _ in 0..64 {
        if pid == ancestor {
            return true;
        }
        match all.iter().find(|process| process.pid == pid) {
            Some(process) if process.parent > 1 => pid = process.parent,
            _ => return false,
        }
    }
    false
}

/// Returns whether one process is a descendant of the other, or the same.
fn are_related(all: &[ProcessInfo], first: i32, second: i32) -> bool {
    is_descendant(all, first, second) || is_descendant(all, second, first)
}

fn inventory_mismatch(what: String) -> Option<(Finding, String)> {
    Some((
        Finding::Fails,
        format!("the inventory does not match what runs there: {what}"),
    ))
}

fn find_contradiction(signs: &ServiceSigns) -> Option<(Finding, String)> {
    let ServiceSigns {
        service,
        processes,
        search_note,
        status,
        open_ports: open,
        locked,
        unrelated,
    } = signs;
    let processes = match processes {
        Ok(processes) => processes,
        Err(why) => {
            return Some((
                Finding::Unknown,
                format!("it is unknown whether {service} runs: {why}"),
            ));
        }
    };
    let settings = "the service's `matches` or `pid_file`";
    let no_process = format!("the inventory finds no process of {service} ({search_note})");
    if let Some((path, pid, _)) = locked.iter().find(|(.., is_its_own)| !is_its_own) {
        let detail = if processes.is_empty() {
            no_process
        } else {
            format!("the inventory finds process {processes:?} instead")
        };
        return inventory_mismatch(format!(
            "process {pid} has {path} open, and {detail}. Is {settings} wrong?"
        ));
    }
    match (processes.first(), status) {
        (None, _) if !open.is_empty() => inventory_mismatch(format!(
            "{} accepts connections, and {}. Is {settings} wrong, or the port?",
            open.join(", "),
            no_process
        )),
        (None, Some(ServiceState::Running)) => inventory_mismatch(format!(
            "its `status` command says that {service} runs, and {no_process}. Is {settings} wrong, or `status`?"
        )),
        (Some(pid), Some(ServiceState::Stopped)) => inventory_mismatch(format!(
            "{service} runs as process {pid}, but its `status` command says that it does not run. A stop may not \
             reach it. Is `status` wrong, or was {service} started by hand?"
        )),
        (_, Some(ServiceState::Unknown(description))) => Some((
            Finding::Unknown,
            format!(
                "the `status` command of {service} does not say whether it runs ({description}): it must exit with 0 if it \
                 runs, and with 3 if it does not"
            ),
        )),
        (Some(_), _) if !unrelated.is_empty() => inventory_mismatch(format!(
            "it also takes another program for {service}, which does not end with it: {}. Is {settings} wrong?",
            unrelated.join("; ")
        )),
        _ => None,
    }
}

/// Returns the file that a process locks while it has the log open.
pub fn lock_file_path(path: &str) -> String {
    format!("{}/LOCK", path.trim_end_matches('/'))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn signs(
        processes: &[i32],
        status: ServiceState,
        open: &[&str],
        locked: &[(i32, bool)],
    ) -> ServiceSigns {
        ServiceSigns {
            service: "scheduler".to_owned(),
            processes: Ok(processes.to_vec()),
            search_note: "no command line contains \u{2013}x".to_owned(),
            status: Some(status),
            open_ports: open.iter().map(|at| (*at).to_owned()).collect(),
            locked: locked
                .iter()
                .map(|(pid, own)| ("/log".to_owned(), *pid, *own))
                .collect(),
            unrelated: Vec::new(),
        }
    }

    #[test]
    fn only_contradicting_signs_are_reported() {
        let between = || ServiceState::Changing("it is about to be started again".to_owned());
        for (signs, wanted) in [
            (
                signs(&[7], ServiceState::Running, &["s1:8081"], &[(7, true)]),
                None,
            ),
            (signs(&[], ServiceState::Stopped, &[], &[]), None),
            (signs(&[], between(), &[], &[]), None),
            // The scheduler gave up, but its process still runs with the port closed.
            (signs(&[7], ServiceState::Running, &[], &[(7, true)]), None),
            (
                signs(&[], ServiceState::Stopped, &["s1:8081"], &[]),
                Some((Finding::Fails, "no command line contains")),
            ),
            (
                signs(&[], ServiceState::Running, &[], &[]),
                Some((Finding::Fails, "`status`")),
            ),
            (
                signs(&[], ServiceState::Stopped, &[], &[(9, false)]),
                Some((Finding::Fails, "process 9 has /log open")),
            ),
            (
                signs(&[7], ServiceState::Stopped, &[], &[(7, true)]),
                Some((Finding::Fails, "process 7")),
            ),
            (
                signs(
                    &[7],
                    ServiceState::Unknown("exit code 1".to_owned()),
                    &[],
                    &[],
                ),
                Some((Finding::Unknown, "exit code 1")),
            ),
        ] {
            let found = find_contradiction(&signs);
            assert_eq!(
                found.as_ref().map(|(finding, _)| *finding),
                wanted.map(|(finding, _)| finding),
                "{signs:?}"
            );
            let said = found.map_or_default(|(_, words)| words);
            assert!(
                said.contains(wanted.map_or("", |(_, words)| words)),
                "{said}"
            );
        }
    }
}
