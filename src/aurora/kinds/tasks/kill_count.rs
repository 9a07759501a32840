//! Says how many tasks a prediction kills, and what it does not know.
//!
//! A number is exact only if the Mesos master listed every running task. The number in the commit's phrase comes from
//! here, so that a missing prediction never reads as "0 tasks".

use actions::prelude::*;
use aurora::impact::{RestoreImpact, TaskFate};
use runbook::output::Shape;

/// Stands for the number in "kill … tasks" if there is none.
const UNKNOWN_NUMBER: &str = "an unknown number of";
/// Stands before a number that may be too low.
const AT_LEAST: &str = "at least ";

/// The number of tasks that Aurora kills at its first implicit reconciliation.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum KillCount {
    Exact(u64),
    /// The master's list of running tasks is incomplete.
    AtLeast(u64),
    #[default]
    Unknown,
}

impl KillCount {
    /// Tasks on unreachable agents leave a number above 0 exact: no reconciliation finds them, and they are named.
    pub fn new(impact: &RestoreImpact) -> Self {
        match impact.kills() {
            0 if !impact.is_complete() => Self::Unknown,
            kills if impact.live.running.is_some() => Self::Exact(kills),
            kills => Self::AtLeast(kills),
        }
    }

    /// Reads its output from a template.
    pub fn parse(text: &str) -> Result<Self, String> {
        let number = |text| parse_number(text, "a number of tasks");
        match text.strip_prefix(AT_LEAST) {
            Some(rest) => number(rest).map(Self::AtLeast),
            None if text == UNKNOWN_NUMBER => Ok(Self::Unknown),
            None => number(text).map(Self::Exact),
        }
    }

    /// Reads a text of [`Self::total_with`]; `None` for any other.
    pub fn parse_total(text: &str) -> Option<Self> {
        Self::parse(text.strip_suffix(" tasks").or(text.strip_suffix(" task"))?).ok()
    }

    /// Returns these tasks and those that are killed later, to complete "kill …".
    pub fn total_with(self, later: u64) -> String {
        match self {
            Self::Exact(kills) => text::words::count(kills + later, "task").replace(',', ""),
            Self::AtLeast(kills) => format!("{AT_LEAST}{}", Self::Exact(kills).total_with(later)),
            Self::Unknown => format!("{UNKNOWN_NUMBER} tasks"),
        }
    }

    pub fn exact(self) -> Option<u64> {
        match self {
            Self::Exact(kills) => Some(kills),
            Self::AtLeast(_) | Self::Unknown => None,
        }
    }
}

/// The number, or words that fit in its place in "kill … tasks".
impl Output for KillCount {
    fn shape() -> Shape {
        Shape::Text
    }

    fn from_json(value: &Value) -> Option<Self> {
        value
            .as_u64()
            .map(Self::Exact)
            .or_else(|| Self::parse(value.as_str()?).ok())
    }

    fn to_json(&self) -> Value {
        match self {
            Self::Exact(kills) => (*kills).into(),
            Self::AtLeast(kills) => format!("{AT_LEAST}{kills}").into(),
            Self::Unknown => UNKNOWN_NUMBER.into(),
        }
    }
}

/// Describes what the prediction does not know, in sentences; empty if it knows everything.
pub(crate) fn describe_unknowns(impact: &RestoreImpact) -> String {
    let unreachable = impact.describe_unreachable();
    let mut sentences = Vec::new();
    if let Some(note) = impact.unknowns.first()
        && (unreachable.is_empty() || impact.live.running.is_none())
    {
        sentences.push(text::words::capitalized(note.message.trim_end_matches('.')) + ".");
    }
    sentences.extend((!unreachable.is_empty()).then_some(unreachable));
    // The master's tasks are the only trace of newer jobs.
    if impact.live.running == Some(0) && impact.counts.get(TaskFate::Restarted) > 0 {
        sentences.push(
            "No task was running, so the master cannot show whether this state lacks newer jobs."
                .to_owned(),
        );
    }
    sentences.join(" ")
}
