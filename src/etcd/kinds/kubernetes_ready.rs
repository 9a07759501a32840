//! `kubernetes_ready`: asks the API server on a member's host whether it is ready.

use crate::member_host::{MemberHost, VARS};
use actions::prelude::*;

fields! {
    /// Asks `/readyz` of the API server that runs on the row's host and uses its member of etcd. It also passes if the
    /// host has no such API server. The host needs `curl`.
    pub struct KubernetesReady {}
}

impl Spec for KubernetesReady {
    fn describe(&self) -> String {
        "GET /readyz of the host's Kubernetes API server".to_owned()
    }

    fn host_vars(&self) -> &'static [&'static str] {
        VARS
    }
}

#[async_trait]
impl Probe for KubernetesReady {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let printed = MemberHost::own(context)?
            .ask(include_str!("scripts/readyz.sh"), &[])
            .await?;
        let Some(url) = printed.get("url").map(clean::line) else {
            return Ok(Report::passes("this host has no Kubernetes API server"));
        };
        Ok(
            match printed
                .get("status")
                .and_then(|status| status.parse::<u16>().ok())
            {
                None => Report::unknown(format!("install curl on this host, to ask {url}")),
                Some(200) => Report::passes("the Kubernetes API server is ready"),
                Some(401 | 403) => Report::unknown(format!(
                    "{url} needs a login: set api_cert_file and api_key_file in the inventory"
                )),
                Some(0) => Report::fails(format!(
                    "Kubernetes is NOT ready: {url} does not answer. Read the log of the API server"
                )),
                Some(status) => Report::fails(clean::line(format!(
                    "Kubernetes is NOT ready: {} failed. After a restore, check that the API server has the snapshot's encryption keys",
                    printed
                        .all("failed")
                        .take(3)
                        .joined_or(", ", &format!("/readyz with {status}"))
                ))),
            },
        )
    }
}
