//! Hosts that are silent, excluded, back, or newly described.

pub mod excluded_hosts;
pub mod failed_hosts;
pub mod inventory_change;
mod last_host;
pub(crate) mod other_hosts;
pub mod returned_hosts;
pub mod shared_hosts;
pub mod silent_hosts;
mod turns;
