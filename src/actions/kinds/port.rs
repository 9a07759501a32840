//! `port`: checks whether a port accepts connections, from here or from other machines.
//!
//! An accepted connection means open and a refused one closed. Anything else is unknown, because a firewall may
//! drop packets. No answer counts as closed only if other machines can connect at the same time, and only for
//! those that tried.

use std::time::Duration;

use futures_util::future::join_all;

use crate::{ensemble::EnsembleError, kinds::zookeeper, prelude::*};
use hosts::{
    HostError, PortState,
    network::{self, Way},
};
use runbook::{inventory::Reach, model::LOCAL};
use text::units::{ensemble::Znode, master_address::MasterAddress};

fields! {
    /// Checks whether something accepts connections at `address:port`.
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
        /// Firstlight's clients get a connection: directly, or else through ssh.
        Reached(Text),
        /// Firstlight's clients will reach the program once it runs. A refused connection passes, and a missing route fails.
        Reachable {
            /// The URL that your machine uses.
            url: Text,
            /// The address that the host itself uses.
            at: Text,
        },
        /// No connection from other machines is accepted.
        ShutFrom {
            /// The address that the other machines use.
            at: Text,
            /// The machines that connect: a host or group of the inventory, or `local` for your machine.
            from: Text,
            /// An address that the host and you can reach at the same moment. Only then does a missing answer count as
            /// closed. Without it, only a refusal does.
            open: Option<Text> = default,
        },
        /// No address of this `-mesos_master_address` answers, as resolved on the host. A `file://` is read there.
        NoMasterAt(Text),
        /// A Mesos master leads at this `-mesos_master_address`, according to ZooKeeper. If ZooKeeper cannot be read from
        /// here, it is enough that the address answers the host. Firstlight says so then. If ZooKeeper says that it has no
        /// quorum, the result is unknown.
        MasterAt(Text),
        /// This `-mesos_master_address` can be read: if it is a `file://`, the host has that file, with an address in it.
        /// It connects to nothing.
        MasterAddress(Text),
    }
}

impl Port {
    /// Returns the addresses to which it connects.
    fn addresses(&self) -> Vec<&Text> {
        match self {
            Self::Open(at)
            | Self::Closed(at)
            | Self::NoMasterAt(at)
            | Self::MasterAt(at)
            | Self::MasterAddress(at)
            | Self::Reached(at)
            | Self::Reachable { at, .. }
            | Self::OpenFrom { at, .. } => vec![at],
            Self::ShutFrom { at, open, .. } => std::iter::once(at).chain(open).collect(),
        }
    }
}

impl Spec for Port {
    fn formats(&self) -> Vec<(&Text, ValueFormat<'_>)> {
        let format = match self {
            Self::NoMasterAt(_) | Self::MasterAt(_) | Self::MasterAddress(_) => {
                ValueFormat::MasterAddress
            }
            _ => ValueFormat::Port,
        };
        self.addresses()
            .into_iter()
            .map(|at| (at, format))
            .collect()
    }

    fn describe(&self) -> String {
        match self {
            Self::Open(at) => format!("{at} accepts connections"),
            Self::Reached(at) => format!("you can connect to {at}, directly or through ssh"),
            Self::Reachable { url, at } => {
                format!("you have a way to {url}, and the host has one to {at}")
            }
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
            Self::MasterAddress(at) => format!("the host can read the master address {at}"),
        }
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        for at in self.addresses() {
            if !at.as_str().contains(':') && !at.as_str().contains("{{") {
                checker.error(path, format!("`{at}` is not `address:port`"));
            }
        }
    }
}

/// Longest time for one connection; a nearby machine answers in milliseconds.
const CONNECT_MAX: Duration = Duration::from_secs(5);
/// Maximum size of a file with a master address.
const ADDRESS_BYTES_MAX: u64 = 64 << 10;
/// Maximum number of files on the way to a master address: one file can name the next.
const ADDRESS_FILES_MAX: usize = 4;

