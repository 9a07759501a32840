//! `log_group`: lists the replicas that are registered in ZooKeeper, where schedulers find each other.
//!
//! Each running scheduler has a node below `-native_log_zk_group_path` with its replica's address. The node of
//! a killed scheduler remains until its session ends. More than 2q-1 addresses mean that a replica votes that
//! does not belong: an old host that still runs, or another cluster with the same path. This check cannot tell
//! which one it is.

use actions::{kinds::zookeeper, prelude::*};
use text::units::ensemble::Znode;

fields! {
    /// Counts the replicas of the log that are registered in ZooKeeper. There are none while every scheduler is stopped.
    /// Outputs `count` and `registered` (their addresses).
    pub struct LogGroup {
        /// The ZooKeeper servers, `host:port,host:port`.
        pub connect: Text,
        /// The path in `-native_log_zk_group_path`. It has no chroot.
        pub path: Text,
        /// The check fails if there are more.
        pub at_most: Option<Text> = default,
        /// The check fails if there are more than this group has included hosts, because an unknown replica would vote.
        pub among: Option<String> = default,
    }
}

outputs! {
    pub struct LogGroupOutputs {
        count: usize,
        registered: Vec<String>,
    }
}

impl Spec for LogGroup {
    fn outputs(&self) -> OutputType {
        OutputType::of::<LogGroupOutputs>()
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.connect, ValueFormat::ZooKeeper(Some(&self.path)))]
    }

    fn describe(&self) -> String {
        let limit = phrase(", at most ", &self.at_most, "");
        let among = phrase(", only those of ", &self.among, "");
        format!(
            "count the replicas registered under {} in ZooKeeper at {}{limit}{among}",
            self.path, self.connect
        )
    }

    fn visit_references<'a>(&'a self, give: &mut dyn FnMut(&[&str], Reference<'a>)) {
        if let Some(group) = &self.among {
            give(&["among"], Reference::Group(group));
        }
    }
}

/// Maximum number of members in one line.
const ADDRESSES_SHOWN_MAX: usize = 9;

impl Probe for LogGroup {
    fn early_check(&self) -> Option<EarlyCheck> {
        Some(EarlyCheck::MustAnswer)
    }

    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let path = self.path.as_str();
        let limit = self
            .at_most
            .as_ref()
            .map(|limit| parse_number::<usize>(limit.as_str(), "a number"));
        let limit = limit.transpose()?;
        let included = self
            .among
            .as_ref()
            .map(|group| context.hosts_of(group).len());
        let replicas = read_registered(context, self.connect.as_str(), path).await?;
        let count = replicas.addresses.len() + replicas.unrecognized.len();
        let strangers = included.filter(|included| replicas.addresses.len() > *included);
        let message = match (count, strangers) {
            (0, _) => format!("no replica is registered under {path}"),
            (_, Some(included)) => format!(
                "{} replicas are registered under {path}, but this session has only {included} ({}): another scheduler \
                 is running, and it votes. Its log may have data that the others lost. Stop it, and read that log \
                 before you do anything else",
                replicas.addresses.len(),
                replicas.describe()
            ),
            _ if replicas.unrecognized.is_empty() => {
                format!("registered under {path}: {}", replicas.describe())
            }
            _ => format!(
                "registered under {path}: {}; the purpose of {} is unknown",
                replicas.describe(),
                replicas.unrecognized.join(", ")
            ),
        };
        let outputs = LogGroupOutputs {
            count,
            registered: replicas.addresses,
        };
        let passes = strangers.is_none() && limit.is_none_or(|limit| count <= limit);
        Ok(passes_if(passes, message).with_outputs(outputs.into()))
    }
}

/// The registered replicas.
#[derive(Default)]
pub(crate) struct RegisteredReplicas {
    /// Addresses of the replicas (`ip:port`), without duplicates.
    pub addresses: Vec<String>,
    /// Nodes whose data does not describe a replica.
    pub unrecognized: Vec<String>,
}

impl RegisteredReplicas {
    /// Reads the nodes. A scheduler that was killed and restarted has two nodes for some time.
    fn from_nodes(nodes: &[Znode]) -> Self {
        let mut replicas = Self::default();
        for node in nodes {
            let text = String::from_utf8_lossy(&node.data);
            match text.trim().split_once('@') {
                Some((name, address))
                    if name.starts_with("log-replica(") && address.contains(':') =>
                {
                    replicas.addresses.push(address.to_owned());
                }
                _ => replicas.unrecognized.push(node.name.clone()),
            }
        }
        replicas.addresses.sort();
        replicas.addresses.dedup();
        replicas
    }

    /// Describes them in one line.
    pub fn describe(&self) -> String {
        let more = self.addresses.len().saturating_sub(ADDRESSES_SHOWN_MAX);
        let mut names: Vec<String> = self
            .addresses
            .iter()
            .take(ADDRESSES_SHOWN_MAX)
            .cloned()
            .collect();
        names.extend((more > 0).then(|| format!("{more} more")));
        names.join(", ")
    }
}

/// Returns the replicas that are registered below a path; none if the path does not exist.
pub(crate) async fn read_registered(
    context: &Context<'_>,
    connect: &str,
    path: &str,
) -> Result<RegisteredReplicas, String> {
    let nodes = zookeeper::read_replica_nodes(context, connect, path).await?;
    Ok(RegisteredReplicas::from_nodes(&nodes.unwrap_or_default()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_deduplicated_and_unrecognized_nodes_listed() {
        let node = |name: &str, data: &str| Znode {
            name: name.to_owned(),
            data: data.as_bytes().to_vec(),
        };
        let replicas = RegisteredReplicas::from_nodes(&[
            node("0000000001", "log-replica(1)@10.0.0.2:8083"),
            node("0000000002", "log-replica(1)@10.0.0.1:8083"),
            node("0000000003", "log-replica(1)@10.0.0.2:8083"),
            node("0000000004", "log-replica(2)@10.0.0.3:8083\n"),
            node("0000000005", ""),
            node("member_1", "{}"),
        ]);
        assert_eq!(
            replicas.addresses,
            ["10.0.0.1:8083", "10.0.0.2:8083", "10.0.0.3:8083"]
        );
        assert_eq!(replicas.unrecognized, ["0000000005", "member_1"]);
        let many = RegisteredReplicas {
            addresses: (0..12).map(|n| format!("h:{n}")).collect(),
            unrecognized: Vec::new(),
        };
        assert!(
            many.describe().ends_with("h:8, 3 more"),
            "{}",
            many.describe()
        );
    }
}
