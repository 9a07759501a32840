//! `doctor`: checks a cluster's health, and whether it could be restored. Changes nothing.
//!
//! It uses the same checks as the restore.

mod active_session;
mod blocked_starts;
mod cluster;
mod excluded_hosts;
mod host;
mod inventory_values;
mod metrics;
mod other_system;
mod readiness;
mod running_scheduler;
mod scheduler_log;
mod stale_replicas;
mod text;

use std::{collections::BTreeMap, path::Path, sync::Arc, time::Duration};

pub use metrics::metrics_file;
pub use readiness::restores_of;
use tokio::task::JoinSet;

use super::{
    connect, locate,
    output::{print, print_json},
};
use crate::discovery::{CheckUp, Checked, Row, State};
use crate::exit::Exit;
use actions::client::ClientOptions;
use actions::{Secrets, World, client_options, look};
use aurora::vars::Vars;
use hosts::Hosts;
use logs::replog::verdict::OLD_REMEDY;
use runbook::{
    inventory::{Helper, Inventory, scalar_text},
    kind::Kind,
    model::{GroupName, HostName},
};
use session::{AttemptId, Finding, Known, Look, Purpose, Report};

/// The group of schedulers in an inventory.
const GROUP: &str = "schedulers";
/// Longest time for one check.
const LOOK_MAX: Duration = Duration::from_secs(20);

/// The command for a restore. `NAME` is replaced with the cluster.
const START: &str = "firstlight start --cluster NAME";
/// The advice for a cluster without a leader, unless a session is at work on it.
const LEADERLESS: &str = "without a leader nothing is scheduled: `firstlight log scan` shows why leaders end, and \
                          `firstlight start --cluster NAME` recovers a lost replicated log";
/// The advice if ZooKeeper does not name the leader. A leader announces itself after it has registered with Mesos.
const NOT_ADVERTISED: &str = "clients find the leader through ZooKeeper. Check again in a minute; if nothing has changed, \
                              see why with `firstlight log scan`";
/// Shown for all checks on an unreachable host.
const NOT_LOOKED_AT: &str = "not checked, because the host cannot be reached";

/// The cluster to check, and how to reach it.
#[derive(Debug, Clone)]
struct Doctor {
    world: World,
    options: ClientOptions,
    /// The cluster as the user named it: its name, or the path of its inventory.
    asked: String,
}

impl Doctor {
    /// Returns the command that restores this cluster.
    fn start(&self) -> String {
        format!("firstlight start --cluster {}", self.asked)
    }
}

/// Runs all checks and prints the results. Also writes them to `metrics`, if given.
pub fn doctor(cluster: &str, json: bool, metrics: Option<&Path>) -> anyhow::Result<Exit> {
    let (file, inventory) = locate::inventory(cluster)?;
    let values = inventory_values::rows(&file, &inventory)?;
    let options = client_options(&inventory.api, &Hosts::new(&inventory, None));
    // Wrong credentials have their own row. Everything else is checked without them.
    let options = options.or_else(|error| {
        if values.is_empty() {
            Err(error)
        } else {
            Ok(ClientOptions::default())
        }
    })?;
    let options = ClientOptions {
        read_timeout: LOOK_MAX / 4,
        total_timeout: LOOK_MAX / 2,
        ..options
    };
    let hosts = connect::hosts(&inventory)?;
    let world = World::over(Arc::new(inventory), Secrets::default(), hosts.clone());
    let runtime = crate::cli::runtime()?;
    let found = runtime.block_on(async {
        let doctor = Doctor {
            world,
            options,
            asked: cluster.to_owned(),
        };
        let found = if doctor
            .inventory()
            .groups
            .contains_key(&GroupName::from(GROUP))
        {
            all(doctor, values).await
        } else {
            other_system::check_up(&doctor, &file, values).await
        };
        hosts.close().await;
        found
    });
    if let Some(file) = metrics {
        metrics::write(file, &found)?;
    }
    if json {
        print_json(&found)?;
    } else {
        print(&text::text(&found))?;
    }
    Ok(match found.state {
        State::Well => Exit::Done,
        State::Unknown => Exit::NotKnown,
        State::NotWell => Exit::NotWell,
    })
}

