//! Opens a ZooKeeper session: tries one server after the other, without waiting for a silent one.
//!
//! Names are resolved in the client's own threads. If no server accepts a session, each is asked for the reason
//! with the command `srvr`, which every ZooKeeper answers by default.

use std::{collections::VecDeque, time::Duration};

use futures_util::future::join_all;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    task::JoinSet,
    time::{Instant, timeout_at},
};
use zookeeper_client::{Client, Error as ZkError};

use super::{EnsembleAccess, EnsembleError};
use text::{
    secret::Secret,
    units::ensemble::{Ensemble, HostPort},
};

/// Session timeout.
const SESSION_TIMEOUT: Duration = Duration::from_secs(6);
/// If a server has not accepted a session within this time, the next one is tried in parallel.
const NEXT_SERVER_DELAY: Duration = Duration::from_millis(700);
/// Share of the time that is reserved for asking each server for the reason.
const DIAGNOSIS_TIME_SHARE: f32 = 0.25;
/// Longest time for that question.
const DIAGNOSIS_TIME_MAX: Duration = Duration::from_millis(800);
/// Maximum size of a server's answer.
const ANSWER_BYTES_MAX: u64 = 2 * 1024;
/// Maximum number of shown characters of an unknown answer.
const ANSWER_CHARS_SHOWN: usize = 40;
/// The first bytes with which a server refuses something that is not TLS.
const TLS_ALERT: &[u8] = &[0x15, 0x03];
/// The end of a message about TLS.
const NO_TLS: &str = "which Firstlight does not support for ZooKeeper (use its plain clientPort)";

/// Opens a session with the first server that accepts one.
pub async fn open_session(
    access: &EnsembleAccess,
    within: Duration,
) -> Result<Client, EnsembleError> {
    let diagnosis_time = within.mul_f32(DIAGNOSIS_TIME_SHARE).min(DIAGNOSIS_TIME_MAX);
    let deadline = Instant::now() + within.saturating_sub(diagnosis_time);
    let mut waiting: VecDeque<HostPort> = access.ensemble.servers.clone().into();
    let first = fastrand::usize(..waiting.len().max(1));
    waiting.rotate_left(first);
    let mut attempts = JoinSet::new();
    let mut refused = None;
    while Instant::now() < deadline {
        match waiting.pop_front() {
            Some(server) => {
                let ensemble = Ensemble {
                    servers: vec![server],
                    chroot: access.ensemble.chroot.clone(),
                };
                attempts.spawn(connect_to_server(ensemble, access.digest.clone(), within));
            }
            None if attempts.is_empty() => break,
            None => {}
        }
        let next = if waiting.is_empty() {
            deadline
        } else {
            deadline.min(Instant::now() + NEXT_SERVER_DELAY)
        };
        match timeout_at(next, attempts.join_next()).await {
            Ok(Some(Ok(Ok(client)))) => return Ok(client),
            Ok(Some(Ok(Err(error @ ZkError::AuthFailed)))) => refused = Some(error.to_string()),
            _ => {}
        }
    }
    drop(attempts);
    let (state, why) = match refused {
        Some(why) => (ServerState::Serves, why),
        None => diagnose_servers(&access.ensemble, diagnosis_time).await,
    };
    let message = format!(
        "cannot open a session with ZooKeeper at {}: {why}",
        access.ensemble
    );
    Err(match state {
        ServerState::NoQuorum => EnsembleError::NoQuorum(message),
        ServerState::Unknown | ServerState::Serves => EnsembleError::Failed(message),
    })
}

async fn connect_to_server(
    mut ensemble: Ensemble,
    digest: Option<Secret>,
    within: Duration,
) -> Result<Client, ZkError> {
    for server in &mut ensemble.servers {
        *server = hosts::network::tcp_address_for(server)
            .await
            .map_err(|_| ZkError::NoHosts)?;
    }
    let mut connector = Client::connector()
        .with_session_timeout(SESSION_TIMEOUT)
        .with_connection_timeout(within.min(SESSION_TIMEOUT / 2))
        .with_fail_eagerly();
    if let Some(digest) = &digest {
        connector = connector.with_auth("digest", digest.expose().as_bytes());
    }
    connector.connect(&ensemble.to_string()).await
}

