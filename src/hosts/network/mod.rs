//! Connects to a port of the cluster: directly, or else through the ssh connection of a host.
//!
//! Like a routing table, the hosts to go through belong to the whole process: each counts while its [`crate::Hosts`]
//! exists. Only the clients of a system use this module. A check of who can connect uses `Host::probe_port`, which never
//! takes a tunnel.

mod gateway;
mod listener;

use std::{io, pin::pin, time::Duration};

use futures_util::future::BoxFuture;
use text::units::host::{self, HostPort};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::{TcpStream, UnixStream},
    time::timeout,
};

use crate::{PortState, names};
pub(crate) use gateway::{Gateway, as_seen_on};
pub use gateway::{is_on_hosts, resolve_on_hosts};
pub use listener::{socket_for, tcp_address_for};

/// A tunnel is tried if a direct connection takes longer.
const HEAD_START: Duration = Duration::from_millis(300);
/// After one way was refused, the other one gets this long. A firewall can refuse, too.
const SECOND_OPINION: Duration = Duration::from_millis(1200);

pub enum Connection {
    Direct(TcpStream),
    Tunnel(UnixStream),
}

pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

impl Connection {
    pub fn into_stream(self) -> Box<dyn Stream> {
        match self {
            Self::Direct(stream) => Box::new(stream),
            Self::Tunnel(stream) => Box::new(stream),
        }
    }
}

fn is_refusal(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::ConnectionRefused
}

/// Connects on the first way that works. The caller limits the time.
pub fn connect(address: &HostPort) -> BoxFuture<'_, io::Result<Connection>> {
    // Boxed, because it would be part of every client's future.
    Box::pin(try_both_ways(address))
}

async fn try_both_ways(address: &HostPort) -> io::Result<Connection> {
    let mut direct = pin!(async {
        names::connect(&address.to_string())
            .await
            .map(Connection::Direct)
    });
    let gateways = gateway::gateways_for(address);
    if gateways.is_empty() {
        return direct.await;
    }
    let mut tunnel = pin!(async {
        gateway::tunnel(&gateways, address)
            .await
            .map(Connection::Tunnel)
    });
    if is_on_hosts(address) {
        return tunnel.await;
    }
    if let Some(stream) = gateway::tunnel_again(&gateways, address).await {
        return Ok(Connection::Tunnel(stream));
    }
    let (first, is_direct) = match timeout(HEAD_START, &mut direct).await {
        Ok(result) => (result, true),
        Err(_) => {
            tokio::select! { result = &mut direct => (result, true), result = &mut tunnel => (result, false) }
        }
    };
    let Err(first) = first else { return first };
    let limit = if is_refusal(&first) || first.kind() == io::ErrorKind::Unsupported {
        SECOND_OPINION
    } else {
        Duration::MAX
    };
    match timeout(limit, async {
        if is_direct {
            tunnel.await
        } else {
            direct.await
        }
    })
    .await
    {
        Err(_) => Err(first),
        Ok(Err(second)) if is_direct => Err(explain(first, second)),
        Ok(Err(second)) => Err(explain(second, first)),
        Ok(connected) => connected,
    }
}

/// A refusal counts unless a host can connect.
fn explain(direct: io::Error, tunnel: io::Error) -> io::Error {
    if is_refusal(&direct) && tunnel.kind() != io::ErrorKind::Unsupported {
        direct
    } else if is_refusal(&direct) || is_refusal(&tunnel) {
        tunnel
    } else {
        io::Error::new(direct.kind(), format!("{direct}; {tunnel}"))
    }
}

/// Like `Host::probe_port` on this machine, but on the way that the clients take.
pub async fn probe(address: &str, limit: Duration) -> PortState {
    let Some(address) = host::parse(address) else {
        return PortState::Unknown(format!("{address:?} is not address:port"));
    };
    match timeout(limit, connect(&address)).await {
        Ok(Ok(_)) => PortState::Open,
        Ok(Err(error)) if is_refusal(&error) => PortState::Refused,
        Ok(Err(error)) => PortState::Unknown(error.to_string()),
        Err(_) => PortState::NoResponse(format!(
            "no answer within {}",
            text::words::std_duration(limit)
        )),
    }
}

/// How a port can be reached once a program listens there.
#[derive(Debug, PartialEq, Eq)]
pub enum Way {
    Direct,
    Ssh,
    /// The port refuses, as a firewall can, too. No tunnel could replace the direct way, for this reason.
    Unproven(String),
}

/// Finds the way to a port, also if nothing listens there now.
pub async fn find_way(address: &HostPort, limit: Duration) -> Result<Way, String> {
    let (text, gateways) = (address.to_string(), gateway::gateways_for(address));
    let direct = async {
        if is_on_hosts(address) {
            return None;
        }
        timeout(limit, names::connect(&text)).await.ok()
    };
    match tokio::join!(direct, probe(&text, limit)) {
        (Some(Ok(_)), _) => return Ok(Way::Direct),
        (_, PortState::Open) => return Ok(Way::Ssh),
        (_, PortState::Unknown(why)) => return Err(why),
        (Some(Err(error)), _) if is_refusal(&error) => {
            let Some(gateway) = gateways.first() else {
                return Ok(Way::Direct);
            };
            return Ok(gateway
                .check_forwarding()
                .await
                .map_or_else(Way::Unproven, |()| Way::Direct));
        }
        // Silence on every way can be a program that hangs, and whose queue of connections is full.
        (_, PortState::Refused | PortState::NoResponse(_)) => {}
    }
    match gateways.first() {
        Some(gateway) => gateway.check_forwarding().await.map(|()| Way::Ssh),
        None => Ok(Way::Direct),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use io::ErrorKind::{ConnectionRefused, HostUnreachable, Other, Unsupported};

    #[test]
    fn a_port_that_cannot_be_reached_is_not_closed() {
        for (direct, tunnel, is_closed) in [
            (ConnectionRefused, ConnectionRefused, true),
            (ConnectionRefused, Other, true),
            (HostUnreachable, ConnectionRefused, true),
            (ConnectionRefused, Unsupported, false),
            (HostUnreachable, Unsupported, false),
            (HostUnreachable, Other, false),
        ] {
            let error = explain(direct.into(), tunnel.into());
            assert_eq!(
                (is_refusal(&error), error.to_string().contains("refused")),
                (is_closed, is_closed),
                "{error}"
            );
        }
    }
}
