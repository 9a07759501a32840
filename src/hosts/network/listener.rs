//! Hands a tunnel to a library that makes its own connection. No other user of this machine gets in.

use std::{
    io,
    net::{Ipv4Addr, SocketAddr},
    time::Duration,
};

use text::units::host::HostPort;
use tokio::{
    io::copy_bidirectional,
    net::{TcpListener, TcpStream, UnixListener, UnixStream},
    time::timeout,
};

use super::{Connection, connect, gateway::gateways_for};

/// A listener ends if no connection comes for this long. That outlasts a client's attempts to connect again, so that
/// nobody else can take the port and get its password.
const IDLE_MAX: Duration = Duration::from_secs(15);

async fn tunnel_if_needed(address: &HostPort) -> io::Result<Option<UnixStream>> {
    if gateways_for(address).is_empty() {
        return Ok(None);
    }
    Ok(match connect(address).await? {
        Connection::Direct(_) => None,
        Connection::Tunnel(stream) => Some(stream),
    })
}

fn own_uid() -> u32 {
    rustix::process::geteuid().as_raw()
}

/// Returns a Unix socket for one connection to this address; none if the library can connect directly.
pub async fn socket_for(address: &HostPort) -> io::Result<Option<String>> {
    tunnel_if_needed(address)
        .await?
        .map(|tunnel| listen_once(tunnel, own_uid()))
        .transpose()
}

fn listen_once(mut tunnel: UnixStream, uid: u32) -> io::Result<String> {
    let name = format!("\0firstlight-{:032x}", fastrand::u128(..));
    let listener = UnixListener::bind(&name)?;
    tokio::spawn(async move {
        while let Ok(Ok((mut client, _))) = timeout(IDLE_MAX, listener.accept()).await {
            if client.peer_cred().is_ok_and(|peer| peer.uid() == uid) {
                return drop(copy_bidirectional(&mut client, &mut tunnel).await);
            }
        }
    });
    Ok(name)
}

/// Returns the address itself, or one on this machine that leads there, for one connection at a time.
pub async fn tcp_address_for(address: &HostPort) -> io::Result<HostPort> {
    match tunnel_if_needed(address).await? {
        Some(tunnel) => listen(tunnel, address.clone(), own_uid()).await,
        None => Ok(address.clone()),
    }
}

async fn listen(tunnel: UnixStream, address: HostPort, uid: u32) -> io::Result<HostPort> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let port = listener.local_addr()?.port();
    let mut ready = Some(Connection::Tunnel(tunnel));
    tokio::spawn(async move {
        while let Ok(Ok((mut client, _))) = timeout(IDLE_MAX, listener.accept()).await {
            if peer_uid(&client) != Some(uid) {
                continue;
            }
            if ready.is_none() {
                ready = timeout(IDLE_MAX, connect(&address))
                    .await
                    .ok()
                    .and_then(Result::ok);
            }
            if let Some(connection) = ready.take() {
                drop(client.set_nodelay(true));
                drop(copy_bidirectional(&mut client, &mut connection.into_stream()).await);
            }
        }
    });
    Ok(HostPort {
        host: Ipv4Addr::LOCALHOST.to_string(),
        port,
    })
}

/// Looks up the other end in the kernel's table. Only an established socket counts, because a closed one shows root.
fn peer_uid(client: &TcpStream) -> Option<u32> {
    let [peer, own] = [client.peer_addr(), client.local_addr()].map(|address| match address {
        Ok(SocketAddr::V4(address)) => Some(format!(
            "{:08X}:{:04X}",
            u32::from_ne_bytes(address.ip().octets()),
            address.port()
        )),
        _ => None,
    });
    let wanted = format!(": {} {} 01 ", peer?, own?);
    // The table can skip a line if it changes while it is read.
    (0..3).find_map(|_| {
        let table = std::fs::read_to_string("/proc/net/tcp").ok()?;
        table
            .split_once(&wanted)?
            .1
            .split_whitespace()
            .nth(3)?
            .parse()
            .ok()
    })
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    #[tokio::test]
    async fn only_the_owner_gets_through_a_unix_socket() {
        for (owner, expected) in [(own_uid(), "hello"), (own_uid() + 1, "")] {
            let (tunnel, mut server) = UnixStream::pair().unwrap();
            server.write_all(b"hello").await.unwrap();
            drop(server);
            let mut client = UnixStream::connect(listen_once(tunnel, owner).unwrap())
                .await
                .unwrap();
            let mut answer = String::new();
            client.read_to_string(&mut answer).await.unwrap();
            assert_eq!(answer, expected);
        }
    }

    #[tokio::test]
    async fn only_the_owner_gets_through() {
        for (owner, expected) in [(own_uid(), "hello"), (own_uid() + 1, "")] {
            let (tunnel, mut server) = UnixStream::pair().unwrap();
            server.write_all(b"hello").await.unwrap();
            drop(server);
            let unused = HostPort {
                host: "127.0.0.1".to_owned(),
                port: 1,
            };
            let address = listen(tunnel, unused, owner).await.unwrap();
            let (mut client, mut answer) = (
                TcpStream::connect(address.to_string()).await.unwrap(),
                String::new(),
            );
            client.read_to_string(&mut answer).await.unwrap();
            assert_eq!(answer, expected);
        }
    }
}
