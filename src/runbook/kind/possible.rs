//! `possible`: predicts whether later steps would be refused now.

use std::collections::BTreeMap;

use crate::output::OutputType;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Fields, Kind, KindField, Reference, Spec};
use crate::output::NeededRegister;
use crate::{
    Mode,
    checker::Checker,
    model::{HostName, Step, StepId},
    problem::DocPath,
    template::{self, Lookup},
};

/// Predicts the actions of later steps on the host, and changes nothing. It fails if one of them would be refused, and
/// lists every reason with its step.
///
/// - Actions that depend on unknown values are skipped, and reported.
/// - If the host of a step is not known yet, the step is predicted on every host.
/// - If a step stops a service, the checks for that service are compared with each other now. If they contradict each
///   other, the inventory is wrong, and the prediction fails.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Possible {
    /// Follows the whole plan that these answers to later questions choose, from its first change on. Other questions
    /// have their defaults. It leaves out a team's steps, steps that depend on a later result, and optional steps of the cleanup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plan: Option<BTreeMap<String, String>>,
    /// The ids of the steps. They come after this one and run on the same hosts. With `plan`, only those that the plan
    /// needs although they depend on a later result.
    #[serde(default)]
    pub steps: Vec<String>,
    /// The actions of these steps on the row's host, in order; set automatically before the check runs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(skip)]
    pub actions: Vec<LaterAction>,
    /// The programs that these steps need, also for their checks; set automatically before the check runs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(skip)]
    pub programs: Vec<NeededProgram>,
    /// The checks of these steps on the row's host; set automatically before the check runs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(skip)]
    pub checks: Vec<LaterCheck>,
}

/// A guard or gate of a later step whose values are all known already.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LaterCheck {
    /// The title of its step.
    pub step: String,
    /// The check, with its texts rendered.
    pub kind: Kind,
    /// True if it runs on the operator's machine.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_local: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub way_past: Option<WayPast>,
}

/// How a person can get past a later step that fails.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WayPast {
    Skip(StepId),
    Override(StepId),
}

impl WayPast {
    pub fn skip(step: &Step) -> Option<Self> {
        step.may_skip.then(|| Self::Skip(step.id.clone()))
    }
}

impl LaterCheck {
    /// Returns the guards and gates of a step whose texts can be rendered with these names.
    pub fn for_step(step: &Step, mode: Mode, lookup: &dyn Lookup) -> Vec<Self> {
        let gates = step
            .gates
            .iter()
            .filter(|gate| {
                let mut when = gate.when.iter();
                when.all(|when| template::evaluate(when, mode, lookup) == Ok(true))
            })
            .map(|gate| {
                let by_override = gate
                    .allows_override()
                    .then(|| WayPast::Override(step.id.clone()));
                (&gate.kind, by_override.or_else(|| WayPast::skip(step)))
            });
        let guards = step.guards().map(|kind| (kind, WayPast::skip(step)));
        let checks = guards.chain(gates).filter_map(|(kind, way_past)| {
            let mut kind = kind.clone();
            template::render_kind(&mut kind, lookup).ok()?;
            Some(Self {
                step: step.title.clone(),
                kind,
                is_local: step.on == crate::model::Target::Local,
                way_past,
            })
        });
        checks.collect()
    }
}

/// A program that a later step needs.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NeededProgram {
    /// The host that needs it.
    pub host: HostName,
    /// Its name, or its absolute path.
    pub program: String,
    /// The title of the step.
    pub step: String,
}

/// One action of a later step.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LaterAction {
    /// The title of its step.
    pub step: String,
    /// True if it is not certain yet that this action runs on this host.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub perhaps: bool,
    /// True if `steps` does not name its step, or an equal action comes first. The prediction only uses its effects on later steps.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unasked: bool,
    /// The values that are known now.
    pub known: PlannedAction,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub way_past: Option<WayPast>,
}

/// The part of an action that is known before its turn.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PlannedAction {
    /// Everything is known. This is the action, with its texts rendered.
    Whole(Box<Kind>),
    /// It depends on this unknown value.
    NotYet(String),
    /// One of its texts cannot be rendered, now or later.
    Never(String),
}

impl Kind {
    /// Creates a check that passes if these programs are installed.
    pub fn programs_exist(programs: Vec<NeededProgram>) -> Self {
        Possible {
            programs,
            ..Possible::default()
        }
        .into()
    }

    /// True if it predicts later steps.
    pub fn predicts_steps(&self) -> bool {
        self.get::<Possible>().is_some()
    }
}

impl Possible {
    /// Replaces the ids of the steps with their titles, for display.
    #[must_use]
    pub(crate) fn with_titles<'a>(&self, title: impl Fn(&str) -> Option<&'a str>) -> Self {
        let steps = self
            .steps
            .iter()
            .map(|id| title(id).unwrap_or(id).to_owned());
        Self {
            plan: self.plan.clone(),
            steps: steps.collect(),
            ..Self::default()
        }
    }
}

/// The texts of the later actions and checks are already rendered.
impl Fields for Possible {
    fn fields(&mut self) -> Vec<(&'static str, &mut dyn KindField)> {
        Vec::new()
    }
}

impl LaterAction {
    /// Returns the action if all of its values are known.
    pub fn kind(&self) -> Option<&Kind> {
        match &self.known {
            PlannedAction::Whole(kind) => Some(kind),
            _ => None,
        }
    }
}

impl Spec for Possible {
    fn outputs(&self) -> OutputType {
        OutputType::NONE
    }

    fn describe(&self) -> String {
        if let Some(answers) = &self.plan {
            let answers: Vec<String> = answers
                .iter()
                .map(|(input, answer)| format!("{input}: {answer}"))
                .collect();
            return if answers.is_empty() {
                "the later steps can be done now".to_owned()
            } else {
                format!("the later steps can be done now ({})", answers.join(", "))
            };
        }
        if self.steps.is_empty() {
            return "the programs that later steps need are installed".to_owned();
        }
        let steps: Vec<String> = self.steps.iter().map(|step| format!("“{step}”")).collect();
        format!("these later steps can be done now: {}", steps.join(", "))
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        if self.plan.is_none() && self.steps.is_empty() {
            checker.error(
                &path.key("steps"),
                "there is no step: add its id to `steps`, or write `plan: {}`",
            );
        }
        checker.require_unique(
            "step",
            path.list("steps", self.steps.iter().map(String::as_str)),
        );
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        self.steps
            .iter()
            .for_each(|step| visit(&["steps"], Reference::LaterStep(step)));
        for (input, _) in self.plan.iter().flatten() {
            visit(&["plan"], Reference::Input(input));
        }
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        let known = self.actions.iter().filter_map(LaterAction::kind);
        known.flat_map(|kind| kind.needed_registers()).collect()
    }
}
