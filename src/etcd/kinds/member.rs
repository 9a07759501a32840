//! `etcd_member`: checks one member.

use crate::{
    disk, failing_calls, limits,
    member_host::{MemberHost, Printed, VARS, visit_vars},
    observe::{self, Depth},
};
use actions::prelude::*;
use etcd_formats::{
    diagnosis::ComparedMembers,
    disagreement::Disagreement,
    member::{EtcdMemberFacts, MemberData, Obstacle, hosts_of},
};

pub const MANAGED_POD: &str = "etcd runs in a pod that is not a static one, so Kubernetes would start it again during a restore. \
    Firstlight does not support that, and has changed nothing. Use the restore of its chart or operator";

fields! {
    /// Checks the member on the row's host. All kinds for etcd use the host's variables from `firstlight manual etcd`.
    ///
    /// Outputs of `state` and `up`:
    /// - `state`, `version`, and `seen`, which says everything in one line
    /// - `data`: `yes`, `none`, `unknown`, `corrupt`, or `damaged` if the member cannot start with it
    /// - `revision`, `keys`: a number, `none` or `unknown`
    /// - `leader`, `well`, `gone`: `yes` if it has a leader, if it is not corrupt either, and if it has no usable data
    /// - `needed`: the size of a quorum. `size`: its data in MB
    /// - `in_image`: `yes` if etcd's programs are not installed on the host
    /// - `user`: from `state`, the `UID:GID` that etcd runs as; empty if that is unknown
    /// - `facts`: for `etcd_diagnosis`
    pub enum EtcdMember {
        /// Report its state. If it does not answer, read its files. It fails only for a mistake in the inventory.
        State {},
        /// Check that it answers a read that needs the quorum.
        Up {
            /// The lowest revision that it may have.
            revision: Option<Text> = default,
            /// True if it may have an alarm, although etcd then refuses writes.
            with_alarm: bool = default,
            /// A group. Its members that answer must be in the same cluster, and have the same hash. Its log must not
            /// go on saying that it cannot call one of them.
            among: Option<String> = default,
            /// The id that its cluster must have, in hexadecimal. Each restore makes a new one, so old data cannot have it.
            cluster_id: Option<Text> = default,
        },
        /// Check that no certificate of etcd has expired, that the host has its address, and that `--force-new-cluster` is not set. For a
        /// static pod, kubelet must run, and the start command must find the manifest.
        CanStart {},
        /// Check that no process has the member's peer address or its database, whatever the inventory says about the service.
        Stopped {
            /// True if its client address must not answer either. That takes a second.
            calls: bool = default,
        },
        /// Check that no certificate of the host's API server has expired.
        ApiCertificates {},
    }
}

output_words! {
    DataWord for MemberData {
        Yes = "yes",
        None = "none",
        Damaged = "damaged",
        Corrupt = "corrupt",
        Unknown = "unknown",
    }
}

outputs! {
    struct Outputs {
        state: String,
        leader: bool,
        well: bool,
        gone: bool,
        data: Option<MemberData> as DataWord,
        revision: String,
        keys: String,
        version: String,
        needed: String,
        size: String,
        seen: String,
        in_image: bool,
        user: String,
        facts: observe::MemberFacts as Flat,
    }
}

impl Spec for EtcdMember {
    fn outputs(&self) -> OutputType {
        if matches!(
            self,
            Self::CanStart {} | Self::ApiCertificates {} | Self::Stopped { .. }
        ) {
            OutputType::NONE
        } else {
            OutputType::of::<Outputs>()
        }
    }

    fn describe(&self) -> String {
        match self {
            Self::State {} => {
                "etcdctl endpoint status and member list, or else read the member's files"
                    .to_owned()
            }
            Self::Up {
                revision,
                among,
                cluster_id,
                ..
            } => format!(
                "etcdctl get, with the quorum{}{}{}",
                phrase(", in cluster ", cluster_id, ""),
                phrase(", at revision ", revision, " or later"),
                phrase("; compare cluster ids and hashes of all ", among, "")
            ),
            Self::Stopped { calls } => format!(
                "no process has the member's database{}",
                text_if(*calls, ", and etcdctl endpoint status gets no answer")
            ),
            Self::ApiCertificates {} => "check the API server's certificates".to_owned(),
            Self::CanStart {} => {
                "check the member's certificates, and look for --force-new-cluster".to_owned()
            }
        }
    }

    fn data_directory_var(&self) -> Option<&'static str> {
        Some("data_dir")
    }

    fn host_vars(&self) -> &'static [&'static str] {
        VARS
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        if let Self::Up {
            among: Some(group), ..
        } = self
        {
            visit_vars(group, visit);
        }
    }
}

