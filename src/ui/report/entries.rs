//! The contents of a report. Serialized, they are the JSON report: times are in UTC, durations in milliseconds.

use serde::Serialize;
use serde_json::Value;

use super::{
    DrillSection,
    leftovers::Leftovers,
    status::{Losses, SessionSummary},
};
use session::{Finding, RecordedAnswer};
use text::{units::Stamp, words::utc_time};

/// A point in time.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Moment {
    /// In words.
    pub at: String,
    /// In milliseconds since 1970, UTC.
    pub utc_ms: i64,
}

impl Moment {
    /// From milliseconds since 1970, UTC.
    pub(super) fn from_ms(utc_ms: i64) -> Self {
        Self {
            at: engine::journal::utc_text(utc_ms),
            utc_ms,
        }
    }
}

impl From<Stamp> for Moment {
    fn from(at: Stamp) -> Self {
        Self::from_ms(at.utc_ms)
    }
}

/// The whole report.
#[derive(Serialize)]
pub struct SessionReport {
    /// Version of the JSON format.
    pub format: u32,
    pub session: String,
    /// The cluster's name.
    pub cluster: String,
    /// True for a practice cluster.
    pub practice: bool,
    /// `recovery` or `training`.
    pub mode: runbook::Mode,
    /// The runbook's title.
    pub title: String,
    /// The runbook's name, as the operator typed it.
    pub runbook: String,
    /// SHA-256 of the runbook's text.
    pub runbook_sha256: String,
    /// The inventory's name, as the operator typed it.
    pub inventory: String,
    /// When the session was opened.
    pub began: Moment,
    /// When the newest event happened.
    pub last: Moment,
    /// Time from the first to the newest event.
    pub took_ms: u64,
    /// Number of records.
    pub records: u64,
    /// Hash of the last record. It covers the whole journal.
    pub head: String,
    #[serde(flatten)]
    pub summary: SessionSummary,
    /// The end of a drill. The caller adds it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub drill: Option<DrillSection>,
    /// The decisions, in order.
    pub decisions: Vec<DecisionEntry>,
    /// The people who drove the session, with one entry for each process.
    pub presences: Vec<DriverEntry>,
    /// Accepted consequences.
    pub acknowledged: Vec<Remark>,
    /// All answers, also those that were changed later.
    pub answers: Vec<AnswerEntry>,
    /// Confirmed steps.
    pub confirmations: Vec<ConfirmationEntry>,
    /// Checklist items that were ticked or unticked.
    pub ticks: Vec<Remark>,
    /// All actions.
    pub commands: Vec<CommandEntry>,
    /// All checks with their newest findings.
    pub evidence: Vec<CheckEntry>,
    /// Failed checks that counted as passed.
    pub overrides: Vec<OverrideEntry>,
    /// Why the session ran without a lock against other sessions, if it did.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missing_lock: Option<String>,
    /// Steps that were done by hand.
    pub by_hand: Vec<Remark>,
    /// Steps that had to run again.
    pub reopened: Vec<Remark>,
    pub notes: Vec<Remark>,
    /// Actions with an unknown result.
    pub doubts: Vec<DoubtEntry>,
    /// The blocks that a person has asked Firstlight to run.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub blocks: Vec<session::BlockRun>,
    /// Results of earlier steps that had changed.
    pub drift: Vec<DriftEntry>,
    /// Steps and actions that did not run.
    pub not_done: Vec<NotDoneEntry>,
    #[serde(flatten)]
    pub(super) remains: Leftovers,
    /// Losses that actions and checks have reported.
    pub lost: Vec<LossEntry>,
    #[serde(flatten)]
    pub(super) losses: Losses,
    /// All steps with their times, in the runbook's order.
    pub steps: Vec<StepTime>,
    /// All events in order.
    pub timeline: Vec<TimelineEntry>,
}

impl SessionReport {
    /// The time of day in UTC. The date is added if it is another day than at the beginning.
    pub(super) fn clock(&self, at: &Moment) -> String {
        self.clock_ms(at.utc_ms)
    }

