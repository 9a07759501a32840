//! The scheduler's own log, in the formats of the real one: logback's and glog's lines interleaved
//! on standard error, which the supervisor appends to the log file.

use std::{io::Write as _, sync::OnceLock};

use crate::Release;

/// The release of this process.
pub static RELEASE: OnceLock<Release> = OnceLock::new();

pub fn log_info(thread: &str, logger: &str, text: &str) {
    logback('I', thread, logger, text);
}

pub fn log_warn(thread: &str, logger: &str, text: &str) {
    logback('W', thread, logger, text);
}

pub fn log_error(thread: &str, logger: &str, text: &str) {
    logback('E', thread, logger, text);
}

pub fn mesos_info(location: &str, text: &str) {
    glog('I', location, text);
}

pub fn mesos_warn(location: &str, text: &str) {
    glog('W', location, text);
}

pub fn mesos_error(location: &str, text: &str) {
    glog('E', location, text);
}

pub fn mesos_fatal(location: &str, text: &str) {
    glog('F', location, text);
    log_raw("*** Check failure stack trace: ***");
}

/// Logs a state machine's step.
pub fn log_state_change(thread: &str, machine: &str, from: &str, to: &str) {
    log_info(
        thread,
        "StateMachine",
        &format!("{machine} state machine transition {from} -> {to}"),
    );
}

/// Writes a line of the Java part: `I1122 16:27:23.719 [thread, Logger] text `.
fn logback(level: char, thread: &str, logger: &str, text: &str) {
    let now = jiff::ZonedDateTime::now().strftime("%m%d %H:%M:%S%.3f");
    if RELEASE.get().is_some_and(|release| release.is_old()) {
        let origin = match logger {
            "StateMachine" => "com.twitter.common.util.StateMachine$Builder$1.execute".to_owned(),
            _ => format!("org.apache.aurora.scheduler.{logger}.execute"),
        };
        return log_raw(&format!("{level}{now} THREAD1 {origin}: {text}"));
    }
    // The pattern of the real scheduler ends each message with a blank.
    log_raw(&format!("{level}{now} [{thread}, {logger}] {text} "));
}

/// Writes as 0.8 does before it has set up its log.
pub fn log_early(origin: &str, text: &str) {
    let now = jiff::ZonedDateTime::now().strftime("%b %d, %Y %-I:%M:%S %p");
    log_raw(&format!("{now} {origin}\nINFO: {text}"));
}

/// Writes a line of libmesos: `I1122 16:27:23.719123 48658 replica.cpp:656] text`.
fn glog(level: char, location: &str, text: &str) {
    let now = jiff::ZonedDateTime::now().strftime("%m%d %H:%M:%S%.6f");
    let thread = std::process::id();
    log_raw(&format!("{level}{now} {thread:>5} {location}] {text}"));
}

/// Writes a line that has no prefix.
pub fn log_raw(text: &str) {
    // Unit tests have no log file, and their runner does not capture this stream.
    if cfg!(test) {
        return;
    }
    // One write per line keeps lines of several processes apart. If the log's disk is full, there is nowhere to report
    // that.
    let _ = std::io::stderr().write_all(format!("{text}\n").as_bytes());
}
