//! Determines who may still connect: the hosts of the group, the operator, and the additional addresses of
//! inventory and runbook.
//!
//! Names are resolved on the host whose firewall is changed, because that host sees the addresses. If a name
//! cannot be resolved or the operator's address is unknown, the change is refused.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
};

use tokio::net::{UdpSocket, lookup_host};

use super::shell::{self, COMMON, FirewallScript};
use crate::prelude::*;
use hosts::ProgramEnd;
use runbook::inventory::Reach;

/// Prints the address of the operator and the addresses of all given names.
const RESOLVE: &str = r#"
echo "--- you $(client)"
[ $# -eq 0 ] || need getent
for name do
    found=$(getent ahosts "$name") || { echo "--- unknown $name"; continue; }
    printf '%s\n' "$found" | while read -r address rest; do echo "--- at $name $address"; done
done
echo '--- end'
"#;

/// An IP address or a network.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Net {
    pub address: IpAddr,
    /// Length of the prefix.
    bits: u8,
}

impl Net {
    /// Parses `10.0.0.1`, `10.0.0.0/8` or `fe80::1%eth0`; `None` for anything else, for example a name.
    fn parse(text: &str) -> Option<Self> {
        let (address, bits) = match text.split_once('/') {
            Some((address, bits)) => (address, Some(bits.parse::<u8>().ok()?)),
            None => (text, None),
        };
        let address: IpAddr = address.split('%').next()?.parse().ok()?;
        // The firewall sees an IPv4 client of an IPv6 socket with its IPv4 address.
        let address = if bits.is_none() {
            address.to_canonical()
        } else {
            address
        };
        let max_bits = address_bits(address);
        let bits = bits.unwrap_or(max_bits);
        (bits <= max_bits).then_some(Self { address, bits })
    }

    fn single(address: IpAddr) -> Self {
        let address = address.to_canonical();
        Self {
            address,
            bits: address_bits(address),
        }
    }

    fn is_everybody(self) -> bool {
        self.bits == 0
    }
}

fn address_bits(address: IpAddr) -> u8 {
    if address.is_ipv4() { 32 } else { 128 }
}

impl fmt::Display for Net {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { address, bits } = *self;
        if bits == address_bits(address) {
            write!(f, "{address}")
        } else {
            write!(f, "{address}/{bits}")
        }
    }
}

/// The addresses that may connect.
#[derive(Default)]
pub struct AllowList {
    /// Without the host's loopback interface, which is allowed by its name.
    pub nets: BTreeSet<Net>,
    /// The operator's address as seen by the host; `None` on the operator's own machine.
    pub client: Option<String>,
    /// The addresses with the reason for each, as text.
    pub reasons: Vec<String>,
}

impl AllowList {
    fn add(&mut self, net: Net, origin: &str) {
        if !net.address.is_loopback() && self.nets.insert(net) {
            self.reasons.push(format!("allowed: {net} ({origin})"));
        }
    }

    pub fn describe(&self) -> String {
        match self.nets.len() {
            0..=8 => self.nets.iter().joined_or(", ", "nobody else"),
            count => format!("{count} addresses"),
        }
    }
}

/// Determines who may connect to the row's host.
pub async fn build_allow_list(
    context: &Context<'_>,
    peers_var: &str,
    from_runbook: &[Text],
    from_inventory: &[String],
) -> Result<AllowList, ActionError> {
    let inventory = &context.env.inventory;
    let Some((group_name, group, host)) = inventory.host(context.host_name) else {
        return refused(format!(
            "{} is not in any group, so it is unknown who needs access",
            context.host_name
        ));
    };
    let mut candidates: Vec<(String, String)> = Vec::new();
    let peers: Vec<_> = match Some(&context.earlier_outputs.peers).filter(|peers| !peers.is_empty())
    {
        Some(peers) => inventory
            .all_hosts()
            .filter_map(|peer| Some((peer, peers.get(&peer.name)?.as_str())))
            .collect(),
        None => group
            .hosts
            .iter()
            .map(|peer| (peer, group_name.as_str()))
            .collect(),
    };
    for (peer, group_name) in peers {
        let Some(peer_address) = inventory.host_text(&peer.name, peers_var) else {
            return refused(format!("host {} has no variable `{peers_var}`", peer.name));
        };
        candidates.push((
            text::units::host::split(&peer_address).0.to_owned(),
            format!("{} of {group_name}", peer.name),
        ));
    }
    let from_runbook = from_runbook
        .iter()
        .map(|text| text.0.trim().to_owned())
        .filter(|text| !text.is_empty());
    candidates.extend(from_runbook.map(|text| (text, "from the runbook".to_owned())));
    candidates.extend(
        from_inventory
            .iter()
            .map(|text| (text.trim().to_owned(), "from the inventory".to_owned())),
    );

    let mut allowed = AllowList::default();
    let mut names: BTreeMap<String, String> = BTreeMap::new();
    for (text, origin) in candidates {
        match Net::parse(&text) {
            Some(net) if net.is_everybody() => {
                return refused(format!("{text} ({origin}) would allow everybody"));
            }
            Some(net) => allowed.add(net, &origin),
            None if is_name(&text) => {
                names.insert(text, origin);
            }
            None => {
                return refused(format!(
                    "{text:?} ({origin}) is not an address, a network or a name"
                ));
            }
        }
    }
    let is_remote = host.reach != Reach::Local;
    if is_remote || !names.is_empty() {
        resolve_on_host(context, &names, is_remote, &mut allowed).await?;
    }
    if is_remote {
        let host_address = inventory
            .host_text(context.host_name, peers_var)
            .unwrap_or_default();
        if let Some(address) = local_address_towards(&host_address).await {
            allowed.add(Net::single(address), "this machine");
        }
        if allowed.client.is_none() && from_inventory.is_empty() {
            let why = "it is unknown from which address you reach this host, so you could lock yourself out: add \
                       your address to `allow` in the inventory's firewall section";
            return refused(why);
        }
    }
    Ok(allowed)
}