impl Probe for Port {
    fn early_check(&self) -> Option<EarlyCheck> {
        matches!(self, Self::NoMasterAt(_) | Self::MasterAt(_)).then_some(EarlyCheck::MustPass)
    }

    async fn check(&self, context: &Context<'_>) -> CheckResult {
        match self {
            Port::Open(at) => check_from_here(context, at, true).await,
            Port::Closed(at) => check_from_here(context, at, false).await,
            Port::Reached(at) => {
                let at = require_address(at)?;
                Ok(report_state(
                    &at,
                    network::probe(&at, connect_timeout(context)).await,
                    true,
                ))
            }
            Port::Reachable { url, at } => check_reachable(context, url, at).await,
            Port::OpenFrom { at, from } => check_open_from(context, at, from).await,
            Port::ShutFrom { at, from, open } => {
                check_shut_from(context, at, from, open.as_ref()).await
            }
            Port::NoMasterAt(at) | Port::MasterAt(at) | Port::MasterAddress(at) => {
                let text = at.as_str().trim();
                let address = match MasterAddress::parse(text) {
                    Ok(address) => follow_files(context, address).await,
                    Err(error) => return Ok(Report::fails(error.to_string())),
                };
                match (self, address) {
                    (Port::MasterAt(_), Ok(address)) => check_master_at(context, &address).await,
                    (Port::NoMasterAt(_), Ok(address)) => {
                        check_no_master_at(context, &address).await
                    }
                    (_, Ok(address)) => Ok(Report::passes(format!("the address is {address}"))),
                    // Somebody can still write the real master's address into such a file.
                    (Port::NoMasterAt(_), Err(problem)) => Err(problem.seen),
                    (_, Err(problem)) => Ok(problem),
                }
            }
        }
    }
}

/// Reads an address that is in a file of the host, as the Mesos library does. Sites use such a file to hide a password,
/// so no message quotes its content.
#[expect(
    clippy::result_large_err,
    reason = "the error is the result of the check"
)]
async fn follow_files(
    context: &Context<'_>,
    mut address: MasterAddress,
) -> Result<MasterAddress, Report> {
    let mut files = 0;
    while let MasterAddress::File(file) = &address {
        let unusable = |problem: &str| {
            Report::fails(format!(
                "{file}, the file with the address of the Mesos master, {problem}, so the scheduler cannot start. Write \
                 the address into it, such as zk://host:2181/mesos"
            ))
        };
        files += 1;
        if files > ADDRESS_FILES_MAX {
            return Err(unusable("only names other files"));
        }
        if !file.starts_with('/') {
            return Err(Report::unknown(format!(
                "file://{file} depends on the scheduler's working directory: write an absolute path, as in file:///etc/mesos/zk"
            )));
        }
        let bytes = match context.host.read_file(file, ADDRESS_BYTES_MAX).await {
            Ok(bytes) => bytes,
            Err(HostError::NotFound(_)) => return Err(unusable("does not exist")),
            Err(error) => {
                return Err(Report::unknown(format!(
                    "the file with the address of the Mesos master cannot be read: {error}"
                )));
            }
        };
        address = parse_address_file(&bytes).ok_or_else(|| unusable("has no valid address"))?;
    }
    Ok(address)
}

fn parse_address_file(bytes: &[u8]) -> Option<MasterAddress> {
    let text = str::from_utf8(bytes).ok()?.trim();
    // A master may be written as a libprocess id.
    let address = MasterAddress::parse(text.strip_prefix("master@").unwrap_or(text)).ok()?;
    // After a slash in a password, the rest of it would count as the path, and be shown.
    let is_valid = !text.contains(char::is_control) && !address.to_string().contains('@');
    is_valid.then_some(address)
}

/// Returns slightly less than the remaining time, so that this check reports the timeout itself.
fn connect_timeout(context: &Context<'_>) -> Duration {
    context.time_left_capped(CONNECT_MAX).mul_f32(0.9)
}

