//! Rounds of the protocol by the rules of Mesos's `consensus.cpp`: a question to every member, decided by the first
//! quorum that answers. Slower replicas are ignored, even if they know more.

use std::{rc::Rc, time::Duration};

use serde::Serialize;

use super::{
    log_output::mesos_info,
    native_log::{LogError, NativeLog},
    replica::{ActionPayload, PerformedAction, PromiseRequest, Vote, VoteResponse, WriteRequest},
};

/// The number of bids for one position before this attempt fails.
const BIDS_MAX: usize = 20;
/// The pause before the next bid, so that one of several bidders wins. Mesos waits for a tenth of a second or longer.
const OUTBID_PAUSE: Duration = Duration::from_millis(20);

/// The outcome of a round.
pub(super) enum Ballot {
    /// A quorum accepted.
    Accepted(Vec<VoteResponse>),
    /// A replica has promised a higher proposal. This is the highest one that was reported.
    Outbid(u64),
    /// A quorum does not vote.
    Ignored(usize),
    /// No quorum answered.
    Unanswered,
}

impl NativeLog {
    /// Sends a request to all replicas, and counts votes until the result is decided.
    async fn ballot(self: &Rc<Self>, endpoint: &'static str, request: &impl Serialize) -> Ballot {
        let mut responses = self.broadcast::<VoteResponse>(endpoint, request).await;
        let (mut votes, mut ignored, mut higher) = (Vec::new(), 0, None);
        while let Some(response) = responses.recv().await {
            if response.vote == Vote::Ignored {
                ignored += 1;
                if ignored >= self.quorum {
                    return Ballot::Ignored(ignored);
                }
                continue;
            }
            if response.vote == Vote::Reject {
                higher = higher.max(Some(response.proposal));
            }
            // One replica that has learned the decision is enough.
            let decided = higher.is_none()
                && response
                    .action
                    .as_ref()
                    .is_some_and(|action| action.learned);
            votes.push(response);
            if decided || votes.len() >= self.quorum {
                return higher.map_or(Ballot::Accepted(votes), Ballot::Outbid);
            }
        }
        Ballot::Unanswered
    }

    /// Asks for a promise; without a position, for the whole log.
    pub(super) async fn promise(self: &Rc<Self>, proposal: u64, position: Option<u64>) -> Ballot {
        self.ballot("promise", &PromiseRequest { proposal, position })
            .await
    }

    /// Decides one position on every replica: with the decided value, or else the value that a majority may have
    /// accepted, or else nothing. Returns the proposal that decided it.
    pub(super) async fn fill(
        self: &Rc<Self>,
        mut proposal: u64,
        position: u64,
    ) -> Result<u64, LogError> {
        for _ in 0..BIDS_MAX {
            let latest = match self.promise(proposal, Some(position)).await {
                Ballot::Accepted(responses) => latest_action(responses),
                Ballot::Outbid(higher) => {
                    proposal = higher.max(proposal) + 1;
                    tokio::time::sleep(OUTBID_PAUSE).await;
                    continue;
                }
                Ballot::Ignored(_) | Ballot::Unanswered => {
                    return Err(LogError::NoQuorum("fill a position"));
                }
            };
            let (learned, payload) = latest.map_or((false, ActionPayload::Nop), |action| {
                (action.learned, action.carried)
            });
            if !learned
                && !matches!(
                    self.write(proposal, position, &payload).await,
                    Ballot::Accepted(_)
                )
            {
                // Another proposal is higher, or has decided the position. The next promise request shows which.
                proposal += 1;
                continue;
            }
            self.learn(proposal, position, payload).await;
            return Ok(proposal);
        }
        Err(LogError::PromiseLost)
    }

    /// Asks for a write.
    pub(super) async fn write(
        self: &Rc<Self>,
        proposal: u64,
        position: u64,
        payload: &ActionPayload,
    ) -> Ballot {
        let kind = match payload {
            ActionPayload::Nop | ActionPayload::Tombstone => "NOP",
            ActionPayload::Append(_) => "APPEND",
            ActionPayload::Truncate(_) => "TRUNCATE",
        };
        mesos_info(
            "coordinator.cpp:348",
            &format!("Coordinator attempting to write {kind} action at position {position}"),
        );
        self.ballot(
            "write",
            &WriteRequest {
                proposal,
                position,
                carried: payload.clone(),
            },
        )
        .await
    }

    /// Sends the decision to all replicas, and waits until all running ones have it.
    pub(super) async fn learn(
        self: &Rc<Self>,
        proposal: u64,
        position: u64,
        payload: ActionPayload,
    ) {
        let action = PerformedAction {
            position,
            promised: proposal,
            performed: proposal,
            learned: true,
            carried: payload,
        };
        let mut acknowledgements = self.broadcast::<()>("learned", &action).await;
        while acknowledgements.recv().await.is_some() {}
    }
}

/// Returns the decided action, or else the one that was written last.
fn latest_action(responses: Vec<VoteResponse>) -> Option<PerformedAction> {
    responses
        .into_iter()
        .filter_map(|response| response.action)
        .max_by_key(|action| (action.learned, action.performed))
}
