//! Follows the lines in their order: who led and why it ended, whether the process runs, and the replica's status.

use super::{
    java_date::SNAPSHOT_APPLIED,
    lifecycle::Lifecycle,
    open_errors::is_obstacle,
    patterns::CRASHED,
    summary::{Election, End, LastPositions, OWN_STATUS, Sample, Scan},
};

/// The largest number of elections. Older ones are deleted and counted.
const ELECTIONS_MAX: usize = 2000;

/// The thread that ends a scheduler after a signal.
const SIGNALLED: &str = "[ShutdownHook";
/// The time in which a process logs its last lines, in milliseconds.
const LAST_WORDS_MS: i64 = 2_000;
/// The time in which a writer starts, in milliseconds.
const STARTING_MS: i64 = 10_000;

/// Kinds of lines that matter here, besides those that explain an end.
const RELEVANT: &[&str] = &[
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
];

/// Returns whether a kind of line matters here.
pub(super) fn affects_leadership(kind: &str) -> bool {
    RELEVANT.contains(&kind)
        || is_obstacle(kind)
        || OWN_STATUS.contains(&kind)
        || cause_of(kind).is_some()
}

/// The certainty with which a line explains the end of a leader. A more certain one replaces earlier ones.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Certainty {
    /// A problem that a process may survive.
    Perhaps,
    /// A request, which may have failed.
    Asked,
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
    cause: Option<(End, Certainty, Sample)>,
    leading: bool,
    /// The line that began it.
    elected: String,
    /// The line that stopped the process before it led. While several schedulers are being stopped, one may become
    /// leader for a moment.
    stopping: Option<(End, Sample)>,
    /// The process has logged its end.
    ending: bool,
    lifecycle: Lifecycle,
}

impl LeadershipTracker {
    /// Reads a line. `fatal` means that its program ends with it.
    pub fn read(
        &mut self,
        scan: &mut Scan,
        kind: &str,
        status: Option<&str>,
        message: &str,
        fatal: bool,
        sample: &Sample,
    ) {
        if !self
            .lifecycle
            .is_one_process(message, sample.time_ms, scan.last_ms)
        {
            scan.mixed.get_or_insert_with(|| sample.clone());
        }
        match kind {
            "process-start" => {
                self.end_leadership(scan, End::Died, sample);
                (self.cause, self.stopping) = (None, None);
                self.note_start(scan);
            }
            "elected" => self.begin_leadership(scan, sample),
            "registered" | "reregistered" | "active" => {
                self.change_leader(scan, |election| election.registered = true);
            }
            "framework-missing" => self.change_leader(scan, |election| election.empty_state = true),
            "snapshot-applied" => {
                let date = message
                    .strip_prefix(SNAPSHOT_APPLIED)
                    .unwrap_or_default()
                    .to_owned();
                self.change_leader(scan, |election| election.snapshot = Some(date));
            }
            // A signal stopped it right after its election. Its writer had not started yet, but that is not the
            // reason.
            "shutdown"
                if self.leading
                    && sample.text.contains(SIGNALLED)
                    && just_elected(scan, sample) =>
            {
                self.cause = Some((End::Shutdown, Certainty::Reason, sample.clone()));
            }
            "snapshot-empty" if matches!(self.cause, Some((End::Commit, ..))) => {
                self.change_leader(scan, |election| election.committed_nothing = true);
            }
            // A call that failed did not end anything.
            "call-failed" => {
                self.cause.take_if(|(end, ..)| *end == End::Commit);
            }
            // The quorum exists after all.
            "writer-started" => {
                self.cause
                    .take_if(|(_, certainty, _)| *certainty == Certainty::Symptom);
            }
            "dead" | "run-exited" => {
                let end = match scan.elections.last() {
                    Some(election) if election.registered => End::Shutdown,
                    _ => End::Unexplained,
                };
                self.end_leadership(scan, end, sample);
                self.ending = true;
            }
            "leadership-over" => self.end_leadership(scan, End::Unexplained, sample),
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
            _ if is_obstacle(kind) => scan.blocked = Some(sample.clone()),
            "promised" => note_status(scan, Some("VOTING"), false),
            _ if OWN_STATUS.contains(&kind) => note_status(scan, status, kind == "replica-status"),
            _ => self.note_cause(scan, kind, sample),
        }
        if fatal {
            self.note_death(scan, sample);
        }
    }

    fn note_start(&mut self, scan: &mut Scan) {
        self.ending = false;
        scan.died = None;
    }

    /// Notes that the process is gone. It did not crash if it logged its end before. The first of several lines counts.
    fn note_death(&mut self, scan: &mut Scan, sample: &Sample) {
        if !self.ending && scan.died.is_none() {
            scan.died = Some(sample.clone());
        }
        self.end_leadership(scan, End::Died, sample);
    }

    /// Remembers the first reason for the coming end.
    fn note_cause(&mut self, scan: &mut Scan, kind: &str, sample: &Sample) {
        let Some((end, certainty)) = cause_of(kind) else {
            return;
        };
        if certainty == Certainty::Reason && !self.leading && end != End::Quit {
            correct_end(scan, end, sample);
        }
        if !self.leading && matches!(end, End::Shutdown | End::Quit) {
            self.stopping.get_or_insert_with(|| (end, sample.clone()));
        }
        if self.leading
            && self
                .cause
                .as_ref()
                .is_none_or(|(_, earlier, _)| certainty > *earlier)
        {
            self.cause = Some((end, certainty, sample.clone()));
        }
    }

