//! Which stores of a state Firstlight cannot see.
//!
//! Aurora 0.13 to 0.18 saves its stores as SQL statements, which only a scheduler can run. It also saves the tasks in
//! Thrift, and 0.17 and 0.18 do that for each store in `-snapshot_hydrate_stores`.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A part of a scheduler's state.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum StoreName {
    /// With the cron jobs.
    Tasks,
    /// With their drains.
    Hosts,
    Quotas,
    Locks,
    Updates,
}

impl StoreName {
    const ALL: [Self; 5] = [
        Self::Tasks,
        Self::Hosts,
        Self::Quotas,
        Self::Locks,
        Self::Updates,
    ];

    /// The store in this field of a snapshot.
    pub(super) fn of_field(id: i16) -> Option<Self> {
        Some(match id {
            3 => Self::Hosts,
            8 => Self::Quotas,
            9 => Self::Locks,
            10 => Self::Updates,
            _ => return None,
        })
    }
}

/// The stores whose contents are unknown.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UnknownStores(BTreeSet<StoreName>);

impl UnknownStores {
    pub fn all() -> Self {
        Self(StoreName::ALL.into())
    }

    /// For a snapshot with SQL statements.
    pub fn beside_sql(is_in_thrift: impl Fn(StoreName) -> bool) -> Self {
        Self(
            StoreName::ALL
                .into_iter()
                .filter(|store| !is_in_thrift(*store))
                .collect(),
        )
    }

    pub fn has(&self, store: StoreName) -> bool {
        self.0.contains(&store)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn add(&mut self, store: StoreName) {
        self.0.insert(store);
    }

    pub fn remove(&mut self, store: StoreName) {
        self.0.remove(&store);
    }

    /// Says why a scheduler with this state may kill more tasks than were counted.
    pub fn doubt(&self) -> Option<&'static str> {
        match (self.has(StoreName::Hosts), self.has(StoreName::Updates)) {
            (true, true) => Some("drains and updates are unknown, and may kill more"),
            (true, false) => Some("drains are unknown, and may kill more"),
            (false, true) => Some("updates are unknown, and may kill more"),
            (false, false) => None,
        }
    }
}
