//! Reads `clusters.json`, in which Aurora's own commands store how to reach each cluster.
//!
//! [`search_paths`] returns the files and their order; the caller reads them. A file can contain a list of objects, or
//! one object with the clusters by name. Unknown keys are ignored, as in Aurora's reader. An entry without a name is
//! ignored and counted. If two entries have the same name, only the later one counts: they are not merged.
//!
//! Other code finds the leader. Keys that only jobs need are not read.

use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::PathBuf;
use thiserror::Error;

/// Longest file that is read: clusters are written by hand.
pub const CLUSTERS_BYTES_MAX: usize = 4 << 20;
/// The most entries of one file.
pub const CLUSTERS_MAX: usize = 10_000;
/// The port of ZooKeeper, if the entry has none.
pub const ZK_PORT: u16 = 2181;
/// The meaning of an entry without `auth_mechanism`.
pub const UNAUTHENTICATED: &str = "UNAUTHENTICATED";
/// The directory of the first file, if `AURORA_CONFIG_ROOT` is not set.
const CONFIG_ROOT: &str = "/etc/aurora";
const FILE_NAME: &str = "clusters.json";

/// The reason why a text is not a `clusters.json`.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ClustersError {
    /// Longer than [`CLUSTERS_BYTES_MAX`].
    #[error("it has more than {CLUSTERS_BYTES_MAX} bytes")]
    TooLong,
    /// More than [`CLUSTERS_MAX`] entries.
    #[error("it has more than {CLUSTERS_MAX} clusters")]
    TooMany,
    /// Not JSON.
    #[error("it is not JSON: {0}")]
    Json(String),
    /// JSON of another shape.
    #[error("it is neither a list of clusters nor an object of clusters by name")]
    Shape,
    /// A key has an impossible value.
    #[error("{cluster}: {key} is {value}; {why}")]
    Key {
        /// The entry.
        cluster: String,
        key: &'static str,
        /// Its value as JSON, cut.
        value: String,
        /// The requirement.
        why: &'static str,
    },
}

/// How to reach one cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterEntry {
    /// Its name for the commands. Schedulers may have another one.
    pub name: String,
    /// ZooKeeper's servers, each with its port.
    pub zk: Vec<String>,
    /// Path of the schedulers' serverset, with a chroot in front if there is one.
    pub scheduler_zk_path: Option<String>,
    /// A scheduler's address, `http://host:port`. It is ignored if there is `zk`.
    pub scheduler_uri: Option<String>,
    /// How callers authenticate; `None` for [`UNAUTHENTICATED`].
    pub auth_mechanism: Option<String>,
}

/// How to find a cluster's schedulers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SchedulerRoute<'a> {
    /// Through the serverset in ZooKeeper.
    ZooKeeper {
        /// `host:port,host:port`.
        connect: String,
        /// Path of the serverset.
        path: &'a str,
    },
    /// To one address.
    Direct(&'a str),
    /// The entry is incomplete, for this reason.
    Missing(&'static str),
}

impl ClusterEntry {
    /// Returns the route that Aurora's commands use: ZooKeeper if the entry has it, otherwise the address.
    pub fn route(&self) -> SchedulerRoute<'_> {
        match (
            self.zk.as_slice(),
            &self.scheduler_zk_path,
            &self.scheduler_uri,
        ) {
            ([], _, Some(uri)) => SchedulerRoute::Direct(uri),
            ([], _, None) => SchedulerRoute::Missing("it has neither zk nor scheduler_uri"),
            (_, None, _) => SchedulerRoute::Missing("it has zk, but no scheduler_zk_path"),
            (servers, Some(path), _) => SchedulerRoute::ZooKeeper {
                connect: servers.join(","),
                path,
            },
        }
    }
}

/// The content of a file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClustersFile {
    /// Entries by name.
    pub clusters: BTreeMap<String, ClusterEntry>,
    /// Unusable entries by name, with the reason. As in Aurora's commands, a bad entry matters only to those who ask
    /// for it.
    pub invalid: BTreeMap<String, ClustersError>,
    /// The number of entries without a name, which are ignored.
    pub nameless: usize,
}

/// Returns the files to read, in order. If two entries have the same name, the one in the later file counts.
/// `config_root` and `home` are the environment variables `AURORA_CONFIG_ROOT` and `HOME`.
pub fn search_paths(config_root: Option<OsString>, home: Option<OsString>) -> Vec<PathBuf> {
    let site = dir_from_variable(config_root)
        .unwrap_or_else(|| PathBuf::from(CONFIG_ROOT))
        .join(FILE_NAME);
    let user = dir_from_variable(home).map(|home| home.join(".aurora").join(FILE_NAME));
    std::iter::once(site).chain(user).collect()
}

/// Returns the directory in an environment variable, unless it is empty.
fn dir_from_variable(variable: Option<OsString>) -> Option<PathBuf> {
    variable.filter(|path| !path.is_empty()).map(PathBuf::from)
}

