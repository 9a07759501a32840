//! The connections to all hosts, including jump hosts, and the limit of simultaneous logins.
//!
//! Firstlight logs in to each jump host once. All hosts behind it share that connection, so that a user types one
//! password, and a jump host that counts refused logins does not lock the user out.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, Weak},
};

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::{
    master::{SshContext, SshMaster},
    route::Destination,
};
use crate::lock;

/// The connections that are in use, and the servers that were logged in to.
#[derive(Debug, Default)]
pub struct MasterPool {
    masters: Mutex<Vec<Weak<SshMaster>>>,
    login_permits: Mutex<BTreeMap<String, Arc<Semaphore>>>,
}

impl MasterPool {
    /// Returns the only connection to a destination.
    pub(super) fn get(&self, shared: &Arc<SshContext>, to: &Destination) -> Arc<SshMaster> {
        let mut masters = lock(&self.masters);
        let existing = masters
            .iter()
            .filter_map(Weak::upgrade)
            .find(|master| master.destination == *to);
        existing.unwrap_or_else(|| {
            let master = Arc::new(SshMaster::new(
                Arc::clone(shared),
                to.clone(),
                masters.len(),
            ));
            masters.push(Arc::downgrade(&master));
            master
        })
    }

    /// Returns the connection to a host of an inventory, which may be a jump host too.
    pub fn master_for(shared: &Arc<SshContext>, to: &str, port: Option<u16>) -> Arc<SshMaster> {
        let options = port.map(|port| format!("-p{port}")).into_iter().collect();
        shared.pool.get(
            shared,
            &Destination {
                config: shared.config.clone(),
                options,
                to: to.to_owned(),
            },
        )
    }

    /// Returns all connections. A jump host that is reached through another one comes before it.
    pub fn all(&self) -> Vec<Arc<SshMaster>> {
        lock(&self.masters)
            .iter()
            .filter_map(Weak::upgrade)
            .collect()
    }

    /// Waits until no other login to this server is in progress. A server may accept only a few at a time
    /// (`MaxStartups`), and others log in there too.
    pub(super) async fn acquire_login_permit(&self, server: &str) -> Option<OwnedSemaphorePermit> {
        let permits = lock(&self.login_permits)
            .entry(server.to_owned())
            .or_insert_with(|| Arc::new(Semaphore::new(1)))
            .clone();
        permits.acquire_owned().await.ok()
    }
}
