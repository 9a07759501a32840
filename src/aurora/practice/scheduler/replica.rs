//! One replica of the log: its promises, writes and learned values, by the rules of Mesos's `replica.cpp`.
//!
//! No network and no clock: requests in, answers out, everything persisted through the store before an answer is given.
//! A replica that is not VOTING ignores promises and writes but still learns. A learned value replaces an earlier one
//! without any comparison. An old replica can therefore replace a newer state, as in a real cluster.

use std::{collections::BTreeMap, path::Path};

use logs::replog::{ActionKind, LogAction, VotingStatus};
use serde::{Deserialize, Serialize};

use super::log_output::{mesos_error, mesos_info};
use crate::{
    error::{PracticeError, Result},
    replica_store::{ReplicaStore, StoreError},
};

/// The content of an action that one replica sends to another.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ActionPayload {
    /// Nothing.
    Nop,
    /// An empty entry. Everything before it is dropped.
    Tombstone,
    /// An entry of the scheduler, as hexadecimal digits.
    Append(String),
    /// Positions below this one are dropped.
    Truncate(u64),
}

/// A performed action, as it travels between replicas.
#[derive(Serialize, Deserialize)]
pub struct PerformedAction {
    pub position: u64,
    /// Under which proposal it was promised.
    pub promised: u64,
    /// Under which proposal it was written.
    pub performed: u64,
    /// Whether it is decided.
    pub learned: bool,
    pub carried: ActionPayload,
}

/// Asks for a promise; without a position, for the whole log.
#[derive(Serialize, Deserialize)]
pub struct PromiseRequest {
    pub proposal: u64,
    pub position: Option<u64>,
}

/// Asks for a write.
#[derive(Serialize, Deserialize)]
pub struct WriteRequest {
    pub proposal: u64,
    pub position: u64,
    pub carried: ActionPayload,
}

/// How a replica answers.
#[derive(PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum Vote {
    /// Yes.
    Accept,
    /// There is a higher promise.
    Reject,
    /// The replica does not vote.
    Ignored,
}

/// The answer to a promise or a write.
#[derive(Serialize, Deserialize)]
pub struct VoteResponse {
    pub vote: Vote,
    /// The proposal that counts.
    pub proposal: u64,
    /// The last position of the replica.
    pub end: u64,
    /// The action at the requested position.
    pub action: Option<PerformedAction>,
}

/// The answer to a recover request.
#[derive(Serialize, Deserialize)]
pub struct RecoverResponse {
    /// The replica's status.
    pub status: VotingStatus,
    /// Its first position.
    pub begin: u64,
    /// Its last position.
    pub end: u64,
}

/// A replica on its store.
pub struct PaxosReplica {
    store: ReplicaStore,
    pub status: VotingStatus,
    /// The proposal that it promised for the whole log.
    pub promised: u64,
    /// Whether each stored position from `begin` on is learned.
    is_learned: BTreeMap<u64, bool>,
    pub begin: u64,
    end: u64,
}

impl PaxosReplica {
    /// Opens the replica, and logs the same lines as a real one.
    pub fn open(path: &Path) -> Result<Self> {
        let (store, restored) =
            ReplicaStore::open(path).map_err(|error| PracticeError::log("opening", path, error))?;
        let mut known = BTreeMap::new();
        for (action, _) in store.read(restored.begin..=restored.end) {
            known.insert(action.position, action.learned == Some(true));
        }
        mesos_info(
            "replica.cpp:779",
            &format!(
                "Replica recovered with log positions {} -> {} with {} holes and {} unlearned",
                restored.begin, restored.end, restored.holes, restored.unlearned
            ),
        );
        Ok(Self {
            store,
            status: restored.status,
            promised: restored.promised,
            is_learned: known,
            begin: restored.begin,
            end: restored.end,
        })
    }

    /// Returns whether the position still has to be learned. A truncated position does not.
    pub fn is_missing(&self, position: u64) -> bool {
        position >= self.begin && self.is_learned.get(&position) != Some(&true)
    }

    /// Persists a status.
    pub fn set_status(&mut self, status: VotingStatus) -> Result<(), String> {
        self.set_metadata(status, self.promised)?;
        mesos_info(
            "replica.cpp:323",
            &format!("Persisted replica status to {status}"),
        );
        Ok(())
    }

