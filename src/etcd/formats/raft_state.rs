//! The members and the v2 keys, from a raft snapshot (`.snap`) and the log's entries after it.
//!
//! The database cannot replace them. It has no v2 keys, a restore with 3.4 leaves former members in it, and 3.5.1 to 3.5.19
//! do not write the promotion of a learner to it.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

use crate::{member::ListedMember, protobuf::Message};

/// The v2 store has the cluster's own settings below `/0`, and the keys of clients below `/1`.
const MEMBERS: &str = "/0/members/";
const CLIENT_KEYS: &str = "/1/";

/// Each record of a member has only some of these.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct Attributes {
    name: Option<String>,
    #[serde(rename = "peerURLs")]
    peers: Option<Vec<String>>,
    #[serde(rename = "clientURLs")]
    clients: Option<Vec<String>>,
    #[serde(rename = "isLearner")]
    is_learner: bool,
    #[serde(rename = "isPromote")]
    is_promote: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RaftChange {
    Add(u64, Attributes),
    Promote(u64),
    Update(u64, Attributes),
    Remove(u64),
    SetKey(String),
    DeleteKey { path: String, is_recursive: bool },
}

impl RaftChange {
    /// The id of the member that it is about.
    pub(crate) fn member(&self) -> Option<u64> {
        match self {
            Self::Add(id, _) | Self::Promote(id) | Self::Update(id, _) | Self::Remove(id) => {
                Some(*id)
            }
            Self::SetKey(_) | Self::DeleteKey { .. } => None,
        }
    }

    pub(crate) fn added(&self) -> Option<ListedMember> {
        let Self::Add(id, given) = self else {
            return None;
        };
        let mut new = ListedMember {
            id: *id,
            is_learner: given.is_learner,
            ..ListedMember::default()
        };
        given.clone().write_to(&mut new);
        Some(new)
    }

    /// `None` for every other entry, such as a write of the v3 API.
    pub(crate) fn of_entry(entry: &Message<'_>) -> Option<Self> {
        let data = Message::parse(entry.bytes(4))?;
        if entry.number(1) == 0 {
            return Self::of_v2_request(&data);
        }
        let (id, member) = (
            data.number(3),
            serde_json::from_slice::<Attributes>(data.bytes(4)).unwrap_or_default(),
        );
        Some(match data.number(2) {
            1 => Self::Remove(id),
            2 => Self::Update(id, member),
            _ if member.is_promote => Self::Promote(id),
            _ => Self::Add(id, member),
        })
    }

    fn of_v2_request(request: &Message<'_>) -> Option<Self> {
        let path = || String::from_utf8_lossy(request.bytes(3)).into_owned();
        match request.bytes(2) {
            b"PUT" if request.number(5) == 0 => Self::of_node(path(), request.bytes(4)),
            b"POST" => Self::of_node(path() + "/*", &[]),
            // A deletion with a condition may have failed.
            b"DELETE" if request.bytes(6).is_empty() && request.number(7) == 0 => {
                Some(Self::DeleteKey {
                    path: path(),
                    is_recursive: request.number(12) != 0,
                })
            }
            _ => None,
        }
    }

    fn of_node(path: String, value: &[u8]) -> Option<Self> {
        if path.starts_with(CLIENT_KEYS) {
            return Some(Self::SetKey(path));
        }
        let (id, part) = path.strip_prefix(MEMBERS)?.split_once('/')?;
        let (id, member) = (
            u64::from_str_radix(id, 16).ok()?,
            serde_json::from_slice(value).ok()?,
        );
        Some(if part == "raftAttributes" {
            Self::Add(id, member)
        } else {
            Self::Update(id, member)
        })
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Store {
    root: Node,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Node {
    path: String,
    value: String,
    children: Option<BTreeMap<String, Node>>,
}

#[derive(Debug, Default)]
pub struct RaftState {
    pub members: Vec<ListedMember>,
    /// Keys that have expired since the snapshot are still in it.
    v2_keys: BTreeSet<String>,
}

impl RaftState {
    /// `None` if the file is damaged.
    pub fn of_snapshot(file: &[u8]) -> Option<Self> {
        let file = Message::parse(file)
            .filter(|file| file.number(1) == u64::from(crc32c::crc32c(file.bytes(2))))?;
        let store: Store = serde_json::from_slice(Message::parse(file.bytes(2))?.bytes(1)).ok()?;
        let (mut state, mut nodes) = (Self::default(), vec![store.root]);
        // The last name comes first, so `raftAttributes` adds a member before `attributes` names it.
        while let Some(node) = nodes.pop() {
            match node.children {
                Some(children) => nodes.extend(children.into_values()),
                None => RaftChange::of_node(node.path, node.value.as_bytes())
                    .into_iter()
                    .for_each(|change| state.apply(change, true)),
            }
        }
        Some(state)
    }

    pub fn has_v2_keys(&self) -> bool {
        !self.v2_keys.is_empty()
    }

    /// The other members may have committed what this one has not. Such an entry can add something, but removes nothing.
    pub(crate) fn apply(&mut self, change: RaftChange, is_committed: bool) {
        match change {
            RaftChange::Add(..) => {
                // The log also has the changes that etcd has refused.
                let new = change.added().filter(|new| {
                    !self
                        .members
                        .iter()
                        .any(|old| old.id == new.id || old.shares_address(new))
                });
                self.members.extend(new);
            }
            RaftChange::Promote(id) => self.change_member(id, |member| member.is_learner = false),
            RaftChange::Update(id, given) => {
                self.change_member(id, |member| given.write_to(member));
            }
            RaftChange::SetKey(path) => _ = self.v2_keys.insert(path),
            _ if !is_committed => {}
            RaftChange::Remove(id) => self.members.retain(|member| member.id != id),
            RaftChange::DeleteKey { path, is_recursive } => {
                self.v2_keys.remove(&path);
                if is_recursive {
                    // `0` is the character after `/`.
                    self.v2_keys
                        .extract_if(format!("{path}/")..format!("{path}0"), |_| true)
                        .for_each(drop);
                }
            }
        }
    }

    fn change_member(&mut self, id: u64, change: impl FnOnce(&mut ListedMember)) {
        if let Some(member) = self.members.iter_mut().find(|member| member.id == id) {
            change(member);
        }
    }
}

impl Attributes {
    fn write_to(self, member: &mut ListedMember) {
        if let Some(name) = self.name {
            member.name = name;
        }
        if let Some(peers) = self.peers {
            member.peers = peers;
        }
        if let Some(clients) = self.clients {
            member.clients = clients;
        }
    }
}
