//! The address of a ZooKeeper ensemble: `host:port,host:port/chroot`.
//!
//! It refuses credentials, which belong to the secrets, TLS, and the `zk://` of Mesos's flags.

use std::{fmt, str::FromStr};

use thiserror::Error;

use super::host;

pub use super::host::HostPort;

const DEFAULT_PORT: u16 = 2181;
/// The largest number of servers. Real ensembles have three to nine, observers included.
const SERVERS_MAX: usize = 16;
/// Longest address, in bytes: sixteen long names and a path.
const ADDRESS_BYTES_MAX: usize = 8 * 1024;

/// An ensemble, with the root of its paths.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ensemble {
    /// Its servers; at least one.
    pub servers: Vec<HostPort>,
    /// The chroot: all paths are below it.
    pub chroot: Option<String>,
}

impl fmt::Display for Ensemble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, server) in self.servers.iter().enumerate() {
            write!(f, "{}{server}", if index > 0 { "," } else { "" })?;
        }
        f.write_str(self.chroot.as_deref().unwrap_or_default())
    }
}

/// The reason why a text is not the address of an ensemble. It contains no text that may be a secret.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum EnsembleAddressError {
    /// The text is empty.
    #[error("the address of ZooKeeper is empty: write host:port,host:port")]
    Empty,
    /// Too long, or too many servers.
    #[error("the address of ZooKeeper is too long: at most {SERVERS_MAX} servers")]
    TooLong,
    /// The text has a scheme.
    #[error("the address of ZooKeeper begins with {0}: write host:port,host:port without it")]
    Scheme(String),
    /// The text has credentials.
    #[error(
        "the address of ZooKeeper contains credentials: remove everything up to the @, and put them into cluster.zookeeper_auth"
    )]
    Credentials,
    /// A server without a name.
    #[error("server {0} of ZooKeeper's address has no name")]
    NoName(usize),
    /// The port is invalid.
    #[error("{0:?} in the address of ZooKeeper has no port between 1 and 65535 after its colon")]
    BadPort(String),
    /// The name is invalid.
    #[error("{0:?} in the address of ZooKeeper is not a host")]
    BadName(String),
    /// The address has colons.
    #[error("{0:?} in the address of ZooKeeper: put an IPv6 address in brackets, as in [::1]:2181")]
    Brackets(String),
    /// The path is invalid.
    #[error("{path:?} at the end of ZooKeeper's address is not a chroot: {why}")]
    BadChroot {
        path: String,
        /// The reason.
        why: &'static str,
    },
}

impl FromStr for Ensemble {
    type Err = EnsembleAddressError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim();
        if text.is_empty() {
            return Err(EnsembleAddressError::Empty);
        }
        if text.len() > ADDRESS_BYTES_MAX {
            return Err(EnsembleAddressError::TooLong);
        }
        if text.contains('@') {
            return Err(EnsembleAddressError::Credentials);
        }
        if let Some((scheme, _)) = text.split_once("://") {
            return Err(EnsembleAddressError::Scheme(format!("{scheme}://")));
        }
        let (servers, path) = text.split_at(text.find('/').unwrap_or(text.len()));
        let servers = servers
            .split(',')
            .enumerate()
            .map(|(index, part)| parse_server(index + 1, part.trim()));
        let servers = servers.collect::<Result<Vec<_>, _>>()?;
        if servers.len() > SERVERS_MAX {
            return Err(EnsembleAddressError::TooLong);
        }
        Ok(Self {
            servers,
            chroot: parse_chroot(path)?,
        })
    }
}

fn parse_server(number: usize, part: &str) -> Result<HostPort, EnsembleAddressError> {
    if !part.starts_with('[') && part.matches(':').count() > 1 {
        return Err(EnsembleAddressError::Brackets(part.to_owned()));
    }
    let (host, port) = host::split(part);
    if host.is_empty() {
        return Err(EnsembleAddressError::NoName(number));
    }
    let has_valid_chars = host
        .chars()
        .all(|char| char.is_ascii_alphanumeric() || ".-_:%".contains(char));
    let after_bracket = part
        .rsplit_once(']')
        .map_or("", |(_, after_bracket)| after_bracket);
    let has_valid_brackets =
        is_ipv6(host) && (after_bracket.is_empty() || after_bracket.starts_with(':'));
    if !has_valid_chars || part.starts_with('[') && !has_valid_brackets {
        return Err(EnsembleAddressError::BadName(part.to_owned()));
    }
    let port = match port.map(str::parse) {
        None => DEFAULT_PORT,
        Some(Ok(port @ 1..)) => port,
        Some(_) => return Err(EnsembleAddressError::BadPort(part.to_owned())),
    };
    Ok(HostPort {
        host: host.to_owned(),
        port,
    })
}

fn is_ipv6(host: &str) -> bool {
    let address = host.split('%').next().unwrap_or_default();
    address.parse::<std::net::Ipv6Addr>().is_ok()
}

fn parse_chroot(path: &str) -> Result<Option<String>, EnsembleAddressError> {
    // Some people write the slash of the root.
    if path.is_empty() || path == "/" {
        return Ok(None);
    }
    let problem = path
        .contains(',')
        .then_some("write it only once, after the last server")
        .or_else(|| path_problem(path));
    match problem {
        None => Ok(Some(path.to_owned())),
        Some(why) => Err(EnsembleAddressError::BadChroot {
            path: path.to_owned(),
            why,
        }),
    }
}