    fn set_metadata(&mut self, status: VotingStatus, promised: u64) -> Result<(), String> {
        self.store
            .set_metadata(status, promised)
            .map_err(log_write_error)?;
        self.status = status;
        self.promised = promised;
        Ok(())
    }

    fn action_at(&self, position: u64) -> Option<(LogAction, Vec<u8>)> {
        self.store.read(position..=position).into_iter().next()
    }

    /// Answers a recover request.
    pub fn recover(&self, from: &str) -> RecoverResponse {
        let status = self.status;
        let text = format!(
            "Replica in {status} status received a broadcasted recover request from {from}"
        );
        mesos_info("replica.cpp:673", &text);
        RecoverResponse {
            status,
            begin: self.begin,
            end: self.end,
        }
    }

    /// Answers a promise request.
    pub fn promise(
        &mut self,
        from: &str,
        request: &PromiseRequest,
    ) -> Result<VoteResponse, String> {
        if self.status != VotingStatus::Voting {
            return Ok(self.ignore("promise", from));
        }
        match request.position {
            None => self.promise_all(from, request.proposal),
            Some(position) => self.promise_one(from, request.proposal, position),
        }
    }

    fn answer(&self, vote: Vote, proposal: u64, action: Option<PerformedAction>) -> VoteResponse {
        VoteResponse {
            vote,
            proposal,
            end: self.end,
            action,
        }
    }

    fn deny(&self, promised: u64) -> VoteResponse {
        self.answer(Vote::Reject, promised, None)
    }

    fn ignore(&self, kind: &str, from: &str) -> VoteResponse {
        let status = self.status;
        mesos_info(
            "replica.cpp:355",
            &format!("Replica ignoring {kind} request from {from} as it is in {status} status"),
        );
        self.answer(Vote::Ignored, 0, None)
    }

    fn promise_all(&mut self, from: &str, proposal: u64) -> Result<VoteResponse, String> {
        let text = format!(
            "Replica received implicit promise request from {from} with proposal {proposal}"
        );
        mesos_info("replica.cpp:493", &text);
        if proposal <= self.promised {
            mesos_info(
                "replica.cpp:511",
                &format!("Replica denying promise request with proposal {proposal}"),
            );
            return Ok(self.deny(self.promised));
        }
        self.set_metadata(VotingStatus::Voting, proposal)?;
        mesos_info(
            "replica.cpp:345",
            &format!("Persisted promised to {proposal}"),
        );
        Ok(self.answer(Vote::Accept, proposal, None))
    }

    fn promise_one(
        &mut self,
        from: &str,
        proposal: u64,
        position: u64,
    ) -> Result<VoteResponse, String> {
        let text = format!(
            "Replica received explicit promise request from {from} for position {position} with proposal {proposal}"
        );
        mesos_info("replica.cpp:391", &text);
        if position < self.begin {
            let tombstone = PerformedAction {
                position,
                promised: self.promised,
                performed: self.promised,
                learned: true,
                carried: ActionPayload::Tombstone,
            };
            return Ok(self.answer(Vote::Accept, proposal, Some(tombstone)));
        }
        let Some((action, bytes)) = self.action_at(position) else {
            if proposal <= self.promised {
                return Ok(self.deny(self.promised));
            }
            let promise = LogAction {
                position,
                promised: proposal,
                performed: None,
                learned: None,
                kind: None,
            };
            self.persist(&promise, &[])?;
            return Ok(self.answer(Vote::Accept, proposal, None));
        };
        if proposal <= action.promised {
            return Ok(self.deny(action.promised));
        }
        let performed = to_performed(&action, &bytes);
        self.persist(
            &LogAction {
                promised: proposal,
                ..action
            },
            &bytes,
        )?;
        Ok(self.answer(Vote::Accept, proposal, performed))
    }

