//! The replicated log of a scheduler: its own replica, the others of the group, and the coordinator if it leads.
//!
//! The rules are those of Mesos (`recover.cpp`, `coordinator.cpp`). The replicas use plain HTTP with JSON, because
//! only the practice cluster reads it. Automatic initialization is off, as in Aurora: a group of EMPTY replicas waits
//! until someone initializes it. A voting replica does not have to be up to date: the elected leader trusts the
//! highest position of the first quorum.

use std::{
    cell::{Cell, RefCell},
    path::Path,
    rc::Rc,
    time::Duration,
};

use hyper::StatusCode;
use logs::replog::VotingStatus;
use serde::{Serialize, de::DeserializeOwned};
use tokio::{net::TcpListener, sync::mpsc, task::spawn_local};

use super::{
    ballot::Ballot,
    log_output::{mesos_error, mesos_info, mesos_warn},
    members::Members,
    replica::{ActionPayload, PaxosReplica, RecoverResponse},
};
use crate::{
    error::{IoContext as _, Result},
    plan::PlannedScheduler,
    web::{self, AbortOnDrop, HttpRequest, HttpResponse},
};
use hosts::http::HttpSettings;

/// The time limit for an answer. A replica on this machine answers in milliseconds, and a dead one refuses
/// immediately.
const PEER_TIMEOUT: Duration = Duration::from_secs(3);
/// The pause between rounds of recovery. Mesos waits for half a second to one second. A shorter pause would only fill
/// the log.
const RECOVER_PAUSE: Duration = Duration::from_millis(750);

/// The reason why an append or an election failed.
#[derive(Debug, thiserror::Error)]
pub enum LogError {
    /// No majority answered.
    #[error("Timed out while trying to {0}")]
    NoQuorum(&'static str),
    /// Another replica has a higher promise.
    #[error("Exclusive write promise lost")]
    PromiseLost,
    /// The local replica failed.
    #[error("{0}")]
    Local(String),
}

/// The log of one scheduler.
pub struct NativeLog {
    replica: RefCell<PaxosReplica>,
    pub(super) members: Rc<Members>,
    client: reqwest::Client,
    pub(super) quorum: usize,
    address: String,
    proposal: Cell<u64>,
    /// A proposal that found no quorum. It is repeated, or the many tries of a fast cluster would outbid a replica that
    /// starts late.
    undecided: Cell<Option<u64>>,
    index: Cell<u64>,
}

impl NativeLog {
    /// Opens the local replica, and answers the requests of the others.
    pub async fn open(
        path: &Path,
        scheduler: &PlannedScheduler,
        quorum: usize,
        members: Rc<Members>,
    ) -> Result<(Rc<Self>, AbortOnDrop)> {
        let replica = PaxosReplica::open(path)?;
        let client = web::client(HttpSettings {
            total_timeout: Some(PEER_TIMEOUT),
            ..HttpSettings::default()
        })?;
        let log = Rc::new(Self {
            replica: RefCell::new(replica),
            members,
            client,
            quorum,
            address: scheduler.libprocess_address(),
            proposal: Cell::new(0),
            undecided: Cell::new(None),
            index: Cell::new(0),
        });
        let listener = TcpListener::bind(&log.address)
            .await
            .context("listening for", path)?;
        let served = Rc::clone(&log);
        let server = web::serve(
            listener,
            Rc::new(move |request| {
                let log = Rc::clone(&served);
                Box::pin(async move {
                    Some(log.handle(&request).unwrap_or_else(|why| {
                        web::plain(StatusCode::INTERNAL_SERVER_ERROR, "text/plain", why)
                    }))
                })
            }),
        );
        Ok((log, server))
    }

    /// Begins recovery, which ends when the replica votes. If it already votes, this ends immediately.
    pub fn start_recovery(self: &Rc<Self>) {
        mesos_info("recover.cpp:451", "Starting replica recovery");
        self.log_status();
        if self.status() != VotingStatus::Voting {
            let log = Rc::clone(self);
            spawn_local(async move { log.recover().await });
        }
    }

    pub fn status(&self) -> VotingStatus {
        self.replica.borrow().status
    }

    fn log_status(&self) {
        mesos_info(
            "recover.cpp:477",
            &format!("Replica is in {} status", self.status()),
        );
    }

