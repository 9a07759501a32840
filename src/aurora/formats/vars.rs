//! Reads a scheduler's metrics from `/vars` (lines of name and value) and `/vars.json` (one object).
//!
//! A missing name means "not in this release, or not exported yet", never zero, so every function here can return that
//! a value is unknown. Values may contain secrets (environment, command line), which are removed before they are
//! shown.

use super::{flags::Flags, releases::traces::release_of_jar};
use std::collections::BTreeMap;
use std::fmt;
use thiserror::Error;

/// The largest number of names. A real scheduler of 0.23 exports about 800.
pub const VARS_MAX: usize = 20_000;

/// One exported value.
#[derive(Clone, Debug, PartialEq)]
pub enum VarValue {
    /// A whole number.
    Int(i64),
    /// Another number.
    Float(f64),
    Text(String),
}

impl VarValue {
    /// Returns the number. A fraction is rounded down.
    pub fn as_int(&self) -> Option<i64> {
        match self {
            Self::Int(number) => Some(*number),
            Self::Float(number) if number.is_finite() => Some(*number as i64),
            Self::Float(_) | Self::Text(_) => None,
        }
    }

    /// The text, if it is text.
    pub fn as_text(&self) -> Option<&str> {
        if let Self::Text(text) = self {
            Some(text)
        } else {
            None
        }
    }

    fn parse(text: &str) -> Self {
        if let Ok(number) = text.parse() {
            Self::Int(number)
        } else if text.starts_with(|c: char| c.is_ascii_digit() || c == '-')
            && let Ok(number) = text.parse()
        {
            Self::Float(number)
        } else {
            Self::Text(text.to_owned())
        }
    }
}

/// Returns true for the characters that occur in real names.
fn is_name(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_')
        && text
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "_-./:".contains(c))
}

impl fmt::Display for VarValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Int(number) => write!(f, "{number}"),
            Self::Float(number) => write!(f, "{number:?}"),
            Self::Text(text) => f.write_str(text),
        }
    }
}

/// The reason why a text is not an answer of `/vars`.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum VarsError {
    /// Not a JSON object of numbers and texts.
    #[error("not a JSON object of exported values: {0}")]
    Json(String),
    /// A line without name and value.
    #[error("line {line} is not a name and a value")]
    Line {
        /// Counted from 1.
        line: usize,
    },
    /// More than [`VARS_MAX`] names.
    #[error("more than {VARS_MAX} exported values")]
    TooMany,
    /// No name at all.
    #[error("no exported value")]
    Empty,
}

/// Everything a scheduler exports.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Vars {
    /// Values by name.
    pub values: BTreeMap<String, VarValue>,
}

/// State of the scheduler process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SchedulerLifecycle {
    /// It has not begun.
    Idle,
    /// Opens its replica of the log.
    PreparingStorage,
    /// It is a candidate in the election. Followers stay in this state.
    StoragePrepared,
    /// It was elected, replays the log, and then waits for Mesos. The state begins before the replay is complete.
    LeaderAwaitingRegistration,
    /// It is registered and works.
    Active,
    /// It ends.
    Dead,
}

impl SchedulerLifecycle {
    /// Every state, in their order.
    pub const ALL: [Self; 6] = [
        Self::Idle,
        Self::PreparingStorage,
        Self::StoragePrepared,
        Self::LeaderAwaitingRegistration,
        Self::Active,
        Self::Dead,
    ];

    /// Aurora's name.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Idle => "IDLE",
            Self::PreparingStorage => "PREPARING_STORAGE",
            Self::StoragePrepared => "STORAGE_PREPARED",
            Self::LeaderAwaitingRegistration => "LEADER_AWAITING_REGISTRATION",
            Self::Active => "ACTIVE",
            Self::Dead => "DEAD",
        }
    }

    /// Name of the gauge that is 1 in this state.
    pub fn gauge(self) -> String {
        format!("scheduler_lifecycle_{}", self.name())
    }

    /// Returns whether the process won the election.
    pub const fn is_leading(self) -> bool {
        matches!(self, Self::LeaderAwaitingRegistration | Self::Active)
    }
}

impl fmt::Display for SchedulerLifecycle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The reason why the state of a scheduler is unknown although it answered.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum LifecycleUnknown {
    /// None of the gauges is exported.
    #[error("the scheduler has no scheduler_lifecycle metric")]
    Missing,
    /// All exported gauges are 0: they were read during a change, or the state is unknown to Firstlight.
    #[error("none of the scheduler_lifecycle metrics is 1")]
    NoneSet,
    /// More than one gauge is 1: they were read during a change.
    #[error("several scheduler_lifecycle metrics are 1: {0:?}")]
    Several(Vec<SchedulerLifecycle>),
}