/// Reads one file.
pub fn parse(text: &[u8]) -> Result<ClustersFile, ClustersError> {
    if text.len() > CLUSTERS_BYTES_MAX {
        return Err(ClustersError::TooLong);
    }
    let text = text::from_bytes(text).map_err(|why| ClustersError::Json(why.to_string()))?;
    let value: Value =
        serde_json::from_str(&text).map_err(|error| ClustersError::Json(error.to_string()))?;
    let entries: Vec<Value> = match value {
        Value::Array(items) => items,
        Value::Object(members) => members.into_iter().map(|(_, item)| item).collect(),
        _ => return Err(ClustersError::Shape),
    };
    if entries.len() > CLUSTERS_MAX {
        return Err(ClustersError::TooMany);
    }
    let mut file = ClustersFile::default();
    for value in entries {
        // An entry of an object needs the key `name` too. Aurora's reader ignores it otherwise.
        let keys = value.as_object();
        let Some((keys, Ok(Some(name)))) = keys.map(|keys| (keys, string_value(keys, "name", "")))
        else {
            file.nameless += 1;
            continue;
        };
        file.clusters.remove(&name);
        file.invalid.remove(&name);
        match parse_entry(name.clone(), keys) {
            Ok(cluster) => drop(file.clusters.insert(name, cluster)),
            Err(why) => drop(file.invalid.insert(name, why)),
        }
    }
    Ok(file)
}

fn parse_entry(name: String, keys: &Map<String, Value>) -> Result<ClusterEntry, ClustersError> {
    let port = zk_port(keys, &name)?;
    let zk = string_value(keys, "zk", &name)?.unwrap_or_default();
    let zk = zk
        .split(',')
        .map(str::trim)
        .filter(|server| !server.is_empty());
    // A server with a port keeps it. Aurora itself knows only `zk_port`.
    let zk = zk
        .map(|server| {
            if server.contains(':') {
                server.to_owned()
            } else {
                format!("{server}:{port}")
            }
        })
        .collect();
    let path =
        string_value(keys, "scheduler_zk_path", &name)?.map(|path| normalize_node_path(&path));
    let uri = string_value(keys, "scheduler_uri", &name)?;
    if let Some(uri) = uri.as_deref()
        && !uri.starts_with("http://")
        && !uri.starts_with("https://")
    {
        let why = "an address must begin with http:// or https://";
        return Err(bad_key(&name, "scheduler_uri", &uri.into(), why));
    }
    let auth_mechanism = string_value(keys, "auth_mechanism", &name)?
        .filter(|mechanism| mechanism != UNAUTHENTICATED);
    Ok(ClusterEntry {
        zk,
        scheduler_zk_path: path,
        scheduler_uri: uri,
        auth_mechanism,
        name,
    })
}

/// Normalizes slashes like Aurora's client, which splits the path and skips empty parts.
fn normalize_node_path(path: &str) -> String {
    path.split('/')
        .filter(|part| !part.is_empty())
        .map(|part| format!("/{part}"))
        .collect()
}

/// Returns the text of a key; `None` if it is missing, null or empty.
fn string_value(
    keys: &Map<String, Value>,
    key: &'static str,
    name: &str,
) -> Result<Option<String>, ClustersError> {
    match keys.get(key) {
        None | Some(Value::Null) => Ok(None),
        Some(Value::String(text)) => {
            Ok(Some(text.trim().to_owned()).filter(|text| !text.is_empty()))
        }
        Some(other) => Err(bad_key(name, key, other, "it must be a text")),
    }
}

fn zk_port(keys: &Map<String, Value>, name: &str) -> Result<u16, ClustersError> {
    let value = keys.get("zk_port").unwrap_or(&Value::Null);
    let port = match value {
        Value::Null => return Ok(ZK_PORT),
        Value::String(text) if text.trim().is_empty() => return Ok(ZK_PORT),
        Value::String(text) => text.trim().parse().ok(),
        other => other.as_u64(),
    };
    let port = port
        .and_then(|port| u16::try_from(port).ok())
        .filter(|port| *port != 0);
    port.ok_or_else(|| {
        bad_key(
            name,
            "zk_port",
            value,
            "a port must be a number from 1 to 65535",
        )
    })
}

