//! The election of a leader, and its advertisement.
//!
//! With `ZooKeeper`, one directory has Curator's ballots and the server set's members, as with the real scheduler.
//! Without it, the leader has the lock on a file in the cluster's directory. The content of the file replaces the
//! member node.

use std::{
    cell::RefCell,
    fs::{self, File},
    io::{Seek as _, Write as _},
    path::{Path, PathBuf},
    time::Duration,
};

use serde_json::json;
use zookeeper_client as zk;

use crate::{
    error::{IoContext as _, Result},
    layout::Layout,
    plan::PlannedScheduler,
    zookeeper,
};

/// The pause between two attempts of a standby to get the lock, if there is no `ZooKeeper`.
const LOCK_RETRY_INTERVAL: Duration = Duration::from_millis(150);

/// One scheduler's part in the election.
pub struct LeaderElection {
    backend: ElectionBackend,
    own: PlannedScheduler,
}

enum ElectionBackend {
    LockFile {
        path: PathBuf,
        locked_file: RefCell<Option<File>>,
    },
    ZooKeeper {
        client: zk::Client,
        dir: String,
        release: crate::Release,
        /// This scheduler's ballot, then its member node.
        nodes: RefCell<Vec<String>>,
    },
}

/// The advertised leader.
pub enum CurrentLeader {
    /// None, or more than one. Schedulers treat both the same way.
    Nobody {
        /// The number of members.
        members: usize,
    },
    /// This scheduler.
    Me,
    /// Another, at `host:port`.
    Other(String),
}

impl LeaderElection {
    /// Creates an election that uses a lock on this file.
    pub fn with_lock_file(path: PathBuf, own: PlannedScheduler) -> Self {
        Self {
            backend: ElectionBackend::LockFile {
                path,
                locked_file: RefCell::default(),
            },
            own,
        }
    }

    /// Creates an election that uses nodes below this path.
    pub async fn with_zookeeper(
        client: zk::Client,
        dir: &str,
        own: PlannedScheduler,
        release: crate::Release,
    ) -> Result<Self> {
        zookeeper::make_path(&client, dir).await?;
        let source = ElectionBackend::ZooKeeper {
            client,
            dir: dir.to_owned(),
            release,
            nodes: RefCell::default(),
        };
        Ok(Self {
            backend: source,
            own,
        })
    }

    /// Takes part in the election, and returns once it has won. If another leader was chosen, that one wins first.
    pub async fn win_in_turn(&self, layout: &Layout) -> Result<()> {
        let file = layout.chosen_leader();
        let chosen = || fs::read_to_string(&file).ok();
        while chosen().is_some_and(|name| name != self.own.name) {
            tokio::time::sleep(LOCK_RETRY_INTERVAL).await;
        }
        self.win().await?;
        if chosen().is_some_and(|name| name == self.own.name) {
            fs::remove_file(&file).context("removing", &file)?;
        }
        Ok(())
    }

    async fn win(&self) -> Result<()> {
        match &self.backend {
            ElectionBackend::LockFile {
                path,
                locked_file: held,
            } => {
                let file = File::options()
                    .create(true)
                    .truncate(false)
                    .read(true)
                    .write(true)
                    .open(path)
                    .context("opening", path)?;
                while file.try_lock().is_err() {
                    tokio::time::sleep(LOCK_RETRY_INTERVAL).await;
                }
                file.set_len(0).context("emptying", path)?;
                *held.borrow_mut() = Some(file);
                Ok(())
            }
            ElectionBackend::ZooKeeper {
                client,
                dir,
                release,
                nodes,
            } => {
                let prefix = if release.is_old() {
                    format!("{dir}/singleton_candidate_")
                } else {
                    format!("{dir}/_c_{}-lock-", uuid())
                };
                let node =
                    zookeeper::announce(client, &prefix, self.own.address.as_bytes()).await?;
                let own_sequence = sequence(&node);
                nodes.borrow_mut().push(node);
                loop {
                    let (names, watcher) = client
                        .list_and_watch_children(dir)
                        .await
                        .map_err(zookeeper::call_error("watching the election"))?;
                    let lowest = names
                        .iter()
                        .filter(|name| !name.starts_with("member_"))
                        .map(|name| sequence(name))
                        .min();
                    if lowest == Some(own_sequence) {
                        return Ok(());
                    }
                    watcher.changed().await;
                }
            }
        }
    }

