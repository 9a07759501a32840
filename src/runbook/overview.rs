//! The parts of a runbook that give an overview of a session: the checklist, the table of hosts, and advice for long
//! waits. Users read these doc comments.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    checker::Checker,
    kind::Kind,
    model::{Condition, Danger, DecisionTable, GroupName, Phase, Runbook, Step, StepId},
    names::steps_with_paths,
    problem::DocPath,
    text::Text,
};

/// Leaving then recommends stopping the service and blocking its start. The block lasts until the session starts the
/// service again, or undoes its changes.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OnLeave {
    /// The id of a step with `service: { hold: … }`. That action blocks the start.
    pub block: StepId,
    /// An action with an inverse that makes a start fail. It runs after the stop, on each host where nothing enforces the
    /// block. The session's next change on that host undoes it first.
    pub otherwise: Option<crate::kind::Kind>,
    /// What can happen while nobody watches.
    pub risk: Text,
}

/// A phase as people see it, with its items in the wizard's checklist.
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
    /// The reason for the item, in a sentence or two, without placeholders.
    #[serde(default)]
    pub why: String,
    /// What would go wrong without it.
    #[serde(default)]
    pub without: String,
    /// The ids of the steps that `plan --short` and `practice --learn` show. Without it, all its steps without `when`.
    #[serde(default)]
    pub main: Vec<StepId>,
    /// For a branch: until the session gets there, it is listed only if this is true. If one of its steps `ends` the
    /// procedure, it hides the items that would then not run.
    pub when: Option<Condition>,
    /// While this is known to be true, it is listed only if it asks, or has changed something. No branch hides such an item.
    pub unless: Option<Condition>,
}

/// A condition in words.
#[derive(Debug, Clone, PartialEq, Deserialize)]
pub struct Branch {
    /// The condition, as the steps have it.
    pub when: Condition,
    /// Words that can follow “if”.
    pub say: String,
}

/// A phase as the wizard, the plan and the report show it.
pub struct ShownPhase<'a> {
    pub title: &'a str,
    /// Its steps in their order, each with the entry of `phases` that has it.
    pub steps: Vec<(&'a Phase, &'a Step)>,
}

impl ShownPhase<'_> {
    /// Returns whether all its steps also run after an abort.
    pub fn runs_always(&self) -> bool {
        self.steps.iter().all(|(phase, _)| phase.always)
    }
}

impl Runbook {
    /// Returns the sections of `outline`, or else the phases. Steps keep the order in which they run: an item that runs
    /// before one of an earlier section is shown in that section.
    pub fn shown_phases(&self) -> Vec<ShownPhase<'_>> {
        if self.outline.is_empty() {
            let phases = self.phases.iter().map(|phase| ShownPhase {
                title: &phase.title,
                steps: phase.steps.iter().map(|step| (phase, step)).collect(),
            });
            return phases.collect();
        }
        let mut rest: Vec<_> = self.steps_with_phases().collect();
        let mut shown = Vec::new();
        for section in &self.outline {
            let Some(last) = rest
                .iter()
                .rposition(|(_, step)| section.has_item_from(step))
            else {
                continue;
            };
            let begins_item = |step| self.outline.iter().any(|other| other.has_item_from(step));
            let tail = rest
                .iter()
                .skip(last + 1)
                .take_while(|(_, step)| !begins_item(step))
                .count();
            shown.push(ShownPhase {
                title: &section.title,
                steps: rest.drain(..=last + tail).collect(),
            });
        }
        shown
    }

    /// Returns the items of the checklist in the order in which they run. Without an outline, each step is one.
    pub fn items(&self) -> Vec<ItemSteps<'_>> {
        let mut items: Vec<ItemSteps<'_>> = Vec::new();
        for step in self.all_steps() {
            let outline = self
                .outline
                .iter()
                .flat_map(|section| &section.items)
                .find(|item| item.from == step.id);
            match items.last_mut() {
                Some(last) if outline.is_none() && !self.outline.is_empty() => {
                    last.steps.push(step);
                }
                _ => items.push(ItemSteps {
                    outline,
                    first: step,
                    steps: vec![step],
                }),
            }
        }
        items
    }

    /// Returns the item that has this step.
    pub fn item_of(&self, id: &StepId) -> Option<ItemSteps<'_>> {
        self.items().into_iter().find(|item| item.has(id))
    }

    /// Returns each step with its number, such as `2.1`, and the title of its shown phase.
    pub fn numbered_steps(&self) -> impl Iterator<Item = (String, &str, &Step)> {
        (1..).zip(self.shown_phases()).flat_map(|(major, phase)| {
            let steps = (1..).zip(phase.steps);
            steps.map(move |(minor, (_, step))| (format!("{major}.{minor}"), phase.title, step))
        })
    }
}

/// An item of the checklist, with its steps.
pub struct ItemSteps<'a> {
    pub outline: Option<&'a OutlineItem>,
    pub first: &'a Step,
    pub steps: Vec<&'a Step>,
}

impl<'a> ItemSteps<'a> {
    pub fn title(&self) -> &'a str {
        self.outline.map_or(&self.first.title, |item| &item.title)
    }

    pub fn has(&self, id: &StepId) -> bool {
        self.steps.iter().any(|step| step.id == *id)
    }

    /// The steps that a person needs to do the item by hand.
    pub fn main_steps(&self) -> impl Iterator<Item = &'a Step> {
        self.steps
            .iter()
            .copied()
            .filter(|step| match self.outline {
                Some(item) if item.main.is_empty() => step.when.is_none(),
                Some(item) => item.main.contains(&step.id),
                None => true,
            })
    }
}

impl OutlineSection {
    fn has_item_from(&self, step: &Step) -> bool {
        self.items.iter().any(|item| item.from == step.id)
    }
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
    /// The entry of a list whose member `host` names the host. Its member `fit`, `yes` or `no`, colours the host.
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
        for (path, step) in steps_with_paths(runbook) {
            if let Some(watch) = &step.watch
                && let Some(OnLeave { block, .. }) = &watch.on_leave
                && !(watch.stops.is_some()
                    && runbook
                        .step(block)
                        .is_some_and(|block| block.action_kinds().any(Kind::blocks_start)))
            {
                self.error(&path.key("watch").key("on_leave"), "`on_leave` needs `stops`, and in `block` the id of a step with `service: { hold: … }`");
            }
        }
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
        for (path, item) in &items {
            let own = runbook.item_of(&item.from);
            for (path, id) in path.list("main", &item.main) {
                if own.as_ref().is_some_and(|own| !own.has(id)) && runbook.step(id).is_some() {
                    self.error(&path, format!("`{id}` belongs to another item"));
                }
            }
            for (key, text) in [("why", &item.why), ("without", &item.without)] {
                if !text.is_empty() {
                    self.require_literal(text, &path.key(key));
                }
            }
        }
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
