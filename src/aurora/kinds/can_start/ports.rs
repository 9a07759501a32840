//! The two ports of a scheduler: for HTTP, and for its replica of the log.

use std::net::IpAddr;

use super::{Findings, Scheduler};
use crate::flags::{next_start::NextStart, running::PORT_FLAG};
use actions::{
    kinds::{process::find_processes, service::signs::is_descendant},
    listeners::{Listener, on_ports},
};
use aurora::vars::SchedulerLifecycle;
use hosts::ProcessInfo;

const ADDRESS_FLAG: &str = "ip";
const REPLICA_PORT: &str = "LIBPROCESS_PORT";
const LOOKS_MAX: usize = 3;

/// A port that the next start opens.
struct Needed {
    /// The flag or the variable that sets it.
    setting: &'static str,
    port: u16,
    /// `None` for all addresses.
    address: Option<IpAddr>,
    /// False if the port may be that inside a container.
    is_on_host: bool,
}

pub(super) async fn check(
    scheduler: &Scheduler<'_>,
    next: Option<&NextStart>,
    findings: &mut Findings,
) {
    let needed = unproven_ports(scheduler, next).await;
    if needed.is_empty() {
        return;
    }
    let Some(taken) = until_owners_are_known(|| taken_ports(scheduler, &needed)).await else {
        findings.untested.push("ports");
        return;
    };
    for (port, owner) in taken {
        let subject = format!("its port {} ({})", port.port, port.setting);
        match owner {
            Owner::Scheduler => {}
            Owner::Other(program) if port.is_on_host => findings.faults.push(format!(
                "{program} has {subject}. Stop that program, or change the port"
            )),
            Owner::Other(program) => findings
                .warnings
                .push(format!("{program} has {subject} on the host")),
            Owner::Unknown => findings.warnings.push(format!(
                "{subject} is in use, and it is unknown by which program"
            )),
        }
    }
}

/// A scheduler that keeps restarting can end between the look at its port and that at the processes.
async fn until_owners_are_known<P, F>(mut look: impl FnMut() -> F) -> Option<Vec<(P, Owner)>>
where
    F: Future<Output = Option<Vec<(P, Owner)>>>,
{
    for _ in 1..LOOKS_MAX {
        let taken = look().await?;
        if !taken.iter().any(|(_, owner)| *owner == Owner::Unknown) {
            return Some(taken);
        }
    }
    look().await
}

async fn taken_ports<'a>(
    scheduler: &Scheduler<'_>,
    needed: &'a [Needed],
) -> Option<Vec<(&'a Needed, Owner)>> {
    let listeners = listeners(scheduler, needed).await?;
    let mut taken = Vec::new();
    for port in needed {
        if let Some(listener) = listeners.iter().find(|one| port.conflicts_with(one)) {
            taken.push((port, foreign_owner(scheduler, listener).await));
        }
    }
    Some(taken)
}

/// Leaves out the ports that the running scheduler has opened. They are free once it stops.
async fn unproven_ports(scheduler: &Scheduler<'_>, next: Option<&NextStart>) -> Vec<Needed> {
    let Some(next) = next else {
        return Vec::new();
    };
    let vars = scheduler.vars.as_ref();
    let mut needed = Vec::new();
    let running = vars.and_then(aurora::vars::Vars::flags).unwrap_or_default();
    if let Some(port) = next.flags.get(PORT_FLAG)
        && running.get(PORT_FLAG) != Some(port)
    {
        let at = scheduler.var("http_at").unwrap_or_default();
        let is_on_host = at.rsplit(':').next() == Some(port);
        needed.extend(Needed::new(
            "-http_port",
            port,
            next.flags.get(ADDRESS_FLAG),
            is_on_host,
        ));
    }
    let has_replica = vars.is_some_and(|vars| {
        vars.lifecycle()
            .is_ok_and(|state| state == SchedulerLifecycle::StoragePrepared || state.is_leading())
    });
    let opened = match vars {
        Some(vars) if has_replica => vars.environment(REPLICA_PORT),
        _ => None,
    };
    let port = match next.variable_in_file(REPLICA_PORT) {
        None if opened.is_none() => {
            let mut variables = next.variables_of_service(scheduler.context).await;
            variables.remove(REPLICA_PORT)
        }
        in_file => in_file,
    };
    if let Some(port) = port.filter(|port| Some(port) != opened.as_ref()) {
        let address = next.variable_in_file("LIBPROCESS_IP");
        needed.extend(Needed::new(REPLICA_PORT, &port, address.as_deref(), true));
    }
    needed
}