/// Problems of a host that was away.
#[derive(Debug, Default)]
pub struct OnReturn {
    /// Things that a session left and that have to be repaired: a blocked start, isolating flags, an old log.
    pub left: Vec<String>,
    /// Other problems of its log. They may disappear, because an empty replica copies from the others.
    pub log: Vec<String>,
}

/// Checks a host that was away. An unreachable host is not repaired.
pub fn on_return(inventory: &Inventory, host: &HostName) -> anyhow::Result<OnReturn> {
    let (hosts, asked) = (connect::hosts(inventory)?, inventory.cluster.clone());
    let world = World::over(
        Arc::new(inventory.clone()),
        Secrets::default(),
        hosts.clone(),
    );
    let runtime = crate::cli::runtime()?;
    let found = runtime.block_on(async {
        let found = all(
            Doctor {
                world,
                options: ClientOptions::default(),
                asked,
            },
            Vec::new(),
        )
        .await;
        hosts.close().await;
        found
    });
    let mut on_return = OnReturn::default();
    let own = found.rows.iter();
    for row in own.filter(|row| row.host.as_deref() == Some(host.as_str())) {
        let is_old = row.check == Checked::Log && row.seen.ends_with(stale_replicas::BEHIND);
        if row.state != State::NotWell && !is_old {
            continue;
        }
        let words = format!("{}: {}", row.check.words(), row.seen);
        match row.check {
            Checked::Reach | Checked::Service | Checked::Flags => on_return.left.push(words),
            Checked::Log if is_old => on_return.left.push(format!("{words}. {OLD_REMEDY}")),
            Checked::Log if row.mend.as_deref() == Some(OLD_REMEDY) => on_return.left.push(words),
            Checked::Log => on_return.log.push(words),
            _ => {}
        }
    }
    Ok(on_return)
}

async fn all(doctor: Doctor, values: Vec<Row>) -> CheckUp {
    let names = doctor.inventory().hosts_of(&GroupName::from(GROUP));
    let mut looking = JoinSet::new();
    for name in names.clone() {
        let doctor = doctor.clone();
        looking.spawn(async move {
            let ((mut rows, replica), (own, vars), mark) = tokio::join!(
                host::rows(&doctor, &name),
                host::scheduler(&doctor, &name),
                blocked_starts::mark(&doctor, &name)
            );
            rows.extend(own);
            if rows
                .iter()
                .any(|row| row.check == Checked::Reach && row.state == State::Well)
            {
                rows.extend(running_scheduler::rows(&doctor, &name).await);
            }
            (name, rows, replica, vars, mark)
        });
    }
    let (mut by_host, mut vars, mut marks) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
    let mut replicas = Vec::new();
    while let Some(ended) = looking.join_next().await {
        let Ok((name, rows, replica, said, mark)) = ended else {
            continue;
        };
        replicas.extend(replica);
        vars.extend(said.map(|said| (name.clone(), said)));
        marks.insert(name.0.clone(), mark);
        by_host.insert(name, rows);
    }
    let mut rows = values;
    let (at_work, has_begun) = active_session::rows(&doctor).await;
    rows.extend(at_work);
    let (of_cluster, backup) = cluster::rows(&doctor, &names, &vars).await;
    rows.extend(of_cluster);
    rows.extend(helper(&doctor.inventory().ssh.helper));
    for name in &names {
        // A task that panicked has no rows.
        rows.extend(by_host.remove(name).unwrap_or_else(|| {
            vec![doctor.row(Checked::Reach, name, State::Unknown, "it was not checked")]
        }));
    }
    let quorum = doctor
        .inventory()
        .cluster_var("quorum")
        .and_then(|quorum| match quorum {
            serde_json::Value::String(text) => text.trim().parse().ok(),
            other => usize::try_from(other.as_u64()?).ok(),
        });
    stale_replicas::explain(&mut rows, &replicas, quorum);
    if let Some(verdict) = stale_replicas::verdict(&names, &replicas, quorum) {
        stale_replicas::differing(&mut rows, &verdict);
        rows.splice(0..0, stale_replicas::survivor(&doctor, &verdict));
    }
    if has_begun {
        active_session::explain(&mut rows);
    }
    blocked_starts::explain(&mut rows, &marks);
    rows.extend(excluded_hosts::rows(doctor.inventory(), &rows));
    for mend in rows.iter_mut().filter_map(|row| row.mend.as_mut()) {
        *mend = mend.replace(START, &doctor.start());
    }
    CheckUp {
        readiness: Some(readiness::readiness(&doctor, backup).await),
        ..CheckUp::of(&doctor.inventory().cluster, rows)
    }
}

