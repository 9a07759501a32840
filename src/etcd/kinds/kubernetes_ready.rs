//! `kubernetes_ready`: asks the API server on a member's host whether it is ready.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::{Instant, sleep};

use crate::member_host::{MemberHost, VARS};
use actions::prelude::*;

fields! {
    /// Asks `/readyz` of the API server that runs on the row's host and uses its member of etcd. It also passes if the
    /// host has no such API server. The host needs `curl`.
    pub struct KubernetesReady {}
}

outputs! {
    pub(crate) struct Readiness {
        ready: Option<bool> as OrUnknown,
        seen: String,
    }
}

impl Spec for KubernetesReady {
    fn describe(&self) -> String {
        "GET /readyz of the host's Kubernetes API server".to_owned()
    }

    fn host_vars(&self) -> &'static [&'static str] {
        VARS
    }
}

impl Probe for KubernetesReady {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let answer = ask(&MemberHost::own(context)?).await?;
        Ok(answer.unwrap_or_else(|| Report::passes("this host has no Kubernetes API server")))
    }
}

/// Waits until one API server of a group is ready, for most of the time that is left. It always passes.
pub async fn wait_for_one(context: &Context<'_>, group: &str) -> Report {
    let (names, deadline) = (
        context.hosts_of(group),
        Instant::now() + context.time_left().mul_f64(0.8),
    );
    loop {
        let asking = names.iter().map(|name| async move {
            let answer = ask(&MemberHost::named(context, name).ok()?).await.ok()??;
            Some((answer.finding, format!("{name}: {}", answer.seen)))
        });
        let answers: Vec<_> = join_all(asking).await.into_iter().flatten().collect();
        let with = |wanted| answers.iter().find(|(finding, _)| *finding == wanted);
        let (ready, answer) = match (with(Finding::Holds), with(Finding::Fails)) {
            (None, Some(_)) if Instant::now() < deadline && !context.stop.is_stopped() => {
                sleep(Duration::from_secs(1)).await;
                continue;
            }
            (None, None) => (None, answers.first()),
            (None, failed) => (Some(false), failed),
            (ready, _) => (Some(true), ready),
        };
        let seen = answer.map_or("no API server was found", |(_, seen)| seen);
        return Report::passes(seen).with_outputs(
            Readiness {
                ready,
                seen: seen.to_owned(),
            }
            .into(),
        );
    }
}

/// `None` if the host has no API server.
async fn ask(host: &MemberHost<'_>) -> Result<Option<Report>, String> {
    let printed = host.ask(include_str!("scripts/readyz.sh"), &[]).await?;
    let status = printed
        .get("status")
        .and_then(|status| status.parse::<u16>().ok());
    Ok(printed.get("url").map(String::from).map(|url| match status {
        None => Report::unknown(format!("install curl on this host, to ask {url}")),
        Some(200) => Report::passes("the Kubernetes API server is ready"),
        Some(401 | 403) => Report::unknown(format!(
            "{url} needs a login: set api_cert_file and api_key_file in the inventory"
        )),
        Some(0) => Report::fails(format!(
            "Kubernetes is NOT ready: {url} does not answer. Read the log of the API server"
        )),
        Some(status) => Report::fails(format!(
            "Kubernetes is NOT ready: {} failed. After a restore, check that the API server has the snapshot's encryption keys",
            printed.all("failed").take(3).joined_or(", ", &format!("/readyz with {status}"))
        )),
    }))
}
