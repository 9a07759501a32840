//! Opens a ZooKeeper session: tries one server after the other, without waiting for a silent one.
//!
//! Names are resolved in the client's own threads. If no server accepts a session, each is asked for the reason
//! with the command `srvr`, which every ZooKeeper answers by default.

use std::{collections::VecDeque, time::Duration};

use futures_util::future::join_all;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    task::JoinSet,
    time::{Instant, timeout, timeout_at},
};
use zookeeper_client::{Client, Error as ZkError};

use super::{EnsembleAccess, EnsembleError};
use aurora::{
    ensemble::{Ensemble, HostPort},
    secret::Secret,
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

/// Opens a session with the first server that accepts one.
pub(super) async fn open_session(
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
    let why = match refused {
        Some(why) => why,
        None => diagnose_servers(&access.ensemble, diagnosis_time).await,
    };
    Err(EnsembleError::Failed(format!(
        "cannot open a session with ZooKeeper at {}: {why}",
        access.ensemble
    )))
}

async fn connect_to_server(
    ensemble: Ensemble,
    digest: Option<Secret>,
    within: Duration,
) -> Result<Client, ZkError> {
    let mut connector = Client::connector()
        .with_session_timeout(SESSION_TIMEOUT)
        .with_connection_timeout(within.min(SESSION_TIMEOUT / 2))
        .with_fail_eagerly();
    if let Some(digest) = &digest {
        connector = connector.with_auth("digest", digest.expose().as_bytes());
    }
    connector.connect(&ensemble.to_string()).await
}

/// Asks each server why it accepts no session.
async fn diagnose_servers(ensemble: &Ensemble, within: Duration) -> String {
    let questions = ensemble.servers.iter().map(|server| async move {
        let why = timeout(within, diagnose_server(server)).await;
        format!("{server} {}", why.as_deref().unwrap_or("does not answer"))
    });
    join_all(questions).await.join("; ")
}

async fn diagnose_server(server: &HostPort) -> String {
    let mut stream = match TcpStream::connect((server.host.as_str(), server.port)).await {
        Ok(stream) => stream,
        Err(error) => return format!("cannot be reached ({error})"),
    };
    let mut answer = Vec::new();
    if let Err(error) = stream.write_all(b"srvr").await {
        return format!("closes the connection ({error})");
    }
    let read = stream.take(ANSWER_BYTES_MAX).read_to_end(&mut answer).await;
    explain(&answer, read.err().map(|error| error.to_string()))
}

/// Explains a server's answer to `srvr`.
fn explain(answer: &[u8], error: Option<String>) -> String {
    let text = String::from_utf8_lossy(answer);
    if text.contains("not currently serving") {
        "has no quorum".to_owned()
    } else if text.contains("Zookeeper version") {
        let mode = text
            .lines()
            .find_map(|line| line.strip_prefix("Mode: "))
            .unwrap_or("unknown mode");
        let mode: String = mode.chars().take_while(char::is_ascii_alphabetic).collect();
        format!("works ({mode}), but opened no session")
    } else if text.contains("not in the whitelist") {
        "is a ZooKeeper that opened no session".to_owned()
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
    }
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
            let explanation = explain(answer.as_bytes(), None);
            assert!(
                explanation.starts_with(meaning) && !explanation.contains('\x1b'),
                "{answer:?}: {explanation:?}"
            );
        }
        assert!(super::explain(b"", Some("reset".to_owned())).contains("reset"));
    }
}
