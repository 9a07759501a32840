//! `cluster`: shows a cluster's leader, its address and its version. Changes nothing.

use super::known_cluster::ClusterRef;
use crate::aurora_commands::known_cluster;
use aurora::{
    releases::{Feature, Support},
    vars::Vars,
};
use aurora_kinds::client::{LeaderHealth, SchedulerClient};
use driver::{exit::Exit, output::print};
use text::clean;

/// An answer from another cluster is an error.
pub fn run(name: &str) -> anyhow::Result<()> {
    let cluster = known_cluster::cluster(name)?;
    let text = driver::runtime()?.block_on(describe(&cluster))?;
    print(&text)
}

async fn describe(cluster: &ClusterRef) -> anyhow::Result<String> {
    let name = cluster.name();
    let (client, how) = cluster.connect_to_leader().await?;
    let vars = client.vars().await?;
    let state = vars
        .lifecycle()
        .map_or_else(|why| why.to_string(), |state| state.to_string());
    let health = leader_health(&client).await;
    let (storage, reported_name) = check_storage(&client, &vars).await;
    if let Some(other) = &reported_name
        && other != name
    {
        let why = format!("the scheduler belongs to cluster {other:?}, not to {name}");
        return Err(Exit::Differs.error(clean::line(why).to_string()));
    }
    let is_binary = client.version().supports(Feature::BinaryProtocol) == Support::Yes;
    let mut text = field_line("cluster", &format!("{name}, from {}", cluster.file()));
    text.extend(
        cluster
            .master_url()
            .map(|master| field_line("master", &master)),
    );
    text.extend([
        field_line("scheduler", &format!("{} ({how})", client.base_url())),
        field_line("version", &client.version().to_string()),
        field_line("state", &state),
        field_line("/leaderhealth", health),
        field_line("storage", &storage),
        field_line("answers as", reported_name.as_deref().unwrap_or("unknown")),
        field_line("reads", if is_binary { "TBinary" } else { "TJSON" }),
    ]);
    Ok(text)
}

fn field_line(label: &str, value: &str) -> String {
    format!("{label:<14} {}\n", clean::line(value))
}

async fn leader_health(client: &SchedulerClient) -> &'static str {
    match client.leader_health().await {
        Ok(LeaderHealth::Leads) => "it is advertised as the leader",
        Ok(LeaderHealth::Follows) => "another scheduler is advertised as the leader",
        Ok(LeaderHealth::NoLeader) => "no leader is advertised",
        Ok(LeaderHealth::PageMissing) => "this version has no such page",
        Err(_) => "no answer",
    }
}

/// Returns whether the storage answers, and the cluster's name: from the answer, or else from the scheduler's flags.
async fn check_storage(client: &SchedulerClient, vars: &Vars) -> (String, Option<String>) {
    match client.get_role_summary().await {
        Ok(answer) => (
            format!("answers: {} roles", answer.value.len()),
            answer.cluster_name,
        ),
        Err(error) => {
            let name = vars
                .flags()
                .and_then(|flags| Some(flags.get("cluster_name")?.to_owned()));
            (error.to_string(), name)
        }
    }
}
