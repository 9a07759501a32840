//! Members that the cluster's data names and the inventory lacks. A restore would not stop them, so they could go on as a
//! second cluster.

use serde::{Deserialize, Serialize};

use crate::{
    diagnosis::{ComparedMembers, Course, Diagnosis},
    member::{EtcdMemberFacts, ListedMember, count_voters},
    trouble::Trouble,
};

/// What a listed host gets from an unlisted member. A later one outweighs an earlier one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UnlistedSign {
    Silent,
    /// Its peer port is open, but it gives no status.
    Listens,
    /// It serves a cluster that has none of the listed members.
    Elsewhere,
    Serves {
        cluster_id: u64,
    },
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Unlisted {
    pub members: Vec<(ListedMember, UnlistedSign)>,
    quorum: usize,
}

impl Unlisted {
    /// `of_snapshot` has the members of this cluster's newest snapshot, if the members have lost what it has.
    pub fn find(
        members: &[EtcdMemberFacts],
        inventory: &[ListedMember],
        of_snapshot: &[ListedMember],
    ) -> Self {
        let cluster = ComparedMembers::new(members);
        let of_snapshot: Vec<_> = of_snapshot.iter().map(ListedMember::as_voter).collect();
        let is_unlisted = |one: &&ListedMember| {
            !inventory.iter().any(|own| own.shares_address(one))
                && members.iter().all(|member| member.id != Some(one.id))
        };
        // If nobody can tell which side is right, the members of each side count.
        let is_split = cluster
            .disagreement
            .as_ref()
            .is_some_and(|found| found.odd.is_empty());
        let sides = members
            .iter()
            .filter(|_| is_split)
            .map(|member| member.list.as_slice());
        let mut lists = cluster
            .list()
            .into_iter()
            .chain(sides)
            .chain([of_snapshot.as_slice()]);
        let list = lists
            .find(|list| list.iter().any(|one| is_unlisted(&one)))
            .unwrap_or_default();
        let mut found: Vec<_> = list
            .iter()
            .filter(is_unlisted)
            .map(|one| (one.clone(), UnlistedSign::Silent))
            .collect();
        found.sort_by_key(|(one, _)| (one.name.clone(), one.peers.clone()));
        found.dedup_by_key(|(one, _)| one.peers.clone());
        Self {
            members: found,
            quorum: count_voters(list) / 2 + 1,
        }
    }

    /// If the inventory has a member's name at another address, its host was replaced, unless the old one still serves.
    pub fn drop_replaced(&mut self, inventory: &[ListedMember]) {
        self.members.retain(|(one, sign)| {
            one.find_in(inventory).is_none() || matches!(sign, UnlistedSign::Serves { .. })
        });
    }

    pub fn with(&self, is_wanted: impl Fn(UnlistedSign) -> bool) -> Vec<&ListedMember> {
        self.members
            .iter()
            .filter(|(_, sign)| is_wanted(*sign))
            .map(|(one, _)| one)
            .collect()
    }

    pub fn serving(&self) -> Vec<&ListedMember> {
        self.with(|sign| matches!(sign, UnlistedSign::Serves { .. }))
    }

    /// The excluded hosts of the inventory could vote with them.
    pub fn could_form_quorum(&self, excluded: usize) -> bool {
        let voters = count_voters(self.with(|_| true));
        voters > 0 && voters + excluded >= self.quorum
    }

    /// Says what is known about them; `None` if there are none.
    pub fn describe(&self) -> Option<String> {
        let each = self.members.iter().map(|(one, sign)| {
            let state = match sign {
                UnlistedSign::Silent => "does not answer",
                UnlistedSign::Listens => "HAS AN OPEN PEER PORT",
                UnlistedSign::Elsewhere => "SERVES A CLUSTER without the listed members",
                UnlistedSign::Serves { .. } => "IS RUNNING",
            };
            format!("{} {state}", one.describe())
        });
        (!self.members.is_empty()).then(|| {
            format!(
                "Not in the inventory: {}.",
                each.collect::<Vec<_>>().join("; ")
            )
        })
    }

    /// `how_to_add` is a sentence.
    pub fn correct(&self, diagnosis: &mut Diagnosis, has_quorum: bool, how_to_add: &str) {
        let Some(seen) = self.describe() else { return };
        if !self.serving().is_empty() {
            *diagnosis = Diagnosis {
                course: Course::Repair,
                headline: format!(
                    "The inventory lacks running members: {}",
                    names(&self.serving()).join(", ")
                ),
                advice: format!("A restore without them could leave TWO clusters. {how_to_add}"),
            };
        } else if has_quorum {
            let silent = names(&self.with(|sign| sign == UnlistedSign::Silent)).join(", ");
            let (course, headline, advice) = if silent.is_empty() {
                (
                    Course::Nothing,
                    "The listed members are up".to_owned(),
                    how_to_add.to_owned(),
                )
            } else {
                Trouble::HostSilent.advise(&silent)
            };
            let advice = format!("{seen} {advice}");
            if diagnosis.course == Course::Nothing {
                *diagnosis = Diagnosis {
                    course,
                    headline,
                    advice,
                };
            } else {
                diagnosis.advice = format!("{} {advice}", diagnosis.advice);
            }
        } else {
            // They may be serving behind a partition, or only need a start.
            if diagnosis.course == Course::Restore && self.could_form_quorum(0) {
                diagnosis.course = Course::Undecided;
                "The inventory has too few members for a quorum"
                    .clone_into(&mut diagnosis.headline);
            }
            diagnosis.advice = format!(
                "{seen} That data was NOT READ: start these members if you can, and add their hosts. If not: {}",
                diagnosis.advice
            );
        }
    }
}

/// A member that never started has only its id.
pub fn names(members: &[&ListedMember]) -> Vec<String> {
    let name = |one: &&ListedMember| {
        if one.name.is_empty() {
            format!("{:x}", one.id)
        } else {
            one.name.replace(char::is_whitespace, "_")
        }
    };
    members.iter().map(name).collect()
}
