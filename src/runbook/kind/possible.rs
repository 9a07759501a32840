//! `possible`: predicts whether later steps would be refused now.

use crate::output::OutputType;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Fields, Kind, KindField, Reference, Spec};
use crate::output::NeededRegister;
use crate::{
    Mode,
    checker::Checker,
    model::{HostName, Step},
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
    /// The ids of the steps. They come after this one and run on the same hosts.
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
            .map(|gate| &gate.kind);
        let checks = step.guards().chain(gates).filter_map(|kind| {
            let mut kind = kind.clone();
            template::render_kind(&mut kind, lookup).ok()?;
            Some(Self {
                step: step.title.clone(),
                kind,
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
    /// True if `steps` does not name its step. The prediction only uses its effects on later steps.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unasked: bool,
    /// The values that are known now.
    pub known: PlannedAction,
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
        if self.steps.is_empty() {
            return "the programs that later steps need are installed".to_owned();
        }
        let steps: Vec<String> = self.steps.iter().map(|step| format!("“{step}”")).collect();
        format!("these later steps can be done now: {}", steps.join(", "))
    }

    fn validate(&self, checker: &mut Checker<'_>, path: &DocPath) {
        if self.steps.is_empty() {
            checker.error(
                &path.key("steps"),
                "there is no step: add its id to `steps`",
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
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        let known = self.actions.iter().filter_map(LaterAction::kind);
        known.flat_map(|kind| kind.needed_registers()).collect()
    }
}
