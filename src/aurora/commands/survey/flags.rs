//! Reads facts about a cluster from its schedulers' flags, and finds flags that differ.

use std::collections::{BTreeMap, BTreeSet};

use super::fact::{DiscoveredFacts, SourceRank};
use aurora::flags::{Flags, REGISTRATION_DELAY_MIN, TimeAmount};
use text::units::master_address::MasterAddress;

/// Flags whose value becomes an inventory variable.
const FLAG_VARIABLES: [(&str, &str); 5] = [
    ("serverset_path", "serverset_path"),
    ("native_log_zk_group_path", "log_group_path"),
    ("mesos_master_address", "mesos_master_address"),
    ("native_log_file_path", "log_dir"),
    ("backup_dir", "backup_dir"),
];
/// Other flags that are not compared: they become variables, too, or may differ between hosts.
const NOT_COMPARED: [&str; 8] = [
    "native_log_quorum_size",
    "zk_endpoints",
    "zk_chroot_path",
    "hostname",
    "ip",
    "http_port",
    "thermos_executor_path",
    "shiro_ini_path",
];
/// Flags with these words in their names are secret: their values are not shown.
const SECRET_WORDS: [&str; 4] = ["credential", "password", "secret", "token"];
/// Longest value that a finding shows, in characters.
const SHOWN_CHARS_MAX: usize = 60;

/// The address of a scheduler, according to its flags.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct HttpAddress {
    /// The host name that it advertises; none if no flag sets it.
    pub host: Option<String>,
    /// Its port; none if it takes any.
    pub port: Option<u16>,
    /// True if only its own host can connect.
    pub is_on_loopback: bool,
}

/// Reads the address from the flags.
pub fn http_address(flags: &Flags) -> HttpAddress {
    let host = flags
        .get("hostname")
        .filter(|name| !name.is_empty())
        .map(str::to_owned);
    let port = flags
        .get("http_port")
        .and_then(|port| port.parse().ok())
        .filter(|port| *port != 0);
    let is_on_loopback = flags.get("ip").is_some_and(text::units::host::is_loopback);
    HttpAddress {
        host,
        port,
        is_on_loopback,
    }
}

/// Returns whether these flags isolate a scheduler from Mesos, so that its master address is not the real one.
pub fn is_prepared(flags: &Flags) -> bool {
    if let Some(Ok(delay)) = flags.get("max_registration_delay").map(TimeAmount::parse)
        && let Some(Ok(MasterAddress::ZooKeeper { hosts, .. })) =
            flags.get("mesos_master_address").map(MasterAddress::parse)
    {
        return delay.duration() >= REGISTRATION_DELAY_MIN
            && hosts
                .iter()
                .all(|at| matches!(at.host.as_str(), "localhost" | "127.0.0.1" | "::1"));
    }
    false
}

/// Converts flags to facts. `from` names their source.
pub fn facts_from_flags(flags: &Flags, from: &str, rank: SourceRank) -> DiscoveredFacts {
    let mut facts = DiscoveredFacts::default();
    if flags.flags.is_empty() {
        return facts;
    }
    for (flag, variable) in FLAG_VARIABLES {
        let value = flags.get(flag).unwrap_or_default();
        // An unset shell variable is not a value.
        let hidden = value.contains('$')
            || flag == "mesos_master_address" && (value.contains('@') || is_prepared(flags));
        if !hidden {
            facts.add(variable, value, &format!("-{flag}, {from}"), rank);
        }
    }
    match flags.get("native_log_quorum_size").map(str::parse::<u64>) {
        Some(Ok(quorum)) => facts.add(
            "quorum",
            quorum,
            &format!("-native_log_quorum_size, {from}"),
            rank,
        ),
        // With a file, a script may add the flag.
        None if rank == SourceRank::Running => {
            let from = format!("-native_log_quorum_size is not given and means 1, {from}");
            facts.observe("quorum", 1, &from);
        }
        _ => {}
    }
    if let Some(servers) = flags
        .get("zk_endpoints")
        .filter(|servers| !servers.contains(['$', '@']))
    {
        let chroot = flags
            .get("zk_chroot_path")
            .unwrap_or_default()
            .trim_end_matches('/');
        let name = if chroot.is_empty() {
            "-zk_endpoints"
        } else {
            "-zk_endpoints and -zk_chroot_path"
        };
        let from = format!("{name}, {from}");
        facts.add("zookeeper", format!("{servers}{chroot}"), &from, rank);
    }
    facts
}

