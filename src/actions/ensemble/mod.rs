//! Reads a ZooKeeper ensemble.
//!
//! Nothing is ever written. Each check gets a new session, which checks that begin together share.
//! Each read follows a sync, so that a slow server does not return old data. If a server is down, hangs or is
//! something else, the next one is tried in parallel after a short time. An ensemble without a quorum accepts no
//! session, which is an error and never means "nobody".

mod connect;
mod follow;
mod together;

pub use follow::follow;

use std::time::Duration;

use thiserror::Error;
use tokio::time::{Instant, timeout_at};
use zookeeper_client::{Client, Error as ZkError, Stat};

use super::wait_message::with_wait_message;
use text::{
    secret::Secret,
    units::ensemble::{Ensemble, EnsembleAddressError, Znode, path_problem},
};

/// Maximum number of children of a serverset; it has one per scheduler and candidate.
const CHILDREN_MAX: usize = 1_000;
/// Maximum size of a node. The default limit of a server is one mebibyte; candidates and members need a few
/// hundred bytes.
const NODE_BYTES_MAX: usize = 64 * 1024;
/// Longest time for one request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// How to connect to an ensemble.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EnsembleAccess {
    /// Its servers.
    pub ensemble: Ensemble,
    /// `user:password` for digest authentication. Only necessary if an ACL restricts reading.
    pub digest: Option<Secret>,
}

impl EnsembleAccess {
    /// Returns access without credentials.
    pub fn anonymous(address: &str) -> Result<Self, EnsembleError> {
        Ok(Self {
            ensemble: address.parse()?,
            digest: None,
        })
    }
}

/// Selects the names that take part in an election.
fn election_nodes(mut names: Vec<String>) -> Vec<String> {
    names.retain(|name| Znode::without_data(name).is_ballot_or_member());
    names
}

impl From<EnsembleError> for String {
    fn from(error: EnsembleError) -> Self {
        error.to_string()
    }
}

