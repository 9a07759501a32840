//! Compares the flags of a running scheduler with the expected flags or with the inventory.

use std::collections::BTreeMap;

use tokio::time::sleep;

use super::{MASTER, compare, is_same_path, log, masked::masked, store::ResolvedFlags, values};
use crate::{
    aurora::vars,
    client::ClientError,
    kinds::{
        Flags,
        process::processes_of,
        service::signs::{AGAIN_AFTER, with_advice},
    },
    prelude::*,
    restarts::without_restart,
};
use aurora::{
    flags::{Flags as Given, MasterAddress},
    flags_file::FlagsFile,
};
use hosts::{Answer, Host, HostError};
use text::units::release;

/// Flags that name a directory on the host.
const DIRECTORIES: [&str; 2] = ["native_log_file_path", "backup_dir"];
/// The flag that contains only the port.
const PORT: &str = "http_port";
/// Flags and the inventory variables with the same meaning.
const IN_INVENTORY: [(&str, &str); 8] = [
    ("native_log_file_path", "log_dir"),
    ("native_log_quorum_size", "quorum"),
    ("native_log_zk_group_path", "log_group_path"),
    ("cluster_name", "the cluster's name"),
    ("mesos_master_address", "mesos_master_address"),
    ("serverset_path", "serverset_path"),
    ("backup_dir", "backup_dir"),
    (PORT, "http_at"),
];

/// Other sources of the flags: the service's log and its address.
type Shown<'a> = (Option<&'a Text>, Option<&'a Text>);

pub(super) async fn look_at_process(
    context: &Context<'_>,
    service: &Text,
    shown: Shown<'_>,
    flags: &Flags,
) -> CheckResult {
    let wanted = flags.wanted();
    let only_compares = wanted.only_compares();
    let mut started = started_with(context, service, shown).await;
    if only_compares && started.is_err() {
        // It may be about to start again after a crash.
        sleep(AGAIN_AFTER.min(context.time_left())).await;
        started = started_with(context, service, shown).await;
    }
    let (place, given) = match started {
        Ok(started) => started,
        // A stopped service contradicts nothing.
        Err(why) if only_compares => {
            return Ok(Report::holds(format!(
                "nothing contradicts the inventory, but {service} does not show its flags: {why}"
            )));
        }
        Err(why) => return Err(why),
    };
    let resolved = ResolvedFlags::of(wanted, &given)?;
    let found = compare(&place, &given, &resolved);
    let mut differ = contradicted(&*context.host, &given, wanted.where_given).await;
    if only_compares {
        let (_, url) = shown;
        let ask = || by_its_answer(context, wanted.where_given.get(PORT), url, wanted.version);
        if ask().await.is_some() {
            differ.extend(without_restart(context, service, ask).await?);
        }
    }
    if differ.is_empty() {
        return Ok(if only_compares {
            Report::holds(format!("{place} runs with the values of the inventory"))
        } else {
            found
        });
    }
    // During a restore, schedulers are isolated with this flag. Then the inventory is right, and the process
    // must be restarted.
    let is_isolated = only_compares && wanted.where_given.keys().all(|flag| flag == MASTER);
    let words = if is_isolated {
        let started = values(&given, MASTER)
            .iter()
            .map(|value| masked(&format!("-{MASTER}={value}")))
            .joined(" ");
        format!(
            "{place} was started with {started}, and must be restarted with the real master's address"
        )
    } else {
        let why = format!(
            "{place} runs with other values than the inventory: {}",
            differ.join("; ")
        );
        with_advice(context, &why)
    };
    differ.extend(found.details);
    Ok(Report::fails(words).with_details(differ))
}

fn is_same_master(one: &str, other: &str) -> bool {
    match (MasterAddress::parse(one), MasterAddress::parse(other)) {
        (Ok(one), Ok(other)) => one.to_string() == other.to_string(),
        _ => false,
    }
}