/// Describes flags that differ between the schedulers of a cluster, one line for each.
pub(super) fn describe_flag_differences(schedulers: &[(&str, &Flags)]) -> Vec<String> {
    let names: BTreeSet<&str> = schedulers
        .iter()
        .flat_map(|(_, flags)| &flags.flags)
        .map(|flag| flag.name.as_str())
        .filter(|name| {
            !NOT_COMPARED.contains(name) && FLAG_VARIABLES.iter().all(|(flag, _)| flag != name)
        })
        .collect();
    let mut differences = Vec::new();
    for name in names {
        let mut values: BTreeMap<_, Vec<&str>> = BTreeMap::new();
        for (host, flags) in schedulers {
            values.entry(flags.get(name)).or_default().push(host);
        }
        let is_secret = SECRET_WORDS.iter().any(|part| name.contains(part));
        let mut parts = Vec::new();
        for (value, hosts) in values {
            let value = match value {
                None => "not given",
                Some(_) if is_secret => "another value",
                Some(value) => value,
            };
            parts.push(format!("{value:.SHOWN_CHARS_MAX$} on {}", hosts.join(", ")));
        }
        if parts.len() > 1 {
            differences.push(format!("-{name} differs: {}", parts.join("; ")));
        }
    }
    differences
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINE: &str = "x.scheduler.app.SchedulerMain -cluster_name=west -hostname=s1 -http_port=8081 \
        -native_log_quorum_size=2 -zk_endpoints=zk1:2181,zk2:2181 -zk_chroot_path=/a -serverset_path=/aurora/scheduler \
        -native_log_zk_group_path=/aurora/replicated-log -native_log_file_path=/db -backup_dir=/backups \
        -mesos_master_address=zk://zk1:2181/mesos";

    fn value(line: &str, name: &str) -> Option<String> {
        facts_from_flags(
            &Flags::parse_line(line),
            "command line",
            SourceRank::Running,
        )
        .text(name)
    }

    #[test]
    fn flags_become_variables() {
        for (name, expected) in [
            ("quorum", "2"),
            ("zookeeper", "zk1:2181,zk2:2181/a"),
            ("serverset_path", "/aurora/scheduler"),
            ("log_group_path", "/aurora/replicated-log"),
            ("log_dir", "/db"),
            ("backup_dir", "/backups"),
            ("mesos_master_address", "zk://zk1:2181/mesos"),
        ] {
            assert_eq!(value(LINE, name).as_deref(), Some(expected), "{name}");
        }
        assert_eq!(
            http_address(&Flags::parse_line(LINE)),
            HttpAddress {
                is_on_loopback: false,
                host: Some("s1".to_owned()),
                port: Some(8081)
            }
        );
        assert_eq!(
            http_address(&Flags::parse_line("-http_port=0")),
            HttpAddress {
                is_on_loopback: false,
                host: None,
                port: None
            }
        );
        assert_eq!(
            value("-x=1", "quorum").as_deref(),
            Some("1"),
            "the default of a running scheduler"
        );
        assert_eq!(
            facts_from_flags(&Flags::parse_line("-x=1"), "a file", SourceRank::File).text("quorum"),
            None
        );
        assert_eq!(value("", "quorum"), None, "no flags were read");
    }

    #[test]
    fn secret_unexpanded_and_prepared_master_addresses_are_ignored() {
        let address = |line: &str| value(line, "mesos_master_address");
        assert_eq!(
            address("-mesos_master_address=zk://u:p@zk1:2181/mesos"),
            None
        );
        assert_eq!(address("-mesos_master_address=$MESOS_MASTER"), None);
        let prepared = "-mesos_master_address=zk://localhost:1111/mesos/master -max_registration_delay=360mins";
        assert_eq!(address(prepared), None);
        let one_machine = "-mesos_master_address=zk://localhost:2181/mesos";
        assert_eq!(
            address(one_machine).as_deref(),
            Some("zk://localhost:2181/mesos")
        );
    }

    #[test]
    fn flags_that_differ_are_named_and_secrets_are_not_shown() {
        let (one, other) = (
            Flags::parse_line(
                "-hostname=a -dlog_snapshot_interval=1hrs -zk_digest_credentials=u:one",
            ),
            Flags::parse_line("-hostname=b -zk_digest_credentials=u:two"),
        );
        let lines = describe_flag_differences(&[("a", &one), ("b", &other), ("c", &one)]);
        assert_eq!(
            lines[0],
            "-dlog_snapshot_interval differs: not given on b; 1hrs on a, c"
        );
        assert!(lines.len() == 2 && !lines[1].contains("u:"), "{lines:?}");
    }
}
