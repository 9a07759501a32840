//! What an entry of the raft log asks for. etcd logs a request before it decides about it.

use std::collections::BTreeSet;

use crate::{
    database::Database,
    protobuf::{Message, fields, repeated},
};

// The fields of a request. A put, a deletion and a transaction have consecutive ones, also in a branch.
const PUT: usize = 4;
const PUT_IN_BRANCH: usize = 2;
const LEASE_GRANT: usize = 8;
const LEASE_REVOKE: usize = 9;
const ALARM: usize = 10;
const HEADER: usize = 100;
const AUTH_ENABLE: usize = 1000;
const AUTH_DISABLE: usize = 1011;
const CHANGES_OF_USERS: [usize; 9] = [1100, 1101, 1103, 1104, 1105, 1200, 1201, 1203, 1204];

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogEntry {
    pub term: u64,
    pub writes: Vec<KeyWrite>,
    /// The log does not say which branch of a transaction ran.
    pub is_transaction: bool,
    pub effect: Option<Effect>,
    /// If the user `root` has sent it: the revision of the users and roles that its login knew.
    pub root_login: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum KeyWrite {
    Put {
        key: Vec<u8>,
        value_crc: u32,
        /// 0 for none.
        lease: u64,
        /// Only for a rescue, and outside a transaction.
        value: Option<Vec<u8>>,
    },
    /// `end` is as in etcd's ranges.
    Delete { key: Vec<u8>, end: Vec<u8> },
    /// The key has a lease.
    MayExpire(Vec<u8>),
}

/// A change outside the keys. It can decide whether etcd accepts a later write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    Grant(u64),
    Revoke(u64),
    Alarm { is_on: bool },
    Auth { is_on: bool },
    Users,
}

impl LogEntry {
    pub(crate) fn parse(entry: &Message<'_>, keeps_values: bool) -> Self {
        let mut request = entry.bytes(4);
        let mut parsed = Message::parse(request).unwrap_or_default();
        // A change of the members, or a request of the v2 API.
        if entry.number(1) != 0 || !parsed.bytes(2).is_empty() {
            (request, parsed) = (&[], Message::default());
        }
        let header = repeated(request, &[HEADER]).find_map(Message::parse);
        Self {
            term: entry.number(2),
            writes: writes_of(request, keeps_values),
            is_transaction: !parsed.bytes(PUT + 2).is_empty(),
            effect: fields(request).find_map(|(field, bytes)| effect_of(field, bytes)),
            root_login: header
                .filter(|header| header.bytes(2) == b"root")
                .map(|header| header.number(3)),
        }
    }
}

fn effect_of(field: usize, bytes: &[u8]) -> Option<Effect> {
    let number = |field| Some(Message::parse(bytes)?.number(field));
    Some(match field {
        LEASE_GRANT => Effect::Grant(number(2)?),
        LEASE_REVOKE => Effect::Revoke(number(1)?),
        ALARM => match number(1)? {
            1 => Effect::Alarm { is_on: true },
            2 => Effect::Alarm { is_on: false },
            _ => return None,
        },
        AUTH_ENABLE => Effect::Auth { is_on: true },
        AUTH_DISABLE => Effect::Auth { is_on: false },
        _ if CHANGES_OF_USERS.contains(&field) => Effect::Users,
        _ => return None,
    })
}

fn writes_of(request: &[u8], keeps_values: bool) -> Vec<KeyWrite> {
    let (mut writes, mut requests) = (Vec::new(), vec![(request, PUT)]);
    while let Some((request, first)) = requests.pop() {
        let request = Message::parse(request).unwrap_or_default();
        let part =
            |field| Message::parse(request.bytes(field)).filter(|part| !part.bytes(1).is_empty());
        if let Some(put) = part(first) {
            let (key, value, lease) = (put.bytes(1), put.bytes(2), put.number(3));
            let (keeps_old_value, keeps_old_lease) = (put.number(5) != 0, put.number(6) != 0);
            if !keeps_old_value {
                writes.push(KeyWrite::Put {
                    key: key.to_vec(),
                    value_crc: crc32c::crc32c(value),
                    lease,
                    value: (keeps_values && first == PUT).then(|| value.to_vec()),
                });
            }
            if lease != 0 || keeps_old_lease {
                writes.push(KeyWrite::MayExpire(key.to_vec()));
            }
        }
        writes.extend(part(first + 1).map(|range| KeyWrite::Delete {
            key: range.bytes(1).to_vec(),
            end: range.bytes(2).to_vec(),
        }));
        let branches = repeated(request.bytes(first + 2), &[2, 3]);
        requests.extend(branches.map(|branch| (branch, PUT_IN_BRANCH)));
    }
    writes
}

/// True if a key from `start` on is in the range of a deletion.
pub(crate) fn is_in_range(key: &[u8], start: &[u8], end: &[u8]) -> bool {
    key == start || key < end || end == [0]
}

/// What has become of a logged write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fate {
    Applied,
    /// For its lease, a permission or an alarm.
    MayBeRefused,
    InBranch,
}

/// Returns the writes up to the entry `last`. `database` says whether it has authentication or an alarm at that point.
pub(crate) fn fates<'a>(
    entries: &[(u64, &'a LogEntry)],
    last: u64,
    database: &Database,
) -> Vec<(&'a KeyWrite, Fate)> {
    let (mut auth, mut alarm) = (Vec::new(), Vec::new());
    for (index, entry) in entries {
        match entry.effect {
            Some(Effect::Auth { is_on }) => auth.push((*index, is_on)),
            Some(Effect::Alarm { is_on }) => alarm.push((*index, is_on)),
            _ => {}
        }
    }
    let (mut all, mut leases) = (Vec::new(), BTreeSet::new());
    for (index, entry) in entries.iter().take_while(|(index, _)| *index <= last) {
        let may_lack_permission = may_be_on(&auth, *index, database.has_auth)
            && entry.root_login != Some(database.auth_revision);
        let may_be_refused = may_lack_permission || may_be_on(&alarm, *index, database.has_alarm);
        match entry.effect {
            Some(Effect::Grant(lease)) if !may_be_refused => _ = leases.insert(lease),
            Some(Effect::Revoke(lease)) => _ = leases.remove(&lease),
            _ => {}
        }
        for write in &entry.writes {
            let fate = match write {
                _ if entry.is_transaction => Fate::InBranch,
                _ if may_be_refused => Fate::MayBeRefused,
                KeyWrite::Put { lease, .. } if *lease != 0 && !leases.contains(lease) => {
                    Fate::MayBeRefused
                }
                _ => Fate::Applied,
            };
            all.push((write, fate));
        }
    }
    all
}

/// `switches` are the entries that turn something on or off. etcd may have refused those, too, so both neighbours count.
fn may_be_on(switches: &[(u64, bool)], index: u64, is_on_in_the_end: bool) -> bool {
    let (before, after) = switches.split_at(switches.partition_point(|(at, _)| *at < index));
    before.last().is_some_and(|(_, is_on)| *is_on)
        || after.first().map_or(is_on_in_the_end, |(_, is_on)| !is_on)
}
