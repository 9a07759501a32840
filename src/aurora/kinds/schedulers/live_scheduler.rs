//! Reads tasks, jobs, quotas, updates and hosts from a running scheduler, for the comparison with a backup.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use crate::client::{ClientOptions, SchedulerClient};
use aurora::{
    api::ApiMethod,
    brief::TaskBrief,
    impact::{BackupSide, MasterAnswer, SchedulerSide, TaskTable},
    releases::AuroraVersion,
    types::{JobUpdateQuery, MaintenanceMode, ResourceAggregate},
};

/// Longest time for one call: a large cluster's tasks are some hundred megabytes.
const CALL_TIMEOUT: Duration = Duration::from_mins(3);
/// Longest silence within one call.
const READ_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum number of roles whose quotas are read, with one call each.
const ROLES_MAX: usize = 500;
/// Maximum number of hosts whose maintenance is read.
const HOSTS_MAX: usize = 20_000;

/// Reads the first of these schedulers that leads. Ignores schedulers of another cluster.
pub async fn read_leader(
    backup: &BackupSide,
    master: &MasterAnswer,
    urls: &[String],
    cluster: Option<&str>,
    options: &ClientOptions,
) -> Option<SchedulerSide> {
    for url in urls {
        let options = ClientOptions {
            read_timeout: READ_TIMEOUT,
            total_timeout: CALL_TIMEOUT,
            ..options.clone()
        };
        let Ok(client) = SchedulerClient::new(url, options) else {
            continue;
        };
        let Ok(client) = client.detect_version().await else {
            continue;
        };
        // Only the leader answers this call.
        let Ok(roles) = client.get_role_summary().await else {
            continue;
        };
        if cluster.is_some()
            && roles.cluster_name.is_some()
            && roles.cluster_name.as_deref() != cluster
        {
            continue;
        }
        let live_roles = roles.value.iter().map(|summary| &summary.role);
        let names = live_roles
            .chain(backup.quotas.iter().map(|quota| &quota.role))
            .collect();
        return Some(SchedulerSide {
            version: version_text(client.version()),
            tasks: read_tasks(&client).await,
            jobs: client.get_jobs(None).await.ok().map(|answer| answer.value),
            quotas: read_quotas(&client, names).await,
            updates: client
                .get_job_update_summaries(&JobUpdateQuery::default())
                .await
                .ok()
                .map(|answer| answer.value),
            hosts: read_maintenance(&client, backup, master).await,
        });
    }
    None
}

fn version_text(version: &AuroraVersion) -> Option<String> {
    match version {
        AuroraVersion::Built { text, .. } => Some(text.clone()),
        _ => None,
    }
}

async fn read_tasks(client: &SchedulerClient) -> Option<TaskTable> {
    // From 0.22 the first call fails as soon as one task has no executor.
    for method in [ApiMethod::GetTasksWithoutConfigs, ApiMethod::GetTasksStatus] {
        let mut side = BackupSide::default();
        if client
            .each_task(method, |task| side.add(&TaskBrief::from_task(&task)))
            .await
            .is_ok()
        {
            return side.overflow.is_none().then_some(side.tasks);
        }
    }
    None
}

async fn read_quotas(
    client: &SchedulerClient,
    roles: BTreeSet<&String>,
) -> Option<BTreeMap<String, ResourceAggregate>> {
    let mut quotas = BTreeMap::new();
    for role in roles.into_iter().take(ROLES_MAX) {
        let answer = client.get_quota(role).await.ok()?;
        quotas.insert(role.clone(), answer.value.quota.unwrap_or_default());
    }
    Some(quotas)
}

async fn read_maintenance(
    client: &SchedulerClient,
    backup: &BackupSide,
    master: &MasterAnswer,
) -> Option<BTreeMap<String, MaintenanceMode>> {
    let mut names: Vec<&str> = backup.hosts.iter().map(|host| host.host.as_str()).collect();
    if let MasterAnswer::Answered(state) = master {
        names.extend(state.agents.0.values().map(|agent| agent.host.as_str()));
    }
    names.sort_unstable();
    names.dedup();
    names.truncate(HOSTS_MAX);
    let answer = client.maintenance_status(&names).await.ok()?;
    let modes = answer
        .value
        .into_iter()
        .filter_map(|status| Some((status.host, status.mode?)));
    Some(
        modes
            .filter(|(_, mode)| *mode != MaintenanceMode::None)
            .collect(),
    )
}
