//! One replica of the log: its promises, writes and learned values, by the rules of Mesos's `replica.cpp`.
//!
//! No network and no clock: requests in, answers out, everything persisted through the store before an answer is given.
//! A replica that is not VOTING ignores promises and writes but still learns. A learned value replaces an earlier one
//! without any comparison. An old replica can therefore replace a newer state, as in a real cluster.

use std::{collections::BTreeMap, path::Path};

use logs::replog::{Action, ActionKind, Status};
use serde::{Deserialize, Serialize};

use super::log_output::{mesos_error, mesos_info};
use crate::{
    error::{PracticeError, Result},
    replica_store::{ReplicaStore, StoreError},
};

/// The content of an action that one replica sends to another.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Carried {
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
pub struct Performed {
    pub position: u64,
    /// Under which proposal it was promised.
    pub promised: u64,
    /// Under which proposal it was written.
    pub performed: u64,
    /// Whether it is decided.
    pub learned: bool,
    pub carried: Carried,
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
    pub carried: Carried,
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
pub struct Answered {
    pub vote: Vote,
    /// The proposal that counts.
    pub proposal: u64,
    /// The last position of the replica.
    pub end: u64,
    /// The action at the requested position.
    pub action: Option<Performed>,
}

/// The answer to a recover request.
#[derive(Serialize, Deserialize)]
pub struct Recovered {
    /// The replica's status.
    pub status: Status,
    /// Its first position.
    pub begin: u64,
    /// Its last position.
    pub end: u64,
}

/// A replica on its store.
pub struct Replica {
    store: ReplicaStore,
    pub status: Status,
    /// The proposal that it promised for the whole log.
    pub promised: u64,
    /// Whether each stored position from `begin` on is learned.
    known: BTreeMap<u64, bool>,
    pub begin: u64,
    end: u64,
}

impl Replica {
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
            known,
            begin: restored.begin,
            end: restored.end,
        })
    }

    /// Returns whether the position still has to be learned. A truncated position does not.
    pub fn misses(&self, position: u64) -> bool {
        position >= self.begin && self.known.get(&position) != Some(&true)
    }

    /// Persists a status.
    pub fn set_status(&mut self, status: Status) -> Result<(), String> {
        self.metadata(status, self.promised)?;
        mesos_info(
            "replica.cpp:323",
            &format!("Persisted replica status to {status}"),
        );
        Ok(())
    }

    fn metadata(&mut self, status: Status, promised: u64) -> Result<(), String> {
        self.store.set_metadata(status, promised).map_err(writing)?;
        self.status = status;
        self.promised = promised;
        Ok(())
    }

    fn at(&self, position: u64) -> Option<(Action, Vec<u8>)> {
        self.store.read(position..=position).into_iter().next()
    }

    /// Answers a recover request.
    pub fn recover(&self, from: &str) -> Recovered {
        let status = self.status;
        let text = format!(
            "Replica in {status} status received a broadcasted recover request from {from}"
        );
        mesos_info("replica.cpp:673", &text);
        Recovered {
            status,
            begin: self.begin,
            end: self.end,
        }
    }

    /// Answers a promise request.
    pub fn promise(&mut self, from: &str, request: &PromiseRequest) -> Result<Answered, String> {
        if self.status != Status::Voting {
            return Ok(self.ignore("promise", from));
        }
        match request.position {
            None => self.promise_all(from, request.proposal),
            Some(position) => self.promise_one(from, request.proposal, position),
        }
    }

    fn answer(&self, vote: Vote, proposal: u64, action: Option<Performed>) -> Answered {
        Answered {
            vote,
            proposal,
            end: self.end,
            action,
        }
    }

    fn deny(&self, promised: u64) -> Answered {
        self.answer(Vote::Reject, promised, None)
    }

    fn ignore(&self, kind: &str, from: &str) -> Answered {
        let status = self.status;
        mesos_info(
            "replica.cpp:355",
            &format!("Replica ignoring {kind} request from {from} as it is in {status} status"),
        );
        self.answer(Vote::Ignored, 0, None)
    }

    fn promise_all(&mut self, from: &str, proposal: u64) -> Result<Answered, String> {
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
        self.metadata(Status::Voting, proposal)?;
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
    ) -> Result<Answered, String> {
        let text = format!(
            "Replica received explicit promise request from {from} for position {position} with proposal {proposal}"
        );
        mesos_info("replica.cpp:391", &text);
        if position < self.begin {
            let tombstone = Performed {
                position,
                promised: self.promised,
                performed: self.promised,
                learned: true,
                carried: Carried::Tombstone,
            };
            return Ok(self.answer(Vote::Accept, proposal, Some(tombstone)));
        }
        let Some((action, bytes)) = self.at(position) else {
            if proposal <= self.promised {
                return Ok(self.deny(self.promised));
            }
            let promise = Action {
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
        let performed = performed(&action, &bytes);
        self.persist(
            &Action {
                promised: proposal,
                ..action
            },
            &bytes,
        )?;
        Ok(self.answer(Vote::Accept, proposal, performed))
    }

    /// Answers a write request. There is no answer if the position is decided or truncated.
    pub fn write(&mut self, from: &str, request: WriteRequest) -> Result<Option<Answered>, String> {
        if self.status != Status::Voting {
            return Ok(Some(self.ignore("write", from)));
        }
        mesos_info(
            "replica.cpp:537",
            &format!(
                "Replica received write request for position {} from {from}",
                request.position
            ),
        );
        if !self.misses(request.position) {
            return Ok(None);
        }
        let promised = self
            .at(request.position)
            .map_or(self.promised, |(action, _)| action.promised);
        if request.proposal < promised {
            return Ok(Some(self.deny(promised)));
        }
        self.put(&Performed {
            position: request.position,
            promised,
            performed: request.proposal,
            learned: false,
            carried: request.carried,
        })?;
        Ok(Some(self.answer(Vote::Accept, request.proposal, None)))
    }

    /// Stores a decided action in every status of this replica, and replaces an earlier value.
    pub fn learn(&mut self, from: &str, action: &Performed) -> Result<(), String> {
        mesos_info(
            "replica.cpp:691",
            &format!(
                "Replica received learned notice for position {} from {from}",
                action.position
            ),
        );
        self.put(action)?;
        let begin = match action.carried {
            Carried::Truncate(to) => to,
            Carried::Tombstone => action.position.saturating_add(1),
            Carried::Nop | Carried::Append(_) => return Ok(()),
        };
        if begin > self.begin {
            self.begin = begin;
            self.known = self.known.split_off(&begin);
        }
        Ok(())
    }

    fn put(&mut self, action: &Performed) -> Result<(), String> {
        let mut bytes = Vec::new();
        let kind = match &action.carried {
            Carried::Nop => ActionKind::Nop { tombstone: false },
            Carried::Tombstone => ActionKind::Nop { tombstone: true },
            Carried::Append(digits) => {
                bytes = unhex(digits).ok_or("an entry that is not hexadecimal")?;
                ActionKind::Append {
                    len: bytes.len() as u64,
                }
            }
            Carried::Truncate(to) => ActionKind::Truncate { to: *to },
        };
        let action = Action {
            position: action.position,
            promised: action.promised,
            performed: Some(action.performed),
            learned: action.learned.then_some(true),
            kind: Some(kind),
        };
        self.persist(&action, &bytes)
    }

    fn persist(&mut self, action: &Action, bytes: &[u8]) -> Result<(), String> {
        self.store.write_action(action, bytes).map_err(writing)?;
        self.end = self.end.max(action.position);
        if action.position >= self.begin {
            self.known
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

fn performed(action: &Action, bytes: &[u8]) -> Option<Performed> {
    let carried = match action.kind? {
        ActionKind::Nop { tombstone: false } => Carried::Nop,
        ActionKind::Nop { tombstone: true } => Carried::Tombstone,
        ActionKind::Append { .. } => Carried::Append(text::digest::hex(bytes)),
        ActionKind::Truncate { to } => Carried::Truncate(to),
    };
    Some(Performed {
        position: action.position,
        promised: action.promised,
        performed: action.performed?,
        learned: action.learned == Some(true),
        carried,
    })
}

fn writing(error: StoreError) -> String {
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