impl Probe for EtcdMember {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let host = MemberHost::own(context)?;
        let depth = match self {
            Self::Stopped { calls } => return stopped(&host, *calls).await,
            Self::Up { .. } => Depth::Quick,
            Self::CanStart {} | Self::ApiCertificates {} => Depth::Settings,
            Self::State { .. } => Depth::Thorough,
        };
        let facts = observe::host_facts(&host, depth).await?;
        let (of_etcd, of_clients): (Vec<_>, Vec<_>) = observe::obstacles(&host, &facts)
            .into_iter()
            .partition(Obstacle::stops_etcd);
        if matches!(self, Self::ApiCertificates {}) {
            let seen = of_clients
                .iter()
                .joined_or("; ", "found no expired certificate");
            return Ok(passes_if(of_clients.is_empty(), seen));
        }
        if matches!(self, Self::CanStart {}) {
            let found = of_etcd.iter().map(ToString::to_string);
            let found: Vec<_> = found.chain(limits::moved_manifest(&host, &facts)).collect();
            return Ok(passes_if(
                found.is_empty(),
                found.iter().joined_or(
                    "; ",
                    "found no expired certificate of etcd, no missing address, and no --force-new-cluster",
                ),
            ));
        }
        if depth == Depth::Thorough && facts.has("managed-pod") {
            return Ok(Report::fails(MANAGED_POD));
        }
        let mut mistake = disk::wrong_directory(&host, &facts);
        if depth == Depth::Thorough {
            mistake = disk::started_elsewhere(&host, &facts).await.or(mistake);
        }
        if let Some(mistake) = mistake {
            return Ok(Report::fails(mistake).with_cause(Cause::WrongDirectory));
        }
        let member = match observe::observe(&host, &facts, depth).await {
            Ok(member) => member,
            Err(why) if context.host.is_silent() => return Err(why),
            Err(mistake) => return Ok(Report::fails(mistake)),
        };
        let seen = member.describe();
        let report = match self {
            Self::Up {
                revision,
                with_alarm,
                among,
                cluster_id,
            } => {
                if let Some((wanted, id)) = cluster_id.as_ref().zip(member.cluster_id)
                    && wanted.0 != format!("{id:x}")
                {
                    return Ok(Report::fails(format!(
                        "it has OTHER DATA: its cluster is {id:x}, and the restored one is {wanted}. Abort, and check that etcd starts with {}",
                        host.var("data_dir")
                    )));
                }
                let lowest = revision
                    .as_ref()
                    .map(|text| parse_number(text.as_str(), "revision"))
                    .transpose()?;
                let is_up = member.has_leader()
                    && member.revision >= lowest
                    && (*with_alarm || !member.has_alarm);
                match among {
                    Some(group) if is_up => compare(&host, &facts, group, &member, &seen).await,
                    _ => passes_if(is_up, &seen),
                }
            }
            _ => Report::passes(&seen),
        };
        let alone = std::slice::from_ref(&member);
        let needed = if member.list.is_empty() {
            observe::inventory_members(context).len() / 2 + 1
        } else {
            ComparedMembers::new(alone).quorum()
        };
        let outputs = Outputs {
            state: member.describe_state().to_owned(),
            leader: member.has_leader(),
            well: member.has_leader() && member.data != MemberData::Corrupt,
            gone: member.data.is_gone(),
            data: Some(member.data),
            revision: member.figure(member.revision),
            keys: member.figure(member.keys),
            version: member.version.as_deref().unwrap_or("unknown").to_owned(),
            needed: needed.to_string(),
            size: member.megabytes.to_string(),
            seen,
            user: facts.get("user").unwrap_or_default().to_owned(),
            in_image: facts.has("not-installed"),
            facts: observe::facts_output(alone),
        };
        Ok(report.with_outputs(outputs.into()))
    }
}

async fn stopped(host: &MemberHost<'_>, calls: bool) -> CheckResult {
    let script = include_str!("scripts/in-use.sh");
    let (facts, answers) = tokio::join!(host.ask(script, &[]), async {
        if calls {
            host.answers().await
        } else {
            Ok(false)
        }
    });
    let facts = facts?;
    let sign = match facts.get("process") {
        Some(pid) => format!("etcd still runs as process {pid}"),
        None if facts.has("locked") => "a process still has its database open".to_owned(),
        None if answers? => format!("{} still answers", host.var("client")),
        None => return Ok(Report::passes("the member has stopped")),
    };
    Ok(Report::fails(format!(
        "{sign}. If it does not end, stop it by hand, and check `stop` in the inventory"
    )))
}

async fn compare(
    host: &MemberHost<'_>,
    facts: &Printed,
    group: &str,
    own: &EtcdMemberFacts,
    seen: &str,
) -> Report {
    let context = &host.context;
    let mut others = context.hosts_of(group);
    others.retain(|host| host != context.host_name);
    let mut members = observe::glance(context, &others, Depth::Quick).await;
    members.push(own.clone());
    members.sort_by(|one, other| one.host.cmp(&other.host));
    observe::add_hashes(context, &mut members).await;
    match Disagreement::find(&members) {
        Some(found) if found.odd.is_empty() || found.separate.is_some() => Report::fails(format!(
            "{}. {}Choose the right data with etcd-restore",
            found.headline,
            phrase("", &found.separate, " ")
        )),
        Some(found) if found.odd.contains(&own.host) => Report::fails(format!(
            "{}. Replace {} with etcd-replace-member",
            found.headline, own.host
        )),
        _ if let Some(why) = failing_calls::fault_of(host, facts, &members).await => {
            Report::fails(format!("it serves, but {why}"))
        }
        _ => {
            let hash =
                |member: &EtcdMemberFacts| member.hash.map(|hash| (hash.hash, hash.compacted));
            let own_hash = members
                .iter()
                .find(|member| member.host == own.host)
                .and_then(hash);
            let same = hosts_of(members.iter().filter(|member| {
                member.host != own.host && own_hash.is_some() && hash(member) == own_hash
            }));
            Report::passes(
                seen.to_owned() + &text_if(!same.is_empty(), format!(", same hash as {same}")),
            )
        }
    }
}