/// Returns the reason if a text is not the path of a node.
pub fn path_problem(path: &str) -> Option<&'static str> {
    if !path.starts_with('/') {
        return Some("it does not begin with /");
    }
    if path == "/" {
        return None;
    }
    if path.len() > ADDRESS_BYTES_MAX {
        return Some("it is too long");
    }
    if path.ends_with('/') {
        return Some("it ends with /");
    }
    if path.chars().any(char::is_control) {
        return Some("it contains control characters");
    }
    path.split('/')
        .skip(1)
        .any(|part| matches!(part, "" | "." | ".."))
        .then_some("a part of it is empty, . or ..")
}

/// A child of the serverset path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Znode {
    /// Its name, without the path.
    pub name: String,
    pub data: Vec<u8>,
}

impl Znode {
    /// The sequence number at the end of the name.
    pub fn sequence(&self) -> Option<u64> {
        self.name
            .rsplit(|c: char| !c.is_ascii_digit())
            .next()?
            .parse()
            .ok()
    }

    pub fn without_data(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            data: Vec::new(),
        }
    }

    /// Returns the library that wrote it, if it is a vote.
    pub fn library(&self) -> Option<ElectionLibrary> {
        let library = if self.name.starts_with("singleton_candidate_") {
            ElectionLibrary::Commons
        } else if !self.name.starts_with("_c_") {
            return None;
        } else if self.name.contains("-latch-") {
            ElectionLibrary::Latch
        } else if self.name.contains("-lock-") {
            ElectionLibrary::Selector
        } else {
            return None;
        };
        self.sequence().map(|_| library)
    }

    /// A vote in the election.
    pub fn is_ballot(&self) -> bool {
        self.library().is_some()
    }

    pub fn is_ballot_or_member(&self) -> bool {
        self.is_ballot() || self.is_member()
    }

    /// The advertisement of a leader.
    pub fn is_member(&self) -> bool {
        self.name.starts_with("member_")
    }
}

/// The library for the election. Each library counts only its own candidates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ElectionLibrary {
    /// Twitter commons, up to 0.13, and until 0.18 if Curator is switched off.
    Commons,
    /// Curator's `LeaderLatch`, 0.14 to 0.16.
    Latch,
    /// Curator's `LeaderSelector`, from 0.17 on.
    Selector,
}

/// One reading of a serverset.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ServersetReading {
    /// The path exists, with these candidates and members.
    Nodes {
        /// The candidates and members.
        nodes: Vec<Znode>,
        /// The transaction that created the path. If it changes, the counter started again.
        path_created: i64,
        /// The number of nodes that were created or deleted below the path since then.
        changes: i32,
    },
    /// The path does not exist.
    Missing,
    /// Nothing changed since the last reading.
    Unchanged,
    /// ZooKeeper could not be read, for this reason.
    Failed(String),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_read_and_written() {
        for (text, servers, chroot, formatted) in [
            ("zk1", vec![("zk1", 2181)], None, "zk1:2181"),
            (
                " zk1:2182 , zk2 ",
                vec![("zk1", 2182), ("zk2", 2181)],
                None,
                "zk1:2182,zk2:2181",
            ),
            (
                "a:1,b:2/west/aurora",
                vec![("a", 1), ("b", 2)],
                Some("/west/aurora"),
                "a:1,b:2/west/aurora",
            ),
            (
                "10.0.0.1:2181/",
                vec![("10.0.0.1", 2181)],
                None,
                "10.0.0.1:2181",
            ),
            (
                "[::1]:2181,[fe80::1%eth0]",
                vec![("::1", 2181), ("fe80::1%eth0", 2181)],
                None,
                "[::1]:2181,[fe80::1%eth0]:2181",
            ),
        ] {
            let parsed: Ensemble = text.parse().unwrap();
            let expected: Vec<HostPort> = servers
                .into_iter()
                .map(|(host, port)| HostPort {
                    host: host.to_owned(),
                    port,
                })
                .collect();
            assert_eq!(
                (&parsed.servers, parsed.chroot.as_deref()),
                (&expected, chroot),
                "{text}"
            );
            assert_eq!(parsed.to_string(), formatted);
            assert_eq!(formatted.parse(), Ok(parsed));
        }
    }

    #[test]
    fn invalid_addresses_are_refused() {
        for (text, message) in [
            ("  ", "is empty"),
            ("zk://a:2181/x", "begins with zk://"),
            ("me:secret@a:2181", "cluster.zookeeper_auth"),
            ("a:2181,,b", "server 2 "),
            (":2181", "server 1 "),
            ("a:", "\"a:\""),
            ("a:0", "no port between"),
            ("a:70000", "no port between"),
            ("a b:1", "is not a host"),
            ("::1", "in brackets"),
            ("[::1", "is not a host"),
            ("[zk1]:2181", "is not a host"),
            ("a:1/x,b:2", "after the last server"),
            ("a:1/x/", "ends with /"),
            ("a:1//x", "is empty"),
            ("a:1/x/../y", "or .."),
            (&"a,".repeat(20), "server 21 "),
            (&["a"; 17].join(","), "at most 16"),
            (&"a".repeat(9_000), "too long"),
        ] {
            let error = text.parse::<Ensemble>().unwrap_err().to_string();
            assert!(
                error.contains(message) && !error.contains("secret"),
                "{text}: {error}"
            );
        }
    }
}