fn is_name(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_alphanumeric())
        && text
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
}

async fn resolve_on_host(
    context: &Context<'_>,
    names: &BTreeMap<String, String>,
    is_remote: bool,
    allowed: &mut AllowList,
) -> Result<(), ActionError> {
    let args: Vec<&str> = names.keys().map(String::as_str).collect();
    let ran = FirewallScript::new(&[COMMON, RESOLVE], &args)
        .run_read_only(context)
        .await
        .map_err(nothing_changed)?;
    let stdout = String::from_utf8_lossy(&ran.stdout);
    if ran.end != ProgramEnd::Exited(0) || !stdout.lines().any(|line| line == "--- end") {
        let why = format!(
            "the host could not resolve names: {:?}: {}",
            ran.end,
            shell::error_message(&ran)
        );
        return refused(why);
    }
    let mut unresolved = Vec::new();
    for line in stdout.lines().filter_map(|line| line.strip_prefix("--- ")) {
        let words: Vec<&str> = line.split_ascii_whitespace().collect();
        match words.as_slice() {
            ["you", from] if is_remote => {
                let Some(net) = Net::parse(from).filter(|net| !net.is_everybody()) else {
                    return refused(format!("{from:?} is not an address"));
                };
                allowed.client = Some((*from).to_owned());
                allowed.add(net, "you (ssh)");
            }
            ["at", name, address] => {
                let (Some(net), Some(origin)) = (Net::parse(address), names.get(*name)) else {
                    return refused(format!("{name} resolves to {address:?}"));
                };
                allowed.add(net, &format!("{name}, {origin}"));
            }
            ["unknown", name] => unresolved.push(*name),
            _ => {}
        }
    }
    if unresolved.is_empty() {
        return Ok(());
    }
    refused(format!(
        "this host cannot resolve {}: those machines would be blocked",
        unresolved.join(", ")
    ))
}

/// Returns the address that this machine uses to reach another one. Connecting a UDP socket finds it without
/// sending a packet. It differs from what ssh shows if there is a jump host in between.
async fn local_address_towards(remote: &str) -> Option<IpAddr> {
    let to: SocketAddr = lookup_host(remote).await.ok()?.next()?;
    let any: IpAddr = if to.is_ipv4() {
        Ipv4Addr::UNSPECIFIED.into()
    } else {
        Ipv6Addr::UNSPECIFIED.into()
    };
    let socket = UdpSocket::bind((any, 0)).await.ok()?;
    socket.connect(to).await.ok()?;
    Some(socket.local_addr().ok()?.ip())
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::{COMMON, FirewallScript, Net, RESOLVE};

    #[test]
    fn addresses_and_networks_are_parsed() {
        let cases = [
            ("10.0.0.1", Some("10.0.0.1")),
            ("10.0.0.0/8", Some("10.0.0.0/8")),
            ("10.0.0.1/32", Some("10.0.0.1")),
            ("::ffff:10.0.0.1", Some("10.0.0.1")),
            ("fe80::1%eth0", Some("fe80::1")),
            ("2001:db8::/32", Some("2001:db8::/32")),
            ("0.0.0.0/0", Some("0.0.0.0/0")),
            ("10.0.0.0/33", None),
            ("10.0.0", None),
            ("a.example", None),
            ("", None),
        ];
        for (text, wanted) in cases {
            assert_eq!(
                Net::parse(text).map(|net| net.to_string()).as_deref(),
                wanted,
                "{text}"
            );
        }
        assert!(Net::parse("::/0").unwrap().is_everybody());
    }

    /// The address is found even if `sudo` has dropped `SSH_CONNECTION`.
    #[test]
    fn the_script_finds_the_operator_address_and_resolves_names() {
        let gather =
            FirewallScript::new(&[COMMON, RESOLVE], &["localhost", "no-such-name.invalid"]);
        let run = |before: &[&str], ssh: Option<&str>| {
            let argv: Vec<&str> = before
                .iter()
                .copied()
                .chain(gather.argv.iter().map(String::as_str))
                .collect();
            let mut command = Command::new(argv[0]);
            command
                .args(&argv[1..])
                .env_remove("SSH_CONNECTION")
                .envs(ssh.map(|ssh| ("SSH_CONNECTION", ssh)));
            String::from_utf8(command.output().unwrap().stdout).unwrap()
        };
        let ssh = Some("10.0.0.9 50000 10.0.0.1 22");
        let dropped = ["sh", "-c", "env -u SSH_CONNECTION \"$@\"; true", "sudo"];
        for before in [&[] as &[&str], &dropped] {
            let stdout = run(before, ssh);
            assert!(stdout.starts_with("--- you 10.0.0.9\n"), "{stdout}");
            assert!(
                stdout.contains("--- at localhost 127.0.0.1\n")
                    || stdout.contains("--- at localhost ::1\n"),
                "{stdout}"
            );
            assert!(
                stdout.ends_with("--- unknown no-such-name.invalid\n--- end\n"),
                "{stdout}"
            );
        }
    }
}
