//! Finds the processes that listen on a host's ports.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use crate::{prelude::*, program::sh};
use hosts::{DiscardOutput, ProgramEnd, Run};

const LISTENERS_MAX: usize = 20;

#[derive(Debug, PartialEq)]
pub struct Listener {
    port: u16,
    address: IpAddr,
    /// `None` if this login cannot see the process.
    pub pid: Option<i32>,
}

/// If one of the processes `pids` has a network of its own, the ports are those in there.
pub async fn on_ports(context: &Context<'_>, pids: &[i32], ports: &[u16]) -> Option<Vec<Listener>> {
    let mut argv = sh(
        include_str!("listeners.sh"),
        &["sh", &pids.iter().joined(" ")],
    );
    argv.extend(ports.iter().map(|port| format!("{port:04X}")));
    let run = Run::new(argv, context.time_left());
    let ran = context.exec(&run, &DiscardOutput).await.ok()?;
    if ran.end != ProgramEnd::Exited(0) {
        return None;
    }
    let lines = clean::exact_lines(&ran.stdout);
    lines
        .iter()
        .take(LISTENERS_MAX)
        .map(|line| Listener::parse(line))
        .collect()
}

impl Listener {
    /// The kernel prints an address in words of four bytes, each with its lowest byte first.
    pub fn parse(line: &str) -> Option<Self> {
        let mut words = line.split_whitespace();
        let port = u16::from_str_radix(words.next()?, 16).ok()?;
        let hex = words.next()?;
        let number = u128::from_str_radix(hex, 16).ok()?;
        let mut bytes = number.to_be_bytes();
        bytes.chunks_mut(4).for_each(<[u8]>::reverse);
        let address = match bytes {
            [.., a, b, c, d] if hex.len() == 8 => IpAddr::from(Ipv4Addr::new(a, b, c, d)),
            _ => Ipv6Addr::from(bytes).to_canonical(),
        };
        let pid = words.next().and_then(|pid| pid.parse().ok());
        Some(Self { port, address, pid })
    }

    /// True if no other program can listen there. `None` stands for all addresses.
    pub fn takes(&self, port: u16, address: Option<IpAddr>) -> bool {
        let overlaps = |own: IpAddr| {
            own.is_unspecified() || self.address.is_unspecified() || own == self.address
        };
        self.port == port && address.is_none_or(overlaps)
    }
}
