//! Says why a member does not start or serve, apart from its data. `causes.sh` has the facts.

use std::net::Ipv4Addr;

use crate::{
    limits,
    member_host::{MemberHost, Printed},
};
use actions::prelude::*;
use etcd_formats::{
    last_error::LogFindings,
    limits::Place,
    member::{EtcdMemberFacts, MemberData, Obstacle},
};
use text::units::host::of_url;

/// etcd reserves a file of this size for its log when it starts.
const START_MB: u64 = 64;

pub fn obstacles(host: &MemberHost<'_>, facts: &Printed) -> Vec<Obstacle> {
    let listening = facts
        .all("listens")
        .flat_map(|urls| urls.split(','))
        .filter_map(of_url);
    let address = listening
        .map(|url| url.host)
        .find(|address| is_missing(facts, address));
    let kubelet = facts.has("no-kubelet") && limits::parking_directory(host).is_some();
    let certificates = facts
        .all("api-expired")
        .map(|file| Obstacle::ExpiredApiCertificate(file.to_owned()));
    certificates
        .chain(address.map(Obstacle::MissingAddress))
        .chain(kubelet.then_some(Obstacle::StoppedKubelet))
        .collect()
}

fn is_missing(facts: &Printed, address: &str) -> bool {
    address
        .parse::<Ipv4Addr>()
        .is_ok_and(|ip| !ip.is_loopback() && !ip.is_unspecified())
        && facts.has("address")
        && facts.all("address").all(|own| own != address)
}

pub async fn read_log(host: &MemberHost<'_>, facts: &Printed) -> LogFindings {
    let outputs = facts.get("log-outputs").unwrap_or_default();
    match host.ask(include_str!("scripts/log.sh"), &[outputs]).await {
        Ok(log) => LogFindings::read(&log.all("line").collect::<Vec<_>>()),
        Err(_) => LogFindings::default(),
    }
}

/// For a member that does not answer, after its files were read.
pub async fn explain(host: &MemberHost<'_>, facts: &Printed, member: &mut EtcdMemberFacts) {
    member.log = read_log(host, facts).await;
    let free = &member.limits.free;
    let has_own_disk = free.iter().any(|free| free.place == Place::Data);
    let full = free
        .iter()
        .find(|free| free.megabytes < START_MB && !(has_own_disk && free.place == Place::Above));
    member
        .obstacles
        .extend(full.map(|free| Obstacle::FullDisk(free.path.clone())));
    let wrong_owner = facts
        .get("wrong-owner")
        .zip(facts.get("user"))
        .filter(|_| member.data == MemberData::Yes);
    let wrong_owner = wrong_owner.map(|(owner, user)| {
        let dirs = ["data_dir", "wal_dir"].map(|name| host.var(name));
        format!(
            "its data belongs to {owner}, but etcd runs as {}. Run `chown -R {user} {}`",
            facts.get("user-name").unwrap_or(user),
            dirs.iter()
                .filter(|dir| !dir.is_empty())
                .map(|dir| quoted(dir))
                .joined(" ")
        )
    });
    member.hindrance = wrong_owner.or_else(|| {
        let parked = limits::parking_directory(host).filter(|_| member.data == MemberData::Yes)?;
        let manifest = facts
            .get("manifest")
            .filter(|file| !limits::start_looks_in(hosts::parent_dir(file), parked))?;
        Some(format!(
            "its manifest was moved to {manifest}. Move it back"
        ))
    });
}

/// Names the process that has one of the ports of a member that does not answer, unless that is the member at work.
pub async fn port_holder(host: &MemberHost<'_>, member: &EtcdMemberFacts) -> Option<String> {
    let urls = [host.var("client"), host.listed().peers.concat()];
    let places: Vec<_> = (urls.iter().flat_map(|urls| urls.split(',')))
        .filter_map(|url| of_url(url).map(|url| (url.port, url.host.parse().ok())))
        .collect();
    let ports: Vec<_> = places.iter().map(|(port, _)| *port).collect();
    let listeners = actions::listeners::on_ports(&host.context, &[], &ports).await?;
    let (port, pid) = places.iter().find_map(|(port, address)| {
        let listener = listeners.iter().find(|one| one.takes(*port, *address))?;
        Some((port, listener.pid?))
    })?;
    let script = include_str!("scripts/port-holder.sh");
    let holder = host.ask(script, &[&pid.to_string()]).await.ok()?;
    let name = holder.get("name")?;
    let has_failed = (member.log.last_error.as_ref())
        .is_some_and(|error| error.contains("address already in use"));
    if holder.has("frozen") {
        Some(format!(
            "the frozen process {pid} ({name}) holds its port {port}. Wake it with kill -CONT {pid}, or end it: kill -9 {pid}"
        ))
    } else {
        (has_failed || !holder.has("member-runs"))
            .then(|| format!("process {pid} ({name}) holds its port {port}. Stop that process"))
    }
}

/// In a container, etcdctl is reached through the member's process.
pub fn define_ctl(host: &MemberHost<'_>, facts: &Printed) -> Vec<String> {
    let Some(program) = facts.get("etcdctl") else {
        return Vec::new();
    };
    let given = |var| {
        Some(host.var(var))
            .filter(|value| !value.is_empty())
            .map(|value| quoted(&value))
    };
    let flags = [
        ("endpoints", "client"),
        ("cacert", "ca_file"),
        ("cert", "cert_file"),
        ("key", "key_file"),
    ];
    let flags = flags
        .into_iter()
        .filter_map(|(flag, var)| Some(format!("--{flag}={}", given(var)?)))
        .joined(" ");
    let login = phrase("ETCDCTL_USER=\"$(head -n 1 ", given("login_file"), ")\" ");
    vec![
        format!("# On {}, as root:", host.name()),
        format!(
            "ctl() {{ {login}ETCDCTL_API=3 {} {flags} --command-timeout=10m \"$@\"; }}",
            quoted(program)
        ),
    ]
}
