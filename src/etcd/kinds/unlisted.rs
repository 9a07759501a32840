//! `etcd_unlisted`: finds the members that the inventory lacks, and asks them from the listed hosts.

use std::time::Duration;

use futures_util::future::join_all;

use crate::{
    SourcesOutputs,
    member_host::{MemberHost, VARS, visit_vars},
    observe::MemberFacts,
    observe::{self, Depth},
};
use actions::prelude::*;
use etcd_formats::{
    member::ListedMember,
    unlisted::{Unlisted, UnlistedSign, names},
};
use hosts::PortState;
use runbook::inventory::Reach;

const CONNECT_MAX: Duration = Duration::from_secs(3);

fields! {
    /// Asks the members that the cluster's data names and the inventory lacks.
    ///
    /// Outputs:
    /// - `serving`: `yes` if one of them runs as a member of this cluster
    /// - `could_serve`: `yes` if they could form a quorum, perhaps with the excluded hosts
    /// - `names`, `seen`, `how_to_add`, `reminder`: only if there are any
    /// - `unlisted`: for `etcd_diagnosis`
    pub struct EtcdUnlisted {
        /// The group of the members.
        pub among: String,
        /// The register of `etcd_diagnosis`.
        pub members: String,
        /// The register of `etcd_sources`. A snapshot names the members if they have lost their data.
        pub sources: Option<String> = default,
        /// True if it fails while one of them runs.
        pub none_runs: bool = default,
        /// True if it fails while one of them runs in another cluster than a listed member.
        pub one_cluster: bool = default,
    }
}

outputs! {
    pub struct UnlistedOutputs {
        serving: bool,
        could_serve: bool,
        names: Option<String>,
        seen: Option<String>,
        how_to_add: Option<String>,
        reminder: Option<String>,
        unlisted: Unlisted as Serde,
    }
}

impl Spec for EtcdUnlisted {
    fn outputs(&self) -> OutputType {
        OutputType::of::<UnlistedOutputs>()
    }

    fn describe(&self) -> String {
        format!(
            "etcdctl endpoint status, for each member that is not among the {}",
            self.among
        )
    }

    fn host_vars(&self) -> &'static [&'static str] {
        VARS
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts {
            checks_inventory: self.none_runs,
            ..KindFacts::default()
        }
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        visit_vars(&self.among, visit);
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        [
            read_as::<MemberFacts>([&self.members]),
            read_as::<SourcesOutputs>(&self.sources),
        ]
        .concat()
    }
}

impl Probe for EtcdUnlisted {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let hosts = context.hosts_of(&self.among);
        let (mut unlisted, recorded) = if context.has_register(&self.members) {
            (
                self.find(context),
                observe::recorded(context, &self.members, &self.among),
            )
        } else {
            let seen = observe::glance(context, &hosts, Depth::Quick).await;
            if seen.iter().all(|member| member.list.is_empty()) {
                return Err("no member says who belongs to the cluster".to_owned());
            }
            (
                Unlisted::find(&seen, &observe::inventory_members(context), &[]),
                seen,
            )
        };
        let clusters: Vec<_> = recorded
            .iter()
            .filter_map(|member| member.cluster_id)
            .collect();
        let asking = unlisted.members.iter_mut().map(async |(member, sign)| {
            let signs = join_all(
                hosts
                    .iter()
                    .map(|name| ask(context, name, member, &clusters)),
            )
            .await;
            *sign = signs.into_iter().flatten().max()?;
            Some(())
        });
        if join_all(asking).await.contains(&None) {
            return Err("no listed host could ask the members that the inventory lacks".to_owned());
        }
        unlisted.drop_replaced(&observe::inventory_members(context));
        let mut own_ids = Vec::new();
        if self.one_cluster && !unlisted.serving().is_empty() {
            own_ids.extend(
                observe::glance(context, &hosts, Depth::Quick)
                    .await
                    .iter()
                    .filter_map(|member| member.cluster_id),
            );
        }
        Ok(self.report(context, &unlisted, &own_ids))
    }
}

impl EtcdUnlisted {
    pub fn find(&self, context: &Context<'_>) -> Unlisted {
        let sources = context.optional_result::<crate::SourcesOutputs>(self.sources.as_ref());
        Unlisted::find(
            &observe::recorded(context, &self.members, &self.among),
            &observe::inventory_members(context),
            &sources.unwrap_or_default().members,
        )
    }

