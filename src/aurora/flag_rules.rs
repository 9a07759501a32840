//! The rules of the scheduler's parser for each release: the flags that it knows, and their values.
//!
//! A scheduler does not start with a flag that is refused here. A flag that is not in the table counts as unknown, and
//! is accepted. If the release is unknown, only rules that all releases share count.

use std::ops::RangeInclusive;

use thiserror::Error;

use super::{
    flags::{
        Flags, MasterAddress, MasterAddressError, TimeAmount, TimeAmountError, parse_data_bytes,
    },
    version::AuroraVersion,
};

/// The first release that reads its flags with `JCommander`. It needs a value for each boolean, `true` or `false` in
/// any case. It accepts words from a list in any case, and an option that is a list more than once. Earlier releases
/// accept any text for a boolean, and everything except `true` means no.
const JCOMMANDER: u16 = 19;

/// Options that are lists.
const LISTS: [&str; 13] = [
    "allowed_container_types",
    "default_docker_parameters",
    "global_container_mounts",
    "offer_order",
    "offer_order_modules",
    "preemption_slot_finder_modules",
    "shiro_realm_modules",
    "sla_non_prod_metrics",
    "sla_prod_metrics",
    "task_assigner_modules",
    "thermos_executor_resources",
    "thrift_method_interceptor_modules",
    "zk_endpoints",
];

/// The kinds of values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ValueKind {
    /// An amount of time.
    Time,
    /// An amount of data.
    Data,
    /// A whole number.
    Number,
    /// Yes or no.
    Boolean,
    /// `host:port`, separated by commas.
    Endpoints,
    /// A path in ZooKeeper.
    Path,
    /// A file or directory.
    File,
    /// A file or directory in a directory that another flag names.
    FileBelow,
    /// The address of the Mesos master.
    Master,
    /// `user:password`.
    Credentials,
    /// One of several words.
    OneOf(&'static [&'static str]),
    /// Any text.
    Text,
}

/// A known flag.
#[derive(Debug, Clone, Copy)]
pub struct KnownFlag {
    name: &'static str,
    /// The kind of its value.
    pub value: ValueKind,
    releases: (u16, u16),
}

const ANY: (u16, u16) = (0, u16::MAX);

const fn flag(name: &'static str, value: ValueKind, releases: (u16, u16)) -> KnownFlag {
    KnownFlag {
        name,
        value,
        releases,
    }
}

const fn since(minor: u16) -> (u16, u16) {
    (minor, u16::MAX)
}

