//! How a session has ended: the health of the cluster, and the losses.

pub mod cluster_health;
pub mod ending;
pub mod losses;
pub mod uptime;
