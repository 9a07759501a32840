//! Lets checks that begin together share one session.
//!
//! `doctor` runs dozens of them at once. Each new session is a write of the whole ensemble, and a server limits the
//! connections of one address. A session that is open already is never shared, because its server may have died since.

use std::{
    sync::{Arc, Mutex, Weak},
    time::Duration,
};

use tokio::{sync::OnceCell, time::Instant};
use zookeeper_client::Client;

use super::{EnsembleAccess, EnsembleError, connect};

/// How much of its time a check may lose to the earlier deadline of another one.
const LOST_TIME_MAX: Duration = Duration::from_secs(1);

static OPENINGS: Mutex<Vec<Weak<Opening>>> = Mutex::new(Vec::new());

struct Opening {
    access: EnsembleAccess,
    deadline: Instant,
    result: OnceCell<Result<Client, EnsembleError>>,
}

/// Opens a session, or waits for the one that another check is opening.
pub async fn open_session(
    access: &EnsembleAccess,
    within: Duration,
) -> Result<Client, EnsembleError> {
    let opening = join_or_begin(access, Instant::now() + within);
    let open = || {
        let time_left = opening.deadline.saturating_duration_since(Instant::now());
        connect::open_session(access, time_left)
    };
    opening.result.get_or_init(open).await.clone()
}

fn join_or_begin(access: &EnsembleAccess, deadline: Instant) -> Arc<Opening> {
    let mut openings = hosts::lock(&OPENINGS);
    openings.retain(|opening| opening.strong_count() > 0);
    let fitting = openings.iter().filter_map(Weak::upgrade).find(|other| {
        other.access == *access
            && !other.result.initialized()
            && (other.deadline..other.deadline + LOST_TIME_MAX).contains(&deadline)
    });
    fitting.unwrap_or_else(|| {
        let opening = Arc::new(Opening {
            access: access.clone(),
            deadline,
            result: OnceCell::new(),
        });
        openings.push(Arc::downgrade(&opening));
        opening
    })
}

#[cfg(test)]
mod tests {
    use futures_util::future::join_all;

    use super::*;

    /// Counts the connections that some checks make at once to a server that never answers.
    async fn connections_of(checks: usize) -> usize {
        let server = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let access = EnsembleAccess::anonymous(&server.local_addr().unwrap().to_string()).unwrap();
        let opening = (0..checks).map(|_| open_session(&access, Duration::from_secs(1)));
        assert!(join_all(opening).await.iter().all(Result::is_err));
        server.set_nonblocking(true).unwrap();
        server.incoming().take_while(Result::is_ok).count()
    }

    #[tokio::test]
    async fn checks_that_begin_together_open_one_session() {
        // One for the session, and one that asks the server for its reason.
        let connections = connections_of(30).await;
        assert!((1..=2).contains(&connections), "{connections}");
    }
}