/// The flags that matter in a recovery, or that were added or removed in a release, with the releases that have them.
const TABLE: &[KnownFlag] = &[
    flag("http_port", ValueKind::Number, ANY),
    flag("ip", ValueKind::Text, since(14)),
    flag("hostname", ValueKind::Text, since(7)),
    flag("cluster_name", ValueKind::Text, ANY),
    flag("zk_endpoints", ValueKind::Endpoints, ANY),
    flag("zk_in_proc", ValueKind::Boolean, ANY),
    flag("zk_chroot_path", ValueKind::Path, ANY),
    flag("zk_digest_credentials", ValueKind::Credentials, ANY),
    flag("zk_session_timeout", ValueKind::Time, ANY),
    flag("zk_connection_timeout", ValueKind::Time, since(19)),
    flag("zk_use_curator", ValueKind::Boolean, (14, 18)),
    flag("serverset_path", ValueKind::Path, ANY),
    flag("serverset_endpoint_name", ValueKind::Text, since(17)),
    flag("mesos_master_address", ValueKind::Master, ANY),
    flag("max_registration_delay", ValueKind::Time, ANY),
    flag("max_leading_duration", ValueKind::Time, ANY),
    flag("framework_failover_timeout", ValueKind::Time, ANY),
    flag("framework_name", ValueKind::Text, since(14)),
    flag("native_log_quorum_size", ValueKind::Number, ANY),
    flag("native_log_file_path", ValueKind::FileBelow, ANY),
    flag("native_log_zk_group_path", ValueKind::Path, ANY),
    flag("native_log_election_timeout", ValueKind::Time, ANY),
    flag("native_log_election_retries", ValueKind::Number, ANY),
    flag("native_log_read_timeout", ValueKind::Time, ANY),
    flag("native_log_write_timeout", ValueKind::Time, ANY),
    flag("dlog_snapshot_interval", ValueKind::Time, ANY),
    flag("dlog_max_entry_size", ValueKind::Data, ANY),
    flag("dlog_shutdown_grace_period", ValueKind::Time, (0, 19)),
    flag("deflate_snapshots", ValueKind::Boolean, (0, 11)),
    flag("deduplicate_snapshots", ValueKind::Boolean, (6, 11)),
    flag("backup_dir", ValueKind::File, ANY),
    flag("backup_interval", ValueKind::Time, ANY),
    flag("max_saved_backups", ValueKind::Number, ANY),
    flag("gc_executor_path", ValueKind::Text, (0, 8)),
    flag("executor_gc_interval", ValueKind::Time, (0, 8)),
    flag("reconciliation_initial_delay", ValueKind::Time, since(9)),
    flag(
        "reconciliation_explicit_interval",
        ValueKind::Time,
        since(9),
    ),
    flag(
        "reconciliation_implicit_interval",
        ValueKind::Time,
        since(9),
    ),
    flag("reconciliation_schedule_spread", ValueKind::Time, since(9)),
    flag(
        "reconciliation_explicit_batch_size",
        ValueKind::Number,
        since(14),
    ),
    flag(
        "reconciliation_explicit_batch_interval",
        ValueKind::Time,
        since(14),
    ),
    flag("transient_task_state_timeout", ValueKind::Time, ANY),
    flag("use_beta_db_task_store", ValueKind::Boolean, (9, 18)),
    flag("snapshot_hydrate_stores", ValueKind::Text, (17, 18)),
    flag(
        "http_authentication_mechanism",
        ValueKind::OneOf(&["NONE", "BASIC", "NEGOTIATE"]),
        since(8),
    ),
    flag("shiro_ini_path", ValueKind::Text, since(8)),
    flag("shiro_realm_modules", ValueKind::Text, since(8)),
    flag("shiro_after_auth_filter", ValueKind::Text, since(12)),
    flag("auth_module", ValueKind::Text, (0, 9)),
    flag("user_capabilities", ValueKind::Text, (0, 9)),
    flag("framework_authentication_file", ValueKind::File, ANY),
    flag(
        "mesos_driver",
        ValueKind::OneOf(&["SCHEDULER_DRIVER", "V0_DRIVER", "V1_DRIVER"]),
        since(18),
    ),
    flag("vlog", ValueKind::Text, (0, 11)),
    flag("logtostderr", ValueKind::Boolean, (0, 11)),
    flag("vmodule", ValueKind::Text, (0, 11)),
];

/// Returns the rules of a flag; `None` if it is not in the table.
pub fn known_flag(name: &str) -> Option<&'static KnownFlag> {
    TABLE.iter().find(|flag| flag.name == name)
}

/// Whether a release has a flag.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FlagSupport {
    /// The release has it.
    Yes,
    /// The release does not have it, and does not start with it.
    No,
    /// The release or the flag is unknown.
    Unknown,
}

/// Returns whether this release has this flag.
pub fn knows(version: &AuroraVersion, name: &str) -> FlagSupport {
    let Some(flag) = known_flag(name) else {
        return FlagSupport::Unknown;
    };
    let (from, to) = flag.releases;
    if flag.releases == ANY {
        return FlagSupport::Yes;
    }
    if version.is_unknown() {
        return FlagSupport::Unknown;
    }
    let own: RangeInclusive<u16> = version.range();
    if from <= *own.start() && *own.end() <= to {
        FlagSupport::Yes
    } else if *own.end() < from || *own.start() > to {
        FlagSupport::No
    } else {
        FlagSupport::Unknown
    }
}

