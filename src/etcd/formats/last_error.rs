//! Reads the end of a member's log: its last error, and the warnings that explain an outage.

use serde::{Deserialize, Serialize};

const CHARS_MAX: usize = 200;
const REMOVED: &str = "the member has been permanently removed from the cluster";
/// Other warnings do not count, because they can quote requests.
const PEER_WARNINGS: [&str; 4] = [
    "prober detected unhealthy status",
    "failed to reach the peer",
    "health check for peer",
    "request sent was ignored",
];
/// Under systemd, 3.4 logs no level.
const BARE_ERRORS: [&str; 6] = [
    "panic: ",
    "fatal error: ",
    "flag provided but",
    "listen tcp ",
    "cannot ",
    "error ",
];
/// A start can fail at its listeners, before it logs any of the other lines.
const START_LINES: [&str; 4] = [
    "etcd Version: ",
    "configuring peer listeners",
    "starting an etcd server",
    "Running: ",
];
/// A new member would meet these, too.
const HOST_FAULTS: [&str; 5] = [
    "permission denied",
    "no space left",
    "read-only file system",
    "cannot allocate memory",
    "out of memory",
];

/// The findings since the member last began to serve, or was stopped on purpose.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LogFindings {
    pub last_error: Option<String>,
    /// Why it cannot reach another member.
    pub peer_error: Option<String>,
    /// A line about a call from or to a member of another cluster.
    pub id_mismatch: Option<String>,
    /// True if it has panicked before it could serve, or more than once.
    pub panics_at_start: bool,
    /// The number of its last starts that a signal has ended.
    pub stops: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum LineKind {
    Panic,
    Error,
    PeerWarning,
    Other,
}

/// A line in the format of 3.5, or Docker's record of any line.
#[derive(Default, Deserialize)]
#[serde(default)]
struct JsonLine {
    level: String,
    msg: String,
    error: String,
    log: Option<String>,
}

impl LogFindings {
    pub fn read(lines: &[&str]) -> Self {
        let all: Vec<_> = lines.iter().map(|line| parse(line)).collect();
        let since = || {
            all.iter().rev().take_while(|(_, text)| {
                !(text.contains("ready to serve client requests") || is_signal(text))
            })
        };
        let last = |kinds: &[LineKind]| since().find(|(kind, _)| kinds.contains(kind));
        let shown = |(_, text): &(LineKind, String)| text::truncate(text, CHARS_MAX, '…');
        let error = last(&[LineKind::Panic, LineKind::Error]);
        let mut before_panic = since().skip_while(|(kind, _)| *kind != LineKind::Panic);
        let never_served = before_panic.any(|(_, text)| is_start(text));
        let is_repeated = all.iter().filter(|line| Some(*line) == error).count() > 1;
        let is_host_fault = since().any(|(kind, text)| {
            *kind == LineKind::Panic && HOST_FAULTS.iter().any(|fault| text.contains(fault))
        });
        Self {
            last_error: error.map(shown),
            peer_error: last(&[LineKind::PeerWarning]).map(shown),
            id_mismatch: since().find(|(_, text)| is_id_mismatch(text)).map(shown),
            panics_at_start: matches!(error, Some((LineKind::Panic, _)))
                && (never_served || is_repeated)
                && !is_host_fault,
            stops: count_stops(&all),
        }
    }

    /// Completes "The member …", if that has happened more than once.
    pub fn describe_stops(&self) -> Option<String> {
        (self.stops > 1).then(|| {
            format!(
                "was stopped from outside, by a signal, after each of its last {} starts",
                self.stops
            )
        })
    }
}

fn is_start(text: &str) -> bool {
    START_LINES.iter().any(|start| text.contains(start))
}

fn is_signal(text: &str) -> bool {
    text.contains("received") && text.contains("signal")
}

/// Counts back to the last failure.
fn count_stops(lines: &[(LineKind, String)]) -> usize {
    let (mut stops, mut is_stopped) = (0, false);
    for (kind, text) in lines {
        match kind {
            _ if is_start(text) => is_stopped = false,
            _ if is_signal(text) && !is_stopped => (stops, is_stopped) = (stops + 1, true),
            LineKind::Panic | LineKind::Error if !is_stopped => stops = 0,
            _ => {}
        }
    }
    stops
}

/// The last warning that a call to the member with this id has failed.
pub fn failed_call(lines: &[&str], peer: u64) -> Option<String> {
    let id = format!("{peer:x}");
    let about_peer = lines.iter().rev().filter(|line| line.contains(&id));
    let (_, text) = about_peer
        .map(|line| parse(line))
        .find(|(kind, _)| *kind == LineKind::PeerWarning)?;
    Some(text::truncate(&text, CHARS_MAX, '…'))
}

/// Other lines can quote requests.
fn is_id_mismatch(text: &str) -> bool {
    let text = text.strip_prefix("rafthttp: ").unwrap_or(text);
    text.starts_with("request ") && text.contains("cluster ID mismatch")
}

fn parse(line: &str) -> (LineKind, String) {
    // A container runtime puts the time and the stream first.
    let line = line
        .split_once(" stderr F ")
        .map_or(line, |(_, rest)| rest)
        .trim_end();
    match serde_json::from_str(line) {
        Ok(JsonLine {
            log: Some(inner), ..
        }) => parse(&inner),
        Ok(json) => parse_json(json),
        Err(_) => parse_text(line),
    }
}

fn parse_json(
    JsonLine {
        level, msg, error, ..
    }: JsonLine,
) -> (LineKind, String) {
    // From 3.6 on, every clean stop logs this for each listener.
    let is_closed_listener = msg.starts_with("setting up serving from embedded etcd failed")
        && (error.contains("closed") || error.contains("stopped"));
    let kind = match level.as_str() {
        _ if is_closed_listener => LineKind::Other,
        "panic" => LineKind::Panic,
        "error" | "fatal" => LineKind::Error,
        _ if error == REMOVED || msg.starts_with("failed to verify flags") => LineKind::Error,
        _ if starts_with_any(&msg, &PEER_WARNINGS) => LineKind::PeerWarning,
        _ => LineKind::Other,
    };
    (
        kind,
        if error.is_empty() {
            msg
        } else {
            format!("{msg}: {error}")
        },
    )
}

/// The format of 3.4 is `TIME LEVEL | PACKAGE: TEXT`.
fn parse_text(line: &str) -> (LineKind, String) {
    let (head, text) = line.split_once(" | ").unwrap_or(("", line));
    let without_package = text.split_once(": ").map_or(text, |(_, rest)| rest);
    let kind = if starts_with_any(line, &["panic: ", "fatal error: "]) {
        LineKind::Panic
    } else if [text, without_package]
        .iter()
        .any(|text| starts_with_any(text, &PEER_WARNINGS))
    {
        LineKind::PeerWarning
    } else if head.ends_with(" C")
        || head.ends_with(" E")
        || line == REMOVED
        || starts_with_any(line, &BARE_ERRORS)
    {
        LineKind::Error
    } else {
        LineKind::Other
    };
    (kind, text.to_owned())
}

fn starts_with_any(text: &str, starts: &[&str]) -> bool {
    starts.iter().any(|start| text.starts_with(start))
}
