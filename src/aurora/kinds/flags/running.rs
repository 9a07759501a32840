//! Compares the flags of a running scheduler with the expected flags or with the inventory.

use std::collections::BTreeMap;

use tokio::time::sleep;

use super::{
    MASTER_FLAG, at_files, compare_flags, flag_values, is_same_path, log,
    redact::redact_credentials, store::ResolvedFlags,
};
use crate::{Flags, client::ClientError, schedulers::vars};
use actions::{
    kinds::{
        process::find_processes,
        service::signs::{REREAD_DELAY, with_advice},
    },
    prelude::*,
    restarts::retry_on_restart,
};
use aurora::{flags::Flags as Given, flags_file::FlagsFile};
use hosts::{Host, HostError, PortState, ProcessInfo};
use text::units::{master_address::MasterAddress, release};

/// Flags that name a directory on the host.
const DIRECTORY_FLAGS: [&str; 2] = ["native_log_file_path", "backup_dir"];
/// A host knows the start of a process only to the second.
const START_SLACK_MS: i64 = 1_000;
/// The flag that contains only the port.
pub(crate) const PORT_FLAG: &str = "http_port";
/// Flags and the inventory variables with the same meaning.
const INVENTORY_VARS: [(&str, &str); 8] = [
    ("native_log_file_path", "log_dir"),
    ("native_log_quorum_size", "quorum"),
    ("native_log_zk_group_path", "log_group_path"),
    ("cluster_name", "the cluster's name"),
    ("mesos_master_address", "mesos_master_address"),
    ("serverset_path", "serverset_path"),
    ("backup_dir", "backup_dir"),
    (PORT_FLAG, "http_at"),
];

/// Other sources of the flags: the service's log and its address.
type FallbackSources<'a> = (Option<&'a Text>, Option<&'a Text>);

pub(super) async fn check_process(
    context: &Context<'_>,
    service: &Text,
    fallbacks: FallbackSources<'_>,
    flags: &Flags,
) -> CheckResult {
    let requested = flags.requested();
    let only_compares = requested.is_compare_only();
    let mut started = startup_flags(context, service, fallbacks).await;
    if only_compares && started.is_err() {
        // It may be about to start again after a crash.
        sleep(REREAD_DELAY.min(context.time_left())).await;
        started = startup_flags(context, service, fallbacks).await;
    }
    let (source, given) = match started {
        Ok(started) => started,
        // A stopped service contradicts nothing.
        Err(why) if only_compares => {
            return Ok(Report::passes(format!(
                "nothing contradicts the inventory, but {service} does not show its flags: {why}"
            )));
        }
        Err(why) => return Err(why),
    };
    let resolved = ResolvedFlags::new(requested, &given)?;
    let report = compare_flags(&source, &given, &resolved);
    let mut differences =
        differences_from_inventory(&*context.host, &given, requested.where_given).await;
    if only_compares {
        let (_, url) = fallbacks;
        let ask = || {
            difference_in_answer(
                context,
                requested.where_given.get(PORT_FLAG),
                url,
                requested.version,
            )
        };
        if ask().await.is_some() {
            differences.extend(retry_on_restart(context, service, ask).await?);
        }
    }
    if differences.is_empty() {
        return Ok(if only_compares {
            Report::passes(format!("{source} runs with the values of the inventory"))
        } else {
            report
        });
    }
    // During a restore, schedulers are isolated with this flag. Then the inventory is right, and the process
    // must be restarted.
    let is_isolated = only_compares && requested.where_given.keys().all(|flag| flag == MASTER_FLAG);
    let message = if is_isolated {
        let started = flag_values(&given, MASTER_FLAG)
            .iter()
            .map(|value| redact_credentials(&format!("-{MASTER_FLAG}={value}")))
            .joined(" ");
        format!(
            "{source} was started with {started}, and must be restarted with the real master's address"
        )
    } else {
        let why = format!(
            "{source} runs with other values than the inventory: {}",
            differences.join("; ")
        );
        with_advice(context, &why)
    };
    differences.extend(report.details);
    Ok(Report::fails(message).with_details(differences))
}