    fn begin_leadership(&mut self, scan: &mut Scan, sample: &Sample) {
        let mut same_time =
            scan.elections.iter().rev().map(|earlier| {
                earlier.started_ms.is_some() && earlier.started_ms == sample.time_ms
            });
        // The log has the same line twice.
        if same_time.next() == Some(true) && self.leading && self.elected == sample.text {
            return;
        }
        self.elected.clone_from(&sample.text);
        // If a log was appended to itself, it has every leader twice.
        if same_time.any(|same| same) {
            self.leading = false;
            return;
        }
        self.end_leadership(scan, End::Died, sample);
        self.cause = self
            .stopping
            .take()
            .map(|(end, at)| (end, Certainty::Reason, at));
        self.leading = true;
        if scan.elections.len() == ELECTIONS_MAX {
            scan.elections.remove(0);
            scan.elections_dropped += 1;
        }
        scan.elections.push(Election {
            file: sample.file.clone(),
            line: sample.line,
            started_ms: sample.time_ms,
            ..Election::default()
        });
    }

    fn change_leader(&mut self, scan: &mut Scan, change: impl FnOnce(&mut Election)) {
        if self.leading
            && let Some(election) = scan.elections.last_mut()
        {
            change(election);
        }
    }

    fn end_leadership(&mut self, scan: &mut Scan, default_end: End, sample: &Sample) {
        let (end, reason_line) = match self.cause.take() {
            Some((end, _, reason_line)) => (end, reason_line),
            None => (default_end, sample.clone()),
        };
        self.change_leader(scan, |election| {
            election.ended_ms = sample.time_ms;
            election.end = Some(end);
            election.ended_at = Some(reason_line);
        });
        self.leading = false;
    }
}

impl Election {
    /// Returns whether a signal ended the leader.
    pub(super) fn was_signalled(&self) -> bool {
        self.ended_at
            .as_ref()
            .is_some_and(|at| at.text.contains(SIGNALLED))
    }
}

/// A process that ends normally logs the reason a moment later, unless someone stopped it.
fn correct_end(scan: &mut Scan, end: End, sample: &Sample) {
    if let Some(election) = scan.elections.last_mut()
        && election.end == Some(End::Shutdown)
        && !election.was_signalled()
        && is_soon_after(election.ended_ms, sample, LAST_WORDS_MS)
    {
        (election.end, election.ended_at) = (Some(end), Some(sample.clone()));
    }
}

/// Returns whether the newest leadership began a moment before this line.
fn just_elected(scan: &Scan, sample: &Sample) -> bool {
    scan.elections
        .last()
        .is_some_and(|election| is_soon_after(election.started_ms, sample, STARTING_MS))
}

/// Returns whether a line was logged less than `within_ms` after a time, if both times are known.
fn is_soon_after(time_ms: Option<i64>, line: &Sample, within_ms: i64) -> bool {
    time_ms
        .zip(line.time_ms)
        .is_some_and(|(then, now)| now - then < within_ms)
}

/// Notes the replica's status. `is_repeated` means that the replica repeats it with each attempt to join.
fn note_status(scan: &mut Scan, status: Option<&str>, is_repeated: bool) {
    if scan.last_status.as_deref() == status {
        scan.last_status_repeats += u64::from(is_repeated);
    } else {
        scan.last_status = status.map(str::to_owned);
        scan.last_status_repeats = 1;
    }
}

/// Returns the reason that a kind of line gives for the end of a leader, and how certain it is.
fn cause_of(kind: &str) -> Option<(End, Certainty)> {
    Some(match kind {
        "recovery-commit" => (End::Commit, Certainty::Asked),
        "shutdown" => (End::Shutdown, Certainty::Asked),
        "unchecked-exception" | "advertise-failed" => (End::Exception, Certainty::Failure),
        "writer-retry" | "writer-timeout" | "writer-failed" => (End::LogFailed, Certainty::Symptom),
        "recovery-failed" => (End::ContentCorrupt, Certainty::Symptom),
        "out-of-memory" => (End::OutOfMemory, Certainty::Perhaps),
        "quit" => (End::Quit, Certainty::Reason),
        "registration-timeout" => (End::RegistrationTimeout, Certainty::Reason),
        "lost-leadership" => (End::LostLeadership, Certainty::Reason),
        "automatic-failover" => (End::AutomaticFailover, Certainty::Reason),
        "frame-checksum" => (End::ContentCorrupt, Certainty::Reason),
        "noop-failed" | "log-read-timeout" | "log-read-problem" | "log-append-timeout"
        | "log-append-problem" | "log-unusable" | "coordinator-crash" | "append-failed"
        | "log-timeout" | "writer-lost" => (End::LogFailed, Certainty::Reason),
        "mesos-error" => (End::MesosError, Certainty::Reason),
        _ => return None,
    })
}