/// Returns the flags of the running service that differ from the inventory.
async fn contradicted(
    host: &dyn Host,
    given: &Given,
    said: &BTreeMap<String, Text>,
) -> Vec<String> {
    let mut differ = Vec::new();
    for (flag, wanted) in said {
        let all = values(given, flag);
        let [value] = all.as_slice() else { continue };
        let wanted = wanted.as_str().trim();
        let is_same = value == wanted
            || flag == MASTER && is_same_master(value, wanted)
            || is_same_path(value, wanted)
            || flag == PORT && (value == "0" || wanted.rsplit(':').next() == Some(value))
            || DIRECTORIES.contains(&flag.as_str()) && !leads_elsewhere(host, value, wanted).await;
        if !is_same {
            let var = IN_INVENTORY
                .iter()
                .find(|(known, _)| known == flag)
                .map_or(flag.as_str(), |(_, var)| *var);
            differ.push(masked(&format!(
                "-{flag}={value}, but the inventory has {wanted} (correct {var})"
            )));
        }
    }
    differ
}

/// Returns whether two directories are different after following links. If one is not visible on the host, it
/// may belong to a container.
async fn leads_elsewhere(host: &dyn Host, started: &str, said: &str) -> bool {
    match (inode(host, started).await, inode(host, said).await) {
        (Ok(Some(started)), Ok(said)) => said != Some(started),
        _ => false,
    }
}

/// Returns the device and the inode of a directory, after following links.
async fn inode(host: &dyn Host, directory: &str) -> Result<Option<(u64, u64)>, HostError> {
    let stat = host
        .stat(&format!("{}/.", directory.trim_end_matches('/')))
        .await?;
    Ok(stat.map(|stat| (stat.device, stat.inode)))
}

/// Compares the service's own answer with the inventory: its release, and whether it answers at all on the open
/// port.
async fn by_its_answer(
    context: &Context<'_>,
    port: Option<&Text>,
    url: Option<&Text>,
    version: Option<&Text>,
) -> Option<String> {
    let url = url?;
    match vars::fetch(context, url).await {
        Ok(vars) => {
            if let Some(built) = vars.build_version().as_deref().and_then(release::read)
                && let Some(said) = version.and_then(|version| release::read(version.as_str()))
                && built != said
            {
                return Some(format!(
                    "it is release {built}, but the inventory has {said} (correct version)"
                ));
            }
            let at = port?.as_str().trim();
            let refused = context.host.connect(at, context.time_left()).await == Answer::Refused;
            refused
                .then(|| format!("{url} answers, but {at} refuses connections (correct http_at)"))
        }
        Err(error) if error.is_refused() => {
            let at = port?.as_str().trim();
            let open = context.host.connect(at, context.time_left()).await == Answer::Open;
            open.then(|| {
                format!("{at} accepts connections, but {url} refuses them (correct api_url)")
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
pub(super) async fn started_with(
    context: &Context<'_>,
    service: &Text,
    (log, url): Shown<'_>,
) -> Result<(String, Given), String> {
    let mut unseen = match flags_of_process(context, service).await {
        Ok(started) => return Ok(started),
        Err(why) => vec![why],
    };
    if let Some(url) = url {
        match vars::flags_of(context, url).await {
            Ok(given) => return Ok((format!("/vars of {url}"), given)),
            Err(why) => unseen.push(why),
        }
    }
    let Some(log) = log else {
        return Err(unseen.join("; "));
    };
    let given = log::newest_start(&*context.host, log.as_str(), context.time_left()).await?;
    Ok((format!("the newest start in {log}"), given))
}

/// Returns a description of the service's process, and the flags on its command line.
async fn flags_of_process(
    context: &Context<'_>,
    service: &Text,
) -> Result<(String, Given), String> {
    let processes = processes_of(context, context.name, service).await?;
    // A wrapper of the scheduler shows the flags as one word or not at all.
    let (given, process) = processes
        .alive
        .iter()
        .map(|process| (FlagsFile::of_arguments(&process.args), process))
        .max_by_key(|(given, _)| given.flags.len())
        .filter(|(given, _)| !given.flags.is_empty())
        .ok_or_else(|| format!("no process of {service} shows flags"))?;
    let place = format!("{service} (process {})", process.pid);
    if process.is_cut_off() {
        return Err(format!(
            "the host shows only the beginning of the command line of {place}"
        ));
    }
    Ok((place, given))
}