async fn check_from_here(context: &Context<'_>, text: &Text, should_be_open: bool) -> CheckResult {
    let at = require_address(text)?;
    Ok(report_state(
        &at,
        context.host.probe_port(&at, connect_timeout(context)).await,
        should_be_open,
    ))
}

fn report_state(at: &str, state: PortState, should_be_open: bool) -> Report {
    match state {
        PortState::Open => passes_if(should_be_open, format!("{at} accepts connections")),
        PortState::Refused => passes_if(!should_be_open, format!("{at} refuses connections")),
        PortState::NoResponse(why) | PortState::Unknown(why) => Report::unknown(format!(
            "{at} neither accepts nor refuses connections: {why}"
        )),
    }
}

async fn check_reachable(context: &Context<'_>, url: &Text, at: &Text) -> CheckResult {
    let (at, limit) = (require_address(at)?, connect_timeout(context));
    let address = text::units::host::of_url(url.as_str())
        .ok_or_else(|| format!("{url} is not an http or https URL"))?;
    Ok(
        match tokio::join!(
            context.host.probe_port(&at, limit),
            network::find_way(&address, limit)
        ) {
            (PortState::Unknown(why), _) => {
                Report::unknown(format!("the host cannot try its own address {at}: {why}"))
            }
            (PortState::Refused, Ok(Way::Direct)) if has_other_port(&address.to_string(), &at) => {
                let problem = format!(
                    "{url} has another port than {at}: correct one of them, unless a proxy is in between"
                );
                Report::passes(&problem)
                    .with_outputs(session::shared_outputs::Tolerated::doubt(problem).into())
            }
            (_, Ok(Way::Direct)) => Report::passes(format!("{address} needs no tunnel")),
            (_, Ok(Way::Unproven(why))) => Report::passes(format!(
                "{address} refuses; whether a firewall does that is unknown"
            ))
            .with_outputs(
                session::shared_outputs::Tolerated::doubt(format!(
                    "the firewall must let this machine reach {address}, because {why}"
                ))
                .into(),
            ),
            (_, Ok(Way::Ssh)) => Report::passes(format!("calls to {address} go through ssh")),
            (_, Err(why)) => Report::fails(format!(
                "this machine cannot reach {address}: {why}. Correct that or the inventory, and run `firstlight resume`. Or abort, \
             and run Firstlight on {}",
                context.host_name
            )),
        },
    )
}

fn has_other_port(one: &str, other: &str) -> bool {
    let ((host, port), (other_host, other_port)) = (
        text::units::host::split(one),
        text::units::host::split(other),
    );
    host == other_host && port != other_port
}

/// Returns the machines that a text names: a group, a host or the operator's machine.
fn source_hosts(context: &Context<'_>, from: &Text) -> Result<Vec<HostName>, String> {
    let inventory = &context.env.inventory;
    let (name, host) = (from.as_str(), HostName::from(from.as_str()));
    let group_hosts = context.hosts_of(name);
    if !group_hosts.is_empty() {
        return Ok(group_hosts);
    }
    if name == LOCAL || inventory.host(&host).is_some() {
        return Ok(vec![host]);
    }
    Err(format!(
        "the inventory has no group or host {name:?} to connect from"
    ))
}

/// Connects from several machines at the same time. Returns the answers and a description of each.
async fn connect_from_each(
    context: &Context<'_>,
    machines: &[HostName],
    at: &str,
) -> (Vec<PortState>, Vec<String>) {
    let timeout = connect_timeout(context);
    let answers = join_all(
        machines
            .iter()
            .map(async |name| match context.env.hosts.get(name) {
                Some(host) => host.probe_port(at, timeout).await,
                None => PortState::Unknown("the inventory has no such host".to_owned()),
            }),
    )
    .await;
    let lines = machines
        .iter()
        .zip(&answers)
        .map(|(name, answer)| match answer {
            PortState::Open => format!("from {name}, {at} accepts connections"),
            PortState::Refused => format!("from {name}, {at} refuses connections"),
            PortState::NoResponse(why) => format!("from {name}, {at} does not answer ({why})"),
            PortState::Unknown(why) => format!("from {name}, {at} could not be tried ({why})"),
        });
    let lines = lines.collect();
    (answers, lines)
}

