//! `serverset`: lists the schedulers that are advertised in ZooKeeper. If a member cannot be read, the result
//! is unknown.

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::same_host::is_at;
use crate::{
    action::Probe,
    context::{Context, finding},
    kinds::zookeeper::{ENDPOINT, candidates},
};
use aurora::leader::Member;
use hosts::{Precondition, clean};
use runbook::{
    kind::{Change, Format, Spec},
    text::{Slot, Text},
};
use session::Report;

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

/// Checks which schedulers are advertised in ZooKeeper.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Serverset {
    /// The ZooKeeper servers, `host:port,host:port`.
    pub connect: Text,
    /// The path of the serverset, with the chroot.
    pub path: Text,
    /// The scheduler's `host:port`. Without it, any scheduler.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub member: Option<Text>,
    /// The state that it must have.
    pub is: Presence,
}

impl Spec for Serverset {
    fn texts<'a>(&'a mut self, give: &mut dyn FnMut(Slot<'a>)) {
        give(Slot::Plain(&mut self.connect));
        give(Slot::Plain(&mut self.path));
        self.member
            .iter_mut()
            .for_each(|text| give(Slot::Plain(text)));
    }

    fn change(&self) -> Option<Change> {
        None
    }

    fn outputs(&self) -> Option<&'static [&'static str]> {
        None
    }

    fn formats<'a>(&'a self, give: &mut dyn FnMut(&'a Text, Format<'a>)) {
        give(&self.connect, Format::ZooKeeper(Some(&self.path)));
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

fn describe_member(member: &Member) -> String {
    let named = clean::line(format!("{}:{}", member.host, member.port));
    match &member.status {
        _ if member.is_alive() => named,
        Some(status) => format!("{named} with status {}", clean::line(status)),
        None => format!("{named} without a status"),
    }
}

#[async_trait]
impl Probe for Serverset {
    async fn look(&self, context: &Context<'_>) -> Result<Report, String> {
        let path = self.path.as_str();
        let nodes = candidates(context, self.connect.as_str(), path).await?;
        let missing = nodes.is_none();
        let mut members = Vec::new();
        for node in nodes
            .unwrap_or_default()
            .iter()
            .filter(|node| node.is_member())
        {
            let member = Member::parse(&node.data, ENDPOINT);
            members
                .push(member.ok_or_else(|| {
                    format!("{path}/{} has no endpoint", clean::line(&node.name))
                })?);
        }
        let (mut found, mut alive) = (0, 0);
        for member in &members {
            let is_wanted = match &self.member {
                Some(wanted) => is_at(member, wanted.as_str()).await?,
                None => true,
            };
            found += usize::from(is_wanted);
            alive += usize::from(is_wanted && member.is_alive());
        }
        let so = match self.is {
            Presence::Present => alive > 0,
            Presence::Absent => found == 0,
            Presence::Only => alive == 1 && members.len() == 1,
        };
        let names: Vec<String> = members.iter().map(describe_member).collect();
        let words = match names.as_slice() {
            [] if missing => format!("no scheduler is advertised: {path} does not exist"),
            [] => format!("no scheduler is advertised under {path}"),
            [name] => format!("advertised under {path}: {name}"),
            names => format!(
                "advertised under {path}: {}; more than one counts as none",
                names.join(", ")
            ),
        };
        Ok(Report::new(finding(so), words))
    }

    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        Vec::new()
    }
}
