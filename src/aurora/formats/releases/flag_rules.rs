//! The rules of the scheduler's parser for each release: the flags that it knows, and their values.
//!
//! A scheduler does not start with a flag that is refused here. A flag that is not in the table counts as unknown, and
//! is accepted. If the release is unknown, only rules that all releases share count.

use std::ops::RangeInclusive;

use thiserror::Error;

use super::{AuroraVersion, since};
use crate::flags::{Flags, TimeAmount, parse_data_bytes};
use text::units::master_address::MasterAddress;

/// Whether a release has a flag. It does not start with one that it does not have.
pub use super::Support as FlagSupport;

/// The releases that read their flags with `JCommander`. They need a value for each boolean, `true` or `false` in
/// any case. They accept words from a list in any case, and an option that is a list more than once. Earlier releases
/// accept any text for a boolean, and everything except `true` means no.
const JCOMMANDER: RangeInclusive<u16> = since(19);

/// Options that are lists.
const LIST_FLAGS: [&str; 13] = [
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
#[derive(Clone, Copy, PartialEq)]
enum ValueKind {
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
    /// A file or directory in a directory that another flag names.
    NestedPath,
    /// The address of the Mesos master.
    Master,
    /// `user:password`.
    Credentials,
    /// One of several words.
    OneOf(&'static [&'static str]),
    /// Any text.
    Text,
}

const ALL_RELEASES: RangeInclusive<u16> = since(0);

/// Returns the kind of a flag's value, and the releases that have the flag. This table has the flags that matter in a
/// recovery, or that were added or removed in a release.
fn rule_for(name: &str) -> Option<(ValueKind, RangeInclusive<u16>)> {
    Some(match name {
        "http_port"
        | "native_log_quorum_size"
        | "native_log_election_retries"
        | "max_saved_backups" => (ValueKind::Number, ALL_RELEASES),
        "reconciliation_explicit_batch_size" => (ValueKind::Number, since(14)),
        "ip" | "framework_name" => (ValueKind::Text, since(14)),
        "hostname" => (ValueKind::Text, since(7)),
        "cluster_name" | "backup_dir" | "framework_authentication_file" => {
            (ValueKind::Text, ALL_RELEASES)
        }
        "serverset_endpoint_name" => (ValueKind::Text, since(17)),
        "gc_executor_path" => (ValueKind::Text, 0..=8),
        "snapshot_hydrate_stores" => (ValueKind::Text, 17..=18),
        "shiro_ini_path" | "shiro_realm_modules" => (ValueKind::Text, since(8)),
        "shiro_after_auth_filter" => (ValueKind::Text, since(12)),
        "auth_module" | "user_capabilities" => (ValueKind::Text, 0..=9),
        "vlog" | "vmodule" => (ValueKind::Text, 0..=11),
        "zk_endpoints" => (ValueKind::Endpoints, ALL_RELEASES),
        "zk_in_proc" => (ValueKind::Boolean, ALL_RELEASES),
        "zk_use_curator" => (ValueKind::Boolean, 14..=18),
        "deflate_snapshots" | "logtostderr" => (ValueKind::Boolean, 0..=11),
        "deduplicate_snapshots" => (ValueKind::Boolean, 6..=11),
        "use_beta_db_task_store" => (ValueKind::Boolean, 9..=18),
        "zk_chroot_path" | "serverset_path" | "native_log_zk_group_path" => {
            (ValueKind::Path, ALL_RELEASES)
        }
        "zk_digest_credentials" => (ValueKind::Credentials, ALL_RELEASES),
        "zk_session_timeout"
        | "max_registration_delay"
        | "max_leading_duration"
        | "framework_failover_timeout"
        | "native_log_election_timeout"
        | "native_log_read_timeout"
        | "native_log_write_timeout"
        | "dlog_snapshot_interval"
        | "backup_interval"
        | "transient_task_state_timeout" => (ValueKind::Time, ALL_RELEASES),
        "zk_connection_timeout" => (ValueKind::Time, since(19)),
        "dlog_shutdown_grace_period" => (ValueKind::Time, 0..=19),
        "executor_gc_interval" => (ValueKind::Time, 0..=8),
        "reconciliation_initial_delay"
        | "reconciliation_explicit_interval"
        | "reconciliation_implicit_interval"
        | "reconciliation_schedule_spread" => (ValueKind::Time, since(9)),
        "reconciliation_explicit_batch_interval" => (ValueKind::Time, since(14)),
        "mesos_master_address" => (ValueKind::Master, ALL_RELEASES),
        "native_log_file_path" => (ValueKind::NestedPath, ALL_RELEASES),
        "dlog_max_entry_size" => (ValueKind::Data, ALL_RELEASES),
        "http_authentication_mechanism" => {
            (ValueKind::OneOf(&["NONE", "BASIC", "NEGOTIATE"]), since(8))
        }
        "mesos_driver" => (
            ValueKind::OneOf(&["SCHEDULER_DRIVER", "V0_DRIVER", "V1_DRIVER"]),
            since(18),
        ),
        _ => return None,
    })
}

