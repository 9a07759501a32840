//! `doctor`: checks a cluster's health, and whether it could be restored. Changes nothing.
//!
//! All systems share [`host`], which checks hosts in parallel, and [`runbook_checks`], which takes checks from the
//! procedures. [`other_system`] needs nothing else. For Aurora, every check that a restore makes comes from its runbook,
//! too. [`scheduler_host`], [`scheduler`] and [`cluster`] add those that no step makes, such as clocks and permissions.

mod active_session;
mod blocked_starts;
mod cluster;
mod excluded_hosts;
mod host;
mod login;
mod metrics;
mod other_system;
mod readiness;
mod runbook_checks;
mod scheduler;
mod scheduler_host;
mod scheduler_log;
mod stale_replicas;
mod text;

use std::{collections::BTreeMap, path::Path, sync::Arc, time::Duration};

pub use metrics::metrics_file;
pub use readiness::restores_of;

use super::{
    connect, locate,
    output::{print, print_json},
    runtime,
};
use crate::discovery::{CheckKind, CheckRow, CheckState, CheckUp, GROUP};
use crate::exit::Exit;
use actions::{Environment, Secrets, StartBlock, check, client::ClientOptions, client_options};
use aurora::vars::Vars;
use host::CheckedHost;
use hosts::Hosts;
use logs::replog::verdict::{ReplicaEvidence, STALE_ADVICE};
use runbook::{
    inventory::{HelperSource, Inventory, scalar_text},
    kind::Kind,
    model::{HostName, LOCAL, Runbook},
};
use session::{AttemptId, CheckPurpose, CheckRequest, EarlierOutputs, Report};

/// Longest time for one check.
const CHECK_TIMEOUT: Duration = Duration::from_secs(20);

/// The command for a restore. In advice, `NAME` is replaced with the cluster.
const START: &str = "firstlight start --cluster NAME";
/// The advice for a cluster without a leader, unless a session is at work on it.
const LEADERLESS: &str = "without a leader nothing is scheduled: `firstlight log scan` shows why leaders end, and \
                          `firstlight start --cluster NAME` recovers a lost replicated log";
/// The advice if ZooKeeper does not name the leader. A leader announces itself after it has registered with Mesos.
const NOT_ADVERTISED: &str = "clients find the leader through ZooKeeper. Check again in a minute; if nothing has changed, \
                              see why with `firstlight log scan`";
/// Shown for all checks on an unreachable host.
const NOT_CHECKED: &str = "not checked, because the host cannot be reached";

/// The cluster to check, and how to reach it.
struct Doctor {
    env: Environment,
    options: ClientOptions,
    /// The cluster as the user named it: its name, or the path of its inventory.
    cluster_arg: String,
    /// The shipped runbooks for its groups.
    shipped: Vec<Runbook>,
}

impl Doctor {
    fn connect(
        inventory: Inventory,
        options: ClientOptions,
        request: &str,
        shipped: Vec<Runbook>,
    ) -> anyhow::Result<Arc<Self>> {
        let hosts = connect::to_hosts(&inventory)?;
        Ok(Arc::new(Self {
            env: Environment::with_hosts(Arc::new(inventory), Secrets::default(), hosts),
            options,
            cluster_arg: request.to_owned(),
            shipped,
        }))
    }

    fn inventory(&self) -> &Inventory {
        &self.env.inventory
    }

    fn cluster_var(&self, name: &str) -> Option<String> {
        self.inventory().cluster_var(name).as_ref().map(scalar_text)
    }

    /// Runs one check, as a session does.
    async fn check(&self, host: HostName, kind: Kind, within: Duration) -> Report {
        let request = CheckRequest {
            purpose: CheckPurpose::Happened {
                attempt: AttemptId(0),
            },
            host,
            kind,
            earlier_outputs: EarlierOutputs::new(),
            delay_ms: 0,
            timeout_ms: within.as_millis() as u64,
        };
        check(&self.env, &request).await
    }

    /// Runs one check on this machine.
    async fn check_here(&self, kind: Kind) -> Report {
        self.check(LOCAL.into(), kind, CHECK_TIMEOUT).await
    }
}

/// Runs all checks and prints the results. Also writes them to `metrics`, if given.
pub fn doctor(cluster: &str, json: bool, metrics: Option<&Path>) -> anyhow::Result<Exit> {
    let (file, inventory) = locate::inventory(cluster)?;
    let shipped = runbook_checks::shipped(&inventory)?;
    let values = runbook_checks::unreadable_values(&shipped, &file, &inventory);
    let options = match client_options(&inventory.api, &Hosts::new(&inventory, None)) {
        // Wrong credentials have their own row. Everything else is checked without them.
        Err(_) if !values.is_empty() => ClientOptions::default(),
        options => options?,
    };
    let options = ClientOptions {
        read_timeout: CHECK_TIMEOUT / 4,
        total_timeout: CHECK_TIMEOUT / 2,
        ..options
    };
    let doctor = Doctor::connect(inventory, options, cluster, shipped)?;
    let runtime = runtime()?;
    let check_up = if is_aurora(doctor.inventory()) {
        runtime.block_on(check_aurora(&doctor, values))
    } else {
        runtime.block_on(other_system::check_up(&doctor, &file, values))
    };
    runtime.block_on(doctor.env.hosts.close());
    if let Some(file) = metrics {
        metrics::write(file, &check_up)?;
    }
    if json {
        print_json(&check_up)?;
    } else {
        print(&text::text(&check_up))?;
    }
    Ok(match check_up.state {
        CheckState::Well => Exit::Done,
        CheckState::Unknown => Exit::Unknown,
        CheckState::NotWell => Exit::Unhealthy,
    })
}

