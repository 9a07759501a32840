//! Reads logs without changing them: the replicated log, and the log files of schedulers and Mesos.

pub mod logscan;
pub mod replog;
