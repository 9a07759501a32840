//! What an entry of the raft log asks for. etcd logs a request before it decides about it.

use std::collections::BTreeSet;

use crate::{
    database::{Database, KeyVersion},
    protobuf::{Message, fields, repeated},
};

// The fields of a request. A put, a deletion and a transaction have consecutive ones, also in a branch.
const PUT: usize = 4;
const PUT_IN_BRANCH: usize = 2;
const RANGE_IN_BRANCH: usize = 1;
const COMPACTION: usize = 7;
const LEASE_GRANT: usize = 8;
const LEASE_REVOKE: usize = 9;
const ALARM: usize = 10;
const HEADER: usize = 100;
const AUTH_ENABLE: usize = 1000;
const AUTH_DISABLE: usize = 1011;
const CHANGES_OF_USERS: [usize; 9] = [1100, 1101, 1103, 1104, 1105, 1200, 1201, 1203, 1204];

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LogEntry {
    pub term: u64,
    /// The log does not say which branch of a transaction ran.
    pub(crate) writes: Vec<(Branch, KeyWrite)>,
    pub(crate) conditions: Vec<Condition>,
    /// True if it reads an earlier revision, or keeps a part of a key. etcd refuses it if that is gone.
    may_fail: bool,
    pub effect: Option<Effect>,
    /// If the user `root` has sent it: the revision of the users and roles that its login knew.
    pub root_login: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Branch {
    /// The conditions hold, or there are none.
    Then,
    Else,
    /// Inside a transaction within the transaction.
    Inner,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum KeyWrite {
    Put(Put),
    /// `end` is as in etcd's ranges.
    Delete {
        key: Vec<u8>,
        end: Vec<u8>,
    },
}

impl KeyWrite {
    pub fn covers(&self, other: &[u8]) -> bool {
        match self {
            Self::Put(put) => put.key == other,
            Self::Delete { key, end } if end.is_empty() => key == other,
            Self::Delete { key, end } => **key <= *other && (*other < **end || end == &[0]),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Put {
    pub key: Vec<u8>,
    /// `None` if the key keeps its value.
    pub value_crc: Option<u32>,
    pub value_bytes: u32,
    /// 0 for none, and `None` if the key keeps its lease.
    pub lease: Option<u64>,
    /// Only for a rescue.
    pub value: Option<Vec<u8>>,
}

impl Put {
    pub fn gives(&self, version: &KeyVersion) -> bool {
        (self.value_crc.is_none() || self.value_crc == version.value_crc)
            && self.lease.is_none_or(|lease| lease == version.lease)
    }
}

/// A comparison of a transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Condition {
    pub key: Vec<u8>,
    is_range: bool,
    /// etcd's numbers for the operator, and for the part of the key.
    operator: u64,
    target: u64,
    /// Of a value, its checksum.
    operand: i64,
}

impl Condition {
    const VALUE: u64 = 3;

    fn parse(bytes: &[u8]) -> Self {
        const RANGE_END: usize = 64;
        let message = Message::parse(bytes).unwrap_or_default();
        let target = message.number(2);
        Self {
            key: message.bytes(3).to_vec(),
            is_range: repeated(bytes, &[RANGE_END]).any(|end| !end.is_empty()),
            operator: message.number(1),
            target,
            operand: match target {
                Self::VALUE => crc32c::crc32c(message.bytes(7)).into(),
                _ => message.number((target as usize).saturating_add(4)) as i64,
            },
        }
    }

    /// `None` if a checksum cannot tell, or if it is about several keys.
    pub fn holds_for(&self, key: Option<&KeyVersion>) -> Option<bool> {
        let own = key.copied().unwrap_or_default();
        let found = match self.target {
            _ if self.is_range => return None,
            0 => own.puts,
            1 => own.created,
            2 => own.revision,
            Self::VALUE if key.is_none() => return Some(false),
            Self::VALUE if matches!(self.operator, 0 | 3) => own.value_crc?.into(),
            4 => own.lease,
            _ => return None,
        } as i64;
        match self.operator {
            0 => Some(found == self.operand),
            1 => Some(found > self.operand),
            2 => Some(found < self.operand),
            3 => Some(found != self.operand),
            _ => None,
        }
    }
}

/// A change outside the keys. It can decide whether etcd accepts a later write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    Grant { lease: u64, seconds: u64 },
    Revoke(u64),
    Compaction,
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
        let mut entry = Self {
            term: entry.number(2),
            conditions: repeated(parsed.bytes(PUT + 2), &[1])
                .map(Condition::parse)
                .collect(),
            effect: fields(request).find_map(|(field, bytes)| effect_of(field, bytes)),
            root_login: header
                .filter(|header| header.bytes(2) == b"root")
                .map(|header| header.number(3)),
            ..Self::default()
        };
        entry.add_writes(request, keeps_values);
        if entry.conditions.is_empty() {
            entry.writes.retain(|(branch, _)| *branch != Branch::Else);
        }
        entry
    }

    fn add_writes(&mut self, request: &[u8], keeps_values: bool) {
        let mut requests = vec![(request, PUT, Branch::Then)];
        while let Some((request, first, branch)) = requests.pop() {
            let request = Message::parse(request).unwrap_or_default();
            let part = |field| {
                let bytes = Some(request.bytes(field)).filter(|bytes| !bytes.is_empty())?;
                Message::parse(bytes).filter(|part| !part.bytes(1).is_empty())
            };
            if let Some(put) = part(first) {
                let value = put.bytes(2);
                let (has_value, has_lease) = (put.number(5) == 0, put.number(6) == 0);
                self.may_fail |= !(has_value && has_lease);
                let put = Put {
                    key: put.bytes(1).to_vec(),
                    value_crc: has_value.then(|| crc32c::crc32c(value)),
                    value_bytes: value.len() as u32,
                    lease: has_lease.then(|| put.number(3)),
                    value: (keeps_values && has_value).then(|| value.to_vec()),
                };
                self.writes.push((branch, KeyWrite::Put(put)));
            }
            if let Some(range) = part(first + 1) {
                let (key, end) = (range.bytes(1).to_vec(), range.bytes(2).to_vec());
                self.writes.push((branch, KeyWrite::Delete { key, end }));
            }
            self.may_fail |= first == PUT_IN_BRANCH
                && part(RANGE_IN_BRANCH).is_some_and(|read| read.number(4) != 0);
            for (field, own) in [(2, Branch::Then), (3, Branch::Else)] {
                let branch = if first == PUT { own } else { Branch::Inner };
                let inner = fields(request.bytes(first + 2)).filter(|(at, _)| *at == field);
                requests.extend(inner.map(|(_, inner)| (inner, PUT_IN_BRANCH, branch)));
            }
        }
    }

    pub(crate) fn puts(&self) -> impl Iterator<Item = &Put> {
        self.writes.iter().filter_map(|(_, write)| match write {
            KeyWrite::Put(put) => Some(put),
            KeyWrite::Delete { .. } => None,
        })
    }
}

fn effect_of(field: usize, bytes: &[u8]) -> Option<Effect> {
    let number = |field| Some(Message::parse(bytes)?.number(field));
    Some(match field {
        COMPACTION => Effect::Compaction,
        LEASE_GRANT => Effect::Grant {
            lease: number(2)?,
            seconds: number(1)?,
        },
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

/// An entry, with what is known about its fate.
pub(crate) struct Logged<'a> {
    pub index: u64,
    pub entry: &'a LogEntry,
    /// For a lease, a permission or an alarm.
    pub may_be_refused: bool,
}

impl Logged<'_> {
    /// True if etcd has made the writes of this branch.
    pub fn is_certain(&self, branch: Branch) -> bool {
        !self.may_be_refused && branch == Branch::Then && self.entry.conditions.is_empty()
    }
}

/// Returns the entries up to `last`. `database` says whether it has authentication or an alarm at that point.
pub(crate) fn fates<'a>(
    entries: &[(u64, &'a LogEntry)],
    last: u64,
    database: &Database,
) -> Vec<Logged<'a>> {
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
        let mut needed = entry.puts().filter_map(|put| put.lease);
        let mut may_be_refused = may_lack_permission
            || may_be_on(&alarm, *index, database.has_alarm)
            || entry.may_fail
            || needed.any(|lease| lease != 0 && !leases.contains(&lease));
        match entry.effect {
            Some(Effect::Grant { lease, .. }) if !may_be_refused => _ = leases.insert(lease),
            Some(Effect::Revoke(lease)) => may_be_refused |= !leases.remove(&lease),
            _ => {}
        }
        all.push(Logged {
            index: *index,
            entry,
            may_be_refused,
        });
    }
    all
}

/// `switches` are the entries that turn something on or off. etcd may have refused those, too, so both neighbours count.
fn may_be_on(switches: &[(u64, bool)], index: u64, is_on_in_the_end: bool) -> bool {
    let (before, after) = switches.split_at(switches.partition_point(|(at, _)| *at < index));
    before.last().is_some_and(|(_, is_on)| *is_on)
        || after.first().map_or(is_on_in_the_end, |(_, is_on)| !is_on)
}
