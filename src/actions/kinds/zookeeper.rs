//! `zookeeper`: reads a node in ZooKeeper.
//!
//! If there is no connection or a node cannot be parsed, the result is unknown. Nothing is written, and the
//! connection is closed after each check.

use std::time::Duration;

use crate::{
    credentials::ensemble_access,
    ensemble::{EnsembleAccess, EnsembleError, EnsembleReader, NodeContent},
    prelude::*,
};
use text::units::ensemble::Znode;

fields! {
    /// Reads one ZooKeeper node.
    pub struct Zookeeper {
        /// The ZooKeeper servers, `host:port,host:port`.
        pub connect: Text,
        /// The node.
        pub path: Text,
        /// True if the node must exist, false if it must not. Without it, both pass.
        pub exists: Option<bool> = default,
    }
}

impl Spec for Zookeeper {
    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.connect, ValueFormat::ZooKeeper(Some(&self.path)))]
    }

    fn describe(&self) -> String {
        let exists = match self.exists {
            Some(true) => "exists",
            Some(false) => "does not exist",
            None => "is read",
        };
        format!("{} {exists} in ZooKeeper at {}", self.path, self.connect)
    }
}

/// Value of the address if there is no ZooKeeper.
pub const NO_ENSEMBLE: &str = "none";
/// Longest time for one check.
const CHECK_MAX: Duration = Duration::from_secs(8);
/// Maximum number of shown lines of a node's data.
const DATA_LINES: usize = 20;
/// The endpoint name that schedulers use by default.
pub const DEFAULT_ENDPOINT: &str = "http";

impl Probe for Zookeeper {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let path = self.path.as_str();
        let reader = open_reader(
            context,
            &access_to_ensemble(context, self.connect.as_str())?,
        )
        .await?;
        let Some(NodeContent { data, children }) = reader.node(path).await? else {
            return Ok(passes_if(
                self.exists != Some(true),
                format!("{path} does not exist"),
            ));
        };
        let summary = format!(
            "{path} exists, with {} bytes and {children} children",
            data.len()
        );
        let report = passes_if(self.exists != Some(false), summary);
        Ok(report.with_printed(&clean::lines(&data, DATA_LINES)))
    }
}

pub fn access_to_ensemble(context: &Context<'_>, connect: &str) -> Result<EnsembleAccess, String> {
    let connect = connect.trim();
    if connect == NO_ENSEMBLE || connect.is_empty() {
        return Err("this cluster has no ZooKeeper".to_owned());
    }
    Ok(ensemble_access(&context.env.inventory, connect)?)
}

async fn open_reader(
    context: &Context<'_>,
    access: &EnsembleAccess,
) -> Result<EnsembleReader, EnsembleError> {
    let timeout = context.time_left_capped(CHECK_MAX).mul_f32(0.9);
    EnsembleReader::open(access, timeout).await
}

/// Returns the candidates and members below a path; `None` if it does not exist.
pub async fn read_candidates(
    context: &Context<'_>,
    connect: &str,
    path: &str,
) -> Result<Option<Vec<Znode>>, String> {
    let reader = open_reader(context, &access_to_ensemble(context, connect)?).await?;
    Ok(reader.candidates(path).await?)
}

/// Returns the nodes of the replicas below a path; `None` if it does not exist. Schedulers interpret this path
/// from the root, because the chroot only applies to their election.
pub async fn read_replica_nodes(
    context: &Context<'_>,
    connect: &str,
    path: &str,
) -> Result<Option<Vec<Znode>>, String> {
    Ok(read_from_root(context, connect, path).await?)
}

/// Returns the children of a path, whatever the chroot is; `None` if it does not exist.
pub async fn read_from_root(
    context: &Context<'_>,
    connect: &str,
    path: &str,
) -> Result<Option<Vec<Znode>>, EnsembleError> {
    let mut access = access_to_ensemble(context, connect).map_err(EnsembleError::Failed)?;
    access.ensemble.chroot = None;
    open_reader(context, &access).await?.children(path).await
}
