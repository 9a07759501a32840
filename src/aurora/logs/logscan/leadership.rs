//! Follows the lines in their order: who led and why it ended, whether the process runs, and the replica's status.

use super::{
    error_report::ErrorReport,
    java_date::SNAPSHOT_APPLIED,
    lifecycle::LifecycleTracker,
    open_errors::is_open_error,
    patterns::CRASHED,
    summary::{
        LastPositions, LeaderEnd, LeaderTerm, LogScan, START_FAILED, STATUS_KINDS, SampleLine,
    },
};

/// The largest number of elections. Older ones are deleted and counted.
const ELECTIONS_MAX: usize = 2000;

/// The thread that ends a scheduler after a signal.
const SHUTDOWN_HOOK: &str = "[ShutdownHook";
/// The time in which a process logs its last lines, in milliseconds.
const LAST_LINES_MS: i64 = 2_000;
/// The time in which a writer starts, in milliseconds.
const WRITER_START_MS: i64 = 10_000;

/// Kinds of lines that matter here, besides those that explain an end.
const LEADERSHIP_KINDS: &[&str] = &[
    "process-start",
    "elected",
    "registered",
    "reregistered",
    "active",
    "framework-missing",
    "snapshot-applied",
    "snapshot-empty",
    "call-failed",
    "dead",
    "run-exited",
    "leadership-over",
    CRASHED,
    "aborted",
    "process-exited",
    "recovered-positions",
    "recover-failed",
    "record-corrupt",
    "writer-started",
    "storage-prepared",
    "awaiting-registration",
    "lifecycle",
    START_FAILED,
];

/// Returns whether a kind of line matters here.
pub(super) fn affects_leadership(kind: &str) -> bool {
    LEADERSHIP_KINDS.contains(&kind)
        || is_open_error(kind)
        || STATUS_KINDS.contains(&kind)
        || cause_of(kind).is_some()
}

/// The certainty with which a line explains the end of a leader. A more certain one replaces earlier ones.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Certainty {
    /// A problem that a process may survive.
    Possible,
    /// A request, which may have failed.
    Requested,
    /// A failure. The reason is often in the same line, or later in its stack trace.
    Failure,
    /// A specific failure, unless it works later, or another line gives the reason.
    Symptom,
    Reason,
}

/// State between lines. The results are in the [`LogScan`].
#[derive(Default)]
pub(super) struct LeadershipTracker {
    /// The reason for the end of the current leader, as far as it is known, with its line.
    cause: Option<(LeaderEnd, Certainty, SampleLine)>,
    is_leading: bool,
    /// The line that began it.
    election_line: String,
    /// The line that stopped the process before it led. While several schedulers are being stopped, one may become
    /// leader for a moment.
    stopping: Option<(LeaderEnd, SampleLine)>,
    /// The process has logged its end.
    has_logged_end: bool,
    lifecycle: LifecycleTracker,
    /// The error with which a process has just ended, until the next line with a level.
    start_error: Option<ErrorReport>,
}

impl LeadershipTracker {
    /// Looks for the reason of a start's error in any line after it. Returns true if the line belongs to that error.
    pub fn read_after_error(
        &mut self,
        scan: &mut LogScan,
        has_level: bool,
        message: &[u8],
    ) -> bool {
        if has_level {
            self.start_error = None;
        }
        let Some(error) = &mut self.start_error else {
            return false;
        };
        let belongs = error.read(&String::from_utf8_lossy(message));
        if belongs {
            scan.start_error = Some(error.reason());
        }
        belongs
    }

    /// True from a start's error until the next line with a level.
    pub fn is_after_error(&self) -> bool {
        self.start_error.is_some()
    }