impl Vars {
    /// Reads `/vars`: one name and value a line, split at the first space.
    pub fn parse_lines(text: &str) -> Result<Self, VarsError> {
        let mut values = BTreeMap::new();
        for (index, line) in text.lines().enumerate() {
            if line.trim().is_empty() {
                continue;
            }
            let (name, value) = line.split_once(' ').unwrap_or((line, ""));
            // A later line may continue a value with a line break, so only the first line shows what page it is.
            let is_invalid = if values.is_empty() {
                !is_name(name)
            } else {
                name.contains(['<', '>', '{', '}'])
            };
            if is_invalid || name.is_empty() {
                return Err(VarsError::Line { line: index + 1 });
            }
            if values.len() >= VARS_MAX {
                return Err(VarsError::TooMany);
            }
            values.insert(name.to_owned(), VarValue::parse(value.trim_end()));
        }
        Self::from_values(values)
    }

    /// Reads `/vars.json`: one object. Values that are neither numbers nor texts stay as JSON text.
    pub fn parse_json(text: &str) -> Result<Self, VarsError> {
        let object: serde_json::Map<String, serde_json::Value> =
            serde_json::from_str(text).map_err(|error| VarsError::Json(error.to_string()))?;
        if object.len() > VARS_MAX {
            return Err(VarsError::TooMany);
        }
        let values = object
            .into_iter()
            .map(|(name, value)| (name, json_value(value)))
            .collect();
        Self::from_values(values)
    }

    fn from_values(values: BTreeMap<String, VarValue>) -> Result<Self, VarsError> {
        if values.is_empty() {
            Err(VarsError::Empty)
        } else {
            Ok(Self { values })
        }
    }

    /// Returns the whole number with this name.
    pub fn int(&self, name: &str) -> Option<i64> {
        self.values.get(name)?.as_int()
    }

    /// Returns the text with this name.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.values.get(name)?.as_text()
    }

    /// Returns the state of the process.
    pub fn lifecycle(&self) -> Result<SchedulerLifecycle, LifecycleUnknown> {
        if SchedulerLifecycle::ALL
            .iter()
            .all(|state| self.int(&state.gauge()).is_none())
        {
            return Err(LifecycleUnknown::Missing);
        }
        let mut set = SchedulerLifecycle::ALL.to_vec();
        set.retain(|state| self.int(&state.gauge()) == Some(1));
        match set.as_slice() {
            [] => Err(LifecycleUnknown::NoneSet),
            [state] => Ok(*state),
            _ => Err(LifecycleUnknown::Several(set)),
        }
    }

    /// The command line of the process: main class and every flag as given.
    pub fn command_line(&self) -> Option<&str> {
        ["jvm_prop_sun.java.command", "jvm_prop_sun_java_command"]
            .iter()
            .find_map(|name| self.text(name))
    }

    /// Returns the flags of the command line. Quotes are lost there, so a value with spaces is cut.
    pub fn flags(&self) -> Option<Flags> {
        self.command_line().map(Flags::parse_line)
    }

    /// Returns a variable of the scheduler's environment.
    pub fn environment(&self, name: &str) -> Option<String> {
        let name = format!("system_env_{name}");
        let text = self.text(&name).map(str::to_owned);
        text.or_else(|| Some(self.int(&name)?.to_string()))
    }

    /// Returns the version of the build, or else the release in the name of Aurora's jar.
    pub fn release(&self) -> Option<String> {
        let names = ["jvm_prop_java_class_path", "jvm_prop_java.class.path"];
        let of_jar = || release_of_jar(names.iter().find_map(|name| self.text(name))?);
        self.build_version().or_else(|| of_jar().map(str::to_owned))
    }

    /// Returns the version of the build, if it has one. 0.7 and 0.8 have none.
    pub fn build_version(&self) -> Option<String> {
        [
            "build.build.version",
            "build_version",
            "build.version",
            "build_build_version",
            "build_build.version",
        ]
        .iter()
        .find_map(|name| self.values.get(*name))
        .map(ToString::to_string)
    }
}

fn json_value(value: serde_json::Value) -> VarValue {
    match value {
        serde_json::Value::String(text) => VarValue::Text(text),
        serde_json::Value::Number(number) => match (number.as_i64(), number.as_f64()) {
            (Some(int), _) => VarValue::Int(int),
            (None, Some(float)) => VarValue::Float(float),
            (None, None) => VarValue::Text(number.to_string()),
        },
        other => VarValue::Text(other.to_string()),
    }
}
