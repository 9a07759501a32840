//! Decides which frameworks at a master are this cluster's, and which of their tasks are orphaned.
//!
//! A scheduler that starts with an empty log registers as a new framework. The old one keeps its tasks, but no scheduler
//! manages them, and the master kills them when its failover timeout ends.

use std::{collections::BTreeSet, net::IpAddr};

use serde::{Deserialize, Serialize};

use super::{FrameworkStatus, MasterState, MesosFramework};
use crate::leader::{Roster, RosterEntry};
use text::units::host;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Belonging {
    #[default]
    Unknown,
    Own,
    Foreign,
}

/// From where a framework has last registered.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SchedulerAddress {
    names: Vec<String>,
    http_port: Option<u16>,
}

fn is_loopback(name: &str) -> bool {
    name.parse::<IpAddr>()
        .is_ok_and(|address| address.is_loopback())
}

impl SchedulerAddress {
    pub fn new(hostname: Option<String>, pid: Option<&str>, webui_url: Option<&str>) -> Self {
        let web = webui_url
            .and_then(|url| Some(host::split(url.split_once("://")?.1.split('/').next()?)));
        let ip = pid
            .and_then(|pid| Some(host::split(pid.split_once('@')?.1).0))
            .filter(|ip| !is_loopback(ip));
        Self {
            names: ip
                .into_iter()
                .chain(web.map(|(name, _)| name))
                .map(str::to_owned)
                .chain(hostname)
                .collect(),
            http_port: web.and_then(|(_, port)| port?.parse().ok()),
        }
    }

    /// Another cluster may have an `s1`, too. So a short name counts only if nothing better is known.
    fn is_on(&self, entry: &RosterEntry) -> bool {
        let own = || entry.aliases.iter().chain([&entry.host]);
        let has_full_name = own().any(|name| name.contains(['.', ':']) && !is_loopback(name));
        own().any(|own| {
            self.names.iter().any(|name| {
                name.eq_ignore_ascii_case(own) || !has_full_name && host::is_same(name, own)
            })
        })
    }
}

/// The framework ids in the files of a cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterIdentity {
    /// One for each replica that has one.
    pub in_logs: Vec<String>,
    pub in_backups: BTreeSet<String>,
}

impl ClusterIdentity {
    pub fn ids(&self) -> impl Iterator<Item = &String> {
        self.in_logs.iter().chain(&self.in_backups)
    }

    /// The id that most replicas have.
    fn of_log(&self) -> Option<&str> {
        let copies = |id: &&String| self.in_logs.iter().filter(|other| other == id).count();
        self.in_logs.iter().max_by_key(copies).map(String::as_str)
    }
}

impl MesosFramework {
    pub fn alive_tasks(&self) -> u64 {
        self.tasks.alive().count() as u64
    }

    pub fn has_scheduler(&self) -> bool {
        matches!(
            self.status,
            FrameworkStatus::Active | FrameworkStatus::Inactive
        )
    }

    /// Marathon or a second Aurora can share the hosts, but not the port.
    fn is_from(&self, roster: &Roster) -> bool {
        let mut hosts = roster.0.iter().filter(|entry| self.scheduler.is_on(entry));
        hosts.any(
            |entry| match self.scheduler.http_port.zip(entry.http_port) {
                Some((port, own)) => port == own,
                None => self.is_aurora() == Some(true),
            },
        )
    }
}

impl MasterState {
    /// Sets whose each framework is. One that may be ours stays unknown, and its name or its tasks decide.
    pub fn assign_frameworks(&mut self, identity: &ClusterIdentity, roster: &Roster) {
        let has_ids = identity.ids().next().is_some();
        let is_in_files = |one: &MesosFramework| identity.ids().any(|id| *id == one.id);
        let is_served = self
            .frameworks
            .iter()
            .any(|one| is_in_files(one) && one.has_scheduler());
        // Up to 0.17, Aurora gives the master no port, so a second cluster on our hosts has our address. A new framework of
        // ours begins without tasks, and the old one has no scheduler then.
        let is_neighbour = |one: &MesosFramework| {
            has_ids
                && !is_in_files(one)
                && one.scheduler.http_port.is_none()
                && one.has_scheduler()
                && (is_served || one.alive_tasks() > 0)
        };
        let is_proven = |one: &MesosFramework| {
            identity.in_logs.contains(&one.id) || one.is_from(roster) && !is_neighbour(one)
        };
        let is_served_elsewhere =
            |one: &MesosFramework| one.has_scheduler() && !one.scheduler.names.is_empty();
        let present = || {
            self.frameworks
                .iter()
                .filter(|one| one.status != FrameworkStatus::Removed)
        };
        let has_proven = present().any(is_proven);
        let has_own = has_proven || present().any(|one| identity.in_backups.contains(&one.id));
        for one in &mut self.frameworks {
            one.belonging = if is_proven(one) {
                Belonging::Own
            } else if has_proven && is_served_elsewhere(one) {
                // Someone may have copied one of its backups to our hosts.
                Belonging::Foreign
            } else if identity.in_backups.contains(&one.id) {
                Belonging::Own
            } else if has_ids && (has_own || is_served_elsewhere(one)) {
                Belonging::Foreign
            } else {
                Belonging::Unknown
            };
        }
    }

    pub fn own_frameworks(&self) -> impl Iterator<Item = &MesosFramework> {
        self.aurora_frameworks()
            .filter(|one| one.belonging == Belonging::Own)
    }

    /// The framework that the schedulers use, or would use. Without a log, that is the one that a restore should take.
    pub fn current_framework<'a>(&'a self, identity: &'a ClusterIdentity) -> Option<&'a str> {
        let served = self
            .own_frameworks()
            .filter(|one| one.has_scheduler())
            .max_by_key(|one| one.reregistered_ms.max(one.registered_ms));
        let largest = || {
            Some(
                self.own_frameworks()
                    .max_by_key(|one| one.alive_tasks())?
                    .id
                    .as_str(),
            )
        };
        served
            .map(|one| one.id.as_str())
            .or(identity.of_log())
            .or_else(largest)
    }

    /// This cluster's frameworks whose tasks have no scheduler while the schedulers use this id.
    pub fn orphaned_by(&self, id: Option<&str>) -> Vec<&MesosFramework> {
        // If the schedulers use this id already, another connected framework has a scheduler of its own.
        let is_in_use = id
            .and_then(|id| self.framework(id))
            .is_some_and(MesosFramework::has_scheduler);
        self.own_frameworks()
            .filter(|one| Some(one.id.as_str()) != id && one.alive_tasks() > 0)
            .filter(|one| !(is_in_use && one.has_scheduler()))
            .collect()
    }

    /// True if an older framework runs more than twice as many tasks. This id then comes from a start with an empty log.
    pub fn is_usurper(&self, id: Option<&str>) -> bool {
        let own = id.and_then(|id| self.framework(id));
        self.orphaned_by(id).iter().any(|old| {
            own.is_none_or(|own| {
                old.registered_ms <= own.registered_ms && old.alive_tasks() > 2 * own.alive_tasks()
            })
        })
    }
}
