//! The state of the Mesos master: the tasks that really run, with or without a scheduler.
//!
//! The types and the parser of `/state` are here; `aurora_kinds::client` fetches it. They support Mesos 0.18 to 1.11. A
//! field that a release does not have is `None`.

pub mod state;
