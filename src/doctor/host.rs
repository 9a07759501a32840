//! Checks the hosts of any system in parallel: with the checks of runbooks, and for their connection, clock and programs.

use std::{collections::BTreeMap, sync::Arc};

use jiff::Timestamp;

use super::{
    CHECK_TIMEOUT, Doctor,
    check_up::{CheckKind, CheckRow},
    runbook_checks,
};
use crate::discover::{
    connect::command_stdout,
    machine_facts::{CLOCK_SECS_MAX, MachineFacts, describe_clock_offset},
};
use actions::kinds::Service;
use hosts::Host;
use runbook::{
    inventory::{Reach, SshReach},
    kind::{Kind, Spec},
    model::HostName,
};

/// Programs that every host needs.
const PROGRAMS: &str = "stat find head tail sha256sum timeout mv mkdir chown chmod sync df id";
/// Programs that a host behind ssh needs as well. `setsid` is in util-linux, not in coreutils.
const PROGRAMS_SSH: &str = "setsid cat cut date grep ls mktemp readlink rm rmdir sleep tee tr wc";

/// Runs `check` on all hosts at the same time. Returns their rows in the order of `names`, each with its host, and the
/// other result of each host.
pub async fn check_each<T, F>(
    doctor: &Arc<Doctor>,
    names: &[HostName],
    check: impl Fn(CheckedHost) -> F,
) -> (Vec<CheckRow>, BTreeMap<HostName, T>)
where
    T: Send + 'static,
    F: Future<Output = (Vec<CheckRow>, T)> + Send + 'static,
{
    let mut tasks = Vec::new();
    for name in names {
        tasks.push(tokio::spawn(check(CheckedHost {
            doctor: doctor.clone(),
            name: name.clone(),
        })));
    }
    let (mut all, mut results) = (Vec::new(), BTreeMap::new());
    for (name, task) in names.iter().zip(tasks) {
        match task.await {
            Ok((rows, result)) => {
                all.extend(rows.into_iter().map(|row| row.on_host(&name.0)));
                results.insert(name.clone(), result);
            }
            // The task panicked.
            Err(_) => all.push(
                CheckKind::Reach
                    .unknown("it was not checked")
                    .on_host(&name.0),
            ),
        }
    }
    (all, results)
}

/// A host of the cluster.
pub struct CheckedHost {
    pub doctor: Arc<Doctor>,
    pub name: HostName,
}

impl CheckedHost {
    /// Returns a variable of the host or of the cluster.
    pub fn var(&self, name: &str) -> Option<String> {
        self.doctor.inventory().host_text(&self.name, name)
    }

    /// Returns a variable, or says that it is missing.
    pub fn needed_var(&self, name: &str) -> Result<String, String> {
        self.var(name)
            .ok_or_else(|| format!("the inventory has no {name}"))
    }

    pub fn ssh(&self) -> Option<&SshReach> {
        match &self.doctor.inventory().host(&self.name)?.2.reach {
            Reach::Ssh(ssh) => Some(ssh),
            Reach::Local => None,
        }
    }

    /// Runs a check as a session does, and returns its row.
    pub async fn check(&self, check: CheckKind, kind: Kind) -> CheckRow {
        let report = self
            .doctor
            .check(self.name.clone(), kind, CHECK_TIMEOUT)
            .await;
        check.row(report.finding.into(), report.seen)
    }

    /// Runs the gate of this type from a step of the runbook, and returns its row.
    pub async fn check_gate<S: Spec + Clone>(&self, check: CheckKind, step_id: &str) -> CheckRow {
        match runbook_checks::gate::<S>(&self.doctor, &self.name, step_id) {
            Ok(gate) => self.check(check, gate.into()).await,
            Err(why) => check.unknown(why),
        }
    }

    pub async fn service(&self, service: &str) -> CheckRow {
        let running = Service::Running(service.into());
        self.check(CheckKind::Service, running.into()).await
    }

    /// Returns the connection and the user that runs commands. With `sudo`, a failure of sudo has its own row.
    pub async fn connect(&self, sudo: Option<&str>) -> Result<(Arc<dyn Host>, String), CheckRow> {
        let Some(host) = self.doctor.env.hosts.get(&self.name) else {
            return Err(CheckKind::Reach.unknown("the inventory does not say how to reach it"));
        };
        let why = match host.identity().await {
            Ok(identity) => return Ok((host, identity.user)),
            Err(error) => error.to_string(),
        };
        Err(match sudo {
            Some(sudo) if why.contains("sudo") => CheckKind::User.bad(why).with_advice(format!(
                "repair sudo, or log in as {sudo} and remove `sudo` from the inventory"
            )),
            _ => CheckKind::Reach
                .bad(format!("NOT reached: {why}"))
                .with_advice(
                    "make `ssh` to it work from this machine, with the name in the inventory",
                ),
        })
    }

    pub async fn tools(&self, host: &dyn Host) -> CheckRow {
        let mesos_log = self.var("mesos_log").filter(|program| program != "none");
        let script = "for name in \"$@\"; do [ ! -d \"$name\" ] && command -v \"$name\" > /dev/null || printf '%s ' \"$name\"; done";
        let mut argv = vec!["sh", "-c", script, "sh"];
        argv.extend(PROGRAMS.split(' ').chain(mesos_log.as_deref()));
        if self.ssh().is_some() {
            argv.extend(PROGRAMS_SSH.split(' '));
        }
        match command_stdout(host, &argv).await.as_deref().map(str::trim) {
            Ok("") => CheckKind::Tools.good("all are installed"),
            Ok(missing) => CheckKind::Tools
                .bad(format!("missing: {missing}"))
                .with_advice(
                    "install them. Without mesos-log, write `mesos_log: none` into the inventory",
                ),
            Err(why) => CheckKind::Tools.unknown(why),
        }
    }
}

pub async fn compare_clock(host: &dyn Host) -> CheckRow {
    let before = Timestamp::now().as_millisecond();
    let output = command_stdout(host, &["date", "+clock%t%s"]).await;
    let after = Timestamp::now().as_millisecond();
    match output.map(|output| MachineFacts::parse(&output).clock_ahead_secs(before, after)) {
        Ok(Some(ahead)) if ahead.abs() <= CLOCK_SECS_MAX => {
            CheckKind::Clock.good("same time as this machine")
        }
        Ok(Some(ahead)) => CheckKind::Clock
            .bad(describe_clock_offset(ahead))
            .with_advice(
                "correct the wrong clock: ages of backups and the order of log lines depend on it",
            ),
        Ok(None) => CheckKind::Clock.unknown("`date` prints no time"),
        Err(why) => CheckKind::Clock.unknown(why),
    }
}
