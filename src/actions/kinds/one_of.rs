//! `one_of`: runs checks in order until one passes. If none passes and one gave no answer, the result is
//! unknown.

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::{action::Probe, context::Context, kinds::action_of};
use hosts::Precondition;
use runbook::{
    checker::Checker,
    kind::{Change, Format, Kind, Reference, Spec},
    problem::DocPath,
    raw::{RawEntry, RawProbe},
    text::{Slot, Text},
};
use session::{Finding, Report};

/// Runs several checks in order until one passes: for example, a member is healthy, or its port is closed. Outputs
/// `which` (the number of that check, from 1) and its outputs.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OneOf {
    /// The checks, written like gates.
    #[schemars(with = "Vec<RawEntry<RawProbe>>")]
    pub looks: Vec<Kind>,
}

impl Spec for OneOf {
    fn texts<'a>(&'a mut self, give: &mut dyn FnMut(Slot<'a>)) {
        self.looks.iter_mut().for_each(|look| look.texts(give));
    }

    fn change(&self) -> Option<Change> {
        self.looks.iter().find_map(|look| look.change())
    }

    fn outputs(&self) -> Option<&'static [&'static str]> {
        None
    }

    fn formats<'a>(&'a self, give: &mut dyn FnMut(&'a Text, Format<'a>)) {
        self.looks.iter().for_each(|look| look.formats(give));
    }

    fn describe(&self) -> String {
        self.looks
            .iter()
            .map(|look| look.describe())
            .collect::<Vec<_>>()
            .join(", OR ")
    }

    fn check(&self, checker: &mut Checker<'_>, path: &DocPath) {
        let path = path.key("looks");
        if self.looks.len() < 2 {
            checker.report(&path, "it needs at least two checks", None);
        }
        for (at, look) in self.looks.iter().enumerate() {
            let path = path.index(at);
            if !look.looks() {
                checker.report(
                    &path,
                    format!(
                        "it can only contain checks, but this `{}` may change something",
                        look.name()
                    ),
                    None,
                );
            }
            look.check(checker, &path.key(look.name()));
        }
    }

    fn references<'a>(&'a self, give: &mut dyn FnMut(&[&str], Reference<'a>)) {
        self.looks.iter().for_each(|look| {
            look.references(&mut |_, reference| give(&["looks"], reference));
        });
    }

    fn registers(&self) -> Vec<&str> {
        self.looks
            .iter()
            .flat_map(|kind| kind.registers())
            .collect()
    }
}

#[async_trait]
impl Probe for OneOf {
    async fn look(&self, context: &Context<'_>) -> Result<Report, String> {
        let (mut seen, mut finding) = (Vec::new(), Finding::Fails);
        for (at, look) in self.looks.iter().enumerate() {
            let report = action_of(look)
                .look(context)
                .await
                .unwrap_or_else(Report::unknown);
            if report.finding == Finding::Holds {
                let mut outputs = if let Value::Object(own) = &report.outputs {
                    own.clone()
                } else {
                    Map::new()
                };
                outputs.insert("which".to_owned(), json!((at + 1).to_string()));
                return Ok(report.with_outputs(Value::Object(outputs)));
            }
            if report.finding == Finding::Unknown {
                finding = Finding::Unknown;
            }
            seen.push(report.seen);
        }
        Ok(Report::new(finding, seen.join("; nor: ")))
    }

    fn preconditions(&self, _: &Context<'_>, _: &Report) -> Vec<Precondition> {
        Vec::new()
    }
}
