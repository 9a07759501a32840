//! Prepares a copy of a member's files, so that etcd replays the log on another database.
//!
//! etcd begins at a raft snapshot (`.snap`) that its log records, and refuses a database that is older. It keeps only five
//! such files, so the copy gets a new one, for the last entry in the database.

use serde_json::{Map, Value, json};

use crate::{
    database::Database,
    member::ListedMember,
    protobuf::{bytes_field, number_field},
    raft_state::RaftChange,
    wal::{LogPart, SNAPSHOT, STATE},
};

/// Records that replace everything after an offset in the last file of a log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogEnding {
    pub offset: usize,
    pub records: Vec<u8>,
}

/// A file `.snap`, without the keys of the v2 API.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StartingPoint {
    pub index: u64,
    pub term: u64,
    pub members: Vec<ListedMember>,
    pub version: Option<String>,
}

impl StartingPoint {
    /// `None` if the log lacks the last entry of the base.
    pub fn of(base: &Database, log: LogPart<'_>) -> Option<Self> {
        let index = base.applied_index?;
        let entries = log.entries();
        let (_, entry) = entries.iter().find(|(at, _)| *at == index)?;
        let mut changes = log.changes();
        changes.retain(|(at, _)| *at > index);
        let later: Vec<_> = changes.into_iter().map(|(_, change)| change).collect();
        Some(Self {
            index,
            term: entry.term,
            members: members_before(&later, &base.members, log.last()?.member_id),
            version: base.version.clone(),
        })
    }

    pub fn file_name(&self) -> String {
        format!("{:016x}-{:016x}.snap", self.term, self.index)
    }

    pub fn file(&self) -> Vec<u8> {
        let metadata = [
            bytes_field(1, &self.voters()),
            number_field(2, self.index),
            number_field(3, self.term),
        ];
        let snapshot = [
            bytes_field(1, self.store().to_string().as_bytes()),
            bytes_field(2, &metadata.concat()),
        ]
        .concat();
        [
            number_field(1, crc32c::crc32c(&snapshot).into()),
            bytes_field(2, &snapshot),
        ]
        .concat()
    }

    /// A database can lack the promotion of a learner. The copy keeps only one member, so all count as voters.
    fn voters(&self) -> Vec<u8> {
        let ids = self.members.iter().map(|member| member.id);
        ids.flat_map(|id| number_field(1, id)).collect()
    }

    /// The v2 store, in which etcd keeps its members.
    fn store(&self) -> Value {
        let members = self.members.iter().map(|member| {
            let path = format!("/0/members/{:x}", member.id);
            let parts = [
                ("raftAttributes", json!({ "peerURLs": member.peers })),
                ("attributes", json!({ "name": member.name })),
            ];
            let parts =
                parts.map(|(name, value)| leaf(&format!("{path}/{name}"), &value.to_string()));
            directory(&path, parts)
        });
        let version = self
            .version
            .iter()
            .map(|version| leaf("/0/version", version));
        let cluster = directory("/0", version.chain([directory("/0/members", members)]));
        json!({ "Root": directory("/", [cluster, directory("/1", [])]).1 })
    }
}

/// A node of the v2 store, with its name.
type Node = (String, Value);

fn leaf(path: &str, value: &str) -> Node {
    (name_in(path), json!({ "Path": path, "Value": value }))
}

fn directory(path: &str, children: impl IntoIterator<Item = Node>) -> Node {
    let children = Map::from_iter(children);
    (
        name_in(path),
        json!({ "Path": path, "Value": "", "Children": children }),
    )
}

fn name_in(path: &str) -> String {
    path.rsplit('/').next().unwrap_or_default().to_owned()
}

/// The members before these changes. etcd panics if an entry speaks of a member that it does not know.
///
/// With 3.4, the `stored` members can be ahead of the database's last entry. They also include those from before a restore,
/// and etcd would refuse a new member with the address of such a one.
pub fn members_before(
    later: &[RaftChange],
    stored: &[ListedMember],
    own: u64,
) -> Vec<ListedMember> {
    let first_about = |id| later.iter().find(|change| change.member() == Some(id));
    let has_run = |id| {
        later
            .iter()
            .any(|change| matches!(change, RaftChange::Update(one, _) if *one == id))
    };
    let is_succeeded = |member: &ListedMember| {
        let mut added = later.iter().filter_map(RaftChange::added);
        added.any(|new| new.shares_address(member) && has_run(new.id))
    };
    let mut members = stored.to_vec();
    for id in later.iter().filter_map(RaftChange::member) {
        if members.iter().all(|member| member.id != id) {
            members.push(ListedMember::without_address(id));
        }
    }
    members.retain(|member| match first_about(member.id) {
        Some(RaftChange::Add(..)) => false,
        Some(_) => true,
        None => member.id == own || !is_succeeded(member),
    });
    members
}

impl LogEnding {
    /// Records the starting point, and marks the entries up to an index as committed.
    ///
    /// etcd confirms a write before the mark for it is on disk, and `--force-new-cluster` drops all entries after the mark.
    pub fn new(log: LogPart<'_>, start: Option<&StartingPoint>, committed: u64) -> Option<Self> {
        let (last, end) = log.last().zip(log.end())?;
        let mark = start.map(|start| {
            let fields = [
                number_field(1, start.index),
                number_field(2, start.term),
                bytes_field(3, &start.voters()),
            ];
            (SNAPSHOT, fields.concat())
        });
        let state = [
            number_field(1, last.term.max(end.term)),
            number_field(3, committed.max(start.map_or(0, |start| start.index))),
        ];
        let (mut crc, mut records) = (last.crc, Vec::new());
        for (kind, contents) in mark.into_iter().chain([(STATE, state.concat())]) {
            crc = crc32c::crc32c_append(crc, &contents);
            let record = [
                number_field(1, kind),
                number_field(2, crc.into()),
                bytes_field(3, &contents),
            ]
            .concat();
            let padding = record.len().next_multiple_of(8) - record.len();
            let mut frame = record.len() as u64;
            if padding > 0 {
                frame |= (0x80 | padding as u64) << 56;
            }
            records.extend([frame.to_le_bytes().to_vec(), record, vec![0; padding]].concat());
        }
        Some(Self {
            offset: last.bytes,
            records,
        })
    }
}
