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
    EnsembleAccess, EnsembleError, EnsembleReader, REQUEST_MAX, child_path, only_electoral,
};
use aurora::leadership::Sighting;

/// Time between confirmations while nothing changes.
const CONFIRM_EVERY: Duration = Duration::from_secs(2);
/// Longest time to open a session.
const CONNECT_MAX: Duration = Duration::from_secs(5);
/// Time between two attempts to open a session.
const AGAIN_AFTER: Duration = Duration::from_secs(1);
/// Minimum time between two reads: many quick changes are read together and counted.
const CALM: Duration = Duration::from_millis(50);

/// Follows the serverset at a path until the future is dropped.
pub async fn follow(
    access: &EnsembleAccess,
    path: &str,
    mut on_change: impl FnMut(Sighting),
) -> Infallible {
    loop {
        let ended = match EnsembleReader::open(access, CONNECT_MAX).await {
            Ok(reader) => one_session(reader, path, &mut on_change).await,
            Err(error) => Err(error),
        };
        on_change(Sighting::Blind(
            ended.map_or_else(String::from, str::to_owned),
        ));
        sleep(AGAIN_AFTER).await;
    }
}

/// Follows it in one session, and returns why the session ended.
async fn one_session(
    mut reader: EnsembleReader,
    path: &str,
    on_change: &mut impl FnMut(Sighting),
) -> Result<&'static str, EnsembleError> {
    let mut state = reader.client.state_watcher();
    loop {
        let mut changes = JoinSet::new();
        // The time limit applies to each read, not to the session.
        reader.until = Instant::now() + REQUEST_MAX;
        let (observation, version) = reader.read_and_watch(path, &mut changes).await?;
        on_change(observation);
        loop {
            let changed = tokio::select! {
                biased;
                why = lost(&mut state) => return Ok(why),
                event = changes.join_next() => match event {
                    Some(Ok(event)) if event.event_type == EventType::Session => return Ok(words(event.session_state)),
                    _ => true,
                },
                () = sleep(CONFIRM_EVERY) => {
                    reader.until = Instant::now() + REQUEST_MAX;
                    reader.version(path).await? != version
                }
            };
            if changed {
                break;
            }
            on_change(Sighting::Same);
        }
        sleep(CALM).await;
    }
}

/// Returns the reason when the session has lost its server. No more states follow after that.
async fn lost(state: &mut StateWatcher) -> &'static str {
    loop {
        match state.peek_state() {
            SessionState::SyncConnected => state.changed().await,
            other => return words(other),
        };
    }
}

fn words(state: SessionState) -> &'static str {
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
type Version = Option<(i64, i32)>;

fn version(stat: &Stat) -> (i64, i32) {
    (stat.czxid, stat.cversion)
}

impl EnsembleReader {
    async fn version(&self, path: &str) -> Result<Version, EnsembleError> {
        self.sync(path).await?;
        Ok(self.stat(path).await?.as_ref().map(version))
    }

    /// Reads everything and sets the watches for the next change.
    async fn read_and_watch(
        &self,
        path: &str,
        changes: &mut JoinSet<WatchedEvent>,
    ) -> Result<(Sighting, Version), EnsembleError> {
        self.sync(path).await?;
        loop {
            if !self.may_list(path).await? {
                let (stat, watcher) = self.watch(path).await?;
                // The node was created in between.
                if stat.is_some() {
                    continue;
                }
                changes.spawn(watcher.changed());
                return Ok((Sighting::Missing, None));
            }
            let Some((names, stat, watcher)) = self
                .in_time(path, self.client.get_and_watch_children(path))
                .await?
            else {
                continue;
            };
            changes.spawn(watcher.changed());
            let nodes = self.with_data(path, only_electoral(names)).await?;
            // A member can change its status without leaving.
            for node in nodes.iter().filter(|node| node.is_member()) {
                let (_, watcher) = self.watch(&child_path(path, &node.name)).await?;
                changes.spawn(watcher.changed());
            }
            let version = version(&stat);
            return Ok((
                Sighting::Nodes {
                    nodes,
                    path_born: version.0,
                    changes: version.1,
                },
                Some(version),
            ));
        }
    }

    /// Sets a watch on a node that need not exist.
    async fn watch(&self, path: &str) -> Result<(Option<Stat>, OneshotWatcher), EnsembleError> {
        let watched = self
            .in_time(path, self.client.check_and_watch_stat(path))
            .await?;
        watched.ok_or_else(|| self.cannot_read(path, "it does not exist"))
    }
}
