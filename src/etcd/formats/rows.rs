//! Turns the pairs of a database into its keys, and checks that its history is whole.

use std::collections::{BTreeMap, HashMap};

use crate::{
    database::{Database, KeyVersion, ReadError, key_name},
    kubernetes::{self, IDENTITY_PATH, Mark},
    member::ListedMember,
    protobuf::Message,
};

/// A revision, and the place within its transaction.
pub(crate) type Position = (u64, u64);

pub(crate) const APPLIED_INDEX: &[u8] = b"consistent_index";
pub(crate) const COMPACTED: &[u8] = b"finishedCompactRev";

/// What is kept of a pair. Its bucket is not known yet.
#[derive(Clone)]
pub(crate) enum Pair {
    Change(Change),
    Member(Box<ListedMember>),
    AppliedIndex(u64),
    Compacted(u64),
    Version(String),
    HasAuth(bool),
    AuthRevision(u64),
    Lease(u64),
    Other,
}

#[derive(Clone)]
pub(crate) struct Change {
    pub at: Position,
    key: String,
    /// It has no value if it deletes the key.
    pub version: KeyVersion,
    encryption_key: Option<Box<str>>,
    kubernetes_uid: Option<Box<str>>,
    mark: Option<Mark>,
}

impl Change {
    pub fn is_deletion(&self) -> bool {
        self.version.value_crc.is_none()
    }

    /// A compaction keeps the last put of each key, so every later change has the one before it.
    fn continues(&self, before: Option<&Self>) -> bool {
        let (own, before) = (self.version, before.filter(|one| !one.is_deletion()));
        match before.map(|before| before.version) {
            _ if self.is_deletion() => before.is_some(),
            _ if own.is_garbled => false,
            Some(before) => {
                own.created == before.created && own.puts == before.puts.wrapping_add(1)
            }
            None => own.puts == 1,
        }
    }
}

pub(crate) fn summarize(key: &[u8], value: &[u8]) -> Pair {
    let pair = match key {
        APPLIED_INDEX => big_endian(value).map(Pair::AppliedIndex),
        COMPACTED | b"scheduledCompactRev" => big_endian(value).map(Pair::Compacted),
        b"clusterVersion" => Some(Pair::Version(key_name(value))),
        b"authEnabled" => Some(Pair::HasAuth(value != [0])),
        b"authRevision" => big_endian(value).map(Pair::AuthRevision),
        _ if let Some(id) = lease_id(key, value) => Some(Pair::Lease(id)),
        _ if value.starts_with(b"{") => serde_json::from_slice(value).ok().map(Pair::Member),
        _ => parse_change(key, value).map(Pair::Change),
    };
    pair.unwrap_or(Pair::Other)
}

/// A lease has its id in its key and in its value, and then its time.
pub(crate) fn lease_id(key: &[u8], value: &[u8]) -> Option<u64> {
    let (id, lease) = (
        u64::from_be_bytes(key.try_into().ok()?),
        Message::parse(value)?,
    );
    (lease.number(1) == id && lease.number(2) > 0 && lease.bytes(2).is_empty()).then_some(id)
}

fn parse_change(row: &[u8], message: &[u8]) -> Option<Change> {
    let sub = row.get(8..)?.strip_prefix(b"_")?;
    let is_deletion = match sub.get(8..)? {
        b"" => false,
        b"t" => true,
        _ => return None,
    };
    let (revision, message) = (big_endian(row)?, Message::parse(message)?);
    let (key, value) = (key_name(message.bytes(1)), message.bytes(5));
    let uid = key.ends_with(IDENTITY_PATH).then(|| kubernetes::uid(value));
    let (created, puts) = (message.number(2), message.number(4));
    let is_plausible = message.number(3) == revision
        && (1..=revision).contains(&created)
        && (puts > 1 || puts == 1 && created == revision);
    Some(Change {
        mark: Mark::of(&key, value),
        at: (revision, big_endian(sub)?),
        key,
        version: KeyVersion {
            revision,
            value_crc: (!is_deletion).then(|| crc32c::crc32c(value)),
            value_bytes: value.len() as u32,
            created,
            puts,
            lease: message.number(6),
            is_garbled: !is_deletion && !is_plausible,
        },
        encryption_key: kubernetes::encryption_key(value).map(Into::into),
        kubernetes_uid: uid.flatten().map(Into::into),
    })
}

/// etcd's numbers are signed, and never negative.
fn big_endian(bytes: &[u8]) -> Option<u64> {
    i64::from_be_bytes(*bytes.first_chunk()?).try_into().ok()
}

