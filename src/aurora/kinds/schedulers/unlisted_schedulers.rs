//! `unlisted_schedulers`: compares the inventory with the quorum, and with the log's group in ZooKeeper.
//!
//! A log does not name its replicas. The quorum gives their number, and ZooKeeper has the addresses of those that run.

use std::time::Duration;

use futures_util::future::join_all;

use crate::{
    leaders::roster::build_roster,
    log::{log_group::read_registered, verdict::parse_quorum},
};
use actions::{
    kinds::{Process, zookeeper::NO_ENSEMBLE},
    prelude::*,
};
use hosts::PortState;
use logs::replog::group_size;
use text::{units::host, words::count};

const ANSWER_MAX: Duration = Duration::from_secs(3);

fields! {
    /// Fails if a scheduler runs that the inventory lacks, or if those that it lacks could form a quorum.
    /// Outputs `warning` and `reminder` if it lacks fewer.
    pub struct UnlistedSchedulers {
        /// The group of the schedulers.
        pub among: String,
        /// Their service.
        pub service: Text,
        /// The value of `-native_log_quorum_size`.
        pub quorum: Text,
        /// The ZooKeeper servers, or `none`.
        pub connect: Text,
        /// The path in `-native_log_zk_group_path`.
        pub path: Text,
        /// True before a start. It then passes at once if the inventory has as many hosts as the quorum allows.
        pub starting: bool = default,
    }
}

outputs! {
    struct Outputs {
        warning: Option<String>,
        reminder: Option<String>,
    }
}

impl Spec for UnlistedSchedulers {
    fn outputs(&self) -> OutputType {
        OutputType::of::<Outputs>()
    }

    fn describe(&self) -> String {
        format!(
            "compare the {} with the quorum of {}, and with the replicas registered under {}",
            self.among, self.quorum, self.path
        )
    }

    fn facts(&self) -> KindFacts<'_> {
        KindFacts {
            checks_inventory: true,
            ..KindFacts::default()
        }
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        visit(&["among"], Reference::Group(&self.among));
        visit(&["service"], Reference::Service(&self.service));
    }
}

impl Probe for UnlistedSchedulers {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let (listed, quorum) = (
            context.all_hosts_of(&self.among),
            parse_quorum(&self.quorum)?,
        );
        if self.starting && listed.len() >= group_size(quorum) {
            return Ok(Report::passes(
                "the inventory has as many hosts as the quorum allows",
            ));
        }
        let suspects = self.find_suspects(context, &listed).await;
        Ok(Self::report(listed.len(), quorum, suspects.as_deref()))
    }
}

impl UnlistedSchedulers {
    /// Addresses of running replicas, of which at least one is not listed. `None` without an answer from ZooKeeper.
    async fn find_suspects(
        &self,
        context: &Context<'_>,
        listed: &[HostName],
    ) -> Option<Vec<String>> {
        if self.connect.as_str().trim() == NO_ENSEMBLE {
            return None;
        }
        let reading = read_registered(context, self.connect.as_str(), self.path.as_str());
        let registered = tokio::time::timeout(ANSWER_MAX, reading)
            .await
            .ok()?
            .ok()?
            .addresses;
        let included = listed.iter().filter(|name| !context.is_excluded(name));
        let included: Vec<_> = included
            .filter_map(|name| Some(context.for_host(name, context.host_named(name).ok()?)))
            .collect();
        let absent = Process::Absent(self.service.clone());
        let reports = join_all(
            included
                .iter()
                .map(|on_host| Probe::check(&absent, on_host)),
        )
        .await;
        let may_run = listed.len()
            - reports
                .iter()
                .flatten()
                .filter(|report| report.finding == Finding::Holds)
                .count();
        if registered.len() <= may_run {
            return Some(Vec::new());
        }
        // The node of a killed scheduler remains for a while.
        let from = &included.first()?.host;
        let ports = join_all(
            registered
                .iter()
                .map(|address| from.probe_port(address, ANSWER_MAX)),
        )
        .await;
        let running = registered
            .into_iter()
            .zip(ports)
            .filter(|(_, port)| *port != PortState::Refused);
        let running: Vec<_> = running.map(|(address, _)| address).collect();
        if running.len() <= may_run {
            return Some(Vec::new());
        }
        let roster = build_roster(context.env, listed, "api_url").await;
        let (on_listed, elsewhere): (Vec<_>, Vec<_>) = running.into_iter().partition(|address| {
            roster
                .0
                .iter()
                .flat_map(|entry| &entry.aliases)
                .any(|alias| alias == host::split(address).0)
        });
        Some(if elsewhere.is_empty() {
            on_listed
        } else {
            elsewhere
        })
    }

    pub fn report(listed: usize, quorum: usize, suspects: Option<&[String]>) -> Report {
        const ADD: &str = "`firstlight discover` with one --scheduler for each host writes the inventory for a new session";
        let (all, has) = (group_size(quorum), count(listed as u64, "scheduler"));
        let lacks = format!("inventory has {has}, but a quorum of {quorum} allows {all}");
        if let Some(suspects @ [_, others @ ..]) = suspects {
            return Report::fails(format!(
                "a scheduler that the inventory lacks is running, at {}{}. Nobody has read its log, but it votes. Stop it, or add it: {ADD}",
                text_if(!others.is_empty(), "one of "),
                suspects.join(", ")
            ));
        }
        if listed < quorum {
            return Report::fails(format!(
                "the {lacks}. The others could elect a leader, and these cannot. Add them: {ADD}"
            ));
        }
        let others = match suspects {
            Some(_) => "no other one runs",
            None => "ZooKeeper does not say whether another one runs",
        };
        let outputs = Outputs {
            warning: (listed < all).then(|| format!("The {lacks}; {others}.")),
            reminder: (listed < all).then(|| "If a scheduler is missing from the inventory, rename its log before it starts again.".to_owned()),
        };
        Report::passes(format!("the inventory has {has}; {others}")).with_outputs(outputs.into())
    }
}
