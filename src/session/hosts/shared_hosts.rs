//! Says which group is meant, if a host is in several groups.

use crate::{EarlierOutputs, State};
use runbook::{
    kind::{Kind, Reference},
    model::{GroupName, HostName, Step, Target},
};

impl State {
    /// Returns the hosts that a kind is about, without any outputs.
    pub fn hosts_meant_by(&self, kind: &Kind) -> EarlierOutputs {
        let mut meant = EarlierOutputs::new();
        let inventory = self.inventory();
        if !inventory.has_shared_hosts() {
            return meant;
        }
        for needed in kind.needed_registers() {
            let groups = self.groups_of_steps(|step| step.has_register(needed.name));
            let hosts = groups
                .into_iter()
                .flat_map(|group| inventory.hosts_of(group));
            meant.writers.insert(needed.name.into(), hosts.collect());
        }
        kind.visit_references(&mut |_, reference| {
            if let Reference::RowVar(_) = reference {
                let groups = self.groups_of_steps(|step| {
                    step.action_kinds().any(|other| other.name() == kind.name())
                });
                for group in groups {
                    let hosts = inventory.hosts_of(group).into_iter();
                    meant.peers.extend(hosts.map(|host| (host, group.clone())));
                }
            }
        });
        meant
    }

    /// Returns the groups of a host that the runbook uses, or else all its groups.
    pub(crate) fn used_groups_of<'a>(&'a self, host: &'a HostName) -> Vec<&'a GroupName> {
        let (used, others): (Vec<_>, Vec<_>) = (self.inventory().groups_of(host))
            .partition(|group| self.runbook().needs.groups.contains_key(group));
        if used.is_empty() { others } else { used }
    }

    /// Returns the largest group of a host on which the runbook stops a service, or else its largest one.
    pub(crate) fn service_group<'a>(
        &'a self,
        host: &'a HostName,
        service: &str,
    ) -> Option<&'a GroupName> {
        let groups = self.used_groups_of(host);
        if let [only] = groups.as_slice() {
            return Some(only);
        }
        let stopped = self.groups_of_steps(|step| {
            step.action_kinds()
                .filter_map(Kind::stopped_service)
                .any(|name| name.as_str() == service)
        });
        groups.into_iter().max_by_key(|group| {
            (
                stopped.contains(group),
                self.inventory().hosts_of(group).len(),
            )
        })
    }

    fn groups_of_steps(&self, is_wanted: impl Fn(&Step) -> bool) -> Vec<&GroupName> {
        let groups = self
            .runbook()
            .all_steps()
            .filter_map(|step| match &step.on {
                Target::Group(group) => is_wanted(step).then_some(group),
                Target::Local | Target::Host(_) => None,
            });
        groups.collect()
    }
}
