//! `cluster`: shows a cluster's leader, its address and its version. Changes nothing.

use std::fmt::Write as _;

use super::{
    args::EndsWith,
    locate::{self, ClusterRef},
};
use crate::exit::Exit;
use ::text::clean;
use actions::client::{Client, LeaderHealth};
use aurora::{
    vars::Vars,
    version::{Feature, Support},
};

/// Returns the text. An answer from another cluster is an error.
pub fn cluster(name: &str) -> anyhow::Result<String> {
    let found = locate::cluster(name)?;
    let runtime = crate::cli::runtime()?;
    runtime.block_on(look(&found))
}

async fn look(cluster: &ClusterRef) -> anyhow::Result<String> {
    let mut text = String::new();
    let mut line = |what: &str, said: &str| writeln!(text, "{what:<14} {}", clean::line(said));
    line(
        "cluster",
        &format!("{}, from {}", cluster.name(), cluster.file()),
    )?;
    if let Some(master) = cluster.master_url() {
        line("master", &master)?;
    }
    let (client, how) = cluster.leader().await?;
    line("scheduler", &format!("{} ({how})", client.base_url()))?;
    line("version", &client.version().to_string())?;
    let vars = client.vars().await?;
    line(
        "state",
        &vars
            .lifecycle()
            .map_or_else(|why| why.to_string(), |state| state.to_string()),
    )?;
    line("/leaderhealth", leader_health(&client).await)?;
    let (storage, answers_as) = storage(&client, &vars).await;
    line("storage", &storage)?;
    line("answers as", answers_as.as_deref().unwrap_or("unknown"))?;
    line(
        "reads",
        if client.version().has(Feature::BinaryProtocol) == Support::Yes {
            "TBinary"
        } else {
            "TJSON"
        },
    )?;
    match answers_as {
        Some(other) if other != cluster.name() => {
            let why = format!(
                "the scheduler belongs to cluster {other:?}, not to {}",
                cluster.name()
            );
            Err(EndsWith::new(Exit::Differs, clean::line(why)).into())
        }
        _ => Ok(text),
    }
}

async fn leader_health(client: &Client) -> &'static str {
    match client.leader_health().await {
        Ok(LeaderHealth::Leads) => "it is advertised as the leader",
        Ok(LeaderHealth::Follows) => "another scheduler is advertised as the leader",
        Ok(LeaderHealth::NoLeader) => "no leader is advertised",
        Ok(LeaderHealth::NotThere) => "this version has no such page",
        Err(_) => "no answer",
    }
}

/// Returns whether the storage answers, and the cluster's name: from the answer, or else from the scheduler's flags.
async fn storage(client: &Client, vars: &Vars) -> (String, Option<String>) {
    match client.get_role_summary().await {
        Ok(answer) => (
            format!("answers: {} roles", answer.value.len()),
            answer.cluster_name,
        ),
        Err(error) => {
            let flags = vars.flags();
            let name = flags
                .as_ref()
                .and_then(|flags| flags.get("cluster_name"))
                .map(str::to_owned);
            (error.to_string(), name)
        }
    }
}
