//! The result of a scan, and the diagnoses for one host.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    clock_differences::SharedMessages, loopback::ReplicaRequests,
    open_errors::diagnose_open_errors, patterns::LineHealth, rules::RULES,
};
use text::{units::zone_word, words::duration};

#[expect(
    clippy::trivially_copy_pass_by_ref,
    reason = "serde hands over a reference"
)]
fn is_zero(number: &u64) -> bool {
    *number == 0
}

/// Returns a number with its noun, such as `1 line` or `2000 lines`.
pub(super) fn plural(number: u64, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// A line kept as evidence.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SampleLine {
    /// The file, if it is known.
    #[serde(skip_serializing_if = "String::is_empty", default)]
    pub file: String,
    /// Its number in that file, counted from 1.
    pub line: u64,
    /// Milliseconds since the epoch.
    pub time_ms: Option<i64>,
    /// The line without control characters, shortened.
    pub text: String,
}

/// The number of lines of one kind.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct KindCount {
    /// How many.
    pub count: u64,
    /// The meaning of the kind for health.
    pub health: LineHealth,
    /// Whether only the user's own patterns have this kind.
    #[serde(skip_serializing_if = "std::ops::Not::not", default)]
    pub own: bool,
    /// In words.
    pub meaning: String,
    /// How many lines have each status.
    pub statuses: BTreeMap<String, u64>,
    /// Releases of the program that log this line, if known.
    pub releases: Option<String>,
    /// Lines by host, if a prefix of syslog or journald names it; at most 1000 hosts.
    #[serde(skip_serializing_if = "BTreeMap::is_empty", default)]
    pub hosts: BTreeMap<String, u64>,
    /// The number of lines in each minute, with its start in milliseconds since the epoch. Only the newest 10,080
    /// minutes, which is a week.
    #[serde(skip_serializing_if = "Vec::is_empty", default)]
    pub minutes: Vec<(i64, u64)>,
    /// Minutes that were dropped for that limit.
    #[serde(skip_serializing_if = "is_zero", default)]
    pub minutes_dropped: u64,
    /// Time of the first.
    pub first_ms: Option<i64>,
    /// Time of the last.
    pub last_ms: Option<i64>,
    /// The first lines and the last lines.
    pub samples: Vec<SampleLine>,
}

impl KindCount {
    /// Returns the first line, which shows when it began, and the last line, which shows whether it continues. For a
    /// status, only the last one is returned.
    fn first_and_last(&self) -> impl Iterator<Item = &SampleLine> {
        let first = self
            .samples
            .first()
            .filter(|_| self.samples.len() > 1 && self.statuses.is_empty());
        first.into_iter().chain(self.samples.last())
    }
}

/// The reason why a leader ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LeaderEnd {
    /// A staged backup was committed.
    Commit,
    /// Asked to quit over HTTP.
    Quit,
    /// The Mesos side did not answer in time.
    RegistrationTimeout,
    /// The ZooKeeper session or ballot was lost.
    LostLeadership,
    /// The leading timer ran out.
    AutomaticFailover,
    /// The content of the log failed a checksum or could not be replayed.
    ContentCorrupt,
    /// A write or read of the log failed: no quorum, or a disk.
    LogFailed,
    /// Mesos refused the framework.
    MesosError,
    /// The process had too little memory.
    OutOfMemory,
    /// Another lifecycle error.
    Exception,
    /// It ended normally: someone stopped it, or it had registered and logs no reason.
    Shutdown,
    /// It ended before it had registered, and the log does not say why.
    Unexplained,
    /// The process crashed, was killed, or started again without logging its end.
    Died,
}

/// One scheduler's time as leader.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LeaderTerm {
    /// The file, if it is known.
    #[serde(skip_serializing_if = "String::is_empty", default)]
    pub file: String,
    /// Line of the election in that file, counted from 1.
    pub line: u64,
    /// The line with the reason for its end, or the line of its end.
    pub ended_at: Option<SampleLine>,
    /// When it was elected.
    pub started_ms: Option<i64>,
    /// Whether it registered with Mesos.
    pub registered: bool,
    /// When it ended; `None` while it leads.
    pub ended_ms: Option<i64>,
    /// The reason for its end; `None` while it leads.
    pub end: Option<LeaderEnd>,
    /// The date of the snapshot that it applied, as printed.
    pub snapshot: Option<String>,
    /// It found no framework id: the state was empty.
    pub empty_state: bool,
    /// The backup that it committed held no task.
    #[serde(skip_serializing_if = "std::ops::Not::not", default)]
    pub committed_nothing: bool,
}

