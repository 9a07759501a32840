//! `quorum`: counts the votes of all known replicas, and compares them with the replicas that are registered.

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{
    earlier_outputs::{add_ends, old_ends, replicas},
    log_group,
};
use crate::{action::Probe, context::Context, kinds::zookeeper::NO_ENSEMBLE};
use hosts::{Precondition, clean};
use logs::replog::{Status, group_size, verdict::one_line};
use runbook::{
    kind::{Change, Format, Spec},
    text::{Slot, Text},
};
use session::Report;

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
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Quorum {
    /// The register with each host's `replica` outputs.
    pub replicas: String,
    /// The quorum size.
    pub quorum: Text,
    /// The ZooKeeper servers, `host:port,host:port`. Without it, or with `none`, ZooKeeper is not asked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connect: Option<Text>,
    /// The path in `-native_log_zk_group_path`. It has no chroot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log_group: Option<Text>,
}

impl Spec for Quorum {
    fn texts<'a>(&'a mut self, give: &mut dyn FnMut(Slot<'a>)) {
        give(Slot::Plain(&mut self.quorum));
        self.connect
            .iter_mut()
            .chain(&mut self.log_group)
            .for_each(|text| give(Slot::Plain(text)));
    }

    fn change(&self) -> Option<Change> {
        None
    }

    fn outputs(&self) -> Option<&'static [&'static str]> {
        Some(&[
            "voting",
            "unknown",
            "replicas",
            "quorum",
            "has_quorum",
            "restart",
            "rows",
            "group",
            "registered",
            "last_position",
            "all_read",
            "unread",
            "new_begin",
            "page",
        ])
    }

    fn formats<'a>(&'a self, give: &mut dyn FnMut(&'a Text, Format<'a>)) {
        give(&self.quorum, Format::Quorum(None));
        if let Some(connect) = &self.connect {
            give(connect, Format::ZooKeeper(self.log_group.as_ref()));
        }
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

    fn registers(&self) -> Vec<&str> {
        vec![&self.replicas]
    }
}

#[async_trait]
impl Probe for Quorum {
    async fn look(&self, context: &Context<'_>) -> Result<Report, String> {
        let quorum: usize = super::verdict::parse_quorum(&self.quorum)?;
        let (replicas, _) = replicas(context, &self.replicas).await?;
        let found = replicas
            .iter()
            .filter_map(|replica| replica.summary.as_ref());
        let certain: Vec<_> = found.filter(|found| found.mesos_view.certain).collect();
        let unknown = replicas.len() - certain.len();
        let voting = certain
            .iter()
            .filter(|found| found.mesos_view.status == Some(Status::Voting))
            .count();
        let (has, restart) = if voting >= quorum {
            (
                "yes",
                "a quorum votes; the other replicas copy the log from it and then vote too",
            )
        } else if voting + unknown >= quorum {
            (
                "unknown",
                "it is unknown whether a quorum votes, because some replicas could not be read",
            )
        } else {
            (
                "no",
                "no quorum votes: if you start the schedulers now, they wait forever and elect no leader",
            )
        };
        let rows: Vec<String> = replicas
            .iter()
            .map(|replica| {
                let said = replica
                    .summary
                    .as_ref()
                    .map_or_else(|| "could not be read".to_owned(), one_line);
                let live = if replica.live { " (live)" } else { "" };
                clean::line(format!("{}{live}: {said}", replica.host))
            })
            .collect();
        let (all, but_for) = (
            replicas.len() + context.left_out().count(),
            context.but_for(),
        );
        let belong = group_size(quorum);
        let size = if belong == all {
            String::new()
        } else {
            format!("; a quorum of {quorum} means {belong} replicas")
        };
        let words = format!(
            "{voting} of {} vote, {unknown} unknown, {quorum} are needed{size}{but_for}",
            replicas.len()
        );
        let (group, members) = match (&self.connect, &self.log_group) {
            (Some(connect), Some(path)) if connect.as_str().trim() != NO_ENSEMBLE => {
                log_group::beside(context, connect.as_str(), path.as_str(), belong).await
            }
            _ => (
                String::new(),
                json!({ "group": "not_asked", "registered": Value::Null }),
            ),
        };
        let mut details = vec![restart.to_owned()];
        details.extend((!group.is_empty()).then(|| group.clone()));
        details.extend(rows.iter().cloned());
        let mut outputs = json!({
            "voting": voting, "unknown": unknown, "replicas": replicas.len(), "quorum": quorum,
            "has_quorum": has, "restart": restart, "rows": rows,
            "page": details,
        });
        if let (Value::Object(outputs), Value::Object(members)) = (&mut outputs, members) {
            outputs.extend(members);
        }
        add_ends(&mut outputs, &old_ends(context, &self.replicas)?);
        let words = if group.is_empty() {
            words
        } else {
            format!("{words}; {group}")
        };
        Ok(Report::holds(words)
            .with_details(details)
            .with_outputs(outputs))
    }

    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        Vec::new()
    }
}