/// The reason why a scheduler would not start.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum BadFlag {
    /// This release does not know the name.
    #[error("release {version} has no flag -{name}, and does not start with it")]
    UnknownName {
        /// The flag.
        name: String,
        /// The release.
        version: String,
    },
    /// The flag is given more than once.
    #[error("-{0} is given more than once, and a scheduler does not start with that")]
    Twice(String),
    /// The value is not a time.
    #[error("-{name}={value}: {error}")]
    Time {
        /// The flag.
        name: String,
        value: String,
        /// The reason.
        error: TimeAmountError,
    },
    /// The value is not a master's address.
    #[error("-{name}={value}: {error}")]
    Master {
        /// The flag.
        name: String,
        /// Its value, without credentials.
        value: String,
        /// The reason.
        error: MasterAddressError,
    },
    /// The flag does not accept the value.
    #[error("-{name}={value}: it takes {takes}")]
    Value {
        /// The flag.
        name: String,
        value: String,
        /// The values that it accepts.
        takes: &'static str,
    },
}

/// Checks a flag's value by the rules of this release. `None` is a flag without a value.
///
/// # Errors
/// A scheduler would not start with it.
pub fn check_value(
    version: &AuroraVersion,
    name: &str,
    value: Option<&str>,
) -> Result<(), BadFlag> {
    let (kind, bare_ok) = match (
        known_flag(name),
        name.strip_prefix("no_").and_then(known_flag),
    ) {
        (Some(flag), _) => (flag.value, flag.value == ValueKind::Boolean),
        // Up to 0.18, `-no_x` means that `x` is false.
        (
            None,
            Some(KnownFlag {
                value: ValueKind::Boolean,
                ..
            }),
        ) => (ValueKind::Boolean, true),
        (None, _) => return Ok(()),
    };
    let Some(text) = value else {
        let takes = match (bare_ok, reads_with_jcommander(version) == Some(true)) {
            (true, false) => return Ok(()),
            (true, true) => "true or false, which is required from 0.19 on",
            (false, _) => "a value",
        };
        return Err(BadFlag::Value {
            name: name.to_owned(),
            value: String::new(),
            takes,
        });
    };
    let name = name.to_owned();
    match kind {
        ValueKind::Time => TimeAmount::parse(text)
            .map(drop)
            .map_err(|error| BadFlag::Time {
                name,
                value: text.to_owned(),
                error,
            }),
        ValueKind::Master => MasterAddress::parse(text).map(drop).map_err(|error| {
            let value = text
                .rsplit_once('@')
                .map_or_else(|| text.to_owned(), |(_, rest)| format!("zk://…@{rest}"));
            BadFlag::Master { name, value, error }
        }),
        _ => match takes_instead(version, kind, text) {
            None => Ok(()),
            Some(takes) => Err(BadFlag::Value {
                name,
                value: match kind {
                    ValueKind::Credentials => "…".to_owned(),
                    _ => text.to_owned(),
                },
                takes,
            }),
        },
    }
}

/// Returns what a flag of this kind takes, if that does not include this text.
fn takes_instead(version: &AuroraVersion, kind: ValueKind, text: &str) -> Option<&'static str> {
    let (fits, takes) = match kind {
        ValueKind::Data => (parse_data_bytes(text).is_some(), "an amount such as 512KB"),
        ValueKind::Number => (text.parse::<i64>().is_ok(), "a whole number"),
        ValueKind::Boolean => (
            is_boolean(text) || reads_with_jcommander(version) != Some(true),
            "true or false",
        ),
        ValueKind::Path => (text.starts_with('/'), "a path that begins with /"),
        ValueKind::FileBelow => (
            text.trim_end_matches('/').contains('/'),
            "a path with at least one directory",
        ),
        ValueKind::Endpoints => (
            text.split(',').all(is_endpoint),
            "host:port, separated by commas",
        ),
        ValueKind::Credentials => (text.contains(':'), "user:password"),
        ValueKind::OneOf(words) => (
            words.contains(&text) || takes_any_case(version, words, text),
            "one of the words in its help",
        ),
        ValueKind::Time | ValueKind::Master | ValueKind::File | ValueKind::Text => return None,
    };
    (!fits).then_some(takes)
}