fn is_same_master(one: &str, other: &str) -> bool {
    match (MasterAddress::parse(one), MasterAddress::parse(other)) {
        (Ok(one), Ok(other)) => one.to_string() == other.to_string(),
        _ => false,
    }
}

/// Returns the flags of the running service that differ from the inventory.
async fn differences_from_inventory(
    host: &dyn Host,
    given: &Given,
    inventory: &BTreeMap<String, Text>,
) -> Vec<String> {
    let mut differences = Vec::new();
    for (flag, expected) in inventory {
        let all = flag_values(given, flag);
        let [value] = all.as_slice() else { continue };
        let expected = expected.as_str().trim();
        let is_same = value == expected
            || flag == MASTER_FLAG && is_same_master(value, expected)
            || is_same_path(value, expected)
            || flag == PORT_FLAG && (value == "0" || expected.rsplit(':').next() == Some(value))
            || DIRECTORY_FLAGS.contains(&flag.as_str())
                && !is_other_directory(host, value, expected).await;
        if !is_same {
            let var = INVENTORY_VARS
                .iter()
                .find(|(known, _)| known == flag)
                .map_or(flag.as_str(), |(_, var)| *var);
            differences.push(redact_credentials(&format!(
                "-{flag}={value}, but the inventory has {expected} (correct {var})"
            )));
        }
    }
    differences
}

/// Returns whether two directories are different after following links. If one is not visible on the host, it
/// may belong to a container.
async fn is_other_directory(host: &dyn Host, actual: &str, configured: &str) -> bool {
    match (inode(host, actual).await, inode(host, configured).await) {
        (Ok(Some(actual)), Ok(configured)) => configured != Some(actual),
        _ => false,
    }
}

/// Returns the device and the inode of a directory, after following links.
pub(crate) async fn inode(
    host: &dyn Host,
    directory: &str,
) -> Result<Option<(u64, u64)>, HostError> {
    let stat = host
        .stat(&format!("{}/.", directory.trim_end_matches('/')))
        .await?;
    Ok(stat.map(|stat| (stat.device, stat.inode)))
}

/// Describes how the service's `/vars` contradicts the inventory: in its release, or in the address that answers.
async fn difference_in_answer(
    context: &Context<'_>,
    port: Option<&Text>,
    url: Option<&Text>,
    version: Option<&Text>,
) -> Option<String> {
    let url = url?;
    match vars::fetch(context, url).await {
        Ok(vars) => {
            if let Some(actual) = vars.build_version().as_deref().and_then(release::parse)
                && let Some(configured) =
                    version.and_then(|version| release::parse(version.as_str()))
                && actual != configured
            {
                return Some(format!(
                    "it is release {actual}, but the inventory has {configured} (correct version)"
                ));
            }
            let address = port?.as_str().trim();
            let refused =
                context.host.probe_port(address, context.time_left()).await == PortState::Refused;
            refused.then(|| {
                format!("{url} answers, but {address} refuses connections (correct http_at)")
            })
        }
        Err(error) if error.is_refused() => {
            let address = port?.as_str().trim();
            let open =
                context.host.probe_port(address, context.time_left()).await == PortState::Open;
            open.then(|| {
                format!("{address} accepts connections, but {url} refuses them (correct api_url)")
            })
        }
        Err(ClientError::Status { status: 404, .. }) => Some(format!(
            "{url} is no address of an Aurora scheduler: it answers HTTP 404 (correct api_url)"
        )),
        Err(ClientError::Status {
            status: status @ (401 | 403),
            ..
        }) => Some(format!(
            "{url} refuses the login: it answers HTTP {status} (correct cluster.api)"
        )),
        Err(_) => None,
    }
}

