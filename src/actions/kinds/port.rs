//! `port`: checks whether a port accepts connections, from here or from other machines.
//!
//! An accepted connection means open and a refused one closed. Anything else is unknown, because a firewall may
//! drop packets. No answer counts as closed only if other machines can connect at the same time, and only for
//! those that tried.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tokio::task::JoinSet;

use crate::{
    action::Probe,
    context::{Context, finding},
    kinds::zookeeper,
};
use aurora::{flags::MasterAddress, leader::Znode};
use hosts::{Answer, Host, Precondition};
use runbook::{
    checker::Checker,
    inventory::Reach,
    kind::{Change, Format, Spec},
    model::{HostName, LOCAL},
    problem::DocPath,
    text::{Slot, Text},
};
use session::{Finding, Report};

/// Checks whether something accepts connections at `address:port`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Port {
    /// A connection is accepted.
    Open(Text),
    /// A connection is refused. No answer at all is unknown, not closed.
    Closed(Text),
    /// A connection from another machine is accepted.
    OpenFrom {
        /// The address.
        at: Text,
        /// The machine that connects: a host or group of the inventory, or `local` for your machine.
        from: Text,
    },
    /// No connection from other machines is accepted.
    ShutFrom {
        /// The address that the other machines use.
        at: Text,
        /// The machines that connect: a host or group of the inventory, or `local` for your machine.
        from: Text,
        /// An address that the host and you can reach at the same moment. Only then does a missing answer count as
        /// closed. Without it, only a refusal does.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        open: Option<Text>,
    },
    /// No address of this `-mesos_master_address` answers, as resolved on the host.
    NoMasterAt(Text),
    /// A Mesos master leads at this `-mesos_master_address`, according to ZooKeeper. If ZooKeeper cannot be read from
    /// here, it is enough that the address answers the host. Firstlight says so then.
    MasterAt(Text),
}

impl Spec for Port {
    fn texts<'a>(&'a mut self, give: &mut dyn FnMut(Slot<'a>)) {
        match self {
            Self::Open(at) | Self::Closed(at) | Self::NoMasterAt(at) | Self::MasterAt(at) => {
                give(Slot::Plain(at));
            }
            Self::OpenFrom { at, from } => {
                give(Slot::Plain(at));
                give(Slot::Plain(from));
            }
            Self::ShutFrom { at, from, open } => {
                give(Slot::Plain(at));
                give(Slot::Plain(from));
                open.iter_mut().for_each(|text| give(Slot::Plain(text)));
            }
        }
    }

    fn change(&self) -> Option<Change> {
        None
    }

    fn outputs(&self) -> Option<&'static [&'static str]> {
        None
    }

    fn formats<'a>(&'a self, give: &mut dyn FnMut(&'a Text, Format<'a>)) {
        match self {
            Self::NoMasterAt(at) | Self::MasterAt(at) => give(at, Format::MasterAddress),
            Self::Open(at) | Self::Closed(at) | Self::OpenFrom { at, .. } => give(at, Format::Port),
            Self::ShutFrom { at, open, .. } => {
                give(at, Format::Port);
                if let Some(open) = open {
                    give(open, Format::Port);
                }
            }
        }
    }

    fn describe(&self) -> String {
        match self {
            Self::Open(at) => format!("{at} accepts connections"),
            Self::Closed(at) => format!("{at} refuses connections"),
            Self::OpenFrom { at, from } => format!("{at} accepts connections from {from}"),
            Self::ShutFrom {
                at,
                from,
                open: None,
            } => format!("{at} refuses connections from {from}"),
            Self::ShutFrom {
                at,
                from,
                open: Some(open),
            } => {
                format!(
                    "{at} is closed for {from}, while the host itself and you can connect to {open}"
                )
            }
            Self::NoMasterAt(at) => format!("nothing answers at {at}, as the host resolves it"),
            Self::MasterAt(at) => format!("a Mesos master leads at {at}"),
        }
    }

    fn check(&self, checker: &mut Checker<'_>, path: &DocPath) {
        let (at, open) = match self {
            Self::Open(at)
            | Self::Closed(at)
            | Self::NoMasterAt(at)
            | Self::MasterAt(at)
            | Self::OpenFrom { at, from: _ } => (at, None),
            Self::ShutFrom { at, from: _, open } => (at, open.as_ref()),
        };
        for at in std::iter::once(at).chain(open) {
            if !at.as_str().contains(':') && !at.as_str().contains("{{") {
                checker.report(path, format!("`{at}` is not `address:port`"), None);
            }
        }
    }
}