/// A leader that ends sooner than this after it read the snapshot did not get to the end of the log.
const REPLAY_MS: i64 = 60_000;
/// A leader that waited longer than this and read nothing waited for the log.
const LOG_WAIT_MS: i64 = 2 * 60_000;

/// The cause that the end of a leader points to.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum EndCause {
    /// No problem: someone stopped it.
    Normal,
    /// The replicas: it could not read or write the log.
    Quorum,
    /// The log's content. `true` if a line says so, `false` if only the way it ended suggests it.
    Content(bool),
    /// The Mesos side.
    Mesos,
    /// Something else, or unknown.
    Other,
}

impl LeaderTerm {
    /// Returns how long it led, in milliseconds, if it has ended and both times are known.
    pub fn lasted_ms(&self) -> Option<i64> {
        Some(self.ended_ms? - self.started_ms?)
    }

    /// Returns the cause that its end points to; `None` while it leads. Without a logged reason, its progress decides.
    pub(super) fn cause(&self) -> Option<EndCause> {
        Some(match self.end? {
            LeaderEnd::Commit | LeaderEnd::Quit | LeaderEnd::Shutdown => EndCause::Normal,
            LeaderEnd::RegistrationTimeout | LeaderEnd::MesosError => EndCause::Mesos,
            LeaderEnd::ContentCorrupt => EndCause::Content(true),
            LeaderEnd::LogFailed => EndCause::Quorum,
            LeaderEnd::Exception | LeaderEnd::Died | LeaderEnd::Unexplained
                if !self.registered && !self.empty_state =>
            {
                match (&self.snapshot, self.lasted_ms()) {
                    (Some(_), Some(..REPLAY_MS)) => EndCause::Content(false),
                    (None, Some(LOG_WAIT_MS..)) => EndCause::Quorum,
                    _ => EndCause::Other,
                }
            }
            _ => EndCause::Other,
        })
    }
}

/// The positions that a replica logged at its last start.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct LastPositions {
    /// When.
    pub time_ms: Option<i64>,
    /// The line's own words.
    pub text: String,
}

/// A conclusion from lines, with the kinds that support it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Diagnosis {
    /// The stable name of the diagnosis.
    pub code: String,
    /// One sentence.
    pub message: String,
    /// True if something is wrong. Otherwise it is only useful to know.
    pub bad: bool,
    /// Kinds of lines whose samples show it.
    pub kinds: Vec<String>,
    /// Some of those lines.
    pub evidence: Vec<SampleLine>,
    /// For `survivor`: how much the logs prove.
    #[serde(skip)]
    pub voters: Option<KnownVoters>,
}

/// The replicas that are known to vote, if they are too few.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KnownVoters {
    /// One votes, and the logs of the others show that they do not.
    OnlyOne,
    /// One votes, and another log does not say.
    AtLeastOne,
    /// None of the logs shows that its replica votes.
    Nobody,
}

impl Diagnosis {
    /// Creates a diagnosis without evidence.
    pub(super) fn new(code: &str, bad: bool, message: &str) -> Self {
        Self {
            code: code.to_owned(),
            message: message.to_owned(),
            bad,
            ..Self::default()
        }
    }

    /// Adds kinds of lines, and lines as evidence.
    pub(super) fn with_samples<'s>(
        mut self,
        kinds: &[&str],
        lines: impl IntoIterator<Item = &'s SampleLine>,
    ) -> Self {
        self.kinds.extend(kinds.iter().map(ToString::to_string));
        self.evidence.extend(lines.into_iter().cloned());
        self
    }

    /// Adds those of these kinds that a log has, with their first and last lines.
    pub(super) fn with_kinds_of(mut self, scan: &LogScan, kinds: &[&str]) -> Self {
        for kind in kinds {
            if let Some(count) = scan.counts.get(*kind) {
                self = self.with_samples(&[kind], count.first_and_last());
            }
        }
        self
    }
}