    /// Answers a write request. There is no answer if the position is decided or truncated.
    pub fn write(
        &mut self,
        from: &str,
        request: WriteRequest,
    ) -> Result<Option<VoteResponse>, String> {
        if self.status != VotingStatus::Voting {
            return Ok(Some(self.ignore("write", from)));
        }
        mesos_info(
            "replica.cpp:537",
            &format!(
                "Replica received write request for position {} from {from}",
                request.position
            ),
        );
        if !self.is_missing(request.position) {
            return Ok(None);
        }
        let promised = self
            .action_at(request.position)
            .map_or(self.promised, |(action, _)| action.promised);
        if request.proposal < promised {
            return Ok(Some(self.deny(promised)));
        }
        self.store_action(&PerformedAction {
            position: request.position,
            promised,
            performed: request.proposal,
            learned: false,
            carried: request.carried,
        })?;
        Ok(Some(self.answer(Vote::Accept, request.proposal, None)))
    }

    /// Stores a decided action in every status of this replica, and replaces an earlier value.
    pub fn learn(&mut self, from: &str, action: &PerformedAction) -> Result<(), String> {
        mesos_info(
            "replica.cpp:691",
            &format!(
                "Replica received learned notice for position {} from {from}",
                action.position
            ),
        );
        self.store_action(action)?;
        let begin = match action.carried {
            ActionPayload::Truncate(to) => to,
            ActionPayload::Tombstone => action.position.saturating_add(1),
            ActionPayload::Nop | ActionPayload::Append(_) => return Ok(()),
        };
        if begin > self.begin {
            self.begin = begin;
            self.is_learned = self.is_learned.split_off(&begin);
        }
        Ok(())
    }

    fn store_action(&mut self, action: &PerformedAction) -> Result<(), String> {
        let mut bytes = Vec::new();
        let kind = match &action.carried {
            ActionPayload::Nop => ActionKind::Nop { tombstone: false },
            ActionPayload::Tombstone => ActionKind::Nop { tombstone: true },
            ActionPayload::Append(digits) => {
                bytes = unhex(digits).ok_or("an entry that is not hexadecimal")?;
                ActionKind::Append {
                    len: bytes.len() as u64,
                }
            }
            ActionPayload::Truncate(to) => ActionKind::Truncate { to: *to },
        };
        let action = LogAction {
            position: action.position,
            promised: action.promised,
            performed: Some(action.performed),
            learned: action.learned.then_some(true),
            kind: Some(kind),
        };
        self.persist(&action, &bytes)
    }

    fn persist(&mut self, action: &LogAction, bytes: &[u8]) -> Result<(), String> {
        self.store
            .write_action(action, bytes)
            .map_err(log_write_error)?;
        self.end = self.end.max(action.position);
        if action.position >= self.begin {
            self.is_learned
                .insert(action.position, action.learned == Some(true));
        }
        let kind = match action.kind {
            Some(ActionKind::Append { .. }) => "APPEND",
            Some(ActionKind::Truncate { .. }) => "TRUNCATE",
            Some(ActionKind::Nop { .. }) => "NOP",
            None => return Ok(()),
        };
        let position = action.position;
        mesos_info(
            "replica.cpp:712",
            &format!("Persisted action {kind} at position {position}"),
        );
        Ok(())
    }

    /// Returns the scheduler's entries from the first position on, in order.
    pub fn entries(&self) -> Vec<Vec<u8>> {
        let actions = self.store.read(self.begin..=self.end).into_iter();
        let appended =
            actions.filter(|(action, _)| matches!(action.kind, Some(ActionKind::Append { .. })));
        appended.map(|(_, bytes)| bytes).collect()
    }
}

fn to_performed(action: &LogAction, bytes: &[u8]) -> Option<PerformedAction> {
    let carried = match action.kind? {
        ActionKind::Nop { tombstone: false } => ActionPayload::Nop,
        ActionKind::Nop { tombstone: true } => ActionPayload::Tombstone,
        ActionKind::Append { .. } => ActionPayload::Append(text::digest::hex(bytes)),
        ActionKind::Truncate { to } => ActionPayload::Truncate(to),
    };
    Some(PerformedAction {
        position: action.position,
        promised: action.promised,
        performed: action.performed?,
        learned: action.learned == Some(true),
        carried,
    })
}

fn log_write_error(error: StoreError) -> String {
    mesos_error("replica.cpp:318", &format!("Error writing to log: {error}"));
    error.to_string()
}

/// Decodes hexadecimal digits.
fn unhex(digits: &str) -> Option<Vec<u8>> {
    digits
        .as_bytes()
        .chunks(2)
        .map(|pair| u8::from_str_radix(str::from_utf8(pair).ok()?, 16).ok())
        .collect()
}
