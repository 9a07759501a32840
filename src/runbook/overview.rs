//! The parts of a runbook that give an overview of a session: the checklist, the table of hosts, and advice for long
//! waits. Users read these doc comments.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    checker::Checker,
    kind::Kind,
    model::{Condition, Danger, DecisionTable, GroupName, Runbook, StepId},
    names::steps_with_paths,
    problem::DocPath,
    text::Text,
};

/// A heading of the wizard's checklist, with its items.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OutlineSection {
    /// The heading.
    pub title: String,
    /// Its items.
    pub items: Vec<OutlineItem>,
}

/// One line of the checklist. It has the steps from `from` up to the first step of another item.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OutlineItem {
    /// A few words; 24 characters fit.
    pub title: String,
    /// The id of its first step.
    pub from: StepId,
    /// For a branch: until the session gets there, it is listed only if this is true. If one of its steps `ends` the
    /// procedure, it hides the items that would then not run.
    pub when: Option<Condition>,
}

/// A column of the table of hosts.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HostColumn {
    /// The heading.
    pub title: String,
    /// The group whose hosts have this column.
    pub on: GroupName,
    /// The value after a step, by the step's id. The last step counts that is done for the host and was not undone.
    pub after: BTreeMap<StepId, HostCell>,
}

/// A value in the table of hosts.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum HostCell {
    /// A word or two.
    Text(Text),
    /// The entry of a list whose member `host` names the host.
    Entry(DecisionTable),
}

/// An action that a person can choose while a step waits: exactly one kind. It has no undo, and may destroy nothing.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
pub struct OfferedAction {
    #[serde(flatten)]
    #[schemars(skip)]
    pub kind: Kind,
    /// What it does, in one line.
    pub say: Text,
    /// Not offered unless this is true.
    pub when: Option<Condition>,
}

impl Checker<'_> {
    pub(crate) fn check_overview(&mut self, runbook: &Runbook) {
        let root = DocPath::root();
        let sections = root.list("outline", &runbook.outline);
        let items: Vec<_> = sections
            .iter()
            .flat_map(|(path, section)| path.list("items", &section.items))
            .collect();
        self.require_unique(
            "first step of an item",
            items
                .iter()
                .map(|(path, item)| (path.key("from"), item.from.as_str())),
        );
        if let Some(first) = runbook.all_steps().next()
            && !sections.is_empty()
            && items.iter().all(|(_, item)| item.from != first.id)
        {
            let advice = format!("write `from: {}` in the first item", first.id);
            self.error_with_advice(
                &root.key("outline"),
                "the first step belongs to no item",
                &advice,
            );
        }
        for (path, step) in steps_with_paths(runbook) {
            let Some(offer) = &step.offer else { continue };
            let path = path.key("offer");
            offer.kind.validate(self, &path.key(offer.kind.name()));
            if offer.kind.is_undo()
                || offer
                    .kind
                    .change()
                    .is_some_and(|change| change.danger > Danger::Changes)
            {
                self.error_with_advice(
                    &path,
                    "an offer may not destroy or undo anything",
                    "make it a step of its own",
                );
            }
            if matches!(step.on, crate::model::Target::Group(_)) {
                self.error_with_advice(
                    &path,
                    "an offer runs once, but this step runs on a group",
                    "move it to a step on one host",
                );
            }
        }
    }
}