/// Longest time for one connection; a nearby machine answers in milliseconds.
const CONNECT_MAX: Duration = Duration::from_secs(5);

#[async_trait]
impl Probe for Port {
    async fn look(&self, context: &Context<'_>) -> Result<Report, String> {
        match self {
            Port::Open(at) => one(context, at, true).await,
            Port::Closed(at) => one(context, at, false).await,
            Port::OpenFrom { at, from } => open_from(context, at, from).await,
            Port::ShutFrom { at, from, open } => shut_from(context, at, from, open.as_ref()).await,
            Port::NoMasterAt(at) => no_master_at(context, at).await,
            Port::MasterAt(at) => master_at(context, at).await,
        }
    }

    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        Vec::new()
    }
}

/// Returns slightly less than the remaining time, so that this check reports the timeout itself.
fn within(context: &Context<'_>) -> Duration {
    context.at_most(CONNECT_MAX).mul_f32(0.9)
}

async fn one(context: &Context<'_>, text: &Text, wanted_open: bool) -> Result<Report, String> {
    let at = parsed(text)?;
    Ok(match context.host.connect(&at, within(context)).await {
        Answer::Open => Report::new(finding(wanted_open), format!("{at} accepts connections")),
        Answer::Refused => Report::new(finding(!wanted_open), format!("{at} refuses connections")),
        Answer::Silent(why) | Answer::Untried(why) => Report::unknown(format!(
            "{at} neither accepts nor refuses connections: {why}"
        )),
    })
}

/// Returns the machines that a text names: a group, a host or the operator's machine.
fn machines(context: &Context<'_>, from: &Text) -> Result<Vec<HostName>, String> {
    let inventory = &context.world.inventory;
    let (name, host) = (from.as_str(), HostName::from(from.as_str()));
    let of_group = context.hosts_of(name);
    if !of_group.is_empty() {
        return Ok(of_group);
    }
    if name == LOCAL || inventory.host(&host).is_some() {
        return Ok(vec![host]);
    }
    Err(format!(
        "the inventory has no group or host {name:?} to connect from"
    ))
}

/// Connects from several machines or to several addresses at the same time. The answers have the order of the
/// requests.
async fn connect_all(
    context: &Context<'_>,
    asked: Vec<(Option<Arc<dyn Host>>, String)>,
) -> Vec<Answer> {
    let (within, many) = (within(context), asked.len());
    let mut running = JoinSet::new();
    for (at_index, (host, at)) in asked.into_iter().enumerate() {
        running.spawn(async move {
            let answer = match host {
                Some(host) => host.connect(&at, within).await,
                None => Answer::Untried("the inventory has no such host".to_owned()),
            };
            (at_index, answer)
        });
    }
    let mut answers = vec![Answer::Untried("no answer".to_owned()); many];
    while let Some(done) = running.join_next().await {
        // If a task panicked, its answer remains unknown.
        if let Ok((at_index, answer)) = done
            && let Some(place) = answers.get_mut(at_index)
        {
            *place = answer;
        }
    }
    answers
}

async fn from_each(
    context: &Context<'_>,
    machines: Vec<HostName>,
    at: &str,
) -> Vec<(HostName, Answer)> {
    let asked = machines
        .iter()
        .map(|name| (context.world.hosts.get(name), at.to_owned()))
        .collect();
    let answers = connect_all(context, asked).await;
    machines.into_iter().zip(answers).collect()
}