    /// Reads a line. `fatal` means that its program ends with it.
    pub fn read(
        &mut self,
        scan: &mut LogScan,
        kind: &str,
        status: Option<&str>,
        message: &str,
        fatal: bool,
        sample: &SampleLine,
    ) {
        if !self
            .lifecycle
            .is_one_process(message, sample.time_ms, scan.last_ms)
        {
            scan.mixed.get_or_insert_with(|| sample.clone());
        }
        if matches!(
            kind,
            "storage-prepared" | "elected" | "registered" | "active"
        ) {
            scan.start_error = None;
        }
        match kind {
            START_FAILED => {
                self.end_leadership(scan, LeaderEnd::Died, sample);
                self.has_logged_end = true;
                let error = ErrorReport::new(message);
                scan.start_error = Some(error.reason());
                self.start_error = Some(error);
            }
            "process-start" => {
                self.end_leadership(scan, LeaderEnd::Died, sample);
                (self.cause, self.stopping) = (None, None);
                self.note_start(scan);
            }
            "elected" => self.begin_leadership(scan, sample),
            "registered" | "reregistered" | "active" => {
                self.update_election(scan, |election| election.registered = true);
            }
            "framework-missing" => {
                self.update_election(scan, |election| election.empty_state = true);
            }
            "snapshot-applied" => {
                let date = message
                    .strip_prefix(SNAPSHOT_APPLIED)
                    .unwrap_or_default()
                    .to_owned();
                self.update_election(scan, |election| election.snapshot = Some(date));
            }
            // A signal stopped it right after its election. Its writer had not started yet, but that is not the
            // reason.
            "shutdown"
                if self.is_leading
                    && sample.text.contains(SHUTDOWN_HOOK)
                    && was_just_elected(scan, sample) =>
            {
                self.cause = Some((LeaderEnd::Shutdown, Certainty::Reason, sample.clone()));
            }
            "snapshot-empty" if matches!(self.cause, Some((LeaderEnd::Commit, ..))) => {
                self.update_election(scan, |election| election.committed_nothing = true);
            }
            // A call that failed did not end anything.
            "call-failed" => {
                self.cause.take_if(|(end, ..)| *end == LeaderEnd::Commit);
            }
            // The quorum exists after all.
            "writer-started" => {
                self.cause
                    .take_if(|(_, certainty, _)| *certainty == Certainty::Symptom);
            }
            "dead" | "run-exited" => {
                let end = match scan.elections.last() {
                    Some(election) if election.registered => LeaderEnd::Shutdown,
                    _ => LeaderEnd::Unexplained,
                };
                self.end_leadership(scan, end, sample);
                self.has_logged_end = true;
            }
            "leadership-over" => self.end_leadership(scan, LeaderEnd::Unexplained, sample),
            CRASHED | "aborted" | "process-exited" => self.note_death(scan, sample),
            "recovered-positions" => {
                self.note_start(scan);
                (scan.unopened, scan.blocked) = (None, None);
                scan.last_positions = Some(LastPositions {
                    time_ms: sample.time_ms,
                    text: message.to_owned(),
                });
            }
            "recover-failed" | "record-corrupt" => scan.unopened = Some(sample.clone()),
            _ if is_open_error(kind) => scan.blocked = Some(sample.clone()),
            "promised" => note_status(scan, Some("VOTING"), false),
            _ if STATUS_KINDS.contains(&kind) => {
                note_status(scan, status, kind == "replica-status");
            }
            _ => self.note_cause(scan, kind, sample),
        }
        if fatal {
            self.note_death(scan, sample);
        }
    }

    fn note_start(&mut self, scan: &mut LogScan) {
        self.has_logged_end = false;
        scan.died = None;
    }

    /// Notes that the process is gone. It did not crash if it logged its end before. The first of several lines counts.
    fn note_death(&mut self, scan: &mut LogScan, sample: &SampleLine) {
        if !self.has_logged_end && scan.died.is_none() {
            scan.died = Some(sample.clone());
        }
        self.end_leadership(scan, LeaderEnd::Died, sample);
    }

    /// Remembers the first reason for the coming end.
    fn note_cause(&mut self, scan: &mut LogScan, kind: &str, sample: &SampleLine) {
        let Some((end, certainty)) = cause_of(kind) else {
            return;
        };
        if certainty == Certainty::Reason && !self.is_leading && end != LeaderEnd::Quit {
            correct_end(scan, end, sample);
        }
        if !self.is_leading && matches!(end, LeaderEnd::Shutdown | LeaderEnd::Quit) {
            self.stopping.get_or_insert_with(|| (end, sample.clone()));
        }
        if self.is_leading
            && self
                .cause
                .as_ref()
                .is_none_or(|(_, earlier, _)| certainty > *earlier)
        {
            self.cause = Some((end, certainty, sample.clone()));
        }
    }

    fn begin_leadership(&mut self, scan: &mut LogScan, sample: &SampleLine) {
        let mut same_time =
            scan.elections.iter().rev().map(|earlier| {
                earlier.started_ms.is_some() && earlier.started_ms == sample.time_ms
            });
        // The log has the same line twice.
        if same_time.next() == Some(true) && self.is_leading && self.election_line == sample.text {
            return;
        }
        self.election_line.clone_from(&sample.text);
        // If a log was appended to itself, it has every leader twice.
        if same_time.any(|same| same) {
            self.is_leading = false;
            return;
        }
        self.end_leadership(scan, LeaderEnd::Died, sample);
        self.cause = self
            .stopping
            .take()
            .map(|(end, at)| (end, Certainty::Reason, at));
        self.is_leading = true;
        if scan.elections.len() == ELECTIONS_MAX {
            scan.elections.remove(0);
            scan.elections_dropped += 1;
        }
        scan.elections.push(LeaderTerm {
            file: sample.file.clone(),
            line: sample.line,
            started_ms: sample.time_ms,
            ..LeaderTerm::default()
        });
    }

