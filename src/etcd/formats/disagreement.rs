//! Finds members that belong to different clusters or have different data, and the side that is right.

use std::collections::{BTreeMap, BTreeSet};

use text::{
    compose::{JoinExt as _, phrase},
    words::count,
};

use crate::member::{EtcdMemberFacts, MemberData, MemberState, hosts_of};

/// The members do not all have the same data.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Disagreement {
    pub headline: String,
    /// The hosts whose data does not count. Empty if only a person can tell which side is right.
    pub odd: Vec<String>,
    /// If the hosts are separate clusters, the keys and the revision of each. Only a restore makes one cluster of them.
    pub separate: Option<String>,
}

pub(crate) type Side<'a> = Vec<&'a EtcdMemberFacts>;

impl Disagreement {
    pub fn find(members: &[EtcdMemberFacts]) -> Option<Self> {
        // Every etcd that starts without settings gets the same two ids.
        let cluster = |member: &EtcdMemberFacts| {
            let alone = has_borrowed_id(member, members).then(|| member.host.clone());
            Some((member.cluster_id?, alone))
        };
        // `--force-new-cluster` keeps the id of the cluster. A member without a leader can have an old list.
        let ids = |member: &EtcdMemberFacts| {
            let ids: BTreeSet<u64> = member.list.iter().map(|listed| listed.id).collect();
            (member.has_leader() && !member.is_list_in_doubt && !ids.is_empty()).then_some(ids)
        };
        let compacted = members
            .iter()
            .filter_map(|member| Some(member.hash?.compacted))
            .max();
        let hash = |member: &EtcdMemberFacts| {
            member
                .hash
                .filter(|hash| Some(hash.compacted) == compacted)
                .map(|hash| hash.hash)
        };
        match sides(members, cluster).or_else(|| sides(members, ids)) {
            Some(sides) => Some(Self::of_clusters(members, &sides)),
            None => Some(Self::of(
                "The members have different data",
                &sides(members, hash)?,
            )),
        }
    }

    fn of(what: &str, sides: &[Side<'_>]) -> Self {
        let right = right_side(sides);
        let odd = sides
            .iter()
            .filter(|side| right.is_some_and(|right| right != *side));
        let names = sides.iter().map(|side| hosts_of(side.iter().copied()));
        Self {
            headline: format!("{what}: {}", names.joined(" against ")),
            odd: odd.flatten().map(|member| member.host.clone()).collect(),
            separate: None,
        }
    }

    fn of_clusters(members: &[EtcdMemberFacts], sides: &[Side<'_>]) -> Self {
        let serving = |side: &Side<'_>| side.iter().filter(|member| member.has_leader()).count();
        let has_twins = members
            .iter()
            .any(|member| has_borrowed_id(member, members));
        let is_one_stray = right_side(sides).is_some_and(|right| {
            let strays: usize = sides
                .iter()
                .filter(|side| *side != right)
                .map(serving)
                .sum();
            serving(right) > members.len() / 2 && strays <= 1
        });
        if is_one_stray || !has_twins && sides.iter().filter(|side| serving(side) > 0).count() < 2 {
            return Self::of("The members belong to different clusters", sides);
        }
        let mut found = Self::of(
            &format!("These are {} separate clusters", sides.len()),
            sides,
        );
        let has_keys = |side: &&Side<'_>| side.iter().any(|member| member.data != MemberData::None);
        if sides.iter().filter(has_keys).count() > 1 {
            found.odd.clear();
        }
        found.separate = Some(sides.iter().map(describe_side).joined(" "));
        found
    }
}

/// `None` if all members that have a key have the same one.
fn sides<K: Ord>(
    members: &[EtcdMemberFacts],
    key: impl Fn(&EtcdMemberFacts) -> Option<K>,
) -> Option<Vec<Side<'_>>> {
    let mut sides = BTreeMap::<K, Side<'_>>::new();
    for member in members {
        if let Some(key) = key(member) {
            sides.entry(key).or_default().push(member);
        }
    }
    let mut sides: Vec<Side<'_>> = sides.into_values().collect();
    sides.sort_by_key(|side| side.first().map(|member| &member.host));
    (sides.len() > 1).then_some(sides)
}

/// True if another host has its member id, unless only this one has the address that is stored with that id.
fn has_borrowed_id(member: &EtcdMemberFacts, all: &[EtcdMemberFacts]) -> bool {
    let is_at_home = |one: &EtcdMemberFacts| {
        let stored = one.list.iter().find(|listed| Some(listed.id) == one.id);
        stored
            .zip(one.entry.as_ref())
            .is_some_and(|(stored, entry)| stored.shares_address(entry))
    };
    // A member that does not answer is looked up in its own list, so its id is certain only if that has no other.
    let id = |one: &EtcdMemberFacts| {
        one.id.filter(|_| {
            one.has_leader() || one.state == MemberState::NoLeader || one.list.len() == 1
        })
    };
    let mut twins = all.iter().filter(|other| {
        other.host != member.host && id(other).is_some() && id(other) == id(member)
    });
    twins.any(|twin| is_at_home(twin) || !is_at_home(member))
}

fn describe_side(side: &Side<'_>) -> String {
    let hosts = hosts_of(side.iter().copied());
    match side.iter().max_by_key(|member| member.revision) {
        Some(newest) if newest.data != MemberData::None => format!(
            "{hosts}: {}revision {}.",
            phrase("", newest.keys.map(|keys| count(keys, "key")), ", "),
            newest.figure(newest.revision)
        ),
        _ => format!("{hosts}: no keys."),
    }
}

fn right_side<'a, 'b>(sides: &'a [Side<'b>]) -> Option<&'a Side<'b>> {
    let mut right = sides.iter().filter(|side| {
        sides
            .iter()
            .all(|other| other == *side || outweighs(side, other))
    });
    right.next().filter(|_| right.next().is_none())
}

/// Numbers alone do not decide: members that lost their data can be the majority.
fn outweighs(side: &Side<'_>, other: &Side<'_>) -> bool {
    let serves = |side: &Side<'_>| side.iter().any(|member| member.has_leader());
    // Clients write while the members are asked. The revision of a hash was read after all the others.
    let newest = side
        .iter()
        .filter_map(|member| member.hash.map(|hash| hash.revision).max(member.revision))
        .max();
    let is_newest = other
        .iter()
        .all(|member| member.revision.is_some() && member.revision <= newest);
    let is_other_empty = other.iter().all(|member| member.data == MemberData::None);
    let is_larger = side.len() > other.len();
    let weighs_more = match (serves(side), serves(other)) {
        (true, false) => true,
        // The serving side may have been restored on purpose.
        (false, true) => false,
        _ => is_larger,
    };
    is_newest && (is_other_empty || weighs_more)
}
