//! Recognises log lines of schedulers and Mesos, counts them, and follows the leadership.
//!
//! This package has pure functions over lines that a caller reads. It removes everything that glog, logback, journald,
//! syslog, a log store, an editor or a terminal added, compares the messages with one table (`assets/log-patterns.tsv`,
//! which users can extend), and completes times without a year from the caller's clock. It accepts any text: unknown
//! lines are counted and skipped, and every list has a limit. Files, following and the clock are the caller's.

mod clock_differences;
mod cluster;
mod csv_table;
mod dated_directories;
mod evidence;
mod file_format;
mod java_date;
mod json_document;
mod leadership;
mod lifecycle;
mod line;
mod log_store;
mod loopback;
mod matching;
mod open_errors;
mod patterns;
mod reformatted;
mod rotation;
mod rules;
mod scanner;
mod summary;
mod tally;
mod thread_pools;
mod time;
mod timestamp;
mod truncated_lines;
mod unpack;

pub use clock_differences::on_one_clock;
pub use cluster::{NOT_TOLD, across};
pub use dated_directories::{Days, without_days};
pub use evidence::{HostLogSummary, ended_by, leadership, messages, recent_elections};
pub use java_date::{JavaDate, SNAPSHOT_APPLIED};
pub use line::{JOURNAL_ARGS, parse, timed};
pub use open_errors::is_obstacle;
pub use patterns::{Health, Table};
pub use rotation::{Age, CURRENT, is_log, packed, rotated, whole_log};
pub use scanner::{KnownLine, Scanner};
pub use summary::{Diagnosis, Election, End, Sample, Scan};
pub use time::Clock;

pub use unpack::{Program, Unpack};
