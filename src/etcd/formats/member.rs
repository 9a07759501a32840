//! What is known about one member.

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::{last_error::LogFindings, limits::HostLimits, raft_state::RaftState};

/// An entry of etcd's own list of members, from `etcdctl member list` or from a database.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListedMember {
    #[serde(alias = "ID")]
    pub id: u64,
    /// Empty if it never started.
    #[serde(default)]
    pub name: String,
    #[serde(rename = "peerURLs")]
    pub peers: Vec<String>,
    #[serde(default, rename = "clientURLs")]
    pub clients: Vec<String>,
    #[serde(default, rename = "isLearner")]
    pub is_learner: bool,
}

impl ListedMember {
    /// Parses `NAME=PEER`, as in `--initial-cluster`.
    pub fn from_entry(entry: &str) -> Self {
        let (name, peer) = entry.split_once('=').unwrap_or((entry, ""));
        Self {
            name: name.to_owned(),
            peers: vec![peer.to_owned()],
            ..Self::default()
        }
    }

    /// For a member that only a log knows. Nothing listens at its address.
    pub(crate) fn without_address(id: u64) -> Self {
        Self {
            id,
            peers: vec!["http://127.0.0.1:1".to_owned()],
            ..Self::default()
        }
    }

    /// Its part of `--initial-cluster`.
    pub fn entry(&self) -> String {
        let entries = self
            .peers
            .iter()
            .map(|peer| format!("{}={peer}", self.name));
        entries.collect::<Vec<_>>().join(",")
    }

    pub fn shares_address(&self, other: &Self) -> bool {
        self.peers.iter().any(|peer| other.peers.contains(peer))
    }

    /// Finds it by its address, or else by its name.
    pub fn find_in<'a>(&self, list: &'a [Self]) -> Option<&'a Self> {
        let by_address = list.iter().find(|other| self.shares_address(other));
        by_address.or_else(|| list.iter().find(|other| other.name == self.name))
    }

    /// For a member of a list that proves nothing.
    #[must_use]
    pub fn as_voter(&self) -> Self {
        Self {
            is_learner: false,
            ..self.clone()
        }
    }

    pub fn describe(&self) -> String {
        let name = if self.name.is_empty() {
            "one that never started"
        } else {
            &self.name
        };
        format!("{name} ({})", self.peers.join(", "))
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MemberState {
    /// Its host was not reached.
    #[default]
    Unknown,
    Stopped,
    Silent,
    Copying,
    NoLeader,
    Learner,
    Follower,
    Leader,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MemberData {
    #[default]
    Unknown,
    Yes,
    None,
    /// The member cannot start with it.
    Damaged,
    /// etcd has raised the alarm CORRUPT for this member.
    Corrupt,
}

impl MemberData {
    pub fn is_gone(self) -> bool {
        matches!(self, Self::None | Self::Damaged | Self::Corrupt)
    }

    pub fn as_str(self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::Yes => "yes",
            Self::None => "none",
            Self::Damaged => "damaged",
            Self::Corrupt => "corrupt",
        }
    }
}

/// A fault in the settings or the host of a member. A restore does not repair it.
#[derive(Debug, Clone, PartialEq, Eq, Error, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Obstacle {
    #[error(
        "the certificate {0} has expired. Renew it (kubeadm certs renew all, with kubeadm), and restart the member"
    )]
    ExpiredCertificate(String),
    #[error(
        "--force-new-cluster removes all other members at every start. Delete it from the settings, and restart the member"
    )]
    ForceNewCluster,
    #[error(
        "the API server's certificate {0} has expired. Renew it (kubeadm certs renew all, with kubeadm), and restart the API server"
    )]
    ExpiredApiCertificate(String),
    #[error(
        "etcd listens on {0}, an address that the host no longer has. Give it back, or change it in etcd's settings, its certificates and the inventory"
    )]
    MissingAddress(String),
    #[error(
        "kubelet does not run, so no manifest starts or stops etcd. Run: systemctl start kubelet"
    )]
    StoppedKubelet,
    #[error(
        "the disk of {0} is full. Free some space, but delete nothing in etcd's directory. Then start the member"
    )]
    FullDisk(String),
}

impl Obstacle {
    /// False if only a client suffers from it, so that etcd can be restored first.
    pub fn stops_etcd(&self) -> bool {
        !matches!(self, Self::ExpiredApiCertificate(_))
    }
}

/// The answer to `endpoint hashkv`, for a revision that all members have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataHash {
    pub hash: u64,
    /// Only hashes with the same value here can be compared.
    pub compacted: i64,
    /// The member's own revision when it answered.
    pub revision: u64,
}

/// Other members that serve, and that this one fails to call.
#[derive(Debug, Clone, PartialEq, Eq, Error, Serialize, Deserialize)]
#[error("cannot call {hosts}, so clients can lose their leases there. It logs: “{error}”")]
pub struct FailingCalls {
    pub hosts: String,
    pub error: String,
    /// The host among them that no other member can call either, if there is one.
    #[serde(default)]
    pub unreachable: Option<String>,
}