/// The scan of each host, by its name.
pub(super) type HostScans = BTreeMap<String, LogScan>;

/// A sequence of zeros in a file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ZeroRange {
    /// The file, if it is known.
    #[serde(skip_serializing_if = "String::is_empty", default)]
    pub file: String,
    /// The byte at which they begin, counted from 0. In a compressed file, this is the place in the uncompressed data.
    pub offset: u64,
    /// How many.
    pub bytes: u64,
}

/// An abbreviation of a time zone with several meanings: `CST` is used in Chicago and in Shanghai.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct AmbiguousZone {
    /// The abbreviation.
    pub word: String,
    /// Whether the given zone, or this machine's, is one of them. If not, the times were still read in that zone.
    pub settled: bool,
}

/// The result of a scan.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each is a separate fact about one log"
)]
pub struct LogScan {
    /// Lines read.
    pub lines: u64,
    /// Lines outside of the requested time, which were not counted.
    #[serde(skip_serializing_if = "is_zero", default)]
    pub outside: u64,
    /// Whether one of those is of a known kind.
    #[serde(skip_serializing_if = "std::ops::Not::not", default)]
    pub outside_known: bool,
    /// Lines that look like a scheduler's, but could not be read.
    #[serde(skip_serializing_if = "is_zero", default)]
    pub unread: u64,
    /// The first of them.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub unread_first: Option<SampleLine>,
    /// Lines longer than 64 KiB, whose end was not read.
    #[serde(skip_serializing_if = "is_zero", default)]
    pub cut: u64,
    /// Lines of a known kind.
    pub matched: u64,
    /// By kind.
    pub counts: BTreeMap<String, KindCount>,
    /// Leaderships of this host, ascending; at most 2000.
    pub elections: Vec<LeaderTerm>,
    /// Leaderships that were dropped for that limit.
    pub elections_dropped: u64,
    /// The last status that the replica logged.
    pub last_status: Option<String>,
    /// How often it logged that status since it last changed.
    pub last_status_repeats: u64,
    /// The positions that it logged last.
    pub last_positions: Option<LastPositions>,
    /// The line where the process crashed or was killed, if it did not start again.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub died: Option<SampleLine>,
    /// The error of Java or of the flags with which the process ended, if no start has worked since.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub start_error: Option<String>,
    /// A line that proves that the logs of several schedulers are mixed. The leader is then unknown.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub mixed: Option<SampleLine>,
    /// The log has only warnings and errors. The missing lines would show who led, and which replica votes.
    #[serde(skip_serializing_if = "std::ops::Not::not", default)]
    pub warnings_only: bool,
    /// The log has no warning, error or stack trace. Those lines would show why a process ended.
    #[serde(skip_serializing_if = "std::ops::Not::not", default)]
    pub ordinary_only: bool,
    /// The line where the replica's directory did not open, if it has not opened since.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub unopened: Option<SampleLine>,
    /// Bytes that are zeros, as after a crash or a truncation.
    #[serde(skip_serializing_if = "is_zero", default)]
    pub zeros: u64,
    /// The longest stretch of them.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub zeros_most: Option<ZeroRange>,
    /// Time of the oldest line that has one.
    pub first_ms: Option<i64>,
    /// Time of the newest line that has one.
    pub last_ms: Option<i64>,
    /// How far the host's clock was ahead of the others, in milliseconds. All times here are corrected by that.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub clock_ahead_ms: Option<i64>,
    /// The time zone of the lines, if its abbreviation has several meanings.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub zone_word: Option<AmbiguousZone>,
    /// The log shows who led, but not when the processes started and ended.
    #[serde(skip)]
    pub(super) one_thread: bool,
    /// Messages that other hosts log too.
    #[serde(skip)]
    pub(super) shared_messages: SharedMessages,
    /// The addresses that replicas use for each other.
    #[serde(skip)]
    pub(super) requests: ReplicaRequests,
    /// The line where the log did not open for a reason that has nothing to do with its data, if it has not opened
    /// since.
    #[serde(skip)]
    pub(super) blocked: Option<SampleLine>,
    /// Only the user's own patterns match lines of this host, while other hosts have known lines.
    #[serde(skip)]
    pub only_notes: bool,
}

