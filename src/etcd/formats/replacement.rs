//! Decides whether a cluster can replace or add a member, by etcd's own list of members.

use std::collections::BTreeSet;

use crate::{
    diagnosis::ComparedMembers,
    member::{EtcdMemberFacts, ListedMember, MemberState},
};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Replacement {
    /// The new member's `--initial-cluster`.
    pub cluster: String,
    pub joins_as_learner: bool,
    /// True if it gets a vote once it has the data.
    pub is_promoted: bool,
    /// The number of other voters that are up.
    pub serving: usize,
}

/// Chooses the member that removes and adds the one on the host `lost`.
pub fn choose_helper<'a>(
    members: &'a [EtcdMemberFacts],
    lost: &str,
) -> Result<&'a EtcdMemberFacts, String> {
    let cluster = ComparedMembers::new(members);
    let others = members.iter().filter(|member| {
        member.host != lost
            && matches!(member.state, MemberState::Leader | MemberState::Follower)
            && !member.list.is_empty()
            && !cluster.is_odd(member)
    });
    let others: Vec<_> = others.collect();
    let Some(first) = others.first() else {
        return Err(format!(
            "without {lost} the cluster LOSES ITS QUORUM: no other member is up. Go back and choose another, or use etcd-restore"
        ));
    };
    if others
        .iter()
        .any(|other| (other.cluster_id, other.list.len()) != (first.cluster_id, first.list.len()))
    {
        return Err("the other members belong to different clusters. Stop those with the wrong data, or use etcd-restore".to_owned());
    }
    Ok(first)
}

/// `up` has the ids of the members that have a leader in the helper's cluster.
pub fn plan(
    lost: &ListedMember,
    helper: &EtcdMemberFacts,
    up: &BTreeSet<u64>,
) -> Result<Replacement, String> {
    let old = lost.find_in(&helper.list);
    let others = || helper.list.iter().filter(|member| Some(*member) != old);
    let (serving, down): (Vec<_>, Vec<_>) = others()
        .filter(|member| !member.is_learner)
        .partition(|member| up.contains(&member.id));
    let quorum = helper
        .list
        .iter()
        .filter(|member| !member.is_learner)
        .count()
        / 2
        + 1;
    let serving = serving.len();
    if serving < quorum {
        let advice = down.first().map_or_else(
            || "Add another member first, or use etcd-restore".to_owned(),
            |down| format!("Go back, and replace the member that is down: {}. If it never started, remove it first: etcdctl member remove {:x}", down.describe(), down.id),
        );
        return Err(format!(
            "without {} the cluster LOSES ITS QUORUM: it needs {quorum} members, and would have {serving}. {advice}",
            lost.name
        ));
    }
    if let Some(down) = down.first().filter(|_| {
        !helper
            .version
            .as_deref()
            .is_some_and(adds_while_one_is_down)
    }) {
        return Err(format!(
            "another member is down: {}. Until it is up, this release of etcd cannot add a member. Start it, or remove it now and \
             replace it later: etcdctl member remove {:x}",
            down.describe(),
            down.id
        ));
    }
    // A new voter counts before it runs. That would take the quorum from a cluster of one.
    let would_lose_quorum = serving <= down.len() + 1;
    let stays_learner =
        old.is_some_and(|old| old.is_learner && !(would_lose_quorum && old.name.is_empty()));
    let entries: Vec<_> = others().chain([lost]).map(ListedMember::entry).collect();
    Ok(Replacement {
        cluster: entries.join(","),
        joins_as_learner: stays_learner || would_lose_quorum,
        is_promoted: would_lose_quorum && !stays_learner,
        serving,
    })
}

fn adds_while_one_is_down(version: &str) -> bool {
    let numbers: Vec<u32> = version
        .split(['.', '-'])
        .map_while(|part| part.parse().ok())
        .collect();
    matches!(numbers[..], [major, minor, patch, ..] if matches!((major, minor, patch), (3, 5, 30..) | (3, 6, 11..) | (3, 7.., _) | (4.., _, _)))
}