/// What a server says about itself. The greatest value of all servers counts for the ensemble: if one serves, the others
/// are only cut off.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum ServerState {
    Unknown,
    NoQuorum,
    Serves,
}

/// Asks each server why it accepts no session.
async fn diagnose_servers(ensemble: &Ensemble, within: Duration) -> (ServerState, String) {
    let deadline = Instant::now() + within;
    let questions = ensemble.servers.iter().map(|server| async move {
        let (state, why) = diagnose_server(server, deadline).await;
        (state, format!("{server} {why}"))
    });
    let (states, reasons): (Vec<_>, Vec<_>) = join_all(questions).await.into_iter().unzip();
    let state = states.into_iter().max().unwrap_or(ServerState::Unknown);
    (state, reasons.join("; "))
}

async fn diagnose_server(server: &HostPort, deadline: Instant) -> (ServerState, String) {
    let unknown = |why: String| (ServerState::Unknown, why);
    let mut stream = match timeout_at(deadline, hosts::network::connect(server)).await {
        Ok(Ok(connection)) => connection.into_stream(),
        Ok(Err(error)) => return unknown(format!("cannot be reached ({error})")),
        Err(_) => return unknown("does not answer".to_owned()),
    };
    if let Err(error) = stream.write_all(b"srvr").await {
        return unknown(format!("closes the connection ({error})"));
    }
    let (mut answer, mut stream) = (Vec::new(), stream.take(ANSWER_BYTES_MAX));
    match timeout_at(deadline, stream.read_to_end(&mut answer)).await {
        // A server with TLS waits for more than these four bytes.
        Err(_) if answer.is_empty() => unknown(format!(
            "does not answer, but accepts connections: it hangs, or it expects TLS, {NO_TLS}"
        )),
        Ok(Err(error)) => explain(&answer, Some(error.to_string())),
        _ => explain(&answer, None),
    }
}

/// Explains a server's answer to `srvr`.
fn explain(answer: &[u8], error: Option<String>) -> (ServerState, String) {
    let text = String::from_utf8_lossy(answer);
    if text.contains("not currently serving") {
        return (ServerState::NoQuorum, "has no quorum".to_owned());
    }
    if text.contains("Zookeeper version") {
        let mode = text
            .lines()
            .find_map(|line| line.strip_prefix("Mode: "))
            .unwrap_or("unknown mode");
        if mode.starts_with("read-only") {
            let why = "has no quorum, and is read-only";
            return (ServerState::NoQuorum, why.to_owned());
        }
        let mode: String = mode.chars().take_while(char::is_ascii_alphabetic).collect();
        let why = format!("works ({mode}), but opened no session");
        return (ServerState::Serves, why);
    }
    let why = if text.contains("not in the whitelist") {
        "is a ZooKeeper that opened no session".to_owned()
    } else if answer.starts_with(TLS_ALERT) {
        format!("expects TLS, {NO_TLS}")
    } else if answer.is_empty() {
        match error {
            Some(error) => format!("closes the connection ({error})"),
            None => {
                "closes the connection at once: it has no quorum, or is not a ZooKeeper".to_owned()
            }
        }
    } else {
        // Quoted, so that no control characters reach the terminal.
        let first: String = text.chars().take(ANSWER_CHARS_SHOWN).collect();
        format!("is not a ZooKeeper: it answers {first:?}")
    };
    (ServerState::Unknown, why)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn srvr_answer_explains_a_refused_session() {
        for (answer, meaning) in [
            (
                "This ZooKeeper instance is not currently serving requests\n",
                "has no quorum",
            ),
            (
                "Zookeeper version: 3.8\nMode: follower\x1b[2J\n",
                "works (follower), but",
            ),
            (
                "srvr is not executed because it is not in the whitelist.\n",
                "is a ZooKeeper",
            ),
            ("", "closes the connection at once"),
            (
                "HTTP/1.1 400 Bad Request\r\n\x1b]52;c;x\x07\r\n",
                "is not a ZooKeeper: it answers \"HTTP/1.1 400",
            ),
        ] {
            let (_, explanation) = explain(answer.as_bytes(), None);
            assert!(
                explanation.starts_with(meaning) && !explanation.contains('\x1b'),
                "{answer:?}: {explanation:?}"
            );
        }
        assert!(
            super::explain(b"", Some("reset".to_owned()))
                .1
                .contains("reset")
        );
    }
}
