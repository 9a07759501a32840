//! Follows a serverset, and reports its content after each change.
//!
//! Watches fire once and are set again by the next read, so nothing is reported twice. The node's counter shows
//! how many changes were not read. The session ends if a server or the quorum is lost, if the session expires,
//! or if this process was suspended. The time until everything is read again is reported as a gap.

use std::{convert::Infallible, time::Duration};

use tokio::{
    task::JoinSet,
    time::{Instant, sleep},
};
use zookeeper_client::{EventType, OneshotWatcher, SessionState, Stat, StateWatcher, WatchedEvent};

use super::{
    EnsembleAccess, EnsembleError, EnsembleReader, REQUEST_TIMEOUT, child_path, election_nodes,
};
use text::units::ensemble::ServersetReading;

/// Time between confirmations while nothing changes.
const CONFIRM_INTERVAL: Duration = Duration::from_secs(2);
/// Longest time to open a session.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Time between two attempts to open a session.
const RECONNECT_DELAY: Duration = Duration::from_secs(1);
/// Minimum time between two reads: many quick changes are read together and counted.
const READ_INTERVAL_MIN: Duration = Duration::from_millis(50);

/// Follows the serverset at a path until the future is dropped.
pub async fn follow(
    access: &EnsembleAccess,
    path: &str,
    mut on_change: impl FnMut(ServersetReading),
) -> Infallible {
    loop {
        let ended = match EnsembleReader::open(access, CONNECT_TIMEOUT).await {
            Ok(reader) => follow_in_session(reader, path, &mut on_change).await,
            Err(error) => Err(error),
        };
        on_change(ServersetReading::Failed(
            ended.map_or_else(String::from, str::to_owned),
        ));
        sleep(RECONNECT_DELAY).await;
    }
}

/// Follows it in one session, and returns why the session ended.
async fn follow_in_session(
    mut reader: EnsembleReader,
    path: &str,
    on_change: &mut impl FnMut(ServersetReading),
) -> Result<&'static str, EnsembleError> {
    let mut state = reader.client.state_watcher();
    loop {
        let mut changes = JoinSet::new();
        // The time limit applies to each read, not to the session.
        reader.deadline = Instant::now() + REQUEST_TIMEOUT;
        let (observation, version) = reader.read_and_watch(path, &mut changes).await?;
        on_change(observation);
        loop {
            let changed = tokio::select! {
                biased;
                why = wait_for_disconnect(&mut state) => return Ok(why),
                event = changes.join_next() => match event {
                    Some(Ok(event)) if event.event_type == EventType::Session => return Ok(describe_disconnect(event.session_state)),
                    _ => true,
                },
                () = sleep(CONFIRM_INTERVAL) => {
                    reader.deadline = Instant::now() + REQUEST_TIMEOUT;
                    reader.version(path).await? != version
                }
            };
            if changed {
                break;
            }
            on_change(ServersetReading::Unchanged);
        }
        sleep(READ_INTERVAL_MIN).await;
    }
}

/// Returns the reason when the session has lost its server. No more states follow after that.
async fn wait_for_disconnect(state: &mut StateWatcher) -> &'static str {
    loop {
        match state.peek_state() {
            SessionState::SyncConnected => state.changed().await,
            other => return describe_disconnect(other),
        };
    }
}

fn describe_disconnect(state: SessionState) -> &'static str {
    match state {
        SessionState::Disconnected | SessionState::SyncConnected => {
            "the connection to ZooKeeper was lost"
        }
        SessionState::ConnectedReadOnly => "the ZooKeeper server has no quorum",
        SessionState::Expired => "the session with ZooKeeper expired",
        SessionState::AuthFailed => "ZooKeeper rejects the credentials",
        SessionState::Closed => "the session with ZooKeeper was closed",
    }
}

/// Shows whether the children changed: when the node was created, and its counter of created and deleted
/// children.
type ChildrenVersion = Option<(i64, i32)>;

fn version(stat: &Stat) -> (i64, i32) {
    (stat.czxid, stat.cversion)
}

impl EnsembleReader {
    async fn version(&self, path: &str) -> Result<ChildrenVersion, EnsembleError> {
        self.sync(path).await?;
        Ok(self.stat(path).await?.as_ref().map(version))
    }

    /// Reads everything and sets the watches for the next change.
    async fn read_and_watch(
        &self,
        path: &str,
        changes: &mut JoinSet<WatchedEvent>,
    ) -> Result<(ServersetReading, ChildrenVersion), EnsembleError> {
        self.sync(path).await?;
        loop {
            if !self.can_list(path).await? {
                let (stat, watcher) = self.watch(path).await?;
                // The node was created in between.
                if stat.is_some() {
                    continue;
                }
                changes.spawn(watcher.changed());
                return Ok((ServersetReading::Missing, None));
            }
            let Some((names, stat, watcher)) = self
                .await_answer(path, self.client.get_and_watch_children(path))
                .await?
            else {
                continue;
            };
            changes.spawn(watcher.changed());
            let nodes = self.read_children(path, election_nodes(names)).await?;
            // A member can change its status without leaving.
            for node in nodes.iter().filter(|node| node.is_member()) {
                let (_, watcher) = self.watch(&child_path(path, &node.name)).await?;
                changes.spawn(watcher.changed());
            }
            let version = version(&stat);
            return Ok((
                ServersetReading::Nodes {
                    nodes,
                    path_created: version.0,
                    changes: version.1,
                },
                Some(version),
            ));
        }
    }

    /// Sets a watch on a node that need not exist.
    async fn watch(&self, path: &str) -> Result<(Option<Stat>, OneshotWatcher), EnsembleError> {
        let watched = self
            .await_answer(path, self.client.check_and_watch_stat(path))
            .await?;
        watched.ok_or_else(|| self.read_error(path, "it does not exist"))
    }
}