/// `None` if the release is not known precisely enough.
fn reads_with_jcommander(version: &AuroraVersion) -> Option<bool> {
    let own = (!version.is_unknown()).then(|| version.range())?;
    match (*own.start() >= JCOMMANDER, *own.end() < JCOMMANDER) {
        (true, _) => Some(true),
        (_, true) => Some(false),
        (false, false) => None,
    }
}

fn is_boolean(text: &str) -> bool {
    text.eq_ignore_ascii_case("true") || text.eq_ignore_ascii_case("false")
}

fn takes_any_case(version: &AuroraVersion, words: &[&str], text: &str) -> bool {
    reads_with_jcommander(version) != Some(false)
        && words.contains(&text.to_ascii_uppercase().as_str())
}

fn is_endpoint(text: &str) -> bool {
    text.rsplit_once(':')
        .is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok())
}

/// Checks a whole command line: names, repetitions, values. It skips values with an unresolved variable.
pub fn check(version: &AuroraVersion, flags: &Flags) -> Vec<BadFlag> {
    let lists_may_repeat = reads_with_jcommander(version) != Some(false);
    let twice = flags
        .duplicates()
        .into_iter()
        .filter(|name| !(lists_may_repeat && LISTS.contains(name)));
    let mut found: Vec<BadFlag> = twice.map(|name| BadFlag::Twice(name.to_owned())).collect();
    for flag in &flags.flags {
        if knows(version, &flag.name) == FlagSupport::No {
            found.push(BadFlag::UnknownName {
                name: flag.name.clone(),
                version: version.to_string(),
            });
        } else if !flag
            .value
            .as_deref()
            .is_some_and(|value| value.contains('$'))
        {
            found.extend(check_value(version, &flag.name, flag.value.as_deref()).err());
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn version(text: &str) -> AuroraVersion {
        AuroraVersion::parse(text).unwrap_or_default()
    }

    #[test]
    fn names_follow_the_release() {
        for (name, release, wanted) in [
            ("gc_executor_path", "0.8.0", FlagSupport::Yes),
            ("gc_executor_path", "0.9.0", FlagSupport::No),
            ("reconciliation_initial_delay", "0.8.0", FlagSupport::No),
            ("reconciliation_initial_delay", "0.9.0", FlagSupport::Yes),
            (
                "reconciliation_initial_delay",
                "unknown",
                FlagSupport::Unknown,
            ),
            ("max_registration_delay", "unknown", FlagSupport::Yes),
            ("zk_use_curator", "0.19.0", FlagSupport::No),
            ("of_a_build_of_ones_own", "0.19.0", FlagSupport::Unknown),
        ] {
            assert_eq!(knows(&version(release), name), wanted, "{name} {release}");
        }
        let between = AuroraVersion::Between {
            from: 7,
            to: 12,
            by: Vec::new(),
        };
        assert_eq!(knows(&between, "gc_executor_path"), FlagSupport::Unknown);
    }

    #[test]
    fn values_are_what_the_parser_takes() {
        // Flag, value, release, and words of the refusal. Without these words, the value is accepted.
        for (name, value, release, refused) in [
            ("max_registration_delay", Some("360mins"), "0.22.0", None),
            (
                "max_registration_delay",
                Some("360min"),
                "unknown",
                Some("write 360mins"),
            ),
            (
                "max_registration_delay",
                Some("6 hrs"),
                "0.22.0",
                Some("refuses the unit"),
            ),
            ("max_registration_delay", None, "0.22.0", Some("a value")),
            (
                "mesos_master_address",
                Some("zk://localhost:1111"),
                "0.22.0",
                Some("no path"),
            ),
            (
                "mesos_master_address",
                Some("zk://u:secret@localhost"),
                "0.22.0",
                Some("zk://…@localhost"),
            ),
            (
                "mesos_master_address",
                Some("zk://localhost:1111/mesos/master"),
                "0.5.0",
                None,
            ),
            ("dlog_max_entry_size", Some("512KB"), "0.22.0", None),
            (
                "dlog_max_entry_size",
                Some("512kB"),
                "0.22.0",
                Some("such as 512KB"),
            ),
            ("zk_in_proc", None, "0.18.0", None),
            ("zk_in_proc", None, "0.19.0", Some("from 0.19 on")),
            ("no_zk_in_proc", None, "0.18.0", None),
            ("no_zk_in_proc", None, "0.19.0", Some("from 0.19 on")),
            ("zk_in_proc", Some("yes"), "0.18.0", None),
            ("zk_in_proc", Some("yes"), "0.19.0", Some("true or false")),
            ("zk_in_proc", Some("True"), "0.22.0", None),
            (
                "http_authentication_mechanism",
                Some("basic"),
                "0.22.0",
                None,
            ),
            (
                "http_authentication_mechanism",
                Some("basic"),
                "0.18.0",
                Some("one of the words"),
            ),
            ("mesos_driver", Some("V1_DRIVER"), "0.18.0", None),
            ("backup_dir", Some("backups"), "0.22.0", None),
            ("native_log_file_path", Some("data/db"), "0.22.0", None),
            ("zk_endpoints", Some("a:2181,b:2181"), "0.22.0", None),
            (
                "zk_endpoints",
                Some("a,b:2181"),
                "0.22.0",
                Some("host:port"),
            ),
            ("native_log_quorum_size", Some("2"), "0.22.0", None),
            (
                "native_log_quorum_size",
                Some("two"),
                "0.22.0",
                Some("a whole number"),
            ),
            (
                "zk_digest_credentials",
                Some("hunter2"),
                "0.22.0",
                Some("user:password"),
            ),
            (
                "native_log_file_path",
                Some("db"),
                "0.22.0",
                Some("at least one directory"),
            ),
            ("of_a_build_of_ones_own", Some("360min"), "0.22.0", None),
        ] {
            let found = check_value(&version(release), name, value)
                .err()
                .map(|error| error.to_string());
            match (&found, refused) {
                (None, None) => {}
                (Some(found), Some(words)) => {
                    assert!(found.contains(words), "{name} {value:?} {release}: {found}");
                    assert!(
                        !found.contains("secret") && !found.contains("hunter2"),
                        "{found}"
                    );
                }
                _ => panic!("{name} {value:?} {release}: {found:?}, {refused:?}"),
            }
        }
    }

    #[test]
    fn a_command_line_is_judged_whole() {
        let line = "-cluster_name=w -zk_use_curator=true -http_port=$PORT -backup_dir=/b -backup_dir=/c -gc_executor_path=/x";
        let wrong = |release: &str| {
            let all = check(&version(release), &Flags::parse_line(line));
            all.iter()
                .map(ToString::to_string)
                .collect::<Vec<_>>()
                .join("; ")
        };
        assert_eq!(
            wrong("unknown"),
            "-backup_dir is given more than once, and a scheduler does not start with that"
        );
        let known = wrong("0.19.1");
        assert!(
            known.contains("release 0.19.1 has no flag -zk_use_curator")
                && known.contains("-gc_executor_path")
        );
        let twice = |release: &str| {
            check(
                &version(release),
                &Flags::parse_line(
                    "-global_container_mounts=/a:/a:ro -global_container_mounts=/b:/b:ro",
                ),
            )
        };
        assert_eq!((twice("0.22.0").len(), twice("0.18.0").len()), (0, 1));
    }
}
