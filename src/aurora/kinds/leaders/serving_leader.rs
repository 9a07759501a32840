//! `serving_leader`: finds the scheduler that can write a backup.

use std::time::Duration;

use futures_util::{StreamExt as _, stream::FuturesUnordered};

use crate::{leaders::roster::rendered_var, schedulers::vars};
use actions::prelude::*;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

fields! {
    /// Waits until a scheduler says that it leads and is registered. It also passes if none does in time, so that a session
    /// can go on to its last page.
    ///
    /// Outputs, only if one does: `name`, and in `backups` the number that its process has written.
    pub struct ServingLeader {
        /// The group of the schedulers.
        pub among: String,
        /// The host variable with the base URL.
        pub url_var: String,
        /// With this number, it passes only if the leader has written more backups.
        pub more_backups_than: Option<Text> = default,
    }
}

outputs! {
    struct Outputs {
        name: Option<HostName>,
        backups: Option<u64>,
    }
}

impl Spec for ServingLeader {
    fn outputs(&self) -> OutputType {
        OutputType::of::<Outputs>()
    }

    fn describe(&self) -> String {
        format!(
            "GET /vars of all {}: one is active{}",
            self.among,
            phrase(
                ", and has written more than ",
                &self.more_backups_than,
                " backups"
            )
        )
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        visit(
            &["url_var"],
            Reference::GroupVar {
                group: &self.among,
                var: &self.url_var,
            },
        );
    }
}

impl Probe for ServingLeader {
    fn predict(&self) -> Option<ActionPrediction> {
        Some(feasible("would wait until a scheduler is active"))
    }

    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let before = self
            .more_backups_than
            .as_ref()
            .map(|text| parse_number::<u64>(text.as_str(), "a number"))
            .transpose()?;
        let hosts = context.hosts_of(&self.among);
        let mut waits: FuturesUnordered<_> = hosts
            .iter()
            .map(async |host| {
                let url = Text(rendered_var(context.env, host, &self.url_var).unwrap_or_default());
                loop {
                    if let Some(backups) = backups_if_active(context, &url).await {
                        return (host, backups);
                    }
                    tokio::time::sleep(POLL_INTERVAL).await;
                }
            })
            .collect();
        let Ok(Some((host, backups))) =
            tokio::time::timeout(context.time_left().mul_f32(0.8), waits.next()).await
        else {
            return Ok(passes_if(
                before.is_none(),
                "no scheduler is active, so none can write a backup",
            )
            .with_outputs(Outputs::default().into()));
        };
        let seen = format!(
            "{host} leads, and has written {}",
            text::words::count(backups, "backup")
        );
        Ok(passes_if(Some(backups) > before, seen).with_outputs(
            Outputs {
                name: Some(host.clone()),
                backups: Some(backups),
            }
            .into(),
        ))
    }
}

async fn backups_if_active(context: &Context<'_>, url: &Text) -> Option<u64> {
    let vars = vars::fetch(context, url).await.ok()?;
    let number = |name: &str| vars.values.get(name)?.to_string().parse::<u64>().ok();
    (number("scheduler_lifecycle_ACTIVE")? == 1)
        .then(|| number("scheduler_backup_success").unwrap_or(0))
}