/// The kind of such an error's line, and the code of its diagnosis.
pub const START_FAILED: &str = "start-failed";
/// Kinds of lines of other programs; the first has a replicated log.
const MESOS_KINDS: [&str; 2] = ["mesos-master", "mesos-agent"];
/// Kinds of lines about the start and end of a process.
pub(super) const PROCESS_KINDS: [&str; 5] = [
    "process-start",
    "storage-prepared",
    "dead",
    "run-exited",
    "shutdown",
];
/// If one in this many lines looks like a scheduler's but cannot be read, the last event may be missing.
const UNREAD_ONE_IN: u64 = 20;
const UNREAD_MIN: u64 = 10;
/// A status repeated so often is stuck; a member retries every half to one second.
const STUCK_REPEATS: u64 = 5;
/// A replica that does not vote asks every few seconds, in milliseconds.
const REQUEST_INTERVAL_MS: i64 = 5_000;
/// The last answers that are searched for one of a voting replica: more than a round has.
const RECENT_ANSWERS: usize = 5;
/// A writer that is refused this often is in trouble. A normal change of leaders causes fewer refusals.
pub(super) const WRITER_RETRIES_MIN: u64 = 3;
/// If the last line of a kind is older than this at the end of the log, its age is reported.
const REPORT_AGE_MS: i64 = 10 * 60_000;
/// Kinds of lines with a replica's own status. Only a voting replica promises.
pub(super) const STATUS_KINDS: [&str; 7] = [
    "replica-status",
    "status-update",
    "status-persisted",
    "recover-request",
    "promise-ignored",
    "write-ignored",
    "promised",
];

impl LogScan {
    /// Ignores the lines of a Mesos master or agent, which are not about Aurora's log. If a scheduler's lines are among
    /// them, it is unknown whose replica they are about.
    pub(super) fn ignore_other_program(&mut self) {
        let Some((kind, lines)) = MESOS_KINDS
            .iter()
            .find_map(|kind| self.counts.get_key_value(*kind))
        else {
            return;
        };
        let sample = lines.samples.first().cloned();
        if ["process-start", "elected", "storage-prepared"]
            .iter()
            .any(|kind| self.has_kind(kind))
        {
            if kind == MESOS_KINDS[0] && self.mixed.is_none() {
                self.mixed = sample;
            }
            return;
        }
        self.counts
            .retain(|kind, count| MESOS_KINDS.contains(&kind.as_str()) || count.own);
        (self.matched, self.last_status, self.last_positions) = (0, None, None);
    }

    /// Clears everything that ordinary lines could have corrected, because they are missing.
    pub(super) fn mark_warnings_only(&mut self) {
        self.warnings_only = true;
        self.elections.clear();
        (self.last_status, self.last_positions) = (None, None);
        (self.died, self.unopened, self.blocked) = (None, None, None);
        self.start_error = None;
    }

    /// Handles a log with the lines of one thread. The start and end of a process are logged by other threads, and
    /// without those lines each leader seems to have crashed.
    pub(super) fn check_one_thread(&mut self) {
        // Both lines are written by each leader.
        let lacks_elected = self.has_kind("awaiting-registration") && !self.has_kind("elected");
        let has_lives = PROCESS_KINDS.iter().any(|kind| self.has_kind(kind));
        if self.elections.len() > 1 && !has_lives || lacks_elected {
            self.elections.clear();
            (self.died, self.one_thread) = (None, true);
        }
    }

    /// Returns whether too much of a log is missing or unreadable to know what happened last.
    pub(super) fn is_incomplete(&self) -> bool {
        self.warnings_only
            || self.one_thread
            || self.unread >= UNREAD_MIN && self.unread * UNREAD_ONE_IN > self.lines
    }

    /// Counts the lines of a kind.
    pub fn count(&self, kind: &str) -> u64 {
        self.counts.get(kind).map_or(0, |kind| kind.count)
    }