async fn open_from(context: &Context<'_>, at: &Text, from: &Text) -> Result<Report, String> {
    let at = parsed(at)?;
    let answers = from_each(context, machines(context, from)?, &at).await;
    let lines = answer_lines(&answers, &at);
    let found = if answers.iter().any(|(_, answer)| *answer == Answer::Refused) {
        Finding::Fails
    } else if answers.iter().all(|(_, answer)| *answer == Answer::Open) {
        Finding::Holds
    } else {
        Finding::Unknown
    };
    Ok(Report::new(found, lines.join("; ")).with_details(lines))
}

async fn shut_from(
    context: &Context<'_>,
    at: &Text,
    from: &Text,
    open: Option<&Text>,
) -> Result<Report, String> {
    let at = parsed(at)?;
    let outside = machines(context, from)?;
    let inside = vec![context.name.clone(), HostName::from(LOCAL)];
    let (outside, inside) = match open.map(parsed).transpose()? {
        None => (from_each(context, outside, &at).await, Vec::new()),
        Some(open) => {
            let (outside, inside) = tokio::join!(
                from_each(context, outside, &at),
                from_each(context, inside, &open)
            );
            let lines = answer_lines(&inside, &open);
            (outside, inside.into_iter().zip(lines).collect())
        }
    };
    let mut lines = answer_lines(&outside, &at);
    let controlled = !inside.is_empty()
        && inside
            .iter()
            .all(|((_, answer), _)| *answer == Answer::Open);
    let silent = outside
        .iter()
        .any(|(_, answer)| matches!(answer, Answer::Silent(_)));
    let untried = outside
        .iter()
        .any(|(_, answer)| matches!(answer, Answer::Untried(_)));
    let found = if outside.iter().any(|(_, answer)| *answer == Answer::Open) {
        Finding::Fails
    } else if untried {
        Finding::Unknown
    } else if controlled || inside.is_empty() && !silent {
        Finding::Holds
    } else {
        Finding::Unknown
    };
    lines.extend(inside.into_iter().map(|(_, line)| line));
    let why = if found == Finding::Unknown && !untried {
        "; it is unknown whether the firewall causes this"
    } else {
        ""
    };
    Ok(Report::new(found, format!("{}{why}", lines.join("; "))).with_details(lines))
}

fn answer_lines(answers: &[(HostName, Answer)], at: &str) -> Vec<String> {
    answers
        .iter()
        .map(|(name, answer)| {
            let words = match answer {
                Answer::Open => "accepts connections".to_owned(),
                Answer::Refused => "refuses connections".to_owned(),
                Answer::Silent(why) => format!("does not answer ({why})"),
                Answer::Untried(why) => format!("could not be tried ({why})"),
            };
            format!("from {name}, {at} {words}")
        })
        .collect()
}

/// Checks that no master can be found at an address. An address that answers may be a real master, or a
/// ZooKeeper that knows it. If it neither accepts nor refuses, or cannot be resolved, the result is unknown,
/// because the scheduler would abort.
async fn no_master_at(context: &Context<'_>, text: &Text) -> Result<Report, String> {
    let address = match MasterAddress::parse(text.as_str().trim()) {
        Ok(address) => address,
        Err(error) => return Ok(Report::fails(error.to_string())),
    };
    let (answers, lines) = behind(context, &address).await?;
    let found = if answers.contains(&Answer::Open) {
        Finding::Fails
    } else if answers.iter().all(|answer| *answer == Answer::Refused) {
        Finding::Holds
    } else {
        Finding::Unknown
    };
    Ok(Report::new(found, lines.join("; ")).with_details(lines))
}

/// Connects from the row's host to every address of a master address. Returns the answers and a description of
/// each.
async fn behind(
    context: &Context<'_>,
    address: &MasterAddress,
) -> Result<(Vec<Answer>, Vec<String>), String> {
    let asked: Vec<String> = match address {
        MasterAddress::ZooKeeper { hosts, .. } => hosts.iter().map(ToString::to_string).collect(),
        MasterAddress::Direct(host) => vec![host.to_string()],
        MasterAddress::File(file) => {
            return Err(format!(
                "a master address in a file ({file}) is not supported here"
            ));
        }
    };
    let answers = connect_all(
        context,
        asked
            .iter()
            .map(|at| (Some(context.host.clone()), at.clone()))
            .collect(),
    )
    .await;
    let lines = asked.iter().zip(&answers).map(|(at, answer)| match answer {
        Answer::Open => format!("something answers at {at}"),
        Answer::Refused => format!("nothing answers at {at}"),
        Answer::Silent(why) | Answer::Untried(why) => {
            format!("it is unknown whether anything answers at {at}: {why}")
        }
    });
    let lines = lines.collect();
    Ok((answers, lines))
}