/// The key of a row in the file.
pub(crate) fn row_key((revision, place): Position, is_deletion: bool) -> Vec<u8> {
    let mark: &[u8] = if is_deletion { b"t" } else { b"" };
    [
        &revision.to_be_bytes()[..],
        b"_",
        &place.to_be_bytes(),
        mark,
    ]
    .concat()
}

/// Each write has the next revision, and only a compaction removes rows. The first write has revision 2.
pub(crate) fn lacks_rows_between(last: Position, next: Position, compacted: u64) -> bool {
    let first_of_next = (last.0.max(compacted).max(1) + 1, 0);
    next.0 > compacted && next != first_of_next && next != (last.0, last.1 + 1)
}

/// Takes the pairs of each bucket, by its name. Also returns the first fault of the history.
pub(crate) fn assemble(mut buckets: HashMap<&[u8], Vec<&Pair>>) -> (Database, Option<ReadError>) {
    let mut take = |name: &str| buckets.remove(name.as_bytes()).unwrap_or_default();
    let mut database = Database {
        has_alarm: !take("alarm").is_empty(),
        ..Database::default()
    };
    let leases = take("lease");
    let has_wrong_lease = leases.iter().any(|pair| !matches!(pair, Pair::Lease(_)));
    let settings = ["meta", "members", "cluster", "auth"]
        .map(&mut take)
        .concat();
    for pair in settings.into_iter().chain(leases) {
        match pair.clone() {
            Pair::Member(member) => database.members.push(*member),
            Pair::AppliedIndex(index) => database.applied_index = Some(index),
            Pair::Compacted(revision) => database.compacted = database.compacted.max(revision),
            Pair::Version(version) => database.version = Some(version),
            Pair::HasAuth(has_auth) => database.has_auth = has_auth,
            Pair::AuthRevision(revision) => database.auth_revision = revision,
            Pair::Lease(id) => _ = database.leases.insert(id),
            Pair::Change(_) | Pair::Other => {}
        }
    }
    database
        .members
        .sort_by(|one, other| one.name.cmp(&other.name));
    // A member that never joined a cluster has no such bucket.
    let fault = apply(&mut database, &take("key"));
    let lacks_index = database.applied_index.is_none() && !database.keys.is_empty();
    (
        database,
        fault
            .or(lacks_index.then_some(ReadError::NoIndex))
            .or(has_wrong_lease.then_some(ReadError::Lease)),
    )
}

fn apply(database: &mut Database, rows: &[&Pair]) -> Option<ReadError> {
    let (mut fault, mut last) = (None, (0, 0));
    // The last change of each key, and the one before it.
    let mut newest = HashMap::<&str, (&Change, Option<&Change>)>::with_capacity(rows.len());
    for row in rows {
        let change = match row {
            Pair::Change(change) if change.at > last => change,
            _ => {
                fault.get_or_insert(ReadError::Change(last.0));
                continue;
            }
        };
        let before = newest.get(&*change.key).map(|(before, _)| *before);
        if lacks_rows_between(last, change.at, database.compacted) {
            fault.get_or_insert(ReadError::Missing(last.0.max(database.compacted)));
        } else if change.at.0 > database.compacted && !change.continues(before) {
            fault.get_or_insert(ReadError::Sequence(change.at.0));
        }
        last = change.at;
        newest.insert(&change.key, (change, before));
    }
    (database.last_change, database.revision) = (last.0, last.0.max(database.compacted));
    // `--bump-revision` leaves a change without a key.
    newest.remove("");
    let (mut keys, mut uids) = (Vec::with_capacity(newest.len()), BTreeMap::new());
    for (key, (change, before)) in newest {
        if change.is_deletion() {
            let may_have_expired = before.is_none_or(|before| before.version.lease != 0);
            database.deleted.insert(key.to_owned(), may_have_expired);
            continue;
        }
        keys.push((key.to_owned(), change.version));
        uids.extend(change.kubernetes_uid.as_deref().map(|uid| (key, uid)));
        database
            .marks
            .extend(change.mark.map(|mark| (key.to_owned(), mark)));
        database
            .encryption_keys
            .extend(change.encryption_key.as_deref().map(Into::into));
    }
    database.keys = keys.into_iter().collect();
    database.kubernetes_uid = (database.identity_key())
        .and_then(|key| uids.remove(&*key))
        .map(Into::into);
    fault
}
