//! `serverset`: lists the schedulers that are advertised in ZooKeeper. If a member cannot be read, the result
//! is unknown.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::leaders::same_host::is_member_at;
use actions::{
    kinds::zookeeper::{DEFAULT_ENDPOINT, read_candidates},
    prelude::*,
};
use aurora::leader::ServersetMember;
use runbook::kind::KindField;

/// The state that a member of the serverset must have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Presence {
    /// Advertised.
    Present,
    /// Not advertised.
    Absent,
    /// The only one advertised.
    Only,
}

impl KindField for Presence {}

fields! {
    /// Checks which schedulers are advertised in ZooKeeper.
    pub struct Serverset {
        /// The ZooKeeper servers, `host:port,host:port`.
        pub connect: Text,
        /// The path of the serverset, with the chroot.
        pub path: Text,
        /// The scheduler's `host:port`. Without it, any scheduler.
        pub member: Option<Text> = default,
        /// The state that it must have.
        pub is: Presence,
    }
}

impl Spec for Serverset {
    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        vec![(&self.connect, ValueFormat::ZooKeeper(Some(&self.path)))]
    }

    fn describe(&self) -> String {
        let member = self.member.as_ref().map_or("a member", Text::as_str);
        let is = match self.is {
            Presence::Present => "is advertised",
            Presence::Absent => "is not advertised",
            Presence::Only => "is the only one advertised",
        };
        format!(
            "{member} {is} under {} in ZooKeeper at {}",
            self.path, self.connect
        )
    }
}

fn describe_member(member: &ServersetMember) -> String {
    let address = format!("{}:{}", member.host, member.port);
    match &member.status {
        _ if member.is_alive() => address,
        Some(status) => format!("{address} with status {status}"),
        None => format!("{address} without a status"),
    }
}

impl Probe for Serverset {
    fn early_check(&self) -> Option<EarlyCheck> {
        Some(EarlyCheck::MustAnswer)
    }

    async fn check(&self, context: &Context<'_>) -> CheckResult {
        let path = self.path.as_str();
        let nodes = read_candidates(context, self.connect.as_str(), path).await?;
        let mut members = Vec::new();
        for node in nodes.iter().flatten().filter(|node| node.is_member()) {
            let Some(member) = ServersetMember::parse(&node.data, DEFAULT_ENDPOINT) else {
                return Err(format!("{path}/{} has no endpoint", node.name));
            };
            members.push(member);
        }
        let (mut matching, mut alive) = (0, 0);
        for member in &members {
            let is_match = match &self.member {
                Some(expected) => is_member_at(member, expected.as_str()).await?,
                None => true,
            };
            matching += usize::from(is_match);
            alive += usize::from(is_match && member.is_alive());
        }
        let passes = match self.is {
            Presence::Present => alive > 0,
            Presence::Absent => matching == 0,
            Presence::Only => alive == 1 && members.len() == 1,
        };
        let names: Vec<String> = members.iter().map(describe_member).collect();
        let message = match names.as_slice() {
            [] if nodes.is_none() => format!("no scheduler is advertised: {path} does not exist"),
            [] => format!("no scheduler is advertised under {path}"),
            [name] => format!("advertised under {path}: {name}"),
            names => format!(
                "advertised under {path}: {}; more than one counts as none",
                names.join(", ")
            ),
        };
        Ok(passes_if(passes, message))
    }
}
