//! Checks a file against a host's limits, and says why it cannot be restored there.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::{
    database::Database,
    member::{EtcdMemberFacts, hosts_of},
};

/// etcd reserves two files of 64 MB for its write-ahead log.
const LOG_MB: u64 = 130;
/// A copy to read, the file to restore, and the new data.
pub const COPIES: u64 = 3;
/// etcd's own value of `--quota-backend-bytes`.
pub const DEFAULT_QUOTA: u64 = 2 << 30;
/// From this release on, the database of a later one is unsupported. A member may still start with it.
const CHECKS_ITS_DATA: (u64, u64) = (3, 5);

/// A directory with a file system of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Place {
    /// The one above the data, where the copies are.
    Above,
    Data,
    Log,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FreeSpace {
    pub place: Place,
    pub path: String,
    pub megabytes: u64,
}

/// `None` and empty lists are unknown. Journals contain this, so a new field needs a default.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct HostLimits {
    pub free: Vec<FreeSpace>,
    /// The size of the member's database in MB, until its copy is written.
    pub uncopied: u64,
    /// In bytes.
    pub quota: Option<u64>,
    /// Of the etcd that will start.
    pub release: Option<String>,
    /// Those of the API server on the host, named as in [`Database`].
    pub encryption_keys: Option<BTreeSet<String>>,
    /// Digests of the certificates in `--peer-trusted-ca-file`.
    pub authorities: BTreeSet<String>,
}

/// What a snapshot needs of a host.
pub struct FileNeeds {
    pub bytes: u64,
    pub version: Option<String>,
    pub encryption_keys: BTreeSet<String>,
}

impl From<&Database> for FileNeeds {
    fn from(database: &Database) -> Self {
        Self {
            bytes: database.bytes,
            version: database.version.clone(),
            encryption_keys: database.encryption_keys.clone(),
        }
    }
}

impl HostLimits {
    /// Takes newer facts. A stopped process no longer shows its flags, so what has become unknown stays.
    pub fn update(&mut self, newer: Self) {
        let older = std::mem::replace(self, newer);
        self.quota = self.quota.or(older.quota);
        self.release = self.release.take().or(older.release);
        self.encryption_keys = self.encryption_keys.take().or(older.encryption_keys);
        if self.authorities.is_empty() {
            self.authorities = older.authorities;
        }
    }

    /// Each directory, with the MB that a restore of the members' data needs there. `size` includes their log.
    pub fn room_for_data(&self, size: u64) -> impl Iterator<Item = (&FreeSpace, u64)> {
        self.free.iter().map(move |free| match free.place {
            Place::Above => (free, size.saturating_mul(COPIES)),
            Place::Data => (free, size),
            Place::Log => (free, LOG_MB),
        })
    }

    /// True if the room for the restore of a file is known to be there.
    pub fn has_proven_room(&self, bytes: u64) -> bool {
        let file = FileNeeds {
            bytes,
            version: None,
            encryption_keys: BTreeSet::new(),
        };
        self.free.iter().any(|free| free.place == Place::Above) && self.obstacles(&file).is_empty()
    }

    fn obstacles(&self, file: &FileNeeds) -> Vec<String> {
        let size = file.bytes.div_ceil(1 << 20);
        let mut found = Vec::new();
        for free in &self.free {
            let needed = match free.place {
                Place::Above => self.uncopied.saturating_add(2 * size + LOG_MB),
                Place::Data => size + LOG_MB,
                Place::Log => LOG_MB,
            };
            if free.megabytes < needed {
                found.push(format!(
                    "{} needs {needed} MB free, and has {}",
                    free.path, free.megabytes
                ));
            }
        }
        if let Some(quota) = self.quota.filter(|quota| file.bytes > *quota) {
            found.push(format!(
                "its {} bytes exceed --quota-backend-bytes={quota}, so etcd would refuse writes",
                file.bytes
            ));
        }
        if let Some((own, written)) =
            minor(self.release.as_deref()).zip(minor(file.version.as_deref()))
            && (CHECKS_ITS_DATA..written).contains(&own)
        {
            found.push(format!(
                "etcd {}.{} does not support the data of {}.{}",
                own.0, own.1, written.0, written.1
            ));
        }
        if let Some(keys) = &self.encryption_keys {
            let missing = file.encryption_keys.difference(keys);
            found.extend(
                missing.map(|key| format!("the API server lacks the encryption key {key}")),
            );
        }
        found
    }
}

fn minor(version: Option<&str>) -> Option<(u64, u64)> {
    let mut numbers = version?.split('.').map(|number| number.parse().ok());
    numbers.next()?.zip(numbers.next()?)
}

/// Why a cluster of these members would not work with a snapshot. Each reason names its hosts.
pub fn obstacles(members: &[EtcdMemberFacts], file: &FileNeeds) -> Vec<String> {
    let mut found = BTreeMap::<_, Vec<_>>::new();
    for member in members {
        for why in member.limits.obstacles(file) {
            found.entry(why).or_default().push(member);
        }
    }
    let found = found.into_iter();
    found
        .map(|(why, members)| format!("On {}, {why}", hosts_of(members)))
        .collect()
}

/// What [`obstacles`] could not compare, although it matters for this snapshot.
pub fn unknowns(members: &[EtcdMemberFacts], file: &FileNeeds) -> Vec<&'static str> {
    let limits = || members.iter().map(|member| &member.limits);
    let unknown = [
        ("the free space", limits().any(|host| host.free.is_empty())),
        (
            "the quota",
            file.bytes > DEFAULT_QUOTA && limits().any(|host| host.quota.is_none()),
        ),
        (
            "the release",
            file.version.is_some() && limits().any(|host| host.release.is_none()),
        ),
        (
            "the encryption keys",
            !file.encryption_keys.is_empty() && limits().all(|host| host.encryption_keys.is_none()),
        ),
    ];
    unknown
        .into_iter()
        .filter_map(|(what, is_unknown)| is_unknown.then_some(what))
        .collect()
}

/// Returns the hosts that trust a common authority for their peers, or why there is none. Hosts whose authorities are
/// unknown are left out.
pub fn common_authority(members: &[EtcdMemberFacts]) -> Result<String, String> {
    let known = || {
        members
            .iter()
            .filter(|member| !member.limits.authorities.is_empty())
    };
    let mut trusted = known().flat_map(|member| &member.limits.authorities);
    let is_common = |one: &String| known().all(|member| member.limits.authorities.contains(one));
    if known().next().is_none() || trusted.any(is_common) {
        return Ok(hosts_of(known()));
    }
    let mut sides = BTreeMap::<_, Vec<_>>::new();
    for member in known() {
        sides
            .entry(&member.limits.authorities)
            .or_default()
            .push(member);
    }
    let mut sides: Vec<_> = sides.into_values().map(hosts_of).collect();
    sides.sort();
    Err(format!(
        "--peer-trusted-ca-file on {}, so the members would reject each other. Copy one CA to all hosts, and issue their \
         certificates again",
        sides.join(" has another CA than on ")
    ))
}
