//! Gathers the facts about members. An error is a mistake that a restore does not fix, such as a wrong certificate.

use std::{collections::BTreeSet, time::Duration};

use futures_util::future::join_all;
use tokio::time::{sleep, timeout};

use crate::{
    causes, disk,
    etcdctl::{CallError, Refusal, Reply},
    limits,
    member_host::{MemberHost, Printed},
    own_settings,
};
use actions::prelude::*;
use etcd_formats::{
    config_file,
    member::{EtcdMemberFacts, ListedMember, MemberData, MemberState, Obstacle},
};

/// After a start, it takes some seconds to elect a leader.
const ELECTION_SECONDS: usize = 3;
/// For the status and the list of another host, which may be dead.
const GLANCE_MAX: Duration = Duration::from_secs(15);

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Depth {
    /// For a check that is repeated.
    Quick,
    /// Also reads the limits of the host, and what could keep the member from starting.
    Settings,
    /// Also waits for an election, and searches the disk.
    Thorough,
}

pub async fn host_facts(host: &MemberHost<'_>, depth: Depth) -> Result<Printed, String> {
    let more = match depth {
        Depth::Quick => "",
        Depth::Settings => "limits",
        Depth::Thorough => "search",
    };
    let script = include_str!("scripts/facts.sh");
    let facts = host.ask(script, &[more]).await?;
    if !facts.has("yaml") {
        return Ok(facts);
    }
    // The settings of a broken file stay unknown.
    let mut settings = config_file::parse(&facts.all("yaml").joined("\n")).unwrap_or_default();
    // Other users can see a command line.
    settings.retain(|name, _| !name.contains("token") && !name.contains("discovery"));
    let lines = settings
        .iter()
        .map(|(name, value)| format!("{name}={value}"))
        .joined("\n");
    host.ask(script, &[more, &lines]).await
}

/// A cluster of one member has no others to remove.
pub fn obstacles(host: &MemberHost<'_>, facts: &Printed) -> Vec<Obstacle> {
    let expired: BTreeSet<&str> = facts.all("expired").collect();
    let is_forced = inventory_members(&host.context).len() > 1
        && facts
            .all("force-new-cluster")
            .any(|value| ["true", "t", "1"].contains(&value.to_lowercase().as_str()));
    let expired = expired
        .into_iter()
        .map(|file| Obstacle::ExpiredCertificate(file.to_owned()));
    expired
        .chain(is_forced.then_some(Obstacle::ForceNewCluster))
        .chain(causes::obstacles(host, facts))
        .collect()
}

pub fn inventory_members(context: &Context<'_>) -> Vec<ListedMember> {
    let hosts: BTreeSet<_> = context.env.host_names().collect();
    let entries = hosts
        .into_iter()
        .filter_map(|host| context.env.inventory.host_text(host, "member"));
    entries
        .map(|entry| ListedMember::from_entry(&entry))
        .collect()
}