/// Checks that a master can be found at an address. Without a master, a scheduler gives up after some time, but
/// its process keeps running. ZooKeeper must also have the node of a running master.
async fn master_at(context: &Context<'_>, text: &Text) -> Result<Report, String> {
    let address = match MasterAddress::parse(text.as_str().trim()) {
        Ok(address) => address,
        Err(error) => return Ok(Report::fails(error.to_string())),
    };
    let (answers, lines) = behind(context, &address).await?;
    if !answers.contains(&Answer::Open) {
        let silent = answers
            .iter()
            .any(|answer| matches!(answer, Answer::Silent(_) | Answer::Untried(_)));
        let found = if silent {
            Finding::Unknown
        } else {
            Finding::Fails
        };
        return Ok(Report::new(found, lines.join("; ")).with_details(lines));
    }
    let MasterAddress::ZooKeeper { hosts, path } = &address else {
        return Ok(Report::holds(lines.join("; ")).with_details(lines));
    };
    // A loopback address of another host means a different ZooKeeper here.
    let far = context
        .world
        .inventory
        .host(context.name)
        .is_some_and(|(_, _, host)| matches!(host.reach, Reach::Ssh(_)));
    let own = hosts
        .iter()
        .any(|at| ["localhost", "127.0.0.1", "::1"].contains(&at.host.as_str()));
    let connect = hosts
        .iter()
        .map(ToString::to_string)
        .collect::<Vec<_>>()
        .join(",");
    let nodes = if far && own {
        Err("this address is only valid on that host".to_owned())
    } else {
        zookeeper::replicas(context, &connect, path).await
    };
    Ok(match nodes {
        Ok(nodes) => {
            let masters = nodes
                .unwrap_or_default()
                .iter()
                .filter(|node| is_master(node))
                .count();
            let words = match masters {
                0 => format!(
                    "no Mesos master leads: ZooKeeper at {connect} has no master node under {path}"
                ),
                _ => format!("ZooKeeper has a leading Mesos master under {path}"),
            };
            Report::new(finding(masters > 0), words)
        }
        Err(why) => {
            let lines = lines.join("; ");
            Report::holds(format!(
                "{lines}; it is unknown whether a master leads there: {why}"
            ))
        }
    })
}

/// Recognizes the node of a master: `json.info_` and a number since Mesos 0.24, `info_` before, and originally
/// only the number.
fn is_master(node: &Znode) -> bool {
    let kind = node
        .name
        .trim_end_matches(|digit: char| digit.is_ascii_digit());
    node.sequence().is_some() && ["json.info_", "info_", ""].contains(&kind)
}

fn parsed(text: &Text) -> Result<String, String> {
    address(text.as_str()).ok_or_else(|| format!("{:?} is not address:port", text.as_str()))
}

/// Parses `address:port`, or a port on the loopback interface.
pub(crate) fn address(text: &str) -> Option<String> {
    let text = text.trim();
    if let Ok(port) = text.parse::<u16>() {
        return Some(format!("127.0.0.1:{port}"));
    }
    text::units::host::read(text).map(|at| at.to_string())
}

#[cfg(test)]
mod tests {
    use super::address;

    #[test]
    fn addresses() {
        let cases = [
            ("8081", Some("127.0.0.1:8081")),
            (" 10.0.0.1:80 ", Some("10.0.0.1:80")),
            ("[::1]:80", Some("[::1]:80")),
            ("::1:80", None),
            (":80", None),
            ("host", None),
            ("host:http", None),
            ("host:70000", None),
            ("", None),
        ];
        for (text, wanted) in cases {
            assert_eq!(address(text).as_deref(), wanted, "{text}");
        }
    }
}
