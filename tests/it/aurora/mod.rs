//! Aurora's kinds, clients and commands.

pub mod admin;
pub mod backup_cli;
mod can_start;
pub mod client;
pub mod direct;
mod empty_log;
pub mod flags;
mod frameworks;
mod guesses;
mod holes;
pub mod hostile;
mod huge_files;
pub mod impact_cli;
pub mod kinds;
pub mod large_sites;
pub mod log_fits;
pub mod logs;
pub mod master_unknown;
pub mod mesos_client;
pub mod own_stops;
mod releases;
pub mod replay;
mod starts;
pub mod tls;
pub mod zk;