pub async fn observe(
    host: &MemberHost<'_>,
    facts: &Printed,
    depth: Depth,
) -> Result<EtcdMemberFacts, String> {
    if let Some(mistake) = disk::wrong_directory(host, facts) {
        return Err(mistake);
    }
    let mut member = EtcdMemberFacts {
        data_nearby: facts.has("nearby").then(|| {
            let places: std::collections::BTreeSet<_> = facts.all("nearby").collect();
            places.iter().joined(" and ")
        }),
        obstacles: obstacles(host, facts),
        limits: limits::from_facts(facts),
        kept_owner: facts
            .get("owner")
            .filter(|_| !facts.has("user"))
            .map(String::from),
        has_api_server: facts.has("api-server"),
        has_v2_keys: facts.has("v2-keys"),
        megabytes: facts
            .get("megabytes")
            .and_then(|number| number.parse().ok())
            .unwrap_or(0),
        ..EtcdMemberFacts::unknown(host.name())
    };
    match status(host, depth).await {
        Ok(status) => {
            take_status(host, &mut member, status).await;
            member.defines_ctl = causes::define_ctl(host, facts);
            if member.is_full
                && !member.defines_ctl.is_empty()
                && let Some(revision) = member.revision
            {
                member.frees_space.clone_from(&member.defines_ctl);
                member.frees_space.extend([
                    format!("ctl compact --physical {revision}"),
                    "ctl defrag --cluster && ctl alarm disarm".to_owned(),
                    "# Unless a client compacts it, start etcd with --auto-compaction-retention=1h.".to_owned(),
                ]);
            }
            compare_with_inventory(host, &mut member)?;
            if depth == Depth::Thorough && !facts.has("member-dir") {
                return Err(format!(
                    "the member answers, but {}/member does not exist or cannot be read: is data_dir right?",
                    host.var("data_dir")
                ));
            }
            count_keys(host, &mut member).await?;
            if depth == Depth::Thorough {
                let log = causes::read_log(host, facts).await;
                member.log.peer_error = log.peer_error.filter(|_| !member.has_leader());
                member.log.id_mismatch = log.id_mismatch;
                // The log of a member that serves also has its planned restarts.
                if !member.has_leader() {
                    member.log.stops = log.stops;
                }
            }
            if depth == Depth::Thorough
                && (member.list.is_empty() || member.has_v2_keys)
                && timeout(
                    host.context.time_left() * 3 / 4,
                    disk::complete(host, facts, &mut member),
                )
                .await
                .is_err()
            {
                member
                    .notes
                    .push("its raft log could not be read in time".to_owned());
            }
        }
        Err(error) => {
            explain_silence(host, facts, &mut member, error)?;
            if let Some(mistake) = own_settings::wrong_client(host, facts).await {
                return Err(mistake);
            }
            if depth == Depth::Thorough {
                member.notes.extend(own_settings::doubts(host, facts).await);
            }
            member.state = if facts.has("running") {
                MemberState::Silent
            } else {
                MemberState::Stopped
            };
            // A new member gets the whole database from the leader, in a temporary file.
            if facts.has("running") && facts.all("snap").any(|file| file.starts_with("tmp")) {
                member.state = MemberState::Copying;
                member
                    .notes
                    .push(format!("it has {} MB so far", member.megabytes));
            } else if (depth == Depth::Thorough || !facts.has("running"))
                && timeout(
                    host.context.time_left() * 3 / 4,
                    disk::read(host, facts, &mut member),
                )
                .await
                .is_err()
            {
                member.data = MemberData::Unknown;
                member
                    .notes
                    .push("its files could not be checked in time".to_owned());
            }
            causes::explain(host, facts, &mut member).await;
            if depth == Depth::Thorough && member.hindrance.is_none() {
                member.hindrance = causes::port_holder(host, &member).await;
            }
        }
    }
    if depth == Depth::Thorough && !member.has_leader() && member.state != MemberState::Copying {
        disk::ask_log(host, facts, &mut member).await;
    }
    member
        .notes
        .extend(limits::flattening_stop(host).map(str::to_owned));
    if member.has_v2_keys {
        if member.data == MemberData::None {
            member.data = MemberData::Yes;
        }
        member.notes.push("it has keys of the v2 API: a restore LOSES them, because snapshots do not contain them".to_owned());
    }
    Ok(member)
}

async fn status(host: &MemberHost<'_>, depth: Depth) -> Result<Reply, CallError> {
    let mut status = host.status().await?;
    for _ in 0..ELECTION_SECONDS {
        if status.leader != 0 || depth != Depth::Thorough {
            break;
        }
        sleep(Duration::from_secs(1)).await;
        status = host.status().await?;
    }
    Ok(status)
}