    fn update_election(&mut self, scan: &mut LogScan, change: impl FnOnce(&mut LeaderTerm)) {
        if self.is_leading
            && let Some(election) = scan.elections.last_mut()
        {
            change(election);
        }
    }

    fn end_leadership(&mut self, scan: &mut LogScan, default_end: LeaderEnd, sample: &SampleLine) {
        let (end, reason_line) = match self.cause.take() {
            Some((end, _, reason_line)) => (end, reason_line),
            None => (default_end, sample.clone()),
        };
        self.update_election(scan, |election| {
            election.ended_ms = sample.time_ms;
            election.end = Some(end);
            election.ended_at = Some(reason_line);
        });
        self.is_leading = false;
    }
}

impl LeaderTerm {
    /// Returns whether a signal ended the leader.
    pub(super) fn was_signalled(&self) -> bool {
        self.ended_at
            .as_ref()
            .is_some_and(|at| at.text.contains(SHUTDOWN_HOOK))
    }
}

/// A process that ends normally logs the reason a moment later, unless someone stopped it.
fn correct_end(scan: &mut LogScan, end: LeaderEnd, sample: &SampleLine) {
    if let Some(election) = scan.elections.last_mut()
        && election.end == Some(LeaderEnd::Shutdown)
        && !election.was_signalled()
        && is_soon_after(election.ended_ms, sample, LAST_LINES_MS)
    {
        (election.end, election.ended_at) = (Some(end), Some(sample.clone()));
    }
}

/// Returns whether the newest leadership began a moment before this line.
fn was_just_elected(scan: &LogScan, sample: &SampleLine) -> bool {
    scan.elections
        .last()
        .is_some_and(|election| is_soon_after(election.started_ms, sample, WRITER_START_MS))
}

/// Returns whether a line was logged less than `within_ms` after a time, if both times are known.
fn is_soon_after(time_ms: Option<i64>, line: &SampleLine, within_ms: i64) -> bool {
    time_ms
        .zip(line.time_ms)
        .is_some_and(|(then, now)| now - then < within_ms)
}

/// Notes the replica's status. `is_repeated` means that the replica repeats it with each attempt to join.
fn note_status(scan: &mut LogScan, status: Option<&str>, is_repeated: bool) {
    if scan.last_status.as_deref() == status {
        scan.last_status_repeats += u64::from(is_repeated);
    } else {
        scan.last_status = status.map(str::to_owned);
        scan.last_status_repeats = 1;
    }
}

/// Returns the reason that a kind of line gives for the end of a leader, and how certain it is.
fn cause_of(kind: &str) -> Option<(LeaderEnd, Certainty)> {
    Some(match kind {
        "recovery-commit" => (LeaderEnd::Commit, Certainty::Requested),
        "shutdown" => (LeaderEnd::Shutdown, Certainty::Requested),
        "unchecked-exception" | "advertise-failed" => (LeaderEnd::Exception, Certainty::Failure),
        "writer-retry" | "writer-timeout" | "writer-failed" => {
            (LeaderEnd::LogFailed, Certainty::Symptom)
        }
        "recovery-failed" => (LeaderEnd::ContentCorrupt, Certainty::Symptom),
        "out-of-memory" => (LeaderEnd::OutOfMemory, Certainty::Possible),
        "quit" => (LeaderEnd::Quit, Certainty::Reason),
        "registration-timeout" => (LeaderEnd::RegistrationTimeout, Certainty::Reason),
        "lost-leadership" => (LeaderEnd::LostLeadership, Certainty::Reason),
        "automatic-failover" => (LeaderEnd::AutomaticFailover, Certainty::Reason),
        "frame-checksum" => (LeaderEnd::ContentCorrupt, Certainty::Reason),
        "noop-failed" | "log-read-timeout" | "log-read-problem" | "log-append-timeout"
        | "log-append-problem" | "log-unusable" | "coordinator-crash" | "append-failed"
        | "log-timeout" | "writer-lost" => (LeaderEnd::LogFailed, Certainty::Reason),
        "mesos-error" => (LeaderEnd::MesosError, Certainty::Reason),
        _ => return None,
    })
}
