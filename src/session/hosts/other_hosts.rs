//! A group that goes host by host looks at the other hosts before each turn, and after the last.
//!
//! Each look is a reading step that the session adds. It repeats gates that those hosts have passed before.
//! Journals contain the ids of these steps. **Never change them.**

use std::collections::BTreeMap;

use crate::{
    RenderedGate, State,
    changes::undo::undo_step,
    decide::{DecisionDraft, Refusal},
};
use runbook::{
    CHANGES_NOTHING,
    model::{Confirm, Danger, Gate, HostName, Runbook, Step, StepId, Target, UndoPolicy},
};

/// A turn does not begin on an older look.
const VALID_FOR_MS: u64 = 5_000;

#[derive(Debug, Clone)]
pub(crate) struct Look {
    pub group: u64,
    /// `None` after the last turn.
    before: Option<HostName>,
    /// For each gate of its step, the places where the runbook has it.
    sources: Vec<Vec<Source>>,
}

/// A gate of the runbook as it was written.
#[derive(Debug, Clone)]
struct Source {
    step: StepId,
    gate: usize,
    is_in_group: bool,
}

/// Adds the looks to a runbook whose groups are written out.
pub(crate) fn add_looks(written: &Runbook, unrolled: &mut Runbook) -> BTreeMap<StepId, Look> {
    let turn_of = |phase: &runbook::model::Phase| {
        let first = phase
            .steps
            .first()
            .filter(|_| !phase.always && !phase.serves)?;
        Some((
            first.host_by_host?,
            first.id.host_of_turn()?,
            first.on.clone(),
        ))
    };
    let turns: Vec<_> = unrolled.phases.iter().map(turn_of).collect();
    let mut looks = BTreeMap::new();
    for (at, phase) in unrolled.phases.iter_mut().enumerate() {
        let Some(Some((group, host, on))) = turns.get(at) else {
            continue;
        };
        let is_in_group = |at: Option<usize>| matches!(at.and_then(|at| turns.get(at)), Some(Some((other, ..))) if other == group);
        let (has_earlier, has_later) = (is_in_group(at.checked_sub(1)), is_in_group(Some(at + 1)));
        let (finished, waiting) = (last_steps(written, *group), steps_before(written, *group));
        let mut look = |before: Option<&HostName>, steps: Vec<&Step>| {
            let (sources, gates) = distinct_gates(steps);
            let step = look_step(*group, before, on, gates);
            let look = Look {
                group: *group,
                before: before.cloned(),
                sources,
            };
            (!step.gates.is_empty() && !finished.is_empty()).then(|| {
                looks.insert(step.id.clone(), look);
                step
            })
        };
        let others = finished
            .iter()
            .filter(|_| has_earlier)
            .chain(waiting.iter().filter(|_| has_later));
        phase
            .steps
            .splice(..0, look(Some(host), others.copied().collect()));
        if has_earlier && !has_later {
            phase.steps.extend(look(None, finished.clone()));
        }
    }
    looks
}

/// The steps with whose gates a turn can end: those from its last certain change on. None if the group only reads.
fn last_steps(written: &Runbook, group: u64) -> Vec<&Step> {
    let mut steps: Vec<_> = (written.all_steps())
        .filter(|step| step.host_by_host == Some(group))
        .collect();
    let is_certain = |step: &&Step| {
        step.when.is_none() && step.unless.is_none() && !step.may_skip && step.route.is_empty()
    };
    let from = (steps
        .iter()
        .rposition(|step| is_change(step) && is_certain(step)))
    .or_else(|| steps.iter().position(|step| is_change(step)));
    steps.split_off(from.unwrap_or(steps.len()))
}

fn is_change(step: &Step) -> bool {
    step.danger > Danger::Reads && !step.best_effort
}

/// The steps whose gates a waiting host still has to pass.
fn steps_before(written: &Runbook, group: u64) -> Vec<&Step> {
    let earlier: Vec<_> = (written.all_steps())
        .take_while(|step| step.host_by_host != Some(group))
        .collect();
    let checks_hosts = |step: &Step| {
        !step.gates.is_empty() && step.on != Target::Local && step.host_by_host.is_none()
    };
    // A step with only gates counts as the work of a person, unless it has `danger: reads`.
    let only_checks =
        |step: &Step| !is_change(step) || step.actions.is_empty() && checks_hosts(step);
    let mut reading = earlier.iter().rev().take_while(|step| only_checks(step));
    let nearest = reading.find(|step| checks_hosts(step)).map(|step| &step.id);
    let holds = |step: &Step| {
        (step.holds_until.as_ref())
            .is_some_and(|until| earlier.iter().all(|other| other.id != *until))
    };
    let steps = earlier.iter().copied();
    steps
        .filter(|step| checks_hosts(step) && (Some(&step.id) == nearest || holds(step)))
        .collect()
}

fn distinct_gates(steps: Vec<&Step>) -> (Vec<Vec<Source>>, Vec<Gate>) {
    let mut all: Vec<(Vec<Source>, Gate)> = Vec::new();
    for (source, gate) in steps.into_iter().flat_map(gates_of) {
        match all.iter_mut().find(|(_, known)| *known == gate) {
            Some((sources, _)) => sources.push(source),
            None => all.push((vec![source], gate)),
        }
    }
    all.into_iter().unzip()
}