async fn take_status(host: &MemberHost<'_>, member: &mut EtcdMemberFacts, status: Reply) {
    let id = status.header.member_id;
    member.entry = Some(host.listed());
    member.state = match status.leader {
        0 => MemberState::NoLeader,
        _ if status.is_learner => MemberState::Learner,
        leader if leader == id => MemberState::Leader,
        _ => MemberState::Follower,
    };
    member.set_revision(status.header.revision);
    (member.id, member.cluster_id) = (Some(id), Some(status.header.cluster_id));
    member.version = Some(status.version);
    let has = |words: &[&str]| {
        status.errors.iter().any(|error| {
            words
                .iter()
                .all(|word| error.split_whitespace().any(|own| own == *word))
        })
    };
    let is_corrupt = has(&["alarm:CORRUPT"]);
    member.is_full = has(&["alarm:NOSPACE"]);
    member.has_alarm = member.is_full || is_corrupt;
    if member.is_full {
        member.notes.push("alarm NOSPACE: etcd REFUSES WRITES. Compact and defragment it, then run: etcdctl alarm disarm".to_owned());
    }
    if is_corrupt {
        member
            .notes
            .push("alarm CORRUPT: the data of one member differs. Replace that member".to_owned());
    }
    if has(&["alarm:CORRUPT", &format!("memberID:{id}")]) {
        member.data = MemberData::Corrupt;
    }
    // A learner refuses this call.
    if !status.is_learner {
        member.list = host.member_list().await.unwrap_or_default();
    }
}

fn compare_with_inventory(
    host: &MemberHost<'_>,
    member: &mut EtcdMemberFacts,
) -> Result<(), String> {
    let meant = host.listed();
    if let Some(found) = member
        .list
        .iter()
        .find(|listed| Some(listed.id) == member.id)
    {
        if !found.name.is_empty() && found.name != meant.name {
            return Err(format!(
                "the member at {} is {}, and the inventory says {}",
                host.var("client"),
                found.entry(),
                meant.entry()
            ));
        }
        if !found.shares_address(&meant) {
            member.notes.push(format!(
                "etcd has the wrong peer address for it ({}). To correct it, run `etcdctl member update {:x} --peer-urls={}`",
                found.peers.join(","), found.id, meant.peers.join(",")
            ));
        }
    }
    let inventory = inventory_members(&host.context);
    let strangers = member
        .list
        .iter()
        .filter(|listed| listed.find_in(&inventory).is_none());
    member.notes.extend(strangers.map(|listed| {
        format!(
            "etcd also has a member that is not in the inventory: {}",
            listed.describe()
        )
    }));
    Ok(())
}

/// A member can still name a leader that it cannot reach, so only a read proves the quorum.
async fn count_keys(host: &MemberHost<'_>, member: &mut EtcdMemberFacts) -> Result<(), String> {
    let needs_quorum = matches!(member.state, MemberState::Leader | MemberState::Follower);
    match host.count_keys(needs_quorum).await {
        Ok(count) => member.keys = Some(count),
        Err(error) if matches!(error.refusal, Refusal::Login | Refusal::Host) => {
            return Err(error.message);
        }
        Err(error) if needs_quorum => {
            member.state = MemberState::NoLeader;
            member.notes.push(format!(
                "a read that needs the quorum failed: {}",
                error.message
            ));
        }
        Err(_) => {}
    }
    Ok(())
}

fn explain_silence(
    host: &MemberHost<'_>,
    facts: &Printed,
    member: &mut EtcdMemberFacts,
    error: CallError,
) -> Result<(), String> {
    let (client, cert) = (host.var("client"), host.var("cert_file"));
    let may_reject = client.starts_with("https:") && facts.has("running");
    match error.refusal {
        Refusal::Expired | Refusal::Certificate | Refusal::Closed if facts.has("expired") => {}
        Refusal::Expired => member
            .obstacles
            .push(Obstacle::ExpiredCertificate(format!("for {client}"))),
        Refusal::Closed | Refusal::Certificate if may_reject && facts.has("only-for-servers") => {
            return Err(format!(
                "etcd rejects {cert}, which is only valid for servers: set cert_file and key_file in the inventory to a certificate for clients"
            ));
        }
        Refusal::Closed if may_reject && cert.is_empty() && facts.has("trusted-ca-file") => {
            return Err(format!(
                "{client} needs a client certificate: set cert_file and key_file in the inventory"
            ));
        }
        Refusal::Closed if may_reject => member.notes.push(
            "it closes the connection: it crashes, or it rejects cert_file of the inventory"
                .to_owned(),
        ),
        Refusal::Closed | Refusal::NoAnswer => {}
        _ => return Err(error.message),
    }
    Ok(())
}