/// Passes if every answer is the wanted one, and fails if one is the opposite.
fn expect_all(answers: &[PortState], expected: PortState, opposite: PortState) -> Finding {
    if answers.contains(&opposite) {
        Finding::Fails
    } else if answers.iter().all(|answer| *answer == expected) {
        Finding::Holds
    } else {
        Finding::Unknown
    }
}

fn report_from_lines(finding: Finding, lines: Vec<String>) -> Report {
    Report::new(finding, lines.join("; ")).with_details(lines)
}

async fn check_open_from(context: &Context<'_>, at: &Text, from: &Text) -> CheckResult {
    let at = require_address(at)?;
    let (answers, lines) = connect_from_each(context, &source_hosts(context, from)?, &at).await;
    Ok(report_from_lines(
        expect_all(&answers, PortState::Open, PortState::Refused),
        lines,
    ))
}

async fn check_shut_from(
    context: &Context<'_>,
    at: &Text,
    from: &Text,
    open: Option<&Text>,
) -> CheckResult {
    let (at, outside) = (require_address(at)?, source_hosts(context, from)?);
    let (inside, open) = match open {
        Some(open) => (
            vec![context.host_name.clone(), HostName::from(LOCAL)],
            require_address(open)?,
        ),
        None => Default::default(),
    };
    let ((outside, lines), (mut inside, mut inside_lines), on_route) = tokio::join!(
        connect_from_each(context, &outside, &at),
        connect_from_each(context, &inside, &open),
        network::probe(&open, connect_timeout(context))
    );
    // Only the proof that the port is open may take a tunnel.
    if let (Some(own), Some(line)) = (inside.last_mut(), inside_lines.last_mut())
        && *own != PortState::Open
        && on_route == PortState::Open
    {
        (*own, *line) = (
            on_route,
            format!("through ssh, {open} accepts your connections"),
        );
    }
    let untried = outside
        .iter()
        .any(|answer| matches!(answer, PortState::Unknown(_)));
    let result = if inside.is_empty() || outside.contains(&PortState::Open) {
        expect_all(&outside, PortState::Refused, PortState::Open)
    } else if !untried && inside.iter().all(|answer| *answer == PortState::Open) {
        Finding::Holds
    } else {
        Finding::Unknown
    };
    let mut report = report_from_lines(result, [lines, inside_lines].concat());
    if result == Finding::Unknown && !untried {
        report.seen += "; it is unknown whether the firewall causes this";
    }
    Ok(report)
}

/// Checks that no master can be found at an address. An address that answers may be a real master, or a
/// ZooKeeper that knows it. If it neither accepts nor refuses, or cannot be resolved, the result is unknown,
/// because the scheduler would abort.
async fn check_no_master_at(context: &Context<'_>, address: &MasterAddress) -> CheckResult {
    let (answers, lines) = connect_to_masters(context, address).await?;
    Ok(report_from_lines(
        expect_all(&answers, PortState::Refused, PortState::Open),
        lines,
    ))
}

/// Connects from the row's host to every address of a master address. Returns the answers and a description of
/// each.
async fn connect_to_masters(
    context: &Context<'_>,
    address: &MasterAddress,
) -> Result<(Vec<PortState>, Vec<String>), String> {
    let addresses: Vec<String> = match address {
        MasterAddress::ZooKeeper { hosts, .. } => hosts.iter().map(ToString::to_string).collect(),
        MasterAddress::Direct(host) => vec![host.to_string()],
        MasterAddress::File(file) => return Err(format!("{file} was not read")),
    };
    let timeout = connect_timeout(context);
    let answers = join_all(
        addresses
            .iter()
            .map(|at| context.host.probe_port(at, timeout)),
    )
    .await;
    let lines = addresses
        .iter()
        .zip(&answers)
        .map(|(at, answer)| match answer {
            PortState::Open => format!("something answers at {at}"),
            PortState::Refused => format!("nothing answers at {at}"),
            PortState::NoResponse(why) | PortState::Unknown(why) => {
                format!("it is unknown whether anything answers at {at}: {why}")
            }
        });
    let lines = lines.collect();
    Ok((answers, lines))
}

