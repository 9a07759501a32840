//! `doctor`: checks a cluster's health, and whether it could be restored. Changes nothing.
//!
//! All systems share [`host`], which checks hosts in parallel, and [`runbook_checks`], which takes checks from the
//! procedures. [`other_system`] needs nothing else. A system with more checks implements [`DoctorRules`].

pub mod active_session;
pub mod check_up;
pub mod excluded_hosts;
pub mod host;
pub mod metrics;
pub mod other_system;
pub mod plans;
pub mod runbook_checks;
pub mod text;

use std::{path::Path, sync::Arc, time::Duration};

use tokio::runtime::Runtime;

use actions::{Environment, Preview, Secrets, check};
use check_up::{CheckRow, CheckState, CheckUp, UsableBackup};
use driver::{
    connect,
    exit::Exit,
    locate,
    output::{print, print_json},
    runtime,
};
use runbook::{
    inventory::{Inventory, scalar_text},
    kind::Kind,
    model::{HostName, LOCAL, Runbook},
};
use session::{ActionPrediction, AttemptId, CheckPurpose, CheckRequest, EarlierOutputs, Report};

pub use host::CheckedHost;
pub use metrics::metrics_file;

/// Longest time for one check.
pub const CHECK_TIMEOUT: Duration = Duration::from_secs(20);

/// Shown for all checks on an unreachable host.
pub const NOT_CHECKED: &str = "not checked, because the host cannot be reached";

/// What a system adds to `doctor`. Each method returns `None` for a cluster of another system.
pub trait DoctorRules: Sync {
    /// Runs all checks, and adds them to these rows. Without this, the runbooks' own checks are run.
    fn check_up(&self, _: &Runtime, _: &Arc<Doctor>, _: &[CheckRow]) -> Option<CheckUp> {
        None
    }

    /// For a system without `check_up`: the row about its backups, and the newest usable one.
    fn check_backups(&self, _: &Runtime, _: &Doctor) -> Option<(CheckRow, Option<UsableBackup>)> {
        None
    }

    /// A check of each host that blocks no runbook. `doctor` reports it if it fails.
    fn side_check(&self, _: &Inventory) -> Option<Kind> {
        None
    }

    /// Checks a host that a session had excluded.
    fn returned_host(
        &self,
        _: &Runtime,
        _: &Arc<Doctor>,
        _: &HostName,
    ) -> Option<ReturnedHostProblems> {
        None
    }
}

/// The cluster to check, and how to reach it.
pub struct Doctor {
    pub env: Environment,
    /// The cluster as the user named it: its name, or the path of its inventory.
    pub cluster_arg: String,
    /// The shipped runbooks for its groups.
    pub shipped: Vec<Runbook>,
    /// Their sessions before the first step, to render checks.
    pub unbegun: Vec<session::State>,
    /// See [`DoctorRules::side_check`].
    side_checks: Vec<Kind>,
}

impl Doctor {
    fn connect(
        inventory: Inventory,
        request: &str,
        shipped: Vec<Runbook>,
        systems: &[&dyn DoctorRules],
    ) -> anyhow::Result<Arc<Self>> {
        let hosts = connect::to_hosts(&inventory)?;
        Ok(Arc::new(Self {
            unbegun: plans::unbegun_sessions(&shipped, &inventory),
            side_checks: systems
                .iter()
                .filter_map(|system| system.side_check(&inventory))
                .collect(),
            env: Environment::with_hosts(Arc::new(inventory), Secrets::default(), hosts),
            cluster_arg: request.to_owned(),
            shipped,
        }))
    }

    pub fn inventory(&self) -> &Inventory {
        &self.env.inventory
    }

    pub fn cluster_var(&self, name: &str) -> Option<String> {
        self.inventory().cluster_var(name).as_ref().map(scalar_text)
    }

    /// Runs one check, as a session does.
    pub async fn check(&self, host: HostName, kind: Kind, within: Duration) -> Report {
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

    /// Predicts one action, as a dry run does.
    pub async fn predict(&self, host: &HostName, kind: &Kind) -> ActionPrediction {
        let earlier = EarlierOutputs::new();
        let preview = Preview::new(&self.env);
        preview
            .predict_within(host, kind, &earlier, &Arc::default(), CHECK_TIMEOUT)
            .await
    }

    /// Runs one check on this machine.
    pub async fn check_here(&self, kind: Kind) -> Report {
        self.check(LOCAL.into(), kind, CHECK_TIMEOUT).await
    }
}

/// Runs all checks and prints the results. Also writes them to `metrics`, if given.
pub fn doctor(
    cluster: &str,
    json: bool,
    metrics: Option<&Path>,
    systems: &[&dyn DoctorRules],
) -> anyhow::Result<Exit> {
    let (file, inventory) = locate::inventory(cluster)?;
    crate::practice_clusters::scripted::RunningSystem::enter_for(&file, &inventory)?;
    let shipped = runbook_checks::shipped(&inventory)?;
    let mut values = runbook_checks::unreadable_values(&shipped, &file, &inventory);
    values.extend(runbook_checks::broken_team_steps(
        &shipped, &file, &inventory,
    ));
    let doctor = Doctor::connect(inventory, cluster, shipped, systems)?;
    let runtime = runtime()?;
    let own = systems
        .iter()
        .find_map(|system| system.check_up(&runtime, &doctor, &values));
    let check_up = own.unwrap_or_else(|| {
        let backups = systems
            .iter()
            .find_map(|system| system.check_backups(&runtime, &doctor));
        let (row, backup) = backups.unzip();
        values.extend(row);
        CheckUp {
            backup: backup.flatten(),
            ..runtime.block_on(other_system::check_up(&doctor, &file, values))
        }
    });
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
fn check_returned_host(
    state: &session::State,
    host: &HostName,
    systems: &[&dyn DoctorRules],
) -> anyhow::Result<ReturnedHostProblems> {
    let inventory = state.inventory();
    let shipped = runbook_checks::shipped(inventory)?;

    let doctor = Doctor::connect(inventory.clone(), &inventory.cluster, shipped, systems)?;
    let runtime = runtime()?;
    let own = systems
        .iter()
        .find_map(|system| system.returned_host(&runtime, &doctor, host));
    let problems = own.unwrap_or_else(|| ReturnedHostProblems {
        leftovers: runtime.block_on(other_system::unrepaired(&doctor, state, host)),
        log: Vec::new(),
    });
    runtime.block_on(doctor.env.hosts.close());
    Ok(problems)
}

/// Refuses a host that has not been repaired. Returns why its log is not known to be good yet.
pub fn check_repaired(
    state: &session::State,
    host: &HostName,
    systems: &[&dyn DoctorRules],
) -> Result<Vec<String>, String> {
    let check = check_returned_host(state, host, systems)
        .map_err(|error| format!("cannot check {host}: {error:#}"))?;
    if check.leftovers.is_empty() {
        return Ok(check.log);
    }
    let todo = check.leftovers.join("; ");
    let cluster = &state.session.opened.inventory_name;
    Err(format!(
        "{host} is not repaired yet. {todo}. `firstlight doctor {cluster}` shows how to fix it; then confirm it again. If the host never \
         returns: `firstlight settle {host} --gone --because HOW`"
    ))
}