/// Why ZooKeeper gave no answer.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum EnsembleError {
    /// The address is invalid.
    #[error(transparent)]
    Address(#[from] EnsembleAddressError),
    /// The credentials cannot be read.
    #[error("no credentials for ZooKeeper: {0}")]
    Credentials(String),
    /// The path does not exist.
    #[error(
        "ZooKeeper at {connect} has no {path}: the path or the chroot is wrong, or no scheduler ever ran"
    )]
    NoPath {
        /// The servers.
        connect: String,
        path: String,
    },
    /// No server accepted a session, and those that gave a reason have lost their quorum.
    #[error("{0}")]
    NoQuorum(String),
    /// The path is invalid or cannot be read, or no server accepted a session.
    #[error("{0}")]
    Failed(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeContent {
    pub data: Vec<u8>,
    /// Number of its children.
    pub children: usize,
}

/// A session for reading.
#[derive(Debug)]
pub struct EnsembleReader {
    client: Client,
    address: String,
    has_credentials: bool,
    deadline: Instant,
}

impl EnsembleReader {
    /// Opens a session. Everything must be read within this time too.
    pub async fn open(access: &EnsembleAccess, timeout: Duration) -> Result<Self, EnsembleError> {
        let started = Instant::now();
        let connect = access.ensemble.to_string();
        let client = with_wait_message(
            &format!("ZooKeeper at {connect}"),
            timeout,
            together::open_session(access, timeout),
        )
        .await;
        tracing::debug!(server = connect, is_open = client.is_ok(), took = ?started.elapsed(), "ZooKeeper session");
        Ok(Self {
            client: client?,
            address: connect,
            has_credentials: access.digest.is_some(),
            deadline: started + timeout,
        })
    }

    /// Reads a node; `None` if it does not exist.
    pub async fn node(&self, path: &str) -> Result<Option<NodeContent>, EnsembleError> {
        self.sync(path).await?;
        let Some(stat) = self.stat(path).await? else {
            return Ok(None);
        };
        self.check_size(path, &stat)?;
        let data = self.await_answer(path, self.client.get_data(path)).await?;
        Ok(data.map(|(data, _)| NodeContent {
            data,
            children: usize::try_from(stat.num_children).unwrap_or(0),
        }))
    }

    /// Reads the children that take part in the election, sorted by name; `None` if the node does not exist.
    pub async fn candidates(&self, path: &str) -> Result<Option<Vec<Znode>>, EnsembleError> {
        match self.child_names(path).await? {
            Some(names) => self
                .read_children(path, election_nodes(names))
                .await
                .map(Some),
            None => Ok(None),
        }
    }

    /// Reads all children, sorted by name; `None` if the node does not exist.
    pub async fn children(&self, path: &str) -> Result<Option<Vec<Znode>>, EnsembleError> {
        match self.child_names(path).await? {
            Some(names) => self.read_children(path, names).await.map(Some),
            None => Ok(None),
        }
    }

    async fn child_names(&self, path: &str) -> Result<Option<Vec<String>>, EnsembleError> {
        self.sync(path).await?;
        if !self.can_list(path).await? {
            return Ok(None);
        }
        self.await_answer(path, self.client.list_children(path))
            .await
    }

    /// Makes sure that the next read sees all earlier writes.
    async fn sync(&self, path: &str) -> Result<(), EnsembleError> {
        if let Some(why) = path_problem(path) {
            return Err(EnsembleError::Failed(format!(
                "{path:?} is not a path in ZooKeeper: {why}"
            )));
        }
        self.await_answer(path, self.client.sync(path))
            .await
            .map(drop)
    }

    async fn stat(&self, path: &str) -> Result<Option<Stat>, EnsembleError> {
        Ok(self
            .await_answer(path, self.client.check_stat(path))
            .await?
            .flatten())
    }

    /// Returns false if the node does not exist, and an error if it has too many children.
    async fn can_list(&self, path: &str) -> Result<bool, EnsembleError> {
        let Some(stat) = self.stat(path).await? else {
            return Ok(false);
        };
        let children = usize::try_from(stat.num_children).unwrap_or(usize::MAX);
        if children > CHILDREN_MAX {
            return Err(self.read_error(
                path,
                &format!("it has {children} children; the limit is {CHILDREN_MAX}"),
            ));
        }
        Ok(true)
    }

    /// Reads the data of the children, with all requests in parallel.
    async fn read_children(
        &self,
        path: &str,
        mut names: Vec<String>,
    ) -> Result<Vec<Znode>, EnsembleError> {
        names.truncate(CHILDREN_MAX);
        names.sort();
        let stats: Vec<_> = names
            .iter()
            .map(|name| self.client.check_stat(&child_path(path, name)))
            .collect();
        let mut sized = Vec::new();
        for (name, stat) in names.into_iter().zip(stats) {
            let path = child_path(path, &name);
            // A child without a status was deleted in between.
            if let Some(Some(stat)) = self.await_answer(&path, stat).await? {
                self.check_size(&path, &stat)?;
                sized.push((name, self.client.get_data(&path)));
            }
        }
        let mut nodes = Vec::new();
        for (name, data) in sized {
            if let Some((data, _)) = self.await_answer(&child_path(path, &name), data).await? {
                nodes.push(Znode { name, data });
            }
        }
        Ok(nodes)
    }

    fn check_size(&self, path: &str, stat: &Stat) -> Result<(), EnsembleError> {
        match usize::try_from(stat.data_length) {
            Ok(bytes) if bytes <= NODE_BYTES_MAX => Ok(()),
            _ => Err(self.read_error(path, &format!("it has more than {NODE_BYTES_MAX} bytes"))),
        }
    }

    /// Waits for the answer to a request; `None` if the node does not exist.
    async fn await_answer<T>(
        &self,
        path: &str,
        request: impl Future<Output = Result<T, ZkError>>,
    ) -> Result<Option<T>, EnsembleError> {
        let started = Instant::now();
        let answer = timeout_at(self.deadline.min(started + REQUEST_TIMEOUT), request).await;
        tracing::debug!(server = self.address, path, is_answered = answer.is_ok(), took = ?started.elapsed(), "ZooKeeper request");
        let why = match answer {
            Ok(Ok(value)) => return Ok(Some(value)),
            Ok(Err(ZkError::NoNode)) => return Ok(None),
            Ok(Err(ZkError::NoAuth)) if self.has_credentials => {
                "the credentials in cluster.zookeeper_auth are not allowed to read it"
            }
            Ok(Err(ZkError::NoAuth)) => {
                "it can only be read with credentials: set cluster.zookeeper_auth"
            }
            Ok(Err(error)) => &error.to_string(),
            Err(_) => "no answer in time",
        };
        Err(self.read_error(path, why))
    }

    fn read_error(&self, path: &str, why: &str) -> EnsembleError {
        EnsembleError::Failed(format!(
            "cannot read {path} from ZooKeeper at {}: {why}",
            self.address
        ))
    }
}

fn child_path(path: &str, name: &str) -> String {
    format!("{}/{name}", path.trim_end_matches('/'))
}

/// Returns the candidates and members of a serverset. A missing path is an error.
pub async fn read_serverset(
    access: &EnsembleAccess,
    path: &str,
    timeout: Duration,
) -> Result<Vec<Znode>, EnsembleError> {
    let reader = EnsembleReader::open(access, timeout).await?;
    let nodes = reader.candidates(path).await?;
    nodes.ok_or_else(|| EnsembleError::NoPath {
        connect: access.ensemble.to_string(),
        path: path.to_owned(),
    })
}
