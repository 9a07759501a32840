//! The hosts through which a port can be reached, and the choice among them.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    net::IpAddr,
    sync::{Arc, Mutex, Weak},
    time::Duration,
};

use futures_util::{StreamExt as _, future::join_all, stream::FuturesUnordered};
use runbook::{inventory::InventoryHost, model::HostName};
use text::units::host::{self, HostPort};
use tokio::{
    io::AsyncReadExt as _,
    net::UnixStream,
    time::{sleep, timeout},
};

use crate::{
    DiscardOutput, Host, PortState, Run, StopSignal, lock,
    shell::ShellHost,
    ssh::{SshMaster, SshTransport},
};

/// The most hosts that are tried for one address.
const GATEWAYS_MAX: usize = 5;
/// If a host has not answered within this time, the next one is tried as well.
const NEXT_GATEWAY_DELAY: Duration = Duration::from_millis(700);
/// Longest time for a question to a host.
const ANSWER_MAX: Duration = Duration::from_secs(6);

static GATEWAYS: Mutex<Vec<Weak<Gateway>>> = Mutex::new(Vec::new());

#[derive(Debug)]
pub struct Gateway {
    master: Arc<SshMaster>,
    shell: ShellHost,
    /// The addresses in the host's own variables.
    own_ports: Vec<HostPort>,
    /// The inventory's `ssh.loopback`.
    loopback: Mutex<Vec<HostPort>>,
    /// The addresses to which the last tunnel through this host has worked.
    in_use: Mutex<BTreeSet<String>>,
    resolved: Mutex<BTreeMap<String, Vec<IpAddr>>>,
}

impl Gateway {
    pub fn register(master: Arc<SshMaster>, shell: ShellHost, entry: &InventoryHost) -> Arc<Self> {
        let values = entry.vars.values().filter_map(|value| value.as_str());
        let own_ports = values
            .filter_map(|text| host::of_url(text).or_else(|| host::parse(text)))
            .collect();
        let gateway = Arc::new(Self {
            own_ports,
            master,
            shell,
            loopback: Mutex::default(),
            in_use: Mutex::default(),
            resolved: Mutex::default(),
        });
        let mut all = lock(&GATEWAYS);
        all.retain(|other| other.strong_count() > 0);
        all.push(Arc::downgrade(&gateway));
        gateway
    }

    pub fn set_loopback(&self, addresses: &[String]) {
        *lock(&self.loopback) = addresses
            .iter()
            .filter_map(|text| host::parse(text))
            .collect();
    }

    fn is_called(&self, name: &str) -> bool {
        let login_host = self.master.to().rsplit('@').next().unwrap_or_default();
        host::is_same(self.shell.name().as_str(), name) || host::is_same(login_host, name)
    }

    fn is_home_of(&self, address: &HostPort) -> bool {
        self.is_called(&address.host) || self.own_ports.contains(address)
    }

    fn has_on_loopback(&self, address: &HostPort) -> bool {
        lock(&self.loopback).contains(address)
            && (host::is_loopback(&address.host) || self.is_called(&address.host))
    }

    fn own_view(&self, address: &HostPort) -> HostPort {
        let mut address = address.clone();
        if self.has_on_loopback(&address) && !host::is_loopback(&address.host) {
            "localhost".clone_into(&mut address.host);
        }
        address
    }

    /// Asks the host first, because ssh does not say why it cannot forward, and sshd logs each failure.
    async fn open(&self, address: &HostPort) -> io::Result<UnixStream> {
        let (name, text) = (self.shell.name(), address.to_string());
        let state = self.shell.probe_port(&text, ANSWER_MAX).await;
        if matches!(state, PortState::Open | PortState::Unknown(_))
            && !self.master.is_silent()
            && let Ok(stream) = self.master.forward(&self.own_view(address)).await
        {
            lock(&self.in_use).insert(text);
            return Ok(stream);
        }
        // The program may just have ended.
        let state = if state == PortState::Open {
            self.shell.probe_port(&text, ANSWER_MAX).await
        } else {
            state
        };
        Err(match state {
            PortState::Open => io::Error::new(io::ErrorKind::Unsupported, self.forwards_nothing()),
            PortState::Refused => io::Error::new(
                io::ErrorKind::ConnectionRefused,
                format!("Connection refused (tried from {name})"),
            ),
            PortState::NoResponse(_) => {
                io::Error::other(format!("it does not answer {name} either"))
            }
            PortState::Unknown(_) => {
                io::Error::other(format!("it cannot be tried from {name} either"))
            }
        })
    }

    fn forwards_nothing(&self) -> String {
        format!(
            "sshd on {} does not forward connections (AllowTcpForwarding, PermitOpen)",
            self.shell.name()
        )
    }

    /// Opens a tunnel to the one port that is known to listen: that of sshd.
    pub(super) async fn check_forwarding(&self) -> Result<(), String> {
        // sudo drops the variable.
        let login = ShellHost::new(
            self.shell.name().clone(),
            Arc::new(SshTransport::new(Arc::clone(&self.master), None)),
        );
        let connection = stdout_of(&login, &["printenv", "SSH_CONNECTION"]).await?;
        let own = match connection.split_whitespace().collect::<Vec<_>>()[..] {
            [_, _, address, port] => host::parse(&format!("[{address}]:{port}")),
            _ => None,
        };
        let own = own.ok_or_else(|| {
            format!(
                "it is unknown whether sshd on {} forwards connections",
                login.name()
            )
        })?;
        if let Ok(tunnel) = self.master.forward(&own).await
            && greets(tunnel).await
        {
            return Ok(());
        }
        Err(format!(
            "{}; the test was a tunnel to its own port, {own}",
            self.forwards_nothing()
        ))
    }