/// Journals contain this, so a new field needs a default.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct EtcdMemberFacts {
    pub host: String,
    pub state: MemberState,
    pub data: MemberData,
    /// Why it cannot start with its data.
    pub damage: Option<String>,
    /// True if etcd may start in spite of that damage, and then serves wrong data.
    pub has_wrong_data: bool,
    /// Its log has the last write of every key from this revision on.
    pub logged_since: Option<u64>,
    /// True if it cannot start with its data, and has a write-ahead log.
    pub has_only_log: bool,
    pub obstacles: Vec<Obstacle>,
    /// Another reason why it does not start, with the repair. It says nothing about the need for a restore.
    pub hindrance: Option<String>,
    #[serde(flatten)]
    pub log: LogFindings,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failing_calls: Option<FailingCalls>,
    /// Its name and peer address in the inventory.
    #[serde(skip)]
    pub entry: Option<ListedMember>,
    /// Another directory that has data, if its own has none.
    pub data_nearby: Option<String>,
    /// The owner of its directory, only if the user that it runs as is unknown.
    pub kept_owner: Option<String>,
    /// The lines that define `ctl` in a shell on its host: etcdctl with its address and certificates.
    pub defines_ctl: Vec<String>,
    /// The commands that end the alarm NOSPACE on its host.
    pub frees_space: Vec<String>,
    pub revision: Option<u64>,
    pub keys: Option<u64>,
    pub version: Option<String>,
    pub id: Option<u64>,
    pub cluster_id: Option<u64>,
    /// Empty if it is unknown.
    pub list: Vec<ListedMember>,
    /// True if neither the running member nor a whole raft log gave the list. It then has everyone who may vote.
    pub is_list_in_doubt: bool,
    pub has_v2_keys: bool,
    pub hash: Option<DataHash>,
    pub has_alarm: bool,
    /// The alarm NOSPACE.
    pub is_full: bool,
    pub has_api_server: bool,
    pub megabytes: u64,
    pub notes: Vec<String>,
    pub limits: HostLimits,
}

impl EtcdMemberFacts {
    pub fn unknown(host: &str) -> Self {
        Self {
            host: host.to_owned(),
            ..Self::default()
        }
    }

    pub fn has_leader(&self) -> bool {
        matches!(
            self.state,
            MemberState::Learner | MemberState::Follower | MemberState::Leader
        )
    }

    /// The database of a member that has never stored a key has revision 0 or 1.
    pub fn set_revision(&mut self, revision: u64) {
        self.revision = Some(revision);
        self.data = if revision > 1 {
            MemberData::Yes
        } else {
            MemberData::None
        };
    }

    /// A whole raft log replaces what was known. A part of it can only add to that.
    pub fn take_raft_state(&mut self, state: &RaftState, is_whole: bool) {
        self.has_v2_keys = state.has_v2_keys() || self.has_v2_keys && !is_whole;
        self.is_list_in_doubt = !is_whole || state.members.is_empty();
        let mut others = std::mem::replace(&mut self.list, state.members.clone());
        for member in &mut self.list {
            // From 3.6 on, the log has a member's name in a request of the v3 API.
            if let Some(known) = others.extract_if(.., |known| known.id == member.id).next()
                && member.clients.is_empty()
                && !known.name.is_empty()
            {
                (member.name, member.clients) = (known.name, known.clients);
            }
            member.is_learner &= is_whole;
        }
        if self.is_list_in_doubt {
            self.list.append(&mut others);
        }
    }

    pub fn set_damage(&mut self, why: String) {
        (self.data, self.damage) = (MemberData::Damaged, Some(why));
    }

    /// `why` completes "Its database …". Its revision and its keys prove nothing then.
    pub fn set_wrong_data(&mut self, why: impl std::fmt::Display) {
        self.set_damage(format!("its database {why}"));
        (self.has_wrong_data, self.revision, self.keys) = (true, None, None);
    }

    /// True if another start would only panic again.
    pub fn always_panics(&self) -> bool {
        self.log.panics_at_start && self.hindrance.is_none()
    }

    pub fn describe_state(&self) -> &'static str {
        match self.state {
            _ if self.damage.is_some() && !self.has_wrong_data || self.hindrance.is_some() => {
                "cannot start"
            }
            MemberState::Unknown => "was not reached",
            MemberState::Stopped => "is stopped",
            MemberState::Silent => "is running, but does not answer",
            MemberState::Copying => "is copying the data from the leader",
            MemberState::NoLeader => "has no leader",
            MemberState::Learner => "is a learner (has no vote)",
            MemberState::Follower => "follows the leader",
            MemberState::Leader => "is the leader",
        }
    }

    /// Formats its revision or its number of keys.
    pub fn figure(&self, number: Option<u64>) -> String {
        match number {
            _ if self.data == MemberData::None => "none".to_owned(),
            Some(number) => number.to_string(),
            None => "unknown".to_owned(),
        }
    }

    pub fn describe(&self) -> String {
        let mut first = format!("{}, data: {}", self.describe_state(), self.data.as_str());
        if self.data != MemberData::None {
            first = format!(
                "{first}, revision {}, keys {}",
                self.figure(self.revision),
                self.figure(self.keys)
            );
        }
        let obstacles = self.obstacles.iter().map(ToString::to_string);
        let parts = [first]
            .into_iter()
            .chain(self.damage.clone())
            .chain(obstacles)
            .chain(self.hindrance.clone())
            .chain(self.log.describe_stops().map(|stops| format!("it {stops}")))
            .chain(
                self.log
                    .last_error
                    .iter()
                    .map(|error| format!("its last error: {error}")),
            )
            .chain(self.notes.clone());
        parts.collect::<Vec<_>>().join("; ")
    }
}

/// A restore with 3.4 leaves the old members in the database, next to the new ones with their addresses.
pub fn count_voters<'a>(list: impl IntoIterator<Item = &'a ListedMember>) -> usize {
    let voters = list.into_iter().filter(|one| !one.is_learner);
    voters
        .map(|one| &one.peers)
        .collect::<std::collections::BTreeSet<_>>()
        .len()
}

/// Joins the names of their hosts.
pub fn hosts_of<'a>(members: impl IntoIterator<Item = &'a EtcdMemberFacts>) -> String {
    let hosts: Vec<&str> = members
        .into_iter()
        .map(|member| member.host.as_str())
        .collect();
    hosts.join(", ")
}
