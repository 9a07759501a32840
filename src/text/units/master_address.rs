//! The address of a master: `host:port`, `zk://…` or `file://…`.

use std::fmt;

use thiserror::Error;

use super::host::{self, HostPort};

/// The value of `-mesos_master_address`, without credentials.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MasterAddress {
    /// Found through ZooKeeper.
    ZooKeeper {
        /// The ensemble.
        hosts: Vec<HostPort>,
        /// The path of the masters' election.
        path: String,
    },
    /// One master.
    Direct(HostPort),
    /// A file that contains the address; deprecated.
    File(String),
}

/// The reason why a master address makes the driver abort.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum MasterAddressError {
    /// `zk://host:port` alone.
    #[error(
        "the master address has no path after the host, and the Mesos driver aborts: write zk://host:port/path"
    )]
    NoPath,
    /// The port is missing or invalid.
    #[error("{0:?} is not host:port")]
    HostPort(String),
}

impl MasterAddress {
    /// Reads the flag's value.
    pub fn parse(text: &str) -> Result<Self, MasterAddressError> {
        if let Some(file) = text.strip_prefix("file://") {
            return Ok(Self::File(file.to_owned()));
        }
        let Some(rest) = text.strip_prefix("zk://") else {
            return parse_host_port(text).map(Self::Direct);
        };
        let (authority, path) = rest.split_once('/').ok_or(MasterAddressError::NoPath)?;
        if path.trim_matches('/').is_empty() {
            return Err(MasterAddressError::NoPath);
        }
        let hosts = authority
            .rsplit_once('@')
            .map_or(authority, |(_, hosts)| hosts);
        let hosts = hosts
            .split(',')
            .map(parse_host_port)
            .collect::<Result<_, _>>()?;
        Ok(Self::ZooKeeper {
            hosts,
            path: format!("/{path}"),
        })
    }
}

impl fmt::Display for MasterAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ZooKeeper { hosts, path } => {
                let hosts: Vec<_> = hosts.iter().map(ToString::to_string).collect();
                write!(f, "zk://{}{path}", hosts.join(","))
            }
            Self::Direct(host) => write!(f, "{host}"),
            Self::File(path) => write!(f, "file://{path}"),
        }
    }
}

fn parse_host_port(text: &str) -> Result<HostPort, MasterAddressError> {
    host::parse(text).ok_or_else(|| MasterAddressError::HostPort(text.to_owned()))
}