    /// Counts the lines of a kind with this status.
    pub fn count_status(&self, kind: &str, status: &str) -> u64 {
        self.counts
            .get(kind)
            .and_then(|kind| kind.statuses.get(status))
            .copied()
            .unwrap_or(0)
    }

    /// Counts the bad lines.
    pub fn count_bad_lines(&self) -> u64 {
        self.counts
            .values()
            .filter(|kind| kind.health == LineHealth::Bad)
            .map(|kind| kind.count)
            .sum()
    }

    /// Creates a diagnosis, with the lines of these kinds as evidence.
    pub(super) fn diagnosis(
        &self,
        code: &str,
        bad: bool,
        kinds: &[&str],
        message: &str,
    ) -> Diagnosis {
        Diagnosis::new(code, bad, message).with_kinds_of(self, kinds)
    }

    /// Returns whether the log has a line of this kind.
    pub(super) fn has_kind(&self, kind: &str) -> bool {
        self.counts.contains_key(kind)
    }

    /// The line in which the replica gave its last status.
    pub(super) fn last_status_line(&self) -> Option<&SampleLine> {
        STATUS_KINDS
            .iter()
            .filter_map(|kind| self.last_line_of(kind))
            .max_by_key(|sample| (sample.time_ms, sample.line))
    }

    /// The last line of a kind.
    pub(super) fn last_line_of(&self, kind: &str) -> Option<&SampleLine> {
        self.counts.get(kind)?.samples.last()
    }

    /// The time of the last line of these kinds.
    pub(super) fn last_time_of(&self, kinds: &[&str]) -> Option<i64> {
        kinds
            .iter()
            .filter_map(|kind| self.counts.get(*kind)?.last_ms)
            .max()
    }

    /// Returns whether the last status of the replica is VOTING.
    pub(super) fn is_voting(&self) -> bool {
        self.last_status.as_deref() == Some("VOTING")
    }

    /// Returns the last status of the replica if it is another one than VOTING.
    pub(super) fn status_if_not_voting(&self) -> Option<&str> {
        self.last_status
            .as_deref()
            .filter(|status| *status != "VOTING")
    }

    /// Returns whether one of the replicas that answered last votes.
    pub(super) fn has_answer_from_voter(&self) -> bool {
        self.counts.get("recover-response").is_some_and(|answers| {
            let mut last = answers.samples.iter().rev().take(RECENT_ANSWERS);
            last.any(|answer| answer.text.contains("VOTING"))
        })
    }

    /// Returns whether the writer was refused until the end of the log, or of its leader. Once or twice is normal,
    /// because another leader may just have ended.
    pub(super) fn is_writer_refused(&self) -> bool {
        let [retried, started] = ["writer-retry", "writer-started"].map(|kind| {
            self.last_line_of(kind)
                .map(|sample| (sample.time_ms, sample.line))
        });
        let ended = self
            .elections
            .last()
            .is_some_and(|election| election.end == Some(LeaderEnd::LogFailed));
        retried > started && (ended || self.count("writer-retry") >= WRITER_RETRIES_MIN)
    }

    /// Returns whether this replica repeats a status other than VOTING.
    pub fn is_stuck(&self) -> bool {
        self.status_if_not_voting().is_some() && self.last_status_repeats >= STUCK_REPEATS
    }

    /// Returns whether a replica that does not vote keeps asking this one until the log ends.
    fn has_recover_requests_until_end(&self) -> bool {
        let last_request = self
            .last_line_of("recover-request")
            .and_then(|sample| sample.time_ms)
            .zip(self.last_ms);
        // A crash or a lost quorum is the better message.
        let has_better_diagnosis = self.died.is_some() || self.has_kind("quorum-ignored");
        !has_better_diagnosis
            && self.status_if_not_voting().is_none()
            && self.count("recover-request") >= STUCK_REPEATS
            && last_request
                .is_some_and(|(last_request, end)| end - last_request <= REQUEST_INTERVAL_MS)
    }