/// Problems of a host that was away.
#[derive(Default)]
pub struct ReturnedHostProblems {
    /// Things that a session left and that have to be repaired: a blocked start, isolating flags, an old log.
    pub leftovers: Vec<String>,
    /// Why its log is not known to be good yet: it could not be read, or it still copies from the others.
    pub log: Vec<String>,
}

/// Checks a host that was away. An unreachable host is not repaired.
pub fn check_returned_host(
    state: &session::State,
    host: &HostName,
) -> anyhow::Result<ReturnedHostProblems> {
    let inventory = state.inventory();
    let shipped = runbook_checks::shipped(inventory)?;
    let options = ClientOptions::default();
    let doctor = Doctor::connect(inventory.clone(), options, &inventory.cluster, shipped)?;
    let runtime = runtime()?;
    let problems = if is_aurora(inventory) {
        scheduler_problems(&runtime.block_on(check_aurora(&doctor, Vec::new())), host)
    } else {
        ReturnedHostProblems {
            leftovers: runtime.block_on(other_system::unrepaired(&doctor, state, host)),
            log: Vec::new(),
        }
    };
    runtime.block_on(doctor.env.hosts.close());
    Ok(problems)
}

fn is_aurora(inventory: &Inventory) -> bool {
    inventory.groups.contains_key(&GROUP.into())
}

fn scheduler_problems(check_up: &CheckUp, host: &HostName) -> ReturnedHostProblems {
    let mut problems = ReturnedHostProblems::default();
    for row in check_up.rows.iter().filter(|row| row.is_on_host(&host.0)) {
        let words = format!("{}: {}", row.check.label(), row.seen);
        match row.check {
            CheckKind::Log if row.mend.as_deref() == Some(STALE_ADVICE) => {
                problems.leftovers.push(format!("{words}. {STALE_ADVICE}"));
            }
            CheckKind::Log
                if row.state == CheckState::Unknown
                    || row.mend.as_deref() == Some(stale_replicas::COPIES_ADVICE) =>
            {
                problems.log.push(words);
            }
            _ if row.state != CheckState::NotWell => {}
            CheckKind::Log | CheckKind::Reach | CheckKind::Service | CheckKind::Flags => {
                problems.leftovers.push(words);
            }
            _ => {}
        }
    }
    problems
}

/// The findings on a scheduler's host that are compared with those of the others.
struct SchedulerFacts {
    replica: Option<ReplicaEvidence>,
    /// The scheduler's `/vars`, if it answers.
    vars: Option<Vars>,
    /// The file that blocks the scheduler's start, or why it is unknown.
    start_block: Result<Option<StartBlock>, String>,
}

type Schedulers = BTreeMap<HostName, SchedulerFacts>;

/// Runs all checks of an Aurora cluster, and adds their rows to `rows`.
async fn check_aurora(doctor: &Arc<Doctor>, mut rows: Vec<CheckRow>) -> CheckUp {
    let inventory = doctor.inventory();
    let names = inventory.hosts_of(&GROUP.into());
    let (of_hosts, schedulers) = host::check_each(doctor, &names, check_scheduler).await;
    let (of_sessions, has_begun) = active_session::rows(doctor).await;
    rows.extend(of_sessions);
    let readiness = cluster::check(doctor, &names, &schedulers, &mut rows).await;
    rows.extend(missing_helper(&inventory.ssh.helper));
    rows.extend(of_hosts);
    login::drop_untested(&mut rows);
    stale_replicas::compare(doctor, &names, &schedulers, &mut rows);
    if has_begun {
        active_session::explain(&mut rows);
    }
    blocked_starts::explain(&mut rows, &schedulers);
    rows.extend(excluded_hosts::rows(inventory, &rows));
    let start = format!("firstlight start --cluster {}", doctor.cluster_arg);
    for advice in rows.iter_mut().filter_map(|row| row.mend.as_mut()) {
        *advice = advice.replace(START, &start);
    }
    CheckUp {
        readiness: Some(readiness),
        ..CheckUp::new(&inventory.cluster, rows)
    }
}

async fn check_scheduler(target: CheckedHost) -> (Vec<CheckRow>, SchedulerFacts) {
    let ((mut rows, replica), (of_scheduler, vars), block) = tokio::join!(
        scheduler_host::rows(&target),
        scheduler::rows(&target),
        blocked_starts::read(&target)
    );
    rows.extend(of_scheduler);
    if rows
        .iter()
        .any(|row| row.check == CheckKind::Reach && row.state == CheckState::Well)
    {
        let (of_inventory, login) = tokio::join!(
            scheduler::compare_with_inventory(&target),
            login::row(&target)
        );
        rows.extend(of_inventory);
        rows.push(login);
    }
    let scheduler = SchedulerFacts {
        replica,
        vars,
        start_block: block,
    };
    (rows, scheduler)
}

/// Reports a helper binary in the inventory that does not exist.
fn missing_helper(helper: &HelperSource) -> Option<CheckRow> {
    let HelperSource::At(path) = helper else {
        return None;
    };
    let why = match std::fs::metadata(path) {
        Ok(metadata) if metadata.is_file() => return None,
        Ok(_) => "it is not a file".to_owned(),
        Err(error) => error.to_string(),
    };
    let summary = format!("ssh.helper names {path}, which cannot be used: {why}");
    let advice = "build it with `cargo static` and write its path, or write `helper: never` to read everything over ssh";
    Some(CheckKind::Tools.bad(summary).with_advice(advice))
}