    fn handle(&self, request: &HttpRequest) -> Result<HttpResponse, String> {
        let from = request.header("x-from").unwrap_or("?");
        let mut replica = self.replica.borrow_mut();
        Ok(match request.path.as_str() {
            "/log-replica(1)/recover" => web::json(&replica.recover(from)),
            "/log-replica(1)/promise" => web::json(&replica.promise(from, &request.json()?)?),
            "/log-replica(1)/write" => match replica.write(from, request.json()?)? {
                Some(answer) => web::json(&answer),
                None => web::empty(StatusCode::NO_CONTENT),
            },
            "/log-replica(1)/learned" => {
                replica.learn(from, &request.json()?)?;
                web::empty(StatusCode::OK)
            }
            _ => web::empty(StatusCode::NOT_FOUND),
        })
    }

    /// Asks one member. Returns `None` if it does not answer.
    async fn ask<A: DeserializeOwned>(
        &self,
        peer: &str,
        endpoint: &str,
        body: Vec<u8>,
    ) -> Option<A> {
        let response = self
            .client
            .post(format!("http://{peer}/log-replica(1)/{endpoint}"))
            .header(
                "x-from",
                format!("__req_res__({})@{}", self.proposal.get(), self.address),
            )
            .body(body)
            .send()
            .await;
        match response {
            Ok(response) if response.status().is_success() => web::decode(response).await,
            Ok(_) => None,
            Err(_) => {
                let text = format!(
                    "Failed to send to '{peer}', connect: Failed to connect to {peer}: Connection refused"
                );
                mesos_warn("process.cpp:1917", &text);
                None
            }
        }
    }

    /// Asks every member, this one included, and returns the answers as they come. The question reaches all of them,
    /// even if the caller stops waiting.
    pub(super) async fn broadcast<A: DeserializeOwned + 'static>(
        self: &Rc<Self>,
        endpoint: &'static str,
        message: &impl Serialize,
    ) -> mpsc::UnboundedReceiver<A> {
        let (sender, responses) = mpsc::unbounded_channel();
        let body = serde_json::to_vec(message).unwrap_or_default();
        for peer in self.members.list().await {
            let (log, sender, body) = (Rc::clone(self), sender.clone(), body.clone());
            spawn_local(async move {
                if let Some(response) = log.ask(&peer, endpoint, body).await {
                    // The caller may have stopped waiting.
                    let _ = sender.send(response);
                }
            });
        }
        responses
    }

    async fn recover(self: Rc<Self>) {
        let mut warned = false;
        loop {
            if self.members.list().await.len() >= self.quorum {
                match self.recover_round(&mut warned).await {
                    Ok(true) => return,
                    Ok(false) => {}
                    Err(why) => {
                        mesos_error("recover.cpp:560", &format!("Failed to recover: {why}"));
                    }
                }
            }
            tokio::time::sleep(RECOVER_PAUSE).await;
            self.log_status();
        }
    }

    /// Runs one round of the recover protocol. Returns true once the replica votes.
    async fn recover_round(self: &Rc<Self>, warned: &mut bool) -> Result<bool, LogError> {
        let mut responses = self.broadcast::<RecoverResponse>("recover", &()).await;
        let (mut voting, mut empty) = (Vec::new(), 0);
        while let Some(response) = responses.recv().await {
            mesos_info(
                "recover.cpp:197",
                &format!(
                    "Received a recover response from a replica in {} status",
                    response.status
                ),
            );
            match response.status {
                VotingStatus::Voting => voting.push(response),
                VotingStatus::Empty => empty += 1,
                VotingStatus::Starting | VotingStatus::Recovering => {}
            }
            if voting.len() >= self.quorum {
                let begin = voting
                    .iter()
                    .map(|response| response.begin)
                    .min()
                    .unwrap_or(0);
                let end = voting
                    .iter()
                    .map(|response| response.end)
                    .max()
                    .unwrap_or(0);
                self.catch_up(begin, end).await?;
                return Ok(true);
            }
        }
        if empty + 1 >= self.quorum * 2 && !*warned {
            *warned = true;
            mesos_warn("recover.cpp:388", NOT_INITIALIZED);
        }
        Ok(false)
    }

