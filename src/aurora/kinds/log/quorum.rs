//! `quorum`: counts the votes of all known replicas, and compares them with the replicas that are registered.

use crate::{
    log::{
        earlier_outputs::{end_outputs, load_replicas},
        log_group::{self, GroupOutputs},
    },
    outputs::{LogEnds, ReplicaOutputs},
};
use actions::{kinds::zookeeper::NO_ENSEMBLE, prelude::*};
use logs::replog::{VotingStatus, group_size, verdict::describe_replica};

fields! {
    /// Counts the voting replicas. A replica that could not be read is unknown.
    ///
    /// Outputs:
    /// - `voting`, `unknown`, `replicas`, `quorum`: numbers
    /// - `has_quorum`: `yes`, `no` or `unknown`
    /// - `restart`: what would happen if all schedulers were started now
    /// - `rows`: one line for each replica
    /// - `group`: `whole`, `part`, `strangers`, `unknown` or `not_asked`. It compares the replicas registered in ZooKeeper
    ///   with the expected number, 2 × quorum - 1
    /// - `registered`: the addresses of these replicas
    /// - `last_position`, `all_read`, `unread`, `new_begin`: as for `verdict`
    pub struct Quorum {
        /// The register with each host's `replica` outputs.
        pub replicas: String,
        /// The quorum size.
        pub quorum: Text,
        /// The ZooKeeper servers, `host:port,host:port`. Without it, or with `none`, ZooKeeper is not asked.
        pub connect: Option<Text> = default,
        /// The path in `-native_log_zk_group_path`. It has no chroot.
        pub log_group: Option<Text> = default,
    }
}

outputs! {
    pub struct QuorumOutputs {
        voting: usize,
        unknown: usize,
        replicas: usize,
        quorum: Option<usize>,
        has_quorum: Option<bool> as OrUnknown,
        restart: String,
        rows: Vec<String>,
        page: Vec<String>,
        group: GroupOutputs as Flat,
        ends: LogEnds as Flat,
    }
}

impl Spec for Quorum {
    fn outputs(&self) -> OutputType {
        OutputType::of::<QuorumOutputs>()
    }

    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        let zookeeper = ValueFormat::ZooKeeper(self.log_group.as_ref());
        let mut formats = vec![(&self.quorum, ValueFormat::Quorum(None))];
        formats.extend(self.connect.iter().map(|connect| (connect, zookeeper)));
        formats
    }

    fn describe(&self) -> String {
        let group = match (&self.connect, &self.log_group) {
            (Some(connect), Some(path)) => {
                format!(", and the replicas registered under {path} in ZooKeeper at {connect}")
            }
            _ => String::new(),
        };
        format!(
            "count votes over `{}`, quorum {}{group}",
            self.replicas, self.quorum
        )
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        read_as::<ReplicaOutputs>([&self.replicas])
    }
}

impl Probe for Quorum {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let quorum: usize = crate::log::verdict::parse_quorum(&self.quorum)?;
        let (replicas, _) = load_replicas(context, &self.replicas).await?;
        let summary = replicas
            .iter()
            .filter_map(|replica| replica.summary.as_ref());
        let certain: Vec<_> = summary
            .filter(|summary| summary.mesos_view.certain)
            .collect();
        let unknown = replicas.len() - certain.len();
        let voting = certain
            .iter()
            .filter(|summary| summary.mesos_view.status == Some(VotingStatus::Voting))
            .count();
        let (has_quorum, restart) = if voting >= quorum {
            (
                Some(true),
                "a quorum votes; the other replicas copy the log from it and then vote too",
            )
        } else if voting + unknown >= quorum {
            (
                None,
                "it is unknown whether a quorum votes, because some replicas could not be read",
            )
        } else {
            (
                Some(false),
                "no quorum votes: if you start the schedulers now, they wait forever and elect no leader",
            )
        };
        let rows: Vec<String> = replicas
            .iter()
            .map(|replica| {
                let description = replica
                    .summary
                    .as_ref()
                    .map_or_else(|| "could not be read".to_owned(), describe_replica);
                let live = text_if(replica.is_running, " (live)");
                format!("{}{live}: {description}", replica.host)
            })
            .collect();
        let (total, excluded_note) = (
            replicas.len() + context.excluded_hosts().len(),
            context.excluded_hosts_note(),
        );
        let expected = group_size(quorum);
        let size = text_if(
            expected != total,
            format!("; a quorum of {quorum} means {expected} replicas"),
        );
        let message = format!(
            "{voting} of {} vote, {unknown} unknown, {quorum} are needed{size}{excluded_note}",
            replicas.len()
        );
        let (registered, group) = match (&self.connect, &self.log_group) {
            (Some(connect), Some(path)) if connect.as_str().trim() != NO_ENSEMBLE => {
                let (message, group) = log_group::compare_group_size(
                    context,
                    connect.as_str(),
                    path.as_str(),
                    expected,
                )
                .await;
                (Some(message), group)
            }
            _ => (
                None,
                GroupOutputs {
                    group: Some(log_group::GroupState::NotAsked),
                    registered: None,
                },
            ),
        };
        let message = message + &phrase("; ", &registered, "");
        let mut details = vec![restart.to_owned()];
        details.extend(registered.into_iter().chain(rows.clone()));
        let outputs = QuorumOutputs {
            voting,
            unknown,
            replicas: replicas.len(),
            quorum: Some(quorum),
            has_quorum,
            restart: restart.to_owned(),
            rows,
            page: details.clone(),
            group,
            ends: end_outputs(context, &self.replicas),
        };
        Ok(Report::passes(message)
            .with_details(details)
            .with_outputs(outputs.into()))
    }
}
