//! Says which group is meant, if a host is in several groups.

use serde_json::json;

use crate::{EarlierOutputs, State};
use runbook::{
    kind::{Kind, Reference},
    model::{GroupName, HostName, Register, Step, Target},
};

/// A register with the hosts of the groups on which the runbook has this action, each with the name of its group. It
/// only exists if a host is in several groups.
pub const PEERS_REGISTER: &str = "session.peers";

/// As [`PEERS_REGISTER`], with the hosts of the groups that write this register.
pub fn writers_register(register: &str) -> Register {
    Register(format!("session.writers.{register}"))
}

impl State {
    /// Returns the registers with the hosts that a kind is about.
    pub fn group_registers(&self, kind: &Kind) -> EarlierOutputs {
        let mut registers = EarlierOutputs::new();
        if !self.inventory().has_shared_hosts() {
            return registers;
        }
        let mut add = |register, groups: Vec<&GroupName>| {
            let hosts = groups.into_iter().flat_map(|group| {
                let hosts = self.inventory().hosts_of(group);
                hosts.into_iter().map(move |host| (host, json!(group)))
            });
            registers.insert(register, hosts.collect());
        };
        for needed in kind.needed_registers() {
            add(
                writers_register(needed.name),
                self.groups_of_steps(|step| step.has_register(needed.name)),
            );
        }
        kind.visit_references(&mut |_, reference| {
            if let Reference::RowVar(_) = reference {
                let groups = self.groups_of_steps(|step| {
                    step.action_kinds().any(|other| other.name() == kind.name())
                });
                add(PEERS_REGISTER.into(), groups);
            }
        });
        registers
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
