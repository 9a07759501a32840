//! The differences between two states of etcd: Kubernetes objects by namespace and kind, and other keys by prefix.

use std::{cmp::Reverse, collections::BTreeMap};

use schemars::JsonSchema;
use serde::Serialize;
use text::words::{count, grouped};

use crate::{
    database::Database,
    kubernetes::{self, Mark, NAMESPACES, Object},
};

/// A sentence names this many namespaces or prefixes, and this many kinds in each.
const PLACES_NAMED: usize = 4;
const KINDS_NAMED: usize = 4;
const CLUSTER_WIDE: &str = "cluster-wide";
const NO_PREFIX: &str = "no prefix";

/// What happened to a key between the first state and the second.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum KeyChange {
    /// A restore of the first state brings it back.
    Deleted,
    /// A restore of the first state removes it.
    Created,
    /// A restore of the first state sets it back.
    Changed,
}

impl KeyChange {
    pub const ALL: [Self; 3] = [Self::Deleted, Self::Created, Self::Changed];

    pub fn restore_verb(self) -> &'static str {
        match self {
            Self::Deleted => "brings back",
            Self::Created => "removes",
            Self::Changed => "sets back",
        }
    }
}

/// A Kubernetes object, or another key.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
pub struct NamedKey {
    pub namespace: Option<String>,
    /// As `kubectl api-resources -o name` prints it. A key that is no object has none.
    pub resource: Option<String>,
    /// The name of the object, or the whole key.
    pub name: String,
    /// True for events, leases, and what controllers create again or were deleting.
    pub routine: bool,
}

impl NamedKey {
    /// `prefix` is that of Kubernetes, and `states` are those that may have the key.
    pub fn new(key: &str, prefix: Option<&str>, states: &[&Database]) -> Self {
        match prefix.and_then(|prefix| Object::from_key(key, prefix)) {
            Some(object) => Self {
                routine: object.is_routine() && !states.iter().any(|state| state.is_hand_made(key)),
                namespace: object.namespace.map(Into::into),
                name: object.name.into(),
                resource: Some(object.resource),
            },
            None => Self {
                namespace: None,
                resource: None,
                name: key.into(),
                routine: prefix.is_some_and(|prefix| kubernetes::is_internal(key, prefix)),
            },
        }
    }

    pub fn is_namespace(&self) -> bool {
        self.resource.as_deref() == Some(NAMESPACES)
    }

    /// Its namespace, or up to two directories of its key.
    fn place(&self) -> &str {
        match (&self.resource, &self.namespace) {
            (_, Some(namespace)) => namespace,
            _ if self.is_namespace() => &self.name,
            (Some(_), None) => CLUSTER_WIDE,
            (None, None) => {
                let ends = self.name.match_indices('/').filter(|(at, _)| *at > 0);
                ends.take(2)
                    .last()
                    .map_or(NO_PREFIX, |(at, _)| &self.name[..=at])
            }
        }
    }
}

/// The keys of one namespace or prefix.
pub struct KeyGroup<'a> {
    pub place: &'a str,
    pub keys: Vec<&'a NamedKey>,
}

impl<'a> KeyGroup<'a> {
    /// Groups keys. Whole namespaces come first, then the largest groups.
    pub fn all(keys: impl IntoIterator<Item = &'a NamedKey>) -> Vec<Self> {
        let mut by_place = BTreeMap::<_, Vec<_>>::new();
        for key in keys {
            by_place.entry(key.place()).or_default().push(key);
        }
        let mut groups: Vec<Self> = by_place
            .into_iter()
            .map(|(place, keys)| Self { place, keys })
            .collect();
        groups.sort_by_cached_key(|group| {
            Reverse((
                group.keys.iter().any(|key| key.is_namespace()),
                group.keys.len(),
            ))
        });
        groups
    }

    /// Such as `the namespace, 2 secrets, deployment web`.
    pub fn describe(&self, kinds_max: usize) -> String {
        let mut by_resource = BTreeMap::<_, Vec<_>>::new();
        for key in &self.keys {
            by_resource
                .entry(key.resource.as_deref().unwrap_or("keys"))
                .or_default()
                .push(*key);
        }
        let mut kinds: Vec<_> = by_resource.into_iter().collect();
        kinds.sort_by_key(|(resource, keys)| Reverse((*resource == NAMESPACES, keys.len())));
        // The name of one more kind is as short as "more".
        let kinds_max = if kinds.len().saturating_sub(kinds_max) == 1 {
            kinds.len()
        } else {
            kinds_max
        };
        let others: usize = kinds
            .iter()
            .skip(kinds_max)
            .map(|(_, keys)| keys.len())
            .sum();
        let named = kinds.iter().take(kinds_max).map(|(resource, keys)| {
            let plural = resource.split('.').next().unwrap_or(resource);
            match keys.as_slice() {
                _ if *resource == NAMESPACES => "the namespace".to_owned(),
                [only] => {
                    let name = only
                        .name
                        .strip_prefix(self.place)
                        .filter(|rest| only.resource.is_none() && !rest.is_empty());
                    format!(
                        "{} {}",
                        singular(plural),
                        text::truncate(name.unwrap_or(&only.name), 60, '…')
                    )
                }
                _ => format!("{} {plural}", grouped(keys.len() as u64)),
            }
        });
        let others = (others > 0).then(|| format!("{} more", grouped(others as u64)));
        named.chain(others).collect::<Vec<_>>().join(", ")
    }
}

