//! `no_new_facts`: notices that a comparison or a prediction would be better now.

use crate::tasks::impact::fetch_live_side;
use actions::prelude::*;
use aurora::impact::{LiveSide, MasterAnswer};

fields! {
    /// Fails if the Mesos master or an excluded host is back that an earlier step had to do without. It is meant for `watch`.
    pub struct NoNewFacts {
        /// The register of `recovery_plans` or `impact`.
        pub since: String,
        /// Base URL of the Mesos master.
        pub master: Text,
        /// The excluded hosts that are back: `{{ session.back }}`.
        pub back: Option<Text> = default,
    }
}

outputs! {
    /// What `recovery_plans` or `impact` has seen. Only the former notes the hosts.
    struct SeenThen {
        master_lists: Option<bool>,
        back: Option<Vec<HostName>>,
    }
}

impl Spec for NoNewFacts {
    fn describe(&self) -> String {
        format!(
            "no host and no master is back that `{}` had to do without",
            self.since
        )
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        read_as::<SeenThen>([&self.since])
    }
}

impl Probe for NoNewFacts {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let then: SeenThen = context
            .first_result(&self.since)
            .ok_or("that step has no result")?;
        if let Some(host) = returned_hosts(context, self.back.as_ref())
            .into_iter()
            .find(|host| !then.back.as_ref().is_some_and(|back| back.contains(host)))
        {
            return Ok(Report::fails(format!(
                "{host} is back, so its log can be read"
            )));
        }
        if then.master_lists == Some(false)
            && lists_every_task(&fetch_live_side(context, self.master.as_str()).await)
        {
            return Ok(Report::fails(
                "the Mesos master lists the running tasks again",
            ));
        }
        Ok(Report::passes("nothing is new"))
    }
}

pub(super) fn returned_hosts(context: &Context<'_>, back: Option<&Text>) -> Vec<HostName> {
    let names = back
        .into_iter()
        .flat_map(|names| names.as_str().split(' '))
        .map(HostName::from);
    names.filter(|host| context.is_excluded(host)).collect()
}

pub(crate) fn lists_every_task(live: &LiveSide) -> bool {
    matches!(&live.master, MasterAnswer::Answered(state) if state.unlisted_tasks_reason().is_none())
}