/// Checks that a master can be found at an address. Without a master, a scheduler gives up after some time, but
/// its process keeps running. ZooKeeper must also have the node of a running master.
async fn check_master_at(context: &Context<'_>, address: &MasterAddress) -> CheckResult {
    let (answers, lines) = connect_to_masters(context, address).await?;
    if !answers.contains(&PortState::Open) {
        let all_refuse = answers.iter().all(|answer| *answer == PortState::Refused);
        return Ok(report_from_lines(
            if all_refuse {
                Finding::Fails
            } else {
                Finding::Unknown
            },
            lines,
        ));
    }
    let MasterAddress::ZooKeeper { hosts, path } = address else {
        return Ok(report_from_lines(Finding::Holds, lines));
    };
    // A loopback address of another host means a different ZooKeeper here.
    let is_remote = context
        .env
        .inventory
        .host(context.host_name)
        .is_some_and(|(_, _, host)| matches!(host.reach, Reach::Ssh(_)));
    let is_loopback = hosts.iter().any(|at| {
        ["localhost", "127.0.0.1", "::1"].contains(&at.host.as_str()) && !network::is_on_hosts(at)
    });
    let connect = hosts.iter().joined(",");
    let nodes = if is_remote && is_loopback {
        let why = "this address is only valid on that host";
        Err(EnsembleError::Failed(why.to_owned()))
    } else {
        zookeeper::read_from_root(context, &connect, path).await
    };
    Ok(match nodes {
        Ok(nodes) if nodes.iter().flatten().any(is_master_node) => {
            Report::passes(format!("ZooKeeper has a leading Mesos master under {path}"))
        }
        Ok(_) => Report::fails(format!(
            "no Mesos master leads: ZooKeeper at {connect} has no master node under {path}"
        )),
        Err(EnsembleError::NoQuorum(why)) => Report::unknown(format!(
            "no scheduler can find the Mesos master until ZooKeeper has a quorum again: {why}"
        )),
        // A firewall, TLS or an ACL may keep out only this machine, and must not prevent the start.
        Err(why) => {
            let lines = lines.join("; ");
            Report::passes(format!(
                "{lines}; it is unknown whether a master leads there: {why}"
            ))
        }
    })
}

/// Recognizes the node of a master: `json.info_` and a number since Mesos 0.24, `info_` before, and originally
/// only the number.
fn is_master_node(node: &Znode) -> bool {
    let kind = node
        .name
        .trim_end_matches(|digit: char| digit.is_ascii_digit());
    node.sequence().is_some() && ["json.info_", "info_", ""].contains(&kind)
}

fn require_address(text: &Text) -> Result<String, String> {
    parse_address(text.as_str()).ok_or_else(|| format!("{:?} is not address:port", text.as_str()))
}

/// Parses `address:port`, or a port on the loopback interface.
pub fn parse_address(text: &str) -> Option<String> {
    let text = text.trim();
    if let Ok(port) = text.parse::<u16>() {
        return Some(format!("127.0.0.1:{port}"));
    }
    text::units::host::parse(text).map(|at| at.to_string())
}

#[cfg(test)]
mod tests {
    use super::parse_address;

    #[test]
    fn a_port_or_a_host_with_port_is_parsed() {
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
        for (text, expected) in cases {
            assert_eq!(parse_address(text).as_deref(), expected, "{text}");
        }
    }
}