    /// `own_ids` are the clusters of the listed members that answer now.
    pub fn report(&self, context: &Context<'_>, unlisted: &Unlisted, own_ids: &[u64]) -> Report {
        let (seen, all) = (unlisted.describe(), names(&unlisted.with(|_| true)));
        let (serving, could_serve) = (
            !unlisted.serving().is_empty(),
            unlisted.could_form_quorum(context.excluded_hosts().len()),
        );
        let apart = unlisted.with(|sign| matches!(sign, UnlistedSign::Serves { cluster_id } if own_ids.iter().any(|own| *own != cluster_id)));
        let refusal = |seen| {
            format!(
                "{seen} A restore could leave TWO clusters. If they are left over, stop them. If not: {}",
                how_to_add(context, &self.among, unlisted)
            )
        };
        let report = match &seen {
            None => Report::passes("the data names no member that the inventory lacks"),
            Some(seen) if self.none_runs && serving => Report::fails(refusal(seen)),
            Some(seen)
                if self.none_runs
                    && could_serve
                    && !unlisted
                        .with(|sign| sign == UnlistedSign::Listens)
                        .is_empty() =>
            {
                Report::unknown(refusal(seen))
            }
            Some(_) if self.one_cluster && !apart.is_empty() => Report::fails(format!(
                "a second cluster runs on {}: add these hosts to the inventory, and compare both sides with etcd-restore",
                names(&apart).join(", ")
            )),
            Some(seen) => Report::passes(seen),
        };
        let outputs = UnlistedOutputs {
            serving,
            could_serve,
            names: seen.as_ref().map(|_| all.join(" ")),
            reminder: seen.as_ref().map(|_| format!("Keep etcd stopped on {}. That data was NOT READ, and may be newer. To use such a host again, add it to the inventory, and run etcd-replace-member.", all.join(", "))),
            how_to_add: seen.as_ref().map(|_| how_to_add(context, &self.among, unlisted)),
            seen,
            unlisted: unlisted.clone(),
        };
        report.with_outputs(outputs.into())
    }
}

/// Returns `HOST:PORT` of a URL.
fn address_of(url: &str) -> &str {
    url.split_once("://")
        .map_or(url, |(_, rest)| rest)
        .trim_end_matches('/')
}

fn host_of(url: &str) -> &str {
    address_of(url)
        .rsplit_once(':')
        .map_or(url, |(host, _)| host)
}

pub fn how_to_add(context: &Context<'_>, group: &str, unlisted: &Unlisted) -> String {
    let inventory = &context.env.inventory;
    let listed = context.all_hosts_of(group);
    let listed = listed.iter().filter_map(|name| {
        Some(match &inventory.host(name)?.2.reach {
            Reach::Ssh(ssh) => ssh.to.as_str(),
            Reach::Local => "localhost",
        })
    });
    let others = unlisted
        .members
        .iter()
        .filter_map(|(one, _)| one.peers.first());
    let others = others
        .map(|peer| host_of(peer))
        .filter(|host| !(host.starts_with("127.") || *host == "localhost"));
    let hosts: std::collections::BTreeSet<_> = listed.chain(others).map(quoted).collect();
    format!(
        "Add their hosts to the inventory, and start again. `firstlight discover {}{} --out -` prints the entries.",
        quoted(&inventory.cluster),
        phrase(" --etcd ", hosts, "")
    )
}

/// `clusters` are those of the listed members. `None` if this host cannot ask.
async fn ask(
    context: &Context<'_>,
    name: &HostName,
    member: &ListedMember,
    clusters: &[u64],
) -> Option<UnlistedSign> {
    let (host, peer) = (
        MemberHost::named(context, name).ok()?,
        member.peers.first()?,
    );
    let inventory = observe::inventory_members(context);
    // It may advertise only its loopback address, or none.
    let like_own = host
        .var("client")
        .replacen(host_of(&host.var("client")), host_of(peer), 1);
    let urls: std::collections::BTreeSet<_> = member.clients.iter().chain([&like_own]).collect();
    let answers = urls.into_iter().map(async |url| {
        let header = host.status_at(url).await.ok()?.header;
        let list = host.member_list_at(url).await.unwrap_or_default();
        // Its id changes at each restore.
        let is_it = header.member_id == member.id
            || list
                .iter()
                .any(|one| one.id == header.member_id && one.shares_address(member));
        let is_ours = list.is_empty()
            || clusters.contains(&header.cluster_id)
            || list
                .iter()
                .any(|one| inventory.iter().any(|own| own.shares_address(one)));
        is_it.then_some(if is_ours {
            UnlistedSign::Serves {
                cluster_id: header.cluster_id,
            }
        } else {
            UnlistedSign::Elsewhere
        })
    });
    let (answers, port) = tokio::join!(
        join_all(answers),
        host.context.host.probe_port(address_of(peer), CONNECT_MAX)
    );
    answers.into_iter().flatten().max().or(match port {
        PortState::Open => Some(UnlistedSign::Listens),
        _ if host.context.host.is_silent() => None,
        _ => Some(UnlistedSign::Silent),
    })
}