    /// Like [`Self::clock`], for milliseconds since 1970.
    pub(super) fn clock_ms(&self, at_ms: i64) -> String {
        let at = utc_time(at_ms);
        let at = at.strip_suffix(" UTC").unwrap_or(&at);
        match at.split_once(' ') {
            Some((day, time)) if utc_time(self.began.utc_ms).starts_with(day) => time,
            _ => at,
        }
        .to_owned()
    }
}

/// A decision, with what was known at that moment.
#[derive(Default, Serialize)]
pub struct DecisionEntry {
    /// True if it only says what happened between two decisions, such as a resume.
    #[serde(skip)]
    pub is_interlude: bool,
    /// When it was made.
    pub at: Moment,
    /// The person who made it.
    pub by: String,
    /// The decision.
    pub what: String,
    /// The answers; empty if nothing was asked.
    pub answers: Vec<String>,
    /// The typed phrase, if one was needed.
    pub typed: Option<String>,
    /// The reason, if one was needed.
    pub because: Option<String>,
    /// The facts that were known.
    pub on: Vec<DecisionFact>,
    /// The steps that changed something because of it.
    pub done: Vec<String>,
    /// True if the session had still changed nothing after them.
    #[serde(skip)]
    pub had_nothing_to_do: bool,
    /// True if its step is done, and is one that changes nothing.
    #[serde(skip)]
    pub only_asked: bool,
    /// When the last of them was done.
    pub done_at: Option<Moment>,
}

/// A fact behind a decision.
#[derive(Serialize)]
pub struct DecisionFact {
    /// Its subject in a word; empty for a text about the decision itself.
    pub about: String,
    /// The fact.
    pub seen: String,
}

/// A process that drove the session.
#[derive(Serialize)]
pub struct DriverEntry {
    /// The person who started it.
    pub operator: String,
    /// On which machine.
    pub machine: String,
    /// With which version of Firstlight.
    pub version: String,
    /// Its first event.
    pub from: Moment,
    /// Its last event.
    pub to: Moment,
    /// Why it left; `None` if it was killed or still drives the session.
    pub left: Option<String>,
    /// How long nobody had driven the session before.
    pub away_ms: u64,
}

/// A text by a person, with its subject.
#[derive(Serialize)]
pub struct Remark {
    /// When it was written.
    pub at: Moment,
    /// The author.
    pub by: String,
    /// The title of the step, if it is about one.
    pub step: Option<String>,
    /// The host, if it is about one.
    pub host: Option<String>,
    pub text: String,
}

/// An answer to a question.
#[derive(Serialize)]
pub struct AnswerEntry {
    /// When it was given.
    pub at: Moment,
    /// The person who gave it.
    pub by: String,
    /// The question's id in the runbook.
    pub input: String,
    /// The question.
    pub title: String,
    /// The answer.
    pub given: AnswerValue,
}

/// The value of an answer.
#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
pub enum AnswerValue {
    /// The answer was withdrawn.
    TakenBack,
    #[serde(untagged)]
    Answer(RecordedAnswer),
}

/// A confirmed step.
#[derive(Serialize)]
pub struct ConfirmationEntry {
    /// When it was confirmed.
    pub at: Moment,
    /// The person who confirmed it.
    pub by: String,
    /// The step's title.
    pub step: String,
    /// The typed phrase, if one was needed.
    pub typed: Option<String>,
    /// The text on the screen.
    pub shown: String,
}

/// An action.
#[derive(Default, Serialize)]
pub struct CommandEntry {
    /// Its id, which is also the name of its output file.
    pub attempt: String,
    /// The step's title.
    pub step: String,
    pub host: String,
    /// The command.
    pub what: String,
    /// True if it undoes an earlier change.
    pub undoes: bool,
    /// The checks immediately before it.
    pub guards: Vec<String>,
    /// When it started.
    pub at: Moment,
    /// How long it took, if that is known.
    pub took_ms: Option<u64>,
    /// `done`, `refused`, `failed`, `in doubt`, `not begun` or `no result`.
    pub outcome: &'static str,
    /// Its report, or the reason why it failed.
    pub said: String,
    /// Further lines.
    pub details: Vec<String>,
}

