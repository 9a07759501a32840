//! The hosts of a group, with an index of their names. Every variable of every host is looked up by that name.

use std::{
    collections::HashMap,
    ops::{Deref, DerefMut},
    sync::OnceLock,
};

use serde::{Deserialize, Serialize};

use super::InventoryHost;
use crate::model::HostName;

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct HostList {
    hosts: Vec<InventoryHost>,
    /// Made at the first search after a change.
    #[serde(skip)]
    positions: OnceLock<HashMap<HostName, usize>>,
}

impl HostList {
    /// The position of the first host with this name.
    pub fn position(&self, name: &HostName) -> Option<usize> {
        let positions = self.positions.get_or_init(|| {
            let hosts = self.hosts.iter().enumerate().rev();
            hosts.map(|(at, host)| (host.name.clone(), at)).collect()
        });
        positions.get(name).copied()
    }

    pub fn named(&self, name: &HostName) -> Option<&InventoryHost> {
        self.hosts.get(self.position(name)?)
    }
}

impl Deref for HostList {
    type Target = Vec<InventoryHost>;

    fn deref(&self) -> &Self::Target {
        &self.hosts
    }
}

impl DerefMut for HostList {
    fn deref_mut(&mut self) -> &mut Self::Target {
        self.positions.take();
        &mut self.hosts
    }
}

impl FromIterator<InventoryHost> for HostList {
    fn from_iter<I: IntoIterator<Item = InventoryHost>>(hosts: I) -> Self {
        Self {
            hosts: Vec::from_iter(hosts),
            positions: OnceLock::new(),
        }
    }
}

impl PartialEq for HostList {
    fn eq(&self, other: &Self) -> bool {
        self.hosts == other.hosts
    }
}

impl std::fmt::Debug for HostList {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.hosts.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::inventory::Reach;

    #[test]
    fn a_search_sees_every_change() {
        let host = |name: &str| InventoryHost {
            name: name.into(),
            reach: Reach::Local,
            vars: [].into(),
        };
        let mut list = HostList::from_iter([host("a"), host("b"), host("a")]);
        assert_eq!(list.position(&"a".into()), Some(0));
        list.remove(0);
        list.push(host("c"));
        let found = ["a", "b", "c", "d"].map(|name| list.position(&name.into()));
        assert_eq!(found, [Some(1), Some(0), Some(2), None]);
    }
}
