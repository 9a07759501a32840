//! The releases that a practice cluster can play. Their habits come from recordings, and not from Firstlight's own
//! knowledge of releases, so that each can show the other's mistakes.

use aurora::value::Struct;
use serde::{Deserialize, Serialize};

use super::scheduler::thrift::{struct_of, with_field};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Release {
    #[serde(rename = "0.8")]
    V0_8,
    #[default]
    #[serde(rename = "0.22")]
    V0_22,
}

impl Release {
    pub fn parse(text: &str) -> Result<Self, &'static str> {
        match text {
            "0.8" | "0.8.0" => Ok(Self::V0_8),
            "0.22" | "0.22.0" => Ok(Self::V0_22),
            _ => Err("a practice cluster plays 0.8 or 0.22"),
        }
    }

    pub fn is_old(self) -> bool {
        self == Self::V0_8
    }

    pub fn version(self) -> &'static str {
        if self.is_old() { "0.8.0" } else { "0.22.0" }
    }

    pub(crate) fn mesos_version(self) -> &'static str {
        if self.is_old() { "0.22.0" } else { "1.6.1" }
    }

    pub(crate) fn framework_name(self) -> &'static str {
        if self.is_old() {
            "TwitterScheduler"
        } else {
            "Aurora"
        }
    }

    /// A snapshot of 0.8 does not name its build. Its other fields stay those of 0.22.
    pub(crate) fn own_snapshot(self, snapshot: Struct) -> Struct {
        if !self.is_old() {
            return snapshot;
        }
        let mut metadata = struct_of(&snapshot, 6);
        metadata.fields.retain(|(id, _)| *id != 8);
        with_field(&snapshot, 6, metadata)
    }
}