    async fn resolve(&self, name: &str) -> Vec<IpAddr> {
        if let Some(known) = lock(&self.resolved).get(name) {
            return known.clone();
        }
        let Ok(lines) = stdout_of(&self.shell, &["getent", "ahosts", "--", name]).await else {
            return Vec::new();
        };
        let addresses = lines
            .split_whitespace()
            .filter_map(|word| word.parse::<IpAddr>().ok());
        let addresses: Vec<_> = addresses.filter(|address| !address.is_loopback()).collect();
        lock(&self.resolved).insert(name.to_owned(), addresses.clone());
        addresses
    }
}

/// Before OpenSSH 6.7, ssh confirms a tunnel before sshd has answered. So only the first byte proves it.
async fn greets(mut tunnel: UnixStream) -> bool {
    matches!(timeout(ANSWER_MAX, tunnel.read_u8()).await, Ok(Ok(_)))
}

async fn stdout_of(host: &ShellHost, argv: &[&str]) -> Result<String, String> {
    let run = Run {
        stdout_limit: 64 << 10,
        ..Run::from_args(argv, ANSWER_MAX)
    };
    let ran = host
        .exec(&run, &DiscardOutput, &StopSignal::never())
        .await?;
    Ok(String::from_utf8_lossy(&ran.stdout).into_owned())
}

fn all() -> Vec<Arc<Gateway>> {
    lock(&GATEWAYS).iter().filter_map(Weak::upgrade).collect()
}

/// True if the inventory says that this address is on the loopback interface of a host. It is never tried directly.
pub fn is_on_hosts(address: &HostPort) -> bool {
    all().iter().any(|gateway| gateway.has_on_loopback(address))
}

/// Returns the address under which this host itself reaches a port.
pub fn as_seen_on(name: &HostName, address: &str) -> Option<String> {
    let address = host::parse(address)?;
    let gateway = all()
        .into_iter()
        .find(|gateway| gateway.shell.name() == name && gateway.has_on_loopback(&address))?;
    Some(gateway.own_view(&address).to_string())
}

/// Returns the hosts to try, the best first. Any other loopback address means this machine.
pub(super) fn gateways_for(address: &HostPort) -> Vec<Arc<Gateway>> {
    let mut gateways = all();
    if host::is_loopback(&address.host) || is_on_hosts(address) {
        gateways.retain(|gateway| gateway.has_on_loopback(address));
    } else {
        gateways.retain(|gateway| !gateway.master.is_silent());
    }
    gateways.sort_by_key(|gateway| (gateway.master.is_silent(), !gateway.is_home_of(address)));
    // A search connects to a host several times.
    let mut seen = BTreeSet::new();
    gateways.retain(|gateway| seen.insert(Arc::as_ptr(&gateway.master)));
    gateways.truncate(GATEWAYS_MAX);
    gateways
}

/// Opens a tunnel through the host that had the last one.
pub(super) async fn tunnel_again(
    gateways: &[Arc<Gateway>],
    address: &HostPort,
) -> Option<UnixStream> {
    let text = address.to_string();
    let gateway = gateways
        .iter()
        .find(|gateway| lock(&gateway.in_use).remove(&text))?;
    let stream = timeout(
        NEXT_GATEWAY_DELAY,
        gateway.master.forward(&gateway.own_view(address)),
    )
    .await
    .ok()?
    .ok()?;
    lock(&gateway.in_use).insert(text);
    Some(stream)
}

/// Opens a tunnel through the first host that gets through.
pub(super) async fn tunnel(
    gateways: &[Arc<Gateway>],
    address: &HostPort,
) -> io::Result<UnixStream> {
    let (mut waiting, mut attempts, mut failure) = (gateways.iter(), FuturesUnordered::new(), None);
    loop {
        attempts.extend(
            waiting.next().map(|gateway| async {
                (gateway.is_home_of(address), gateway.open(address).await)
            }),
        );
        let result = tokio::select! { result = attempts.next() => result, () = sleep(NEXT_GATEWAY_DELAY) => continue };
        match result {
            // A firewall may refuse any other host.
            Some((is_home, Err(error))) if !(is_home && super::is_refusal(&error)) => {
                failure = failure
                    .filter(|known| !super::is_refusal(known))
                    .or(Some(error));
            }
            Some((_, result)) => return result,
            None => return Err(failure.unwrap_or_else(|| io::ErrorKind::HostUnreachable.into())),
        }
    }
}

/// Returns the addresses that the hosts know for a name, for a machine outside their DNS.
pub async fn resolve_on_hosts(name: &str, limit: Duration) -> BTreeSet<IpAddr> {
    let gateways = gateways_for(&HostPort {
        host: name.to_owned(),
        port: 0,
    });
    let answers = join_all(
        gateways
            .iter()
            .map(|gateway| timeout(limit, gateway.resolve(name))),
    )
    .await;
    answers.into_iter().flatten().flatten().collect()
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt as _;

    use super::*;

    #[tokio::test]
    async fn a_tunnel_that_closes_at_once_proves_nothing() {
        for greeting in ["", "SSH-2.0"] {
            let (tunnel, mut server) = UnixStream::pair().unwrap();
            server.write_all(greeting.as_bytes()).await.unwrap();
            drop(server);
            assert_eq!(greets(tunnel).await, !greeting.is_empty());
        }
    }
}
