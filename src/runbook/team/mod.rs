//! A team's own steps, at five points of a runbook.
//!
//! The team's file is loaded as a small runbook of its own (`file`), so it can name no step, answer or register of the
//! other one. Its names then get a prefix (`own_names`), and its steps go to their points. A session keeps the file in the
//! text of its runbook, so the journal, the digest and a take-over need nothing else.

pub mod file;
mod own_names;

use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    Problems,
    load::{Origin, load_edited},
    model::{Condition, Needs, Phase, Runbook, Step, StepId, UndoPolicy},
    overview::OutlineItem,
    scripts,
};

/// The step that begins the end point, if a step of the team has an undo.
const UNDO: &str = "format: 1\nid: undo\ntitle: Undo\nphases: [{ title: Undo, steps: [{ title: Undo the team's steps, \
                    best_effort: true, idempotent: true, may_skip: true, do: [undo: everything] }] }]";

/// The steps before which a team's steps run. Its last checks and its end follow the last phase.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Points {
    /// The id of the step that stops the service.
    pub before_stop: StepId,
    /// The id of a step after the last start.
    pub after_start: StepId,
}

/// A team's file, as a session has read it.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TeamFile {
    /// Its path.
    pub file: String,
    /// Its text, with its scripts.
    pub text: String,
}

impl TeamFile {
    /// Returns the text of a runbook with this file in it.
    pub fn add_to(&self, runbook: &[u8]) -> Vec<u8> {
        scripts::add_map(
            runbook,
            "team_steps",
            "The team's own steps.",
            &[("file", &self.file), ("text", &self.text)],
        )
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Point {
    BeforeStop,
    AfterStart,
    LastChecks,
    AtEnd,
    /// Its steps are in no phase, but in `Runbook::pause_steps`.
    OnPause,
}

impl Point {
    pub const ALL: [Self; 5] = [
        Self::BeforeStop,
        Self::AfterStart,
        Self::LastChecks,
        Self::AtEnd,
        Self::OnPause,
    ];

    /// Its key in a team's file, which is also the id of its phase.
    pub fn key(self) -> &'static str {
        match self {
            Self::BeforeStop => "before_stop",
            Self::AfterStart => "after_start",
            Self::LastChecks => "last_checks",
            Self::AtEnd => "at_end",
            Self::OnPause => "on_pause",
        }
    }
}

/// Moves the steps in `team_steps` to their points.
pub(crate) fn insert_steps(origin: Origin, runbook: &mut Runbook) -> Result<(), Problems> {
    let (Some(source), Some(points)) = (&runbook.team_steps, runbook.points.clone()) else {
        return Ok(());
    };
    let team = load_edited(
        origin,
        &source.file,
        source.text.as_bytes(),
        own_names::prefix_values,
    )?;
    for point in Point::ALL {
        let mut steps = steps_at(&team, point);
        if point == Point::AtEnd {
            steps.splice(..0, undo_step(&team)?);
        }
        let next = match point {
            Point::BeforeStop => Some(&points.before_stop),
            Point::AfterStart => Some(&points.after_start),
            Point::LastChecks | Point::AtEnd => None,
            Point::OnPause => {
                runbook.pause_steps = steps;
                continue;
            }
        };
        if !steps.is_empty() {
            add_to_outline(runbook, next, &steps);
            add_to_phases(runbook, point, next, steps);
        }
    }
    runbook.secrets.extend(team.secrets);
    runbook.retired.extend(team.retired);
    add_needs(&mut runbook.needs, team.needs);
    Ok(())
}

fn steps_at(team: &Runbook, point: Point) -> Vec<Step> {
    let phase = team
        .phases
        .iter()
        .find(|phase| phase.id.as_str() == point.key());
    let mut steps = phase.map_or_default(|phase| phase.steps.clone());
    for step in &mut steps {
        own_names::prefix_ids(step);
        // A team's service can neither hold up the recovery, nor prove that the cluster is down.
        step.may_skip = true;
        step.degrades = point == Point::LastChecks;
        if point == Point::AfterStart {
            let restarted = Condition::Is {
                text: "{{ session.restarted }}".into(),
                values: vec!["yes".into()],
            };
            step.when = Some(match step.when.take() {
                Some(own) => Condition::All(vec![restarted, own]),
                None => restarted,
            });
        }
    }
    steps
}

fn undo_step(team: &Runbook) -> Result<Option<Step>, Problems> {
    // Journals have this step for a point of no return, too.
    let undone = team
        .all_steps()
        .filter(|step| step.undo.why_not_undone().is_none() || step.undo == UndoPolicy::Final);
    let Some(timeout_ms) = undone.map(|step| step.timeout_ms).max() else {
        return Ok(None);
    };
    let written = load_edited(Origin::Author, "", UNDO.as_bytes(), |_| {})?;
    let step = written.all_steps().next().cloned();
    // No step that an author writes can have this id.
    Ok(step.map(|step| Step {
        id: StepId::of_team("end.undo"),
        timeout_ms,
        ..step
    }))
}

/// `next` is the step that follows; `None` at the end.
fn add_to_phases(runbook: &mut Runbook, point: Point, next: Option<&StepId>, steps: Vec<Step>) {
    let mut position = runbook.phases.len();
    for (index, phase) in runbook.phases.iter_mut().enumerate() {
        match phase.steps.iter().position(|step| Some(&step.id) == next) {
            // That phase can only check.
            Some(_) if phase.serves => position = index,
            Some(at) => {
                phase.steps.splice(at..at, steps);
                return;
            }
            None => {}
        }
    }
    let phase = Phase {
        id: format!("team.{}", point.key()).as_str().into(),
        title: "Your team's steps".to_owned(),
        always: true,
        serves: point == Point::LastChecks,
        steps,
    };
    runbook.phases.insert(position, phase);
}

/// Each step gets a line in the checklist, unless its point is in the middle of an item.
fn add_to_outline(runbook: &mut Runbook, next: Option<&StepId>, steps: &[Step]) {
    let items = steps.iter().map(|step| OutlineItem {
        title: step.title.clone(),
        from: step.id.clone(),
        why: "This is a step of your team.".to_owned(),
        without: String::new(),
        main: vec![step.id.clone()],
        when: None,
        unless: None,
    });
    for section in runbook.outline.iter_mut().rev() {
        let at = match next {
            Some(next) => section.items.iter().position(|item| item.from == *next),
            None => Some(section.items.len()),
        };
        if let Some(at) = at {
            section.items.splice(at..at, items);
            return;
        }
    }
}

fn add_needs(needs: &mut Needs, more: Needs) {
    let add = |list: &mut Vec<String>, mut more: Vec<String>| {
        more.retain(|name| !list.contains(name));
        list.extend(more);
    };
    add(&mut needs.cluster, more.cluster);
    add(&mut needs.services, more.services);
    add(&mut needs.on_some_host, more.on_some_host);
    for (name, group) in more.groups {
        add(
            &mut needs.groups.entry(name).or_insert(group.clone()).vars,
            group.vars,
        );
    }
}
