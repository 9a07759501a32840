//! Stands for a retired kind in a journal. It only describes itself, and nothing can run it.

use serde::Serialize;
use serde_json::Value;

use super::{ChangeSpec, Fields, KindField, Spec};
use crate::retired::{Part, Retired};

#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(transparent)]
pub(super) struct RetiredKind {
    #[serde(skip)]
    pub retired: &'static Retired,
    pub fields: Value,
}

impl Fields for RetiredKind {
    fn fields(&mut self) -> Vec<(&'static str, &mut dyn KindField)> {
        Vec::new()
    }
}

impl Spec for RetiredKind {
    fn change(&self) -> Option<ChangeSpec> {
        (self.retired.part == Part::Action).then(|| ChangeSpec::new("changes something"))
    }

    fn describe(&self) -> String {
        format!("{}: {}", self.retired.name, self.fields)
    }
}