    /// Advertises this scheduler as the leader.
    pub async fn advertise(&self) -> Result<()> {
        let endpoint = json!({ "host": self.own.address, "port": self.own.http_port });
        let data = json!({
            "serviceEndpoint": endpoint,
            "additionalEndpoints": { "http": endpoint },
            "status": "ALIVE",
        })
        .to_string();
        match &self.backend {
            ElectionBackend::LockFile {
                path,
                locked_file: held,
            } => {
                if let Some(file) = held.borrow_mut().as_mut() {
                    file.rewind()
                        .and_then(|()| file.write_all(data.as_bytes()))
                        .context("writing", path)?;
                }
            }
            ElectionBackend::ZooKeeper {
                client, dir, nodes, ..
            } => {
                let node =
                    zookeeper::announce(client, &format!("{dir}/member_"), data.as_bytes()).await?;
                nodes.borrow_mut().push(node);
            }
        }
        Ok(())
    }

    /// Leaves the election, so that another scheduler can lead.
    pub async fn leave(&self) {
        match &self.backend {
            ElectionBackend::LockFile {
                locked_file: held, ..
            } => {
                if let Some(file) = held.take() {
                    // Closing the file releases the lock anyway.
                    let _ = file.set_len(0);
                }
            }
            ElectionBackend::ZooKeeper { client, nodes, .. } => {
                for node in nodes.take().into_iter().rev() {
                    // The node also disappears with the session.
                    let _ = client.delete(&node, None).await;
                }
            }
        }
    }

    /// Returns when the session and the leadership are lost; never without `ZooKeeper`.
    pub async fn until_lost(&self) {
        let ElectionBackend::ZooKeeper { client, .. } = &self.backend else {
            return std::future::pending().await;
        };
        let mut watcher = client.state_watcher();
        while !watcher.changed().await.is_terminated() {}
    }

    /// Returns whether there is a session now.
    pub fn is_connected(&self) -> bool {
        match &self.backend {
            ElectionBackend::LockFile { .. } => false,
            ElectionBackend::ZooKeeper { client, .. } => {
                client.state() == zk::SessionState::SyncConnected
            }
        }
    }

    /// Returns the leader that is advertised now.
    pub async fn advertised(&self) -> CurrentLeader {
        let entries = match &self.backend {
            ElectionBackend::LockFile {
                path,
                locked_file: held,
            } => read_lock(path, held.borrow().is_some())
                .into_iter()
                .collect(),
            ElectionBackend::ZooKeeper { client, dir, .. } => {
                zookeeper::read_children(client, dir, "member_").await
            }
        };
        let members: Vec<_> = entries
            .iter()
            .filter_map(|data| zookeeper::address_in(data, "/additionalEndpoints/http", "host"))
            .collect();
        match members.as_slice() {
            [member] if *member == self.own.http_address() => CurrentLeader::Me,
            [member] => CurrentLeader::Other(member.clone()),
            more => CurrentLeader::Nobody {
                members: more.len(),
            },
        }
    }
}

/// Returns the advertisement in the lock file. That of a dead leader does not count.
fn read_lock(path: &Path, is_held: bool) -> Option<Vec<u8>> {
    if !is_held && File::open(path).ok()?.try_lock_shared().is_ok() {
        return None;
    }
    fs::read(path).ok()
}

/// The digits at the end of a node's name.
fn sequence(name: &str) -> u64 {
    let digits = name
        .rsplit(|c: char| !c.is_ascii_digit())
        .next()
        .unwrap_or_default();
    digits.parse().unwrap_or(u64::MAX)
}

/// A random identifier in the usual form.
pub fn uuid() -> String {
    uuid_from(&mut fastrand::Rng::new())
}

/// An identifier in the usual form from these random bits.
pub fn uuid_from(random: &mut fastrand::Rng) -> String {
    let mut bits = random.u128(..);
    bits = bits & !(0xf << 76) | (4 << 76);
    bits = bits & !(0x3 << 62) | (2 << 62);
    let mut text = format!("{bits:032x}");
    for at in [20, 16, 12, 8] {
        text.insert(at, '-');
    }
    text
}
