//! Reads what a scheduler has written since it was started: how far it has come, and its last errors.
//!
//! A pattern only tells that a process has ended. The errors are found without one, by their level or their words.

use super::{
    error_report::{ErrorReport, is_flag_error},
    line::{parse, unwrap_line},
    patterns::{CRASHED, LineHealth, PatternTable},
    summary::START_FAILED,
    time::LogClock,
};

/// The number of different errors to show. The last one may only follow from the one before it.
const ERRORS_SHOWN: usize = 2;
/// Words of an error that a shell, a launcher or Java has written without a level.
const ERROR_WORDS: [&str; 12] = [
    "error",
    "exception",
    "fatal",
    "fail",
    "denied",
    "not found",
    "no such",
    "cannot",
    "can't",
    "unable",
    "invalid",
    "killed",
];
/// Kinds of lines after which the process is gone.
const END_KINDS: [&str; 5] = [
    START_FAILED,
    CRASHED,
    "process-exited",
    "recover-failed",
    "dead",
];
/// Kinds of lines that a leader without a quorum repeats for ever.
const WAITING_KINDS: [&str; 3] = ["writer-retry", "recovery-waiting", "recover-unfinished"];
/// The logger of HTTP requests. Its lines show that someone asks, and not that the start goes on.
const REQUEST_LOG: &str = "RequestLog";
/// A leader that has a quorum needs one try to start the log's writer, or two if another one competes.
const WRITER_TRIES_MAX: usize = 2;
/// Guava's words for a service that has failed. That service has logged the reason before.
const SERVICE_FAILED: &str = "Expected to be healthy after starting";

/// How far the newest process has come.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum StartStage {
    /// It has not opened its replica yet.
    #[default]
    Launching,
    /// It stands in the election.
    Standing,
    /// It is elected, and reads the replicated log.
    Loading,
    /// It is elected, but no quorum of replicas answers it.
    WithoutQuorum,
    /// It is elected, but has other trouble with the replicated log.
    Stuck,
    /// It has read the replicated log.
    Loaded,
    /// It has logged its end.
    Ended,
}

/// The output of a scheduler since its start. A supervisor may have started several processes in that time.
#[derive(Debug, Clone, Default)]
pub struct StartOutput {
    pub stage: StartStage,
    /// The number of lines about the end of a process, since one has last come further than that.
    pub ends: usize,
    /// True if the last process that ended was reading the log as the leader. The next leader may succeed.
    pub has_failed_as_leader: bool,
    /// The last line as it was written, apart from requests. It changes as long as the start goes on.
    pub newest_line: String,
    /// How often it has tried to start the log's writer since its election.
    writer_tries: usize,
    /// The last different errors, oldest first, and whether the process is known to end with each.
    errors: Vec<(ErrorReport, bool)>,
    /// True while lines may continue the last error.
    is_in_error: bool,
    last_line: Option<ErrorReport>,
}

impl StartOutput {
    pub fn read(bytes: &[u8]) -> Self {
        let (table, clock) = (PatternTable::built_in(), LogClock::default());
        let mut output = Self::default();
        for line in String::from_utf8_lossy(bytes).lines() {
            let (_, text) = unwrap_line(line, &clock);
            for text in text.lines().filter(|text| !text.trim().is_empty()) {
                output.read_line(&table, text, &clock);
            }
        }
        output
    }

    /// Returns the last errors in one line. An error that is known to end the process needs no other.
    pub fn error(&self) -> Option<String> {
        let fatal = self.errors.iter().rfind(|(_, is_fatal)| *is_fatal);
        if let Some(reason) = fatal.map(|(error, _)| error.reason())
            && !reason.contains(SERVICE_FAILED)
        {
            return Some(reason);
        }
        let mut reasons = Vec::new();
        for reason in self.errors.iter().rev().map(|(error, _)| error.reason()) {
            if reasons.len() < ERRORS_SHOWN && !reasons.contains(&reason) {
                reasons.insert(0, reason);
            }
        }
        (!reasons.is_empty()).then(|| reasons.join("; "))
    }

    /// Returns the message of the last line, apart from stack traces.
    pub fn last_line(&self) -> Option<String> {
        self.last_line.as_ref().map(ErrorReport::reason)
    }

    fn read_line(&mut self, table: &PatternTable, text: &str, clock: &LogClock) {
        let line = parse(text, clock);
        if line
            .origin
            .is_some_and(|origin| origin.contains(REQUEST_LOG))
        {
            return;
        }
        text.clone_into(&mut self.newest_line);
        self.is_in_error &= line.level.is_none();
        if self.is_in_error
            && let Some((error, _)) = self.errors.last_mut()
            && error.read(line.message)
        {
            return;
        }
        self.last_line = Some(ErrorReport::new(line.message));
        let pattern = table
            .find(line.message.as_bytes(), true)
            .and_then(|(index, _)| table.patterns().get(index));
        let kind = if is_flag_error(line.level, text.as_bytes()) {
            START_FAILED
        } else {
            pattern.map_or("", |pattern| &pattern.kind)
        };
        let is_error = match line.level {
            Some(level) => matches!(level, 'E' | 'F'),
            // The dump of a crash has no reason, and an indented line explains another one.
            None if kind == CRASHED && self.stage == StartStage::Ended => false,
            None if text.starts_with(char::is_whitespace) => false,
            None => END_KINDS.contains(&kind) || has_error_word(line.message),
        };
        if is_error {
            self.add_error(line.message, kind == START_FAILED);
        }
        let is_bad = pattern.is_some_and(|pattern| pattern.health == LineHealth::Bad);
        self.writer_tries += usize::from(kind == "writer-starting");
        if END_KINDS.contains(&kind) || line.level == Some('F') {
            self.note_end();
        } else if matches!(self.stage, StartStage::Loading | StartStage::Stuck)
            && kind == "writer-starting"
            && self.writer_tries > WRITER_TRIES_MAX
        {
            self.stage = StartStage::WithoutQuorum;
        } else if self.stage == StartStage::Loading && (is_bad || WAITING_KINDS.contains(&kind)) {
            self.stage = StartStage::Stuck;
        } else {
            self.note_progress(kind);
        }
    }

    fn add_error(&mut self, message: &str, is_fatal: bool) {
        const KEPT_MAX: usize = 20;
        if self.errors.len() == KEPT_MAX {
            self.errors.remove(0);
        }
        self.errors.push((ErrorReport::new(message), is_fatal));
        self.is_in_error = true;
    }

    fn note_end(&mut self) {
        if self.stage != StartStage::Ended {
            self.has_failed_as_leader = matches!(
                self.stage,
                StartStage::Loading | StartStage::WithoutQuorum | StartStage::Stuck
            );
        }
        self.ends += 1;
        self.stage = StartStage::Ended;
    }

    fn note_progress(&mut self, kind: &str) {
        self.stage = match kind {
            "process-start" => StartStage::Launching,
            "storage-prepared" => StartStage::Standing,
            "elected" => StartStage::Loading,
            "writer-started" if self.stage == StartStage::WithoutQuorum => StartStage::Loading,
            "storage-ready" | "active" => StartStage::Loaded,
            _ => return,
        };
        self.writer_tries = 0;
        if self.stage == StartStage::Loaded
            || self.stage == StartStage::Standing && !self.has_failed_as_leader
        {
            (self.ends, self.has_failed_as_leader) = (0, false);
            self.errors.clear();
        }
    }
}

fn has_error_word(message: &str) -> bool {
    let message = message.to_lowercase();
    !message.contains("warning") && ERROR_WORDS.iter().any(|word| message.contains(word))
}
