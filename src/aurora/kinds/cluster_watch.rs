//! Counts the running schedulers and tasks for the status line while a session is open.
//!
//! The counts are no evidence and allow no step. The requests are cheap, however large the cluster is.

use std::{collections::BTreeMap, time::Duration};

use crate::{
    client::SchedulerClient,
    client::mesos::{MasterOptions, TaskCounter},
    leaders::roster::rendered_var,
};
use futures_util::future::join_all;
use tokio::{sync::Notify, time::timeout};

use actions::{Environment, prelude::*};
use hosts::PortState;

/// Host variable with the address of a scheduler's port.
const PORT_VAR: &str = "http_at";
const URL_VAR: &str = "api_url";
/// Cluster variable with the base URLs of the masters.
const MASTER_VAR: &str = "master_url";
/// Time between two counts.
const COUNT_INTERVAL: Duration = Duration::from_secs(2);
/// Longest wait for one answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// Counts schedulers and tasks while a session is open.
pub struct ClusterWatch {
    /// The host and the port of each scheduler.
    ports: Vec<(String, String)>,
    masters: Option<String>,
    options: MasterOptions,
    tasks: TaskCounter,
}

impl ClusterWatch {
    /// Creates the watch of an inventory; `None` if the inventory names neither schedulers nor a master.
    pub fn from_environment(env: &Environment) -> Option<Self> {
        let hosts = env.host_names();
        let ports: Vec<(String, String)> = hosts
            .filter_map(|host| Some((host.to_string(), rendered_var(env, host, PORT_VAR)?)))
            .collect();
        let masters = env
            .inventory
            .cluster_var(MASTER_VAR)
            .and_then(|value| value.as_str().map(str::to_owned));
        (!ports.is_empty() || masters.is_some()).then_some(Self {
            ports,
            masters,
            options: MasterOptions {
                total_timeout: ANSWER_TIMEOUT,
                ..MasterOptions::from_api(&env.inventory.api)
            },
            tasks: TaskCounter::default(),
        })
    }

    /// Counts until it is dropped, and passes each result as text, and whether each host's port is open.
    /// `refresh` requests a count immediately.
    pub async fn run(
        &self,
        refresh: &Notify,
        mut on_count: impl FnMut(String, BTreeMap<String, bool>),
    ) {
        loop {
            let (text, open_ports) = self.status().await;
            on_count(text, open_ports);
            drop(timeout(COUNT_INTERVAL, refresh.notified()).await);
        }
    }

    async fn status(&self) -> (String, BTreeMap<String, bool>) {
        let probes = self.ports.iter().map(async |(host, port)| {
            (
                host.as_str(),
                hosts::network::probe(port, ANSWER_TIMEOUT).await,
            )
        });
        let (ports, tasks) = tokio::join!(join_all(probes), self.task_count_text());
        let open_ports = ports
            .iter()
            .map(|(host, port)| ((*host).to_owned(), *port == PortState::Open));
        (
            tasks.into_iter().chain(describe_ports(&ports)).joined(", "),
            open_ports.collect(),
        )
    }

    /// Asks the schedulers whether one of them serves, for an inventory without a ZooKeeper to watch.
    pub async fn serves(env: &Environment) -> Option<bool> {
        let answers = env
            .host_names()
            .filter_map(|host| {
                rendered_var(env, host, PORT_VAR).zip(rendered_var(env, host, URL_VAR))
            })
            .map(async |(port, url)| {
                if hosts::network::probe(&port, ANSWER_TIMEOUT).await == PortState::Refused {
                    return Some(false);
                }
                let client = SchedulerClient::new(
                    &url,
                    crate::client_options(&env.inventory.api, &env.hosts).ok()?,
                )
                .ok()?;
                let vars = timeout(ANSWER_TIMEOUT, client.vars()).await.ok()?.ok()?;
                Some(vars.int("scheduler_lifecycle_ACTIVE")? == 1)
            });
        let answers = join_all(answers).await;
        if answers.contains(&Some(true)) {
            Some(true)
        } else {
            answers.into_iter().min()?
        }
    }

    async fn task_count_text(&self) -> Option<String> {
        let masters = self.masters.as_ref()?;
        Some(match self.tasks.count(masters, &self.options).await {
            Some(count) => format!("{count} tasks run"),
            None => "tasks unknown".to_owned(),
        })
    }
}

/// A closed port shows that the host is alive, and the table of hosts has it.
fn describe_ports(ports: &[(&str, PortState)]) -> Option<String> {
    let silent = ports
        .iter()
        .filter(|(_, port)| matches!(port, PortState::NoResponse(_)));
    let hosts = silent.map(|(host, _)| host).joined(", ");
    (!hosts.is_empty()).then(|| format!("no answer from {hosts}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_closed_port_is_no_silent_host() {
        use PortState::{Open, Refused};
        assert_eq!(
            describe_ports(&[("s1", Open), ("s2", Open), ("s3", Refused)]),
            None
        );
        assert_eq!(
            describe_ports(&[
                ("s1", Refused),
                ("s2", Refused),
                ("s3", PortState::NoResponse(String::new()))
            ]),
            Some("no answer from s3".to_owned())
        );
    }
}