/// Reports a helper binary in the inventory that does not exist.
fn helper(helper: &Helper) -> Option<Row> {
    let Helper::At(path) = helper else {
        return None;
    };
    let why = match std::fs::metadata(path) {
        Ok(found) if found.is_file() => return None,
        Ok(_) => "it is not a file".to_owned(),
        Err(error) => error.to_string(),
    };
    let mend = "build it with `cargo static` and write its path, or write `helper: never` to read everything over ssh";
    Some(
        row(
            Checked::Tools,
            State::NotWell,
            format!("ssh.helper names {path}, which cannot be used: {why}"),
        )
        .mending(mend),
    )
}

/// The `/vars` of each scheduler.
type VarsByHost = BTreeMap<HostName, Vars>;

impl Doctor {
    fn inventory(&self) -> &Inventory {
        &self.world.inventory
    }

    /// Returns a variable of a host or of the cluster.
    fn var(&self, host: &HostName, name: &str) -> Option<String> {
        self.inventory().host_text(host, name)
    }

    fn cluster_var(&self, name: &str) -> Option<String> {
        self.inventory().cluster_var(name).as_ref().map(scalar_text)
    }

    /// Runs one check, as a session does.
    async fn look(&self, host: &HostName, kind: Kind) -> Report {
        self.look_within(LOOK_MAX, host, kind).await
    }

    async fn look_within(&self, within: Duration, host: &HostName, kind: Kind) -> Report {
        let (purpose, host, known) = (
            Purpose::Happened {
                attempt: AttemptId(0),
            },
            host.clone(),
            Known::new(),
        );
        let timeout_ms = u64::try_from(within.as_millis()).unwrap_or(u64::MAX);
        look(
            &self.world,
            &Look {
                purpose,
                host,
                kind,
                known,
                after_ms: 0,
                timeout_ms,
            },
        )
        .await
    }

    /// Runs one check, and returns its row. `mend` says what to do if it fails.
    async fn by_look(&self, check: Checked, host: &HostName, kind: Kind, mend: &str) -> Row {
        self.by_report(check, host, &self.look(host, kind).await, mend)
    }

    fn by_report(&self, check: Checked, host: &HostName, report: &Report, mend: &str) -> Row {
        let state = match report.finding {
            Finding::Holds => State::Well,
            Finding::Fails => State::NotWell,
            Finding::Unknown => State::Unknown,
        };
        self.row(check, host, state, report.seen.clone())
            .mending(mend)
    }

    fn row(&self, check: Checked, host: &HostName, state: State, seen: impl Into<String>) -> Row {
        Row {
            check,
            host: Some(host.0.clone()),
            state,
            seen: seen.into(),
            mend: None,
        }
    }
}

/// Returns a row for the whole cluster.
fn row(check: Checked, state: State, seen: impl Into<String>) -> Row {
    Row {
        check,
        host: None,
        state,
        seen: seen.into(),
        mend: None,
    }
}