/// Checks every member of a group, outside a session.
pub async fn observe_all(context: &Context<'_>, group: &str) -> Vec<EtcdMemberFacts> {
    let names = context.hosts_of(group);
    let observed = names.iter().map(|name| async move {
        let member = async {
            let host = MemberHost::named(context, name)?;
            observe(&host, &host_facts(&host, Depth::Quick).await?, Depth::Quick).await
        };
        member
            .await
            .unwrap_or_else(|_| EtcdMemberFacts::unknown(name.as_str()))
    });
    join_all(observed).await
}

/// Reads who belongs to the cluster, as the diagnosis does: from the running member, or else from its raft log.
pub async fn read_membership(
    context: &Context<'_>,
    name: &HostName,
) -> Result<EtcdMemberFacts, String> {
    let host = MemberHost::named(context, name)?;
    let facts = host_facts(&host, Depth::Quick).await?;
    let mut member = EtcdMemberFacts::unknown(host.name());
    if facts.has("running")
        && let Ok(status) = host.status().await
    {
        take_status(&host, &mut member, status).await;
    }
    if member.list.is_empty() {
        disk::complete(&host, &facts, &mut member).await;
    }
    Ok(member)
}

/// Asks members only for their status and their list. One that does not answer is unknown.
pub async fn glance(
    context: &Context<'_>,
    names: &[HostName],
    depth: Depth,
) -> Vec<EtcdMemberFacts> {
    let glances = names.iter().map(|name| async move {
        let mut member = EtcdMemberFacts::unknown(name.as_str());
        let asking = async {
            if let Ok(host) = MemberHost::named(context, name)
                && let Ok(status) = status(&host, depth).await
            {
                take_status(&host, &mut member, status).await;
            }
        };
        let _ = timeout(GLANCE_MAX.min(context.time_left() / 2), asking).await;
        member
    });
    join_all(glances).await
}

/// Asks the members that serve for a hash of the newest revision that all of them have.
pub async fn add_hashes(context: &Context<'_>, members: &mut [EtcdMemberFacts]) {
    let mut serving: Vec<_> = members
        .iter_mut()
        .filter(|member| matches!(member.state, MemberState::Leader | MemberState::Follower))
        .collect();
    // Releases differ in which deletions they count.
    let versions = || serving.iter().map(|member| &member.version);
    let version = versions()
        .max_by_key(|one| versions().filter(|other| other == one).count())
        .cloned()
        .flatten();
    serving.retain(|member| member.version == version);
    let Some(revision) = serving
        .iter()
        .filter_map(|member| member.revision)
        .min()
        .filter(|_| serving.len() > 1)
    else {
        return;
    };
    let hashes = serving.into_iter().map(|member| async move {
        let name = HostName(member.host.clone());
        if let Ok(host) = MemberHost::named(context, &name) {
            member.hash = host.hash_at(revision).await;
        }
    });
    let _ = timeout(context.time_left() * 3 / 4, join_all(hashes)).await;
}

/// Returns the facts in a register of `etcd_member` or `etcd_diagnosis`, for each host of the group.
pub fn recorded(context: &Context<'_>, register: &str, group: &str) -> Vec<EtcdMemberFacts> {
    let all: Vec<_> = context.results::<MemberFacts>(register).collect();
    let of_host = |host: &HostName| {
        let unknown = EtcdMemberFacts::unknown(host.as_str());
        let member = match all
            .iter()
            .find_map(|(_, found)| found.facts.get(host.as_str()))
            .cloned()
        {
            // Clients have seen its revision.
            Some(member) if context.is_excluded(host) => EtcdMemberFacts {
                revision: member.revision,
                ..unknown
            },
            member => member.unwrap_or(unknown),
        };
        let entry = context.env.inventory.host_text(host, "member");
        EtcdMemberFacts {
            entry: entry.as_deref().map(ListedMember::from_entry),
            ..member
        }
    };
    context.all_hosts_of(group).iter().map(of_host).collect()
}

/// The output that [`recorded`] reads.
pub fn facts_output(members: &[EtcdMemberFacts]) -> MemberFacts {
    MemberFacts {
        facts: members
            .iter()
            .map(|member| (member.host.clone(), member.clone()))
            .collect(),
    }
}

outputs! {
    pub struct MemberFacts {
        facts: std::collections::BTreeMap<String, EtcdMemberFacts> as Serde,
    }
}
