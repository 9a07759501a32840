//! `undo`: undoes the changes of this session. The session does it, one change at a time.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{ChangeSpec, Fields, Kind, KindField, Role, Spec};

/// Undoes changes of this session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Undo {
    /// All changes that are not undone yet, newest first.
    Everything,
}

impl Kind {
    /// Creates the action of the step that a session adds to a runbook without a cleanup.
    pub fn undo_everything() -> Self {
        Undo::Everything.into()
    }
}

impl Fields for Undo {
    fn fields(&mut self) -> Vec<(&'static str, &mut dyn KindField)> {
        Vec::new()
    }
}

impl Spec for Undo {
    fn role(&self) -> Option<Role<'_>> {
        Some(Role::Undoes)
    }

    fn change(&self) -> Option<ChangeSpec> {
        Some(ChangeSpec::new("undoes changes"))
    }

    fn describe(&self) -> String {
        "undo everything that this session changed, newest first".to_owned()
    }
}