/// Returns the flags that the scheduler was started with, and where they were found.
pub(crate) async fn startup_flags(
    context: &Context<'_>,
    service: &Text,
    (log, url): FallbackSources<'_>,
) -> Result<(String, Given), String> {
    let mut reasons = match flags_of_process(context, service).await {
        Ok(started) => return Ok(started),
        Err(why) => vec![why],
    };
    if let Some(url) = url {
        match vars::fetch_flags(context, url).await {
            Ok(given) => return Ok((format!("/vars of {url}"), given)),
            Err(why) => reasons.push(why),
        }
    }
    let Some(log) = log else {
        return Err(reasons.join("; "));
    };
    let given =
        log::flags_of_newest_start(&*context.host, log.as_str(), context.time_left()).await?;
    Ok((format!("the newest start in {log}"), given))
}

/// A scheduler's flag for the master, and where it was found.
#[derive(PartialEq)]
pub(crate) struct StartedMaster {
    source: String,
    values: Vec<String>,
}

impl StartedMaster {
    /// A wrapper that starts the scheduler has other flags, and tells nothing.
    pub fn from_flags((source, given): (String, Given)) -> Result<Self, String> {
        let values = flag_values(&given, MASTER_FLAG);
        if values.is_empty() {
            return Err(format!("{source} shows no -{MASTER_FLAG}"));
        }
        Ok(Self { source, values })
    }

    /// Reads it from the command line of a running scheduler, or else from its `/vars`.
    pub async fn of_process(
        context: &Context<'_>,
        service: &Text,
        url: &Text,
    ) -> Result<Self, String> {
        let process = flags_of_process(context, service).await;
        let why = match process.and_then(Self::from_flags) {
            Ok(started) => return Ok(started),
            Err(why) => why,
        };
        let given = vars::fetch_flags(context, url).await;
        let given = given.map_err(|other| format!("{why}; {other}"))?;
        Self::from_flags((format!("/vars of {url}"), given))
    }

    /// Reads it from the newest start in a log.
    pub async fn in_log(context: &Context<'_>, log: &Text) -> Result<Self, String> {
        let given =
            log::flags_of_newest_start(&*context.host, log.as_str(), context.time_left()).await?;
        Self::from_flags((format!("the newest start in {log}"), given))
    }

    pub fn is(&self, address: &Text) -> bool {
        let mut values = self.values.iter();
        values.all(|value| value == address.as_str() || is_same_master(value, address.as_str()))
    }

    pub fn describe(&self) -> String {
        let flags = self.values.iter();
        let flags = flags.map(|value| redact_credentials(&format!("-{MASTER_FLAG}={value}")));
        format!("{} has {}", self.source, flags.joined(" "))
    }
}

/// Returns a description of the service's process, and the flags on its command line.
async fn flags_of_process(
    context: &Context<'_>,
    service: &Text,
) -> Result<(String, Given), String> {
    let processes = find_processes(context, context.host_name, service).await?;
    let (_, process) = with_most_flags(&processes.alive)
        .filter(|(given, process)| {
            !given.flags.is_empty() || process.args.iter().any(|arg| arg.starts_with("@/"))
        })
        .ok_or_else(|| format!("no process of {service} shows flags"))?;
    let source = format!("{service} (process {})", process.pid);
    if process.may_be_truncated() {
        return Err(format!(
            "the host shows only the beginning of the command line of {source}"
        ));
    }
    let given = flags_with_at_files(context, process).await;
    Ok((
        source.clone(),
        given.map_err(|why| format!("{source}: {why}"))?,
    ))
}

/// A wrapper of the scheduler shows the flags as one word or not at all.
pub(crate) fn with_most_flags(processes: &[ProcessInfo]) -> Option<(Given, &ProcessInfo)> {
    let all = processes.iter();
    all.map(|process| (FlagsFile::flags_from_argv(&process.args), process))
        .max_by_key(|(given, _)| given.flags.len())
}

/// A file shows what the process has read only if it is older.
pub(crate) async fn flags_with_at_files(
    context: &Context<'_>,
    process: &ProcessInfo,
) -> Result<Given, String> {
    let expanded = at_files::expand(&*context.host, FlagsFile::arguments_in(&process.args)).await?;
    if expanded.modified_ms > Some(process.started_ms + START_SLACK_MS) {
        return Err("a file with its flags has changed since its start".to_owned());
    }
    Ok(Given::parse_args(expanded.args.iter().map(String::as_str)))
}
