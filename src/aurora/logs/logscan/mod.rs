//! Recognises log lines of schedulers and Mesos, counts them, and follows the leadership.
//!
//! This package has pure functions over lines that a caller reads. It removes everything that glog, logback, journald,
//! syslog, a log store, an editor or a terminal added, compares the messages with one table (`assets/log-patterns.tsv`,
//! which users can extend), and completes times without a year from the caller's clock. It accepts any text: unknown
//! lines are counted and skipped, and every list has a limit. Files, following and the clock are the caller's.

mod clock_differences;
mod cluster;
mod csv_table;
mod error_report;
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
mod rotation;
mod rules;
mod scanner;
mod start_output;
mod summary;
mod tally;
mod thread_pools;
mod time;
mod timestamp;
mod truncated_lines;
mod unpack;

pub use clock_differences::align_clocks;
pub use cluster::{INCONCLUSIVE, diagnose_cluster};
pub use evidence::{
    HostLogSummary, count_recent_elections, judge_leadership, mark_stopped_leaders,
    unusual_messages,
};
pub use java_date::{JavaDate, SNAPSHOT_APPLIED};
pub use line::{JOURNAL_ARGS, parse, unwrap_line};
pub use open_errors::is_open_error;
pub use patterns::{LineHealth, PatternTable};
pub use rotation::{
    RotationAge, SVLOGD_CURRENT, glog_info_name, may_be_log, parse_rotated_name,
    strip_compression_suffix,
};
pub use scanner::{MatchedLine, Scanner};
pub use start_output::{StartOutput, StartStage};
pub use summary::{
    Diagnosis, KnownVoters, LeaderEnd, LeaderTerm, LogScan, START_FAILED, SampleLine,
};
pub use time::LogClock;

pub use unpack::{ExternalUnpacker, LogUnpacker};
