//! Reads what the hosts allow a restored member. `etcd_formats::limits` judges it.

use futures_util::future::join_all;

use crate::{
    member_host::{MemberHost, Printed},
    observe::{Depth, host_facts},
};
use actions::prelude::*;
use etcd_formats::{
    limits::{DEFAULT_QUOTA, FreeSpace, HostLimits, Place},
    member::EtcdMemberFacts,
};
use runbook::kind::file_name;

const PLACES: [(&str, Place); 3] = [
    ("free-above", Place::Above),
    ("free-data", Place::Data),
    ("free-log", Place::Log),
];

pub fn from_facts(facts: &Printed) -> HostLimits {
    let free = PLACES.into_iter().filter_map(|(name, place)| {
        let (megabytes, path) = facts.get(name)?.split_once(' ')?;
        Some(FreeSpace {
            place,
            path: path.to_owned(),
            megabytes: megabytes.parse().ok()?,
        })
    });
    let quota = match facts.get("quota").map(str::parse::<i64>) {
        Some(Ok(0)) => Some(DEFAULT_QUOTA),
        // A negative value turns it off.
        Some(Ok(bytes)) => Some(bytes.try_into().unwrap_or(u64::MAX)),
        Some(Err(_)) => None,
        None => facts.has("flags-known").then_some(DEFAULT_QUOTA),
    };
    let all = |name| facts.all(name).map(String::from).collect();
    HostLimits {
        free: free.collect(),
        uncopied: facts
            .get("uncopied")
            .and_then(|size| size.parse().ok())
            .unwrap_or(0),
        quota,
        release: facts.get("release").map(String::from),
        encryption_keys: facts.has("keys-known").then(|| all("encryption-key")),
        authorities: all("authority"),
    }
}

pub async fn read(host: &MemberHost<'_>) -> Result<HostLimits, String> {
    Ok(from_facts(&host_facts(host, Depth::Settings).await?))
}

/// Reads the limits of the hosts that take part again, because someone may have corrected them.
pub async fn refresh(context: &Context<'_>, members: &mut [EtcdMemberFacts]) {
    let reading = members.iter_mut().map(|member| async move {
        let name = HostName(member.host.clone());
        if !context.is_excluded(&name)
            && let Ok(host) = MemberHost::named(context, &name)
            && let Ok(newer) = read(&host).await
        {
            member.limits.update(newer);
        }
    });
    join_all(reading).await;
}

/// For a static pod: the directory in which its manifest waits while it is stopped.
pub fn parking_directory<'a>(host: &MemberHost<'a>) -> Option<&'a str> {
    let start = &host.context.env.inventory.services.get("etcd")?.start;
    let mut words = start
        .iter()
        .flat_map(|part| part.as_str().split([' ', '/', '\n']));
    words.find(|word| word.starts_with("manifests."))
}

/// True if the start command of a static pod finds a manifest in this directory.
pub fn start_looks_in(directory: &str, parked: &str) -> bool {
    ["manifests", parked].contains(&file_name(directory))
}

/// The start command that `discover` writes for a static pod takes the manifests from one directory. It does nothing
/// if someone has moved them to another one.
pub fn moved_manifest(host: &MemberHost<'_>, facts: &Printed) -> Option<String> {
    let parked = parking_directory(host)?;
    let place = match facts.get("manifest").map(hosts::parent_dir) {
        Some(directory) if start_looks_in(directory, parked) => return None,
        Some(directory) => directory,
        None if facts.has("running") => return None,
        None => "an unknown place",
    };
    let settings = host.var("settings_file");
    let above = settings
        .split_once("/manifests/")
        .map_or("/etc/kubernetes", |(above, _)| above);
    let (from, to) = (
        quoted(facts.get("manifest").unwrap_or("FILE")),
        quoted(&format!("{above}/{parked}")),
    );
    Some(format!(
        "someone has moved the manifest of etcd to {place}, so the start command would not start it. Run `mkdir -p {to} && \
         mv {from} {to}/etcd.yaml`, and put the other moved manifests there, too"
    ))
}

/// Recognizes the stop command that an earlier `discover` wrote for a static pod.
pub fn flattening_stop(host: &MemberHost<'_>) -> Option<&'static str> {
    let stop = host
        .context
        .env
        .inventory
        .services
        .get("etcd")?
        .stop
        .iter()
        .joined(" ");
    (stop.contains("find manifests ") && !stop.contains("-maxdepth")).then_some(
        "the stop command also moves OLD MANIFESTS out of subdirectories, and kubelet then runs them: add `-maxdepth 1` \
         after `find manifests` in the inventory",
    )
}