impl Needed {
    /// Port 0 stands for any free port.
    fn new(
        setting: &'static str,
        port: &str,
        address: Option<&str>,
        is_on_host: bool,
    ) -> Option<Self> {
        Some(Self {
            setting,
            port: port.parse().ok().filter(|port| *port != 0)?,
            address: address.and_then(|address| address.parse().ok()),
            is_on_host,
        })
    }

    fn conflicts_with(&self, listener: &Listener) -> bool {
        listener.takes(self.port, self.address)
    }
}

async fn listeners(scheduler: &Scheduler<'_>, needed: &[Needed]) -> Option<Vec<Listener>> {
    let pids: Vec<_> = scheduler
        .processes
        .as_ref()?
        .iter()
        .map(|process| process.pid)
        .collect();
    let ports: Vec<_> = needed.iter().map(|needed| needed.port).collect();
    on_ports(scheduler.context, &pids, &ports).await
}

#[derive(Debug, PartialEq)]
enum Owner {
    Scheduler,
    /// The name of its program, with the process id.
    Other(String),
    Unknown,
}

async fn foreign_owner(scheduler: &Scheduler<'_>, listener: &Listener) -> Owner {
    let context = scheduler.context;
    // Its service manager may have started the scheduler again in the meantime.
    let (own, all) = tokio::join!(
        find_processes(context, context.host_name, &scheduler.check.service),
        context.host.processes()
    );
    let (Ok(own), Ok(all)) = (own, all) else {
        return Owner::Unknown;
    };
    let Some(pid) = listener.pid else {
        return if scheduler.vars.is_some() {
            Owner::Scheduler
        } else {
            Owner::Unknown
        };
    };
    let is_own = |process: &ProcessInfo| {
        // With a wrong `pid_file` in the inventory, only its log shows that it is the scheduler.
        let log = scheduler
            .var("log_dir")
            .map(|path| format!("-native_log_file_path={path}"));
        own.alive
            .iter()
            .any(|own| is_descendant(&all, pid, own.pid))
            || log.is_ok_and(|flag| process.args.contains(&flag))
    };
    match all
        .iter()
        .find(|process| process.pid == pid && !process.is_zombie)
    {
        Some(process) if is_own(process) => Owner::Scheduler,
        // Its arguments may have secrets.
        Some(process) => {
            let program = process
                .args
                .first()
                .and_then(|path| path.split(' ').next()?.rsplit('/').next());
            Owner::Other(format!(
                "{} (process {pid})",
                program.unwrap_or("a program")
            ))
        }
        None => Owner::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_unknown_owner_counts_only_if_it_stays() {
        for (unknown_looks, expected) in [(2, Owner::Scheduler), (3, Owner::Unknown)] {
            let mut looks = 0;
            let look = || {
                looks += 1;
                let owner = if looks > unknown_looks {
                    Owner::Scheduler
                } else {
                    Owner::Unknown
                };
                std::future::ready(Some(vec![(8081, owner)]))
            };
            let taken = until_owners_are_known(look).await;
            assert_eq!(taken, Some(vec![(8081, expected)]));
        }
    }

    #[test]
    fn only_a_listener_on_an_overlapping_address_takes_the_port() {
        let needed = |address| Needed::new("", "8083", address, true).unwrap();
        for (line, address, conflicts) in [
            ("1F93 0B00007F 12", Some("127.0.0.11"), true),
            ("1F93 0C00007F 12", Some("127.0.0.11"), false),
            ("1F93 0C00007F", None, true),
            ("1F93 00000000 12", Some("10.0.0.1"), true),
            (
                "1F93 00000000000000000000000000000000 12",
                Some("10.0.0.1"),
                true,
            ),
            (
                "1F93 0000000000000000FFFF00000100000A 12",
                Some("10.0.0.1"),
                true,
            ),
            ("1F94 00000000 12", None, false),
        ] {
            let listener = Listener::parse(line).unwrap();
            assert_eq!(
                needed(address).conflicts_with(&listener),
                conflicts,
                "{line}"
            );
        }
    }
}