fn bad_key(cluster: &str, key: &'static str, value: &Value, why: &'static str) -> ClustersError {
    let value = value.to_string().chars().take(60).collect();
    ClustersError::Key {
        cluster: cluster.to_owned(),
        key,
        value,
        why,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_and_objects_are_parsed_and_nameless_entries_counted() {
        let list = br#"[{"name": "west", "zk": "a, b", "zk_port": 2182, "scheduler_zk_path": "/aurora/scheduler", "slave_root": "/x"},
            {"zk": "c"}, {"name": "east", "scheduler_uri": "http://east:8081", "auth_mechanism": "KERBEROS"}]"#;
        let object = br#"{"west": {"name": "west", "zk": "a,b", "zk_port": "2182", "scheduler_zk_path": "/aurora/scheduler"},
            "nameless": {"zk": "c", "scheduler_zk_path": "/x"}, "other": {"name": "east", "scheduler_uri": "http://east:8081",
            "auth_mechanism": "KERBEROS"}}"#;
        let (from_list, other) = (parse(list).unwrap(), parse(object).unwrap());
        assert_eq!(from_list, other);
        assert_eq!(from_list.nameless, 1);
        let route = from_list.clusters["west"].route();
        assert_eq!(
            route,
            SchedulerRoute::ZooKeeper {
                connect: "a:2182,b:2182".to_owned(),
                path: "/aurora/scheduler"
            }
        );
        assert_eq!(
            from_list.clusters["east"].route(),
            SchedulerRoute::Direct("http://east:8081")
        );
        assert_eq!(
            from_list.clusters["east"].auth_mechanism.as_deref(),
            Some("KERBEROS")
        );
    }

    #[test]
    fn zookeeper_wins_over_an_address_and_incomplete_entries_are_reported() {
        let text = br#"[{"name": "both", "zk": "a", "scheduler_zk_path": "/s", "scheduler_uri": "http://x:1"},
            {"name": "half", "zk": "a", "scheduler_uri": "http://x:1"}, {"name": "none"},
            {"name": "quiet", "zk": "", "auth_mechanism": "UNAUTHENTICATED", "scheduler_uri": "https://x"}]"#;
        let parsed = parse(text).unwrap().clusters;
        assert_eq!(
            parsed["both"].route(),
            SchedulerRoute::ZooKeeper {
                connect: "a:2181".to_owned(),
                path: "/s"
            }
        );
        assert!(
            matches!(parsed["half"].route(), SchedulerRoute::Missing(why) if why.contains("scheduler_zk_path"))
        );
        assert!(matches!(parsed["none"].route(), SchedulerRoute::Missing(_)));
        assert_eq!(parsed["quiet"].route(), SchedulerRoute::Direct("https://x"));
        assert_eq!(parsed["quiet"].auth_mechanism, None);
    }

    #[test]
    fn an_invalid_entry_affects_only_its_cluster() {
        for (text, expected) in [("", "not JSON"), ("7", "neither a list")] {
            assert!(
                parse(text.as_bytes())
                    .unwrap_err()
                    .to_string()
                    .contains(expected),
                "{text}"
            );
        }
        let east = r#"{"name": "east", "scheduler_uri": "http://east:8081"}"#;
        for (invalid, expected) in [
            (r#"{"name": "w", "zk_port": 0}"#, "w: zk_port is 0; a port"),
            (
                r#"{"name": "w", "zk_port": "many"}"#,
                "a port must be a number",
            ),
            (
                r#"{"name": "w", "zk": ["a"]}"#,
                "w: zk is [\"a\"]; it must be a text",
            ),
            (
                r#"{"name": "w", "scheduler_uri": "host:8081"}"#,
                "must begin with http://",
            ),
        ] {
            let parsed = parse(format!("[{invalid}, {east}]").as_bytes()).unwrap();
            assert!(
                parsed.invalid["w"].to_string().contains(expected),
                "{invalid}: {parsed:?}"
            );
            assert_eq!(
                parsed.clusters["east"].route(),
                SchedulerRoute::Direct("http://east:8081"),
                "{invalid}"
            );
            // The later entry counts.
            let fixed =
                parse(format!(r#"[{invalid},  {{"name": "w", "zk": "a"}}]"#).as_bytes()).unwrap();
            assert!(
                fixed.invalid.is_empty() && fixed.clusters.contains_key("w"),
                "{invalid}"
            );
        }
        for nameless in ["7", "[]", r#"{"name": 7}"#, "{}"] {
            let parsed = parse(format!("[{nameless}, {east}]").as_bytes()).unwrap();
            assert_eq!(
                (parsed.nameless, parsed.clusters.len()),
                (1, 1),
                "{nameless}"
            );
        }
    }

    #[test]
    fn slashes_in_the_zookeeper_path_are_normalized() {
        for path in [
            "aurora/scheduler",
            "/aurora/scheduler/",
            "//aurora//scheduler",
            "/aurora/scheduler",
        ] {
            let text = format!(
                r#"[{{"name": "w", "zk": "a", "zk_port": "", "scheduler_zk_path": "{path}"}}]"#
            );
            let route = SchedulerRoute::ZooKeeper {
                connect: "a:2181".to_owned(),
                path: "/aurora/scheduler",
            };
            assert_eq!(
                parse(text.as_bytes()).unwrap().clusters["w"].route(),
                route,
                "{path}"
            );
        }
    }

    #[test]
    fn search_paths_match_those_of_the_aurora_client() {
        let paths = |root: Option<&str>, home: Option<&str>| -> Vec<String> {
            let parsed = search_paths(root.map(OsString::from), home.map(OsString::from));
            parsed
                .iter()
                .map(|path| path.display().to_string())
                .collect()
        };
        assert_eq!(
            paths(None, Some("/home/me")),
            [
                "/etc/aurora/clusters.json",
                "/home/me/.aurora/clusters.json"
            ]
        );
        assert_eq!(paths(Some("/cfg"), None), ["/cfg/clusters.json"]);
        assert_eq!(paths(Some(""), Some("")), ["/etc/aurora/clusters.json"]);
    }
}
