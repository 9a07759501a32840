//! Finds ports for the services of a practice cluster.
//!
//! The port of a stopped service looks free. So all clusters of one user take their ports in turn.

use std::{
    env,
    fs::File,
    io,
    net::TcpListener,
    ops::Range,
    os::unix::fs::{FileExt as _, MetadataExt as _},
    path::Path,
};

use rustix::fs::{Mode, OFlags};

/// Linux hands out the ports from 32768 on to any program. It would give away that of a stopped service, too.
const PORTS: Range<u16> = 10_000..32_768;
const TRIES: usize = 100;

/// Listens on a free port below the system's ephemeral range, if there is one.
pub fn listen_on_free_port(address: &str) -> io::Result<TcpListener> {
    let counter = env::temp_dir().join(format!(".firstlight-practice-port-{}", user_id()));
    for _ in 0..TRIES {
        let port = next_port(&counter).unwrap_or_else(|_| fastrand::u16(PORTS));
        match TcpListener::bind((address, port)) {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => {}
            other => return other,
        }
    }
    TcpListener::bind((address, 0))
}

fn user_id() -> u32 {
    rustix::process::geteuid().as_raw()
}

/// Advances the port in the file `counter`, and returns it.
fn next_port(counter: &Path) -> io::Result<u16> {
    let flags = OFlags::RDWR | OFlags::CREATE | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    let file = File::from(rustix::fs::open(counter, flags, Mode::RUSR | Mode::WUSR)?);
    // Anyone can create a file of this name.
    let metadata = file.metadata()?;
    if metadata.uid() != user_id() || metadata.nlink() != 1 {
        return Err(io::ErrorKind::PermissionDenied.into());
    }
    file.lock()?;
    let mut last = [0; 2];
    let port = match file.read_exact_at(&mut last, 0) {
        Ok(()) => u16::from_be_bytes(last)
            .checked_add(1)
            .filter(|port| PORTS.contains(port))
            .unwrap_or(PORTS.start),
        Err(_) => fastrand::u16(PORTS),
    };
    file.write_all_at(&port.to_be_bytes(), 0)?;
    Ok(port)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    #[test]
    fn ports_are_below_those_of_the_system_and_a_closed_one_is_not_given_out_again() {
        let port = |_| {
            super::listen_on_free_port("127.0.0.1")
                .unwrap()
                .local_addr()
                .unwrap()
                .port()
        };
        let ports: BTreeSet<u16> = (0..1000).map(port).collect();
        assert_eq!(ports.len(), 1000);
        assert!(ports.last() < Some(&32_768));
    }
}
