//! Tests of all implementations of a host.

pub mod attributes;
mod awkward;
mod claims;
pub mod contract;
mod guarded;
mod hidden;
pub mod line;
mod mounted;
pub mod ssh;
mod unprivileged;