/// They are objects only if all of them are.
pub fn count_keys(keys: Vec<&NamedKey>) -> String {
    count(
        keys.len() as u64,
        if keys.iter().all(|key| key.resource.is_some()) {
            "object"
        } else {
            "key"
        },
    )
}

fn singular(plural: &str) -> String {
    let endings = [
        ("sses", "ss"),
        ("ies", "y"),
        ("endpoints", "endpoints"),
        ("s", ""),
    ];
    let found = endings
        .iter()
        .find_map(|(many, one)| Some(format!("{}{one}", plural.strip_suffix(many)?)));
    found.unwrap_or_else(|| plural.to_owned())
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct KeyDifference {
    pub change: KeyChange,
    #[serde(flatten)]
    pub key: NamedKey,
    /// True for a deleted volume with the policy Delete. A restore brings back only its object.
    pub data_is_gone: bool,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct KeyDifferences(pub Vec<KeyDifference>);

impl KeyDifferences {
    pub fn between(first: &Database, second: &Database) -> Self {
        let prefix = first.kubernetes_prefix().or(second.kubernetes_prefix());
        let terminating = first.terminating();
        let old = first
            .keys
            .iter()
            .filter_map(|(key, version)| match second.keys.get(key) {
                None => Some((KeyChange::Deleted, key)),
                Some(other) => (!other.is_same(*version)).then_some((KeyChange::Changed, key)),
            });
        let new = second
            .keys
            .keys()
            .filter(|key| !first.keys.contains_key(*key));
        let all = old.chain(new.map(|key| (KeyChange::Created, key)));
        let mut all: Vec<_> = all
            .map(|(change, key)| KeyDifference {
                change,
                key: NamedKey::new(key, prefix, &[first, second]),
                data_is_gone: change == KeyChange::Deleted
                    && first.marks.get(key) == Some(&Mark::DeletesData),
            })
            .collect();
        for one in all
            .iter_mut()
            .filter(|one| one.change == KeyChange::Deleted)
        {
            one.key.routine |= one.key.resource.is_some() && terminating.contains(one.key.place());
        }
        all.sort_by(|one, other| one.key.cmp(&other.key));
        Self(all)
    }

    /// The keys with this change, without the routine ones.
    pub fn notable(&self, change: KeyChange) -> impl Iterator<Item = &NamedKey> {
        self.0
            .iter()
            .filter(move |one| one.change == change && !one.key.routine && !one.data_is_gone)
            .map(|one| &one.key)
    }

    /// Warns of the volumes that come back without their data.
    pub fn volume_warning(&self) -> Option<String> {
        let mut volumes = self.0.iter().filter(|one| one.data_is_gone);
        let first = &volumes.next()?.key.name;
        let named = match volumes.count() as u64 {
            0 => format!("the volume {first}"),
            more => format!("{first} and {}", count(more, "other volume")),
        };
        Some(format!(
            "NO DATA comes back for {named}: it was deleted with the policy Delete"
        ))
    }

    pub fn routine_count(&self) -> u64 {
        self.0.iter().filter(|one| one.key.routine).count() as u64
    }

    /// The namespaces that have this change themselves.
    pub fn namespaces(&self, change: KeyChange) -> Vec<&str> {
        self.notable(change)
            .filter(|key| key.is_namespace())
            .map(|key| key.name.as_str())
            .collect()
    }

    /// For a cell of a table: `14 incl. billing` with a whole namespace, or else `4 in shop` or `4 in 2 places`.
    pub fn brief(&self, change: KeyChange) -> String {
        let number = grouped(self.notable(change).count() as u64);
        let mut groups = KeyGroup::all(self.notable(change));
        let places = groups.len();
        groups.retain(|group| ![CLUSTER_WIDE, NO_PREFIX].contains(&group.place));
        let whole = if change == KeyChange::Changed {
            Vec::new()
        } else {
            self.namespaces(change)
        };
        match (whole.as_slice(), groups.first()) {
            ([only], _) => format!("{number} incl. {only}"),
            ([first, ..], _) => format!("{number} incl. {first}, …"),
            ([], Some(_)) if places > 1 => format!("{number} in {places} places"),
            ([], Some(only)) => format!("{number} in {}", only.place),
            ([], None) => number,
        }
    }

    /// Such as `3 objects (shop: 2 secrets; cluster-wide: node worker-3)`. `None` if there are none.
    pub fn describe(&self, change: KeyChange) -> Option<String> {
        self.notable(change).next()?;
        let groups = KeyGroup::all(self.notable(change));
        let others: usize = groups
            .iter()
            .skip(PLACES_NAMED)
            .map(|group| group.keys.len())
            .sum();
        let named = groups
            .iter()
            .take(PLACES_NAMED)
            .map(|group| format!("{}: {}", group.place, group.describe(KINDS_NAMED)));
        let parts: Vec<_> = named
            .chain((others > 0).then(|| format!("{} elsewhere", grouped(others as u64))))
            .collect();
        Some(format!(
            "{} ({})",
            count_keys(self.notable(change).collect()),
            parts.join("; ")
        ))
    }
}