fn gates_of(step: &Step) -> impl Iterator<Item = (Source, Gate)> {
    step.gates.iter().enumerate().map(|(gate, written)| {
        let source = Source {
            step: step.id.clone(),
            gate,
            is_in_group: step.host_by_host.is_some(),
        };
        (
            source,
            Gate {
                register: None,
                stable_for_ms: 0,
                ..written.clone()
            },
        )
    })
}

fn look_step(group: u64, before: Option<&HostName>, on: &Target, gates: Vec<Gate>) -> Step {
    let (id, title) = match before {
        Some(host) => (
            format!("_others-{group}-before-{host}"),
            format!("Check the other hosts before the turn of {host}"),
        ),
        None => (
            format!("_others-{group}-after"),
            "Check all hosts after the last turn".to_owned(),
        ),
    };
    Step {
        title,
        why: "A host can fail while another one has its turn.".into(),
        expect: "Each host still passes the checks that it has passed before.".into(),
        by_hand: "".into(),
        on: on.clone(),
        when: None,
        danger: Danger::Reads,
        confirm: Confirm::None,
        with: Vec::new(),
        actions: Vec::new(),
        gates,
        undo: UndoPolicy::None(CHANGES_NOTHING.to_owned()),
        ..undo_step(&id)
    }
}

impl State {
    /// True for a step that looks at the other hosts of a roll.
    pub fn is_look(&self, id: &StepId) -> bool {
        self.look(id).is_some()
    }

    pub(crate) fn look(&self, id: &StepId) -> Option<&Look> {
        self.session.looks.get(id)
    }

    fn steps_of_turn(
        &self,
        group: u64,
        host: &HostName,
    ) -> impl DoubleEndedIterator<Item = (&crate::StepState, &Step)> {
        self.steps_with_models()
            .filter(move |(_, model)| model.host_by_host == Some(group) && model.may_run_on(host))
    }

    /// The gates of a look on one host, as that host has passed them.
    pub(crate) fn gates_of_look(&self, look: &Look, host: &HostName) -> Vec<Option<&RenderedGate>> {
        let mut turn = self.steps_of_turn(look.group, host);
        let last_change = turn.rfind(|(step, model)| step.is_done() && is_change(model));
        let finished_at = last_change.and_then(|(step, _)| self.position(&step.id));
        let passed = |source: &Source| {
            let id = match finished_at {
                Some(_) if source.is_in_group => source.step.in_turn_of(host),
                None if !source.is_in_group => source.step.clone(),
                _ => return None,
            };
            let step = self
                .step(&id)
                .filter(|step| step.is_done() && self.position(&id) >= finished_at)?;
            let (row, gate) = self.gate(&id, host, source.gate)?;
            let counts = source.is_in_group || self.is_in_place(step, row);
            (counts && gate.is_required()).then_some(&*gate.rendered)
        };
        let gates = look.sources.iter();
        gates.map(|places| places.iter().find_map(passed)).collect()
    }

    /// False for the host whose turn comes next. Once the look has its moment, also for one that has passed none of its gates.
    pub(crate) fn is_looked_at(&self, id: &StepId, host: &HostName) -> bool {
        self.look(id).is_none_or(|look| {
            look.before.as_ref() != Some(host)
                && (!self.is_current(id)
                    || self.gates_of_look(look, host).iter().any(Option::is_some))
        })
    }

    /// For a look whose moment has come.
    pub(crate) fn why_look_is_needless(&self, model: &Step) -> Option<String> {
        let (look, Target::Group(group)) = (self.look(&model.id)?, &model.on) else {
            return None;
        };
        if let Some(host) = &look.before
            && (self.steps_of_turn(look.group, host))
                .all(|(_, step)| !is_change(step) || self.will_run(step) == Some(false))
        {
            return Some(format!("the turn of {host} changes nothing"));
        }
        (self.hosts_for(model, group).is_empty())
            .then(|| "no other host has passed a check".to_owned())
    }
}

impl DecisionDraft<'_> {
    /// Right before the first change of a turn, repeats a look that a person's confirmation has outlasted. Returns true then.
    pub(crate) fn look_again(&mut self, model: &Step, host: &HostName) -> Result<bool, Refusal> {
        let state = &self.state;
        let Some((group, step)) = model.host_by_host.zip(state.step(&model.id)) else {
            return Ok(false);
        };
        let mut looks = state.session.looks.iter();
        let look =
            looks.find(|(_, look)| look.group == group && look.before.as_ref() == Some(host));
        let look = look
            .and_then(|(id, _)| state.step(id))
            .filter(|look| look.is_done());
        let Some((look, closed_at)) = look.and_then(|look| Some((look, look.closed_at?))) else {
            return Ok(false);
        };
        let has_waited =
            !step.is_unattended && step.started_at.is_some_and(|at| at.since(closed_at) > 0);
        let has_begun = (state.steps_of_turn(group, host))
            .any(|(step, model)| is_change(model) && (step.is_done() || step.has_ever_acted()));
        let is_first_try = step
            .row(host)
            .is_some_and(|row| row.status == crate::RowStatus::Waiting);
        let hosts = look.hosts_where(|row| {
            row.status.is_done() && row.gates.iter().all(|gate| gate.override_reason.is_none())
        });
        if has_begun
            || !is_first_try
            || hosts.is_empty()
            || !has_waited && self.now.since(closed_at) <= VALID_FOR_MS
        {
            return Ok(false);
        }
        let (step, why) = (
            look.id.clone(),
            format!("the turn of {host} is confirmed, and begins as soon as these checks pass"),
        );
        self.reopen(&step, why, hosts)?;
        Ok(true)
    }
}
