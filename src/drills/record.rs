//! `drill.json`, the file next to a session's journal that makes it a drill.
//!
//! It never names the fault before the end: the seed stands for it. New versions may add members, and read all old
//! files.

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::Context as _;
use serde::{Deserialize, Serialize};

use super::{
    fault::{DEFAULT_SYSTEM, DrillFault, DrillSetup},
    surprise::{Surprise, TriggeredSurprise},
};
use driver::write_report::replace_file;
use engine::journal::SessionStore;

const FILE: &str = "drill.json";
/// The page that is printed at the end.
pub const DEBRIEF_FILE: &str = "debrief.txt";
/// Version of this file.
pub const FORMAT: u32 = 1;

/// A drill.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct DrillRecord {
    pub format: u32,
    /// The name of a shipped system, or the directory of the user's own.
    pub system: String,
    pub seed: u64,
    /// The people who began it.
    #[serde(default)]
    pub names: Vec<String>,
    /// The people who continued it, if Firstlight asked for their names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub joined: Vec<LateParticipant>,
    /// The directories of the session before `resume --from`. They get the result, too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub earlier_dirs: Vec<PathBuf>,
    /// The value of `--surprises`.
    pub surprises_from: Option<String>,
    #[serde(default)]
    pub surprises: Vec<Surprise>,
    #[serde(default)]
    pub happened: Vec<TriggeredSurprise>,
    /// The result, once the drill is over.
    pub result: Option<DrillResult>,
}

/// Somebody who continued a drill.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub struct LateParticipant {
    /// Right before the session was resumed, in milliseconds UTC.
    pub at_ms: i64,
    /// One name, or several with commas.
    pub name: String,
}

/// The result of a drill, for the list of all drills. Times are in milliseconds. A missing value is unknown.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct DrillResult {
    pub scenario: String,
    pub took_ms: u64,
    pub diagnosis_ms: Option<u64>,
    pub outage_ms: Option<u64>,
    /// True if the cluster was still down at the end.
    pub still_down: bool,
    /// Lost tasks, or revisions of etcd.
    pub lost: Option<u64>,
    /// True if the drill ended before that loss could be counted.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_predicted: bool,
    /// The loss of the best recovery.
    pub best: Option<u64>,
    /// Everyone who took part. Empty in old files.
    pub people: Vec<String>,
    /// Answers that were not the recommended ones, overridden checks and skipped steps.
    pub not_recommended: Option<usize>,
    /// Mistyped phrases.
    pub mistyped: Option<usize>,
    /// Help pages that were opened.
    pub help_pages: Option<usize>,
}

impl DrillRecord {
    /// Reads the file of a session. Returns `None` if the session is no drill.
    pub fn for_session(sessions: &SessionStore, id: &str) -> anyhow::Result<Option<Self>> {
        Self::read(sessions.dir(id)?.path())
    }

    /// Reads the file in a session's directory. Returns `None` if there is none.
    pub fn read(dir: &Path) -> anyhow::Result<Option<Self>> {
        let path = dir.join(FILE);
        let context = format!("reading {}", path.display());
        let bytes = match fs::read(path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            other => other.context(context.clone())?,
        };
        serde_json::from_slice(&bytes).map(Some).context(context)
    }

    /// Replaces the file completely or not at all.
    pub fn write(&self, dir: &Path) -> anyhow::Result<()> {
        replace_file(&dir.join(FILE), &serde_json::to_string_pretty(self)?, 0o600)
    }

    /// The hidden fault.
    pub fn fault(&self, setup: &DrillSetup) -> anyhow::Result<DrillFault> {
        let system = setup.system(&self.system);
        match &self.result {
            // The damages of a system may have changed since.
            Some(result) => DrillFault::from_name(&system, &result.scenario),
            None => DrillFault::from_seed(&system, self.seed),
        }
    }

    /// Everyone who took part, as far as it is known.
    pub fn people(&self) -> Vec<String> {
        if let Some(result) = &self.result
            && !result.people.is_empty()
        {
            return result.people.clone();
        }
        let joined = self.joined.iter().map(|person| person.name.clone());
        self.names.iter().cloned().chain(joined).collect()
    }

    /// The command that repeats the drill.
    pub fn repeat_command(&self) -> String {
        let seed = self.seed.to_string();
        let mut words = vec!["firstlight", "drill"];
        if self.system != DEFAULT_SYSTEM {
            words.push(&self.system);
        }
        words.extend(["--seed", &seed]);
        if let Some(from) = &self.surprises_from {
            words.extend(["--surprises", from]);
        }
        driver::page::shell_command(&words)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_with_missing_or_unknown_fields_are_read() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(DrillRecord::read(dir.path()).unwrap(), None);
        let text = r#"{"format":1,"system":"aurora","seed":4711,"new":true,"result":{"scenario":"lost-quorum","took_ms":5}}"#;
        fs::write(dir.path().join(FILE), text).unwrap();
        let record = DrillRecord::read(dir.path()).unwrap().unwrap();
        assert_eq!(record.repeat_command(), "firstlight drill --seed 4711");
        assert_eq!(record.result.as_ref().unwrap().lost, None);
        record.write(dir.path()).unwrap();
        assert_eq!(DrillRecord::read(dir.path()).unwrap(), Some(record));
    }
}
