//! Finds ports for the services of a practice cluster.

use std::{io, net::TcpListener, ops::Range};

/// Linux hands out the ports from 32768 on to any program. It would give away that of a stopped service, too.
const PORTS: Range<u16> = 10_000..32_768;
const TRIES: usize = 100;

/// Listens on a free port below the system's ephemeral range, if there is one.
pub fn listen_on_free_port(address: &str) -> io::Result<TcpListener> {
    for _ in 0..TRIES {
        match TcpListener::bind((address, fastrand::u16(PORTS))) {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => {}
            other => return other,
        }
    }
    TcpListener::bind((address, 0))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_port_is_not_one_that_the_system_hands_out() {
        let listener = super::listen_on_free_port("127.0.0.1").unwrap();
        assert!(listener.local_addr().unwrap().port() < 32_768);
    }
}
