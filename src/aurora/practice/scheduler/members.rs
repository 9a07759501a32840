//! The members of the replicated log: the children of the group's node in `ZooKeeper`, or the schedulers of the
//! cluster's plan if there is no `ZooKeeper`.

use std::{
    cell::{Cell, RefCell},
    time::Duration,
};

use tokio::time::Instant;

use super::log_output::mesos_info;
use crate::{error::Result, plan::PlannedScheduler, zookeeper};

/// The time for which an answer of `ZooKeeper` is reused. Members come and go with processes.
const CACHE_TIME: Duration = Duration::from_millis(300);

/// The group.
pub enum Members {
    /// A fixed list of addresses.
    Fixed(Vec<String>),
    Group {
        client: zookeeper_client::Client,
        path: String,
        /// This replica's node, once it has joined.
        node: Cell<Option<String>>,
        /// The last answer, with its time.
        cache: RefCell<(Option<Instant>, Vec<String>)>,
    },
}

impl Members {
    /// Opens the group at this path, and creates it if necessary.
    pub async fn group(client: zookeeper_client::Client, path: &str) -> Result<Self> {
        zookeeper::make_path(&client, path).await?;
        Ok(Self::Group {
            client,
            path: path.to_owned(),
            node: Cell::default(),
            cache: RefCell::default(),
        })
    }

    /// Joins the group until the session ends.
    pub async fn join(&self, own: &PlannedScheduler) -> Result<()> {
        let Self::Group {
            client, path, node, ..
        } = self
        else {
            return Ok(());
        };
        mesos_info(
            "log.cpp:107",
            "Attempting to join replica to ZooKeeper group",
        );
        let data = format!("log-replica(1)@{}", own.libprocess_address());
        let created = zookeeper::announce(client, &format!("{path}/"), data.as_bytes()).await?;
        node.set(Some(created));
        Ok(())
    }

    /// Leaves the group, so that nobody has to wait for the end of the session.
    pub async fn leave(&self) {
        if let Self::Group { client, node, .. } = self
            && let Some(node) = node.take()
        {
            let _ = client.delete(&node, None).await;
        }
    }

    /// The addresses of all members.
    pub async fn list(&self) -> Vec<String> {
        let (client, path, last) = match self {
            Self::Fixed(peers) => return peers.clone(),
            Self::Group {
                client,
                path,
                cache: last,
                ..
            } => (client, path, last),
        };
        if let (Some(at), peers) = &*last.borrow()
            && at.elapsed() < CACHE_TIME
        {
            return peers.clone();
        }
        let mut peers = Vec::new();
        for data in zookeeper::read_children(client, path, "").await {
            if let Some((_, address)) = String::from_utf8_lossy(&data).split_once('@') {
                peers.push(address.to_owned());
            }
        }
        peers.sort();
        // After a kill, the old process's node stays for a while, next to that of its successor.
        peers.dedup();
        let mut last = last.borrow_mut();
        if last.1 != peers {
            let pids: Vec<String> = peers
                .iter()
                .map(|peer| format!("log-replica(1)@{peer}"))
                .collect();
            mesos_info(
                "network.hpp:480",
                &format!("ZooKeeper group PIDs: {{ {} }}", pids.join(", ")),
            );
        }
        *last = (Some(Instant::now()), peers.clone());
        peers
    }
}