/// Returns whether this release has this flag.
pub fn flag_support(version: &AuroraVersion, name: &str) -> FlagSupport {
    match rule_for(name) {
        None => FlagSupport::Unknown,
        Some((_, releases)) if releases == ALL_RELEASES => FlagSupport::Yes,
        Some((_, releases)) => version.is_among(releases),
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
    Duplicate(String),
    /// The flag does not accept the value, which is shown without credentials.
    #[error("-{name}={value}: {why}")]
    Value {
        name: String,
        value: String,
        why: String,
    },
}

impl BadFlag {
    pub fn name(&self) -> &str {
        let (Self::UnknownName { name, .. } | Self::Duplicate(name) | Self::Value { name, .. }) =
            self;
        name
    }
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
    // Up to 0.18, `-no_x` means that `x` is false.
    let negated = name
        .strip_prefix("no_")
        .and_then(rule_for)
        .filter(|(kind, _)| *kind == ValueKind::Boolean);
    let Some((kind, _)) = rule_for(name).or(negated) else {
        return Ok(());
    };
    // Both parsers drop quotes around a value.
    let value = value.map(|text| {
        let inside = text
            .strip_prefix('"')
            .and_then(|text| text.strip_suffix('"'));
        inside.unwrap_or(text)
    });
    let text = value.unwrap_or_default();
    let why = match (kind, value) {
        (ValueKind::Time, Some(_)) => TimeAmount::parse(text).err().map(|why| why.to_string()),
        (ValueKind::Master, Some(_)) => MasterAddress::parse(text).err().map(|why| why.to_string()),
        _ => expected_instead(version, kind, value).map(|expected| format!("it takes {expected}")),
    };
    let Some(why) = why else { return Ok(()) };
    let value = match (kind, text.rsplit_once('@')) {
        (ValueKind::Credentials, _) if value.is_some() => "…".to_owned(),
        (ValueKind::Master, Some((_, rest))) => format!("zk://…@{rest}"),
        _ => text.to_owned(),
    };
    Err(BadFlag::Value {
        name: name.to_owned(),
        value,
        why,
    })
}

/// Describes the values that a flag of this kind accepts, if this value is not one of them.
fn expected_instead(
    version: &AuroraVersion,
    kind: ValueKind,
    value: Option<&str>,
) -> Option<&'static str> {
    let jcommander = version.is_among(JCOMMANDER);
    let Some(text) = value else {
        return match kind {
            ValueKind::Boolean => (jcommander == FlagSupport::Yes)
                .then_some("true or false, which is required from 0.19 on"),
            _ => Some("a value"),
        };
    };
    let (is_valid, expected) = match kind {
        ValueKind::Data => (parse_data_bytes(text).is_some(), "an amount such as 512KB"),
        ValueKind::Number => (text.parse::<i64>().is_ok(), "a whole number"),
        ValueKind::Boolean => (
            is_boolean(text) || jcommander != FlagSupport::Yes,
            "true or false",
        ),
        ValueKind::Path => (text.starts_with('/'), "a path that begins with /"),
        ValueKind::NestedPath => (
            text.trim_end_matches('/').contains('/'),
            "a path with at least one directory",
        ),
        ValueKind::Endpoints => (
            text.trim_end_matches(',').split(',').all(is_endpoint),
            "host:port, separated by commas",
        ),
        ValueKind::Credentials => (text.contains(':'), "user:password"),
        ValueKind::OneOf(words) => (
            words.contains(&text)
                || jcommander.is_possible() && words.contains(&text.to_ascii_uppercase().as_str()),
            "one of the words in its help",
        ),
        ValueKind::Time | ValueKind::Master | ValueKind::Text => return None,
    };
    (!is_valid).then_some(expected)
}

fn is_boolean(text: &str) -> bool {
    text.eq_ignore_ascii_case("true") || text.eq_ignore_ascii_case("false")
}

fn is_endpoint(text: &str) -> bool {
    text.rsplit_once(':')
        .is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok())
}

/// Checks a whole command line: names, repetitions, values. It skips values with an unresolved variable.
pub fn check(version: &AuroraVersion, flags: &Flags) -> Vec<BadFlag> {
    let lists_may_repeat = version.is_among(JCOMMANDER).is_possible();
    let duplicates = flags
        .duplicates()
        .into_iter()
        .filter(|name| !(lists_may_repeat && LIST_FLAGS.contains(name)));
    let mut errors: Vec<BadFlag> = duplicates
        .map(|name| BadFlag::Duplicate(name.to_owned()))
        .collect();
    for flag in &flags.flags {
        let value = flag.value.as_deref();
        if flag_support(version, &flag.name) == FlagSupport::No {
            errors.push(BadFlag::UnknownName {
                name: flag.name.clone(),
                version: version.to_string(),
            });
        } else if !value.is_some_and(|value| value.contains('$')) {
            errors.extend(check_value(version, &flag.name, value).err());
        }
    }
    errors
}

#[cfg(test)]
mod tests {
    use super::*;

    fn version(text: &str) -> AuroraVersion {
        AuroraVersion::parse(text).unwrap_or_default()
    }

    #[test]
    fn flag_support_depends_on_the_release() {
        for (name, release, expected) in [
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
            assert_eq!(
                flag_support(&version(release), name),
                expected,
                "{name} {release}"
            );
        }
        let between = AuroraVersion::Between {
            from: 7,
            to: 12,
            hints: Vec::new(),
        };
        assert_eq!(
            flag_support(&between, "gc_executor_path"),
            FlagSupport::Unknown
        );
    }

    #[test]
    fn values_are_checked_by_the_rules_of_the_release() {
        // Flag, value, release, and a part of the error; `None` if the value is accepted.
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
            ("zk_endpoints", Some("a:2181,"), "0.18.0", None),
            ("backup_interval", Some("\"30mins\""), "0.22.0", None),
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
            let message = check_value(&version(release), name, value)
                .err()
                .map(|error| error.to_string());
            match (&message, refused) {
                (None, None) => {}
                (Some(message), Some(words)) => {
                    assert!(
                        message.contains(words),
                        "{name} {value:?} {release}: {message}"
                    );
                    assert!(
                        !message.contains("secret") && !message.contains("hunter2"),
                        "{message}"
                    );
                }
                _ => panic!("{name} {value:?} {release}: {message:?}, {refused:?}"),
            }
        }
    }

    #[test]
    fn checks_a_complete_command_line() {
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
