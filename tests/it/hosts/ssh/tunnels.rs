//! Ports that are reached through a real sshd.

use std::time::Duration;

use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpListener,
};

use super::rig::Rig;
use hosts::{
    PortState,
    network::{self, Connection, Way},
};

const LIMIT: Duration = Duration::from_secs(30);

#[tokio::test]
#[ignore = "long"]
async fn a_loopback_address_means_a_host_only_if_the_inventory_says_so() {
    let Some(rig) = Rig::start(1, "") else { return };
    let (hosts, server) = (
        rig.reached(),
        TcpListener::bind("127.0.0.1:0").await.unwrap(),
    );
    let text = server.local_addr().unwrap().to_string();
    let address = text::units::host::parse(&text).unwrap();
    let serving = tokio::spawn(async move {
        while let Ok((mut client, _)) = server.accept().await {
            drop(client.write_all(&vec![7; 3 << 20]).await);
        }
    });
    assert!(matches!(
        network::connect(&address).await,
        Ok(Connection::Direct(_))
    ));
    hosts.set_loopback(std::slice::from_ref(&text));
    let Ok(Connection::Tunnel(mut tunnel)) = network::connect(&address).await else {
        panic!("no tunnel")
    };
    assert_eq!(tunnel.read_to_end(&mut Vec::new()).await.unwrap(), 3 << 20);
    serving.abort();
    drop(serving.await);
    assert_eq!(network::probe(&text, LIMIT).await, PortState::Refused);
    assert_eq!(network::find_way(&address, LIMIT).await, Ok(Way::Ssh));
    hosts.close().await;
}

#[tokio::test]
#[ignore = "long"]
async fn forbidden_forwarding_is_found_also_while_nothing_listens() {
    let Some(rig) = Rig::start(1, "AllowTcpForwarding no\n") else {
        return;
    };
    let (hosts, server) = (
        rig.reached(),
        TcpListener::bind("127.0.0.1:0").await.unwrap(),
    );
    let text = server.local_addr().unwrap().to_string();
    hosts.set_loopback(std::slice::from_ref(&text));
    assert!(
        matches!(network::probe(&text, LIMIT).await, PortState::Unknown(why) if why.contains("AllowTcpForwarding"))
    );
    drop(server);
    let way = network::find_way(&text::units::host::parse(&text).unwrap(), LIMIT).await;
    assert!(way.unwrap_err().contains("AllowTcpForwarding"));
    hosts.close().await;
}
