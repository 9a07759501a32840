//! The practice cluster: real processes on loopback ports.
//!
//! Each cluster writes only below its own directory. The processes are this same program under hidden subcommands: a
//! supervisor (the cluster's init), a Mesos master, schedulers, and, where Debian's package is installed, a real
//! `ZooKeeper`. A cluster survives the program that started it. Its processes end with their supervisor.
//!
//! A recovery uses nothing of this package. The wizard knows a practice cluster only through its inventory, like a real
//! one.

mod aurora_admin;
mod cluster;
mod control;
pub mod damage;
mod error;
mod files;
mod free_port;
mod history;
mod layout;
mod master;
mod mesos_log;
mod options;
mod plan;
mod release;
pub mod replica_store;
mod scheduler;
mod supervisor;
mod web;
mod writer;
mod zookeeper;

pub use aurora_admin::run as run_aurora_admin;
pub use cluster::{Cluster, PracticeStatus};
pub use control::{ControlReply, ControlVerb, PracticeService};
pub use error::PracticeError;
pub use files::{check_dir, host_vars};
pub use free_port::listen_on_free_port;
pub use layout::{Layout, SchedulerHome, default_dir};
pub use master::run as run_master;
pub use mesos_log::{MesosLogOutput, run as run_mesos_log};
pub use options::{Lesson, Machines, Options, SCHEDULERS_MAX, SPEED_DEFAULT, Scenario};
pub use plan::{ClusterPlan, LOOPBACK, OUTSIDE, PlannedScheduler};
pub use release::Release;
pub use scheduler::run as run_scheduler;
pub use supervisor::{exec_bound, run as run_supervisor};
pub use zookeeper::installed as zookeeper_installed;