    /// Reports that it is unknown whose lines these are, or that they are not a scheduler's.
    fn diagnose_origin(&self) -> Option<Diagnosis> {
        if let Some(line) = &self.mixed {
            let message = "this file contains the logs of several hosts, and does not say which line is whose. It is therefore unknown who led, why it ended, and which replica votes. Scan the log of each host separately";
            return Some(Diagnosis::new("mixed", true, message).with_samples(&[], [line]));
        }
        let (kind, program) = MESOS_KINDS
            .into_iter()
            .zip(["master", "agent"])
            .find(|(kind, _)| self.matched == 0 && self.has_kind(kind))?;
        let message = format!(
            "this is the log of a Mesos {program}: it does not mention Aurora's replicated log"
        );
        Some(self.diagnosis("not-a-scheduler", false, &[kind], &message))
    }

    /// Reports missing lines or times, and what is therefore unknown.
    fn report_missing_parts(&self, diagnoses: &mut Vec<Diagnosis>) {
        if self.warnings_only && self.matched > 0 {
            let message = "this log has only warnings and errors. The other lines show who leads, which replica votes, and what has been fixed since: scan the complete log";
            diagnoses.push(Diagnosis::new("warnings-only", true, message));
        }
        if self.matched > 0 && self.first_ms.is_none() {
            let message = "the times of these lines cannot be read, so the order of events on several hosts is unknown";
            diagnoses.push(Diagnosis::new("no-times", false, message));
        }
        if let Some(zone) = self.zone_word.as_ref().filter(|zone| !zone.settled) {
            let word = &zone.word;
            let message = format!(
                "the times are in the zone {word}, which has several meanings: {}. Choose one, as in `--zone {}`. Until then the zone of --zone or of this machine is used, and the times may be wrong by hours",
                zone_word::describe_meanings(word).unwrap_or_default(),
                zone_word::zone_names(word).next().unwrap_or_default()
            );
            diagnoses.push(Diagnosis::new("zone-unclear", false, &message));
        }
    }

    fn diagnose_start(&self) -> Option<Diagnosis> {
        let message = match &self.start_error {
            Some(error) => {
                format!("the scheduler ends with an error, and no start has worked since: {error}")
            }
            None => "an earlier process ended with an error".to_owned(),
        };
        self.has_kind(START_FAILED).then(|| {
            self.diagnosis(
                START_FAILED,
                self.start_error.is_some(),
                &[START_FAILED],
                &message,
            )
        })
    }

    /// Returns the diagnosis of a replica that does not vote.
    fn diagnose_not_voting(&self) -> Option<Diagnosis> {
        let status = self.status_if_not_voting()?;
        let voting = self.count_status("recover-response", "VOTING") > 0;
        let also = if voting {
            "; a VOTING replica answers, so a good copy may be left: do not initialize any replica"
        } else {
            ""
        };
        let (code, message) = if self.is_stuck() {
            (
                "replica-stuck",
                format!(
                    "this replica stays {status}: it logged that {} times",
                    self.last_status_repeats
                ),
            )
        } else {
            (
                "replica-not-voting",
                format!("this replica does not vote: its last status is {status}"),
            )
        };
        let mut diagnosis = self
            .diagnosis(code, true, &STATUS_KINDS, &(message + also))
            .with_kinds_of(self, &["recover-response", "recover-unfinished"]);
        let own = self.last_status_line().cloned();
        diagnosis.evidence.retain(|line| Some(line) != own.as_ref());
        diagnosis.evidence.splice(0..0, own);
        Some(diagnosis)
    }

