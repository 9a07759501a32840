//! Decides whose snapshot a file is.
//!
//! A snapshot does not have the id of its cluster, and the ids of members change at every restore. Firstlight compares
//! the addresses and names of the members, and the uid of the namespace `kube-system`.

use crate::{database::Database, member::ListedMember};

/// Every etcd without settings has one of these addresses.
const DEFAULT_PEERS: [&str; 2] = ["http://localhost:2380", "http://127.0.0.1:2380"];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    Own,
    /// It has our members, but another Kubernetes: the cluster was set up again since.
    EarlierLife,
    Unknown,
    /// Ours, but a restore has put older data in its place on purpose.
    GivenUp,
    /// An earlier life whose successor has been in use for a while. Their revisions cannot be compared.
    Replaced,
    /// Only its members differ: it is of another cluster, or of this one on its former hosts.
    OtherMembers,
    Foreign,
}

impl Origin {
    /// `members` are those of the inventory, and `current` is the data of the cluster, if it has any.
    pub fn of(snapshot: &Database, members: &[ListedMember], current: Option<&Database>) -> Self {
        let ours = || {
            members
                .iter()
                .chain(current.into_iter().flat_map(|current| &current.members))
        };
        let shared: Vec<_> = snapshot
            .members
            .iter()
            .filter(|one| ours().any(|our| our.shares_address(one)))
            .collect();
        let has_address = shared
            .iter()
            .flat_map(|one| &one.peers)
            .any(|peer| !DEFAULT_PEERS.contains(&peer.as_str()));
        let has_name = snapshot
            .members
            .iter()
            .any(|one| ours().any(|our| our.name == one.name));
        let uid = current.and_then(|current| current.kubernetes_uid.as_ref());
        let is_same_uid = snapshot
            .kubernetes_uid
            .as_ref()
            .zip(uid)
            .map(|(one, other)| one == other);
        let is_our_past = || {
            current.is_some_and(|current| {
                snapshot.leads_to(current)
                    && current
                        .keys
                        .values()
                        .any(|key| key.revision <= snapshot.revision)
            })
        };
        let is_in_use = current.is_none_or(|current| !current.keys.is_empty());
        match is_same_uid {
            Some(false) if !shared.is_empty() => Self::EarlierLife,
            Some(false) => Self::Foreign,
            // A restore with 3.4 keeps the old members, so a clone of this cluster lists ours next to its own.
            _ if has_address
                && shared.len() < snapshot.members.len()
                && shared.len() >= members.len()
                && is_in_use
                && !is_our_past() =>
            {
                Self::Unknown
            }
            _ if has_address => Self::Own,
            // A copy of this cluster has its uid, too, but goes its own way.
            Some(true) if is_our_past() => Self::Own,
            None if !shared.is_empty() && is_our_past() => Self::Own,
            None if !has_name && shared.is_empty() && !snapshot.members.is_empty() => {
                let has_other_history = current.is_some_and(|current| {
                    !snapshot.leads_to(current) && !current.leads_to(snapshot)
                });
                if has_other_history {
                    Self::Foreign
                } else {
                    Self::OtherMembers
                }
            }
            _ => Self::Unknown,
        }
    }

    pub fn as_str(self) -> &'static str {
        match self {
            Self::Own | Self::GivenUp => "ours",
            Self::EarlierLife | Self::Replaced | Self::Unknown | Self::OtherMembers => "unknown",
            Self::Foreign => "FOREIGN",
        }
    }

    pub fn warning(self, snapshot: &Database) -> Option<String> {
        let members: Vec<_> = snapshot
            .members
            .iter()
            .take(3)
            .map(ListedMember::describe)
            .collect();
        let members = if members.is_empty() {
            "unknown".to_owned()
        } else {
            members.join(", ")
        };
        match self {
            Self::Own => None,
            Self::GivenUp => Some(
                "An earlier session has restored older data in its place, on purpose".to_owned(),
            ),
            Self::EarlierLife | Self::Replaced => Some(
                "It has these members, but another Kubernetes: this cluster was set up again since"
                    .to_owned(),
            ),
            Self::Unknown => Some(format!(
                "It is unknown whose snapshot this is. Its members: {members}"
            )),
            Self::OtherMembers => Some(format!(
                "It has OTHER MEMBERS: it is of another cluster, or of this one on its former hosts. Its members: {members}"
            )),
            Self::Foreign => Some(format!(
                "It is a snapshot of ANOTHER CLUSTER. That is right only if these machines replace its members: {members}"
            )),
        }
    }
}