    async fn catch_up(self: &Rc<Self>, begin: u64, end: u64) -> Result<(), LogError> {
        self.set_status(VotingStatus::Recovering)?;
        mesos_info(
            "recover.cpp:568",
            &format!("Starting catch-up from position {begin} to {end}"),
        );
        self.learn_all(0, begin, end).await?;
        self.set_status(VotingStatus::Voting)?;
        mesos_info("recover.cpp:582", "Successfully joined the Paxos group");
        Ok(())
    }

    /// Decides every position that the local replica is missing, starting with this proposal.
    async fn learn_all(
        self: &Rc<Self>,
        mut proposal: u64,
        begin: u64,
        end: u64,
    ) -> Result<(), LogError> {
        for position in begin..=end {
            if self.replica.borrow().is_missing(position) {
                proposal = self.fill(proposal, position).await?;
            }
        }
        Ok(())
    }

    fn set_status(&self, status: VotingStatus) -> Result<(), LogError> {
        mesos_info(
            "recover.cpp:554",
            &format!("Updating replica status to {status}"),
        );
        self.replica
            .borrow_mut()
            .set_status(status)
            .map_err(LogError::Local)
    }

    /// Becomes the coordinator: wins a promise for the whole log, and decides every position that the local replica is
    /// missing. Returns the last position.
    pub async fn elect(self: &Rc<Self>) -> Result<u64, LogError> {
        if self.status() != VotingStatus::Voting {
            return Err(LogError::NoQuorum("get elected"));
        }
        // One more than the local replica promised. A higher number from the last attempt is not remembered.
        let next = self.replica.borrow().promised + 1;
        let proposal = self.undecided.take().unwrap_or(next);
        self.proposal.set(proposal);
        let ballot = self.promise(proposal, None).await;
        if matches!(ballot, Ballot::Ignored(_) | Ballot::Unanswered) {
            self.undecided.set(Some(proposal));
        }
        let index = match ballot {
            Ballot::Accepted(responses) => responses
                .iter()
                .map(|response| response.end)
                .max()
                .unwrap_or(0),
            Ballot::Outbid(_) => return Err(LogError::PromiseLost),
            Ballot::Ignored(ignored) => {
                mesos_info(
                    "consensus.cpp:358",
                    &format!(
                        "Aborting implicit promise request because {ignored} ignores received"
                    ),
                );
                return Err(LogError::NoQuorum("get elected"));
            }
            Ballot::Unanswered => return Err(LogError::NoQuorum("get elected")),
        };
        self.index.set(index);
        mesos_info(
            "coordinator.cpp:238",
            "Coordinator attempting to fill missing positions",
        );
        let begin = self.replica.borrow().begin;
        self.learn_all(proposal + 1, begin, index).await?;
        mesos_info(
            "log.cpp:607",
            &format!("Writer started with ending position {index}"),
        );
        Ok(index)
    }

    async fn append_action(self: &Rc<Self>, payload: ActionPayload) -> Result<u64, LogError> {
        let position = self.index.get() + 1;
        match self.write(self.proposal.get(), position, &payload).await {
            Ballot::Accepted(_) => {}
            Ballot::Outbid(_) => return Err(LogError::PromiseLost),
            Ballot::Ignored(_) | Ballot::Unanswered => return Err(LogError::NoQuorum("append")),
        }
        self.learn(self.proposal.get(), position, payload).await;
        self.index.set(position);
        Ok(position)
    }

    /// Appends one entry, and returns its position.
    pub async fn append(self: &Rc<Self>, bytes: &[u8]) -> Result<u64, LogError> {
        self.append_action(ActionPayload::Append(text::digest::hex(bytes)))
            .await
    }

    /// Removes everything below a position.
    pub async fn truncate(self: &Rc<Self>, to: u64) -> Result<(), LogError> {
        self.append_action(ActionPayload::Truncate(to))
            .await
            .map(|_| ())
    }

    /// Returns the appended entries that were not truncated, in order.
    pub fn read(&self) -> Vec<Vec<u8>> {
        self.replica.borrow().entries()
    }
}

/// The text that is printed if no replica of the group was ever initialized.
const NOT_INITIALIZED: &str = "
----------------------------------------------------------------------
Replicated log has not been initialized. Did you
forget to manually initialize the log (i.e.,
mesos-log initialize --path=<PATH>)? Note that all
replicas are not initialized and the above command
needs to be run on each host!
----------------------------------------------------------------------";