    /// Returns the diagnoses of this host. Every kind of bad line is in one of them.
    pub fn diagnoses(&self) -> Vec<Diagnosis> {
        let mut diagnoses = Vec::new();
        diagnoses.extend(self.diagnose_origin());
        self.report_missing_parts(&mut diagnoses);
        if let Some(died) = &self.died {
            let message = "the process crashed or was killed, and this log does not show that it started again";
            let mut diagnosis = self.diagnosis(
                "process-died",
                true,
                &["crashed", "aborted", "process-exited"],
                message,
            );
            diagnosis
                .evidence
                .retain(|sample| (&sample.file, sample.line) > (&died.file, died.line));
            diagnosis.evidence.insert(0, died.clone());
            diagnoses.push(diagnosis);
        }
        diagnoses.extend(self.diagnose_start());
        diagnoses.extend(self.diagnose_not_voting());
        if self.has_recover_requests_until_end() {
            let message =
                "another replica does not vote: it still sends requests when this log ends";
            diagnoses.push(self.diagnosis(
                "others-not-voting",
                true,
                &["recover-request"],
                message,
            ));
        }
        let committed = self
            .elections
            .iter()
            .rev()
            .find(|election| election.end == Some(LeaderEnd::Commit));
        if committed.is_some_and(|election| election.committed_nothing) {
            let message = "a backup without any task was committed: all tasks that ran before are killed, or keep running without a scheduler";
            let kinds = ["recovery-commit", "snapshot-empty"];
            diagnoses.push(self.diagnosis("nothing-committed", true, &kinds, message));
        }
        diagnoses.extend(
            RULES
                .iter()
                .filter_map(|(code, kinds, message)| self.diagnose_by_rule(code, kinds, message)),
        );
        diagnoses.extend(diagnose_open_errors(self));
        diagnoses.extend(self.diagnose_other_bad_lines(&diagnoses));
        diagnoses
    }

    /// Returns the diagnosis of a rule if there are lines of its kinds.
    fn diagnose_by_rule(&self, code: &str, kinds: &[&str], message: &str) -> Option<Diagnosis> {
        let counting = kinds.iter().filter(|kind| match **kind {
            "writer-retry" => self.is_writer_refused(),
            // This line only counts together with the others.
            "connecting-master" => false,
            _ => true,
        });
        let lines: u64 = counting.map(|kind| self.count(kind)).sum();
        if lines == 0 {
            return None;
        }
        // A problem that has been fixed since is reported, but is no longer bad.
        let (bad, more) = match code {
            "not-initialized" if self.is_voting() => (false, "; this replica votes now"),
            "directory-damaged" if self.unopened.is_none() && !self.warnings_only => {
                (false, "; it was opened later")
            }
            "not-registering" if self.has_registered_since(kinds) => {
                (false, "; a leader registered later")
            }
            "state-empty"
                if self.elections.last().is_some_and(|election| {
                    election.empty_state && !election.registered && election.end.is_none()
                }) =>
            {
                (true, "; otherwise stop it before it registers")
            }
            _ => (code != "frames-aborted", ""),
        };
        let message = format!("{message}{more} ({})", self.describe_count(lines, kinds));
        Some(self.diagnosis(code, bad, kinds, &message))
    }

    /// Whether the newest leader registered after the last line of these kinds.
    fn has_registered_since(&self, kinds: &[&str]) -> bool {
        let last = self.last_time_of(kinds);
        self.elections
            .last()
            .is_some_and(|newest| newest.registered && newest.started_ms > last)
    }

    /// Describes how many lines there are of these kinds, and how long before the end of the log the last one was, if
    /// they have stopped.
    fn describe_count(&self, lines: u64, kinds: &[&str]) -> String {
        let times = plural(lines, "line");
        match self
            .last_ms
            .zip(self.last_time_of(kinds))
            .map(|(end, last)| end - last)
        {
            Some(ago @ REPORT_AGE_MS..) => {
                format!(
                    "{times}, the last {} before the log ends",
                    duration(ago.unsigned_abs())
                )
            }
            _ => times,
        }
    }

    /// Reports bad lines that no other diagnosis has.
    fn diagnose_other_bad_lines(&self, diagnoses: &[Diagnosis]) -> Option<Diagnosis> {
        let remaining = self.counts.iter().filter(|(kind, count)| {
            count.health == LineHealth::Bad
                && !diagnoses
                    .iter()
                    .any(|diagnosis| diagnosis.kinds.contains(kind))
        });
        let (kinds, descriptions): (Vec<&str>, Vec<String>) = remaining
            .map(|(kind, count)| {
                (
                    kind.as_str(),
                    format!("{kind} ({}): {}", count.count, count.meaning),
                )
            })
            .unzip();
        (!kinds.is_empty())
            .then(|| self.diagnosis("bad-lines", true, &kinds, &descriptions.join("; ")))
    }
}
