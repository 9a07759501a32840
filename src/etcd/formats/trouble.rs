//! The table from what is known about one member to its trouble, and from the trouble to the advice.

use std::collections::BTreeSet;

use crate::{
    diagnosis::Course,
    member::{EtcdMemberFacts, ListedMember, MemberState, hosts_of},
};
use text::compose::JoinExt as _;

/// Why a member does not serve. The diagnosis leads with the first one in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Trouble {
    /// Its data is gone or damaged, or is not that of the cluster.
    NoUsableData,
    Removed,
    Panics,
    /// It runs, but finds no leader.
    CutOff,
    /// Its host does not answer. That includes a member that the inventory lacks.
    HostSilent,
    /// The same, after it was removed.
    RemovedAndSilent,
    Down,
    Copying,
}

impl Trouble {
    /// `served` is the list of members from one that has a leader. `is_odd` is true if its data differs from theirs.
    pub fn of(
        member: &EtcdMemberFacts,
        served: Option<&[ListedMember]>,
        is_odd: bool,
    ) -> Option<Self> {
        let is_removed = served.is_some_and(|list| match (member.id, &member.entry) {
            (Some(id), _) if !member.is_list_in_doubt => list.iter().all(|one| one.id != id),
            (_, Some(entry)) => entry.find_in(list).is_none(),
            _ => false,
        });
        Some(match member.state {
            _ if is_odd => Self::NoUsableData,
            MemberState::Leader | MemberState::Follower | MemberState::Learner => return None,
            MemberState::Unknown if is_removed => Self::RemovedAndSilent,
            MemberState::Unknown => Self::HostSilent,
            MemberState::Copying => Self::Copying,
            _ if member.data.is_gone() => Self::NoUsableData,
            _ if is_removed => Self::Removed,
            _ if member.hindrance.is_some() => Self::Down,
            MemberState::NoLeader => Self::CutOff,
            _ if member.log.panics_at_start => Self::Panics,
            // After a start, a member answers only when it has found a quorum.
            MemberState::Silent if member.log.peer_error.is_some() => Self::CutOff,
            MemberState::Silent | MemberState::Stopped => Self::Down,
        })
    }

    /// The course, the headline and the advice for these hosts, while the others serve with a quorum.
    pub fn advise(self, hosts: &str) -> (Course, String, String) {
        let replace = |headline| {
            (
                Course::Replace,
                headline,
                format!("Replace {hosts} with etcd-replace-member. That needs no outage."),
            )
        };
        let repair = |advice| {
            (
                Course::Repair,
                format!("The cluster is up, without {hosts}"),
                advice,
            )
        };
        match self {
            Self::NoUsableData => {
                replace(format!("The cluster is up, without usable data on {hosts}"))
            }
            Self::Removed => replace(format!("The cluster is up, but it has removed {hosts}")),
            Self::Panics => replace(format!(
                "The cluster is up, but etcd panics at its start on {hosts}"
            )),
            Self::CutOff => repair(format!("etcd runs on {hosts}, but finds no leader.")),
            Self::HostSilent => repair(format!(
                "Bring {hosts} back. If a host is gone for good, remove its member: after “do not restore”, the last page has the command."
            )),
            Self::RemovedAndSilent => repair(format!(
                "The cluster has removed {hosts}. Add a host that comes back with etcd-replace-member, or delete it from the inventory."
            )),
            Self::Down => repair(format!(
                "Start {hosts} again. If that fails, use etcd-replace-member."
            )),
            Self::Copying => repair(format!("Wait until the data is copied to {hosts}.")),
        }
    }
}

/// A running member that the others call at another address than the one in the inventory.
pub struct Moved<'a> {
    pub member: &'a EtcdMemberFacts,
    pub stored: &'a ListedMember,
    pub configured: &'a ListedMember,
}

impl<'a> Moved<'a> {
    pub(crate) fn of(member: &'a EtcdMemberFacts, list: &'a [ListedMember]) -> Option<Self> {
        let configured = member.entry.as_ref()?;
        let stored = configured.find_in(list)?;
        let is_running = matches!(member.state, MemberState::NoLeader | MemberState::Silent);
        (is_running && !stored.shares_address(configured)).then_some(Self {
            member,
            stored,
            configured,
        })
    }

    pub(crate) fn describe(all: &[Self]) -> String {
        let each = all.iter().map(|one| {
            format!(
                "{} is at {}, but stored as {}",
                one.member.host,
                one.configured.peers.join(","),
                one.stored.peers.join(",")
            )
        });
        each.joined("; ") + "."
    }
}

/// Names the peer ports of the cluster, and quotes the log of a member that is cut off.
pub fn describe_cut(cut_off: &[&EtcdMemberFacts], list: &[ListedMember]) -> String {
    let peers = list.iter().flat_map(|one| &one.peers);
    let ports: BTreeSet<_> = peers
        .filter_map(|url| url.trim_end_matches('/').rsplit(':').next())
        .collect();
    let check = format!(
        "Check the firewall and the certificates for the peer port ({}).",
        ports.iter().joined_or(", ", "--listen-peer-urls")
    );
    let quoted = cut_off
        .iter()
        .find_map(|member| Some((&member.host, member.log.peer_error.as_ref()?)));
    match quoted {
        Some((host, error)) => format!("{check} {host} logs: “{error}”."),
        None => format!(
            "{check} Firstlight found no reason in the log of {}.",
            hosts_of(cut_off.iter().copied())
        ),
    }
}