/// A check.
#[derive(Default, Serialize)]
pub struct CheckEntry {
    /// The step's title.
    pub step: String,
    pub host: String,
    /// The meaning of the check.
    pub gate: String,
    /// The command.
    pub what: String,
    /// The last finding; `None` if it never ran.
    pub finding: Option<Finding>,
    /// The finding in words.
    pub seen: String,
    /// When it was found.
    pub at: Option<Moment>,
    /// Further lines.
    pub details: Vec<String>,
    /// Why it was not needed, if it was not.
    pub not_needed: Option<String>,
    /// Why it counted as passed although it failed, if it did.
    pub overridden: Option<String>,
    /// How often its finding changed.
    pub changes: u64,
}

/// A failed check that counted as passed.
#[derive(Serialize)]
pub struct OverrideEntry {
    /// When that was decided.
    pub at: Moment,
    /// The person who decided it.
    pub by: String,
    /// The step's title.
    pub step: String,
    pub host: String,
    /// The meaning of the check.
    pub gate: String,
    /// The earlier result.
    pub seen: String,
    /// True if the check had failed, and false if it had no result.
    pub failed: bool,
    pub reason: String,
}

/// An action with an unknown result.
#[derive(Serialize)]
pub struct DoubtEntry {
    /// When the problem came up.
    pub at: Moment,
    /// The id of the action.
    pub attempt: String,
    /// The step's title.
    pub step: String,
    pub host: String,
    /// The command.
    pub what: String,
    /// Why the result was unknown.
    pub why: String,
    /// The answer, once there is one.
    pub settled: Option<DoubtResolution>,
}

/// The answer to an unknown result.
#[derive(Serialize)]
pub struct DoubtResolution {
    /// When it became known.
    pub at: Moment,
    /// Whether the action had happened; `None` if the step was done by hand.
    pub happened: Option<bool>,
    /// How that is known.
    pub how: String,
}

/// A result of an earlier step that had changed.
#[derive(Serialize)]
pub struct DriftEntry {
    /// When that was found.
    pub at: Moment,
    /// The step's title.
    pub step: String,
    pub host: String,
    /// The meaning of the check.
    pub gate: String,
    /// The new finding.
    pub finding: Finding,
    /// The finding in words.
    pub seen: String,
    /// True if that was still so at the end.
    pub open: bool,
}

/// A step or an action that did not run.
#[derive(Serialize)]
pub struct NotDoneEntry {
    /// The step's title.
    pub step: String,
    /// The host, if it is about only one.
    pub host: Option<String>,
    /// `skipped` by the engineer, `not needed` by its condition, or `not reached`.
    pub how: &'static str,
    /// The reason.
    pub why: String,
}

/// A loss.
#[derive(Serialize)]
pub struct LossEntry {
    /// The step's title.
    pub step: String,
    /// The host that reported it.
    pub host: String,
    /// The name of the output that reported it.
    pub kind: String,
    /// The reported value.
    pub what: Value,
}

/// A step with its times.
#[derive(Debug, Serialize)]
pub struct StepTime {
    /// The phase's title.
    pub phase: String,
    /// The phase that people see.
    #[serde(skip)]
    pub shown_phase: String,
    /// The step's title.
    pub step: String,
    /// Its status in one word.
    pub status: &'static str,
    /// When it became the current step.
    pub ready: Option<Moment>,
    /// When it started.
    #[serde(skip)]
    pub started: Option<Moment>,
    /// Time until its start, in which a person read and decided.
    pub waited_ms: Option<u64>,
    /// The same without the time in which other steps ran, if the session went back.
    #[serde(skip)]
    pub own_wait_ms: Option<u64>,
    /// Time from its start to its end, or to the newest event.
    pub worked_ms: Option<u64>,
    /// True if a person does its work before it starts.
    #[serde(skip)]
    pub is_manual: bool,
    #[serde(skip)]
    pub is_done: bool,
    /// True if an answers file confirmed it.
    #[serde(skip)]
    pub is_unattended: bool,
}

/// A line of the timeline.
#[derive(Serialize)]
pub struct TimelineEntry {
    /// Number of the record.
    pub seq: u64,
    /// When it happened.
    pub at: Moment,
    /// Time since the session was opened.
    pub since_ms: u64,
    /// What happened.
    pub text: String,
    /// The same, with times in the form of the other texts.
    #[serde(skip)]
    pub words: String,
}
